/* The server's persistent storage. Segment files hold the transaction log,
 * sorted files hold the checkpoint, and two state files hold the epochs.
 * docs/internals/disk-format.md specifies the format.
 *
 * All calls block. The event loop's thread opens and verifies the store before
 * the loop starts. Afterwards, only the disk thread and a second thread for
 * checkpoint operations use the store. If a write or a sync fails, the
 * operation's result is ERR_IO, store_failure() returns the reason, and the
 * caller must terminate the process. */
#ifndef CORRAL_STORE_STORE_H
#define CORRAL_STORE_STORE_H

#include "base/histogram.h"
#include "proto/store_op.h"

struct chapters;
struct store;

struct store_options {
    const char *data_dir; /* Created if it does not exist. */
    /* Created if it does not exist. May be the same as data_dir. */
    const char *log_dir;
    /* segment_size and reserve_size are reduced on a small disk. */
    /* The size of a log segment in bytes, normally 64 MB. */
    uint64_t segment_size;
    /* The size of the reserve file in each directory, or 0 for none. */
    uint64_t reserve_size;
    /* The size of the largest checkpoint that must be sorted in memory, or 0
     * for the default. */
    size_t checkpoint_bytes;
    bool sync; /* False skips all syncs (forceSync=no). */
    /* Verify the data without creating a lock file or modifying anything. */
    bool read_only;
    /* The server's ID in its ensemble, or 0 to skip the check that the data
     * belongs to this server. */
    uint64_t server_id;
    /* If true, corrupt data is quarantined in DIR/damaged.N, and the server
     * starts empty in the recovering state. Use this only in an ensemble, where
     * other servers have copies of the data. */
    bool quarantine;
    /* If true, a quarantine that an earlier run has begun is completed even if
     * the option quarantine is false. */
    bool finish_quarantine;
    /* If true, a log that is older or newer than the checkpoint and the state
     * files is not an error. See store_log_is_outdated(). */
    bool accept_outdated_log;
    /* If true, purged segments are kept for the archive (archive.h) instead of
     * being deleted. */
    bool archive;
    bool history; /* Retain files for the history (see chapters.h). */
};

/* Locks the directories, verifies all files, and truncates a torn tail of the
 * log. If options->quarantine is true, corrupt data is quarantined and logged
 * instead of causing a failure.
 *
 * On failure, sets *store to NULL and writes the reason to error, which must
 * have space for at least 512 bytes. The message includes the file and offset
 * of any corruption, or the ID of the process that is using the directory.
 * Returns ERR_IO, ERR_CORRUPT, ERR_BUSY if a directory is locked, or
 * ERR_INVALID if the data has a newer format or belongs to another server. */
int store_open(const struct store_options *options, struct store **store,
               char *error, size_t error_size);
/* Stops background work, appends a final empty batch to the log, syncs the
 * files, and unlocks the directories. Accepts NULL. */
void store_close(struct store *store);

/* Opens the quarantined data of a recovering store in read-only mode. Returns
 * ERR_NOT_FOUND if there is no such data, and otherwise behaves like
 * store_open(). The caller must close *copy before `store`. */
int store_open_quarantined(struct store *store, struct store **copy,
                           char *error, size_t error_size);
/* Replaces the store's incomplete data with the quarantined data. The caller
 * must first close the copy from store_open_quarantined(). The log is then
 * outdated (see store_log_is_outdated()). After an error, store_failure()
 * returns the reason. */
int store_restore_quarantined(struct store *store);

/* Moves all data of a stopped server into a new subdirectory named
 * "left.NUMBER" of the data and log directories, so that the server next starts
 * empty. Stores NUMBER in *number, or deletes the data if number is NULL.
 * Reports errors in the same way as store_open(). */
int store_move_data_aside(const struct store_options *options, uint64_t *number,
                          char *error, size_t error_size);
/* Returns true if dir contains a subdirectory "left.NUMBER", even if that
 * subdirectory is empty. */
bool store_was_moved_aside(const char *dir);
/* Returns true if the state files in such a subdirectory show that an ensemble
 * member has used the data. */
bool store_has_moved_member_data(const char *dir);

struct store_origin {
    uint64_t import_stamp; /* See struct durable_state. */
    uint32_t epoch_accepted;
    /* True if the store has never had data or accepted an epoch. */
    bool blank;
};
/* Reads the state files without opening or locking the store. Returns zeros if
 * these files cannot be read. */
struct store_origin store_read_origin(const char *data_dir);

/* Returns true if dir contains any file of a store. The lock and reserve files
 * are ignored, because even a failed start leaves them behind. */
bool store_exists_in_dir(const char *dir);
/* Like store_exists_in_dir(), but returns 1 or 0. Returns ERR_IO and sets errno
 * if dir cannot be listed. Use this function before overwriting files. */
int store_find_in_dir(const char *dir);
/* Returns true if dir exists but cannot be listed, and writes the reason to
 * text. Call this function before reporting that dir has no data. */
