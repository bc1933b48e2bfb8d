/* Tells clients about changes that their watches could not report at the time:
 * while they were disconnected, or while a subtree ACL kept them out.
 *
 * A one-shot watch is used up even if a subtree ACL withholds its event, so its
 * client would wait forever. The event is kept, and sent when the client may
 * read the path again. The events of a persistent watch are not kept, because
 * they would list everything that happened in the subtree. Instead, the
 * connection is closed when access returns, after which clients read their
 * watched znodes again. Until access returns, the client observes nothing. */
#ifndef CORRAL_REPLICA_MISSED_EVENTS_H
#define CORRAL_REPLICA_MISSED_EVENTS_H

#include "replica/conns.h"

/* The lists of setWatches, in wire order. */
enum watch_list {
    LIST_DATA,
    LIST_EXIST,
    LIST_CHILD,
    LIST_PERSISTENT,
    LIST_RECURSIVE,
    LISTS_COUNT
};

struct missed_events {
    struct map by_conn; /* the connection that is checked next is first */
    size_t bytes;
};

void missed_events_init(struct replica *r, uint64_t hash_seed);
void missed_events_finish(struct replica *r);

/* Sets a one-shot watch again after a reconnect, or sends the event that the
 * client has missed since zxid_seen. verdicts caches the ACL checks of one
 * request, and may be NULL. */
void missed_events_restore_watch(struct replica *r, struct conn *conn,
                                 enum watch_list which, struct slice path,
                                 zxid_t zxid_seen, struct buf *verdicts);
/* Records an event that a subtree ACL kept from the connection. */
void missed_events_withhold(struct replica *r, const struct conn *conn,
                            enum zk_event_type type, struct slice path,
                            bool one_shot);
/* Sends the events that the connection may receive now. This must precede each
 * read, because an old event would otherwise trigger the read's new watch. */
void missed_events_before_read(struct replica *r, struct conn *conn);
/* Notifies the connections that have regained access. Stops at the first
 * connection that the caller must close, and returns it; otherwise NULL. */
struct conn *missed_events_catch_up(struct replica *r);

#endif
