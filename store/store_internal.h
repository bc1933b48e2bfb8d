/* The definition of struct store, and the functions that are private to
 * store/. */
#ifndef CORRAL_STORE_STORE_INTERNAL_H
#define CORRAL_STORE_STORE_INTERNAL_H

#include "store/chapters.h"
#include "store/checkpoint.h"
#include "store/end_record.h"
#include "store/lock.h"
#include "store/log.h"
#include "store/old/leveldb_scan.h"
#include "store/reserve.h"
#include "store/state.h"
#include "store/store.h"
#include "store/store_fs.h"

struct store {
    struct store_fs fs;
    /* Separate error state and counters for checkpoint operations, used once
     * the store is open. */
    struct store_fs checkpoint_fs;
    struct store_options options;
    struct lock locks[2];
    struct state state;
    struct log log;
    struct end_record end_record;
    struct checkpoint checkpoint;
    struct chapters chapters;
    struct reserve reserves[2];
    /* 1 if the log and the data share a directory, otherwise 2. */
    size_t dirs_count;
    struct durable_state durable;
    char checkpoint_dir[STORE_PATH_SIZE];
    /* The temporary directory in which an older release's checkpoint is
     * converted. */
    char copy_dir[STORE_PATH_SIZE];
    bool fresh; /* True if the directories were empty at startup. */
    /* True if the state files must be rewritten at startup. */
    bool repair_state;
    bool log_outdated; /* See store_log_is_outdated(). */
    /* The N of the directory damaged.N that store_find_quarantined() found. */
    uint64_t restorable;
    bool restoring; /* True while that directory's data is being restored. */
    /* The result of verifying an older release's LevelDB checkpoint. */
    struct leveldb_scan leveldb;
    bool failed;
    bool space_checked; /* True once store_space() has been called. */
    bool low; /* True if store_space() last reported low disk space. */
    /* When the store's total of bytes written reaches this value, the result of
     * store_space() becomes stale. */
    uint64_t space_stale_at;
    /* The number of store_run_idle_tasks() calls since the last operation. */
    unsigned idle_rounds;
    /* Values for store_stats(). Access them atomically. */
    uint64_t data_bytes, log_bytes, damaged, lost;
};

/* ---- examine.c */
/* Verifies the state files, the log and the checkpoint without modifying them.
 * On failure, records an error message and returns ERR_CORRUPT, ERR_INVALID or
 * ERR_IO. */
int store_verify_files(struct store *store);
/* Checks that the checkpoint's zxid is consistent with the log and the state
 * files. The checkpoint must be open. */
int store_check_consistency(struct store *store);
/* Opens the checkpoint. An older release's checkpoint is first converted in a
 * temporary directory, and the original is not modified. */
int store_open_checkpoint(struct store *store);

/* ---- quarantine.c */
/* Quarantines corrupt data and creates an empty store that is in the recovering
 * state and keeps the accepted epoch. The log and the checkpoint must be
 * closed, and the directories must be locked. Returns 0 or ERR_IO. */
int store_quarantine(struct store *store);
/* Finds the quarantined data of a recovering store, collects the files in one
 * directory damaged.N per volume, and writes the paths to data_dir and log_dir.
 * Returns 0, ERR_NOT_FOUND or ERR_IO. */
int store_find_quarantined(struct store *store, char *data_dir, char *log_dir);
/* Replaces the closed log and checkpoint with the quarantined data. The
 * quarantine flag stays set until store_finish_restore() writes the state
 * files, so a start after a crash quarantines the data again. Both return 0 or
 * ERR_IO. */
int store_begin_restore(struct store *store);
int store_finish_restore(struct store *store);
/* Creates `kept`, a subdirectory of dir, and moves the log and checkpoint files
 * from dir into it. Returns 0 or ERR_IO. */
int store_move_files(struct store *store, const char *dir, const char *kept);
/* Deletes a directory that store_move_files() has filled. Errors are
 * ignored. */
void store_remove_moved_files(const char *path);
/* Returns the N of the newest quarantine directory damaged.N if it contains
 * data, and otherwise 0. */
uint64_t store_last_quarantine_number(const struct store *store);
/* Keeps a copy of the open store in a new directory lost.N. No checkpoint
 * operation may be running. Returns 0 or ERR_IO. */
int store_quarantine_lost_txns(struct store *store);
/* Keeps the checkpoint and the log in the subdirectory "diverged", unless that
 * directory exists or space is short. Returns ERR_IO if a sync fails, and only
 * logs other failures. */
int store_keep_diverged_data(struct store *store);
/* Returns the N of the newest directory lost.N if it contains data, and
 * otherwise 0. */
uint64_t store_last_lost_number(const struct store *store);

/* ---- checkpoint_thread.c */
/* Converts ERR_BUSY to the fatal error ERR_IO, because a server cannot continue
 * if the disk fills up while it receives a snapshot. Returns any other err
 * unchanged. */
int store_check_snapshot_space(struct store *store, int err);
/* Handles corruption in the store's own files. If err is ERR_CORRUPT, records
 * the corruption and returns the fatal error ERR_IO; store_failure() then names
 * the file and offset. Returns any other err unchanged. */
int store_handle_corruption(struct store *store, int err);
/* Updates the amount of disk space that a checkpoint merge may use. Must not be
 * called while a checkpoint operation is running. */
void store_update_merge_space(struct store *store, uint64_t free_bytes);

/* Begins a new chapter of the history if one is due. Must not be called while a
 * checkpoint operation is running. */
void store_begin_chapter_if_due(struct store *store);

/* ---- store.c */
/* Deletes the reserve files. Returns true if that freed any space. */
bool store_release_reserves(struct store *store);
/* Records a "no space left" error for the operation and file, and returns
 * ERR_IO. */
int store_report_disk_full(struct store *store, const char *operation,
                           const char *file);

/* ---- open.c */
/* Allocates a store without opening it. Returns NULL if a directory's path is
 * too long. The caller must free the result with store_destroy(). */
struct store *store_create(const struct store_options *options);
void store_destroy(struct store *store);
/* Creates the store's directories if necessary, and locks them. */
int store_lock_dirs(struct store *store);
/* Copies the store's error message to error, destroys the store, and returns
 * err. */
int store_abort_open(struct store *store, int err, char *error,
                     size_t error_size);
/* Records that the log is durable up to its last record. Call it before that
 * record is acknowledged. Returns 0 or ERR_IO. */
int store_record_log_end(struct store *store);
/* Updates the disk usage that store_stats() reports. */
void store_update_disk_usage(struct store *store);

#endif
