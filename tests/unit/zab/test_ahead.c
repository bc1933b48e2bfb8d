/* Tests the limits within which a server runs ahead of its disk
 * (docs/internals/zab.md#running-ahead-of-the-disk). A leader starts with the
 * history 3.1 to 3.5 in epoch 4. A learner starts with an empty log in epoch 5.
 * After the setup, the disk stores records only in fixture_write() and
 * fixture_write_all(). */
#include <criterion/criterion.h>

#include "tests/unit/zab/fixture_leader.h"
#include "tests/unit/zab/fixture_learner.h"
#include "zab/zab_internal.h"

#define ALL_VOTERS (BIT(1) | BIT(2) | BIT(3))

static struct fixture f;

static void tear_down(void)
{
    fixture_finish(&f);
}

TestSuite(zab_ahead, .fini = tear_down);

static void lead(unsigned voters, uint64_t learners)
{
    fixture_init_leader(&f, voters, 0);
    f.config.members_change = true;
    fixture_add_epoch(&f, 3, 5);
    fixture_lead(&f, learners);
}

static void follow(void)
{
    fixture_init_follower(&f, 0);
    run_to_following(&f, 5);
}

static void set_memory(size_t bytes)
{
    fixture_input(&f, &(struct zab_input){.type = ZAB_IN_TICK,
                                          .ahead_memory_max = bytes});
}

/* Makes servers 2 and 3 acknowledge the zxid, and returns the zxid. */
static zxid_t followers_ack(zxid_t zxid)
{
    peer_ack(&f, 2, zxid);
    peer_ack(&f, 3, zxid);
    return zxid;
}

/* Sends one record from the leader, and releases the payload. */
static void send_record(enum peer_msg_type type, zxid_t zxid,
                        struct blob *payload)
{
    leader_sends(&f, &(struct peer_msg){.type = type,
                                        .epoch = 5,
                                        .zxid = zxid,
                                        .payloads = &payload,
                                        .payloads_count = 1});
    blob_unref(payload);
}

Test(zab_ahead, the_leader_counts_itself_only_up_to_its_stored_zxid)
{
    lead(3, BIT(2) | BIT(3));
    followers_ack(fixture_propose(&f, 10));
    cr_assert_eq(f.delivered, Z(4, 1));
    peer_ack(&f, 2, fixture_propose(&f, 10));
    fixture_write(&f, 1);
    cr_assert_eq(zab_committed(f.zab), Z(4, 1));
    fixture_write(&f, 1);
    cr_assert_eq(zab_committed(f.zab), Z(4, 2));
}

/* A correct follower has applied only committed transactions, but the leader
 * must not rely on that. */
Test(zab_ahead, the_applied_zxid_of_a_vote_does_not_count_toward_a_commit)
{
    struct peer_msg vote = {
        .type = PEER_VOTE,
        .epoch = 4,
        .vote = {.candidate = 1, .state = PEER_FOLLOWING, .has_health = true}};

    lead(3, BIT(2) | BIT(3));
    vote.zxid = vote.vote.applied = fixture_propose(&f, 10);
    fixture_receive(&f, PEER_LINK_ELECTION, 2, &vote);
    cr_assert_eq(learner_received_zxid(&f.zab->peers[1]), Z(4, 1));
    fixture_write_all(&f);
    fixture_heartbeats(&f, 10, BIT(2) | BIT(3));
    cr_assert_eq(zab_committed(f.zab), Z(3, 5));
    peer_ack(&f, 2, Z(4, 1));
    cr_assert_eq(zab_committed(f.zab), Z(4, 1));
}

/* The second record exceeds the limit, so the third waits for the disk. */
Test(zab_ahead, the_leader_stops_committing_once_the_memory_is_used_up)
{
    lead(3, BIT(2) | BIT(3));
    set_memory(10000);
    for (unsigned i = 0; i < 3; i++) {
        followers_ack(fixture_propose(&f, 6000));
    }
    cr_assert_eq(zab_committed(f.zab), Z(4, 2));
    fixture_write(&f, 1);
    cr_assert_eq(f.delivered, Z(4, 3));
}

