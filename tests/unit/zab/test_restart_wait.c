/* Checks when an election that depends on a restarted voter waits for the
 * absent voters. The network in net.h fails a test if a committed transaction
 * is lost. */
#include <string.h>

#include "base/array_size.h"
#include "tests/unit/zab/restart_fixture.h"
#include "zab/zab_internal.h"

Test(zab_restart_wait, voter_with_a_stale_disk_waits_for_the_absent_voter)
{
    begin(3);
    stop(third);
    write_value();
    stop_all();
    revert_disk(follower);
    net_start(&net, follower);
    net_start(&net, third);
    expect_wait(follower);
    finish();
}

Test(zab_restart_wait,
     the_restart_wait_begins_when_a_quorum_is_present_and_then_expires)
{
    struct wait_reason reason;
    char text[WAIT_TEXT_SIZE];

    begin(3);
    stop_all();
    net_start(&net, 1);
    net_run(&net, 2 * WAIT);
    cr_assert_eq(reason_of(1).code, WAIT_CODE_NO_QUORUM);
    net_start(&net, 2);
    expect_wait(1);
    /* The wait starts over after the quorum has been lost. */
    stop(2);
    net_start(&net, 2);
    net_run(&net, 10);
    reason = reason_of(1);
    wait_reason_format(&reason, text);
    cr_assert_str_eq(text, "waiting for the absent voters, because a restarted "
                           "voter may have outdated data (restartWaitMs); time "
                           "left: 10 s; absent voters: 3");
    expect_wait(1);
    write_value();
    finish();
}

Test(zab_restart_wait, an_unlimited_wait_does_not_expire)
{
    begin_with((struct net_options){.voters = 3,
                                    .ticks_restart_wait = ZAB_WAIT_UNLIMITED});
    stop_all();
    net_start(&net, 1);
    net_start(&net, 2);
    expect_wait(1);
    cr_assert_eq(reason_of(2).seconds_left, WAIT_SECONDS_UNLIMITED);
    finish();
}

Test(zab_restart_wait, a_restart_with_one_voter_down_does_not_wait)
{
    for (unsigned voters = 3; voters <= 5; voters += 2) {
        for (unsigned variant = 0; variant < 8; variant++) {
            bool of_leader = (variant & 1) != 0, clean = (variant & 2) != 0;
            unsigned id;

            begin(voters);
            for (unsigned i = 0; i < voters / 2; i++) {
                id = (third - 1 + i) % voters + 1;
                if ((variant & 4) != 0) {
                    net_isolate(&net, id); /* The machine fails silently. */
                }
                stop(id);
            }
            id = of_leader ? leader : follower;
            if (clean) {
                net_resign(&net, id);
                net_settle(&net);
            }
            stop(id);
            net_run(&net, variant % 3 * ELECTION);
            net_start(&net, id);
            write_value();
            finish();
        }
    }
}

/* The voter may still be serving, may be trying to rejoin, or may abstain. */
Test(zab_restart_wait, voter_with_a_hung_disk_does_not_delay_a_restart)
{
    for (unsigned variant = 0; variant < 4; variant++) {
        begin(3);
        net.servers[third].disk_held = true;
        if (variant >= 2) {
            net.servers[third].zab->ahead_memory_max = 1;
        }
        for (unsigned i = 0; i < (variant % 2 == 0 ? 20 : WAIT); i++) {
            (void)net_propose(&net, leader);
            net_run(&net, 10);
        }
        cr_assert_eq(net_serving(&net, third), variant < 2);
        stop(follower);
        net_start(&net, follower);
        net_run(&net, ELECTION);
        cr_assert(net_serving(&net, follower), "variant %u", variant);
        net.servers[third].disk_held = false;
        finish();
    }
}

Test(zab_restart_wait, running_voter_resyncs_a_voter_with_a_stale_disk)
{
    begin(3);
    stop(third);
    write_value();
    stop(leader);
    revert_disk(leader);
    net_start(&net, leader);
    write_value();
    finish();
}

Test(zab_restart_wait,
     leader_is_elected_without_waiting_if_one_voter_stops_as_another_returns)
{
    begin(3);
    stop(third);
    write_value();
    stop(leader);
    net_start(&net, third);
    write_value();
    finish();
}

