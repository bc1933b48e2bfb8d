/* Tests of DIFF, TRUNC and SNAP on the learner's side. */
#include <criterion/criterion.h>

#include "base/err.h"
#include "tests/unit/zab/fixture_learner.h"
#include "zab/zab_internal.h"

static struct fixture fixture;
static struct fixture *const f = &fixture;

/* Runs a follower up to ACK_EPOCH for epoch 5. Its log has 2.1 to 2.5 and 3.1
 * to 3.3, and is known to be committed up to 3.1. */
static void begin_with_log(void)
{
    fixture_init_follower(f, 5);
    run_to_following(f, 3);
    leader_sends_records(f, PEER_PROPOSE, 3, Z(3, 1), 3);
    fixture_settle(f);
    leader_sends_type(f, PEER_COMMIT, 3, Z(3, 1));
    fixture_link(f, PEER_LINK_LEADER, FIXTURE_LEADER_ID, false);
    run_to_ack_epoch(f, 5);
    fixture_clear(f);
}

static void receive_snapshot(zxid_t zxid, uint32_t chunks)
{
    leader_sends_type(f, PEER_SYNC_SNAP, 5, zxid);
    for (uint32_t i = 1; i <= chunks; i++) {
        leader_sends_chunk(f, 5, i, i == chunks);
    }
}

Test(zab_sync_learner, diff_appends_after_the_last_local_zxid)
{
    begin_with_log();
    leader_sends_type(f, PEER_SYNC_DIFF, 5, Z(3, 3));
    leader_sends_records(f, PEER_PROPOSE, 5, Z(3, 4), 2);
    leader_sends_records(f, PEER_PROPOSE, 5, Z(4, 1), 2);
    leader_sends_type(f, PEER_NEW_LEADER, 5, Z(4, 2));
    cr_assert_eq(fixture_op_count(f, STORE_APPEND), 4);
    cr_assert_eq(zab_last_logged_zxid(f->zab), Z(4, 2));
    cr_assert_eq(fixture_op_count(f, STORE_TRUNCATE), 0);
    fixture_finish(f);
}

/* The log begins in epoch 5, and the tree is from the previous epoch. */
Test(zab_sync_learner,
     observer_master_starts_at_the_committed_zxid_if_the_log_is_uncommitted)
{
    struct zab *feed;

    fixture_init_follower(f, 0);
    run_to_ack_epoch(f, 5);
    receive_snapshot(Z(4, 7), 1);
    fixture_settle(f);
    leader_sends_type(f, PEER_NEW_LEADER, 5, Z(4, 7));
    fixture_settle(f);
    leader_sends_type(f, PEER_UP_TO_DATE, 5, Z(4, 7));
    leader_sends_records(f, PEER_PROPOSE, 5, Z(5, 1), 2);
    fixture_settle(f);
    fixture_crash(f);
    fixture_start_learner(f);
    run_to_ack_new_leader(f, 5);
    leader_sends_type(f, PEER_UP_TO_DATE, 5, Z(4, 7));
    fixture_settle(f);
    feed = zab_observer_master_create(f->zab, Z(4, 7), 0);
    cr_expect_eq(zab_last_logged_zxid(feed), Z(4, 7));
    zab_destroy(feed);
    fixture_finish(f);
}

Test(zab_sync_learner, diff_with_a_mismatched_zxid_closes_the_link)
{
    begin_with_log();
    leader_sends_type(f, PEER_SYNC_DIFF, 5, Z(3, 2));
    fixture_expect_dropped(
        f, "the zxid in DIFF does not match the last local zxid");
    fixture_finish(f);
}

/* The log must be truncated exactly to the last common zxid
 * (ZOOKEEPER-1154). */
Test(zab_sync_learner, trunc_removes_the_records_after_the_common_zxid)
{
    begin_with_log();
    leader_sends_type(f, PEER_SYNC_TRUNC, 5, Z(3, 2));
    cr_assert_eq(zab_last_logged_zxid(f->zab), Z(3, 2));
    cr_assert_eq(fixture_op(f, STORE_TRUNCATE)->zxid, Z(3, 2));
    leader_sends_records(f, PEER_PROPOSE, 5, Z(4, 1), 1);
    fixture_settle(f);
    cr_assert_eq(disk_model_durable(f->disk)->zxid_last, Z(4, 1));
    cr_assert_eq(disk_model_durable(f->disk)->epoch_ends_count, 3);
    cr_assert_eq(fixture_message(f, PEER_ACK)->zxid, Z(4, 1));
    fixture_finish(f);
}

