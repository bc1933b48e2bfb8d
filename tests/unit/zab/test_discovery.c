/* Tests how a leader establishes a new epoch. The test acts as its peers. */
#include <criterion/criterion.h>

#include "tests/unit/zab/fixture_leader.h"

/* Connects a learner and sends its FOLLOWER_INFO. */
static void come(struct fixture *f, uint64_t id, uint32_t accepted)
{
    peer_connect(f, id, true);
    peer_follower_info(f, id, accepted);
}

static void expect_drop(const struct peer_msg *msg)
{
    struct fixture f;

    fixture_init_leader(&f, 5, 0);
    fixture_add_epoch(&f, 3, 5);
    fixture_elect(&f);
    come(&f, 2, 3);
    come(&f, 3, 3);
    cr_assert_eq(f.epoch, 4);
    cr_assert_null(fixture_dropped(&f, 2));
    peer_sends(&f, 2, msg);
    cr_assert_not_null(fixture_dropped(&f, 2));
    cr_assert_not_null(fixture_dropped(&f, 2)->why);
    cr_assert(fixture_in_phase(&f, "discovery"));
    fixture_finish(&f);
}

Test(zab_discovery, new_epoch_exceeds_all_accepted_epochs)
{
    struct fixture f;

    fixture_init_leader(&f, 3, 0);
    fixture_add_epoch(&f, 3, 5);
    fixture_elect(&f);
    come(&f, 2, 7);
    cr_assert_eq(fixture_sent(&f, PEER_NEW_EPOCH, 2)->msg.epoch, 8);
    cr_assert_eq(fixture_op(&f, STORE_EPOCHS)->epoch_accepted, 8);
    cr_assert_eq(fixture_op(&f, STORE_EPOCHS)->epoch_current, 3);
    fixture_finish(&f);
}

Test(zab_discovery, new_epoch_waits_for_follower_info_from_a_quorum)
{
    struct fixture f;

    fixture_init_leader(&f, 5, 1);
    fixture_add_epoch(&f, 3, 5);
    fixture_elect(&f);
    come(&f, 2, 3);
    come(&f, 6, 3); /* Server 6 is an observer. */
    cr_assert_null(fixture_sent(&f, PEER_NEW_EPOCH, 2));
    cr_assert_eq(fixture_pending_writes(&f), 0);
    come(&f, 3, 3);
    /* A single message goes to all learners. */
    cr_assert_eq(fixture_sent(&f, PEER_NEW_EPOCH, 2)->peers,
                 BIT(1) | BIT(2) | BIT(5));
    come(&f, 4, 3); /* A later learner gets the epoch immediately. */
    cr_assert_eq(fixture_sent(&f, PEER_NEW_EPOCH, 4)->msg.epoch, 4);
    fixture_finish(&f);
}

Test(zab_discovery, leader_waits_until_its_accepted_epoch_is_durable)
{
    struct fixture f;
    struct learner_history has;

    fixture_init_leader(&f, 3, 0);
    fixture_add_epoch(&f, 3, 5);
    fixture_elect(&f);
    has = fixture_history(&f);
    come(&f, 2, 3);
    come(&f, 3, 3);
    peer_ack_epoch(&f, 2, &has);
    peer_ack_epoch(&f, 3, &has);
    cr_assert(fixture_in_phase(&f, "discovery"));
    cr_assert_null(fixture_sent(&f, PEER_SYNC_DIFF, 2));
    fixture_write_all(&f);
    cr_assert_not_null(fixture_sent(&f, PEER_SYNC_DIFF, 2));
    cr_assert_eq(fixture_op(&f, STORE_EPOCHS)->epoch_current, 4);
    fixture_finish(&f);
}

Test(zab_discovery,
     quorum_excludes_ack_epoch_from_observers_or_flagged_as_uncounted)
{
    struct fixture f;
    struct learner_history has;

    fixture_init_leader(&f, 5, 1);
    fixture_add_epoch(&f, 3, 5);
    fixture_elect(&f);
    has = fixture_history(&f);
    for (uint64_t id = 2; id <= 6; id++) {
        come(&f, id, 3);
    }
    fixture_write_all(&f);
    peer_ack_epoch(&f, 2, &has);
    peer_ack_epoch(&f, 6, &has); /* An observer claims to be counted. */
    has.counted = false;
    peer_ack_epoch(&f, 3, &has);
    cr_assert(fixture_in_phase(&f, "discovery"));
    has.counted = true;
    peer_ack_epoch(&f, 4, &has);
    cr_assert(fixture_in_phase(&f, "sync"));
    fixture_finish(&f);
}

