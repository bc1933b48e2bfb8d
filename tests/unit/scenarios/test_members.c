/* Members that change, against the schedules that break a simpler way: each
 * rule of docs/internals/zab.md#members has one. */
#include <criterion/criterion.h>
#include <string.h>

#include "tests/unit/scenarios/scenario.h"

/* Voters, observers, and machines that are no members yet. */
static struct sim *begin_with(unsigned voters, unsigned observers,
                              unsigned spares, unsigned clients)
{
    struct sim_options options;

    scenario_options(&options, voters, observers, clients);
    scenario_small_options(&options);
    options.spares = spares;
    options.old_files = observers > 0;
    return scenario_start_with(&options);
}

static struct sim *begin(unsigned voters, unsigned spares, unsigned clients)
{
    return begin_with(voters, 0, spares, clients);
}

static void until_follows(struct sim *sim, unsigned number)
{
    for (unsigned i = 0; i < 100; i++) {
        if (zab_peer_synced(scenario_zab(sim, sim_leader(sim)), number)) {
            return;
        }
        scenario_run_ms(sim, 100);
    }
    cr_assert_fail("server %u does not follow", number);
}

/* It copies the tree as a guest of the leader. */
static void arrive(struct sim *sim, unsigned machine, unsigned number)
{
    sim_arrive(sim, machine, number);
    until_follows(sim, number);
}

/* These are to vote, the others are to leave. */
static void change(struct sim *sim, unsigned a, unsigned b, unsigned c)
{
    unsigned ids[] = {a, b, c};
    struct member members[3];
    size_t count = 0;

    for (unsigned id = 1; id <= sim_servers(sim); id++) {
        for (unsigned i = 0; i < 3; i++) {
            if (ids[i] == id) {
                members[count++] = (struct member){.id = id, .weight = 1};
                break;
            }
        }
    }
    cr_assert(sim_change(sim, members, count));
}

static void part(struct sim *sim, unsigned a, unsigned b, unsigned c,
                 unsigned d)
{
    sim_cut(sim, a, c);
    sim_cut(sim, a, d);
    sim_cut(sim, b, c);
    sim_cut(sim, b, d);
}

/* Runs until the invariant is violated, and frees the simulation. */
static void expect_finding(struct sim *sim, const char *invariant)
{
    (void)sim_run(sim, 5 * SIM_SECOND);
    cr_assert_not_null(sim_finding(sim), "%s was not violated", invariant);
    cr_assert_not_null(strstr(sim_finding(sim), invariant), "%s",
                       sim_finding(sim));
    sim_destroy(sim);
}

/* The record reaches the new members only, and its leader dies. */
Test(members, those_who_are_added_do_not_decide_alone)
{
    struct sim *sim = begin(3, 2, 1);
    unsigned leader = sim_leader(sim), old;
    unsigned a = scenario_other_server(sim, leader, 0),
             b = scenario_other_server(sim, leader, a);

    arrive(sim, 4, 4);
    arrive(sim, 5, 5);
    part(sim, a, b, 4, 5);
    sim_cut(sim, leader, a);
    sim_cut(sim, leader, b);
    change(sim, leader, 4, 5);
    scenario_run_ms(sim, 10);
    sim_crash(sim, leader);
    old = scenario_wait_other_leader(sim, leader);
    cr_assert(old == a || old == b);
    scenario_run_ms(sim, 5000);
    cr_assert_not(sim_serving(sim, 4) || sim_serving(sim, 5));
    scenario_connect(sim, 0, old);
    scenario_create_znodes(sim, 0, "/n", 3);
    scenario_finish(sim);
}

/* 4 was an observer when the old leader froze, and has a vote since. It loses
 * its disk, and with it a write that 5 lacks; the old leader wakes up, whom
 * 4's configuration still names. */
