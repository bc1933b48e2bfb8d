/* Tests how timeouts adapt to the round-trip time and to failed attempts. */
#include <criterion/criterion.h>

#include "tests/unit/zab/fixture_leader.h"
#include "tests/unit/zab/fixture_learner.h"

#define JITTER_MAX 2
#define TICKS_MAX 5000

static struct fixture f;
static uint32_t round_trip; /* Reported with each tick. */

static void finish(void)
{
    fixture_finish(&f);
}

TestSuite(zab_timeouts, .fini = finish);

static void tick(void)
{
    fixture_input(&f, &(struct zab_input){.type = ZAB_IN_TICK,
                                          .ticks_round_trip = round_trip});
}

/* Runs until the server leaves the phase, and returns the number of ticks. */
static unsigned ticks_in_phase(const char *phase)
{
    unsigned ticks = 0;

    for (; fixture_in_phase(&f, phase); ticks++) {
        cr_assert_lt(ticks, TICKS_MAX);
        fixture_clear(&f);
        tick();
    }
    return ticks;
}

static void expect_timeout(const char *phase, unsigned timeout)
{
    unsigned ticks = ticks_in_phase(phase);

    cr_assert(ticks > timeout && ticks <= timeout + 1 + JITTER_MAX,
              "%s lasted %u ticks instead of %u", phase, ticks, timeout);
}

/* Returns the number of ticks until the server begins its next round. */
static unsigned ticks_in_round(void)
{
    unsigned ticks = 0;

    fixture_clear(&f);
    for (; fixture_message(&f, PEER_VOTE) == NULL; ticks++) {
        cr_assert_lt(ticks, TICKS_MAX);
        tick();
    }
    return ticks;
}

/* Returns the number of ticks until the leader drops learner 3. The learners in
 * `answering` reply to heartbeats. */
static unsigned ticks_until_dropped(uint64_t answering)
{
    unsigned ticks = 0;

    for (fixture_clear(&f); fixture_dropped(&f, 3) == NULL; ticks++) {
        cr_assert_lt(ticks, TICKS_MAX);
        fixture_clear(&f);
        tick();
        for (uint64_t id = 2; id <= 3; id++) {
            if ((answering & BIT(id)) != 0) {
                peer_pong(&f, id, 0);
            }
        }
    }
    return ticks;
}

Test(zab_timeouts, the_connection_timeout_doubles_until_the_server_serves)
{
    static const unsigned timeouts[] = {20, 40, 80, 160, 160};

    fixture_init_follower(&f, 0);
    run_to_connect(&f);
    for (size_t i = 0; i < sizeof(timeouts) / sizeof(timeouts[0]); i++) {
        expect_timeout("connecting", timeouts[i]);
        (void)ticks_in_phase("election");
    }
    expect_timeout("connecting", 160);
    run_to_following(&f, 3);
    expect_timeout("following", 20);
    /* Losing a leader that had been working is not a failed attempt. */
    (void)ticks_in_phase("election");
    expect_timeout("connecting", 20);
}

Test(zab_timeouts,
     the_connection_timeout_does_not_grow_if_the_leader_is_unreachable)
{
    fixture_init_follower(&f, 0);
    run_to_connect(&f);
    expect_timeout("connecting", 20);
    (void)ticks_in_phase("election");
    fixture_link(&f, PEER_LINK_ELECTION, FIXTURE_LEADER_ID, false);
    expect_timeout("connecting", 20);
}

Test(zab_timeouts,
     the_connection_timeout_is_not_extended_if_the_candidate_left_the_round)
{
    round_trip = 10;
    fixture_init_follower(&f, 0);
    run_to_connect(&f);
    f.round = 2;
    peer_vote(&f, FIXTURE_LEADER_ID, PEER_LOOKING, 2, FIXTURE_LEADER_ID);
    expect_timeout("connecting", 20);
}

Test(zab_timeouts,
     the_discovery_timeout_is_not_extended_if_the_voters_left_the_round)
{
    round_trip = 10;
    fixture_init_leader(&f, 3, 0);
    fixture_elect(&f);
    f.round++;
    peer_vote(&f, 2, PEER_LOOKING, 0, 2);
    peer_vote(&f, 3, PEER_LOOKING, 0, 3);
    cr_assert_leq(ticks_in_phase("discovery"), 36);
}

