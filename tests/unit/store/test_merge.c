/* Tests when the store merges the files of the checkpoint. */
#include "store_test.h"

#include <stdio.h>

#include "store/store_internal.h"

/* The number and the data size of the znodes that fill one checkpoint file. */
enum { FILE_ZNODES = 10, DATA_SIZE = 60000 };
/* The replica's estimate for a record without its data. */
enum { RECORD_BYTES = 72 };

static struct bench bench;
static struct {
    zxid_t zxid;
    unsigned znodes;
    uint64_t bytes;
} tree;
static bool force_flush = true;

static void start(void)
{
    bench_init(&bench);
    bench.options.sync = false;
    bench_open(&bench);
    tree.zxid = UINT64_C(1) << 32;
    put_range(&bench, tree.zxid + 1, tree.zxid + 100);
}

static void stop(void)
{
    bench_finish(&bench);
}

TestSuite(store_merge, .init = start, .fini = stop);

/* Writes a checkpoint that creates or overwrites `count` consecutive znodes,
 * and flushes the checkpoint to a file if force_flush is set. */
static void write_znodes(unsigned first, unsigned count, size_t size)
{
    static const uint8_t data[DATA_SIZE];
    struct store_op op = {.type = STORE_CHECKPOINT, .zxid = ++tree.zxid};
    struct store_result result;
    struct buf list = {0};

    for (unsigned i = first; i < first + count; i++) {
        struct znode_record record = {.data = slice_make(data, size)};
        char path[32];

        (void)snprintf(path, sizeof(path), "/%06u", i);
        record.path = slice_from_text(path);
        record_put_znode(&list, &record);
        if (i == tree.znodes) {
            tree.znodes++;
            tree.bytes += RECORD_BYTES + size;
        }
    }
    record_put_marker(&list, &(struct marker_record){
                                 .zxid = op.zxid, .znode_count = tree.znodes});
    op.tree_bytes = tree.bytes;
    op.payload = blob_copy(buf_bytes(&list));
    bench.store->checkpoint.flush_requested = force_flush;
    store_run(bench.store, &op, 1, &result);
    cr_assert_eq(result.err, 0, "%s", store_failure(bench.store));
    blob_unref(op.payload);
    buf_deinit(&list);
}

static void add_files_of_new_znodes(unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        write_znodes(tree.znodes, FILE_ZNODES, DATA_SIZE);
    }
}

static bool merge_has_begun(void)
{
    return bench.store->checkpoint.merge.count > 0 ||
           !has_file(&bench, "checkpoint/base.1");
}

static void expect_all_znodes_after_restart(void)
{
    zxid_t zxid;

    bench_close(&bench);
    bench_open(&bench);
    cr_assert_eq(read_checkpoint(&bench, 1, 1 << 20, &zxid), tree.znodes);
    cr_assert_eq(zxid, tree.zxid);
}

Test(store_merge, adding_znodes_does_not_rewrite_existing_checkpoint_files)
{
    struct store_stats before, after;

    store_stats(bench.store, &before);
    add_files_of_new_znodes(10);
    store_stats(bench.store, &after);
    cr_assert_leq(after.bytes_written - before.bytes_written, tree.bytes);
    expect_all_znodes_after_restart();
}

Test(store_merge, a_merge_begins_when_the_checkpoint_has_48_files)
{
    add_files_of_new_znodes(47);
    cr_assert_not(merge_has_begun());
    add_files_of_new_znodes(1);
    cr_assert(merge_has_begun());
    add_files_of_new_znodes(8);
    cr_assert(has_file(&bench, "checkpoint/base.48"));
    cr_assert_eq(bench.store->checkpoint.live.count, 9);
    expect_all_znodes_after_restart();
}

Test(store_merge, a_few_large_obsolete_records_cause_a_merge)
{
    write_znodes(0, 1000, 0);
    add_files_of_new_znodes(3);
    cr_assert_not(merge_has_begun());
    write_znodes(1000, FILE_ZNODES, DATA_SIZE);
    cr_assert(merge_has_begun());
    expect_all_znodes_after_restart();
}

/* The estimated size of the tree is much too high for empty znodes, so only the
 * number of records reveals that many are obsolete. */
Test(store_merge, many_small_obsolete_records_cause_a_merge)
{
    write_znodes(0, 20000, 0);
    write_znodes(0, 10500, 0);
    cr_assert_not(merge_has_begun());
    write_znodes(9500, 10500, 0);
    cr_assert(merge_has_begun());
    expect_all_znodes_after_restart();
}

Test(store_merge, a_merge_begins_earlier_if_space_is_short)
{
    write_znodes(0, 20000, 0);
    bench.store->checkpoint.merge_space =
        4 * bench.store->checkpoint.live.runs[0]->size;
    write_znodes(0, 10500, 0);
    cr_assert(merge_has_begun());
    expect_all_znodes_after_restart();
}

Test(store_merge, a_merge_begins_earlier_if_the_history_is_small)
{
    write_znodes(0, 20000, 0);
    bench.store->checkpoint.history_bytes_max =
        6 * bench.store->checkpoint.live.runs[0]->size;
    write_znodes(0, 10500, 0);
    cr_assert(merge_has_begun());
    expect_all_znodes_after_restart();
}

Test(store_merge, a_server_with_another_id_begins_its_merge_earlier)
{
    write_znodes(0, 20000, 0);
    bench.store->checkpoint.fs->server_id = 50;
    write_znodes(0, 18000, 0);
    cr_assert_not(merge_has_begun());
    bench.store->checkpoint.fs->server_id = 60;
    write_znodes(0, 1, 0);
    cr_assert(merge_has_begun());
    expect_all_znodes_after_restart();
}

Test(store_merge, repeated_changes_stay_in_memory_if_there_is_space)
{
    struct checkpoint *checkpoint = &bench.store->checkpoint;
    zxid_t durable;

    write_znodes(0, 25 * FILE_ZNODES, DATA_SIZE);
    durable = checkpoint_durable_zxid(checkpoint);
    force_flush = false;
    checkpoint->fs->checkpoint_bytes = 32 << 20;
    for (int i = 0; i < 10; i++) {
        checkpoint->merge_space = 1 << 30;
        write_znodes(0, 2 * FILE_ZNODES, DATA_SIZE);
    }
    cr_assert_eq(checkpoint_durable_zxid(checkpoint), durable);
    checkpoint->merge_space = 1 << 20;
    write_znodes(0, FILE_ZNODES, DATA_SIZE);
    cr_assert_eq(checkpoint_durable_zxid(checkpoint), tree.zxid);
    expect_all_znodes_after_restart();
}

Test(store_merge, changes_to_most_of_a_small_tree_stay_in_memory)
{
    struct checkpoint *checkpoint = &bench.store->checkpoint;
    zxid_t durable;

    write_znodes(0, 10 * FILE_ZNODES, DATA_SIZE);
    durable = checkpoint_durable_zxid(checkpoint);
    force_flush = false;
    checkpoint->fs->checkpoint_bytes = 32 << 20;
    for (int i = 0; i < 3; i++) {
        checkpoint->merge_space = 1 << 30;
        write_znodes(0, 7 * FILE_ZNODES, DATA_SIZE);
    }
    cr_assert_eq(checkpoint_durable_zxid(checkpoint), durable);
    /* A server with little memory keeps its smaller buffer. */
    checkpoint->fs->checkpoint_bytes = 2 << 20;
    write_znodes(0, FILE_ZNODES, DATA_SIZE);
    cr_assert_eq(checkpoint_durable_zxid(checkpoint), tree.zxid);
    expect_all_znodes_after_restart();
}