/* The restarted voter wins, and the proof needs both of its supporters. */
Test(zab_restart_wait,
     restarted_candidate_is_elected_without_waiting_by_two_running_voters)
{
    begin(5);
    stop(1);
    stop(2);
    write_value();
    stop(5);
    net_start(&net, 5);
    net_run_until(&net, net_all_serve, ELECTION);
    cr_assert_eq(net_leader(&net), 5);
    finish();
}

Test(zab_restart_wait, a_partitioned_voter_does_not_end_the_wait)
{
    for (unsigned resets = 0; resets < 2; resets++) {
        begin_with((struct net_options){
            .voters = 3, .ticks_restart_wait = WAIT, .cuts_reset = resets});
        commit_without_third();
        revert_disk(follower);
        net_join_all(&net);
        net_start(&net, follower);
        expect_wait(third);
        finish();
    }
}

/* The follower has not noticed that its leader has restarted, so it appears to
 * support a candidate that has less than the follower has. */
Test(zab_restart_wait,
     restarted_leader_does_not_count_a_follower_of_its_previous_process)
{
    begin(3);
    net_cut(&net, leader, third);
    net_run(&net, 2 * ELECTION);
    cr_assert_neq(net_propose(&net, leader), 0);
    net_settle(&net);
    net_hold(&net, leader, follower, true);
    stop(leader);
    net_cut(&net, leader, follower);
    revert_disk(leader);
    net_start(&net, leader);
    net_join(&net, third, leader);
    net_run(&net, ELECTION);
    cr_assert_not(net_serving(&net, leader));
    finish();
}

/* As far as the leader knows, the third voter may have elected another leader
 * together with the follower before the follower's disk reverted. */
Test(zab_restart_wait, a_leader_confirms_its_quorum_before_it_ends_the_wait)
{
    begin(3);
    net_hold(&net, third, leader, true);
    net_cut(&net, follower, third);
    stop(follower);
    revert_disk(follower);
    net_start(&net, follower);
    net_run(&net, 10);
    cr_assert(net_serving(&net, leader));
    cr_assert_not(net_serving(&net, follower));

    /* The leader ends the wait once the third voter has answered a PING. */
    net_hold(&net, third, leader, false);
    net_run(&net, 10);
    cr_assert(net_serving(&net, follower));
    finish();
}

static bool is_in_phase(unsigned id, const char *phase)
{
    return strcmp(zab_phase_name(net.servers[id].zab), phase) == 0;
}

/* Lets servers 1 and 2 promise a new epoch to server 5, and isolates all
 * servers before that epoch is established. Returns the epoch. */
static uint32_t begin_epoch_of_server_5(void)
{
    for (unsigned id = 1; id <= 5; id++) {
        net_isolate(&net, id);
    }
    net_run(&net, ELECTION);
    net_join(&net, 1, 2);
    net_join(&net, 1, 5);
    net_join(&net, 2, 5);
    for (unsigned ticks = 0; !is_in_phase(5, "sync"); ticks++) {
        cr_assert_lt(ticks, WAIT);
        net_tick(&net);
        while (!is_in_phase(5, "sync") && net_step(&net)) {
        }
    }
    net_isolate(&net, 5);
    net_cut(&net, 1, 2);
    net_settle(&net);
    return fake_disk_durable(net.servers[5].disk)->epoch_current;
}

/* Server 1 forgets its promise. Server 2 remembers its own promise and votes
 * for server 4, but server 4 receives nothing from server 2 after that vote. */
Test(zab_restart_wait, vote_without_ack_epoch_does_not_allow_epoch_reuse)
{
    uint32_t used;

    begin(5);
    used = begin_epoch_of_server_5();
    stop(1);
    revert_disk(1);
    net_start(&net, 1);
    net_run(&net, ELECTION);
    net_join(&net, 3, 4);
    for (unsigned id = 1; id <= 2; id++) {
        net_join(&net, id, 3);
        net_join(&net, id, 4);
    }
    for (unsigned ticks = 0; ticks < ELECTION; ticks++) {
        net_tick(&net);
        do {
            if (!is_in_phase(2, "election")) {
                net_hold(&net, 2, 4, true);
            }
        } while (net_step(&net));
    }
    cr_assert(!net_serving(&net, 4) || zab_epoch(net.servers[4].zab) > used);
    net_hold(&net, 2, 4, false);
    finish();
}

Test(zab_restart_wait, voter_that_is_loading_its_data_counts_as_absent)
{
    begin(3);
    stop_all();
    net_start_all(&net);
    net.servers[3].disk_held = true;
    expect_wait(1);
    net.servers[3].disk_held = false;
    finish();
}

