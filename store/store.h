/* The disk: segment files hold the log, sorted files the checkpoint, two
 * state files the epochs. docs/disk-format.md is the format.
 *
 * Calls block. The loop thread opens and verifies a store before it runs; after
 * that only the disk thread calls it, and a second thread for the checkpoint. A
 * failed write or sync is ERR_IO in its result: the caller ends the process,
 * and store_failure() has the reason. */
#ifndef CORRAL_STORE_STORE_H
#define CORRAL_STORE_STORE_H

#include "base/histogram.h"
#include "proto/store_op.h"

struct chapters;
struct store;

struct store_options {
    const char *data_dir; /* created if missing */
    const char *log_dir;  /* created if missing; may be data_dir */
    /* Both are less on a small disk. */
    uint64_t segment_size; /* bytes; 64 MB */
    uint64_t reserve_size; /* of a file in each directory; 0: none */
    bool sync;             /* false: forceSync=no */
    bool read_only;        /* verify only: no lock file, no change */
    uint64_t server_id;    /* of an ensemble's member; 0: not checked */
    /* Damaged data are renamed to DIR/damaged.N, and the server starts as a
     * recovering one. For members of an ensemble, whose peers have copies. */
    bool set_aside;
    /* Segments of the log are finished when they are so old, and kept for the
     * archive (archive.h) when they would be removed; 0: removed. */
    int64_t archive_ms;
    bool history; /* keeps files for it: chapters.h */
};

/* Locks the directories, verifies everything and cuts a torn tail. With
 * set_aside, damage is a line in the log and no failure. On failure *store is
 * NULL, and error (at least 512 bytes) has the reason, with file and offset of
 * damage, and the pid if the directory is in use. ERR_IO, ERR_CORRUPT, ERR_BUSY
 * (locked), ERR_INVALID (newer format, another server's data). */
int store_open(const struct store_options *options, struct store **store,
               char *error, size_t error_size);
/* Appends the closing batch, stops background work, syncs, unlocks. */
void store_close(struct store *store); /* NULL is fine */

/* Moves all data of a stopped server to DIR/left.NUMBER, in both directories,
 * so that its next start finds them empty; number NULL: deletes them. Fails
 * like store_open(). */
int store_move_away(const struct store_options *options, uint64_t *number,
                    char *error, size_t error_size);

/* Has the directory any file of a store, but for lock and reserve, which a
 * failed start leaves? */
bool store_is_in(const char *dir);
/* Returns true if no store has used dir, but dir contains a file that a store
 * would overwrite or remove. The file's path is then written to path. */
bool store_find_foreign(const char *dir, char *path, size_t size);
#define STORE_FOREIGN_TEXT                                                  \
    "Corral needs this name but did not create the file (move it away, or " \
    "use a directory of its own for Corral)"
/* Returns true if dir is empty or contains only the files of a store. */
bool store_owns_directory(const char *dir);

/* Borrowed until the store is closed. */
const struct durable_state *store_durable(const struct store *store);
/* For the history, on its thread. Borrowed until the store is closed. */
struct chapters *store_chapters(struct store *store);
/* Of the log, in bytes: as wanted, or less on a small disk. */
uint64_t store_segment_size(const struct store *store);

/* Runs ops: first the log lane's, in order, with one write and one fdatasync
 * for the appends of one call. results[i] is the result of ops[i]. The caller
 * keeps its payload references. */
void store_run(struct store *store, const struct store_op *ops, size_t count,
               struct store_result *results);
/* Operations of the checkpoint may run on a second thread, one at a time, while
 * the disk thread writes the log or looks at the free space; TRUNCATE,
 * SNAP_BEGIN and SNAP_END must wait. A result counts when the disk thread has
 * called store_finish_checkpoint(). */
bool store_is_checkpoint_op(enum store_op_type type);
void store_run_checkpoint(struct store *store, const struct store_op *op,
                          struct store_result *result);
void store_finish_checkpoint(struct store *store, const struct store_op *op,
                             struct store_result *result);
/* Records damage that no checksum found: with set_aside, the next start sets
 * everything aside. 0 or ERR_IO. */
int store_mark_damaged(struct store *store);
/* To be called each 100 ms without ops: closes the log's last batch, keeps up
 * the reserve, and does what store_tidy() does. 0 or ERR_IO. */
int store_idle(struct store *store);
/* For a store that is never idle, called while no operation of the checkpoint
 * runs: prepares the next segment and removes some old files, in a few ms. 0 or
 * ERR_IO. */
int store_tidy(struct store *store);
const char *store_failure(const struct store *store); /* after an ERR_IO */

/* Free disk space, for REPLICA_DISK_SPACE: the smaller of the two directories.
 * From the second call on it also creates a missing reserve if there is room.
 */
struct store_space {
    uint64_t free_bytes;
    uint64_t reserve_bytes; /* wanted, as far as the disk is large enough */
    bool low; /* below the reserve: writes that add data are refused */
};
void store_space(struct store *store, struct store_space *space);
/* True: since then the disk was found full, or as much was written as would use
 * up a good part of the reserve. */
bool store_space_is_old(const struct store *store);
/* For mntr, dirs and the bench: bytes on disk, syncs, bytes written. */
struct store_stats {
    uint64_t data_bytes, log_bytes; /* of files in the directories */
    uint64_t damaged; /* N of the last DIR/damaged.N that has data; or 0 */
    uint64_t syncs, bytes_written;
    uint64_t sync_us_max;
    struct histogram sync_us;
};
/* From any thread. */
void store_stats(const struct store *store, struct store_stats *stats);

#endif
