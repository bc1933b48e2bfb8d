/* A run is a checkpoint file whose records are sorted by key, as in an LSM
 * tree. A run receives its final name only when it is complete and synced, and
 * is immutable afterwards. docs/internals/disk-format.md specifies the format.
 *
 * A base run contains the whole tree as of the zxid in its marker record. A
 * delta run contains the changes since the preceding run. The records are
 * encoded as described in proto/record.h. */
#ifndef CORRAL_STORE_RUN_H
#define CORRAL_STORE_RUN_H

#include "base/buf.h"
#include "proto/record.h"
#include "store/store_fs.h"

enum run_kind { RUN_BASE = 1, RUN_DELTA = 2 };

/* An open run. The reference count is not atomic, so only one thread at a time
 * may use a run. */
struct run {
    unsigned refs;
    int fd;
    enum run_kind kind;
    uint64_t number;  /* The sequence number in the file name. */
    uint64_t size;    /* The total size of the blocks, excluding the footer. */
    uint64_t records; /* The number of records, including deletions. */
    /* If this process created the run by merging, the estimated size of the
     * tree at that time (store_op.tree_bytes). Otherwise equal to `size`. */
    uint64_t estimate;
    char *path;
};

/* An entry of a run. `raw` is the complete encoded entry, including the key. */
struct run_entry {
    struct slice raw, key;
    bool deleted;
};

/* ---- run.c */
/* Writes the path of a run, DIR/KIND.NUMBER, to path. */
void run_path(const char *dir, enum run_kind kind, uint64_t number, char *path);
/* Parses a file name of the form KIND.NUMBER. Returns false if name is not the
 * name of a run. */
bool run_parse_name(const char *name, enum run_kind *kind, uint64_t *number);
/* Opens a run and verifies its footer. The caller must release the run with
 * run_unref(). On failure, records an error message and returns ERR_CORRUPT or
 * ERR_IO. */
int run_open(struct store_fs *fs, const char *dir, enum run_kind kind,
             uint64_t number, struct run **run);
struct run *run_ref(struct run *run);
/* Releases a reference, and closes the file if it was the last one. Accepts
 * NULL. */
void run_unref(struct run *run);
/* Verifies the checksum of every block. Stops at the first corruption unless
 * the callback fs->found is set. */
int run_verify(struct store_fs *fs, const struct run *run);

/* An iterator over the entries of a run. */
struct run_cursor {
    struct store_fs *fs;
    struct run *run;
    uint64_t next;         /* The file offset of the next block. */
    uint64_t block_offset; /* The file offset of the current block. */
    /* If not 0, a larger block is kept without its last value, which is the
     * only one that can be large. See run_cursor_load(). */
    size_t block_max;
    /* The key of the entry whose value was dropped, until the cursor reaches
     * that entry. */
    struct slice dropped_key;
    struct buf block;
    struct slice rest; /* The unread part of the current block. */
    /* The current entry. Its key is empty at the end of the run. */
    struct run_entry entry;
};
/* Opens a cursor and positions it at the first entry. run_cursor_next()
 * advances it to the next entry. */
int run_cursor_open(struct run_cursor *cursor, struct store_fs *fs,
                    struct run *run);
int run_cursor_next(struct run_cursor *cursor);
/* Reads the current entry again if only its key was kept because of block_max.
 */
int run_cursor_load(struct run_cursor *cursor);
void run_cursor_close(struct run_cursor *cursor);

/* ---- run_merge.c: iterates over several runs in key order, and returns only
 * the newest entry for each key. */
struct run_merge {
    struct run_cursor *cursors; /* One cursor per run, oldest run first. */
    /* A min-heap of cursor indexes, ordered by key and then newest run
     * first. */
    size_t *heap;
    /* The number of cursors in total, and the number still in the heap. */
    size_t count, left;
    /* True if the runs include a base, in which case deletions are skipped. */
    bool includes_base;
};
int run_merge_open(struct run_merge *merge, struct store_fs *fs,
                   struct run *const *runs, size_t count);
/* Returns the current entry, or NULL at the end. The entry is valid until the
 * next call to run_merge_next(). */
const struct run_entry *run_merge_entry(const struct run_merge *merge);
int run_merge_next(struct run_merge *merge);
/* Frees the iterator. Accepts a zeroed struct. */
void run_merge_close(struct run_merge *merge);

/* ---- run_write.c */
struct run_writer {
    struct store_fs *fs;
    int fd;
    enum run_kind kind;
    uint64_t number, records;
    uint64_t at; /* The file offset of the next block. */
    /* The file offset up to which writeback has been started. */
    uint64_t writeback_end;
    struct buf block;
    char dir[STORE_PATH_SIZE];
    /* The temporary path used while the run is being written. */
    char path[STORE_PATH_SIZE];
};
/* Starts writing a run. `size` is the approximate number of bytes to
 * preallocate, or 0.
 *
 * This function and the following ones return ERR_BUSY if the disk is full. The
 * caller may then only call run_write_discard(). */
int run_write_begin(struct run_writer *writer, struct store_fs *fs,
                    const char *dir, enum run_kind kind, uint64_t number,
                    uint64_t size);
/* Appends an encoded entry. Entries must be appended in key order. */
int run_write_entry(struct run_writer *writer, struct slice raw);
/* Syncs the run, gives it its final name, and opens it for reading. The caller
 * must release *run with run_unref(). */
int run_write_end(struct run_writer *writer, struct run **run);
/* Finishes a temporary run and opens it for reading, without syncing the file
 * or giving it a name. The disk space is freed when the last reference is
 * released. */
int run_write_end_temporary(struct run_writer *writer, struct run **run);
/* Frees the writer and deletes the file if it is unfinished. Accepts a zeroed
 * struct. */
void run_write_discard(struct run_writer *writer);

#endif
