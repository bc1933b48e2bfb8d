/* Tests of torn and damaged files. */
#include "store_test.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "tests/support/step.h"

static struct bench bench;

static void start(void)
{
    bench_init(&bench);
    /* Skip syncs, because the tests restart hundreds of times and never lose
     * power. */
    bench.options.sync = false;
}

static void stop(void)
{
    bench_finish(&bench);
}

TestSuite(store_corruption, .init = start, .fini = stop, .timeout = 300);

#define E1 (UINT64_C(1) << 32)
#define SEGMENT "log.1.100000001"

/* Writes three batches. A later batch proves that the first two were complete,
 * so a flipped bit in them is corruption. */
static void three_batches(struct bench *b)
{
    bench_open(b);
    put_range(b, E1 + 1, E1 + 5);
    put_range(b, E1 + 6, E1 + 10);
    put_range(b, E1 + 11, E1 + 15);
}

/* The offsets at which the batches begin. A header has 48 bytes, and a record
 * has 16 bytes plus its padded text. */
static uint64_t batch_at[5];

static void measure(void)
{
    uint64_t at = 0;

    for (unsigned i = 0; i < 15; i++) {
        if (i % 5 == 0) {
            batch_at[i / 5] = at;
            at += 48;
        }
        at += 16 + ((16 + (E1 + i + 1) % 8 + 7) & ~UINT64_C(7));
    }
    batch_at[3] = at;
}

Test(store_corruption, last_batch_torn_at_any_offset_is_truncated)
{
    measure();
    bench_in_child(&bench, three_batches);
    bench_save(&bench);
    for (uint64_t at = batch_at[2]; at < batch_at[3]; at += test_step()) {
        bench_restore(&bench);
        file_zero(&bench, SEGMENT, at, batch_at[3]);
        cr_assert_eq(verify(&bench), 0, "%lu: %s", at, bench.error);
        bench_open(&bench);
        cr_assert_geq(store_durable_state(bench.store)->zxid_last, E1 + 10);
        cr_assert_leq(store_durable_state(bench.store)->zxid_last, E1 + 15);
        expect_log(&bench, 0, E1 + 1,
                   store_durable_state(bench.store)->zxid_last);
        put(&bench, E1 + 16);
        bench_close(&bench);
        bench_open(&bench);
        expect_log(&bench, E1 + 15, E1 + 16, E1 + 16);
        bench_close(&bench);
    }
}

/* The first sectors of the last write are lost, but later sectors survive. */
Test(store_corruption, last_batch_with_a_missing_start_is_discarded)
{
    measure();
    bench_in_child(&bench, three_batches);
    bench_save(&bench);
    for (uint64_t at = batch_at[2] + 1; at < batch_at[3]; at += test_step()) {
        bench_restore(&bench);
        if (!file_zero(&bench, SEGMENT, batch_at[2], at)) {
            /* The batch is intact, because its salted CRC began with zeros. */
            cr_assert_leq(at - batch_at[2], sizeof(uint32_t));
            continue;
        }
        bench_open(&bench);
        cr_assert_eq(store_durable_state(bench.store)->zxid_last, E1 + 10);
        put_range(&bench, E1 + 11, E1 + 12);
        bench_close(&bench);
        cr_assert_eq(verify(&bench), 0, "%s", bench.error);
        bench_open(&bench);
        expect_log(&bench, 0, E1 + 1, E1 + 12);
        bench_close(&bench);
    }
}

Test(store_corruption,
     bit_flip_before_the_last_batch_is_reported_with_its_offset)
{
    measure();
    bench_in_child(&bench, three_batches);
    bench_save(&bench);
    for (uint64_t at = 0; at < batch_at[2]; at += test_step()) {
        unsigned long long named = 0;
        const char *place;

        bench_restore(&bench);
        file_flip(&bench, SEGMENT, at);
        cr_assert_eq(bench_try_open(&bench), ERR_CORRUPT, "%lu", at);
        place = strstr(bench.error, SEGMENT " at offset ");
        cr_assert_not_null(place, "%s", bench.error);
        cr_assert_eq(sscanf(place, SEGMENT " at offset %llu", &named), 1);
        cr_assert(named <= at && at < named + 64, "%lu: %s", at, bench.error);
        cr_assert_eq(verify(&bench), ERR_CORRUPT);
    }
}

/* A clean shutdown writes an empty batch after the last batch of records. */
Test(store_corruption,
     any_bit_flip_in_the_log_is_detected_after_a_clean_shutdown)
{
    measure();
    three_batches(&bench);
    bench_close(&bench);
    bench_save(&bench);
    for (uint64_t at = 0; at < batch_at[3] + 48; at += test_step()) {
        bench_restore(&bench);
        file_flip(&bench, SEGMENT, at);
        cr_assert_eq(bench_try_open(&bench), ERR_CORRUPT, "%lu", at);
        cr_assert_not_null(strstr(bench.error, SEGMENT " at offset"));
    }
}

