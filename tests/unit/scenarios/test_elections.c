/* Tests of historical bugs 30 to 45: elections, hangs and limits. */
#include <criterion/criterion.h>

#include "tests/unit/scenarios/scenario.h"

/* 31, ZOOKEEPER-764: an observer counts toward a quorum or is elected. */
Test(scenario_31, observers_neither_count_toward_a_quorum_nor_lead)
{
    struct sim *sim = scenario_start(3, 2, 1);
    unsigned first = sim_leader(sim);
    unsigned second = scenario_other_server(sim, first, 0);

    scenario_connect(sim, 0, 4);
    scenario_create_znodes(sim, 0, "/n", 5);
    sim_crash(sim, first);
    sim_crash(sim, second);
    for (unsigned i = 0; i < 50; i++) {
        scenario_run_ms(sim, 100);
        cr_assert_eq(sim_leader(sim), 0);
    }
    sim_restart(sim, second);
    cr_expect_leq(scenario_wait_other_leader(sim, 0), 3);
    scenario_finish(sim);
}

/* 32, ZOOKEEPER-569, -1419, -3109: an election never ends because the elected
 * server crashed or a server changed its vote. */
Test(scenario_32, election_completes_if_the_elected_server_crashes)
{
    for (unsigned after = 0; after < 200; after += 4) {
        struct sim *sim = scenario_start(5, 0, 1);
        unsigned first = sim_leader(sim), second;

        sim_crash(sim, first);
        for (second = 5; second == first;) {
            second--;
        }
        scenario_wait_phase(sim, second, "discovery");
        scenario_run_steps(sim, after);
        sim_crash(sim, second);
        (void)scenario_wait_other_leader(sim, second);
        scenario_finish(sim);
    }
}

/* Any three of the five servers are enough, even if they start at different
 * times. */
Test(scenario_32, any_majority_elects_a_leader)
{
    for (unsigned set = 0; set < 32; set++) {
        struct sim *sim;

        if (__builtin_popcount(set) != 3) {
            continue;
        }
        sim = scenario_start(5, 0, 1);
        for (unsigned server = 1; server <= 5; server++) {
            sim_crash(sim, server);
        }
        for (unsigned server = 1; server <= 5; server++) {
            if ((set >> (server - 1) & 1) != 0) {
                sim_restart(sim, server);
                scenario_run_ms(sim, 37 * server);
            }
        }
        (void)scenario_wait_other_leader(sim, 0);
        scenario_finish(sim);
    }
}

static void all_serve(struct sim *sim)
{
    for (unsigned server = 1; server <= sim_servers(sim); server++) {
        scenario_wait_serving(sim, server);
    }
}

/* 33, ZOOKEEPER-2164: the server with the highest ID cannot rejoin after a
 * restart. */
Test(scenario_33, every_server_rejoins_after_repeated_restarts)
{
    struct sim *sim = scenario_start(3, 1, 1);

    for (unsigned i = 0; i < 12; i++) {
        unsigned server = 1 + i % 4;

        sim_crash(sim, server);
        scenario_run_ms(sim, 50 * i);
        sim_restart(sim, server);
        all_serve(sim);
    }
    scenario_finish(sim);
}

/* 34, ZOOKEEPER-2247: a leader that cannot write its log blocks the ensemble. A
 * leader whose disk has failed permanently must be replaced. */
Test(scenario_34, leader_that_crashes_with_a_stalled_disk_is_replaced)
{
    struct sim *sim = scenario_start(3, 0, 2);
    unsigned old = sim_leader(sim), leader;

    scenario_connect(sim, 0, old);
    sim_disk_hold(sim, old, true);
    scenario_send(sim, 0, "create /a x");
    scenario_run_ms(sim, 100);
    sim_crash(sim, old);
    leader = scenario_wait_other_leader(sim, old);
    scenario_connect(sim, 1, leader);
    scenario_create_znodes(sim, 1, "/n", 5);
    sim_disk_hold(sim, old, false);
    scenario_finish(sim);
}

