/* Executes the store's operations, performs idle-time maintenance, and monitors
 * the free disk space. */
#include <errno.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "base/prefetch.h"
#include "proto/cluster_id.h"
#include "proto/restore_part.h"
#include "store/store_internal.h"

enum { MEASURE_EVERY = 8 };
/* The free space is measured again after the store has written 1/RECHECK_SHARE
 * of the reserve file's size. */
enum { RECHECK_SHARE = 8 };

/* Flushes the checkpoint, appends a final empty batch, and records that batch
 * in the state files. The next start then knows that the log cannot have a torn
 * tail. */
static int record_clean_shutdown(struct store *store)
{
    struct state *state = &store->state;
    /* A full disk is not an error here, because the log still contains the
     * records. */
    int err = checkpoint_flush(&store->checkpoint);

    store->log.checkpoint = checkpoint_durable_zxid(&store->checkpoint);
    err = err == ERR_IO ? err : log_append_empty_batch(&store->log);
    if (err != 0 || (state->batch == store->log.number &&
                     state->checkpoint == store->log.checkpoint)) {
        return err;
    }
    state->batch = store->log.number;
    state->checkpoint = store->log.checkpoint;
    return state_write(&store->fs, state);
}

void store_close(struct store *store)
{
    if (store == NULL) {
        return;
    }
    if (!store->failed && !store->fs.read_only && !store->log_outdated) {
        /* Ignore errors. No data is lost, because the next start truncates any
         * torn tail. */
        (void)record_clean_shutdown(store);
    }
    store_destroy(store);
}

const struct durable_state *store_durable_state(const struct store *store)
{
    return &store->durable;
}

bool store_log_is_outdated(const struct store *store)
{
    return store->log_outdated;
}

zxid_t store_log_first(const struct store *store)
{
    return store->log.first;
}

uint64_t store_server_id(const struct store *store)
{
    return store->state.server_id;
}

int store_set_server_id(struct store *store, uint64_t id)
{
    store->state.server_id = id;
    store->state.flags &= ~STATE_STANDALONE;
    return state_write(&store->fs, &store->state);
}

struct chapters *store_chapters(struct store *store)
{
    return &store->chapters;
}

uint64_t store_segment_size(const struct store *store)
{
    return store->log.segment_size;
}

const char *store_failure(const struct store *store)
{
    return store->fs.failure[0] != '\0' ? store->fs.failure
                                        : store->checkpoint_fs.failure;
}

bool store_release_reserves(struct store *store)
{
    bool released = false;

    for (size_t i = 0; i < store->dirs_count; i++) {
        released = reserve_release(&store->reserves[i]) || released;
    }
    return released;
}

int store_report_disk_full(struct store *store, const char *operation,
                           const char *file)
{
    errno = ENOSPC;
    return store_fs_report_errno(&store->fs, operation, file);
}

static int append_record(struct store *store, const struct store_op *op)
{
    struct slice payload = blob_bytes(op->payload);
    int err = 0;

    /* Older releases could neither replay a restore nor send it to their
     * learners. */
    if (restore_part_is_last(payload)) {
        err = state_extend_format(&store->fs, &store->state,
                                  "a backup is being restored");
    }
    err = err != 0 ? err : log_append(&store->log, op->zxid, payload);
    store->chapters.appended += log_record_size(payload.len);
    if (err == ERR_BUSY && store_release_reserves(store)) {
        err = log_append(&store->log, op->zxid, payload);
    }
    if (err == ERR_BUSY) {
        err = store_report_disk_full(store, "append to the log in",
                                     store->fs.log_dir);
    }
    return err;
}

static int commit_log_batch(struct store *store)
{
    int err = log_commit(&store->log);

    __atomic_store_n(&store->log_bytes, log_bytes(&store->log),
                     __ATOMIC_RELAXED);
    return err != 0 ? err : store_record_log_end(store);
}

/* Records in the state files that the log is no longer empty. Otherwise a start
 * after a crash could mistake a missing log for a log that was never written.
 */
static int record_log_not_empty(struct store *store)
{
    if (store->state.batch != 0 || store->log.number == 0) {
        return 0;
    }
    store->state.batch = store->log.number;
    return state_write(&store->fs, &store->state);
}

/* Opens an outdated log, and empties it if a gap separates it from the
 * checkpoint. The caller must write the state files to make the log valid. */
