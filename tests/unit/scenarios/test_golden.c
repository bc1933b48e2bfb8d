/* Compares the messages, disk writes and state changes of a scenario with
 * golden/NAME.trace. UPDATE=1 regenerates the files. Review the diff before you
 * commit it. */
#include <criterion/criterion.h>

#include "tests/unit/scenarios/scenario.h"

Test(golden_trace, election_in_an_empty_ensemble_matches_the_trace)
{
    struct sim_options options;
    struct sim *sim;

    scenario_options(&options, 3, 0, 0);
    sim = sim_create(&options);
    for (unsigned server = 1; server <= 3; server++) {
        scenario_wait_serving(sim, server);
    }
    scenario_expect_trace(sim, "election");
    scenario_finish(sim);
}

static struct sim *three_with_one_away(unsigned *leader, unsigned *late,
                                       unsigned clients)
{
    struct sim_options options;
    struct sim *sim;

    scenario_options(&options, 3, 0, clients);
    options.checkpoint_records = 5;
    options.history_bytes_max = 200;
    options.log_segment = 1;
    sim = scenario_start_with(&options);
    *leader = sim_leader(sim);
    *late = scenario_other_server(sim, *leader, 0);
    scenario_connect(sim, 0, *leader);
    sim_crash(sim, *late);
    scenario_create_znodes(sim, 0, "/n", 3);
    scenario_run_ms(sim, 5);
    sim_forget_lines(sim);
    return sim;
}

Test(golden_trace, diff_synchronization_matches_the_trace)
{
    unsigned leader, late;
    struct sim *sim = three_with_one_away(&leader, &late, 1);

    sim_restart(sim, late);
    scenario_wait_serving(sim, late);
    scenario_expect_trace(sim, "sync-diff");
    scenario_finish(sim);
}

Test(golden_trace, trunc_synchronization_matches_the_trace)
{
    struct sim *sim = scenario_start(3, 0, 2);
    unsigned old = sim_leader(sim);

    scenario_connect(sim, 0, old);
    sim_isolate(sim, old);
    scenario_send(sim, 0, "create /lost x");
    scenario_run_ms(sim, 1);
    sim_crash(sim, old);
    scenario_connect(sim, 1, scenario_wait_other_leader(sim, old));
    scenario_create_znodes(sim, 1, "/n", 2);
    scenario_run_ms(sim, 5);
    sim_heal_all(sim);
    sim_forget_lines(sim);
    scenario_wait_serving(sim, old);
    scenario_expect_trace(sim, "sync-trunc");
    scenario_finish(sim);
}

Test(golden_trace, snap_synchronization_matches_the_trace)
{
    unsigned leader, late;
    struct sim *sim = three_with_one_away(&leader, &late, 1);

    scenario_run_ms(sim, 100);
    sim_wipe(sim, late);
    /* Checkpoints purge the log, so an empty server needs a snapshot. */
    scenario_create_znodes(sim, 0, "/m", 30);
    scenario_run_ms(sim, 100);
    sim_forget_lines(sim);
    sim_restart(sim, late);
    scenario_wait_serving(sim, late);
    scenario_expect_trace(sim, "sync-snap");
    cr_expect_gt(scenario_mark_count(sim, ZAB_MARK_SYNC_SNAP), 0);
    scenario_finish(sim);
}

Test(golden_trace, leader_crash_during_broadcast_matches_the_trace)
{
    struct sim *sim = scenario_start(3, 0, 1);
    unsigned old = sim_leader(sim);

    scenario_connect(sim, 0, scenario_other_server(sim, old, 0));
    sim_forget_lines(sim);
    scenario_send(sim, 0, "create /a x");
    scenario_run_steps(sim, 4);
    sim_crash(sim, old);
    (void)scenario_wait_other_leader(sim, old);
    scenario_expect_trace(sim, "broadcast-leader-lost");
    scenario_finish(sim);
}

/* The test needs five servers, because the next leader also crashes. */
Test(golden_trace, leader_crash_during_discovery_matches_the_trace)
{
    struct sim *sim = scenario_start(5, 0, 0);

    sim_crash(sim, 5);
    scenario_wait_phase(sim, 4, "discovery");
    sim_forget_lines(sim);
    sim_crash(sim, 4);
    (void)scenario_wait_other_leader(sim, 4);
    scenario_expect_trace(sim, "discovery-leader-lost");
    scenario_finish(sim);
}

