/* Tests the broadcast phase and when a leader steps down. The leader's history
 * is 3.1 to 3.5, and its epoch is 4. */
#include <criterion/criterion.h>

#include "base/prng.h"
#include "tests/unit/zab/fixture_leader.h"

static void lead(struct fixture *f, unsigned voters, unsigned observers,
                 uint64_t learners)
{
    fixture_init_leader(f, voters, observers);
    fixture_add_epoch(f, 3, 5);
    fixture_lead(f, learners);
}

Test(zab_leader, commit_requires_a_quorum_of_disks)
{
    struct fixture f;

    lead(&f, 5, 0, BIT(2) | BIT(3) | BIT(4));
    fixture_propose(&f, 10);
    peer_ack(&f, 2, Z(4, 1));
    peer_ack(&f, 3, Z(4, 1));
    /* The leader does not count, because it has not stored the record yet. */
    cr_assert_eq(zab_committed(f.zab), Z(3, 5));
    peer_ack(&f, 4, Z(4, 1));
    cr_assert_eq(f.delivered, Z(4, 1));
    fixture_propose(&f, 10);
    fixture_propose(&f, 10);
    fixture_write_all(&f);
    peer_ack(&f, 2, Z(4, 3));
    cr_assert_eq(zab_committed(f.zab), Z(4, 1));
    peer_ack(&f, 3, Z(4, 2)); /* Three of five servers now have 4.2. */
    cr_assert_eq(zab_committed(f.zab), Z(4, 2));
    fixture_finish(&f);
}

Test(zab_leader,
     append_results_can_be_deferred_until_the_commit_depends_on_them)
{
    struct fixture f;

    lead(&f, 3, 0, BIT(2) | BIT(3));
    fixture_propose(&f, 10);
    cr_assert(zab_can_defer_append_results(f.zab));
    peer_ack(&f, 2, Z(4, 1));
    cr_assert_not(zab_can_defer_append_results(f.zab));
    fixture_write_all(&f);
    cr_assert_eq(zab_committed(f.zab), Z(4, 1));
    cr_assert(zab_can_defer_append_results(f.zab));
    fixture_finish(&f);
    lead(&f, 1, 0, 0);
    fixture_propose(&f, 10);
    cr_assert_not(zab_can_defer_append_results(f.zab));
    fixture_finish(&f);
}

Test(zab_leader, one_send_operation_addresses_all_followers_or_all_observers)
{
    struct fixture f;
    const struct fixture_event *event;

    lead(&f, 3, 2, BIT(2) | BIT(3) | BIT(4) | BIT(5));
    fixture_propose(&f, 10);
    event = fixture_sent(&f, PEER_PROPOSE, 2);
    cr_assert_eq(event->peers, BIT(1) | BIT(2));
    cr_assert_eq(event->msg.zxid, Z(4, 1));
    cr_assert_eq(event->msg.payloads_count, 1);
    cr_assert_eq(event->bytes, 10);
    fixture_propose(&f, 10);
    fixture_write_all(&f);
    peer_ack(&f, 3, Z(4, 2));
    event = fixture_sent(&f, PEER_COMMIT, 2);
    cr_assert_eq(event->peers, BIT(1) | BIT(2));
    cr_assert_eq(event->msg.zxid, Z(4, 2));
    event = fixture_sent(&f, PEER_INFORM, 4);
    cr_assert_eq(event->peers, BIT(3) | BIT(4));
    cr_assert_eq(event->msg.zxid, Z(4, 1));
    cr_assert_eq(event->msg.payloads_count, 2);
    cr_assert_eq(fixture_sent_count(&f, PEER_COMMIT, 2), 1);
    fixture_finish(&f);
}

Test(zab_leader, observer_cannot_acknowledge_an_uncommitted_proposal)
{
    struct fixture f;

    lead(&f, 3, 1, BIT(2) | BIT(4));
    fixture_propose(&f, 10);
    fixture_write_all(&f);
    peer_ack(&f, 4, Z(3, 5));
    cr_assert_null(fixture_sent(&f, PEER_PROPOSE, 4));
    peer_ack(&f, 4, Z(4, 1)); /* The observer cannot have this proposal. */
    cr_assert_not_null(fixture_dropped(&f, 4));
    cr_assert_eq(zab_committed(f.zab), Z(3, 5));
    fixture_finish(&f);
}

