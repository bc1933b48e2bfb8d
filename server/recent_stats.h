/* What tells a slow or restless server of late from one that was so long ago.
 * Pure. */
#ifndef CORRAL_SERVER_RECENT_STATS_H
#define CORRAL_SERVER_RECENT_STATS_H

#include <stdint.h>

/* How long the disk takes for a write and sync of the log. Begins zeroed. */
struct recent_syncs {
    double average_ms; /* the last ones count most */
    int64_t last_ms;
};
void recent_syncs_add(struct recent_syncs *syncs, int64_t took_ms,
                      int64_t now_ms);
/* 0: less than a millisecond, or there was none in the last minute. */
int64_t recent_syncs_ms(const struct recent_syncs *syncs, int64_t now_ms);

#define RECENT_MINUTES 10

/* How often something has happened in the last ten minutes, by a count that
 * only grows. Begins zeroed. */
struct recent_count {
    int64_t minute; /* of the last look; 0: none yet */
    uint64_t at_minute[RECENT_MINUTES];
};
void recent_count_look(struct recent_count *recent, uint64_t count,
                       int64_t now_ms);
/* count: the same as at the last look, or more. */
uint64_t recent_count_get(const struct recent_count *recent, uint64_t count);

#endif
