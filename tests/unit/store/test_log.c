/* Tests of the log's segments. */
#include "store_test.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/err.h"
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

TestSuite(store_log, .init = start, .fini = stop);

#define E1 (UINT64_C(1) << 32)
#define E2 (UINT64_C(2) << 32)
#define SEGMENT "log.1.100000001"
#define ZEROS_AHEAD (256 * 1024)

Test(store_log, appended_records_can_be_read_back)
{
    bench_open(&bench);
    put(&bench, E1 + 1);
    put_range(&bench, E1 + 2, E1 + 500);
    expect_log(&bench, 0, E1 + 1, E1 + 500);
    expect_log(&bench, E1 + 200, E1 + 201, E1 + 500);
}

/* Syncing a block that was allocated but never written also commits the file
 * system's journal. */
Test(store_log, small_batches_are_written_into_prezeroed_blocks)
{
    struct store_stats before, after;

    bench_open(&bench);
    store_stats(bench.store, &before);
    put_sized(&bench, E1 + 1, 100);
    store_stats(bench.store, &after);
    cr_assert_geq(after.bytes_written, before.bytes_written + 256 * 1024);
    before = after;
    for (zxid_t i = 2; i <= 50; i++) {
        put_sized(&bench, E1 + i, 100);
    }
    store_stats(bench.store, &after);
    cr_assert_lt(after.bytes_written, before.bytes_written + 50 * 200);
    expect_log(&bench, 0, E1 + 1, E1 + 50);
}

static uint64_t bytes_written(void)
{
    struct store_stats stats;

    store_stats(bench.store, &stats);
    return stats.bytes_written;
}

/* Appends batches of many records after zxid, and returns the last zxid. */
static zxid_t put_heavy_load(zxid_t zxid, int batches)
{
    for (int i = 0; i < batches; i++, zxid += 2000) {
        put_range(&bench, zxid + 1, zxid + 2000);
    }
    return zxid;
}

Test(store_log, heavy_load_skips_prezeroing_despite_some_small_batches)
{
    const struct segment *segment;
    uint64_t written, end;
    zxid_t zxid;

    bench.options.segment_size = 16 << 20;
    bench_open(&bench);
    zxid = put_heavy_load(E1, 12);
    segment = &bench.store->log.segments[0];
    written = bytes_written();
    end = segment->end;
    for (int i = 0; i < 8; i++) {
        zxid = put_heavy_load(zxid, 1);
        put(&bench, ++zxid);
    }
    cr_assert_gt(segment->end - end, 2 * ZEROS_AHEAD);
    cr_assert_eq(bytes_written() - written, segment->end - end);
    bench_close(&bench);
    bench_open(&bench);
    expect_log(&bench, 0, E1 + 1, zxid);
}

Test(store_log, prezeroing_resumes_after_heavy_load_without_overwriting_records)
{
    uint64_t written;
    zxid_t zxid;

    bench.options.segment_size = 16 << 20;
    bench_open(&bench);
    zxid = put_heavy_load(E1, 12);
    written = bytes_written();
    for (int i = 0; i < 16; i++) {
        put(&bench, ++zxid);
    }
    cr_assert_geq(bytes_written() - written, ZEROS_AHEAD);
    bench_close(&bench);
    cr_assert_eq(verify(&bench), 0, "%s", bench.error);
    bench_open(&bench);
    expect_log(&bench, 0, E1 + 1, zxid);
}

Test(store_log, large_records_appended_one_at_a_time_go_into_prezeroed_blocks)
{
    bench.options.segment_size = 16 << 20;
    bench_open(&bench);
    for (zxid_t i = 1; i <= 20; i++) {
        put_sized(&bench, E1 + i, 100000);
        cr_assert_geq(bench.store->log.segments[0].zeroed,
                      bench.store->log.segments[0].end);
    }
}