Test(zab_sync_learner, truncated_records_are_not_acknowledged)
{
    fixture_init_follower(f, 0);
    run_to_following(f, 3);
    leader_sends_records(f, PEER_PROPOSE, 3, Z(3, 1), 3);
    fixture_link(f, PEER_LINK_LEADER, FIXTURE_LEADER_ID, false);
    run_to_follower_info(f);
    leader_sends_new_epoch(f, 5);
    while (fixture_message(f, PEER_ACK_EPOCH) == NULL ||
           fixture_message(f, PEER_ACK_EPOCH)->epoch != 5) {
        cr_assert(fixture_disk_step(f));
    }
    /* This PROPOSE is unexpected. */
    leader_sends_records(f, PEER_PROPOSE, 5, Z(3, 4), 1);
    fixture_expect_looking(f);
    run_to_ack_epoch(f, 6);
    fixture_clear(f);
    leader_sends_type(f, PEER_SYNC_TRUNC, 6, Z(3, 1));
    leader_sends_records(f, PEER_PROPOSE, 6, Z(4, 1), 1);
    fixture_disk_step(f); /* Complete the truncation. */
    cr_assert_null(fixture_message(f, PEER_ACK));
    fixture_disk_step(f);
    cr_assert_eq(fixture_message(f, PEER_ACK)->zxid, Z(4, 1));
    fixture_finish(f);
}

/* Reconnects to the leader. Returns true if the learner asks for a snapshot. */
static bool asks_for_snapshot(uint32_t epoch)
{
    fixture_link(f, PEER_LINK_LEADER, FIXTURE_LEADER_ID, false);
    fixture_clear(f);
    run_to_ack_epoch(f, epoch);
    return !fixture_message(f, PEER_ACK_EPOCH)->ack_epoch.whole;
}

Test(zab_sync_learner, trunc_of_committed_records_leads_to_a_quarantine)
{
    begin_with_log();
    leader_sends_type(f, PEER_SYNC_TRUNC, 5, Z(2, 5));
    fixture_expect_dropped(
        f, "the leader lacks transactions that this server has committed");
    cr_assert_eq(fixture_op_count(f, STORE_TRUNCATE), 0);
    cr_assert(asks_for_snapshot(6));
    leader_sends_type(f, PEER_SYNC_SNAP, 6, Z(4, 7));
    cr_assert(fixture_op(f, STORE_SNAP_BEGIN)->lost_txns);
    fixture_finish(f);
}

Test(zab_sync_learner, lost_transactions_are_quarantined_once)
{
    begin_with_log();
    fixture_input(f, &(struct zab_input){.type = ZAB_IN_LOST_TXNS,
                                         .peer_id = FIXTURE_LEADER_ID});
    cr_assert(asks_for_snapshot(5));
    leader_sends_type(f, PEER_SYNC_SNAP, 5, Z(4, 7));
    cr_assert(fixture_op(f, STORE_SNAP_BEGIN)->lost_txns);
    fixture_settle(f);
    cr_assert(asks_for_snapshot(5));
    receive_snapshot(Z(4, 7), 1);
    cr_assert_not(fixture_op(f, STORE_SNAP_BEGIN)->lost_txns);
    cr_assert(fixture_op(f, STORE_SNAP_END)->lost_txns);
    fixture_settle(f);
    cr_assert_not(asks_for_snapshot(5));
    fixture_finish(f);
}

Test(zab_sync_learner, trunc_to_an_invalid_zxid_closes_the_link)
{
    static const zxid_t wrong[] = {Z(3, 3), Z(3, 4), Z(2, 6), Z(4, 1)};

    for (size_t i = 0; i < 4; i++) {
        begin_with_log();
        leader_sends_type(f, PEER_SYNC_TRUNC, 5, wrong[i]);
        fixture_expect_dropped(f, "the zxid in TRUNC is not a valid truncation "
                                  "point in the local log");
        fixture_finish(f);
    }
}

Test(zab_sync_learner, diff_before_ack_epoch_closes_the_link)
{
    fixture_init_follower(f, 3);
    run_to_follower_info(f);
    leader_sends_new_epoch(f, 5);
    leader_sends_type(f, PEER_SYNC_DIFF, 5, Z(2, 3));
    fixture_expect_dropped(f, "received a message before ACK_EPOCH was sent");
    fixture_finish(f);
}

