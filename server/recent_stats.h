/* Statistics over the last few minutes, which distinguish a server that is slow
 * or unstable now from one that had problems long ago. The functions perform no
 * I/O and read no clock. */
#ifndef CORRAL_SERVER_RECENT_STATS_H
#define CORRAL_SERVER_RECENT_STATS_H

#include <stdint.h>

/* A moving average of the time to write and sync a log batch. Initialize it to
 * zero. */
struct recent_syncs {
    double average_ms; /* exponentially weighted */
    int64_t last_ms;
};
void recent_syncs_add(struct recent_syncs *syncs, int64_t took_ms,
                      int64_t now_ms);
/* Returns the average in whole milliseconds, or 0 if there has been no sync in
 * the last minute. */
int64_t recent_syncs_average_ms(const struct recent_syncs *syncs,
                                int64_t now_ms);

#define RECENT_MINUTES 10

/* Tracks how much a monotonic counter has grown in the last ten minutes.
 * Initialize it to zero. */
struct recent_count {
    int64_t minute; /* the minute of the last sample, or 0 before the first */
    uint64_t at_minute[RECENT_MINUTES];
};
/* Records the counter's value for each minute that has begun since the last
 * call. */
void recent_count_sample(struct recent_count *recent, uint64_t count,
                         int64_t now_ms);
/* Returns the counter's growth within the window. count is its current value,
 * which must not be less than the last sample. */
uint64_t recent_count_get(const struct recent_count *recent, uint64_t count);

#endif
