/* Expires sessions on the leader, a limited number per tick. A session's
 * ephemeral znodes are deleted in the transaction that closes it. Only the
 * leader's clock determines expiry, and learners report their live clients in
 * STATUS messages. */
#include "replica/replica_internal.h"

#define EXPIRED_PER_TICK 128

bool session_may_be_unapplied(const struct replica *r, uint64_t id)
{
    return r->zxid_delivered != r->route.zxid &&
           session_find(r->sessions, id) == NULL;
}

void expire_session_on_request(struct replica *r, const struct origin *origin,
                               uint64_t id)
{
    struct session *session = session_find(r->sessions, id);

    if (!access_is_admin(r, origin->auth, origin->auth_count)) {
        propose_rejection(r, origin, ZK_NO_AUTH);
    } else if (session == NULL || session_closing(session)) {
        propose_rejection(r, origin, ZK_NO_NODE);
    } else {
        replica_log(r, REPLICA_INFO, "session_ended",
                    "session=0x%llx by=0x%llx", (unsigned long long)id,
                    (unsigned long long)origin->session_id);
        propose_session_close(r, session, origin);
        /* Reply with ZK_OK through a barrier (leader.h), which delays the reply
         * until the transaction that closes the session has committed. */
        propose_rejection(r, origin, ZK_OK);
    }
}

/* Extends all sessions by the time for which the process was suspended, because
 * no client could reach this server during that time. */
void expire_extend_after_stall(struct replica *r, uint32_t ticks_late)
{
    if (r->role.leading && ticks_late > 0) {
        session_extend_all(r->sessions, (int64_t)ticks_late * TICK_MS);
    }
}

void expire_sessions(struct replica *r)
{
    uint64_t *ids;
    size_t count;

    if (!r->role.leading) {
        return;
    }
    count = session_find_expired(r->sessions, r->now_ms, EXPIRED_PER_TICK,
                                 r->arena, &ids);
    for (size_t i = 0; i < count && can_propose_txn(r); i++) {
        struct session *session = session_find(r->sessions, ids[i]);
        const struct conn *conn = conn_find(r, session_conn(session));

        /* Do not expire a session whose pings are unread because the server is
         * making it wait for the disk or for other clients. Learners report
         * such clients as alive too (status.c). */
        if (conn != NULL && conn_input_is_stalled(r, conn)) {
            session_touch(r->sessions, session, r->now_ms);
            continue;
        }
        /* The client of an imported session may be connected to a ZooKeeper
         * leader that has not noticed the loss of its quorum, and would then
         * keep using its locks. */
        if (session_created_at_zxid(session) == 0 &&
            r->config.import_grace_ms != 0 &&
            r->now_ms <
                r->import_grace_until_ms + session_timeout_ms(session)) {
            session_touch(r->sessions, session, r->import_grace_until_ms);
            continue;
        }
        r->counts.sessions_expired++;
        replica_log(r, REPLICA_INFO, "session_expired",
                    "session=0x%llx timeout_ms=%d", (unsigned long long)ids[i],
                    session_timeout_ms(session));
        propose_session_close(r, session, NULL);
    }
}
