/* Tests how a leader synchronizes a learner. The leader's history is 2.1 to 2.3
 * and 3.1 to 3.5, all on disk and none in memory. The leader's epoch is 4. */
#include <criterion/criterion.h>

#include "tests/unit/zab/fixture_leader.h"
#include "zab/zab_state.h"

static void init(struct fixture *f, unsigned voters, unsigned observers)
{
    fixture_init_leader(f, voters, observers);
    fixture_add_epoch(f, 2, 3);
    fixture_add_epoch(f, 3, 5);
}

/* Stores a checkpoint at 3.2 and purges the log up to that zxid. */
static void purge(struct fixture *f)
{
    fixture_compact(f, Z(3, 2));
}

static struct learner_history history(zxid_t checkpoint, zxid_t end_2,
                                      zxid_t end_3)
{
    struct learner_history has = {
        .counted = true, .whole = true, .checkpoint = checkpoint};

    has.last = checkpoint;
    has.epoch_current = zxid_epoch(checkpoint);
    if (end_2 != 0) {
        has.ends[has.ends_count++] = has.last = end_2;
        has.epoch_current = 2;
    }
    if (end_3 != 0) {
        has.ends[has.ends_count++] = has.last = end_3;
        has.epoch_current = 3;
    }
    return has;
}

/* Connects server 3 with the given history. Returns the leader's first message
 * after ACK_EPOCH, or NULL. */
static const struct fixture_event *come(struct fixture *f,
                                        const struct learner_history *has)
{
    size_t i;

    peer_connect(f, 3, true);
    peer_follower_info(f, 3, has->epoch_current);
    fixture_clear(f);
    peer_ack_epoch(f, 3, has);
    i = fixture_find(f, ZAB_SEND, 0);
    return i == SIZE_MAX ? NULL : &f->events[i];
}

static void expect_first(const struct learner_history *has,
                         enum peer_msg_type type, zxid_t zxid)
{
    struct fixture f;
    const struct fixture_event *first;

    init(&f, 3, 0);
    fixture_lead(&f, BIT(2));
    first = come(&f, has);
    cr_assert_not_null(first);
    cr_assert_eq(first->msg.type, type);
    cr_assert_eq(first->msg.zxid, zxid);
    cr_assert_eq(first->msg.epoch, 4);
    fixture_finish(&f);
}

Test(zab_sync_leader, diff_or_trunc_starts_at_the_last_common_zxid)
{
    struct learner_history has = history(0, Z(2, 3), Z(3, 5));

    expect_first(&has, PEER_SYNC_DIFF, Z(3, 5));
    has = history(0, Z(2, 3), Z(3, 4));
    expect_first(&has, PEER_SYNC_DIFF, Z(3, 4));
    has = history(0, Z(2, 3), Z(3, 7));
    expect_first(&has, PEER_SYNC_TRUNC, Z(3, 5));
    has = history(0, Z(2, 5), 0);
    expect_first(&has, PEER_SYNC_TRUNC, Z(2, 3));
    has = history(0, Z(2, 2), 0);
    expect_first(&has, PEER_SYNC_DIFF, Z(2, 2));
    /* Only the learner has records of this epoch. */
    has = history(0, Z(2, 2), Z(3, 5));
    has.ends[1] = has.last = Z(1, 0) + Z(4, 9);
    expect_first(&has, PEER_SYNC_TRUNC, Z(2, 2));
}

Test(zab_sync_leader, sync_starts_at_the_checkpoint_if_no_epoch_is_shared)
{
    struct learner_history has = history(Z(3, 2), 0, 0);

    expect_first(&has, PEER_SYNC_DIFF, Z(3, 2));
    has.ends[0] = has.last = Z(5, 1);
    has.ends_count = 1;
    expect_first(&has, PEER_SYNC_TRUNC, Z(3, 2));
    has = history(0, 0, 0); /* The learner has no data. */
    expect_first(&has, PEER_SYNC_DIFF, 0);
}

Test(zab_sync_leader, learner_with_unusable_data_receives_a_snapshot)
{
    struct learner_history has = history(0, Z(2, 3), Z(3, 5));
    struct fixture f;

    has.whole = false;
    init(&f, 3, 0);
    purge(&f);
    fixture_lead(&f, BIT(2));
    cr_assert_null(come(&f, &has));
    cr_assert_eq(fixture_op(&f, STORE_READ_SNAP)->reader_id, 3);
    fixture_read(&f);
    cr_assert_eq(fixture_sent(&f, PEER_SYNC_SNAP, 3)->msg.zxid, Z(3, 2));
    cr_assert_eq(fixture_mark(&f, ZAB_MARK_SYNC_SNAP), 1);
    fixture_finish(&f);
}

