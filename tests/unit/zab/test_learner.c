/* Tests of how a learner finds and joins its leader. */
#include <criterion/criterion.h>
#include <string.h>

#include "base/prng.h"
#include "tests/unit/zab/fixture_learner.h"

static struct fixture fixture;
static struct fixture *const f = &fixture;

static void hear_ping(uint32_t epoch, uint64_t number)
{
    leader_sends(f, &(struct peer_msg){.type = PEER_PING,
                                       .epoch = epoch,
                                       .ping = {.number = number}});
}

static void hear_resign(uint32_t epoch, uint64_t successor)
{
    leader_sends(f, &(struct peer_msg){.type = PEER_RESIGN,
                                       .epoch = epoch,
                                       .resign = {.successor = successor}});
}

Test(zab_learner, sends_follower_info_when_the_leader_link_opens)
{
    const struct peer_msg *info;

    fixture_init_follower(f, 3);
    run_to_connect(f);
    cr_assert_null(fixture_message(f, PEER_FOLLOWER_INFO));
    fixture_link(f, PEER_LINK_LEADER, FIXTURE_LEADER_ID, true);
    info = fixture_message(f, PEER_FOLLOWER_INFO);
    cr_assert_not_null(info);
    cr_assert_eq(info->epoch, 2);
    cr_assert_eq(info->zxid, Z(2, 3));
    cr_assert(info->follower_info.voting);
    cr_assert_eq(info->follower_info.epoch_current, 2);
    fixture_finish(f);
}

Test(zab_learner, starts_an_election_if_the_connection_fails)
{
    fixture_init_follower(f, 0);
    run_to_connect(f);
    fixture_link(f, PEER_LINK_LEADER, FIXTURE_LEADER_ID, false);
    fixture_expect_looking(f);
    fixture_finish(f);
}

Test(zab_learner, starts_an_election_if_the_connection_times_out)
{
    fixture_init_follower(f, 0);
    run_to_connect(f);
    fixture_tick(f, 20);
    cr_assert(fixture_in_phase(f, "connecting"));
    fixture_tick(f, 3);
    fixture_expect_looking(f);
    fixture_finish(f);
}

Test(zab_learner, ack_epoch_is_sent_only_after_the_epoch_is_durable)
{
    const struct peer_msg *ack;

    fixture_init_follower(f, 3);
    run_to_follower_info(f);
    leader_sends_new_epoch(f, 5);
    cr_assert_null(fixture_message(f, PEER_ACK_EPOCH));
    cr_assert_eq(fixture_op(f, STORE_EPOCHS)->epoch_accepted, 5);
    cr_assert_eq(fixture_op(f, STORE_EPOCHS)->epoch_current, 2);
    fixture_disk_step(f);
    ack = fixture_message(f, PEER_ACK_EPOCH);
    cr_assert_not_null(ack);
    cr_assert_eq(ack->epoch, 5);
    cr_assert(ack->ack_epoch.counted);
    cr_assert(ack->ack_epoch.whole);
    cr_assert_eq(ack->zxid, Z(2, 3));
    cr_assert_eq(ack->ack_epoch.epoch_current, 2);
    cr_assert_eq(ack->ack_epoch.checkpoint, 0);
    cr_assert_eq(ack->ack_epoch.epoch_ends_count, 1);
    cr_assert_eq(ack->ack_epoch.epoch_ends[0], Z(2, 3));
    fixture_finish(f);
}

Test(zab_learner,
     second_ack_epoch_for_an_epoch_is_flagged_uncounted_even_after_a_restart)
{
    fixture_init_follower(f, 3);
    run_to_ack_epoch(f, 5);
    cr_assert(fixture_message(f, PEER_ACK_EPOCH)->ack_epoch.counted);
    fixture_link(f, PEER_LINK_LEADER, FIXTURE_LEADER_ID, false);
    run_to_ack_epoch(f, 5);
    cr_assert_not(fixture_message(f, PEER_ACK_EPOCH)->ack_epoch.counted);
    fixture_crash(f);
    fixture_start_learner(f);
    run_to_ack_epoch(f, 5);
    cr_assert_not(fixture_message(f, PEER_ACK_EPOCH)->ack_epoch.counted);
    cr_assert_eq(fixture_op_count(f, STORE_EPOCHS), 0);
    fixture_finish(f);
}

