/* Relays one connection between a client and a server, and closes the client's
 * session on request. */
#include "tools/proxy/link.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "io/tls/tls.h"
#include "proto/client.h"
#include "proto/resume.h"
#include "tools/proxy/forwarding.h"
#include "tools/proxy/timer.h"

/* The xids of the relay's own requests. They do not collide with those of
 * clients or mediators. */
#define XID_TEST 0x7ffffffe
#define XID_CLOSE 0x7fffffff
/* The extra time for which a session may outlive its timeout, because the
 * server expires it up to two ticks late. */
#define LATE_MS 5000
/* The maximum number of server connections kept open for departed clients.
 * Servers limit the connections per host, often to 60. */
#define HELD_MAX 5
/* How long a drained client gets to close its side of the connection. */
#define LINGER_MS 500
/* The path for a dummy delete that tests whether the session has moved. The
 * znode does not exist, so nothing changes. The leader rejects a write for a
 * session that has moved to another connection, but ZooKeeper does not apply
 * this check to closeSession. */
static const char no_node[] = "/zookeeper/corral-guard";
static const struct slice no_bytes;

struct link *link_find(const struct links *links, uint64_t session)
{
    LIST_EACH (&links->all, at, after) {
        struct link *link = LIST_ENTRY(at, struct link, link);

        if (link->session == session && session != 0) {
            return link;
        }
    }
    return NULL;
}

void link_set_phase(struct link *link, enum link_phase phase)
{
    link->phase = phase;
    event_active(link->links->changed, EV_TIMEOUT, 0);
}

void link_destroy(struct link *link)
{
    event_active(link->links->changed, EV_TIMEOUT, 0);
    list_remove(&link->link);
    dial_cancel(link->probe);
    connector_cancel(link->connector);
    forwarding_destroy_mediator(link);
    endpoint_close(&link->client);
    endpoint_close(&link->server);
    buf_wipe(&link->first);
    event_free(link->timer);
    mem_free(link);
}

void link_drop_session(struct link *link)
{
    links_remove_session(link->links, link->session);
    link_destroy(link);
}

/* ---- the client's side ---- */

void link_limit_held_connections(const struct links *links)
{
    size_t held = 0;

    for (struct list *at = links->all.prev; at != &links->all; at = at->prev) {
        struct link *link = LIST_ENTRY(at, struct link, link);

        if (link->phase == LINK_HELD && link->session != 0 &&
            ++held > HELD_MAX) {
            endpoint_close(&link->server);
        }
    }
}

static void handle_client_disconnect(struct link *link)
{
    if (link->phase != LINK_RELAYING || link->session == 0 ||
        link->links->state == NULL || mediator_is_moving(link->mediator)) {
        link_destroy(link);
        return;
    }
    forwarding_destroy_mediator(link);
    endpoint_close(&link->client);
    endpoint_set_reading(&link->server, true);
    timer_set(link->timer, (int64_t)link->timeout_ms + LATE_MS);
    link_set_phase(link, LINK_HELD);
}

/* Closes only the sending side, because closing a socket with unread requests
 * would reset the connection, and the client could lose its last replies. */
static void finish_draining(struct link *link)
{
    connector_cancel(link->connector);
    link->connector = NULL;
    forwarding_destroy_mediator(link);
    endpoint_close(&link->server);
    (void)shutdown(link->client.stream.fd, SHUT_WR);
    endpoint_set_reading(&link->client, true);
    timer_set(link->timer, LINGER_MS);
    link_set_phase(link, LINK_DRAINED);
}

/* Forwards input, and handles the mediator's deadlines. May destroy the link.
 */
static void forward(struct link *link, struct slice from_server,
                    struct slice from_client)
{
    if (!forwarding_step(link, from_server, from_client)) {
        handle_client_disconnect(link);
    } else if (link->mediator != NULL && mediator_is_drained(link->mediator) &&
               !endpoint_has_unsent(&link->client)) {
        finish_draining(link);
    }
}

void link_poll(struct link *link)
{
    forward(link, no_bytes, no_bytes);
}

/* ---- protocol handling ---- */

static void send_request(struct link *link,
                         const struct client_request *request)
{
    struct buf out = {0};

    client_request_encode(request, &out);
    endpoint_send(&link->server, buf_bytes(&out));
    buf_deinit(&out);
}

void link_close_session(struct link *link)
{
    const struct client_request request = {.xid = XID_CLOSE,
                                           .op = ZK_OP_CLOSE_SESSION};

    link_set_phase(link, LINK_CLOSING);
    send_request(link, &request);
}

/* Handles the head of a frame from the server. Returns false if the link was
 * destroyed. */