Test(members, who_lost_its_data_does_not_copy_from_a_deposed_leader)
{
    struct sim *sim = begin_with(3, 1, 1, 1);
    unsigned old = sim_leader(sim), next, third;

    arrive(sim, 5, 5);
    sim_pause(sim, old, 6 * SIM_SECOND);
    next = scenario_wait_other_leader(sim, old);
    third = scenario_other_server(sim, old, next);
    sim_cut(sim, old, next);
    sim_cut(sim, old, third);
    until_follows(sim, 5);
    sim_crash(sim, 4); /* so the record cannot tell its data from others */
    scenario_run_ms(sim, 500);
    change(sim, next, 4, 5);
    scenario_run_ms(sim, 500);
    sim_restart(sim, 4);
    until_follows(sim, 4);
    sim_isolate(sim, 5);
    scenario_connect(sim, 0, next);
    scenario_create_znodes(sim, 0, "/w", 3);
    sim_crash(sim, next);
    sim_crash(sim, 4);
    sim_wipe(sim, 4);
    sim_isolate(sim, third);
    sim_join(sim, old, 4);
    cr_assert_lt(sim_now_us(sim), 6 * SIM_SECOND);
    scenario_run_ms(sim, 6050 - sim_now_us(sim) / 1000);
    sim_restart(sim, 4);
    scenario_run_ms(sim, 1000);
    sim_join(sim, 4, 5);
    scenario_run_ms(sim, 5000);
    cr_assert_eq(sim_leader(sim), 0);
    sim_restart(sim, next);
    scenario_finish(sim);
}

/* What a start reads of the log begins behind the checkpoint. */
Test(members, a_checkpoint_keeps_them)
{
    struct sim *sim = begin(3, 1, 1);
    unsigned leader = sim_leader(sim);

    change(sim, leader, 0, 0);
    scenario_run_ms(sim, 1000);
    scenario_connect(sim, 0, leader);
    scenario_create_znodes(sim, 0, "/n", 40);
    scenario_run_ms(sim, 2000);
    sim_isolate(sim, leader);
    sim_crash(sim, leader);
    sim_restart(sim, leader);
    scenario_wait_serving(sim, leader);
    scenario_finish(sim);
}

/* It is a voter by a record that only the old leader has. */
Test(members, who_lacks_the_record_votes_when_it_is_asked)
{
    struct sim *sim = begin(1, 1, 1);

    arrive(sim, 2, 2);
    sim_cut(sim, 1, 2);
    change(sim, 1, 2, 0);
    scenario_run_ms(sim, 10);
    sim_crash(sim, 1);
    scenario_run_ms(sim,
                    2000); /* 2 lets its link go, with what was on its way */
    sim_restart(sim, 1);
    scenario_finish(sim);
}

/* 1 becomes 1, 2 and 3, and has not heard the end of it. */
Test(members, who_was_the_only_voter_does_not_lead_alone)
{
    struct sim *sim = begin(1, 2, 1);

    arrive(sim, 2, 2);
    arrive(sim, 3, 3);
    change(sim, 1, 2, 3);
    scenario_run_ms(sim, 5); /* JOINT is everywhere */
    sim_crash(sim, 1);
    scenario_connect(sim, 0, scenario_wait_other_leader(sim, 1));
    scenario_create_znodes(sim, 0, "/n", 3);
    sim_isolate(sim, 1);
    sim_restart(sim, 1);
    scenario_run_ms(sim, 5000);
    cr_assert_not(sim_serving(sim, 1));
    scenario_finish(sim);
}

/* Shows the limit of the rule Founders, which tests/model states as an
 * assumption. With an empty disk and a configuration that lists no other voter,
 * a server cannot know that its ensemble exists. */
Test(members, emptied_founder_needs_the_current_configuration)
{
    struct sim_options options;
    struct sim *sim;

    scenario_options(&options, 1, 0, 1);
    options.spares = 2;
    options.old_files = true;
    sim = scenario_start_with(&options);
    arrive(sim, 2, 2);
    arrive(sim, 3, 3);
    change(sim, 1, 2, 3);
    scenario_run_ms(sim, 1000);
    sim_crash(sim, 1);
    sim_wipe(sim, 1);
    sim_isolate(sim, 1);
    cr_assert_null(sim_finding(sim), "%s", sim_finding(sim));
    sim_restart(sim, 1);
    expect_finding(sim, "Leadership");
}

/* Another machine has its number; then it is switched on again, beside a member
 * that lags. */
Test(members, a_machine_that_was_replaced_has_no_vote)
{
    struct sim *sim = begin(3, 1, 1);
    unsigned leader = sim_leader(sim);
    unsigned gone = scenario_other_server(sim, leader, 0);
    unsigned late = scenario_other_server(sim, leader, gone);

    sim_crash(sim, gone);
    arrive(sim, 4, gone);
    change(sim, leader, gone, late);
    scenario_run_ms(sim, 1000);
    sim_isolate(sim, late);
    scenario_connect(sim, 0, leader);
    scenario_create_znodes(sim, 0, "/n", 3);
    sim_crash(sim, leader);
    sim_crash(sim, 4);
    sim_restart(sim, gone);
    sim_join(sim, late, gone);
    scenario_run_ms(sim, 5000);
    cr_assert_eq(sim_leader(sim), 0);
    scenario_finish(sim);
}