/* The link is lost while the promise is being written. The promise may become
 * durable at any time, so the learner must not make it again. */
Test(zab_learner, epoch_that_is_being_stored_is_not_promised_twice)
{
    fixture_init_follower(f, 0);
    run_to_follower_info(f);
    leader_sends_new_epoch(f, 5);
    fixture_link(f, PEER_LINK_LEADER, FIXTURE_LEADER_ID, false);
    run_to_follower_info(f);
    cr_assert_eq(fixture_message(f, PEER_FOLLOWER_INFO)->epoch, 5);
    leader_sends_new_epoch(f, 5);
    cr_assert_not(fixture_message(f, PEER_ACK_EPOCH)->ack_epoch.counted);
    fixture_settle(f);
    cr_assert_eq(fixture_sent_count(f, PEER_ACK_EPOCH, 0), 1);
    fixture_finish(f);
}

Test(zab_learner, epoch_below_the_accepted_epoch_is_refused)
{
    fixture_init_follower(f, 0);
    run_to_ack_epoch(f, 5);
    fixture_link(f, PEER_LINK_LEADER, FIXTURE_LEADER_ID, false);
    run_to_follower_info(f);
    fixture_clear(f);
    leader_sends_new_epoch(f, 4);
    fixture_expect_dropped(f, "the leader's epoch is older than the epoch that "
                              "this server has accepted");
    cr_assert_null(fixture_message(f, PEER_ACK_EPOCH));
    fixture_finish(f);
}

Test(zab_learner, recovering_server_stores_the_cluster_id_but_no_epoch)
{
    const struct peer_msg *ack;

    fixture_init_recovering(f);
    run_to_follower_info(f);
    cr_assert_not(fixture_message(f, PEER_FOLLOWER_INFO)->follower_info.voting);
    leader_sends_new_epoch(f, 5);
    fixture_settle(f);
    ack = fixture_message(f, PEER_ACK_EPOCH);
    cr_assert_not(ack->ack_epoch.counted);
    cr_assert(ack->ack_epoch.whole, "nothing can be built on");
    cr_assert_eq(disk_model_durable(f->disk)->epoch_accepted, 0);
    cr_assert_eq(
        memcmp(disk_model_durable(f->disk)->cluster_id, "sixteen bytes id", 16),
        0);
    fixture_finish(f);
}

Test(zab_learner, partial_log_of_a_recovering_server_is_not_reused)
{
    fixture_init_recovering(f);
    run_to_ack_epoch(f, 5);
    leader_sends_type(f, PEER_SYNC_DIFF, 5, 0);
    leader_sends_records(f, PEER_PROPOSE, 5, Z(1, 1), 3);
    fixture_settle(f);
    fixture_link(f, PEER_LINK_LEADER, FIXTURE_LEADER_ID, false);
    run_to_ack_epoch(f, 5);
    cr_assert_eq(fixture_message(f, PEER_ACK_EPOCH)->zxid, Z(1, 3));
    cr_assert_not(fixture_message(f, PEER_ACK_EPOCH)->ack_epoch.whole);
    fixture_finish(f);
}

Test(zab_learner, observer_neither_stores_nor_promises_a_new_epoch)
{
    fixture_init_observer(f);
    run_to_ack_epoch(f, 5);
    cr_assert_not(fixture_message(f, PEER_FOLLOWER_INFO)->follower_info.voting);
    cr_assert_not(fixture_message(f, PEER_ACK_EPOCH)->ack_epoch.counted);
    cr_assert_eq(fixture_op_count(f, STORE_EPOCHS), 0);
    fixture_finish(f);
}

/* The history may make the observer a voter, which could not restart with a log
 * from a later epoch than the voter's accepted epoch. */
