/* Rate-limits administrative queries: searches, session lists and load reports.
 * Each request produces one page of results. At most one page runs per wake-up
 * of the event loop, and all such queries together use only a small fraction of
 * the loop's time, however many clients send them. */
#include "replica/replica_internal.h"

/* Administrative queries may use 1/SHARE of the server's time. */
#define SHARE 10
/* Each query counts as an additional 1/COST_PART of a step's work budget, to
 * cover the event loop iterations that its request and reply cause. */
#define COST_PART 50

/* Returns the budget that is currently available for queries. Up to one tick's
 * worth can accumulate, because an idle server wakes up only once per tick. */
static int64_t available_query_budget(const struct replica *r)
{
    int64_t per_ms = 1 + r->config.slice_units / SHARE;
    int64_t saved = r->admin_queries.budget +
                    (r->now_ms - r->admin_queries.counted_ms) * per_ms;

    return saved < per_ms * TICK_MS ? saved : per_ms * TICK_MS;
}

bool admin_query_allowed(const struct replica *r)
{
    return available_query_budget(r) > 0;
}

void admin_query_begin(struct replica *r)
{
    r->admin_queries.budget = available_query_budget(r);
    r->admin_queries.spent_before = budget_spent(&r->budget);
    r->admin_queries.counted_ms = r->now_ms;
    r->admin_queries.turn = true;
}

void admin_query_end(struct replica *r)
{
    r->admin_queries.budget -=
        (int64_t)(budget_spent(&r->budget) - r->admin_queries.spent_before);
    r->admin_queries.budget -= 1 + r->config.slice_units / COST_PART;
    r->admin_queries.turn = false;
    budget_yield(&r->budget);
}
