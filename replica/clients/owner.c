/* Tracks which server and connection own each session. The leader keeps the
 * owner in memory as a server ID and the request ID of the connection's
 * handshake (the attachment). When a session moves, its old connection loses
 * ownership immediately, and late requests from that connection are dropped.
 *
 * Resuming a session on another server also creates a transaction. The old
 * server may be slow or partitioned, and it must close its connection before it
 * serves under the next leader, which does not know the owner
 * (ZOOKEEPER-417). */
#include "base/bytes.h"
#include "base/check.h"
#include "base/hash.h"
#include "proto/apache/session.h"
#include "replica/replica_internal.h"

struct origin owner_origin_from_msg(uint64_t server_id,
                                    const struct peer_msg *msg)
{
    struct origin origin = {.id = server_id};

    if (msg->type == PEER_REQUEST) {
        origin.request = msg->request.origin_request;
        origin.attachment = msg->request.attachment;
        origin.session_id = msg->request.session_id;
        origin.auth = msg->request.auth;
        origin.auth_count = msg->request.auth_count;
    } else if (msg->type == PEER_SYNC_REQUEST) {
        origin.request = msg->sync_request.origin_request;
        origin.attachment = msg->sync_request.attachment;
        origin.session_id = msg->sync_request.session_id;
    }
    return origin;
}

int32_t owner_clamp_session_timeout(const struct replica *r, int32_t asked_ms)
{
    if (asked_ms < r->config.session_timeout_ms_min) {
        return r->config.session_timeout_ms_min;
    }
    if (asked_ms > r->config.session_timeout_ms_max) {
        return r->config.session_timeout_ms_max;
    }
    return asked_ms;
}

/* Returns the ID for a session that the next transaction creates.
 *
 * Zxids repeat after all servers have lost their data. A password that is
 * derived from the ID would then let an old client resume a new session, so a
 * random offset is added to the counter. The IDs remain unique, because only
 * this process proposes in the epoch and always adds the same offset. */
static uint64_t next_session_id(const struct replica *r, uint64_t server_id)
{
    zxid_t zxid = zab_next_zxid(r->zab);
    uint32_t epoch = zxid_epoch(zxid), counter = zxid_counter(zxid);

    if (r->config.zookeeper_passwords) {
        counter += (uint32_t)hash_number(r->config.zab.seed, epoch);
    }
    return session_id_make(server_id, zxid_make(epoch, counter));
}

void owner_on_open_session(struct replica *r, uint64_t server_id,
                           const struct peer_msg *msg)
{
    struct origin origin = {.id = server_id,
                            .request = msg->open_session.origin_request};
    uint8_t password[16];
    struct prep_context context;
    struct txn txn;

    CHECK(can_propose_txn(r));
    memcpy(password, msg->open_session.password, sizeof(password));
    origin.session_id = msg->open_session.session_id != 0
                            ? msg->open_session.session_id
                            : next_session_id(r, server_id);
    /* Keep the password of a local session that is being upgraded, because its
     * client has already received it. */
    if (r->config.zookeeper_passwords && msg->open_session.session_id == 0) {
        apache_session_password(origin.session_id, password);
    }
    propose_init_context(r, &origin, &context);
    prep_create_session(
        r->prep, &context,
        owner_clamp_session_timeout(r, msg->open_session.timeout_ms), password,
        &txn);
    propose_txn(r, &txn);
}

static void propose_session_move(struct replica *r,
                                 const struct session *session,
                                 uint64_t server_id, uint64_t attachment)
{
    struct origin origin = {.id = server_id,
                            .request = attachment,
                            .session_id = session_id(session)};
    struct prep_context context;
    struct txn txn;

    propose_init_context(r, &origin, &context);
    prep_move_session(r->prep, &context, &txn);
    propose_txn(r, &txn);
}

/* Closes the local connection with this session ID and attachment, whether it
 * is open or still in its handshake. Does nothing if there is no such
 * connection. */
static void close_attached_conn(struct replica *r, uint64_t id,
                                uint64_t attachment, const char *why)
{
    const struct session *session = session_find(r->sessions, id);
    const struct forwarded_request *wait = forwarded_find(r, attachment);
    struct conn *conn;

    conn = session == NULL ? NULL : conn_find(r, session_conn(session));
    if ((conn == NULL || conn->attachment != attachment) && wait != NULL) {
        conn = conn_find(r, wait->conn_id);
    }
    if (conn != NULL && conn->attachment == attachment &&
        conn->session_id == id) {
        resume_notify(r, conn, RESUME_GAP);
        conn_close(r, conn, why);
    }
}

/* Tells a server that its connection no longer owns the session. A learner that
 * is not synchronized is skipped, because it will receive SESSION_MOVED when it
 * reports its connections to the leader in a RECLAIM message. */
