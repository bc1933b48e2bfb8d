/* Tests of historical bugs 1 to 29: recovery and synchronization. Where a bug
 * was between two writes to disk, the tests crash the server at every event in
 * between. */
#include <criterion/criterion.h>

#include "tests/unit/scenarios/scenario.h"

#define POINTS_STEP 3 /* events between two crash points */

/* Crashes the lagging follower `point` events after its restart, and then
 * crashes the leader. The two remaining servers must have all writes. Returns
 * true if the follower was serving before its crash. */
static bool crash_at(const struct sim_options *options, bool wipe,
                     unsigned point)
{
    struct sim *sim = scenario_start_with(options);
    unsigned leader = sim_leader(sim);
    unsigned late = scenario_other_server(sim, leader, 0);
    bool served;

    scenario_connect(sim, 0, leader);
    scenario_request(sim, 0, "create -e /e x", "create /e\n");
    sim_crash(sim, late);
    scenario_create_znodes(sim, 0, "/n", 20);
    if (wipe) {
        sim_wipe(sim, late);
    }
    sim_restart(sim, late);
    scenario_run_steps(sim, point);
    served = sim_serving(sim, late);
    sim_crash(sim, late);
    sim_crash(sim, leader);
    sim_restart(sim, late);
    if (wipe && !served) {
        /* A quorum needs two servers with complete data. */
        sim_restart(sim, leader);
    }
    scenario_wait_serving(sim, late);
    scenario_connect(sim, 1, late);
    scenario_expect_znodes(sim, 1, "/n", 20);
    scenario_finish(sim);
    return served;
}

static void crash_at_each_point(const struct sim_options *options, bool wipe,
                                unsigned points)
{
    bool whole = false;

    for (unsigned point = 0; point < points; point += POINTS_STEP) {
        whole = crash_at(options, wipe, point);
    }
    cr_expect(whole, "the last point is behind the whole synchronization");
}

/* 1, ZOOKEEPER-4643: a follower crashes between writing the records and writing
 * the epoch during synchronization. 7, ZOOKEEPER-4785: the records are not on
 * disk yet. If that follower then wins an election, no acknowledged write may
 * be truncated. */
Test(scenario_1_and_7, a_crash_at_any_point_of_a_diff_sync_loses_no_writes)
{
    struct sim_options options;

    scenario_options(&options, 3, 0, 2);
    crash_at_each_point(&options, false, 120);
}

/* 8, ZOOKEEPER-3642, and 9, ZOOKEEPER-2872: a crash during a SNAP leaves a
 * partial snapshot on disk or in memory. 70: a snapshot is acknowledged before
 * it is installed. */
Test(scenario_8_and_9,
     a_crash_at_any_point_of_a_snapshot_transfer_loses_no_writes)
{
    struct sim_options options;

    scenario_options(&options, 3, 0, 2);
    scenario_small_options(&options);
    crash_at_each_point(&options, true, 200);
}

/* 2, ZOOKEEPER-4646, and 3, ZOOKEEPER-3911: the whole quorum loses power as
 * soon as the new leader serves, and the old leader remains unreachable. */
Test(scenario_2_and_3, quorum_crash_just_after_an_election_loses_no_writes)
{
    for (unsigned after = 0; after < 40; after += 2) {
        struct sim *sim = scenario_start(3, 0, 2);
        unsigned old = sim_leader(sim), leader;

        scenario_connect(sim, 0, scenario_other_server(sim, old, 0));
        scenario_create_znodes(sim, 0, "/n", 10);
        sim_isolate(sim, old);
        leader = scenario_wait_other_leader(sim, old);
        scenario_run_steps(sim, after);
        sim_crash(sim, leader);
        sim_crash(sim, scenario_other_server(sim, old, leader));
        sim_restart(sim, leader);
        sim_restart(sim, scenario_other_server(sim, old, leader));
        leader = scenario_wait_other_leader(sim, old);
        scenario_connect(sim, 1, leader);
        scenario_expect_znodes(sim, 1, "/n", 10);
        scenario_finish(sim);
    }
}

/* 4, ZOOKEEPER-4685, and 5, ZOOKEEPER-4394: proposals and commits can arrive at
 * any point before or after NEW_LEADER and UP_TO_DATE. */
