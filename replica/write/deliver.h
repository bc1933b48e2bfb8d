/* Declares the queue of effects from zab, and the application of committed
 * transactions, which can span several steps. */
#ifndef CORRAL_REPLICA_WRITE_DELIVER_H
#define CORRAL_REPLICA_WRITE_DELIVER_H

#include "replica/clients/conns.h"
#include "replica/stats/counts.h"
#include "zab/zab.h"
#include "znode/prep.h"
#include "znode/tree.h"

/* An effect from zab that is waiting for the scheduler (route.c). */
struct queued_effect {
    enum zab_effect_type type;
    /* A zxid, a barrier number or, for ZAB_ROLE, the new enum zab_role. */
    uint64_t value;
    struct blob *payload;
};

/* The transaction that is being applied (deliver.c). */
struct delivery {
    struct arena *arena;
    bool active, reads_done, applied, fired;
    /* True if an earlier read of the client is long, and is waiting for the job
     * of another connection to finish. */
    bool waits_for_job;
    zxid_t zxid;
    struct blob *payload;
    struct txn txn;
    struct apply_result result;
    size_t event_at, audit_at;
    struct audit_multi audit;
    uint64_t *conn_ids; /* The recipients of the watch event being sent. */
    size_t conns_count, conn_at;
    bool more; /* True if the event has another batch of recipients. */
};

/* The effects that zab has produced and the replica has not processed yet
 * (route.c). */
struct route {
    struct zab_effects effects;
    struct ring queue;   /* Waiting effects (struct queued_effect). */
    size_t queued_bytes; /* the total size of the payloads in the queue */
    /* The number of queued effects that must be processed before another long
     * read may begin. */
    size_t before_next_job;
    /* The zxid of the last transaction that zab has delivered, which may not be
     * applied yet. */
    zxid_t zxid;
    /* The number of queued ZAB_ROLE effects that end a role. While it is
     * nonzero, zab has already stopped leading or following, but the replica
     * has not yet processed that change. */
    unsigned ends_queued;
};

/* ---- route.c */
void route_init(struct replica *r);
void route_deinit(struct replica *r);
/* Removes and returns the oldest queued effect. The caller owns its payload. */
struct queued_effect route_pop_effect(struct replica *r);
/* Passes an input to zab and routes the resulting effects. */
void replica_step_zab(struct replica *r, const struct zab_input *input);
/* Drops the link to a peer that has violated the protocol, if the link is still
 * up. */
void peer_drop_link(struct replica *r, enum peer_link link, uint64_t peer_id,
                    const char *why);

/* ---- txn_reply.c */
/* Builds the result of r->delivery without knowing the request. See
 * resume_translate_result() for the difference from the reply. */
void txn_result_build(const struct replica *r, struct client_reply *result);
/* Builds the reply to the pending request that r->delivery answers. The reply
 * may refer to wait->frame, and is valid only during the current step. */
void txn_reply_build(struct replica *r, const struct forwarded_request *wait,
                     struct client_reply *reply);

/* ---- deliver.c */
void deliver_init(struct replica *r);
void deliver_deinit(struct replica *r);
/* Starts applying a committed transaction. Takes ownership of payload. */
void deliver_begin(struct replica *r, zxid_t zxid, struct blob *payload);
/* Continues applying the current transaction. Returns true if it has
 * finished. */
bool deliver_continue(struct replica *r);

#endif
