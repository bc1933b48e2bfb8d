/* Helpers that create a store in a temporary directory and operate on it. */
#ifndef CORRAL_TESTS_UNIT_STORE_TEST_H
#define CORRAL_TESTS_UNIT_STORE_TEST_H

#include <criterion/criterion.h>

#include "base/buf.h"
#include "proto/record.h"
#include "store/store.h"
#include "store/verify.h"

struct bench {
    char dir[256];
    char saved[264]; /* the copy that bench_save() makes */
    struct store_options options;
    struct store *store;
    char error[512];
    uint64_t seq;
};

void bench_init(struct bench *bench); /* makes the directory */
void bench_finish(struct bench *bench);
int bench_open(struct bench *bench); /* fails the test on an error */
int bench_try_open(struct bench *bench);
void bench_close(struct bench *bench);
/* bench_save() copies the directory, and bench_restore() restores that copy. */
void bench_save(struct bench *bench);
void bench_restore(struct bench *bench);
/* Runs `body` in a child process that exits without store_close(), which leaves
 * the files as kill -9 would. */
void bench_in_child(struct bench *bench, void (*body)(struct bench *bench));

/* ---- store_calls.c */
/* Opens the store in a child process, and then calls `then` unless it is NULL.
 * The child exits at crash point number `call`. Crash points are before and
 * after each write, rename and unlink, and in the middle of a write. Returns 77
 * if the child reached that point, 0 if it finished first, or 1 if the store
 * could not be opened. */
int bench_end_at(struct bench *bench, int call,
                 void (*then)(struct bench *bench));
/* The number of renames that succeed before renames fail, or -1 for no
 * limit. */
extern int bench_renames_left;
/* The number of file creations that will fail with ENOSPC. */
extern int bench_creates_refused;
/* Called when store/ sleeps, unless it is NULL. */
extern void (*bench_on_wait)(void);
/* The file system has no symbolic links. */
extern bool bench_no_symlinks;
/* The errno with which sync_file_range() fails, or 0 if it succeeds. */
extern int bench_write_outs_end;
/* The path of a file or directory. Syncing that path clears this string. */
extern char bench_watched[512];

/* These functions append records. Each payload is record_text(zxid), except
 * with put_sized(). */
void put(struct bench *bench, zxid_t zxid);
void put_range(struct bench *bench, zxid_t first, zxid_t last); /* one batch */
void put_sized(struct bench *bench, zxid_t zxid, size_t size);
int run_zxid(struct bench *bench, enum store_op_type type, zxid_t zxid);
void epochs(struct bench *bench, uint32_t accepted, uint32_t current);
/* Writes a checkpoint at `zxid` with `count` znodes, starting at /000000. */
int checkpoint(struct bench *bench, zxid_t zxid, unsigned count);
void checkpoint_list(struct buf *list, zxid_t zxid, unsigned count);
int run_list(struct bench *bench, enum store_op_type type, zxid_t zxid,
             struct buf *list);
/* Reads the log after `after`, and checks that it contains exactly the records
 * from `from` to `to` that put() wrote. If `from` is 0, expects no records. */
void expect_log(struct bench *bench, zxid_t after, zxid_t from, zxid_t to);
/* Reads the checkpoint. Returns the number of znodes and sets *zxid. */
unsigned read_checkpoint(struct bench *bench, uint64_t reader,
                         uint32_t size_max, zxid_t *zxid);

/* These functions take file names that are relative to the store's
 * directory. */
uint64_t file_length(struct bench *bench, const char *name);
void file_flip(struct bench *bench, const char *name, uint64_t offset);
/* Returns true if the file has changed. */
bool file_zero(struct bench *bench, const char *name, uint64_t from,
               uint64_t to);
bool has_file(struct bench *bench, const char *name);
/* Finds the alphabetically last file in `sub` with this prefix and suffix, and
 * copies its relative path into `name` (256 bytes). */
bool find_file(struct bench *bench, const char *sub, const char *prefix,
               const char *suffix, char *name);
/* Returns a hash of the names, sizes and contents of all files below `dir`. */
uint64_t tree_hash(const char *dir);

/* Runs store_verify(), and stores the first corruption in bench->error. */
int verify(struct bench *bench);

#endif