Test(scenario_4_and_5, joining_follower_receives_concurrent_commits)
{
    uint64_t proposed = 0, committed = 0;

    for (unsigned after = 0; after < 30; after++) {
        struct sim *sim = scenario_start(3, 0, 1);
        unsigned leader = sim_leader(sim);
        unsigned late = scenario_other_server(sim, leader, 0);

        scenario_connect(sim, 0, leader);
        sim_crash(sim, late);
        scenario_create_znodes(sim, 0, "/a", 10);
        sim_restart(sim, late);
        scenario_run_steps(sim, 20 + 2 * after);
        scenario_create_znodes(sim, 0, "/b", 30);
        scenario_wait_serving(sim, late);
        scenario_run_ms(sim, 10);
        scenario_expect_same_txns(sim, leader, late);
        proposed +=
            scenario_mark_count(sim, ZAB_MARK_SYNC_PROPOSE_BEFORE_UP_TO_DATE);
        committed +=
            scenario_mark_count(sim, ZAB_MARK_SYNC_COMMIT_BEFORE_UP_TO_DATE);
        scenario_finish(sim);
    }
    cr_expect_gt(proposed, 0);
    cr_expect_gt(committed, 0);
}

/* 6, ZOOKEEPER-4925: when a follower becomes the leader, it fails to send the
 * transactions that it received during synchronization. */
Test(scenario_6, new_leader_replicates_transactions_it_received_in_a_diff)
{
    struct sim *sim = scenario_start(3, 0, 2);
    unsigned first = sim_leader(sim);
    unsigned second = scenario_other_server(sim, first, 0);
    unsigned third = scenario_other_server(sim, first, second);

    scenario_connect(sim, 0, first);
    sim_crash(sim, second);
    scenario_create_znodes(sim, 0, "/n", 10);
    sim_restart(sim, second);
    scenario_wait_serving(sim, second);
    sim_crash(sim, third);
    scenario_create_znodes(sim, 0, "/m", 10);
    sim_crash(sim, first);
    sim_restart(sim, third);
    scenario_wait_leading(sim, second);
    scenario_wait_serving(sim, third);
    scenario_connect(sim, 1, third);
    scenario_expect_znodes(sim, 1, "/n", 10);
    scenario_expect_znodes(sim, 1, "/m", 10);
    scenario_finish(sim);
}

/* 10, ZOOKEEPER-5094: a crash during a TRUNC leaves the tree and the log
 * inconsistent. */
Test(scenario_10, a_crash_at_any_point_of_a_truncation_leaves_no_gap)
{
    for (unsigned after = 0; after < 120; after += POINTS_STEP) {
        struct sim *sim = scenario_start(3, 0, 2);
        unsigned old = sim_leader(sim), leader;

        scenario_connect(sim, 0, old);
        sim_isolate(sim, old);
        scenario_send(sim, 0, "create /lost1 x\ncreate /lost2 x");
        leader = scenario_wait_other_leader(sim, old);
        scenario_connect(sim, 1, leader);
        scenario_create_znodes(sim, 1, "/n", 10);
        sim_heal_all(sim);
        scenario_wait_phase(sim, old, "promising");
        scenario_run_steps(sim, after);
        sim_crash(sim, old);
        sim_restart(sim, old);
        scenario_wait_serving(sim, old);
        scenario_run_ms(sim, 200);
        scenario_expect_same_txns(sim, old, leader);
        scenario_finish(sim);
    }
}

/* 11, ZOOKEEPER-3104: there must be no gap or overlap between a snapshot and
 * the transactions after it, even while commits continue. */
Test(scenario_11, follower_receives_commits_made_during_a_snapshot_transfer)
{
    uint64_t during = 0;

    for (unsigned after = 0; after < 20; after++) {
        struct sim_options options;
        struct sim *sim;
        unsigned leader, late;

        scenario_options(&options, 3, 0, 1);
        scenario_small_options(&options);
        /* Make reading the snapshot take longer than a request. */
        options.disk_us_min = options.disk_us_max = 2 * (uint32_t)SIM_MS;
        sim = scenario_start_with(&options);
        leader = sim_leader(sim);
        late = scenario_other_server(sim, leader, 0);
        scenario_connect(sim, 0, leader);
        scenario_create_znodes(sim, 0, "/a", 40);
        sim_crash(sim, late);
        sim_wipe(sim, late);
        sim_restart(sim, late);
        scenario_wait_phase(sim, late, "promising");
        scenario_run_steps(sim, 10 * after);
        scenario_create_znodes(sim, 0, "/b", 150);
        scenario_wait_serving(sim, late);
        scenario_run_ms(sim, 10);
        scenario_expect_same_txns(sim, leader, late);
        during += scenario_mark_count(sim, ZAB_MARK_SNAP_DURING_COMMITS);
        scenario_finish(sim);
    }
    cr_expect_gt(during, 0);
}