/* Phase 3 of ZAB begins when a quorum has acknowledged NEW_LEADER. Only that
 * quorum commits the initial history. */
Test(zab_leader, initial_history_is_committed_only_by_ack_new_leader)
{
    struct fixture f;
    struct learner_history has = {
        .counted = true, .whole = true, .epoch_current = 3, .last = Z(3, 4)};

    fixture_init_leader(&f, 3, 0);
    fixture_add_epoch(&f, 3, 5);
    fixture_elect(&f);
    has.ends[0] = Z(3, 4);
    has.ends_count = 1;
    peer_connect(&f, 2, true);
    peer_follower_info(&f, 2, 3);
    fixture_write_all(&f);
    peer_ack_epoch(&f, 2, &has);
    fixture_read_all(&f);
    fixture_write_all(&f);
    peer_ack(&f, 2, Z(3, 5)); /* A quorum has stored 3.5. */
    cr_assert_eq(zab_committed(f.zab), 0);
    cr_assert_eq(fixture_find(&f, ZAB_DELIVER, 0), SIZE_MAX);
    peer_ack_new_leader(&f, 2, Z(3, 5));
    cr_assert_eq(zab_committed(f.zab), Z(3, 5));
    cr_assert_eq(fixture_mark(&f, ZAB_MARK_UNCOMMITTED_TAIL_KEPT), 1);
    fixture_finish(&f);
}

Test(zab_leader, proposes_only_after_its_history_is_delivered)
{
    struct fixture f;
    struct learner_history has;

    fixture_init_leader(&f, 3, 0);
    fixture_add_epoch(&f, 3, 5);
    fixture_elect(&f);
    has = fixture_history(&f);
    peer_connect(&f, 2, true);
    peer_follower_info(&f, 2, 3);
    fixture_write_all(&f);
    peer_ack_epoch(&f, 2, &has);
    fixture_write_all(&f);
    peer_ack_new_leader(&f, 2, Z(3, 5));
    cr_assert_eq(zab_role(f.zab), ZAB_LEADING);
    cr_assert_not(zab_can_propose(f.zab));
    fixture_read_all(&f);
    cr_assert(zab_can_propose(f.zab));
    cr_assert_eq(zab_next_zxid(f.zab), Z(4, 1));
    fixture_finish(&f);
}

/* No history contains the zxid 4.0. */
Test(zab_leader, ack_of_a_nonexistent_zxid_commits_nothing)
{
    struct fixture f;

    lead(&f, 3, 0, BIT(2));
    fixture_propose(&f, 10);
    fixture_write_all(&f);
    peer_ack(&f, 2, Z(4, 0));
    cr_assert_eq(zab_committed(f.zab), Z(3, 5));
    peer_ack(&f, 2, Z(3, 900));
    cr_assert_eq(zab_committed(f.zab), Z(3, 5));
    fixture_finish(&f);
}

Test(zab_leader, ack_of_an_older_zxid_is_ignored)
{
    struct fixture f;

    lead(&f, 3, 0, BIT(2));
    fixture_propose(&f, 10);
    peer_ack(&f, 2, Z(4, 1));
    peer_ack(&f, 2, Z(3, 5));
    cr_assert_null(fixture_dropped(&f, 2));
    fixture_write_all(&f);
    cr_assert_eq(zab_committed(f.zab), Z(4, 1));
    fixture_finish(&f);
}

/* The learner may return with a different disk. */
Test(zab_leader, acks_of_a_disconnected_learner_no_longer_count)
{
    struct fixture f;

    lead(&f, 5, 0, BIT(2) | BIT(3));
    fixture_propose(&f, 10);
    fixture_write_all(&f);
    peer_ack(&f, 2, Z(4, 1));
    peer_connect(&f, 2, false);
    peer_ack(&f, 3, Z(4, 1));
    cr_assert_eq(zab_committed(f.zab), Z(3, 5));
    fixture_finish(&f);
}

/* ---- liveness */