Test(zab_learner, an_observer_stores_the_epoch_before_the_history)
{
    fixture_init_observer(f);
    run_to_ack_epoch(f, 5);
    leader_sends_type(f, PEER_SYNC_SNAP, 5, Z(4, 1));
    fixture_write(f, 1);
    cr_assert_eq(disk_model_durable(f->disk)->epoch_accepted, 5);
    cr_assert_eq(disk_model_durable(f->disk)->epoch_current, 2);
    fixture_finish(f);
}

Test(zab_learner, leader_of_another_ensemble_is_refused)
{
    fixture_init_follower(f, 3);
    run_to_follower_info(f);
    leader_sends(f, &(struct peer_msg){.type = PEER_NEW_EPOCH,
                                       .epoch = 5,
                                       .new_epoch = {.cluster_id = "other"}});
    fixture_expect_dropped(f, "the leader belongs to a different ensemble");
    fixture_finish(f);
}

Test(zab_learner, higher_epoch_from_the_same_leader_is_accepted)
{
    fixture_init_follower(f, 0);
    run_to_ack_epoch(f, 5);
    leader_sends_new_epoch(f, 7);
    fixture_settle(f);
    cr_assert_eq(fixture_message(f, PEER_ACK_EPOCH)->epoch, 7);
    cr_assert(fixture_message(f, PEER_ACK_EPOCH)->ack_epoch.counted);
    cr_assert_eq(disk_model_durable(f->disk)->epoch_accepted, 7);
    fixture_finish(f);
}

Test(zab_learner, current_epoch_is_stored_only_after_the_whole_log)
{
    fixture_init_follower(f, 1);
    run_to_sync(f, 5);
    fixture_clear(f);
    leader_sends_records(f, PEER_PROPOSE, 5, Z(2, 2), 2);
    leader_sends_type(f, PEER_NEW_LEADER, 5, Z(2, 3));
    cr_assert_null(fixture_message(f, PEER_ACK_NEW_LEADER));
    fixture_disk_step(f);
    fixture_disk_step(f);
    cr_assert_eq(disk_model_durable(f->disk)->epoch_current, 2);
    cr_assert_null(fixture_message(f, PEER_ACK_NEW_LEADER));
    fixture_disk_step(f);
    cr_assert_eq(disk_model_durable(f->disk)->epoch_current, 5);
    cr_assert_eq(fixture_message(f, PEER_ACK_NEW_LEADER)->zxid, Z(2, 3));
    cr_assert_eq(zab_epoch(f->zab), 5);
    fixture_finish(f);
}

Test(zab_learner, new_leader_with_a_mismatched_zxid_closes_the_link)
{
    fixture_init_follower(f, 3);
    run_to_sync(f, 5);
    leader_sends_type(f, PEER_NEW_LEADER, 5, Z(2, 4));
    fixture_expect_dropped(
        f, "the zxid in NEW_LEADER does not match the last local zxid");
    fixture_settle(f);
    cr_assert_eq(disk_model_durable(f->disk)->epoch_current, 2);
    fixture_finish(f);
}

Test(zab_learner, serves_only_after_delivering_the_committed_history)
{
    fixture_init_follower(f, 3);
    run_to_ack_new_leader(f, 5);
    cr_assert_eq(f->delivered, 0);
    fixture_clear(f);
    leader_sends_type(f, PEER_UP_TO_DATE, 5, Z(2, 3));
    cr_assert(fixture_in_phase(f, "following"));
    cr_assert_eq(zab_role(f->zab), ZAB_LOOKING, "the log is being read");
    fixture_settle(f);
    cr_assert_eq(f->delivered, Z(2, 3));
    cr_assert_eq(zab_role(f->zab), ZAB_FOLLOWING);
    cr_assert_eq(zab_leader_id(f->zab), FIXTURE_LEADER_ID);
    cr_assert(zab_peer_synced(f->zab, FIXTURE_LEADER_ID));
    fixture_finish(f);
}

Test(zab_learner, synchronized_observer_enters_the_observing_role)
{
    fixture_init_observer(f);
    run_to_following(f, 5);
    cr_assert_eq(zab_role(f->zab), ZAB_OBSERVING);
    cr_assert_eq(disk_model_durable(f->disk)->epoch_current, 5);
    fixture_finish(f);
}