bool store_dir_is_unreadable(const char *dir, char *text, size_t size);
/* Returns 1 if no store has used dir, but dir contains a file that a store
 * would overwrite or remove. The file's path is then written to path. Otherwise
 * returns 0, or returns ERR_IO and sets errno if dir cannot be listed. */
int store_find_foreign_file(const char *dir, char *path, size_t size);
#define STORE_FOREIGN_TEXT                                                    \
    "Corral needs this file name but did not create the file (move the file " \
    "elsewhere, or give Corral a dedicated directory)"
/* Returns true if dir is empty or contains only the files of a store. */
bool store_owns_directory(const char *dir);

/* Returns the persistent state that was found when the store was opened. The
 * result is valid until the store is closed. */
const struct durable_state *store_durable_state(const struct store *store);
/* Returns true if the store was opened although the log does not match the
 * other files. The first operation must then be STORE_EPOCHS, which makes the
 * files consistent. Until then, a normal start still reports corruption. */
bool store_log_is_outdated(const struct store *store);
/* Returns the zxid of the first record of a log that has just been opened, or 0
 * if the log is empty. Unlike the durable state, includes an outdated log that
 * does not connect to the checkpoint. */
zxid_t store_log_first(const struct store *store);
/* Returns the ID of the ensemble member that the data belongs to, or 0. */
uint64_t store_server_id(const struct store *store);
/* Records the ensemble member that the data belongs to, or no member if id is
 * 0. Returns 0 or ERR_IO. */
int store_set_server_id(struct store *store, uint64_t id);
/* Returns the state that the store shares with the history thread. The result
 * is valid until the store is closed. */
struct chapters *store_chapters(struct store *store);
/* Returns the size of a log segment in bytes. On a small disk, it may be less
 * than the configured size. */
uint64_t store_segment_size(const struct store *store);

/* Executes a batch of operations, and stores the result of ops[i] in
 * results[i]. The log operations run first and in order, and the appends of one
 * call share one write and one fdatasync(). The caller keeps its references to
 * the payloads. */
void store_run(struct store *store, const struct store_op *ops, size_t count,
               struct store_result *results);
/* Returns true for checkpoint operations, which store_run_checkpoint() can
 * execute on a second thread, one at a time. Meanwhile the disk thread may
 * write to the log or check the free space, but TRUNCATE, SNAP_BEGIN and
 * SNAP_END must wait. The result of a checkpoint operation is final only after
 * the disk thread has called store_finish_checkpoint(). */
bool store_is_checkpoint_op(enum store_op_type type);
void store_run_checkpoint(struct store *store, const struct store_op *op,
                          struct store_result *result);
void store_finish_checkpoint(struct store *store, const struct store_op *op,
                             struct store_result *result);
/* Records that the data is corrupt although its checksums are valid. If the
 * option quarantine is enabled, the next start quarantines all data. Returns 0
 * or ERR_IO. */
int store_mark_corrupt(struct store *store);
/* Marks the data for quarantine regardless of the options, because a new
 * ensemble has replaced it. Returns 0 or ERR_IO. */
int store_mark_replaced(struct store *store);
/* Performs idle-time maintenance: appends an empty batch after the log's last
 * records, syncs the end record, recreates the reserve files, and calls
 * store_do_maintenance(). Call it every 100 ms while there are no operations.
 * Returns 0 or ERR_IO. */
int store_run_idle_tasks(struct store *store);
/* Preallocates the next log segment and deletes a few obsolete files, which
 * takes a few milliseconds. Call it periodically if the store is never idle,
 * but not while a checkpoint operation is running. Returns 0 or ERR_IO. */
int store_do_maintenance(struct store *store);
/* Returns the error message after an operation has failed with ERR_IO. */
const char *store_failure(const struct store *store);

/* The free disk space, as reported in REPLICA_DISK_SPACE. The values describe
 * whichever of the two directories has less free space. */
struct store_space {
    uint64_t free_bytes;
    /* The configured size of the reserve, reduced on a small disk. */
    uint64_t reserve_bytes;
    /* True if the disk is low on space, so writes that add data must be
     * rejected. */
    bool low;
};
/* Measures the free disk space. Except on the first call, also recreates a
 * missing reserve file if there is enough space, and starts the writeback of
 * the end record. Call it every 100 ms. */
void store_space(struct store *store, struct store_space *space);
/* Returns true if the last result of store_space() is stale, because the disk
 * has since been found full or a significant fraction of the reserve's size has
 * been written. */
bool store_space_is_stale(const struct store *store);
/* Disk usage and I/O statistics, for the mntr and dirs commands and for
 * benchmarks. */
struct store_stats {
    /* The total size of the checkpoint and state files, and of the log. */
    uint64_t data_bytes, log_bytes;
    /* The N of the newest quarantine directory damaged.N if it contains data,
     * and otherwise 0. */
    uint64_t damaged;
    uint64_t lost; /* The same for the directories lost.N. */
    uint64_t syncs, bytes_written;
    uint64_t sync_us_max;
    struct histogram sync_us;
};
/* Returns the current statistics. May be called from any thread. */
void store_stats(const struct store *store, struct store_stats *stats);

#endif
