/* Fair queuing keeps a busy client identity from delaying other clients.
 * Each identity is a source of work (wait.h), so the scheduler serves the
 * identities in turn, and the connections of each identity in order of arrival.
 *
 * A lightly loaded client gets low latency only if the wake-ups of the event
 * loop are short. While several identities are active, each may therefore do
 * only a little work per round (usually one wake-up). Its other frames wait
 * in their inboxes. The sockets are still read, because a client that is
 * waiting for replies sends little besides pings.
 *
 * A write must also wait for all writes that were proposed before it. Each
 * identity may therefore have only a few writes in flight.
 *
 * Sending and syncing a few writes at a time is expensive, so these limits
 * apply in full only while identities compete, which means that several of them
 * write or read frequently. While the other identities read only occasionally,
 * a "sole writer" may have many more writes in flight, and the effects of
 * consecutive rounds form one batch. A read causes the batch to be flushed, so
 * the reply to the read is not deferred.
 *
 * These limits do not apply while only one identity is active in the ensemble.
 */
#ifndef CORRAL_REPLICA_TENANTS_FAIR_QUEUE_H
#define CORRAL_REPLICA_TENANTS_FAIR_QUEUE_H

#include "replica/clients/conns.h"

/* Reserved values of an identity hash, which mean that no identity or more than
 * one is active. */
#define IDENTITY_NONE UINT64_C(0)
#define IDENTITY_SEVERAL UINT64_C(1)

struct client_identity {
    /* Keyed by the hash of the identity's name, which is the same on all
     * servers. */
    struct map_link by_hash;
    struct source source;
    /* The connection whose writes were served last, and the work in budget
     * units that it has caused since another connection was served. */
    uint64_t run_conn_id;
    size_t run_units;
    /* The work spent on replying to this identity's writes. */
    struct round_usage answers;
    /* The total weight of this identity's writes in flight. A write weighs at
     * least 1, and more if it is large. */
    uint32_t in_flight;
    /* References held by connections and pending requests. */
    uint32_t refs;
    /* The number of reads in the period that expires at reads_until_ms. */
    uint32_t reads;
    int64_t reads_until_ms;
};

/* Detects whether several identities are sending requests at the same time. */
struct contention {
    /* The hash of the most recently active identity, on this server or on a
     * learner. */
    uint64_t last;
    int64_t last_ms;
    /* The identity that was active here since the last STATUS message: a hash,
     * IDENTITY_NONE or IDENTITY_SEVERAL. */
    uint64_t for_status;
    int64_t until_ms; /* Several identities count as active until this time. */
};

/* Tracks which client identities are active (identities.c). */
struct identities {
    struct map by_hash;
    /* The only active identity, whose requests bypass fair queuing until the
     * next tick, or NULL. */
    const struct client_identity *sole_identity;
    /* The contention among all requests, and among the requests that count as
     * writes, which include frequent reads. */
    struct contention requests, writes;
    /* The lowest recent write latency, and the lowest in the period that began
     * at period_ms. */
    uint32_t fastest_ms, period_fastest_ms;
    int64_t period_ms;
};

/* Describes the effects that the caller of replica_step() has not run yet. */
struct effect_batch {
    uint64_t first_unit; /* The value of budget_spent() when the batch began. */
    /* The number of effects that have been examined, the number of client
     * sockets that these effects write to, and the last of these sockets. */
    size_t examined, sockets;
    uint64_t last_conn_id;
    /* True if the batch contains anything that must not be delayed. */
    bool urgent;
    /* True if writes have reached a limit of the current round. */
    bool round_full;
    /* True if the batch was left open at the end of the previous round. */
    bool extended;
};

/* The state of the current round and batch (fair_queue.c). */
struct fair_queue {
    uint64_t round;
    /* The number of forwarded requests and committed transactions that were
     * handled in the round shared_round. */
    unsigned shared_count;
    uint64_t shared_round;
    struct effect_batch batch;
};

/* ---- identities.c */
void identities_init(struct replica *r, uint64_t seed);
/* Frees the table. Connections and pending requests must have been freed
 * first. */
void identities_deinit(struct replica *r);
void identities_tick(struct replica *r);
/* Records that the identity has sent this request. */
void identity_mark_active(struct replica *r, struct client_identity *identity,
                          const struct client_frame *frame);
/* Adds the identities that were active since identities_reset_status() to a
 * STATUS message. */
void identities_fill_status(const struct replica *r, struct peer_msg *msg);
void identities_reset_status(struct replica *r);
/* Records the identities that a learner has reported in a STATUS message. */
void identities_on_status(struct replica *r, uint64_t server_id,
                          const struct peer_msg *msg);
/* Tells a learner in a DIGEST message whether identities are competing. */
void identities_fill_digest(const struct replica *r, struct peer_msg *msg);
/* Applies the limits that the leader has requested in a DIGEST message. */
void identities_on_digest(struct replica *r, const struct peer_msg *msg);
/* Returns true if fair queuing is active, but at most one identity has recently
 * written or read frequently. */
bool identities_have_sole_writer(const struct replica *r);
/* Derives the connection's identity from its current credentials. */
void conn_update_identity(struct replica *r, struct conn *conn);
/* Releases a reference to identity, which may be NULL. */
void identity_unref(struct replica *r, struct client_identity *identity);
/* Returns true if the work done in this round is within the per-identity
 * limit. */
bool round_usage_below_limit(const struct replica *r,
                             const struct round_usage *spent);
/* Adds a request to an identity's usage for this round. The amount is the fixed
 * cost of a read (WAIT_CPU) or a write (WAIT_CAPACITY) plus `units`. */
void round_usage_add(struct replica *r, struct round_usage *spent,
                     uint64_t conn_id, enum wait_kind resource, size_t units);
/* Suspends or resumes the identity's queue of writes, according to its limit on
 * writes in flight. */
void identity_update_write_limit(struct replica *r,
                                 struct client_identity *identity);
/* Counts a write toward its identity's in-flight limit until
 * identity_write_ended() is called. */
void identity_write_sent(struct replica *r, const struct conn *conn,
                         struct forwarded_request *wait);
void identity_write_ended(struct replica *r,
                          const struct forwarded_request *wait);

/* ---- fair_queue.c */
/* Processes a frame with client_dispatch_request() if fair queuing allows it.
 * Otherwise, makes the connection wait. */
enum frame_outcome fair_queue_process_frame(struct replica *r,
                                            struct conn *conn,
                                            const struct client_frame *frame);
/* Counts a forwarded request or a committed transaction, and makes the step
 * yield if the round has handled enough of them. This keeps rounds short on
 * every server while a single writer is allowed many writes in flight. */
void fair_queue_count_shared_work(struct replica *r);
bool fair_queue_allows_shared_work(const struct replica *r);
/* Must be called before each step. Begins a new round and a new batch if the
 * caller has run all earlier effects. */
void fair_queue_begin_step(struct replica *r, enum replica_input_type input);
/* Completes the round, and decides whether the batch may remain open. */
void fair_queue_end_round(struct replica *r);

#endif