Test(store_log, appended_records_survive_a_restart)
{
    const struct durable_state *durable;

    bench_open(&bench);
    put(&bench, E1 + 1);
    put_range(&bench, E1 + 2, E1 + 500);
    bench_close(&bench);
    bench_open(&bench);
    durable = store_durable_state(bench.store);
    cr_assert_eq(durable->zxid_first, E1 + 1);
    cr_assert_eq(durable->zxid_last, E1 + 500);
    cr_assert_eq(durable->epoch_ends_count, 1);
    cr_assert_eq(durable->epoch_ends[0], E1 + 500);
    cr_assert_eq(durable->zxid_committed, E1 + 1);
    expect_log(&bench, 0, E1 + 1, E1 + 500);
    expect_log(&bench, E1 + 499, E1 + 500, E1 + 500);
    expect_log(&bench, E1 + 500, 0, 0);
}

Test(store_log, last_zxid_of_each_epoch_is_recovered_at_startup)
{
    const struct durable_state *durable;

    bench_open(&bench);
    put_range(&bench, E1 + 1, E1 + 5);
    put_range(&bench, E2 + 1, E2 + 1);
    put_range(&bench, E2 + 2, E2 + 9);
    bench_close(&bench);
    bench_open(&bench);
    durable = store_durable_state(bench.store);
    cr_assert_eq(durable->epoch_ends_count, 2);
    cr_assert_eq(durable->epoch_ends[0], E1 + 5);
    cr_assert_eq(durable->epoch_ends[1], E2 + 9);
}

Test(store_log, log_continues_in_a_new_segment_when_one_is_full)
{
    char name[256];

    bench_open(&bench);
    for (zxid_t i = 1; i <= 40; i++) {
        put_sized(&bench, E1 + i, 100000);
    }
    cr_assert(has_file(&bench, SEGMENT));
    cr_assert(find_file(&bench, "", "log.1.", "", name));
    cr_assert_str_neq(name, SEGMENT);
    expect_log(&bench, 0, E1 + 1, E1 + 40);
    bench_close(&bench);
    bench_open(&bench);
    expect_log(&bench, 0, E1 + 1, E1 + 40);
    expect_log(&bench, E1 + 33, E1 + 34, E1 + 40);
}

Test(store_log, preallocated_segment_is_used_for_the_next_append)
{
    bench_open(&bench);
    cr_assert_eq(store_run_idle_tasks(bench.store), 0);
    cr_assert(has_file(&bench, "log.next"));
    put(&bench, E1 + 1);
    cr_assert_not(has_file(&bench, "log.next"));
    cr_assert(has_file(&bench, SEGMENT));
    cr_assert_eq(file_length(&bench, SEGMENT), 1 << 20);
}

Test(store_log, record_larger_than_a_segment_can_be_read_back)
{
    bench_open(&bench);
    put(&bench, E1 + 1);
    put_sized(&bench, E1 + 2, 3 << 20);
    put(&bench, E1 + 3);
    bench_close(&bench);
    bench_open(&bench);
    expect_log(&bench, 0, E1 + 1, E1 + 3);
}

Test(store_log, purge_drops_whole_segments_below_the_checkpoint)
{
    bench_open(&bench);
    for (zxid_t i = 1; i <= 40; i++) {
        put_sized(&bench, E1 + i, 100000);
    }
    cr_assert_eq(run_zxid(&bench, STORE_PURGE, E1 + 40), 0);
    cr_assert(has_file(&bench, SEGMENT), "no checkpoint, no purge");
    cr_assert_eq(checkpoint(&bench, E1 + 25, 3), 0);
    cr_assert_eq(run_zxid(&bench, STORE_PURGE, E1 + 40), 0);
    cr_assert_not(has_file(&bench, SEGMENT));
    expect_log(&bench, E1 + 25, E1 + 26, E1 + 40);
    {
        struct store_op op = {.type = STORE_READ_LOG, .zxid = E1 + 1};
        struct store_result result;

        store_run(bench.store, &op, 1, &result);
        cr_assert_eq(result.err, ERR_NOT_FOUND);
    }
    bench_close(&bench);
    bench_open(&bench);
    cr_assert_leq(store_durable_state(bench.store)->zxid_first, E1 + 26);
    cr_assert_gt(store_durable_state(bench.store)->zxid_first, E1 + 1);
    expect_log(&bench, E1 + 25, E1 + 26, E1 + 40);
}