/* The common zxid precedes the learner's checkpoint or the leader's log, or the
 * learner's checkpoint is not in the leader's history. */
Test(zab_sync_leader, snapshot_is_used_if_diff_and_trunc_are_impossible)
{
    struct learner_history all[] = {
        history(Z(2, 4), Z(2, 5), 0),
        history(0, Z(2, 2), 0),
        history(0, 0, 0),
        history(Z(3, 6), 0, 0),
    };

    for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
        struct fixture f;

        init(&f, 3, 0);
        purge(&f);
        fixture_lead(&f, BIT(2));
        (void)come(&f, &all[i]);
        cr_assert_not_null(fixture_op(&f, STORE_READ_SNAP));
        fixture_finish(&f);
    }
}

/* Another server with a newer history may still connect. */
Test(zab_sync_leader, trunc_is_not_sent_before_a_quorum_acks_the_epoch)
{
    struct fixture f;
    struct learner_history has = history(0, Z(2, 7), 0);

    init(&f, 5, 0);
    fixture_elect(&f);
    for (uint64_t id = 2; id <= 4; id++) {
        peer_connect(&f, id, true);
        peer_follower_info(&f, id, 3);
    }
    fixture_write_all(&f);
    peer_ack_epoch(&f, 2, &has);
    cr_assert_null(fixture_sent(&f, PEER_SYNC_TRUNC, 2));
    has = fixture_history(&f);
    peer_ack_epoch(&f, 3, &has);
    cr_assert_eq(fixture_sent(&f, PEER_SYNC_TRUNC, 2)->msg.zxid, Z(2, 3));
    cr_assert_eq(fixture_sent(&f, PEER_SYNC_DIFF, 3)->msg.zxid, Z(3, 5));
    fixture_finish(&f);
}

Test(zab_sync_leader, diff_from_the_log_uses_one_message_per_epoch)
{
    struct fixture f;
    struct learner_history has = history(0, Z(2, 1), 0);
    size_t first, second;

    init(&f, 3, 0);
    fixture_lead(&f, BIT(2));
    (void)come(&f, &has);
    cr_assert_eq(fixture_op(&f, STORE_READ_LOG)->zxid, Z(2, 1));
    cr_assert_null(fixture_sent(&f, PEER_NEW_LEADER, 3));
    fixture_read(&f);
    first = fixture_find_sent(&f, PEER_PROPOSE, 3, 0);
    second = fixture_find_sent(&f, PEER_PROPOSE, 3, first + 1);
    cr_assert_eq(f.events[first].msg.zxid, Z(2, 2));
    cr_assert_eq(f.events[first].msg.payloads_count, 2);
    cr_assert_eq(f.events[second].msg.zxid, Z(3, 1));
    cr_assert_eq(f.events[second].msg.payloads_count, 5);
    cr_assert_eq(fixture_sent(&f, PEER_NEW_LEADER, 3)->msg.zxid, Z(3, 5));
    cr_assert_eq(fixture_mark(&f, ZAB_MARK_SYNC_DIFF_LOG), 1);
    fixture_finish(&f);
}

Test(zab_sync_leader, diff_from_the_proposal_cache_needs_no_disk_reads)
{
    struct fixture f;
    struct learner_history has;

    init(&f, 3, 0);
    fixture_lead(&f, BIT(2));
    for (unsigned i = 0; i < 5; i++) {
        fixture_propose(&f, 10);
    }
    has = fixture_history(&f);
    (void)come(&f, &has);
    cr_assert_eq(fixture_pending_reads(&f), 0);
    cr_assert_eq(fixture_sent(&f, PEER_PROPOSE, 3)->msg.payloads_count, 5);
    cr_assert_eq(fixture_sent(&f, PEER_NEW_LEADER, 3)->msg.zxid, Z(4, 5));
    cr_assert_eq(fixture_mark(&f, ZAB_MARK_SYNC_DIFF_MEMORY), 1);
    fixture_finish(&f);
}

