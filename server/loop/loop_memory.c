/* Connects the memory monitor to the components whose memory it limits. */
#include "replica/inspect.h"
#include "server/clients/clients.h"
#include "server/loop/loop_internal.h"
#include "server/peers/peers.h"
#include "server/web/web.h"

static void apply_budget(struct loop *loop)
{
    const struct memory_budget *budget = &loop->memory.budget;

    net_client_set_budget(loop->clients, budget);
    web_set_memory_max(loop->web, budget->http);
    loop->replica_memory = (struct replica_memory){
        .tree = budget->tree,
        .restore = budget->restore,
        .writes = budget->writes,
        .backlog = budget->backlog,
        .ahead = budget->ahead,
        .checkpoint = budget->checkpoint,
        .replay = budget->replay,
        .missed_events = budget->missed_events,
        .child_names = budget->child_names,
        .multi_read = net_multi_read_limits(loop->config),
    };
}

/* Measures the memory, and adjusts the clients' limits to the result. */
static void measure(struct loop *loop, int64_t now_ms)
{
    struct memory_counts counts = {.tree_bytes =
                                       inspect_tree_memory(loop->replica),
                                   .sockets = net_client_count(loop->clients)};
    struct net_memory clients;

    net_client_get_memory_usage(loop->clients, &clients);
    counts.client_bytes = clients.held;
    if (now_ms >= loop->memory.measure_due_ms) {
        counts.kernel_bytes =
            clients.kernel + net_peer_socket_memory(loop->peers);
    }
    counts.connection_bytes = clients.connections;
    counts.catching_up = inspect_is_catching_up(loop->replica);
    memory_monitor_update(&loop->memory, &counts, now_ms);
    net_client_set_memory_limits(loop->clients, loop->memory.clients_max,
                                 loop->memory.connections_max);
}

void loop_check_memory(struct loop *loop, struct replica_input *tick,
                       int64_t now_ms)
{
    if (memory_monitor_follow_limit(&loop->memory, loop->config, now_ms)) {
        apply_budget(loop);
        tick->memory = &loop->replica_memory;
    }
    measure(loop, now_ms);
    tick->pressure_limit = loop->memory.tree_max;
}
