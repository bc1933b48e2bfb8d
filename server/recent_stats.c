/* Implements a moving average of log sync times and a counter over a sliding
 * window of ten minutes. */
#include "server/recent_stats.h"

#define MINUTE_MS 60000
#define WEIGHT 8 /* each new sample contributes 1/WEIGHT of the average */

void recent_syncs_add(struct recent_syncs *syncs, int64_t took_ms,
                      int64_t now_ms)
{
    syncs->average_ms += ((double)took_ms - syncs->average_ms) / WEIGHT;
    syncs->last_ms = now_ms;
}

int64_t recent_syncs_average_ms(const struct recent_syncs *syncs,
                                int64_t now_ms)
{
    return now_ms - syncs->last_ms > MINUTE_MS ? 0 : (int64_t)syncs->average_ms;
}

void recent_count_sample(struct recent_count *recent, uint64_t count,
                         int64_t now_ms)
{
    int64_t minute = now_ms / MINUTE_MS + 1;

    if (recent->minute < minute - RECENT_MINUTES) {
        recent->minute = minute - RECENT_MINUTES;
    }
    while (recent->minute < minute) {
        recent->minute++;
        recent->at_minute[recent->minute % RECENT_MINUTES] = count;
    }
}

uint64_t recent_count_get(const struct recent_count *recent, uint64_t count)
{
    return count - recent->at_minute[(recent->minute + 1) % RECENT_MINUTES];
}
