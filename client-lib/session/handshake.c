/* Performs the session handshake, and resends credentials and watches on each
 * new connection. Before creating its own session, the client closes any stale
 * sessions that the program's previous run left in the state file. */
#include <inttypes.h>
#include <string.h>

#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/client.h"
#include "client-lib/reason.h"
#include "client-lib/watches.h"

#define PASSWORD_SIZE 16
/* The maximum total size of the paths in one setWatches frame, as in the Java
 * client. */
#define WATCHES_BYTES_MAX ((size_t)128 << 10)
/* Limits the attempts to close a stale session, because each attempt resumes
 * the session and thereby renews its timeout. */
#define STALE_RESUMES_MAX 3
#define STALE_CLOSE_XID 1

/* ---- stale sessions ------------------------------------------------------ */

/* Changes the connect request to resume a stale session, if there is one. A
 * session can be closed only from its own connection, so each stale session
 * needs a separate connection. The request asks for the minimum timeout, so
 * that the session expires quickly even if the client lacks the credentials to
 * close it. */
static void set_stale_session_to_resume(struct corral *client,
                                        struct saved_session *stale,
                                        struct client_connect *connect)
{
    struct zk_connect_request *request = &connect->request;

    while (client->guarded.own != NULL &&
           own_sessions_peek_stale(client->guarded.own, stale)) {
        if (stale->connection == SESSION_CONNECTION_UNKNOWN) {
            own_sessions_remove(client->guarded.own, stale->id);
            continue;
        }
        client->conn.link.stale_id = stale->id;
        request->timeout = 1;
        request->session_id = stale->id;
        request->password = slice_make(stale->password, PASSWORD_SIZE);
        connect->last_connection = stale->connection;
        return;
    }
}

static void stop_tracking_stale_session(struct corral *client)
{
    struct conn *conn = &client->conn;

    own_sessions_remove(client->guarded.own, conn->link.stale_id);
    conn->session.stale_resumes = 0;
    if (client->guarded.stale_only) {
        conn_terminate(client, CORRAL_STATE_EXPIRED, CORRAL_SESSION_EXPIRED);
        return;
    }
    conn_close_socket(client);
    conn->phase = CONN_IDLE;
    conn->search.idle_until_ms = 0;
    conn->search.succeeded = true;
}

static void close_stale_session(struct corral *client)
{
    struct link *link = &client->conn.link;
    const struct client_request request = {.xid = STALE_CLOSE_XID,
                                           .op = ZK_OP_CLOSE_SESSION};

    LIST_EACH (&client->conn.session.auths, at, after) {
        buf_append(&link->urgent,
                   buf_bytes(&LIST_ENTRY(at, struct auth, link)->frame));
    }
    client_request_encode(&request, &link->urgent);
    link->closing_stale = true;
    link->attempt_until_ms = clock_boot_ms() + corral_timeout_ms(client) / 3;
    client->conn.phase = CONN_LOGIN;
}

static void on_stale_session_resumed(struct corral *client, bool alive)
{
    if (!alive || ++client->conn.session.stale_resumes > STALE_RESUMES_MAX) {
        stop_tracking_stale_session(client);
    } else if (client->conn.user != NULL) {
        login_begin(client);
    } else {
        close_stale_session(client);
    }
}

void handshake_on_stale_close_reply(struct corral *client, struct slice frame)
{
    struct zk_reply_header header;

    if (client_reply_header_decode(frame, &header) != 0) {
        conn_disconnect(client, "malformed reply: shorter than a reply header");
    } else if (header.xid == STALE_CLOSE_XID || header.err != ZK_OK) {
        client_log(client,
                   header.err == ZK_OK ? CORRAL_LOG_INFO : CORRAL_LOG_WARN,
                   "closing the previous run's session 0x%" PRIx64 ": %s",
                   client->conn.link.stale_id, corral_code_text(header.err));
        stop_tracking_stale_session(client);
    }
}

/* ---- the session --------------------------------------------------------- */

