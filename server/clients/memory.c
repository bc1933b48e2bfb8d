/* Limits the memory that the server holds on behalf of clients: incomplete
 * requests, buffered frames, subscriptions, and unread replies and watch
 * events. When the limit is exceeded, the connections that hold the most memory
 * are closed, with a preference for idle ones. */
#include "server/config/memory.h"
#include "base/clock.h"
#include "io/socket.h"
#include "server/clients/clients_internal.h"
#include "server/config/config.h"

/* Upper bound for the limit on the total unsent output. */
#define UNSENT_MAX ((size_t)256 * 1024 * 1024)
/* When the memory limit is exceeded, connections are closed until usage is
 * 1/HEADROOM_DIVISOR below the limit, so that the next request does not exceed
 * it again immediately. */
#define HEADROOM_DIVISOR 16
/* Connections are grouped into size classes, four per power of two, so that a
 * single pass finds the largest ones. */
#define CLASSES (64 * 4)
/* Maximum number of connections closed per call, to keep each step short. */
#define CLOSES_MAX 500
/* When choosing connections to close, count only 1/ACTIVE_DIVISOR of the memory
 * of a connection that was active within the last ACTIVE_MS, because a large
 * request or reply in transit is normal. */
#define ACTIVE_MS 1000
#define ACTIVE_DIVISOR 16
/* The packets in flight to all threads may use this fraction of memoryMax. */
#define IN_FLIGHT_SHARE 64

/* Returns the memory held for a client by its socket, its connection and the
 * replica. */
static size_t connection_memory(const struct net_client *net,
                                const struct client_conn *conn)
{
    return atomic_load_explicit(&conn->sock->memory, memory_order_relaxed) +
           conn->input.capacity + conn->subscription_bytes +
           loop_client_memory(net->loop, conn->id);
}

static bool is_active(const struct net_client *net,
                      const struct client_conn *conn, int64_t now_ms)
{
    int64_t moved_ms =
        atomic_load_explicit(&conn->sock->last_io_ms, memory_order_relaxed);

    return now_ms - moved_ms < ACTIVE_MS ||
           loop_client_has_job(net->loop, conn->id);
}

static unsigned size_class(const struct net_client *net,
                           const struct client_conn *conn, size_t held,
                           int64_t now_ms)
{
    unsigned bits;

    if (is_active(net, conn, now_ms)) {
        held /= ACTIVE_DIVISOR;
    }
    if (held < 4) {
        return 0;
    }
    bits = 63 - (unsigned)__builtin_clzll(held);
    return bits * 4 + (unsigned)(held >> (bits - 2) & 3);
}

static size_t client_memory_limit(const struct config *config)
{
    return memory_budget_get(config).clients;
}

/* A request may use an eighth of the memory limit and its reply three quarters,
 * so that a stored request and its reply leave an eighth for other clients. */
struct multi_read_limits net_multi_read_limits(const struct config *config)
{
    size_t memory = client_memory_limit(config);
    size_t request = config->reply_size_given
                         ? 0
                         : min_size(memory / 8, MULTI_READ_REQUEST_MAX);
    uint32_t reply = ZK_MULTI_READ_REPLY_MAX;

    reply = (uint32_t)min_size(reply, memory / 4 * 3);
    /* Neither replySizeMax nor outputMax applies to a reply in Keeper mode. */
    return (struct multi_read_limits){
        .request_max = (uint32_t)max_size(
            request, max_size(config->reply_size_max, config->frame_size_max)),
        .reply_max =
            config->reply_size_given || config->output_max_given ? 0 : reply,
        .keeper_reply_max = reply,
    };
}

static void set_held_max(struct net_client *net, size_t held_max)
{
    net->total.held_max = held_max;
    net->total.unsent_max = min_size(held_max / 2, UNSENT_MAX);
}

void net_client_set_budget(struct net_client *net,
                           const struct memory_budget *budget)
{
    size_t base = budget->socket_receive;

    for (size_t i = 0; i < net->listeners_count; i++) {
        int fd = event_get_fd(&net->listeners[i].event);

        socket_limit_unsent(fd, budget->socket_send);
        /* A large server keeps a default that the administrator has raised. */
        if (base < SOCKET_RECEIVE_DEFAULT || socket_receive_buffer(fd) < base) {
            socket_set_initial_receive_buffer(fd, base);
        }
    }
    net->in_flight_max = budget->total / IN_FLIGHT_SHARE;
    net->total.receive_base = base;
    net->full_share = budget->clients;
}

void net_memory_init(struct net_client *net)
{
    struct memory_budget budget = memory_budget_get(net->config);

    net->total.multi_read_max = net_multi_read_limits(net->config).request_max;
    net_client_set_budget(net, &budget);
    net->fixed_bytes_max = SIZE_MAX;
    set_held_max(net, net->full_share);
}

/* Returns the memory held for all clients, excluding connections that are
 * already being closed to free it. */
static size_t total_client_memory(const struct net_client *net)
{
    size_t closing = net->closing_bytes + net->total.closing;
    size_t held = atomic_load_explicit(&net->total.held, memory_order_relaxed) +
                  loop_total_client_memory(net->loop);

    return held > closing ? held - closing : 0;
}