Test(zab_learner, up_to_date_before_ack_new_leader_closes_the_link)
{
    fixture_init_follower(f, 0);
    run_to_sync(f, 5);
    leader_sends_type(f, PEER_NEW_LEADER, 5, 0);
    leader_sends_type(f, PEER_UP_TO_DATE, 5, 0);
    fixture_expect_dropped(f, "unexpected UP_TO_DATE");
    fixture_finish(f);
}

Test(zab_learner, keeps_following_when_its_leader_changes_the_epoch)
{
    fixture_init_follower(f, 3);
    run_to_following(f, 5);
    leader_sends_new_epoch(f, 6);
    fixture_settle(f);
    cr_assert(fixture_message(f, PEER_ACK_EPOCH)->ack_epoch.counted);
    leader_sends_type(f, PEER_NEW_LEADER, 6, Z(2, 3));
    cr_assert_null(fixture_message(f, PEER_ACK_NEW_LEADER));
    fixture_settle(f);
    cr_assert_eq(fixture_message(f, PEER_ACK_NEW_LEADER)->epoch, 6);
    cr_assert_eq(zab_role(f->zab), ZAB_FOLLOWING);
    leader_sends_records(f, PEER_PROPOSE, 6, Z(6, 1), 1);
    fixture_settle(f);
    cr_assert_eq(fixture_message(f, PEER_ACK)->zxid, Z(6, 1));
    leader_sends_type(f, PEER_COMMIT, 6, Z(6, 1));
    cr_assert_eq(f->delivered, Z(6, 1));
    fixture_finish(f);
}

Test(zab_learner, a_ping_is_answered_at_once_with_its_number)
{
    fixture_init_follower(f, 0);
    run_to_follower_info(f);
    hear_ping(0, 0);
    cr_assert_eq(fixture_message(f, PEER_PONG)->ping.number, 0);
    fixture_link(f, PEER_LINK_LEADER, FIXTURE_LEADER_ID, false);
    run_to_following(f, 5);
    hear_ping(5, 77);
    cr_assert_eq(fixture_message(f, PEER_PONG)->ping.number, 77);
    cr_assert_eq(fixture_message(f, PEER_PONG)->epoch, 5);
    fixture_finish(f);
}

Test(zab_learner, starts_an_election_if_the_leader_is_silent)
{
    fixture_init_follower(f, 0);
    run_to_following(f, 5);
    for (unsigned i = 0; i < 10; i++) {
        fixture_tick(f, 20);
        hear_ping(5, 0);
    }
    cr_assert(fixture_in_phase(f, "following"));
    fixture_tick(f, 23);
    fixture_expect_looking(f);
    cr_assert_eq(zab_coverage_marks(f->zab)[ZAB_MARK_LEADER_SILENT], 1);
    fixture_finish(f);
}

Test(zab_learner, starts_an_election_if_synchronization_stalls)
{
    fixture_init_follower(f, 0);
    run_to_sync(f, 5);
    for (unsigned i = 0; i < 11; i++) {
        leader_sends_records(f, PEER_PROPOSE, 5, Z(5, i + 1), 1);
        fixture_tick(f, 10);
    }
    cr_assert(fixture_in_phase(f, "syncing"));
    for (unsigned i = 0; i < 100 && fixture_in_phase(f, "syncing"); i++) {
        hear_ping(5, 0);
        fixture_tick(f, 1);
    }
    fixture_expect_looking(f);
    fixture_finish(f);
}

Test(zab_learner, the_successor_begins_discovery_at_once)
{
    fixture_init_follower(f, 3);
    run_to_following(f, 5);
    hear_resign(5, 1);
    cr_assert(fixture_in_phase(f, "discovery"));
    cr_assert_eq(zab_role(f->zab), ZAB_LOOKING);
    cr_assert_eq(fixture_last(f, ZAB_CONNECT)->peers, 0);
    cr_assert_eq(zab_coverage_marks(f->zab)[ZAB_MARK_SUCCESSOR], 1);
    fixture_finish(f);
}