Test(zab_sync_learner, second_diff_closes_the_link)
{
    fixture_init_follower(f, 3);
    run_to_sync(f, 5);
    leader_sends_type(f, PEER_SYNC_DIFF, 5, Z(2, 3));
    fixture_expect_dropped(f, "unexpected synchronization message");
    fixture_finish(f);
}

Test(zab_sync_learner, snapshot_replaces_the_tree_and_the_log)
{
    begin_with_log();
    receive_snapshot(Z(4, 7), 3);
    cr_assert_eq(zab_last_logged_zxid(f->zab), Z(3, 3),
                 "not before it is durable");
    fixture_settle(f);
    cr_assert_eq(fixture_sent_count(f, PEER_SNAP_ACK, 0), 3);
    cr_assert_eq(fixture_message(f, PEER_SNAP_ACK)->snap.number, 3);
    cr_assert_eq(zab_last_logged_zxid(f->zab), Z(4, 7));
    cr_assert_eq(zab_committed(f->zab), Z(4, 7));
    cr_assert_eq(f->tree_loads, 2, "at start, and now");
    cr_assert_eq(f->delivered, Z(4, 7));
    cr_assert_eq(disk_model_durable(f->disk)->zxid_checkpoint, Z(4, 7));
    cr_assert_eq(disk_model_log_count(f->disk), 0);
    leader_sends_records(f, PEER_PROPOSE, 5, Z(4, 8), 1);
    leader_sends_type(f, PEER_NEW_LEADER, 5, Z(4, 8));
    fixture_settle(f);
    leader_sends_type(f, PEER_UP_TO_DATE, 5, Z(4, 8));
    cr_assert_eq(f->delivered, Z(4, 8));
    cr_assert_eq(zab_role(f->zab), ZAB_FOLLOWING);
    fixture_finish(f);
}

Test(zab_sync_learner, each_chunk_is_acknowledged_when_it_is_durable)
{
    begin_with_log();
    receive_snapshot(Z(4, 7), 2);
    cr_assert_null(fixture_message(f, PEER_SNAP_ACK));
    fixture_disk_step(f); /* Complete SNAP_BEGIN. */
    cr_assert_null(fixture_message(f, PEER_SNAP_ACK));
    fixture_disk_step(f);
    cr_assert_eq(fixture_message(f, PEER_SNAP_ACK)->snap.number, 1);
    fixture_finish(f);
}

/* Proposals made during a snapshot transfer must follow the snapshot without a
 * gap or an overlap (ZOOKEEPER-3104). */
Test(zab_sync_learner, proposals_wait_until_the_snapshot_is_installed)
{
    begin_with_log();
    receive_snapshot(Z(4, 7), 1);
    leader_sends_records(f, PEER_PROPOSE, 5, Z(4, 8), 2);
    leader_sends_type(f, PEER_NEW_LEADER, 5, Z(4, 9));
    leader_sends_records(f, PEER_PROPOSE, 5, Z(5, 1), 1);
    leader_sends_type(f, PEER_COMMIT, 5, Z(5, 1));
    cr_assert_eq(fixture_op_count(f, STORE_APPEND), 0);
    cr_assert_eq(fixture_op_count(f, STORE_EPOCHS), 0);
    fixture_settle(f);
    cr_assert_eq(fixture_op_count(f, STORE_APPEND), 3);
    cr_assert_eq(fixture_message(f, PEER_ACK_NEW_LEADER)->epoch, 5);
    cr_assert_eq(zab_last_logged_zxid(f->zab), Z(5, 1));
    cr_assert_eq(f->delivered, Z(4, 7), "nothing before UP_TO_DATE");
    leader_sends_type(f, PEER_UP_TO_DATE, 5, Z(4, 9));
    cr_assert_eq(f->delivered, Z(5, 1));
    fixture_finish(f);
}

Test(zab_sync_learner,
     new_leader_message_after_a_snapshot_must_match_the_last_zxid)
{
    begin_with_log();
    receive_snapshot(Z(4, 7), 1);
    leader_sends_records(f, PEER_PROPOSE, 5, Z(4, 8), 1);
    leader_sends_type(f, PEER_NEW_LEADER, 5, Z(4, 7));
    fixture_expect_dropped(
        f, "the zxid in NEW_LEADER does not match the last local zxid");
    fixture_finish(f);
}