Test(zab_sync_leader, diff_from_the_log_is_flow_controlled_by_acks)
{
    struct fixture f;
    struct learner_history has = history(0, Z(2, 3), 0);
    size_t bytes = 0, sent = 0;

    fixture_init_leader(&f, 3, 0);
    fixture_add_epoch(&f, 2, 3);
    f.record_size = 100000;
    fixture_add_epoch(&f, 3, 5);
    fixture_lead(&f, BIT(2));
    (void)come(&f, &has);
    fixture_read_all(&f);
    for (size_t i = fixture_find_sent(&f, PEER_PROPOSE, 3, 0); i != SIZE_MAX;
         i = fixture_find_sent(&f, PEER_PROPOSE, 3, i + 1)) {
        bytes += f.events[i].bytes;
    }
    cr_assert_eq(bytes, 200000);
    fixture_heartbeats(&f, 10, BIT(2) | BIT(3));
    cr_assert_eq(fixture_pending_reads(&f), 0);
    for (uint32_t counter = 1; counter <= 3; counter++) {
        peer_ack(&f, 3, Z(3, counter));
        fixture_read_all(&f);
        cr_assert_eq(fixture_sent(&f, PEER_PROPOSE, 3)->msg.zxid,
                     Z(3, counter + 2));
    }
    sent = fixture_sent_count(&f, PEER_PROPOSE, 3);
    cr_assert_eq(sent, 5);
    cr_assert_not_null(fixture_sent(&f, PEER_NEW_LEADER, 3));
    fixture_finish(&f);
}

Test(zab_sync_leader, diff_from_the_cache_is_limited_by_the_send_window)
{
    struct fixture f;
    struct learner_history has;

    init(&f, 3, 0);
    fixture_lead(&f, BIT(2));
    for (unsigned i = 0; i < 4; i++) {
        fixture_propose(&f, 100000);
    }
    has = fixture_history(&f);
    (void)come(&f, &has);
    cr_assert_eq(fixture_sent_count(&f, PEER_PROPOSE, 3), 2);
    fixture_propose(&f, 10); /* It must wait behind the missing proposals. */
    cr_assert_eq(fixture_sent_count(&f, PEER_PROPOSE, 3), 2);
    peer_ack(&f, 3, Z(4, 2));
    cr_assert_eq(fixture_sent(&f, PEER_PROPOSE, 3)->msg.zxid, Z(4, 4));
    cr_assert_eq(fixture_sent(&f, PEER_NEW_LEADER, 3)->msg.zxid, Z(4, 5));
    fixture_finish(&f);
}

Test(zab_sync_leader, oversized_proposal_is_sent_if_the_window_is_empty)
{
    struct fixture f;
    struct learner_history has;

    init(&f, 3, 0);
    fixture_lead(&f, BIT(2));
    fixture_propose(&f, 1000000);
    fixture_propose(&f, 1000000);
    has = fixture_history(&f);
    (void)come(&f, &has);
    cr_assert_eq(fixture_sent_count(&f, PEER_PROPOSE, 3), 1);
    peer_ack(&f, 3, Z(4, 1));
    cr_assert_eq(fixture_sent_count(&f, PEER_PROPOSE, 3), 2);
    fixture_finish(&f);
}

/* Four such chunks would take up to 256 MB for each learner. */
Test(zab_sync_leader, very_large_snapshot_chunks_are_sent_one_at_a_time)
{
    struct fixture f;
    struct learner_history has = history(0, 0, 0);

    init(&f, 3, 0);
    purge(&f);
    fixture_set_checkpoint(&f, Z(3, 2), 3, 5000000);
    fixture_lead(&f, BIT(2));
    (void)come(&f, &has);
    for (unsigned i = 1; i <= 3; i++) {
        fixture_read_all(&f);
        fixture_read_all(&f);
        cr_assert_eq(fixture_sent_count(&f, PEER_SNAP_CHUNK, 3), i);
        peer_snap_ack(&f, 3, i);
    }
    cr_assert(fixture_sent(&f, PEER_SNAP_CHUNK, 3)->msg.snap.last);
    fixture_finish(&f);
}

