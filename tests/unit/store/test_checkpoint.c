/* Tests of checkpoints and received snapshots. */
#include "store_test.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "base/prng.h"
#include "store/store_internal.h"

static struct bench bench;

static void start(void)
{
    bench_init(&bench);
}

static void stop(void)
{
    bench_finish(&bench);
}

TestSuite(store_checkpoint, .init = start, .fini = stop);

#define E1 (UINT64_C(1) << 32)

Test(store_checkpoint, checkpoint_is_read_back_in_chunks)
{
    zxid_t zxid;

    bench_open(&bench);
    cr_assert_eq(read_checkpoint(&bench, 1, 100, &zxid), 0);
    cr_assert_eq(zxid, 0);
    put_range(&bench, E1 + 1, E1 + 9);
    cr_assert_eq(checkpoint(&bench, E1 + 5, 1000), 0);
    cr_assert_eq(read_checkpoint(&bench, 1, 100, &zxid), 1000);
    cr_assert_eq(zxid, E1 + 5);
    bench_close(&bench);
    bench_open(&bench);
    cr_assert_eq(store_durable_state(bench.store)->zxid_checkpoint, E1 + 5);
    cr_assert_eq(store_durable_state(bench.store)->zxid_committed, E1 + 5);
    cr_assert_eq(read_checkpoint(&bench, 1, 1 << 20, &zxid), 1000);
}

Test(store_checkpoint, later_checkpoint_can_delete_a_znode)
{
    struct buf list = {0};
    zxid_t zxid;

    bench_open(&bench);
    put_range(&bench, E1 + 1, E1 + 9);
    cr_assert_eq(checkpoint(&bench, E1 + 5, 10), 0);
    record_delete_znode(&list, SLICE_LITERAL("/000003"));
    record_put_marker(&list, &(struct marker_record){.zxid = E1 + 6,
                                                     .znode_count = 9,
                                                     .session_count = 1});
    cr_assert_eq(run_list(&bench, STORE_CHECKPOINT, E1 + 6, &list), 0);
    cr_assert_eq(read_checkpoint(&bench, 2, 100, &zxid), 9);
    bench_close(&bench);
    cr_assert_eq(verify(&bench), 0, "%s", bench.error);
}

Test(store_checkpoint, checkpoint_without_a_marker_record_is_rejected)
{
    struct buf list = {0};

    bench_open(&bench);
    put_range(&bench, E1 + 1, E1 + 9);
    record_delete_znode(&list, SLICE_LITERAL("/a"));
    cr_assert_eq(run_list(&bench, STORE_CHECKPOINT, E1 + 6, &list),
                 ERR_MALFORMED);
    buf_append_text(&list, "no list at all");
    cr_assert_eq(run_list(&bench, STORE_CHECKPOINT, E1 + 6, &list),
                 ERR_MALFORMED);
}

Test(store_checkpoint, reader_is_isolated_from_later_checkpoints)
{
    struct store_op op = {.type = STORE_READ_SNAP, .reader_id = 3};
    struct store_result result;
    unsigned count = 0;
    bool last = false;

    op.size_max = 200;
    bench_open(&bench);
    put_range(&bench, E1 + 1, E1 + 9);
    cr_assert_eq(checkpoint(&bench, E1 + 5, 100), 0);
    for (int i = 0; !last; i++) {
        struct record_entry entry;
        struct slice list;

        store_run(bench.store, &op, 1, &result);
        cr_assert_eq(result.err, 0);
        cr_assert_eq(result.zxid, E1 + 5);
        list = blob_bytes(result.payload);
        while (record_next(&list, &entry) == 0) {
            count += entry.key.ptr[0] == 'n';
        }
        last = result.last;
        blob_unref(result.payload);
        if (i == 0) {
            cr_assert_eq(checkpoint(&bench, E1 + 6, 200), 0);
        }
    }
    cr_assert_eq(count, 100);
}

