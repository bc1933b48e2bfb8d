/* Implements a minimal, non-blocking ZooKeeper client connection. */
#include <errno.h>
#include <netinet/in.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "client-lib/auth/sasl.h"
#include "client-lib/auth/secure.h"
#include "io/socket.h"
#include "io/tls/tls.h"
#include "proto/frame.h"
#include "tools/bench/bench.h"

#define READ_SIZE ((size_t)256 * 1024)
#define FRAME_MAX ((uint32_t)64 * 1024 * 1024)
/* The number of sockets per source address. Linux has about 28,000 ephemeral
 * ports for connections from one address to one server. */
#define ADDRESS_SOCKETS 16384

struct bench_conn *bench_conn_create(struct event_base *base,
                                     const struct bench_events *events,
                                     void *owner)
{
    struct bench_conn *conn = MEM_NEW(struct bench_conn);

    conn->base = base;
    conn->events = events;
    conn->owner = owner;
    conn->stream.fd = -1;
    ring_init(&conn->pending, sizeof(struct bench_pending));
    return conn;
}

void bench_conn_close(struct bench_conn *conn)
{
    if (conn->state == BENCH_CLOSED) {
        return;
    }
    event_free(conn->read_event);
    event_free(conn->write_event);
    conn->read_event = NULL;
    conn->write_event = NULL;
    stream_close(&conn->stream);
    sasl_destroy(conn->sasl);
    conn->sasl = NULL;
    conn->state = BENCH_CLOSED;
    conn->write_armed = false;
    conn->in_used = 0;
    conn->out_sent = 0;
    ring_clear(&conn->pending);
    buf_clear(&conn->in);
    buf_clear(&conn->out);
}

void bench_conn_destroy(struct bench_conn *conn)
{
    if (conn == NULL) {
        return;
    }
    bench_conn_close(conn);
    buf_deinit(&conn->in);
    buf_deinit(&conn->out);
    ring_deinit(&conn->pending);
    mem_free(conn);
}

/* Spreads connections to a loopback server over the source addresses 127.0.0.2
 * and up, so that there can be more connections than one address has ports. */
static void bind_source_address(int fd, const struct sockaddr_storage *server)
{
    struct sockaddr_in source;
    int on = 1;

    memcpy(&source, server, sizeof(source));
    if (fd < ADDRESS_SOCKETS || source.sin_family != AF_INET ||
        ntohl(source.sin_addr.s_addr) >> 24 != IN_LOOPBACKNET) {
        return;
    }
    source.sin_port = 0;
    source.sin_addr.s_addr =
        htonl(INADDR_LOOPBACK + (uint32_t)(fd / ADDRESS_SOCKETS));
    /* Let connect() instead of bind() choose the source port, so that the same
     * port can be used for connections to different servers. */
    (void)setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &on, sizeof(on));
    /* NOLINTNEXTLINE(bugprone-unused-return-value): connect() binds it then */
    (void)bind(fd, (const struct sockaddr *)&source, sizeof(source));
}

static void enable_write_event(struct bench_conn *conn)
{
    if (!conn->write_armed) {
        CHECK(event_add(conn->write_event, NULL) == 0);
        conn->write_armed = true;
    }
}

static void fail_connection(struct bench_conn *conn)
{
    bench_conn_close(conn);
    conn->events->closed(conn);
}

void bench_conn_flush(struct bench_conn *conn)
{
    if (conn->state == BENCH_CLOSED || conn->state == BENCH_CONNECTING ||
        conn->state == BENCH_TLS_HANDSHAKE || conn->write_armed) {
        return;
    }
    while (conn->out_sent < conn->out.len) {
        ssize_t n = stream_send(&conn->stream, conn->out.data + conn->out_sent,
                                conn->out.len - conn->out_sent);

        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n < 0 && errno == EAGAIN) {
            enable_write_event(conn);
            return;
        }
        if (n <= 0) {
            fail_connection(conn);
            return;
        }
        conn->out_sent += (size_t)n;
    }
    conn->out_sent = 0;
    buf_clear(&conn->out);
    if (stream_has_output(&conn->stream)) {
        enable_write_event(conn);
    }
}

/* Continues the TLS handshake. */
static void continue_tls_handshake(struct bench_conn *conn)
{
    int err = tls_handshake(conn->stream.tls);

    if (err == 0) {
        conn->state = BENCH_HANDSHAKE;
        bench_conn_flush(conn);
    } else if (err != ERR_BUSY) {
        (void)fprintf(stderr, "corral-bench: %s: TLS: %s\n", conn->server->name,
                      tls_error_message(conn->stream.tls));
        fail_connection(conn);
    } else if (tls_has_output(conn->stream.tls)) {
        enable_write_event(conn);
    }
}

