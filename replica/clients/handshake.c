/* Handles a connection's first frame, which opens or resumes a session. The
 * leader makes the decision (owner.c), both for its own clients and for the
 * clients of learners. */
#include "base/check.h"
#include "replica/replica_internal.h"

#define AHEAD_LOG_MS 10000

static void send_connect_response(struct replica *r, struct conn *conn,
                                  struct zk_connect_response *response,
                                  bool read_only)
{
    buf_clear(&r->scratch);
    client_connect_encode_reply(response, conn->has_read_only, read_only,
                                &r->scratch);
    packet_send_copy(r, conn, buf_bytes(&r->scratch));
}

/* Marks the connection as open and sends the successful ConnectResponse. */
static void complete_session_open(struct replica *r, struct conn *conn,
                                  struct session *session, int64_t received_ms)
{
    struct zk_connect_response response = {
        .timeout = session_timeout_ms(session),
        .session_id = conn->session_id,
    };
    uint8_t password[16];

    conn->session = session;
    conn->state = CONN_OPEN;
    conn_touch(r, conn);
    session_password_copy(session, password);
    response.password = slice_make(password, sizeof(password));
    send_connect_response(r, conn, &response, false);
    count_reply(r, conn, ZK_OP_CREATE_SESSION, 0, received_ms);
    conn_wake(r, conn);
}

/* Opens a local session, which does not involve the leader. */
static void open_local_session(struct replica *r, struct conn *conn,
                               const struct client_connect *connect,
                               int64_t received_ms)
{
    struct session *session = local_session_open(
        r, conn->random,
        owner_clamp_session_timeout(r, connect->request.timeout));

    session_attach(session, conn_id(conn));
    conn->has_read_only = connect->has_read_only;
    conn->session_id = session_id(session);
    complete_session_open(r, conn, session, received_ms);
}

/* Attaches the session to this connection and closes its previous connection on
 * this server. */
static void move_session_to_conn(struct replica *r, struct conn *conn,
                                 struct session *session, int32_t timeout_ms)
{
    struct conn *old = conn_find(r, session_conn(session));

    if (old != NULL) {
        resume_notify(r, old, RESUME_GAP);
        conn_close(r, old, "session resumed on another connection");
    }
    session_attach(session, conn_id(conn));
    session_set_negotiated_timeout(session,
                                   owner_clamp_session_timeout(r, timeout_ms));
}

/* Resumes a local session. The response waits for a sync, so that all requests
 * from the old connection are applied first. */
static void resume_local_session(struct replica *r, struct conn *conn,
                                 const struct zk_connect_request *request,
                                 struct session *session)
{
    struct origin origin = {.id = r->self_id,
                            .request = conn->attachment,
                            .session_id = conn->session_id};

    conn->attachment = 0;
    if (session_password_equal(session, request->password)) {
        move_session_to_conn(r, conn, session, request->timeout);
    }
    to_leader_send_sync(r, &origin);
}

/* Returns true if the client has seen a zxid that this server has not
 * applied. */
static bool client_is_ahead(const struct replica *r, zxid_t seen)
{
    return (int64_t)seen > (int64_t)r->zxid_delivered;
}

/* Returns true if the client has seen a transaction that the ensemble has lost.
 * This server must have applied everything that was committed before the client
 * connected. `session` is the session that the client resumes, or NULL. */
static bool client_saw_lost_txn(const struct replica *r,
                                const struct session *session, zxid_t seen)
{
    /* Some clients still report the last zxid of their previous session. */
    if (session != NULL && seen < session_created_at_zxid(session)) {
        return false;
    }
    return client_is_ahead(r, seen) ||
           epoch_table_excludes(epoch_table_bytes(&r->epochs), seen, 0);
}