Test(zab_leader, steps_down_when_a_quorum_stops_responding)
{
    struct fixture f;

    lead(&f, 5, 1, BIT(2) | BIT(3) | BIT(6));
    fixture_heartbeats(&f, 35, BIT(2) | BIT(6));
    cr_assert(fixture_in_phase(&f, "leading"));
    fixture_clear(&f);
    fixture_heartbeats(&f, 1, BIT(2) | BIT(6));
    cr_assert(fixture_in_phase(&f, "election"));
    cr_assert_eq(zab_role(f.zab), ZAB_LOOKING);
    cr_assert_eq(fixture_mark(&f, ZAB_MARK_CHECK_QUORUM), 1);
    cr_assert_not_null(fixture_dropped(&f, 2));
    cr_assert_not_null(fixture_dropped(&f, 3));
    cr_assert_eq(zab_synced_learners(f.zab), 0);
    fixture_finish(&f);
}

Test(zab_leader, keeps_leading_while_a_quorum_responds)
{
    struct fixture f;

    lead(&f, 5, 0, BIT(2) | BIT(3));
    fixture_heartbeats(&f, 30, BIT(2));
    fixture_heartbeats(&f, 30, BIT(3));
    cr_assert(fixture_in_phase(&f, "leading"));
    fixture_heartbeats(&f, 200, BIT(2) | BIT(3));
    cr_assert(fixture_in_phase(&f, "leading"));
    fixture_finish(&f);
}

Test(zab_leader, a_silent_learner_is_dropped)
{
    struct fixture f;

    lead(&f, 5, 0, BIT(2) | BIT(3) | BIT(4));
    fixture_heartbeats(&f, 100, BIT(2) | BIT(3));
    cr_assert_null(fixture_dropped(&f, 4));
    fixture_heartbeats(&f, 1, BIT(2) | BIT(3));
    cr_assert_not_null(fixture_dropped(&f, 4));
    cr_assert_not(zab_peer_synced(f.zab, 4));
    cr_assert_eq(fixture_mark(&f, ZAB_MARK_LEARNER_SILENT), 1);
    fixture_finish(&f);
}

Test(zab_leader, a_learner_whose_synchronization_stalls_is_disconnected)
{
    struct fixture f;
    struct learner_history has;

    lead(&f, 5, 0, BIT(2) | BIT(3));
    has = fixture_history(&f);
    peer_connect(&f, 4, true);
    fixture_heartbeats(&f, 150, BIT(2) | BIT(3) | BIT(4));
    peer_follower_info(&f, 4, 3);
    fixture_heartbeats(&f, 150, BIT(2) | BIT(3) | BIT(4));
    peer_ack_epoch(&f, 4, &has);
    fixture_heartbeats(&f, 200, BIT(2) | BIT(3) | BIT(4));
    cr_assert_null(fixture_dropped(&f, 4));
    fixture_heartbeats(&f, 1, BIT(2) | BIT(3) | BIT(4));
    cr_assert_not_null(fixture_dropped(&f, 4));
    fixture_finish(&f);
}

/* Otherwise, the recovering followers would synchronize forever, because no
 * quorum can confirm the leader. */
Test(zab_leader, steps_down_if_only_recovering_followers_remain)
{
    static const struct learner_history recovering = {0};
    struct fixture f;

    lead(&f, 5, 0, BIT(2) | BIT(3));
    for (uint64_t id = 2; id <= 3; id++) {
        peer_connect(&f, id, false);
        peer_connect(&f, id, true);
        peer_follower_info_recovering(&f, id);
        peer_ack_epoch(&f, id, &recovering);
    }
    cr_assert(fixture_in_phase(&f, "leading"));
    fixture_heartbeats(&f, 1, BIT(2) | BIT(3));
    cr_assert(fixture_in_phase(&f, "election"));
    cr_assert_eq(fixture_mark(&f, ZAB_MARK_CHECK_QUORUM), 1);
    fixture_finish(&f);
}

Test(zab_leader, stalled_discovery_times_out_into_a_new_election)
{
    struct fixture f;

    fixture_init_leader(&f, 3, 0);
    fixture_add_epoch(&f, 3, 5);
    fixture_elect(&f);
    peer_connect(&f, 2, true);
    peer_follower_info(&f, 2, 3);
    fixture_write_all(&f);
    fixture_heartbeats(&f, 200, BIT(2));
    cr_assert(fixture_in_phase(&f, "discovery"));
    fixture_heartbeats(&f, 1, BIT(2));
    cr_assert(fixture_in_phase(&f, "election"));
    fixture_finish(&f);
}

