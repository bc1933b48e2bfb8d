/* Tracks the health of this server's disk. */
#include "zab/zab_internal.h"

#define TICK_MS 20U
/* A disk is slow after SLOW_SYNCS consecutive syncs of at least SLOW_MS, or
 * after one sync of at least VERY_SLOW_MS. */
#define SLOW_MS 40U
#define SLOW_SYNCS 3U
#define VERY_SLOW_MS 1000U
/* The time after which the measurements of an idle disk are discarded. */
#define FORGET_TICKS (60000U / TICK_MS)

/* ---- Measuring the local disk */

/* Returns the time for which the current sync has certainly been running, or 0
 * if the log is idle. The first tick does not count, because even the shortest
 * sync can span a tick. */
static uint32_t current_sync_ms(const struct zab *zab)
{
    uint64_t ticks = zab->ticks - zab->disk.moved;

    if (zab->disk.log_ops.count == 0 || ticks == 0) {
        return 0;
    }
    return ticks > UINT32_MAX / TICK_MS ? UINT32_MAX
                                        : (uint32_t)(ticks - 1) * TICK_MS;
}

uint32_t zab_sync_latency_ms(const struct zab *zab)
{
    uint32_t current = current_sync_ms(zab);

    return current > zab->health.sync_ms ? current : zab->health.sync_ms;
}

bool zab_disk_is_slow(const struct zab *zab)
{
    return zab->health.slow_syncs == SLOW_SYNCS ||
           current_sync_ms(zab) >= VERY_SLOW_MS;
}

void health_on_sync(struct zab *zab)
{
    struct zab_health *health = &zab->health;
    uint32_t ms = current_sync_ms(zab);

    /* Take one sample per tick, because a single sync can complete many
     * operations. */
    if (health->sampled == zab->ticks) {
        return;
    }
    health->sampled = zab->ticks;
    /* Follow an increase at once and a decrease gradually, so that a disk with
     * a varying latency does not appear fast. */
    health->sync_ms =
        ms >= health->sync_ms ? ms : ms + (health->sync_ms - ms) / 2;
    if (ms < SLOW_MS) {
        health->slow_syncs = 0;
    } else if (ms >= VERY_SLOW_MS) {
        health->slow_syncs = SLOW_SYNCS;
    } else if (health->slow_syncs < SLOW_SYNCS) {
        health->slow_syncs++;
    }
}

void health_on_tick(struct zab *zab)
{
    struct zab_health *health = &zab->health;

    if (zab->ticks - health->sampled > FORGET_TICKS) {
        health->sync_ms = 0;
        health->slow_syncs = 0;
    }
}
