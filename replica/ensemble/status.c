/* Sends and handles STATUS messages. A learner uses them to tell the leader
 * which clients are alive, whether its disk is nearly full, and whether it
 * accepts delayed commits ("lazy"). The leader may briefly delay a COMMIT to
 * such a learner if none of the learner's clients is waiting for it. */
#include "base/bytes.h"
#include "replica/replica_internal.h"

#define STATUS_TICKS 5U
#define UNREAD_TICKS 25U

void status_reset(struct replica *r)
{
    buf_clear(&r->status.touched);
    r->status.number++;
    r->status.ticks = 0;
    r->status.due = true;
    r->status.lazy = false;
    identities_reset_status(r);
    r->digests.leader.zxid = 0;
    r->digests.polled = 0;
    r->dispute.zxid = 0;
}

/* Returns true if any client may be watching for changes. Attached observers
 * count, because their clients may have watches. */
static bool may_have_watchers(const struct replica *r)
{
    return watch_count(r->watches) > 0 || observer_master_synced_count(r) > 0;
}

static bool accepts_delayed_commits(const struct replica *r)
{
    return r->config.lazy_after_ms > 0 && !may_have_watchers(r) &&
           r->now_ms - r->status.watched_ms >= r->config.lazy_after_ms;
}

static void send_status(struct replica *r)
{
    size_t size_max = (size_t)PEER_STATUS_MAX * PEER_STATUS_OWNED_SIZE;
    struct slice touched = buf_bytes(&r->status.touched);

    r->status.lazy = accepts_delayed_commits(r);
    do {
        struct peer_msg *msg = peer_send(r, r->role.leader_id, PEER_STATUS);
        size_t size = min_size(touched.len, size_max);

        msg->status.disk_low = r->server.disk_low;
        msg->status.lazy = r->status.lazy;
        identities_fill_status(r, msg);
        msg->status.tree_memory_max = space_local_limit(r);
        msg->status.restore_memory_max = space_local_restore_limit(r);
        msg->status.owned = size > 0;
        if (size > 0) {
            peer_attach_payload(r, msg,
                                blob_copy(slice_make(touched.ptr, size)));
        }
        touched = slice_after(touched, size);
    } while (touched.len > 0);
    buf_clear(&r->status.touched);
    identities_reset_status(r);
    r->status.number++;
    /* While the disk is low, keep reporting so that the leader also learns when
     * it recovers. */
    r->status.due = r->server.disk_low;
    r->status.urgent = false;
}

static void keep_alive_if_stalled(struct replica *r, struct conn *conn)
{
    if (conn_input_is_stalled(r, conn)) {
        conn_touch(r, conn);
        confirm_stalled_conn(r, conn);
    }
}

/* Marks as alive the clients whose pings are not being read because they are
 * waiting for a frame in their inbox, for their own request, or for the global
 * request limit. */
static void keep_alive_stalled_conns(struct replica *r)
{
    LIST_EACH (&r->conns.inboxes, at, after) {
        keep_alive_if_stalled(r, LIST_ENTRY(at, struct conn, in_inboxes));
    }
    LIST_EACH (&r->conns.paused, at, after) {
        keep_alive_if_stalled(r, LIST_ENTRY(at, struct conn, in_paused));
    }
    for (size_t i = 0; i < r->waits.entries.count; i++) {
        const struct forwarded_request *wait = ring_at(&r->waits.entries, i);
        struct conn *conn = NULL;

        if (wait->kind != FORWARDED_NONE) {
            conn = conn_find(r, wait->conn_id);
        }
        if (conn != NULL) {
            keep_alive_if_stalled(r, conn);
        }
    }
}

/* Logs a leadership transfer that zab has begun because of this server's disk.
 */
static void log_handover(struct replica *r)
{
    const struct zab_handover *handover = zab_last_handover(r->zab);
    unsigned long long to;

    if (handover->number == r->status.handovers_logged) {
        return;
    }
    r->status.handovers_logged = handover->number;
    to = server_number(handover->successor);
    if (handover->sync_ms == 0) {
        replica_log(r, REPLICA_WARN, "disk_low_hand_over", "to=%llu", to);
    } else {
        replica_log(r, REPLICA_WARN, "disk_slow_hand_over", "to=%llu ms=%u", to,
                    handover->sync_ms);
    }
}

