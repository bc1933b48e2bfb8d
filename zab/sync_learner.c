/* Implements the learner's side of synchronization by DIFF, TRUNC or SNAP.
 *
 * A snapshot is written to a new generation of the store and has no effect
 * until STORE_SNAP_END completes. While that operation is pending, the disk may
 * hold either the old or the new history. The learner therefore buffers the
 * proposals that follow the snapshot, and if the link fails, it waits for the
 * result before voting. */
#include "base/check.h"
#include "zab/zab_internal.h"

static void enter_syncing_phase(struct zab *zab, zxid_t common,
                                struct zab_effects *effects)
{
    /* A server that did not vote has not stored the leader's epoch. Store it
     * before the leader's history, which may make this server a voter. A voter
     * refuses to start if it has a current epoch and the log is from a later
     * epoch than the accepted epoch. */
    if (zab->requested.current != 0 &&
        zab->requested.accepted < zab->link.epoch) {
        zab_store_epochs(zab, zab->link.epoch, zab->requested.current, effects);
    }
    zab_set_phase(zab, ZAB_PHASE_SYNCING);
    /* The leader already knows that we have the common prefix, so it needs no
     * ACK. */
    zab->link.acked = common;
    /* Forget any proposals that we withdrew while we were the leader. The new
     * leader's history is authoritative, and may include them. */
    zab->withdrawn = 0;
}

static const char *on_diff(struct zab *zab, zxid_t zxid,
                           struct zab_effects *effects)
{
    if (zxid != zab->logged) {
        return "the zxid in DIFF does not match the last local zxid";
    }
    enter_syncing_phase(zab, zxid, effects);
    return NULL;
}

/* Handles a TRUNC or a snapshot that ends before the last committed zxid. Every
 * leader has all committed transactions unless the ensemble has lost some. An
 * observer master proves nothing, because it may be lagging. Neither does a
 * snapshot that this server requested, because the leader then sends its
 * checkpoint regardless of the checkpoint's age. */
static void note_lost_txns(struct zab *zab)
{
    if (!zab->link.via_observer_master && !zab->link.snapshot_requested) {
        zab->lost.leader_id = zab->leader_id;
    }
}

static const char *on_trunc(struct zab *zab, zxid_t zxid,
                            struct zab_effects *effects)
{
    if (zxid >= zab->logged || !zab_history_contains(zab, zxid)) {
        return "the zxid in TRUNC is not a valid truncation point in the local "
               "log";
    }
    /* Never truncate committed records. Reconnect and ask for a snapshot. */
    if (zxid < zab->committed) {
        note_lost_txns(zab);
        return "the leader lacks transactions that this server has committed";
    }
    zab_truncate(zab, zxid, effects);
    enter_syncing_phase(zab, zxid, effects);
    return NULL;
}

/* Returns true if a snapshot at this zxid would discard committed transactions.
 * The checkpoint of a fresh import contains all that ZooKeeper had logged, but
 * every leader's checkpoint contains all that ZooKeeper had committed. */
static bool snapshot_rolls_back(const struct zab *zab, zxid_t zxid)
{
    return zxid < zab->committed && !zab_is_fresh_import(zab);
}

static const char *on_snap(struct zab *zab, zxid_t zxid,
                           struct zab_effects *effects)
{
    struct store_op *op;

    /* Roll back committed data only after it has been quarantined. */
    if (!zab_is_recovering(zab) && snapshot_rolls_back(zab, zxid)) {
        note_lost_txns(zab);
        if (!zab_leader_lacks_txns(zab)) {
            return "the leader's snapshot is older than the local committed "
                   "data";
        }
    }
    if (zxid_epoch(zxid) > zab->link.epoch) {
        return "the leader sent a snapshot from an epoch later than the "
               "leader's own epoch";
    }
    enter_syncing_phase(zab, zxid, effects);
    op = zab_emit_store_op(zab, STORE_SNAP_BEGIN, effects);
    op->zxid = zxid;
    op->diverged = zab->diverged;
    zab->diverged = false;
    /* Do not quarantine the same data again after an interrupted snapshot. */
    if (zab_leader_lacks_txns(zab) && zab->lost.quarantined != zab->logged) {
        op->lost_txns = true;
        zab->lost.quarantined = zab->logged;
    }
    zab->snap.state = SNAP_RECEIVING;
    zab->snap.zxid = zxid;
    zab->snap.begin_seq = op->seq;
    zab->snap.received = 0;
    zab->snap.durable = 0;
    /* There is no existing tree to preserve, so build the new one as the chunks
     * arrive. */
    if (zab->logged == 0) {
        boot_begin_streamed_tree(zab, effects);
    }
    return NULL;
}