Test(zab_learner, connects_to_the_successor_named_in_resign)
{
    fixture_init_follower(f, 3);
    run_to_following(f, 5);
    hear_resign(5, 2);
    cr_assert(fixture_in_phase(f, "connecting"));
    cr_assert_eq(zab_leader_id(f->zab), 2);
    cr_assert_eq(zab_role(f->zab), ZAB_LOOKING);
    cr_assert_eq(fixture_last(f, ZAB_CONNECT)->peers, 1 << 1);
    fixture_finish(f);
}

static void successor_votes(enum peer_state state, uint64_t candidate)
{
    const struct peer_msg vote = {
        .type = PEER_VOTE,
        .epoch = 5,
        .vote = {.candidate = candidate, .round = 1, .state = state}};

    fixture_receive(f, PEER_LINK_ELECTION, 2, &vote);
}

/* Connects to the successor before the successor has received RESIGN. */
static void connect_to_successor_too_early(void)
{
    fixture_init_follower(f, 3);
    run_to_following(f, 5);
    fixture_link(f, PEER_LINK_ELECTION, 2, true);
    successor_votes(PEER_FOLLOWING, FIXTURE_LEADER_ID);
    hear_resign(5, 2);
    fixture_link(f, PEER_LINK_LEADER, 2, true);
}

Test(zab_learner,
     a_learner_that_connects_too_early_waits_for_the_successor_to_lead)
{
    connect_to_successor_too_early();
    fixture_link(f, PEER_LINK_LEADER, 2, false);
    fixture_tick(f, 2);
    fixture_expect_looking(f);
    successor_votes(PEER_LEADING, 2);
    cr_assert(fixture_in_phase(f, "connecting"));
    cr_assert_eq(zab_leader_id(f->zab), 2);
    fixture_finish(f);
}

Test(zab_learner, connecting_to_the_designated_leader_is_retried_only_once)
{
    connect_to_successor_too_early();
    successor_votes(PEER_LEADING, 2);
    fixture_link(f, PEER_LINK_LEADER, 2, false);
    cr_assert_eq(zab_leader_id(f->zab), 2);
    fixture_link(f, PEER_LINK_LEADER, 2, false);
    cr_assert_neq(zab_leader_id(f->zab), 2);
    fixture_finish(f);
}

Test(zab_learner, a_learner_stops_waiting_if_the_successor_starts_an_election)
{
    connect_to_successor_too_early();
    fixture_link(f, PEER_LINK_LEADER, 2, false);
    fixture_expect_looking(f);
    successor_votes(PEER_LOOKING, 0);
    cr_assert_eq(zab_leader_id(f->zab), FIXTURE_LEADER_ID);
    fixture_finish(f);
}

Test(zab_learner, the_wait_for_the_successor_times_out)
{
    connect_to_successor_too_early();
    fixture_link(f, PEER_LINK_LEADER, 2, false);
    fixture_tick(f, 4);
    fixture_expect_looking(f);
    fixture_tick(f, 1);
    cr_assert_eq(zab_leader_id(f->zab), FIXTURE_LEADER_ID);
    fixture_finish(f);
}

Test(zab_learner, invalid_successor_causes_an_election)
{
    static const uint64_t impossible[] = {0, 4, 99};

    for (size_t i = 0; i < 3; i++) {
        fixture_init_follower(f, 3);
        run_to_following(f, 5);
        hear_resign(5, impossible[i]);
        fixture_expect_looking(f);
        fixture_finish(f);
    }
}

/* The leader has a different tree for its learners. */
Test(zab_learner, reconnects_if_the_leader_names_itself_as_successor)
{
    fixture_init_follower(f, 3);
    run_to_following(f, 5);
    hear_resign(5, FIXTURE_LEADER_ID);
    cr_assert(fixture_in_phase(f, "connecting"));
    fixture_finish(f);
}

Test(zab_learner, observer_refuses_to_be_the_successor)
{
    fixture_init_observer(f);
    run_to_following(f, 5);
    hear_resign(5, 4);
    fixture_expect_looking(f);
    fixture_finish(f);
}

