/* Reads from client sockets, splits the input into frames, and passes
 * consecutive complete frames to the connection in one message. */
#include <errno.h>
#include <string.h>

#include "base/array_size.h"
#include "base/bytes.h"
#include "base/clock.h"
#include "io/socket.h"
#include "proto/client.h"
#include "proto/frame.h"
#include "server/admin_job.h"
#include "server/clients/clients_internal.h"
#include "server/config/config.h"

#define FIRST_FRAME_MAX 4096u /* bytes */
#define LENGTH_SIZE 4
/* Size of a frame's length, xid and type fields, which the replica needs in
 * order to reject a request. */
#define HEAD_SIZE 12
#define OPCODE_AT 8
/* The sizes up to which a frame that exceeds its limit is skipped. The first is
 * the largest possible jute.maxbuffer. */
#define SKIPPED_MAX ((size_t)64 * 1024 * 1024)
#define MULTI_READ_SKIPPED_MAX ((size_t)1024 * 1024 * 1024)
/* The size above which copying a multiRead to new memory would noticeably delay
 * the event loop. */
#define COPIED_MULTI_READ_MAX ((size_t)1024 * 1024)

static bool is_multi_read(struct slice bytes)
{
    return bytes.len >= HEAD_SIZE &&
           bytes_load32(bytes.ptr + OPCODE_AT) == ZK_OP_MULTI_READ;
}

/* Appends bytes to the socket's input buffer. The buffer grows only with the
 * bytes received, never according to an untrusted length field. */
static void buffer_input(struct client_socket *sock, struct slice bytes)
{
    if (bytes.len > 0) {
        size_t before = sock->input.capacity;

        atomic_store_explicit(&sock->last_io_ms, clock_monotonic_ms(),
                              memory_order_relaxed);
        buf_append(&sock->input, bytes);
        client_socket_add_memory(sock, sock->input.capacity - before);
    }
}

void client_socket_free_input(struct client_socket *sock)
{
    if (sock->input.capacity > 0) {
        client_socket_sub_memory(sock, sock->input.capacity);
        buf_deinit(&sock->input);
    }
}

/* Returns the maximum size of the next frame. The first frame is a connect
 * request of 45 bytes plus a password, so it has a low limit that keeps new
 * connections from using much memory. */
static uint32_t frame_size_max(const struct client_socket *sock)
{
    uint32_t size_max = sock->sockets->config->frame_size_max;

    return sock->established || size_max < FIRST_FRAME_MAX ? size_max
                                                           : FIRST_FRAME_MAX;
}

/* Returns the size limit of the frame at the start of bytes. A multiRead is
 * never replicated, so it may be larger than other requests. Returns the
 * ordinary limit until the opcode has arrived. */
static uint32_t request_size_max(const struct client_socket *sock,
                                 struct slice bytes)
{
    return sock->established && is_multi_read(bytes)
               ? sock->sockets->total->multi_read_max
               : frame_size_max(sock);
}

/* Returns false if the oversized frame at the start of bytes cannot be rejected
 * and skipped, so that the connection must be closed. */
static bool can_skip_oversized_frame(const struct client_socket *sock,
                                     struct slice bytes)
{
    /* ClickHouse applies the advertised limit of a multiRead to its writes too,
     * so a write of that size must not close the connection. */
    size_t max =
        bytes.len < HEAD_SIZE || is_multi_read(bytes)
            ? MULTI_READ_SKIPPED_MAX
            : max_size(SKIPPED_MAX, sock->sockets->total->multi_read_max);

    return sock->established && bytes_load32(bytes.ptr) <= max;
}

/* Describes an oversized request for the log, with the configuration key that
 * determines the size limit, unless the limit is fixed. */
static struct net_size describe_excess(const struct client_socket *sock,
                                       uint32_t len, uint32_t max)
{
    struct net_size size = {"request is too large", len, max, NULL};

    if (max == frame_size_max(sock)) {
        size.key = "jute.maxbuffer";
    } else if (sock->sockets->config->reply_size_given) {
        size.key = "replySizeMax";
    } else if (max < MULTI_READ_REQUEST_MAX) {
        size.key = "clientMemoryMax";
    } else {
        size.why = "request exceeds the fixed limit of a multiRead";
    }
    return size;
}

const char *client_socket_wrong_protocol(uint32_t first)
{
    static const char *const methods[] = {"GET ", "HEAD", "POST",
                                          "PUT ", "OPTI", "CONN"};

    if (first >> 16 == 0x1603) { /* TLS 1.x handshake */
        return "client uses TLS on a plaintext port";
    }
    /* PROXY protocol, version 1 ("PROX") or version 2 */
    if (first == 0x50524f58 || first == 0x0d0a0d0a) {
        return "client sent a PROXY protocol header, which is not supported: "
               "disable it in the proxy (send-proxy, proxy_protocol)";
    }
    for (size_t i = 0; i < ARRAY_SIZE(methods); i++) {
        if (first == bytes_load32((const uint8_t *)methods[i])) {
            return "client sent an HTTP request to the ZooKeeper client port";
        }
    }
    return NULL;
}