Test(golden_trace, leader_crash_during_synchronization_matches_the_trace)
{
    struct sim *sim = scenario_start(5, 0, 0);

    sim_crash(sim, 5);
    scenario_wait_phase(sim, 4, "sync");
    sim_forget_lines(sim);
    sim_crash(sim, 4);
    (void)scenario_wait_other_leader(sim, 4);
    scenario_expect_trace(sim, "sync-leader-lost");
    scenario_finish(sim);
}

Test(golden_trace, observer_join_and_replication_match_the_trace)
{
    struct sim *sim = scenario_start(3, 1, 1);

    scenario_connect(sim, 0, sim_leader(sim));
    sim_crash(sim, 4);
    scenario_create_znodes(sim, 0, "/n", 2);
    scenario_run_ms(sim, 5);
    sim_forget_lines(sim);
    sim_restart(sim, 4);
    scenario_wait_serving(sim, 4);
    scenario_create_znodes(sim, 0, "/m", 1);
    scenario_run_ms(sim, 2);
    scenario_expect_trace(sim, "observer");
    scenario_finish(sim);
}

Test(golden_trace, epoch_change_without_an_election_matches_the_trace)
{
    struct sim_options options;
    struct sim *sim;

    scenario_options(&options, 3, 0, 1);
    options.counter_max = 4;
    sim = scenario_start_with(&options);
    scenario_connect(sim, 0, sim_leader(sim));
    scenario_create_znodes(sim, 0, "/n", 2);
    scenario_run_ms(sim, 5);
    sim_forget_lines(sim);
    scenario_create_znodes(sim, 0, "/m", 2);
    scenario_run_ms(sim, 5);
    scenario_expect_trace(sim, "epoch-in-place");
    scenario_finish(sim);
}

Test(golden_trace, leader_handover_matches_the_trace)
{
    struct sim *sim = scenario_start(3, 0, 0);
    unsigned old = sim_leader(sim);

    sim_resign(sim, old);
    (void)scenario_wait_other_leader(sim, old);
    scenario_expect_trace(sim, "resign");
    scenario_finish(sim);
}

/* A rejected write has no log record, so a barrier orders its reply. */
Test(golden_trace, rejected_write_between_two_commits_matches_the_trace)
{
    struct sim *sim = scenario_start(3, 0, 2);
    unsigned leader = sim_leader(sim);

    scenario_connect(sim, 0, scenario_other_server(sim, leader, 0));
    scenario_connect(sim, 1, leader);
    scenario_run_ms(sim, 5);
    sim_forget_lines(sim);
    scenario_request(sim, 0, "create /a x\ncreate /a y\ncreate /b z",
                     "create /a\ncreate /a: node exists\ncreate /b\n");
    scenario_run_ms(sim, 2);
    scenario_expect_trace(sim, "refusal-between");
    scenario_finish(sim);
}

/* The followers acknowledge three writes together, so one message announces
 * three commits. The rejection follows that message. */
Test(golden_trace, rejected_write_after_batched_commits_matches_the_trace)
{
    struct sim *sim = scenario_start(3, 0, 1);
    unsigned leader = sim_leader(sim);

    scenario_connect(sim, 0, scenario_other_server(sim, leader, 0));
    scenario_run_ms(sim, 5);
    sim_forget_lines(sim);
    sim_disk_hold(sim, leader, true);
    scenario_send(sim, 0, "create /a x\ncreate /b x\ncreate /c x\ncreate /a y");
    scenario_run_ms(sim, 3);
    sim_disk_hold(sim, leader, false);
    scenario_expect(sim, 0,
                    "create /a\ncreate /b\ncreate /c\n"
                    "create /a: node exists\n");
    scenario_expect_trace(sim, "refusal-behind-merged");
    scenario_finish(sim);
}

Test(golden_trace, rejected_write_in_an_idle_ensemble_matches_the_trace)
{
    struct sim *sim = scenario_start(3, 0, 1);

    scenario_connect(sim, 0, scenario_other_server(sim, sim_leader(sim), 0));
    scenario_run_ms(sim, 5);
    sim_forget_lines(sim);
    scenario_request(sim, 0, "delete /none", "delete /none: no node\n");
    scenario_expect_trace(sim, "refusal-alone");
    scenario_finish(sim);
}
