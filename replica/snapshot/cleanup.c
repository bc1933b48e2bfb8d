/* Makes the store release old data that ordinary checkpoints and purges would
 * keep indefinitely on a quiet server. The active log segment must be finished
 * so that it can be archived. After a redaction, the log and the checkpoint
 * files that may contain the redacted values must be replaced too.
 *
 * A cleanup consists of rounds. Each round is a checkpoint and the purge that
 * follows it, both of which carry the cleanup's targets (struct store_cleanup).
 * The rounds continue until the store reports that it has reached the targets.
 * No state is saved, because the targets are derived from the tree, and the
 * store compares them with its files. */
#include "replica/replica_internal.h"

/* The delay between a redaction and the cleanup, in checkpoint intervals of at
 * most INTERVAL_MS_MAX. A cleanup rewrites the whole checkpoint, so it should
 * cover all redactions of a series. */
#define REDACTION_DELAY_INTERVALS 30
#define INTERVAL_MS_MAX 1000

/* Returns true once `needed` has been true for delay_ms. */
static bool timer_expires(const struct replica *r, int64_t *due_ms, bool needed,
                          int64_t delay_ms)
{
    if (!needed) {
        *due_ms = 0;
    } else if (*due_ms == 0) {
        *due_ms = r->now_ms + delay_ms;
    } else if (r->now_ms >= *due_ms) {
        *due_ms = 0;
        return true;
    }
    return false;
}

static bool log_is_pending(const struct cleanup *cleanup)
{
    return cleanup->reached.log < cleanup->targets.log;
}

static bool merge_is_pending(const struct cleanup *cleanup)
{
    return cleanup->reached.checkpoint < cleanup->targets.checkpoint;
}

bool cleanup_can_run(const struct replica *r)
{
    /* Wait while the disk is low on space, because a cleanup writes new files
     * before it deletes the old files. */
    return !r->load.active && !r->load.tree_outdated && !restore_is_staged(r) &&
           !r->server.disk_low;
}

void cleanup_tick(struct replica *r, zxid_t redacted)
{
    struct cleanup *cleanup = &r->cleanup;
    int64_t interval_ms =
        (int64_t)min_size(r->config.checkpoint_ms, INTERVAL_MS_MAX);

    if (timer_expires(r, &cleanup->redaction_due_ms,
                      redacted > cleanup->targets.checkpoint,
                      REDACTION_DELAY_INTERVALS * interval_ms)) {
        cleanup->targets.checkpoint = redacted;
        if (redacted > cleanup->targets.log) {
            cleanup->targets.log = redacted;
        }
    }
    if (timer_expires(r, &cleanup->archive_due_ms,
                      r->config.archive_ms != 0 &&
                          r->zxid_delivered > cleanup->targets.log,
                      r->config.archive_ms)) {
        cleanup->targets.log = r->zxid_delivered;
    }
    /* Schedule a checkpoint even if nothing has changed. */
    if ((log_is_pending(cleanup) || merge_is_pending(cleanup)) &&
        r->checkpoint.dirty_since_ms == 0 && r->checkpoint.seq == 0) {
        r->checkpoint.dirty_since_ms = r->now_ms;
    }
}

void cleanup_add_targets(struct replica *r, struct store_op *op)
{
    struct cleanup *cleanup = &r->cleanup;

    if (r->server.disk_low) {
        return;
    }
    /* Limit the extra work on a busy server, which has many checkpoints. */
    if (op->type == STORE_CHECKPOINT) {
        if (r->now_ms < cleanup->round_due_ms) {
            return;
        }
        cleanup->round_due_ms = r->now_ms + r->config.checkpoint_ms;
    }
    op->cleanup = (struct store_cleanup){
        .log = log_is_pending(cleanup) ? cleanup->targets.log : 0,
        .checkpoint =
            merge_is_pending(cleanup) ? cleanup->targets.checkpoint : 0};
}

void cleanup_on_store_result(struct replica *r,
                             const struct store_result *result)
{
    if (r->load.tree_outdated) {
        return;
    }
    if (result->type == STORE_PURGE) {
        r->cleanup.reached.log = result->zxid;
    } else if (result->base_zxid != 0) {
        r->cleanup.reached.checkpoint = result->base_zxid;
    }
}