static bool handle_server_frame(struct link *link)
{
    struct slice head = frames_head(&link->server.frames);
    struct zk_reply_header header;

    if (client_reply_header_decode(head, &header) != 0) {
        return true;
    }
    if (header.xid == ZK_XID_RESUME) {
        uint64_t connection =
            resume_answer_connection(slice_after(head, ZK_REPLY_HEADER_SIZE));

        if (connection != 0) {
            servers_mark_corral(link->links->servers);
            links_set_connection(link->links, link->session, connection);
        }
    }
    if (link->phase != LINK_CHECKING_OWNER && link->phase != LINK_CLOSING) {
        return true;
    }
    if (link->may_resume && header.xid == ZK_XID_PING) {
        /* The server is running, so wait for it even if its writes are slow. */
        link->may_resume = false;
        timer_set(link->timer, (int64_t)link->timeout_ms + LATE_MS);
    }
    if (link->phase == LINK_CHECKING_OWNER && header.xid == XID_TEST) {
        if (header.err == ZK_SESSION_MOVED) {
            link_drop_session(link);
            return false;
        }
        link_close_session(link);
    } else if (header.xid == XID_CLOSE) {
        link_drop_session(link);
        return false;
    }
    return true;
}

static bool inspect_server_frames(struct link *link, struct slice bytes)
{
    while (frames_next_head(&link->server.frames, &bytes)) {
        if (!handle_server_frame(link)) {
            return false;
        }
    }
    return true;
}

static void inspect_client_frames(struct link *link, struct slice bytes)
{
    struct zk_request_header header;

    while (frames_next_head(&link->client.frames, &bytes)) {
        if (client_header_decode(frames_head(&link->client.frames), &header) ==
            0) {
            link->closing =
                link->closing || header.type == (int32_t)ZK_OP_CLOSE_SESSION;
        }
    }
}

/* ---- disconnects ---- */

static void on_server_probed(void *arg, struct stream stream, const char *why)
{
    struct link *link = arg;

    (void)why;
    link->probe = NULL;
    if (stream.fd < 0) {
        /* The server is down, so keep the session in the state file. */
        link_destroy(link);
        return;
    }
    stream_close(&stream);
    link_drop_session(link);
}

/* Handles a disconnect by the server. If the server is still reachable, the
 * session has ended or has moved to another client's connection. Otherwise the
 * session still belongs to the program, which would reconnect to another
 * server. */
static void handle_server_disconnect(struct link *link)
{
    if (link->mediator != NULL &&
        mediator_on_disconnected(link->mediator, clock_boot_ms())) {
        link_poll(link);
        return;
    }
    if (link->phase == LINK_CHECKING_OWNER || link->phase == LINK_CLOSING ||
        link->session == 0 || link->closing || link->links->state == NULL) {
        link_drop_session(link);
        return;
    }
    forwarding_destroy_mediator(link);
    endpoint_close(&link->client);
    endpoint_close(&link->server);
    (void)event_del(link->timer);
    link->probe = dial_start(link->links->servers, &link->address,
                             DIAL_TCP_ONLY, on_server_probed, link);
    link_set_phase(link, LINK_PROBING_SERVER);
}

/* ---- relaying ---- */

static void on_server_readable(evutil_socket_t fd, short what, void *arg)
{
    struct link *link = arg;
    ssize_t n = endpoint_receive(&link->server, link->links->chunk, LINK_CHUNK);
    struct slice bytes = slice_make(link->links->chunk, n > 0 ? (size_t)n : 0);

    (void)fd;
    (void)what;
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) {
        return;
    }
    /* In TLS 1.3, the server's rejection of the relay's certificate arrives
     * only after the handshake. */
    if (n < 0 && link->server.stream.tls != NULL && link->raw) {
        servers_report_failure(link->links->servers, &link->address, "TLS",
                               tls_error_message(link->server.stream.tls));
    }
    if (n <= 0) {
        handle_server_disconnect(link);
        return;
    }
    if (link->is_isro && slice_equal(bytes, SLICE_LITERAL("rw"))) {
        servers_prefer(link->links->servers, &link->address);
    }
    if (link->raw || inspect_server_frames(link, bytes)) {
        forward(link, bytes, no_bytes);
    }
}

static void on_server_writable(evutil_socket_t fd, short what, void *arg)
{
    struct link *link = arg;

    (void)fd;
    (void)what;
    endpoint_flush(&link->server);
    if (link->phase == LINK_RELAYING) {
        forwarding_apply_backpressure(link);
    }
}

