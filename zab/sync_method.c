/* Chooses how the leader synchronizes a learner, by comparing their histories.
 */
#include "zab/zab_internal.h"

/* Returns the last zxid that the leader's and the learner's histories have in
 * common. This is the smaller of their last zxids in the latest epoch that both
 * contain, or the learner's checkpoint if they share no epoch. If our history
 * has no record from the epoch of log.base (the zxid before our log's first
 * record), that epoch is treated as ending at log.base. */
static zxid_t last_common_zxid(const struct zab *zab,
                               const struct peer_msg *msg)
{
    for (uint32_t i = msg->ack_epoch.epoch_ends_count; i > 0; i--) {
        zxid_t theirs = msg->ack_epoch.epoch_ends[i - 1];
        zxid_t ours = zab_epoch_end(zab, zxid_epoch(theirs));

        if (ours == 0 && zxid_epoch(theirs) == zxid_epoch(zab->log.base)) {
            ours = zab->log.base;
        }
        if (ours != 0) {
            return theirs < ours ? theirs : ours;
        }
    }
    return msg->ack_epoch.checkpoint;
}

/* Returns true if our history contains the zxid and every later proposal is
 * still available. */
static bool has_history_since(const struct zab *zab, zxid_t common)
{
    if (common < zab->log.base) {
        return proposal_cache_index_after(&zab->proposal_cache, common) !=
               SIZE_MAX;
    }
    return zab_history_contains(zab, common);
}

/* Returns true if a snapshot is cheaper to send than the missing transactions.
 * This happens when a few znodes change often, so that the log is long and the
 * checkpoint is small. The estimate counts only the missing transactions of the
 * checkpoint's epoch, because the counts of earlier epochs are unknown. */
static bool snapshot_is_cheaper(const struct zab *zab, zxid_t common)
{
    uint64_t missing = zxid_counter(zab->log.latest_checkpoint_zxid);

    if (common >= zab->log.latest_checkpoint_zxid) {
        return false;
    }
    /* A restore discards the result of all earlier transactions. */
    if (common < zab->log.latest_checkpoint_restore) {
        return true;
    }
    if (zab->config.snap_missing_min == 0) {
        return false;
    }
    if (zxid_epoch(common) == zxid_epoch(zab->log.latest_checkpoint_zxid)) {
        missing -= zxid_counter(common);
    }
    return missing >= zab->config.snap_missing_min &&
           missing >= zab->log.latest_checkpoint_records *
                          zab->config.snap_record_cost;
}

/* Chooses DIFF, TRUNC or SNAP synchronization for a learner. After an epoch
 * change without an election, a learner that was already synchronized simply
 * continues from the last proposal sent to it. */
void sync_choose_method(struct zab *zab, size_t peer,
                        const struct peer_msg *ack_epoch)
{
    struct zab_peer *learner = &zab->peers[peer];

    if (!learner->sync.in_place) {
        zxid_t common = last_common_zxid(zab, ack_epoch);

        learner->sync.last = ack_epoch->zxid;
        learner->snap.needed = !ack_epoch->ack_epoch.whole ||
                               common < ack_epoch->ack_epoch.checkpoint ||
                               !has_history_since(zab, common);
        if (!learner->snap.needed && snapshot_is_cheaper(zab, common)) {
            ZAB_MARK(zab, SNAP_SHORTER);
            learner->snap.needed = true;
        }
        /* The snapshot to send has not been chosen yet, so retain the log from
         * our own checkpoint onwards. */
        learner->sync.sent =
            learner->snap.needed ? zab->log.checkpoint : common;
        learner->sync.acked = learner->sync.sent;
        learner->sync.batch_start = learner->sync.sent;
    }
}