static int open_outdated_log(struct store *store)
{
    zxid_t marker = store->checkpoint.marker.zxid;
    int err = log_open(&store->log, store->log.segment_size);

    store->log_outdated = false;
    store->state.log_end = 0;
    if (err != 0 || (store->log.last >= marker && store->log.floor <= marker)) {
        return err;
    }
    if (store->log.floor > marker) {
        chapters_remove_all(&store->chapters,
                            "the recovered data lacks writes of this history");
        err = store_quarantine_lost_txns(store);
    }
    err = err != 0 ? err : log_retire_all(&store->log);
    log_restart(&store->log, store->state.generation, marker);
    store->state.base = marker;
    return err;
}

static int write_epochs(struct store *store, const struct store_op *op)
{
    bool was_fresh_import = store->state.import_stamp != 0;
    int err = store->log_outdated ? open_outdated_log(store)
                                  : commit_log_batch(store);

    if (err != 0) {
        return err;
    }
    /* Delete the history when joining a new ensemble, because it may contain
     * writes that the new ensemble has lost. */
    if (store->options.history &&
        cluster_id_is_successor(op->cluster_id, store->state.cluster_id)) {
        chapters_remove_all(
            &store->chapters,
            "a new ensemble has replaced this server's ensemble");
    }
    store->state.epoch_accepted = op->epoch_accepted;
    store->state.epoch_current = op->epoch_current;
    store->state.import_stamp = op->import_stamp;
    if (op->epoch_current != 0) {
        /* The server has finished resynchronizing. */
        store->state.flags &= ~STATE_RECOVERING;
    }
    store->state.flags &= ~STATE_STANDALONE;
    memcpy(store->state.cluster_id, op->cluster_id,
           sizeof(store->state.cluster_id));
    store->state.checkpoint = store->log.checkpoint;
    store->state.batch = store->log.number;
    err = store->restoring ? store_finish_restore(store)
                           : state_write(&store->fs, &store->state);
    /* The first leader's import is the start of the history. Without log
     * records, no checkpoint is being written in the meantime. */
    if (err == 0 && was_fresh_import && store->options.history &&
        store->log.last <= store->state.base) {
        store_begin_chapter_if_due(store);
    }
    return err;
}

static int truncate_log(struct store *store, const struct store_op *op)
{
    struct state next = store->state;
    int err = commit_log_batch(store);

    if (op->zxid >= store->log.last || op->zxid < store->log.floor) {
        return err != 0 ? err : log_truncate(&store->log, op->zxid);
    }
    /* Update the state files first, so that neither they nor the end record
     * refer to records that have been removed. If the log becomes empty, only
     * the state files record the zxid at which the log continues. */
    next.batch = 0;
    next.log_end = store->fs.sync ? op->zxid : 0;
    if (op->zxid == store->log.floor) {
        next.base = op->zxid;
    }
    if (err == 0) {
        err = state_write(&store->fs, &next);
        store->state = next;
    }
    return err != 0 ? err : log_truncate(&store->log, op->zxid);
}

static int run_log_op(struct store *store, const struct store_op *op)
{
    CHECK(!store->fs.read_only);
    if (op->type == STORE_APPEND) {
        return append_record(store, op);
    }
    if (op->probe) {
        return file_touch_dir(&store->fs, store->fs.log_dir);
    }
    return op->type == STORE_EPOCHS
               ? write_epochs(store, op)
               : store_handle_corruption(store, truncate_log(store, op));
}

/* Returns the zxid up to which the log must be purged even if learners need the
 * records. The retained segments may use half of the space that would be free
 * without them, after the reserve and the next segment are subtracted. */
static zxid_t retention_limit(const struct store *store, uint64_t bytes_max)
{
    const struct log *log = &store->log;
    uint64_t free_bytes = file_free_bytes(store->fs.log_dir), retained = 0;
    uint64_t margin =
        store->reserves[store->dirs_count - 1].size + log->segment_size;
    size_t i;

    for (i = 1; i < log->count && log->segments[i].before <= log->checkpoint;
         i++) {
        retained += log->segments[i - 1].size;
    }
    for (i = 0; retained > 0 &&
                (retained > bytes_max || retained + margin > free_bytes);
         i++) {
        retained -= log->segments[i].size;
        free_bytes += free_bytes == UINT64_MAX ? 0 : log->segments[i].size;
    }
    return i == 0 ? 0 : log->segments[i].before;
}

