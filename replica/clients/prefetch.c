/* Prefetches the connections, sessions and znodes that upcoming frames will
 * use. With many clients, this memory has usually been evicted from the CPU
 * cache. Prefetching for several frames at once overlaps cache misses that
 * would otherwise occur one after another. */
#include "base/prefetch.h"
#include "base/bytes.h"
#include "base/check.h"
#include "replica/replica_internal.h"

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