static void on_write(evutil_socket_t fd, short what, void *arg)
{
    struct bench_conn *conn = arg;

    (void)what;
    conn->write_armed = false;
    if (conn->state == BENCH_CONNECTING) {
        if (socket_error(fd) != 0) {
            fail_connection(conn);
            return;
        }
        conn->state = BENCH_HANDSHAKE;
        if (conn->server->access->secure != NULL) {
            conn->state = BENCH_TLS_HANDSHAKE;
            conn->stream.tls =
                secure_create_stream(conn->server->access->secure,
                                     conn->stream.fd, conn->server->host);
        }
    }
    if (conn->state == BENCH_TLS_HANDSHAKE) {
        continue_tls_handshake(conn);
        return;
    }
    if (stream_flush(&conn->stream) != 0) {
        if (errno == EAGAIN) {
            enable_write_event(conn);
        } else {
            fail_connection(conn);
        }
        return;
    }
    bench_conn_flush(conn);
}

/* Queues a digest auth request. The server closes the connection if it rejects
 * the credentials. */
static void send_digest(struct bench_conn *conn, const char *digest)
{
    struct client_request request = {.op = ZK_OP_AUTH, .xid = ZK_XID_AUTH};

    request.auth.scheme = SLICE_LITERAL("digest");
    request.auth.auth = slice_from_text(digest);
    client_request_encode(&request, &conn->out);
}

static void finish_authentication(struct bench_conn *conn)
{
    sasl_destroy(conn->sasl);
    conn->sasl = NULL;
    if (conn->server->access->digest != NULL) {
        send_digest(conn, conn->server->access->digest);
    }
    conn->state = BENCH_OPEN;
    conn->events->opened(conn);
}

static void continue_sasl_exchange(struct bench_conn *conn)
{
    enum sasl_status status = sasl_step(conn->sasl);

    if (status == SASL_CONTINUE) {
        sasl_encode_request(conn->sasl, conn->next_xid++, &conn->out);
        bench_conn_flush(conn);
    } else if (status == SASL_DONE) {
        finish_authentication(conn);
    } else {
        (void)fprintf(stderr, "corral-bench: SASL: %s\n",
                      sasl_error_message(conn->sasl));
        fail_connection(conn);
    }
}

static void handle_handshake_reply(struct bench_conn *conn, struct slice frame)
{
    struct zk_connect_response response = {.timeout = -1};
    bool read_only;

    if (client_connect_decode_reply(frame, &response, &read_only) != 0 ||
        response.timeout <= 0 ||
        response.password.len != sizeof(conn->password)) {
        conn->expired = response.timeout == 0;
        fail_connection(conn);
        return;
    }
    memcpy(conn->password, response.password.ptr, sizeof(conn->password));
    conn->session_id = response.session_id;
    if (conn->server->access->user != NULL) {
        conn->state = BENCH_LOGIN;
        conn->sasl =
            sasl_create(conn->server->access->user, conn->server->host);
        continue_sasl_exchange(conn);
        return;
    }
    finish_authentication(conn);
}

static void handle_sasl_reply(struct bench_conn *conn, struct slice frame)
{
    enum sasl_status status = sasl_handle_reply(conn->sasl, frame);

    if (status == SASL_CONTINUE) {
        continue_sasl_exchange(conn);
    } else if (status == SASL_DONE) {
        finish_authentication(conn);
    } else {
        (void)fprintf(stderr, "corral-bench: SASL authentication failed\n");
        fail_connection(conn);
    }
}

/* Tracks the highest zxid as a real client does, and counts regressions. A zxid
 * of -1 means that the reply has none. */
static void track_zxid(struct bench_conn *conn, zxid_t zxid)
{
    if ((int64_t)zxid <= 0) {
        return;
    }
    if (zxid < conn->zxid) {
        conn->zxids_back++;
        return;
    }
    conn->zxid = zxid;
}

static void handle_frame(struct bench_conn *conn, struct slice frame)
{
    struct zk_reply_header header;
    const struct bench_pending *oldest = ring_first(&conn->pending);
    uint64_t started_ns;

    if (conn->state == BENCH_HANDSHAKE) {
        handle_handshake_reply(conn, frame);
        return;
    }
    if (conn->state == BENCH_LOGIN) {
        handle_sasl_reply(conn, frame);
        return;
    }
    if (frame.len < ZK_REPLY_HEADER_SIZE) {
        fail_connection(conn);
        return;
    }
    header.xid = (int32_t)bytes_load32(frame.ptr);
    header.zxid = bytes_load64(frame.ptr + 4);
    header.err = (int32_t)bytes_load32(frame.ptr + 12);
    if (header.xid == ZK_XID_NOTIFICATION) {
        if (conn->events->watch != NULL) {
            conn->events->watch(conn);
        }
        return;
    }
    if (header.xid == ZK_XID_PING || header.xid == ZK_XID_AUTH) {
        return;
    }
    if (oldest == NULL || oldest->xid != header.xid) {
        (void)fprintf(stderr,
                      "corral-bench: received an out-of-order reply (xid %d)\n",
                      header.xid);
        fail_connection(conn);
        return;
    }
    track_zxid(conn, header.zxid);
    started_ns = oldest->started_ns;
    ring_pop(&conn->pending);
    conn->events->reply(conn, &header, slice_after(frame, ZK_REPLY_HEADER_SIZE),
                        started_ns);
}

