/* Checks when the exit of a voter is evidence that ends the restart wait.
 * During that wait, an election that depends on a restarted voter waits for the
 * absent voters, because the restarted voter's disk may be outdated. */
#include "tests/unit/zab/restart_fixture.h"

Test(zab_restart_wait, exit_of_a_partitioned_voter_does_not_end_the_wait)
{
    begin(3);
    stop(third);
    net_isolate(&net, follower);
    stop(follower);
    net_join_all(&net);
    net_start(&net, follower);
    expect_wait(follower);
    finish();
}

Test(zab_restart_wait, exit_after_a_peer_timeout_does_not_end_the_wait)
{
    begin(3);
    stop(third);
    net_hold(&net, leader, follower, true);
    net_run(&net, ELECTION);
    stop(follower);
    net_join_all(&net);
    net_start(&net, follower);
    expect_wait(follower);
    finish();
}

Test(zab_restart_wait, a_lagging_follower_does_not_end_the_wait)
{
    begin(3);
    net_hold(&net, third, leader, true);
    net.servers[third].disk_held = true;
    cr_assert_neq(net_propose(&net, leader), 0);
    net_settle(&net);
    stop(follower);
    stop(leader);
    net.servers[third].disk_held = false;
    net_join_all(&net);
    net_start(&net, leader);
    expect_wait(third);
    finish();
}

/* The leader has good evidence at first. It is then partitioned or paused for
 * so long that the other voters stop waiting for it. */
Test(zab_restart_wait,
     exit_evidence_expires_before_the_other_voters_can_elect_a_leader)
{
    for (unsigned variant = 0; variant < 3; variant++) {
        struct zab_input late = {.type = ZAB_IN_TICK,
                                 .ticks_late = WAIT + ELECTION};

        begin(3);
        stop(third);
        /* In variant 2, the leader reads of the exit only after its pause. */
        net.servers[leader].paused = variant == 2;
        stop(follower);
        net.servers[leader].paused = variant != 0;
        net_isolate(&net, leader);
        net_start_all(&net);
        net_run(&net, WAIT + ELECTION / 2);
        cr_assert(net_serving(&net, follower));
        cr_assert_neq(net_propose(&net, follower) | net_propose(&net, third),
                      0);
        net_settle(&net);
        stop(third);
        stop(follower);
        revert_disk(follower);
        net_join_all(&net);
        net_start(&net, follower);
        net_run(&net, variant != 0 ? 5 : 0);
        if (variant != 0) {
            /* The server still believes that it is the leader. */
            cr_assert_eq(net_role(&net, leader), ZAB_LEADING);
            net.servers[leader].paused = false;
            net_input(&net, leader, &late);
        }
        expect_wait(follower);
        finish();
    }
}

/* Server 5 has evidence about server 1, with server 2 as the other witness. */
Test(zab_restart_wait, exit_evidence_does_not_apply_to_a_later_epoch)
{
    begin(5);
    cr_assert_eq(leader, 5);
    net_isolate(&net, 3);
    net_isolate(&net, 4);
    net_run(&net, 2);
    stop(1);
    net_join_all(&net);
    net_isolate(&net, 5);
    net_start(&net, 1);
    net_run(&net, ELECTION);
    net_isolate(&net, 2);
    cr_assert_neq(net_propose(&net, 4), 0);
    net_settle(&net);
    stop(1);
    stop(3);
    stop(4);
    revert_disk(1);
    net_join_all(&net);
    net_start(&net, 1);
    expect_wait(5);
    finish();
}

/* Server 4 sees server 1 exit, but does not see it rejoin through server 5. */
Test(zab_restart_wait, exit_evidence_is_invalid_once_the_voter_rejoins)
{
    begin(5);
    cr_assert_eq(leader, 5);
    net_cut(&net, 1, 2);
    net_cut(&net, 1, 3);
    net_run(&net, 2);
    stop(1);
    net_cut(&net, 1, 4);
    net_start(&net, 1);
    net_run_until(&net, net_all_equal, ELECTION);
    for (unsigned id = 1; id <= 3; id++) {
        net_join(&net, id, id % 3 + 1);
        net_cut(&net, id, 4);
        net_cut(&net, id, 5);
    }
    net_run(&net, ELECTION);
    cr_assert_neq(net_propose(&net, 3), 0);
    net_settle(&net);
    for (unsigned id = 1; id <= 3; id++) {
        stop(id);
    }
    revert_disk(1);
    net_join_all(&net);
    net_start(&net, 1);
    net_run(&net, ELECTION);
    cr_assert_eq(net_leader(&net), 0);
    finish();
}

Test(zab_restart_wait,
     a_witnessed_exit_remains_valid_while_the_voter_loads_data)
{
    begin(3);
    stop(third);
    stop(follower);
    net_start(&net, follower);
    net.servers[follower].disk_held = true;
    net_run(&net, 2 * WAIT);
    net.servers[follower].disk_held = false;
    write_value();
    finish();
}

/* A voter with a stalled disk names no candidate either, but its wait is
 * already running. */
Test(zab_restart_wait, exit_evidence_expires_while_the_voter_abstains)
{
    begin(3);
    stop(third);
    stop(follower);
    net_start(&net, follower);
    net.servers[follower].disk_held = true;
    net.servers[follower].zab->election.round = 1;
    net_run(&net, 2 * WAIT);
    net.servers[follower].disk_held = false;
    expect_wait(follower);
    finish();
}

/* The leader is the only witness of two of five voters. After a restart, these
 * voters can form a quorum with the two others and do not wait for it. */
Test(zab_restart_wait, exit_with_too_few_witnesses_does_not_end_the_wait)
{
    unsigned fourth, fifth;

    begin(5);
    fourth = third % 5 + 1;
    fifth = fourth % 5 + 1;
    stop(fourth);
    stop(fifth);
    net_cut(&net, follower, third);
    net_run(&net, 2);
    stop(follower);
    stop(third);
    net_join_all(&net);
    net_start(&net, follower);
    net_start(&net, fourth);
    expect_wait(follower);
    finish();
}
