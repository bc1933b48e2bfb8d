/* Collects checkpoints. The changed znodes and sessions are encoded
 * incrementally while no transaction is being applied, and are streamed to the
 * disk thread in parts, so that memory use does not depend on the size of a
 * checkpoint. Only one checkpoint is written at a time. After a checkpoint is
 * written, the log that precedes it is purged. */
#include "base/check.h"
#include "replica/replica_internal.h"

/* The cost of a checkpoint depends on the changed records, but the cost of a
 * restart depends on the transactions to replay. To bound the restart time when
 * a few znodes change often, a checkpoint is also due when the number of
 * transactions reaches checkpoint_records multiplied by this factor. */
#define TXNS_PER_RECORD_MAX 16

/* Transactions stop being applied if this many bytes change while a checkpoint
 * is being written. */
#define DIRTY_BYTES_MAX ((size_t)32 * 1024 * 1024)
/* The approximate size of a record, excluding its path and data. */
#define RECORD_BYTES 64
/* Determines the size at which a part of a checkpoint is sent to the disk
 * thread, which is this value times config.slice_units. With the default
 * setting, a part is about 1 MB. */
#define PART_BYTES_PER_UNIT 256
/* Collection pauses while the disk thread has an unwritten part for every this
 * many bytes of config.checkpoint_memory_max, and at least two parts. */
#define MEMORY_PER_PART ((uint64_t)2 * 1024 * 1024)
/* The log is retained for learners up to this size plus twice the size of a
 * snapshot. If a learner is faster than the writers, they write less than the
 * size of a snapshot while the learner receives it, so one snapshot suffices.
 */
#define RETAINED_BYTES_MIN ((uint64_t)1024 * 1024 * 1024)

/* Returns true if the log has grown enough to require a checkpoint. The log is
 * purged only after a checkpoint, and could otherwise fill a small disk. */
static bool log_is_long(const struct replica *r)
{
    return r->config.checkpoint_log_bytes != 0 &&
           r->checkpoint.txn_bytes >= r->config.checkpoint_log_bytes;
}

static size_t dirty_count(const struct replica *r)
{
    return tree_dirty_count(r->tree) + session_dirty_count(r->sessions);
}

bool checkpoint_due(const struct replica *r)
{
    if (r->checkpoint.dirty_since_ms == 0 || r->checkpoint.seq != 0 ||
        r->load.active || r->load.tree_outdated || r->job.type != JOB_NONE ||
        restore_is_staged(r)) {
        return false;
    }
    /* A checkpoint waits for the log, and could then block the transactions. */
    if (zab_is_ahead_of_slow_sync(r->zab)) {
        return false;
    }
    return dirty_count(r) >= r->config.checkpoint_records ||
           r->checkpoint.txns >=
               TXNS_PER_RECORD_MAX * (uint64_t)r->config.checkpoint_records ||
           r->now_ms - r->checkpoint.dirty_since_ms >=
               r->config.checkpoint_ms ||
           tree_dirty_bytes(r->tree) >= r->config.checkpoint_bytes ||
           log_is_long(r);
}

/* Returns true if transactions must wait for the current checkpoint to be
 * written. This throttles writers to the speed of the disk. Otherwise, each
 * checkpoint would be larger than the previous one. */
bool checkpoint_needs_backpressure(const struct replica *r)
{
    return r->checkpoint.seq != 0 &&
           tree_dirty_bytes(r->tree) >= DIRTY_BYTES_MAX;
}

void checkpoint_start(struct replica *r)
{
    struct job *job = &r->job;

    CHECK(job->type == JOB_NONE);
    job->type = JOB_CHECKPOINT;
    job->exclusive = true;
    buf_clear(&job->bytes);
    r->checkpoint.pending_zxid = r->zxid_delivered;
    r->checkpoint.started_ms = r->now_ms;
    r->checkpoint.txns = 0;
    r->checkpoint.txn_bytes = 0;
    r->checkpoint.dirty_since_ms = 0;
}

bool checkpoint_waits_for_disk(const struct replica *r)
{
    bool full = r->checkpoint.parts_unwritten > 1 &&
                r->checkpoint.parts_unwritten * MEMORY_PER_PART >=
                    r->config.checkpoint_memory_max;

    if (r->staged.phase != RESTORE_STAGING) {
        return full || r->checkpoint.seq != 0;
    }
    return full && r->job.type == JOB_CHECKPOINT;
}

void disk_submit_op(struct replica *r, struct store_op *op)
{
    op->owner = STORE_FOR_REPLICA;
    op->seq = ++r->checkpoint.store_seq;
    effect_push(r, REPLICA_STORE)->store = *op;
}

