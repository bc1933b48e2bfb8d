/* How long nobody can write when a leader goes, in virtual time: messages take
 * 200 us, a sync of a disk takes 1 ms. Clients that were not in the middle of a
 * write keep their connections. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/sim_internal.h"
#include "tests/unit/scenarios/scenario.h"

#define TRIES 40
#define LOAD 10 /* writes on their way */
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

/* From the fault until a client of another server, which waits since it can
 * tell, has an answer to a write. */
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

/* Half of so many tries, and all of them, take no longer. */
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

Test(failover, a_leader_is_killed)
{
    expect(3, KILL, 20, 50);
    expect(5, KILL, 20, 50);
}

/* leaderTimeoutMs, 700, and little more. */
Test(failover, a_leader_is_stopped)
{
    expect(3, STOP, 800, 850);
    expect(5, STOP, 800, 850);
}

Test(failover, a_leader_hands_over)
{
    expect(3, HAND_OVER, 20, 50);
    expect(5, HAND_OVER, 20, 50);
}

/* Each PROPOSE breaks its leader's links, for longer than the ensemble has to
 * settle. That time begins with the last break. */
Test(failover, leaders_fail_one_after_another)
{
    struct sim *sim = scenario_start(4, 0, 8);
    uint64_t began_us = sim_now_us(sim);

    sim->breaks_due = BREAKS;
    cr_assert(sim_must_settle(sim), "%s", sim_finding(sim));
    cr_expect_gt(sim_now_us(sim) - began_us, 30 * SIM_SECOND);
    scenario_stop(sim);
}

/* Two of three disks are emptied, so no quorum can vote. */
Test(failover, the_simulator_finds_that_no_leader_comes)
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
