/* Reads a client's handshake, and obtains a link's first server connection. */
#include "tools/proxy/opening.h"

#include <errno.h>

#include "io/socket.h"
#include "proto/frame.h"
#include "tools/proxy/timer.h"

/* The delay before the relay tries again to close a stale session. */
#define CLEANUP_PAUSE_MS 200

/* Starts connecting. A known session moves on to the next server, as its client
 * would. */
static void start_connecting(struct link *link,
                             struct connector_settings settings)
{
    const struct saved_session *saved =
        links_find_session(link->links, settings.session);

    settings.links = link->links;
    settings.last_server = saved == NULL ? 0 : saved->server;
    settings.arg = link;
    link->connector = connector_start(&settings);
}

/* ---- Links for clients ---- */

static void record_session(struct link *link,
                           const struct connector_result *result)
{
    const struct zk_connect_response *response = &result->response;
    struct saved_session session = {
        .id = response->session_id,
        .timeout_ms = response->timeout,
        .connection = SESSION_CONNECTION_UNKNOWN,
        .server = servers_id(link->links->servers, &result->address)};
    struct link *older = link_find(link->links, session.id);

    memcpy(session.password, response->password.ptr, SESSION_PASSWORD_SIZE);
    if (older != NULL) {
        /* Detach the session from its older connection, which the server will
         * close. */
        older->session = 0;
    }
    link->session = session.id;
    link->timeout_ms = session.timeout_ms;
    links_add_session(link->links, &session);
}

/* Starts relaying. On failure, the client is simply disconnected, because the
 * protocol cannot report the cause. */
static void on_connected(void *arg, const struct connector_result *result)
{
    struct link *link = arg;

    link->connector = NULL;
    if (result->stream.fd < 0) {
        link_destroy(link);
        return;
    }
    /* A session must be in the state file before the program learns of it,
     * except for a read-only session, which exists on only one server. */
    if (result->response.timeout == 0) {
        links_remove_session(link->links, link->requested_session);
    } else if (!result->read_only &&
               result->response.password.len == SESSION_PASSWORD_SIZE) {
        record_session(link, result);
    }
    link_start_relaying(link, result);
}

/* Returns false if the client has stopped waiting to resume its session, which
 * may have another connection by now. */
static bool client_is_waiting(void *arg)
{
    const struct link *link = arg;

    return link->requested_session == 0 ||
           !socket_peer_has_closed(link->client.stream.fd);
}

/* Destroys older links for the session that the client is resuming. Otherwise,
 * an abandoned attempt could take the session back when a slow server finally
 * replies. */
static void drop_superseded_links(const struct links *links,
                                  const struct zk_connect_request *request)
{
    LIST_EACH (&links->all, at, after) {
        struct link *older = LIST_ENTRY(at, struct link, link);

        if (older->phase == LINK_CONNECTING
                ? older->requested_session == request->session_id
                : older->session == request->session_id &&
                      older->client.stream.fd < 0) {
            link_destroy(older);
        } else if (older->phase == LINK_RELAYING &&
                   older->session == request->session_id) {
            mediator_on_other_handshake(older->mediator, request);
            link_poll(older);
        }
    }
}

/* Handles the client's handshake, which fills the first `size` bytes of its
 * input. Any requests that follow wait for the reply, so that the handshake can
 * be repeated on another server. */
static void handle_handshake(struct link *link, struct slice frame, size_t size)
{
    struct client_connect connect = {0};
    struct buf all = link->first;

    if (client_connect_decode(frame, &connect) == 0 &&
        connect.request.session_id != 0) {
        link->requested_session = connect.request.session_id;
        if (!client_is_waiting(link)) {
            link_destroy(link);
            return;
        }
        drop_superseded_links(link->links, &connect.request);
        links_add_resumed_session(link->links, &connect.request);
    }
    link->links->mediation.counts.handshakes++;
    link_set_phase(link, LINK_CONNECTING);
    start_connecting(link, (struct connector_settings){
                               .purpose = CONNECT_CLIENT,
                               .handshake = slice_make(all.data, size),
                               .session = link->requested_session,
                               .timeout_ms = connect.request.timeout,
                               .may_send = client_is_waiting,
                               .done = on_connected,
                           });
    link->first = (struct buf){0};
    buf_append(&link->first, slice_after(buf_bytes(&all), size));
    buf_wipe(&all);
}

