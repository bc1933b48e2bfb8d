/* Passes bytes between a client and a server, and ends sessions. */
#include "tools/guard/link.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/mem.h"
#include "io/tls/tls.h"
#include "proto/client.h"
#include "proto/frame.h"
#include "tools/guard/timer.h"

/* Of the relay's own requests: clients count from 1. */
#define XID_TEST 0x7ffffffe
#define XID_CLOSE 0x7fffffff
#define HANDSHAKE_MAX 1024
/* The server ends a silent session up to a tick or two after its time-out. */
#define LATE_MS 5000
/* Servers limit the connections of a machine, often to 60. */
#define HELD_MAX 5
#define SESSIONS_FEW 64
#define SAVE_MS 50
#define DYING_MS 100   /* from a connection's end to that of the program */
#define ANSWER_MS 1000 /* for a server to resume and close a session */
#define BEGIN_MS 60000 /* until bytes pass: clients have given up by then */
#define PAUSE_MS 200   /* before the next server is tried */
/* Nothing has it, so the request changes nothing. But a leader refuses the
 * write of a connection whose session has moved, which it does not do with
 * closeSession on ZooKeeper's servers. */
static const char no_node[] = "/zookeeper/corral-guard";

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

static void move(struct link *link, enum link_phase phase)
{
    link->phase = phase;
    event_active(link->links->changed, EV_TIMEOUT, 0);
}

void link_destroy(struct link *link)
{
    event_active(link->links->changed, EV_TIMEOUT, 0);
    list_remove(&link->link);
    dial_cancel(link->dial);
    relay_login_destroy(link->login);
    buf_wipe(&link->answer);
    half_close(&link->client);
    half_close(&link->server);
    buf_wipe(&link->first);
    event_free(link->timer);
    mem_free(link);
}

static void remember(struct links *links, const struct saved_session *session)
{
    links->save_failed = state_add(links->state, session) != 0;
}

void links_save(struct links *links)
{
    (void)event_del(links->save);
    links->save_failed = state_save(links->state) != 0;
}

/* This takes a write of the whole file, so a long one waits for more. */
static void remove_session(struct links *links, uint64_t id)
{
    struct session_file *file = &links->state->file;

    if (!session_file_remove(file, id)) {
        return;
    }
    if (file->count < SESSIONS_FEW) {
        links_save(links);
    } else if (!evtimer_pending(links->save, NULL)) {
        timer_set(links->save, SAVE_MS);
    }
}

/* Ended, moved or given up. */
static void forget(struct link *link)
{
    remove_session(link->links, link->session);
    link_destroy(link);
}

static void on_timer(evutil_socket_t fd, short what, void *arg)
{
    struct link *link = arg;

    (void)fd;
    (void)what;
    if (link->phase == LINK_RESUMES) {
        link_destroy(link);
    } else {
        forget(link);
    }
}

static struct link *make(struct links *links, enum link_phase phase)
{
    struct link *link = MEM_NEW(struct link);

    link->links = links;
    link->client.stream.fd = link->server.stream.fd = -1;
    link->timer = evtimer_new(links->base, on_timer, link);
    CHECK(link->timer != NULL);
    list_push_back(&links->all, &link->link);
    move(link, phase);
    return link;
}

/* ---- what frames say ----------------------------------------------------- */

static void send_request(struct link *link,
                         const struct client_request *request)
{
    struct buf out = {0};

    client_request_encode(request, &out);
    half_send(&link->server, buf_bytes(&out));
    buf_finish(&out);
}

static void close_session(struct link *link)
{
    const struct client_request request = {.xid = XID_CLOSE,
                                           .op = ZK_OP_CLOSE_SESSION};

    move(link, LINK_CLOSES);
    send_request(link, &request);
}