Test(zab_sync_leader, at_most_four_snapshot_chunks_are_unacknowledged)
{
    struct fixture f;
    struct learner_history has = history(0, 0, 0);

    init(&f, 3, 0);
    purge(&f);
    fixture_set_checkpoint(&f, Z(3, 2), 6, FIXTURE_CHUNK_SIZE);
    fixture_lead(&f, BIT(2));
    (void)come(&f, &has);
    fixture_read_all(&f);
    cr_assert_eq(fixture_sent_count(&f, PEER_SNAP_CHUNK, 3), 4);
    cr_assert_eq(zab_max_purgeable_zxid(f.zab), Z(3, 2));
    fixture_propose(&f, 10);
    cr_assert_null(fixture_sent(&f, PEER_PROPOSE, 3));
    peer_snap_ack(&f, 3, 2);
    fixture_read_all(&f);
    cr_assert_eq(fixture_sent_count(&f, PEER_SNAP_CHUNK, 3), 6);
    cr_assert(fixture_sent(&f, PEER_SNAP_CHUNK, 3)->msg.snap.last);
    peer_snap_ack(&f, 3, 5);
    fixture_read_all(&f);
    cr_assert_null(fixture_sent(&f, PEER_PROPOSE, 3));
    peer_snap_ack(&f, 3, 6);
    cr_assert_eq(fixture_op(&f, STORE_READ_LOG)->zxid, Z(3, 2));
    fixture_read_all(&f);
    cr_assert_eq(f.events[fixture_find_sent(&f, PEER_PROPOSE, 3, 0)].msg.zxid,
                 Z(3, 3));
    peer_ack(&f, 3, Z(3, 5));
    cr_assert_eq(fixture_sent(&f, PEER_NEW_LEADER, 3)->msg.zxid, Z(4, 1));
    cr_assert_null(fixture_op(&f, STORE_READ_CLOSE));
    cr_assert_eq(fixture_mark(&f, ZAB_MARK_SNAP_DURING_COMMITS), 1);
    fixture_finish(&f);
}

Test(zab_sync_leader, interrupted_snapshot_closes_its_reader)
{
    struct fixture f;
    struct learner_history has = history(0, 0, 0);

    init(&f, 3, 0);
    purge(&f);
    fixture_set_checkpoint(&f, Z(3, 2), 6, FIXTURE_CHUNK_SIZE);
    fixture_lead(&f, BIT(2));
    (void)come(&f, &has);
    fixture_read(&f);
    peer_connect(&f, 3, false);
    cr_assert_eq(fixture_op(&f, STORE_READ_CLOSE)->reader_id, 3);
    cr_assert_eq(fixture_mark(&f, ZAB_MARK_SNAP_INTERRUPTED), 1);
    cr_assert_eq(fixture_pending_reads(&f), 1);
    fixture_clear(&f);
    fixture_read(&f); /* The result is discarded. */
    cr_assert_eq(f.events_count, 0);
    (void)come(&f, &has); /* The snapshot starts over. */
    fixture_read(&f);
    cr_assert_eq(fixture_sent(&f, PEER_SNAP_CHUNK, 3)->msg.snap.number, 1);
    fixture_finish(&f);
}

Test(zab_sync_leader, log_read_for_a_closed_link_is_discarded)
{
    struct fixture f;
    struct learner_history has = history(0, Z(2, 1), 0);

    init(&f, 3, 0);
    fixture_lead(&f, BIT(2));
    (void)come(&f, &has);
    peer_connect(&f, 3, true); /* A new link replaces the old one. */
    fixture_clear(&f);
    fixture_read(&f);
    cr_assert_eq(f.events_count, 0);
    fixture_finish(&f);
}

/* Returns the first message to a learner whose log ends at `has_3`, or at 2.3
 * if that is 0. The leader's log has 3.1 to 3.5, and its checkpoint at 3.4 has
 * the given number of records. */
static enum peer_msg_type first_of_small_tree(uint32_t missing_min,
                                              uint64_t records, zxid_t has_3)
{
    struct fixture f;
    struct learner_history has = history(0, Z(2, 3), has_3);
    enum peer_msg_type type;

    init(&f, 3, 0);
    f.config.snap_missing_min = missing_min;
    f.config.snap_record_cost = 2;
    fixture_lead(&f, BIT(2));
    fixture_set_checkpoint(&f, Z(3, 4), 1, FIXTURE_CHUNK_SIZE);
    fixture_checkpoint(&f, Z(3, 4), records);
    (void)come(&f, &has);
    fixture_read_all(&f);
    type = f.events[fixture_find(&f, ZAB_SEND, 0)].msg.type;
    if (type == PEER_SYNC_SNAP) {
        peer_snap_ack(&f, 3, 1);
        fixture_read_all(&f);
        cr_assert_eq(fixture_sent(&f, PEER_PROPOSE, 3)->msg.zxid, Z(3, 5));
    }
    fixture_finish(&f);
    return type;
}