Test(store_corruption, verify_fails_for_a_log_with_two_corrupt_batches)
{
    measure();
    three_batches(&bench);
    put_range(&bench, E1 + 16, E1 + 20);
    bench_close(&bench);
    file_flip(&bench, SEGMENT, batch_at[0] + 60);
    file_flip(&bench, SEGMENT, batch_at[2] + 60);
    cr_assert_eq(verify(&bench), ERR_CORRUPT);
}

static void segments(struct bench *b)
{
    bench_open(b);
    for (zxid_t i = 1; i <= 40; i++) {
        put_sized(b, E1 + i, 100000);
    }
}

Test(store_corruption, zeroed_tail_of_an_earlier_segment_is_corruption)
{
    bench_in_child(&bench, segments);
    file_zero(&bench, SEGMENT, 800000, 1 << 20);
    cr_assert_eq(bench_try_open(&bench), ERR_CORRUPT);
    cr_assert_not_null(strstr(bench.error, "log.1."), "%s", bench.error);
}

Test(store_corruption, a_missing_segment_is_noticed)
{
    char path[512];

    bench_in_child(&bench, segments);
    (void)snprintf(path, sizeof(path), "%s/%s", bench.dir, SEGMENT);
    cr_assert_eq(unlink(path), 0);
    cr_assert_eq(bench_try_open(&bench), ERR_CORRUPT);
    cr_assert_not_null(strstr(bench.error, "log begins after"), "%s",
                       bench.error);
}

/* The server has never stopped cleanly, and has written no checkpoint. */
Test(store_corruption,
     a_missing_log_is_detected_even_without_an_earlier_clean_shutdown)
{
    char path[512];

    bench_in_child(&bench, three_batches);
    (void)snprintf(path, sizeof(path), "%s/%s", bench.dir, SEGMENT);
    cr_assert_eq(unlink(path), 0);
    cr_assert_eq(bench_try_open(&bench), ERR_CORRUPT);
    cr_assert_not_null(
        strstr(bench.error, "write number 1 had been synced to disk"), "%s",
        bench.error);
}

static void with_checkpoint(struct bench *b)
{
    bench_open(b);
    for (zxid_t i = 1; i <= 40; i++) {
        put_sized(b, E1 + i, 100000);
    }
    cr_assert_eq(checkpoint(b, E1 + 30, 200), 0);
}

static void lose_two_segments(void)
{
    char name[256];
    char path[512];

    for (int i = 0; i < 2; i++) {
        cr_assert(find_file(&bench, "", "log.1.", "", name));
        (void)snprintf(path, sizeof(path), "%s/%.200s", bench.dir, name);
        cr_assert_eq(unlink(path), 0);
    }
    cr_assert_eq(bench_try_open(&bench), ERR_CORRUPT);
}

Test(store_corruption, log_that_ends_before_the_checkpoint_is_corruption)
{
    bench_in_child(&bench, with_checkpoint);
    lose_two_segments();
    cr_assert_not_null(strstr(bench.error, "log ends at zxid 0x100000014"),
                       "%s", bench.error);
}

Test(store_corruption,
     missing_last_segments_are_detected_after_a_clean_shutdown)
{
    with_checkpoint(&bench);
    bench_close(&bench);
    lose_two_segments();
    cr_assert_not_null(strstr(bench.error, "log ends at write number 20"), "%s",
                       bench.error);
}

static void two_checkpoints(struct bench *b)
{
    bench_open(b);
    put_range(b, E1 + 1, E1 + 40);
    cr_assert_eq(checkpoint(b, E1 + 20, 200), 0);
    cr_assert_eq(checkpoint(b, E1 + 30, 300), 0);
}

static void flip_all(const char *name)
{
    uint64_t length = file_length(&bench, name);

    bench_save(&bench);
    for (uint64_t at = 0; at < length; at += at < length - 40 ? 61 : 1) {
        bench_restore(&bench);
        file_flip(&bench, name, at);
        cr_assert_eq(bench_try_open(&bench), ERR_CORRUPT, "%s %lu", name, at);
        cr_assert_not_null(strstr(bench.error, name), "%lu: %s", at,
                           bench.error);
        cr_assert_not_null(strstr(bench.error, " at offset "));
        cr_assert_eq(verify(&bench), ERR_CORRUPT);
    }
    bench_restore(&bench);
}

Test(store_corruption,
     bit_flip_in_a_checkpoint_is_reported_with_file_and_offset)
{
    two_checkpoints(&bench);
    bench_close(&bench);
    flip_all("checkpoint/base.1");
    flip_all("checkpoint/delta.2");
}

static void expect_named(const char *what)
{
    uint64_t before = tree_hash(bench.dir);

    cr_assert_eq(bench_try_open(&bench), ERR_CORRUPT);
    cr_assert_not_null(strstr(bench.error, what), "%s", bench.error);
    cr_assert_eq(tree_hash(bench.dir), before, "the evidence stays");
}

