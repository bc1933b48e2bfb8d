/* Creates and destroys the client networking state, and runs its pending work
 * for the event loop. */
#include "server/clients/clients.h"

#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#include "base/check.h"
#include "base/mem.h"
#include "server/clients/clients_internal.h"
#include "server/config/config.h"
#include "server/config/descriptors.h"
#include "server/loop_input.h"
#include "server/membership/membership.h"

int net_client_listen(struct event_base *base, const struct config *config,
                      struct loop *loop, struct net_client **net)
{
    struct net_client *made = MEM_NEW(struct net_client);
    bool secure = config_clients_may_use_tls(config);
    bool ensemble = loop_membership(loop)->ensemble;
    int err;

    made->base = base;
    made->config = config;
    made->loop = loop;
    made->count_max = min_size(descriptors_get_limits(config, ensemble).clients,
                               NET_SLOTS_MAX);
    made->random.used = sizeof(made->random.bytes);
    CHECK(getrandom(&made->hash_seed, sizeof(made->hash_seed), 0) ==
          sizeof(made->hash_seed));
    map_init(&made->addresses, made->hash_seed);
    round_robin_init(&made->work, made->hash_seed);
    list_init(&made->words);
    list_init(&made->dumps);
    err = net_open_listeners(made);
    if (err == 0 && secure) {
        err = net_certificates_open(made);
    }
    if (err != 0) {
        net_certificates_close(made);
        net_close_listeners(made);
        map_deinit(&made->addresses);
        round_robin_deinit(&made->work);
        mem_free(made);
        *net = NULL;
        return err;
    }
    net_memory_init(made);
    io_threads_open(made, secure);
    *net = made;
    return 0;
}

void net_client_close(struct net_client *net)
{
    if (net == NULL) {
        return;
    }
    io_threads_stop(net);
    for (size_t i = 0; i < net->slots.used; i++) {
        if (net->slots.conns[i] != NULL) {
            client_conn_destroy(net, net->slots.conns[i]);
        }
    }
    io_threads_close(net);
    net_certificates_close(net);
    net_close_listeners(net);
    map_deinit(&net->addresses);
    round_robin_deinit(&net->work);
    buf_deinit(&net->text);
    mem_free(net->slots.conns);
    mem_free(net->slots.free);
    mem_free(net->disconnects.rows);
    mem_free(net);
}

uint16_t net_client_port(const struct net_client *net)
{
    return net->port;
}

void net_client_flush(struct net_client *net, struct arena **bytes)
{
    net->last_recipient = 0;
    io_threads_flush(net, bytes);
}

bool net_client_has_input(const struct net_client *net)
{
    return !round_robin_is_idle(&net->io_threads[0]->sockets.readable);
}

void net_client_read(struct net_client *net)
{
    client_sockets_read(&net->io_threads[0]->sockets);
}

bool net_client_has_work(const struct net_client *net)
{
    return !round_robin_is_idle(&net->work) || net_client_has_input(net) ||
           four_letter_has_work(net) || io_threads_have_work(net);
}

void net_client_work(struct net_client *net)
{
    io_threads_work(net);
    client_conns_work(net);
    four_letter_work(net);
    net_memory_enforce_limit(net);
}

void net_client_address(const struct net_client *net, uint64_t conn_id,
                        char *text, size_t size)
{
    const struct client_conn *conn = client_conn_find(net, conn_id);

    text[0] = '\0';
    if (conn != NULL) {
        net_format_remote_address(&conn->sock->from, text, size);
    }
}

size_t net_client_count(const struct net_client *net)
{
    return net->count;
}

const struct net_disconnects *
net_client_disconnects(const struct net_client *net)
{
    return &net->disconnects;
}

void net_client_get_counts(const struct net_client *net,
                           struct net_counts *counts)
{
    *counts = (struct net_counts){
        .tls_pending = net->total.tls_pending,
        .rejected = net->total.rejected,
        .tls_failed = net->total.tls_failed,
        .handshake_timeouts = net->total.handshake_timeouts,
        .oversized_requests = net->total.oversized_requests};
}

void net_client_get_memory_usage(const struct net_client *net,
                                 struct net_memory *memory)
{
    *memory = (struct net_memory){.held = atomic_load(&net->total.held) +
                                          loop_total_client_memory(net->loop),
                                  .held_max = net->total.held_max,
                                  .kernel = net->total.kernel,
                                  .connections = net->opened_bytes,
                                  .closed = net->closed_for_memory};
}
