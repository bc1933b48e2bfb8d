/* What a leader sends to make a learner's history its own. Ours: 2.1 .. 2.3,
 * then 3.1 .. 3.5, all on disk and none in memory; the epoch we lead is 4. */
#include <criterion/criterion.h>

#include "tests/unit/zab/fixture_leader.h"

static void init(struct fixture *f, unsigned voters, unsigned observers)
{
    fixture_init_leader(f, voters, observers);
    fixture_add_epoch(f, 2, 3);
    fixture_add_epoch(f, 3, 5);
}

/* Our checkpoint is 3.2, and the log begins behind it. */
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

/* Server 3 comes to the leader with this; what it is sent first. */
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

Test(zab_sync_leader, the_common_point_is_where_both_still_agree)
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
    /* An epoch that only it knows of. */
    has = history(0, Z(2, 2), Z(3, 5));
    has.ends[1] = has.last = Z(1, 0) + Z(4, 9);
    expect_first(&has, PEER_SYNC_TRUNC, Z(2, 2));
}

Test(zab_sync_leader, without_a_common_epoch_it_is_the_checkpoint)
{
    struct learner_history has = history(Z(3, 2), 0, 0);

    expect_first(&has, PEER_SYNC_DIFF, Z(3, 2));
    has.ends[0] = has.last = Z(5, 1);
    has.ends_count = 1;
    expect_first(&has, PEER_SYNC_TRUNC, Z(3, 2));
    has = history(0, 0, 0); /* empty */
    expect_first(&has, PEER_SYNC_DIFF, 0);
}

Test(zab_sync_leader, what_cannot_be_built_on_is_replaced)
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

/* Below its own checkpoint, below our log, a checkpoint that is not ours. */
Test(zab_sync_leader, what_lies_too_far_back_is_replaced)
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

/* Another one may still come with a later history. */
Test(zab_sync_leader, nobody_is_cut_before_the_quorum)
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

Test(zab_sync_leader, history_comes_from_the_log_epoch_by_epoch)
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

Test(zab_sync_leader, what_is_in_memory_needs_no_disk)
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

Test(zab_sync_leader, the_log_comes_in_pieces_that_are_acknowledged)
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

Test(zab_sync_leader, memory_comes_as_far_as_the_window_reaches)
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
    fixture_propose(&f, 10); /* not before what it lacks */
    cr_assert_eq(fixture_sent_count(&f, PEER_PROPOSE, 3), 2);
    peer_ack(&f, 3, Z(4, 2));
    cr_assert_eq(fixture_sent(&f, PEER_PROPOSE, 3)->msg.zxid, Z(4, 4));
    cr_assert_eq(fixture_sent(&f, PEER_NEW_LEADER, 3)->msg.zxid, Z(4, 5));
    fixture_finish(&f);
}

/* However large one is, it fits an empty window. */
Test(zab_sync_leader, one_always_fits)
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

/* Four of them would be up to 256 MB for each learner. */
Test(zab_sync_leader, chunks_with_long_records_are_sent_one_by_one)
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

Test(zab_sync_leader, a_snapshot_is_sent_four_chunks_ahead)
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

Test(zab_sync_leader, a_snapshot_that_is_broken_off_is_closed)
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
    fixture_read(&f); /* an answer for nobody */
    cr_assert_eq(f.events_count, 0);
    (void)come(&f, &has); /* anew */
    fixture_read(&f);
    cr_assert_eq(fixture_sent(&f, PEER_SNAP_CHUNK, 3)->msg.snap.number, 1);
    fixture_finish(&f);
}

Test(zab_sync_leader, an_answer_for_a_lost_link_is_nothing)
{
    struct fixture f;
    struct learner_history has = history(0, Z(2, 1), 0);

    init(&f, 3, 0);
    fixture_lead(&f, BIT(2));
    (void)come(&f, &has);
    peer_connect(&f, 3, true); /* another one now */
    fixture_clear(&f);
    fixture_read(&f);
    cr_assert_eq(f.events_count, 0);
    fixture_finish(&f);
}

/* 3.1 .. 3.5 are in the log; the checkpoint at 3.4 has this number of records.
 * Returns the first message to a learner that has 2.3. */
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

Test(zab_sync_leader, a_small_tree_is_sent_instead_of_a_long_log)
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
Test(zab_sync_leader, behind_the_log_is_dropped_and_then_replaced)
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

/* After ZAB_IN_PURGED the learner gets a snapshot at once. Records behind it
 * are still read from the log. */
