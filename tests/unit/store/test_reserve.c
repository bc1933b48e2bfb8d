/* Tests of the reserve file on simulated disks. This file overrides statvfs()
 * and fallocate() for the whole program. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "store/store_fs.h"
#include "store_test.h"
#include "tests/support/step.h"

#define MB (UINT64_C(1) << 20)
#define UNTOLD 1

enum allocates {
    ALLOCATES, /* as the real disk does */
    ALLOCATES_NOT,
    ALLOCATES_NOTHING /* reports success without allocating */
};

static struct {
    uint64_t size; /* 0 for the real disk, or UNTOLD */
    uint64_t others;
    enum allocates allocates;
    char dir[256];
} disk;

static struct bench bench;

int statvfs(const char *path, struct statvfs *st)
{
    int (*real)(const char *, struct statvfs *);
    int err;

    *(void **)&real = dlsym(RTLD_NEXT, "statvfs");
    err = real(path, st);
    if (err == 0 && disk.size > 0) {
        char below[300];
        uint64_t used = disk.others + file_dir_bytes(disk.dir, NULL);

        (void)snprintf(below, sizeof(below), "%s/checkpoint", disk.dir);
        used += file_dir_bytes(below, NULL);
        st->f_frsize = 4096;
        st->f_blocks = disk.size / 4096;
        st->f_bavail = used < disk.size ? (disk.size - used) / 4096 : 0;
    }
    return err;
}

int fallocate(int fd, int mode, off_t offset, off_t len)
{
    if (disk.allocates == ALLOCATES_NOT) {
        errno = EOPNOTSUPP;
        return -1;
    }
    if (disk.allocates == ALLOCATES_NOTHING) {
        return ftruncate(fd, offset + len);
    }
    return (int)syscall(SYS_fallocate, fd, mode, offset, len);
}

static void set_up(void)
{
    bench_init(&bench);
    (void)snprintf(disk.dir, sizeof(disk.dir), "%s", bench.dir);
    bench.options.segment_size = 64 * MB;
    bench.options.reserve_size = 256 * MB;
}

static void tear_down(void)
{
    bench_finish(&bench);
}

TestSuite(store_reserve, .init = set_up, .fini = tear_down, .timeout = 120);

static bool is_low(void)
{
    struct store_space space;

    store_space(bench.store, &space);
    return space.low;
}

static void rest(int rounds)
{
    for (int i = 0; i < rounds; i++) {
        cr_assert_eq(store_run_idle_tasks(bench.store), 0);
    }
}

Test(store_reserve, empty_disk_of_any_size_is_not_low_on_space)
{
    static const uint64_t sizes[] = {16, 64, 200, 576, 768, 1024, 2048, 4096};

    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        disk.size = sizes[i] * MB;
        bench_open(&bench);
        put(&bench, ((zxid_t)1 << 32) + 1 + i);
        rest(3);
        cr_assert(has_file(&bench, "reserve"));
        cr_assert_eq(file_length(&bench, "reserve"),
                     sizes[i] < 2048 ? disk.size / 8 : 256 * MB);
        cr_assert_not(is_low(), "%d MB", (int)sizes[i]);
        bench_close(&bench);
    }
}

Test(store_reserve, reserve_file_never_causes_low_disk_space)
{
    disk.size = 800 * MB;
    for (uint64_t others = 0; others < 760; others += 20) {
        char path[300];
        uint64_t left;

        disk.others = others * MB;
        bench_open(&bench);
        rest(3);
        left = disk.size - disk.others - file_dir_bytes(disk.dir, "reserve");
        cr_assert_eq(is_low(), left < 100 * MB, "%d MB", (int)others);
        bench_close(&bench);
        (void)snprintf(path, sizeof(path), "%s/reserve", bench.dir);
        (void)unlink(path); /* it may not be there */
    }
}

Test(store_reserve, disk_without_space_for_the_reserve_is_low_on_space)
{
    struct store_space space;

    disk.size = 1024 * MB;
    disk.others = 900 * MB;
    bench_open(&bench);
    rest(1);
    store_space(bench.store, &space);
    cr_assert(space.low);
    cr_assert_eq(space.reserve_bytes, 128 * MB);
    cr_assert_not(has_file(&bench, "reserve"));
}

Test(store_reserve, disk_that_reports_no_size_is_not_low_on_space)
{
    disk.size = UNTOLD;
    bench.options.reserve_size = MB;
    bench_open(&bench);
    rest(2);
    cr_assert_not(is_low());
    cr_assert_eq(file_length(&bench, "reserve"), MB);
}

