/* Opens, times out and closes the client sockets of one thread, and handles the
 * messages sent to them. */
#include "server/clients/client_socket.h"

#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "io/socket.h"
#include "server/clients/clients_internal.h"
#include "server/config/config.h"

/* A connection is closed if its client reads no pending output for this long.
 * The session timeout is not known here, so this is a typical ZooKeeper
 * value. */
#define STUCK_MS 30000
/* Time allowed for a client to read the remaining output of a closing
 * connection. */
#define CLOSING_MS 60000
#define SWEEP_MS 100
/* After refusing a connection because of the connection limit, the server is
 * considered full for this long, and uses a shorter handshake timeout. */
#define FULL_MS 2000
#define SHORT_TIMEOUT_MS 1000 /* handshake timeout while the server is full */
/* Maximum number of sockets closed per sweep, to keep each step short. */
#define SWEEP_CLOSES_MAX 200
/* The bytes that one wake-up may read, which takes a few milliseconds. Each
 * read counts as READ_OVERHEAD additional bytes. */
#define READ_BYTES_MAX ((size_t)4 * 1024 * 1024)
#define READ_OVERHEAD 4096
/* Disabling and enabling a read event costs more than this many polls. */
#define REPEATED_POLLS_MAX 4

/* Returns the current handshake timeout. It is shortened while the server is
 * full, so that silent clients cannot lock out other clients. */
static int64_t handshake_timeout(const struct client_sockets *sockets,
                                 int64_t now_ms)
{
    int64_t timeout_ms = sockets->config->handshake_timeout_ms;
    int64_t full_ms =
        atomic_load_explicit(&sockets->total->full_ms, memory_order_relaxed);

    return full_ms != 0 && now_ms - full_ms < FULL_MS &&
                   (timeout_ms == 0 || timeout_ms > SHORT_TIMEOUT_MS)
               ? SHORT_TIMEOUT_MS
               : timeout_ms;
}

/* Closes the sockets whose handshake has timed out. All sockets have the same
 * timeout, so the list is sorted by deadline. */
static void expire_handshakes(struct client_sockets *sockets, int64_t now_ms)
{
    int64_t timeout_ms = handshake_timeout(sockets, now_ms);

    for (int i = 0; i < SWEEP_CLOSES_MAX && !list_empty(&sockets->silent);
         i++) {
        struct client_socket *sock =
            LIST_ENTRY(sockets->silent.next, struct client_socket, timed);

        if (timeout_ms == 0 || now_ms - sock->since_ms < timeout_ms) {
            return;
        }
        /* A readable socket is waiting for the server rather than for the
         * client, so restart its handshake timeout. */
        if (!list_empty(&sock->ready)) {
            sock->since_ms = now_ms;
            list_remove(&sock->timed);
            list_push_back(&sockets->silent, &sock->timed);
            continue;
        }
        sockets->total->handshake_timeouts++;
        client_socket_refuse(sock, "timed out waiting for the handshake");
    }
}

static void expire_stalled_output(struct client_sockets *sockets,
                                  int64_t now_ms)
{
    int closes = 0;

    LIST_EACH (&sockets->stuck, at, after) {
        struct client_socket *sock =
            LIST_ENTRY(at, struct client_socket, timed);
        int64_t most_ms = sock->closing ? CLOSING_MS : STUCK_MS;

        if (sock->lingers && client_socket_has_lingered(sock)) {
            client_socket_close(sock, sock->why);
        } else if (!client_socket_close_if_sent(sock) &&
                   now_ms - sock->since_ms >= most_ms) {
            socket_discard_unsent_on_close(sock->stream.fd);
            client_socket_refuse(sock, "client is not reading its responses");
            if (++closes == SWEEP_CLOSES_MAX) {
                return;
            }
        }
    }
}

void client_sockets_free_closed(struct client_sockets *sockets)
{
    while (!list_empty(&sockets->ended)) {
        struct client_socket *sock =
            LIST_ENTRY(sockets->ended.next, struct client_socket, dirty);

        list_remove(&sock->dirty);
        client_socket_free(sock);
    }
}

