/* Tests of a follower: proposals, ACKs, commits. */
#include <criterion/criterion.h>

#include "tests/unit/zab/fixture_learner.h"

static struct fixture fixture;
static struct fixture *const f = &fixture;

static void begin(void)
{
    fixture_init_follower(f, 0);
    run_to_following(f, 5);
}

Test(zab_follower, a_proposal_is_acknowledged_when_it_is_stored)
{
    begin();
    leader_sends_records(f, PEER_PROPOSE, 5, Z(5, 1), 1);
    cr_assert_eq(fixture_op(f, STORE_APPEND)->zxid, Z(5, 1));
    cr_assert_null(fixture_message(f, PEER_ACK));
    fixture_disk_step(f);
    cr_assert_eq(fixture_message(f, PEER_ACK)->zxid, Z(5, 1));
    cr_assert_eq(fixture_message(f, PEER_ACK)->epoch, 5);
    fixture_finish(f);
}

Test(zab_follower, one_ack_covers_all_earlier_proposals)
{
    begin();
    leader_sends_records(f, PEER_PROPOSE, 5, Z(5, 1), 3);
    leader_sends_records(f, PEER_PROPOSE, 5, Z(5, 4), 1);
    fixture_write(f, fixture_pending_writes(f));
    cr_assert_eq(fixture_sent_count(f, PEER_ACK, 0), 1);
    cr_assert_eq(fixture_message(f, PEER_ACK)->zxid, Z(5, 4));
    fixture_finish(f);
}

Test(zab_follower, out_of_order_proposal_closes_the_link)
{
    static const zxid_t wrong[] = {Z(5, 2), Z(5, 4), Z(4, 1), Z(6, 1), 0};

    for (size_t i = 0; i < 5; i++) {
        begin();
        leader_sends_records(f, PEER_PROPOSE, 5, Z(5, 1), 2);
        fixture_clear(f);
        leader_sends_records(f, PEER_PROPOSE, 5, wrong[i], 1);
        fixture_expect_dropped(f, "received a proposal out of order");
        cr_assert_eq(fixture_op_count(f, STORE_APPEND), 0);
        fixture_finish(f);
    }
}

Test(zab_follower, a_proposal_without_payload_breaks_the_link)
{
    begin();
    leader_sends_records(f, PEER_PROPOSE, 5, Z(5, 1), 0);
    fixture_expect_dropped(f, "PROPOSE without records");
    fixture_finish(f);
}

Test(zab_follower, follower_delivers_stored_proposals_up_to_the_committed_zxid)
{
    begin();
    leader_sends_records(f, PEER_PROPOSE, 5, Z(5, 1), 3);
    fixture_settle(f);
    leader_sends_type(f, PEER_COMMIT, 5, Z(5, 2));
    cr_assert_eq(f->delivered, Z(5, 2));
    leader_sends_type(f, PEER_COMMIT, 5, Z(5, 3));
    cr_assert_eq(f->delivered, Z(5, 3));
    fixture_finish(f);
}

Test(zab_follower,
     committed_proposal_is_delivered_but_not_acked_before_its_sync)
{
    begin();
    leader_sends_records(f, PEER_PROPOSE, 5, Z(5, 1), 2);
    leader_sends_type(f, PEER_COMMIT, 5, Z(5, 2));
    cr_assert_eq(f->delivered, Z(5, 2));
    cr_assert_eq(zab_coverage_marks(f->zab)[ZAB_MARK_COMMITTED_AHEAD], 1);
    cr_assert_null(fixture_message(f, PEER_ACK));
    fixture_disk_step(f);
    cr_assert_eq(fixture_message(f, PEER_ACK)->zxid, Z(5, 1));
    fixture_finish(f);
}

Test(zab_follower, delivery_waits_for_the_disk_once_the_memory_is_used_up)
{
    begin();
    fixture_input(
        f, &(struct zab_input){.type = ZAB_IN_TICK, .ahead_memory_max = 600});
    for (uint32_t i = 1; i <= 3; i++) {
        leader_sends_records(f, PEER_PROPOSE, 5, Z(5, i), 1);
        leader_sends_type(f, PEER_COMMIT, 5, Z(5, i));
    }
    cr_assert_eq(f->delivered, Z(5, 2));
    fixture_disk_step(f);
    cr_assert_eq(f->delivered, Z(5, 3));
    fixture_finish(f);
}