/* If fallocate() does not allocate the blocks, the store writes them. */
Test(store_reserve, reserve_file_is_never_sparse_even_without_fallocate)
{
    static const enum allocates kinds[] = {ALLOCATES, ALLOCATES_NOT,
                                           ALLOCATES_NOTHING};

    bench.options.reserve_size = 5 * MB;
    bench.options.segment_size = MB;
    for (size_t i = 0; i < 3; i++) {
        char path[300];
        struct stat st;

        disk.allocates = kinds[i];
        bench_open(&bench);
        rest(20);
        (void)snprintf(path, sizeof(path), "%s/reserve", bench.dir);
        cr_assert_eq(stat(path, &st), 0);
        cr_assert_eq(st.st_size, 5 * MB);
        cr_assert_geq((uint64_t)st.st_blocks * 512, 5 * MB);
        cr_assert_not(is_low());
        bench_close(&bench);
        cr_assert_eq(truncate(path, 0), 0); /* leaves a sparse file */
        cr_assert_eq(truncate(path, 5 * (off_t)MB), 0);
    }
}

/* A merge advances with each checkpoint. If the merge caused low disk space,
 * checkpoints would become rare, and the merge would never release its
 * space. */
Test(store_reserve, merge_is_postponed_or_aborted_when_disk_space_is_low)
{
    zxid_t zxid = ((zxid_t)1 << 32) + 1;
    char name[256];

    disk.size = 4096 * MB;
    disk.others = 3200 * MB;
    bench_open(&bench);
    rest(3);
    for (int i = 0; i < 4; i++) {
        cr_assert_eq(checkpoint(&bench, zxid++, 20000), 0);
        cr_assert_not(is_low());
    }
    cr_assert(has_file(&bench, "checkpoint/delta.4"));
    disk.others = 1000 * MB;
    for (int i = 0; i < 2; i++) {
        cr_assert_eq(checkpoint(&bench, zxid++, 10), 0);
    }
    cr_assert(find_file(&bench, "checkpoint", "base.", ".new", name));
    disk.others = 3700 * MB;
    rest(1);
    cr_assert_not(find_file(&bench, "checkpoint", "base.", ".new", name));
    cr_assert(is_low());
    disk.others = 1000 * MB;
    rest(3);
    for (int i = 0; i < 20; i++) {
        cr_assert_eq(checkpoint(&bench, zxid++, 10), 0);
    }
    cr_assert_not(has_file(&bench, "checkpoint/delta.4"));
    cr_assert_eq(read_checkpoint(&bench, 1, 1 << 18, &zxid), 20000);
}

/* Each file needs a descriptor, and startup reads all files at once. */
Test(store_reserve, small_files_do_not_pile_up_without_space_for_a_merge)
{
    zxid_t zxid = ((zxid_t)1 << 32) + 1;
    zxid_t read;

    disk.size = 4096 * MB;
    disk.others = 3300 * MB;
    bench_open(&bench);
    put_range(&bench, zxid + 1, zxid + 100);
    rest(3);
    for (int i = 0; i < 100; i++) {
        cr_assert_eq(checkpoint(&bench, ++zxid, i < 2 ? 20000 : 100), 0);
        cr_assert_eq(read_checkpoint(&bench, 1, 1 << 20, &read), 20000);
        cr_assert_eq(read, zxid);
    }
    cr_assert(has_file(&bench, "checkpoint/base.1"), "there was room");
    cr_assert(has_file(&bench, "checkpoint/delta.3"));
    cr_assert_not(has_file(&bench, "checkpoint/delta.4"));
    bench_close(&bench);
    bench_open(&bench);
    cr_assert_eq(read_checkpoint(&bench, 1, 1 << 20, &read), 20000);
    cr_assert_eq(read, zxid);
}

/* Some file systems need free space for a new directory entry. */
Test(store_reserve, store_recovers_when_file_creation_fails_with_enospc)
{
    zxid_t zxid = ((zxid_t)1 << 32) + 1;

    bench.options.segment_size = MB;
    bench_open(&bench);
    put(&bench, zxid);
    rest(3);
    cr_assert(has_file(&bench, "reserve"));
    bench_creates_refused = 1;
    cr_assert_eq(checkpoint(&bench, zxid, 20000), 0);
    cr_assert(has_file(&bench, "checkpoint/base.1"));
    cr_assert_not(has_file(&bench, "reserve"));
    bench_creates_refused = 1;
    rest(1);
    for (int i = 0; i < 30; i++) {
        bench_creates_refused = 1;
        put_sized(&bench, ++zxid, 100000);
    }
    bench_creates_refused = 0;
    bench_close(&bench);
    bench_open(&bench);
    cr_assert_eq(store_durable_state(bench.store)->zxid_last, zxid);
}

/* ---- deletes free space on a full disk ---- */

#define E1 ((zxid_t)1 << 32)
enum { LARGE = 100000, STAY = 3 };