static int purge_log(struct store *store, const struct store_op *op)
{
    zxid_t durable = store->log.checkpoint;
    int err = log_finish_segment(&store->log, op->cleanup.log);

    if (err == 0 && op->retained_bytes_max != 0) {
        err = log_purge(&store->log,
                        retention_limit(store, op->retained_bytes_max));
    }
    return err != 0 ? err
                    : log_purge(&store->log,
                                op->zxid < durable ? op->zxid : durable);
}

static int begin_snapshot(struct store *store, const struct store_op *op)
{
    if (op->lost_txns && store_quarantine_lost_txns(store) != 0) {
        return ERR_IO;
    }
    if (op->diverged && store_keep_diverged_data(store) != 0) {
        return ERR_IO;
    }
    return store_check_snapshot_space(
        store, checkpoint_stage_begin(&store->checkpoint));
}

/* Completes a received snapshot, makes it the current generation, and starts an
 * empty log after it. */
static int finish_snapshot(struct store *store, const struct store_op *op,
                           struct store_members *members)
{
    struct state next = store->state;
    int err = store_check_snapshot_space(
        store, checkpoint_stage_end(&store->checkpoint, op->zxid));

    if (err == 0) {
        err = checkpoint_read_members(&store->checkpoint.next,
                                      store->checkpoint.fs, members);
    }
    if (err != 0) {
        return err;
    }
    if (op->lost_txns && store->options.history) {
        chapters_drop_all(&store->chapters,
                          "the ensemble has lost transactions of this history");
    }
    next.generation = store->checkpoint.next.generation;
    next.base = op->zxid;
    next.checkpoint = op->zxid;
    next.batch = 0;
    next.log_end = 0;
    err = state_write(&store->fs, &next);
    if (err != 0) {
        return err;
    }
    store->state = next;
    if (!op->lost_txns) {
        log_retain_all_for_history(&store->log);
    }
    checkpoint_install_snapshot(&store->checkpoint);
    memcpy(store->checkpoint_dir, store->checkpoint.live.dir, STORE_PATH_SIZE);
    store->log.checkpoint = op->zxid;
    log_restart(&store->log, next.generation, op->zxid);
    chapters_begin_new(&store->chapters, &store->state, &store->checkpoint.live,
                       true);
    log_event(LOG_INFO, "copy_taken", "zxid=0x%llx",
              (unsigned long long)op->zxid);
    return 0;
}

static int read_log(struct store *store, const struct store_op *op,
                    struct store_result *result)
{
    struct buf list = {0};
    int err = log_read(&store->log, op->zxid, op->size_max, &list,
                       &result->zxid, &result->last);

    if (err == 0) {
        result->payload = blob_copy(buf_bytes(&list));
    }
    buf_deinit(&list);
    return err;
}

static void run_background_op(struct store *store, const struct store_op *op,
                              struct store_result *result)
{
    switch (op->type) {
        case STORE_PURGE:
            result->err = purge_log(store, op);
            result->zxid = store->log.floor;
            break;
        case STORE_READ_LOG:
            result->err =
                store_handle_corruption(store, read_log(store, op, result));
            break;
        case STORE_SNAP_BEGIN:
            result->err = begin_snapshot(store, op);
            break;
        case STORE_SNAP_END:
            result->err = finish_snapshot(store, op, &result->members);
            break;
        case STORE_CHECKPOINT:
        case STORE_SNAP_CHUNK:
        case STORE_READ_SNAP:
        case STORE_READ_CLOSE:
            store_run_checkpoint(store, op, result);
            store_finish_checkpoint(store, op, result);
            break;
        case STORE_EPOCHS:
        case STORE_APPEND:
        case STORE_TRUNCATE:
            UNREACHABLE();
    }
}

void store_run(struct store *store, const struct store_op *ops, size_t count,
               struct store_result *results)
{
    int failed = store->failed ? ERR_IO : 0;
    zxid_t committed = store->log.committed;
    bool appended = false;

