/* Operators' questions: searches, lists of sessions, the server's load. Each
 * request of one is a page of work, and waits for its turn: one page runs for
 * each wake-up of the loop, and all together take a small part of its time,
 * however many clients ask without a pause. */
#include "replica/replica_internal.h"

/* The part of the time: one of so many units of budget. */
#define SHARE 10
/* Likewise, the part of a slice that a request and its reply take at least, as
 * they wake up both sides. */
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

/* A server without other work wakes up once in a tick, so this much may be
 * saved up. */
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
