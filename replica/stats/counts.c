/* Maintains the server's statistics, such as reply latencies and the durations
 * of elections and synchronization. */
#include "base/check.h"
#include "replica/replica_internal.h"
#include "replica/stats/activity.h"

void counts_reset(struct replica *r)
{
    r->counts.received = 0;
    r->counts.sent = 0;
    r->counts.latency = (struct inspect_summary){0};
}

static void summary_add(struct inspect_summary *summary, int64_t ms)
{
    uint64_t value = ms < 0 ? 0 : (uint64_t)ms;

    if (value < summary->min || summary->count == 0) {
        summary->min = value;
    }
    if (value > summary->max) {
        summary->max = value;
    }
    summary->count++;
    summary->sum += value;
    summary->last = value;
}

/* Updates the election, synchronization and downtime statistics after each
 * step. An election ends when a leader is known, and synchronization lasts from
 * then until this server starts serving. */
void counts_update_role_times(struct replica *r)
{
    struct inspect_times *times = &r->counts.times;
    bool looking = zab_leader_id(r->zab) == 0;

    if (times->serving != r->service.serving) {
        times->serving = r->service.serving;
        if (r->service.serving) {
            summary_add(&times->unavailable,
                        r->now_ms - times->unserving_since_ms);
            summary_add(&times->sync, r->now_ms - times->found_ms);
        } else {
            times->unserving_since_ms = r->now_ms;
        }
    }
    if (times->looking != looking) {
        times->looking = looking;
        if (looking) {
            times->looking_since_ms = r->now_ms;
        } else {
            times->found_ms = r->now_ms;
            summary_add(&times->election, r->now_ms - times->looking_since_ms);
        }
    }
}

void count_reply(struct replica *r, struct conn *conn, enum zk_op op,
                 int32_t xid, int64_t taken_ms)
{
    struct conn_counts *counts = &conn->counts;
    const struct client_op *found = client_op_find(op);
    const struct client_op *row =
        found == NULL ? &client_ops[CLIENT_OP_ERROR] : found;
    uint64_t latency = (uint64_t)(r->now_ms - taken_ms);

    if (row->kind == ZK_OP_WRITE) {
        write_timing_record(r, taken_ms);
    }
    if (latency >= r->config.slow_request_ms &&
        r->config.slow_request_ms != 0) {
        log_slow_request(r, conn, op, xid, taken_ms);
    }
    if (r->now_ms - taken_ms > r->activity->slow_over_ms) {
        activity_record_slow(r, conn, row, taken_ms);
    }
    summary_add(&r->counts.latency, r->now_ms - taken_ms);
    histogram_add(&r->counts.answers[row->kind], latency);
    r->counts.ops[row - client_ops]++;
    if (counts->latency_count == 0 || latency < counts->latency_min) {
        counts->latency_min = (uint32_t)latency;
    }
    if (latency > counts->latency_max) {
        counts->latency_max = (uint32_t)latency;
    }
    counts->latency_last = (uint32_t)latency;
    counts->latency_sum += latency;
    counts->latency_count++;
    counts->last_op = row->lop;
    counts->last_cxid = xid;
    counts->last_zxid = r->zxid_delivered;
    counts->last_response_ms = r->now_ms;
}

void count_commit(struct replica *r, const struct txn *txn)
{
    int64_t ms = r->wall_ms - txn->time_ms;

    /* Skip the old transactions that are replayed before the server is
     * serving. */
    if (r->service.serving) {
        histogram_add(&r->counts.commits, ms < 0 ? 0 : (uint64_t)ms);
    }
}

void count_checkpoint(struct replica *r, int64_t taken_ms)
{
    r->counts.checkpoints++;
    summary_add(&r->counts.checkpoint_ms, taken_ms);
}