/* Tests the rule RecordFirst. Replaces a voter, and commits writes with the
 * replacement. Then starts the old machine alongside the voter that lacks these
 * writes, which must not result in a leader. */
static void restart_replaced_voter(struct sim *sim, unsigned gone)
{
    unsigned leader = sim_leader(sim);
    unsigned late = scenario_other_server(sim, leader, gone);

    arrive(sim, 4, gone);
    sim_isolate(sim, late);
    scenario_connect(sim, 0, leader);
    scenario_create_znodes(sim, 0, "/n", 3);
    sim_crash(sim, leader);
    sim_crash(sim, 4);
    sim_restart(sim, gone);
    sim_join(sim, late, gone);
    scenario_run_ms(sim, 5000);
    cr_assert_eq(sim_leader(sim), 0);
    scenario_finish(sim);
}

/* Stops a follower. The leader then makes it an observer and a voter again, so
 * the record has no data ID for that voter. Returns the voter's number. */
static unsigned stop_voter_without_data_id(struct sim *sim)
{
    unsigned leader = sim_leader(sim);
    unsigned gone = scenario_other_server(sim, leader, 0);
    struct member members[3];

    sim_crash(sim, gone);
    scenario_run_ms(sim, 5000);
    for (unsigned i = 0; i < 3; i++) {
        members[i] = (struct member){.id = i + 1, .weight = i + 1 != gone};
    }
    cr_assert(sim_change(sim, members, 3));
    scenario_run_ms(sim, 100);
    change(sim, 1, 2, 3);
    scenario_run_ms(sim, 1000);
    return gone;
}

Test(members, replaced_voter_without_a_data_id_loses_its_vote)
{
    struct sim *sim = begin(3, 1, 1);

    restart_replaced_voter(sim, stop_voter_without_data_id(sim));
}

/* No command has ever changed the members. */
Test(members, replaced_voter_of_a_static_ensemble_loses_its_vote)
{
    struct sim *sim = begin(3, 1, 1);
    unsigned gone = scenario_other_server(sim, sim_leader(sim), 0);

    sim_crash(sim, gone);
    scenario_run_ms(sim, 100);
    restart_replaced_voter(sim, gone);
}

/* The third voter fails while the replacement is waiting for its record. The
 * old machine then restores the quorum. */
Test(members, old_machine_votes_until_its_replacement_is_recorded)
{
    struct sim *sim = begin(3, 1, 1);
    unsigned leader = sim_leader(sim);
    unsigned gone = stop_voter_without_data_id(sim);
    unsigned lost = scenario_other_server(sim, leader, gone);
    zxid_t record = zab_members(scenario_zab(sim, leader)).zxid;

    sim_disk_hold(sim, lost, true);
    sim_arrive(sim, 4, gone);
    scenario_run_ms(sim, 300);
    cr_assert_gt(zab_members(scenario_zab(sim, leader)).zxid, record);
    cr_assert_not(zab_peer_synced(scenario_zab(sim, leader), gone));
    sim_crash(sim, lost);
    sim_disk_hold(sim, lost, false);
    scenario_run_ms(sim, 3000);
    cr_assert_eq(sim_leader(sim), 0);
    sim_crash(sim, 4);
    sim_restart(sim, gone);
    scenario_wait_serving(sim, gone);
    scenario_connect(sim, 0, gone);
    scenario_create_znodes(sim, 0, "/n", 3);
    scenario_finish(sim);
}

/* It is switched on again, and takes the link of the machine in its place. The
 * third has just failed: no quorum could commit a change that moves the vote.
 */
Test(members, a_vote_moves_only_if_a_quorum_does_without_it)
{
    struct sim *sim = begin(3, 1, 1);
    unsigned leader = sim_leader(sim);
    unsigned gone = scenario_other_server(sim, leader, 0);
    unsigned down = scenario_other_server(sim, leader, gone);

    sim_crash(sim, gone);
    arrive(sim, 4, gone);
    scenario_run_ms(sim, 3000);
    sim_restart(sim, gone);
    sim_isolate(sim, down);
    scenario_run_ms(sim, 300);
    sim_crash(sim, gone);
    sim_crash(sim, down);
    scenario_run_ms(sim, 3000);
    cr_assert(sim_serving(sim, leader) && sim_serving(sim, 4));
    scenario_finish(sim);
}