void client_sockets_lock(struct client_sockets *sockets)
{
    if (sockets->loop == NULL && !sockets->is_awake) {
        CHECK(pthread_mutex_lock(&sockets->awake) == 0);
        sockets->is_awake = true;
    }
}

static void enforce_memory_limit(struct client_sockets *sockets)
{
    socket_buffers_measure_if_due(sockets);
    if (sockets->deliver != NULL && client_memory_exceeded(sockets->total)) {
        sockets->deliver(sockets->arg, &(struct message){.type = CONN_MEMORY});
    }
}

static void on_timeout_check(evutil_socket_t fd, short what, void *arg)
{
    struct client_sockets *sockets = arg;
    int64_t now_ms = clock_monotonic_ms();

    (void)fd;
    (void)what;
    client_sockets_lock(sockets);
    expire_handshakes(sockets, now_ms);
    expire_stalled_output(sockets, now_ms);
    sockets->sweeps++;
    socket_buffers_measure(sockets);
    enforce_memory_limit(sockets);
    client_sockets_free_closed(sockets);
}

void client_sockets_init(struct client_sockets *sockets, uint64_t hash_seed)
{
    static const struct timeval every = {0, SWEEP_MS * 1000L};

    list_init(&sockets->watched);
    list_init(&sockets->enlarged);
    list_init(&sockets->initial);
    list_init(&sockets->oversized);
    list_init(&sockets->silent);
    list_init(&sockets->stuck);
    list_init(&sockets->dirty);
    round_robin_init(&sockets->late, hash_seed);
    round_robin_init(&sockets->readable, hash_seed);
    list_init(&sockets->ended);
    list_init(&sockets->handshaking);
    list_init(&sockets->waiting);
    list_init(&sockets->unfinished);
    sockets->buffer = mem_alloc(SOCKETS_BUFFER);
    CHECK(pthread_mutex_init(&sockets->awake, NULL) == 0);
    CHECK(event_assign(&sockets->sweep, sockets->base, -1, EV_PERSIST,
                       on_timeout_check, sockets) == 0);
    CHECK(event_add(&sockets->sweep, &every) == 0);
}

void client_sockets_deinit(struct client_sockets *sockets)
{
    client_sockets_free_closed(sockets);
    (void)event_del(&sockets->sweep);
    round_robin_deinit(&sockets->late);
    round_robin_deinit(&sockets->readable);
    mem_free(sockets->items);
    mem_free(sockets->buffer);
    CHECK(pthread_mutex_destroy(&sockets->awake) == 0);
}

void client_sockets_unlock(struct client_sockets *sockets)
{
    sockets->is_awake = false;
    CHECK(pthread_mutex_unlock(&sockets->awake) == 0);
}

bool client_sockets_borrow(struct client_sockets *sockets)
{
    return pthread_mutex_trylock(&sockets->awake) == 0;
}

void client_sockets_end_borrow(struct client_sockets *sockets)
{
    CHECK(pthread_mutex_unlock(&sockets->awake) == 0);
}

/* ---- Individual sockets ---- */

struct client_socket *client_socket_create(int fd)
{
    struct client_socket *sock = MEM_NEW(struct client_socket);

    sock->stream.fd = fd;
    list_init(&sock->buffers.link);
    list_init(&sock->buffers.idle);
    list_init(&sock->timed);
    list_init(&sock->dirty);
    list_init(&sock->ready);
    list_init(&sock->unfinished);
    return sock;
}

/* Removes the socket from its thread's event base and lists. */
void client_socket_detach(struct client_socket *sock)
{
    if (sock->reads || sock->writes) {
        (void)event_del(&sock->event);
        sock->reads = false;
        sock->writes = false;
    }
    list_remove(&sock->timed);
    list_remove(&sock->dirty);
    list_remove(&sock->ready);
}

