/* Verifies the state files, the log and the checkpoint before the server uses
 * them at startup. */
#include <dirent.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "proto/server_id.h"
#include "store/old/old_checkpoint.h"
#include "store/store_internal.h"

/* Verifies the checkpoint files. An interrupted format conversion can leave
 * both runs and LevelDB files in the directory. In that case, the format number
 * in the state files decides which files are valid. */
static int verify_checkpoint(struct store *store)
{
    bool exists = false;
    int err =
        store->state.format < STATE_FORMAT
            ? 0
            : checkpoint_verify(&store->fs, store->checkpoint_dir, &exists);

    return err != 0 || exists ? err
                              : leveldb_scan(&store->fs, store->checkpoint_dir,
                                             &store->leveldb);
}

/* Returns true if the caller accepts a log that does not match the other files.
 * A log without any valid batch is never accepted, because the log's volume may
 * not be mounted or may belong to another server. */
static bool accept_outdated_log(struct store *store)
{
    store->log_outdated =
        store->options.accept_outdated_log && store->log.number > 0;
    return store->log_outdated;
}

/* Reports corruption if the log ends before the batch or the record that is
 * known to be durable. What looked like a torn write is then a loss of synced
 * data. A garbled end is also corruption, because each append rewrites a sector
 * that contains acknowledged records, and the end record may lag behind. */
static int check_log_end(struct store *store)
{
    const struct log *log = &store->log;
    const struct segment *last = NULL;
    char path[STORE_PATH_SIZE];
    char what[160];

    if (log->number < store->state.batch) {
        (void)snprintf(what, sizeof(what),
                       "the end of the log is missing: the log ends at write "
                       "number %" PRIu64 ", but write number %" PRIu64
                       " had been synced to disk",
                       log->number, store->state.batch);
    } else if (log->last < store->state.log_end) {
        (void)snprintf(what, sizeof(what),
                       "the end of the log is missing: the log ends at zxid "
                       "0x%" PRIx64 ", but zxid 0x%" PRIx64
                       " had been synced to disk",
                       log->last, store->state.log_end);
    } else if (log->tail_garbled) {
        (void)snprintf(what, sizeof(what),
                       "the log ends with invalid data that may have replaced "
                       "synced records");
    } else {
        return 0;
    }
    if (accept_outdated_log(store)) {
        return 0;
    }
    if (log->count == 0) {
        store_fs_join_path(path, store->fs.log_dir, "log.*");
        return store_fs_report_corruption(&store->fs, path, 0, what);
    }
    last = &log->segments[log->count - 1];
    log_segment_path(log, last, path);
    return store_fs_report_corruption(&store->fs, path, last->end, what);
}

/* Returns the more serious of two error codes. An I/O error in b takes
 * precedence over corruption in a. */
static int more_serious_error(int a, int b)
{
    return a == 0 || b == ERR_IO ? b : a;
}

/* Returns true if the server has never accepted an epoch, written to its log,
 * received a snapshot or lost data. */
static bool state_is_unused(const struct state *state)
{
    return state->epoch_accepted == 0 && state->epoch_current == 0 &&
           state->base == 0 && state->checkpoint == 0 && state->batch == 0 &&
           state->flags == 0;
}

/* Checks that the data belongs to this server ID. The data includes the
 * server's epoch promises, so using it under another ID would break the
 * promises of two servers. The server adopts data that has no ID yet, and data
 * left by a start that failed before making any promise. */
static int check_server_id(struct store *store)
{
    uint64_t id = store->options.server_id;
    uint64_t found = store->state.server_id;
    char path[STORE_PATH_SIZE];
    char text[200];

    if (id == 0 || id == found) {
        return 0;
    }
    if (found == 0 || state_is_unused(&store->state)) {
        /* Data without a server ID comes from a standalone server, but only
         * since format 3. Older releases did not record the ID even in an
         * ensemble. */
        if (store->state.format >= STATE_FORMAT &&
            !state_is_unused(&store->state)) {
            store->state.flags |= STATE_STANDALONE;
        }
        store->state.server_id = id;
        store->repair_state = true;
        return 0;
    }
    store_fs_join_path(path, store->fs.data_dir, "state.0");
    (void)snprintf(text, sizeof(text),
                   "the data belongs to server %" PRIu64
                   ", but myid contains %" PRIu64
                   "; using another server's data is unsafe (correct myid, or "
                   "start with an empty directory)",
                   server_number(found), server_number(id));
    (void)store_fs_report_error(&store->fs, path, text);
    store->fs.err = ERR_INVALID;
    return ERR_INVALID;
}