bool status_must_be_resent(const struct replica *r)
{
    return r->status.lazy && may_have_watchers(r);
}

static bool can_send_status(const struct replica *r)
{
    return !r->role.leading && r->role.leader_id != 0 &&
           r->route.ends_queued == 0 && r->service.serving &&
           zab_peer_synced(r->zab, r->role.leader_id);
}

void status_send_now(struct replica *r)
{
    r->status.watched_ms = r->now_ms;
    if (can_send_status(r)) {
        send_status(r);
    }
}

void status_tick(struct replica *r)
{
    log_handover(r);
    if (r->service.serving && ++r->status.unread_ticks >= UNREAD_TICKS) {
        r->status.unread_ticks = 0;
        keep_alive_stalled_conns(r);
    }
    if (!can_send_status(r)) {
        return;
    }
    if (may_have_watchers(r)) {
        r->status.watched_ms = r->now_ms;
    }
    if (++r->status.ticks < STATUS_TICKS && !r->status.urgent) {
        return;
    }
    r->status.ticks = 0;
    if (r->status.touched.len > 0 || r->status.due || r->status.urgent ||
        r->server.disk_low || r->status.lazy != accepts_delayed_commits(r) ||
        r->identities.requests.for_status != IDENTITY_NONE) {
        send_status(r);
    }
}

/* Extends a session that a learner has reported as alive, provided that the
 * report comes from the session's current owner. */
static void touch_reported_session(struct replica *r,
                                   const struct origin *origin)
{
    struct session *session = session_find(r->sessions, origin->session_id);

    if (session != NULL && session_owner(session) == origin->id &&
        session_owner_conn_token(session) == origin->attachment) {
        session_touch(r->sessions, session, r->now_ms);
    }
}

static void record_learner_disk_state(struct replica *r, uint64_t server_id,
                                      bool low)
{
    uint64_t bit = UINT64_C(1) << zab_member_index(r->zab, server_id);

    if (((r->status.disks_low & bit) != 0) == low) {
        return;
    }
    r->status.disks_low ^= bit;
    replica_log(r, low ? REPLICA_WARN : REPLICA_INFO,
                low ? "disk_low" : "disk_has_room", "server=%llu",
                (unsigned long long)server_number(server_id));
}

void status_on_message(struct replica *r, uint64_t server_id,
                       const struct peer_msg *msg)
{
    const size_t size = PEER_STATUS_OWNED_SIZE;
    struct origin origin = {.id = server_id};

    identities_on_status(r, server_id, msg);
    if (msg->observer == 0) {
        r->space.reported[zab_member_index(r->zab, server_id)] =
            msg->status.tree_memory_max;
        r->space.reported_restore[zab_member_index(r->zab, server_id)] =
            msg->status.restore_memory_max;
        record_learner_disk_state(r, server_id, msg->status.disk_low);
        replica_step_zab(
            r, &(struct zab_input){
                   .type = ZAB_IN_ALLOW_COMMIT_DELAY,
                   .peer_id = server_id,
                   .lazy = msg->status.lazy && r->config.commit_wait_ms > 0,
               });
    }
    for (uint32_t i = 0; i < msg->payloads_count; i++) {
        struct slice entries = blob_bytes(msg->payloads[i]);

        for (; entries.len >= size; entries = slice_after(entries, size)) {
            origin.session_id = bytes_load64(entries.ptr);
            origin.attachment = bytes_load64(entries.ptr + 8);
            touch_reported_session(r, &origin);
        }
    }
}

/* Returns true if disk space is too low to accept writes. A write needs space
 * on a quorum of servers and on this one, because the leader applies only what
 * it has stored. For a server that is down, its last reported disk state is
 * used. Disk space is not the cause if even all servers together form no
 * quorum, which can happen while voters have data IDs that are not recorded. */
bool status_disk_low(const struct replica *r)
{
    return r->server.disk_low ||
           (!zab_is_quorum(r->zab, ~r->status.disks_low) &&
            zab_is_quorum(r->zab, UINT64_MAX));
}