Test(zab_leader, steps_down_soon_if_no_learner_connects)
{
    struct fixture f;

    fixture_init_leader(&f, 3, 0);
    fixture_add_epoch(&f, 3, 5);
    fixture_elect(&f);
    fixture_tick(&f, 28);
    cr_assert_eq(fixture_mark(&f, ZAB_MARK_CHECK_QUORUM), 0);
    fixture_tick(&f, 8);
    cr_assert_eq(fixture_mark(&f, ZAB_MARK_CHECK_QUORUM), 1);
    fixture_finish(&f);
}

Test(zab_leader, steps_down_for_a_later_epoch)
{
    struct fixture f;

    lead(&f, 3, 0, BIT(2));
    /* Only a follower reports epoch 5. */
    peer_vote(&f, 3, PEER_FOLLOWING, 5, 2);
    peer_vote(&f, 2, PEER_FOLLOWING, 4, 1);
    fixture_heartbeats(&f, 1, BIT(2));
    cr_assert(fixture_in_phase(&f, "leading"));
    /* Now its leader reports epoch 5 too. */
    peer_vote(&f, 2, PEER_LEADING, 5, 2);
    fixture_heartbeats(&f, 1, BIT(2));
    cr_assert_neq(strcmp(zab_phase_name(f.zab), "leading"), 0);
    cr_assert_eq(fixture_mark(&f, ZAB_MARK_OUTVOTED), 1);
    fixture_finish(&f);

    lead(&f, 5, 0, BIT(2) | BIT(3));
    /* This epoch is not later than ours. */
    peer_vote(&f, 5, PEER_ESTABLISHED, 4, 5);
    fixture_heartbeats(&f, 1, BIT(2));
    cr_assert(fixture_in_phase(&f, "leading"));
    peer_vote(&f, 5, PEER_ESTABLISHED, 5, 5);
    fixture_heartbeats(&f, 1, BIT(2));
    cr_assert_eq(fixture_mark(&f, ZAB_MARK_OUTVOTED), 1);
    fixture_finish(&f);
}

Test(zab_leader, sends_heartbeats_on_idle_links)
{
    struct fixture f;

    lead(&f, 3, 1, BIT(2) | BIT(4));
    fixture_heartbeats(&f, 4, BIT(2) | BIT(4));
    cr_assert_null(fixture_sent(&f, PEER_PING, 2));
    fixture_heartbeats(&f, 1, BIT(2) | BIT(4));
    cr_assert_eq(fixture_sent(&f, PEER_PING, 2)->peers, BIT(1) | BIT(3));
    cr_assert_eq(fixture_sent(&f, PEER_PING, 2)->msg.epoch, 4);
    cr_assert_eq(fixture_sent(&f, PEER_PING, 2)->msg.ping.number, 0);
    fixture_heartbeats(&f, 2, BIT(2) | BIT(4));
    fixture_propose(&f, 10);
    fixture_clear(&f);
    fixture_heartbeats(&f, 4, BIT(2) | BIT(4));
    /* It has just received a proposal. */
    cr_assert_null(fixture_sent(&f, PEER_PING, 2));
    cr_assert_not_null(fixture_sent(&f, PEER_PING, 4));
    fixture_finish(&f);
}

/* Other messages are not enough: a learner that sends no PONG gets a PING. */
Test(zab_leader, learner_that_sends_no_pongs_is_pinged_even_on_a_busy_link)
{
    struct fixture f;

    lead(&f, 3, 0, BIT(2));
    for (unsigned i = 0; i < 6; i++) {
        fixture_propose(&f, 10);
        fixture_tick(&f, 1);
    }
    cr_assert_eq(fixture_sent_count(&f, PEER_PING, 2), 1);
    fixture_finish(&f);
}

Test(zab_leader, heartbeats_start_as_soon_as_a_learner_connects)
{
    struct fixture f;

    fixture_init_leader(&f, 3, 0);
    fixture_add_epoch(&f, 3, 5);
    fixture_elect(&f);
    peer_connect(&f, 2, true);
    fixture_tick(&f, 5);
    cr_assert_eq(fixture_sent(&f, PEER_PING, 2)->msg.epoch, 0);
    peer_follower_info(&f, 2, 3);
    fixture_tick(&f, 5);
    cr_assert_eq(fixture_sent(&f, PEER_PING, 2)->msg.epoch, 4);
    peer_pong(&f, 2, 0); /* This answers the PING that preceded NEW_EPOCH. */
    cr_assert_null(fixture_dropped(&f, 2));
    fixture_finish(&f);
}

/* ---- The end of an epoch and of leadership */