    store->idle_rounds = 0;
    for (size_t i = 0; i < count; i++) {
        results[i] = (struct store_result){
            .type = ops[i].type,
            .owner = ops[i].owner,
            .seq = ops[i].seq,
            .reader_id = ops[i].reader_id,
            .zxid = ops[i].zxid,
        };
        appended |= ops[i].type == STORE_APPEND;
        if (ops[i].type == STORE_APPEND && ops[i].zxid_committed > committed) {
            committed = ops[i].zxid_committed;
        }
    }
    store->log.committed = committed;
    for (size_t i = 0; i < count && failed == 0; i++) {
        if (i + 2 < count) {
            prefetch(ops[i + 2].payload, 4 * CACHE_LINE);
        }
        if (store_op_is_log(ops[i].type)) {
            results[i].err = run_log_op(store, &ops[i]);
            failed = results[i].err == ERR_NOT_FOUND ? 0 : results[i].err;
        }
    }
    failed = failed != 0 ? failed : commit_log_batch(store);
    if (failed == 0 && appended) {
        failed = record_log_not_empty(store);
    }
    for (size_t i = 0; i < count && failed == 0; i++) {
        if (!store_op_is_log(ops[i].type)) {
            run_background_op(store, &ops[i], &results[i]);
            failed = results[i].err == ERR_IO ? ERR_IO : 0;
        }
    }
    if (failed == 0) {
        return;
    }
    /* Fail all operations of the batch, even those that became durable, because
     * the process is about to exit. */
    store->failed = true;
    for (size_t i = 0; i < count; i++) {
        results[i].err = results[i].err == 0 ? failed : results[i].err;
    }
}

int store_do_maintenance(struct store *store)
{
    uint64_t free_bytes;
    int err;

    if (store->failed || store->fs.read_only) {
        return store->failed ? ERR_IO : 0;
    }
    free_bytes = reserve_disk_free_bytes(&store->reserves[0]);
    /* Abort a running merge if disk space is low. A merge advances only with
     * new checkpoints, which are rare while writes are being rejected. */
    if (reserve_disk_is_low(&store->reserves[0], free_bytes)) {
        checkpoint_merge_abort(&store->checkpoint);
    }
    store_update_merge_space(store, free_bytes);
    store_begin_chapter_if_due(store);
    err = log_preallocate_segment(&store->log);
    /* Segments of another generation may belong to the quarantined data, if
     * their volume was mounted late. Keep them until a snapshot has arrived. */
    if (err == 0 && ((store->state.flags & STATE_RECOVERING) == 0 ||
                     store->state.base != 0)) {
        err = log_collect_garbage(&store->log);
    }
    if (err == 0) {
        err = checkpoint_collect_garbage(&store->checkpoint);
    }
    store->failed = err != 0;
    return err == 0 ? 0 : ERR_IO;
}

/* Flushes the buffered checkpoint records if the history is waiting for a
 * checkpoint on disk to begin a new chapter. On an idle server, no further
 * checkpoint would trigger the flush. */
static int flush_for_history(struct store *store)
{
    struct checkpoint *checkpoint = &store->checkpoint;
    int err = 0;

    if (!store->low &&
        chapters_want_new_chapter(&store->chapters, checkpoint->marker.zxid)) {
        err = store_handle_corruption(store, checkpoint_flush(checkpoint));
        store->log.checkpoint = checkpoint_durable_zxid(checkpoint);
    }
    return err == ERR_BUSY ? 0 : err;
}

int store_run_idle_tasks(struct store *store)
{
    int err;

    if (store->failed || store->fs.read_only) {
        return store->failed ? ERR_IO : 0;
    }
    err = log_append_empty_batch(&store->log);
    /* The first round has synced the empty batch. Leave the end record to the
     * second round, so that a new write never waits for both syncs. */
    if (err == 0 && store->idle_rounds > 0) {
        err = end_record_sync(&store->end_record, &store->fs);
    }
    for (size_t i = 0; i < store->dirs_count && err == 0; i++) {
        err = reserve_replenish(&store->reserves[i]);
    }
    if (err == 0) {
        err = flush_for_history(store);
    }
    if (err == 0) {
        err = store_do_maintenance(store);
    }
    store->idle_rounds++;
    if (store->idle_rounds % MEASURE_EVERY == 1) {
        store_update_disk_usage(store);
    }
    store->failed = err != 0;
    return err == 0 ? 0 : ERR_IO;
}

static uint64_t total_bytes_written(const struct store *store)
{
    return __atomic_load_n(&store->fs.counts.bytes_written, __ATOMIC_RELAXED) +
           __atomic_load_n(&store->checkpoint_fs.counts.bytes_written,
                           __ATOMIC_RELAXED);
}

