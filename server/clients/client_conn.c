/* Implements the loop's half of a client connection, which passes frames to the
 * replica in round-robin order and forwards the replies to the socket. */
#include <string.h>
#include <sys/random.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/prefetch.h"
#include "io/tls/tls.h"
#include "server/clients/clients_internal.h"
#include "server/config/config.h"

/* Maximum number of frames processed from one connection before the next
 * connection is served. */
#define TURN_FRAMES 2048
#define LENGTH_SIZE 4
/* The size above which copying a reply would noticeably delay the event loop.
 */
#define COPIED_REPLY_MAX ((size_t)4 * 1024 * 1024)

/* ---- Connection table ---- */

static uint32_t allocate_slot(struct net_client *net)
{
    if (net->slots.free_count > 0) {
        return net->slots.free[--net->slots.free_count];
    }
    /* This cannot fail, because each connection needs a file descriptor and
     * there are more slots than descriptors. */
    CHECK(net->slots.used < NET_SLOTS_MAX);
    net->slots.conns = mem_grow(net->slots.conns, &net->slots.capacity,
                                net->slots.used + 1, sizeof(void *));
    return (uint32_t)net->slots.used++;
}

static void free_slot(struct net_client *net, uint64_t id)
{
    uint32_t slot = (uint32_t)(id & (NET_SLOTS_MAX - 1));

    net->slots.conns[slot] = NULL;
    net->slots.free = mem_grow(net->slots.free, &net->slots.free_capacity,
                               net->slots.free_count + 1, sizeof(uint32_t));
    net->slots.free[net->slots.free_count++] = slot;
}

struct client_conn *client_conn_find(const struct net_client *net,
                                     uint64_t conn_id)
{
    uint64_t slot = conn_id & (NET_SLOTS_MAX - 1);

    if (slot >= net->slots.used || net->slots.conns[slot] == NULL ||
        net->slots.conns[slot]->id != conn_id) {
        return NULL;
    }
    return net->slots.conns[slot];
}

struct client_conn *client_conn_create(struct net_client *net,
                                       struct io_thread *io_thread, int fd)
{
    struct client_conn *conn = MEM_NEW(struct client_conn);
    uint32_t slot = allocate_slot(net);

    conn->id = ++net->serial << NET_SLOT_BITS | slot;
    conn->io_thread = io_thread;
    conn->sock = client_socket_create(fd);
    conn->sock->conn = conn;
    conn->sock->sockets = &io_thread->sockets;
    list_init(&conn->work);
    net->slots.conns[slot] = conn;
    net->count++;
    io_thread->count++;
    return conn;
}

static void free_conn(struct net_client *net, struct client_conn *conn)
{
    if (conn->word != NULL) {
        four_letter_end(conn);
    }
    client_conn_free_input(net, conn);
    list_remove(&conn->work);
    free_slot(net, conn->id);
    net->count--;
    net->fixed_bytes -= conn->fixed_bytes;
    net->operators_count -= conn->is_operator;
    conn->io_thread->count--;
    net->closing_bytes -= conn->closing_bytes;
    net_address_release(net, conn->address);
    mem_free(conn);
}

void client_conn_destroy(struct net_client *net, struct client_conn *conn)
{
    client_socket_free(conn->sock);
    free_conn(net, conn);
}

/* ---- Messages to the socket ---- */

void client_conn_send(struct client_conn *conn, const struct message *message)
{
    struct message told = *message;

    told.sock = conn->sock;
    if (conn->io_thread->thread == NULL) {
        client_sockets_handle_message(&conn->io_thread->sockets, &told);
    } else {
        bool sends =
            message->type == SOCKET_SEND || message->type == SOCKET_SEND_OWNED;

        *channel_add(&conn->io_thread->down, sends ? message->bytes.len : 0) =
            told;
    }
}

/* Returns true if the connection's frames may be passed to the replica now.
 * While a four-letter command runs, the input buffer holds that command instead
 * of frames. */
static bool may_deliver_frames(const struct client_conn *conn)
{
    return conn->word == NULL && !conn->paused && !conn->output_full &&
           !conn->stopped && !conn->closing;
}

/* Applies flow control after a state change: pauses or resumes the socket, and
 * schedules the buffered frames if they can be processed. */
static void update_input_flow(struct net_client *net, struct client_conn *conn)
{
    bool waits = conn->input.len > conn->input_at;
    bool input_paused = waits || conn->paused || conn->stopped || conn->closing;

    list_remove(&conn->work);
    if (waits && may_deliver_frames(conn)) {
        round_robin_push(&net->work, conn->identity, &conn->work);
    }
    if (input_paused != conn->input_paused) {
        conn->input_paused = input_paused;
        client_conn_send(conn, &(struct message){.type = input_paused
                                                             ? SOCKET_PAUSE
                                                             : SOCKET_RESUME});
    }
}