Test(zab_timeouts, the_first_connection_timeout_scales_with_the_round_trip_time)
{
    round_trip = 10;
    fixture_init_follower(&f, 0);
    run_to_connect(&f);
    expect_timeout("connecting", 80);
}

Test(zab_timeouts, a_follower_waits_three_round_trips_for_its_leader)
{
    round_trip = 10;
    fixture_init_follower(&f, 0);
    run_to_following(&f, 3);
    expect_timeout("following", 30);
}

Test(zab_timeouts, a_serving_follower_never_waits_beyond_the_sync_limit)
{
    round_trip = 1000;
    fixture_init_follower(&f, 0);
    run_to_following(&f, 3);
    expect_timeout("following", f.config.ticks_sync_max);
}

Test(zab_timeouts, a_serving_learner_is_dropped_at_the_sync_limit)
{
    round_trip = 1000;
    fixture_init_leader(&f, 3, 0);
    fixture_lead(&f, BIT(2) | BIT(3));
    cr_assert_eq(ticks_until_dropped(BIT(2)), f.config.ticks_sync_max + 1);
}

Test(zab_timeouts, a_new_leader_waits_longer_after_each_failure)
{
    fixture_init_leader(&f, 3, 0);
    fixture_elect(&f);
    cr_assert_leq(ticks_in_phase("discovery"), 36);
    f.round++;
    fixture_vote_all(&f);
    cr_assert_gt(ticks_in_phase("discovery"), 60);
}

Test(zab_timeouts, undecided_election_rounds_get_longer_timeouts)
{
    fixture_init_follower(&f, 0);
    fixture_link(&f, PEER_LINK_ELECTION, 2, true);
    cr_assert_leq(ticks_in_round(), 75);
    cr_assert_geq(ticks_in_round(), 100);
    cr_assert_geq(ticks_in_round(), 200);
}

Test(zab_timeouts, election_rounds_without_a_quorum_do_not_raise_the_timeout)
{
    fixture_init_follower(&f, 0);
    fixture_tick(&f, 500);
    fixture_link(&f, PEER_LINK_ELECTION, 2, true);
    cr_assert_leq(ticks_in_round(), 75);
}

Test(zab_timeouts, a_slow_learner_gets_more_time_until_it_has_synchronized)
{
    fixture_init_leader(&f, 3, 0);
    fixture_lead(&f, BIT(2) | BIT(3));
    peer_connect(&f, 3, false);
    for (unsigned i = 0; i < 3; i++) {
        peer_connect(&f, 3, true);
        cr_assert_eq(ticks_until_dropped(BIT(2) | BIT(3)), (200U << i) + 1);
    }
    fixture_join(&f, 3);
    cr_assert_eq(ticks_until_dropped(BIT(2)), f.config.ticks_sync_max + 1);
    peer_connect(&f, 3, true);
    cr_assert_eq(ticks_until_dropped(BIT(2) | BIT(3)), 201);
}

Test(zab_timeouts, a_learner_waits_longer_after_a_stalled_synchronization)
{
    fixture_init_follower(&f, 0);
    run_to_connect(&f);
    for (unsigned i = 0; i < 2; i++) {
        unsigned ticks = 0;

        fixture_link(&f, PEER_LINK_LEADER, FIXTURE_LEADER_ID, true);
        for (; fixture_in_phase(&f, "promising"); ticks++) {
            fixture_clear(&f);
            leader_sends_type(&f, PEER_PING, 0, 0);
            tick();
        }
        cr_assert_eq(ticks, (100U << i) + 1);
        (void)ticks_in_phase("election");
    }
}

Test(zab_timeouts, a_busy_learner_is_pinged_within_the_leader_timeout)
{
    bool pinged = false;

    fixture_init_leader(&f, 3, 0);
    fixture_lead(&f, BIT(2) | BIT(3));
    for (unsigned i = 0; i < f.config.ticks_leader_timeout && !pinged; i++) {
        zxid_t zxid = fixture_propose(&f, 1);

        peer_ack(&f, 2, zxid);
        peer_ack(&f, 3, zxid);
        fixture_settle(&f);
        fixture_clear(&f);
        tick();
        pinged = fixture_message(&f, PEER_PING) != NULL;
    }
    cr_assert(pinged);
}