static void request_session_from_leader(struct replica *r,
                                        const struct conn *conn,
                                        const struct client_connect *connect)
{
    const struct zk_connect_request *request = &connect->request;
    int32_t timeout_ms = owner_clamp_session_timeout(r, request->timeout);
    struct peer_msg msg = {0};

    if (request->session_id == 0) {
        msg.type = PEER_OPEN_SESSION;
        msg.open_session.origin_request = conn->attachment;
        msg.open_session.timeout_ms = timeout_ms;
        memcpy(msg.open_session.password, conn->random, sizeof(conn->random));
    } else {
        msg.type = PEER_REVALIDATE;
        msg.revalidate.origin_request = conn->attachment;
        msg.revalidate.timeout_ms = timeout_ms;
        msg.revalidate.last_attachment = connect->last_connection;
        /* Leave the session ID at 0 if the password has the wrong length, so
         * that no session matches. */
        if (request->password.len == sizeof(msg.revalidate.password)) {
            msg.revalidate.session_id = request->session_id;
            memcpy(msg.revalidate.password, request->password.ptr,
                   sizeof(msg.revalidate.password));
        }
    }
    owner_request_session(r, &msg);
}

static struct session *find_session(const struct replica *r,
                                    uint64_t session_id)
{
    struct session *session = session_find(r->sessions, session_id);

    return session != NULL ? session : session_find(r->locals, session_id);
}

/* Tells the client that its session has expired and closes the connection. */
static void reject_as_expired(struct replica *r, struct conn *conn)
{
    static const uint8_t none[16];
    struct zk_connect_response response = {
        .password = slice_make(none, sizeof(none)),
    };

    r->counts.connections_refused++;
    send_connect_response(r, conn, &response, false);
    conn_close(r, conn, "session has expired or its password is incorrect");
}

static void accept_read_only_conn(struct replica *r, struct conn *conn,
                                  uint64_t id, const uint8_t password[16],
                                  const struct client_connect *connect)
{
    struct zk_connect_response response = {
        .timeout = owner_clamp_session_timeout(r, connect->request.timeout),
        .session_id = id,
        .password = slice_make(password, 16),
    };

    conn->state = CONN_READ_ONLY;
    conn->session_id = id;
    conn->read_only_ms = response.timeout;
    conn->touched_ms = r->now_ms;
    send_connect_response(r, conn, &response, true);
    conn_wake(r, conn);
}

/* Accepts a connection in read-only mode, unless it resumes a global session.
 * Only the leader knows whether such a session is still alive, so the
 * connection is closed without reporting expiry, as in ZooKeeper. */
static void handle_read_only_connect(struct replica *r, struct conn *conn,
                                     const struct client_connect *connect)
{
    uint64_t id = connect->request.session_id;
    const struct session *local = session_find(r->locals, id);
    uint8_t password[16];

    conn->has_read_only = connect->has_read_only;
    if (id == 0) {
        accept_read_only_conn(r, conn, local_session_allocate_id(r),
                              conn->random, connect);
    } else if (!session_id_is_local(id) ||
               session_find(r->sessions, id) != NULL) {
        r->counts.connections_refused++;
        conn_close(r, conn, "cannot resume a global session in read-only mode");
    } else if (local != NULL &&
               session_password_equal(local, connect->request.password)) {
        session_password_copy(local, password);
        accept_read_only_conn(r, conn, id, password, connect);
    } else {
        reject_as_expired(r, conn);
    }
}