Test(zab_sync_learner, gap_after_a_snapshot_closes_the_link)
{
    begin_with_log();
    receive_snapshot(Z(4, 7), 1);
    leader_sends_records(f, PEER_PROPOSE, 5, Z(4, 9), 1);
    fixture_expect_dropped(f, "received a proposal out of order");
    fixture_finish(f);
}

/* ZOOKEEPER-3642, ZOOKEEPER-2872. */
Test(zab_sync_learner, interrupted_snapshot_leaves_the_log_unchanged)
{
    begin_with_log();
    leader_sends_type(f, PEER_SYNC_SNAP, 5, Z(4, 7));
    leader_sends_chunk(f, 5, 1, false);
    fixture_settle(f);
    fixture_link(f, PEER_LINK_LEADER, FIXTURE_LEADER_ID, false);
    fixture_expect_looking(f);
    cr_assert_eq(zab_last_logged_zxid(f->zab), Z(3, 3));
    cr_assert_eq(zab_coverage_marks(f->zab)[ZAB_MARK_SNAP_INTERRUPTED], 1);
    fixture_clear(f);
    run_to_ack_epoch(f, 5);
    cr_assert_eq(fixture_message(f, PEER_ACK_EPOCH)->zxid, Z(3, 3));
    cr_assert(fixture_message(f, PEER_ACK_EPOCH)->ack_epoch.whole);
    fixture_crash(f);
    fixture_start_learner(f);
    cr_assert_eq(zab_last_logged_zxid(f->zab), Z(3, 3));
    fixture_finish(f);
}

Test(zab_sync_learner, results_of_an_abandoned_snapshot_are_ignored)
{
    begin_with_log();
    leader_sends_type(f, PEER_SYNC_SNAP, 5, Z(4, 7));
    leader_sends_chunk(f, 5, 1, false);
    leader_sends_chunk(f, 5, 2, false);
    fixture_link(f, PEER_LINK_LEADER, FIXTURE_LEADER_ID, false);
    run_to_follower_info(f);
    leader_sends_new_epoch(f, 5); /* Epoch 5 is already stored. */
    fixture_clear(f);
    receive_snapshot(Z(4, 8), 1);
    fixture_disk_step(f);
    fixture_disk_step(f);
    fixture_disk_step(f); /* This completes the first snapshot's operations. */
    cr_assert_null(fixture_message(f, PEER_SNAP_ACK));
    fixture_settle(f);
    cr_assert_eq(fixture_sent_count(f, PEER_SNAP_ACK, 0), 1);
    cr_assert_eq(zab_last_logged_zxid(f->zab), Z(4, 8));
    fixture_finish(f);
}

/* Between SNAP_END and its result, the disk may hold either history. The server
 * must not vote, promise or send anything that depends on its history. */
Test(zab_sync_learner, complete_snapshot_is_installed_despite_a_lost_link)
{
    begin_with_log();
    receive_snapshot(Z(4, 7), 1);
    leader_sends_records(f, PEER_PROPOSE, 5, Z(4, 8), 1);
    fixture_link(f, PEER_LINK_LEADER, FIXTURE_LEADER_ID, false);
    fixture_expect_looking(f);
    fixture_clear(f);
    fixture_settle(f);
    cr_assert_eq(zab_last_logged_zxid(f->zab), Z(4, 7));
    cr_assert_eq(fixture_op_count(f, STORE_APPEND), 0, "held ones are gone");
    cr_assert_eq(f->delivered, Z(4, 7));
    run_to_ack_epoch(f, 5);
    cr_assert_eq(fixture_message(f, PEER_ACK_EPOCH)->zxid, Z(4, 7));
    cr_assert_eq(fixture_message(f, PEER_ACK_EPOCH)->ack_epoch.checkpoint,
                 Z(4, 7));
    fixture_finish(f);
}

Test(zab_sync_learner, out_of_order_or_excess_chunks_close_the_link)
{
    begin_with_log();
    leader_sends_type(f, PEER_SYNC_SNAP, 5, Z(4, 7));
    leader_sends_chunk(f, 5, 2, false);
    fixture_expect_dropped(f, "unexpected SNAP_CHUNK");
    fixture_finish(f);

    begin_with_log();
    leader_sends_type(f, PEER_SYNC_SNAP, 5, Z(4, 7));
    for (uint32_t i = 1; i <= 4; i++) {
        leader_sends_chunk(f, 5, i, false);
    }
    cr_assert(fixture_in_phase(f, "syncing"));
    leader_sends_chunk(f, 5, 5, false);
    fixture_expect_dropped(f, "unexpected SNAP_CHUNK");
    fixture_finish(f);
}