/* 12, ZOOKEEPER-2845: a leader without a quorum logs a write that no other
 * server has. After it rejoins, it must not expose that write. */
Test(scenario_12, uncommitted_write_of_an_isolated_leader_is_truncated)
{
    struct sim *sim = scenario_start(3, 0, 2);
    unsigned old = sim_leader(sim), leader;

    scenario_connect(sim, 0, old);
    scenario_request(sim, 0, "create /a x", "create /a\n");
    sim_isolate(sim, old);
    scenario_send(sim, 0, "create /lost x");
    leader = scenario_wait_other_leader(sim, old);
    scenario_connect(sim, 1, leader);
    scenario_request(sim, 1, "create /b y", "create /b\n");
    /* Move the writer, because its server would otherwise resend the write. */
    scenario_connect(sim, 0, leader);
    sim_heal_all(sim);
    scenario_wait_serving(sim, old);
    scenario_connect(sim, 1, old);
    scenario_request(sim, 1, "sync /\nget /b\nexists /lost",
                     "sync /\ngetData /b 'y' v0\nexists /lost: no node\n");
    cr_expect_eq(scenario_mark_count(sim, ZAB_MARK_SYNC_TRUNC), 1);
    scenario_expect_same_txns(sim, old, leader);
    scenario_finish(sim);
}

/* 13, ZOOKEEPER-1154: the only server with transaction 74 is down while the
 * other servers reach 81 in a new epoch. Its log must be truncated to exactly
 * 73. */
Test(scenario_13, divergent_log_is_truncated_to_the_last_common_zxid)
{
    struct sim *sim = scenario_start(3, 0, 2);
    unsigned old = sim_leader(sim), leader;
    zxid_t common;

    scenario_connect(sim, 0, old);
    scenario_create_znodes(sim, 0, "/n", 10);
    scenario_run_ms(sim, 5);
    common = sim_zxid(sim, old);
    sim_isolate(sim, old);
    scenario_send(sim, 0, "create /x1 x\ncreate /x2 x\ncreate /x3 x");
    scenario_run_ms(sim, 1);
    sim_crash(sim, old);
    leader = scenario_wait_other_leader(sim, old);
    scenario_connect(sim, 1, leader);
    scenario_create_znodes(sim, 1, "/m", 20);
    sim_heal_all(sim);
    scenario_wait_phase(sim, old, "promising");
    cr_expect_eq(zab_last_logged_zxid(scenario_zab(sim, old)), common + 3);
    while (scenario_mark_count(sim, ZAB_MARK_SYNC_TRUNC) == 0) {
        scenario_run_steps(sim, 1);
    }
    scenario_wait_serving(sim, old);
    scenario_run_ms(sim, 10);
    scenario_expect_same_txns(sim, old, leader);
    cr_expect_eq(scenario_mark_count(sim, ZAB_MARK_SYNC_SNAP), 0);
    scenario_connect(sim, 0, old);
    scenario_expect_znodes(sim, 0, "/n", 10);
    scenario_expect_znodes(sim, 0, "/m", 20);
    scenario_finish(sim);
}

/* 15, ZOOKEEPER-2418: a DIFF has a gap between the part from the log and the
 * part from memory. */
