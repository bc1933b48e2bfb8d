/* Identities take turns, then the connections of one identity.
 *
 * Most of a request's time is that of its socket, and a reply is sent only at
 * the end of the loop's wake-up. So a quiet client is fast only if wake-ups are
 * short. While several identities are active, each may do a little work in one
 * round, which is one list of effects, and have a few writes in flight. Its
 * other frames wait in their inboxes. The sockets are still read: a client that
 * waits for replies sends little but pings.
 *
 * An identity that is alone in the ensemble has no limits. */
#ifndef CORRAL_REPLICA_TENANTS_FAIR_QUEUE_H
#define CORRAL_REPLICA_TENANTS_FAIR_QUEUE_H

#include "replica/clients/conns.h"

/* In the place of an identity's hash. */
#define IDENTITY_NONE UINT64_C(0)
#define IDENTITY_SEVERAL UINT64_C(1)

/* Reads go on while writes wait for the leader. A sync counts as a write. */
enum turn_kind { TURN_READS, TURN_WRITES, TURN_KINDS };

/* Work in the latest round that had any, in the units of a step's budget. */
struct turn_spent {
    uint64_t round;
    uint64_t conn_id; /* of the latest request */
    size_t units;
};

/* An identity's connections whose first waiting frame is of one kind. */
struct turn_lane {
    struct list conns; /* by in_inboxes */
    struct list link;  /* in turns.lanes or turns.full, if conns has any */
    struct turn_spent spent;
    bool full; /* link is in turns.full */
};

struct client_identity {
    struct map_link by_hash; /* of its name; the same on all servers */
    struct turn_lane lanes[TURN_KINDS];
    struct turn_spent answers; /* to its writes */
    uint32_t in_flight;        /* the weights of its writes */
    uint32_t refs;             /* connections, waits, and its current turn */
};

/* ---- identities.c */
struct identities {
    struct map by_hash;
    /* Its requests need no checks until the next tick; or NULL. */
    const struct client_identity *alone;
    uint64_t last; /* hash of the latest active one, here or on a learner */
    int64_t last_ms;
    uint64_t for_status; /* who was active here since the last STATUS */
    int64_t several_until_ms;
    /* The time of the fastest write: of late, and since period_ms. */
    uint32_t fastest_ms, period_fastest_ms;
    int64_t period_ms;
};

/* ---- turns.c */
struct turns {
    struct list lanes[TURN_KINDS]; /* in the order of their turns */
    struct list full;              /* lanes of writes with too many in flight */
    uint64_t round;
    /* The current turn, if identity is not NULL. */
    struct client_identity *identity;
    const struct conn *conn;
    enum turn_kind kind;
};

/* ---- identities.c */
void identities_init(struct replica *r, uint64_t seed);
void identities_finish(struct replica *r); /* after connections and waits */
void identities_tick(struct replica *r);
/* Notes that the connection's identity is active, and returns it. */
struct client_identity *identity_active(struct replica *r, struct conn *conn);
/* On a leader: a learner reports a hash, or an IDENTITY_ constant. */
void identities_reported(struct replica *r, uint64_t hash);
/* On a learner: the leader says that several identities are active. */
void identities_told_several(struct replica *r);
/* The connection has authenticated: it may have another identity now. */
void identity_changed(struct replica *r, struct conn *conn);
void identity_unref(struct replica *r,
                    struct client_identity *identity); /* or NULL */
/* True if the work of this round is below the limit. */
bool spent_has_room(const struct replica *r, const struct turn_spent *spent);
/* Charges the fixed cost of a request plus the given number of units. */
void spent_add(const struct replica *r, struct turn_spent *spent,
               uint64_t conn_id, enum turn_kind kind, size_t units);
bool identity_may_write(const struct replica *r,
                        const struct client_identity *identity);
/* Count a write as in flight, and no longer. */
void identity_write_sent(struct replica *r, const struct conn *conn,
                         struct wait *wait);
void identity_write_ended(struct replica *r, const struct wait *wait);

/* ---- turns.c */
void turns_init(struct replica *r);
/* Like client_take(), or FRAME_OUT_OF_TURN. */
enum frame_outcome turn_take(struct replica *r, struct conn *conn,
                             const struct client_frame *frame);
/* The first frame of the inbox was out of turn: queues the connection. */
void turn_wait(struct replica *r, struct conn *conn);
/* True if a turn can begin in the next round. */
bool turns_due(const struct replica *r);
/* Begins the next identity's turn; false: none in this round. turn_next() then
 * gives its connections one by one, and NULL when the turn is over. The caller
 * takes each out of its lane. */
bool turn_begin(struct replica *r, enum turn_kind kind);
struct conn *turn_next(struct replica *r);
void turn_end(struct replica *r);

#endif