Test(zab_sync_leader, a_snapshot_of_a_small_tree_is_sent_instead_of_a_long_diff)
{
    cr_assert_eq(first_of_small_tree(4, 0, 0), PEER_SYNC_SNAP);
    cr_assert_eq(first_of_small_tree(5, 0, 0), PEER_SYNC_DIFF);
    cr_assert_eq(first_of_small_tree(4, 2, 0), PEER_SYNC_SNAP);
    cr_assert_eq(first_of_small_tree(4, 3, 0), PEER_SYNC_DIFF);
    cr_assert_eq(first_of_small_tree(0, 0, 0), PEER_SYNC_DIFF);
    cr_assert_eq(first_of_small_tree(3, 0, Z(3, 1)), PEER_SYNC_SNAP);
    cr_assert_eq(first_of_small_tree(4, 0, Z(3, 1)), PEER_SYNC_DIFF);
    cr_assert_eq(first_of_small_tree(1, 0, Z(3, 4)), PEER_SYNC_DIFF);
}

/* The disk has purged more than zab knows: the learner gets a snapshot when it
 * connects again. */
Test(zab_sync_leader,
     learner_whose_diff_was_purged_is_disconnected_then_sent_a_snapshot)
{
    struct fixture f;
    struct learner_history has = history(0, Z(2, 1), 0);

    init(&f, 3, 0);
    fixture_lead(&f, BIT(2));
    fixture_compact(&f, Z(3, 2));
    (void)come(&f, &has);
    fixture_read(&f);
    cr_assert_not_null(fixture_dropped(&f, 3));
    (void)come(&f, &has);
    cr_assert_not_null(fixture_op(&f, STORE_READ_SNAP));
    fixture_finish(&f);
}

/* After ZAB_IN_PURGED, the learner gets a snapshot immediately. Records after
 * the purged zxid are still read from the log. */
Test(zab_sync_leader, diff_is_not_offered_for_purged_records)
{
    struct fixture f;
    struct learner_history has = history(0, Z(2, 1), 0);

    init(&f, 3, 0);
    fixture_lead(&f, BIT(2));
    fixture_compact(&f, Z(3, 2));
    fixture_purged(&f, Z(3, 2));
    (void)come(&f, &has);
    cr_assert_not_null(fixture_op(&f, STORE_READ_SNAP));
    fixture_read(&f);
    cr_assert_null(fixture_dropped(&f, 3));
    fixture_finish(&f);

    init(&f, 3, 0);
    fixture_lead(&f, BIT(2));
    fixture_compact(&f, Z(2, 3));
    fixture_purged(&f, Z(2, 3));
    has = history(0, Z(2, 3), 0);
    cr_assert_eq(come(&f, &has)->msg.type, PEER_SYNC_DIFF);
    has = history(0, Z(2, 2), 0);
    peer_connect(&f, 3, false);
    (void)come(&f, &has);
    cr_assert_not_null(fixture_op(&f, STORE_READ_SNAP));
    fixture_finish(&f);
}

Test(zab_sync_leader, serves_only_after_a_quorum_acks_new_leader)
{
    struct fixture f;
    struct learner_history has;

    init(&f, 5, 0);
    fixture_elect(&f);
    has = fixture_history(&f);
    for (uint64_t id = 2; id <= 4; id++) {
        peer_connect(&f, id, true);
        peer_follower_info(&f, id, 3);
    }
    fixture_write_all(&f);
    for (uint64_t id = 2; id <= 4; id++) {
        peer_ack_epoch(&f, id, &has);
    }
    peer_ack_new_leader(&f, 2, Z(3, 5));
    peer_ack_new_leader(&f, 3, Z(3, 5));
    cr_assert(fixture_in_phase(&f, "sync")); /* Our epoch is not durable yet. */
    cr_assert_null(fixture_sent(&f, PEER_UP_TO_DATE, 2));
    fixture_write_all(&f);
    cr_assert(fixture_in_phase(&f, "leading"));
    cr_assert_eq(fixture_sent(&f, PEER_UP_TO_DATE, 2)->peers, BIT(1) | BIT(2));
    cr_assert_eq(fixture_sent(&f, PEER_UP_TO_DATE, 2)->msg.zxid, Z(3, 5));
    cr_assert_eq(zab_committed(f.zab), Z(3, 5));
    cr_assert_null(fixture_sent(&f, PEER_UP_TO_DATE, 4));
    peer_ack_new_leader(&f, 4, Z(3, 5));
    cr_assert_not_null(fixture_sent(&f, PEER_UP_TO_DATE, 4));
    fixture_finish(&f);
}