Test(store_checkpoint,
     a_checkpoint_reader_can_be_closed_early_and_its_id_reused)
{
    struct store_op op = {.type = STORE_READ_SNAP, .reader_id = 3};
    struct store_result result;
    zxid_t zxid;

    op.size_max = 200;
    bench_open(&bench);
    put_range(&bench, E1 + 1, E1 + 9);
    cr_assert_eq(checkpoint(&bench, E1 + 5, 100), 0);
    store_run(bench.store, &op, 1, &result);
    cr_assert_not(result.last);
    blob_unref(result.payload);
    op.type = STORE_READ_CLOSE;
    store_run(bench.store, &op, 1, &result);
    cr_assert_eq(result.err, 0);
    store_run(bench.store, &op, 1, &result);
    cr_assert_eq(result.err, 0, "closing twice is fine");
    cr_assert_eq(read_checkpoint(&bench, 3, 200, &zxid), 100);
    op.type = STORE_READ_SNAP;
    store_run(bench.store, &op, 1, &result);
    blob_unref(result.payload); /* closing the store closes this reader */
}

static void receive(struct bench *b, unsigned steps)
{
    struct buf list = {0};
    struct buf rest = {0};

    if (steps > 0) {
        cr_assert_eq(run_zxid(b, STORE_SNAP_BEGIN, 0), 0);
    }
    if (steps > 1) {
        record_put_marker(&list, &(struct marker_record){.zxid = 2 * E1 + 77,
                                                         .znode_count = 50,
                                                         .session_count = 1});
        cr_assert_eq(run_list(b, STORE_SNAP_CHUNK, 0, &list), 0);
    }
    if (steps > 2) {
        checkpoint_list(&rest, 2 * E1 + 77, 50);
        cr_assert_eq(run_list(b, STORE_SNAP_CHUNK, 0, &rest), 0);
    }
    if (steps > 3) {
        cr_assert_eq(run_zxid(b, STORE_SNAP_END, 2 * E1 + 77), 0);
    }
}

static void populate(struct bench *b)
{
    bench_open(b);
    put_range(b, E1 + 1, E1 + 9);
    cr_assert_eq(checkpoint(b, E1 + 5, 100), 0);
}

static void expect_old(struct bench *b)
{
    zxid_t zxid;

    cr_assert_eq(read_checkpoint(b, 1, 1000, &zxid), 100);
    cr_assert_eq(zxid, E1 + 5);
    expect_log(b, E1 + 5, E1 + 6, E1 + 9);
}

static void expect_new(struct bench *b)
{
    zxid_t zxid;

    cr_assert_eq(read_checkpoint(b, 1, 1000, &zxid), 50);
    cr_assert_eq(zxid, 2 * E1 + 77);
    cr_assert_eq(store_durable_state(b->store)->zxid_last, 0);
}

Test(store_checkpoint, received_snapshot_replaces_the_data_only_when_complete)
{
    char name[256];

    populate(&bench);
    receive(&bench, 3);
    expect_old(&bench);
    receive(&bench, 4);
    cr_assert_eq(read_checkpoint(&bench, 9, 1000, &(zxid_t){0}), 50);
    expect_log(&bench, 2 * E1 + 77, 0, 0);
    put_range(&bench, 2 * E1 + 78, 2 * E1 + 90);
    for (int i = 0; i < 10; i++) {
        cr_assert_eq(store_run_idle_tasks(bench.store), 0);
    }
    cr_assert_not(find_file(&bench, "", "log.1.", "", name), "%s", name);
    cr_assert_not(has_file(&bench, "checkpoint"));
    cr_assert_not(has_file(&bench, "checkpoint.2")); /* abandoned */
    cr_assert(has_file(&bench, "checkpoint.3"));
    bench_close(&bench);
    cr_assert_eq(verify(&bench), 0, "%s", bench.error);
    bench_open(&bench);
    expect_log(&bench, 2 * E1 + 77, 2 * E1 + 78, 2 * E1 + 90);
    cr_assert_eq(read_checkpoint(&bench, 9, 1000, &(zxid_t){0}), 50);
}

static unsigned crash_step;

static void receive_and_crash(struct bench *b)
{
    populate(b);
    receive(b, crash_step);
}

