/* Converts the checkpoint back to LevelDB for older releases. The LevelDB files
 * are written into the same directory as the runs. Until the state files are
 * rewritten with the older format number, the runs are authoritative and a
 * start deletes the LevelDB files. Afterwards, the LevelDB files are
 * authoritative and a start deletes the runs. */
#include "store/old/downgrade.h"

#include <leveldb/c.h>
#include <stdio.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/err.h"
#include "store/old/old_checkpoint.h"
#include "store/store_internal.h"

#define BATCH_BYTES ((size_t)1 << 20)

/* Adds a checkpoint entry to a LevelDB write batch, with the generation
 * inserted into its key. `key` is a scratch buffer. */
static void add_entry_to_batch(leveldb_writebatch_t *batch, struct slice raw,
                               uint32_t generation, struct buf *key)
{
    struct record_entry entry;
    uint8_t *to;

    /* The run cursor has already parsed the entry. */
    CHECK(record_next(&raw, &entry) == 0);
    buf_clear(key);
    buf_append(key, slice_make(entry.key.ptr, 1));
    to = buf_extend(key, OLD_KEY_HEADER - 1);
    bytes_store32(to, generation);
    buf_append(key, slice_after(entry.key, 1));
    leveldb_writebatch_put(batch, (const char *)key->data, key->len,
                           (const char *)entry.value.ptr,
                           entry.value.len + 4); /* Include the value's CRC. */
}

/* Writes a batch to LevelDB and clears it. Every batch is synced, because
 * LevelDB may switch to a new log file and close the previous one without
 * syncing it. */
static int write_batch(struct store *store, leveldb_t *db,
                       leveldb_writebatch_t *batch)
{
    leveldb_writeoptions_t *options = leveldb_writeoptions_create();
    char *text = NULL;

    leveldb_writeoptions_set_sync(options, store->fs.sync);
    leveldb_write(db, options, batch, &text);
    leveldb_writeoptions_destroy(options);
    leveldb_writebatch_clear(batch);
    return text == NULL ? 0
                        : old_checkpoint_report_error(
                              &store->fs, store->checkpoint.live.dir, text);
}

static int write_records(struct store *store, leveldb_t *db)
{
    const struct checkpoint_files *live = &store->checkpoint.live;
    leveldb_writebatch_t *batch = leveldb_writebatch_create();
    const struct run_entry *entry = NULL;
    struct run_merge merge;
    struct acl_expander *expander = acl_expander_create();
    struct buf key = {0}, raw = {0};
    size_t size = 0;
    int err = run_merge_open(&merge, &store->fs, live->runs, live->count);

    while (err == 0 && (entry = run_merge_entry(&merge)) != NULL) {
        buf_clear(&raw);
        if (acl_expander_convert(expander, entry->raw, &raw) != 0) {
            err = store_fs_report_corruption(&store->fs, live->dir, 0,
                                             "an ACL record is missing");
        } else if (raw.len > 0) {
            add_entry_to_batch(batch, buf_bytes(&raw), live->generation, &key);
            size += raw.len;
        }
        if (size >= BATCH_BYTES) {
            err = write_batch(store, db, batch);
            size = 0;
        }
        err = err != 0 ? err : run_merge_next(&merge);
    }
    err = err != 0 ? err : write_batch(store, db, batch);
    run_merge_close(&merge);
    acl_expander_destroy(expander);
    buf_deinit(&key);
    buf_deinit(&raw);
    leveldb_writebatch_destroy(batch);
    return err;
}

static int write_database(struct store *store)
{
    const char *dir = store->checkpoint.live.dir;
    leveldb_options_t *options = leveldb_options_create();
    char *text = NULL;
    leveldb_t *db;
    int err;

    leveldb_options_set_create_if_missing(options, 1);
    leveldb_options_set_error_if_exists(options, 1);
    leveldb_options_set_compression(options, leveldb_no_compression);
    db = leveldb_open(options, dir, &text);
    if (text != NULL) {
        err = old_checkpoint_report_error(&store->fs, dir, text);
    } else {
        err = write_records(store, db);
        leveldb_close(db);
    }
    leveldb_options_destroy(options);
    return err != 0 ? err : file_sync_dir(&store->fs, dir);
}

static int refuse_unfinished_restore(struct store *store)
{
    (void)snprintf(store->fs.failure, sizeof(store->fs.failure),
                   "the log contains an unfinished restore (run the server "
                   "with this release until the server is serving, stop the "
                   "server, and try again)");
    return ERR_IO;
}

/* Removes the log up to its last restore. An older release would otherwise
 * replay that record, or send the record to a lagging learner. */
static int remove_restore_from_log(struct store *store)
{
    struct log *log = &store->log;
    int err;

    if (log->restore > log->checkpoint) {
        return refuse_unfinished_restore(store);
    }
    err = log_purge(log, log->restore);
    if (err != 0 || log->restore <= log->floor) {
        return err;
    }
    /* The restore is in the last segment, which a purge never removes. */
    if (log->last > log->checkpoint) {
        return refuse_unfinished_restore(store);
    }
    store->state.base = log->checkpoint;
    store->state.batch = 0;
    store->state.log_end = 0;
    err = state_write(&store->fs, &store->state);
    err = err != 0 ? err : log_retire_all(log);
    log_restart(log, store->state.generation, log->checkpoint);
    return err;
}

int store_downgrade(struct store *store, uint32_t *format)
{
    struct store_fs *fs = &store->fs;
    const struct checkpoint_files *live = &store->checkpoint.live;
    int err = store->log.restore != 0 ? remove_restore_from_log(store) : 0;

    if (err == 0 && store->state.format > STATE_FORMAT) {
        err = store_downgrade_history(store);
    }
    err = err != 0 ? err : write_database(store);
    if (err == ERR_BUSY) {
        err = store_report_disk_full(store, "write the older format in",
                                     live->dir);
    }
    if (err != 0) {
        /* If this cleanup fails, the next start deletes the LevelDB files. */
        (void)checkpoint_remove_stray_files(live, fs);
        store->failed = true;
        return err;
    }
    *format = durable_has_dynamic_members(&store->durable)
                  ? STATE_FORMAT_MEMBERS
                  : STATE_FORMAT_FIRST;
    store->state.format = *format;
    err = state_write(fs, &store->state);
    err = err != 0 ? err : checkpoint_remove_runs(fs, live->dir);
    store->failed = err != 0;
    return err;
}
