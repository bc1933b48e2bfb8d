/* Tracks the clients that are waiting for new changes in the change feed
 * (ZK_HISTORY_WATCH). The indexer records which subscribed paths have changed,
 * and only the feeds of the affected subscribers are read. A subscriber is
 * notified only of changes that it may read. The memory of each connection's
 * subscriptions is reported to the caller, which limits the total. */
#ifndef CORRAL_SERVER_HISTORY_SUBSCRIBERS_H
#define CORRAL_SERVER_HISTORY_SUBSCRIBERS_H

#include "base/map.h"
#include "server/history/query.h"

struct subscribers {
    /* The subscribers, keyed by connection, depth and path. */
    struct map by_key;
    struct map paths;
    struct map conns; /* The connections that have subscribers. */
    history_memory_fn *report_memory;
    void *report_arg;
    /* The zxid of the last change that may affect any path. */
    zxid_t all_changed;
    struct buf key;
    /* The current notification round, in which each subscriber is checked once.
     * A round may span several calls. */
    uint64_t round;
};

void subscribers_init(struct subscribers *subscribers,
                      const struct history_options *options);
void subscribers_deinit(struct subscribers *subscribers);
/* Records a change to path. This is a change_listener callback, and arg points
 * to the set of subscribers. */
void subscribers_record_change(void *arg, struct slice path, zxid_t zxid);

/* If the query repeats the query of a waiting subscriber, returns the zxid up
 * to which there is known to be nothing to report. Otherwise returns 0. */
zxid_t subscribers_unchanged_until(struct subscribers *subscribers,
                                   const struct query_context *query);
/* Subscribes the client of a query that has reached the last page of the feed.
 * Returns false if the connection has too many subscriptions. */
bool subscribers_add(struct subscribers *subscribers,
                     const struct query_context *query);
/* Implements history_unsubscribe(). */
void subscribers_remove_conn(struct subscribers *subscribers, uint64_t conn_id);
/* Implements history_notify_subscribers(). */
bool subscribers_notify(struct subscribers *subscribers,
                        struct query_sources *sources,
                        history_notify_fn *notify, void *arg);

#endif