Test(zab_sync_leader, ack_new_leader_also_acknowledges_proposals)
{
    struct fixture f;
    struct learner_history has;

    init(&f, 5, 0);
    fixture_lead(&f, BIT(2) | BIT(3));
    fixture_propose(&f, 10);
    fixture_write_all(&f);
    peer_ack(&f, 2, Z(4, 1));
    cr_assert_eq(zab_committed(f.zab), Z(3, 5));
    peer_connect(&f, 4, true);
    peer_follower_info(&f, 4, 3);
    has = fixture_history(&f);
    peer_ack_epoch(&f, 4, &has);
    peer_ack(&f, 4, Z(4, 1)); /* This ACK precedes ACK_NEW_LEADER. */
    cr_assert_eq(zab_committed(f.zab), Z(3, 5));
    peer_ack_new_leader(&f, 4, Z(4, 1));
    cr_assert_eq(zab_committed(f.zab), Z(4, 1));
    fixture_finish(&f);
}

Test(zab_sync_leader, broadcast_reaches_a_learner_before_ack_new_leader)
{
    struct fixture f;
    struct learner_history has;

    init(&f, 3, 0);
    fixture_lead(&f, BIT(2));
    has = fixture_history(&f);
    (void)come(&f, &has);
    cr_assert_not_null(fixture_sent(&f, PEER_NEW_LEADER, 3));
    fixture_propose(&f, 10);
    cr_assert_eq(fixture_sent(&f, PEER_PROPOSE, 3)->peers, BIT(1) | BIT(2));
    fixture_write_all(&f);
    peer_ack(&f, 2, Z(4, 1));
    cr_assert_eq(fixture_sent(&f, PEER_COMMIT, 3)->msg.zxid, Z(4, 1));
    peer_ack_new_leader(&f, 3, Z(3, 5));
    cr_assert_eq(fixture_sent(&f, PEER_UP_TO_DATE, 3)->msg.zxid, Z(4, 1));
    fixture_finish(&f);
}

Test(zab_sync_leader, recovering_voter_counts_only_after_ack_new_leader)
{
    struct fixture f;
    struct learner_history has = {.whole = true};

    init(&f, 5, 0);
    fixture_lead(&f, BIT(2) | BIT(3));
    fixture_propose(&f, 10);
    fixture_write_all(&f);
    peer_ack(&f, 2, Z(4, 1));
    peer_connect(&f, 4, true);
    peer_follower_info_recovering(&f, 4);
    peer_ack_epoch(&f, 4, &has);
    fixture_read_all(&f);
    peer_ack(&f, 4, Z(4, 1));
    cr_assert_eq(zab_committed(f.zab), Z(3, 5));
    fixture_tick(&f, 1);
    peer_pong(&f, 2, 2); /* Discovery has used the first round. */
    peer_pong(&f, 3, 2);
    peer_ack_new_leader(&f, 4, Z(4, 1));
    cr_assert_eq(zab_committed(f.zab), Z(4, 1));
    fixture_finish(&f);
}

/* A recovering voter never counts toward the quorum that establishes an epoch,
 * whatever it claims. It receives NEW_LEADER only after a quorum has confirmed
 * the leader since the voter connected. The reason is that a later leader might
 * have committed a transaction that the voter acknowledged before losing its
 * data, with a quorum that depended on the voter. */
Test(zab_sync_leader, recovering_voter_cannot_help_establish_a_leader)
{
    struct fixture f;
    struct learner_history recovering = {.counted = true, .whole = true};
    struct learner_history has;

    init(&f, 3, 0);
    fixture_elect(&f);
    has = fixture_history(&f);
    peer_connect(&f, 2, true);
    peer_follower_info(&f, 2, 3);
    peer_connect(&f, 3, true);
    peer_follower_info_recovering(&f, 3);
    fixture_write_all(&f);
    peer_ack_epoch(&f, 2, &has);
    peer_ack_epoch(&f, 3, &recovering);
    fixture_read_all(&f);
    fixture_write_all(&f);
    cr_assert_null(fixture_sent(&f, PEER_NEW_LEADER, 3));
    peer_ack_new_leader(&f, 2, Z(3, 5));
    cr_assert(fixture_in_phase(&f, "leading"));
    /* The PING round of discovery has already confirmed the leader. */
    cr_assert_not_null(fixture_sent(&f, PEER_NEW_LEADER, 3));
    peer_connect(&f, 3, false);
    fixture_clear(&f);
    peer_connect(&f, 3, true);
    peer_follower_info_recovering(&f, 3);
    peer_ack_epoch(&f, 3, &recovering);
    fixture_read_all(&f);
    fixture_tick(&f, 3);
    cr_assert_null(fixture_sent(&f, PEER_NEW_LEADER, 3));
    peer_pong(&f, 3, 0); /* The recovering voter's own reply proves nothing. */
    cr_assert_null(fixture_sent(&f, PEER_NEW_LEADER, 3));
    peer_pong(&f, 2, 2);
    cr_assert_not_null(fixture_sent(&f, PEER_NEW_LEADER, 3));
    fixture_finish(&f);
}

