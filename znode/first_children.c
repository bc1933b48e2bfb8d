/* Keeps the cached first children of a znode correct as children are created
 * and deleted. */
#include "znode/first_children.h"

#include <string.h>

#include "base/mem.h"
#include "znode/node.h"

/* A cache is freed once less than this fraction of it is in use, which bounds
 * the memory per child. */
#define USED_FRACTION_MIN 4

void first_children_reset(struct first_children *cache, size_t count)
{
    mem_free(cache->items);
    cache->items = count == 0 ? NULL : MEM_ARRAY(const struct znode *, count);
    cache->count = cache->capacity = count;
    cache->complete = false;
}

/* Gives a complete cache space for twice its children, within the limit. */
static void resize(struct first_children *cache)
{
    const struct znode **old = cache->items;

    cache->capacity = min_size(2 * cache->count + 1, FIRST_CHILDREN_CACHED);
    cache->items = MEM_ARRAY(const struct znode *, cache->capacity);
    for (size_t i = 0; i < cache->count; i++) {
        cache->items[i] = old[i];
    }
    mem_free(old);
}

/* Returns the number of cached children that sort before child. */
static size_t count_before(const struct first_children *cache,
                           const struct znode *child)
{
    struct slice name = znode_name(child);
    size_t low = 0, high = cache->count;

    /* Check the end first, because sequential names are added in order. */
    if (high == 0 ||
        slice_compare(znode_name(cache->items[high - 1]), name) < 0) {
        return high;
    }
    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (slice_compare(znode_name(cache->items[middle]), name) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

void first_children_add(struct first_children *cache, const struct znode *child)
{
    size_t at = count_before(cache, child);

    if (cache->count == FIRST_CHILDREN_CACHED) {
        cache->complete = false;
    } else if (cache->complete && cache->count == cache->capacity) {
        resize(cache);
    }
    /* Do not append the child if an uncached child may sort before it. */
    if (at == cache->count && !cache->complete) {
        return;
    }
    cache->count += cache->count < cache->capacity;
    memmove(cache->items + at + 1, cache->items + at,
            (cache->count - at - 1) * sizeof(const struct znode *));
    cache->items[at] = child;
}

void first_children_remove(struct first_children *cache,
                           const struct znode *child)
{
    size_t at = count_before(cache, child);

    if (at == cache->count || cache->items[at] != child) {
        return;
    }
    cache->count--;
    memmove(cache->items + at, cache->items + at + 1,
            (cache->count - at) * sizeof(const struct znode *));
    if (cache->count * USED_FRACTION_MIN >= cache->capacity) {
        return;
    }
    if (cache->complete) {
        resize(cache);
    } else {
        first_children_reset(cache, 0);
    }
}