static void encode_checkpoint_marker(struct replica *r, struct buf *list)
{
    struct marker_record marker = {
        .zxid = r->zxid_delivered,
        .tree_digest = tree_digest(r->tree),
        .session_digest = session_digest(r->sessions),
        /* tree_count() counts the root twice. */
        .znode_count = tree_count(r->tree) - 1,
        .session_count = session_count(r->sessions),
        .epochs = r->epochs,
    };

    members_record_encode(r, list, &marker);
    record_put_marker(list, &marker);
}

static uint64_t snapshot_bytes(const struct replica *r)
{
    return tree_data_size(r->tree) + tree_acls_size(r->tree) +
           RECORD_BYTES * (tree_count(r->tree) + session_count(r->sessions));
}

/* Completes and submits the operation for one part of a checkpoint. */
static void send_part(struct replica *r, struct store_op op)
{
    /* Do not send the part if a snapshot from the leader has been written in
     * the meantime. This checkpoint describes the old tree, and the store has
     * already discarded the earlier parts. */
    if (r->load.tree_outdated) {
        blob_unref(op.payload);
        return;
    }
    op.type = STORE_CHECKPOINT;
    op.zxid = r->zxid_delivered;
    op.tree_bytes = snapshot_bytes(r);
    if (!op.more) {
        cleanup_add_targets(r, &op);
    }
    disk_submit_op(r, &op);
    r->checkpoint.parts_unwritten++;
    if (!op.more) {
        r->checkpoint.seq = r->checkpoint.store_seq;
    }
}

void checkpoint_send_part(struct replica *r, struct blob *records)
{
    send_part(r, (struct store_op){.payload = records, .more = true});
}

void checkpoint_finish_restore(struct replica *r, struct blob *records)
{
    r->checkpoint.pending_zxid = r->zxid_delivered;
    r->checkpoint.started_ms = r->now_ms;
    send_part(r, (struct store_op){.payload = records, .restored = true});
}

bool checkpoint_continue(struct replica *r, struct job *job)
{
    bool last = session_encode_dirty(r->sessions, max_znodes_per_step(r),
                                     &job->bytes) &&
                tree_encode_dirty(r->tree, max_znodes_per_step(r), &job->bytes);

    CHECK(r->checkpoint.pending_zxid == r->zxid_delivered);
    if (last) {
        encode_checkpoint_marker(r, &job->bytes);
    } else if (job->bytes.len <
               (size_t)r->config.slice_units * PART_BYTES_PER_UNIT) {
        return false;
    }
    send_part(r, (struct store_op){.payload = blob_copy(buf_bytes(&job->bytes)),
                                   .more = !last});
    buf_clear(&job->bytes);
    return last;
}

static void report_to_zab(struct replica *r, const struct zab_input *input)
{
    replica_step_zab(r, input);
    observer_master_on_disk_event(r, input);
}

void checkpoint_report_to_zab(struct replica *r)
{
    report_to_zab(r, &(struct zab_input){
                         .type = ZAB_IN_CHECKPOINT,
                         .checkpoint = {.zxid = r->checkpoint.zxid,
                                        .records = tree_count(r->tree) +
                                                   session_count(r->sessions),
                                        .restore = last_restore_zxid(r)}});
}

/* Handles a completed checkpoint write or log purge. Failures never get here,
 * because a disk error terminates the process. */
void checkpoint_on_store_result(struct replica *r,
                                const struct store_result *result)
{
    struct store_op op = {.type = STORE_PURGE};

    cleanup_on_store_result(r, result);
    if (result->type == STORE_PURGE) {
        report_to_zab(r, &(struct zab_input){.type = ZAB_IN_PURGED,
                                             .purged = result->zxid});
        return;
    }
    if (result->type != STORE_CHECKPOINT) {
        return;
    }
    r->checkpoint.parts_unwritten -= r->checkpoint.parts_unwritten > 0;
    if (result->seq != r->checkpoint.seq) {
        return;
    }
    r->checkpoint.seq = 0;
    r->checkpoint.zxid = r->checkpoint.pending_zxid;
    r->checkpoint.wall_ms = r->wall_ms;
    count_checkpoint(r, r->now_ms - r->checkpoint.started_ms);
    if (r->load.tree_outdated) {
        /* Do not purge the log, because it now continues a snapshot received
         * from the leader and not this checkpoint. */
        return;
    }
    checkpoint_report_to_zab(r);
    /* Keep the log entries that are still being sent to a learner. A later
     * purge removes them. */
    op.zxid = zab_max_purgeable_zxid(r->zab);
    if (op.zxid > observer_master_purge_limit(r)) {
        op.zxid = observer_master_purge_limit(r);
    }
    if (op.zxid >= r->checkpoint.zxid) {
        op.zxid = r->checkpoint.zxid;
    } else {
        op.retained_bytes_max = RETAINED_BYTES_MIN + 2 * snapshot_bytes(r);
    }
    if (r->checkpoint.zxid > 0) {
        cleanup_add_targets(r, &op);
        disk_submit_op(r, &op);
    }
}
