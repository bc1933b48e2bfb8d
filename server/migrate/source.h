/* Follows the ZooKeeper ensemble as an observer on a dedicated thread. The
 * thread finds the leader, synchronizes with it, and receives every transaction
 * that it commits. It cannot harm the ensemble, because its id is in no
 * configuration, it acknowledges no transactions, and it never raises an epoch.
 *
 * The data reaches the event loop as an ordered stream of events, which
 * contains only transactions that are known to be committed. */
#ifndef CORRAL_SERVER_MIGRATE_SOURCE_H
#define CORRAL_SERVER_MIGRATE_SOURCE_H

#include <stdbool.h>
#include <stddef.h>

#include "base/blob.h"
#include "proto/zxid.h"

struct config;
struct event_base;
struct source;

enum source_event_type {
    SOURCE_FOUND, /* a leader was found; the loop must call source_begin() */
    SOURCE_DIFF,  /* the transactions after source_begin()'s zxid follow */
    /* a snapshot at zxid follows in chunks and replaces all data */
    SOURCE_COPY,
    /* payload holds snapshot records; call source_want_chunk() for more */
    SOURCE_CHUNK,
    SOURCE_TXN, /* payload holds transaction zxid in Corral's log format */
    /* everything committed before we connected has been delivered */
    SOURCE_UP_TO_DATE,
    /* The leader lacks transactions that we have, so our history must be
     * replaced. */
    SOURCE_BEHIND,
    /* payload holds ZooKeeper's committed configuration, in the format of
     * /zookeeper/config, or nothing if the configuration is unknown */
    SOURCE_CONFIG,
    SOURCE_LOST, /* the leader was lost, and the thread is searching again */
};

struct source_event {
    enum source_event_type type;
    uint64_t generation; /* incremented each time a leader is found */
    uint64_t server_id;  /* the leader's id, for SOURCE_FOUND */
    uint32_t epoch;      /* the leader's epoch, for SOURCE_FOUND */
    zxid_t zxid;         /* for SOURCE_COPY and SOURCE_TXN */
    /* For SOURCE_CHUNK, SOURCE_TXN and SOURCE_CONFIG. The receiver owns the
     * reference. */
    struct blob *payload;
    bool last; /* marks the final SOURCE_CHUNK */
    /* For SOURCE_TXN: digest holds ZooKeeper's digest of the tree after the
     * transaction. */
    bool has_digest;
    uint64_t digest;
};

typedef void source_event_fn(void *arg, struct source_event *event);

/* Starts the thread. on_event is called on the loop thread. */
struct source *source_start(struct event_base *base,
                            const struct config *config,
                            source_event_fn *on_event, void *arg);
/* Stops the thread and frees source, which may be NULL. */
void source_stop(struct source *source);

/* Starts synchronization after SOURCE_FOUND. zxid is our last transaction, or 0
 * to request a snapshot. */
void source_begin(struct source *source, uint64_t generation, zxid_t zxid);
/* Allows the thread to send one more SOURCE_CHUNK. */
void source_want_chunk(struct source *source, uint64_t generation);
/* Disconnects from the leader of the given generation and searches again.
 * Events that are already queued are still delivered. */
void source_leave(struct source *source, uint64_t generation);

/* The status of the thread, for display to operators. */
struct source_state {
    uint64_t leader_id; /* 0 if no leader is known */
    char address[300];  /* address of the leader, or of the last server tried */
    char why[192];      /* reason why there is no leader */
    uint64_t received;  /* number of transactions received */
    zxid_t zxid;        /* zxid of the last transaction received */
};
void source_get_state(struct source *source, struct source_state *state);

#endif
