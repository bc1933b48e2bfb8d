/* Counts and limits the kernel's buffers of client sockets, which cgroup v2
 * charges to the server.
 *
 * The contents of the buffers count as the client's memory. A burst of requests
 * arrives before it can be measured, however, so every receive buffer starts
 * small, and the busy connections share one budget for larger buffers. */
#include "base/clock.h"
#include "io/socket.h"
#include "server/clients/client_socket.h"

/* The budget for larger buffers, as a fraction of the clients' memory. */
#define BUDGET_SHARE 8
#define GROWTH_FACTOR 4
#define RECEIVE_MAX ((size_t)64 * 1024 * 1024)
/* A socket is measured after this much traffic. */
#define UNMEASURED_MAX 4096
/* A thread measures early if the thread's traffic reaches this fraction of the
 * clients' memory. */
#define TRAFFIC_SHARE 16
#define MEASURES_MAX 2000 /* sockets per call, to keep each step short */
#define SHRINKS_MAX 200
#define IDLE_SWEEPS 10

static void set_kernel_bytes(struct client_socket *sock, uint32_t bytes)
{
    /* The difference wraps around if the memory has shrunk. */
    size_t added = (size_t)bytes - sock->buffers.bytes;

    sock->buffers.bytes = bytes;
    sock->memory += added;
    sock->sockets->total->kernel += added;
    sock->sockets->total->held += added;
}

static void set_grant(struct client_socket *sock, size_t bytes, bool busy)
{
    struct net_total *total = sock->sockets->total;

    total->granted += bytes - sock->buffers.granted;
    total->busy_sockets += (size_t)busy - sock->buffers.busy;
    sock->buffers.granted = (uint32_t)bytes;
    sock->buffers.busy = busy;
    list_remove(&sock->buffers.idle);
    if (!busy) {
        list_push_back(bytes > 0 ? &sock->sockets->enlarged
                                 : &sock->sockets->initial,
                       &sock->buffers.idle);
    }
}

/* Returns the largest receive buffer that a busy socket may have. One share of
 * the budget stays free for the next busy socket. */
static size_t allowed_size(const struct client_socket *sock)
{
    const struct net_total *total = sock->sockets->total;
    size_t budget = total->held_max / BUDGET_SHARE;
    size_t others = min_size(total->granted - sock->buffers.granted, budget);
    size_t share = min_size(budget / (total->busy_sockets + 1), RECEIVE_MAX);

    return total->receive_base + min_size(share, budget - others);
}

static void resize_busy_socket(struct client_socket *sock)
{
    struct socket_buffers *buffers = &sock->buffers;
    int fd = sock->stream.fd;
    size_t base = sock->sockets->total->receive_base;
    size_t size = socket_receive_buffer(fd), allowed;

    set_grant(sock, buffers->granted, true);
    allowed = allowed_size(sock);
    if (size > allowed) {
        size = socket_resize_receive_buffer(fd, allowed);
        buffers->fixed = true;
    } else if (size + size / 2 <= allowed && buffers->fixed) {
        size_t wanted = min_size(size * GROWTH_FACTOR, allowed);

        /* Only the kernel's autotuning can exceed net.core.rmem_max. */
        size = socket_resize_receive_buffer(fd, wanted);
        buffers->fixed = size + 1 >= wanted || !socket_set_autotuning(fd, true);
    }
    /* A reduced buffer may still contain more than its size. */
    size = max_size(size, socket_unread_bytes(fd));
    set_grant(sock, size - min_size(size, base), true);
}

/* Returns the list of the idle sockets to shrink next, which may be empty. An
 * idle socket keeps a larger buffer while half of the budget is free, because
 * the kernel may drop a burst that exceeds a reduced buffer. */
static struct list *sockets_to_shrink(struct client_sockets *sockets)
{
    const struct net_total *total = sockets->total;

    return list_empty(&sockets->oversized) &&
                   total->granted > total->held_max / BUDGET_SHARE / 2
               ? &sockets->enlarged
               : &sockets->oversized;
}

static void move_to_oversized(struct client_sockets *sockets, struct list *from)
{
    LIST_EACH (from, at, after) {
        list_remove(at);
        list_push_back(&sockets->oversized, at);
    }
}