void client_conn_close_after_output(struct client_conn *conn, const char *why)
{
    conn->closing = true;
    conn->input_paused = true;
    list_remove(&conn->work);
    client_conn_send(conn,
                     &(struct message){.type = SOCKET_FINISH, .why = why});
}

/* Looks up the client's identity once for each run of frames to a connection.
 * Every change of identity is followed by a reply, to either a handshake or an
 * authentication request. */
static void refresh_identity(struct net_client *net, struct client_conn *conn)
{
    uint64_t identity;

    if (net->last_recipient == conn->id) {
        return;
    }
    net->last_recipient = conn->id;
    identity = loop_client_identity(net->loop, conn->id);
    if (identity != conn->identity) {
        conn->identity = identity;
        atomic_store_explicit(&conn->sock->identity, identity,
                              memory_order_relaxed);
    }
}

void net_client_send(struct net_client *net, uint64_t conn_id,
                     struct slice frame)
{
    struct client_conn *conn = client_conn_find(net, conn_id);
    struct message message = {.type = SOCKET_SEND, .bytes = frame};

    if (conn == NULL || conn->closing) {
        return;
    }
    refresh_identity(net, conn);
    /* Transfer the memory of a large reply, because the socket would otherwise
     * copy whatever it cannot send immediately. */
    if (frame.len > COPIED_REPLY_MAX &&
        arena_release(loop_output_arena(net->loop), frame.ptr) != NULL) {
        message.type = SOCKET_SEND_OWNED;
    }
    client_conn_send(conn, &message);
    if (conn->io_thread->thread == NULL || conn->output_full) {
        return;
    }
    /* Track the amount of queued output on the loop thread too, because the
     * thread that owns the socket may be slow to notice that too much is
     * queued. */
    conn->unreported_output += frame.len;
    if (conn->unreported_output >= net->config->output_mark) {
        conn->output_full = true;
        client_conn_send(conn, &(struct message){.type = SOCKET_REPORT});
    }
}

void net_client_stop(struct net_client *net, uint64_t conn_id)
{
    struct client_conn *conn = client_conn_find(net, conn_id);

    if (conn != NULL) {
        conn->stopped = true;
    }
}

void net_client_drop(struct net_client *net, uint64_t conn_id, const char *why)
{
    struct client_conn *conn = client_conn_find(net, conn_id);

    if (conn != NULL) {
        conn->stopped = true;
        client_conn_close_after_output(conn, why);
    }
}

void net_client_linger(struct net_client *net, uint64_t conn_id, bool busy)
{
    struct client_conn *conn = client_conn_find(net, conn_id);

    if (conn != NULL) {
        busy |= conn->input.len > 0;
        client_conn_send(
            conn, &(struct message){.type = SOCKET_LINGER, .busy = busy});
    }
}

bool net_client_is_closing(const struct net_client *net)
{
    for (size_t i = 0; i < net->slots.used; i++) {
        if (net->slots.conns[i] != NULL && net->slots.conns[i]->closing) {
            return true;
        }
    }
    return false;
}

void net_client_pause(struct net_client *net, uint64_t conn_id, bool pause)
{
    struct client_conn *conn = client_conn_find(net, conn_id);

    if (conn != NULL) {
        conn->paused = pause;
        update_input_flow(net, conn);
    }
}

/* ---- Incoming frames ---- */

/* Appends bytes to the connection's input buffer, and adds the buffer's growth
 * to the total memory usage of all clients. */
static void buffer_input(struct net_client *net, struct client_conn *conn,
                         struct slice bytes)
{
    size_t before = conn->input.capacity;

    if (bytes.len > 0) {
        atomic_store_explicit(&conn->sock->last_io_ms, clock_monotonic_ms(),
                              memory_order_relaxed);
        buf_append(&conn->input, bytes);
        (void)atomic_fetch_add_explicit(&net->total.held,
                                        conn->input.capacity - before,
                                        memory_order_relaxed);
    }
}

void client_conn_free_input(struct net_client *net, struct client_conn *conn)
{
    (void)atomic_fetch_sub_explicit(&net->total.held, conn->input.capacity,
                                    memory_order_relaxed);
    buf_deinit(&conn->input);
    conn->input_at = 0;
}

/* Passes up to TURN_FRAMES complete frames to the replica. Returns the number
 * of bytes consumed. */
static size_t deliver_frames(struct net_client *net, struct client_conn *conn,
                             struct slice frames)
{
    size_t used = 0;

