/* Implements linear hashing, in which the table grows and shrinks one bucket at
 * a time. */
#include "base/hash_table.h"

#include <stdbool.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"

#define BUCKETS_MIN ((size_t)16)
#define SEGMENT_SIZE ((size_t)1 << HASH_SEGMENT_SHIFT)
/* The table grows when its load factor reaches 3/4. It shrinks only below half
 * of that, so that alternating insertions and removals do not move any
 * elements. */
#define FULL(buckets) ((buckets) - (buckets) / 4)
/* Maximum number of buckets by which the table shrinks when one element is
 * removed. This lets memory usage fall as quickly as the number of elements. */
#define DROPPED_PER_REMOVE 4
/* Maximum number of buckets that hash_table_grow_toward() adds. */
#define ADDED_PER_GROW 16
/* The prefetch distance in buckets. Splitting a bucket prefetches data for the
 * split that will happen this many splits later. */
#define PREFETCH_AHEAD 4

/* Ensures that at least buckets_count buckets are allocated. New buckets are
 * empty. */
static void allocate_buckets(struct hash_table *table, size_t buckets_count)
{
    size_t before = table->buckets_allocated;

    while (table->buckets_allocated < buckets_count &&
           table->buckets_allocated < SEGMENT_SIZE) {
        table->buckets_allocated = table->buckets_allocated == 0
                                       ? BUCKETS_MIN
                                       : table->buckets_allocated * 2;
    }
    table->segments = mem_grow(table->segments, &table->segments_capacity,
                               (buckets_count - 1) / SEGMENT_SIZE + 1,
                               sizeof(struct hash_bucket *));
    if (before == 0) {
        table->segments[0] = NULL;
    }
    if (table->buckets_allocated >
        before) { /* Only the first segment is ever resized. */
        table->segments[0] =
            mem_realloc(table->segments[0],
                        table->buckets_allocated * sizeof(struct hash_bucket));
        memset(table->segments[0] + before, 0,
               (table->buckets_allocated - before) *
                   sizeof(struct hash_bucket));
    }
    for (; table->buckets_allocated < buckets_count;
         table->buckets_allocated += SEGMENT_SIZE) {
        table->segments[table->buckets_allocated / SEGMENT_SIZE] =
            MEM_ARRAY(struct hash_bucket, SEGMENT_SIZE);
    }
    /* Request huge pages only after all allocations, because one huge page may
     * span two segments. */
    for (size_t i = before / SEGMENT_SIZE;
         i < table->buckets_allocated / SEGMENT_SIZE; i++) {
        mem_use_huge_pages(table->segments[i],
                           SEGMENT_SIZE * sizeof(struct hash_bucket));
    }
}

void hash_table_init(struct hash_table *table)
{
    *table = (struct hash_table){.mask = BUCKETS_MIN - 1};
    allocate_buckets(table, BUCKETS_MIN);
    table->buckets_count = BUCKETS_MIN;
}

void hash_table_deinit(struct hash_table *table)
{
    for (size_t i = 0; i * SEGMENT_SIZE < table->buckets_allocated; i++) {
        mem_free(table->segments[i]);
    }
    mem_free(table->segments);
    *table = (struct hash_table){0};
}

static void bucket_insert(struct hash_bucket *bucket, struct hash_link *link)
{
    link->chain = bucket->first;
    bucket->first = link;
    bucket->bits |= hash_table_filter_bit(link->hash);
}

/* Adds one bucket, and moves into it the elements that now belong there. */
static void split_next_bucket(struct hash_table *table)
{
    size_t number = table->buckets_count;
    struct hash_bucket *from, *to;
    struct hash_link *link;

    if (number == table->buckets_allocated) {
        allocate_buckets(table, number + 1);
    }
    table->buckets_count++;
    if (number > table->mask) {
        table->mask = table->mask * 2 + 1;
    }
    from = hash_table_bucket_at(table, number & table->mask >> 1);
    to = hash_table_bucket_at(table, number);
    link = from->first;
    *from = (struct hash_bucket){0};
    while (link != NULL) {
        struct hash_link *next = link->chain;

        bucket_insert((link->hash & table->mask) == number ? to : from, link);
        link = next;
    }
    number = (number & table->mask >> 1) + PREFETCH_AHEAD;
    if (number < table->buckets_count) {
        __builtin_prefetch(hash_table_bucket_at(table, number)->first);
    }
}

void hash_table_add(struct hash_table *table, struct hash_link *link,
                    uint32_t hash)
{
    while (table->count >= FULL(table->buckets_count)) {
        split_next_bucket(table);
    }
    link->hash = hash;
    bucket_insert(hash_table_bucket(table, hash), link);
    table->count++;
}

void hash_table_grow_toward(struct hash_table *table, size_t count)
{
    for (int i = 0; i < ADDED_PER_GROW && FULL(table->buckets_count) < count;
         i++) {
        split_next_bucket(table);
    }
}

/* Merges the last bucket back into the bucket from which it was split. */
static void merge_last_bucket(struct hash_table *table)
{
    size_t number = table->buckets_count - 1;
    struct hash_bucket *from = hash_table_bucket_at(table, number);
    struct hash_bucket *to =
        hash_table_bucket_at(table, number & table->mask >> 1);
    struct hash_link *link = from->first;

    while (link != NULL) {
        struct hash_link *next = link->chain;

        bucket_insert(to, link);
        link = next;
    }
    *from = (struct hash_bucket){0};
    table->buckets_count = number;
    if (number == (table->mask >> 1) + 1) {
        table->mask >>= 1;
    }
    if (number % SEGMENT_SIZE == 0) {
        mem_free(table->segments[number / SEGMENT_SIZE]);
        table->buckets_allocated = number;
    }
}

void hash_table_remove(struct hash_table *table, struct hash_link *link)
{
    struct hash_bucket *bucket = hash_table_bucket(table, link->hash);
    struct hash_link *chain = bucket->first;
    bool found = false;

    /* Rebuild the bucket's filter bits, because other elements may share the
     * bit of the removed element. */
    *bucket = (struct hash_bucket){0};
    while (chain != NULL) {
        struct hash_link *next = chain->chain;

        if (chain == link) {
            found = true;
        } else {
            bucket_insert(bucket, chain);
        }
        chain = next;
    }
    CHECK(found);
    table->count--;
    for (int i = 0; i < DROPPED_PER_REMOVE &&
                    table->count < FULL(table->buckets_count) / 2 &&
                    table->buckets_count > BUCKETS_MIN;
         i++) {
        merge_last_bucket(table);
    }
}

/* Hands out the elements in batches for the caller to free. Each segment of
 * buckets is freed as soon as it is empty, because freeing all segments of a
 * large table at once would take too long. */
size_t hash_table_drain(struct hash_table *table, size_t *at,
                        struct hash_link **links, size_t max)
{
    size_t count = 0;

    while (*at < table->buckets_count) {
        struct hash_bucket *bucket = hash_table_bucket_at(table, *at);

        while (bucket->first != NULL) {
            if (count == max) {
                return count;
            }
            links[count++] = bucket->first;
            bucket->first = bucket->first->chain;
        }
        ++*at;
        if (*at % SEGMENT_SIZE == 0) {
            struct hash_bucket **segment =
                &table->segments[*at / SEGMENT_SIZE - 1];

            mem_free(*segment);
            *segment = NULL;
        }
    }
    return count;
}

size_t hash_table_drain_end(const struct hash_table *table)
{
    return table->buckets_count;
}