Test(zab_ahead, the_leader_stores_a_membership_record_before_it_commits)
{
    zxid_t joint;

    lead(3, BIT(2) | BIT(3));
    joint = followers_ack(
        fixture_propose_members(&f, ALL_VOTERS, BIT(2) | BIT(3), 0));
    cr_assert_eq(zab_committed(f.zab), Z(3, 5));
    fixture_write_all(&f);
    cr_assert_eq(f.delivered, joint);
}

Test(zab_ahead, a_follower_stores_a_membership_record_before_it_delivers)
{
    follow();
    send_record(PEER_PROPOSE, Z(5, 1), fixture_members(0, ALL_VOTERS, BIT(4)));
    leader_sends_records(&f, PEER_PROPOSE, 5, Z(5, 2), 1);
    leader_sends_type(&f, PEER_COMMIT, 5, Z(5, 2));
    cr_assert_eq(f.delivered, 0);
    fixture_write(&f, 1);
    cr_assert_geq(f.delivered, Z(5, 1));
    fixture_write(&f, 1);
    cr_assert_eq(f.delivered, Z(5, 2));
}

Test(zab_ahead, a_learner_that_does_not_serve_delivers_only_stored_records)
{
    fixture_init_follower(&f, 0);
    run_to_sync(&f, 5);
    leader_sends_records(&f, PEER_PROPOSE, 5, Z(5, 1), 2);
    leader_sends_type(&f, PEER_COMMIT, 5, Z(5, 2));
    cr_assert_eq(f.delivered, 0);
    fixture_write(&f, 1);
    cr_assert_eq(f.delivered, Z(5, 1));
}

/* The other voter rejoins and acknowledges a record while the oracle still
 * makes one voter a quorum. If the leader committed that record without storing
 * it, the leader could lose the record in a crash and then restart alone. */
Test(zab_ahead, a_leader_that_relies_on_the_oracle_commits_only_stored_records)
{
    lead(2, BIT(2));
    fixture_oracle(&f, true);
    peer_connect(&f, 2, false);
    fixture_propose(&f, 10);
    fixture_join(&f, 2);
    cr_assert_eq(f.zab->leader.acked[1], Z(4, 1));
    cr_assert_eq(zab_committed(f.zab), Z(3, 5));
    fixture_write(&f, 1);
    cr_assert_eq(zab_committed(f.zab), Z(4, 1));
}

Test(zab_ahead, a_late_learner_receives_unstored_records_from_the_cache)
{
    lead(5, BIT(2) | BIT(3) | BIT(4));
    f.zab->config.history_bytes_max = 1;
    for (unsigned i = 0; i < 3; i++) {
        peer_ack(&f, 4, followers_ack(fixture_propose(&f, 10)));
    }
    cr_assert_eq(f.delivered, Z(4, 3));
    fixture_clear(&f);
    fixture_join(&f, 5);
    cr_assert_eq(fixture_op_count(&f, STORE_READ_LOG), 0);
    cr_assert_eq(fixture_sent(&f, PEER_PROPOSE, 5)->msg.zxid, Z(4, 1));
    cr_assert_eq(fixture_sent(&f, PEER_PROPOSE, 5)->msg.payloads_count, 3);
}

Test(zab_ahead, an_idle_leader_releases_its_backlog_once_it_is_stored)
{
    lead(3, BIT(2) | BIT(3));
    f.zab->config.history_bytes_max = 1;
    for (unsigned i = 0; i < 3; i++) {
        followers_ack(fixture_propose(&f, 10));
    }
    cr_assert_eq(f.zab->proposal_cache.count, 3);
    fixture_write_all(&f);
    cr_assert_eq(f.zab->proposal_cache.count, 0);
}

