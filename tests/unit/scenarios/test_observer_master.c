/* Tests of observer masters, which replicate to observers at no cost to the
 * leader. */
#include <criterion/criterion.h>

#include "tests/unit/scenarios/scenario.h"

#define WRITES 100

/* Returns the messages and bytes that the leader sends for WRITES writes. */
static struct sim_traffic traffic(unsigned observers)
{
    struct sim_options options;
    struct sim_traffic before, after;
    struct sim *sim;
    unsigned leader;

    scenario_options(&options, 5, observers, 1);
    options.fed = true;
    options.unnamed = true;
    sim = scenario_start_with(&options);
    leader = sim_leader(sim);
    scenario_connect(sim, 0, leader);
    scenario_request(sim, 0, "create /a x", "create /a\n");
    scenario_run_ms(sim, 1000);
    before = sim_sent(sim, leader);
    scenario_create_znodes(sim, 0, "/b", WRITES);
    after = sim_sent(sim, leader);
    for (unsigned id = 6; id <= 5 + observers; id++) {
        cr_assert(sim_serving(sim, id));
    }
    scenario_run_ms(sim, 1000);
    for (unsigned id = 6; id <= 5 + observers; id++) {
        cr_assert_eq(sim_zxid(sim, id), sim_zxid(sim, leader));
    }
    scenario_finish(sim);
    return (struct sim_traffic){after.messages - before.messages,
                                after.bytes - before.bytes};
}

Test(observer_master,
     leader_traffic_is_the_same_with_200_observers_as_with_none)
{
    struct sim_traffic none = traffic(0), many = traffic(200);

    cr_assert_geq(none.bytes, 4 * WRITES); /* sent to four followers */
    cr_assert_eq(many.messages, none.messages);
    cr_assert_eq(many.bytes, none.bytes);
}

/* Without the transaction, a restarted leader would accept a write that server
 * 2 still holds for the session's old connection. */
Test(observer_master,
     session_move_between_unlisted_observers_is_a_transaction_with_one_voter)
{
    struct sim_options options;
    struct sim *sim;
    zxid_t before;

    scenario_options(&options, 1, 2, 1);
    options.fed = true;
    options.unnamed = true;
    sim = scenario_start_with(&options);
    scenario_connect(sim, 0, 2);
    before = sim_zxid(sim, 1);
    scenario_connect(sim, 0, 3);
    cr_assert_eq(sim_zxid(sim, 1), before + 1);
    scenario_finish(sim);
}

Test(observer_master, promoted_observer_connects_directly_to_the_leader)
{
    const struct member members[] = {{.id = 1, .weight = 1},
                                     {.id = 2, .weight = 1},
                                     {.id = 3, .weight = 1},
                                     {.id = 4, .weight = 1}};
    struct sim_options options;
    struct sim *sim;
    unsigned leader;

    scenario_options(&options, 3, 1, 1);
    options.fed = true;
    options.spares = 1; /* enables membership changes */
    sim = scenario_start_with(&options);
    leader = sim_leader(sim);
    cr_assert_not(zab_peer_synced(scenario_zab(sim, leader), 4));
    cr_assert(sim_change(sim, members, 4));
    scenario_run_ms(sim, 1000);
    cr_assert(zab_peer_synced(scenario_zab(sim, leader), 4));
    sim_crash(sim, scenario_other_server(sim, leader,
                                         4)); /* three of four are left */
    scenario_connect(sim, 0, leader);
    scenario_create_znodes(sim, 0, "/n", 3);
    scenario_finish(sim);
}
