/* A new epoch, as its leader sees it: the peers are the test. */
#include <criterion/criterion.h>

#include "tests/unit/zab/fixture_leader.h"

/* Asks on a new link. */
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

Test(zab_discovery, the_epoch_is_above_all_that_was_promised)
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

Test(zab_discovery, no_epoch_before_a_quorum_has_asked)
{
    struct fixture f;

    fixture_init_leader(&f, 5, 1);
    fixture_add_epoch(&f, 3, 5);
    fixture_elect(&f);
    come(&f, 2, 3);
    come(&f, 6, 3); /* an observer */
    cr_assert_null(fixture_sent(&f, PEER_NEW_EPOCH, 2));
    cr_assert_eq(fixture_pending_writes(&f), 0);
    come(&f, 3, 3);
    /* One message for all. */
    cr_assert_eq(fixture_sent(&f, PEER_NEW_EPOCH, 2)->peers,
                 BIT(1) | BIT(2) | BIT(5));
    come(&f, 4, 3); /* and those that come later have it at once */
    cr_assert_eq(fixture_sent(&f, PEER_NEW_EPOCH, 4)->msg.epoch, 4);
    fixture_finish(&f);
}

Test(zab_discovery, our_own_promise_counts_when_it_is_durable)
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

Test(zab_discovery, a_promise_that_does_not_count_is_none)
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
    peer_ack_epoch(&f, 6, &has); /* an observer says it counts */
    has.counted = false;
    peer_ack_epoch(&f, 3, &has);
    cr_assert(fixture_in_phase(&f, "discovery"));
    has.counted = true;
    peer_ack_epoch(&f, 4, &has);
    cr_assert(fixture_in_phase(&f, "sync"));
    fixture_finish(&f);
}

Test(zab_discovery, a_recovering_voter_is_in_no_quorum)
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

Test(zab_discovery, who_asks_before_our_election_is_over_is_remembered)
{
    struct fixture f;

    fixture_init_leader(&f, 3, 0);
    fixture_add_epoch(&f, 3, 5);
    f.early_follower_info = true;
    fixture_elect(&f);
    cr_assert_eq(f.epoch, 7);
    fixture_finish(&f);
}

Test(zab_discovery, an_epoch_that_was_promised_elsewhere_is_left)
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
    come(&f, 4, 4); /* the same, promised to another one */
    cr_assert_eq(fixture_sent(&f, PEER_NEW_EPOCH, 2)->msg.epoch, 5);
    cr_assert_eq(fixture_sent(&f, PEER_NEW_EPOCH, 4)->msg.epoch, 5);
    cr_assert_eq(fixture_op(&f, STORE_EPOCHS)->epoch_accepted, 5);
    cr_assert_eq(fixture_mark(&f, ZAB_MARK_EPOCH_RACE), 1);
    fixture_write_all(&f);
    /* Promises of the one before are late, not wrong, and count nothing. */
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

Test(zab_discovery, a_later_history_makes_us_step_down)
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
            has.epoch_current = 2; /* longer, and not later */
            has.last = has.ends[0] = Z(3, 6);
        }
        peer_ack_epoch(&f, 2, &has);
        cr_assert_eq(fixture_in_phase(&f, "election"), i < 2);
        cr_assert_eq(fixture_mark(&f, ZAB_MARK_LEADER_BEHIND), i < 2);
        cr_assert_eq(fixture_dropped(&f, 2) != NULL, i < 2);
        fixture_finish(&f);
    }
}

/* With the quorum it is our history that counts. */
Test(zab_discovery, behind_the_quorum_a_later_history_is_cut)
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

Test(zab_discovery, nothing_is_above_the_last_epoch)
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
    come(&f, 2, UINT32_MAX); /* a peer's word is no reason to end */
    cr_assert_not_null(fixture_dropped(&f, 2));
    come(&f, 3, UINT32_MAX - 1);
    cr_assert_eq(f.epoch, UINT32_MAX);
    fixture_finish(&f);
}

Test(zab_discovery, a_first_leader_makes_the_cluster_id)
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

Test(zab_discovery, what_breaks_the_protocol_loses_its_link)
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

Test(zab_discovery, a_promise_is_made_once)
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

