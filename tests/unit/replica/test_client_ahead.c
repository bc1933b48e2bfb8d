/* Tests clients that have seen a later zxid than this server has. Either the
 * server is lagging, or the ensemble has lost the transactions that the client
 * saw. Only a loss closes the session. */
#include <criterion/criterion.h>
#include <string.h>

#include "tests/unit/replica/peers.h"

static struct peers peers;
static struct rig *const rig = &peers.rig;

static void begin(void)
{
    peers_init(&peers, 1, 3, 0);
}

static void end(void)
{
    peers_finish(&peers);
}

TestSuite(replica_client_ahead, .init = begin, .fini = end);

/* Reconnects the client with a zxid that is `by` ahead of the server's zxid. */
static void resume_ahead(struct test_client *client, uint32_t by)
{
    rig_hang_up(rig, client);
    client->zxid = rig_view(rig).zxid + by;
    rig_resume(rig, client);
}

static void say_revalidated(bool ok, zxid_t place)
{
    struct peer_msg msg = {.type = PEER_REVALIDATE_REPLY, .zxid = place};

    msg.revalidate_reply.origin_request = peers.asked;
    msg.revalidate_reply.timeout_ms = 8000;
    msg.revalidate_reply.ok = ok;
    peers_say(&peers, peers.leader, &msg);
    rig_settle(rig);
}

static void deliver_close(uint64_t session_id)
{
    struct txn txn = {.op = ZK_OP_CLOSE_SESSION,
                      .request_op = ZK_OP_CLOSE_SESSION,
                      .origin_id = 1,
                      .origin_request = peers.asked,
                      .session_id = session_id};

    peers_deliver(&peers, &txn);
}

/* This happens after a backup was restored. If the session stayed open, its
 * ephemeral znodes would remain although the client believes that they are
 * gone. */
Test(replica_client_ahead, resuming_with_a_lost_zxid_closes_the_session)
{
    struct test_client *client, *other;

    peers_lead(&peers);
    client = rig_connect(rig);
    other = rig_connect(rig);
    rig_ask(rig, client, request_create("/e", "", ZK_EPHEMERAL));
    rig_expect(client, "1 create z3 /e\n");
    resume_ahead(client, 1000);
    rig_settle(rig);
    rig_expect(client, "refused\n");
    cr_assert(client->closed);
    rig_expect_log(rig, "session_outlived_data");
    cr_assert_eq(rig_view(rig).sessions, 1);
    rig_ask(rig, other, request_watch(ZK_OP_EXISTS, "/e", false));
    rig_expect(other, "1 exists z4 -101\n");
}

/* Starts a new epoch with one transaction. Returns the zxid after the last
 * transaction of the previous epoch. */
static zxid_t change_epoch(void)
{
    zxid_t unused = rig_view(rig).zxid + 1;

    peers_lose_leader(&peers);
    peers_be_led(&peers);
    (void)rig_connect(rig);
    return unused;
}

static void resume_with_zxid(struct test_client *client, zxid_t zxid)
{
    if (!client->closed) {
        rig_hang_up(rig, client);
    }
    client->zxid = zxid;
    rig_resume(rig, client);
    rig_settle(rig);
}

Test(replica_client_ahead, a_lost_zxid_is_detected_after_later_transactions)
{
    struct test_client *client;
    zxid_t lost;

    peers_lead(&peers);
    client = rig_connect(rig);
    lost = change_epoch();
    resume_with_zxid(client, lost - 1);
    rig_expect(client, "session 10000\n");
    resume_with_zxid(client, lost);
    rig_expect(client, "refused\n");
    rig_expect_log(rig, "session_outlived_data");
    cr_assert_eq(rig_view(rig).sessions, 1);
}

Test(replica_client_ahead, a_lost_zxid_of_an_earlier_session_is_ignored)
{
    struct test_client *client;
    zxid_t lost;

    peers_lead(&peers);
    (void)rig_connect(rig);
    lost = change_epoch();
    client = rig_connect(rig);
    resume_with_zxid(client, lost);
    rig_expect(client, "session 10000\n");
}