/* Creates or deletes the znodes from first to last, of LARGE bytes each. */
static int change_large(struct bench *b, zxid_t zxid, unsigned first,
                        unsigned last, unsigned left)
{
    static const uint8_t data[LARGE];
    struct store_op op = {.type = STORE_CHECKPOINT, .seq = 1, .zxid = zxid};
    struct store_result result;
    struct buf list = {0};

    for (unsigned i = first; i <= last; i++) {
        char path[32];
        struct znode_record record = {.czxid = zxid,
                                      .data = slice_make(data, LARGE)};

        (void)snprintf(path, sizeof(path), "/%06u", i);
        record.path = slice_from_text(path);
        if (left < i) {
            record_delete_znode(&list, record.path);
        } else {
            record_put_znode(&list, &record);
        }
    }
    record_put_marker(
        &list, &(struct marker_record){.zxid = zxid, .znode_count = left});
    op.tree_bytes = 64 + (uint64_t)left * (LARGE + 64);
    op.payload = blob_copy(buf_bytes(&list));
    buf_deinit(&list);
    store_run(b->store, &op, 1, &result);
    blob_unref(op.payload);
    return result.err;
}

/* Returns the number of znodes. */
static unsigned fill_disk(zxid_t *zxid)
{
    unsigned count = 0;

    disk.size = 48 * MB;
    bench_open(&bench);
    put_range(&bench, E1 + 1, E1 + 100);
    *zxid = E1;
    rest(3);
    while (!is_low()) {
        cr_assert_lt(count, 1000);
        cr_assert_eq(
            change_large(&bench, ++*zxid, count + 1, count + 10, count + 10),
            0);
        count += 10;
    }
    rest(1);
    return count;
}

Test(store_reserve, deleting_znodes_frees_space_on_a_nearly_full_disk)
{
    zxid_t zxid;
    unsigned count = fill_disk(&zxid);

    cr_assert_gt(count, 200);
    cr_assert_eq(change_large(&bench, ++zxid, STAY + 1, count, STAY), 0);
    rest(1);
    cr_assert_not(is_low());
    cr_assert_eq(read_checkpoint(&bench, 1, 1 << 18, &zxid), STAY);
    bench_close(&bench);
    bench_open(&bench);
    cr_assert_eq(read_checkpoint(&bench, 1, 1 << 18, &zxid), STAY);
}

Test(store_reserve, deleting_znodes_frees_space_on_a_mostly_empty_disk)
{
    char below[300];
    zxid_t zxid = E1;

    disk.size = 4096 * MB;
    bench_open(&bench);
    put_range(&bench, E1 + 1, E1 + 100);
    rest(3);
    cr_assert_eq(change_large(&bench, ++zxid, 1, 300, 300), 0);
    cr_assert_eq(change_large(&bench, ++zxid, 101, 300, 100), 0);
    for (unsigned i = 0; i < 15; i++) {
        cr_assert_eq(change_large(&bench, ++zxid, 1, 1, 100), 0);
    }
    (void)snprintf(below, sizeof(below), "%s/checkpoint", bench.dir);
    cr_assert_lt(file_dir_bytes(below, NULL), 11 * MB);
    cr_assert_eq(read_checkpoint(&bench, 1, 1 << 18, &zxid), 100);
}

/* The estimated size of the remaining tree is far too low. */
Test(store_reserve, merge_that_runs_out_of_space_keeps_the_existing_files)
{
    struct store_op op = {.type = STORE_CHECKPOINT, .seq = 1, .tree_bytes = 1};
    zxid_t zxid;
    unsigned count = fill_disk(&zxid);
    char base[256];

    cr_assert(find_file(&bench, "checkpoint", "base.", "", base));
    for (int i = 0; i < 3; i++) {
        struct store_result result;
        struct buf list = {0};
        zxid_t read;

        op.zxid = ++zxid;
        record_put_marker(
            &list, &(struct marker_record){.zxid = zxid, .znode_count = count});
        op.payload = blob_copy(buf_bytes(&list));
        buf_deinit(&list);
        store_run(bench.store, &op, 1, &result);
        blob_unref(op.payload);
        cr_assert_eq(result.err, 0);
        cr_assert(has_file(&bench, base));
        cr_assert(has_file(&bench, "reserve"));
        cr_assert_eq(read_checkpoint(&bench, 1, 1 << 18, &read), count);
    }
}

static unsigned full_count;
static zxid_t full_zxid;

static void delete_most(struct bench *b)
{
    rest(1);
    if (change_large(b, full_zxid + 1, STAY + 1, full_count, STAY) != 0) {
        _exit(2);
    }
}

Test(store_reserve, crash_while_freeing_space_after_deletes_loses_nothing)
{
    int status = 77;

    bench.options.sync = false;
    full_count = fill_disk(&full_zxid);
    bench_close(&bench);
    bench_save(&bench);
    for (int call = 1; status == 77; call += (int)test_step()) {
        unsigned count;
        zxid_t zxid;

        status = bench_end_at(&bench, call, delete_most);
        cr_assert(status == 77 || status == 0, "%d", status);
        cr_assert_eq(verify(&bench), 0, "%s", bench.error);
        bench_open(&bench);
        count = read_checkpoint(&bench, 1, 1 << 18, &zxid);
        cr_assert_eq(count, zxid == full_zxid ? full_count : STAY);
        cr_assert_eq(zxid, count == STAY ? full_zxid + 1 : full_zxid);
        bench_close(&bench);
        bench_restore(&bench);
    }
}