/* A vote does not bind a voter, and does not report the epochs that the voter
 * has promised. */
Test(zab_restart_wait, voter_that_sends_no_ack_epoch_counts_as_absent)
{
    begin(3);
    stop_all();
    net_start_all(&net);
    net_hold(&net, 3, 1, true);
    net_run(&net, 2);
    net.servers[1].disk_held = true;
    net_hold(&net, 3, 1, false);
    net_run(&net, 2);
    cr_assert_str_eq(zab_phase_name(net.servers[3].zab), "discovery");
    stop(1);
    expect_wait(3);
    net_run_until(&net, net_all_serve, 3 * ELECTION);
    net.servers[1].disk_held = false;
    finish();
}

/* After its promise, server 1 could have elected another leader together with
 * server 2, before the disk of server 2 reverted. */
Test(zab_restart_wait, voter_silent_after_ack_epoch_counts_as_absent)
{
    begin(3);
    stop_all();
    net_forget_events(&net);
    net_start_all(&net);
    for (unsigned ticks = 0; ticks < ELECTION / 4; ticks++) {
        net_tick(&net);
        do {
            if (net_count(&net, NET_HEARD, 3, PEER_ACK_EPOCH) == 2) {
                net_hold(&net, 1, 3, true);
            }
        } while (net_step(&net));
    }
    cr_assert(is_in_phase(3, "discovery"));
    net_hold(&net, 1, 3, false);
    finish();
}

Test(zab_restart_wait, nobody_waits_for_a_voter_without_data)
{
    begin(3);
    stop_all();
    net_wipe(&net, 3);
    finish();
}

Test(zab_restart_wait, a_voter_joins_a_leader_that_does_not_need_it)
{
    begin(3);
    stop(follower);
    net_cut(&net, follower, third);
    net_start(&net, follower);
    write_value();
    finish();
}

Test(zab_restart_wait, leader_stays_while_a_restarted_voter_synchronizes)
{
    uint32_t epoch;

    begin(3);
    epoch = zab_epoch(net.servers[leader].zab);
    stop(follower);
    write_value();
    net_start(&net, follower);
    for (unsigned ticks = 0; !is_in_phase(follower, "syncing"); ticks++) {
        cr_assert_lt(ticks, ELECTION);
        net_tick(&net);
        while (!is_in_phase(follower, "syncing") && net_step(&net)) {
        }
    }
    net.servers[follower].disk_held = true;
    net_run(&net, 2);
    stop(third);
    net_run(&net, ELECTION / 2);
    net.servers[follower].disk_held = false;
    write_value();
    cr_assert_eq(zab_epoch(net.servers[leader].zab), epoch);
    finish();
}

/* Neither the restarted nor the empty voter can help to establish the epoch, so
 * the leader must start over. */
Test(zab_restart_wait, a_restart_during_synchronization_causes_an_election)
{
    begin(3);
    stop(third);
    net_wipe(&net, third);
    stop(follower);
    net_run(&net, ELECTION);
    net_start_all(&net);
    for (unsigned ticks = 0; !is_in_phase(leader, "sync"); ticks++) {
        cr_assert_lt(ticks, ELECTION);
        net_tick(&net);
        while (!is_in_phase(leader, "sync") && net_step(&net)) {
        }
    }
    stop(follower);
    net_start(&net, follower);
    net_run_until(&net, net_all_serve, 2 * ELECTION);
    finish();
}

/* A later leader may have made the observer a voter. */
Test(zab_restart_wait,
     a_restarted_observer_serves_only_after_the_leader_confirms_its_quorum)
{
    begin_with((struct net_options){
        .voters = 2, .observers = 1, .ticks_restart_wait = WAIT});
    net.servers[leader].zab->config.members_change = true;
    net_hold(&net, follower, leader, true);
    stop(3);
    net_start(&net, 3);
    net_run(&net, 10);
    cr_assert_not(net_serving(&net, 3));
    net_hold(&net, follower, leader, false);
    net_run(&net, 10);
    cr_assert(net_serving(&net, 3));
    finish();
}

/* A server that does not wait behaves like an older release. */
Test(zab_restart_wait,
     a_peer_without_a_restart_wait_cannot_force_an_early_election)
{
    for (unsigned old = 1; old <= 2; old++) {
        begin(3);
        stop_all();
        net.servers[old].config.ticks_restart_wait = 0;
        net_start(&net, 1);
        net_start(&net, 2);
        for (unsigned i = 0; i < WAIT; i++) {
            net_run(&net, 1);
            cr_assert_eq(net_leader(&net), 0);
        }
        net_run_until(&net, net_all_serve, 3 * ELECTION);
        finish();
    }
}