static void lose(const char *name)
{
    char path[512];

    (void)snprintf(path, sizeof(path), "%s/%s", bench.dir, name);
    cr_assert_eq(unlink(path), 0);
}

Test(store_corruption, a_missing_file_of_the_checkpoint_is_noticed)
{
    bench_open(&bench);
    put_range(&bench, E1 + 1, E1 + 50);
    for (unsigned i = 0; i < 3; i++) {
        cr_assert_eq(checkpoint(&bench, E1 + 15 * (i + 1), 20000 >> i), 0);
        bench_close(&bench);
        bench_open(&bench);
    }
    bench_close(&bench);
    bench_save(&bench);
    lose("checkpoint/base.1");
    expect_named("checkpoint/base.* at offset 0: the checkpoint's base");
    bench_restore(&bench);
    lose("checkpoint/delta.2");
    expect_named(
        "checkpoint/delta.2 at offset 0: a checkpoint file is missing");
    bench_restore(&bench);
    lose("checkpoint/delta.3"); /* the state files record this checkpoint */
    expect_named("checkpoint is outdated: it is at zxid 0x10000001e, but a "
                 "checkpoint at 0x10000002d had been "
                 "synced to disk");
}

/* The large record does not fit into the buffer of the preceding record. */
Test(store_corruption, a_running_server_detects_corruption_in_a_large_record)
{
    static const uint8_t data[1 << 20];
    struct znode_record large = {.path = SLICE_LITERAL("/x"),
                                 .data = slice_make(data, sizeof(data))};
    struct store_op op = {.type = STORE_READ_SNAP, .size_max = 1 << 18};
    struct store_result result = {0};
    struct buf list = {0};
    zxid_t zxid;

    bench_open(&bench);
    put_range(&bench, E1 + 1, E1 + 9);
    checkpoint_list(&list, E1 + 1, 2000);
    record_put_znode(&list, &large);
    cr_assert_eq(run_list(&bench, STORE_CHECKPOINT, E1 + 1, &list), 0);
    cr_assert_eq(read_checkpoint(&bench, 1, 1 << 18, &zxid), 2001);
    large = (struct znode_record){.path = SLICE_LITERAL("/y")};
    record_put_znode(&list, &large);
    record_put_marker(&list, &(struct marker_record){.zxid = E1 + 2});
    cr_assert_eq(run_list(&bench, STORE_CHECKPOINT, E1 + 2, &list), 0);
    cr_assert_eq(read_checkpoint(&bench, 1, 1 << 18, &zxid), 2002);
    file_flip(&bench, "checkpoint/base.1",
              file_length(&bench, "checkpoint/base.1") - 1000);
    while (result.err == 0) {
        cr_assert_not(result.last);
        blob_unref(result.payload);
        store_run(bench.store, &op, 1, &result);
    }
    cr_assert_eq(result.err, ERR_IO);
    cr_assert_not_null(strstr(store_failure(bench.store), "checkpoint/base.1"));
}

Test(store_corruption, corruption_found_by_a_merge_is_reported_with_its_offset)
{
    struct buf list = {0};
    zxid_t zxid = E1 + 1;
    int err = 0;

    bench_open(&bench);
    cr_assert_eq(checkpoint(&bench, zxid, 20000), 0);
    file_flip(&bench, "checkpoint/base.1", 70000);
    for (int i = 0; i < 100 && err == 0; i++) {
        checkpoint_list(&list, ++zxid, 20000);
        err = run_list(&bench, STORE_CHECKPOINT, zxid, &list);
    }
    cr_assert_eq(err, ERR_IO);
    cr_assert_not_null(
        strstr(store_failure(bench.store), "checkpoint/base.1 at offset 6"),
        "%s", store_failure(bench.store));
}

/* The search for a later batch must ignore client data that resembles a batch
 * header. */
Test(store_corruption, client_data_is_not_mistaken_for_a_batch_header)
{
    uint8_t *bytes;
    struct store_op op = {.type = STORE_APPEND, .zxid = E1 + 1};
    struct store_result result;

    op.payload = blob_create(4096, &bytes);
    memset(bytes, 0, 4096);
    for (size_t i = 0; i + 8 <= 4096; i += 8) {
        static const uint8_t magic[4] = {0xc0, 0xbb, 0xa1, 0xed};

        memcpy(bytes + i + 4, magic, 4);
    }
    bench_open(&bench);
    store_run(bench.store, &op, 1, &result);
    cr_assert_eq(result.err, 0);
    blob_unref(op.payload);
    bench_save(&bench);
    bench_close(&bench);
    bench_restore(&bench);
    file_zero(&bench, SEGMENT, 512, 1024);
    bench_open(&bench);
    cr_assert_eq(store_durable_state(bench.store)->zxid_last, 0);
}