Test(zab_discovery, recovering_voter_does_not_count_toward_the_quorum)
{
    struct fixture f;
    struct learner_history has;

    fixture_init_leader(&f, 3, 0);
    fixture_add_epoch(&f, 3, 5);
    fixture_elect(&f);
    peer_connect(&f, 2, true);
    peer_follower_info_recovering(&f, 2);
    cr_assert_null(fixture_sent(&f, PEER_NEW_EPOCH, 2));
    come(&f, 3, 3);
    cr_assert_not_null(fixture_sent(&f, PEER_NEW_EPOCH, 2));
    fixture_write_all(&f);
    has = (struct learner_history){.counted = true, .whole = true};
    peer_ack_epoch(&f, 2, &has);
    cr_assert(fixture_in_phase(&f, "discovery"));
    has = fixture_history(&f);
    peer_ack_epoch(&f, 3, &has);
    fixture_write_all(&f);
    cr_assert(fixture_in_phase(&f, "sync"));
    fixture_finish(&f);
}

Test(zab_discovery, follower_info_received_during_the_election_is_kept)
{
    struct fixture f;

    fixture_init_leader(&f, 3, 0);
    fixture_add_epoch(&f, 3, 5);
    f.early_follower_info = true;
    fixture_elect(&f);
    cr_assert_eq(f.epoch, 7);
    fixture_finish(&f);
}

Test(zab_discovery, epoch_is_raised_if_a_voter_has_already_accepted_it)
{
    struct fixture f;
    struct learner_history has;

    fixture_init_leader(&f, 5, 0);
    fixture_add_epoch(&f, 3, 5);
    fixture_elect(&f);
    has = fixture_history(&f);
    come(&f, 2, 3);
    come(&f, 3, 3);
    cr_assert_eq(f.epoch, 4);
    peer_ack_epoch(&f, 2, &has);
    come(&f, 4, 4); /* It has promised epoch 4 to another leader. */
    cr_assert_eq(fixture_sent(&f, PEER_NEW_EPOCH, 2)->msg.epoch, 5);
    cr_assert_eq(fixture_sent(&f, PEER_NEW_EPOCH, 4)->msg.epoch, 5);
    cr_assert_eq(fixture_op(&f, STORE_EPOCHS)->epoch_accepted, 5);
    cr_assert_eq(fixture_mark(&f, ZAB_MARK_EPOCH_RACE), 1);
    fixture_write_all(&f);
    /* A late promise for the previous epoch is ignored without an error. */
    f.epoch = 4;
    peer_ack_epoch(&f, 3, &has);
    cr_assert_null(fixture_dropped(&f, 3));
    f.epoch = 5;
    peer_ack_epoch(&f, 2, &has);
    cr_assert(fixture_in_phase(&f, "discovery"));
    peer_ack_epoch(&f, 3, &has);
    cr_assert(fixture_in_phase(&f, "sync"));
    fixture_finish(&f);
}

Test(zab_discovery, leader_steps_down_if_a_follower_has_a_newer_history)
{
    for (unsigned i = 0; i < 3; i++) {
        struct fixture f;
        struct learner_history has;

        fixture_init_leader(&f, 5, 0);
        fixture_add_epoch(&f, 3, 5);
        fixture_elect(&f);
        come(&f, 2, 3);
        come(&f, 3, 3);
        has = fixture_history(&f);
        if (i == 0) {
            has.last = has.ends[0] = Z(3, 6);
        } else if (i == 1) {
            has.epoch_current = 4;
        } else {
            has.epoch_current = 2; /* The log is longer but not newer. */
            has.last = has.ends[0] = Z(3, 6);
        }
        peer_ack_epoch(&f, 2, &has);
        cr_assert_eq(fixture_in_phase(&f, "election"), i < 2);
        cr_assert_eq(fixture_mark(&f, ZAB_MARK_LEADER_BEHIND), i < 2);
        cr_assert_eq(fixture_dropped(&f, 2) != NULL, i < 2);
        fixture_finish(&f);
    }
}