Test(store_log, retention_for_learners_is_limited_in_bytes)
{
    struct store_op op = {.type = STORE_PURGE, .retained_bytes_max = 10000000};
    struct store_result result;

    bench_open(&bench);
    for (zxid_t i = 1; i <= 60; i++) {
        put_sized(&bench, E1 + i, 100000);
    }
    cr_assert_eq(checkpoint(&bench, E1 + 45, 3), 0);
    store_run(bench.store, &op, 1, &result);
    cr_assert(has_file(&bench, SEGMENT));
    op.retained_bytes_max = 2500000;
    store_run(bench.store, &op, 1, &result);
    cr_assert_not(has_file(&bench, SEGMENT));
    expect_log(&bench, E1 + 30, E1 + 31, E1 + 60);
    op.retained_bytes_max = 1;
    store_run(bench.store, &op, 1, &result);
    cr_assert_gt(result.zxid, E1 + 30);
    expect_log(&bench, E1 + 45, E1 + 46, E1 + 60);
}

Test(store_log, log_can_be_truncated_in_the_middle_of_a_batch)
{
    bench_open(&bench);
    put_range(&bench, E1 + 1, E1 + 10);
    put_range(&bench, E1 + 11, E1 + 20);
    put_range(&bench, E1 + 21, E1 + 30);
    cr_assert_eq(run_zxid(&bench, STORE_TRUNCATE, E1 + 15), 0);
    expect_log(&bench, 0, E1 + 1, E1 + 15);
    put_range(&bench, E2 + 1, E2 + 4);
    expect_log(&bench, E1 + 15, E2 + 1, E2 + 4);
    bench_close(&bench);
    bench_open(&bench);
    expect_log(&bench, E1 + 15, E2 + 1, E2 + 4);
    cr_assert_eq(store_durable_state(bench.store)->epoch_ends[0], E1 + 15);
}

Test(store_log, truncation_removes_later_segments)
{
    bench_open(&bench);
    for (zxid_t i = 1; i <= 40; i++) {
        put_sized(&bench, E1 + i, 100000);
    }
    cr_assert_eq(run_zxid(&bench, STORE_TRUNCATE, E1 + 4), 0);
    expect_log(&bench, 0, E1 + 1, E1 + 4);
    put(&bench, E1 + 5);
    bench_close(&bench);
    bench_open(&bench);
    expect_log(&bench, 0, E1 + 1, E1 + 5);
}

Test(store_log, the_whole_log_can_be_truncated)
{
    bench_open(&bench);
    put_range(&bench, E1 + 1, E1 + 10);
    cr_assert_eq(run_zxid(&bench, STORE_TRUNCATE, 0), 0);
    expect_log(&bench, 0, 0, 0);
    bench_close(&bench);
    bench_open(&bench);
    cr_assert_eq(store_durable_state(bench.store)->zxid_last, 0);
    put_range(&bench, E2 + 1, E2 + 2);
    bench_close(&bench);
    bench_open(&bench);
    expect_log(&bench, 0, E2 + 1, E2 + 2);
}

/* ZK-1489: truncate, append, crash. */
static void truncate_and_append(struct bench *b)
{
    bench_open(b);
    put_range(b, E1 + 1, E1 + 20);
    cr_assert_eq(run_zxid(b, STORE_TRUNCATE, E1 + 7), 0);
    put_range(b, E1 + 8, E1 + 9);
    cr_assert_eq(run_zxid(b, STORE_TRUNCATE, E1 + 8), 0);
    put_range(b, E2 + 1, E2 + 2);
}

Test(store_log, records_appended_after_a_truncation_survive_a_crash)
{
    bench_in_child(&bench, truncate_and_append);
    bench_open(&bench);
    expect_log(&bench, E1 + 8, E2 + 1, E2 + 2);
    cr_assert_eq(store_durable_state(bench.store)->epoch_ends[0], E1 + 8);
}

