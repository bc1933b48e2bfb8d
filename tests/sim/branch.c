/* Decides where a run branches, and changes the random numbers of a branch. */
#include "tests/sim/branch.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* Every state would look rare during the first seeds of a campaign. */
#define WARM_UP_SEEDS 8
/* Two marks form a state if they are at most this far apart. */
#define PAIR_US (100 * SIM_MS)
/* A branch with an odd number begins with frequent faults for this long. */
#define BURST_US (400 * SIM_MS)

struct rarity {
    /* A state is rare if at most one in this many seeds has reached it. */
    unsigned one_in;
    /* No run branches while the events of all branches exceed this percentage
     * of the events of all seeds. */
    unsigned budget_percent;
};

/* Rare pairs are so numerous that they would use up the whole budget. */
static const struct rarity single_rarity = {8, 50}, pair_rarity = {100, 25};

/* FNV-1a. The simulator may meter the hash functions of base/. */
static uint32_t hash_name(uint32_t hash, const char *name)
{
    for (; *name != '\0'; name++) {
        hash = (hash ^ (uint8_t)*name) * UINT32_C(16777619);
    }
    return hash;
}

/* Records a state, and returns true if the run should branch there. The
 * argument earlier is NULL unless the state is a pair of marks. */
static bool reach(struct observer *observer, struct campaign *campaign,
                  const struct sim *sim, const char *earlier, const char *name)
{
    const struct rarity *rarity =
        earlier == NULL ? &single_rarity : &pair_rarity;
    uint32_t hash = hash_name(
        hash_name(UINT32_C(2166136261), earlier == NULL ? "" : earlier), name);
    uint32_t state = (hash ^ (hash >> 16)) % STATES_MAX;
    uint64_t runs_before;

    if (observer->reached[state]) {
        return false;
    }
    observer->reached[state] = true;
    if (observer->print) {
        (void)printf("state at %" PRIu64 " ms: %s%s%s\n", sim->now_us / SIM_MS,
                     earlier == NULL ? "" : earlier,
                     earlier == NULL ? "" : " -> ", name);
    }
    runs_before = campaign->runs[state]++;
    return campaign->seeds >= WARM_UP_SEEDS &&
           runs_before * rarity->one_in <= campaign->seeds &&
           campaign->branch_events * 100 <
               campaign->seed_events * rarity->budget_percent;
}

/* Records a mark that has just increased, both alone and paired with each
 * recent mark. */
static bool reach_mark(struct observer *observer, struct campaign *campaign,
                       const struct sim *sim, size_t mark)
{
    static const char *const names[] = {
#define X(name, text) text,
        SIM_MARK_MAP(X)
#undef X
    };
    bool rare = reach(observer, campaign, sim, NULL, names[mark]);

    for (size_t i = 0; i < SIM_MARKS_COUNT; i++) {
        if (i != mark && observer->marks[i] > 0 &&
            sim->now_us - observer->mark_us[i] <= PAIR_US) {
            rare |= reach(observer, campaign, sim, names[i], names[mark]);
        }
    }
    return rare;
}

bool branch_observe(struct observer *observer, struct campaign *campaign,
                    const struct sim *sim)
{
    uint64_t marks[SIM_MARKS_COUNT];
    bool rare = false;

    memcpy(marks, sim->marks, sizeof(marks));
    for (unsigned id = 1; id <= sim->servers_count; id++) {
        server_add_marks(&sim->servers[id], marks);
    }
    for (size_t i = 0; i < SIM_MARKS_COUNT; i++) {
        if (marks[i] > observer->marks[i]) {
            rare |= reach_mark(observer, campaign, sim, i);
            observer->marks[i] = marks[i];
            observer->mark_us[i] = sim->now_us;
        }
    }
    for (size_t i = 0; i < sim->counters_count; i++) {
        if (!observer->counted[i] && sim->counters[i].count > 0) {
            observer->counted[i] = true;
            rare |= reach(observer, campaign, sim, NULL, sim->counters[i].name);
        }
    }
    return rare;
}

/* The new random numbers do not depend on the old ones, so a branch uses the
 * same numbers even when shrinking removes earlier faults. Clients keep their
 * generators, but their requests meet different schedules, delays and
 * faults. */
void branch_enter(struct sim *sim, struct branch_point point)
{
    struct prng seeds;

    sim_trace(sim, 0, "! branch %" PRIu32, point.copy);
    prng_init(&seeds, sim->options.seed);
    prng_init(&seeds,
              prng_next(&seeds) ^ ((uint64_t)point.ms << 32 | point.copy));
    for (int i = 0; i < PRNGS_COUNT; i++) {
        prng_init(&sim->prngs[i], prng_next(&seeds));
    }
    prng_init(&sim->changes, prng_next(&seeds));
    for (unsigned id = 1; id <= sim->servers_count; id++) {
        prng_init(&sim->servers[id].prng, prng_next(&seeds));
    }
    if (point.copy % 2 == 1) {
        sim->burst_until_us = sim->now_us + BURST_US;
    }
}

/* Parses a decimal number and advances the text. */
static bool parse_number(const char **text, uint32_t *number)
{
    char *end;
    unsigned long long value = strtoull(*text, &end, 10);
    bool valid = isdigit((unsigned char)**text) && value <= UINT32_MAX;

    *number = (uint32_t)value;
    *text = end;
    return valid;
}

bool branch_path_parse(const char *text, struct branch_path *path)
{
    uint32_t previous_ms = 0;

    for (path->depth = 0; path->depth < BRANCH_DEPTH_MAX; text++) {
        struct branch_point *point = &path->points[path->depth++];

        if (!parse_number(&text, &point->ms) || *text != ':') {
            return false;
        }
        text++;
        if (!parse_number(&text, &point->copy) || point->ms <= previous_ms ||
            point->ms % BRANCH_SAMPLE_MS != 0) {
            return false;
        }
        if (*text != ',') {
            return *text == '\0';
        }
        previous_ms = point->ms;
    }
    return false;
}

void branch_path_print(const struct branch_path *path)
{
    for (unsigned i = 0; i < path->depth; i++) {
        (void)printf("%s%" PRIu32 ":%" PRIu32, i == 0 ? " --branch " : ",",
                     path->points[i].ms, path->points[i].copy);
    }
}
