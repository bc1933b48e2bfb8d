/* Buffers checkpoint records in memory, and sorts them before they are written
 * to a file. */
#include "store/changes.h"

#include <stdlib.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/prefetch.h"

/* The radix sort handles groups of at least RADIX_COUNT_MIN entries, and the
 * first RADIX_DEPTH_MAX bytes of their keys. qsort() handles the rest. */
#define RADIX_COUNT_MIN 32
#define RADIX_DEPTH_MAX 128

/* An entry with a copy of eight bytes of its key. The keys are scattered over
 * megabytes, so comparing them directly would mostly miss the CPU cache. */
struct sort_item {
    uint64_t word;
    struct run_entry *entry;
};

enum {
    BUCKET_SLOTS = 8,
    /* The hash table has a bucket for this many bytes of the buffer. */
    BYTES_PER_BUCKET = 768,
    /* The number of entries whose cache misses overlap in changes_update(). */
    GROUP_ENTRIES = 16,
};

/* A slot holds the offset of the newest entry whose key has the slot's hash.
 * The hash 0 marks a free slot. A full bucket forgets an entry, which is then
 * merely not overwritten, so colliding keys cannot slow down a lookup. */
struct changes_bucket {
    uint32_t hashes[BUCKET_SLOTS], offsets[BUCKET_SLOTS];
};

/* Frees the sorted index, because it points into the list. */
static void drop_index(struct changes *changes)
{
    mem_free(changes->entries);
    changes->entries = NULL;
    changes->count = 0;
}

void changes_add(struct changes *changes, struct slice raw)
{
    drop_index(changes);
    /* The new entries may supersede those in the hash table. */
    mem_free(changes->buckets);
    changes->buckets = NULL;
    buf_append(&changes->list, raw);
}

/* Removes the first entry from a list that has been validated. */
static struct run_entry take_entry(struct slice *list)
{
    const uint8_t *begin = list->ptr;
    struct record_entry entry;

    CHECK(record_next(list, &entry) == 0);
    return (struct run_entry){
        .raw = slice_make(begin, (size_t)(list->ptr - begin)),
        .key = entry.key,
        .deleted = slice_is_absent(entry.value),
    };
}

static struct changes_bucket *bucket_of(const struct changes *changes,
                                        uint32_t hash)
{
    return &changes->buckets[(uint64_t)hash * changes->buckets_count >> 32];
}

/* Returns the slot that has the hash, or else a free or an arbitrary slot. */
static size_t find_slot(const struct changes_bucket *bucket, uint32_t hash)
{
    for (size_t i = 0; i < BUCKET_SLOTS; i++) {
        if (bucket->hashes[i] == hash || bucket->hashes[i] == 0) {
            return i;
        }
    }
    return (hash >> 1) % BUCKET_SLOTS;
}

static void overwrite_or_append(struct changes *changes,
                                const struct run_entry *entry, uint32_t hash)
{
    struct changes_bucket *bucket = bucket_of(changes, hash);
    size_t slot = find_slot(bucket, hash), at = bucket->offsets[slot];
    struct buf *list = &changes->list;
    /* An entry begins with the sizes of its key and value, and the key. */
    size_t head = (size_t)(entry->key.ptr - entry->raw.ptr) + entry->key.len;

    if (bucket->hashes[slot] == hash && entry->raw.len <= list->len - at &&
        memcmp(list->data + at, entry->raw.ptr, head) == 0) {
        memcpy(list->data + at, entry->raw.ptr, entry->raw.len);
        return;
    }
    bucket->hashes[slot] = hash;
    bucket->offsets[slot] = (uint32_t)list->len;
    buf_append(list, entry->raw);
}

void changes_update(struct changes *changes, struct slice raw,
                    size_t expected_bytes)
{
    if (changes->list.len + raw.len > UINT32_MAX) {
        changes_add(changes, raw);
        return;
    }
    drop_index(changes);
    if (changes->buckets == NULL) {
        changes->buckets_count = expected_bytes / BYTES_PER_BUCKET + 1;
        changes->buckets =
            MEM_ARRAY(struct changes_bucket, changes->buckets_count);
    }
    while (raw.len > 0) {
        struct run_entry group[GROUP_ENTRIES];
        uint32_t hashes[GROUP_ENTRIES];
        size_t count = 0;

        for (; count < GROUP_ENTRIES && raw.len > 0; count++) {
            group[count] = take_entry(&raw);
            hashes[count] = (uint32_t)hash_bytes(0, group[count].key) | 1;
            prefetch(bucket_of(changes, hashes[count]), 2 * CACHE_LINE);
        }
        for (size_t i = 0; i < count; i++) {
            const struct changes_bucket *bucket = bucket_of(changes, hashes[i]);
            size_t slot = find_slot(bucket, hashes[i]);

            if (bucket->hashes[slot] == hashes[i]) {
                prefetch(changes->list.data + bucket->offsets[slot],
                         4 * CACHE_LINE);
            }
        }
        for (size_t i = 0; i < count; i++) {
            overwrite_or_append(changes, &group[i], hashes[i]);
        }
    }
}

/* Orders entries by key. Among entries with the same key, the newest comes
 * first. */