/* Reports each corrupt state file. A normal start instead repairs one corrupt
 * file from the other copy. */
static int report_corrupt_state_files(struct store *store,
                                      const struct state_found *found)
{
    int err = 0;

    for (int i = 0; i < STATE_SLOTS; i++) {
        char path[STORE_PATH_SIZE];

        if (found->slots[i] == STATE_BAD) {
            store_fs_join_path(path, store->fs.data_dir,
                               i == 0 ? "state.0" : "state.1");
            err = store_fs_report_corruption(&store->fs, path, 0,
                                             "state file checksum mismatch");
        }
    }
    return err;
}

/* Reports an unfinished quarantine as corruption. The remaining files cannot be
 * trusted, because some files may already have been moved. */
static int report_pending_quarantine(struct store *store)
{
    char path[STORE_PATH_SIZE];

    store_fs_join_path(path, store->fs.data_dir, "state.0");
    return store_fs_report_corruption(
        &store->fs, path, 0,
        "an earlier run marked the data for quarantine, because it was corrupt "
        "or its ensemble had been replaced");
}

static int find_data_files(struct store *store, bool *found)
{
    const char *const dirs[] = {store->fs.data_dir, store->fs.log_dir};
    int err = 0;

    *found = false;
    for (size_t i = 0; i < 2 && err == 0; i++) {
        DIR *dir = opendir(dirs[i]);
        const char *name;

        while ((name = file_next_dir_entry(&dir)) != NULL) {
            *found = *found || checkpoint_is_dir_name(name) ||
                     (strncmp(name, "log.", 4) == 0 &&
                      strcmp(name, "log.next") != 0);
        }
        err = file_check_listing(&store->fs, dirs[i]);
    }
    return err;
}

/* Handles missing state files. Initializes a new store if the directories
 * contain no data, and otherwise reports corruption. */
static int handle_missing_state(struct store *store)
{
    char path[STORE_PATH_SIZE];
    bool found;
    int err = find_data_files(store, &found);

    if (err != 0) {
        return err;
    }
    if (found) {
        store_fs_join_path(path, store->fs.data_dir, "state.0");
        return store_fs_report_corruption(&store->fs, path, 0,
                                          "state files are missing or empty, "
                                          "but the directory contains data");
    }
    store->fresh = true;
    err = state_init_new(&store->fs, &store->state);
    store->state.server_id = store->options.server_id;
    return err;
}

static int verify_state_files(struct store *store)
{
    struct state_found found;
    int err = state_load(&store->fs, &store->state, &found);

    if (err == ERR_NOT_FOUND) {
        return handle_missing_state(store);
    }
    store->repair_state = found.repair;
    if (err == 0) {
        err = check_server_id(store);
    }
    if (err == ERR_IO || err == ERR_INVALID) {
        return err;
    }
    if (err == ERR_CORRUPT || store->fs.found != NULL) {
        return report_corrupt_state_files(store, &found);
    }
    if ((store->state.flags & STATE_QUARANTINING) != 0 && !store->restoring) {
        return report_pending_quarantine(store);
    }
    for (int i = 0; i < STATE_SLOTS; i++) {
        if (found.slots[i] == STATE_BAD) {
            log_event(LOG_WARN, "state_repaired",
                      "file=state.%d offset=0 reason=checksum other=state.%d",
                      i, 1 - i);
        }
    }
    return 0;
}

int store_verify_files(struct store *store)
{
    int err = verify_state_files(store);
    int next;

    if (err == ERR_INVALID || (err != 0 && store->state.generation == 0)) {
        /* Skip the remaining checks, because the data belongs to another server
         * or release, or there is no valid state file to check it against. */
        return err;
    }
    if (!checkpoint_dir_path(&store->fs, store->state.generation,
                             store->checkpoint_dir)) {
        return store_fs_report_errno(&store->fs, "open", store->checkpoint_dir);
    }
    if (err == 0 && !store->fresh) {
        err = end_record_load(&store->fs, &store->state);
    }
    next = log_scan(&store->log, &store->fs, &store->state);
    err = more_serious_error(err, next);
    if (err == 0) {
        err = check_log_end(store);
    }
    if (!store->fresh && (err == 0 || store->fs.found != NULL)) {
        next = verify_checkpoint(store);
        err = more_serious_error(err, next);
    }
    return err;
}