/* A third of so many members is off, another machine has its number and is
 * about to get its vote, when one more fails with its disk. Then the first
 * machine comes back: a majority of the disks is there. */
static void replace_half(unsigned voters)
{
    struct member members[4];
    struct sim *sim = begin(voters, 1, 1);
    unsigned leader = sim_leader(sim);
    unsigned gone = scenario_other_server(sim, leader, 0);
    unsigned lost = scenario_other_server(sim, leader, gone);

    for (unsigned i = 0; i < voters; i++) {
        members[i] = (struct member){.id = i + 1, .weight = 1};
    }
    cr_assert(sim_change(sim, members, voters)); /* now their data count */
    scenario_run_ms(sim, 1000);
    sim_crash(sim, gone);
    arrive(sim, voters + 1, gone);
    scenario_run_ms(sim, 300);
    sim_isolate(sim, lost);
    scenario_run_ms(sim, 3000);
    cr_assert_eq(sim_leader(sim), 0);
    cr_assert_gt(scenario_mark_count(sim, ZAB_MARK_MEMBERS_TAKEN_BACK), 0);
    sim_crash(sim, lost);
    sim_crash(sim, voters + 1);
    sim_restart(sim, gone);
    scenario_wait_serving(sim, leader);
    scenario_wait_serving(sim, gone);
    scenario_connect(sim, 0, leader);
    scenario_create_znodes(sim, 0, "/n", 3);
    scenario_finish(sim);
}

Test(members, who_was_half_replaced_votes_again)
{
    replace_half(3);
}

/* The fourth has got the change, which the leader takes back. */
Test(members, what_a_leader_takes_back_binds_no_follower)
{
    replace_half(4);
}

/* They know that they belong to an ensemble, and nobody has its data. */
Test(members, who_was_added_founds_no_ensemble)
{
    struct sim *sim = begin(2, 1, 0);

    arrive(sim, 3, 3);
    change(sim, 1, 2, 3);
    scenario_run_ms(sim, 1000);
    for (unsigned id = 1; id <= 3; id++) {
        sim_crash(sim, id);
        sim_wipe(sim, id);
    }
    for (unsigned id = 1; id <= 3; id++) {
        sim_restart(sim, id);
    }
    scenario_run_ms(sim, 5000);
    cr_assert_eq(sim_leader(sim), 0);
    scenario_stop(sim);
}

/* They were there first, and their files are of that time. Others were added
 * since, and have the data. */
Test(members, founders_that_hear_of_a_later_record_found_nothing)
{
    struct member members[5];
    struct sim_options options;
    struct sim *sim;

    scenario_options(&options, 3, 0, 1);
    scenario_small_options(&options);
    options.spares = 2;
    options.old_files = true;
    sim = scenario_start_with(&options);
    arrive(sim, 4, 4);
    arrive(sim, 5, 5);
    for (unsigned i = 0; i < 5; i++) {
        members[i] = (struct member){.id = i + 1, .weight = 1};
    }
    cr_assert(sim_change(sim, members, 5));
    scenario_run_ms(sim, 1000);
    for (unsigned id = 1; id <= 3; id++) {
        sim_crash(sim, id);
        sim_wipe(sim, id);
    }
    for (unsigned id = 1; id <= 3; id++) {
        sim_restart(sim, id);
        scenario_run_ms(sim, 1000); /* the first two hear of it */
    }
    scenario_run_ms(sim, 5000);
    cr_assert_eq(sim_leader(sim), 0);
    scenario_stop(sim);
}

/* One has its copy, but not its vote yet, when the other one is emptied. Their
 * old disks might come back, and be a quorum: so the third does not lead. */
Test(members, two_that_are_emptied_in_a_row_leave_no_quorum)
{
    struct sim *sim = begin(3, 1, 1);
    unsigned leader = sim_leader(sim);
    unsigned a = scenario_other_server(sim, leader, 0),
             b = scenario_other_server(sim, leader, a);

    scenario_connect(sim, 0, leader);
    scenario_create_znodes(sim, 0, "/n", 3);
    sim_crash(sim, a);
    sim_wipe(sim, a);
    sim_restart(sim, a);
    while (!zab_peer_synced(scenario_zab(sim, leader), a)) {
        scenario_run_steps(sim, 1);
    }
    sim_crash(sim, b);
    sim_wipe(sim, b);
    sim_restart(sim, b);
    scenario_run_ms(sim, 5000);
    cr_assert_eq(sim_leader(sim), 0);
    scenario_stop(sim);
}

