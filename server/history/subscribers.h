/* Tracks the clients that are waiting for new changes in the change feed
 * (ZK_HISTORY_WATCH). The indexer records which subscribed paths have changed,
 * and only the feeds of the affected subscribers are read. A subscriber is
 * notified only of changes that it may read. Closed connections are not
 * reported to this module, so their subscriptions simply expire. */
#ifndef CORRAL_SERVER_HISTORY_SUBSCRIBERS_H
#define CORRAL_SERVER_HISTORY_SUBSCRIBERS_H

#include "base/map.h"
#include "server/history/query.h"

struct followers {
    /* The subscribers, keyed by connection, depth and path. */
    struct map by_key;
    struct map paths;
    size_t bytes;
    /* The zxid of the last change that may affect any path. */
    zxid_t all_changed;
    struct buf key;
    /* The current notification round, in which each subscriber is checked once.
     * A round may span several calls. */
    uint64_t round;
};

void followers_init(struct followers *followers, uint64_t hash_seed);
void followers_finish(struct followers *followers);
/* Records a change to path. This is a change_listener callback, and arg points
 * to the set of subscribers. */
void followers_changed(void *arg, struct slice path, zxid_t zxid);

/* If the query repeats the query of a waiting subscriber, returns the zxid up
 * to which there is known to be nothing to report. Otherwise returns 0. */
zxid_t followers_quiet(struct followers *followers,
                       const struct asking *asking);
/* Subscribes the client of a query that has reached the last page of the feed.
 * Returns false if there are too many subscribers. */
bool followers_add(struct followers *followers, const struct asking *asking);
/* Implements history_ring(). */
bool followers_ring(struct followers *followers, struct sources *sources,
                    history_ring_fn *ring, void *arg);

#endif
