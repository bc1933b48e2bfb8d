/* Runs the state machine of an HTTP connection, which reads one request at a
 * time, dispatches it to its handler and sends the response. */
#include <arpa/inet.h>
#include <errno.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "http/http_internal.h"
#include "io/socket.h"

enum {
    IN_MAX = 64 * 1024,   /* limit on received bytes that are not yet parsed */
    OUT_KEPT = 4 * 1024,  /* output buffer size that an idle connection keeps */
    LINGER_MS = 2 * 1000, /* time to wait for the client to close */
    TLS_HANDSHAKE = 0x16, /* the first byte of a TLS connection */
};

static void update_socket_events(struct http_conn *conn);

static void format_ip_address(const struct sockaddr_storage *address,
                              char text[ADDRESS_TEXT_MAX])
{
    const struct sockaddr_in *four = (const void *)address;
    const struct sockaddr_in6 *six = (const void *)address;

    text[0] = '\0';
    if (address->ss_family == AF_INET) {
        (void)inet_ntop(AF_INET, &four->sin_addr, text, ADDRESS_TEXT_MAX);
    } else if (IN6_IS_ADDR_V4MAPPED(&six->sin6_addr)) {
        (void)inet_ntop(AF_INET, six->sin6_addr.s6_addr + 12, text,
                        ADDRESS_TEXT_MAX);
    } else {
        (void)inet_ntop(AF_INET6, &six->sin6_addr, text, ADDRESS_TEXT_MAX);
    }
}

void http_conn_create(struct http *http, int fd,
                      const struct sockaddr_storage *address)
{
    struct http_conn *conn = MEM_NEW(struct http_conn);
    socklen_t len = sizeof(conn->local_address);

    /* Ignore a getsockname() error. The local address then stays zero, which
     * matches no network interface. */
    (void)getsockname(fd, (struct sockaddr *)&conn->local_address, &len);
    conn->http = http;
    conn->stream.fd = fd;
    conn->address = *address;
    format_ip_address(address, conn->client);
    conn->undecided = http->settings.speaks != HTTP_PLAIN;
    conn->since_ms = clock_monotonic_ms();
    list_push_back(&http->conns, &conn->link);
    http->conns_count++;
    update_socket_events(conn);
}

void http_conn_destroy(struct http_conn *conn)
{
    struct http_request *request = conn->request;

    list_remove(&conn->link);
    conn->http->conns_count--;
    conn->http->held -= conn->held;
    if (conn->event != NULL) {
        event_free(conn->event);
    }
    stream_close(&conn->stream);
    buf_deinit(&conn->id);
    buf_deinit(&conn->in);
    buf_deinit(&conn->out);
    mem_free(conn);
    if (request != NULL) {
        request->conn = NULL;
        http_request_disconnected(request);
    }
}

static bool has_unsent_output(const struct http_conn *conn)
{
    return conn->out.len > conn->out_at || stream_has_output(&conn->stream);
}

static bool is_revoked(const struct http_conn *conn)
{
    bool revoked;

    CHECK(pthread_mutex_lock(&conn->http->tls_mutex) == 0);
    revoked = tls_peer_is_revoked(conn->stream.tls, conn->http->tls);
    CHECK(pthread_mutex_unlock(&conn->http->tls_mutex) == 0);
    return revoked;
}

void http_conn_check_timeout(struct http_conn *conn, int64_t now_ms)
{
    int64_t limit = 0;

    switch (conn->state) {
        case CONN_HEAD:
            limit = conn->in.len > 0 || !conn->served
                        ? HTTP_HEAD_MS
                        : conn->http->settings.idle_ms;
            break;
        case CONN_BODY:
            limit = HTTP_BODY_MS;
            break;
        case CONN_ANSWER: /* handlers have no time limit */
        case CONN_SENT:
            limit = has_unsent_output(conn) ? HTTP_STALL_MS : INT64_MAX;
            break;
        case CONN_LINGER:
            limit = LINGER_MS;
            break;
    }
    if (now_ms - conn->since_ms > limit || is_revoked(conn)) {
        http_conn_destroy(conn);
    }
}

void http_conn_wake(struct http_conn *conn)
{
    if (!conn->advancing) {
        event_active(conn->event, EV_WRITE, 0);
    }
}

void http_conn_append(struct http_conn *conn, struct slice bytes)
{
    if (conn->failed) {
        return;
    }
    if (conn->out.len == conn->out_at) {
        conn->since_ms = clock_monotonic_ms();
    }
    buf_append(&conn->out, bytes);
    http_account_conn_memory(conn);
    http_conn_wake(conn);
}

/* Peeks at the first byte to detect whether the client uses TLS, and starts TLS
 * if it does. */