Test(zab_sync_leader, slow_learner_does_not_block_commits_and_catches_up)
{
    struct fixture f;
    zxid_t last = 0;

    init(&f, 3, 0);
    f.config.history_bytes_max = 8 * 1024 * 1024;
    fixture_lead(&f, BIT(2) | BIT(3));
    for (unsigned i = 0; i < 6; i++) {
        last = fixture_propose(&f, 1000000);
        fixture_write_all(&f);
        peer_ack(&f, 2, last);
    }
    cr_assert_eq(zab_committed(f.zab), last);
    cr_assert_eq(fixture_sent_count(&f, PEER_PROPOSE, 2), 6);
    cr_assert_eq(fixture_sent_count(&f, PEER_PROPOSE, 3), 4);
    cr_assert_geq(fixture_mark(&f, ZAB_MARK_LEARNER_SLOW), 1);
    /* The learner gets no COMMIT for proposals that it has not been sent. */
    cr_assert_eq(fixture_sent(&f, PEER_COMMIT, 3)->msg.zxid, Z(4, 4));
    peer_ack(&f, 3, Z(4, 4));
    cr_assert_eq(fixture_sent_count(&f, PEER_PROPOSE, 3), 6);
    cr_assert_eq(fixture_sent(&f, PEER_COMMIT, 3)->msg.zxid, last);
    fixture_finish(&f);
}

/* Commits a large proposal with server 2. Returns true if the leader yielded
 * while the proposal was in flight. */
static bool yields_after_proposal(struct fixture *f)
{
    zxid_t zxid = fixture_propose(f, 1000000);
    bool yields = zab_throttles_writes(f->zab);

    fixture_write_all(f);
    peer_ack(f, 2, zxid);
    cr_assert_not(zab_throttles_writes(f->zab));
    return yields;
}

Test(zab_sync_leader, leader_yields_in_proportion_to_a_voters_progress)
{
    struct fixture f;

    init(&f, 3, 0);
    f.config.history_bytes_max = 16 * 1024 * 1024;
    fixture_lead(&f, BIT(2) | BIT(3));
    for (unsigned i = 0; i < 6; i++) {
        cr_assert_not(yields_after_proposal(&f));
    }
    peer_ack(&f, 3, Z(4, 2));
    for (unsigned i = 0; i < 4; i++) {
        cr_assert_eq(yields_after_proposal(&f), i < 3);
    }
    peer_ack(&f, 3, Z(4, 6));
    cr_assert(yields_after_proposal(&f));
    /* The voter stalls, and then catches up completely. */
    fixture_heartbeats(&f, CATCH_UP_PROGRESS_TICKS + 1, BIT(2) | BIT(3));
    cr_assert_not(yields_after_proposal(&f));
    peer_ack(&f, 3, Z(4, 10));
    peer_ack(&f, 3, Z(4, 12));
    cr_assert_not(yields_after_proposal(&f));
    /* The higher limit applies even if no voter lags. */
    fixture_propose(&f, INFLIGHT_BYTES);
    cr_assert(zab_throttles_writes(f.zab));
    fixture_finish(&f);
}

/* The voter responds, but its disk hangs. The log must not grow forever. */
Test(zab_sync_leader, stuck_learner_delays_purging_only_temporarily)
{
    struct fixture f;

    init(&f, 3, 0);
    f.config.history_bytes_max = 8 * 1024 * 1024;
    fixture_lead(&f, BIT(2) | BIT(3));
    for (unsigned i = 0; i < 6; i++) {
        zxid_t zxid = fixture_propose(&f, 1000000);

        fixture_write_all(&f);
        peer_ack(&f, 2, zxid);
    }
    peer_ack(&f, 3, Z(4, 1));
    fixture_heartbeats(&f, (unsigned)zab_lag_limit_ticks(f.zab),
                       BIT(2) | BIT(3));
    cr_assert_eq(zab_max_purgeable_zxid(f.zab), Z(4, 1));
    cr_assert_null(fixture_dropped(&f, 3));
    fixture_heartbeats(&f, 2 * f.config.ticks_init_max, BIT(2) | BIT(3));
    cr_assert_eq(zab_max_purgeable_zxid(f.zab), Z(4, 6));
    fixture_finish(&f);
}

