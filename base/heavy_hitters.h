/* Finds the keys that account for most of a stream of requests, using a fixed
 * amount of memory. This is the Space-Saving algorithm of Metwally, Agrawal and
 * El Abbadi. A key with more than 1/HEAVY_HITTERS_MAX of the total weight is
 * guaranteed to be tracked. A zeroed struct is a valid empty set. */
#ifndef CORRAL_BASE_HEAVY_HITTERS_H
#define CORRAL_BASE_HEAVY_HITTERS_H

#include "base/slice.h"

#define HEAVY_HITTERS_MAX 32
#define HEAVY_HITTER_KEY_MAX 88 /* Longer keys are truncated. */

struct heavy_hitter {
    /* An upper bound on the key's true weight, used for ranking. The weight
     * grows by 1 for each request and by 1 for each kilobyte. */
    uint64_t weight;
    /* The requests and bytes counted since the key was last inserted. The true
     * totals may be higher if the key was evicted before. */
    uint64_t requests, bytes;
    uint32_t hash, len;
    uint8_t key[HEAVY_HITTER_KEY_MAX];
};
struct heavy_hitters {
    size_t count;
    /* The tracked keys, unsorted. */
    struct heavy_hitter items[HEAVY_HITTERS_MAX];
};

void heavy_hitters_add(struct heavy_hitters *hitters, struct slice key,
                       uint64_t requests, uint64_t bytes);
/* Merges several streams by summing the entries with equal keys. Stores up to
 * max of the heaviest entries in `items` in descending order of weight, and
 * returns their number. */
size_t heavy_hitters_merge(const struct heavy_hitters *const *streams,
                           size_t count, struct heavy_hitter *items,
                           size_t max);

static inline struct slice heavy_hitter_key(const struct heavy_hitter *hitter)
{
    return slice_make(hitter->key, hitter->len);
}

#endif
