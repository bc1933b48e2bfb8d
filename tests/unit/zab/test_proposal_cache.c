/* Tests the proposal cache, which keeps the latest proposals in memory. */
#include <criterion/criterion.h>

#include "zab/proposal_cache.h"

static struct proposal_cache history;

static struct blob *payload(size_t len)
{
    uint8_t *bytes;
    struct blob *blob = blob_create(len, &bytes);

    memset(bytes, 'x', len);
    return blob;
}

static void append(uint32_t epoch, uint32_t counter, size_t len)
{
    proposal_cache_append(&history, zxid_make(epoch, counter), payload(len));
}

static void fill(uint32_t epoch, uint32_t from, uint32_t to)
{
    for (uint32_t i = from; i <= to; i++) {
        append(epoch, i, 10);
    }
}

static zxid_t next_after(uint32_t epoch, uint32_t counter)
{
    size_t index =
        proposal_cache_index_after(&history, zxid_make(epoch, counter));

    return index == SIZE_MAX ? 0 : proposal_cache_at(&history, index)->zxid;
}

Test(zab_proposal_cache, next_zxid_increments_the_counter_or_starts_an_epoch)
{
    zxid_t last = zxid_make(3, 7);

    cr_assert(zxid_directly_follows(last, zxid_make(3, 8)));
    cr_assert(zxid_directly_follows(last, zxid_make(4, 1)));
    cr_assert(zxid_directly_follows(last, zxid_make(9, 1)));
    cr_assert(zxid_directly_follows(0, zxid_make(1, 1)));
    cr_assert_not(zxid_directly_follows(last, last));
    cr_assert_not(zxid_directly_follows(last, zxid_make(3, 9)));
    cr_assert_not(zxid_directly_follows(last, zxid_make(3, 1)));
    cr_assert_not(zxid_directly_follows(last, zxid_make(4, 2)));
    cr_assert_not(zxid_directly_follows(last, zxid_make(4, 0)));
    cr_assert_not(zxid_directly_follows(last, zxid_make(2, 8)));
    cr_assert_not(zxid_directly_follows(last, zxid_make(2, 1)));
    cr_assert_not(
        zxid_directly_follows(zxid_make(3, UINT32_MAX), zxid_make(4, 0)));
}

Test(zab_proposal_cache, lookup_finds_the_next_proposal_across_epochs)
{
    proposal_cache_init(&history, zxid_make(1, 4));
    fill(1, 5, 7);
    fill(4, 1, 3);
    cr_assert_eq(history.last, zxid_make(4, 3));
    cr_assert_eq(next_after(1, 4), zxid_make(1, 5));
    cr_assert_eq(next_after(1, 6), zxid_make(1, 7));
    cr_assert_eq(next_after(1, 7), zxid_make(4, 1));
    cr_assert_eq(next_after(4, 2), zxid_make(4, 3));
    proposal_cache_deinit(&history);
}

/* Covers the last zxid, zxids outside the history, and zxids before the
 * cache. */
Test(zab_proposal_cache, lookup_after_an_unknown_or_last_zxid_finds_nothing)
{
    proposal_cache_init(&history, zxid_make(1, 4));
    cr_assert_eq(next_after(1, 4), 0);
    fill(1, 5, 7);
    fill(4, 1, 3);
    cr_assert_eq(next_after(4, 3), 0);
    cr_assert_eq(next_after(1, 3), 0);
    cr_assert_eq(next_after(1, 8), 0);
    cr_assert_eq(next_after(2, 1), 0);
    cr_assert_eq(next_after(4, 0), 0);
    cr_assert_eq(next_after(0, 0), 0);
    proposal_cache_deinit(&history);
}

/* The first zxid of a later epoch could follow any zxid. The cache must know
 * its actual predecessor, because a wrong guess would skip writes. */
Test(zab_proposal_cache, lookup_finds_nothing_if_the_next_proposal_was_trimmed)
{
    proposal_cache_init(&history, zxid_make(1, 0));
    fill(1, 1, 9);
    fill(4, 1, 3);
    proposal_cache_trim(&history, zxid_make(1, 9), 30);
    cr_assert_eq(history.count, 3);
    cr_assert_eq(next_after(1, 8), 0);
    cr_assert_eq(next_after(1, 9), zxid_make(4, 1));
    proposal_cache_deinit(&history);
}

Test(zab_proposal_cache, ring_buffer_keeps_its_order_while_growing)
{
    proposal_cache_init(&history, 0);
    for (uint32_t i = 1; i <= 1000; i++) {
        append(1, i, 10);
        /* Keep a quarter, so that the ring wraps around while it grows. */
        proposal_cache_trim(&history, zxid_make(1, i - i / 4), 0);
        cr_assert_eq(history.count, i / 4);
        cr_assert_eq(history.capacity & (history.capacity - 1), 0);
        cr_assert_eq(next_after(1, i - 1), i >= 4 ? zxid_make(1, i) : 0);
    }
    for (size_t i = 0; i < history.count; i++) {
        cr_assert_eq(proposal_cache_at(&history, i)->zxid,
                     zxid_make(1, 751 + (uint32_t)i));
    }
    proposal_cache_deinit(&history);
}

