/* Tests that a barrier completes after the earlier proposals and before the
 * later ones, in every interleaving of proposals, barriers and disk results. A
 * barrier orders a reply among the proposals and confirms that the leader still
 * has a quorum, like ReadIndex in Raft. */
#include <criterion/criterion.h>

#include "tests/unit/zab/fixture_leader.h"

#define INPUTS 6

/* How many proposals were made before each barrier (by number, from 1). */
struct expected {
    unsigned proposals_before[INPUTS + 1];
    unsigned proposals, barriers;
};

/* Discovery has used the first PING round. */
#define ROUND(n) ((uint64_t)(n) + 1)

static uint64_t done(const struct fixture *f)
{
    uint64_t number = 0;
    size_t i = fixture_find(f, ZAB_BARRIER_DONE, 0);

    for (; i != SIZE_MAX; i = fixture_find(f, ZAB_BARRIER_DONE, i + 1)) {
        number = f->events[i].value;
    }
    return number;
}

static void check_places(const struct fixture *f,
                         const struct expected *expected)
{
    unsigned delivered = 0, done = 0;

    for (size_t i = 0; i < fixture_completions(f); i++) {
        const struct fixture_event *event = fixture_completion(f, i);

        if (event->type == ZAB_DELIVER) {
            /* All barriers before this proposal are done. */
            for (unsigned b = done + 1; b <= expected->barriers; b++) {
                cr_assert(expected->proposals_before[b] > delivered);
            }
            delivered++;
            continue;
        }
        cr_assert(event->value > done);
        done = (unsigned)event->value;
        cr_assert(expected->proposals_before[done] <= delivered);
    }
    cr_assert_eq(delivered, expected->proposals);
    cr_assert_eq(done, expected->barriers);
}

/* Runs one schedule. If bit i of `kinds` is set, input i is a barrier. Bit i of
 * `stores` and bit i of `twice` each complete one write after input i. */
static void run(unsigned kinds, unsigned stores, unsigned twice)
{
    struct fixture f;
    struct expected expected = {0};

    fixture_init_standalone(&f);
    fixture_serve(&f);
    for (unsigned i = 0; i < INPUTS; i++) {
        size_t count = (stores >> i & 1) + (twice >> i & 1);

        if ((kinds >> i & 1) != 0) {
            expected.barriers++;
            expected.proposals_before[expected.barriers] = expected.proposals;
            fixture_barrier(&f, expected.barriers);
        } else {
            expected.proposals++;
            (void)fixture_propose(&f, 1);
        }
        if (count > fixture_pending_writes(&f)) {
            count = fixture_pending_writes(&f);
        }
        if (count > 0) {
            fixture_write(&f, count);
        }
    }
    fixture_settle(&f);
    check_places(&f, &expected);
    fixture_finish(&f);
}

Test(zab_barrier, barrier_is_ordered_with_proposals_in_every_interleaving)
{
    for (unsigned kinds = 0; kinds < 1U << INPUTS; kinds++) {
        for (unsigned stores = 0; stores < 1U << INPUTS; stores++) {
            run(kinds, stores, stores);
            run(kinds, stores, stores >> 1);
            run(kinds, stores, 0);
        }
    }
}

Test(zab_barrier, barrier_completes_immediately_without_pending_proposals)
{
    struct fixture f;

    fixture_init_standalone(&f);
    fixture_serve(&f);
    buf_clear(&f.trace);
    fixture_barrier(&f, 1);
    fixture_expect_trace(&f, "> barrier 1\nbarrier done 1\n");
    cr_assert_eq(fixture_pending_writes(&f), 0);
    fixture_finish(&f);
}

/* A completion covers all lower numbers, so adjacent barriers are merged. */
Test(zab_barrier, consecutive_barriers_are_reported_in_a_single_completion)
{
    struct fixture f;

    fixture_init_standalone(&f);
    fixture_serve(&f);
    (void)fixture_propose(&f, 1);
    for (uint64_t i = 1; i <= 1000; i++) {
        fixture_barrier(&f, i);
    }
    cr_assert_eq(fixture_completions(&f), 0);
    fixture_settle(&f);
    cr_assert_eq(fixture_completions(&f), 2);
    cr_assert_eq(fixture_completion(&f, 1)->value, 1000);
    fixture_finish(&f);
}