static void send_session_moved(struct replica *r, uint64_t id,
                               uint64_t server_id, uint64_t attachment)
{
    uint64_t via = r->learners.paths[server_id];
    struct peer_msg *msg;

    if (server_id == r->self_id) {
        close_attached_conn(r, id, attachment,
                            "session moved to another server");
    } else if (via != 0 && zab_peer_synced(r->zab, via)) {
        msg = peer_send_via(r, server_id, via, PEER_SESSION_MOVED);
        msg->session_moved.session_id = id;
        msg->session_moved.attachment = attachment;
    }
}

static void set_owner(struct replica *r, struct session *session,
                      uint64_t server_id, uint64_t attachment)
{
    uint64_t old_id = session_owner(session);
    uint64_t old_attachment = session_owner_conn_token(session);

    session_set_owner(session, server_id, attachment);
    if (old_id == 0 || (old_id == server_id && old_attachment == attachment)) {
        return;
    }
    if (old_id == r->self_id) {
        close_attached_conn(r, session_id(session), old_attachment,
                            "session resumed on another connection");
    } else {
        send_session_moved(r, session_id(session), old_id, old_attachment);
    }
}

/* Returns true if the session is being resumed on the server process that
 * already owns it. The server ID is not sufficient, because a replacement
 * machine reuses it, so the upper half of the request ID, which identifies the
 * process, is compared too. */
static bool is_same_owner_process(const struct session *session,
                                  uint64_t server_id, uint64_t origin_request)
{
    return session_owner(session) == server_id &&
           session_owner_conn_token(session) >> 32 == origin_request >> 32;
}

static void accept_resume(struct replica *r, struct session *session,
                          uint64_t server_id, const struct peer_msg *msg)
{
    uint64_t origin_request = msg->revalidate.origin_request;
    /* Even a standalone server must record the move after a membership change,
     * because a removed server may still hold the old connection and be added
     * again. */
    bool others = !r->standalone || r->members.record.payload != NULL;
    bool moves =
        others && !is_same_owner_process(session, server_id, origin_request);
    const struct forwarded_request *wait;

    set_owner(r, session, server_id, origin_request);
    session_set_negotiated_timeout(
        session, owner_clamp_session_timeout(r, msg->revalidate.timeout_ms));
    session_touch(r->sessions, session, r->now_ms);
    if (server_id == r->self_id) {
        /* Attach the session before the reply is sent, so that it does not
         * expire while the client is waiting. */
        wait = forwarded_find(r, origin_request);
        session_attach(session, wait == NULL ? 0 : wait->conn_id);
    }
    if (moves) {
        propose_session_move(r, session, server_id, origin_request);
    }
    propose_barrier(r,
                    &(struct barrier){.kind = BARRIER_SESSION,
                                      .origin_id = server_id,
                                      .origin_request = origin_request,
                                      .session_id = session_id(session),
                                      .timeout_ms = session_timeout_ms(session),
                                      .ok = true});
}

static void reject_resume(struct replica *r, uint64_t server_id,
                          const struct peer_msg *msg)
{
    propose_barrier(
        r, &(struct barrier){.kind = BARRIER_SESSION,
                             .origin_id = server_id,
                             .origin_request = msg->revalidate.origin_request,
                             .session_id = msg->revalidate.session_id});
}

/* Returns true if the request names the session's last connection, and another
 * connection may have resumed the session since. After a leader change, a
 * session has no owner until its client, which may be another process, has
 * reconnected or its server has reported the connection. */
static bool may_be_taken_over(const struct session *session,
                              const struct peer_msg *msg)
{
    return msg->revalidate.last_attachment != 0 &&
           (session_owner(session) == 0 || session_owner_conn_token(session) !=
                                               msg->revalidate.last_attachment);
}

/* Handles a request to resume a session. The decision is made immediately, from
 * the applied sessions and those being closed. The reply waits for a barrier
 * (leader.h), which guarantees that all requests from the old connection have
 * been applied and that a deposed leader does not reply. */
void owner_on_revalidate(struct replica *r, uint64_t server_id,
                         const struct peer_msg *msg)
{
    struct session *session =
        session_find(r->sessions, msg->revalidate.session_id);

    if (session != NULL && !session_closing(session) &&
        !may_be_taken_over(session, msg) &&
        session_password_equal(session,
                               slice_make(msg->revalidate.password,
                                          sizeof(msg->revalidate.password)))) {
        accept_resume(r, session, server_id, msg);
    } else {
        reject_resume(r, server_id, msg);
    }
}

/* Parses and consumes the next entry of a RECLAIM payload. Returns false at the
 * end. */
static bool parse_reclaim_entry(struct slice *claims, struct origin *origin,
                                int32_t *timeout_ms)
{
    if (claims->len < PEER_RECLAIM_SIZE) {
        return false;
    }
    origin->session_id = bytes_load64(claims->ptr);
    origin->attachment = bytes_load64(claims->ptr + 8);
    *timeout_ms = (int32_t)bytes_load32(claims->ptr + 16);
    *claims = slice_after(*claims, PEER_RECLAIM_SIZE);
    return true;
}