static void on_client_writable(evutil_socket_t fd, short what, void *arg)
{
    struct link *link = arg;

    (void)fd;
    (void)what;
    endpoint_flush(&link->client);
    if (!endpoint_has_unsent(&link->client)) {
        link_poll(link);
    }
}

static void on_client_readable(evutil_socket_t fd, short what, void *arg)
{
    struct link *link = arg;
    ssize_t n = recv(fd, link->links->chunk, LINK_CHUNK, 0);
    struct slice bytes = slice_make(link->links->chunk, n > 0 ? (size_t)n : 0);

    (void)what;
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) {
        return;
    }
    if (n == 0 && link->raw) {
        /* Keep the connection open, because "echo ruok | nc" waits for the
         * reply after closing its sending side. TLS cannot forward the
         * half-close. */
        if (link->server.stream.tls == NULL) {
            (void)shutdown(link->server.stream.fd, SHUT_WR);
        }
        endpoint_set_reading(&link->client, false);
    } else if (n <= 0) {
        handle_client_disconnect(link);
    } else {
        if (!link->raw) {
            inspect_client_frames(link, bytes);
        }
        forward(link, no_bytes, bytes);
    }
}

/* ---- interface for the relay ---- */

static void on_timer(evutil_socket_t fd, short what, void *arg)
{
    struct link *link = arg;

    (void)fd;
    (void)what;
    if (link->phase == LINK_RELAYING) {
        link->mediator_due_ms = 0;
        link_poll(link);
    } else if (link->phase == LINK_RESUMING || link->may_resume) {
        link_destroy(link);
    } else {
        link_drop_session(link);
    }
}

struct link *link_allocate(struct links *links, enum link_phase phase)
{
    struct link *link = MEM_NEW(struct link);

    link->links = links;
    link->client.stream.fd = link->server.stream.fd = -1;
    link->server_events = (struct endpoint_events){
        links->base, on_server_readable, on_server_writable, link};
    link->timer = evtimer_new(links->base, on_timer, link);
    CHECK(link->timer != NULL);
    list_push_back(&links->all, &link->link);
    link_set_phase(link, phase);
    return link;
}

void link_start_relaying(struct link *link,
                         const struct connector_result *result)
{
    const struct endpoint_events events = {
        link->links->base, on_client_readable, on_client_writable, link};
    struct buf first = link->first;

    link->first = (struct buf){0};
    link->address = result->address;
    endpoint_open(&link->client, endpoint_release(&link->client), &events);
    endpoint_open(&link->server, result->stream, &link->server_events);
    (void)event_del(link->timer);
    if (!link->raw) {
        forwarding_create_mediator(link, result->sent_ms);
        inspect_client_frames(link, buf_bytes(&first));
    }
    link_set_phase(link, LINK_RELAYING);
    forward(link, result->reply, buf_bytes(&first));
    buf_wipe(&first);
}

void link_drain(struct link *link)
{
    if (link->mediator == NULL) {
        link_destroy(link);
    } else {
        mediator_drain(link->mediator);
        link_poll(link);
    }
}

/* Gives up on a server that does not reply, if closing the session through
 * another server cannot harm another client. That is the case if the client has
 * tried to close the session, or if the leader can detect a transfer. */
static void limit_wait_for_server(struct link *link)
{
    const struct saved_session *saved =
        links_find_session(link->links, link->session);

    if (link->closing) {
        links_set_connection(link->links, link->session, 0);
    }
    if (saved != NULL && saved->connection != SESSION_CONNECTION_UNKNOWN) {
        link->may_resume = true;
        timer_set(link->timer, DEADLINE_CLEANUP_REPLY_MS);
    }
}

void link_close_held_session(struct link *link)
{
    const struct client_request request = {
        .xid = XID_TEST,
        .op = ZK_OP_DELETE,
        .path_version = {.path = SLICE_LITERAL(no_node), .version = INT32_MAX},
    };

    CHECK(link->phase == LINK_HELD);
    limit_wait_for_server(link);
    if (link->closing) {
        link_set_phase(link, LINK_CLOSING);
    } else if (link->session == 0) {
        /* The session has a newer connection, so the server will close this
         * connection. */
        return;
    } else if (link->server.stream.fd < 0 ||
               !frames_at_boundary(&link->client.frames)) {
        /* The connection is closed, or the program died in the middle of a
         * request. The relay may resume the session on a new connection. */
        link_destroy(link);
    } else {
        link_set_phase(link, LINK_CHECKING_OWNER);
        if (link->may_resume) {
            send_request(link, &(struct client_request){.xid = ZK_XID_PING,
                                                        .op = ZK_OP_PING});
        }
        send_request(link, &request);
    }
}