/* Once a quorum has promised, the leader's history takes precedence. */
Test(zab_discovery,
     longer_log_of_a_follower_that_joins_after_discovery_is_truncated)
{
    struct fixture f;
    struct learner_history has;

    fixture_init_leader(&f, 5, 0);
    fixture_add_epoch(&f, 3, 5);
    fixture_elect(&f);
    has = fixture_history(&f);
    for (uint64_t id = 2; id <= 4; id++) {
        come(&f, id, 3);
    }
    fixture_write_all(&f);
    peer_ack_epoch(&f, 2, &has);
    peer_ack_epoch(&f, 3, &has);
    cr_assert(fixture_in_phase(&f, "sync"));
    has.last = has.ends[0] = Z(3, 6);
    peer_ack_epoch(&f, 4, &has);
    cr_assert_eq(fixture_sent(&f, PEER_SYNC_TRUNC, 4)->msg.zxid, Z(3, 5));
    fixture_finish(&f);
}

Test(zab_discovery,
     maximum_epoch_is_fatal_in_the_leader_but_only_disconnects_a_follower)
{
    struct fixture f;

    fixture_init_leader(&f, 3, 0);
    fixture_add_epoch(&f, 3, 5);
    f.durable.epoch_accepted = UINT32_MAX;
    fixture_elect(&f);
    come(&f, 2, 3);
    cr_assert_neq(fixture_find(&f, ZAB_FATAL, 0), SIZE_MAX);
    fixture_finish(&f);

    fixture_init_leader(&f, 3, 0);
    fixture_add_epoch(&f, 3, 5);
    fixture_elect(&f);
    come(&f, 2, UINT32_MAX); /* A peer's claim must not be fatal. */
    cr_assert_not_null(fixture_dropped(&f, 2));
    come(&f, 3, UINT32_MAX - 1);
    cr_assert_eq(f.epoch, UINT32_MAX);
    fixture_finish(&f);
}

Test(zab_discovery, leader_creates_a_cluster_id_only_if_it_has_none)
{
    for (unsigned i = 0; i < 2; i++) {
        struct fixture f;
        uint8_t expected = i == 0 ? 0xab : 0x77;

        fixture_init_leader(&f, 3, 0);
        fixture_add_epoch(&f, 3, 5);
        f.durable.cluster_id[0] = i == 0 ? 0 : 0x77;
        fixture_elect(&f);
        come(&f, 2, 3);
        cr_assert_eq(
            fixture_sent(&f, PEER_NEW_EPOCH, 2)->msg.new_epoch.cluster_id[0],
            expected);
        cr_assert_eq(fixture_op(&f, STORE_EPOCHS)->cluster_id[0], expected);
        fixture_finish(&f);
    }
}

Test(zab_discovery, protocol_violation_closes_the_learner_link)
{
    static const zxid_t falling[] = {Z(3, 1), Z(2, 1)};
    static const zxid_t beyond[] = {Z(3, 6)};
    struct peer_msg ack = {.type = PEER_ACK_EPOCH,
                           .epoch = 4,
                           .zxid = Z(3, 5),
                           .ack_epoch.counted = true,
                           .ack_epoch.whole = true,
                           .ack_epoch.epoch_current = 3};
    struct peer_msg msg = ack;

    msg.epoch = 5;
    expect_drop(&msg);
    msg = ack;
    msg.ack_epoch.epoch_ends = falling;
    msg.ack_epoch.epoch_ends_count = 2;
    expect_drop(&msg);
    msg.ack_epoch.epoch_ends = beyond;
    msg.ack_epoch.epoch_ends_count = 1;
    expect_drop(&msg);
    msg = ack;
    msg.ack_epoch.checkpoint = Z(3, 6);
    expect_drop(&msg);
    msg = (struct peer_msg){.type = PEER_FOLLOWER_INFO, .epoch = 3};
    expect_drop(&msg);
    msg = (struct peer_msg){.type = PEER_ACK_NEW_LEADER, .epoch = 4};
    expect_drop(&msg);
    msg = (struct peer_msg){.type = PEER_ACK, .epoch = 4};
    expect_drop(&msg);
    msg = (struct peer_msg){.type = PEER_PONG, .ping.number = 1};
    expect_drop(&msg);
    msg = (struct peer_msg){.type = PEER_SNAP_ACK, .epoch = 4};
    expect_drop(&msg);
}

