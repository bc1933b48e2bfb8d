/* The intrusive hash table that underlies map.h, the data tree and the watch
 * tables. Its links are a third of the size of those in map.h, because they
 * store neither a key nor the insertion order. The caller compares the keys.
 *
 * The table uses linear hashing, so it grows and shrinks one bucket at a time.
 * A new bucket takes its elements from the bucket whose index differs only in
 * the highest bit. No operation has to rehash the whole table, and memory usage
 * is proportional to the number of elements. */
#ifndef CORRAL_BASE_HASH_TABLE_H
#define CORRAL_BASE_HASH_TABLE_H

#include <stddef.h>
#include <stdint.h>

struct hash_link {
    struct hash_link *chain; /* Next element in the same bucket. */
    uint32_t hash;
    /* Key length, for the caller's use. It occupies what would otherwise be
     * padding. */
    uint32_t len;
};

/* A bucket with a small Bloom filter. Most lookups are for keys that do not
 * exist, such as a path about to be created. The filter answers those without
 * the cache miss of reading an element. */
struct hash_bucket {
    struct hash_link *first;
    /* The bucket's Bloom filter. Each element sets two bits, which are selected
     * by the high bits of the element's hash. */
    uint64_t bits;
};

/* Buckets are stored in segments of 1 MB. The first segment starts smaller and
 * grows to that size. */
#define HASH_SEGMENT_SHIFT 16

struct hash_table {
    struct hash_bucket **segments;
    size_t buckets_count;
    /* The mask that reduces a hash to a bucket index. It is the smallest value
     * of the form 2^n - 1 that is at least the highest bucket index. */
    size_t mask;
    size_t count;
    size_t buckets_allocated; /* Number of allocated buckets. */
    size_t segments_capacity;
};

void hash_table_init(struct hash_table *table);
/* Frees the table's buckets, but not its elements. */
void hash_table_deinit(struct hash_table *table);
void hash_table_add(struct hash_table *table, struct hash_link *link,
                    uint32_t hash);
/* Adds a few buckets, unless the table can already hold `count` elements. If
 * this is called before each insertion, the table reaches that size while most
 * buckets are empty, so few elements have to be moved. */
void hash_table_grow_toward(struct hash_table *table, size_t count);
void hash_table_remove(struct hash_table *table, struct hash_link *link);
/* Destroys the table incrementally. Stores up to max elements in `links` for
 * the caller to free, and returns their number. *at is a cursor that must be 0
 * for the first call. Returns 0 when no elements remain, and *at then equals
 * hash_table_drain_end(). Once draining has begun, the table may only be
 * drained further or passed to hash_table_deinit(). */
size_t hash_table_drain(struct hash_table *table, size_t *at,
                        struct hash_link **links, size_t max);
size_t hash_table_drain_end(const struct hash_table *table);

static inline struct hash_bucket *
hash_table_bucket_at(const struct hash_table *table, size_t number)
{
    return &table->segments[number >> HASH_SEGMENT_SHIFT]
                           [number & (((size_t)1 << HASH_SEGMENT_SHIFT) - 1)];
}

static inline size_t hash_table_bucket_index(const struct hash_table *table,
                                             uint32_t hash)
{
    size_t number = hash & table->mask;

    return number < table->buckets_count ? number : number & table->mask >> 1;
}

static inline struct hash_bucket *
hash_table_bucket(const struct hash_table *table, uint32_t hash)
{
    return hash_table_bucket_at(table, hash_table_bucket_index(table, hash));
}

/* Returns the bit that an element with this hash sets in each half of its
 * bucket's filter. Either copy suffices for a lookup, so that one memory error
 * cannot hide the element. */
static inline uint64_t hash_table_filter_bit(uint32_t hash)
{
    return UINT64_C(0x100000001) << (hash >> 27);
}

/* Returns the first element of the chain that may contain this hash, or NULL if
 * the bucket's filter rules the hash out. */
static inline struct hash_link *hash_table_first(const struct hash_table *table,
                                                 uint32_t hash)
{
    const struct hash_bucket *bucket = hash_table_bucket(table, hash);

    return (bucket->bits & hash_table_filter_bit(hash)) == 0 ? NULL
                                                             : bucket->first;
}

#endif
