/* Clients that wait for changes (ZK_HISTORY_WATCH). The indexer notes which of
 * their paths have changed; only those followers' feeds are read. A follower is
 * rung only for what it may read. Nobody tells of closed connections: their
 * followers expire. */
#ifndef CORRAL_SERVER_HISTORY_SUBSCRIBERS_H
#define CORRAL_SERVER_HISTORY_SUBSCRIBERS_H

#include "base/map.h"
#include "server/history/query.h"

struct followers {
    struct map by_key; /* connection, depth and path */
    struct map paths;
    size_t bytes;
    zxid_t all_changed; /* the last change that may concern any path */
    struct buf key;
    uint64_t round; /* each has one turn in it; it may take several calls */
};

void followers_init(struct followers *followers, uint64_t hash_seed);
void followers_finish(struct followers *followers);
/* A change_listener; arg is the followers. */
void followers_changed(void *arg, struct slice path, zxid_t zxid);

/* If the question repeats that of a follower: up to which zxid it has missed
 * nothing. Otherwise 0. */
zxid_t followers_quiet(struct followers *followers,
                       const struct asking *asking);
/* For a question that has got the last page. False: there are too many. */
bool followers_add(struct followers *followers, const struct asking *asking);
/* As history_ring(). */
bool followers_ring(struct followers *followers, struct sources *sources,
                    history_ring_fn *ring, void *arg);

#endif
