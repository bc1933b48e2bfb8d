/* Writes packets to clients. Each socket is written once per wake-up, and any
 * output that it does not accept is buffered. */
#include <errno.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "io/socket.h"
#include "server/clients/clients_internal.h"
#include "server/config/config.h"

#define WRITES_MAX 2000 /* sockets written per wake-up */
#define IOVS_MAX 64
#define CLOCK_CHECK_WRITES 32 /* number of writes between clock checks */
#define FLUSH_US 5000         /* approximate time limit for one flush */
#define GATHER_MAX 4096       /* smaller frames are joined by copying */
/* The largest packet that the loop thread may write directly to a socket of
 * another thread. Larger packets are written by the socket's own thread. */
#define SEND_NOW_MAX 4096
#define CHUNK_MIN 256
#define CHUNK_MAX ((size_t)256 * 1024)

/* ---- State changes after a write ---- */

/* Discards pending input and closes the socket. Calling close() with unread
 * input would reset the connection, and the client could lose the last
 * reply. */
static void close_gracefully(struct client_socket *sock)
{
    (void)!stream_recv(&sock->stream, sock->sockets->buffer, SOCKETS_BUFFER);
    client_socket_close(sock, sock->why);
}

/* The socket stays open while the client does not read, so that the kernel's
 * buffer still counts as the client's memory. */
bool client_socket_close_if_sent(struct client_socket *sock)
{
    if (!sock->closing || sock->lingers || sock->output.unsent > 0 ||
        sock->output.first_item != 0 || stream_has_output(&sock->stream) ||
        socket_has_unsent_bytes(sock->stream.fd)) {
        return false;
    }
    close_gracefully(sock);
    return true;
}

static bool kernel_queue_is_empty(int fd, uint16_t request)
{
    int bytes = 0;

    return ioctl(fd, request, &bytes) != 0 || bytes == 0;
}

/* On a socket, TIOCOUTQ counts the bytes that the peer has not acknowledged. */
bool client_socket_has_lingered(const struct client_socket *sock)
{
    return sock->closing && !sock->awaits_close && sock->output.unsent == 0 &&
           sock->output.first_item == 0 && !stream_has_output(&sock->stream) &&
           kernel_queue_is_empty(sock->stream.fd, TIOCOUTQ) &&
           kernel_queue_is_empty(sock->stream.fd, FIONREAD);
}

/* Sends the end of the stream, and leaves the socket open. */
static void half_close(struct client_socket *sock)
{
    tls_stream_destroy(sock->stream.tls);
    sock->stream.tls = NULL;
    (void)shutdown(sock->stream.fd, SHUT_WR);
    client_socket_update_events(sock);
}

static void set_output_full(struct client_socket *sock)
{
    const struct client_sockets *sockets = sock->sockets;
    size_t all =
        atomic_load_explicit(&sockets->total->unsent, memory_order_relaxed);
    size_t mark =
        all > sockets->total->unsent_max ? 1 : sockets->config->output_mark;
    bool output_full = sock->output.unsent >= mark;

    if (!output_full && sock->output.queued >= sockets->config->output_mark) {
        sock->output.queued = 0;
        client_socket_notify(sock, CONN_OUTPUT_SENT, (struct slice){NULL, 0});
    }
    if (output_full != sock->output_full || sock->reports) {
        sock->output_full = output_full;
        sock->reports = false;
        client_socket_notify(
            sock, output_full ? CONN_OUTPUT_FULL : CONN_OUTPUT_DRAINED,
            (struct slice){NULL, 0});
    }
}

static void update_state_after_write(struct client_socket *sock)
{
    bool was_choked = sock->output_full;

    if (sock->closing && sock->output.unsent == 0 &&
        !stream_has_output(&sock->stream)) {
        if (sock->lingers ? !client_socket_has_lingered(sock)
                          : socket_has_unsent_bytes(sock->stream.fd)) {
            half_close(sock);
        } else {
            close_gracefully(sock);
        }
        return;
    }
    if (sock->output.unsent == 0 && sock->output.first_item == 0) {
        sock->output.exempt = 0;
    }
    if (sock->output.unsent >
            sock->sockets->config->output_max + sock->output.exempt &&
        !sock->got_command && !sock->closing) {
        client_socket_refuse(
            sock, "too much output is waiting for the client to read it");
        return;
    }
    if (sock->output.unsent == 0 && sock->established && !sock->closing) {
        list_remove(&sock->timed);
    }
    set_output_full(sock);
    if (was_choked != sock->output_full ||
        sock->writes !=
            (sock->output.unsent > 0 || stream_has_output(&sock->stream))) {
        client_socket_update_events(sock);
    }
}

