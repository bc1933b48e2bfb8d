/* Tests the epoch table, which shows whether a zxid belongs to a history. */
#include <criterion/criterion.h>

#include "proto/epoch_table.h"
#include "proto/recovery.h"

static struct epoch_table table;

static void append_epoch(uint32_t epoch, uint32_t txns, uint64_t tag)
{
    for (uint32_t i = 1; i <= txns; i++) {
        epoch_table_append(&table, zxid_make(epoch, i), i == 1 ? tag : 0);
    }
}

static bool excludes(uint32_t epoch, uint32_t counter, uint64_t tag)
{
    return epoch_table_excludes(epoch_table_bytes(&table),
                                zxid_make(epoch, counter), tag);
}

static void fill_table(void)
{
    table.size = 0;
    append_epoch(3, 5, 33);
    append_epoch(6, 2, 66);
}

TestSuite(proto_epoch_table, .init = fill_table);

Test(proto_epoch_table, a_zxid_is_reported_as_lost_only_if_the_table_proves_it)
{
    cr_expect_not(excludes(3, 5, 33));
    cr_expect_not(excludes(3, 5, 0));
    cr_expect(excludes(3, 6, 0), "after the end of its epoch");
    cr_expect(excludes(4, 1, 0), "in an epoch without transactions");
    cr_expect(excludes(3, 1, 34), "in another use of the epoch number");
    cr_expect(excludes(6, 9, 67));
    cr_expect_not(excludes(2, 9, 22), "older than the table");
    cr_expect_not(excludes(4, 0, 0), "the start of an epoch");
    cr_expect_not(excludes(6, 3, 66), "the history may be lagging");
    cr_expect_not(excludes(7, 1, 77));
}

Test(proto_epoch_table, epoch_tag_is_found_only_for_zxids_that_the_table_covers)
{
    struct slice entries = epoch_table_bytes(&table);

    cr_expect_eq(epoch_table_find_tag(entries, zxid_make(3, 5)), 33);
    cr_expect_eq(epoch_table_find_tag(entries, zxid_make(6, 1)), 66);
    cr_expect_eq(epoch_table_find_tag(entries, zxid_make(2, 1)), 0);
    cr_expect_eq(epoch_table_find_tag(entries, zxid_make(4, 1)), 0);
    cr_expect_eq(epoch_table_find_tag(entries, zxid_make(6, 0)), 0);
    cr_expect_eq(epoch_table_find_tag(entries, zxid_make(3, 6)), 0);
    cr_expect_eq(epoch_table_find_tag(entries, zxid_make(7, 1)), 0);
    cr_expect_eq(epoch_table_find_tag(entries, zxid_make(6, 3)), 66,
                 "the last epoch may have grown");
}

Test(proto_epoch_table, a_reply_omits_the_epochs_before_the_cursor)
{
    struct slice entries = epoch_table_bytes(&table);

    cr_expect_eq(epoch_table_since(entries, zxid_make(2, 1)).len, entries.len);
    cr_expect_eq(epoch_table_since(entries, zxid_make(4, 1)).len, entries.len);
    cr_expect(slice_equal(epoch_table_since(entries, zxid_make(6, 1)),
                          slice_after(entries, EPOCH_TABLE_ENTRY_SIZE)));
}

Test(proto_epoch_table, an_epoch_of_an_older_release_is_not_reported_as_lost)
{
    append_epoch(7, 4, 0);
    append_epoch(8, 1, 88);
    append_epoch(9, 1, 99);
    cr_expect_not(excludes(7, 4, 0));
    cr_expect(excludes(8, 2, 0));
}

Test(proto_epoch_table, epochs_before_a_recovery_are_not_reported_as_lost)
{
    append_epoch(recovery_epoch(6) + 1, 1, 77);
    cr_expect_not(excludes(6, 3, 0));
    cr_expect_not(excludes(7, 1, 0));
}

Test(proto_epoch_table, a_full_table_evicts_its_oldest_epoch)
{
    for (uint32_t i = 1; i < EPOCH_TABLE_ENTRIES_MAX; i++) {
        cr_assert(excludes(3, 6, 0));
        append_epoch(6 + i, 1, i);
    }
    cr_expect_not(excludes(3, 6, 0));
    cr_expect(excludes(6, 3, 0));
}

Test(proto_epoch_table, table_saved_at_a_different_zxid_loads_as_empty)
{
    struct slice entries = epoch_table_bytes(&table);
    struct epoch_table loaded;

    epoch_table_load(&loaded, entries, zxid_make(6, 2));
    cr_expect(slice_equal(epoch_table_bytes(&loaded), entries));
    epoch_table_load(&loaded, entries, zxid_make(6, 3));
    cr_expect_eq(loaded.size, 0);
    entries.len++;
    epoch_table_load(&loaded, entries, zxid_make(6, 2));
    cr_expect_eq(loaded.size, 0);
}
