/* Measures each learner's lag, which is the age of the oldest commit that the
 * learner has not acknowledged (docs/internals/zab.md#lag). */
#include "zab/zab_internal.h"

#define SAMPLE_TICKS (100U / ZAB_TICK_MS)
#define LIMIT_MIN_TICKS (10000U / ZAB_TICK_MS)

/* Removes the sample whose commits lose the smallest fraction of their age.
 * These commits then appear to be as young as those of the next sample. */
static void remove_sample(struct commit_times *times, uint64_t now)
{
    struct commit_time *items = times->items;
    uint64_t best_ratio = 0;
    size_t best = 1;

    for (size_t i = 1; i + 1 < times->count; i++) {
        uint64_t ratio = 100 * (now - items[i].first_tick) /
                         (items[i + 1].tick - items[i].first_tick);

        if (ratio > best_ratio) {
            best_ratio = ratio;
            best = i;
        }
    }
    items[best + 1].first_tick = items[best].first_tick;
    times->count--;
    memmove(&items[best], &items[best + 1],
            (times->count - best) * sizeof(*items));
}

void lag_on_tick(struct zab *zab)
{
    struct commit_times *times = &zab->leader.commit_times;

    if (zab->role != ZAB_LEADING || zab->ticks % SAMPLE_TICKS != 0 ||
        (times->count > 0 &&
         times->items[times->count - 1].zxid == zab->leader.announced)) {
        return;
    }
    if (times->count == COMMIT_TIMES_MAX) {
        remove_sample(times, zab->ticks);
    }
    times->items[times->count++] =
        (struct commit_time){.zxid = zab->leader.announced,
                             .first_tick = zab->ticks,
                             .tick = zab->ticks};
}

uint64_t lag_ticks(const struct zab *zab, const struct zab_peer *learner)
{
    const struct commit_times *times = &zab->leader.commit_times;
    size_t oldest = times->count;

    /* The learner's position is unknown until its synchronization starts. */
    if (!learner->sync.in_place && learner->sync.stage < LEARNER_STREAM &&
        learner->snap.sent == 0) {
        return 0;
    }
    while (oldest > 0 && times->items[oldest - 1].zxid > learner->sync.acked) {
        oldest--;
    }
    return oldest == times->count ? 0 : zab->ticks - times->items[oldest].tick;
}

uint64_t zab_lag_limit_ticks(const struct zab *zab)
{
    return max_size(zab->config.ticks_disk_max, LIMIT_MIN_TICKS);
}

static bool lag_is_limited(const struct zab *zab,
                           const struct zab_peer *learner)
{
    return learner->voter || zab->config.limits_observer_lag;
}

bool lag_exceeds_limit(const struct zab *zab, const struct zab_peer *learner)
{
    return lag_is_limited(zab, learner) &&
           lag_ticks(zab, learner) > zab_lag_limit_ticks(zab);
}

bool lag_is_high(const struct zab *zab, const struct zab_peer *learner)
{
    return !learner->sync.in_place &&
           lag_ticks(zab, learner) > zab_lag_limit_ticks(zab) / 2;
}

bool lag_permits_serving(const struct zab *zab, const struct zab_peer *learner)
{
    return !lag_is_limited(zab, learner) || !lag_is_high(zab, learner);
}