int store_open_checkpoint(struct store *store)
{
    const char *dir = store->checkpoint_dir;
    int err = 0;

    if (!store->fs.read_only) {
        /* Delete any temporary copy of the checkpoint that an interrupted start
         * left behind. */
        file_remove_dir(store->copy_dir);
    }
    if (store->leveldb.exists) {
        dir = store->copy_dir;
        err = old_checkpoint_convert(&store->fs, store->checkpoint_dir, dir,
                                     store->state.generation);
        if (err == ERR_BUSY) {
            err =
                store_report_disk_full(store, "rewrite the checkpoint in", dir);
        }
    }
    return err != 0 ? err
                    : checkpoint_open(&store->checkpoint, &store->fs, dir,
                                      store->state.generation);
}

/* Reports corruption because the checkpoint is older than `known`, the zxid
 * that the log or the state files record as durable. If a LevelDB file of an
 * older release has a torn tail, the report names that file, because the tail
 * must have been durable. */
static int report_stale_checkpoint(struct store *store, zxid_t known)
{
    const struct leveldb_scan *scan = &store->leveldb;
    char what[160];

    (void)snprintf(what, sizeof(what),
                   "checkpoint is outdated: it is at zxid 0x%" PRIx64
                   ", but a checkpoint at 0x%" PRIx64
                   " had been synced to disk",
                   store->checkpoint.marker.zxid, known);
    if (scan->log.torn) {
        return store_fs_report_corruption(&store->fs, scan->log.path,
                                          scan->log.offset, what);
    }
    if (scan->manifest.torn) {
        return store_fs_report_corruption(&store->fs, scan->manifest.path,
                                          scan->manifest.offset, what);
    }
    return store_fs_report_corruption(&store->fs, store->checkpoint_dir, 0,
                                      what);
}

/* Returns true if dataDir is internally consistent but was copied earlier than
 * the log, and either the checkpoint or the log contains a whole tree. */
static bool data_dir_is_older_than_log(const struct store *store)
{
    const struct state *state = &store->state;
    const struct log *log = &store->log;
    zxid_t marker = store->checkpoint.marker.zxid;

    if (store->leveldb.exists || marker < state->checkpoint ||
        marker < state->base) {
        return false;
    }
    if (marker < log->checkpoint) {
        return marker != 0 || log->floor == 0;
    }
    return log->floor <= marker && state->epoch_current != 0 &&
           state->epoch_accepted < zxid_epoch(log->last);
}

int store_check_consistency(struct store *store)
{
    const struct log *log = &store->log;
    zxid_t marker = store->checkpoint.marker.zxid;
    zxid_t known = store->state.checkpoint > log->checkpoint
                       ? store->state.checkpoint
                       : log->checkpoint;
    char path[STORE_PATH_SIZE];
    char what[160];
    uint64_t offset = 0;

    if (data_dir_is_older_than_log(store) && accept_outdated_log(store)) {
        return 0;
    }
    known = known > store->state.base ? known : store->state.base;
    if (marker < known) {
        return report_stale_checkpoint(store, known);
    }
    if (log->count == 0 || (log->count == 1 && log->drop_last)) {
        if (marker == store->state.base || accept_outdated_log(store)) {
            return 0;
        }
        store_fs_join_path(path, store->fs.log_dir, "log.*");
        (void)snprintf(what, sizeof(what),
                       "the transaction log that follows the checkpoint is "
                       "missing; the checkpoint is at zxid 0x%" PRIx64,
                       marker);
        return store_fs_report_corruption(&store->fs, path, 0, what);
    }
    if (log->floor > marker) {
        log_segment_path(log, &log->segments[0], path);
        (void)snprintf(
            what, sizeof(what),
            "transactions are missing: the log begins after zxid 0x%" PRIx64
            ", but the checkpoint is at 0x%" PRIx64,
            log->floor, marker);
        return store_fs_report_corruption(&store->fs, path, 0, what);
    }
    if (log->last < marker && !accept_outdated_log(store)) {
        const struct segment *last =
            &log->segments[log->count - (log->drop_last ? 2 : 1)];

        log_segment_path(log, last, path);
        offset = last->end;
        (void)snprintf(
            what, sizeof(what),
            "transactions are missing: the log ends at zxid 0x%" PRIx64
            ", but the checkpoint is at 0x%" PRIx64,
            log->last, marker);
        return store_fs_report_corruption(&store->fs, path, offset, what);
    }
    return 0;
}