Test(zab_leader, counter_exhaustion_starts_a_new_epoch_without_election)
{
    struct fixture f;
    struct learner_history has;

    fixture_init_leader(&f, 3, 1);
    fixture_add_epoch(&f, 3, 5);
    f.config.counter_max = 2;
    fixture_lead(&f, BIT(2) | BIT(3) | BIT(4));
    fixture_propose(&f, 10);
    cr_assert(zab_can_propose(f.zab));
    fixture_propose(&f, 10);
    cr_assert_not(zab_can_propose(f.zab));
    fixture_write_all(&f);
    peer_ack(&f, 2, Z(4, 2));
    cr_assert(fixture_in_phase(&f, "discovery"));
    cr_assert_eq(fixture_mark(&f, ZAB_MARK_EPOCH_IN_PLACE_COUNTER), 1);
    cr_assert_eq(fixture_sent(&f, PEER_NEW_EPOCH, 4)->msg.epoch, 5);
    fixture_write_all(&f);
    has = fixture_history(&f);
    has.last = Z(4, 2);
    peer_ack_epoch(&f, 2, &has);
    peer_ack_epoch(&f, 4, &has);
    fixture_write_all(&f);
    peer_ack_new_leader(&f, 2, Z(4, 2));
    cr_assert(zab_can_propose(f.zab));
    cr_assert_eq(fixture_propose(&f, 10), Z(5, 1));
    cr_assert_eq(zab_epoch(f.zab), 5);
    cr_assert_eq(fixture_sent(&f, PEER_PROPOSE, 2)->msg.epoch, 5);
    peer_ack_epoch(&f, 3, &has); /* The slowest follower continues too. */
    cr_assert_eq(fixture_sent(&f, PEER_PROPOSE, 3)->msg.zxid, Z(5, 1));
    cr_assert_eq(fixture_sent(&f, PEER_NEW_LEADER, 3)->msg.zxid, Z(5, 1));
    cr_assert_null(fixture_dropped(&f, 3));
    fixture_finish(&f);
}

/* A joining server counts votes by its own configuration, which may list only
 * some of the members. */
Test(zab_leader, joining_server_is_not_chosen_as_successor)
{
    struct fixture f;

    fixture_init_leader(&f, 5, 0);
    fixture_add_epoch(&f, 3, 5);
    f.joining = BIT(2);
    fixture_lead(&f, BIT(2) | BIT(3));
    fixture_resign(&f);
    cr_assert_eq(fixture_sent(&f, PEER_RESIGN, 2)->msg.resign.successor, 3);
    fixture_finish(&f);
}

Test(zab_leader, resigns_only_after_all_proposals_are_delivered)
{
    struct fixture f;

    lead(&f, 5, 1, BIT(2) | BIT(3) | BIT(4) | BIT(6));
    fixture_propose(&f, 10);
    fixture_resign(&f);
    cr_assert(fixture_in_phase(&f, "draining"));
    cr_assert_not(zab_can_propose(f.zab));
    fixture_write_all(&f);
    peer_ack(&f, 3, Z(4, 1));
    cr_assert_null(fixture_sent(&f, PEER_RESIGN, 2));
    peer_ack(&f, 4, Z(4, 1));
    cr_assert_eq(fixture_sent(&f, PEER_RESIGN, 2)->msg.resign.successor, 3);
    cr_assert_eq(fixture_sent(&f, PEER_RESIGN, 2)->peers,
                 BIT(1) | BIT(2) | BIT(3) | BIT(5));
    cr_assert_lt(fixture_find_sent(&f, PEER_COMMIT, 3, 0),
                 fixture_find_sent(&f, PEER_RESIGN, 3, 0));
    /* The learners close their links after RESIGN. The leader does not. */
    for (uint64_t id = 2; id <= 6; id++) {
        cr_assert_null(fixture_dropped(&f, id));
    }
    for (uint64_t id = 2; id <= 4; id++) {
        peer_connect(&f, id, false);
        cr_assert(fixture_in_phase(&f, "draining"));
    }
    peer_connect(&f, 6, false);
    cr_assert_eq(fixture_mark(&f, ZAB_MARK_RESIGNED), 1);
    cr_assert(fixture_in_phase(&f, "election"));
    fixture_tick(&f, 20);
    /* A resigned server does not lead again. */
    cr_assert(fixture_in_phase(&f, "election"));
    fixture_finish(&f);
}

