/* Determines how far each server is behind the leader. */
#include "admin/diagnose_lag.h"

#include <stdio.h>

/* ZooKeeper measures no time, and no leader can see how many
 * transactions wait to be applied. This limit covers those cases. */
#define TRANSACTIONS_MAX 10000

/* Returns the number of transactions by which zxid lags the leader's zxid. If
 * the epochs (the upper 32 bits) differ, only the transactions of the leader's
 * epoch are counted. */
static int64_t count_transactions(uint64_t zxid, uint64_t leader)
{
    if (zxid >= leader) {
        return 0;
    }
    return (int64_t)(zxid >> 32 == leader >> 32 ? leader - zxid
                                                : leader & UINT32_MAX);
}

void diagnose_measure_lag(struct server_state *state,
                          const struct server_state *leader,
                          const struct server_state *states, size_t count)
{
    if (leader != NULL && state->answered && state->role != SERVER_ROLE_NONE) {
        state->lag = count_transactions(state->zxid, leader->zxid);
    }
    state->lag_ms = STATE_UNKNOWN;
    state->lagging = state->lag > TRANSACTIONS_MAX;
    /* The source of the measurement is the leader or an observer master. */
    for (size_t i = 0; i < count && state->answered; i++) {
        const struct learner_lags *lags = &states[i].learner_lags;

        for (size_t k = 0; k < lags->count; k++) {
            if (lags->items[k].number == state->number) {
                state->lag_ms = lags->items[k].ms;
                state->lagging |= state->lag_ms > lags->limit_ms;
            }
        }
    }
}

void diagnose_report_lag(struct server_state *state, bool serving)
{
    (void)snprintf(state->problem, sizeof(state->problem),
                   "lagging behind the leader: %s",
                   serving ? "reads return stale data"
                           : "not serving clients until it has caught up");
    state->advice =
        "if the lag persists, check the server's disk and network performance";
}