Test(zab_ahead, an_idle_follower_releases_its_backlog_once_it_is_stored)
{
    follow();
    f.zab->config.history_bytes_max = 1;
    leader_sends_records(&f, PEER_PROPOSE, 5, Z(5, 1), 4);
    leader_sends_type(&f, PEER_COMMIT, 5, Z(5, 3));
    cr_assert_eq(f.zab->proposal_cache.count, 4);
    fixture_write_all(&f);
    cr_assert_eq(f.zab->proposal_cache.count, 1);
    leader_sends_type(&f, PEER_COMMIT, 5, Z(5, 4));
    cr_assert_eq(f.delivered, Z(5, 4));
    cr_assert_eq(f.zab->proposal_cache.count, 0);
}

/* The follower evicts the stored proposals from its cache, and must read them
 * from the log when they are committed. That read completes before the last
 * append, so it does not find the last committed record. */
Test(zab_ahead, a_log_that_lacks_only_unstored_records_is_not_corrupt)
{
    follow();
    f.zab->config.history_bytes_max = 1;
    leader_sends_records(&f, PEER_PROPOSE, 5, Z(5, 1), 2);
    fixture_write_all(&f);
    leader_sends_records(&f, PEER_PROPOSE, 5, Z(5, 3), 1);
    leader_sends_type(&f, PEER_COMMIT, 5, Z(5, 3));
    cr_assert_eq(f.delivered, 0);
    cr_assert_eq(fixture_next_read(&f)->type, STORE_READ_LOG);
    fixture_read(&f);
    cr_assert_eq(zab_stored_zxid(f.zab), Z(5, 2));
    cr_assert_eq(f.delivered, Z(5, 3));
}

/* Makes an observer follow server 3, which is either the leader or an observer
 * master. Two voters report fast disks. */
static void observe(bool via_master)
{
    uint64_t leader = via_master ? 2 : FIXTURE_LEADER_ID;

    fixture_init_observer(&f);
    run_to_following(&f, 5);
    /* Set these fields after joining, because an observer that starts with them
     * picks a random master. */
    f.zab->config.fed = f.zab->link.via_observer_master = via_master;
    fixture_link(&f, PEER_LINK_ELECTION, 2, true);
    for (uint64_t id = 2; id <= 3; id++) {
        fixture_receive(
            &f, PEER_LINK_ELECTION, id,
            &(struct peer_msg){.type = PEER_VOTE,
                               .epoch = 5,
                               .vote = {.candidate = leader,
                                        .round = 1,
                                        .state = id == leader ? PEER_ESTABLISHED
                                                              : PEER_FOLLOWING,
                                        .has_health = true}});
    }
    cr_assert_eq(zab_role(f.zab), ZAB_OBSERVING);
    set_memory(2 * WINDOW_BYTES);
}

/* Sends the given number of records, each a quarter of the send window, and
 * then only heartbeats for ten seconds. Returns true if the observer, whose
 * disk hangs, still serves. */
static bool serves_after_receiving(unsigned quarters)
{
    for (; quarters > 0; quarters--) {
        zxid_t zxid = f.delivered == 0 ? Z(5, 1) : f.delivered + 1;

        send_record(PEER_INFORM, zxid, fixture_payload(zxid, WINDOW_BYTES / 4));
        cr_assert_eq(f.delivered, zxid);
    }
    for (unsigned i = 0; i < 500 && zab_role(f.zab) != ZAB_LOOKING; i++) {
        leader_sends_type(&f, PEER_PING, 5, 0);
        fixture_tick(&f, 1);
    }
    return zab_role(f.zab) != ZAB_LOOKING;
}

/* Only ACKs advance an observer master's send window. Once that window is full,
 * the observer receives no further commits, so it could not detect its lag. */
Test(zab_ahead, an_observer_with_a_hung_disk_leaves_once_its_master_must_stop)
{
    observe(true);
    cr_assert(serves_after_receiving(1));
    cr_assert_not(serves_after_receiving(3));
    cr_assert_str_eq(fixture_last(&f, ZAB_CONNECT)->why,
                     "the local disk is not responding");
}

Test(zab_ahead, an_observer_with_a_hung_disk_stays_with_the_leader)
{
    observe(false);
    cr_assert(serves_after_receiving(4));
    /* The VOTE advances the leader's send window. */
    cr_assert_eq(fixture_message(&f, PEER_VOTE)->vote.applied, Z(5, 4));
}
