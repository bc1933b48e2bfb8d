/* The checkpoint is the on-disk image of the znodes and sessions. It includes a
 * marker record, which holds the checkpoint's zxid, digests and record counts.
 * The files are in DATA_DIR/checkpoint, or in DATA_DIR/checkpoint.GENERATION if
 * they came from a snapshot. A new generation begins whenever a snapshot
 * replaces the data.
 *
 * The checkpoint is organized like an LSM tree of sorted files called runs
 * (run.h). A base run contains the whole tree, and delta runs contain later
 * changes. New records are buffered in memory until there are enough for a
 * file, and the log is retained until then. When the deltas reach a certain
 * fraction of the base, or when most records in the files are obsolete, all
 * runs are merged into a new base. While the tree only grows, a merge reclaims
 * no space, so it waits until there are many runs. The merge advances a little
 * with each checkpoint, so write amplification does not depend on the size of
 * the tree. */
#ifndef CORRAL_STORE_CHECKPOINT_H
#define CORRAL_STORE_CHECKPOINT_H

#include "proto/acl_expander.h"
#include "proto/store_op.h"
#include "store/changes.h"

/* A sequential read of the whole checkpoint that is in progress. */
struct checkpoint_reader {
    enum store_owner owner;
    uint64_t id;
    struct marker_record marker;
    struct run_merge merge;
    /* NULL if the reader supports ACL records. */
    struct acl_expander *expander;
    /* True if a snapshot has replaced the checkpoint that was being read. */
    bool lost;
};

/* The checkpoint files of one generation. */
struct checkpoint_files {
    bool open;
    uint32_t generation;
    char dir[STORE_PATH_SIZE];
    /* The base, followed by the deltas. An empty checkpoint has no runs. */
    struct run **runs;
    size_t count, capacity;
    /* The newest marker record (the checkpoint's zxid, digests and counts) in
     * these files. Its zxid is 0 if there is none. */
    struct marker_record marker;
};

/* The state of a snapshot that is being received and written to a new base
 * run. */
struct checkpoint_stage {
    struct run_writer base;
    struct buf last;        /* The last key that was written to the base. */
    struct changes changes; /* The records that arrived out of key order. */
    /* True if all further records must go to `changes` instead of the base. */
    bool disordered;
    uint64_t number; /* The number of the last run written. */
};

/* The state of an incremental merge of all runs into a new base. */
struct checkpoint_merge {
    /* The number of runs being merged, or 0 if no merge is running. */
    size_t count;
    struct run_merge from;
    struct run_writer to;
    uint64_t size_max; /* The size limit of the new base. */
    /* The estimated size of the new base, or 0 if unknown. */
    uint64_t estimate;
    /* True if the merge must finish in one call because disk space is short. */
    bool at_once;
};

/* A checkpoint that arrives in several parts. */
struct checkpoint_incoming {
    struct changes changes; /* The records that are not yet in a spill file. */
    struct run **spills; /* The spill files (temporary runs), oldest first. */
    size_t spills_count, spills_capacity;
    uint64_t bytes; /* The total size of the parts received so far. */
    bool complete;  /* True if the last part has arrived and a flush is due. */
};

struct checkpoint {
    struct store_fs *fs;
    struct checkpoint_files live;
    /* The files of an incoming snapshot. Open only while one is being
     * received. */
    struct checkpoint_files next;
    struct checkpoint_stage stage;
    struct checkpoint_merge merge;
    struct checkpoint_incoming incoming;
    /* Incoming records are spilled to disk when they reach this size. */
    size_t spill_bytes;
    /* The records that have not yet been written to a run. */
    struct changes changes;
    /* The newest marker record (the checkpoint's zxid, digests and counts),
     * which may still be in the buffered changes. Its zxid is 0 if no
     * checkpoint has been taken. */
    struct marker_record marker;
    /* True if the log or the history needs the buffered changes to be
     * flushed. */
    bool flush_requested;
    /* The estimated size of all current records, or 0 if unknown. */
    uint64_t tree_bytes;
    /* The disk space that an incremental merge may use, in bytes. */
    uint64_t merge_space;
    /* The disk space that a merge may use briefly if it finishes in one call,
     * in bytes. */
    uint64_t merge_space_transient;
    /* The size limit of the history, which retains all runs, or 0. */
    uint64_t history_bytes_max;
    /* The value of tree_bytes when the last merge ran out of space, or 0. */
    uint64_t merge_failed;
    /* The last target of checkpoint_merge_up_to() that caused a warning. */
    zxid_t merge_warned_zxid;
    struct checkpoint_reader *readers;
    size_t readers_count, readers_capacity;
    /* True if directories of old generations may still need to be deleted. */
    bool garbage;
    /* True if the state files name a format that has ACL records. */
    bool acl_records_allowed;
    /* True if the current operation must wait for the change to that format. */
    bool awaits_format_change;
};