Test(zab_barrier,
     barriers_between_the_proposals_of_a_full_window_complete_in_order)
{
    struct fixture f;

    fixture_init_standalone(&f);
    fixture_serve(&f);
    for (uint64_t i = 1; i <= 8; i++) {
        (void)fixture_propose(&f, 1);
        fixture_barrier(&f, i);
    }
    fixture_settle(&f);
    cr_assert_eq(fixture_completions(&f), 16);
    for (size_t i = 0; i < 16; i++) {
        cr_assert_eq(fixture_completion(&f, i)->type == ZAB_BARRIER_DONE,
                     i % 2 == 1);
    }
    fixture_finish(&f);
}

/* ---- Ensembles */

static void lead(struct fixture *f, unsigned voters, unsigned observers,
                 uint64_t learners)
{
    fixture_init_leader(f, voters, observers);
    fixture_add_epoch(f, 3, 5);
    fixture_lead(f, learners);
}

Test(zab_barrier, barrier_completes_when_a_quorum_answers_the_ping)
{
    struct fixture f;

    lead(&f, 5, 1, BIT(2) | BIT(3) | BIT(4) | BIT(6));
    fixture_next_barrier(&f);
    cr_assert_eq(done(&f), 0);
    cr_assert_eq(fixture_sent(&f, PEER_PING, 2)->msg.ping.number, ROUND(1));
    cr_assert_eq(fixture_sent(&f, PEER_PING, 2)->peers,
                 BIT(1) | BIT(2) | BIT(3));
    peer_pong(&f, 2, 0); /* A reply to an earlier heartbeat. */
    peer_pong(&f, 2, ROUND(1));
    cr_assert_eq(done(&f), 0);
    peer_pong(&f, 2, ROUND(1));
    cr_assert_eq(done(&f), 0);
    peer_pong(&f, 4, ROUND(1));
    cr_assert_eq(done(&f), 1);
    cr_assert_eq(fixture_mark(&f, ZAB_MARK_BARRIER_BY_PING), 1);
    fixture_finish(&f);
}

/* A reply to a PING that predates a barrier proves nothing (raft #397). */
Test(zab_barrier, barrier_is_not_confirmed_by_an_earlier_ping_round)
{
    struct fixture f;

    lead(&f, 3, 0, BIT(2) | BIT(3));
    fixture_next_barrier(&f);
    fixture_next_barrier(&f);
    /* Only one round is in flight at a time. */
    cr_assert_eq(fixture_sent_count(&f, PEER_PING, 2), 1);
    peer_pong(&f, 2, ROUND(1));
    cr_assert_eq(done(&f), 1);
    cr_assert_eq(fixture_sent(&f, PEER_PING, 2)->msg.ping.number, ROUND(2));
    peer_pong(&f, 3, ROUND(1)); /* This reply is late. */
    cr_assert_eq(done(&f), 1);
    peer_pong(&f, 3, ROUND(2));
    cr_assert_eq(done(&f), 2);
    fixture_finish(&f);
}

Test(zab_barrier, continuous_stream_of_barriers_does_not_starve_any)
{
    struct fixture f;

    lead(&f, 3, 0, BIT(2));
    fixture_next_barrier(&f);
    for (uint64_t i = 1; i <= 100; i++) {
        fixture_next_barrier(&f);
        fixture_clear(&f);
        peer_pong(&f, 2, ROUND(i));
        cr_assert_eq(done(&f), i);
    }
    fixture_finish(&f);
}