Test(scenario_15, diff_from_both_the_log_and_memory_has_no_gap)
{
    struct sim_options options;
    struct sim *sim;
    unsigned leader, late;

    scenario_options(&options, 3, 0, 2);
    options.history_bytes_max = 600;
    sim = scenario_start_with(&options);
    leader = sim_leader(sim);
    late = scenario_other_server(sim, leader, 0);
    sim_crash(sim, late);
    scenario_connect(sim, 0, leader);
    scenario_create_znodes(sim, 0, "/n", 60);
    sim_restart(sim, late);
    scenario_wait_serving(sim, late);
    scenario_connect(sim, 1, late);
    scenario_expect_znodes(sim, 1, "/n", 60);
    cr_expect_gt(scenario_mark_count(sim, ZAB_MARK_SYNC_DIFF_LOG), 0);
    cr_expect_eq(scenario_mark_count(sim, ZAB_MARK_SYNC_SNAP), 0);
    scenario_expect_same_txns(sim, late, leader);
    scenario_finish(sim);
}

/* 16, ZOOKEEPER-2846: abandoned transactions remain in the leader's log and are
 * sent to another server. */
Test(scenario_16, truncated_transactions_are_never_replicated)
{
    struct sim_options options;
    struct sim *sim;
    unsigned old, leader, third;

    scenario_options(&options, 3, 0, 3);
    options.history_bytes_max = 300;
    sim = scenario_start_with(&options);
    old = sim_leader(sim);
    scenario_connect(sim, 0, old);
    sim_isolate(sim, old);
    scenario_send(sim, 0, "create /x1 x\ncreate /x2 x");
    leader = scenario_wait_other_leader(sim, old);
    third = scenario_other_server(sim, old, leader);
    /* Move the writer, because its server would otherwise resend the writes. */
    scenario_connect(sim, 0, leader);
    sim_heal_all(sim);
    scenario_wait_serving(sim, old);
    sim_crash(sim, third);
    scenario_connect(sim, 1, leader);
    scenario_create_znodes(sim, 1, "/n", 20);
    sim_crash(sim, leader);
    sim_restart(sim, third);
    scenario_wait_leading(sim, old);
    scenario_wait_serving(sim, third);
    scenario_connect(sim, 2, third);
    scenario_request(sim, 2, "sync /\nexists /x1",
                     "sync /\nexists /x1: no node\n");
    scenario_expect_znodes(sim, 2, "/n", 20);
    scenario_finish(sim);
}

/* 18, ZOOKEEPER-4352: a leader that received its own data by SNAP sends
 * incomplete data to a lagging follower. */
Test(scenario_18, leader_restored_from_a_snapshot_replicates_all_its_data)
{
    struct sim_options options;
    struct sim *sim;
    unsigned first, second, third;

    scenario_options(&options, 3, 0, 2);
    scenario_small_options(&options);
    sim = scenario_start_with(&options);
    first = sim_leader(sim);
    second = scenario_other_server(sim, first, 0);
    third = scenario_other_server(sim, first, second);
    scenario_connect(sim, 0, first);
    sim_crash(sim, third);
    scenario_create_znodes(sim, 0, "/n", 40);
    sim_crash(sim, second);
    sim_wipe(sim, second);
    sim_restart(sim, second);
    /* The first server needs the third server for a quorum. */
    sim_restart(sim, third);
    scenario_wait_serving(sim, second);
    sim_crash(sim, third);
    scenario_connect(sim, 0, sim_leader(sim));
    scenario_create_znodes(sim, 0, "/m", 10);
    sim_crash(sim, first);
    sim_restart(sim, third);
    scenario_wait_serving(sim, third);
    cr_expect_gt(scenario_mark_count(sim, ZAB_MARK_TREE_RECEIVED), 0);
    scenario_connect(sim, 1, third);
    scenario_expect_znodes(sim, 1, "/n", 40);
    scenario_expect_znodes(sim, 1, "/m", 10);
    scenario_finish(sim);
}

/* 19, ZOOKEEPER-1319 and -1367: all servers restart, one of them with an empty
 * disk. They must end up with identical trees and sessions, so that no server
 * keeps the ephemeral znodes of an expired session. */
Test(scenario_19, servers_agree_after_a_full_restart_with_one_wiped_disk)
{
    struct sim *sim = scenario_start(3, 0, 2);
    unsigned empty = scenario_other_server(sim, sim_leader(sim), 0);

    scenario_connect(sim, 0, 1);
    scenario_request(sim, 0, "create -e /e x", "create /e\n");
    for (unsigned server = 1; server <= 3; server++) {
        sim_crash(sim, server);
    }
    sim_wipe(sim, empty);
    for (unsigned server = 1; server <= 3; server++) {
        sim_restart(sim, server);
    }
    for (unsigned server = 1; server <= 3; server++) {
        scenario_wait_serving(sim, server);
    }
    scenario_expect_same_txns(sim, 1, 2);
    scenario_expect_same_txns(sim, 1, 3);
    scenario_finish(sim);
}

