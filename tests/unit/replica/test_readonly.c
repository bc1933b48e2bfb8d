/* Tests read-only mode, in which a server without a leader serves reads. */
#include <criterion/criterion.h>
#include <string.h>

#include "replica/replica_internal.h"
#include "tests/unit/replica/peers.h"

static struct peers peers;
static struct rig *const rig = &peers.rig;

static void begin(void)
{
    peers_init(&peers, 1, 3, 0);
    rig->config.read_only = true;
}

static void end(void)
{
    peers_finish(&peers);
}

TestSuite(replica_readonly, .init = begin, .fini = end);

/* Creates /a, and then leaves the server without a leader for `ms`. */
static void lose_leader(int64_t ms)
{
    struct txn txn;
    struct test_client *client;

    peers_follow(&peers, 2);
    client = peers_connect(&peers, 9);
    rig_send(rig, client, request_create("/a", "", ZK_PERSISTENT));
    txn = peers_create(&peers, "/a");
    peers_deliver(&peers, &txn);
    peers_lose_leader(&peers);
    peers_pass(&peers, ms);
}

static struct test_client *open(bool read_only)
{
    struct test_client *client = rig_open(rig);

    client->read_only = read_only;
    rig_handshake(rig, client);
    rig_settle(rig);
    return client;
}

Test(replica_readonly, mode_begins_two_seconds_after_the_leader_is_lost)
{
    struct test_client *client;

    lose_leader(1800);
    cr_assert_not(rig->accepting);
    client = open(true);
    rig_expect(client, "");
    peers_pass(&peers, 400);
    cr_assert(rig->accepting);
    cr_assert(rig_view(rig).read_only);
    cr_assert_not(rig_view(rig).serving);
    rig_expect(client, "read-only 10000\n");
    rig_expect_log(rig, "read_only_begins");
}

Test(replica_readonly, clients_without_the_read_only_flag_are_not_served)
{
    struct test_client *client;

    lose_leader(3000);
    client = open(false);
    rig_expect(client, "");
    peers_pass(&peers, 1200);
    cr_assert(client->closed);
    rig_expect(client, "");
}

Test(replica_readonly, mode_is_off_unless_configured)
{
    struct test_client *client;

    rig->config.read_only = false;
    lose_leader(3000);
    cr_assert_not(rig->accepting);
    client = open(true);
    rig_expect(client, "");
}

Test(replica_readonly, joining_server_without_a_record_serves_nobody)
{
    lose_leader(0);
    rig->replica->config.zab.joins = true;
    peers_pass(&peers, 3000);
    cr_assert_not(rig->accepting);
}

Test(replica_readonly, reads_are_served_and_writes_are_rejected)
{
    struct client_request parts[1] = {request_create("/b", "", 0)};
    struct test_client *client;

    lose_leader(3000);
    client = open(true);
    rig_expect(client, "read-only 10000\n");
    rig_ask(rig, client, request_watch(ZK_OP_GET_DATA, "/a", true));
    rig_expect(client, "1 getData z2 '' v0 c0\n");
    rig_ask(rig, client, request_create("/b", "", ZK_PERSISTENT));
    rig_ask(rig, client, request_set("/a", "x", -1));
    rig_ask(rig, client, request_delete("/a", -1));
    rig_ask(rig, client, request_path(ZK_OP_SYNC, "/"));
    rig_ask(rig, client, request_multi(ZK_OP_MULTI, parts, 1));
    rig_ask(rig, client, request_plain(ZK_OP_RECONFIG));
    rig_expect(client, "2 create z2 -119\n3 setData z2 -119\n"
                       "4 delete z2 -119\n5 sync z2 -119\n"
                       "6 multi z2 -119\n7 reconfig z2 -119\n");
    rig_ask(rig, client, request_plain(ZK_OP_PING));
    rig_ask(rig, client, request_auth("digest", "a:b"));
    rig_ask(rig, client, request_plain(ZK_OP_WHO_AM_I));
    cr_assert_eq(client->answers, 10);
    cr_assert_not(client->closed);
}

/* No transaction creates the session, so its ID can never belong to a global
 * session. */
Test(replica_readonly, read_only_session_is_local_and_ends_when_closed)
{
    struct test_client *one, *two;

    lose_leader(3000);
    one = open(true);
    two = open(true);
    cr_assert_neq(one->session_id, two->session_id);
    cr_assert_eq(one->session_id >> 55, 3); /* server 1, no epoch */
    cr_assert_eq(rig_view(rig).sessions, 1);
    rig_ask(rig, one, request_plain(ZK_OP_CLOSE_SESSION));
    cr_assert_eq(one->answers, 1);
    cr_assert(one->closed);
    cr_assert_not(two->closed);
    /* The session ended with its connection, and cannot be resumed. */
    rig_expect(one, "read-only 10000\n1 closeSession z2\n");
    rig_reopen(rig, one);
    rig_handshake(rig, one);
    rig_settle(rig);
    rig_expect(one, "refused\n");
}

