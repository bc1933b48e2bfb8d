/* Implements linearizable reads (linearizableReads=all). Each read waits for a
 * barrier at the leader that started after the read arrived, like Raft's
 * ReadIndex. All reads on a server share one barrier at a time, which is called
 * a round, and reads that arrive during a round wait for the next one. The
 * leader sees a round as a sync from one of the waiting connections. */
#include "replica/replica_internal.h"

uint64_t linear_required_round(const struct replica *r, const struct conn *conn)
{
    if (!r->config.linearizable_reads || conn->state == CONN_READ_ONLY) {
        return 0;
    }
    return r->linear.begun + 1;
}

void linear_enqueue_waiter(struct replica *r, struct conn *conn)
{
    list_remove(&conn->in_waiters);
    list_push_back(&r->linear.waiters, &conn->in_waiters);
}

bool linear_round_due(const struct replica *r)
{
    return !r->linear.out && !list_empty(&r->linear.waiters) &&
           to_leader_can_send(r);
}

/* Returns the first waiting connection that is open, or NULL. Connections whose
 * session has closed stop waiting and need no confirmation from the leader,
 * because their closeSession followed their reads and has already been
 * applied. */
static const struct conn *first_open_waiter(struct replica *r)
{
    while (!list_empty(&r->linear.waiters)) {
        struct conn *conn =
            LIST_ENTRY(r->linear.waiters.next, struct conn, in_waiters);

        if (conn->state == CONN_OPEN) {
            return conn;
        }
        conn_defer_reads(r, conn);
    }
    return NULL;
}

void linear_begin_round(struct replica *r)
{
    const struct conn *conn = first_open_waiter(r);
    struct origin origin;

    if (conn == NULL) {
        return;
    }
    origin = conn_request_origin(r, conn);
    r->linear.begun++;
    r->linear.out = true;
    origin.request = forwarded_add(
        r, &(struct forwarded_request){
               .received_ms = r->now_ms, .op = ZK_OP_SYNC, .kind = WAIT_READS});
    to_leader_send_sync(r, &origin);
}

/* Ends a round, and resumes the waiting reads if the leader confirmed it. The
 * leader rejects a round if the session that sent its sync has moved or ended.
 * That session's connection is about to be closed, so it moves to the back of
 * the queue and another connection sends the next sync. */
void linear_end_round(struct replica *r, bool confirmed)
{
    r->linear.out = false;
    if (list_empty(&r->linear.waiters)) {
        return;
    }
    if (!confirmed) {
        linear_enqueue_waiter(
            r, LIST_ENTRY(r->linear.waiters.next, struct conn, in_waiters));
        return;
    }
    r->linear.done = r->linear.begun;
    while (!list_empty(&r->linear.waiters)) {
        conn_defer_reads(
            r, LIST_ENTRY(r->linear.waiters.next, struct conn, in_waiters));
    }
}

void linear_abandon_round(struct replica *r)
{
    r->linear.out = false;
}