/* It has failed before any change, and comes back after one. */
Test(members, a_dead_server_can_be_removed_first)
{
    struct sim *sim = begin(3, 1, 1);
    unsigned leader = sim_leader(sim);
    unsigned gone = scenario_other_server(sim, leader, 0);
    unsigned other = scenario_other_server(sim, leader, gone);

    sim_crash(sim, gone);
    change(sim, leader, other, 0);
    scenario_connect(sim, 0, leader);
    scenario_create_znodes(sim, 0, "/n", 3);
    sim_restart(sim, gone);
    scenario_run_ms(sim, 5000);
    cr_assert_not(sim_serving(sim, gone));
    sim_crash(sim, other);
    scenario_run_ms(sim, 5000);
    cr_assert_eq(sim_leader(sim), 0); /* it does not count */
    sim_restart(sim, other);
    scenario_finish(sim);
}

/* The old leader alone had it. It leads again, without those whom it wanted. */
Test(members, a_record_that_was_cut_off_counts_no_more)
{
    struct sim *sim = begin(3, 2, 1);
    unsigned old = sim_leader(sim), next, third;

    arrive(sim, 4, 4);
    arrive(sim, 5, 5);
    sim_isolate(sim, old);
    change(sim, old, 4, 5);
    scenario_run_ms(sim, 10);
    sim_crash(sim, old);
    next = scenario_wait_other_leader(sim, old);
    third = scenario_other_server(sim, old, next);
    scenario_connect(sim, 0, next);
    scenario_create_znodes(sim, 0, "/n", 3);
    for (unsigned id = 1; id <= 5; id++) {
        sim_join(sim, old, id);
    }
    sim_restart(sim, old);
    until_follows(sim, old);
    sim_crash(sim, third);
    sim_crash(sim, 4);
    sim_crash(sim, 5);
    scenario_run_ms(sim, 1000);
    sim_resign(sim, next);
    scenario_run_ms(sim, 100);
    sim_restart(sim, next);
    scenario_wait_leading(sim, old);
    scenario_finish(sim);
}

/* 1 has promised later epochs than the others; then it loses its vote. */
Test(members, who_has_no_vote_any_more_follows_in_spite_of_its_promise)
{
    struct sim *sim = begin(3, 1, 1);
    const struct member members[] = {
        {.id = 1}, {.id = 2, .weight = 1}, {.id = 3, .weight = 1}};
    uint32_t promised = 0;

    sim_crash(sim, 1);
    sim_crash(sim, 2);
    sim_crash(sim, 3);
    sim_restart(sim, 3);
    while (promised < zab_epoch_accepted(scenario_zab(sim, 3)) + 2) {
        sim_restart(sim, 1);
        scenario_wait_phase(sim, 3, "discovery");
        sim_disk_hold(sim, 3, true);
        scenario_run_ms(sim, 20);
        promised = zab_epoch_accepted(scenario_zab(sim, 1));
        sim_crash(sim, 1);
        sim_crash(sim, 3); /* its own promise may be lost */
        sim_disk_hold(sim, 3, false);
        sim_restart(sim, 3);
    }
    sim_restart(sim, 2);
    scenario_wait_serving(sim, 2);
    scenario_wait_serving(sim, 3);
    cr_assert(sim_change(sim, members, 3));
    scenario_run_ms(sim, 1000);
    sim_restart(sim, 1);
    scenario_wait_serving(sim, 1);
    scenario_finish(sim);
}

Test(members, a_leader_that_is_left_out_hands_over)
{
    struct sim *sim = begin(3, 1, 1);
    unsigned old = sim_leader(sim), a = scenario_other_server(sim, old, 0);

    change(sim, a, scenario_other_server(sim, old, a), 0);
    scenario_connect(sim, 0, scenario_wait_other_leader(sim, old));
    scenario_create_znodes(sim, 0, "/n", 3);
    scenario_run_ms(sim, 1000);
    cr_assert_not(sim_serving(sim, old));
    scenario_finish(sim);
}