/* Returns true if the connection may be closed to free memory. A connection in
 * its TLS handshake is exempt, because it holds little and may be moving to
 * another thread. The operator is exempt in order to diagnose the shortage. */
static bool can_close_for_memory(const struct client_conn *conn)
{
    return conn != NULL && !conn->evicted && conn->opened && !conn->is_operator;
}

/* Returns the highest size class such that closing it and all higher classes
 * frees at least `wanted` bytes. */
static unsigned find_cutoff_class(const struct net_client *net, size_t wanted,
                                  int64_t now_ms)
{
    size_t sums[CLASSES] = {0};
    size_t freed = 0;
    unsigned class = CLASSES;

    for (size_t i = 0; i < net->slots.used; i++) {
        const struct client_conn *conn = net->slots.conns[i];

        if (can_close_for_memory(conn)) {
            size_t held = connection_memory(net, conn);

            sums[size_class(net, conn, held, now_ms)] += held;
        }
    }
    while (class > 0 && freed < wanted) {
        freed += sums[--class];
    }
    return class;
}

static size_t close_for_memory(struct net_client *net, struct client_conn *conn,
                               size_t held)
{
    static const char why[] = "clientMemoryMax was reached and this connection "
                              "is among the largest consumers";
    size_t in_socket = min_size(conn->sock->memory, held);

    net->closed_for_memory++;
    net_log_too_big("client_memory", &conn->sock->from,
                    &(struct net_size){why, (int64_t)held,
                                       (int64_t)net->total.held_max,
                                       "clientMemoryMax"});
    net->total.closing += in_socket;
    conn->sock->closing_bytes = in_socket;
    conn->closing_bytes = held - in_socket;
    net->closing_bytes += conn->closing_bytes;
    conn->evicted = true;
    conn->closing = true;
    client_conn_send(conn, &(struct message){.type = SOCKET_BREAK, .why = why});
    return held;
}

/* Returns true if a single large request or reply in transit explains the
 * excess. A reduced limit must still admit such a frame, because a client may
 * have to list many znodes in order to delete them. */
static bool excess_is_one_frame(const struct net_client *net, size_t held,
                                int64_t now_ms)
{
    size_t min = max_size(held - net->total.held_max, held / 2);
    /* A growing buffer can be twice as large as its contents. */
    size_t max = 2 * (size_t)net->config->reply_size_max;

    for (size_t i = 0; i < net->slots.used; i++) {
        const struct client_conn *conn = net->slots.conns[i];
        size_t bytes =
            can_close_for_memory(conn) ? connection_memory(net, conn) : 0;

        if (bytes >= min) {
            return bytes <= max && is_active(net, conn, now_ms);
        }
    }
    return false;
}

/* Returns true if `held` bytes are within the limit. Raises a reduced limit for
 * a large frame, because client threads stop reading above the limit. */
static bool admit_client_memory(struct net_client *net, size_t held)
{
    if (held > net->total.held_max && held <= net->full_share &&
        excess_is_one_frame(net, held, clock_monotonic_ms())) {
        net->total.held_max =
            min_size(net->full_share, held + held / HEADROOM_DIVISOR);
    }
    return held <= net->total.held_max;
}

void net_client_set_memory_limits(struct net_client *net, size_t held_max,
                                  size_t connections_max)
{
    set_held_max(net, held_max);
    /* The next net_memory_enforce_limit() handles any other excess. */
    (void)admit_client_memory(net, total_client_memory(net));
    net->fixed_bytes_max =
        net->config->conns_max != 0 ? SIZE_MAX : connections_max;
}

void net_memory_enforce_limit(struct net_client *net)
{
    size_t held = total_client_memory(net);
    size_t wanted, freed = 0;
    unsigned last, closes = 0;
    int64_t now_ms;

    if (admit_client_memory(net, held)) {
        return;
    }
    now_ms = clock_monotonic_ms();
    wanted =
        held - net->total.held_max + net->total.held_max / HEADROOM_DIVISOR;
    last = find_cutoff_class(net, wanted, now_ms);
    /* The first pass closes all connections above the cutoff class. The second
     * closes as many in that class as necessary. */
    for (int same = 0; same < 2; same++) {
        for (size_t i = 0; i < net->slots.used; i++) {
            struct client_conn *conn = net->slots.conns[i];
            unsigned class;
            size_t held_here;

            if (!can_close_for_memory(conn)) {
                continue;
            }
            held_here = connection_memory(net, conn);
            class = size_class(net, conn, held_here, now_ms);
            if (same ? class == last && freed < wanted : class > last) {
                freed += close_for_memory(net, conn, held_here);
                if (++closes == CLOSES_MAX) {
                    return; /* The next call will continue. */
                }
            }
        }
    }
}

bool net_client_charge_subscriptions(struct net_client *net, uint64_t conn_id,
                                     size_t bytes)
{
    struct client_conn *conn = client_conn_find(net, conn_id);

    if (conn == NULL) {
        return false;
    }
    /* The difference wraps around if the memory has shrunk. */
    (void)atomic_fetch_add_explicit(&net->total.held,
                                    bytes - conn->subscription_bytes,
                                    memory_order_relaxed);
    conn->subscription_bytes = bytes;
    net_memory_enforce_limit(net);
    return true;
}