/* Makes this server recovering if the snapshot rolls back committed
 * transactions. The server may have acknowledged the leader's transactions that
 * follow the snapshot, so it must not vote until NEW_LEADER confirms that it
 * has received them again. The store makes the epochs durable before it
 * executes a later STORE_SNAP_END.
 *
 * Any other snapshot discards only records that the leader does not have. Such
 * records were never committed, so the server keeps its vote. */
static void suspend_vote_for_older_snapshot(struct zab *zab,
                                            struct zab_effects *effects)
{
    if (snapshot_rolls_back(zab, zab->snap.zxid) &&
        zab->requested.current != 0) {
        zab_store_epochs(zab, zab->requested.accepted, 0, effects);
        /* After an empty snapshot, --bootstrap would allow a vote. */
        zab->config.bootstrap = false;
    }
}

static const char *on_snap_chunk(struct zab *zab, const struct peer_msg *msg,
                                 struct zab_effects *effects)
{
    struct store_op *op;

    if (zab->snap.state != SNAP_RECEIVING || msg->payloads_count > 1 ||
        msg->snap.number != zab->snap.received + 1 ||
        zab->snap.received - zab->snap.durable >= SNAP_CHUNKS_AHEAD) {
        return "unexpected SNAP_CHUNK";
    }
    zab->snap.received++;
    op = zab_emit_store_op(zab, STORE_SNAP_CHUNK, effects);
    op->zxid = zab->snap.zxid;
    op->payload = msg->payloads_count == 1 ? blob_ref(msg->payloads[0])
                                           : blob_copy(SLICE_LITERAL(""));
    if (zab->tree == ZAB_TREE_LOADING) {
        zab_emit(effects, ZAB_TREE_CHUNK)->deliver.payload =
            blob_ref(op->payload);
    }
    if (msg->snap.last) {
        suspend_vote_for_older_snapshot(zab, effects);
        op = zab_emit_store_op(zab, STORE_SNAP_END, effects);
        op->zxid = zab->snap.zxid;
        op->lost_txns = zab_leader_lacks_txns(zab);
        zab->snap.state = SNAP_ENDING;
        proposal_cache_reset(&zab->snap.held, zab->snap.zxid);
    }
    return NULL;
}

const char *sync_learner_on_message(struct zab *zab, const struct peer_msg *msg,
                                    struct zab_effects *effects)
{
    const char *violation;

    if (msg->type == PEER_SNAP_CHUNK) {
        return on_snap_chunk(zab, msg, effects);
    }
    if (zab->phase != ZAB_PHASE_PROMISING) {
        return "unexpected synchronization message";
    }
    switch (msg->type) {
        case PEER_SYNC_DIFF:
            violation = on_diff(zab, msg->zxid, effects);
            break;
        case PEER_SYNC_TRUNC:
            violation = on_trunc(zab, msg->zxid, effects);
            break;
        default:
            violation = on_snap(zab, msg->zxid, effects);
            break;
    }
    return violation;
}

/* Discards the data tree if it was partially built from snapshot chunks. */
static void discard_partial_tree(struct zab *zab, struct zab_effects *effects)
{
    if (zab->tree == ZAB_TREE_LOADING) {
        boot_abort_streamed_tree(zab, effects);
    }
}

void sync_learner_abort_snapshot(struct zab *zab, struct zab_effects *effects)
{
    if (zab->snap.state == SNAP_RECEIVING) {
        ZAB_MARK(zab, SNAP_INTERRUPTED);
        zab->snap.state = SNAP_NONE;
        discard_partial_tree(zab, effects);
    }
    proposal_cache_reset(&zab->snap.held, 0);
    zab->snap.new_leader = false;
}

/* Resumes the election or epoch negotiation that was waiting for STORE_SNAP_END
 * to succeed or fail. */