/* ---- checkpoint.c. These functions return ERR_BUSY if the disk is full. */
/* Opens the checkpoint in dir without modifying any file. A missing directory
 * is treated as an empty checkpoint. */
int checkpoint_open(struct checkpoint *checkpoint, struct store_fs *fs,
                    const char *dir, uint32_t generation);
void checkpoint_close(struct checkpoint *checkpoint);
/* Adds the records of the checkpoint at zxid, which must include its marker
 * record. Returns ERR_MALFORMED if the records are invalid. If the result is
 * ERR_BUSY, the records have been buffered, and the caller can retry the write
 * with checkpoint_flush(). */
int checkpoint_write(struct checkpoint *checkpoint, zxid_t zxid,
                     struct slice records);
/* Adds one part of a checkpoint. The part must not contain a marker, and its
 * records remain invisible until the next checkpoint_write() completes the
 * checkpoint. The records have been added even if the result is ERR_BUSY. */
int checkpoint_write_part(struct checkpoint *checkpoint, struct slice records);
/* Writes the buffered records to disk. */
int checkpoint_flush(struct checkpoint *checkpoint);
/* Lowers a threshold by up to a quarter, depending on the server's ID. All
 * servers receive the same changes, so a quorum would otherwise write its
 * deltas and merges at the same time, and delay every commit. */
uint64_t checkpoint_stagger(const struct checkpoint *checkpoint,
                            uint64_t threshold);

/* ---- checkpoint_spill.c */
/* Moves the incoming records from memory to a spill file. */
int checkpoint_spill(struct checkpoint *checkpoint);
/* Merges the incoming records and their spill files into a new run of the
 * current checkpoint. */
int checkpoint_write_spilled(struct checkpoint *checkpoint);
void checkpoint_discard_incoming(struct checkpoint *checkpoint);

/* ---- checkpoint_part.c */

/* Opens the runs in part->dir and reads their marker record. */
int checkpoint_files_open(struct checkpoint_files *part, struct store_fs *fs);
void checkpoint_files_close(struct checkpoint_files *part);
/* Reads the newest marker record from the runs into part->marker. */
int checkpoint_read_marker(struct checkpoint_files *part, struct store_fs *fs);
/* Writes the changes to a new run and appends the run to `part`. If the last
 * run has the same number, the new run replaces it. Run number 1 is a base, and
 * all others are deltas. */
int checkpoint_write_run(struct checkpoint_files *part, struct store_fs *fs,
                         uint64_t number, struct changes *changes);
/* Returns the zxid of the checkpoint that is on disk, or 0 if there is none. */
zxid_t checkpoint_durable_zxid(const struct checkpoint *checkpoint);
/* Replaces the first `count` runs with the run into which they were merged, and
 * deletes their files. Takes ownership of `run`. */
int checkpoint_replace_runs(struct checkpoint_files *part, struct store_fs *fs,
                            size_t count, struct run *run);
/* Verifies the checksums of all runs in dir. Sets *exists to true if the
 * directory contains any runs. */
int checkpoint_verify(struct store_fs *fs, const char *dir, bool *exists);
/* Appends the marker entry to list, including the fields that struct
 * marker_record does not retain. */
int checkpoint_copy_marker(const struct checkpoint_files *part,
                           struct store_fs *fs, struct buf *list);