void client_socket_sub_memory(struct client_socket *sock, size_t size)
{
    size_t before = atomic_load_explicit(&sock->memory, memory_order_relaxed);

    atomic_store_explicit(&sock->memory, before - size, memory_order_relaxed);
    (void)atomic_fetch_sub_explicit(&sock->sockets->total->held, size,
                                    memory_order_relaxed);
}

static void release_socket_resources(struct client_socket *sock)
{
    if (sock->stream.fd < 0) {
        return;
    }
    client_socket_free_input(sock);
    client_socket_free_output(sock);
    client_socket_detach(sock);
    client_socket_end_handshake(sock);
    client_socket_sub_memory(sock, sock->encrypted);
    socket_buffers_release(sock);
    stream_close(&sock->stream);
}

void client_socket_free(struct client_socket *sock)
{
    release_socket_resources(sock);
    mem_free(sock->id);
    mem_free(sock->key);
    mem_free(sock);
}

/* Queues a readable socket. A short wait in the queue costs no system call. The
 * read event of a socket that waits longer is disabled, so that the cost of
 * polling does not grow with the length of the wait. */
static void queue_for_reading(struct client_socket *sock)
{
    if (client_socket_may_read(sock) && list_empty(&sock->ready)) {
        sock->repeated_polls = 0;
        round_robin_push(&sock->sockets->readable, client_socket_identity(sock),
                         &sock->ready);
    } else if (!client_socket_may_read(sock) ||
               ++sock->repeated_polls >= REPEATED_POLLS_MAX) {
        client_socket_update_events(sock);
    }
}

static void on_socket_ready(evutil_socket_t fd, short what, void *arg)
{
    struct client_socket *sock = arg;
    struct client_sockets *sockets = sock->sockets;

    (void)fd;
    client_sockets_lock(sockets);
    if (!sock->opened) {
        if (list_empty(&sock->ready)) {
            list_push_back(sock->stream.tls != NULL ? &sockets->handshaking
                                                    : &sockets->waiting,
                           &sock->ready);
        }
        client_socket_update_events(sock);
        return;
    }
    if ((what & EV_WRITE) != 0) {
        client_socket_write(sock);
        enforce_memory_limit(sockets);
    }
    if ((what & EV_READ) != 0 && sock->stream.fd >= 0) {
        queue_for_reading(sock);
    }
}

void client_socket_update_events(struct client_socket *sock)
{
    bool reads = client_socket_may_read(sock) && list_empty(&sock->ready);
    bool writes = sock->output.unsent > 0 || stream_has_output(&sock->stream);
    short what =
        (short)(EV_PERSIST | (reads ? EV_READ : 0) | (writes ? EV_WRITE : 0));

    if (reads != sock->reads || writes != sock->writes) {
        if (sock->reads || sock->writes) {
            CHECK(event_del(&sock->event) == 0);
        }
        sock->reads = reads;
        sock->writes = writes;
        socket_buffers_watch(sock);
        if (reads || writes) {
            CHECK(event_assign(&sock->event, sock->sockets->base,
                               sock->stream.fd, what, on_socket_ready,
                               sock) == 0);
            CHECK(event_add(&sock->event, NULL) == 0);
        }
    }
    if (reads && stream_has_input(&sock->stream)) {
        event_active(&sock->event, EV_READ, 0);
    }
}

/* A client thread stops reading until the loop has caught up with the thread's
 * earlier input and has enforced the client memory limit. */
bool client_sockets_can_read(struct client_sockets *sockets)
{
    if (round_robin_is_idle(&sockets->readable)) {
        return false;
    }
    return sockets->loop != NULL ? !loop_budget_exhausted(sockets->loop)
                                 : !channel_full(sockets->up) &&
                                       !client_memory_exceeded(sockets->total);
}

/* Keeps reading while data arrives that completes no frame, and returns the
 * number of bytes read. With small receive buffers, a single read per turn
 * would leave an incomplete request of every writer in memory at once. */