Test(replica_client_ahead, an_unknown_session_is_expired_and_the_log_says_why)
{
    struct test_client *client;

    peers_lead(&peers);
    client = rig_open(rig);
    client->session_id = 0x0100000000001234;
    client->zxid = zxid_make(7, 7);
    rig_handshake(rig, client);
    rig_settle(rig);
    rig_expect(client, "refused\n");
    rig_expect_log(rig, "seen=0x700000007");
}

Test(replica_client_ahead, a_wrong_password_does_not_close_the_session)
{
    struct test_client *client;

    peers_lead(&peers);
    client = rig_connect(rig);
    client->password[3] ^= 1;
    resume_ahead(client, 1000);
    rig_settle(rig);
    rig_expect(client, "refused\n");
    cr_assert_eq(rig_view(rig).sessions, 1);
}

/* kazoo keeps its zxid when its session has expired. */
Test(replica_client_ahead, a_client_that_is_ahead_can_open_a_new_session)
{
    struct test_client *client;

    peers_lead(&peers);
    client = rig_open(rig);
    client->zxid = zxid_make(7, 7);
    rig_handshake(rig, client);
    rig_settle(rig);
    rig_expect(client, "session 10000\n");
}

/* The loss is not certain until a quorum has confirmed the leader. */
Test(replica_client_ahead, a_leader_without_a_quorum_does_not_close_the_session)
{
    struct test_client *client;

    peers_lead(&peers);
    client = rig_connect(rig);
    peers.peer[2].mute = peers.peer[3].mute = true;
    resume_ahead(client, 1000);
    rig_settle(rig);
    rig_expect(client, "");
    cr_assert_not(client->refused);
    peers_pass(&peers, 3000); /* the leader steps down */
    cr_assert_not(client->refused);
    cr_assert_eq(rig_view(rig).sessions, 1);
}

Test(replica_client_ahead,
     a_learner_that_is_behind_serves_when_it_has_caught_up)
{
    struct test_client *client;
    struct txn txn;

    peers_follow(&peers, 2);
    client = peers_connect(&peers, 1);
    txn = peers_create(&peers, "/seen");
    txn.origin_id = 3;
    resume_ahead(client, 1);
    peers_propose(&peers, &txn);
    say_revalidated(true, peers_last(&peers));
    rig_expect(client, "");
    cr_assert_not(client->closed);
    peers_commit(&peers, peers_last(&peers));
    rig_settle(rig);
    rig_expect(client, "session 8000\n");
}

Test(replica_client_ahead, a_learner_asks_the_leader_to_close_the_session)
{
    struct test_client *client;

    peers_follow(&peers, 2);
    client = peers_connect(&peers, 1);
    resume_ahead(client, 1000);
    peers_forget(&peers);
    say_revalidated(true, peers_last(&peers));
    rig_expect(client, "");
    peers_expect(&peers, "2 request session=0x100000000000001 attachment=1"
                         " request=2 bytes=8\n");
    deliver_close(client->session_id);
    rig_expect(client, "refused\n");
    cr_assert_eq(rig_view(rig).sessions, 0);
    rig_expect_log(rig, "session_outlived_data");
}

/* The session was closed by another request in the meantime. */
Test(replica_client_ahead, a_session_closed_concurrently_is_reported_as_expired)
{
    struct test_client *client;
    uint64_t asked;

    peers_follow(&peers, 2);
    client = peers_connect(&peers, 1);
    resume_ahead(client, 1000);
    say_revalidated(true, peers_last(&peers));
    asked = peers.asked;
    peers.asked = 0;
    deliver_close(client->session_id);
    rig_expect(client, "");
    peers_refuse(&peers, asked, ZK_SESSION_EXPIRED, peers_last(&peers));
    rig_settle(rig);
    rig_expect(client, "refused\n");
}

Test(replica_client_ahead, losing_the_leader_disconnects_but_keeps_the_session)
{
    struct test_client *client;

    peers_follow(&peers, 2);
    client = peers_connect(&peers, 1);
    resume_ahead(client, 1000);
    say_revalidated(true, peers_last(&peers));
    peers_lose_leader(&peers);
    cr_assert(client->closed);
    cr_assert_not(client->refused);
    cr_assert_eq(rig_view(rig).sessions, 1);
}
