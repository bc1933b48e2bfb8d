/* Buffers checkpoint records in memory, and sorts them before they are written
 * to a file. */
#include "store/changes.h"

#include <stdlib.h>

#include "base/bytes.h"
#include "base/check.h"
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

void changes_add(struct changes *changes, struct slice raw)
{
    /* The index points into the list, which the append may reallocate. */
    mem_free(changes->entries);
    changes->entries = NULL;
    changes->count = 0;
    buf_append(&changes->list, raw);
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
    struct record_entry entry;
    size_t capacity = 0;
    size_t kept = 0;

    if (changes->entries != NULL || list.len == 0) {
        return;
    }
    while (list.len > 0) {
        const uint8_t *begin = list.ptr;

        /* The entries were validated before they were added. */
        CHECK(record_next(&list, &entry) == 0);
        changes->entries =
            mem_grow(changes->entries, &capacity, changes->count + 1,
                     sizeof(*changes->entries));
        changes->entries[changes->count++] = (struct run_entry){
            .raw = slice_make(begin, (size_t)(list.ptr - begin)),
            .key = entry.key,
            .deleted = slice_is_absent(entry.value),
        };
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
