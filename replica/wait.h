/* Queues for work that cannot proceed yet.
 *
 * A handler that cannot proceed names what it waits for, which is either a
 * resource or an event.
 *
 * A resource is shared among sources: the client identities, the servers that
 * forward requests, and this server itself. Each source has one queue for each
 * resource, and the scheduler (scheduler.h) serves these queues in turn while
 * the resource is available.
 *
 * An event has a single queue, and the code that causes the event calls wake().
 * The waiters then compete for the event loop like any other work. */
#ifndef CORRAL_REPLICA_WAIT_H
#define CORRAL_REPLICA_WAIT_H

#include <stdint.h>

#include "base/list.h"

struct conn;
struct replica;

enum wait_kind {
    /* The resources. */
    WAIT_CPU,      /* time in the event loop, between two transactions */
    WAIT_CAPACITY, /* the leader's capacity for requests */
    WAIT_JOB,      /* the slot for a long read (read/job.c) */
    WAIT_MEMORY,   /* the memory for a large reply (read/reply_memory.c) */
    WAIT_ADMIN,    /* the budget for administrative queries */
    /* The events. */
    WAIT_SERVING, /* The server begins to serve, or has resent its requests. */
    WAIT_ROUND,   /* The leader confirms a round of linearizable reads. */
    WAIT_LOCKS,   /* The wait after a recovery ends (clients/lock_wait.c). */
    /* A transaction is applied or a tick passes. This event is for rare
     * conditions, which the waiter checks again each time. */
    WAIT_PROGRESS,
    /* An earlier request of the same connection completes, or the client reads
     * its replies. This event needs no queue; see conn_wake(). */
    WAIT_CONNECTION,
};
#define RESOURCES_COUNT ((unsigned)WAIT_SERVING)

/* The work that a queue has caused in the latest round of the event loop in
 * which it was active, in budget units (tenants/fair_queue.h). */
struct round_usage {
    uint64_t round;
    uint64_t conn_id; /* The connection that sent the latest request. */
    size_t units;
};

/* The waiters of one source for one resource. */
struct wait_queue {
    struct list waiters;
    /* Links the queue into waiting.lists while it has waiters or a deficit. */
    struct list link;
    /* The units of work that the source has used beyond its turns. */
    uint64_t deficit;
    struct round_usage usage;
    /* True while the source has reached its own limit for the resource. The
     * queue then gets no turns. */
    bool suspended;
};

struct source {
    struct wait_queue queues[RESOURCES_COUNT];
};

/* Identifies the struct that contains a waiter, and the work to resume. */
enum waiter_type {
    WAITER_FRAMES,    /* the inbox of a struct conn */
    WAITER_READS,     /* the reply queue of a struct conn */
    WAITER_FORWARDER, /* the requests of a struct forwarder */
    WAITER_ROUND,     /* the next round of struct linear */
};
struct waiter {
    struct list link;
    enum waiter_type type;
};

struct wait_lists {
    /* For a resource, its wait queues in the order of their next turns. For an
     * event, its waiters in order of arrival. */
    struct list lists[WAIT_CONNECTION];
    /* The queue whose turn it is, or NULL. */
    const struct wait_queue *current;
    /* The sources for this server's own requests, and for connections that have
     * no session yet. */
    struct source own, handshakes;
};

void waiting_init(struct replica *r);
void source_init(struct source *source);
/* Removes a source, which must have no waiters. */
void source_deinit(struct replica *r, struct source *source);
void waiter_init(struct waiter *waiter, enum waiter_type type);
struct source *conn_source(struct replica *r, const struct conn *conn);

/* Moves the waiter to the end of the queue for the given reason. */
void wait_for(struct replica *r, struct waiter *waiter, enum wait_kind reason);
/* Makes all waiters of an event runnable, in order. */
void wake(struct replica *r, enum wait_kind event);
/* Returns true if the source may use a resource that is available. New work
 * must not overtake the source's waiting work, or evade its deficit. */
bool source_may_use(const struct replica *r, const struct source *source,
                    enum wait_kind resource);
/* Adds to the deficit of a source whose work has outlasted its turn. */
void source_charge(struct replica *r, struct source *source,
                   enum wait_kind resource, uint64_t units);
/* Adds a queue to the rotation, unless it is there already or needs no turn. */
void wait_queue_schedule(struct replica *r, struct wait_queue *queue,
                         enum wait_kind resource);

#endif