static void close_for_bad_length(struct client_socket *sock, uint32_t len)
{
    static const char why[] = "frame length is negative or too large";
    uint32_t max = frame_size_max(sock);
    const char *who =
        sock->established ? NULL : client_socket_wrong_protocol(len);

    if (who != NULL) {
        client_socket_refuse(sock, who);
        return;
    }
    if (sock->established && len <= INT32_MAX) {
        sock->sockets->total->oversized_requests++;
    }
    net_log_too_big(
        "client_refused", &sock->from,
        &(struct net_size){why, (int32_t)len, max,
                           max == sock->sockets->config->frame_size_max
                               ? "jute.maxbuffer"
                               : NULL});
    client_socket_close(sock, why);
}

/* Returns the opcode that reports an oversized request to the replica. */
static int32_t oversized_opcode(uint32_t op)
{
    switch (op) {
        case ZK_OP_MULTI:
            return REPLICA_MULTI_TOO_BIG;
        case ZK_OP_MULTI_READ:
            return REPLICA_MULTI_READ_TOO_BIG;
        default:
            return REPLICA_TOO_BIG;
    }
}

/* Handles an oversized frame at the start of bytes, and returns the number of
 * bytes consumed. Normally, the replica rejects the request in order and the
 * connection stays open. For auth and setWatches requests the connection is
 * closed, because clients would not notice the rejection. */
static size_t refuse_frame(struct client_socket *sock, struct slice bytes)
{
    uint32_t len = bytes_load32(bytes.ptr);
    struct net_size excess =
        describe_excess(sock, len, request_size_max(sock, bytes));
    uint8_t head[HEAD_SIZE];

    if (!can_skip_oversized_frame(sock, bytes)) {
        close_for_bad_length(sock, len);
        return 0;
    }
    if (bytes.len < HEAD_SIZE) {
        return 0;
    }
    if ((int32_t)bytes_load32(bytes.ptr + LENGTH_SIZE) < 0) {
        close_for_bad_length(sock, len);
        return 0;
    }
    sock->sockets->total->oversized_requests++;
    net_log_too_big("request_refused", &sock->from, &excess);
    memcpy(head, bytes.ptr, sizeof(head));
    bytes_store32(head, HEAD_SIZE - LENGTH_SIZE);
    bytes_store32(head + OPCODE_AT,
                  (uint32_t)oversized_opcode(bytes_load32(head + OPCODE_AT)));
    sock->skipped = len - (HEAD_SIZE - LENGTH_SIZE);
    client_socket_notify(sock, CONN_FRAMES, slice_make(head, sizeof(head)));
    return HEAD_SIZE;
}

static size_t skip_rejected_bytes(struct client_socket *sock, size_t available)
{
    uint32_t part =
        sock->skipped < available ? sock->skipped : (uint32_t)available;

    sock->skipped -= part;
    return part;
}

/* Returns the total length of the complete frames at the start of bytes. Sets
 * *too_big if an oversized frame follows them. */
static size_t measure_complete_frames(struct client_socket *sock,
                                      struct slice bytes, bool *too_big)
{
    size_t end = 0;

    *too_big = false;
    while (bytes.len - end >= LENGTH_SIZE) {
        uint32_t len = bytes_load32(bytes.ptr + end);

        if (len > frame_size_max(sock) &&
            len > request_size_max(sock, slice_after(bytes, end))) {
            *too_big = true;
            break;
        }
        if (bytes.len - end - LENGTH_SIZE < len) {
            break;
        }
        end += LENGTH_SIZE + (size_t)len;
        if (!sock->established) {
            client_socket_mark_established(sock);
        }
    }
    return end;
}

/* Returns true if bytes starts with a request to resume a session, and the
 * client has stopped waiting for the reply. Executing the request would detach
 * the session from the client's newer connection. */
static bool is_abandoned_handshake(const struct client_socket *sock,
                                   struct slice bytes)
{
    struct client_connect connect;
    struct slice frame;
    size_t used;

    return frame_next(bytes, FIRST_FRAME_MAX, &frame, &used) ==
               FRAME_COMPLETE &&
           client_connect_decode(frame, &connect) == 0 &&
           connect.request.session_id != 0 &&
           socket_peer_has_closed(sock->stream.fd);
}

/* Passes all complete frames to the connection. Returns the remaining bytes,
 * which are the start of an incomplete frame. */
static struct slice forward_frames(struct client_socket *sock,
                                   struct slice bytes)
{
    bool too_big = true;

    if (!sock->established && is_abandoned_handshake(sock, bytes)) {
        client_socket_close(sock, NULL);
    }
    while (too_big && sock->stream.fd >= 0) {
        size_t used;

        bytes = slice_after(bytes, skip_rejected_bytes(sock, bytes.len));
        used = measure_complete_frames(sock, bytes, &too_big);
        if (used > 0) {
            client_socket_notify(sock, CONN_FRAMES,
                                 slice_make(bytes.ptr, used));
            bytes = slice_after(bytes, used);
        }
        if (too_big && sock->stream.fd >= 0) {
            used = refuse_frame(sock, bytes);
            if (used == 0) {
                return bytes;
            }
            bytes = slice_after(bytes, used);
        }
    }
    return bytes;
}