/* ---- Buffered output ---- */

static void link_chunk(struct client_socket *sock, struct net_chunk *chunk)
{
    client_socket_add_memory(sock, sizeof(*chunk) + chunk->capacity);
    if (sock->output.last_chunk == NULL) {
        sock->output.first_chunk = chunk;
    } else {
        sock->output.last_chunk->next = chunk;
    }
    sock->output.last_chunk = chunk;
}

static struct net_chunk *add_chunk(struct client_socket *sock, size_t wanted)
{
    struct net_chunk *last = sock->output.last_chunk;
    size_t size = last == NULL ? CHUNK_MIN : (size_t)last->capacity * 2;
    struct net_chunk *chunk;

    size = max_size(size, wanted);
    size = min_size(size, CHUNK_MAX);
    chunk = mem_alloc(sizeof(*chunk) + size);
    *chunk =
        (struct net_chunk){.capacity = (uint32_t)size, .bytes = chunk->storage};
    link_chunk(sock, chunk);
    return chunk;
}

static void record_activity(struct client_socket *sock, int64_t now_ms)
{
    atomic_store_explicit(&sock->last_io_ms, now_ms, memory_order_relaxed);
    if (!sock->closing) {
        sock->since_ms = now_ms;
    }
}

static void count_unsent_bytes(struct client_socket *sock, size_t len)
{
    if (sock->output.unsent == 0 && !sock->closing) {
        record_activity(sock, clock_monotonic_ms());
        list_remove(&sock->timed);
        list_push_back(&sock->sockets->stuck, &sock->timed);
    }
    sock->output.unsent += len;
    (void)atomic_fetch_add_explicit(&sock->sockets->total->unsent, len,
                                    memory_order_relaxed);
}

/* Copies bytes to the end of the unsent output. */
static void buffer_output(struct client_socket *sock, struct slice bytes)
{
    if (bytes.len == 0) {
        return;
    }
    count_unsent_bytes(sock, bytes.len);
    while (bytes.len > 0) {
        struct net_chunk *chunk = sock->output.last_chunk;
        size_t room;

        if (chunk == NULL || chunk->len == chunk->capacity) {
            chunk = add_chunk(sock, bytes.len);
        }
        room = chunk->capacity - chunk->len;
        room = min_size(room, bytes.len);
        memcpy(chunk->bytes + chunk->len, bytes.ptr, room);
        chunk->len += (uint32_t)room;
        bytes = slice_after(bytes, room);
    }
}

static void drop_sent_bytes(struct client_socket *sock, size_t sent)
{
    sock->output.unsent -= sent;
    (void)atomic_fetch_sub_explicit(&sock->sockets->total->unsent, sent,
                                    memory_order_relaxed);
    while (sent > 0) {
        struct net_chunk *chunk = sock->output.first_chunk;
        size_t part;

        CHECK(chunk != NULL);
        part = chunk->len - chunk->start;
        part = min_size(part, sent);
        chunk->start += (uint32_t)part;
        sent -= part;
        if (chunk->start == chunk->len) {
            sock->output.first_chunk = chunk->next;
            if (sock->output.first_chunk == NULL) {
                sock->output.last_chunk = NULL;
            }
            client_socket_sub_memory(sock, sizeof(*chunk) + chunk->capacity);
            if (chunk->bytes != chunk->storage) {
                mem_free(chunk->bytes);
            }
            mem_free(chunk);
        }
    }
}

void client_socket_free_output(struct client_socket *sock)
{
    sock->output.first_item = 0;
    if (sock->output.unsent > 0) {
        drop_sent_bytes(sock, sock->output.unsent);
    }
}

/* Writes buffered output until the socket is full. Returns false if the
 * connection is broken. */
static bool write_chunks(struct client_socket *sock)
{
    while (sock->output.unsent > 0) {
        struct iovec iovs[IOVS_MAX];
        size_t wanted = 0;
        int count = 0;
        ssize_t sent;

        for (struct net_chunk *chunk = sock->output.first_chunk;
             chunk != NULL && count < IOVS_MAX; chunk = chunk->next) {
            iovs[count].iov_base = chunk->bytes + chunk->start;
            iovs[count].iov_len = chunk->len - chunk->start;
            wanted += iovs[count++].iov_len;
        }
        sent = client_socket_send(sock, iovs, count);
        if (sent < 0) {
            return errno == EAGAIN || errno == EINTR;
        }
        socket_buffers_count_sent(sock, (size_t)sent);
        drop_sent_bytes(sock, (size_t)sent);
        record_activity(sock, clock_monotonic_ms());
        if ((size_t)sent < wanted) {
            return true;
        }
    }
    return true;
}

