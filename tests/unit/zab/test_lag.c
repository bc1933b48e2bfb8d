/* Tests the lag limit. Server 2 acknowledges every proposal at once, and server
 * 3 replies to heartbeats but acknowledges late. */
#include <criterion/criterion.h>

#include "tests/unit/zab/fixture_leader.h"

#define SECOND 50U
#define LIMIT (10 * SECOND)
#define BOTH (BIT(2) | BIT(3))

static struct fixture f;

static void finish(void)
{
    fixture_finish(&f);
}

TestSuite(zab_lag, .fini = finish);

static void init(unsigned voters)
{
    fixture_init_leader(&f, voters, 3 - voters);
    f.config.ticks_disk_max = SECOND;
    f.config.ticks_init_max = 20 * SECOND;
    fixture_add_epoch(&f, 3, 5);
}

/* Commits one proposal per second. */
static void commit(unsigned seconds)
{
    for (unsigned i = 0; i < seconds; i++) {
        zxid_t zxid = fixture_propose(&f, 10);

        fixture_write_all(&f);
        peer_ack(&f, 2, zxid);
        fixture_heartbeats(&f, SECOND, BOTH);
    }
}

static unsigned lag(void)
{
    struct zab_learner_status learner;

    cr_assert(
        zab_get_learner_status(f.zab, zab_member_index(f.zab, 3), &learner));
    return (unsigned)learner.ticks_lag;
}

Test(zab_lag, progress_does_not_excuse_a_voter_that_falls_behind)
{
    init(3);
    fixture_lead(&f, BOTH);
    for (unsigned i = 1; i <= 9; i++) {
        commit(2);
        peer_ack(&f, 3, Z(4, i));
    }
    cr_assert_null(fixture_dropped(&f, 3));
    commit(2);
    cr_assert_str_eq(fixture_dropped(&f, 3)->why,
                     "the learner lags too far behind");
    cr_assert_null(fixture_dropped(&f, 2));
    cr_assert_eq(zab_max_purgeable_zxid(f.zab), Z(4, 9));
    commit(20);
    cr_assert_eq(zab_max_purgeable_zxid(f.zab), Z(4, 40));
}

Test(zab_lag, idle_time_and_uncommitted_proposals_are_not_lag)
{
    init(3);
    fixture_lead(&f, BOTH);
    fixture_heartbeats(&f, 2 * LIMIT, BOTH);
    fixture_propose(&f, 10);
    fixture_write_all(&f);
    fixture_heartbeats(&f, 2 * LIMIT, BOTH);
    cr_assert_eq(lag(), 0);
    commit(1);
    cr_assert(lag() > 0 && lag() <= SECOND);
    cr_assert_null(fixture_dropped(&f, 3));
}

Test(zab_lag, longer_sync_limit_raises_the_limit)
{
    init(3);
    f.config.ticks_disk_max = 30 * SECOND;
    fixture_lead(&f, BOTH);
    commit(30);
    cr_assert_null(fixture_dropped(&f, 3));
    commit(1);
    cr_assert_not_null(fixture_dropped(&f, 3));
}

Test(zab_lag, voter_that_the_quorum_needs_stays_but_is_not_counted_as_up)
{
    init(3);
    fixture_lead(&f, BOTH);
    commit(5);
    peer_connect(&f, 2, false);
    fixture_heartbeats(&f, LIMIT, BIT(3));
    cr_assert_null(fixture_dropped(&f, 3));
    cr_assert_eq(zab_role(f.zab), ZAB_LEADING);
    cr_assert_eq(__builtin_popcountll(zab_get_voter_status(f.zab).up), 1);
    peer_ack(&f, 3, Z(4, 5));
    cr_assert_eq(__builtin_popcountll(zab_get_voter_status(f.zab).up), 2);
}

Test(zab_lag, returning_voter_serves_only_below_half_of_the_limit)
{
    struct learner_history has;

    init(3);
    fixture_lead(&f, BIT(2));
    commit(20);
    has = fixture_history(&f);
    peer_connect(&f, 3, true);
    peer_follower_info(&f, 3, has.epoch_current);
    peer_ack_epoch(&f, 3, &has);
    commit(1);
    peer_ack(&f, 3, Z(4, 15));
    cr_assert_null(fixture_sent(&f, PEER_NEW_LEADER, 3));
    peer_ack(&f, 3, Z(4, 17));
    cr_assert_not_null(fixture_sent(&f, PEER_NEW_LEADER, 3));
    cr_assert_null(fixture_dropped(&f, 3));
}