Test(zab_discovery, duplicate_ack_epoch_closes_the_link)
{
    struct fixture f;
    struct learner_history has;

    fixture_init_leader(&f, 5, 0);
    fixture_add_epoch(&f, 3, 5);
    fixture_elect(&f);
    has = fixture_history(&f);
    come(&f, 2, 3);
    come(&f, 3, 3);
    peer_ack_epoch(&f, 2, &has);
    peer_ack_epoch(&f, 2, &has);
    cr_assert_not_null(fixture_dropped(&f, 2));
    fixture_finish(&f);
}

Test(zab_discovery, established_leader_sends_its_current_epoch)
{
    struct fixture f;

    fixture_init_leader(&f, 3, 1);
    fixture_add_epoch(&f, 3, 5);
    fixture_lead(&f, BIT(2));
    come(&f, 3, 4); /* It promised epoch 4 to this leader or a failed one. */
    cr_assert_eq(fixture_sent(&f, PEER_NEW_EPOCH, 3)->msg.epoch, 4);
    come(&f, 4, 9); /* An observer's accepted epoch is irrelevant. */
    cr_assert_eq(fixture_sent(&f, PEER_NEW_EPOCH, 4)->msg.epoch, 4);
    cr_assert(fixture_in_phase(&f, "leading"));
    fixture_finish(&f);
}

/* During synchronization, a voter with a higher epoch cannot follow the leader.
 * If the quorum needs that voter, a new election begins. Otherwise, the voter
 * waits. */
Test(zab_discovery, sync_is_abandoned_if_a_needed_voter_has_a_higher_epoch)
{
    struct fixture f;
    struct learner_history has;

    fixture_init_leader(&f, 3, 0);
    fixture_add_epoch(&f, 3, 5);
    fixture_elect(&f);
    has = fixture_history(&f);
    come(&f, 2, 3);
    fixture_write_all(&f);
    peer_ack_epoch(&f, 2, &has);
    cr_assert(fixture_in_phase(&f, "sync"));
    come(&f, 3, 8);
    cr_assert(fixture_in_phase(&f, "sync"));
    peer_connect(&f, 3, false);
    peer_connect(&f, 2, false);
    come(&f, 3, 8);
    cr_assert(fixture_in_phase(&f, "election"));
    fixture_finish(&f);
}

/* ---- Changing the epoch in place, without an election */

Test(zab_discovery, higher_voter_epoch_starts_a_new_epoch_without_election)
{
    struct fixture f;
    struct learner_history has;

    fixture_init_leader(&f, 3, 0);
    fixture_add_epoch(&f, 3, 5);
    fixture_lead(&f, BIT(2));
    come(&f, 3, 7);
    cr_assert(fixture_in_phase(&f, "discovery"));
    cr_assert_eq(fixture_mark(&f, ZAB_MARK_EPOCH_IN_PLACE_VOTER), 1);
    cr_assert_eq(f.epoch, 8);
    cr_assert_not_null(fixture_sent(&f, PEER_NEW_EPOCH, 2));
    cr_assert_not_null(fixture_sent(&f, PEER_NEW_EPOCH, 3));
    cr_assert_eq(zab_role(f.zab), ZAB_LEADING);
    cr_assert_not(zab_can_propose(f.zab));
    cr_assert(zab_peer_synced(f.zab, 2));
    fixture_write_all(&f);
    has = fixture_history(&f);
    has.epoch_current = 4;
    peer_ack_epoch(&f, 2, &has);
    /* The follower is already synchronized, so it gets no SYNC_DIFF. */
    cr_assert_null(fixture_sent(&f, PEER_SYNC_DIFF, 2));
    cr_assert_eq(fixture_sent(&f, PEER_NEW_LEADER, 2)->msg.zxid, Z(3, 5));
    fixture_write_all(&f);
    peer_ack_new_leader(&f, 2, Z(3, 5));
    cr_assert(fixture_in_phase(&f, "leading"));
    cr_assert_not_null(fixture_sent(&f, PEER_UP_TO_DATE, 2));
    cr_assert_eq(zab_next_zxid(f.zab), Z(8, 1));
    has = fixture_history(&f);
    peer_ack_epoch(&f, 3, &has);
    cr_assert_not_null(fixture_sent(&f, PEER_NEW_LEADER, 3));
    cr_assert_null(fixture_dropped(&f, 2));
    fixture_finish(&f);
}