/* Reads the ensemble's membership record from the checkpoint. Sets
 * members->payload to NULL if there is none. The caller must release the
 * payload. */
int checkpoint_read_members(const struct checkpoint_files *part,
                            struct store_fs *fs, struct store_members *members);
/* Deletes all files in part->dir except the current runs. */
int checkpoint_remove_stray_files(const struct checkpoint_files *part,
                                  struct store_fs *fs);
/* Durably deletes all runs in dir, and leaves other files in place. */
int checkpoint_remove_runs(struct store_fs *fs, const char *dir);

/* ---- checkpoint_merge.c */
/* Returns true if most records in the current runs are obsolete and there is
 * enough disk space to merge the remaining records. */
bool checkpoint_is_mostly_obsolete(const struct checkpoint *checkpoint);
/* Starts a merge of the current runs if one is due, and advances the running
 * merge by about `bytes` bytes. If disk space is low, merges only runs that are
 * mostly obsolete, and finishes the merge in one call. */
int checkpoint_merge(struct checkpoint *checkpoint, uint64_t bytes);
/* Sets *base_zxid to the zxid of the base, and starts or advances a merge if
 * that is less than zxid. The runs contain no record that was obsolete at
 * *base_zxid. If the merge may not fit on the disk, only logs a warning, once
 * for each zxid. */
int checkpoint_merge_up_to(struct checkpoint *checkpoint, zxid_t zxid,
                           zxid_t *base_zxid);
/* Aborts the running merge, if any, and deletes its output. */
void checkpoint_merge_abort(struct checkpoint *checkpoint);

/* ---- checkpoint_stage.c: receives a snapshot from another server. */
/* Starts receiving a snapshot into the directory of a new generation. Discards
 * any previously staged snapshot. */
int checkpoint_stage_begin(struct checkpoint *checkpoint);
/* Starts receiving a snapshot into the given directory, which must exist. */
int checkpoint_stage_begin_in_dir(struct checkpoint *checkpoint,
                                  const char *dir, uint32_t generation);
/* Adds a chunk of records to the staged snapshot. Returns ERR_CORRUPT if a
 * record fails its checksum, or ERR_NOT_FOUND if no snapshot is being
 * staged. */
int checkpoint_stage_records(struct checkpoint *checkpoint,
                             struct slice records);
/* Makes the staged snapshot durable. Returns ERR_CORRUPT if the zxid in the
 * snapshot's marker record differs from zxid. */
int checkpoint_stage_end(struct checkpoint *checkpoint, zxid_t zxid);
void checkpoint_stage_abort(struct checkpoint *checkpoint);
/* Makes the staged snapshot the current checkpoint. The state files must
 * already name the new generation. Unfinished reads of the old checkpoint fail
 * with ERR_NOT_FOUND. */
void checkpoint_install_snapshot(struct checkpoint *checkpoint);
/* Deletes a few checkpoint files of obsolete generations, if any remain. */
int checkpoint_collect_garbage(struct checkpoint *checkpoint);
/* Writes the path of a generation's checkpoint directory to dir. The directory
 * need not exist. Returns false and sets errno if an error prevents determining
 * the path. */
bool checkpoint_dir_path(const struct store_fs *fs, uint32_t generation,
                         char *dir);
/* Returns true if name is the name of a checkpoint directory. */
bool checkpoint_is_dir_name(const char *name);

/* ---- checkpoint_read.c */
/* Appends the next records to list: about op->size_max bytes, and at least one
 * record. The first call for a reader ID starts a new read. The read ends when
 * *last is set to true, or with checkpoint_read_close(). Returns ERR_NOT_FOUND
 * if a snapshot has replaced the checkpoint since the read started. */
int checkpoint_read(struct checkpoint *checkpoint, const struct store_op *op,
                    struct buf *list, zxid_t *zxid, bool *last);
void checkpoint_read_close(struct checkpoint *checkpoint,
                           enum store_owner owner, uint64_t id);
/* Invalidates all unfinished reads, because a snapshot is replacing the
 * checkpoint. */
void checkpoint_invalidate_readers(struct checkpoint *checkpoint);

#endif