static int compare_entries(const void *a, const void *b)
{
    const struct run_entry *left = ((const struct sort_item *)a)->entry;
    const struct run_entry *right = ((const struct sort_item *)b)->entry;
    int order = slice_compare(left->key, right->key);

    if (order != 0) {
        return order;
    }
    return left->raw.ptr > right->raw.ptr ? -1 : 1;
}

/* Loads the key bytes at `depth`, padded with zeros, into each item. Returns
 * false if all of the keys are shorter. */
static bool load_words(struct sort_item *items, size_t count, size_t depth)
{
    bool found = false;

    for (size_t i = 0; i < count; i++) {
        struct slice key = items[i].entry->key;
        uint8_t bytes[sizeof(uint64_t)] = {0};

        if (key.len >= depth + sizeof(bytes)) {
            items[i].word = bytes_load64(key.ptr + depth);
        } else {
            for (size_t at = depth; at < key.len; at++) {
                bytes[at - depth] = key.ptr[at];
            }
            items[i].word = bytes_load64(bytes);
        }
        found = found || key.len > depth;
    }
    return found;
}

/* Sorts the items by word, with a pass for each byte in which they differ. */
static void sort_by_word(struct sort_item *items, struct sort_item *scratch,
                         size_t count)
{
    uint64_t differing = 0;

    for (size_t i = 1; i < count; i++) {
        differing |= items[i].word ^ items[0].word;
    }
    for (unsigned shift = 0; shift < 64; shift += 8) {
        size_t starts[UINT8_MAX + 2];

        if ((uint8_t)(differing >> shift) == 0) {
            continue;
        }
        memset(starts, 0, sizeof(starts));
        for (size_t i = 0; i < count; i++) {
            starts[(uint8_t)(items[i].word >> shift) + 1]++;
        }
        for (size_t i = 1; i <= UINT8_MAX; i++) {
            starts[i] += starts[i - 1];
        }
        for (size_t i = 0; i < count; i++) {
            scratch[starts[(uint8_t)(items[i].word >> shift)]++] = items[i];
        }
        memcpy(items, scratch, count * sizeof(*items));
    }
}

/* Sorts items whose keys are equal in the first `depth` bytes. */
/* NOLINTNEXTLINE(misc-no-recursion): RADIX_DEPTH_MAX limits the depth */
static void sort_items(struct sort_item *items, struct sort_item *scratch,
                       size_t count, size_t depth)
{
    if (count < RADIX_COUNT_MIN || depth == RADIX_DEPTH_MAX ||
        !load_words(items, count, depth)) {
        qsort(items, count, sizeof(*items), compare_entries);
        return;
    }
    sort_by_word(items, scratch, count);
    for (size_t begin = 0, end = 0; begin < count; begin = end) {
        while (end < count && items[end].word == items[begin].word) {
            end++;
        }
        if (end - begin > 1) {
            sort_items(items + begin, scratch, end - begin,
                       depth + sizeof(uint64_t));
        }
    }
}

static void sort_entries(struct run_entry *entries, size_t count)
{
    struct sort_item *items = mem_alloc(2 * count * sizeof(*items));

    for (size_t i = 0; i < count; i++) {
        items[i].entry = &entries[i];
    }
    sort_items(items, items + count, count, 0);
    /* Move the entries into place, one cycle of the permutation at a time. */
    for (size_t i = 0; i < count; i++) {
        struct run_entry first = entries[i];

        for (size_t at = i; items[at].entry != NULL;) {
            size_t from = (size_t)(items[at].entry - entries);

            entries[at] = from == i ? first : entries[from];
            items[at].entry = NULL;
            at = from;
        }
    }
    mem_free(items);
}

void changes_sort(struct changes *changes)
{
    struct slice list = buf_bytes(&changes->list);
    size_t capacity = 0;
    size_t kept = 0;

    if (changes->entries != NULL || list.len == 0) {
        return;
    }
    while (list.len > 0) {
        changes->entries =
            mem_grow(changes->entries, &capacity, changes->count + 1,
                     sizeof(*changes->entries));
        changes->entries[changes->count++] = take_entry(&list);
    }
    sort_entries(changes->entries, changes->count);
    for (size_t i = 0; i < changes->count; i++) {
        prefetch(changes->entries[min_size(i + 8, changes->count - 1)].key.ptr,
                 CACHE_LINE);
        if (kept == 0 || !slice_equal(changes->entries[i].key,
                                      changes->entries[kept - 1].key)) {
            changes->entries[kept++] = changes->entries[i];
        }
    }
    changes->count = kept;
}

size_t changes_bytes(const struct changes *changes)
{
    size_t bytes = 0;

    for (size_t i = 0; i < changes->count; i++) {
        bytes += changes->entries[i].raw.len;
    }
    return bytes;
}

void changes_clear(struct changes *changes)
{
    buf_deinit(&changes->list);
    mem_free(changes->entries);
    mem_free(changes->buckets);
    *changes = (struct changes){0};
}

void changes_compact(struct changes *changes)
{
    struct buf list = {0};

    for (size_t i = 0; i < changes->count; i++) {
        buf_append(&list, changes->entries[i].raw);
    }
    changes_clear(changes);
    changes->list = list;
}