Test(zab_sync_learner, proposals_before_the_last_chunk_break_the_link)
{
    begin_with_log();
    leader_sends_type(f, PEER_SYNC_SNAP, 5, Z(4, 7));
    leader_sends_records(f, PEER_PROPOSE, 5, Z(4, 8), 1);
    fixture_expect_dropped(f, "unexpected PROPOSE");
    fixture_finish(f);
}

Test(zab_sync_learner, a_snapshot_older_than_the_tree_leads_to_a_quarantine)
{
    begin_with_log();
    leader_sends_type(f, PEER_SYNC_SNAP, 5, Z(2, 5));
    cr_assert(fixture_op(f, STORE_SNAP_BEGIN)->lost_txns);
    fixture_finish(f);
}

Test(zab_sync_learner, stale_snapshot_request_does_not_cause_a_quarantine)
{
    fixture_init_recovering(f);
    run_to_ack_epoch(f, 5);
    receive_snapshot(Z(4, 7), 1);
    fixture_settle(f);
    leader_sends_records(f, PEER_PROPOSE, 5, Z(4, 8), 2);
    leader_sends_type(f, PEER_NEW_LEADER, 5, Z(4, 9));
    /* The leader changes before this server's current epoch is durable. */
    fixture_link(f, PEER_LINK_LEADER, FIXTURE_LEADER_ID, false);
    fixture_clear(f);
    run_to_follower_info(f);
    leader_sends_new_epoch(f, 6);
    cr_assert_not(fixture_message(f, PEER_ACK_EPOCH)->ack_epoch.whole);
    fixture_settle(f);
    leader_sends_type(f, PEER_SYNC_SNAP, 6, Z(4, 2));
    cr_assert_eq(fixture_op_count(f, STORE_SNAP_BEGIN), 0);
    fixture_clear(f);
    run_to_ack_epoch(f, 6);
    cr_assert(fixture_message(f, PEER_ACK_EPOCH)->ack_epoch.whole);
    fixture_finish(f);
}

/* Leaves the server with a checkpoint at Z(4, 7) and no later records. A new
 * leader then sends an older snapshot. */
static void receive_snapshot_older_than_checkpoint(void)
{
    begin_with_log();
    receive_snapshot(Z(4, 7), 1);
    fixture_settle(f);
    fixture_link(f, PEER_LINK_LEADER, FIXTURE_LEADER_ID, false);
    fixture_clear(f);
    run_to_ack_epoch(f, 5);
    cr_assert_neq(fixture_message(f, PEER_ACK_EPOCH)->ack_epoch.epoch_current,
                  0, "a newer snapshot does not suspend the vote");
    receive_snapshot(Z(4, 2), 1);
}

Test(zab_sync_learner,
     older_snapshot_causes_a_quarantine_of_a_checkpoint_without_a_log)
{
    receive_snapshot_older_than_checkpoint();
    cr_assert(fixture_op(f, STORE_SNAP_BEGIN)->lost_txns);
    fixture_finish(f);
}

/* Restarts the server as a fresh import that ends at Z(2, 9). */
static void restart_as_fresh_import(void)
{
    fixture_crash(f);
    f->durable.import_stamp = 77;
    f->config.ticks_restart_wait = 100;
    fixture_start_learner(f);
    fixture_clear(f);
}

static void begin_with_fresh_import(void)
{
    fixture_init_follower(f, 5);
    run_to_ack_epoch(f, 3);
    leader_sends_type(f, PEER_SYNC_SNAP, 3, Z(2, 9));
    leader_sends_chunk(f, 3, 1, true);
    fixture_settle(f);
    restart_as_fresh_import();
}