Test(zab_barrier, barrier_is_confirmed_by_the_commit_of_a_later_proposal)
{
    struct fixture f;
    size_t commit, at;

    lead(&f, 3, 0, BIT(2) | BIT(3));
    fixture_propose(&f, 10);
    fixture_next_barrier(&f); /* The replies to this round are lost. */
    fixture_next_barrier(&f); /* This barrier waits for the next round. */
    fixture_propose(&f, 10);
    fixture_write_all(&f);
    fixture_clear(&f);
    peer_ack(&f, 2, Z(4, 2));
    cr_assert_eq(done(&f), 2);
    cr_assert_eq(fixture_mark(&f, ZAB_MARK_BARRIER_BY_ACK), 2);
    cr_assert_null(fixture_sent(&f, PEER_PING, 2));
    /* The barriers complete between the commits of 4.1 and 4.2. */
    at = fixture_find(&f, ZAB_BARRIER_DONE, 0);
    commit = fixture_find_sent(&f, PEER_COMMIT, 3, 0);
    cr_assert_lt(commit, at);
    cr_assert_eq(f.events[commit].msg.zxid, Z(4, 1));
    commit = fixture_find_sent(&f, PEER_COMMIT, 3, commit + 1);
    cr_assert_gt(commit, at);
    cr_assert_eq(f.events[commit].msg.zxid, Z(4, 2));
    cr_assert_eq(f.events[fixture_find(&f, ZAB_DELIVER, 0)].value, Z(4, 1));
    cr_assert_lt(fixture_find(&f, ZAB_DELIVER, 0), at);
    cr_assert_eq(f.events[fixture_find(&f, ZAB_DELIVER, at)].value, Z(4, 2));
    fixture_finish(&f);
}

/* One follower answers the PING, and another acknowledges a later proposal. */
Test(zab_barrier, pongs_and_acks_count_toward_the_same_quorum)
{
    struct fixture f;

    lead(&f, 5, 0, BIT(2) | BIT(3));
    fixture_next_barrier(&f);
    fixture_propose(&f, 10);
    peer_ack(&f, 2, Z(4, 1));
    cr_assert_eq(done(&f), 0);
    peer_pong(&f, 3, ROUND(1));
    cr_assert_eq(done(&f), 1);
    fixture_finish(&f);
}

Test(zab_barrier, barrier_waits_for_earlier_proposals_to_commit)
{
    struct fixture f;

    lead(&f, 3, 0, BIT(2));
    fixture_propose(&f, 10);
    fixture_next_barrier(&f);
    peer_pong(&f, 2, ROUND(1));
    cr_assert_eq(done(&f), 0);
    fixture_write_all(&f);
    cr_assert_eq(done(&f), 0);
    peer_ack(&f, 2, Z(4, 1));
    cr_assert_eq(done(&f), 1);
    cr_assert_lt(fixture_find_sent(&f, PEER_COMMIT, 2, 0),
                 fixture_find(&f, ZAB_BARRIER_DONE, 0));
    fixture_finish(&f);
}

Test(zab_barrier, learner_that_joins_later_receives_the_pending_ping)
{
    struct fixture f;

    lead(&f, 3, 0, BIT(2));
    fixture_next_barrier(&f);
    peer_connect(&f, 2, false);
    fixture_join(&f, 3);
    cr_assert_eq(fixture_sent(&f, PEER_PING, 3)->msg.ping.number, ROUND(1));
    peer_pong(&f, 3, ROUND(1));
    cr_assert_eq(done(&f), 1);
    fixture_finish(&f);
}

/* The learner replies and disconnects before the earlier proposal commits. */
Test(zab_barrier, ping_is_repeated_if_the_confirming_learner_disconnects)
{
    struct fixture f;

    lead(&f, 3, 0, BIT(2));
    fixture_propose(&f, 10);
    fixture_write_all(&f);
    fixture_next_barrier(&f);
    peer_pong(&f, 2, ROUND(1));
    peer_connect(&f, 2, false);
    fixture_join(&f, 3); /* Now a quorum has the proposal. */
    cr_assert_eq(done(&f), 0);
    cr_assert_eq(fixture_sent(&f, PEER_PING, 3)->msg.ping.number, ROUND(2));
    peer_pong(&f, 3, ROUND(2));
    cr_assert_eq(done(&f), 1);
    fixture_finish(&f);
}