static void shrink_idle_sockets(struct client_sockets *sockets)
{
    size_t base = sockets->total->receive_base;

    if (base < sockets->receive_base) {
        move_to_oversized(sockets, &sockets->initial);
        move_to_oversized(sockets, &sockets->enlarged);
    }
    sockets->receive_base = base;
    for (int i = 0; i < SHRINKS_MAX; i++) {
        struct list *list = sockets_to_shrink(sockets);
        struct client_socket *sock;

        if (list_empty(list)) {
            return;
        }
        sock = LIST_ENTRY(list->next, struct client_socket, buffers.idle);
        (void)socket_resize_receive_buffer(sock->stream.fd, base);
        sock->buffers.fixed = true;
        set_grant(sock, 0, false);
    }
}

/* Turns autotuning off, provided that the kernel can turn it on again. */
void socket_buffers_open(struct client_socket *sock)
{
    sock->buffers.fixed = socket_set_autotuning(sock->stream.fd, false);
}

void socket_buffers_establish(struct client_socket *sock)
{
    struct client_sockets *sockets = sock->sockets;

    sockets->receive_base =
        max_size(sockets->receive_base, sockets->total->receive_base);
    set_grant(sock, 0, false);
}

void socket_buffers_watch(struct client_socket *sock)
{
    if (list_empty(&sock->buffers.link) && sock->established &&
        sock->stream.fd >= 0) {
        list_push_back(&sock->sockets->watched, &sock->buffers.link);
    }
}

void socket_buffers_count_sent(struct client_socket *sock, size_t bytes)
{
    sock->sockets->traffic += bytes;
    if (sock->buffers.sent + bytes < UNMEASURED_MAX) {
        sock->buffers.sent += (uint32_t)bytes;
    } else {
        sock->buffers.sent = 0;
        socket_buffers_watch(sock);
    }
}

/* A socket is busy if it receives a quarter of the initial buffer size between
 * two sweeps. */
void socket_buffers_count_received(struct client_socket *sock, size_t bytes)
{
    struct socket_buffers *buffers = &sock->buffers;
    size_t base = sock->sockets->total->receive_base;

    sock->sockets->traffic += bytes;
    if (buffers->received_sweep != sock->sockets->sweeps) {
        buffers->received_sweep = sock->sockets->sweeps;
        buffers->received = 0;
    }
    buffers->received += (uint32_t)bytes;
    if (buffers->received >= base / 4 && sock->established) {
        buffers->received = 0;
        buffers->busy_sweep = sock->sockets->sweeps;
        resize_busy_socket(sock);
        socket_buffers_watch(sock);
    }
}

/* Returns true if the socket must be measured again. */
static bool measure(struct client_socket *sock)
{
    struct socket_buffers *buffers = &sock->buffers;
    uint32_t bytes = socket_memory(sock->stream.fd);

    if (bytes != buffers->bytes) {
        sock->last_io_ms = clock_monotonic_ms();
        set_kernel_bytes(sock, bytes);
    }
    if (bytes > 0 || !sock->reads) {
        return true;
    }
    if (buffers->busy &&
        sock->sockets->sweeps - buffers->busy_sweep > IDLE_SWEEPS) {
        set_grant(sock, buffers->granted, false);
    }
    return buffers->busy;
}

void socket_buffers_measure(struct client_sockets *sockets)
{
    const struct list *last = sockets->watched.prev;

    sockets->traffic = 0;
    shrink_idle_sockets(sockets);
    for (int i = 0; i < MEASURES_MAX && !list_empty(&sockets->watched); i++) {
        struct list *link = sockets->watched.next;

        list_remove(link);
        if (measure(LIST_ENTRY(link, struct client_socket, buffers.link))) {
            list_push_back(&sockets->watched, link);
        }
        if (link == last) {
            return;
        }
    }
}

void socket_buffers_measure_if_due(struct client_sockets *sockets)
{
    if (sockets->traffic > sockets->total->held_max / TRAFFIC_SHARE) {
        socket_buffers_measure(sockets);
    }
}

void socket_buffers_release(struct client_socket *sock)
{
    list_remove(&sock->buffers.link);
    set_kernel_bytes(sock, 0);
    if (sock->established) {
        set_grant(sock, 0, false);
        list_remove(&sock->buffers.idle);
    }
}
