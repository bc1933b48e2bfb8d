/* Runs the checkpoint operations. They may run on a second thread, so that
 * syncing the log does not have to wait for checkpoint I/O. State that the rest
 * of the store also uses (the state files, the reserves and the log's
 * checkpoint zxid) is modified only in store_finish_checkpoint(), on the disk
 * thread. */
#include "base/check.h"
#include "base/err.h"
#include "store/store_internal.h"

/* Flush the checkpoint if more than this many log segments contain newer
 * records, because a longer log might not fit on a small disk. */
#define SEGMENTS_MAX 2

bool store_is_checkpoint_op(enum store_op_type type)
{
    return type == STORE_CHECKPOINT || type == STORE_SNAP_CHUNK ||
           type == STORE_READ_SNAP || type == STORE_READ_CLOSE;
}

static int read_snapshot(struct store *store, const struct store_op *op,
                         struct store_result *result)
{
    struct buf list = {0};
    int err = 0;

    if (store->checkpoint.marker.zxid == 0) {
        result->zxid = 0;
        result->last = true;
    } else {
        err = checkpoint_read(&store->checkpoint, op, &list, &result->zxid,
                              &result->last);
    }
    if (err == 0) {
        result->payload = blob_copy(buf_bytes(&list));
    }
    buf_deinit(&list);
    return err;
}

/* Adds a chunk to the staged snapshot. Discards the snapshot on failure,
 * because a STORE_SNAP_END may already be queued and would otherwise install an
 * incomplete tree. */
static int stage_chunk(struct checkpoint *checkpoint, struct slice records)
{
    int err = checkpoint_stage_records(checkpoint, records);

    if (err != 0) {
        checkpoint_stage_abort(checkpoint);
        checkpoint->garbage = true;
    }
    return err;
}

static int write_checkpoint(struct checkpoint *checkpoint,
                            const struct store_op *op,
                            struct store_result *result)
{
    int err;

    checkpoint->tree_bytes = op->tree_bytes;
    checkpoint->flush_requested |=
        op->restored || (op->cleanup.log != 0 &&
                         op->zxid > checkpoint_durable_zxid(checkpoint));
    if (op->more) {
        return checkpoint_write_part(checkpoint, blob_bytes(op->payload));
    }
    err = checkpoint_write(checkpoint, op->zxid, blob_bytes(op->payload));
    if (err != 0 || op->cleanup.checkpoint == 0) {
        return err;
    }
    return checkpoint_merge_up_to(checkpoint, op->cleanup.checkpoint,
                                  &result->base_zxid);
}

static bool writes_acl_record(const struct store_op *op)
{
    struct record_entry entry;
    struct slice list;

    if (op->type != STORE_CHECKPOINT && op->type != STORE_SNAP_CHUNK) {
        return false;
    }
    list = blob_bytes(op->payload);
    while (record_next(&list, &entry) == 0) {
        if (record_acl_id(entry.key) != 0) {
            return true;
        }
    }
    return false;
}

/* Executes a checkpoint operation. If the disk is full (ERR_BUSY) or the disk
 * format must change first, store_finish_checkpoint() completes the operation
 * later. */
void store_run_checkpoint(struct store *store, const struct store_op *op,
                          struct store_result *result)
{
    struct checkpoint *checkpoint = &store->checkpoint;

    *result = (struct store_result){
        .type = op->type,
        .owner = op->owner,
        .seq = op->seq,
        .reader_id = op->reader_id,
        .zxid = op->zxid,
    };
    checkpoint->awaits_format_change =
        !checkpoint->acl_records_allowed && writes_acl_record(op);
    if (checkpoint->awaits_format_change) {
        return;
    }
    switch (op->type) {
        case STORE_CHECKPOINT:
            result->err = write_checkpoint(checkpoint, op, result);
            break;
        case STORE_SNAP_CHUNK:
            result->err = stage_chunk(checkpoint, blob_bytes(op->payload));
            break;
        case STORE_READ_SNAP:
            result->err = read_snapshot(store, op, result);
            break;
        case STORE_READ_CLOSE:
            checkpoint_read_close(checkpoint, op->owner, op->reader_id);
            break;
        case STORE_EPOCHS:
        case STORE_APPEND:
        case STORE_TRUNCATE:
        case STORE_PURGE:
        case STORE_READ_LOG:
        case STORE_SNAP_BEGIN:
        case STORE_SNAP_END:
            UNREACHABLE();
    }
}

