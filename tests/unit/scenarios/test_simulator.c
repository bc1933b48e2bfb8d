/* Tests the parts of the simulator that need a running ensemble. The fairness
 * check requires that a light client gets prompt replies while a heavy client
 * saturates the servers. */
#include <criterion/criterion.h>
#include <string.h>

#include "tests/sim/sim_internal.h"
#include "tests/unit/scenarios/scenario.h"

Test(simulator, tracing_does_not_change_the_hash_of_a_run)
{
    uint64_t hashes[2];

    for (size_t i = 0; i < 2; i++) {
        struct sim_options options;
        struct sim *sim;

        scenario_options(&options, 3, 0, 0);
        options.keep_lines = i == 1;
        sim = scenario_start_with(&options);
        hashes[i] = sim_hash(sim);
        scenario_finish(sim);
    }
    cr_expect_eq(hashes[0], hashes[1]);
}

/* Starts a load whose scheduled faults never begin, and runs it until the light
 * client has a session. */
static struct sim *start_load(unsigned voters)
{
    struct sim_options options;
    struct sim *sim;

    scenario_options(&options, voters, 0, 0);
    options.seed = 127; /* This seed selects the cheapest scale. */
    options.load = true;
    options.faults.from_us = UINT64_MAX;
    sim = scenario_start_with(&options);
    scenario_run_ms(sim, 100);
    return sim;
}

/* Returns true if the server has committed all proposals, and has nothing left
 * to do except to apply some of them. */
static bool is_only_applying(struct sim *sim)
{
    const struct replica *replica = sim_replica(sim, 1);
    const struct zab *zab = inspect_zab(replica);
    const struct server *server = server_of(sim, 1);
    struct inspect_point point;

    inspect_point(replica, &point);
    return point.zxid < zab_committed(zab) &&
           zab_committed(zab) == zab_last_logged_zxid(zab) &&
           server->effects.count == 0 && disk_idle(server->disk);
}

/* The simulator does not wait for replies to the clients of a load, so only the
 * server's queued work shows that the ensemble has not settled. */
Test(simulator,
     ensemble_is_not_settled_until_committed_transactions_are_applied)
{
    struct sim *sim = start_load(1);

    cr_assert(sim_run_until(sim, is_only_applying, 5 * SIM_SECOND));
    scenario_finish(sim);
}

static bool has_lost_power(struct sim *sim)
{
    return !sim->power_cut_due;
}

Test(simulator, total_data_loss_under_load_is_not_a_fairness_violation)
{
    struct sim *sim = start_load(3);

    sim_lose_all(sim);
    scenario_run_ms(sim, 100);
    sim_destroy(sim);
}

Test(simulator, power_cut_under_load_is_not_a_fairness_violation)
{
    struct sim *sim = start_load(3);

    faults_power_cut(sim);
    cr_assert(sim_run_until(sim, has_lost_power, SIM_SECOND));
    scenario_run_ms(sim, 1500);
    sim_destroy(sim);
}

Test(simulator, unexplained_disconnect_under_load_is_a_fairness_violation)
{
    struct sim *sim = start_load(3);

    server_die(sim, server_of(sim, 1), true);
    (void)sim_run(sim, 100 * SIM_MS);
    cr_assert_not_null(sim_finding(sim));
    cr_expect_not_null(strstr(sim_finding(sim), "Fairness"));
    sim_destroy(sim);
}
