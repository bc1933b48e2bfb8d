/* Implements read-only mode (docs/operate/ensembles.md). After some time
 * without a leader, the server answers reads from clients that allow read-only
 * connections. Its data is committed but may be stale. A client without a
 * session gets an ID that the ensemble does not know. A global session cannot
 * be resumed, because it may have expired on the other servers. */
#include "replica/replica_internal.h"

/* The time without a leader before read-only mode starts, which matches
 * ZooKeeper with its usual tickTime. */
#define AFTER_MS 2000

/* Returns true if the ensemble sends this server no data because it is not a
 * member. Its data would stay stale for as long as it runs. */
static bool is_cut_off(const struct replica *r)
{
    struct wait_reason reason;

    zab_get_wait_reason(r->zab, &reason);
    return r->config.zab.members_only &&
           (reason.code == WAIT_CODE_REMOVED ||
            reason.code == WAIT_CODE_JOIN_NOT_ADDED);
}

/* Returns true if a joining server has not applied a membership record yet. Its
 * tree may be empty, or may not be a copy of the ensemble's data. */
static bool is_joining(const struct replica *r)
{
    return r->config.zab.joins && r->members.record.payload == NULL &&
           r->members.static_record.payload == NULL;
}

/* Returns true if read-only mode can start now. A server without committed data
 * never enters it. */
static bool can_enter_read_only(const struct replica *r)
{
    return r->config.read_only && !r->service.serving && !r->load.active &&
           !r->load.tree_outdated && zab_has_tree(r->zab) &&
           zab_tree_is_committed(r->zab) && zab_epoch(r->zab) != 0 &&
           r->now_ms - r->service.leaderless_since_ms >= AFTER_MS &&
           !is_cut_off(r) && !is_joining(r);
}

/* Closes read-only connections that have been idle for their session timeout,
 * because there is no leader to expire them. */
static void close_timed_out_conns(struct replica *r)
{
    CONNS_EACH (r, conn, after) {
        if (conn->read_only_ms > 0 && !conn_input_is_stalled(r, conn) &&
            r->now_ms - conn->touched_ms > conn->read_only_ms) {
            conn_close(r, conn, "session expired");
        }
    }
}

void read_only_tick(struct replica *r)
{
    if (r->service.read_only && is_cut_off(r)) {
        read_only_end(r);
    } else if (r->service.read_only) {
        close_timed_out_conns(r);
    } else if (can_enter_read_only(r)) {
        r->service.read_only = true;
        wake(r, WAIT_SERVING);
        effect_push(r, REPLICA_SERVING)->serving = true;
        replica_log(r, REPLICA_WARN, "read_only_begins", "zxid=0x%llx",
                    (unsigned long long)r->zxid_delivered);
    }
}

/* Leaves read-only mode and closes the read-only connections, so that their
 * clients reconnect and get a regular session. */
void read_only_end(struct replica *r)
{
    if (!r->service.read_only) {
        return;
    }
    r->service.read_only = false;
    effect_push(r, REPLICA_SERVING)->serving = false;
    replica_log(r, REPLICA_INFO, "read_only_ends", "zxid=0x%llx",
                (unsigned long long)r->zxid_delivered);
    CONNS_EACH (r, conn, after) {
        if (conn->read_only_ms > 0) {
            conn_close(r, conn, "server is leaving read-only mode");
        }
    }
}

void read_only_reject_request(struct replica *r, struct conn *conn,
                              const struct client_frame *frame)
{
    if (frame->header.type == ZK_OP_CLOSE_SESSION) {
        local_session_close(r, conn, frame);
    } else {
        replies_send_error(r, conn, frame, ZK_NOT_READ_ONLY);
    }
}
