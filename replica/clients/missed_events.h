/* Notifies clients of changes that their watches could not report because the
 * client was disconnected or a subtree ACL denied access.
 *
 * A one-shot watch is consumed even if a subtree ACL suppresses its event, so
 * the client would wait forever. The event is therefore stored, and is sent
 * when the client regains read access to the path.
 *
 * The events of a persistent watch are not stored, because they would amount to
 * a list of everything that happened in the subtree. Instead, the server closes
 * the connection when the client regains access, which makes the client read
 * its watched znodes again. In both cases, the client observes nothing until it
 * regains access. */
#ifndef CORRAL_REPLICA_CLIENTS_MISSED_EVENTS_H
#define CORRAL_REPLICA_CLIENTS_MISSED_EVENTS_H

#include "replica/clients/conns.h"

/* The path lists in a setWatches request, in wire order. */
enum watch_list {
    LIST_DATA,
    LIST_EXIST,
    LIST_CHILD,
    LIST_PERSISTENT,
    LIST_RECURSIVE,
    LISTS_COUNT
};

struct missed_events {
    /* The backlog of each connection, in the order in which they are
     * checked. */
    struct map by_conn;
    size_t bytes;
    /* The change counter of the subtree ACLs at the last announcement of gaps,
     * and the number of backlogs that the announcement has yet to check. */
    uint64_t fence_changes;
    size_t unannounced;
};

void missed_events_init(struct replica *r, uint64_t hash_seed);
void missed_events_deinit(struct replica *r);

/* Sets a one-shot watch again after a reconnect, or sends the event that the
 * client has missed since zxid_seen. verdicts caches the ACL checks of one
 * request, and may be NULL. */
void missed_events_restore_watch(struct replica *r, struct conn *conn,
                                 enum watch_list which, struct slice path,
                                 zxid_t zxid_seen, struct buf *verdicts);
/* Records an event that was not sent because a subtree ACL denied access. */
void missed_events_withhold(struct replica *r, const struct conn *conn,
                            enum zk_event_type type, struct slice path,
                            bool one_shot);
/* Sends the stored events that the connection may now receive. Call this
 * function before each read, because an old event would otherwise trigger the
 * watch that the read sets. */
void missed_events_send_before_read(struct replica *r, struct conn *conn);
/* Sends the stored events or RESUME_GAP to the clients that track their
 * positions and regain access through the transaction that has just been
 * applied. These packets must precede every packet with that zxid, or else the
 * client could resume on a server that knows of no gap. Returns false if the
 * budget is exhausted first. */
bool missed_events_announce_gaps(struct replica *r);
/* Does the same for one connection that has added credentials. */
void missed_events_on_credentials(struct replica *r, struct conn *conn);
/* Notifies the connections that have regained access. If one of them must be
 * closed, stops and returns that connection for the caller to close. Otherwise,
 * returns NULL. */
struct conn *missed_events_catch_up(struct replica *r);

#endif
