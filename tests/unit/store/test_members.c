/* Tests that the store recovers the membership records at startup. */
#include <stdio.h>

#include "tests/unit/store/store_test.h"

#define E1 UINT64_C(0x100000000)

static struct bench bench;

static void set_up(void)
{
    bench_init(&bench);
    bench_open(&bench);
}

static void tear_down(void)
{
    bench_finish(&bench);
}

TestSuite(store_members, .init = set_up, .fini = tear_down);

/* Returns a membership record. store/ examines only the first byte. */
static struct slice record(zxid_t zxid, char text[32])
{
    return slice_make(text, (size_t)snprintf(text, 32, "\x42 %llx",
                                             (unsigned long long)zxid));
}

static void append(zxid_t zxid)
{
    struct store_op op = {.type = STORE_APPEND, .zxid = zxid};
    struct store_result result;
    char text[32];

    op.payload = blob_copy(record(zxid, text));
    store_run(bench.store, &op, 1, &result);
    blob_unref(op.payload);
    cr_assert_eq(result.err, 0);
}

static void keep(struct buf *list, zxid_t zxid)
{
    char text[32];

    record_put_members(list, &(struct kept_members){zxid, record(zxid, text)});
}

static void expect(size_t count, const zxid_t *zxids)
{
    const struct durable_state *durable = store_durable_state(bench.store);

    cr_assert_eq(durable->members_count, count);
    for (size_t i = 0; i < count; i++) {
        char text[32];

        cr_assert_eq(durable->members[i].zxid, zxids[i]);
        cr_assert(slice_equal(blob_bytes(durable->members[i].payload),
                              record(zxids[i], text)));
    }
}

Test(store_members, membership_records_are_recovered_from_log_and_checkpoint)
{
    const zxid_t log[] = {E1 + 2, E1 + 4}, both[] = {E1 + 2, E1 + 4};
    struct buf list = {0};

    put(&bench, E1 + 1);
    append(E1 + 2);
    put(&bench, E1 + 3);
    append(E1 + 4);
    bench_close(&bench);
    bench_open(&bench);
    expect(2, log);
    keep(&list, E1 + 2);
    checkpoint_list(&list, E1 + 3, 5);
    cr_assert_eq(run_list(&bench, STORE_CHECKPOINT, E1 + 3, &list), 0);
    bench_close(&bench);
    cr_assert_eq(verify(&bench), 0, "%s", bench.error);
    bench_open(&bench);
    expect(2, both);
    cr_assert_eq(run_zxid(&bench, STORE_TRUNCATE, E1 + 3), 0);
    bench_close(&bench);
    bench_open(&bench);
    expect(1, both);
}

Test(store_members, snapshot_installs_its_membership_record)
{
    struct store_op op = {.type = STORE_SNAP_END, .zxid = 2 * E1 + 9};
    const zxid_t kept[] = {2 * E1 + 5};
    struct store_result result;
    struct buf list = {0};

    append(E1 + 1);
    cr_assert_eq(run_zxid(&bench, STORE_SNAP_BEGIN, 0), 0);
    keep(&list, kept[0]);
    checkpoint_list(&list, op.zxid, 3);
    cr_assert_eq(run_list(&bench, STORE_SNAP_CHUNK, 0, &list), 0);
    store_run(bench.store, &op, 1, &result);
    cr_assert_eq(result.err, 0);
    cr_assert_eq(result.members.zxid, kept[0]);
    blob_unref(result.members.payload);
    bench_close(&bench);
    bench_open(&bench);
    expect(1, kept);
}

Test(store_members, checkpoint_read_includes_the_membership_record)
{
    struct store_op op = {
        .type = STORE_READ_SNAP, .reader_id = 1, .size_max = 1000000};
    struct arena *arena = arena_create(256);
    struct kept_members kept = {0};
    struct store_result result;
    struct record_entry entry;
    struct buf list = {0};
    struct slice rest;

    append(E1 + 2);
    keep(&list, E1 + 2);
    checkpoint_list(&list, E1 + 2, 5);
    cr_assert_eq(run_list(&bench, STORE_CHECKPOINT, E1 + 2, &list), 0);
    store_run(bench.store, &op, 1, &result);
    cr_assert(result.err == 0 && result.last);
    rest = blob_bytes(result.payload);
    while (record_next(&rest, &entry) == 0) {
        if (entry.key.ptr[0] == 'c') {
            cr_assert_eq(record_get_members(&entry, arena, &kept), 0);
        }
    }
    cr_assert_eq(kept.zxid, E1 + 2);
    blob_unref(result.payload);
    arena_destroy(arena);
}

Test(store_members, data_id_survives_a_restart)
{
    uint64_t id = store_durable_state(bench.store)->data_id;

    cr_assert_neq(id, 0);
    bench_close(&bench);
    bench_open(&bench);
    cr_assert_eq(store_durable_state(bench.store)->data_id, id);
}