Test(store_checkpoint, an_interrupted_transfer_changes_nothing)
{
    for (crash_step = 0; crash_step <= 4; crash_step++) {
        bench_in_child(&bench, receive_and_crash);
        bench_open(&bench);
        if (crash_step < 4) {
            expect_old(&bench);
        } else {
            expect_new(&bench);
        }
        for (int i = 0; i < 3; i++) {
            cr_assert_eq(store_run_idle_tasks(bench.store), 0);
        }
        receive(&bench, 4);
        bench_close(&bench);
        bench_open(&bench);
        expect_new(&bench);
        stop();
        start();
    }
}

Test(store_checkpoint, snapshot_without_a_matching_marker_is_not_installed)
{
    struct buf list = {0};

    populate(&bench);
    cr_assert_eq(run_zxid(&bench, STORE_SNAP_BEGIN, 0), 0);
    checkpoint_list(&list, 2 * E1 + 1, 3);
    cr_assert_eq(run_list(&bench, STORE_SNAP_CHUNK, 0, &list), 0);
    cr_assert_eq(run_zxid(&bench, STORE_SNAP_END, 2 * E1 + 2), ERR_CORRUPT);
    expect_old(&bench);
}

Test(store_checkpoint, a_snapshot_with_a_rejected_chunk_is_not_installed)
{
    struct buf list = {0};

    populate(&bench);
    receive(&bench, 3);
    cr_assert_eq(store_run_idle_tasks(bench.store), 0);
    buf_append_text(&list, "no records");
    cr_assert_eq(run_list(&bench, STORE_SNAP_CHUNK, 0, &list), ERR_CORRUPT);
    cr_assert_eq(run_zxid(&bench, STORE_SNAP_END, 2 * E1 + 77), ERR_NOT_FOUND);
    cr_assert_eq(store_run_idle_tasks(bench.store), 0);
    cr_assert_not(has_file(&bench, "checkpoint.2"));
    bench_close(&bench);
    bench_open(&bench);
    expect_old(&bench);
    receive(&bench, 4);
    cr_assert_eq(read_checkpoint(&bench, 1, 1000, &(zxid_t){0}), 50);
}

/* Receives a snapshot that is large enough to be flushed incrementally. */
static int receive_large(struct bench *b)
{
    struct buf list = {0};

    cr_assert_eq(run_zxid(b, STORE_SNAP_BEGIN, 0), 0);
    checkpoint_list(&list, 2 * E1 + 77, 100000);
    cr_assert_gt(list.len, 3 << 20);
    return run_list(b, STORE_SNAP_CHUNK, 0, &list);
}

Test(store_checkpoint, snapshot_fails_if_an_incremental_flush_fails)
{
    bench_open(&bench);
    bench_write_outs_end = EIO;
    cr_assert_eq(receive_large(&bench), ERR_IO);
    cr_assert_not_null(strstr(store_failure(bench.store), "cannot flush"));
    bench_write_outs_end = 0;
}

/* Some sandboxes have no sync_file_range(). */
Test(store_checkpoint, snapshot_is_installed_without_sync_file_range)
{
    zxid_t zxid;

    bench_open(&bench);
    bench_write_outs_end = ENOSYS;
    cr_assert_eq(receive_large(&bench), 0);
    cr_assert_eq(run_zxid(&bench, STORE_SNAP_END, 2 * E1 + 77), 0);
    bench_write_outs_end = 0;
    cr_assert_eq(read_checkpoint(&bench, 1, 1 << 18, &zxid), 100000);
}

Test(store_checkpoint, many_changes_survive_merges_and_restart)
{
    zxid_t zxid;

    bench_open(&bench);
    put_range(&bench, E1 + 1, E1 + 100);
    for (unsigned i = 1; i <= 60; i++) {
        cr_assert_eq(checkpoint(&bench, E1 + i, 4000), 0);
    }
    bench_close(&bench);
    cr_assert_eq(verify(&bench), 0, "%s", bench.error);
    bench_open(&bench);
    cr_assert_eq(read_checkpoint(&bench, 1, 1 << 18, &zxid), 4000);
    cr_assert_eq(zxid, E1 + 60);
}

