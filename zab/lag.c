/* Measures the lag of this server and of each learner, which is the age of the
 * oldest commit that the server has not applied (docs/internals/zab.md#lag). */
#include "zab/zab_internal.h"

#define SAMPLE_TICKS (100U / ZAB_TICK_MS)
/* The time without a commit after which the ensemble counts as paused. */
#define PAUSED_TICKS (1000U / ZAB_TICK_MS)
/* The age of an unstored commit from which a disk adds no redundancy. */
#define HUNG_TICKS (3000U / ZAB_TICK_MS)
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
    struct commit_times *times = &zab->commit_times;
    /* A commit that waits only for the leader's disk counts toward its lag. */
    zxid_t point = zab->leader.quorum_acked > zab->committed
                       ? zab->leader.quorum_acked
                       : zab->committed;
    bool advanced;

    /* A new leader or a snapshot can lower the commit point. */
    while (times->count > 0 && times->items[times->count - 1].zxid > point) {
        times->count--;
    }
    advanced = times->count == 0 || times->items[times->count - 1].zxid < point;
    if (advanced || zab->role != ZAB_LEADING || point == zab->logged) {
        times->progressed = times->now;
    }
    /* Nobody falls further behind while the whole ensemble waits. */
    times->now += times->now - times->progressed < PAUSED_TICKS;
    if (!advanced || zab->ticks % SAMPLE_TICKS != 0) {
        return;
    }
    if (times->count == COMMIT_TIMES_MAX) {
        remove_sample(times, times->now);
    }
    times->items[times->count++] = (struct commit_time){
        .zxid = point, .first_tick = times->now, .tick = times->now};
}

/* Returns a lower bound for the age of the first commit after the zxid. */
static uint64_t age_after(const struct zab *zab, zxid_t zxid)
{
    const struct commit_times *times = &zab->commit_times;
    size_t oldest = times->count;

    while (oldest > 0 && times->items[oldest - 1].zxid > zxid) {
        oldest--;
    }
    return oldest == times->count ? 0 : times->now - times->items[oldest].tick;
}

uint32_t zab_lag_ms(const struct zab *zab)
{
    uint64_t ticks = age_after(zab, zab->applied);

    return ticks > UINT32_MAX / ZAB_TICK_MS ? UINT32_MAX
                                            : (uint32_t)ticks * ZAB_TICK_MS;
}

/* Returns the age of the first commit after a zxid that the learner has
 * reached, unless the leader has not announced that commit. */
static uint64_t learner_age_after(const struct zab *zab,
                                  const struct zab_peer *learner, zxid_t zxid)
{
    /* The learner's position is unknown until its synchronization starts. */
    if (!learner->sync.in_place && learner->sync.stage < LEARNER_STREAM &&
        learner->snap.sent == 0) {
        return 0;
    }
    return zxid >= zab->leader.announced ? 0 : age_after(zab, zxid);
}

uint64_t lag_ticks(const struct zab *zab, const struct zab_peer *learner)
{
    zxid_t applied = learner_received_zxid(learner);

    if (learner->known && learner->health.backlogged &&
        learner->health.applied < applied) {
        applied = learner->health.applied;
    }
    return learner_age_after(zab, learner, applied);
}

bool zab_log_is_behind(const struct zab *zab)
{
    return age_after(zab, zab->stored) >= HUNG_TICKS;
}

uint64_t lag_servers_with_hung_disks(const struct zab *zab)
{
    uint64_t found = zab_disk_is_behind(zab) ? zab_bit(zab->self) : 0;

    for (size_t i = 0; i < zab->peers_count; i++) {
        const struct zab_peer *peer = &zab->peers[i];

        if (peer->known &&
            (peer->health.disk_hangs ||
             (peer->health.slow &&
              learner_age_after(zab, peer, peer->sync.acked) >= HUNG_TICKS))) {
            found |= zab_bit(i);
        }
    }
    return found;
}

uint64_t zab_lag_limit_ticks(const struct zab *zab)
{
    return max_size(zab->config.ticks_disk_max, LIMIT_MIN_TICKS);
}

/* Returns true if the learner stores proposals and applies commits in time. */
static bool keeps_up(const struct zab *zab, const struct zab_peer *learner)
{
    bool stalled = learner->health.slow &&
                   learner->sync.acked < learner->sync.sent &&
                   zab->ticks - learner->sync.progressed >= HUNG_TICKS;

    return !stalled && lag_ticks(zab, learner) <= zab_lag_limit_ticks(zab) / 2;
}

bool lag_learner_is_dispensable(const struct zab *zab,
                                const struct zab_peer *learner)
{
    uint64_t synced = zab_synced_learners(zab), others = 0;

    for (size_t i = 0; i < zab->peers_count; i++) {
        if ((synced & zab_bit(i)) != 0 && &zab->peers[i] != learner &&
            keeps_up(zab, &zab->peers[i])) {
            others |= zab_bit(i);
        }
    }
    if (zab->disk.log_ops.count == 0 ||
        zab->ticks - zab->disk.moved < HUNG_TICKS) {
        others |= zab_bit(zab->self);
    }
    return !learner->voter || leader_has_quorum_contact(zab, ~others);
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
    if (!lag_is_limited(zab, learner) || !lag_is_high(zab, learner)) {
        return true;
    }
    /* A quorum needs only the log of a voter that applies slowly. */
    return !lag_learner_is_dispensable(zab, learner) &&
           learner_age_after(zab, learner, learner->sync.acked) <=
               zab_lag_limit_ticks(zab) / 2;
}
