/* An in-memory buffer of checkpoint records that have not yet been written to a
 * run (a sorted checkpoint file). Losing the buffer in a crash is safe, because
 * the log contains the same changes. */
#ifndef CORRAL_STORE_CHANGES_H
#define CORRAL_STORE_CHANGES_H

#include "store/run.h"

struct changes {
    struct buf list; /* The encoded entries in arrival order. */
    /* The sorted index built by changes_sort(). It points into `list`. */
    struct run_entry *entries;
    size_t count;
    /* The hash table of changes_update(), or NULL. */
    struct changes_bucket *buckets;
    size_t buckets_count;
};

/* Appends encoded entries to the buffer and invalidates the sorted index. */
void changes_add(struct changes *changes, struct slice raw);
/* Works like changes_add(), but usually overwrites a superseded entry that has
 * the same size. expected_bytes is the size to which the buffer may grow. */
void changes_update(struct changes *changes, struct slice raw,
                    size_t expected_bytes);
/* Builds an index that is sorted by key and contains only the newest entry for
 * each key. */
void changes_sort(struct changes *changes);
/* Returns the total size of the entries in the sorted index. Call
 * changes_sort() first. */
size_t changes_bytes(const struct changes *changes);
/* Frees the entries that newer entries have superseded. Call changes_sort()
 * first. */
void changes_compact(struct changes *changes);
/* Frees all memory and leaves the buffer empty. */
void changes_clear(struct changes *changes);

#endif
