/* Tests fair queuing on leaders and learners, including the messages that tell
 * other servers which identities are active. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "tests/unit/replica/fair_queue_fixture.h"

static void begin_ensemble(void)
{
    peers_init(&peers, 3, 3, 0);
}

static void end_ensemble(void)
{
    peers_finish(&peers);
}

TestSuite(replica_fair_queue_ensemble, .init = begin_ensemble,
          .fini = end_ensemble);

/* Sends a STATUS. A writer of 0 omits the field, as release 0.3.0 does. */
static void report(uint64_t from, uint64_t identity, uint64_t writer)
{
    struct peer_msg msg = {.type = PEER_STATUS};

    msg.status.identity = identity;
    msg.status.writer = writer;
    peers_say(&peers, from, &msg);
}

/* Returns true if the leader announces fair queuing in the DIGEST that it sends
 * after every 128th transaction. */
static bool digest_says_turns(void)
{
    uint64_t session = peers_session(&peers, 1, 100);

    for (uint64_t i = 1; i <= 128; i++) {
        peers_request(&peers, 1, session, 100, 100 + i,
                      request_set("/", "", -1));
        peers_settle(&peers);
    }
    cr_assert_eq(peers.last[PEER_DIGEST].type, PEER_DIGEST);
    return peers.last[PEER_DIGEST].digest.turns;
}

Test(replica_fair_queue_ensemble, one_identity_on_two_learners_is_not_throttled)
{
    peers_lead(&peers);
    report(1, 77, 0);
    report(2, 77, 0);
    report(2, 0, 0);
    cr_assert(!digest_says_turns());
}

Test(replica_fair_queue_ensemble, two_remote_identities_enable_fair_queuing)
{
    peers_lead(&peers);
    report(1, 77, 0);
    report(2, 78, 0);
    cr_assert(digest_says_turns());
    cr_assert(!peers.last[PEER_DIGEST].digest.sole_writer);
}

Test(replica_fair_queue_ensemble,
     leader_proposes_a_burst_from_the_only_writer_in_several_steps)
{
    uint64_t session;

    peers_lead(&peers);
    session = peers_session(&peers, 1, 100);
    report(1, 77, 0);
    report(2, 78, UINT64_MAX);
    report(2, 1, 77);
    peers_by_hand(&peers);
    peers_forget(&peers);
    rig->hold = true;
    for (uint64_t i = 1; i <= 300; i++) {
        peers_request(&peers, 1, session, 100, 100 + i,
                      request_set("/", "", -1));
    }
    rig_flush(rig);
    cr_assert_lt(peers.last[PEER_PROPOSE].zxid & UINT32_MAX, 100);
    cr_assert(replica_has_work(rig->replica));
    peers_settle(&peers);
    cr_assert_gt(rig_view(rig).zxid & UINT32_MAX, 300);
    cr_assert(peers.last[PEER_DIGEST].digest.sole_writer);
}

static void follow(void)
{
    peers_follow(&peers, 1);
    loud[0] = known_as(peers_connect(&peers, 1), NULL);
    quiet = known_as(peers_connect(&peers, 2), "quiet:secret");
}

static void receive_digest(bool sole_writer)
{
    peers_say(&peers, 1,
              &(struct peer_msg){
                  .type = PEER_DIGEST,
                  .digest = {.turns = true, .sole_writer = sole_writer}});
}

Test(replica_fair_queue_ensemble,
     a_learner_reports_the_writing_identity_to_the_leader)
{
    follow();
    begin_reading();
    peers_pass(&peers, 100);
    cr_assert_eq(peers.last[PEER_STATUS].status.writer, UINT64_MAX);
    get(quiet, 1);
    set(loud[0], 1);
    peers_pass(&peers, 100);
    cr_assert_eq(peers.last[PEER_STATUS].status.identity, 1);
    cr_assert_gt(peers.last[PEER_STATUS].status.writer, 1);
    cr_assert_neq(peers.last[PEER_STATUS].status.writer, UINT64_MAX);
    get(quiet, 10); /* A frequent reader counts as a writer. */
    peers_pass(&peers, 100);
    cr_assert_gt(peers.last[PEER_STATUS].status.identity, 1);
    cr_assert_eq(peers.last[PEER_STATUS].status.writer, 0);
}