static void detect_tls(struct http_conn *conn)
{
    struct http *http = conn->http;
    uint8_t first;
    ssize_t got = recv(conn->stream.fd, &first, 1, MSG_PEEK);

    if (got <= 0) {
        conn->failed = got == 0 || (errno != EAGAIN && errno != EINTR);
        return;
    }
    conn->undecided = false;
    if (first == TLS_HANDSHAKE) {
        CHECK(pthread_mutex_lock(&http->tls_mutex) == 0);
        conn->stream.tls = tls_stream_create(http->tls, conn->stream.fd, NULL);
        CHECK(pthread_mutex_unlock(&http->tls_mutex) == 0);
    } else if (http->settings.speaks == HTTP_TLS) {
        conn->failed = true;
    }
}

static void read_input(struct http_conn *conn)
{
    size_t room = IN_MAX - conn->in.len, before = conn->in.len;
    ssize_t got;

    if (conn->undecided) {
        detect_tls(conn);
    }
    if (room == 0 || conn->undecided || conn->failed) {
        return;
    }
    got = stream_recv(&conn->stream, buf_extend(&conn->in, room), room);
    conn->in.len = before + (got > 0 ? (size_t)got : 0);
    if (got == 0) {
        conn->ended = true;
    } else if (got < 0 && errno != EAGAIN && errno != EINTR) {
        conn->failed = true;
    } else if (before == 0 && got > 0 && conn->state == CONN_HEAD) {
        conn->since_ms = clock_monotonic_ms();
    }
}

void http_resume_accepting(struct http *http)
{
    if (!http->stopping) {
        (void)event_add(http->accept, NULL);
    }
}

static void drop_input(struct http_conn *conn, size_t count)
{
    conn->in.len -= count;
    memmove(conn->in.data, conn->in.data + count, conn->in.len);
}

/* Stores the ID from the client's certificate, if there is one. Request data
 * has already been received, so the TLS handshake is complete. */
static void store_certificate_id(struct http_conn *conn)
{
    if (conn->stream.tls != NULL && conn->id.len == 0 &&
        tls_peer_id(conn->stream.tls, conn->http->settings.ids, &conn->id)) {
        buf_append(&conn->id, slice_make("", 1));
    }
}

/* Sends an error response and closes the connection, without reading the rest
 * of the request. */
static void reject_request(struct http_conn *conn, int status, const char *why)
{
    conn->closing = true;
    conn->state = CONN_ANSWER;
    http_error(conn->request, status, http_status_name(status), "%s", why);
}

/* Parses the request line and headers from the input buffer. Returns false if
 * they are incomplete or the request was rejected. */
static bool parse_request_head(struct http_conn *conn)
{
    size_t len = http_head_length(buf_bytes(&conn->in));
    const char *why = "the URL and headers exceed 16 KiB; split the request";
    struct http_request *request;
    int status = 431;

    if (len == 0 && conn->in.len <= HTTP_HEAD_MAX) {
        return false;
    }
    store_certificate_id(conn);
    request = http_request_create(conn);
    if (len > 0 && len <= HTTP_HEAD_MAX) {
        status =
            http_request_parse(request, slice_make(conn->in.data, len), &why);
        drop_input(conn, len);
    }
    if (status != 0) {
        reject_request(conn, status, why);
        return false;
    }
    conn->closing = !request->head.keep_alive;
    conn->state = CONN_BODY;
    conn->since_ms = clock_monotonic_ms();
    if (request->head.expects_continue && conn->in.len == 0) {
        buf_append_text(&conn->out, "HTTP/1.1 100 Continue\r\n\r\n");
    }
    return true;
}

/* Moves input into the request body. Returns true if the request is complete
 * and has been dispatched. */
static bool read_request_body(struct http_conn *conn)
{
    struct http_request *request = conn->request;
    const char *why = "malformed chunked encoding in the request body";
    ssize_t used = http_request_append_body(request, buf_bytes(&conn->in));
    int status = used < 0 ? 400 : 0;

    if (status == 0) {
        drop_input(conn, (size_t)used);
        status = http_request_reserve_body(request, request->body.len, &why);
    }
    if (status != 0) {
        reject_request(conn, status, why);
        return false;
    }
    if (!http_request_is_complete(request)) {
        return false;
    }
    if (is_revoked(conn)) {
        conn->failed = true;
        return false;
    }
    conn->state = CONN_ANSWER;
    conn->served = true;
    http_request_handle(request);
    return true;
}

/* Removes sent bytes from the output buffer, and frees a large buffer once it
 * is empty. */
static void compact_output(struct http_conn *conn)
{
    struct buf *out = &conn->out;

    if (conn->out_at == out->len && out->capacity > OUT_KEPT) {
        buf_deinit(out);
    } else if (conn->out_at == out->len) {
        buf_clear(out);
    } else if (conn->out_at < out->len / 2) {
        return;
    } else {
        out->len -= conn->out_at;
        memmove(out->data, out->data + conn->out_at, out->len);
    }
    conn->out_at = 0;
}

/* Sends as much output as the socket accepts. Returns true if no output
 * remains. */
