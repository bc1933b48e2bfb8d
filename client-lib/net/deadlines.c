/* Computes the deadlines that deadlines.h describes. */
#include "client-lib/net/deadlines.h"

#define ATTEMPT_MIN_MS 500
/* Even a healthy server may need this long to resume a session. */
#define STEP_MIN_MS 100
/* A server that waits for an election holds a handshake for up to a second. */
#define HANDSHAKE_MIN_MS 1500
#define PROBE_INTERVAL_MIN_MS 20
#define MOVE_PAUSE_MIN_MS 5
#define MOVE_PAUSE_MAX_MS 160
/* One address can be a load balancer for several servers. */
#define REFUSALS_MIN 3
#define SLOW_ROUND_TRIP_MS 1000
#define SLOW_ELECTION_MS 3000

int64_t deadline_step_limit_ms(int64_t left_ms, int timeout_ms,
                               uint32_t round_trip_ms)
{
    int64_t reserve_ms =
        left_ms / 2 < timeout_ms / 6 ? left_ms / 2 : timeout_ms / 6;
    int64_t least_ms = STEP_MIN_MS + 2 * (int64_t)round_trip_ms;

    return left_ms - reserve_ms > least_ms ? left_ms - reserve_ms : least_ms;
}

int64_t deadline_lost_ms(int64_t alive_ms, int timeout_ms)
{
    return alive_ms + (int64_t)timeout_ms * 2 / 3;
}

int64_t deadline_attempt_limit_ms(int timeout_ms, size_t addresses)
{
    return later(timeout_ms / (int64_t)(addresses + 1), ATTEMPT_MIN_MS);
}

int64_t deadline_reply_ms(const struct reply_wait *wait, int timeout_ms)
{
    int64_t at_ms = wait->heard_ms + timeout_ms / 2;

    if (wait->oldest_ms == 0) {
        return 0;
    }
    if (wait->confirmation != CONFIRMATION_NONE) {
        int64_t twelfths = wait->confirmation == CONFIRMATION_SYNC ? 7 : 6;

        at_ms =
            earlier(at_ms, later(wait->alive_ms + timeout_ms * twelfths / 12,
                                 wait->served_ms + timeout_ms / 6));
    }
    return later(at_ms, wait->oldest_ms + timeout_ms / 6);
}

int64_t deadline_probe_ms(const struct reply_wait *wait, int timeout_ms)
{
    return later(deadline_reply_ms(wait, timeout_ms) - timeout_ms / 6,
                 later(wait->oldest_ms, wait->served_ms) + timeout_ms / 12);
}

int64_t deadline_probe_interval_ms(int timeout_ms)
{
    return later(timeout_ms / 36, PROBE_INTERVAL_MIN_MS);
}

int64_t deadline_after_probe_ms(int64_t answered_ms, int64_t lost_ms,
                                int timeout_ms)
{
    return answered_ms + earlier(timeout_ms / 24, (lost_ms - answered_ms) / 2);
}

int64_t deadline_relayed_handshake_limit_ms(int timeout_ms, size_t addresses)
{
    return addresses <= 1
               ? DEADLINE_OPENING_MS
               : later(timeout_ms / (int64_t)addresses, HANDSHAKE_MIN_MS);
}

int64_t deadline_move_limit_ms(int timeout_ms)
{
    return timeout_ms / 4;
}

int64_t deadline_move_step_limit_ms(int64_t left_ms, int timeout_ms,
                                    uint32_t round_trip_ms)
{
    return earlier(deadline_step_limit_ms(left_ms, timeout_ms, round_trip_ms),
                   later(timeout_ms / 12, HANDSHAKE_MIN_MS));
}

int deadline_move_pause_ms(int previous_ms)
{
    return (int)earlier(later(INT64_C(2) * previous_ms, MOVE_PAUSE_MIN_MS),
                        MOVE_PAUSE_MAX_MS);
}

size_t deadline_move_refusals(size_t addresses)
{
    return addresses > REFUSALS_MIN ? addresses : REFUSALS_MIN;
}

int64_t deadline_unconfirmed_ms(int64_t asked_ms, int64_t lost_ms,
                                int timeout_ms, bool responds)
{
    int64_t wait_ms = responds ? SLOW_ELECTION_MS
                               : earlier(timeout_ms / 6, SLOW_ROUND_TRIP_MS);
    /* Leaving sooner would not give the move any more time. */
    int64_t soonest_ms = later(lost_ms - deadline_move_limit_ms(timeout_ms),
                               asked_ms + timeout_ms / 12);

    return later(soonest_ms,
                 earlier(asked_ms + wait_ms, lost_ms - timeout_ms / 12));
}