static void learn(struct link *link, const struct zk_connect_response *response)
{
    struct saved_session session = {.id = response->session_id,
                                    .timeout_ms = response->timeout,
                                    .server = (uint32_t)link->server_index + 1};
    struct link *older = link_find(link->links, session.id);

    memcpy(session.password, response->password.ptr, SESSION_PASSWORD_SIZE);
    if (older != NULL && older != link) {
        older->session = 0; /* its server will hang up */
    }
    link->session = session.id;
    link->timeout_ms = session.timeout_ms;
    remember(link->links, &session);
    move(link, link->phase); /* one that is held can be ended from now on */
}

/* What was held back goes both ways. */
static void begin_passing(struct link *link)
{
    (void)event_del(link->timer);
    if (link->answer.len > 0) {
        half_send(&link->client, buf_bytes(&link->answer));
    }
    if (link->first.len > 0) {
        half_send(&link->server, buf_bytes(&link->first));
    }
    buf_wipe(&link->answer);
    buf_wipe(&link->first);
    half_read(&link->client, !half_has_unsent(&link->server));
    move(link, LINK_PASSES);
}

/* The protocol has no way to tell a client of a failure that is not its own: to
 * the program it is a server that hangs up. */
static void on_logged_in(void *arg, const char *failure)
{
    struct link *link = arg;

    if (failure != NULL) {
        servers_warn(link->links->servers, link->server_index, "cannot log in",
                     failure);
        /* A ghost ends by its short time-out now. The program does not know a
         * new session, so that holds nothing. */
        if (link->asked == 0) {
            forget(link);
        } else {
            link_destroy(link);
        }
        return;
    }
    relay_login_destroy(link->login);
    link->login = NULL;
    if (link->phase == LINK_RESUMES) {
        timer_set(link->timer, ANSWER_MS);
        close_session(link);
    } else {
        begin_passing(link);
    }
}

static void log_in(struct link *link)
{
    const struct links *links = link->links;

    (void)event_del(link->timer);
    link->login = relay_login_start(&(struct relay_login_settings){
        .base = links->base,
        .credentials = links->credentials,
        .server = &link->server,
        .host = servers_name(links->servers, link->server_index),
        .done = on_logged_in,
        .arg = link,
    });
}

/* False: the link is no more. */
static bool take_handshake(struct link *link)
{
    struct zk_connect_response response;
    bool ghost = link->phase == LINK_RESUMES, read_only;
    int err = client_connect_decode_reply(frames_head(&link->server.frames),
                                          &response, &read_only);

    if (err != 0 || response.timeout <= 0 || response.session_id == 0) {
        if (ghost) {
            forget(link); /* it has ended before */
            return false;
        }
        /* The client learns it, and the server hangs up. */
        remove_session(link->links, link->asked);
        if (link->phase == LINK_GREETS) {
            begin_passing(link);
        }
        return true;
    }
    if (credentials_exist(link->links->credentials)) {
        log_in(link);
    } else if (ghost) {
        close_session(link);
    }
    /* Without a quorum, it is known to that server only. */
    if (!ghost && !read_only &&
        response.password.len == SESSION_PASSWORD_SIZE) {
        learn(link, &response);
    }
    return true;
}

/* False: the link is no more. */
static bool take_server_frame(struct link *link)
{
    struct zk_reply_header header;

    if (link->server.frames.count == 1) {
        return take_handshake(link);
    }
    if ((link->phase != LINK_TESTS && link->phase != LINK_CLOSES) ||
        client_reply_header_decode(frames_head(&link->server.frames),
                                   &header) != 0) {
        return true;
    }
    if (link->phase == LINK_TESTS && header.xid == XID_TEST) {
        if (header.err == ZK_SESSION_MOVED) {
            forget(link);
            return false;
        }
        close_session(link);
    } else if (header.xid == XID_CLOSE) {
        forget(link);
        return false;
    }
    return true;
}

static bool look_at_server(struct link *link, struct slice bytes)
{
    while (frames_next(&link->server.frames, &bytes)) {
        if (!take_server_frame(link)) {
            return false;
        }
    }
    return true;
}