static bool send_output(struct http_conn *conn)
{
    bool had_some = has_unsent_output(conn);

    while (conn->out.len > conn->out_at) {
        ssize_t sent = stream_send(&conn->stream, conn->out.data + conn->out_at,
                                   conn->out.len - conn->out_at);

        if (sent < 0) {
            conn->failed = errno != EAGAIN && errno != EINTR;
            break;
        }
        conn->out_at += (size_t)sent;
        conn->since_ms = clock_monotonic_ms();
    }
    if (stream_has_output(&conn->stream) && stream_flush(&conn->stream) != 0 &&
        errno != EAGAIN && errno != EINTR) {
        conn->failed = true;
    }
    compact_output(conn);
    if (conn->failed || has_unsent_output(conn)) {
        return false;
    }
    if (had_some && conn->state == CONN_ANSWER &&
        conn->request->drained != NULL) {
        conn->request->drained(conn->request->drained_arg);
    }
    return !has_unsent_output(conn);
}

/* Shuts down the sending side and waits for the client to close first. Closing
 * a socket that has unread input resets the connection, and the client could
 * lose the response. */
static void start_lingering_close(struct http_conn *conn)
{
    tls_stream_destroy(conn->stream.tls);
    conn->stream.tls = NULL;
    (void)shutdown(conn->stream.fd, SHUT_WR);
    conn->state = CONN_LINGER;
    conn->since_ms = clock_monotonic_ms();
}

/* Runs the state machine until the connection would block. */
static void run_state_machine(struct http_conn *conn)
{
    bool more = true;

    conn->advancing = true;
    while (more && !conn->failed) {
        more = (conn->state == CONN_HEAD && parse_request_head(conn)) ||
               (conn->state == CONN_BODY && read_request_body(conn));
        if (send_output(conn) && conn->state == CONN_SENT) {
            if (conn->resets) {
                const struct linger at_once = {.l_onoff = 1};

                (void)setsockopt(conn->stream.fd, SOL_SOCKET, SO_LINGER,
                                 &at_once, sizeof(at_once));
                if (conn->stream.tls != NULL) {
                    tls_stream_abandon(conn->stream.tls);
                }
                conn->failed = true;
            } else if (conn->closing) {
                start_lingering_close(conn);
            } else {
                conn->state = CONN_HEAD;
                conn->since_ms = clock_monotonic_ms();
                /* The connection is now idle, so the listener can evict it to
                 * accept a new one. */
                http_resume_accepting(conn->http);
                more = true;
            }
        }
    }
    if (conn->state == CONN_LINGER) {
        buf_clear(&conn->in);
    }
    /* A client that has half-closed the connection may still wait for an
     * ordinary response. For a streamed or long-lived response, treat the
     * half-close as a disconnect, because otherwise a departed client would go
     * unnoticed. */
    if (conn->ended && conn->state != CONN_SENT &&
        (conn->state != CONN_ANSWER || conn->request->begun ||
         conn->request->long_lived)) {
        conn->failed = true;
    }
    conn->advancing = false;
}

static void on_socket_ready(evutil_socket_t fd, short what, void *arg)
{
    struct http_conn *conn = arg;

    (void)fd;
    do {
        if ((what & EV_READ) != 0) {
            read_input(conn);
        }
        run_state_machine(conn);
        /* Repeat while the TLS layer has buffered input, because the socket
         * will not become readable for it. */
    } while (!conn->failed && stream_has_input(&conn->stream) &&
             conn->in.len < IN_MAX && (what |= EV_READ) != 0);
    if (conn->in.len == 0) {
        buf_deinit(&conn->in);
    }
    conn->kernel_bytes = socket_memory(conn->stream.fd);
    http_account_conn_memory(conn);
    if (conn->failed) {
        http_conn_destroy(conn);
    } else {
        update_socket_events(conn);
    }
}

static void update_socket_events(struct http_conn *conn)
{
    short events =
        (short)((!conn->ended && conn->in.len < IN_MAX ? EV_READ : 0) |
                (has_unsent_output(conn) ? EV_WRITE : 0));
    int priority = conn->request != NULL && conn->request->in_handler
                       ? HTTP_PRIORITY_LOW
                       : HTTP_PRIORITY_HIGH;

    if (conn->event == NULL) {
        conn->event = event_new(conn->http->base, conn->stream.fd, EV_PERSIST,
                                on_socket_ready, conn);
        CHECK(conn->event != NULL &&
              event_priority_set(conn->event, HTTP_PRIORITY_HIGH) == 0);
    }
    if (events == conn->events && priority == conn->priority) {
        return;
    }
    (void)event_del(conn->event);
    CHECK(event_assign(conn->event, conn->http->base, conn->stream.fd,
                       (short)(events | EV_PERSIST), on_socket_ready,
                       conn) == 0 &&
          event_priority_set(conn->event, priority) == 0);
    if (events != 0) {
        CHECK(event_add(conn->event, NULL) == 0);
    }
    conn->events = events;
    conn->priority = priority;
}