Test(zab_sync_leader, what_was_purged_is_not_promised)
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

Test(zab_sync_leader, serves_only_when_a_quorum_has_taken_it_up)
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
    cr_assert(fixture_in_phase(&f, "sync")); /* ours is not durable */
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

Test(zab_sync_leader, taking_up_acknowledges)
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
    peer_ack(&f, 4, Z(4, 1)); /* its disk has it, in no epoch of ours */
    cr_assert_eq(zab_committed(f.zab), Z(3, 5));
    peer_ack_new_leader(&f, 4, Z(4, 1));
    cr_assert_eq(zab_committed(f.zab), Z(4, 1));
    fixture_finish(&f);
}

Test(zab_sync_leader, proposals_go_on_behind_new_leader)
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

Test(zab_sync_leader, a_recovering_voter_counts_when_it_has_a_whole_copy)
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
    peer_pong(&f, 2, 2); /* the first round was the discovery's */
    peer_pong(&f, 3, 2);
    peer_ack_new_leader(&f, 4, Z(4, 1));
    cr_assert_eq(zab_committed(f.zab), Z(4, 1));
    fixture_finish(&f);
}

/* In the epoch's own quorum it counts nothing, whatever it says. And it takes
 * the epoch up when a quorum is known to have followed us after it came: what
 * it acknowledged in another life may have been committed by a later leader,
 * whose quorum without it is none. */
Test(zab_sync_leader, a_recovering_voter_establishes_nobody)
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
    /* The round of the discovery has said so already. */
    cr_assert_not_null(fixture_sent(&f, PEER_NEW_LEADER, 3));
    peer_connect(&f, 3, false);
    fixture_clear(&f);
    peer_connect(&f, 3, true);
    peer_follower_info_recovering(&f, 3);
    peer_ack_epoch(&f, 3, &recovering);
    fixture_read_all(&f);
    fixture_tick(&f, 3);
    cr_assert_null(fixture_sent(&f, PEER_NEW_LEADER, 3));
    peer_pong(&f, 3, 0); /* its own answer says nothing */
    cr_assert_null(fixture_sent(&f, PEER_NEW_LEADER, 3));
    peer_pong(&f, 2, 2);
    cr_assert_not_null(fixture_sent(&f, PEER_NEW_LEADER, 3));
    fixture_finish(&f);
}

Test(zab_sync_leader, a_slow_learner_holds_nobody_up_and_catches_up)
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
    /* No commit of what it was not sent. */
    cr_assert_eq(fixture_sent(&f, PEER_COMMIT, 3)->msg.zxid, Z(4, 4));
    peer_ack(&f, 3, Z(4, 4));
    cr_assert_eq(fixture_sent_count(&f, PEER_PROPOSE, 3), 6);
    cr_assert_eq(fixture_sent(&f, PEER_COMMIT, 3)->msg.zxid, last);
    fixture_finish(&f);
}

/* It lives, but its disk hangs: our log must not grow for ever. */
Test(zab_sync_leader, what_a_stuck_learner_lacks_is_kept_for_a_while)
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
    cr_assert_eq(zab_max_purgeable_zxid(f.zab), Z(4, 4));
    peer_ack(&f, 3, Z(4, 1));
    fixture_heartbeats(&f, f.config.ticks_init_max, BIT(2) | BIT(3));
    peer_ack(&f, 2, Z(4, 6));
    cr_assert_eq(zab_max_purgeable_zxid(f.zab), Z(4, 5));
    fixture_heartbeats(&f, 1, BIT(2) | BIT(3));
    cr_assert_gt(zab_max_purgeable_zxid(f.zab), Z(4, 6));
    cr_assert_null(fixture_dropped(&f, 3));
    fixture_finish(&f);
}

Test(zab_sync_leader, a_slow_learner_goes_on_from_the_log)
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
    fixture_propose(&f, 10); /* and then with the others */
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

Test(zab_sync_leader, what_breaks_the_protocol_loses_its_link)
{
    struct peer_msg msg = {.type = PEER_ACK_NEW_LEADER, .epoch = 4};

    msg.zxid = Z(3, 6);
    expect_drop(false, &msg);
    msg.zxid = Z(3, 4);
    expect_drop(false, &msg);
    msg.zxid = Z(3, 5);
    expect_drop(true, &msg); /* twice */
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

/* A damaged log of our own is our end, not the learner's. */
Test(zab_sync_leader, a_log_that_cannot_be_read_is_damage)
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