Test(zab_leader, resignation_times_out_if_a_learner_stays_connected)
{
    struct fixture f;

    lead(&f, 3, 0, BIT(2) | BIT(3));
    fixture_resign(&f);
    cr_assert_not_null(fixture_sent(&f, PEER_RESIGN, 2));
    peer_connect(&f, 2, false);
    fixture_tick(&f, 4);
    cr_assert(fixture_in_phase(&f, "draining"));
    cr_assert_eq(fixture_sent_count(&f, PEER_RESIGN, 3), 1);
    fixture_tick(&f, 1);
    cr_assert(fixture_in_phase(&f, "election"));
    cr_assert_eq(fixture_mark(&f, ZAB_MARK_RESIGNED), 1);
    cr_assert_not_null(fixture_dropped(&f, 3));
    fixture_finish(&f);
}

/* The servers that this leader is waiting for have elected another leader. */
Test(zab_leader, unestablished_leader_yields_to_an_established_one)
{
    struct fixture f;

    fixture_init_leader(&f, 3, 0);
    fixture_add_epoch(&f, 3, 5);
    fixture_elect(&f);
    cr_assert(fixture_in_phase(&f, "discovery"));
    /* A leader of our old current epoch may be frozen or about to step down. */
    peer_vote(&f, 3, PEER_ESTABLISHED, 3, 3);
    fixture_tick(&f, 1);
    cr_assert(fixture_in_phase(&f, "discovery"));
    peer_vote(&f, 3, PEER_LEADING, 4, 3);
    fixture_tick(&f, 1);
    cr_assert(fixture_in_phase(&f, "discovery"));
    peer_vote(&f, 3, PEER_ESTABLISHED, 4, 3);
    fixture_tick(&f, 1);
    cr_assert(fixture_in_phase(&f, "connecting"));
    cr_assert_eq(zab_leader_id(f.zab), 3);
    fixture_finish(&f);
}

Test(zab_leader, resigns_immediately_during_discovery)
{
    struct fixture f;

    fixture_init_leader(&f, 3, 0);
    fixture_add_epoch(&f, 3, 5);
    fixture_elect(&f);
    fixture_resign(&f);
    cr_assert(fixture_in_phase(&f, "election"));
    fixture_finish(&f);
}

/* Only replies to the leader's own messages affect the leader. Any other
 * message from a learner, in any order, at most closes that learner's link. */
Test(zab_leader, random_learner_messages_cause_no_crash_or_commit)
{
    static const enum peer_msg_type types[] = {
        PEER_FOLLOWER_INFO, PEER_ACK_EPOCH, PEER_SNAP_ACK, PEER_ACK_NEW_LEADER,
        PEER_ACK,           PEER_PONG,      PEER_PROPOSE,  PEER_VOTE};
    static const zxid_t zxids[] = {0, Z(3, 5), Z(4, 1), UINT64_MAX};
    struct fixture f;
    struct prng prng;

    prng_init(&prng, 7);
    lead(&f, 5, 1, BIT(2) | BIT(3));
    for (unsigned i = 0; i < 20000; i++) {
        uint64_t id = 4 + prng_below(&prng, 3);
        struct peer_msg msg = {.type = types[prng_below(&prng, 8)],
                               .epoch = (uint32_t)prng_below(&prng, 6),
                               .zxid = zxids[prng_below(&prng, 4)]};

        if (msg.type == PEER_PONG || msg.type == PEER_SNAP_ACK) {
            msg.ping.number = prng_below(&prng, 3);
        } else if (msg.type == PEER_ACK_EPOCH) {
            msg.ack_epoch.whole = prng_below(&prng, 2) == 0;
            msg.ack_epoch.checkpoint = zxids[prng_below(&prng, 4)];
        }
        if (msg.type == PEER_FOLLOWER_INFO) {
            msg.follower_info.voting = msg.epoch <= 4;
        }
        if (prng_below(&prng, 8) == 0) {
            peer_connect(&f, id, true);
        }
        peer_sends(&f, id, &msg);
        if (i % 64 == 0) {
            fixture_write_all(&f);
            peer_pong(&f, 2, 0);
            peer_pong(&f, 3, 0);
        }
        fixture_read_all(&f);
        fixture_clear(&f);
        cr_assert_eq(zab_committed(f.zab), Z(3, 5));
    }
    fixture_finish(&f);
}
