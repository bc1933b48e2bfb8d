/* Prefetches the connections, sessions and znodes that upcoming frames and
 * transactions will use. With many clients, this memory has usually been
 * evicted from the CPU cache. Prefetching for several frames at once overlaps
 * cache misses that would otherwise occur one after another. */
#include "base/prefetch.h"
#include "base/bytes.h"
#include "base/check.h"
#include "replica/replica_internal.h"

/* A smaller tree stays in the CPU cache. */
#define PREFETCH_ZNODES_MIN 4096
/* Hashing a longer path again would cost more than the cache misses. */
#define PREFETCH_PATH_MAX 256

_Static_assert(REPLICA_PREFETCH_MAX <= TREE_PREFETCH_MAX,
               "the tree must be able to prefetch a whole group");

/* Returns the path if it is short enough to prefetch, or else an empty path. */
static struct slice if_short(struct slice path)
{
    return path.len <= PREFETCH_PATH_MAX ? path : (struct slice){NULL, 0};
}

/* Guesses the path of a request without decoding it. In most requests, the path
 * follows the xid and the opcode. */
static struct slice guess_request_path(struct slice frame)
{
    uint32_t len;

    if (frame.len <= 12) {
        return (struct slice){NULL, 0};
    }
    len = bytes_load32(frame.ptr + 8);
    return if_short(
        slice_make(frame.ptr + 12, len <= frame.len - 12 ? len : 0));
}

void replica_prefetch(const struct replica *r,
                      const struct replica_prefetched *frames, size_t count)
{
    const struct conn *conns[REPLICA_PREFETCH_MAX];
    struct slice paths[REPLICA_PREFETCH_MAX] = {0};

    CHECK(count <= REPLICA_PREFETCH_MAX);
    for (size_t i = 0; i < count; i++) {
        map_prefetch_number(&r->conns.by_id, frames[i].conn_id);
        paths[i] = guess_request_path(frames[i].frame);
    }
    tree_prefetch_znodes(r->tree, paths, count);
    for (size_t i = 0; i < count; i++) {
        struct map_link *link =
            map_peek_candidate_number(&r->conns.by_id, frames[i].conn_id);

        conns[i] = link == NULL ? NULL : MAP_ENTRY(link, struct conn, by_id);
        if (conns[i] != NULL) {
            prefetch(conns[i], sizeof(*conns[i]));
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (conns[i] != NULL && conns[i]->session != NULL) {
            session_prefetch(conns[i]->session);
        }
        if (conns[i] != NULL && conns[i]->replies != NULL) {
            prefetch(conns[i]->replies, CACHE_LINE);
        }
    }
}

void prefetch_queued_txns(const struct replica *r)
{
    size_t count = min_size(r->route.queue.count, REPLICA_PREFETCH_MAX),
           found = 0;
    struct slice paths[REPLICA_PREFETCH_MAX] = {0};

    for (size_t i = 0; i < count; i++) {
        const struct queued_effect *next = ring_at(&r->route.queue, i);

        prefetch(next->payload, 4 * CACHE_LINE);
    }
    if (tree_count(r->tree) < PREFETCH_ZNODES_MIN) {
        return;
    }
    for (size_t i = 0; i < count; i++) {
        const struct queued_effect *next = ring_at(&r->route.queue, i);

        if (next->type == ZAB_DELIVER) {
            paths[found++] =
                if_short(txn_guess_path(blob_bytes(next->payload)));
        }
    }
    tree_prefetch_znodes(r->tree, paths, found);
}

void prefetch_inbox(const struct replica *r, struct conn *conn)
{
    struct slice paths[TREE_PREFETCH_MAX];
    size_t found = 0;

    if (tree_count(r->tree) < PREFETCH_ZNODES_MIN) {
        return;
    }
    for (struct list *at = conn->inbox.next;
         at != &conn->inbox && found < TREE_PREFETCH_MAX; at = at->next) {
        struct held_frame *held = LIST_ENTRY(at, struct held_frame, link);

        if (held->prefetched) {
            return;
        }
        held->prefetched = true;
        prefetch(at->next, 4 * CACHE_LINE);
        paths[found++] = guess_request_path(held->frame.bytes);
    }
    if (found > 0) {
        tree_prefetch_znodes(r->tree, paths, found);
    }
}

void prefetch_learner_requests(const struct replica *r, struct ring *requests)
{
    size_t count = min_size(requests->count, TREE_PREFETCH_MAX), found = 0;
    struct slice paths[TREE_PREFETCH_MAX];

    if (tree_count(r->tree) < PREFETCH_ZNODES_MIN) {
        return;
    }
    for (size_t i = 0; i < count; i++) {
        struct learner_request *next = ring_at(requests, i);

        if (next->prefetched) {
            return;
        }
        next->prefetched = true;
        prefetch(next->payload, 4 * CACHE_LINE);
    }
    for (size_t i = 0; i < count; i++) {
        const struct learner_request *next = ring_at(requests, i);

        if (next->payload != NULL) {
            paths[found++] = guess_request_path(blob_bytes(next->payload));
        }
    }
    if (found > 0) {
        tree_prefetch_znodes(r->tree, paths, found);
    }
}