/* A merge that a power failure interrupted can leave such files. */
Test(store_checkpoint, leftover_checkpoint_files_are_removed_at_startup)
{
    static const char *const names[] = {"base.7.new", "delta.1", "LOG"};
    char path[512];
    zxid_t zxid;

    populate(&bench);
    bench_close(&bench);
    for (size_t i = 0; i < 3; i++) {
        int fd;

        (void)snprintf(path, sizeof(path), "%s/checkpoint/%s", bench.dir,
                       names[i]);
        fd = open(path, O_CREAT | O_WRONLY, 0600);
        cr_assert_eq(write(fd, "half a file", 11), 11);
        (void)close(fd);
    }
    cr_assert_eq(verify(&bench), 0, "%s", bench.error);
    bench_open(&bench);
    cr_assert_not(has_file(&bench, "checkpoint/base.7.new"));
    cr_assert_not(has_file(&bench, "checkpoint/delta.1"));
    cr_assert_not(has_file(&bench, "checkpoint/LOG"));
    cr_assert_eq(read_checkpoint(&bench, 1, 1 << 18, &zxid), 100);
}

static void change_some(struct bench *b, zxid_t zxid, unsigned first,
                        unsigned count)
{
    struct buf list = {0};

    for (unsigned i = first; i < first + count; i++) {
        char path[32];
        struct znode_record record = {.czxid = zxid,
                                      .data = SLICE_LITERAL("x")};

        (void)snprintf(path, sizeof(path), "/%06u", i);
        record.path = slice_from_text(path);
        if (i % 10 == 0) {
            record_delete_znode(&list, record.path);
        } else {
            record_put_znode(&list, &record);
        }
    }
    record_put_marker(&list, &(struct marker_record){.zxid = zxid});
    cr_assert_eq(run_list(b, STORE_CHECKPOINT, zxid, &list), 0);
}

/* The reader starts with changes that are only in memory, and keeps using files
 * that a merge deletes. */
Test(store_checkpoint, open_reader_is_unaffected_by_a_merge_of_deltas)
{
    struct store_op op = {.type = STORE_READ_SNAP, .reader_id = 3};
    struct store_result result;
    char name[256];
    zxid_t zxid = E1 + 1;
    unsigned count = 0;

    op.size_max = 1000;
    bench_open(&bench);
    put_range(&bench, E1 + 1, E1 + 1100);
    cr_assert_eq(checkpoint(&bench, zxid, 20000), 0);
    cr_assert_eq(file_length(&bench, "checkpoint/base.1") > 1 << 20, true);
    change_some(&bench, ++zxid, 0, 1000);
    store_run(bench.store, &op, 1, &result);
    cr_assert_eq(result.zxid, zxid);
    cr_assert(has_file(&bench, "checkpoint/delta.2"));
    for (unsigned i = 0; has_file(&bench, "checkpoint/base.1"); i++) {
        cr_assert_lt(i, 1000, "never merged");
        change_some(&bench, ++zxid, i % 20 * 1000, 1000);
    }
    cr_assert(find_file(&bench, "checkpoint", "base.", "", name));
    while (!result.last) {
        struct record_entry entry;
        struct slice list = blob_bytes(result.payload);

        while (record_next(&list, &entry) == 0) {
            count += entry.key.ptr[0] == 'n';
        }
        blob_unref(result.payload);
        store_run(bench.store, &op, 1, &result);
        cr_assert_eq(result.err, 0);
        cr_assert_eq(result.zxid, E1 + 2);
    }
    blob_unref(result.payload);
    cr_assert_geq(count, 19800); /* the last part is not counted */
    for (unsigned i = 0; i < 20; i++) {
        change_some(&bench, ++zxid, i * 1000, 1000);
    }
    bench_close(&bench);
    bench_open(&bench);
    cr_assert_eq(read_checkpoint(&bench, 1, 1 << 18, &op.zxid), 18000);
    cr_assert_eq(op.zxid, zxid);
}