Test(store_log, idle_log_writes_one_empty_batch_after_the_last_records)
{
    struct store_stats before;
    struct store_stats after;

    bench_open(&bench);
    put(&bench, E1 + 1);
    store_stats(bench.store, &before);
    cr_assert_eq(store_run_idle_tasks(bench.store), 0);
    store_stats(bench.store, &after);
    cr_assert_geq(after.bytes_written, before.bytes_written + 48);
    store_stats(bench.store, &before);
    cr_assert_eq(store_run_idle_tasks(bench.store), 0);
    store_stats(bench.store, &after);
    cr_assert_eq(after.bytes_written, before.bytes_written, "one is enough");
}

/* ZK-2332: a crash after a segment is created and before its first batch. */
static void empty_segment(struct bench *b)
{
    char path[512];
    int fd;

    bench_open(b);
    put_range(b, E1 + 1, E1 + 3);
    (void)snprintf(path, sizeof(path), "%s/log.1.100000004", b->dir);
    fd = open(path, O_CREAT | O_RDWR, 0600);
    cr_assert_eq(ftruncate(fd, 1 << 20), 0);
    (void)close(fd);
}

Test(store_log, empty_last_segment_is_not_corruption)
{
    bench_in_child(&bench, empty_segment);
    bench_open(&bench);
    expect_log(&bench, 0, E1 + 1, E1 + 3);
    put(&bench, E1 + 4);
    bench_close(&bench);
    bench_open(&bench);
    expect_log(&bench, 0, E1 + 1, E1 + 4);
}

Test(store_log, appends_submitted_together_need_only_one_sync)
{
    struct store_stats before;
    struct store_stats after;

    bench_open(&bench);
    put(&bench, E1 + 1);
    store_stats(bench.store, &before);
    put_range(&bench, E1 + 2, E1 + 101);
    store_stats(bench.store, &after);
    cr_assert_eq(after.syncs, before.syncs + 1);
}

static size_t read_some(zxid_t *after, bool *last)
{
    struct store_op op = {.type = STORE_READ_LOG, .zxid = *after};
    struct store_result result;
    struct slice list;
    struct slice payload;
    zxid_t zxid;
    size_t count = 0;

    op.size_max = 1000;
    store_run(bench.store, &op, 1, &result);
    cr_assert_eq(result.err, 0, "%s", store_failure(bench.store));
    list = blob_bytes(result.payload);
    while (record_next_log(&list, &zxid, &payload) == 0) {
        cr_assert_eq(zxid, *after + 1);
        *after = zxid;
        count++;
    }
    *last = result.last;
    blob_unref(result.payload);
    return count;
}

Test(store_log, readers_continue_correctly_after_appends_and_truncation)
{
    zxid_t slow = E1;
    zxid_t fast = E1;
    bool last = false;

    bench_open(&bench);
    put_range(&bench, E1 + 1, E1 + 500);
    for (int i = 0; i < 5; i++) {
        cr_assert_gt(read_some(&slow, &last), 0);
    }
    while (!last) {
        (void)read_some(&fast, &last);
    }
    cr_assert_eq(fast, E1 + 500);
    cr_assert_eq(read_some(&fast, &last), 0, "at the end");
    put_range(&bench, E1 + 501, E1 + 600);
    cr_assert_gt(read_some(&fast, &last), 0);
    /* Replace the records at the end of the log with different records. */
    cr_assert_eq(run_zxid(&bench, STORE_TRUNCATE, E1 + 450), 0);
    fast = E1 + 450;
    cr_assert_eq(read_some(&fast, &last), 0);
    cr_assert(last);
    put_sized(&bench, E1 + 451, 300);
    put_sized(&bench, E1 + 452, 300);
    cr_assert_eq(read_some(&fast, &last), 2);
    last = false;
    while (!last) {
        (void)read_some(&slow, &last);
    }
    cr_assert_eq(slow, E1 + 452);
}