Test(zab_sync_learner, fresh_import_discards_its_tail_and_keeps_its_vote)
{
    begin_with_fresh_import();
    run_to_ack_epoch(f, 5);
    cr_assert_not(fixture_message(f, PEER_ACK_EPOCH)->ack_epoch.whole);
    cr_assert_eq(fixture_op(f, STORE_EPOCHS)->import_stamp, 77,
                 "a promise keeps the import fresh");
    receive_snapshot(Z(2, 7), 1);
    cr_assert_not(fixture_op(f, STORE_SNAP_BEGIN)->lost_txns);
    fixture_settle(f);
    restart_as_fresh_import();
    cr_assert_eq(zab_last_logged_zxid(f->zab), Z(2, 7));
    run_to_follower_info(f);
    cr_assert(fixture_message(f, PEER_FOLLOWER_INFO)->follower_info.voting);
    cr_assert_not(
        fixture_message(f, PEER_FOLLOWER_INFO)->follower_info.restarted);
    fixture_finish(f);
}

Test(zab_sync_learner, import_is_not_fresh_after_new_leader)
{
    begin_with_fresh_import();
    run_to_ack_epoch(f, 5);
    receive_snapshot(Z(2, 9), 1);
    fixture_settle(f);
    fixture_clear(f);
    cr_assert(zab_is_fresh_import(f->zab));
    leader_sends_type(f, PEER_NEW_LEADER, 5, Z(2, 9));
    cr_assert_eq(fixture_op(f, STORE_EPOCHS)->import_stamp, 0);
    cr_assert_not(zab_is_fresh_import(f->zab));
    fixture_finish(f);
}

Test(zab_sync_learner, a_server_with_a_rolled_back_history_does_not_vote)
{
    receive_snapshot_older_than_checkpoint();
    while (disk_model_durable(f->disk)->zxid_checkpoint != Z(4, 2)) {
        fixture_disk_step(f);
    }
    fixture_crash(f);
    fixture_start_learner(f);
    cr_assert_eq(zab_last_logged_zxid(f->zab), Z(4, 2));
    run_to_follower_info(f);
    cr_assert_not(fixture_message(f, PEER_FOLLOWER_INFO)->follower_info.voting);
    fixture_finish(f);
}

Test(zab_sync_learner,
     server_rolled_back_by_a_snapshot_votes_again_once_synchronized)
{
    receive_snapshot_older_than_checkpoint();
    leader_sends_records(f, PEER_PROPOSE, 5, Z(4, 3), 4);
    leader_sends_type(f, PEER_NEW_LEADER, 5, Z(4, 6));
    fixture_settle(f);
    cr_assert_eq(fixture_message(f, PEER_ACK_NEW_LEADER)->zxid, Z(4, 6));
    fixture_crash(f);
    fixture_start_learner(f);
    run_to_follower_info(f);
    cr_assert(fixture_message(f, PEER_FOLLOWER_INFO)->follower_info.voting);
    fixture_finish(f);
}

Test(zab_sync_learner,
     server_still_votes_after_a_snapshot_discards_uncommitted_records)
{
    begin_with_log();
    receive_snapshot(Z(3, 2), 1);
    fixture_settle(f);
    cr_assert_eq(zab_last_logged_zxid(f->zab), Z(3, 2));
    fixture_link(f, PEER_LINK_LEADER, FIXTURE_LEADER_ID, false);
    run_to_follower_info(f);
    cr_assert(fixture_message(f, PEER_FOLLOWER_INFO)->follower_info.voting);
    fixture_finish(f);
}

Test(zab_sync_learner,
     older_snapshot_from_a_lagging_observer_master_closes_the_link)
{
    for (uint32_t epoch = 4; epoch <= 5; epoch++) {
        fixture_init_observer(f);
        run_to_ack_epoch(f, 5);
        receive_snapshot(Z(epoch, 7), 1);
        fixture_settle(f);
        fixture_link(f, PEER_LINK_LEADER, FIXTURE_LEADER_ID, false);
        run_to_ack_epoch(f, 5);
        f->zab->link.via_observer_master = true;
        leader_sends_type(f, PEER_SYNC_SNAP, 5, Z(epoch, 2));
        fixture_expect_dropped(
            f, "the leader's snapshot is older than the local committed data");
        fixture_finish(f);
    }
}