/* The other servers may have expired the session and released its locks. */
Test(replica_readonly, a_global_session_is_not_resumed)
{
    struct test_client *client;

    peers_follow(&peers, 2);
    client = peers_connect(&peers, 9);
    peers_lose_leader(&peers);
    peers_pass(&peers, 3000);
    client->read_only = true;
    rig_reopen(rig, client);
    rig_handshake(rig, client);
    rig_settle(rig);
    rig_expect(client, "");
    cr_assert(client->closed);
    cr_assert_str_eq(client->why,
                     "cannot resume a global session in read-only mode");
}

/* Only the other servers know whether the session is still open. */
Test(replica_readonly, an_unknown_session_is_not_reported_as_expired)
{
    struct test_client *client;

    lose_leader(3000);
    client = rig_open(rig);
    client->read_only = true;
    client->session_id = UINT64_C(0x200000100000007);
    rig_handshake(rig, client);
    rig_settle(rig);
    rig_expect(client, "");
    cr_assert(client->closed);
    cr_assert_str_eq(client->why,
                     "cannot resume a global session in read-only mode");
}

Test(replica_readonly, a_client_with_a_later_zxid_is_disconnected)
{
    struct test_client *client;

    lose_leader(3000);
    client = rig_open(rig);
    client->read_only = true;
    client->zxid = rig_view(rig).zxid + 1;
    rig_handshake(rig, client);
    rig_settle(rig);
    rig_expect(client, "");
    cr_assert(client->closed);
}

/* Reconnecting gives the clients a real session, and moves their watches to a
 * server that receives changes. */
Test(replica_readonly, read_only_connections_close_when_the_mode_ends)
{
    struct test_client *held, *reads;

    peers_follow(&peers, 2);
    held = peers_connect(&peers, 9);
    peers_lose_leader(&peers);
    peers_pass(&peers, 2300);
    reads = open(true);
    rig_expect(reads, "read-only 10000\n");
    rig_send(rig, held, request_watch(ZK_OP_EXISTS, "/", false));
    rig_settle(rig);
    rig_expect(held, ""); /* a global session waits for the leader */
    peers_gain_leader(&peers, 3);
    rig_settle(rig);
    cr_assert(reads->closed);
    cr_assert_str_eq(reads->why, "server is leaving read-only mode");
    cr_assert_not(rig_view(rig).read_only);
    cr_assert_not(held->closed);
    rig_expect(held, "1 exists z1 v0 c1\n");
    rig_expect_log(rig, "read_only_ends");
}

Test(replica_readonly, a_silent_read_only_client_is_disconnected)
{
    struct test_client *silent, *pings;

    lose_leader(3000);
    silent = open(true);
    pings = open(true);
    for (int i = 0; i < 21; i++) {
        peers_pass(&peers, 500);
        rig_send(rig, pings, request_plain(ZK_OP_PING));
    }
    cr_assert(silent->closed);
    cr_assert_not(pings->closed);
}

/* A server whose data is empty or was lost has nothing to serve. */
Test(replica_readonly, an_empty_server_does_not_enter_read_only_mode)
{
    peers.leaderless = true;
    rig_start(rig);
    rig_settle(rig);
    peers_pass(&peers, 5000);
    cr_assert_not(rig->accepting);
    cr_assert_not(rig_view(rig).read_only);
}

Test(replica_readonly, server_restarted_without_a_quorum_serves_its_data)
{
    struct test_client *client;

    struct txn txn;

    peers_follow(&peers, 2);
    client = peers_connect(&peers, 9);
    for (int i = 0; i < 2; i++) { /* the second records the first's commit */
        rig_send(rig, client, request_create("/a", "", ZK_PERSISTENT));
        txn = peers_create(&peers, i == 0 ? "/a" : "/b");
        peers_deliver(&peers, &txn);
    }
    peers_lose_leader(&peers);
    rig_crash(rig, SIZE_MAX);
    rig_start(rig);
    rig_settle(rig);
    peers_pass(&peers, 2500);
    cr_assert(rig->accepting);
    client = open(true);
    rig_ask(rig, client, request_watch(ZK_OP_GET_DATA, "/a", false));
    rig_expect(client, "read-only 10000\n1 getData z2 '' v0 c0\n");
}