Test(store_checkpoint, repeated_updates_of_few_znodes_create_no_delta_files)
{
    char name[256];
    zxid_t zxid;

    bench_open(&bench);
    cr_assert_eq(checkpoint(&bench, E1 + 1, 2000), 0);
    for (unsigned i = 2; i <= 200; i++) {
        cr_assert_eq(checkpoint(&bench, E1 + i, 2000), 0);
    }
    cr_assert_not(find_file(&bench, "checkpoint", "delta.", "", name));
    cr_assert_eq(read_checkpoint(&bench, 1, 1 << 18, &zxid), 2000);
    cr_assert_eq(zxid, E1 + 200);
}

/* ---- random sequences of changes, reads, merges, stops and kills ---- */

enum { NODES = 30000, STEPS = 600 };

/* Holds the zxid of each znode's last change, or 0 if the znode is absent. */
static zxid_t model[NODES];

static void change_model(zxid_t zxid, struct prng *prng)
{
    bool many = prng_below(prng, 8) == 0;
    uint64_t count = prng_below(prng, many ? 6000 : 100);
    struct buf list = {0};

    for (uint64_t i = 0; i < count; i++) {
        size_t node = prng_below(prng, NODES);
        char path[32];
        struct znode_record record = {.czxid = zxid,
                                      .data = SLICE_LITERAL("some data")};

        (void)snprintf(path, sizeof(path), "/%06zu", node);
        record.path = slice_from_text(path);
        if (prng_below(prng, 4) == 0) {
            record_delete_znode(&list, record.path);
            model[node] = 0;
        } else {
            record_put_znode(&list, &record);
            model[node] = zxid;
        }
    }
    record_put_marker(&list, &(struct marker_record){.zxid = zxid});
    cr_assert_eq(run_list(&bench, STORE_CHECKPOINT, zxid, &list), 0);
}

static void compare_with_model(zxid_t zxid)
{
    struct store_op op = {.type = STORE_READ_SNAP, .size_max = 1 << 20};
    struct arena *arena = arena_create(1024);
    struct store_result result = {0};
    size_t next = 0;

    while (!result.last) {
        struct znode_record record;
        struct record_entry entry;
        struct slice list;

        store_run(bench.store, &op, 1, &result);
        cr_assert_eq(result.err, 0, "%s", store_failure(bench.store));
        cr_assert_eq(result.zxid, zxid);
        list = blob_bytes(result.payload);
        while (record_next(&list, &entry) == 0) {
            if (entry.key.ptr[0] == 'n') {
                char path[32];

                while (next < NODES && model[next] == 0) {
                    next++;
                }
                cr_assert_eq(record_get_znode(&entry, arena, &record), 0);
                (void)snprintf(path, sizeof(path), "/%06zu", next);
                cr_assert(slice_equal_text(record.path, path));
                cr_assert_eq(record.czxid, model[next++]);
            }
        }
        blob_unref(result.payload);
    }
    while (next < NODES) {
        cr_assert_eq(model[next++], 0);
    }
    arena_destroy(arena);
}

/* Simulates a kill and a restart. Call this after a read, which flushes all
 * changes to the files. */
static void kill_and_start(void)
{
    bench_save(&bench);
    bench_close(&bench);
    bench_restore(&bench);
    bench_open(&bench);
}

Test(store_checkpoint, random_changes_and_restarts_match_a_reference_model)
{
    struct prng prng;

    bench.options.sync = false;
    for (uint64_t seed = 1; seed <= 3; seed++) {
        prng_init(&prng, seed);
        memset(model, 0, sizeof(model));
        bench_open(&bench);
        put_range(&bench, E1 + 1, E1 + STEPS);
        for (zxid_t zxid = E1 + 1; zxid <= E1 + STEPS; zxid++) {
            change_model(zxid, &prng);
            if (prng_below(&prng, 8) == 0) {
                compare_with_model(zxid);
                if (prng_below(&prng, 4) == 0) {
                    kill_and_start();
                }
            } else if (prng_below(&prng, 50) == 0) {
                bench_close(&bench);
                bench_open(&bench);
            }
        }
        compare_with_model(E1 + STEPS);
        stop();
        start();
    }
}

