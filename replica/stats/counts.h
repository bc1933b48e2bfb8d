/* Declares the server's statistics, the slow request log and the audit log.
 * Request handlers call these functions as a request passes each stage, and
 * inspect.h exposes the totals. */
#ifndef CORRAL_REPLICA_STATS_COUNTS_H
#define CORRAL_REPLICA_STATS_COUNTS_H

#include "base/histogram.h"
#include "proto/txn.h"
#include "replica/clients/conns.h"
#include "replica/inspect.h"

/* ---- counts.c */
/* Measures how long this server takes to find a leader and to synchronize with
 * it, and how long it is unavailable. */
struct inspect_times {
    /* Whether the server was looking for a leader, and whether it was serving,
     * after the previous step. */
    bool looking, serving;
    int64_t looking_since_ms, found_ms, unserving_since_ms;
    struct inspect_summary election, sync, unavailable;
};
struct counts {
    uint64_t received, sent;
    struct inspect_summary latency; /* The time from request to reply. */
    uint64_t auth_failed, sessions_expired, checkpoints, connections_refused;
    struct inspect_traffic traffic;
    struct inspect_summary checkpoint_ms;
    uint64_t ops[CLIENT_OPS_COUNT]; /* Reply counts by operation. */
    struct inspect_times times;
    /* Latency histograms in milliseconds. answers is indexed by enum
     * zk_op_kind. commits measures the wall clock time from a transaction's
     * proposal until it is applied here. */
    struct histogram answers[ZK_OP_INTERNAL + 1], commits;
    /* The latency of each stage of a write, recorded by slow.c. */
    struct histogram steps[INSPECT_STEPS];
};

/* ---- audit.c (used only if config.audit_user is set) */
/* Saves a write request and its client's identity, so that the write can be
 * audited when its reply is sent. The caller owns the result. */
struct blob *audit_save_request(struct replica *r, const struct conn *conn,
                                struct slice frame);
/* Writes the audit line for a completed write. reply is NULL if the leader was
 * lost before it replied. For a committed multi, use
 * audit_continue_logging_multi() instead. */
void audit_log_reply(struct replica *r, const struct blob *kept,
                     const struct client_reply *reply);

/* A committed multi whose audit lines are written over several steps. */
struct audit_multi {
    /* The owned result of audit_save_request(), or NULL if there are no lines
     * to write. */
    struct blob *kept;
    struct client_request request;
    const struct txn *txn;
    size_t written;  /* The number of changes of txn audited so far. */
    size_t ops_done; /* The number of operations that those changes complete. */
};
/* Writes lines until the budget is exhausted. Returns true if all are written.
 */
bool audit_continue_logging_multi(struct replica *r, struct audit_multi *multi);
/* Decodes the result of audit_save_request(). The request refers to kept and to
 * the arena. */
bool audit_decode_saved_request(const struct blob *kept, struct arena *arena,
                                struct client_request *request);
/* Writes the audit line for an ephemeral znode that was deleted with its
 * session. */
void audit_log_ephemeral_delete(struct replica *r, uint64_t session_id,
                                struct slice path);

/* ---- slow.c */
void write_timing_init(struct replica *r);
void write_timing_deinit(struct replica *r);
/* These functions record when a write reaches each stage on this server:
 * appended by zab, stored by the local disk, stored by a quorum, and
 * applied. */
void write_timing_appended(struct replica *r, const struct store_op *op);
void write_timing_synced(struct replica *r, uint64_t seq);
void write_timing_committed(struct replica *r, zxid_t zxid);
void write_timing_applied(struct replica *r, zxid_t zxid,
                          const struct txn *txn);
/* Clears the timings of the applied write after its reply has been sent. */
void write_timing_clear(struct replica *r);
/* Adds the stage latencies of the current write to the histograms. Called when
 * its reply is sent. */
void write_timing_record(struct replica *r, int64_t taken_ms);
/* The duration of each stage of the write being answered, in milliseconds. The
 * values are negative if the request was rejected or is not a write. */
struct write_stages {
    /* From arrival until the leader's proposal reached this server. */
    int64_t queue_ms;
    /* From the proposal until the local disk stored the write. */
    int64_t disk_ms;
    /* From the local disk write until a quorum stored the write. */
    int64_t quorum_ms;
    int64_t apply_ms; /* From the commit until the reply. */
};
struct write_stages write_timing_stages(const struct replica *r,
                                        int64_t taken_ms);
/* Returns the path of the write being answered, or an empty slice if it is
 * unknown. */
struct slice write_timing_path(const struct replica *r);
/* Logs a request that exceeded slow_request_ms. */
void log_slow_request(struct replica *r, const struct conn *conn, enum zk_op op,
                      int32_t xid, int64_t taken_ms);

/* ---- counts.c */
void counts_reset(struct replica *r);
void counts_update_role_times(struct replica *r);
void count_reply(struct replica *r, struct conn *conn, enum zk_op op,
                 int32_t xid, int64_t taken_ms);
void count_checkpoint(struct replica *r, int64_t taken_ms);
void count_commit(struct replica *r, const struct txn *txn);

#endif
