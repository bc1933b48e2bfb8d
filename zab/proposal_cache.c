/* Implements the cache of recent proposals as a growable ring buffer. */
#include "zab/proposal_cache.h"

#include "base/check.h"
#include "base/mem.h"
#include "base/prefetch.h"

#define CAPACITY_MIN 64
/* The ring buffer does not shrink below this capacity, so that ordinary changes
 * in load do not reallocate it. */
#define CAPACITY_RETAINED 8192
#define PREFETCH_DISTANCE 4
#define HEADER_PREFETCH_DISTANCE 12

void proposal_cache_init(struct proposal_cache *cache, zxid_t last)
{
    *cache = (struct proposal_cache){.before = last, .last = last};
}

static struct proposal *entry_at(const struct proposal_cache *cache,
                                 size_t index)
{
    return &cache->items[(cache->first + index) & (cache->capacity - 1)];
}

static void resize_ring(struct proposal_cache *cache, size_t capacity)
{
    struct proposal *items = MEM_ARRAY(struct proposal, capacity);

    for (size_t i = 0; i < cache->count; i++) {
        items[i] = *entry_at(cache, i);
    }
    mem_free(cache->items);
    cache->items = items;
    cache->capacity = capacity;
    cache->first = 0;
}

/* Releases memory if at most a quarter of a large ring buffer is in use. */
static void shrink_ring(struct proposal_cache *cache)
{
    size_t capacity = cache->capacity;

    while (capacity > CAPACITY_RETAINED && cache->count <= capacity / 4) {
        capacity /= 2;
    }
    if (capacity != cache->capacity) {
        resize_ring(cache, capacity);
    }
}

void proposal_cache_prefetch(const struct proposal_cache *cache, size_t index)
{
    if (index + HEADER_PREFETCH_DISTANCE < cache->count) {
        prefetch(entry_at(cache, index + HEADER_PREFETCH_DISTANCE)->payload,
                 CACHE_LINE);
    }
}

static void evict_oldest(struct proposal_cache *cache)
{
    struct proposal *first = entry_at(cache, 0);

    /* The oldest payloads have left the CPU cache, and free() touches both ends
     * of a block. */
    if (cache->count > PREFETCH_DISTANCE) {
        prefetch(entry_at(cache, PREFETCH_DISTANCE)->payload, 5 * CACHE_LINE);
    }
    cache->before = first->zxid;
    blob_unref(first->payload);
    cache->first = (cache->first + 1) & (cache->capacity - 1);
    cache->count--;
}

void proposal_cache_reset(struct proposal_cache *cache, zxid_t last)
{
    while (cache->count > 0) {
        evict_oldest(cache);
    }
    shrink_ring(cache);
    cache->before = last;
    cache->last = last;
}

void proposal_cache_deinit(struct proposal_cache *cache)
{
    proposal_cache_reset(cache, 0);
    mem_free(cache->items);
    *cache = (struct proposal_cache){0};
}

bool zxid_directly_follows(zxid_t before, zxid_t zxid)
{
    if (zxid_epoch(before) == zxid_epoch(zxid)) {
        /* The counter cannot overflow, because the leader changes the epoch
         * first. */
        return zxid == before + 1;
    }
    return zxid_epoch(zxid) > zxid_epoch(before) && zxid_counter(zxid) == 1;
}

void proposal_cache_append(struct proposal_cache *cache, zxid_t zxid,
                           struct blob *payload)
{
    struct proposal *proposal;

    CHECK(payload != NULL);
    CHECK(zxid_directly_follows(cache->last, zxid));
    if (cache->count == cache->capacity) {
        resize_ring(cache,
                    cache->capacity == 0 ? CAPACITY_MIN : cache->capacity * 2);
    }
    proposal = entry_at(cache, cache->count);
    *proposal = (struct proposal){
        .zxid = zxid, .payload = payload, .bytes_before = cache->bytes};
    cache->count++;
    cache->bytes += blob_bytes(payload).len;
    cache->last = zxid;
}

void proposal_cache_set_waiters(struct proposal_cache *cache, uint64_t learners)
{
    entry_at(cache, cache->count - 1)->awaited = learners;
}

void proposal_cache_truncate(struct proposal_cache *cache, zxid_t after)
{
    while (cache->count > 0) {
        struct proposal *last = entry_at(cache, cache->count - 1);

        if (last->zxid <= after) {
            break;
        }
        cache->bytes = last->bytes_before;
        blob_unref(last->payload);
        cache->count--;
    }
    if (cache->count == 0) {
        cache->before = after;
    }
    cache->last = after;
}

void proposal_cache_trim(struct proposal_cache *cache, zxid_t delivered,
                         size_t bytes_max)
{
    while (cache->count > 0) {
        const struct proposal *first = entry_at(cache, 0);

        if (first->zxid > delivered ||
            cache->bytes - first->bytes_before <= bytes_max) {
            break;
        }
        evict_oldest(cache);
    }
    shrink_ring(cache);
}

/* Returns the index of the first proposal with a higher zxid, or the number of
 * cached proposals if there is none. */
static size_t first_index_above(const struct proposal_cache *cache, zxid_t zxid)
{
    size_t low = 0, high = cache->count;

    /* Try to compute the index directly, since zxids are consecutive within an
     * epoch. */
    if (high > 0 && zxid >= entry_at(cache, 0)->zxid) {
        uint64_t distance = zxid - entry_at(cache, 0)->zxid;

        if (distance < high && entry_at(cache, distance)->zxid == zxid) {
            return distance + 1;
        }
    }
    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (entry_at(cache, middle)->zxid > zxid) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return low;
}

size_t proposal_cache_index_after(const struct proposal_cache *cache,
                                  zxid_t zxid)
{
    size_t index = first_index_above(cache, zxid);
    zxid_t before;

    if (index == cache->count) {
        return SIZE_MAX;
    }
    before = index == 0 ? cache->before : entry_at(cache, index - 1)->zxid;
    return before == zxid ? index : SIZE_MAX;
}

const struct proposal *proposal_cache_at(const struct proposal_cache *cache,
                                         size_t index)
{
    CHECK(index < cache->count);
    return entry_at(cache, index);
}

/* Returns the total size of all payloads ever appended before the given index,
 * which may be one past the last proposal. */
static uint64_t bytes_before_index(const struct proposal_cache *cache,
                                   size_t index)
{
    return index == cache->count ? cache->bytes
                                 : entry_at(cache, index)->bytes_before;
}

size_t proposal_cache_range_bytes(const struct proposal_cache *cache,
                                  zxid_t from, zxid_t to)
{
    size_t index;

    if (to <= from || from == cache->last) {
        return 0;
    }
    index = proposal_cache_index_after(cache, from);
    if (index == SIZE_MAX) {
        return SIZE_MAX;
    }
    return (size_t)(bytes_before_index(cache, first_index_above(cache, to)) -
                    bytes_before_index(cache, index));
}

uint64_t proposal_cache_waiters(const struct proposal_cache *cache, zxid_t from,
                                zxid_t to)
{
    size_t index = proposal_cache_index_after(cache, from);
    uint64_t learners = 0;

    if (index == SIZE_MAX) {
        return UINT64_MAX;
    }
    for (; index < cache->count; index++) {
        const struct proposal *next = entry_at(cache, index);

        if (next->zxid > to) {
            break;
        }
        learners |= next->awaited;
    }
    return learners;
}