Test(zab_discovery, in_place_epoch_changes_are_rate_limited)
{
    struct fixture f;
    struct learner_history has;

    fixture_init_leader(&f, 3, 0);
    fixture_add_epoch(&f, 3, 5);
    fixture_lead(&f, BIT(2));
    come(&f, 3, 7);
    fixture_write_all(&f);
    has = fixture_history(&f);
    peer_ack_epoch(&f, 2, &has);
    fixture_write_all(&f);
    peer_ack_new_leader(&f, 2, Z(3, 5));
    cr_assert(fixture_in_phase(&f, "leading"));
    peer_connect(&f, 3, false);
    come(&f, 3, 20);
    cr_assert(fixture_in_phase(&f, "leading"));
    fixture_heartbeats(&f, 49, BIT(2));
    cr_assert(fixture_in_phase(&f, "leading"));
    fixture_heartbeats(&f, 1, BIT(2));
    cr_assert(fixture_in_phase(&f, "discovery"));
    cr_assert_eq(f.epoch, 21);
    fixture_finish(&f);
}

Test(zab_discovery, in_place_epoch_change_waits_for_pending_proposals)
{
    struct fixture f;

    fixture_init_leader(&f, 3, 0);
    fixture_add_epoch(&f, 3, 5);
    fixture_lead(&f, BIT(2));
    fixture_propose(&f, 10);
    come(&f, 3, 7);
    cr_assert(fixture_in_phase(&f, "draining"));
    cr_assert_not(zab_can_propose(f.zab));
    fixture_write_all(&f);
    cr_assert(fixture_in_phase(&f, "draining"));
    peer_ack(&f, 2, Z(4, 1));
    cr_assert(fixture_in_phase(&f, "discovery"));
    cr_assert_lt(fixture_find_sent(&f, PEER_COMMIT, 2, 0),
                 fixture_find_sent(&f, PEER_NEW_EPOCH, 2, 0));
    fixture_finish(&f);
}

Test(zab_discovery, in_place_epoch_change_drops_unsynchronized_learners)
{
    struct fixture f;

    fixture_init_leader(&f, 5, 0);
    fixture_add_epoch(&f, 3, 5);
    fixture_lead(&f, BIT(2) | BIT(3));
    come(&f, 4, 3); /* Its NEW_EPOCH for the old epoch is in flight. */
    come(&f, 5, 7);
    cr_assert(fixture_in_phase(&f, "discovery"));
    cr_assert_not_null(fixture_dropped(&f, 4));
    cr_assert_null(fixture_dropped(&f, 5));
    cr_assert_not(zab_peer_synced(f.zab, 4));
    fixture_finish(&f);
}

/* ACKs and PONGs of the previous epoch may cross NEW_EPOCH. However, a history
 * that differs from what the leader has sent is a protocol violation. */
Test(zab_discovery, in_place_epoch_change_tolerates_late_acks_and_pongs)
{
    struct fixture f;
    struct learner_history has;

    fixture_init_leader(&f, 5, 0);
    fixture_add_epoch(&f, 3, 5);
    fixture_lead(&f, BIT(2) | BIT(3));
    fixture_propose(&f, 10);
    fixture_write_all(&f);
    peer_ack(&f, 2, Z(4, 1));
    come(&f, 4, 7);
    cr_assert(fixture_in_phase(&f, "draining"));
    fixture_next_barrier(&f);
    peer_pong(&f, 2, 1);
    peer_ack(&f, 3, Z(4, 1));
    cr_assert(fixture_in_phase(&f, "discovery"));
    f.epoch = 4;
    peer_ack(&f, 2, Z(4, 1));
    peer_pong(&f, 3, 1);
    cr_assert_null(fixture_dropped(&f, 2));
    cr_assert_null(fixture_dropped(&f, 3));
    f.epoch = 8;
    has = fixture_history(&f);
    peer_ack_epoch(&f, 2, &has); /* This history lacks 4.1. */
    cr_assert_not_null(fixture_dropped(&f, 2));
    fixture_finish(&f);
}

Test(zab_discovery, in_place_epoch_change_times_out_without_a_quorum)
{
    struct fixture f;

    fixture_init_leader(&f, 5, 0);
    fixture_add_epoch(&f, 3, 5);
    fixture_lead(&f, BIT(2) | BIT(3));
    come(&f, 4, 7);
    cr_assert(fixture_in_phase(&f, "discovery"));
    fixture_write_all(&f); /* A slow disk would extend the timeout. */
    fixture_heartbeats(&f, 35, BIT(2) | BIT(3) | BIT(4));
    cr_assert(fixture_in_phase(&f, "discovery"));
    fixture_heartbeats(&f, 1, 0);
    cr_assert(fixture_in_phase(&f, "election"));
    cr_assert_eq(zab_role(f.zab), ZAB_LOOKING);
    fixture_finish(&f);
}