Test(zab_learner, joining_server_refuses_to_be_the_successor)
{
    fixture_init_follower(f, 3);
    fixture_crash(f);
    f->config.joins = true;
    fixture_start_learner(f);
    run_to_ack_new_leader(f, 5);
    leader_sends_type(f, PEER_UP_TO_DATE, 5, zab_last_logged_zxid(f->zab));
    hear_resign(5, 1);
    fixture_expect_looking(f);
    fixture_finish(f);
}

/* Receives a complete snapshot and completes `durable` disk operations. */
static void receive_snapshot(unsigned durable)
{
    fixture_init_follower(f, 3);
    run_to_ack_epoch(f, 5);
    leader_sends_type(f, PEER_SYNC_SNAP, 5, zxid_make(4, 7));
    leader_sends_chunk(f, 5, 1, true);
    for (unsigned i = 0; i < durable; i++) {
        fixture_disk_step(f);
    }
}

/* Otherwise, it would lead or have its log truncated while the tree loads. */
Test(zab_learner, refuses_to_be_the_successor_while_loading_a_snapshot)
{
    receive_snapshot(3);
    cr_assert_eq(zab_last_logged_zxid(f->zab), zxid_make(4, 7));
    cr_assert_eq(f->tree_loads, 1, "not yet again");
    hear_resign(5, 1);
    fixture_expect_looking(f);
    fixture_settle(f);
    cr_assert_eq(f->tree_loads, 2);
    fixture_finish(f);
}

/* Otherwise, it would promise an epoch without storing it, and then log records
 * of that epoch. */
Test(zab_learner, does_not_join_the_successor_while_storing_a_snapshot)
{
    receive_snapshot(2);
    cr_assert_eq(zab_last_logged_zxid(f->zab), zxid_make(2, 3));
    hear_resign(5, 2);
    fixture_expect_looking(f);
    fixture_settle(f);
    cr_assert_eq(zab_last_logged_zxid(f->zab), zxid_make(4, 7));
    fixture_finish(f);
}

/* This avoids reading back the data that has just been written. */
Test(zab_learner,
     empty_server_builds_its_tree_directly_from_received_snapshot_chunks)
{
    fixture_init_follower(f, 0);
    run_to_ack_epoch(f, 5);
    fixture_clear(f);
    leader_sends_type(f, PEER_SYNC_SNAP, 5, zxid_make(4, 7));
    leader_sends_chunk(f, 5, 1, false);
    cr_assert_not_null(fixture_last(f, ZAB_TREE_CHUNK));
    cr_assert_null(fixture_last(f, ZAB_TREE_END), "the rest is missing");
    leader_sends_chunk(f, 5, 2, true);
    fixture_settle(f);
    cr_assert_eq(fixture_last(f, ZAB_TREE_END)->value, zxid_make(4, 7));
    cr_assert_null(fixture_op(f, STORE_READ_SNAP));
    fixture_finish(f);
}

Test(zab_learner, partial_tree_is_discarded_when_the_link_is_lost)
{
    fixture_init_follower(f, 0);
    run_to_ack_epoch(f, 5);
    leader_sends_type(f, PEER_SYNC_SNAP, 5, zxid_make(4, 7));
    leader_sends_chunk(f, 5, 1, false);
    fixture_clear(f);
    fixture_link(f, PEER_LINK_LEADER, FIXTURE_LEADER_ID, false);
    fixture_expect_looking(f);
    cr_assert_not_null(fixture_last(f, ZAB_TREE_BEGIN));
    cr_assert_eq(fixture_last(f, ZAB_TREE_END)->value, 0);
    fixture_finish(f);
}