Test(replica_fair_queue_ensemble,
     a_learner_raises_the_in_flight_limit_for_the_only_writer)
{
    follow();
    receive_digest(true);
    set(loud[0], 4 * FLIGHT);
    work_without_disk();
    cr_assert_eq(rig_view(rig).outstanding, 4 * FLIGHT);
}

/* Commits many transactions on a follower, and runs the effects of the first
 * step. Returns the zxid of the last transaction. */
static zxid_t commit_many(int count)
{
    zxid_t last = 0;

    for (int i = 0; i < count; i++) {
        char path[16];
        struct txn txn;

        (void)snprintf(path, sizeof(path), "/n%d", i);
        txn = rig_txn_create(path);
        last = peers_propose(&peers, &txn);
    }
    rig_settle(rig);
    rig->hold = true;
    peers_say(&peers, 1, &(struct peer_msg){.type = PEER_COMMIT, .zxid = last});
    rig_flush(rig);
    return last;
}

Test(replica_fair_queue_ensemble,
     learner_applies_a_burst_from_the_only_writer_in_several_steps)
{
    zxid_t first, last;

    follow();
    receive_digest(true);
    first = rig_view(rig).zxid;
    last = commit_many(100);
    cr_assert_eq(rig_view(rig).zxid, first + 64);
    rig_settle(rig);
    cr_assert_eq(rig_view(rig).zxid, last);
}

/* The event loop sends replies to four-letter commands with the effects. */
Test(replica_fair_queue_ensemble, a_wakeup_without_effects_is_not_deferred)
{
    follow();
    receive_digest(true);
    (void)commit_many(200);
    cr_assert(end_wakeup());
    cr_assert(replica_has_work(rig->replica));
}

Test(replica_fair_queue_ensemble,
     a_learner_reports_the_active_identity_to_the_leader)
{
    follow();
    get(loud[0], 1);
    peers_pass(&peers, 100);
    cr_assert_gt(peers.last[PEER_STATUS].status.identity, 1);
    begin_reading();
    peers_pass(&peers, 100);
    cr_assert_eq(peers.last[PEER_STATUS].status.identity, 1);
    rig_send(rig, quiet, request_plain(ZK_OP_PING));
    peers_pass(&peers, 100);
    cr_assert_eq(peers.last[PEER_STATUS].status.identity, 0);
}

Test(replica_fair_queue_ensemble, learner_throttles_writes_if_the_leader_asks)
{
    follow();
    receive_digest(false);
    set(loud[0], 2 * FLIGHT);
    work_without_disk();
    cr_assert_eq(rig_view(rig).outstanding, FLIGHT);
}

Test(replica_fair_queue_ensemble,
     one_identity_may_use_only_half_of_a_learners_outstanding_limit)
{
    rig->config.outstanding_max = 20;
    follow();
    receive_digest(false);
    set(loud[0], 100);
    set(quiet, 1);
    work_without_disk();
    cr_assert_eq(rig_view(rig).outstanding, 7 + 1); /* one counts as four */
    cr_assert(!loud[0]->paused);
}

Test(replica_fair_queue_ensemble, a_learner_reports_a_paused_client_as_alive)
{
    follow();
    receive_digest(false);
    set(quiet, FLIGHT); /* the leader does not answer */
    loud[1] = known_as(peers_connect(&peers, 3), "quiet:secret");
    while (!loud[1]->paused) {
        set(loud[1], 1);
    }
    peers_pass(&peers, 200);
    peers_forget(&peers);
    peers_pass(&peers, 600);
    cr_assert_not_null(
        memmem(peers.lines.data, peers.lines.len, "0x300000000000003", 17));
}
