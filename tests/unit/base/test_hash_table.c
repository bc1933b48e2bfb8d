/* Tests the hash table that the tree and the watches use. */
#include <criterion/criterion.h>

#include "base/hash_table.h"
#include "base/mem.h"
#include "base/prng.h"

#define COUNT 200000 /* enough for more than one segment */

struct item {
    struct hash_link link; /* the first member */
    bool added;
};

static struct hash_table table;
static struct item *items;
static size_t added;

static void setup(void)
{
    hash_table_init(&table);
    items = MEM_ARRAY(struct item, COUNT);
    for (uint32_t i = 0; i < COUNT; i++) {
        items[i].link.hash = i * UINT32_C(2654435761);
    }
    added = 0;
}

static void teardown(void)
{
    hash_table_deinit(&table);
    mem_free(items);
}

TestSuite(base_hash_table, .init = setup, .fini = teardown);

/* Adds or removes an item, and checks that only a few buckets are added or
 * removed with it, so that no call takes long. */
static void change(struct item *item)
{
    size_t before = table.buckets_count;

    if (item->added) {
        hash_table_remove(&table, &item->link);
        cr_assert_geq(table.buckets_count + 4, before);
        added--;
    } else {
        hash_table_add(&table, &item->link, item->link.hash);
        cr_assert_leq(table.buckets_count, before + 2);
        added++;
    }
    item->added = !item->added;
}

static void check_all(void)
{
    size_t seen = 0;

    for (size_t i = 0; i < COUNT; i++) {
        struct hash_link *link = hash_table_first(&table, items[i].link.hash);

        while (link != NULL && link != &items[i].link) {
            link = link->chain;
        }
        cr_assert_eq(link != NULL, items[i].added);
    }
    for (size_t i = 0; i < table.buckets_count; i++) {
        const struct hash_link *link = hash_table_bucket_at(&table, i)->first;

        for (; link != NULL; link = link->chain) {
            seen++;
        }
    }
    cr_assert_eq(seen, added);
    cr_assert_eq(table.count, added);
}

Test(base_hash_table, table_grows_and_shrinks_incrementally)
{
    struct prng prng;
    struct hash_link *links[100];
    size_t at = 0, count, drained = 0;

    prng_init(&prng, 5);
    for (int phase = 0; phase < 4; phase++) {
        bool grows = phase % 2 == 0;

        for (int i = 0; i < 8 * COUNT; i++) {
            struct item *item = &items[prng_below(&prng, COUNT)];

            if (item->added != (prng_below(&prng, 10) < (grows ? 9 : 1))) {
                change(item);
            }
        }
        check_all();
        cr_assert_geq(table.buckets_count, added);
        cr_assert_leq(table.buckets_count, 3 * added);
        if (phase == 1) {
            size_t before;

            do {
                before = table.buckets_count;
                hash_table_grow_toward(&table, COUNT);
                cr_assert_leq(table.buckets_count, before + 16);
            } while (table.buckets_count > before);
            cr_assert_geq(table.buckets_count, COUNT);
            cr_assert_leq(table.buckets_count, 2 * COUNT);
            check_all();
        }
    }
    while ((count = hash_table_drain(&table, &at, links, 100)) > 0) {
        drained += count;
    }
    cr_assert_eq(drained, added);
    cr_assert_eq(at, hash_table_drain_end(&table));
}
