/* A barrier is a place between the proposals before it and those
 * after it, on every schedule of proposals, barriers and answers of the disk.
 */
#include <criterion/criterion.h>

#include "tests/unit/zab/fixture_leader.h"

#define INPUTS 6

/* How many proposals were made before each barrier (by number, from 1). */
struct expected {
    unsigned proposals_before[INPUTS + 1];
    unsigned proposals, barriers;
};

/* The first round was the discovery's. */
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

/* Bit i of kinds: input i is a barrier; of stores: the oldest write is done
 * after input i; of twice: and one more. */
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

Test(zab_barrier, keeps_its_place_on_every_schedule)
{
    for (unsigned kinds = 0; kinds < 1U << INPUTS; kinds++) {
        for (unsigned stores = 0; stores < 1U << INPUTS; stores++) {
            run(kinds, stores, stores);
            run(kinds, stores, stores >> 1);
            run(kinds, stores, 0);
        }
    }
}

Test(zab_barrier, with_nothing_before_it_is_done_at_once)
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

/* Done up to a number: any number of them between two proposals is one. */
Test(zab_barrier, many_at_one_place_need_no_room)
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

Test(zab_barrier, one_at_every_place_of_a_full_window)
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

/* ---- among many */

static void lead(struct fixture *f, unsigned voters, unsigned observers,
                 uint64_t learners)
{
    fixture_init_leader(f, voters, observers);
    fixture_add_epoch(f, 3, 5);
    fixture_lead(f, learners);
}

Test(zab_barrier, a_quorum_is_asked)
{
    struct fixture f;

    lead(&f, 5, 1, BIT(2) | BIT(3) | BIT(4) | BIT(6));
    fixture_next_barrier(&f);
    cr_assert_eq(done(&f), 0);
    cr_assert_eq(fixture_sent(&f, PEER_PING, 2)->msg.ping.number, ROUND(1));
    cr_assert_eq(fixture_sent(&f, PEER_PING, 2)->peers,
                 BIT(1) | BIT(2) | BIT(3));
    peer_pong(&f, 2, 0); /* of a heartbeat before */
    peer_pong(&f, 2, ROUND(1));
    cr_assert_eq(done(&f), 0);
    peer_pong(&f, 2, ROUND(1));
    cr_assert_eq(done(&f), 0);
    peer_pong(&f, 4, ROUND(1));
    cr_assert_eq(done(&f), 1);
    cr_assert_eq(fixture_mark(&f, ZAB_MARK_BARRIER_BY_PING), 1);
    fixture_finish(&f);
}

/* raft #397: an answer to what was asked before it says nothing about it. */
Test(zab_barrier, a_round_that_began_before_it_is_no_proof)
{
    struct fixture f;

    lead(&f, 3, 0, BIT(2) | BIT(3));
    fixture_next_barrier(&f);
    fixture_next_barrier(&f);
    cr_assert_eq(fixture_sent_count(&f, PEER_PING, 2), 1); /* one at a time */
    peer_pong(&f, 2, ROUND(1));
    cr_assert_eq(done(&f), 1);
    cr_assert_eq(fixture_sent(&f, PEER_PING, 2)->msg.ping.number, ROUND(2));
    peer_pong(&f, 3, ROUND(1)); /* late */
    cr_assert_eq(done(&f), 1);
    peer_pong(&f, 3, ROUND(2));
    cr_assert_eq(done(&f), 2);
    fixture_finish(&f);
}

Test(zab_barrier, however_many_come_each_is_done)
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

Test(zab_barrier, a_later_proposal_says_it_too)
{
    struct fixture f;
    size_t commit, at;

    lead(&f, 3, 0, BIT(2) | BIT(3));
    fixture_propose(&f, 10);
    fixture_next_barrier(&f); /* a round is out, its answers are lost */
    fixture_next_barrier(&f); /* and the next one waits for it */
    fixture_propose(&f, 10);
    fixture_write_all(&f);
    fixture_clear(&f);
    peer_ack(&f, 2, Z(4, 2));
    cr_assert_eq(done(&f), 2);
    cr_assert_eq(fixture_mark(&f, ZAB_MARK_BARRIER_BY_ACK), 2);
    cr_assert_null(fixture_sent(&f, PEER_PING, 2));
    /* Deliver and commit 4.1, done, deliver and commit 4.2. */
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

/* One answered, another one acknowledged what came later. */
Test(zab_barrier, answers_and_acks_are_counted_together)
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

Test(zab_barrier, waits_for_what_was_proposed_before_it)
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

/* No learner answers the PING; one that comes later gets a PING, too. */
Test(zab_barrier, a_learner_that_comes_back_is_asked_again)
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

/* It had answered, but what stands before the barrier was not committed yet. */
Test(zab_barrier, an_answer_that_went_with_its_learner_is_asked_for_again)
{
    struct fixture f;

    lead(&f, 3, 0, BIT(2));
    fixture_propose(&f, 10);
    fixture_write_all(&f);
    fixture_next_barrier(&f);
    peer_pong(&f, 2, ROUND(1));
    peer_connect(&f, 2, false);
    fixture_join(&f, 3); /* and with it a quorum has the proposal */
    cr_assert_eq(done(&f), 0);
    cr_assert_eq(fixture_sent(&f, PEER_PING, 3)->msg.ping.number, ROUND(2));
    peer_pong(&f, 3, ROUND(2));
    cr_assert_eq(done(&f), 1);
    fixture_finish(&f);
}

/* It may have promised a later epoch before it came here. */
Test(zab_barrier, who_has_not_taken_up_our_epoch_is_no_proof)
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
    peer_pong(&f, 4, ROUND(1)); /* now it was asked */
    cr_assert_eq(done(&f), 1);
    fixture_finish(&f);
}

Test(zab_barrier, is_void_when_leadership_ends)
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

/* A new epoch in place is a matter of ours: what waits goes on waiting. */
Test(zab_barrier, lives_through_an_epoch_in_place)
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
    /* The discovery's round has begun behind both. */
    cr_assert_eq(done(&f), 2);
    cr_assert_eq(fixture_mark(&f, ZAB_MARK_BARRIER_VOID), 0);
    fixture_finish(&f);
}

/* Rounds are answered, and our disk does nothing: each place keeps its own. */
Test(zab_barrier, room_is_found_for_round_upon_round)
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
