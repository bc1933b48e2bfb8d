/* Measures when each write is proposed, stored, committed and answered on this
 * server. The timings feed histograms for all writes and are logged for slow
 * ones. */
#include "base/line.h"
#include "base/mem.h"
#include "replica/replica_internal.h"

/* The timings of a write between its proposal and its application on this
 * server. */
struct slow_write {
    zxid_t zxid;
    /* The sequence number of the store operation that appends it. */
    uint64_t seq;
    int64_t proposed_ms, synced_ms, committed_ms;
    struct slice path; /* Set only in slow.delivered. */
};
struct slow {
    /* Writes in progress (struct slow_write), in zxid order. */
    struct ring writes;
    /* The numbers of writes at the front of the queue that have been synced and
     * committed. */
    size_t synced, committed;
    /* The write being answered. Its zxid is 0 if there is none. */
    struct slow_write delivered;
};

void write_timing_init(struct replica *r)
{
    r->slow = MEM_NEW(struct slow);
    ring_init(&r->slow->writes, sizeof(struct slow_write));
}

void write_timing_deinit(struct replica *r)
{
    ring_deinit(&r->slow->writes);
    mem_free(r->slow);
}

void write_timing_appended(struct replica *r, const struct store_op *op)
{
    *(struct slow_write *)ring_push(&r->slow->writes) = (struct slow_write){
        .zxid = op->zxid, .seq = op->seq, .proposed_ms = r->now_ms};
}

void write_timing_synced(struct replica *r, uint64_t seq)
{
    while (r->slow->synced < r->slow->writes.count) {
        struct slow_write *write = ring_at(&r->slow->writes, r->slow->synced);

        if (write->seq > seq) {
            return;
        }
        write->synced_ms = r->now_ms;
        r->slow->synced++;
    }
}

void write_timing_committed(struct replica *r, zxid_t zxid)
{
    while (r->slow->committed < r->slow->writes.count) {
        struct slow_write *write =
            ring_at(&r->slow->writes, r->slow->committed);

        if (write->zxid > zxid) {
            return;
        }
        write->committed_ms = r->now_ms;
        r->slow->committed++;
    }
}

void write_timing_applied(struct replica *r, zxid_t zxid, const struct txn *txn)
{
    const struct slow_write *write;

    while ((write = ring_first(&r->slow->writes)) != NULL &&
           write->zxid <= zxid) {
        if (write->zxid == zxid) {
            r->slow->delivered = *write;
            r->slow->delivered.path = txn_path(txn);
        }
        ring_pop(&r->slow->writes);
        r->slow->synced -= r->slow->synced > 0;
        r->slow->committed -= r->slow->committed > 0;
    }
}

void write_timing_clear(struct replica *r)
{
    r->slow->delivered = (struct slow_write){0};
}

static void record_stage_latency(struct replica *r, enum inspect_step step,
                                 int64_t at_ms, int64_t taken_ms)
{
    if (at_ms >= taken_ms) { /* at_ms is 0 if the stage was skipped. */
        histogram_add(&r->counts.steps[step], (uint64_t)(at_ms - taken_ms));
    }
}

void write_timing_record(struct replica *r, int64_t taken_ms)
{
    const struct slow_write *write = &r->slow->delivered;

    if (write->zxid != 0) { /* A rejected write has no timings. */
        record_stage_latency(r, INSPECT_PROPOSED, write->proposed_ms, taken_ms);
        record_stage_latency(r, INSPECT_SYNCED, write->synced_ms, taken_ms);
        record_stage_latency(r, INSPECT_COMMITTED, write->committed_ms,
                             taken_ms);
        record_stage_latency(r, INSPECT_ANSWERED, r->now_ms, taken_ms);
    }
}

static int64_t elapsed_ms(int64_t at_ms, int64_t before_ms)
{
    return at_ms > before_ms ? at_ms - before_ms : 0;
}

struct write_stages write_timing_stages(const struct replica *r,
                                        int64_t taken_ms)
{
    const struct slow_write *write = &r->slow->delivered;
    int64_t synced_ms = write->synced_ms;

    if (write->proposed_ms == 0) {
        return (struct write_stages){-1, -1, -1, -1};
    }
    /* Use the commit time if a quorum stored the write before the local disk
     * did. */
    if (synced_ms == 0) {
        synced_ms = write->committed_ms;
    }
    return (struct write_stages){
        .queue_ms = elapsed_ms(write->proposed_ms, taken_ms),
        .disk_ms = elapsed_ms(synced_ms, write->proposed_ms),
        .quorum_ms = elapsed_ms(write->committed_ms, synced_ms),
        .apply_ms = elapsed_ms(r->now_ms, write->committed_ms > synced_ms
                                              ? write->committed_ms
                                              : synced_ms),
    };
}

struct slice write_timing_path(const struct replica *r)
{
    return r->slow->delivered.path;
}

/* Appends the milliseconds from the request's arrival to a stage, unless the
 * write skipped that stage. */
static void append_stage_time(struct line *stages, const char *name,
                              int64_t at_ms, int64_t taken_ms)
{
    if (at_ms != 0) {
        line_printf(stages, " %s=%lld", name, (long long)(at_ms - taken_ms));
    }
}

void log_slow_request(struct replica *r, const struct conn *conn, enum zk_op op,
                      int32_t xid, int64_t taken_ms)
{
    const struct client_op *row = client_op_find(op);
    const struct slow_write *write = &r->slow->delivered;
    bool reads = row != NULL && row->kind == ZK_OP_READ;
    char text[128] = "";
    struct line stages = {.text = text, .size = sizeof(text)};

    if (!reads) {
        append_stage_time(&stages, "proposed", write->proposed_ms, taken_ms);
        append_stage_time(&stages, "synced", write->synced_ms, taken_ms);
        append_stage_time(&stages, "committed", write->committed_ms, taken_ms);
    }
    replica_log(r, REPLICA_WARN, "slow_request",
                "session=0x%llx cxid=%d op=%s path=%s%s answered=%lld",
                (unsigned long long)conn->session_id, xid,
                row == NULL ? "?" : row->name,
                quote_for_log(r, reads ? r->reading : write->path), text,
                (long long)(r->now_ms - taken_ms));
}