Test(zab_sync_learner,
     server_rolled_back_to_no_data_does_not_vote_despite_bootstrap)
{
    fixture_init_follower(f, 0);
    fixture_crash(f);
    f->config.bootstrap = true;
    fixture_start_learner(f);
    run_to_ack_epoch(f, 5);
    receive_snapshot(Z(4, 7), 1);
    fixture_settle(f);
    fixture_link(f, PEER_LINK_LEADER, FIXTURE_LEADER_ID, false);
    run_to_ack_epoch(f, 5);
    leader_sends_type(f, PEER_SYNC_SNAP, 5, 0);
    leader_sends(f, &(struct peer_msg){.type = PEER_SNAP_CHUNK,
                                       .epoch = 5,
                                       .snap = {.number = 1, .last = true}});
    fixture_settle(f);
    cr_assert_eq(zab_last_logged_zxid(f->zab), 0);
    fixture_link(f, PEER_LINK_LEADER, FIXTURE_LEADER_ID, false);
    run_to_follower_info(f);
    cr_assert_not(fixture_message(f, PEER_FOLLOWER_INFO)->follower_info.voting);
    fixture_finish(f);
}

Test(zab_sync_learner, an_older_snapshot_invalidates_the_latest_checkpoint)
{
    receive_snapshot_older_than_checkpoint();
    fixture_input(f, &(struct zab_input){.type = ZAB_IN_CHECKPOINT,
                                         .checkpoint = {.zxid = Z(4, 6)}});
    fixture_settle(f);
    cr_assert_eq(zab_last_logged_zxid(f->zab), Z(4, 2));
    cr_assert_leq(f->zab->log.latest_checkpoint_zxid, Z(4, 2));
    fixture_finish(f);
}

/* Otherwise, the server could lead in an epoch below that of its own
 * history. */
Test(zab_sync_learner, a_snapshot_of_a_later_epoch_breaks_the_link)
{
    begin_with_log();
    leader_sends_type(f, PEER_SYNC_SNAP, 5, Z(6, 1));
    fixture_expect_dropped(f, "the leader sent a snapshot from an epoch later "
                              "than the leader's own epoch");
    fixture_finish(f);
}

Test(zab_sync_learner, diverged_server_accepts_an_older_snapshot)
{
    fixture_init_follower(f, 5);
    run_to_following(f, 3);
    fixture_input(f, &(struct zab_input){.type = ZAB_IN_DIVERGED});
    fixture_settle(f);
    run_to_ack_epoch(f, 5);
    receive_snapshot(Z(2, 3), 1);
    fixture_settle(f);
    cr_assert_eq(f->delivered, Z(2, 3));
    leader_sends_records(f, PEER_PROPOSE, 5, Z(2, 4), 2);
    leader_sends_type(f, PEER_NEW_LEADER, 5, Z(2, 5));
    fixture_settle(f);
    leader_sends_type(f, PEER_UP_TO_DATE, 5, Z(2, 5));
    cr_assert_eq(f->delivered, Z(2, 5));
    cr_assert_eq(disk_model_durable(f->disk)->epoch_current, 5);
    fixture_finish(f);
}

Test(zab_sync_learner, empty_snapshot_resets_the_history)
{
    fixture_init_follower(f, 5);
    run_to_following(f, 3);
    fixture_input(f, &(struct zab_input){.type = ZAB_IN_DIVERGED});
    fixture_settle(f);
    run_to_ack_epoch(f, 5);
    leader_sends_type(f, PEER_SYNC_SNAP, 5, 0);
    leader_sends(f, &(struct peer_msg){.type = PEER_SNAP_CHUNK,
                                       .epoch = 5,
                                       .snap = {.number = 1, .last = true}});
    fixture_settle(f);
    cr_assert_eq(zab_last_logged_zxid(f->zab), 0);
    cr_assert_eq(f->delivered, 0);
    leader_sends_records(f, PEER_PROPOSE, 5, Z(2, 1), 1);
    fixture_settle(f);
    cr_assert_eq(fixture_message(f, PEER_ACK)->zxid, Z(2, 1));
    fixture_finish(f);
}

Test(zab_sync_learner, malformed_snapshot_chunk_starts_an_election)
{
    struct blob *payload;
    struct peer_msg msg = {.type = PEER_SNAP_CHUNK,
                           .epoch = 5,
                           .payloads = &payload,
                           .payloads_count = 1,
                           .snap = {.number = 1, .last = true}};

    begin_with_log();
    leader_sends_type(f, PEER_SYNC_SNAP, 5, Z(4, 7));
    payload = blob_copy(SLICE_LITERAL("no records"));
    leader_sends(f, &msg);
    blob_unref(payload);
    fixture_disk_step(f);
    fixture_disk_step(f);
    fixture_expect_looking(f);
    cr_assert_eq(zab_last_logged_zxid(f->zab), Z(3, 3));
    fixture_finish(f);
}
