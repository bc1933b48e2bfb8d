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

/* Queues the next round, if reads are waiting for one. */
static void request_round(struct replica *r)
{
    if (!r->linear.out && !list_empty(&r->waiting.lists[WAIT_ROUND]) &&
        list_empty(&r->linear.waiter.link)) {
        wait_for(r, &r->linear.waiter, WAIT_CAPACITY);
    }
}

void linear_enqueue_waiter(struct replica *r, struct conn *conn)
{
    wait_for(r, &conn->reads, WAIT_ROUND);
    request_round(r);
}

/* Returns the first waiting connection that is open, or NULL. Connections whose
 * session has closed stop waiting and need no confirmation from the leader,
 * because their closeSession followed their reads and has already been
 * applied. */
static struct conn *first_open_waiter(struct replica *r)
{
    const struct list *waiters = &r->waiting.lists[WAIT_ROUND];

    while (!list_empty(waiters)) {
        struct conn *conn = LIST_ENTRY(waiters->next, struct conn, reads.link);

        if (conn->state == CONN_OPEN) {
            return conn;
        }
        wait_for(r, &conn->reads, WAIT_CPU);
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
    if (!to_leader_can_send(r)) {
        wait_for(r, &r->linear.waiter, leader_wait_kind(r));
        return;
    }
    origin = conn_request_origin(r, conn);
    r->linear.begun++;
    r->linear.out = true;
    origin.request =
        forwarded_add(r, &(struct forwarded_request){.received_ms = r->now_ms,
                                                     .op = ZK_OP_SYNC,
                                                     .kind = FORWARDED_READS});
    to_leader_send_sync(r, &origin);
}

/* Ends a round, and resumes the waiting reads if the leader confirmed it. The
 * leader rejects a round if the session that sent its sync has moved or ended.
 * That session's connection is about to be closed, so it moves to the back of
 * the queue and another connection sends the next sync. */
void linear_end_round(struct replica *r, bool confirmed)
{
    struct conn *sender;

    r->linear.out = false;
    if (confirmed) {
        r->linear.done = r->linear.begun;
        wake(r, WAIT_ROUND);
    } else if ((sender = first_open_waiter(r)) != NULL) {
        linear_enqueue_waiter(r, sender);
    }
}

void linear_abandon_round(struct replica *r)
{
    r->linear.out = false;
    request_round(r);
}
