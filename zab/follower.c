/* Implements the learner's side of the broadcast phase: logs proposals,
 * acknowledges them once they are durable, and delivers them once they are
 * committed. The same code receives missing transactions during
 * synchronization. */
#include "base/check.h"
#include "zab/zab_internal.h"

static bool can_accept_proposals(const struct zab *zab)
{
    return (zab->phase == ZAB_PHASE_SYNCING ||
            zab->phase == ZAB_PHASE_FOLLOWING) &&
           zab->snap.state != SNAP_RECEIVING;
}

/* Returns true if a COMMIT takes effect although NEW_LEADER has not arrived. A
 * lagging learner can wait indefinitely for NEW_LEADER, and cannot purge its
 * log without delivering it. */
static bool delivers_while_catching_up(const struct zab *zab, zxid_t zxid)
{
    return zxid_epoch(zxid) == zab->link.epoch && !zab->link.ack_leader_due &&
           !zab->link.new_leader_acked && zab->snap.state == SNAP_NONE &&
           !zab_is_fresh_import(zab);
}

const char *follower_on_commit(struct zab *zab, zxid_t zxid,
                               struct zab_effects *effects)
{
    if (!can_accept_proposals(zab) || zxid_epoch(zxid) > zab->link.epoch) {
        return "unexpected COMMIT";
    }
    if (!zab->link.up_to_date && !delivers_while_catching_up(zab, zxid)) {
        /* Only remember the commit, which takes effect with UP_TO_DATE. */
        ZAB_MARK(zab, SYNC_COMMIT_BEFORE_UP_TO_DATE);
        if (zab->link.serve_from < zxid) {
            zab->link.serve_from = zxid;
        }
        return NULL;
    }
    /* A leader always sends a proposal before its COMMIT. A zxid that is not in
     * our history could never be delivered. */
    if (zxid > zab->committed && !zab_history_contains(zab, zxid)) {
        return "COMMIT refers to records that the leader has not sent";
    }
    if (zxid > zab->stored) {
        ZAB_MARK(zab, COMMITTED_AHEAD);
    }
    if (zab->committed < zxid) {
        zab->counts.received_commits +=
            zab_count_txns_between(zab->committed, zxid);
        zab->committed = zxid;
    }
    zab_deliver_committed(zab, effects);
    learner_ack_and_try_serving(zab, effects);
    return NULL;
}

/* Appends a proposal to the log, or buffers it while a snapshot is being
 * installed. Every received proposal passes through here, so a gap in the zxids
 * is always rejected (ZOOKEEPER-4925). Returns NULL on success, or a
 * description of the protocol violation. */
static const char *accept_proposal(struct zab *zab, zxid_t zxid,
                                   struct blob *payload,
                                   struct zab_effects *effects)
{
    bool ending = zab->snap.state == SNAP_ENDING;
    zxid_t last = ending ? zab->snap.held.last : zab->logged;

    if (zxid_epoch(zxid) > zab->link.epoch ||
        !zxid_directly_follows(last, zxid)) {
        return "received a proposal out of order";
    }
    if (!members_payload_is_valid(zab, payload)) {
        return "malformed membership record";
    }
    if (!ending) {
        zab_append(zab, zxid, blob_ref(payload), effects);
        return NULL;
    }
    if (zab->snap.held.count > SYNC_WINDOW_BYTES + PEER_PAYLOADS_MAX ||
        proposal_cache_range_bytes(&zab->snap.held, zab->snap.zxid, last) >
            2 * (size_t)PEER_FRAME_SIZE_MAX) {
        return "received too many records during a snapshot transfer";
    }
    proposal_cache_append(&zab->snap.held, zxid, blob_ref(payload));
    return NULL;
}

const char *follower_on_propose(struct zab *zab, const struct peer_msg *msg,
                                struct zab_effects *effects)
{
    zxid_t zxid = msg->zxid;

    if (!can_accept_proposals(zab)) {
        return "unexpected PROPOSE";
    }
    if (msg->payloads_count == 0) {
        return "PROPOSE without records";
    }
    if (!zab->link.up_to_date &&
        (zab->link.ack_leader_due || zab->link.new_leader_acked)) {
        ZAB_MARK(zab, SYNC_PROPOSE_BEFORE_UP_TO_DATE);
    }
    zab->counts.received_proposals += msg->payloads_count;
    for (uint32_t i = 0; i < msg->payloads_count; i++, zxid++) {
        const char *violation =
            accept_proposal(zab, zxid, msg->payloads[i], effects);

        if (violation != NULL) {
            return violation;
        }
    }
    if (msg->type == PEER_INFORM) {
        ZAB_MARK(zab, OBSERVER_INFORMED);
        return follower_on_commit(zab, zxid - 1, effects);
    }
    return NULL;
}

/* Acknowledges the proposals that have become durable. ACKs are also sent
 * during synchronization, but until the epoch is current, they only let the
 * leader send more data. */
void follower_send_ack(struct zab *zab, struct zab_effects *effects)
{
    zxid_t zxid = zab->stored;
    struct peer_msg *msg;

    /* Do not acknowledge during a snapshot transfer, because `stored` still
     * refers to the history that is being replaced. */
    if (!can_accept_proposals(zab) || zab->snap.state != SNAP_NONE ||
        zxid <= zab->link.acked) {
        return;
    }
    msg = zab_send(zab, PEER_LINK_LEADER,
                   zab_bit(zab_member_index(zab, zab->leader_id)), PEER_ACK,
                   effects);
    msg->epoch = zab->link.epoch;
    msg->zxid = zxid;
    zab->link.acked = zxid;
}