/* A hung disk reports no error. The followers commit without the leader. */
Test(scenario_34, a_leader_whose_disk_hangs_keeps_serving)
{
    struct sim *sim = scenario_start(3, 0, 2);
    unsigned leader = sim_leader(sim);
    unsigned follower = scenario_other_server(sim, leader, 0);

    scenario_connect(sim, 0, leader);
    scenario_connect(sim, 1, follower);
    sim_disk_hold(sim, leader, true);
    scenario_create_znodes(sim, 0, "/a", 5);
    scenario_run_ms(sim, 30000);
    scenario_create_znodes(sim, 0, "/b", 5);
    scenario_create_znodes(sim, 1, "/c", 5);
    cr_expect_eq(sim_leader(sim), leader);
    /* The leader restarts without the writes that it has acknowledged. */
    sim_crash(sim, leader);
    sim_disk_hold(sim, leader, false);
    sim_restart(sim, leader);
    scenario_wait_serving(sim, leader);
    scenario_run_ms(sim, 20);
    scenario_expect_same_txns(sim, leader, follower);
    scenario_finish(sim);
}

/* 35, ZOOKEEPER-2201, and 36, ZOOKEEPER-3531: a follower that stops reading
 * while it receives a snapshot blocks the leader. */
Test(scenario_35_and_36, stalled_snapshot_transfer_does_not_block_writes)
{
    unsigned leader, late;
    struct sim *sim = scenario_start_small(1, &leader, &late);

    scenario_create_znodes(sim, 0, "/a", 20);
    sim_crash(sim, late);
    sim_wipe(sim, late);
    sim_restart(sim, late);
    scenario_wait_phase(sim, late, "syncing");
    sim_cut_one_way(sim, leader, late);
    scenario_create_znodes(sim, 0, "/b", 100);
    scenario_run_ms(sim, 6000);
    scenario_create_znodes(sim, 0, "/c", 20);
    cr_expect_eq(sim_leader(sim), leader);
    scenario_finish(sim);
}

/* 75: the followers detect a frozen leader by its missing heartbeats, and no
 * server follows it again. The median wait of clients is below one second. */
Test(scenario_75, frozen_leader_is_replaced_within_a_second)
{
    for (unsigned i = 0; i < 10; i++) {
        struct sim_options options;
        struct sim *sim;
        unsigned old;
        uint64_t began;

        scenario_options(&options, 3, 0, 2);
        options.seed = 100 + i;
        sim = scenario_start_with(&options);
        old = sim_leader(sim);
        scenario_connect(sim, 1, scenario_other_server(sim, old, 0));
        began = sim_now_us(sim);
        sim_pause(sim, old, 5 * SIM_SECOND);
        (void)scenario_wait_other_leader(sim, old);
        cr_expect_lt(sim_now_us(sim) - began, SIM_SECOND);
        scenario_create_znodes(sim, 1, "/n", 5);
        scenario_run_ms(sim, 6000);
        scenario_finish(sim);
    }
}

/* 37, ZOOKEEPER-3774: pings are delayed. 38: servers deadlock when a leader
 * steps down. */
Test(scenario_37_and_38, leader_can_resign_with_writes_in_flight)
{
    for (unsigned after = 0; after < 60; after += 3) {
        struct sim *sim = scenario_start(3, 1, 2);
        unsigned old = sim_leader(sim);

        scenario_connect(sim, 0, scenario_other_server(sim, old, 0));
        scenario_create_znodes(sim, 0, "/n", 5);
        scenario_send(sim, 0, "create /m0 x\ncreate /m1 x\ncreate /m2 x");
        scenario_run_steps(sim, after);
        sim_resign(sim, old);
        (void)scenario_wait_other_leader(sim, old);
        scenario_connect(sim, 1, sim_leader(sim));
        scenario_expect_znodes(sim, 1, "/n", 5);
        scenario_finish(sim);
    }
}

/* 39, ZOOKEEPER-4537: with one client that sends one request at a time, no
 * later event makes up for a lost wake-up. */
Test(scenario_39, one_request_at_a_time_never_hangs)
{
    struct sim *sim = scenario_start(3, 0, 1);
    char ask[64], answer[64];

    scenario_connect(sim, 0, scenario_other_server(sim, sim_leader(sim), 0));
    scenario_request(sim, 0, "create /a x", "create /a\n");
    for (int i = 1; i <= 3000; i++) {
        (void)snprintf(ask, sizeof(ask), "set /a y%d", i);
        (void)snprintf(answer, sizeof(answer), "setData /a v%d\n", i);
        scenario_request(sim, 0, ask, answer);
    }
    scenario_finish(sim);
}