Test(zab_discovery, an_established_leader_gives_its_own_epoch)
{
    struct fixture f;

    fixture_init_leader(&f, 3, 1);
    fixture_add_epoch(&f, 3, 5);
    fixture_lead(&f, BIT(2));
    come(&f, 3, 4); /* ours, promised to us or to one that failed */
    cr_assert_eq(fixture_sent(&f, PEER_NEW_EPOCH, 3)->msg.epoch, 4);
    come(&f, 4, 9); /* an observer's promise is nobody's matter */
    cr_assert_eq(fixture_sent(&f, PEER_NEW_EPOCH, 4)->msg.epoch, 4);
    cr_assert(fixture_in_phase(&f, "leading"));
    fixture_finish(&f);
}

/* While the epoch is being taken up, one that cannot follow it is no help: when
 * it is needed, we begin again; else it waits. */
Test(zab_discovery, a_needed_voter_of_a_later_epoch_ends_an_epoch_not_taken_up)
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

/* ---- in place */

Test(zab_discovery, a_voter_of_a_later_epoch_is_let_in_in_place)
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
    /* No SYNC_DIFF: it goes on where it was. */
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

Test(zab_discovery, in_place_only_so_often)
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

Test(zab_discovery, in_place_when_all_is_delivered)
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

Test(zab_discovery, in_place_drops_who_is_on_the_way)
{
    struct fixture f;

    fixture_init_leader(&f, 5, 0);
    fixture_add_epoch(&f, 3, 5);
    fixture_lead(&f, BIT(2) | BIT(3));
    come(&f, 4, 3); /* NEW_EPOCH of the old one is on its way */
    come(&f, 5, 7);
    cr_assert(fixture_in_phase(&f, "discovery"));
    cr_assert_not_null(fixture_dropped(&f, 4));
    cr_assert_null(fixture_dropped(&f, 5));
    cr_assert_not(zab_peer_synced(f.zab, 4));
    fixture_finish(&f);
}

/* ACKs and PONGs of the epoch before cross NEW_EPOCH; a history other than what
 * was sent cannot be. */
Test(zab_discovery, in_place_late_answers_are_not_wrong)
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
    peer_ack_epoch(&f, 2, &has); /* without 4.1 */
    cr_assert_not_null(fixture_dropped(&f, 2));
    fixture_finish(&f);
}

Test(zab_discovery, in_place_without_a_quorum_steps_down_soon)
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

/* It is not held up for ever by one that cannot stay. */
Test(zab_discovery, who_comes_again_and_again_moves_nothing_on)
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

/* It may have lost its disk, and have come back to follow another leader, which
 * commits with it what we do not have: all while we slept. */
Test(zab_discovery, a_promise_counts_as_long_as_it_stands)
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
    peer_pong(&f, 2, 0); /* to a heartbeat before */
    cr_assert(fixture_in_phase(&f, "discovery"));
    peer_connect(&f, 2, true); /* another one: its new life's */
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

/* All of the quorum at one time: a learner that comes later is asked together
 * with the others, once more, if one of them is silent. */
Test(zab_discovery, promises_stand_together)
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
    cr_assert_null(fixture_sent(&f, PEER_PING, 2)); /* no quorum yet */
    peer_ack_epoch(&f, 3, &has);
    cr_assert_eq(fixture_sent(&f, PEER_PING, 2)->peers, BIT(1) | BIT(2));
    peer_pong(&f, 2, 1);
    peer_ack_epoch(&f, 4, &has); /* and 3 is silent */
    cr_assert(fixture_in_phase(&f, "discovery"));
    fixture_tick(&f, 1);
    cr_assert_eq(fixture_sent(&f, PEER_PING, 4)->msg.ping.number, 2);
    cr_assert_eq(fixture_sent(&f, PEER_PING, 4)->peers,
                 BIT(1) | BIT(2) | BIT(3));
    peer_pong(&f, 4, 2);
    cr_assert(
        fixture_in_phase(&f, "discovery")); /* 2 has not answered this one */
    peer_pong(&f, 2, 2);
    cr_assert(fixture_in_phase(&f, "sync"));
    fixture_finish(&f);
}
