/* Statistics, the log of slow requests, and the audit log. */
#ifndef CORRAL_REPLICA_STATS_COUNTS_H
#define CORRAL_REPLICA_STATS_COUNTS_H

#include "base/histogram.h"
#include "proto/txn.h"
#include "replica/clients/conns.h"
#include "replica/inspect.h"

/* ---- counts.c */
/* How long this server took to find a leader, to synchronize with it, and to
 * serve. */
struct inspect_times {
    bool looking, serving; /* state after the last step */
    int64_t looking_since_ms, found_ms, unserving_since_ms;
    struct inspect_summary election, sync, unavailable;
};
struct counts {
    uint64_t received, sent;
    struct inspect_summary latency; /* from request to reply */
    uint64_t auth_failed, sessions_expired, checkpoints, connections_refused;
    struct inspect_traffic traffic;
    struct inspect_summary checkpoint_ms;
    uint64_t ops[CLIENT_OPS_COUNT]; /* replies by operation */
    struct inspect_times times;
    /* Latencies in ms. answers: by enum zk_op_kind. commits: of txns, from the
     * proposal to the delivery here by the wall clock. */
    struct histogram answers[ZK_OP_INTERNAL + 1], commits;
    struct histogram steps[INSPECT_STEPS]; /* of writes, by slow.c */
};

/* ---- audit.c: only with config.audit_user */
/* Returns what the audit log needs of a write when the reply is sent. */
struct blob *audit_keep(struct replica *r, const struct conn *conn,
                        struct slice frame);
/* Writes a line for an answered write, or one for each of its parts. reply is
 * NULL if the leader was lost before its reply came. */
void audit_answer(struct replica *r, const struct blob *kept,
                  const struct client_reply *reply);

/* A committed multi whose audit lines are written over several steps. */
struct audit_multi {
    struct blob *kept; /* owned; NULL if there are no lines to write */
    struct client_request request;
    struct client_reply reply;
    size_t written; /* number of parts */
};
/* Writes lines until the budget is exhausted. Returns true if all are written.
 */
bool audit_multi_slice(struct replica *r, struct audit_multi *multi);
/* Decodes the result of audit_keep(). The request refers to kept and to the
 * arena. */
bool audit_decode(const struct blob *kept, struct arena *arena,
                  struct client_request *request);
/* Writes a line for an ephemeral node that was deleted with its session. */
void audit_ephemeral(struct replica *r, uint64_t session_id, struct slice path);

/* ---- slow.c */
void slow_init(struct replica *r);
void slow_finish(struct replica *r);
/* Times of a write on this server: zab appends it, our disk has stored it, a
 * quorum has stored it, it is applied. */
void slow_appended(struct replica *r, const struct store_op *op);
void slow_synced(struct replica *r, uint64_t seq);
void slow_committed(struct replica *r, zxid_t zxid);
void slow_delivered(struct replica *r, zxid_t zxid, const struct txn *txn);
void slow_end(struct replica *r); /* after a delivery's reply was sent */
/* Called when a write's reply is sent: counts how long each step took. */
void slow_count(struct replica *r, int64_t taken_ms);
/* Where the time of the write that is being answered went, in ms; below 0: not
 * known, as it was refused, or is no write. */
struct slow_steps {
    int64_t queue_ms;  /* until the leader's proposal had arrived here */
    int64_t disk_ms;   /* from then until our disk had stored it */
    int64_t quorum_ms; /* from then until a quorum had stored it */
    int64_t apply_ms;  /* from then until the answer */
};
struct slow_steps slow_steps(const struct replica *r, int64_t taken_ms);
struct slice slow_path(const struct replica *r); /* "": not known */
/* Logs a request that took long. */
void slow_answered(struct replica *r, const struct conn *conn, enum zk_op op,
                   int32_t xid, int64_t taken_ms);

/* ---- counts.c */
void counts_reset(struct replica *r);
void counts_note_times(struct replica *r);
void count_answer(struct replica *r, struct conn *conn, enum zk_op op,
                  int32_t xid, int64_t taken_ms);
void count_checkpoint(struct replica *r, int64_t taken_ms);
void count_commit(struct replica *r, const struct txn *txn);

#endif