Test(zab_discovery, reconnecting_learner_does_not_extend_the_timeout)
{
    struct fixture f;
    unsigned ticks = 0;

    fixture_init_leader(&f, 5, 0);
    fixture_add_epoch(&f, 3, 5);
    fixture_elect(&f);
    for (; fixture_in_phase(&f, "discovery") && ticks < 500; ticks += 10) {
        peer_connect(&f, 2, true);
        peer_follower_info(&f, 2, 3);
        fixture_tick(&f, 10);
    }
    cr_assert_lt(ticks, 100);
    fixture_finish(&f);
}

/* While the leader was paused, the learner may have lost its disk and followed
 * another leader, which has committed transactions that this leader lacks. */
Test(zab_discovery, ack_epoch_counts_only_after_a_pong_on_the_same_link)
{
    struct fixture f;
    struct learner_history has;

    fixture_init_leader(&f, 3, 0);
    fixture_add_epoch(&f, 3, 5);
    fixture_elect(&f);
    f.ignore_discovery_pings = true;
    has = fixture_history(&f);
    peer_connect(&f, 2, true);
    peer_follower_info(&f, 2, 3);
    fixture_write_all(&f);
    peer_ack_epoch(&f, 2, &has);
    cr_assert(fixture_in_phase(&f, "discovery"));
    cr_assert_eq(fixture_sent(&f, PEER_PING, 2)->msg.ping.number, 1);
    peer_pong(&f, 2, 0); /* A reply to an earlier heartbeat. */
    cr_assert(fixture_in_phase(&f, "discovery"));
    peer_connect(&f, 2, true); /* The restarted learner opens a new link. */
    peer_follower_info(&f, 2, 3);
    cr_assert(fixture_in_phase(&f, "discovery"));
    peer_ack_epoch(&f, 2, &has);
    cr_assert_eq(fixture_sent(&f, PEER_PING, 2)->msg.ping.number, 2);
    peer_pong(&f, 2, 1);
    cr_assert(fixture_in_phase(&f, "discovery"));
    peer_pong(&f, 2, 2);
    cr_assert(fixture_in_phase(&f, "sync"));
    fixture_finish(&f);
}

/* The promises of a quorum must hold at the same time. If one learner is
 * silent, the leader pings a later learner together with all the others. */
Test(zab_discovery, quorum_must_confirm_the_epoch_in_the_same_ping_round)
{
    struct fixture f;
    struct learner_history has;

    fixture_init_leader(&f, 5, 0);
    fixture_add_epoch(&f, 3, 5);
    fixture_elect(&f);
    f.ignore_discovery_pings = true;
    has = fixture_history(&f);
    fixture_write_all(&f);
    for (uint64_t id = 2; id <= 4; id++) {
        peer_connect(&f, id, true);
        peer_follower_info(&f, id, 3);
    }
    fixture_write_all(&f);
    peer_ack_epoch(&f, 2, &has);
    /* There is no quorum yet. */
    cr_assert_null(fixture_sent(&f, PEER_PING, 2));
    peer_ack_epoch(&f, 3, &has);
    cr_assert_eq(fixture_sent(&f, PEER_PING, 2)->peers, BIT(1) | BIT(2));
    peer_pong(&f, 2, 1);
    peer_ack_epoch(&f, 4, &has); /* Server 3 stays silent. */
    cr_assert(fixture_in_phase(&f, "discovery"));
    fixture_tick(&f, 1);
    cr_assert_eq(fixture_sent(&f, PEER_PING, 4)->msg.ping.number, 2);
    cr_assert_eq(fixture_sent(&f, PEER_PING, 4)->peers,
                 BIT(1) | BIT(2) | BIT(3));
    peer_pong(&f, 4, 2);
    cr_assert(
        fixture_in_phase(&f, "discovery")); /* Server 2 has not answered yet. */
    peer_pong(&f, 2, 2);
    cr_assert(fixture_in_phase(&f, "sync"));
    fixture_finish(&f);
}