void client_socket_write(struct client_socket *sock)
{
    if (write_chunks(sock) && client_socket_flush_tls(sock)) {
        update_state_after_write(sock);
    } else {
        client_socket_close(sock, NULL);
    }
}

/* ---- Packets queued in the current wake-up ---- */

void client_socket_mark_dirty(struct client_socket *sock)
{
    if (list_empty(&sock->dirty)) {
        list_push_back(&sock->sockets->dirty, &sock->dirty);
    }
}

static void count_queued_packet(struct client_socket *sock, size_t len)
{
    sock->output.queued += sock->got_command ? 0 : len;
    if (len > sock->sockets->config->reply_size_max) {
        sock->output.exempt = max_size(sock->output.exempt, len);
    }
}

void client_socket_queue(struct client_socket *sock, struct slice packet)
{
    struct client_sockets *sockets = sock->sockets;
    uint32_t item;

    if (sock->closing) {
        return;
    }
    count_queued_packet(sock, packet.len);
    if (sock->output.unsent > 0 ||
        (!list_empty(&sock->dirty) && sock->output.first_item == 0)) {
        /* The packet must follow the output that is already buffered. */
        buffer_output(sock, packet);
        client_socket_mark_dirty(sock);
        return;
    }
    CHECK(sockets->items_count < UINT32_MAX);
    if (sockets->items_count == sockets->items_capacity) {
        sockets->items =
            mem_grow(sockets->items, &sockets->items_capacity,
                     sockets->items_count + 1, sizeof(*sockets->items));
    }
    sockets->items[sockets->items_count++] =
        (struct client_socket_item){packet, 0};
    /* Store the index plus 1, because 0 means no item. */
    item = (uint32_t)sockets->items_count;
    if (sock->output.first_item == 0) {
        sock->output.first_item = item;
    } else {
        sockets->items[sock->output.last_item - 1].next = item;
    }
    sock->output.last_item = item;
    client_socket_mark_dirty(sock);
}

size_t client_socket_send_now(struct client_socket *sock, struct slice packet)
{
    ssize_t sent;

    if (packet.len > SEND_NOW_MAX || sock->stream.fd < 0 ||
        sock->stream.tls != NULL || sock->closing || sock->got_command ||
        sock->output.unsent > 0 || !list_empty(&sock->dirty) ||
        sock->output.queued + packet.len >=
            sock->sockets->config->output_mark) {
        return 0;
    }
    sent = send(sock->stream.fd, packet.ptr, packet.len, MSG_NOSIGNAL);
    if (sent < 0) {
        return 0; /* The socket's own thread will retry and handle the error. */
    }
    socket_buffers_count_sent(sock, (size_t)sent);
    sock->output.queued += (size_t)sent;
    return (size_t)sent;
}

/* Copies the frames that are still queued for the socket into its output
 * buffer, skipping the first `offset` bytes of the first frame. */
static void buffer_queued_frames(struct client_socket *sock, size_t offset)
{
    while (sock->output.first_item != 0) {
        const struct client_socket_item *item =
            &sock->sockets->items[sock->output.first_item - 1];

        buffer_output(sock, slice_after(item->frame, offset));
        offset = 0;
        sock->output.first_item = item->next;
    }
}

void client_socket_queue_owned(struct client_socket *sock, uint8_t *packet,
                               size_t len)
{
    struct net_chunk *chunk;

    if (sock->stream.fd < 0 || sock->closing) {
        mem_free(packet);
        return;
    }
    buffer_queued_frames(sock, 0); /* They must be sent first. */
    count_queued_packet(sock, len);
    count_unsent_bytes(sock, len);
    chunk = MEM_NEW(struct net_chunk);
    chunk->bytes = mem_realloc(packet, len); /* Free the spare capacity. */
    chunk->len = (uint32_t)len;
    chunk->capacity = (uint32_t)len;
    link_chunk(sock, chunk);
    client_socket_mark_dirty(sock);
}

/* The queued frames that are written by one writev() call. Small frames are
 * copied into one buffer, so that the kernel has fewer pieces to handle. */
struct gather {
    struct iovec iovs[IOVS_MAX];
    int count;
    size_t bytes, copied;
    uint32_t next; /* index plus 1 of the first item not included */
};

static void gather_queued_frames(const struct client_socket *sock,
                                 struct gather *g)
{
    const struct client_sockets *sockets = sock->sockets;
    bool copied = false; /* the last piece is a copy and may grow */