static void look_at_client(struct link *link, struct slice bytes)
{
    struct zk_request_header header;

    while (frames_next(&link->client.frames, &bytes)) {
        if (link->client.frames.count > 1 &&
            client_header_decode(frames_head(&link->client.frames), &header) ==
                0) {
            link->closing =
                link->closing || header.type == (int32_t)ZK_OP_CLOSE_SESSION;
        }
    }
}

/* ---- ends of connections ------------------------------------------------- */

static void on_checked(void *arg, struct stream stream, size_t server)
{
    struct link *link = arg;

    (void)server;
    link->dial = NULL;
    if (stream.fd < 0) {
        link_destroy(link); /* the session stays in the file */
        return;
    }
    stream_close(&stream);
    forget(link);
}

/* The server has hung up. If it is still there, the session has ended or moved
 * to somebody else's connection. If it is not, the program would have come back
 * to another one. */
static void server_ended(struct link *link)
{
    if (link->login != NULL) {
        half_read(&link->server, false);
        relay_login_server_ended(link->login);
        return;
    }
    switch (link->phase) {
        case LINK_TESTS:
        case LINK_CLOSES:
            forget(link);
            return;
        case LINK_RESUMES:
            half_close(&link->server);
            timer_set(link->timer, PAUSE_MS);
            return;
        case LINK_BEGINS:
        case LINK_DIALS:
        case LINK_GREETS:
        case LINK_PASSES:
        case LINK_HELD:
        case LINK_ASKS:
            break;
    }
    if (link->session == 0 || link->closing) {
        forget(link);
        return;
    }
    half_close(&link->client);
    half_close(&link->server);
    (void)event_del(link->timer);
    link->dial =
        dial_server(link->links->servers, link->server_index, on_checked, link);
    move(link, LINK_ASKS);
}

/* Keeps the last ones only. The sessions of the others can still be ended, by
 * resuming them. */
static void spare_connections(const struct links *links)
{
    size_t held = 0;

    for (struct list *at = links->all.prev; at != &links->all; at = at->prev) {
        struct link *link = LIST_ENTRY(at, struct link, link);

        if (link->phase == LINK_HELD && link->session != 0 &&
            ++held > HELD_MAX) {
            half_close(&link->server);
        }
    }
}

static void client_ended(struct link *link)
{
    int32_t timeout_ms = link->timeout_ms == 0 ? LATE_MS : link->timeout_ms;
    bool answered = link->server.frames.count > 0;

    if (link->phase != LINK_PASSES || link->raw ||
        (answered && link->session == 0)) {
        link_destroy(link);
        return;
    }
    half_close(&link->client);
    half_read(&link->server, true);
    timer_set(link->timer, (int64_t)timeout_ms + LATE_MS);
    move(link, LINK_HELD);
    spare_connections(link->links);
}

/* ---- bytes --------------------------------------------------------------- */

/* Gives the other end what came from one; that one waits while the other is
 * full. */
static void pass(struct half *from, struct half *to, struct slice bytes)
{
    if (to->stream.fd >= 0) {
        half_send(to, bytes);
        half_read(from, !half_has_unsent(to));
    }
}

static void on_server_readable(evutil_socket_t fd, short what, void *arg)
{
    struct link *link = arg;
    ssize_t n = half_receive(&link->server, link->links->chunk, LINK_CHUNK);
    struct slice bytes = slice_make(link->links->chunk, n > 0 ? (size_t)n : 0);
    bool greets = link->phase == LINK_GREETS;

    (void)fd;
    (void)what;
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) {
        return;
    }
    /* TLS 1.3 refuses our certificate after its handshake. */
    if (n < 0 && link->server.stream.tls != NULL &&
        link->server.frames.count == 0) {
        servers_warn(link->links->servers, link->server_index, "TLS",
                     tls_reason(link->server.stream.tls));
    }
    if (n <= 0) {
        server_ended(link);
        return;
    }
    if (link->login != NULL) {
        relay_login_take(link->login, bytes);
        return;
    }
    if (greets) {
        buf_append(&link->answer, bytes);
    }
    if (link->asks_role && slice_equal(bytes, SLICE_LITERAL("rw"))) {
        servers_prefer(link->links->servers, link->server_index);
    }
    /* The file has the session before the program does. */
    if ((link->raw || look_at_server(link, bytes)) && !greets) {
        pass(&link->server, &link->client, bytes);
    }
}