/* The log goes from 5.2 to 6.1 and contains none of these zxids. */
Test(zab_follower, commit_of_an_unknown_zxid_closes_the_link)
{
    static const zxid_t wrong[] = {Z(5, 3), Z(5, 9), Z(6, 0), Z(6, 2)};

    for (size_t i = 0; i < 4; i++) {
        fixture_init_follower(f, 0);
        run_to_sync(f, 6);
        leader_sends_records(f, PEER_PROPOSE, 6, Z(5, 1), 2);
        leader_sends_records(f, PEER_PROPOSE, 6, Z(6, 1), 1);
        leader_sends_type(f, PEER_NEW_LEADER, 6, Z(6, 1));
        fixture_settle(f);
        leader_sends_type(f, PEER_UP_TO_DATE, 6, Z(5, 1));
        cr_assert_eq(f->delivered, Z(5, 1));
        leader_sends_type(f, PEER_COMMIT, 6, wrong[i]);
        fixture_expect_dropped(
            f, "COMMIT refers to records that the leader has not sent");
        cr_assert_eq(f->delivered, Z(5, 1));
        cr_assert_eq(zab_committed(f->zab), Z(5, 1));
        fixture_finish(f);
    }
}

Test(zab_follower, older_commit_is_ignored)
{
    begin();
    leader_sends_records(f, PEER_PROPOSE, 5, Z(5, 1), 2);
    fixture_settle(f);
    leader_sends_type(f, PEER_COMMIT, 5, Z(5, 2));
    leader_sends_type(f, PEER_COMMIT, 5, Z(5, 1));
    cr_assert_eq(zab_committed(f->zab), Z(5, 2));
    cr_assert(fixture_in_phase(f, "following"));
    fixture_finish(f);
}

Test(zab_follower, a_commit_of_a_later_epoch_breaks_the_link)
{
    begin();
    leader_sends_type(f, PEER_COMMIT, 5, Z(6, 1));
    fixture_expect_dropped(f, "unexpected COMMIT");
    fixture_finish(f);
}

/* Covers every position of proposals and commits relative to NEW_LEADER and
 * UP_TO_DATE (ZOOKEEPER-4394). */
Test(zab_follower, commits_during_sync_are_delivered_after_up_to_date)
{
    fixture_init_follower(f, 0);
    run_to_sync(f, 5);
    leader_sends_records(f, PEER_PROPOSE, 5, Z(4, 1), 1);
    leader_sends_type(f, PEER_COMMIT, 5, Z(4, 1));
    leader_sends_records(f, PEER_PROPOSE, 5, Z(4, 2), 1);
    leader_sends_type(f, PEER_NEW_LEADER, 5, Z(4, 2));
    leader_sends_type(f, PEER_COMMIT, 5, Z(4, 2));
    leader_sends_records(f, PEER_PROPOSE, 5, Z(5, 1), 1);
    fixture_settle(f);
    leader_sends_records(f, PEER_PROPOSE, 5, Z(5, 2), 1);
    leader_sends_type(f, PEER_COMMIT, 5, Z(5, 1));
    fixture_settle(f);
    cr_assert_eq(f->delivered, 0);
    leader_sends_type(f, PEER_UP_TO_DATE, 5, Z(4, 2));
    cr_assert_eq(f->delivered, Z(5, 1));
    cr_assert_eq(zab_role(f->zab), ZAB_FOLLOWING);
    cr_assert_geq(
        zab_coverage_marks(f->zab)[ZAB_MARK_SYNC_COMMIT_BEFORE_UP_TO_DATE], 3);
    cr_assert_geq(
        zab_coverage_marks(f->zab)[ZAB_MARK_SYNC_PROPOSE_BEFORE_UP_TO_DATE], 2);
    fixture_finish(f);
}