/* The learner may have promised a later epoch before it connected. */
Test(zab_barrier, learner_is_not_pinged_before_ack_new_leader)
{
    struct fixture f;
    struct learner_history has;

    lead(&f, 5, 0, BIT(2) | BIT(3));
    has = fixture_history(&f);
    peer_connect(&f, 4, true);
    peer_follower_info(&f, 4, 3);
    peer_ack_epoch(&f, 4, &has);
    fixture_next_barrier(&f);
    cr_assert_null(fixture_sent(&f, PEER_PING, 4));
    peer_pong(&f, 2, ROUND(1));
    cr_assert_eq(done(&f), 0);
    peer_ack_new_leader(&f, 4, Z(3, 5));
    cr_assert_eq(done(&f), 0);
    peer_pong(&f, 4, ROUND(1)); /* The learner has now been pinged. */
    cr_assert_eq(done(&f), 1);
    fixture_finish(&f);
}

Test(zab_barrier, barrier_is_discarded_when_leadership_ends)
{
    struct fixture f;

    lead(&f, 3, 0, BIT(2));
    fixture_next_barrier(&f);
    fixture_tick(&f, 36);
    cr_assert(fixture_in_phase(&f, "election"));
    cr_assert_eq(done(&f), 0);
    cr_assert_eq(fixture_mark(&f, ZAB_MARK_BARRIER_VOID), 1);
    fixture_finish(&f);
}

/* The server remains the leader, so pending barriers keep waiting. */
Test(zab_barrier, barrier_survives_an_epoch_change_without_an_election)
{
    struct fixture f;
    struct learner_history has;

    lead(&f, 3, 0, BIT(2));
    fixture_next_barrier(&f);
    peer_connect(&f, 3, true);
    peer_follower_info(&f, 3, 7);
    cr_assert(fixture_in_phase(&f, "discovery"));
    fixture_next_barrier(&f);
    cr_assert_eq(done(&f), 0);
    has = fixture_history(&f);
    peer_ack_epoch(&f, 2, &has);
    fixture_write_all(&f);
    peer_ack_new_leader(&f, 2, Z(3, 5));
    fixture_write_all(&f);
    cr_assert(fixture_in_phase(&f, "leading"));
    /* The PING round of discovery began after both barriers. */
    cr_assert_eq(done(&f), 2);
    cr_assert_eq(fixture_mark(&f, ZAB_MARK_BARRIER_VOID), 0);
    fixture_finish(&f);
}

/* Many PING rounds complete while the leader's disk is stalled. Each barrier
 * must keep its position among the proposals. */
Test(zab_barrier,
     barriers_keep_their_order_across_ping_rounds_while_the_disk_stalls)
{
    struct fixture f;
    uint64_t round = 0, last_of[3] = {0};
    size_t at = 0;

    fixture_init_leader(&f, 3, 0);
    fixture_add_epoch(&f, 3, 5);
    f.config.proposals_inflight_max = 3;
    fixture_lead(&f, BIT(2));
    for (unsigned i = 0; i < 3; i++) {
        fixture_propose(&f, 10);
        for (unsigned j = 0; j < 20; j++) {
            fixture_next_barrier(&f);
            fixture_next_barrier(&f);
            if (fixture_sent(&f, PEER_PING, 2) != NULL) {
                round = fixture_sent(&f, PEER_PING, 2)->msg.ping.number;
                peer_pong(&f, 2, round);
            }
        }
        last_of[i] = f.barriers;
    }
    cr_assert_gt(round, 20);
    cr_assert_eq(done(&f), 0);
    fixture_write_all(&f);
    fixture_clear(&f);
    peer_ack(&f, 2, Z(4, 3));
    for (unsigned i = 0; i < 3; i++) {
        at = fixture_find(&f, ZAB_DELIVER, at);
        cr_assert_eq(f.events[at].value, Z(4, i + 1));
        at = fixture_find(&f, ZAB_BARRIER_DONE, at);
        cr_assert_neq(at, SIZE_MAX);
        if (i < 2) {
            cr_assert_eq(f.events[at].value, last_of[i]);
            cr_assert_lt(at, fixture_find(&f, ZAB_DELIVER, at));
        }
    }
    fixture_finish(&f);
}