static void with_delta(struct bench *b)
{
    zxid_t zxid;

    bench_open(b);
    put_range(b, E1 + 1, E1 + 9);
    for (unsigned i = 1; i <= 2; i++) {
        cr_assert_eq(checkpoint(b, E1 + i, 100), 0);
        (void)read_checkpoint(b, 1, 1 << 18, &zxid);
    }
}

/* The previous process may have been killed between a rename and the directory
 * sync. Until that sync, no file that the renamed file replaces may be
 * deleted. */
Test(store_checkpoint, startup_syncs_the_data_and_checkpoint_directories)
{
    const char *const below[] = {"checkpoint", "."};
    char log_dir[300];

    (void)snprintf(log_dir, sizeof(log_dir), "%s/log", bench.dir);
    bench.options.log_dir = log_dir;
    bench_in_child(&bench, with_delta);
    for (size_t i = 0; i < 2; i++) {
        (void)snprintf(bench_watched, sizeof(bench_watched), "%s/%s", bench.dir,
                       below[i]);
        bench_open(&bench);
        cr_assert_str_empty(bench_watched);
        bench_close(&bench);
    }
}

/* Sends the records of the znodes with these numbers, or their deletions, as a
 * part of a checkpoint. */
static void send_part(unsigned from, unsigned to, bool deleted)
{
    struct store_op op = {.type = STORE_CHECKPOINT, .more = true};
    struct store_result result;
    struct buf list = {0};

    for (unsigned i = from; i < to; i++) {
        char path[32];
        struct znode_record record = {.data = SLICE_LITERAL("in parts")};

        (void)snprintf(path, sizeof(path), "/%06u", i);
        record.path = slice_from_text(path);
        if (deleted) {
            record_delete_znode(&list, record.path);
        } else {
            record_put_znode(&list, &record);
        }
    }
    op.payload = blob_copy(buf_bytes(&list));
    store_run(bench.store, &op, 1, &result);
    cr_assert_eq(result.err, 0);
    blob_unref(op.payload);
    buf_deinit(&list);
}

/* Sends parts that leave 3,500 znodes. */
static void send_parts(void)
{
    for (unsigned i = 4000; i > 0; i -= 50) {
        send_part(i - 50, i, false);
    }
    send_part(0, 1000, true);
    send_part(0, 500, false);
}

static void expect_parts_apply_together(size_t spill_bytes, bool has_base)
{
    struct buf last = {0};
    zxid_t zxid;

    bench_open(&bench);
    bench.store->checkpoint.spill_bytes = spill_bytes;
    put_range(&bench, E1 + 1, E1 + 9);
    if (has_base) {
        cr_assert_eq(checkpoint(&bench, E1 + 5, 600), 0);
    }
    send_parts();
    cr_assert_eq(read_checkpoint(&bench, 1, 1 << 20, &zxid), has_base * 600U);
    cr_assert_eq(zxid, has_base ? E1 + 5 : 0);
    record_put_marker(&last,
                      &(struct marker_record){.zxid = E1 + 6,
                                              .znode_count = 3500,
                                              .session_count = has_base});
    cr_assert_eq(run_list(&bench, STORE_CHECKPOINT, E1 + 6, &last), 0);
    cr_assert_eq(read_checkpoint(&bench, 2, 1 << 20, &zxid), 3500);
    bench_close(&bench);
    cr_assert_eq(verify(&bench), 0);
    bench_open(&bench);
    cr_assert_eq(read_checkpoint(&bench, 3, 1 << 20, &zxid), 3500);
    cr_assert_eq(zxid, E1 + 6);
}

Test(store_checkpoint, checkpoint_parts_in_memory_are_applied_atomically)
{
    expect_parts_apply_together(SIZE_MAX, true);
}

Test(store_checkpoint, checkpoint_parts_spilled_to_disk_become_a_delta)
{
    expect_parts_apply_together(1000, true);
}

Test(store_checkpoint, checkpoint_parts_spilled_to_disk_become_the_first_base)
{
    expect_parts_apply_together(1000, false);
}