int store_check_snapshot_space(struct store *store, int err)
{
    return err == ERR_BUSY
               ? store_report_disk_full(store, "write a snapshot in",
                                        store->fs.data_dir)
               : err;
}

/* Handles an operation that failed because the disk was full. Releases the
 * reserved space and retries the operation, except that a snapshot chunk fails
 * immediately. */
static void retry_after_disk_full(struct store *store,
                                  const struct store_op *op,
                                  struct store_result *result)
{
    if (op->type == STORE_SNAP_CHUNK) {
        result->err = store_check_snapshot_space(store, ERR_BUSY);
        return;
    }
    (void)store_release_reserves(store);
    if (op->type == STORE_CHECKPOINT) {
        result->err = checkpoint_flush(&store->checkpoint);
    } else {
        store_run_checkpoint(store, op, result);
    }
    if (result->err == ERR_BUSY) {
        result->err = store_report_disk_full(store, "write the checkpoint in",
                                             store->checkpoint_dir);
    }
}

/* If err is ERR_CORRUPT, marks the data as corrupt on disk, so that the next
 * start does not load the same data again. */
int store_handle_corruption(struct store *store, int err)
{
    if (err != ERR_CORRUPT) {
        return err;
    }
    /* Ignore errors, because the process is about to exit anyway. */
    (void)store_mark_corrupt(store);
    return ERR_IO;
}

void store_update_merge_space(struct store *store, uint64_t free_bytes)
{
    const struct reserve *reserve = &store->reserves[0];

    store->checkpoint.merge_space = reserve_spare_bytes(reserve, free_bytes);
    store->checkpoint.merge_space_transient =
        reserve_transient_bytes(reserve, free_bytes);
    store->checkpoint.history_bytes_max =
        atomic_load(&store->chapters.bytes_max);
}

/* Begins a new chapter of the history if one is due. Does nothing while the
 * server is recovering lost data, because its empty tree was never a state of
 * the ensemble. The same can be true of a fresh import. */
void store_begin_chapter_if_due(struct store *store)
{
    chapters_update_sizes(&store->chapters, &store->checkpoint);
    if ((store->state.flags & STATE_RECOVERING) == 0 &&
        store->state.import_stamp == 0 &&
        chapters_want_new_chapter(
            &store->chapters, checkpoint_durable_zxid(&store->checkpoint))) {
        chapters_begin_new(&store->chapters, &store->state,
                           &store->checkpoint.live, false);
    }
}

void store_finish_checkpoint(struct store *store, const struct store_op *op,
                             struct store_result *result)
{
    struct checkpoint *checkpoint = &store->checkpoint;

    /* Change the format first, so that an older release never finds an ACL
     * record in data that it accepts. */
    if (checkpoint->awaits_format_change) {
        result->err = state_extend_format(&store->fs, &store->state,
                                          "the data has a large ACL");
        if (result->err == 0) {
            checkpoint->acl_records_allowed = true;
            store_run_checkpoint(store, op, result);
        }
    }
    if (result->err == ERR_BUSY) {
        retry_after_disk_full(store, op, result);
    }
    if (op->type == STORE_READ_SNAP || op->type == STORE_CHECKPOINT) {
        result->err = store_handle_corruption(store, result->err);
    }
    if (op->type == STORE_CHECKPOINT) {
        store_update_merge_space(store,
                                 reserve_disk_free_bytes(&store->reserves[0]));
    }
    store->log.checkpoint = checkpoint_durable_zxid(checkpoint);
    if (op->restored && result->err == 0) {
        chapters_begin_new(&store->chapters, &store->state, &checkpoint->live,
                           true);
    }
    store_begin_chapter_if_due(store);
    checkpoint->flush_requested =
        log_count_segments_after(&store->log, store->log.checkpoint) >
            SEGMENTS_MAX ||
        chapters_want_new_chapter(&store->chapters, checkpoint->marker.zxid);
    store->failed = store->failed || result->err == ERR_IO;
}
