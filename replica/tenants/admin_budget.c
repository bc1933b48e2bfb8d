/* Rate-limits administrative queries: searches, session lists and load reports.
 * Each request produces one page of results. At most one page runs per wake-up
 * of the event loop, and all such queries together use only a small fraction of
 * the loop's time, however many clients send them. */
#include "replica/replica_internal.h"

/* Administrative queries may use 1/SHARE of the server's time. */
#define SHARE 10
/* Each query is also charged 1/COST_PART of a step's budget, for the wake-ups
 * that its request and reply cause. */
#define COST_PART 50

bool question_is(const struct client_frame *frame)
{
    switch (frame->header.type) {
        case ZK_OP_FIND:
        case ZK_OP_SESSIONS:
        case ZK_OP_LOAD:
            return true;
        default:
            return false;
    }
}

void question_wait(struct replica *r, struct conn *conn)
{
    list_remove(&conn->in_waiters);
    list_push_back(&r->questions.waiters, &conn->in_waiters);
}

/* Returns the budget that is currently available for queries. Up to one tick's
 * worth can accumulate, because an idle server wakes up only once per tick. */
static int64_t budget_now(const struct replica *r)
{
    int64_t per_ms = 1 + r->config.slice_units / SHARE;
    int64_t saved =
        r->questions.budget + (r->now_ms - r->questions.counted_ms) * per_ms;

    return saved < per_ms * TICK_MS ? saved : per_ms * TICK_MS;
}

bool questions_due(const struct replica *r)
{
    return !list_empty(&r->questions.waiters) && budget_now(r) > 0;
}

struct conn *questions_begin(struct replica *r)
{
    struct conn *conn =
        LIST_ENTRY(r->questions.waiters.next, struct conn, in_waiters);

    list_remove(&conn->in_waiters);
    r->questions.budget = budget_now(r);
    r->questions.spent_before = budget_spent(&r->budget);
    r->questions.counted_ms = r->now_ms;
    r->questions.turn = true;
    return conn;
}

void questions_end(struct replica *r)
{
    r->questions.budget -=
        (int64_t)(budget_spent(&r->budget) - r->questions.spent_before);
    r->questions.budget -= 1 + r->config.slice_units / COST_PART;
    r->questions.turn = false;
    budget_yield(&r->budget);
}