static bool is_owner(const struct session *session, const struct origin *origin)
{
    return session_owner(session) == origin->id &&
           session_owner_conn_token(session) == origin->attachment;
}

bool owner_check_request(struct replica *r, struct session *session,
                         const struct origin *origin)
{
    if (session_owner(session) == 0) {
        session_set_owner(session, origin->id, origin->attachment);
        return true;
    }
    if (is_owner(session, origin)) {
        return true;
    }
    send_session_moved(r, session_id(session), origin->id, origin->attachment);
    return false;
}

static void reclaim_session(struct replica *r, const struct origin *origin,
                            int32_t timeout_ms)
{
    struct session *session = session_find(r->sessions, origin->session_id);

    if (session == NULL || session_closing(session)) {
        send_session_moved(r, origin->session_id, origin->id,
                           origin->attachment);
        return;
    }
    if (!owner_check_request(r, session, origin)) {
        return;
    }
    /* Keep the timeout that the client negotiated with the previous leader. */
    if (timeout_ms > 0) {
        session_set_negotiated_timeout(session, timeout_ms);
    }
    session_touch(r->sessions, session, r->now_ms);
}

void owner_on_reclaim(struct replica *r, uint64_t server_id,
                      const struct peer_msg *msg)
{
    for (uint32_t i = 0; i < msg->payloads_count; i++) {
        struct slice claims = blob_bytes(msg->payloads[i]);
        struct origin origin = {.id = server_id};
        int32_t timeout_ms;

        while (parse_reclaim_entry(&claims, &origin, &timeout_ms)) {
            reclaim_session(r, &origin, timeout_ms);
            budget_charge(&r->budget, COST_EVENT);
        }
    }
}

static void touch_session_if_owner(struct replica *r,
                                   const struct origin *origin)
{
    struct session *session = session_find(r->sessions, origin->session_id);

    /* Only the leader tracks session deadlines. */
    if (r->role.leading && session != NULL && is_owner(session, origin)) {
        session_touch(r->sessions, session, r->now_ms);
    }
}

void owner_touch_sessions(struct replica *r, uint64_t server_id,
                          const struct peer_msg *msg)
{
    struct origin origin = owner_origin_from_msg(server_id, msg);

    touch_session_if_owner(r, &origin);
    for (uint32_t i = 0; msg->type == PEER_RECLAIM && i < msg->payloads_count;
         i++) {
        struct slice claims = blob_bytes(msg->payloads[i]);
        int32_t timeout_ms;

        while (parse_reclaim_entry(&claims, &origin, &timeout_ms)) {
            touch_session_if_owner(r, &origin);
        }
    }
}

/* Resets the session owners on a new leader. Only this server's own connections
 * are recorded as owners here, because learners report their connections later
 * in RECLAIM messages. */
void owner_reset_for_new_leader(struct replica *r)
{
    struct session *session = NULL;

    while ((session = session_next(r->sessions, session)) != NULL) {
        session_set_owner(session, 0, 0);
    }
    CONNS_EACH (r, conn, after) {
        if (conn->state == CONN_OPEN) {
            session_set_owner(conn->session, r->self_id, conn->attachment);
        }
    }
}

void owner_on_session_moved(struct replica *r, const struct peer_msg *msg)
{
    close_attached_conn(r, msg->session_moved.session_id,
                        msg->session_moved.attachment,
                        "session moved to another server");
}

/* Closes a session's local connection if the applied transaction came from
 * another server. This covers a SESSION_MOVED message that was lost when the
 * leader failed, because the transactions from the session's new server always
 * arrive before this server serves under the next leader. The other server's
 * connection must be the newer one, because a connection opens here only after
 * all earlier transactions have been applied. */
void owner_on_txn_applied(struct replica *r, const struct txn *txn,
                          const struct session *session)
{
    struct conn *conn;

    /* Ignore transactions that no client requested and those from this process.
     * The server ID alone is not conclusive, because another machine may have
     * used it in the meantime. */
    if (txn->origin_request == 0 ||
        (txn->origin_id == r->self_id &&
         forwarded_id_is_ours(r, txn->origin_request))) {
        return;
    }
    conn = session == NULL ? NULL : conn_find(r, session_conn(session));
    if (conn != NULL && conn->state == CONN_OPEN) {
        resume_notify(r, conn, RESUME_GAP);
        conn_close(r, conn, "session moved to another server");
    }
}

void owner_request_session(struct replica *r, struct peer_msg *msg)
{
    if (!r->role.leading) {
        msg->epoch = zab_epoch(r->zab);
        *peer_send(r, r->role.leader_id, msg->type) = *msg;
    } else if (msg->type == PEER_OPEN_SESSION) {
        owner_on_open_session(r, r->self_id, msg);
    } else {
        owner_on_revalidate(r, r->self_id, msg);
    }
}