static void resume_after_snapshot(struct zab *zab, struct zab_effects *effects)
{
    if (zab->phase == ZAB_PHASE_ELECTION) {
        election_begin(zab, effects);
    } else {
        learner_ack_epoch(zab, effects);
    }
}

/* Handles a snapshot that the store rejected as invalid. The existing data is
 * unchanged. I/O errors never get here, because they terminate the process. */
static void on_snapshot_rejected(struct zab *zab, struct zab_effects *effects)
{
    zab->snap.state = SNAP_NONE;
    discard_partial_tree(zab, effects);
    if (zab->phase == ZAB_PHASE_SYNCING) {
        zab_return_to_election(zab, "the snapshot is incomplete", effects);
    } else {
        resume_after_snapshot(zab, effects);
    }
}

/* Resets the log state to the snapshot that has just been installed. */
static void reset_log_to_snapshot(struct zab *zab)
{
    zxid_t zxid = zab->snap.zxid;

    zab->snap.state = SNAP_NONE;
    zab->log.checkpoint = zxid;
    zab->log.checkpoint_is_local = false;
    zab->log.base = zxid;
    zab->logged = zxid;
    zab->stored = zxid;
    zab->committed = zxid;
    zab->delivered = zxid;
    zab->log.epoch_ends_count = 0;
    zab->lost = (struct zab_lost){0};
    /* Forget a later checkpoint of the replaced history. As leader, this server
     * would otherwise choose a snapshot for a learner that is ahead of the
     * actual checkpoint, and the learner would reject that snapshot. */
    if (zab->log.latest_checkpoint_zxid > zxid) {
        zab->log.latest_checkpoint_zxid = 0;
    }
    proposal_cache_reset(&zab->proposal_cache, zxid);
    /* Pending appends belong to the replaced log, so they must not advance
     * `stored` beyond the snapshot. */
    for (size_t i = 0; i < zab->disk.log_ops.count; i++) {
        struct zab_log_op *op = ring_at(&zab->disk.log_ops, i);

        if (op->zxid > zxid) {
            op->zxid = zxid;
        }
    }
}

/* Processes the proposals and any NEW_LEADER that arrived while the snapshot
 * was being installed. */
static void process_buffered_messages(struct zab *zab,
                                      struct zab_effects *effects)
{
    bool new_leader = zab->snap.new_leader;

    for (size_t i = 0; i < zab->snap.held.count; i++) {
        const struct proposal *held = proposal_cache_at(&zab->snap.held, i);

        zab_append(zab, held->zxid, blob_ref(held->payload), effects);
    }
    proposal_cache_reset(&zab->snap.held, 0);
    zab->snap.new_leader = false;
    if (new_leader) {
        learner_store_current_epoch(zab, effects);
    }
    resume_after_snapshot(zab, effects);
}

void sync_learner_on_result(struct zab *zab, const struct store_result *result,
                            struct zab_effects *effects)
{
    struct peer_msg *msg;

    if (zab->snap.state == SNAP_NONE || result->seq < zab->snap.begin_seq) {
        return; /* The result belongs to an abandoned snapshot. */
    }
    zab->link.progressed = zab->ticks;
    if (result->err != 0) {
        on_snapshot_rejected(zab, effects);
        return;
    }
    if (result->type == STORE_SNAP_CHUNK) {
        zab->snap.durable++;
        if (zab->phase == ZAB_PHASE_SYNCING) {
            msg = zab_send(zab, PEER_LINK_LEADER,
                           zab_bit(zab_member_index(zab, zab->leader_id)),
                           PEER_SNAP_ACK, effects);
            msg->epoch = zab->link.epoch;
            msg->snap.number = zab->snap.durable;
        }
    } else if (result->type == STORE_SNAP_END) {
        reset_log_to_snapshot(zab);
        members_replace(zab, &result->members, effects);
        if (zab->tree == ZAB_TREE_LOADING) {
            ZAB_MARK(zab, TREE_RECEIVED);
            boot_finish_streamed_tree(zab, effects);
        } else {
            ZAB_MARK(zab, TREE_RELOADED);
            boot_reload(zab, effects);
        }
        process_buffered_messages(zab, effects);
    }
}
