/* Implements the Space-Saving algorithm, which finds the most frequent keys in
 * a stream. */
#include "base/heavy_hitters.h"

#include <stdlib.h>

#include "base/hash.h"
#include "base/mem.h"

static struct heavy_hitter *find_item(struct heavy_hitter *items, size_t count,
                                      struct slice key, uint32_t hash)
{
    for (size_t i = 0; i < count; i++) {
        if (items[i].hash == hash &&
            slice_equal(heavy_hitter_key(&items[i]), key)) {
            return &items[i];
        }
    }
    return NULL;
}

static struct heavy_hitter *
find_lowest_weight_item(struct heavy_hitters *hitters)
{
    struct heavy_hitter *lightest = &hitters->items[0];

    for (size_t i = 1; i < hitters->count; i++) {
        if (hitters->items[i].weight < lightest->weight) {
            lightest = &hitters->items[i];
        }
    }
    return lightest;
}

void heavy_hitters_add(struct heavy_hitters *hitters, struct slice key,
                       uint64_t requests, uint64_t bytes)
{
    struct heavy_hitter *item;
    uint32_t hash;

    key.len = min_size(key.len, HEAVY_HITTER_KEY_MAX);
    hash = (uint32_t)hash_bytes(0, key);
    item = find_item(hitters->items, hitters->count, key, hash);
    if (item == NULL) {
        uint64_t weight = 0;

        if (hitters->count < HEAVY_HITTERS_MAX) {
            item = &hitters->items[hitters->count++];
        } else {
            /* The table is full, so replace the item with the lowest weight.
             * The new key inherits that weight, because the key may have been
             * evicted earlier with at most that much. */
            item = find_lowest_weight_item(hitters);
            weight = item->weight;
        }
        *item = (struct heavy_hitter){
            .weight = weight, .hash = hash, .len = (uint32_t)key.len};
        if (key.len > 0) {
            memcpy(item->key, key.ptr, key.len);
        }
    }
    item->weight += requests + bytes / 1024;
    item->requests += requests;
    item->bytes += bytes;
}

static int compare_weight_descending(const void *a, const void *b)
{
    uint64_t left = ((const struct heavy_hitter *)a)->weight;
    uint64_t right = ((const struct heavy_hitter *)b)->weight;

    return left == right ? 0 : left < right ? 1 : -1;
}

size_t heavy_hitters_merge(const struct heavy_hitters *const *streams,
                           size_t count, struct heavy_hitter *items, size_t max)
{
    struct heavy_hitter *all =
        MEM_ARRAY(struct heavy_hitter, count * HEAVY_HITTERS_MAX + 1);
    size_t used = 0;

    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < streams[i]->count; k++) {
            const struct heavy_hitter *item = &streams[i]->items[k];
            struct heavy_hitter *same =
                find_item(all, used, heavy_hitter_key(item), item->hash);

            if (same == NULL) {
                all[used++] = *item;
            } else {
                same->weight += item->weight;
                same->requests += item->requests;
                same->bytes += item->bytes;
            }
        }
    }
    qsort(all, used, sizeof(*all), compare_weight_descending);
    used = min_size(used, max);
    memcpy(items, all, used * sizeof(*all));
    mem_free(all);
    return used;
}
