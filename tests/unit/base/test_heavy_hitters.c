/* Tests the tracking of a stream's most frequent keys against exact counts. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "base/heavy_hitters.h"
#include "base/prng.h"

static void add(struct heavy_hitters *hitters, unsigned key, uint64_t bytes)
{
    char text[16];

    (void)snprintf(text, sizeof(text), "key-%u", key);
    heavy_hitters_add(hitters, slice_from_text(text), 1, bytes);
}

static size_t sorted(const struct heavy_hitters *hitters,
                     struct heavy_hitter items[HEAVY_HITTERS_MAX])
{
    return heavy_hitters_merge(&hitters, 1, items, HEAVY_HITTERS_MAX);
}

static bool has_key(const struct heavy_hitter *item, const char *key)
{
    return slice_equal_text(heavy_hitter_key(item), key);
}

Test(base_heavy_hitters, counts_are_exact_if_all_keys_fit_in_the_table)
{
    struct heavy_hitters hitters = {0};
    struct heavy_hitter items[HEAVY_HITTERS_MAX];

    for (unsigned i = 0; i < HEAVY_HITTERS_MAX; i++) {
        for (unsigned k = 0; k <= i; k++) {
            add(&hitters, i, 10);
        }
    }
    cr_assert_eq(sorted(&hitters, items), HEAVY_HITTERS_MAX);
    for (unsigned i = 0; i < HEAVY_HITTERS_MAX; i++) {
        cr_expect_eq(items[i].requests, HEAVY_HITTERS_MAX - i);
        cr_expect_eq(items[i].bytes, 10 * items[i].requests);
    }
    cr_expect(has_key(&items[0], "key-31"));
}

/* Three of the 100,000 keys account for half of the stream. */
Test(base_heavy_hitters, the_heaviest_of_many_keys_are_found)
{
    struct heavy_hitters hitters = {0};
    struct heavy_hitter items[HEAVY_HITTERS_MAX];
    uint64_t exact[3] = {0};
    struct prng prng;

    prng_init(&prng, 7);
    for (unsigned i = 0; i < 200000; i++) {
        uint64_t drawn = prng_below(&prng, 100);
        unsigned key = drawn < 30   ? 0
                       : drawn < 42 ? 1
                       : drawn < 50 ? 2
                                    : (unsigned)prng_below(&prng, 100000);

        if (key < 3) {
            exact[key]++;
        }
        add(&hitters, key, 0);
    }
    (void)sorted(&hitters, items);
    for (unsigned i = 0; i < 3; i++) {
        char key[16];

        (void)snprintf(key, sizeof(key), "key-%u", i);
        cr_assert(has_key(&items[i], key), "%u", i);
        cr_expect_geq(items[i].weight, exact[i]);
        cr_expect_leq(items[i].requests, exact[i]);
        cr_expect_geq(items[i].requests, exact[i] * 99 / 100);
    }
}

Test(base_heavy_hitters, one_huge_request_outranks_many_small_ones)
{
    struct heavy_hitters hitters = {0};
    struct heavy_hitter items[HEAVY_HITTERS_MAX];

    add(&hitters, 1000000, 50000000);
    for (unsigned i = 0; i < 100000; i++) {
        add(&hitters, i, 100);
    }
    (void)sorted(&hitters, items);
    cr_assert(has_key(&items[0], "key-1000000"));
    cr_expect_eq(items[0].requests, 1);
    cr_expect_eq(items[0].bytes, 50000000);
}

Test(base_heavy_hitters, merge_adds_up_the_counts_of_each_key)
{
    struct heavy_hitters a = {0}, b = {0};
    const struct heavy_hitters *const both[] = {&a, &b};
    struct heavy_hitter items[2];

    add(&a, 1, 1);
    add(&a, 2, 2);
    add(&b, 2, 3);
    add(&b, 3, 4);
    cr_assert_eq(heavy_hitters_merge(both, 2, items, 2), 2);
    cr_expect(has_key(&items[0], "key-2"));
    cr_expect_eq(items[0].requests, 2);
    cr_expect_eq(items[0].bytes, 5);
    cr_assert_eq(heavy_hitters_merge(both, 0, items, 2), 0);
}

Test(base_heavy_hitters, long_keys_are_truncated)
{
    struct heavy_hitters hitters = {0};
    uint8_t key[HEAVY_HITTER_KEY_MAX + 10] = {0};

    heavy_hitters_add(&hitters, slice_make(key, sizeof(key)), 1, 0);
    heavy_hitters_add(&hitters, slice_make(key, sizeof(key) - 1), 1, 0);
    heavy_hitters_add(&hitters, SLICE_LITERAL(""), 1, 0);
    cr_assert_eq(hitters.count, 2);
    cr_expect_eq(hitters.items[0].len, HEAVY_HITTER_KEY_MAX);
    cr_expect_eq(hitters.items[0].requests, 2);
}