/* Connects server 3 with a large lag, and disconnects server 2. Returns true if
 * the leader can then complete a barrier. */
static bool confirms_with_lagging_voter(bool has_data)
{
    struct learner_history has = {0};
    const struct fixture_event *ping;

    init(3);
    fixture_lead(&f, BIT(2));
    commit(20);
    peer_connect(&f, 3, true);
    if (has_data) {
        has = fixture_history(&f);
        peer_follower_info(&f, 3, has.epoch_current);
    } else {
        peer_follower_info_recovering(&f, 3);
    }
    peer_ack_epoch(&f, 3, &has);
    cr_assert_null(fixture_sent(&f, PEER_NEW_LEADER, 3));
    cr_assert_null(fixture_dropped(&f, 3));
    peer_connect(&f, 2, false);
    fixture_clear(&f);
    fixture_next_barrier(&f);
    cr_assert_eq(fixture_find(&f, ZAB_BARRIER_DONE, 0), SIZE_MAX);
    ping = fixture_sent(&f, PEER_PING, 3);
    if (ping != NULL) {
        peer_pong(&f, 3, ping->msg.ping.number);
    }
    return fixture_find(&f, ZAB_BARRIER_DONE, 0) != SIZE_MAX;
}

Test(zab_lag, voter_confirms_the_leader_while_it_catches_up)
{
    cr_assert(confirms_with_lagging_voter(true));
}

Test(zab_lag, voter_without_data_does_not_confirm_the_leader)
{
    cr_assert_not(confirms_with_lagging_voter(false));
}

/* Until the voter's ACK_EPOCH, the voter may be bound to a later epoch. */
Test(zab_lag, needed_voter_is_not_pinged_before_its_promise)
{
    init(3);
    fixture_lead(&f, BIT(2));
    peer_connect(&f, 3, true);
    peer_follower_info(&f, 3, 3);
    peer_connect(&f, 2, false);
    fixture_next_barrier(&f);
    cr_assert_null(fixture_sent(&f, PEER_PING, 3));
}

Test(zab_lag, observer_stays_and_its_lag_is_measured_at_every_age)
{
    const unsigned seconds = 600;

    init(2);
    fixture_lead(&f, BOTH);
    for (unsigned i = 0; i < seconds; i++) {
        commit(1);
        cr_assert_null(fixture_dropped(&f, 3));
        fixture_clear(&f);
    }
    for (unsigned i = 0; i < seconds; i++) {
        unsigned exact = (seconds - i) * SECOND;

        cr_assert(lag() <= exact && lag() >= exact * 4 / 5, "%u for %u", lag(),
                  exact);
        peer_ack(&f, 3, Z(4, i + 1));
    }
    cr_assert_eq(lag(), 0);
    cr_assert_null(fixture_dropped(&f, 3));
}

Test(zab_lag, observer_that_catches_up_is_sent_commits)
{
    struct learner_history has;

    init(2);
    fixture_lead(&f, BIT(2));
    has = fixture_history(&f);
    for (unsigned i = 0; i < 8; i++) {
        zxid_t zxid = fixture_propose(&f, 200000);

        fixture_write_all(&f);
        peer_ack(&f, 2, zxid);
    }
    fixture_heartbeats(&f, LIMIT, BIT(2));
    peer_connect(&f, 3, true);
    peer_follower_info(&f, 3, has.epoch_current);
    peer_ack_epoch(&f, 3, &has);
    fixture_settle(&f);
    cr_assert_null(fixture_sent(&f, PEER_NEW_LEADER, 3));
    cr_assert_not_null(fixture_sent(&f, PEER_COMMIT, 3));
}

Test(zab_lag, setting_applies_the_limit_to_observers)
{
    init(2);
    f.config.limits_observer_lag = true;
    fixture_lead(&f, BOTH);
    commit(11);
    cr_assert_not_null(fixture_dropped(&f, 3));
}
