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

/* Guesses the path of a request without decoding it. In most requests, the path
 * follows the xid and the opcode. */
static struct slice guess_request_path(struct slice frame)
{
    uint32_t len;

    if (frame.len <= 12) {
        return (struct slice){NULL, 0};
    }
    len = bytes_load32(frame.ptr + 8);
    return slice_make(frame.ptr + 12, len <= frame.len - 12 ? len : 0);
}

void replica_prefetch(const struct replica *r,
                      const struct replica_prefetched *frames, size_t count)
{
    const struct conn *conns[REPLICA_PREFETCH_MAX];

    CHECK(count <= REPLICA_PREFETCH_MAX);
    for (size_t i = 0; i < count; i++) {
        map_prefetch_number(&r->conns.by_id, frames[i].conn_id);
        tree_prefetch(r->tree, guess_request_path(frames[i].frame));
    }
    for (size_t i = 0; i < count; i++) {
        struct map_link *link =
            map_peek_candidate_number(&r->conns.by_id, frames[i].conn_id);

        conns[i] = link == NULL ? NULL : MAP_ENTRY(link, struct conn, by_id);
        if (conns[i] != NULL) {
            prefetch(conns[i], sizeof(*conns[i]));
        }
        tree_prefetch_node(r->tree, guess_request_path(frames[i].frame));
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
    struct slice paths[REPLICA_PREFETCH_MAX];

    for (size_t i = 0; i < count; i++) {
        const struct queued_effect *next = ring_at(&r->route.queue, i);

        prefetch(next->payload, 4 * CACHE_LINE);
    }
    if (tree_count(r->tree) < PREFETCH_ZNODES_MIN) {
        return;
    }
    for (size_t i = 0; i < count; i++) {
        const struct queued_effect *next = ring_at(&r->route.queue, i);

        if (next->type != ZAB_DELIVER) {
            continue;
        }
        paths[found] = txn_guess_path(blob_bytes(next->payload));
        if (paths[found].len > 0 && paths[found].len <= PREFETCH_PATH_MAX) {
            tree_prefetch(r->tree, paths[found++]);
        }
    }
    for (size_t i = 0; i < found; i++) {
        tree_prefetch_node(r->tree, paths[i]);
    }
}

/* Prefetches the znode of the next request, and the hash bucket of the request
 * after that. */
static void prefetch_requests(const struct replica *r, struct slice next,
                              struct slice later)
{
    next = guess_request_path(next);
    later = guess_request_path(later);
    if (max_size(next.len, later.len) <= PREFETCH_PATH_MAX) {
        tree_prefetch_node(r->tree, next);
        tree_prefetch(r->tree, later);
    }
}

void prefetch_inbox(const struct replica *r, const struct conn *conn)
{
    struct list *next = conn->inbox.next, *later = next->next;

    if (later != &conn->inbox && tree_count(r->tree) >= PREFETCH_ZNODES_MIN) {
        prefetch(later->next, 4 * CACHE_LINE);
        prefetch_requests(
            r, LIST_ENTRY(next, struct held_frame, link)->frame.bytes,
            LIST_ENTRY(later, struct held_frame, link)->frame.bytes);
    }
}

static struct blob *payload_at(const struct ring *requests, size_t index)
{
    return ((const struct learner_request *)ring_at(requests, index))->payload;
}

void prefetch_learner_requests(const struct replica *r,
                               const struct ring *requests)
{
    if (requests->count > 2 && tree_count(r->tree) >= PREFETCH_ZNODES_MIN &&
        payload_at(requests, 0) != NULL && payload_at(requests, 1) != NULL) {
        prefetch(payload_at(requests, 2), 4 * CACHE_LINE);
        prefetch_requests(r, blob_bytes(payload_at(requests, 0)),
                          blob_bytes(payload_at(requests, 1)));
    }
}