    g->count = 0;
    g->bytes = 0;
    g->copied = 0;
    g->next = sock->output.first_item;
    while (g->next != 0) {
        const struct client_socket_item *item = &sockets->items[g->next - 1];
        struct slice frame = item->frame;
        bool copy = frame.len < GATHER_MAX && (copied || item->next != 0);

        if ((copy && g->copied + frame.len > SOCKETS_BUFFER) ||
            (g->count == IOVS_MAX && !(copy && copied))) {
            return;
        }
        if (copy) {
            memcpy(sockets->buffer + g->copied, frame.ptr, frame.len);
            frame.ptr = sockets->buffer + g->copied;
            g->copied += frame.len;
        }
        if (copy && copied) {
            g->iovs[g->count - 1].iov_len += frame.len;
        } else { /* The cast is needed because iov_base is not const. */
            g->iovs[g->count].iov_base = (void *)(uintptr_t)frame.ptr;
            g->iovs[g->count++].iov_len = frame.len;
        }
        copied = copy;
        g->bytes += frame.len;
        g->next = item->next;
    }
}

/* Removes `sent` bytes from the socket's queued frames. If a frame was not sent
 * completely, copies its remainder and all later frames into the output
 * buffer. */
static void drop_sent_frames(struct client_socket *sock, size_t sent)
{
    while (sock->output.first_item != 0) {
        const struct client_socket_item *item =
            &sock->sockets->items[sock->output.first_item - 1];

        if (sent < item->frame.len) {
            buffer_queued_frames(sock, sent);
            return;
        }
        sent -= item->frame.len;
        sock->output.first_item = item->next;
    }
}

/* Writes the queued items directly from the replica's memory. Returns false if
 * the connection is broken. */
static bool write_queued_frames(struct client_socket *sock)
{
    while (sock->output.first_item != 0) {
        struct gather g;
        ssize_t sent;

        gather_queued_frames(sock, &g);
        sent = client_socket_send(sock, g.iovs, g.count);
        if (sent < 0) {
            if (errno != EAGAIN && errno != EINTR) {
                return false;
            }
            sent = 0;
        }
        socket_buffers_count_sent(sock, (size_t)sent);
        if ((size_t)sent == g.bytes) {
            sock->output.first_item = g.next;
        } else {
            drop_sent_frames(sock, (size_t)sent);
        }
    }
    return true;
}

static void flush_socket(struct client_socket *sock)
{
    if (sock->output.unsent > 0) {
        bool armed = sock->writes;

        buffer_queued_frames(sock, 0);
        /* If the write event is registered, the socket is full and
         * on_socket_ready() will continue. */
        if (!armed) {
            client_socket_write(sock);
            return;
        }
    } else if (!write_queued_frames(sock)) {
        client_socket_close(sock, NULL);
        return;
    }
    update_state_after_write(sock);
}

/* Tracks the limits of one flush. */
struct flush_budget {
    int writes;
    int64_t until_us;
};

static void flush_within_budget(struct list *link, struct flush_budget *budget)
{
    flush_socket(LIST_ENTRY(link, struct client_socket, dirty));
    if (++budget->writes % CLOCK_CHECK_WRITES == 0) {
        int64_t now_us = clock_monotonic_us();

        if (budget->until_us == 0) {
            budget->until_us = now_us + FLUSH_US;
        } else if (now_us > budget->until_us) {
            budget->writes = WRITES_MAX;
        }
    }
}

void client_sockets_flush(struct client_sockets *sockets)
{
    struct flush_budget budget = {0};
    struct list *link;

    while (!list_empty(&sockets->dirty)) {
        struct client_socket *sock =
            LIST_ENTRY(sockets->dirty.next, struct client_socket, dirty);

        list_remove(&sock->dirty);
        if (budget.writes < WRITES_MAX && round_robin_is_idle(&sockets->late)) {
            flush_within_budget(&sock->dirty, &budget);
        } else {
            /* Copy the packets, which become invalid after this call. */
            buffer_queued_frames(sock, 0);
            round_robin_push(&sockets->late, client_socket_identity(sock),
                             &sock->dirty);
        }
    }
    while (budget.writes < WRITES_MAX &&
           (link = round_robin_pop(&sockets->late)) != NULL) {
        round_robin_charge(
            &sockets->late,
            LIST_ENTRY(link, struct client_socket, dirty)->output.unsent);
        flush_within_budget(link, &budget);
    }
    sockets->items_count = 0;
    socket_buffers_measure_if_due(sockets);
    client_sockets_free_closed(sockets);
}