void handshake_begin(struct corral *client, int64_t now_ms)
{
    struct conn *conn = &client->conn;
    struct session *session = &conn->session;
    struct link *link = &conn->link;
    struct client_connect connect = {
        .request =
            {
                .last_zxid_seen = session->last_zxid,
                .timeout = client->options.timeout_ms,
                .password = slice_make(client->session.password, PASSWORD_SIZE),
            },
        .has_read_only = true,
        .read_only = client->options.read_only,
    };
    static const uint8_t nothing[PASSWORD_SIZE];
    struct saved_session stale;

    /* Resume the session only if a server with a quorum created it. A session
     * from a read-only server is unknown to the other servers. */
    if (session->seen_writable) {
        connect.request.session_id = (uint64_t)client->session.id;
    } else {
        connect.request.password = slice_make(nothing, PASSWORD_SIZE);
    }
    if (client->guarded.session == 0) {
        set_stale_session_to_resume(client, &stale, &connect);
    }
    LIST_EACH (&session->auths, at, after) {
        LIST_ENTRY(at, struct auth, link)->sent = false;
    }
    conn->phase = CONN_HANDSHAKE;
    link->handshake_ms = now_ms;
    /* Creating a session requires a commit, which takes seconds if all disks
     * are slow. After more than two thirds of the timeout, the new session
     * would already count as lost. */
    if (conn->search.slow_handshake && !session->seen_writable &&
        link->attempt_until_ms < now_ms + corral_timeout_ms(client) / 2) {
        link->attempt_until_ms = now_ms + corral_timeout_ms(client) / 2;
    }
    client_connect_encode(&connect, &link->urgent);
}

static void store_session(struct corral *client,
                          const struct zk_connect_response *response,
                          bool read_only)
{
    int timeout_ms = response->timeout;

    /* When an existing session reconnects to a read-only server, do not accept
     * a longer timeout, because a read-only server cannot extend the
     * session. */
    if (read_only && client->conn.session.seen_writable &&
        timeout_ms > corral_timeout_ms(client)) {
        timeout_ms = corral_timeout_ms(client);
    }
    (void)pthread_mutex_lock(&client->lock);
    client->session.id = (int64_t)response->session_id;
    memcpy(client->session.password, response->password.ptr, PASSWORD_SIZE);
    (void)pthread_mutex_unlock(&client->lock);
    atomic_store(&client->timeout_ms, timeout_ms);
}

/* Queues the credentials that this connection has not sent yet. */
static void send_auths(struct conn *conn)
{
    LIST_EACH (&conn->session.auths, at, after) {
        struct auth *auth = LIST_ENTRY(at, struct auth, link);

        if (!auth->answered) {
            /* A subtree ACL may have withheld events that these credentials
             * allow the client to see. */
            conn->resumption.tracker.position_is_valid = false;
        }
        if (!auth->sent) {
            auth->sent = auth->awaiting = true;
            buf_append(&conn->link.urgent, buf_bytes(&auth->frame));
        }
    }
}

static void restore_watches(struct corral *client)
{
    struct session *session = &client->conn.session;
    struct link *link = &client->conn.link;
    size_t max = client->options.request_size_max / 2;

    if (session->watches_bytes_max != 0) {
        max = min_size(max, session->watches_bytes_max);
    }
    if (client->options.no_watch_reset) {
        watches_drop_all(session->watches);
        return;
    }
    (void)watches_encode_set_watches(
        session->watches, (int64_t)session->watches_zxid,
        min_size(max, WATCHES_BYTES_MAX), &link->set_watches.bytes);
}

static void establish_connection(struct corral *client)
{
    struct conn *conn = &client->conn;
    struct search *search = &conn->search;
    struct link *link = &conn->link;
    int64_t now_ms = clock_boot_ms();
    bool renewed = conn->renewal.pending;
    bool gap =
        conn->session.watches_refused || !resume_replays_all_events(conn);

    conn->phase = CONN_UP;
    conn->renewal.pending = false;
    /* Refused watches have also missed the changes since the refusal. */
    if (!conn->session.watches_refused ||
        conn->session.watches_zxid > conn->session.last_zxid) {
        conn->session.watches_zxid = conn->session.last_zxid;
    }
    search->slow_handshake = false;
    search->silent_count = 0;
    search->abandoned = 0;
    search->moves_early = false;
    link->served_ms = now_ms;
    search->grace_rounds = 0;
    link->up_since_ms = link->heard_ms = link->sent_ms = now_ms;
    search->warned = NULL;
    search->reached = false;
    search->succeeded = true;
    link->probe.at_ms = now_ms;
    conn->session.begun = true;
    rotation_reset_backoff(search->rotation);
    credentials_publish(client);
    restore_watches(client);
    conn->session.watches_refused &= link->set_watches.bytes.len > 0;
    if (client->closing && client->close.ending == ENDING_CLOSE) {
        conn_send_close(client);
    }
    client_change_state(client, link->read_only ? CORRAL_STATE_READ_ONLY
                                                : CORRAL_STATE_CONNECTED);
    /* The reads that the callbacks submit are sent after setWatches, so no
     * change can fall between those reads and the restored watches. */
    if (gap) {
        client_notify_gap(client, renewed);
    }
}