static bool disk_was_full(const struct store *store)
{
    bool full = store->log.disk_full;

    for (size_t i = 0; i < store->dirs_count; i++) {
        full = full || store->reserves[i].released;
    }
    return full;
}

bool store_space_is_stale(const struct store *store)
{
    return total_bytes_written(store) > store->space_stale_at ||
           (!store->low && disk_was_full(store));
}

static bool history_must_shrink(const struct store *store)
{
    const struct chapters *chapters = &store->chapters;

    return file_free_bytes(store->fs.log_dir) < chapters->log_free_min ||
           file_free_bytes(store->fs.data_dir) <
               chapters->data_free_min + atomic_load(&chapters->merge_bytes);
}

/* Deletes the oldest chapters if disk space is low. The history thread normally
 * frees space earlier, but a burst of writes or another program can fill the
 * disk between two of that thread's checks. */
static void shrink_history(struct store *store)
{
    if (store->fs.reclaim_space == NULL || !history_must_shrink(store)) {
        return;
    }
    while (chapters_drop_oldest(&store->chapters) &&
           history_must_shrink(store)) {
    }
    for (size_t i = 0; i < store->dirs_count; i++) {
        while (reserve_disk_free_bytes(&store->reserves[i]) <
                   store->reserves[i].size &&
               store_fs_reclaim_space(&store->fs)) {
        }
    }
}

void store_space(struct store *store, struct store_space *space)
{
    /* Do this here because store_do_maintenance() is not called during a long
     * checkpoint operation. The next operation reports a failure. */
    if (store->space_checked && !store->failed &&
        end_record_start_writeback(&store->end_record, &store->fs) != 0) {
        store->failed = true;
    }
    shrink_history(store);
    *space = (struct store_space){.free_bytes = UINT64_MAX};
    for (size_t i = 0; i < store->dirs_count; i++) {
        struct reserve *reserve = &store->reserves[i];
        uint64_t free_bytes;

        /* Recreate the reserve here because a busy store never calls
         * store_run_idle_tasks(). Skip this in the first call, which happens
         * during startup. */
        if (store->space_checked && !store->failed &&
            reserve_replenish(reserve) != 0) {
            store->failed = true; /* The next operation reports the failure. */
        }
        free_bytes = reserve_disk_free_bytes(reserve);
        if (free_bytes < space->free_bytes) {
            space->free_bytes = free_bytes;
            space->reserve_bytes = reserve->size;
        }
        space->low = space->low || free_bytes < reserve->size;
    }
    space->low = space->low || disk_was_full(store);
    store->space_checked = true;
    store->low = space->low;
    store->space_stale_at =
        space->reserve_bytes == 0
            ? UINT64_MAX
            : total_bytes_written(store) + space->reserve_bytes / RECHECK_SHARE;
}

static void add_io_counters(const struct store_fs *fs,
                            struct store_stats *stats)
{
    const struct store_fs_counters *counts = &fs->counts;
    uint64_t max = __atomic_load_n(&counts->sync_us_max, __ATOMIC_RELAXED);

    stats->syncs += __atomic_load_n(&counts->syncs, __ATOMIC_RELAXED);
    stats->bytes_written +=
        __atomic_load_n(&counts->bytes_written, __ATOMIC_RELAXED);
    stats->sync_us.sum +=
        __atomic_load_n(&counts->sync_us.sum, __ATOMIC_RELAXED);
    for (int i = 0; i < HISTOGRAM_BUCKETS; i++) {
        stats->sync_us.counts[i] +=
            __atomic_load_n(&counts->sync_us.counts[i], __ATOMIC_RELAXED);
    }
    stats->sync_us_max = max > stats->sync_us_max ? max : stats->sync_us_max;
}

void store_stats(const struct store *store, struct store_stats *stats)
{
    *stats = (struct store_stats){
        .data_bytes = __atomic_load_n(&store->data_bytes, __ATOMIC_RELAXED),
        .log_bytes = __atomic_load_n(&store->log_bytes, __ATOMIC_RELAXED),
        .damaged = __atomic_load_n(&store->damaged, __ATOMIC_RELAXED),
        .lost = __atomic_load_n(&store->lost, __ATOMIC_RELAXED),
    };
    add_io_counters(&store->fs, stats);
    add_io_counters(&store->checkpoint_fs, stats);
}