static size_t read_until_frame(struct client_socket *sock)
{
    size_t before = sock->input.len, total = 0, received;

    do {
        received = client_socket_read(sock);
        total += received;
    } while (received >= READ_OVERHEAD && total < SOCKETS_BUFFER &&
             sock->input.len == before + total);
    return total;
}

void client_sockets_read(struct client_sockets *sockets)
{
    size_t bytes = 0;

    while (bytes < READ_BYTES_MAX && client_sockets_can_read(sockets)) {
        struct list *link = round_robin_pop(&sockets->readable);
        struct client_socket *sock;

        if (link == NULL) {
            return;
        }
        sock = LIST_ENTRY(link, struct client_socket, ready);
        if (client_socket_may_read(sock)) {
            size_t received = read_until_frame(sock);

            round_robin_charge(&sockets->readable, received);
            bytes += READ_OVERHEAD + received;
        }
        if (sock->stream.fd >= 0 &&
            (!sock->reads || stream_has_input(&sock->stream))) {
            client_socket_update_events(sock);
        }
        enforce_memory_limit(sockets);
    }
}

static void open_socket(struct client_socket *sock)
{
    socket_buffers_open(sock);
    sock->since_ms = clock_monotonic_ms();
    list_push_back(&sock->sockets->silent, &sock->timed);
    client_socket_update_events(sock);
    if (sock->protocol == SOCKET_PLAIN) {
        sock->opened = true;
        client_socket_notify(sock, CONN_OPENED,
                             sock->id == NULL ? (struct slice){NULL, 0}
                                              : slice_from_text(sock->id));
    }
}

void client_socket_close(struct client_socket *sock, const char *why)
{
    /* A client often closes its end first after the server has decided to close
     * the connection. The server's reason is then the cause. */
    if (why != NULL || sock->why == NULL) {
        sock->why = why != NULL ? why : "closed by the client";
    }
    if (log_enabled(LOG_DEBUG)) {
        char address[80];

        net_format_remote_address(&sock->from, address, sizeof(address));
        log_event(LOG_DEBUG, "client_gone", "address=%s reason=\"%s\"", address,
                  sock->why);
    }
    if (sock->speaks_frames && socket_has_unsent_bytes(sock->stream.fd)) {
        /* The kernel would keep the buffer, which no limit would count. */
        socket_discard_unsent_on_close(sock->stream.fd);
    }
    release_socket_resources(sock);
    client_socket_notify(sock, CONN_CLOSED, (struct slice){NULL, 0});
}

void client_socket_refuse(struct client_socket *sock, const char *why)
{
    net_log_refused(&sock->from, why);
    client_socket_close(sock, why);
}

void client_socket_mark_established(struct client_socket *sock)
{
    sock->established = true;
    socket_buffers_establish(sock);
    if (sock->output.unsent == 0 && !sock->closing) {
        list_remove(&sock->timed); /* Remove the socket from sockets->silent. */
    }
}

void client_socket_add_memory(struct client_socket *sock, size_t size)
{
    size_t before = atomic_load_explicit(&sock->memory, memory_order_relaxed);

    atomic_store_explicit(&sock->memory, before + size, memory_order_relaxed);
    (void)atomic_fetch_add_explicit(&sock->sockets->total->held, size,
                                    memory_order_relaxed);
}

/* ---- Messages ---- */

void client_socket_notify(struct client_socket *sock, enum message_type type,
                          struct slice bytes)
{
    struct client_sockets *sockets = sock->sockets;
    struct message message = {.type = type, .conn = sock->conn, .bytes = bytes};

    if (sockets->deliver != NULL && !sockets->defers) {
        sockets->deliver(sockets->arg, &message);
        return;
    }
    if (bytes.len > 0) {
        if (sockets->block == NULL) {
            sockets->block = message_block_take(&sockets->free_blocks);
        }
        message.bytes = arena_copy(sockets->block->bytes, bytes);
    }
    *channel_add(sockets->up, bytes.len) = message;
}