Test(zab_proposal_cache, trim_evicts_only_delivered_proposals_over_the_limit)
{
    proposal_cache_init(&history, 0);
    fill(1, 1, 10);
    proposal_cache_trim(&history, zxid_make(1, 6), 100);
    cr_assert_eq(history.count, 10);
    proposal_cache_trim(&history, zxid_make(1, 6), 75);
    cr_assert_eq(history.count, 7);
    cr_assert_eq(next_after(1, 2), 0);
    cr_assert_eq(next_after(1, 3), zxid_make(1, 4));
    /* Undelivered proposals are kept even if they exceed the limit. */
    proposal_cache_trim(&history, zxid_make(1, 6), 0);
    cr_assert_eq(history.count, 4);
    cr_assert_eq(proposal_cache_at(&history, 0)->zxid, zxid_make(1, 7));
    proposal_cache_deinit(&history);
}

Test(zab_proposal_cache, appends_continue_from_the_truncation_point)
{
    proposal_cache_init(&history, 0);
    fill(1, 1, 10);
    proposal_cache_truncate(&history, zxid_make(1, 7));
    cr_assert_eq(history.count, 7);
    cr_assert_eq(history.last, zxid_make(1, 7));
    cr_assert_eq(next_after(1, 7), 0);
    append(3, 1, 10);
    cr_assert_eq(next_after(1, 7), zxid_make(3, 1));
    cr_assert_eq(proposal_cache_range_bytes(&history, 0, zxid_make(3, 1)), 80);
    proposal_cache_deinit(&history);
}

Test(zab_proposal_cache, truncation_before_the_first_entry_empties_the_cache)
{
    proposal_cache_init(&history, 0);
    fill(1, 1, 10);
    proposal_cache_trim(&history, zxid_make(1, 8), 0);
    proposal_cache_truncate(&history, zxid_make(1, 4));
    cr_assert_eq(history.count, 0);
    append(2, 1, 10);
    cr_assert_eq(next_after(1, 4), zxid_make(2, 1));
    cr_assert_eq(next_after(1, 8), 0);
    proposal_cache_deinit(&history);
}

Test(zab_proposal_cache, size_of_a_zxid_range_is_the_sum_of_its_payload_sizes)
{
    proposal_cache_init(&history, 0);
    fill(1, 1, 10);
    append(2, 1, 7);
    cr_assert_eq(proposal_cache_range_bytes(&history, 0, zxid_make(2, 1)), 107);
    cr_assert_eq(
        proposal_cache_range_bytes(&history, zxid_make(1, 3), zxid_make(1, 5)),
        20);
    cr_assert_eq(
        proposal_cache_range_bytes(&history, zxid_make(1, 9), zxid_make(2, 1)),
        17);
    cr_assert_eq(
        proposal_cache_range_bytes(&history, zxid_make(2, 1), zxid_make(2, 1)),
        0);
    cr_assert_eq(
        proposal_cache_range_bytes(&history, zxid_make(1, 5), zxid_make(1, 3)),
        0);
    proposal_cache_trim(&history, zxid_make(1, 5), 0);
    cr_assert_eq(
        proposal_cache_range_bytes(&history, zxid_make(1, 4), zxid_make(1, 9)),
        SIZE_MAX);
    proposal_cache_deinit(&history);
}

Test(zab_proposal_cache, reset_empties_the_cache_and_sets_the_last_zxid)
{
    proposal_cache_init(&history, 0);
    fill(1, 1, 10);
    proposal_cache_reset(&history, zxid_make(5, 9));
    cr_assert_eq(history.count, 0);
    cr_assert_eq(history.last, zxid_make(5, 9));
    append(5, 10, 1);
    cr_assert_eq(next_after(5, 9), zxid_make(5, 10));
    cr_assert_eq(next_after(1, 3), 0);
    proposal_cache_deinit(&history);
}

Test(zab_proposal_cache, memory_is_released_after_a_burst)
{
    proposal_cache_init(&history, 0);
    fill(1, 1, 100000);
    proposal_cache_trim(&history, zxid_make(1, 99000), 0);
    cr_expect_lt(history.capacity, 10000);
    for (uint32_t i = 99000; i < 100000; i++) {
        cr_assert_eq(next_after(1, i), zxid_make(1, i + 1));
    }
    fill(2, 1, 100000);
    proposal_cache_reset(&history, 0);
    cr_expect_lt(history.capacity, 10000);
    proposal_cache_deinit(&history);
}