Test(zab_follower, lagging_learner_delivers_commits_but_does_not_serve)
{
    fixture_init_follower(f, 0);
    run_to_sync(f, 5);
    leader_sends_records(f, PEER_PROPOSE, 5, Z(5, 1), 2);
    leader_sends_type(f, PEER_COMMIT, 5, Z(5, 1));
    fixture_settle(f);
    cr_assert_eq(f->delivered, Z(5, 1));
    cr_assert_eq(zab_role(f->zab), ZAB_LOOKING);
    fixture_finish(f);
}

Test(zab_follower, resynchronizing_learner_delivers_commits_but_does_not_vote)
{
    fixture_init_recovering(f);
    run_to_ack_epoch(f, 5);
    leader_sends_type(f, PEER_SYNC_SNAP, 5, Z(5, 7));
    leader_sends_chunk(f, 5, 1, true);
    fixture_settle(f);
    leader_sends_records(f, PEER_PROPOSE, 5, Z(5, 8), 2);
    leader_sends_type(f, PEER_COMMIT, 5, Z(5, 8));
    fixture_settle(f);
    cr_assert_eq(f->delivered, Z(5, 8));
    cr_assert_eq(zab_role(f->zab), ZAB_LOOKING);
    fixture_link(f, PEER_LINK_LEADER, FIXTURE_LEADER_ID, false);
    run_to_follower_info(f);
    cr_assert_not(fixture_message(f, PEER_FOLLOWER_INFO)->follower_info.voting);
    fixture_finish(f);
}

/* Early ACKs advance the leader's send window, but count toward a quorum only
 * from ACK_NEW_LEADER onward (ZOOKEEPER-4685). */
Test(zab_follower,
     proposals_are_acknowledged_even_before_the_new_leader_message)
{
    fixture_init_follower(f, 0);
    run_to_sync(f, 5);
    leader_sends_records(f, PEER_PROPOSE, 5, Z(4, 1), 1);
    fixture_settle(f);
    cr_assert_eq(fixture_message(f, PEER_ACK)->zxid, Z(4, 1));
    fixture_clear(f);
    leader_sends_type(f, PEER_NEW_LEADER, 5, Z(4, 1));
    leader_sends_records(f, PEER_PROPOSE, 5, Z(5, 1), 1);
    fixture_settle(f);
    cr_assert_eq(fixture_message(f, PEER_ACK_NEW_LEADER)->zxid, Z(4, 1));
    cr_assert_eq(fixture_message(f, PEER_ACK)->zxid, Z(5, 1));
    cr_assert_eq(fixture_sent_count(f, PEER_ACK, 0), 1);
    fixture_finish(f);
}

Test(zab_follower, observer_delivers_transactions_from_inform_messages)
{
    fixture_init_observer(f);
    run_to_following(f, 5);
    leader_sends_records(f, PEER_INFORM, 5, Z(5, 1), 2);
    cr_assert_eq(f->delivered, Z(5, 2));
    cr_assert_null(fixture_message(f, PEER_ACK));
    fixture_settle(f);
    cr_assert_eq(fixture_message(f, PEER_ACK)->zxid, Z(5, 2));
    cr_assert_eq(zab_coverage_marks(f->zab)[ZAB_MARK_OBSERVER_INFORMED], 1);
    fixture_finish(f);
}

Test(zab_follower, uncommitted_records_are_not_delivered_at_startup)
{
    begin();
    leader_sends_records(f, PEER_PROPOSE, 5, Z(5, 1), 3);
    fixture_settle(f);
    leader_sends_type(f, PEER_COMMIT, 5, Z(5, 1));
    leader_sends_records(f, PEER_PROPOSE, 5, Z(5, 4), 1);
    fixture_settle(f);
    fixture_crash(f);
    f->delivered = 0;
    fixture_start_learner(f);
    cr_assert_eq(f->delivered, Z(5, 1));
    cr_assert_eq(zab_last_logged_zxid(f->zab), Z(5, 4));
    fixture_finish(f);
}
