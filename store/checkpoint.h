/* The checkpoint: znodes, sessions and their marker, in DATA_DIR/checkpoint or,
 * for a received snapshot, DATA_DIR/checkpoint.GENERATION.
 *
 * A base file has the whole tree, delta files what changed since (run.h).
 * Records of checkpoints are collected in memory until they are worth a file;
 * until then the log, which is kept as long, has them. When the deltas have
 * reached a share of the base, or most of what the files have is deleted, all
 * are merged into a new one, a piece with each checkpoint. So what is written
 * for a change does not depend on the size of the tree. */
#ifndef CORRAL_STORE_CHECKPOINT_H
#define CORRAL_STORE_CHECKPOINT_H

#include "proto/store_op.h"
#include "store/changes.h"

struct checkpoint_reader {
    enum store_owner owner;
    uint64_t id;
    struct marker_record marker;
    struct run_merge merge;
    bool lost; /* another generation is live */
};

/* The files of one generation. */
struct checkpoint_part {
    bool open;
    uint32_t generation;
    char dir[VOLUME_PATH_SIZE];
    struct run **runs; /* the base, then the deltas; none: it is empty */
    size_t count, capacity;
    struct marker_record marker; /* of the runs; zxid 0: none */
};

/* A snapshot on its way into the base of a part. */
struct checkpoint_stage {
    struct checkpoint_part *part; /* NULL: none */
    struct run_writer base;
    struct buf last;        /* the last key that went into the base */
    struct changes changes; /* what came in another order */
    bool disordered;        /* the rest is for the changes */
    uint64_t number;        /* of the last run */
};

/* All runs on their way into a new base. */
struct checkpoint_merge {
    size_t count; /* of runs; 0: none */
    struct run_merge from;
    struct run_writer to;
    uint64_t size_max; /* of the new base */
    uint64_t estimate; /* of its size; 0: unknown */
    bool at_once;      /* it may take its space only for a moment */
};

/* A checkpoint that arrives in several parts. */
struct checkpoint_incoming {
    struct changes changes; /* the records that are not in a spill file */
    struct run **spills;    /* temporary runs, oldest first */
    size_t spills_count, spills_capacity;
    uint64_t bytes; /* the total size of the parts received so far */
    bool complete;  /* the last part has arrived, and a flush is due */
};

struct checkpoint {
    struct volume *volume;
    struct checkpoint_part live;
    struct checkpoint_part next; /* open while a snapshot is received */
    struct checkpoint_stage stage;
    struct checkpoint_merge merge;
    struct checkpoint_incoming incoming;
    size_t spill_bytes;          /* incoming records are spilled at this size */
    struct changes changes;      /* since the last run of the live part */
    struct marker_record marker; /* with the changes; zxid 0: none yet */
    bool file_wanted;            /* by the log or the history: write changes */
    uint64_t tree_bytes;         /* estimate of all records; 0: unknown */
    uint64_t merge_room;         /* bytes on disk that a merge may take */
    uint64_t merge_room_briefly; /* the same for one that ends at once */
    uint64_t merge_failed;       /* tree_bytes when a merge had no room; or 0 */
    struct checkpoint_reader *readers;
    size_t readers_count, readers_capacity;
    bool garbage; /* directories of other generations may exist */
};

/* ---- checkpoint.c; ERR_BUSY from any of them: the disk is full. */
/* Opens what is in dir, which may be missing, without a change. */
int checkpoint_open(struct checkpoint *checkpoint, struct volume *volume,
                    const char *dir, uint32_t generation);
void checkpoint_close(struct checkpoint *checkpoint);
/* Takes records as of zxid, and their marker. ERR_MALFORMED: the list does not
 * parse. After ERR_BUSY they are taken: checkpoint_flush() may follow. */
int checkpoint_write(struct checkpoint *checkpoint, zxid_t zxid,
                     struct slice records);
/* Adds one part of a checkpoint. The part must not contain a marker, and its
 * records remain invisible until the next checkpoint_write() completes the
 * checkpoint. The records have been added even if the result is ERR_BUSY. */