Test(zab_sync_leader, slow_learner_catches_up_from_the_log)
{
    struct fixture f;
    zxid_t last = 0;

    init(&f, 3, 0);
    f.config.history_bytes_max = 1;
    fixture_lead(&f, BIT(2) | BIT(3));
    for (unsigned i = 0; i < 6; i++) {
        last = fixture_propose(&f, 1000000);
        fixture_write_all(&f);
        peer_ack(&f, 2, last);
    }
    fixture_clear(&f);
    for (zxid_t zxid = Z(4, 1); zxid <= last; zxid++) {
        const struct fixture_event *sent;

        fixture_read_all(&f);
        sent = fixture_sent(&f, PEER_PROPOSE, 3);
        if (sent == NULL || sent->msg.zxid < zxid) {
            peer_ack(&f, 3, zxid - 1);
        }
        peer_ack(&f, 3, zxid);
    }
    fixture_read_all(&f);
    cr_assert_eq(fixture_sent(&f, PEER_PROPOSE, 3)->msg.zxid, last);
    cr_assert_eq(fixture_sent(&f, PEER_COMMIT, 3)->msg.zxid, last);
    cr_assert_null(fixture_dropped(&f, 3));
    fixture_propose(&f, 10); /* The learner is back in the normal broadcast. */
    cr_assert_eq(fixture_sent(&f, PEER_PROPOSE, 3)->peers, BIT(1) | BIT(2));
    fixture_finish(&f);
}

static void expect_drop(bool taken_up, const struct peer_msg *msg)
{
    struct fixture f;
    struct learner_history has;

    init(&f, 3, 0);
    fixture_lead(&f, BIT(2));
    has = fixture_history(&f);
    (void)come(&f, &has);
    if (taken_up) {
        peer_ack_new_leader(&f, 3, Z(3, 5));
    }
    cr_assert_null(fixture_dropped(&f, 3));
    peer_sends(&f, 3, msg);
    cr_assert_not_null(fixture_dropped(&f, 3));
    cr_assert(fixture_in_phase(&f, "leading"));
    cr_assert(zab_can_propose(f.zab));
    fixture_finish(&f);
}

Test(zab_sync_leader, protocol_violation_closes_the_learner_link)
{
    struct peer_msg msg = {.type = PEER_ACK_NEW_LEADER, .epoch = 4};

    msg.zxid = Z(3, 6);
    expect_drop(false, &msg);
    msg.zxid = Z(3, 4);
    expect_drop(false, &msg);
    msg.zxid = Z(3, 5);
    expect_drop(true, &msg); /* This is a duplicate. */
    msg.epoch = 3;
    expect_drop(false, &msg);
    msg = (struct peer_msg){.type = PEER_SNAP_ACK, .epoch = 4};
    msg.snap.number = 1;
    expect_drop(false, &msg);
    msg = (struct peer_msg){.type = PEER_ACK, .epoch = 4, .zxid = Z(3, 6)};
    expect_drop(false, &msg);
    expect_drop(true, &msg);
    msg.epoch = 3;
    msg.zxid = Z(3, 5);
    expect_drop(true, &msg);
    msg = (struct peer_msg){.type = PEER_ACK_EPOCH, .epoch = 4};
    expect_drop(true, &msg);
    msg = (struct peer_msg){.type = PEER_PONG, .epoch = 5};
    expect_drop(true, &msg);
    msg = (struct peer_msg){.type = PEER_PONG, .epoch = 4, .ping.number = 1};
    expect_drop(true, &msg);
}

/* Corruption of the leader's log is fatal for the leader, not the learner. */
Test(zab_sync_leader, gap_in_the_leaders_log_is_reported_as_corruption)
{
    struct fixture f;
    struct learner_history has = history(0, Z(2, 1), 0);
    size_t at;

    init(&f, 3, 0);
    fixture_lead(&f, BIT(2));
    (void)come(&f, &has);
    disk_model_lose_logged(f.disk); /* Leaves a gap before 3.5. */
    fixture_read(&f);
    at = fixture_find(&f, ZAB_FATAL, 0);
    cr_assert_neq(at, SIZE_MAX);
    cr_assert(f.corrupt);
    fixture_finish(&f);
}