    for (int i = 0;
         i < TURN_FRAMES && used < frames.len && may_deliver_frames(conn) &&
         !loop_budget_exhausted(net->loop);
         i++) {
        uint32_t len = bytes_load32(frames.ptr + used);
        struct replica_input input = {
            .type = REPLICA_CLIENT_FRAME,
            .conn_id = conn->id,
            .frame = slice_make(frames.ptr + used + LENGTH_SIZE, len)};

        used += LENGTH_SIZE + (size_t)len;
        loop_input(net->loop, &input);
    }
    return used;
}

size_t client_conns_prefetch(const struct net_client *net,
                             const struct message *messages, size_t count)
{
    struct replica_prefetched frames[REPLICA_PREFETCH_MAX];
    size_t found = 0;

    count = min_size(count, REPLICA_PREFETCH_MAX);
    for (size_t i = 0; i < count; i++) {
        if (messages[i].type == CONN_FRAMES) {
            prefetch(messages[i].conn, sizeof(*messages[i].conn));
            prefetch(messages[i].bytes.ptr, 2 * CACHE_LINE);
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (messages[i].type == CONN_FRAMES) {
            frames[found++] = (struct replica_prefetched){
                .conn_id = messages[i].conn->id,
                .frame = slice_make(messages[i].bytes.ptr + LENGTH_SIZE,
                                    bytes_load32(messages[i].bytes.ptr))};
        }
    }
    loop_prefetch(net->loop, frames, found);
    return count;
}

static void handle_frames(struct net_client *net, struct client_conn *conn,
                          struct slice frames)
{
    size_t used = 0;

    if (conn->stopped || conn->closing) {
        return;
    }
    if (conn->input.len == 0) {
        used = deliver_frames(net, conn, frames);
    }
    if (used < frames.len) {
        buffer_input(net, conn, slice_after(frames, used));
        update_input_flow(net, conn);
    }
}

/* Passes a frame to the replica without copying it, and releases the blob. The
 * frame must wait only if the connection was paused while the frame's last
 * bytes were in transit, and is then buffered like any other frame. */
static void handle_large_frame(struct net_client *net, struct client_conn *conn,
                               struct blob *blob)
{
    struct slice bytes = blob_bytes(blob);
    struct replica_input input = {
        .type = REPLICA_CLIENT_FRAME,
        .conn_id = conn->id,
        .frame_blob = blob,
        .frame = slice_after(bytes, REPLICA_FRAME_HEADROOM)};

    if (conn->input.len == 0 && may_deliver_frames(conn)) {
        loop_input(net->loop, &input);
    } else {
        /* The headroom still ends with the frame's length field. */
        handle_frames(net, conn,
                      slice_after(bytes, REPLICA_FRAME_HEADROOM - LENGTH_SIZE));
    }
    blob_unref(blob);
}

static void deliver_buffered_frames(struct net_client *net,
                                    struct client_conn *conn)
{
    conn->input_at += deliver_frames(
        net, conn, slice_after(buf_bytes(&conn->input), conn->input_at));
    if (conn->input_at == conn->input.len) {
        client_conn_free_input(net, conn);
    }
    update_input_flow(net, conn);
}

/* Uses at most half of the work budget of this event loop wake-up, so that the
 * other half remains for readable sockets. */
void client_conns_work(struct net_client *net)
{
    struct list *link;

    while (!loop_budget_half_used(net->loop) &&
           (link = round_robin_pop(&net->work)) != NULL) {
        struct client_conn *conn = LIST_ENTRY(link, struct client_conn, work);

        round_robin_charge(&net->work, conn->input.len - conn->input_at);
        deliver_buffered_frames(net, conn);
    }
}

/* ---- Messages from the socket ---- */

static void notify_replica(struct net_client *net,
                           const struct client_conn *conn,
                           enum replica_input_type type)
{
    struct replica_input input = {.type = type, .conn_id = conn->id};

    if (conn->opened && !conn->stopped) {
        loop_input(net->loop, &input);
    }
}

void client_conns_keep_sessions_alive(struct net_client *net,
                                      const struct io_thread *io_thread)
{
    for (size_t i = 0; i < net->slots.used; i++) {
        if (net->slots.conns[i] != NULL &&
            net->slots.conns[i]->io_thread == io_thread) {
            notify_replica(net, net->slots.conns[i], REPLICA_CLIENT_UNREAD);
        }
    }
}

bool client_conn_close_if_revoked(const struct net_client *net,
                                  struct client_conn *conn)
{
    static const char why[] = "certificate revoked";

    if (conn->sock->key != NULL &&
        tls_revoked_contains(
            tls_context_revoked(net->certificates.files.current.accepts),
            *conn->sock->key)) {
        net_log_tls_refused(&conn->sock->from, why);
        conn->closing = true;
        client_conn_send(conn,
                         &(struct message){.type = SOCKET_BREAK, .why = why});
        return true;
    }
    return false;
}

/* Reports a new connection to the replica, and moves it off its handshake
 * thread if necessary. id is the client's certificate identity, and id.ptr is
 * NULL if there is none. */
static void open_conn(struct net_client *net, struct client_conn *conn,
                      struct slice id)
{
    struct replica_input input = {.type = REPLICA_CLIENT_OPENED,
                                  .conn_id = conn->id};
    char text[64];

    /* The handshake may have used a context from before the revocation. */
    if (client_conn_close_if_revoked(net, conn)) {
        return;
    }
    if (net->random.used + sizeof(input.opened.random) >
        sizeof(net->random.bytes)) {
        ssize_t got = 0;

        for (size_t have = 0; have < sizeof(net->random.bytes);
             have += (size_t)got) {
            got = getrandom(net->random.bytes + have,
                            sizeof(net->random.bytes) - have, 0);
            CHECK(got > 0);
        }
        net->random.used = 0;
    }
    memcpy(input.opened.random, net->random.bytes + net->random.used,
           sizeof(input.opened.random));
    /* Erase our copy of these random bytes, because they become a session
     * password. */
    memset(net->random.bytes + net->random.used, 0,
           sizeof(input.opened.random));
    net->random.used += sizeof(input.opened.random);
    net_address_format(conn->address->key, text, sizeof(text));
    input.opened.address = slice_from_text(text);
    input.opened.port = conn->sock->from.port;
    input.opened.tls_id = id;
    input.opened.internal = conn->internal;
    input.opened.is_operator = conn->is_operator;
    conn->opened = true;
    if (conn->fixed_bytes == TLS_CONN_BYTES &&
        conn->sock->protocol == SOCKET_PLAIN) {
        /* The port allows TLS, but the client does not use it. */
        net->fixed_bytes -= TLS_CONN_BYTES - PLAIN_CONN_BYTES;
        conn->fixed_bytes = PLAIN_CONN_BYTES;
    }
    loop_input(net->loop, &input);
    if (conn->io_thread->handshakes_only) {
        conn->io_thread->count--;
        conn->io_thread = io_thread_choose(net, false);
        conn->io_thread->count++;
        conn->sock->sockets = &conn->io_thread->sockets;
        client_conn_send(conn, &(struct message){.type = SOCKET_MOVE});
    }
}

/* The reasons are string literals, which limits the size of the table. */
static void count_disconnect(struct net_client *net, const char *reason)
{
    struct net_disconnects *all = &net->disconnects;

    for (size_t i = 0; i < all->count; i++) {
        if (strcmp(all->rows[i].reason, reason) == 0) {
            all->rows[i].count++;
            return;
        }
    }
    all->rows =
        mem_grow(all->rows, &all->capacity, all->count + 1, sizeof(*all->rows));
    all->rows[all->count++] = (struct net_disconnect){reason, 1};
}

static void close_conn(struct net_client *net, struct client_conn *conn)
{
    struct message last = {.type = SOCKET_FREE};

    count_disconnect(net, conn->sock->why);
    notify_replica(net, conn, REPLICA_CLIENT_CLOSED);
    if (conn->subscription_bytes > 0) {
        (void)atomic_fetch_sub_explicit(
            &net->total.held, conn->subscription_bytes, memory_order_relaxed);
        loop_end_subscriptions(net->loop, conn->id);
    }
    client_conn_send(conn, &last);
    free_conn(net, conn);
}

void client_conn_handle_message(struct net_client *net,
                                const struct message *message)
{
    struct client_conn *conn = message->conn;

    switch (message->type) {
        case CONN_OPENED:
            open_conn(net, conn, message->bytes);
            break;
        case CONN_FRAMES:
            handle_frames(net, conn, message->bytes);
            break;
        case CONN_LARGE_FRAME:
            handle_large_frame(net, conn, message->blob);
            break;
        case CONN_WORD:
            if (!conn->closing) {
                buffer_input(net, conn, message->bytes);
                four_letter_begin(net, conn);
            }
            break;
        case CONN_OUTPUT_SENT:
            notify_replica(net, conn, REPLICA_CLIENT_DRAINED);
            break;
        case CONN_OUTPUT_FULL:
        case CONN_OUTPUT_DRAINED:
            conn->output_full = message->type == CONN_OUTPUT_FULL;
            conn->unreported_output = 0;
            update_input_flow(net, conn);
            break;
        case CONN_MEMORY: /* The caller enforces the memory limit. */
            break;
        case CONN_CLOSED:
            close_conn(net, conn);
            break;
        case SOCKET_OPEN:
        case SOCKET_MOVE:
        case SOCKET_SEND:
        case SOCKET_SEND_OWNED:
        case SOCKET_PAUSE:
        case SOCKET_RESUME:
        case SOCKET_REPORT:
        case SOCKET_FINISH:
        case SOCKET_LINGER:
        case SOCKET_BREAK:
        case SOCKET_FREE:
            CHECK(false);
    }
}