Test(zab_restart_wait, bootstrap_does_not_apply_to_a_voter_with_data)
{
    begin(3);
    stop_all();
    for (unsigned id = 1; id <= 2; id++) {
        net.servers[id].config.bootstrap = true;
        net_start(&net, id);
    }
    expect_wait(1);
    finish();
}

Test(zab_restart_wait,
     the_wait_expires_even_if_one_voter_is_empty_and_has_bootstrap_set)
{
    begin(3);
    stop_all();
    net_wipe(&net, 2);
    net.servers[1].config.bootstrap = true;
    net.servers[2].config.bootstrap = true;
    net_start(&net, 1);
    net_start(&net, 2);
    expect_wait(1);
    net_run_until(&net, net_all_serve, 3 * ELECTION);
    finish();
}

Test(zab_restart_wait, the_oracle_lets_one_of_two_voters_start)
{
    begin(2);
    stop_all();
    net_start(&net, 1);
    net_input(&net, 1,
              &(struct zab_input){.type = ZAB_IN_ORACLE, .oracle = true});
    write_value();
    finish();
}

Test(zab_restart_wait,
     whether_an_election_waits_depends_on_the_voters_weights_and_groups)
{
    static const struct {
        unsigned voters;
        uint32_t weights[6], groups[6];
        const char *started;
        bool waits;
    } cases[] = {
        {1, {1}, {0}, "1", false},
        {2, {1, 1}, {0}, "12", false},
        {4, {1, 1, 1, 1}, {0}, "123", false},
        {5, {1, 1, 1, 1, 1}, {0}, "1234", false},
        {5, {1, 1, 1, 1, 1}, {0}, "123", true},
        {3, {3, 1, 1}, {0}, "1", false},
        {4, {2, 1, 1, 1}, {0}, "123", true},
        {5, {3, 3, 3, 1, 1}, {0}, "123", false},
        {6, {1, 1, 1, 1, 1, 1}, {1, 1, 2, 2, 3, 3}, "1234", false},
        {5, {1, 1, 1, 1, 1}, {1, 1, 1, 2, 3}, "124", true},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        start_ensemble(&net,
                       &(struct net_options){.voters = cases[i].voters,
                                             .ticks_restart_wait = WAIT},
                       cases[i].weights, cases[i].groups);
        stop_all();
        for (const char *id = cases[i].started; *id != '\0'; id++) {
            net_start(&net, (unsigned)(*id - '0'));
        }
        net_run(&net, ELECTION);
        cr_assert_eq(net_leader(&net) == 0, cases[i].waits, "case %zu", i);
        finish();
    }
}

static void apply_random_fault(unsigned victim)
{
    unsigned id = 1 + (unsigned)prng_below(&net.prng, net.count);
    bool up = net.servers[id].zab != NULL;
    uint64_t choice = prng_below(&net.prng, 10);

    if (!up) {
        if (id == victim && choice < 5) {
            revert_disk(id);
        }
        net_start(&net, id);
    } else if (choice < 4) {
        if (choice == 0) {
            net_resign(&net, id);
            net_settle(&net);
        }
        net_crash(&net, id);
    } else if (choice < 6) {
        net_isolate(&net, id);
    } else if (choice < 7) {
        net_cut(&net, id, id % net.count + 1);
    } else {
        net_join_all(&net);
    }
}

Test(zab_restart_wait, an_unlimited_wait_loses_nothing_under_random_faults)
{
    for (uint64_t seed = 1; seed <= 40; seed++) {
        begin_with(
            (struct net_options){.seed = seed,
                                 .voters = seed % 2 == 0 ? 3 : 5,
                                 .ticks_restart_wait = ZAB_WAIT_UNLIMITED});
        for (unsigned step = 0; step < 60; step++) {
            apply_random_fault(1 + (unsigned)(seed / 2 % net.count));
            net_run(&net, (unsigned)prng_below(&net.prng, 30));
            for (unsigned id = 1; id <= net.count; id++) {
                (void)net_propose(&net, id);
            }
            net_settle(&net);
        }
        net_join_all(&net);
        net_start_all(&net);
        net_run_until(&net, net_all_equal, 5 * ELECTION);
        finish();
    }
}