enum frame_outcome handshake_handle_connect(struct replica *r,
                                            struct conn *conn,
                                            const struct client_frame *frame)
{
    struct client_connect connect;
    struct forwarded_request wait = {.conn_id = conn_id(conn),
                                     .received_ms = frame->received_ms,
                                     .op = ZK_OP_CREATE_SESSION,
                                     .kind = FORWARDED_NEW_SESSION};
    const char *refusal = conn_refusal(r, conn);
    struct session *local;

    if (keeper_reject_handshake(r, conn, frame->bytes)) {
        return FRAME_HANDLED;
    }
    if (client_connect_decode(frame->bytes, &connect) != 0) {
        r->counts.connections_refused++;
        conn_close(r, conn, "malformed handshake");
        return FRAME_HANDLED;
    }
    /* ClickHouse never resumes a session. */
    conn->may_be_keeper_client =
        connect.request.session_id == 0 && !conn->internal;
    if (refusal != NULL) {
        r->counts.connections_refused++;
        conn_close(r, conn, refusal);
        return FRAME_HANDLED;
    }
    if (r->service.read_only && connect.read_only) {
        /* Make the client try another server if this server's data is too old
         * for it. */
        if (client_is_ahead(r, connect.request.last_zxid_seen)) {
            r->counts.connections_refused++;
            conn_close(r, conn, "client has seen a later zxid");
        } else {
            handle_read_only_connect(r, conn, &connect);
        }
        return FRAME_HANDLED;
    }
    /* Open a local session only if this server has applied every zxid that the
     * client has seen. Any other client gets a global session, because this
     * server will have caught up by the time that the createSession transaction
     * is applied. */
    if (connect.request.session_id == 0 && local_sessions_enabled(r) &&
        !client_is_ahead(r, connect.request.last_zxid_seen)) {
        open_local_session(r, conn, &connect, frame->received_ms);
        return FRAME_HANDLED;
    }
    if (!to_leader_can_send(r) ||
        !source_may_use(r, conn_source(r, conn), WAIT_CAPACITY)) {
        return conn_wait(r, conn, leader_wait_kind(r));
    }
    local = session_find(r->locals, connect.request.session_id);
    if (local != NULL
            ? session_closing(local)
            : r->role.leading && connect.request.session_id != 0 &&
                  session_may_be_unapplied(r, connect.request.session_id)) {
        return conn_wait(r, conn, WAIT_PROGRESS);
    }
    conn->state = CONN_HANDSHAKE;
    conn->has_read_only = connect.has_read_only;
    conn->session_id = connect.request.session_id;
    if (conn->session_id != 0) {
        r->counts.traffic.resumes++;
        wait.kind = FORWARDED_RESUME;
        wait.zxid_seen = connect.request.last_zxid_seen;
    }
    /* The leader identifies a connection by the request ID of its handshake. */
    conn->attachment = forwarded_add(r, &wait);
    if (local != NULL) {
        resume_local_session(r, conn, &connect.request, local);
    } else {
        request_session_from_leader(r, conn, &connect);
    }
    return FRAME_HANDLED;
}

/* Logs that a client has seen a transaction that the ensemble has lost. The
 * message is rate-limited and includes a count, because many such clients
 * arrive at once after data loss. */
static void log_client_ahead(struct replica *r, const struct conn *conn,
                             zxid_t zxid_seen)
{
    r->conns.handshakes.ahead_count++;
    if (r->conns.handshakes.ahead_logged_ms != 0 &&
        r->now_ms - r->conns.handshakes.ahead_logged_ms < AHEAD_LOG_MS) {
        return;
    }
    r->conns.handshakes.ahead_logged_ms = r->now_ms;
    replica_log(r, REPLICA_INFO, "session_outlived_data",
                "session=0x%llx zxid_seen=0x%llx zxid=0x%llx sessions=%llu "
                "why=\"the client has seen a zxid that the ensemble does not "
                "have: data was lost or restored from an older backup\"",
                (unsigned long long)conn->session_id,
                (unsigned long long)zxid_seen,
                (unsigned long long)r->zxid_delivered,
                (unsigned long long)r->conns.handshakes.ahead_count);
    r->conns.handshakes.ahead_count = 0;
}

/* Closes the session of a client that has seen a transaction that the ensemble
 * has lost. This happens when the data was restored from an older copy. The
 * session is closed before the client is told that it has expired, because the
 * client then assumes that its ephemeral znodes are gone. */