static void on_server_writable(evutil_socket_t fd, short what, void *arg)
{
    struct link *link = arg;

    (void)fd;
    (void)what;
    half_flush(&link->server);
    if (link->phase == LINK_PASSES && !half_has_unsent(&link->server)) {
        half_read(&link->client, true);
    }
}

static void on_client_writable(evutil_socket_t fd, short what, void *arg)
{
    struct link *link = arg;

    (void)fd;
    (void)what;
    half_flush(&link->client);
    if (!half_has_unsent(&link->client)) {
        half_read(&link->server, true);
    }
}

/* The program's requests wait for the login, also those that it has sent behind
 * its handshake. */
static void send_handshake(struct link *link)
{
    struct buf all = link->first;
    size_t size = 4 + (size_t)bytes_load32(all.data);

    half_send(&link->server, slice_make(all.data, size));
    link->first = (struct buf){0};
    buf_append(&link->first, slice_after(buf_bytes(&all), size));
    buf_wipe(&all);
}

/* For find_server(). */
static void note_server(const struct link *link, size_t server)
{
    struct saved_session *saved = session_file_find(
        &link->links->state->file,
        link->phase == LINK_RESUMES ? link->session : link->asked);

    if (saved != NULL) {
        saved->server = (uint32_t)server + 1;
    }
}

static void on_dialled(void *arg, struct stream stream, size_t server)
{
    struct link *link = arg;
    const struct half_events events = {link->links->base, on_server_readable,
                                       on_server_writable, link};

    note_server(link, server);
    link->dial = NULL;
    link->server_index = server;
    if (link->phase == LINK_RESUMES) {
        timer_set(link->timer, stream.fd < 0 ? PAUSE_MS : ANSWER_MS);
    }
    if (stream.fd < 0) {
        if (link->phase != LINK_RESUMES) {
            link_destroy(link);
        }
        return;
    }
    half_open(&link->server, stream, &events);
    if (link->phase == LINK_RESUMES) {
        send_handshake(link);
    } else if (!link->raw && credentials_exist(link->links->credentials)) {
        send_handshake(link);
        move(link, LINK_GREETS);
    } else {
        begin_passing(link);
    }
}

/* A session goes from server to server, as its client would. */
static void find_server(struct link *link, uint64_t session)
{
    struct links *links = link->links;
    const struct saved_session *saved =
        session_file_find(&links->state->file, session);

    link->dial =
        saved == NULL || saved->server == 0
            ? dial_start(links->servers, on_dialled, link)
            : dial_after(links->servers, saved->server - 1, on_dialled, link);
}

/* The program has come back for its session. An attempt that it has given up
 * must not take the session away again when a slow server has answered. */
static void drop_older(const struct link *link)
{
    LIST_EACH (&link->links->all, at, after) {
        struct link *older = LIST_ENTRY(at, struct link, link);

        if (older->phase == LINK_DIALS || older->phase == LINK_GREETS
                ? older->asked == link->asked
                : older->session == link->asked &&
                      older->client.stream.fd < 0) {
            if (older->phase == LINK_DIALS) {
                note_server(older, dial_current(older->dial));
            }
            link_destroy(older);
        }
    }
}

/* Servers hang up when they lose their quorum, which looks as if the session
 * had moved. That the program asks for it shows that it is still its own, also
 * if no server answers before the program dies. */