Test(zab_learner, diverged_server_stops_voting_and_requests_a_snapshot)
{
    fixture_init_follower(f, 3);
    run_to_following(f, 5);
    fixture_input(f, &(struct zab_input){.type = ZAB_IN_DIVERGED});
    fixture_expect_looking(f);
    cr_assert_eq(fixture_op(f, STORE_EPOCHS)->epoch_current, 0);
    cr_assert_eq(fixture_op(f, STORE_EPOCHS)->epoch_accepted, 5);
    fixture_settle(f);
    fixture_clear(f);
    run_to_ack_epoch(f, 5);
    cr_assert_not(fixture_message(f, PEER_FOLLOWER_INFO)->follower_info.voting);
    cr_assert_not(fixture_message(f, PEER_ACK_EPOCH)->ack_epoch.whole);
    cr_assert_eq(fixture_message(f, PEER_ACK_EPOCH)->ack_epoch.epoch_current,
                 0);
    fixture_finish(f);
}

Test(zab_learner, a_message_of_another_epoch_breaks_the_link)
{
    static const enum peer_msg_type types[] = {
        PEER_SYNC_DIFF,  PEER_SYNC_TRUNC, PEER_SYNC_SNAP,
        PEER_SNAP_CHUNK, PEER_NEW_LEADER, PEER_UP_TO_DATE,
        PEER_PROPOSE,    PEER_INFORM,     PEER_COMMIT};

    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
        fixture_init_follower(f, 3);
        run_to_following(f, 5);
        leader_sends_type(f, types[i], 4, Z(2, 3));
        fixture_expect_dropped(f, "received a message with the wrong epoch");
        fixture_finish(f);
    }
}

Test(zab_learner, unexpected_message_type_closes_the_link)
{
    static const enum peer_msg_type types[] = {
        PEER_VOTE,           PEER_FOLLOWER_INFO, PEER_ACK_EPOCH, PEER_SNAP_ACK,
        PEER_ACK_NEW_LEADER, PEER_ACK,           PEER_PONG};

    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
        fixture_init_follower(f, 3);
        run_to_following(f, 5);
        leader_sends_type(f, types[i], 5, Z(2, 3));
        fixture_expect_dropped(f, "unexpected message type from the leader");
        fixture_finish(f);
    }
}

/* Any message from the leader, in any order, may at most close the link. A
 * failed CHECK would abort the process. */
Test(zab_learner, random_leader_messages_do_not_crash_the_learner)
{
    for (uint64_t seed = 1; seed <= 60; seed++) {
        struct prng prng;

        prng_init(&prng, seed);
        if (seed % 3 == 0) {
            fixture_init_recovering(f);
        } else {
            fixture_init_follower(f, 3);
        }
        for (unsigned i = 0; i < 3000; i++) {
            uint32_t epoch = 3 + (uint32_t)prng_below(&prng, 3) / 2;
            zxid_t logged = zab_last_logged_zxid(f->zab);
            /* Generate the random numbers in separate statements, because
             * compilers evaluate arguments in different orders. */
            uint64_t drawn = prng_below(&prng, 5);
            zxid_t zxid = prng_below(&prng, 3) == 0
                              ? Z(drawn, prng_below(&prng, 5))
                              : logged + (prng_below(&prng, 4) == 0);

            fixture_clear(f);
            if (fixture_in_phase(f, "election")) {
                /* The election waits for pending disk work. */
                fixture_settle(f);
                run_to_follower_info(f);
            }
            switch (prng_below(&prng, 12)) {
                case 0:
                    leader_sends_new_epoch(f, epoch);
                    break;
                case 1:
                case 2:
                    fixture_settle(f);
                    break;
                case 3:
                    fixture_tick(f, 1);
                    break;
                case 4:
                    leader_sends_records(f, PEER_PROPOSE, epoch, logged + 1, 2);
                    break;
                case 5:
                    leader_sends_records(
                        f, PEER_PROPOSE + 3 * prng_below(&prng, 2), epoch, zxid,
                        (uint32_t)prng_below(&prng, 4));
                    break;
                case 6:
                    leader_sends_chunk(f, epoch,
                                       1 + (uint32_t)prng_below(&prng, 3),
                                       prng_below(&prng, 2) == 0);
                    break;
                case 7:
                    fixture_disk_step(f);
                    break;
                default:
                    leader_sends_type(
                        f, (enum peer_msg_type)(1 + prng_below(&prng, 18)),
                        epoch, zxid);
                    break;
            }
        }
        fixture_finish(f);
    }
}
