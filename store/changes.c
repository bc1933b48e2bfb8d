/* Buffers checkpoint records in memory, and sorts them before they are written
 * to a file. */
#include "store/changes.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/mem.h"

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
    const struct run_entry *left = a;
    const struct run_entry *right = b;
    int order = slice_compare(left->key, right->key);

    if (order != 0) {
        return order;
    }
    return left->raw.ptr > right->raw.ptr ? -1 : 1;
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
    qsort(changes->entries, changes->count, sizeof(*changes->entries),
          compare_entries);
    for (size_t i = 0; i < changes->count; i++) {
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
