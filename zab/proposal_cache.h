/* An in-memory cache of the most recent proposals in zxid order, similar to
 * ZooKeeper's committedLog. Each entry holds a reference to its payload.
 * Delivered proposals remain cached up to a size limit, so that the leader can
 * serve slightly lagging learners without reading the log. */
#ifndef CORRAL_ZAB_PROPOSAL_CACHE_H
#define CORRAL_ZAB_PROPOSAL_CACHE_H

#include <stdbool.h>

#include "base/blob.h"
#include "proto/zxid.h"

struct proposal {
    zxid_t zxid;
    struct blob *payload;
    /* Total size of all payloads that were ever appended before this one. */
    uint64_t bytes_before;
    /* Bitmask of the learners that have a client waiting for this proposal. */
    uint64_t awaited;
};

struct proposal_cache {
    struct proposal *items; /* Ring buffer whose capacity is a power of two. */
    size_t capacity, first, count;
    uint64_t bytes; /* Total size of all payloads ever appended. */
    zxid_t before;  /* The zxid that precedes the oldest cached proposal. */
    /* The zxid of the newest proposal. If the cache is empty, the zxid that the
     * next proposal must follow. */
    zxid_t last;
};

void proposal_cache_init(struct proposal_cache *cache, zxid_t last);
/* Releases all cached payloads and frees the ring buffer. */
void proposal_cache_deinit(struct proposal_cache *cache);
/* Empties the cache. The next proposal appended must directly follow `last`. */
void proposal_cache_reset(struct proposal_cache *cache, zxid_t last);

/* Returns true if zxid directly follows `before`. Written as (epoch, counter),
 * the successor of (e, n) is either (e, n + 1) or the first zxid of a later
 * epoch, (e', 1). */
bool zxid_directly_follows(zxid_t before, zxid_t zxid);

/* Appends a proposal and takes ownership of the payload reference. Aborts
 * unless zxid directly follows the newest proposal. */
void proposal_cache_append(struct proposal_cache *cache, zxid_t zxid,
                           struct blob *payload);
/* Records which learners (a bitmask) have a client waiting for the newest
 * proposal. */
void proposal_cache_set_waiters(struct proposal_cache *cache,
                                uint64_t learners);
/* Returns the bitmask of learners that have a client waiting for a proposal in
 * the range (from, to]. Returns all bits set if the start of the range is not
 * cached. */
uint64_t proposal_cache_waiters(const struct proposal_cache *cache, zxid_t from,
                                zxid_t to);
/* Removes all proposals with a zxid greater than `after`. */
void proposal_cache_truncate(struct proposal_cache *cache, zxid_t after);
/* Evicts the oldest proposals until at most bytes_max payload bytes are cached.
 * Never evicts a proposal newer than `delivered`. */
void proposal_cache_trim(struct proposal_cache *cache, zxid_t delivered,
                         size_t bytes_max);

/* Returns the index of the proposal that directly follows zxid, or SIZE_MAX if
 * that proposal is not cached or does not exist. Takes logarithmic time. */
size_t proposal_cache_index_after(const struct proposal_cache *cache,
                                  zxid_t zxid);
/* Returns the proposal at the given index, which must be less than the number
 * of cached proposals. The pointer is valid until the cache is modified. */
const struct proposal *proposal_cache_at(const struct proposal_cache *cache,
                                         size_t index);
/* Prefetches the header of a payload that follows the given index, for a loop
 * that visits consecutive proposals. */
void proposal_cache_prefetch(const struct proposal_cache *cache, size_t index);
/* Returns the total payload size of the proposals in the range (from, to]. Each
 * bound must be a cached zxid or the zxid just before the cache. Returns
 * SIZE_MAX if the start of the range is not cached. */
size_t proposal_cache_range_bytes(const struct proposal_cache *cache,
                                  zxid_t from, zxid_t to);

#endif
