/* Runs: the files of a checkpoint, each with records in the order of their
 * keys. A run gets its name when it is whole and synced, and never changes
 * after that. docs/disk-format.md has every byte.
 *
 * A base has the whole tree up to its marker, a delta what changed after the
 * run before it. Records are entries as in proto/record.h. */
#ifndef CORRAL_STORE_RUN_H
#define CORRAL_STORE_RUN_H

#include "base/buf.h"
#include "proto/record.h"
#include "store/volume.h"

enum run_kind { RUN_BASE = 1, RUN_DELTA = 2 };

/* One thread uses a run and its counts. */
struct run {
    unsigned refs;
    int fd;
    enum run_kind kind;
    uint64_t number;  /* rises from file to file */
    uint64_t size;    /* of the blocks, in bytes */
    uint64_t records; /* deletions too */
    /* The size as the replica estimated it (store_op.tree_bytes), if the run
     * was merged since the start; else the real one. */
    uint64_t estimate;
    char *path;
};

/* An entry as it is in the file; raw has all of it. */
struct run_entry {
    struct slice raw, key;
    bool deleted;
};

/* ---- run.c */
/* KIND.NUMBER in dir. */
void run_path(const char *dir, enum run_kind kind, uint64_t number, char *path);
/* False: this is not the name of a run. */
bool run_parse_name(const char *name, enum run_kind *kind, uint64_t *number);
/* Checks the file's end. ERR_CORRUPT and ERR_IO, reported to the volume. */
int run_open(struct volume *volume, const char *dir, enum run_kind kind,
             uint64_t number, struct run **run);
struct run *run_ref(struct run *run);
void run_unref(struct run *run); /* NULL is fine; closes the file */
/* Reads and checks every block. Goes on after damage if volume->found. */
int run_verify(struct volume *volume, const struct run *run);

/* Reads a run from its beginning. */
struct run_cursor {
    struct volume *volume;
    struct run *run;
    uint64_t next; /* where the next block begins */
    struct buf block;
    struct slice rest;      /* of the block */
    struct run_entry entry; /* key.len 0: the end */
};
/* Both move to the next entry, the first one at first. */
int run_cursor_open(struct run_cursor *cursor, struct volume *volume,
                    struct run *run);
int run_cursor_next(struct run_cursor *cursor);
void run_cursor_close(struct run_cursor *cursor);

/* ---- run_merge.c: several runs as one, of each key the newest entry */
struct run_merge {
    struct run_cursor *cursors; /* oldest first */
    size_t *heap;               /* of their numbers, by key and age */
    size_t count, left;         /* of cursors; of those in the heap */
    bool whole;                 /* with a base: deletions are left out */
};
int run_merge_open(struct run_merge *merge, struct volume *volume,
                   struct run *const *runs, size_t count);
/* The next entry, valid until the next call; NULL: the end. */
const struct run_entry *run_merge_entry(const struct run_merge *merge);
int run_merge_next(struct run_merge *merge);
void run_merge_close(struct run_merge *merge); /* zeroed is fine */

/* ---- run_write.c */
struct run_writer {
    struct volume *volume;
    int fd;
    enum run_kind kind;
    uint64_t number, records;
    uint64_t at;    /* where the next block goes */
    uint64_t piece; /* where the last piece ends that was written out */
    struct buf block;
    char dir[VOLUME_PATH_SIZE];
    char path[VOLUME_PATH_SIZE]; /* while it is written */
};
/* Any of these: ERR_BUSY: the disk is full. Then run_write_drop() is all that
 * may follow. size: about the number of bytes that will come. */
int run_write_begin(struct run_writer *writer, struct volume *volume,
                    const char *dir, enum run_kind kind, uint64_t number,
                    uint64_t size);
/* Entries must come in the order of their keys. */
int run_write(struct run_writer *writer, struct slice raw);
/* Makes the run durable under its name, and opens it. */
int run_write_end(struct run_writer *writer, struct run **run);
/* Finishes a temporary run and opens it for reading, without syncing the file
 * or giving it a name. The disk space is freed when the last reference is
 * released. */
int run_write_end_temporary(struct run_writer *writer, struct run **run);
void run_write_drop(struct run_writer *writer); /* zeroed is fine */

#endif