/* Connects to a server once the input is known to be a handshake or raw data.
 */
static void classify_input(struct link *link)
{
    const char *word = frame_four_letter_word(link->first.data);
    struct slice frame;
    size_t used;
    enum frame_status status =
        frame_next(buf_bytes(&link->first), HANDSHAKE_MAX, &frame, &used);

    if (status == FRAME_COMPLETE) {
        handle_handshake(link, frame, used);
    } else if (status == FRAME_TOO_BIG) {
        link->raw = true;
        link->is_isro = word != NULL && strcmp(word, "isro") == 0;
        endpoint_set_reading(&link->client, false);
        link_set_phase(link, LINK_CONNECTING);
        start_connecting(link, (struct connector_settings){
                                   .purpose = CONNECT_RAW,
                                   .done = on_connected,
                               });
    }
}

/* Buffers the client's input. Reading continues after the handshake in order to
 * notice that the client has given up. */
static void on_client_readable(evutil_socket_t fd, short what, void *arg)
{
    struct link *link = arg;
    ssize_t n = recv(fd, link->links->chunk, LINK_CHUNK, 0);

    (void)what;
    if (n > 0) {
        buf_append(&link->first, slice_make(link->links->chunk, (size_t)n));
        endpoint_set_reading(&link->client, link->first.len < LINK_CHUNK);
        if (link->phase == LINK_NEW && link->first.len >= sizeof(uint32_t)) {
            classify_input(link);
        }
    } else if (n == 0 || (errno != EAGAIN && errno != EINTR)) {
        link_destroy(link);
    }
}

void link_create(struct links *links, int fd)
{
    struct link *link = link_allocate(links, LINK_NEW);
    /* Nothing is sent to the client yet. */
    const struct endpoint_events events = {links->base, on_client_readable,
                                           NULL, link};

    link_limit_held_connections(links);
    endpoint_open(&link->client, (struct stream){.fd = fd}, &events);
    timer_set(link->timer, DEADLINE_OPENING_MS);
}

/* ---- Links that close stale sessions ---- */

static void on_resumed(void *arg, const struct connector_result *result)
{
    struct link *link = arg;

    link->connector = NULL;
    if (result->login_failed) {
        /* The session will expire after its shortened timeout. */
        link_drop_session(link);
    } else if (result->stream.fd < 0) {
        timer_set(link->timer, CLEANUP_PAUSE_MS);
    } else {
        endpoint_open(&link->server, result->stream, &link->server_events);
        if (result->response.timeout == 0) {
            /* The session has expired, or may belong to another client. */
            link_drop_session(link);
        } else {
            timer_set(link->timer, DEADLINE_CLEANUP_REPLY_MS);
            link_close_session(link);
        }
    }
}

void link_resume_and_close(struct links *links,
                           const struct saved_session *session)
{
    struct link *link = link_allocate(links, LINK_RESUMING);
    /* Request the minimum timeout. If the server requires authentication and
     * the session cannot be closed, it then expires as soon as possible. */
    const struct client_connect connect = {
        .request = {.timeout = 1,
                    .session_id = session->id,
                    .password =
                        slice_make(session->password, SESSION_PASSWORD_SIZE)},
        .has_read_only = true,
        .last_connection = session->connection,
    };

    link->session = session->id;
    client_connect_encode(&connect, &link->first);
    start_connecting(link, (struct connector_settings){
                               .purpose = CONNECT_CLEANUP,
                               .handshake = buf_bytes(&link->first),
                               .session = session->id,
                               .done = on_resumed,
                           });
}