static void learn_request(struct links *links,
                          const struct zk_connect_request *request)
{
    struct saved_session session = {.id = request->session_id,
                                    .timeout_ms = request->timeout};

    if (request->password.len == SESSION_PASSWORD_SIZE &&
        session_file_find(&links->state->file, session.id) == NULL) {
        memcpy(session.password, request->password.ptr, SESSION_PASSWORD_SIZE);
        remember(links, &session);
    }
}

/* Until it is clear what they are. */
static void take_first_bytes(struct link *link, struct slice bytes)
{
    struct client_connect connect;
    struct slice frame;
    size_t used;
    const char *word;
    enum frame_status status;

    buf_append(&link->first, bytes);
    if (link->first.len < 4) {
        return;
    }
    word = frame_four_letter_word(link->first.data);
    status = word != NULL ? FRAME_TOO_BIG
                          : frame_next(buf_bytes(&link->first), HANDSHAKE_MAX,
                                       &frame, &used);
    switch (status) {
        case FRAME_MORE:
            return;
        case FRAME_TOO_BIG:
            link->raw = true;
            link->asks_role = word != NULL && strcmp(word, "isro") == 0;
            break;
        case FRAME_WHOLE:
            if (client_connect_decode(frame, &connect) == 0 &&
                connect.request.session_id != 0) {
                link->asked = connect.request.session_id;
                drop_older(link);
                learn_request(link->links, &connect.request);
            }
            look_at_client(link, buf_bytes(&link->first));
            break;
    }
    half_read(&link->client, false);
    find_server(link, link->asked);
    move(link, LINK_DIALS);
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
        /* "echo ruok | nc" waits for the answer. TLS has no half close. */
        if (link->server.stream.tls == NULL) {
            (void)shutdown(link->server.stream.fd, SHUT_WR);
        }
        half_read(&link->client, false);
    } else if (n <= 0) {
        client_ended(link);
    } else if (link->phase == LINK_BEGINS) {
        take_first_bytes(link, bytes);
    } else {
        if (!link->raw) {
            look_at_client(link, bytes);
        }
        pass(&link->client, &link->server, bytes);
    }
}

/* ---- the relay's calls --------------------------------------------------- */

void link_create(struct links *links, int fd)
{
    struct link *link = make(links, LINK_BEGINS);
    const struct half_events events = {links->base, on_client_readable,
                                       on_client_writable, link};

    half_open(&link->client, (struct stream){.fd = fd}, &events);
    timer_set(link->timer, BEGIN_MS);
}

void link_resume(struct links *links, const struct saved_session *session)
{
    struct link *link = make(links, LINK_RESUMES);
    /* Where a login is wanted first, the session cannot be closed, but ends
     * with the shortest time-out that the server allows. */
    const struct client_connect connect = {
        .request = {.timeout = 1,
                    .session_id = session->id,
                    .password =
                        slice_make(session->password, SESSION_PASSWORD_SIZE)},
        .has_read_only = true,
    };

    link->session = session->id;
    client_connect_encode(&connect, &link->first);
    find_server(link, session->id);
    dial_hurry(link->dial);
}

void link_end(struct link *link)
{
    const struct client_request request = {
        .xid = XID_TEST,
        .op = ZK_OP_DELETE,
        .path_version = {.path = SLICE_LITERAL(no_node), .version = INT32_MAX},
    };

    CHECK(link->phase == LINK_HELD);
    if (link->closing) {
        move(link, LINK_CLOSES);
    } else if (link->session == 0) {
        return; /* the handshake is on its way */
    } else if (link->server.stream.fd < 0 ||
               !frames_is_between(&link->client.frames)) {
        /* Or the program has died within a request: by a new connection. */
        link_destroy(link);
    } else {
        move(link, LINK_TESTS);
        send_request(link, &request);
    }
}
