/* Tests of rings, lists, histograms, random numbers and log lines. */
#include <criterion/criterion.h>
#include <string.h>

#include "base/histogram.h"
#include "base/list.h"
#include "base/log.h"
#include "base/prng.h"
#include "base/ring.h"

Test(base_ring, order_is_preserved_across_wraparound_and_growth)
{
    struct ring ring;
    int in = 0;
    int out = 0;

    ring_init(&ring, sizeof(int));
    cr_assert_null(ring_first(&ring));
    for (int round = 0; round < 100; round++) {
        for (int i = 0; i < 3; i++) {
            *(int *)ring_push(&ring) = in++;
        }
        cr_assert_eq(ring.count, (size_t)(in - out));
        for (size_t i = 0; i < ring.count; i++) {
            cr_assert_eq(*(int *)ring_at(&ring, i), out + (int)i);
        }
        ring_pop(&ring);
        cr_assert_eq(*(int *)ring_first(&ring), ++out);
    }
    ring_deinit(&ring);
}

static void fill_ring(struct ring *ring, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        *(size_t *)ring_push(ring) = i;
    }
}

static void pop_all(struct ring *ring)
{
    for (size_t i = 0; ring->count > 0; i++) {
        cr_assert_eq(*(size_t *)ring_first(ring), i);
        ring_pop(ring);
    }
}

static void check_retained_buffer(void (*remove_all)(struct ring *))
{
    const size_t retained_max = 64;
    struct ring ring;

    ring_init(&ring, RING_RETAINED_BYTES_MAX / retained_max);
    fill_ring(&ring, retained_max);
    remove_all(&ring);
    cr_assert_eq(ring.capacity, retained_max);

    fill_ring(&ring, retained_max + 1);
    remove_all(&ring);
    cr_assert_eq(ring.capacity, 0);
    cr_assert_null(ring.items);

    fill_ring(&ring, 3);
    cr_assert_eq(ring.count, 3);
    pop_all(&ring);
    ring_deinit(&ring);
}

Test(base_ring, popping_the_last_item_frees_only_a_large_buffer)
{
    check_retained_buffer(pop_all);
}

Test(base_ring, clearing_frees_only_a_large_buffer)
{
    check_retained_buffer(ring_clear);
}

Test(base_list, current_item_can_be_removed_during_iteration)
{
    struct list head;
    struct list items[4];
    int seen = 0;

    list_init(&head);
    for (int i = 0; i < 4; i++) {
        list_push_back(&head, &items[i]);
    }
    LIST_EACH (&head, at, after) {
        cr_assert_eq(at, &items[seen]);
        if (seen++ % 2 == 0) {
            list_remove(at);
        }
    }
    cr_assert_eq(seen, 4);
    cr_assert_eq(head.next, &items[1]);
    cr_assert_eq(head.prev, &items[3]);
    list_push_front(&head, &items[0]);
    cr_assert_eq(head.next, &items[0]);
}

Test(base_histogram, bucket_bounds_are_inclusive_powers_of_two)
{
    static const struct {
        uint64_t value;
        unsigned bucket;
    } cases[] = {{0, 0},          {1, 0},     {2, 1},
                 {3, 2},          {4, 2},     {5, 3},
                 {1024, 10},      {1025, 11}, {UINT64_C(1) << 31, 31},
                 {UINT64_MAX, 31}};

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        cr_expect_eq(histogram_bucket(cases[i].value), cases[i].bucket, "%llu",
                     (unsigned long long)cases[i].value);
    }
}

Test(base_histogram, quantiles_are_estimated_for_totals_and_intervals)
{
    struct histogram all = {0}, older, since;

    cr_expect_eq(histogram_quantile(&all, 0.5), 0);
    for (uint64_t value = 1; value <= 1000; value++) {
        histogram_add(&all, value);
    }
    cr_expect_eq(histogram_count(&all), 1000);
    cr_expect_eq(all.sum, 500500);
    cr_expect_float_eq(histogram_quantile(&all, 0.5), 500, 1);
    cr_expect_gt(histogram_quantile(&all, 0.99), 512);
    older = all;
    histogram_add(&all, 3);
    since = histogram_since(&all, &older);
    cr_expect_eq(since.sum, 3);
    cr_expect_eq(histogram_quantile(&since, 1), 4);
}

Test(base_prng, numbers_are_reproducible_bounded_and_uniform)
{
    struct prng a;
    struct prng b;
    unsigned counts[10] = {0};

    prng_init(&a, 7);
    prng_init(&b, 7);
    for (int i = 0; i < 10000; i++) {
        uint64_t n = prng_below(&a, 10);

        cr_assert_eq(n, prng_below(&b, 10));
        cr_assert_lt(n, 10);
        counts[n]++;
    }
    for (int i = 0; i < 10; i++) {
        cr_assert_gt(counts[i], 800);
        cr_assert_lt(counts[i], 1200);
    }
    prng_init(&b, 8);
    cr_assert_neq(prng_next(&a), prng_next(&b));
}

struct sink {
    char text[4096];
    size_t len;
    int lines;
};

static void take_line(void *arg, struct slice line)
{
    struct sink *sink = arg;

    memcpy(sink->text + sink->len, line.ptr, line.len);
    sink->len += line.len;
    sink->text[sink->len] = '\0';
    sink->lines++;
}

Test(base_log, input_cannot_forge_a_line)
{
    struct sink sink = {0};
    struct log_line line;

    log_set_sink(take_line, &sink);
    log_begin(&line, LOG_WARN, "frame");
    log_slice(&line, "path", SLICE_LITERAL("/a\nlevel=error event=\"x\"\x1b"));
    log_int(&line, "n", -5);
    log_text(&line, "plain", "word");
    log_end(&line);
    cr_assert_eq(sink.lines, 1);
    cr_assert_not_null(strstr(sink.text, " level=warn event=frame "));
    cr_assert_not_null(strstr(
        sink.text, "path=\"/a\\x0alevel=error event=\\\"x\\\"\\x1b\" n=-5 "
                   "plain=word\n"));
    cr_assert_eq(strchr(sink.text, '\n'), sink.text + sink.len - 1);
}

Test(base_log, long_lines_are_truncated_and_disabled_levels_are_skipped)
{
    struct sink sink = {0};
    struct log_line line;
    char big[3000];

    memset(big, 'x', sizeof(big));
    log_set_sink(take_line, &sink);
    log_begin(&line, LOG_ERROR, "big");
    log_slice(&line, "value", slice_make(big, sizeof(big)));
    log_int(&line, "after", 1);
    log_end(&line);
    cr_assert_eq(sink.lines, 1);
    cr_assert_leq(sink.len, sizeof(line.text));
    cr_assert_str_eq(sink.text + sink.len - 4, "...\n");
    log_event(LOG_DEBUG, "quiet", "n=%d", 1);
    cr_assert_eq(sink.lines, 1);
    log_set_level(LOG_DEBUG);
    log_event(LOG_DEBUG, "loud", "n=%d", 1);
    cr_assert_eq(sink.lines, 2);
}