static void
close_session_of_ahead_client(struct replica *r, struct conn *conn,
                              const struct forwarded_request *resume)
{
    struct client_request request = {.op = ZK_OP_CLOSE_SESSION};
    struct origin origin = {
        .id = r->self_id,
        .attachment = conn->attachment,
        .session_id = conn->session_id,
        .session_closing = session_closing(find_session(r, conn->session_id)),
    };
    struct blob *frame;

    if (!to_leader_can_send(r)) {
        /* The session cannot be closed without the leader, so disconnect the
         * client to make it retry. */
        conn_close(r, conn, "client has seen a later zxid");
        return;
    }
    log_client_ahead(r, conn, resume->zxid_seen);
    if (session_find(r->sessions, conn->session_id) == NULL) {
        session_remove(r->locals, session_find(r->locals, conn->session_id));
        reject_as_expired(r, conn);
        return;
    }
    origin.request = forwarded_add(
        r, &(struct forwarded_request){.conn_id = conn_id(conn),
                                       .received_ms = resume->received_ms,
                                       .op = ZK_OP_CLOSE_SESSION,
                                       .kind = FORWARDED_END});
    buf_clear(&r->scratch);
    client_request_encode(&request, &r->scratch);
    frame = blob_copy(slice_after(buf_bytes(&r->scratch), 4));
    to_leader_send_write(r, &origin, &request, frame);
    blob_unref(frame);
}

void handshake_complete(struct replica *r, const struct forwarded_request *wait,
                        uint64_t session_id)
{
    struct conn *conn = conn_find(r, wait->conn_id);
    struct session *session;

    /* The client has disconnected. Its session will expire in the usual way. */
    if (conn == NULL) {
        return;
    }
    CHECK(conn->state == CONN_HANDSHAKE);
    if (session_id != 0) {
        conn->session_id = session_id;
        session_attach(session_find(r->sessions, session_id), conn_id(conn));
    }
    session = find_session(r, conn->session_id);
    /* If the resume was accepted, the session is attached to this connection,
     * unless the session has been closed in the meantime. */
    if (session == NULL || session_conn(session) != conn_id(conn)) {
        if (client_saw_lost_txn(r, session, wait->zxid_seen)) {
            log_client_ahead(r, conn, wait->zxid_seen);
        }
        reject_as_expired(r, conn);
        return;
    }
    if (client_saw_lost_txn(r, session, wait->zxid_seen)) {
        close_session_of_ahead_client(r, conn, wait);
        return;
    }
    conn->zxid_seen = wait->zxid_seen;
    complete_session_open(r, conn, session, wait->received_ms);
}

/* Attaches a resumed session to this connection. Also closes any older
 * connection of the session on this server, which the leader may not know
 * about. */
static void attach_resumed_session(struct replica *r, struct conn *conn,
                                   int32_t timeout_ms)
{
    struct session *session = session_find(r->sessions, conn->session_id);

    if (session != NULL) { /* The session may have been closed since. */
        move_session_to_conn(r, conn, session, timeout_ms);
    }
}

/* Completes a session resume on a learner when the leader's reply is due. At
 * this point, all requests from the session's old connection have been
 * applied. */
void handshake_on_resume_reply(struct replica *r, const struct peer_msg *msg)
{
    uint64_t origin_request = msg->revalidate_reply.origin_request;
    const struct forwarded_request *entry = forwarded_find(r, origin_request);
    struct conn *conn;
    struct forwarded_request wait;

    if (entry != NULL && entry->kind != FORWARDED_RESUME) {
        peer_drop_link(r, PEER_LINK_LEADER, r->role.leader_id,
                       "session resume reply does not match the request");
    } else if (forwarded_take_request(r, origin_request, &wait)) {
        conn = conn_find(r, wait.conn_id);
        if (conn != NULL && msg->revalidate_reply.ok) {
            attach_resumed_session(r, conn, msg->revalidate_reply.timeout_ms);
        }
        handshake_complete(r, &wait, 0);
    }
}