static void handle_buffered_frames(struct bench_conn *conn)
{
    while (conn->state >= BENCH_HANDSHAKE) {
        struct slice left = slice_make(conn->in.data + conn->in_used,
                                       conn->in.len - conn->in_used);
        struct slice frame;
        size_t used;
        enum frame_status status = frame_next(left, FRAME_MAX, &frame, &used);

        if (status == FRAME_TOO_BIG) {
            fail_connection(conn);
            return;
        }
        if (status == FRAME_MORE) {
            break;
        }
        conn->in_used += used;
        handle_frame(conn, frame);
    }
    if (conn->in_used == conn->in.len) {
        conn->in_used = 0;
        buf_clear(&conn->in);
        /* Free large buffers, so that thousands of idle connections use little
         * memory. */
        if (conn->in.capacity > READ_SIZE / 4 && conn->pending.count == 0) {
            buf_deinit(&conn->in);
        }
    }
}

static void on_read(evutil_socket_t fd, short what, void *arg)
{
    static uint8_t chunk[READ_SIZE];
    struct bench_conn *conn = arg;
    ssize_t n;

    (void)fd;
    (void)what;
    if (conn->state == BENCH_CONNECTING) {
        return;
    }
    if (conn->state == BENCH_TLS_HANDSHAKE) {
        continue_tls_handshake(conn);
        return;
    }
    n = stream_recv(&conn->stream, chunk, sizeof(chunk));
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) {
        return;
    }
    if (n <= 0) {
        fail_connection(conn);
        return;
    }
    conn->reads++;
    if (conn->in_used > 0 && conn->in_used < conn->in.len) {
        memmove(conn->in.data, conn->in.data + conn->in_used,
                conn->in.len - conn->in_used);
        conn->in.len -= conn->in_used;
        conn->in_used = 0;
    }
    buf_append(&conn->in, slice_make(chunk, (size_t)n));
    handle_buffered_frames(conn);
    if (conn->state == BENCH_OPEN) {
        bench_conn_flush(conn);
    }
    /* Schedule another read, because the TLS layer may have buffered more
     * bytes, for which the socket will not become readable. */
    if (conn->stream.tls != NULL && (size_t)n == sizeof(chunk)) {
        event_active(conn->read_event, EV_READ, 0);
    }
}

void bench_conn_open(struct bench_conn *conn, const struct bench_server *server,
                     int32_t timeout_ms)
{
    struct client_connect hello = {.has_read_only = true};
    int fd = socket_open(server->address.ss_family, SOCKET_NO_DELAY);

    CHECK(conn->state == BENCH_CLOSED);
    if (!conn->resumes) {
        conn->session_id = 0;
        conn->zxid = 0;
        memset(conn->password, 0, sizeof(conn->password));
    }
    conn->expired = false;
    conn->server = server;
    if (fd < 0) {
        (void)fprintf(stderr, "corral-bench: cannot create a socket: %s\n",
                      errno_text(-fd));
        conn->events->closed(conn);
        return;
    }
    conn->stream.fd = fd;
    bind_source_address(fd, &server->address);
    if (connect(fd, (const struct sockaddr *)&server->address,
                server->address_size) != 0 &&
        errno != EINPROGRESS) {
        stream_close(&conn->stream);
        conn->events->closed(conn);
        return;
    }
    conn->state = BENCH_CONNECTING;
    conn->next_xid = 1;
    conn->read_event =
        event_new(conn->base, fd, EV_READ | EV_PERSIST, on_read, conn);
    conn->write_event = event_new(conn->base, fd, EV_WRITE, on_write, conn);
    CHECK(conn->read_event != NULL);
    CHECK(conn->write_event != NULL);
    hello.request.timeout = timeout_ms;
    hello.request.session_id = conn->session_id;
    hello.request.last_zxid_seen = conn->zxid;
    hello.request.password = slice_make(conn->password, sizeof(conn->password));
    client_connect_encode(&hello, &conn->out);
    CHECK(event_add(conn->read_event, NULL) == 0);
    CHECK(event_add(conn->write_event, NULL) == 0);
    conn->write_armed = true;
}

void bench_conn_send(struct bench_conn *conn, struct client_request *request,
                     uint64_t started_ns)
{
    request->xid = conn->next_xid++;
    if (conn->next_xid < 0) {
        conn->next_xid = 1;
    }
    *(struct bench_pending *)ring_push(&conn->pending) =
        (struct bench_pending){started_ns, request->xid};
    client_request_encode(request, &conn->out);
}

void bench_conn_ping(struct bench_conn *conn)
{
    struct client_request request = {.op = ZK_OP_PING, .xid = ZK_XID_PING};

    client_request_encode(&request, &conn->out);
}