/* 45: when the zxid counter overflows, the epoch changes without an election.
 * Clients are unaffected, even if the leader or a follower crashes during the
 * change. */
Test(scenario_45, zxid_counter_overflow_does_not_affect_clients)
{
    struct sim_options options;
    struct sim *sim;

    scenario_options(&options, 3, 1, 1);
    options.counter_max = 20;
    sim = scenario_start_with(&options);
    scenario_connect(sim, 0, 4);
    scenario_create_znodes(sim, 0, "/n", 100);
    cr_expect_geq(scenario_mark_count(sim, ZAB_MARK_EPOCH_IN_PLACE_COUNTER), 4);
    scenario_expect_znodes(sim, 0, "/n", 100);
    scenario_finish(sim);
}

Test(scenario_45, crash_during_a_zxid_counter_overflow_loses_no_writes)
{
    for (unsigned point = 0; point < 160; point += 4) {
        struct sim_options options;
        struct sim *sim;
        unsigned leader, dies;

        scenario_options(&options, 3, 0, 2);
        options.counter_max = 20;
        sim = scenario_start_with(&options);
        leader = sim_leader(sim);
        dies = point % 8 == 0 ? leader : scenario_other_server(sim, leader, 0);
        scenario_connect(sim, 0, scenario_other_server(sim, leader, dies));
        scenario_create_znodes(sim, 0, "/n", 10);
        scenario_send(
            sim, 0,
            "create /m0 x\ncreate /m1 x\ncreate /m2 x\ncreate /m3 x\n"
            "create /m4 x\ncreate /m5 x\ncreate /m6 x\ncreate /m7 x\n"
            "create /m8 x\ncreate /m9 x\ncreate /m10 x\ncreate /m11 x");
        scenario_run_steps(sim, point);
        sim_crash(sim, dies);
        scenario_run_ms(sim, 20);
        sim_restart(sim, dies);
        all_serve(sim);
        scenario_connect(sim, 1, dies);
        scenario_expect_znodes(sim, 1, "/n", 10);
        scenario_finish(sim);
    }
}

/* The other voter is connected but cannot vote, so it counts as unavailable. */
Test(scenario_oracle, the_oracles_choice_leads_if_the_other_voter_lost_its_data)
{
    struct sim_options options;
    struct sim *sim;
    unsigned favored, other;

    scenario_options(&options, 2, 0, 1);
    options.oracle = true;
    favored = 1 + (unsigned)(options.seed % 2);
    other = 3 - favored;
    sim = scenario_start_with(&options);
    scenario_connect(sim, 0, favored);
    scenario_create_znodes(sim, 0, "/n", 10);
    sim_crash(sim, favored);
    sim_crash(sim, other);
    sim_wipe(sim, other);
    sim_restart(sim, other);
    sim_restart(sim, favored);
    scenario_wait_serving(sim, other);
    scenario_connect(sim, 0, other);
    scenario_expect_znodes(sim, 0, "/n", 10);
    scenario_finish(sim);
}

Test(scenario_oracle,
     voter_chosen_by_the_oracle_leads_if_its_peer_crashes_in_discovery)
{
    struct sim_options options;
    struct sim *sim;

    scenario_options(&options, 2, 0, 1);
    options.oracle = true;
    options.seed |= 1; /* Favors server 2, which wins an election of equals. */
    sim = scenario_start_with(&options);
    sim_crash(sim, 1);
    sim_crash(sim, 2);
    sim_restart(sim, 1);
    scenario_run_ms(sim, 100);
    sim_disk_hold(sim, 2, true);
    sim_restart(sim, 2);
    scenario_run_ms(sim, 100); /* The servers connect before 2 has loaded. */
    sim_disk_hold(sim, 2, false);
    scenario_wait_phase(sim, 2, "discovery");
    sim_crash(sim, 1);
    scenario_wait_serving(sim, 2);
    scenario_finish(sim);
}