/* Passes the complete frames in sock->input to the connection, and keeps any
 * incomplete frame. */
static void forward_buffered_frames(struct client_socket *sock)
{
    struct buf kept = sock->input;
    struct slice rest;

    client_socket_sub_memory(sock, kept.capacity);
    sock->input = (struct buf){0};
    if (kept.len > COPIED_MULTI_READ_MAX && is_multi_read(buf_bytes(&kept))) {
        /* A buffer of this size holds exactly one complete frame. */
        client_socket_notify_large_frame(
            sock, blob_adopt(kept.data, kept.len,
                             REPLICA_FRAME_HEADROOM - LENGTH_SIZE));
        return;
    }
    rest = forward_frames(sock, buf_bytes(&kept));
    if (sock->stream.fd >= 0) {
        buffer_input(sock, rest);
    }
    buf_deinit(&kept);
}

/* Moves data from *bytes to sock->input until the buffer holds size bytes.
 * Returns false if there is not enough data. */
static bool fill_input(struct client_socket *sock, size_t size,
                       struct slice *bytes)
{
    size_t missing = size - sock->input.len;
    size_t taken = min_size(missing, bytes->len);

    buffer_input(sock, slice_make(bytes->ptr, taken));
    *bytes = slice_after(*bytes, taken);
    return taken == missing;
}

/* Completes the partial frame in sock->input with data from *bytes. Returns
 * true if sock->input now holds the complete frame, or the header of an
 * oversized frame. */
static bool complete_buffered_frame(struct client_socket *sock,
                                    struct slice *bytes)
{
    uint32_t len;

    if (sock->input.len < LENGTH_SIZE &&
        !fill_input(sock, LENGTH_SIZE, bytes)) {
        return false;
    }
    len = bytes_load32(sock->input.data);
    if (len <= frame_size_max(sock)) {
        return fill_input(sock, LENGTH_SIZE + (size_t)len, bytes);
    }
    if (!can_skip_oversized_frame(sock, buf_bytes(&sock->input))) {
        close_for_bad_length(sock, len);
        return false;
    }
    if (sock->input.len < HEAD_SIZE && !fill_input(sock, HEAD_SIZE, bytes)) {
        return false;
    }
    return len > request_size_max(sock, buf_bytes(&sock->input)) ||
           fill_input(sock, LENGTH_SIZE + (size_t)len, bytes);
}

static void handle_input(struct client_socket *sock, struct slice bytes)
{
    if (sock->input.len > 0) {
        if (!complete_buffered_frame(sock, &bytes)) {
            /* The frame is still incomplete, or the socket was closed. */
            return;
        }
        forward_buffered_frames(sock);
    }
    if (sock->stream.fd >= 0) {
        bytes = forward_frames(sock, bytes);
    }
    if (sock->stream.fd >= 0) {
        buffer_input(sock, bytes);
    }
}

/* Passes a four-letter command to the connection once its argument has arrived
 * (only stmk has one). Until then, the handshake timeout applies. */
static void handle_four_letter_command(struct client_socket *sock,
                                       const char *word)
{
    struct slice rest = slice_after(buf_bytes(&sock->input), LENGTH_SIZE);

    if ((sock->is_operator ||
         config_four_letter_allowed(sock->sockets->config, word)) &&
        admin_needs_argument(word, rest)) {
        return;
    }
    client_socket_mark_established(sock);
    sock->got_command = true;
    client_socket_notify(sock, CONN_WORD, buf_bytes(&sock->input));
    client_socket_free_input(sock);
}

/* Determines whether the connection starts with a frame length or a four-letter
 * command. Returns true if the caller must process bytes as frames, or false if
 * bytes has been consumed here. */
static bool detect_four_letter_command(struct client_socket *sock,
                                       struct slice bytes)
{
    const char *word;

    if (sock->input.len == 0 && bytes.len >= LENGTH_SIZE &&
        frame_four_letter_word(bytes.ptr) == NULL) {
        sock->speaks_frames = true;
        return true;
    }
    buffer_input(sock, bytes);
    if (sock->input.len < LENGTH_SIZE) {
        return false;
    }
    word = frame_four_letter_word(sock->input.data);
    if (word == NULL) {
        sock->speaks_frames = true;
        forward_buffered_frames(sock);
    } else {
        handle_four_letter_command(sock, word);
    }
    return false;
}

size_t client_socket_read(struct client_socket *sock)
{
    ssize_t got =
        stream_recv(&sock->stream, sock->sockets->buffer, SOCKETS_BUFFER);

    if (got > 0) {
        struct slice bytes = slice_make(sock->sockets->buffer, (size_t)got);

        socket_buffers_count_received(sock, bytes.len);
        if (sock->lingers) {
            sock->awaits_close = true;
        } else if (sock->speaks_frames ||
                   detect_four_letter_command(sock, bytes)) {
            handle_input(sock, bytes);
        }
        return bytes.len;
    }
    if (got == 0 || (errno != EAGAIN && errno != EINTR)) {
        client_socket_close(sock, NULL);
    }
    return 0;
}