static void resume_or_establish(struct corral *client)
{
    struct conn *conn = &client->conn;

    send_auths(conn);
    if (client->closing || client->options.no_watch_reset) {
        /* The client has no use for the events that it has missed. */
        conn->resumption.tracker.position_is_valid = false;
    }
    if (resume_ask(conn)) {
        conn->phase = CONN_RESUMING;
    } else {
        establish_connection(client);
    }
}

void handshake_finish(struct corral *client)
{
    struct link *link = &client->conn.link;
    int64_t answer_due_ms = clock_boot_ms() + corral_timeout_ms(client) / 6;

    if (link->stale_id != 0) {
        close_stale_session(client);
        return;
    }
    /* The handshake confirms the session even if the server refuses a replay,
     * so the search for another server does not count against the session. */
    if (!link->read_only) {
        atomic_store(&client->alive_since_ms, link->handshake_ms);
    }
    if (link->attempt_until_ms < answer_due_ms) {
        link->attempt_until_ms = answer_due_ms;
    }
    resume_or_establish(client);
}

void handshake_on_resume_answer(struct corral *client,
                                enum resume_notice notice)
{
    static const char refusal[] =
        "the server cannot replay the results or events that the client missed";
    bool may_search =
        !client->closing && corral_state(client) != CORRAL_STATE_LOST;

    switch (resume_on_answer(&client->conn, notice, may_search)) {
        case RESUME_DO_NOTHING:
            return;
        case RESUME_TRY_NEXT_SERVER:
            conn_disconnect(client, refusal);
            return;
        case RESUME_FAIL_REQUESTS:
            client_set_failure(
                client, "connection lost",
                "no server can report which writes were applied");
            conn_fail_submitted(client);
            break;
        case RESUME_PROCEED:
            break;
    }
    /* A new host list may have closed the connection in the meantime. */
    if (client->conn.phase == CONN_RESUMING) {
        resume_or_establish(client);
    }
}

bool handshake_handle_reply(struct corral *client, struct slice frame)
{
    struct conn *conn = &client->conn;
    struct session *session = &conn->session;
    struct zk_connect_response response;
    bool read_only;

    if (client_connect_decode_reply(frame, &response, &read_only) != 0) {
        conn_disconnect(client, "malformed handshake reply");
        return false;
    }
    if (conn->link.stale_id != 0) {
        on_stale_session_resumed(client, response.timeout > 0 && !read_only);
        return false;
    }
    if (response.timeout <= 0 && session->seen_writable && !session->begun) {
        /* The session expired before SASL completed, so the application has
         * never seen it. Start over with a new session. */
        session->seen_writable = false;
        conn_disconnect(client,
                        "the newly created session has already expired");
        return false;
    }
    if (response.timeout <= 0) {
        client_log(client, CORRAL_LOG_WARN, "the session has expired");
        guarded_remove_session(&client->guarded);
        if (client_renews_session(client)) {
            return true;
        }
        conn_terminate(client, CORRAL_STATE_EXPIRED, CORRAL_SESSION_EXPIRED);
        return false;
    }
    if (response.password.len != PASSWORD_SIZE || response.session_id == 0) {
        conn_disconnect(
            client, "invalid session ID or password in the handshake reply");
        return false;
    }
    if (read_only && !client->options.read_only) {
        conn_disconnect(client, "the server is read-only");
        return false;
    }
    store_session(client, &response, read_only);
    conn->link.read_only = read_only;
    session->seen_writable = session->seen_writable || !read_only;
    if (conn->renewal.pending) {
        /* Fail every request that was submitted while corral_session() still
         * returned the expired session. */
        client_set_failure(client, "connection lost", REASON_EXPIRED);
        conn_fail_submitted(client);
        if (conn->phase != CONN_HANDSHAKE) {
            return false; /* A new host list has closed the connection. */
        }
    }
    if (conn->user != NULL) {
        login_begin(client);
    } else {
        handshake_finish(client);
    }
    return false;
}