/* 20, ZOOKEEPER-335: a server that raised its epoch without a quorum rejects
 * all later leaders. */
Test(scenario_20, server_with_a_higher_epoch_can_rejoin)
{
    struct sim *sim = scenario_start(3, 0, 1);
    unsigned old = sim_leader(sim), leader;

    /* Isolate the servers one by one, so that each tries to lead for a
     * while. */
    sim_isolate(sim, old);
    leader = scenario_wait_other_leader(sim, old);
    sim_isolate(sim, leader);
    scenario_run_ms(sim, 3000);
    sim_join(sim, old, scenario_other_server(sim, old, leader));
    (void)scenario_wait_other_leader(sim, leader);
    sim_heal_all(sim);
    for (unsigned server = 1; server <= 3; server++) {
        scenario_wait_serving(sim, server);
    }
    scenario_finish(sim);
}

/* 21 to 24: all servers crash at any point during the first election or the
 * first epoch. Empty data must not be mistaken for missing data. */
Test(scenario_21_to_24, ensemble_recovers_from_a_crash_during_its_first_start)
{
    for (unsigned after = 0; after < 300; after += 5) {
        struct sim_options options;
        struct sim *sim;

        scenario_options(&options, 3, 0, 1);
        sim = sim_create(&options);
        scenario_run_steps(sim, after);
        for (unsigned server = 1; server <= 3; server++) {
            if (sim_up(sim, server)) {
                sim_crash(sim, server);
            }
        }
        for (unsigned server = 1; server <= 3; server++) {
            sim_restart(sim, server);
        }
        for (unsigned server = 1; server <= 3; server++) {
            scenario_wait_serving(sim, server);
        }
        scenario_finish(sim);
    }
}

/* 28, ZOOKEEPER-2678: a synchronization that takes longer than initLimit must
 * continue as long as it makes progress. */
Test(scenario_28, a_long_synchronization_that_progresses_is_not_timed_out)
{
    struct sim_options options;
    struct sim *sim;
    unsigned leader, late;
    uint64_t began;

    scenario_options(&options, 3, 0, 1);
    scenario_small_options(&options);
    options.disk_us_min = options.disk_us_max = 40 * (uint32_t)SIM_MS;
    sim = scenario_start_with(&options);
    leader = sim_leader(sim);
    late = scenario_other_server(sim, leader, 0);
    scenario_connect(sim, 0, leader);
    scenario_create_znodes(sim, 0, "/n", 100);
    sim_crash(sim, late);
    sim_wipe(sim, late);
    began = sim_now_us(sim);
    sim_restart(sim, late);
    scenario_wait_serving(sim, late);
    cr_expect_gt(sim_now_us(sim) - began, 100 * SIM_MS);
    scenario_expect_same_txns(sim, late, leader);
    scenario_finish(sim);
}

/* 29, ZOOKEEPER-4712: a former leader's disk writes complete when the server is
 * already following a new leader. */
Test(scenario_29, late_disk_writes_of_a_former_leader_cause_no_divergence)
{
    struct sim *sim = scenario_start(3, 0, 2);
    unsigned old = sim_leader(sim), leader;

    scenario_connect(sim, 0, old);
    sim_disk_hold(sim, old, true);
    scenario_send(sim, 0, "create /x1 x\ncreate /x2 x");
    scenario_run_ms(sim, 1);
    sim_isolate(sim, old);
    leader = scenario_wait_other_leader(sim, old);
    scenario_connect(sim, 1, leader);
    scenario_create_znodes(sim, 1, "/n", 10);
    sim_heal_all(sim);
    scenario_run_ms(sim, 300);
    sim_disk_hold(sim, old, false);
    scenario_wait_serving(sim, old);
    scenario_run_ms(sim, 20);
    scenario_expect_same_txns(sim, old, sim_leader(sim));
    scenario_connect(sim, 1, old);
    scenario_expect_znodes(sim, 1, "/n", 10);
    scenario_finish(sim);
}
