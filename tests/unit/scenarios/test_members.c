/* Tests of membership changes. Each rule in docs/internals/zab.md#members has a
 * scenario that would break a simpler protocol. A data ID is stored with a
 * server's data, and distinguishes a machine from a replacement that has the
 * same server ID. */
#include <criterion/criterion.h>
#include <string.h>

#include "tests/unit/scenarios/scenario.h"

/* Starts voters, observers, and spare machines that are not members yet. */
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

/* Starts a machine and waits until it has synchronized as a non-member. */
static void arrive(struct sim *sim, unsigned machine, unsigned number)
{
    sim_arrive(sim, machine, number);
    until_follows(sim, number);
}

/* Makes these servers the voters, and removes all other members. */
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

/* The record reaches only the new members, and then the leader crashes. */
Test(members, added_voters_cannot_elect_a_leader_without_the_old_majority)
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

/* Server 4 was an observer when the old leader froze, and has since become a
 * voter. Server 4 loses its disk, including a write that server 5 lacks. Then
 * the old leader, which server 4's configuration still lists, resumes. */
Test(members, wiped_voter_does_not_recover_from_a_deposed_leader)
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
    sim_crash(sim, 4); /* so that the record has no data ID for server 4 */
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

/* At startup, a server reads only the log after the checkpoint. */
Test(members, membership_is_restored_from_a_checkpoint)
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

/* Server 2 is a voter according to a record that only the old leader has. */
Test(members, new_voter_votes_before_it_has_the_membership_record)
{
    struct sim *sim = begin(1, 1, 1);

    arrive(sim, 2, 2);
    sim_cut(sim, 1, 2);
    change(sim, 1, 2, 0);
    scenario_run_ms(sim, 10);
    sim_crash(sim, 1);
    /* Server 2 closes its link and drops the messages in flight. */
    scenario_run_ms(sim, 2000);
    sim_restart(sim, 1);
    scenario_finish(sim);
}

/* The ensemble grows from server 1 to servers 1, 2 and 3. Server 1 crashes
 * before it learns that the change is complete. */
Test(members, former_single_voter_cannot_lead_alone)
{
    struct sim *sim = begin(1, 2, 1);

    arrive(sim, 2, 2);
    arrive(sim, 3, 3);
    change(sim, 1, 2, 3);
    scenario_run_ms(sim, 5); /* all servers have the JOINT record */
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
Test(members, wiped_first_server_with_a_stale_config_causes_split_brain)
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

/* Another machine takes over a voter's ID. The old machine then restarts
 * alongside a lagging voter. */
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

/* The old machine restarts and takes over the link of its replacement. The
 * third voter has just failed, so no quorum could commit a change that moves
 * the vote. */
Test(members, replacement_machine_stays_a_voter_while_the_quorum_depends_on_it)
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

/* One voter is down, and a replacement with the same ID is about to receive its
 * vote when another voter fails permanently. The old machine then returns, so a
 * majority of the original disks is available. */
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
    cr_assert(sim_change(sim, members, voters)); /* records the data IDs */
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

Test(members, old_machine_votes_again_after_an_incomplete_replacement)
{
    replace_half(3);
}

/* The fourth voter has received the change that the leader rolls back. */
Test(members,
     follower_discards_a_machine_replacement_that_the_leader_rolled_back)
{
    replace_half(4);
}

/* The servers know that they belong to an existing ensemble, but none of them
 * has its data. */
Test(members, wiped_servers_do_not_bootstrap_after_a_membership_change)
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

/* The original servers still have their original configuration files. Only the
 * servers that were added later have the data. */
Test(members, wiped_servers_do_not_bootstrap_if_added_servers_have_data)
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
        /* Servers 1 and 2 learn of the later record. */
        scenario_run_ms(sim, 1000);
    }
    scenario_run_ms(sim, 5000);
    cr_assert_eq(sim_leader(sim), 0);
    scenario_stop(sim);
}

/* The second voter is wiped when the first has resynchronized but has not
 * regained its vote. Their old disks could return and form a quorum, so the
 * third voter must not lead. */
Test(members, wiping_two_voters_in_quick_succession_leaves_no_quorum)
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

/* The server crashes before the first membership change and returns after
 * it. */
Test(members, first_membership_change_can_remove_a_crashed_server)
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
    cr_assert_eq(sim_leader(sim), 0); /* the removed server has no vote */
    sim_restart(sim, other);
    scenario_finish(sim);
}

/* Only the old leader had the record. It later leads again without the servers
 * that the record would have added. */
Test(members, truncated_membership_record_has_no_effect)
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

/* Server 1 accepts a later epoch than the other servers and then loses its
 * vote. */
Test(members, demoted_voter_follows_despite_a_higher_accepted_epoch)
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
        sim_crash(sim, 3); /* server 3 may lose its accepted epoch */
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

Test(members, removed_leader_hands_over_and_stops_serving)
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