int checkpoint_write_part(struct checkpoint *checkpoint, struct slice records);
/* Writes what is only in memory. */
int checkpoint_flush(struct checkpoint *checkpoint);

/* ---- checkpoint_spill.c */
/* Moves the incoming records from memory to a spill file. */
int checkpoint_spill(struct checkpoint *checkpoint);
/* Merges the incoming records into a new run of the live part. */
int checkpoint_write_spilled(struct checkpoint *checkpoint);
void checkpoint_incoming_drop(struct checkpoint *checkpoint);

/* ---- checkpoint_part.c */
int checkpoint_open_part(struct checkpoint_part *part, struct volume *volume);
void checkpoint_close_part(struct checkpoint_part *part);
/* The newest marker of the runs, which is part->marker then. */
int checkpoint_read_marker(struct checkpoint_part *part, struct volume *volume);
/* Writes changes into a new run, the last one of the part, or in the place of
 * the last one. Number 1 is a base. */
int checkpoint_write_run(struct checkpoint_part *part, struct volume *volume,
                         uint64_t number, struct changes *changes);
/* The marker's zxid of what is on disk; 0: nothing. */
zxid_t checkpoint_durable(const struct checkpoint *checkpoint);
/* The first `count` runs are in this one, which is taken. */
int checkpoint_replace(struct checkpoint_part *part, struct volume *volume,
                       size_t count, struct run *run);
/* Reads and checks every byte of a directory's runs. *exists: it has any. */
int checkpoint_verify(struct volume *volume, const char *dir, bool *exists);
/* The last record of members; payload NULL: there is none. */
int checkpoint_members(const struct checkpoint_part *part,
                       struct volume *volume, struct store_members *members);
/* Removes all files but the part's runs. */
int checkpoint_sweep(const struct checkpoint_part *part, struct volume *volume);
/* Removes the runs alone, durably. */
int checkpoint_remove_runs(struct volume *volume, const char *dir);

/* ---- checkpoint_merge.c */
/* Most records in the live runs are outdated, and a merge has room for the
 * others. */
bool checkpoint_is_sparse(const struct checkpoint *checkpoint);
/* Begins to merge the live runs when that is due, or goes on with it for about
 * this many bytes. On a low disk it merges sparse runs only, in one call. */
int checkpoint_merge(struct checkpoint *checkpoint, uint64_t bytes);
void checkpoint_merge_drop(struct checkpoint *checkpoint);

/* ---- checkpoint_stage.c: a snapshot from another server */
/* Drops an earlier staged snapshot. */
int checkpoint_stage_begin(struct checkpoint *checkpoint);
/* The same for a directory, which must exist. */
int checkpoint_stage_into(struct checkpoint *checkpoint, const char *dir,
                          uint32_t generation);
int checkpoint_stage(struct checkpoint *checkpoint, struct slice records);
/* Makes the staged snapshot durable. ERR_CORRUPT: its marker is not of zxid. */
int checkpoint_stage_end(struct checkpoint *checkpoint, zxid_t zxid);
void checkpoint_stage_drop(struct checkpoint *checkpoint);
/* After the state files name it, the staged snapshot is the checkpoint. Reads
 * of the old one end with ERR_NOT_FOUND. */
void checkpoint_go_live(struct checkpoint *checkpoint);
/* Removes some files of other generations. */
int checkpoint_collect(struct checkpoint *checkpoint);
/* The directory of a generation's files, whether it exists or not. */
void checkpoint_find(const struct volume *volume, uint32_t generation,
                     char *dir);
/* Is this the name of a checkpoint's directory? */
bool checkpoint_is_name(const char *name);

/* ---- checkpoint_read.c */
/* Reads the next records: up to size_max bytes, at least one record. A read
 * begins with its first call and ends with *last or checkpoint_read_close().
 * ERR_NOT_FOUND: another generation is live. */
int checkpoint_read(struct checkpoint *checkpoint, const struct store_op *op,
                    struct buf *list, zxid_t *zxid, bool *last);
void checkpoint_read_close(struct checkpoint *checkpoint,
                           enum store_owner owner, uint64_t id);
/* Another generation goes live. */
void checkpoint_read_lose_all(struct checkpoint *checkpoint);

#endif