Test(store_checkpoint, an_incomplete_checkpoint_leaves_nothing_behind)
{
    char name[256];
    zxid_t zxid;

    bench_open(&bench);
    bench.store->checkpoint.spill_bytes = 1000;
    put_range(&bench, E1 + 1, E1 + 9);
    cr_assert_eq(checkpoint(&bench, E1 + 5, 600), 0);
    send_parts();
    cr_assert(!find_file(&bench, "checkpoint", "delta", "", name));
    bench_close(&bench);
    bench_open(&bench);
    cr_assert_eq(read_checkpoint(&bench, 1, 1 << 20, &zxid), 600);
    cr_assert_eq(zxid, E1 + 5);
}

static void count_postponements(void *arg, struct slice line)
{
    static const char event[] = "event=redaction_postponed";

    *(int *)arg += memmem(line.ptr, line.len, event, strlen(event)) != NULL;
}

Test(store_checkpoint, cleanup_warns_once_if_its_merge_does_not_fit)
{
    struct checkpoint *files;
    int warnings = 0;
    zxid_t base;

    bench_open(&bench);
    files = &bench.store->checkpoint;
    put_range(&bench, E1 + 1, E1 + 2);
    files->flush_requested = true;
    cr_assert_eq(checkpoint(&bench, E1 + 1, 1000), 0);
    files->flush_requested = true;
    cr_assert_eq(checkpoint(&bench, E1 + 2, 1), 0);
    cr_assert_gt(files->live.count, 1);
    log_set_level(LOG_WARN);
    log_set_sink(count_postponements, &warnings);
    store_update_merge_space(bench.store, 0);
    for (int round = 0; round < 3; round++) {
        cr_assert_eq(checkpoint_merge_up_to(files, E1 + 2, &base), 0);
        cr_assert_lt(base, E1 + 2);
        cr_assert_eq(warnings, 1);
    }
    store_update_merge_space(bench.store, UINT64_C(1) << 40);
    for (int round = 0; round < 2; round++) {
        cr_assert_eq(checkpoint_merge_up_to(files, E1 + 2, &base), 0);
    }
    cr_assert_eq(base, E1 + 2);
    cr_assert_eq(warnings, 1);
    log_set_sink(NULL, NULL);
}

Test(store_checkpoint, reader_does_not_hold_a_large_value_of_every_file)
{
    enum { FILES = 12 };
    static uint8_t data[600000];
    struct checkpoint_files *live;
    struct run_merge merge;
    const struct run_entry *entry;
    unsigned large = 0;

    bench_open(&bench);
    put_range(&bench, E1 + 1, E1 + FILES);
    live = &bench.store->checkpoint.live;
    /* Each file adds a znode and overwrites the znode of the previous file. */
    for (unsigned i = 0; i < FILES; i++) {
        struct buf list = {0};

        memset(data, (int)i, sizeof(data));
        for (unsigned k = i; k <= i + 1; k++) {
            char path[] = {'/', (char)('a' + k)};

            record_put_znode(
                &list,
                &(struct znode_record){.path = slice_make(path, 2),
                                       .data = slice_make(data, sizeof(data))});
        }
        record_put_marker(&list, &(struct marker_record){.zxid = E1 + 1 + i,
                                                         .znode_count = i + 2});
        bench.store->checkpoint.merge_space = 0;
        cr_assert_eq(checkpoint_write(&bench.store->checkpoint, E1 + 1 + i,
                                      buf_bytes(&list)),
                     0);
        buf_deinit(&list);
    }
    cr_assert_eq(live->count, FILES);
    cr_assert_eq(run_merge_open(&merge, &bench.store->fs, live->runs, FILES),
                 0);
    while ((entry = run_merge_entry(&merge)) != NULL) {
        size_t held = 0;

        for (size_t i = 0; i < FILES; i++) {
            held += merge.cursors[i].block.capacity;
        }
        cr_assert_lt(held, 3 * sizeof(data));
        if (entry->raw.len > sizeof(data)) {
            cr_assert_eq(entry->raw.ptr[1000], min_size(large, FILES - 1));
            large++;
        }
        cr_assert_eq(run_merge_next(&merge), 0);
    }
    cr_assert_eq(large, FILES + 1);
    run_merge_close(&merge);
}
