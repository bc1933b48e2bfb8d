/* Tests how a leader synchronizes an observer. An observer receives only
 * committed transactions and never counts toward a quorum. */
#include <criterion/criterion.h>

#include "tests/unit/zab/fixture_leader.h"

static void init(struct fixture *f)
{
    fixture_init_leader(f, 3, 1);
    fixture_add_epoch(f, 2, 3);
    fixture_add_epoch(f, 3, 5);
}

Test(zab_sync_observer, observer_receives_only_committed_transactions)
{
    struct fixture f;

    init(&f);
    fixture_lead(&f, BIT(2));
    fixture_propose(&f, 10);
    fixture_propose(&f, 10);
    fixture_write_all(&f);
    peer_ack(&f, 2, Z(4, 1));
    fixture_clear(&f);
    fixture_join(&f, 4);
    cr_assert_eq(fixture_sent(&f, PEER_PROPOSE, 4)->msg.zxid, Z(4, 1));
    cr_assert_eq(fixture_sent(&f, PEER_NEW_LEADER, 4)->msg.zxid, Z(4, 1));
    cr_assert_eq(fixture_sent(&f, PEER_UP_TO_DATE, 4)->msg.zxid, Z(4, 1));
    peer_ack(&f, 2, Z(4, 2));
    cr_assert_eq(fixture_sent(&f, PEER_INFORM, 4)->msg.zxid, Z(4, 2));
    cr_assert_null(fixture_sent(&f, PEER_COMMIT, 4));
    cr_assert_null(fixture_sent(&f, PEER_INFORM, 2));
    fixture_finish(&f);
}

/* Otherwise, the observer could serve without the transaction that moved a
 * session that it still holds. */
Test(zab_sync_observer,
     new_leader_message_is_sent_only_after_the_whole_initial_history)
{
    struct fixture f;
    struct learner_history same;
    const struct learner_history less = {.counted = true,
                                         .whole = true,
                                         .last = Z(2, 3),
                                         .epoch_current = 2,
                                         .ends = {Z(2, 3)},
                                         .ends_count = 1};

    init(&f);
    fixture_elect(&f);
    same = fixture_history(&f);
    for (uint64_t id = 2; id <= 4; id += 2) {
        peer_connect(&f, id, true);
        peer_follower_info(&f, id, 3);
    }
    fixture_write_all(&f);
    peer_ack_epoch(&f, 2, &same);
    peer_ack_epoch(&f, 4, &less); /* The rest may not be committed. */
    fixture_write_all(&f);
    fixture_read_all(&f);
    cr_assert_not_null(fixture_sent(&f, PEER_NEW_LEADER, 2));
    cr_assert_null(fixture_sent(&f, PEER_NEW_LEADER, 4));
    peer_ack_new_leader(&f, 2, Z(3, 5));
    fixture_read_all(&f);
    cr_assert(fixture_in_phase(&f, "leading"));
    cr_assert_not_null(fixture_sent(&f, PEER_NEW_LEADER, 4));
    cr_assert_eq(fixture_sent(&f, PEER_NEW_LEADER, 4)->msg.zxid, Z(3, 5));
    fixture_finish(&f);
}

/* Another transaction is committed between NEW_LEADER and UP_TO_DATE. */
Test(zab_sync_observer, commits_during_sync_are_sent_after_up_to_date)
{
    struct fixture f;
    struct learner_history has;
    size_t up, inform;

    init(&f);
    fixture_lead(&f, BIT(2));
    has = fixture_history(&f);
    peer_connect(&f, 4, true);
    peer_follower_info(&f, 4, 3);
    peer_ack_epoch(&f, 4, &has);
    cr_assert_eq(fixture_sent(&f, PEER_NEW_LEADER, 4)->msg.zxid, Z(3, 5));
    fixture_propose(&f, 10);
    fixture_write_all(&f);
    peer_ack(&f, 2, Z(4, 1));
    peer_ack_new_leader(&f, 4, Z(3, 5));
    up = fixture_find_sent(&f, PEER_UP_TO_DATE, 4, 0);
    inform = fixture_find_sent(&f, PEER_INFORM, 4, 0);
    cr_assert_eq(f.events[up].msg.zxid, Z(3, 5));
    cr_assert_eq(f.events[inform].msg.zxid, Z(4, 1));
    cr_assert_lt(up, inform);
    fixture_finish(&f);
}