void client_socket_notify_large_frame(struct client_socket *sock,
                                      struct blob *blob)
{
    struct client_sockets *sockets = sock->sockets;
    struct message message = {
        .type = CONN_LARGE_FRAME, .conn = sock->conn, .blob = blob};

    if (sockets->deliver != NULL && !sockets->defers) {
        sockets->deliver(sockets->arg, &message);
    } else {
        *channel_add(sockets->up, blob_bytes(blob).len) = message;
    }
}

static void begin_graceful_close(struct client_socket *sock)
{
    sock->closing = true;
    sock->since_ms = clock_monotonic_ms();
    list_remove(&sock->timed);
    list_push_back(&sock->sockets->stuck, &sock->timed);
    client_socket_mark_dirty(sock);
}

static void handle_message(struct client_socket *sock,
                           const struct message *message)
{
    switch (message->type) {
        case SOCKET_OPEN:
            open_socket(sock);
            break;
        case SOCKET_MOVE:
            sock->since_ms = clock_monotonic_ms();
            list_push_back(&sock->sockets->silent, &sock->timed);
            client_socket_update_events(sock);
            break;
        case SOCKET_SEND:
            client_socket_queue(sock, message->bytes);
            break;
        case SOCKET_PAUSE:
            /* Only set the flag here. The read event is disabled when it
             * next fires. */
            sock->held = true;
            break;
        case SOCKET_RESUME:
            sock->held = false;
            client_socket_update_events(sock);
            break;
        case SOCKET_REPORT:
            sock->reports = true;
            client_socket_mark_dirty(sock);
            break;
        case SOCKET_FINISH:
            sock->why = message->why;
            begin_graceful_close(sock);
            break;
        case SOCKET_LINGER:
            sock->lingers = true;
            sock->awaits_close = message->busy || sock->output.unsent > 0;
            client_socket_update_events(sock);
            break;
        case SOCKET_BREAK:
            if (sock->buffers.bytes > 0 || sock->writes) {
                /* The kernel would keep the buffer after the close. */
                socket_discard_unsent_on_close(sock->stream.fd);
            }
            client_socket_close(sock, message->why);
            break;
        case SOCKET_SEND_OWNED:
        case SOCKET_FREE:
        case CONN_OPENED:
        case CONN_FRAMES:
        case CONN_LARGE_FRAME:
        case CONN_WORD:
        case CONN_OUTPUT_SENT:
        case CONN_OUTPUT_FULL:
        case CONN_OUTPUT_DRAINED:
        case CONN_MEMORY:
        case CONN_CLOSED:
            CHECK(false);
    }
}

void client_sockets_handle_message(struct client_sockets *sockets,
                                   const struct message *message)
{
    /* The loop may receive CONN_CLOSED much later, and must not deduct the
     * freed memory a second time until then. */
    size_t freed = message->type == SOCKET_BREAK
                       ? atomic_exchange(&message->sock->closing_bytes, 0)
                       : 0;

    if (message->type == SOCKET_FREE) {
        /* Free the socket later, because callers up the stack may still use
         * it. */
        list_push_back(&sockets->ended, &message->sock->dirty);
    } else if (message->type == SOCKET_SEND_OWNED) {
        client_socket_queue_owned(message->sock,
                                  (uint8_t *)(uintptr_t)message->bytes.ptr,
                                  message->bytes.len);
    } else if (message->sock->stream.fd >= 0) {
        handle_message(message->sock, message);
    }
    if (freed > 0) {
        sockets->total->closing -= freed;
    }
}

bool client_sockets_have_work(const struct client_sockets *sockets)
{
    return !list_empty(&sockets->dirty) ||
           !round_robin_is_idle(&sockets->late) ||
           !list_empty(&sockets->ended) || !list_empty(&sockets->handshaking) ||
           !list_empty(&sockets->waiting);
}
