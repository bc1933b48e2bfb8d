/* Tests link events from the driver, unexpected messages, and the hash of a
 * server's state. */
#include <criterion/criterion.h>

#include "tests/support/zab_text.h"
#include "tests/unit/zab/fixture_learner.h"

static struct fixture f;

static void learner_says(uint64_t id, enum peer_msg_type type)
{
    struct peer_msg msg = {.type = type, .epoch = 2};

    fixture_input(&f, &(struct zab_input){.type = ZAB_IN_MESSAGE,
                                          .link = PEER_LINK_LEARNER,
                                          .peer_id = id,
                                          .message = &msg});
}

static void expect_nothing(void)
{
    cr_assert_eq(f.events_count, 0);
    fixture_clear(&f);
}

Test(zab_links, events_on_an_unopened_link_are_ignored)
{
    fixture_init_follower(&f, 3);
    fixture_clear(&f);
    learner_says(2, PEER_FOLLOWER_INFO);
    expect_nothing();
    leader_sends_type(&f, PEER_NEW_EPOCH, 9, 0);
    expect_nothing();
    fixture_link(&f, PEER_LINK_LEARNER, 2, false);
    fixture_link(&f, PEER_LINK_LEADER, 2, false);
    expect_nothing();
    fixture_finish(&f);
}

/* The connection attempt was abandoned or never made. */
Test(zab_links, unrequested_leader_link_is_ignored)
{
    fixture_init_follower(&f, 3);
    fixture_clear(&f);
    fixture_link(&f, PEER_LINK_LEADER, FIXTURE_LEADER_ID, true);
    leader_sends_type(&f, PEER_NEW_EPOCH, 9, 0);
    expect_nothing();
    run_to_connect(&f);
    fixture_clear(&f);
    fixture_link(&f, PEER_LINK_LEADER, 2, true);
    expect_nothing();
    cr_assert(fixture_in_phase(&f, "connecting"));
    fixture_finish(&f);
}

Test(zab_links, failed_connection_to_the_leader_starts_an_election)
{
    fixture_init_follower(&f, 3);
    run_to_connect(&f);
    fixture_clear(&f);
    /* Server 2 is not the leader. */
    fixture_link(&f, PEER_LINK_LEADER, 2, false);
    cr_assert(fixture_in_phase(&f, "connecting"));
    fixture_link(&f, PEER_LINK_LEADER, FIXTURE_LEADER_ID, false);
    fixture_expect_looking(&f);
    fixture_finish(&f);
}

Test(zab_links, follower_starts_an_election_if_its_leader_link_opens_twice)
{
    fixture_init_follower(&f, 3);
    run_to_following(&f, 3);
    cr_assert_eq(zab_role(f.zab), ZAB_FOLLOWING);
    cr_assert(zab_peer_synced(f.zab, FIXTURE_LEADER_ID));
    fixture_link(&f, PEER_LINK_LEADER, FIXTURE_LEADER_ID, true);
    cr_assert_eq(zab_role(f.zab), ZAB_LOOKING);
    cr_assert_not(zab_peer_synced(f.zab, FIXTURE_LEADER_ID));
    fixture_expect_looking(&f);
    /* Later messages on the old or the new link are ignored. */
    fixture_clear(&f);
    leader_sends_type(&f, PEER_PING, 3, 0);
    expect_nothing();
    fixture_finish(&f);
}

Test(zab_links, follower_disconnects_learners_that_try_to_join_it)
{
    fixture_init_follower(&f, 3);
    fixture_link(&f, PEER_LINK_LEARNER, 2, true);
    learner_says(2, PEER_FOLLOWER_INFO); /* The link is kept for now. */
    cr_assert_null(fixture_last(&f, ZAB_DROP_PEER));
    run_to_connect(&f);
    cr_assert_str_eq(fixture_last(&f, ZAB_DROP_PEER)->why,
                     "this server is following another leader");
    fixture_clear(&f);
    fixture_link(&f, PEER_LINK_LEARNER, 2, true);
    learner_says(2, PEER_FOLLOWER_INFO);
    cr_assert_str_eq(fixture_last(&f, ZAB_DROP_PEER)->why,
                     "this server is not the leader");
    cr_assert(fixture_in_phase(&f, "connecting"));
    fixture_finish(&f);
}

Test(zab_links, non_leader_closes_a_learner_link_on_unexpected_messages)
{
    static const enum peer_msg_type types[] = {
        PEER_ACK_EPOCH, PEER_SNAP_ACK, PEER_ACK_NEW_LEADER,
        PEER_ACK,       PEER_PONG,     PEER_PROPOSE,
    };

    fixture_init_follower(&f, 3);
    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
        fixture_link(&f, PEER_LINK_LEARNER, 2, true);
        fixture_clear(&f);
        learner_says(2, types[i]);
        cr_assert_eq(f.events_count, 1);
        cr_assert_eq(fixture_last(&f, ZAB_DROP_PEER)->link, PEER_LINK_LEARNER);
        learner_says(2, types[i]); /* The link is already closed. */
        cr_assert_eq(f.events_count, 1);
    }
    fixture_finish(&f);
}

/* replica/ reports the protocol errors that it finds on a link. */
Test(zab_links, protocol_error_closes_the_link_only_once)
{
    struct zab_input input = {.type = ZAB_IN_PROTOCOL_ERROR,
                              .link = PEER_LINK_LEADER,
                              .peer_id = FIXTURE_LEADER_ID,
                              .why = "nonsense"};

    fixture_init_follower(&f, 3);
    fixture_clear(&f);
    fixture_input(&f, &input);
    expect_nothing();
    run_to_following(&f, 3);
    fixture_input(&f, &input);
    fixture_expect_dropped(&f, "nonsense");
    fixture_expect_looking(&f);
    fixture_clear(&f);
    fixture_input(&f, &input);
    expect_nothing();
    fixture_finish(&f);
}

/* The passage of time changes the state only while the server is waiting. */
Test(zab_links, state_hash_changes_only_with_relevant_state)
{
    struct fixture a, b;
    uint64_t before;

    fixture_init_standalone(&a);
    fixture_init_standalone(&b);
    fixture_serve(&a);
    before = zab_state_hash(a.zab);
    fixture_serve(&b);
    for (unsigned i = 0; i < 10; i++) {
        fixture_barrier(&b, i + 1); /* It completes immediately. */
    }
    cr_assert_eq(before, zab_state_hash(b.zab));
    for (unsigned i = 0; i < 100; i++) {
        fixture_tick(&a, 1);
        fixture_tick(&b, 1);
    }
    cr_assert_eq(zab_state_hash(a.zab), zab_state_hash(b.zab));
    (void)fixture_propose(&a, 1);
    cr_assert_neq(zab_state_hash(a.zab), zab_state_hash(b.zab));
    (void)fixture_propose(&b, 1);
    cr_assert_eq(zab_state_hash(a.zab), zab_state_hash(b.zab));
    fixture_write(&a, 1);
    cr_assert_neq(zab_state_hash(a.zab), zab_state_hash(b.zab));
    fixture_write(&b, 1);
    cr_assert_eq(zab_state_hash(a.zab), zab_state_hash(b.zab));
    fixture_finish(&a);
    fixture_finish(&b);
}
