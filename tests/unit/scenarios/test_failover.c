/* Tests of how long writes are unavailable after the loss of a leader. The time
 * is virtual: a message takes 200 us, and a disk sync takes 1 ms. Clients
 * without a write in flight keep their connections. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/sim_internal.h"
#include "tests/unit/scenarios/scenario.h"

#define TRIES 40
#define LOAD 10 /* writes in flight */
#define BREAKS 200
#define GAP_US_MAX (5 * SIM_SECOND)

enum ending { KILL, STOP, HAND_OVER };

static int by_size(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return x < y ? -1 : x > y;
}

static void load(struct sim *sim, unsigned client)
{
    for (unsigned i = 0; i < LOAD; i++) {
        char text[32];

        (void)snprintf(text, sizeof(text), "create /load%u x", i);
        scenario_send(sim, client, text);
    }
}

/* Returns the time from the fault until a client of another server receives the
 * reply to a write. The client sends the write as soon as its server stops
 * serving. */
static uint64_t gap_us(uint64_t seed, unsigned voters, enum ending ending)
{
    struct sim_options options;
    struct sim *sim;
    unsigned old, other;
    uint64_t at_us, gap;

    scenario_options(&options, voters, 0, 2);
    options.seed = seed;
    options.disk_us_min = options.disk_us_max = 1000;
    options.prompt = true;
    sim = scenario_start_with(&options);
    old = sim_leader(sim);
    other = scenario_other_server(sim, old, 0);
    scenario_connect(sim, 0, old);
    scenario_connect(sim, 1, other);
    load(sim, 0);
    (void)sim_run(sim, seed * 97);
    at_us = sim_now_us(sim);
    if (ending == KILL) {
        sim_crash(sim, old);
    } else if (ending == STOP) {
        sim_pause(sim, old, 20 * SIM_SECOND);
    } else {
        sim_resign(sim, old);
    }
    while (sim_serving(sim, other) && sim_now_us(sim) < at_us + GAP_US_MAX) {
        (void)sim_run(sim, 100);
    }
    scenario_send(sim, 1, "create /after x");
    for (gap = 0; gap < GAP_US_MAX; gap = sim_now_us(sim) - at_us) {
        const char *lines = client_lines(sim_clients(sim), 1);

        if (strcmp(lines, "") != 0) {
            cr_assert_str_eq(lines, "create /after\n");
            break;
        }
        (void)sim_run(sim, 100);
    }
    scenario_stop(sim);
    return gap;
}

/* Checks the median and the maximum failover time of TRIES runs. */
static void expect(unsigned voters, enum ending ending, uint64_t median_ms,
                   uint64_t worst_ms)
{
    uint64_t gaps[TRIES];

    for (unsigned i = 0; i < TRIES; i++) {
        gaps[i] = gap_us(i + 1, voters, ending);
    }
    qsort(gaps, TRIES, sizeof(gaps[0]), by_size);
    cr_expect_leq(gaps[TRIES / 2], median_ms * SIM_MS);
    cr_expect_leq(gaps[TRIES - 1], worst_ms * SIM_MS);
}

Test(failover, writes_resume_within_50_ms_of_a_leader_crash)
{
    expect(3, KILL, 20, 50);
    expect(5, KILL, 20, 50);
}

/* The failover takes slightly longer than leaderTimeoutMs (700). */
Test(failover, writes_resume_within_850_ms_of_a_leader_freeze)
{
    expect(3, STOP, 800, 850);
    expect(5, STOP, 800, 850);
}

Test(failover, writes_resume_within_50_ms_of_a_handover)
{
    expect(3, HAND_OVER, 20, 50);
    expect(5, HAND_OVER, 20, 50);
}

/* Each PROPOSE breaks the leader's links, and these faults continue for longer
 * than the recovery deadline. The deadline is measured from the last fault. */
Test(failover, ensemble_recovers_after_many_consecutive_leader_failures)
{
    struct sim *sim = scenario_start(4, 0, 8);
    uint64_t began_us = sim_now_us(sim);

    sim->breaks_due = BREAKS;
    cr_assert(sim_must_settle(sim), "%s", sim_finding(sim));
    cr_expect_gt(sim_now_us(sim) - began_us, 30 * SIM_SECOND);
    scenario_stop(sim);
}

/* Two of the three disks are wiped, so the voters cannot form a quorum. */
Test(failover, simulator_reports_a_liveness_violation_without_a_leader)
{
    struct sim *sim = scenario_start(3, 0, 1);
    uint64_t began_us;

    scenario_connect(sim, 0, 1);
    for (unsigned server = 2; server <= 3; server++) {
        sim_crash(sim, server);
        sim_wipe(sim, server);
    }
    sim_crash(sim, 1);
    began_us = sim_now_us(sim);
    cr_assert_not(sim_must_settle(sim));
    cr_expect_str_eq(sim_finding(sim), "Liveness: after 30 s without faults "
                                       "server 1 does not serve");
    cr_expect_eq(sim_now_us(sim) - began_us, 30 * SIM_SECOND);
    sim_destroy(sim);
}
