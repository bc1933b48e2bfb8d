/* Tests how a follower forwards requests to the leader. The follower must send
 * each reply between the same two transactions as the leader would. */
#include <criterion/criterion.h>
#include <string.h>

#include "replica/replica_internal.h"
#include "tests/unit/replica/peers.h"

static struct peers peers;
static struct rig *const rig = &peers.rig;
static struct test_client *client;

/* Starts a follower. An outstanding_max of 0 keeps the default. */
static void begin_with(uint32_t outstanding_max)
{
    peers_init(&peers, 1, 3, 0);
    if (outstanding_max > 0) {
        rig->config.outstanding_max = outstanding_max;
    }
    peers_follow(&peers, 3);
    peers_by_hand(&peers);
    client = peers_connect(&peers, 1);
}

static void begin(void)
{
    begin_with(0);
}

static void end(void)
{
    peers_finish(&peers);
}

TestSuite(replica_forward, .init = begin, .fini = end);

/* Returns the ID of the request that was last forwarded to the leader. */
static uint64_t asked(void)
{
    return peers.last[PEER_REQUEST].request.origin_request;
}

static zxid_t z(uint32_t counter)
{
    return zxid_make(peers.epoch, counter);
}

Test(replica_forward, a_write_is_answered_once_it_is_applied_locally)
{
    const struct peer_msg *request = &peers.last[PEER_REQUEST];
    struct txn txn;

    rig_send(rig, client, request_create("/a", "", ZK_PERSISTENT));
    peers_expect_order(&peers, "3 request\n");
    cr_assert_eq(request->request.session_id, client->session_id);
    cr_assert_eq(request->request.auth_count, 1);

    txn = peers_create(&peers, "/a");
    peers_propose(&peers, &txn);
    rig_settle(rig);
    rig_expect(client, "");
    peers_commit(&peers, z(2));
    rig_expect(client, "1 create z2 /a\n");
    peers_expect_order(&peers, "3 ack z2\n");
}

Test(replica_forward, a_read_waits_for_the_preceding_write)
{
    struct txn txn;

    rig_send(rig, client, request_create("/a", "", ZK_PERSISTENT));
    rig_send(rig, client, request_watch(ZK_OP_EXISTS, "/a", false));
    rig_expect(client, "");
    txn = peers_create(&peers, "/a");
    peers_propose(&peers, &txn);
    peers_commit(&peers, z(2));
    rig_settle(rig);
    rig_expect(client, "1 create z2 /a\n2 exists z2 v0 c0\n");
}

Test(replica_forward, a_malformed_write_is_rejected_without_forwarding)
{
    rig_raw(rig, client, ZK_OP_CREATE, SLICE_LITERAL("\xff"));
    rig_expect(client, "1 create z1 -5\n");
    peers_expect_order(&peers, "");
}

/* Request IDs are unique only within the server that assigned them. */
Test(replica_forward,
     commit_with_another_servers_request_id_answers_no_local_request)
{
    struct txn txn;

    rig_send(rig, client, request_create("/a", "", ZK_PERSISTENT));
    txn = peers_create(&peers, "/b");
    txn.origin_id = 2;
    txn.session_id = 0;
    peers_propose(&peers, &txn);
    txn = peers_create(&peers, "/a");
    peers_propose(&peers, &txn);
    peers_commit(&peers, z(3));
    rig_settle(rig);
    rig_expect(client, "1 create z3 /a\n");
}

Test(replica_forward, a_rejection_is_returned_in_zxid_order)
{
    struct test_client *other = peers_connect(&peers, 2); /* z2 */
    struct txn before, behind;
    uint64_t refused;

    rig_send(rig, other, request_create("/a", "", ZK_PERSISTENT));
    before = peers_create(&peers, "/a");
    rig_send(rig, client, request_create("/a", "", ZK_PERSISTENT));
    rig_send(rig, client, request_watch(ZK_OP_GET_CHILDREN, "/", false));
    refused = asked();
    rig_send(rig, other, request_create("/b", "", ZK_PERSISTENT));
    behind = peers_create(&peers, "/b");

    peers_propose(&peers, &before);
    peers_propose(&peers, &behind);
    peers_refuse(&peers, refused, ZK_NODE_EXISTS, z(3));
    rig_expect(client, "");
    peers_commit(&peers, z(4)); /* Both transactions are applied together. */
    rig_expect(client, "1 create z3 -110\n2 getChildren z3 (a zookeeper)\n");
    rig_expect(other, "1 create z3 /a\n2 create z4 /b\n");
}

Test(replica_forward, rejection_at_an_applied_zxid_is_returned_at_once)
{
    rig_send(rig, client, request_delete("/nothing", -1));
    peers_refuse(&peers, asked(), ZK_NO_NODE, z(1));
    rig_expect(client, "1 delete z1 -101\n");
}

Test(replica_forward, rejection_with_a_stale_zxid_closes_the_leader_link)
{
    struct txn txn;

    rig_send(rig, client, request_create("/a", "", ZK_PERSISTENT));
    txn = peers_create(&peers, "/a");
    peers_propose(&peers, &txn);
    peers_commit(&peers, z(2));
    rig_settle(rig);
    rig_send(rig, client, request_delete("/nothing", -1));
    peers_refuse(&peers, asked(), ZK_NO_NODE, z(1));
    cr_assert_not(peers.peer[3].up);
    rig_expect(client, "1 create z2 /a\n");
}

Test(replica_forward, a_rejected_multi_identifies_the_failed_operation)
{
    struct client_request ops[] = {request_delete("/x", -1),
                                   request_delete("/y", -1),
                                   request_delete("/z", -1)};
    struct peer_msg msg = {.type = PEER_REFUSED, .zxid = z(1)};

    rig_send(rig, client, request_multi(ZK_OP_MULTI, ops, 3));
    msg.refused.origin_request = asked();
    msg.refused.code = ZK_NO_NODE;
    msg.refused.parts_count = 3;
    msg.refused.part_failed = 1;
    peers_say(&peers, 3, &msg);
    rig_expect(client, "1 multi z1 [error 0][error -101][error -2]\n");
}

Test(replica_forward, an_invalid_rejection_closes_the_leader_link)
{
    const struct {
        int32_t code;
        uint32_t parts_count, part_failed;
    } bad[] = {{ZK_OK, 0, 0}, {ZK_NO_NODE, 3, 1}, {1, 0, 0}};

    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        struct peer_msg msg = {.type = PEER_REFUSED, .zxid = z(1)};

        rig_send(rig, client, request_delete("/x", -1));
        msg.refused.origin_request = asked();
        msg.refused.code = bad[i].code;
        msg.refused.parts_count = bad[i].parts_count;
        msg.refused.part_failed = bad[i].part_failed;
        peers_say(&peers, 3, &msg);
        cr_assert_not(peers.peer[3].up);
        /* The client keeps waiting for a valid result. */
        peers_pass(&peers, 200);
        rig_expect(client, "");
        cr_assert_not(client->closed);
        cr_assert(rig->serving);
        end();
        begin();
    }
}

Test(replica_forward,
     follower_closes_the_link_if_the_leader_sends_a_learner_only_message)
{
    peers_say(&peers, 3, &(struct peer_msg){.type = PEER_SYNC_REQUEST});
    cr_assert_not(peers.peer[3].up);
}

Test(replica_forward, a_reply_without_a_waiting_client_is_ignored)
{
    peers_refuse(&peers, 12345, ZK_NO_NODE, z(1));
    peers_sync_reply(&peers, 12345, z(1));
    rig_send(rig, client, request_delete("/nothing", -1));
    rig_hang_up(rig, client);
    peers_refuse(&peers, asked(), ZK_NO_NODE, z(1));
    rig_expect(client, "");
    cr_assert(peers.peer[3].up);
}

Test(replica_forward, too_many_queued_replies_close_the_leader_link)
{
    uint32_t max = rig->config.outstanding_max;

    for (uint32_t i = 0; i <= max; i++) {
        peers_refuse(&peers, 12345, ZK_NO_NODE, z(9));
    }
    cr_assert(peers.peer[3].up);
    peers_refuse(&peers, 12345, ZK_NO_NODE, z(9));
    cr_assert_not(peers.peer[3].up);
}

Test(replica_forward, a_sync_waits_until_the_leaders_zxid_is_applied)
{
    struct test_client *other = peers_connect(&peers, 2); /* z2 */
    uint64_t sync;
    struct txn txn;

    rig_send(rig, client, request_path(ZK_OP_SYNC, "/"));
    rig_send(rig, client, request_watch(ZK_OP_EXISTS, "/a", false));
    peers_expect_order(&peers, "3 sync-request\n");
    sync = peers.last[PEER_SYNC_REQUEST].sync_request.origin_request;
    rig_send(rig, other, request_create("/a", "", ZK_PERSISTENT));
    txn = peers_create(&peers, "/a");
    peers_propose(&peers, &txn);
    peers_sync_reply(&peers, sync, z(3));
    rig_expect(client, "");
    peers_commit(&peers, z(3));
    rig_expect(client, "1 sync z3 /\n2 exists z3 v0 c0\n");
}

Test(replica_forward,
     follower_closes_the_link_if_a_write_is_answered_with_a_sync_reply)
{
    rig_send(rig, client, request_delete("/x", -1));
    peers_sync_reply(&peers, asked(), z(1));
    cr_assert_not(peers.peer[3].up);
}

/* The leader can reject a sync, and orders that rejection like any other. */
Test(replica_forward, leaders_rejection_of_a_sync_is_returned_to_the_client)
{
    rig_send(rig, client, request_path(ZK_OP_SYNC, "/"));
    peers_refuse(&peers,
                 peers.last[PEER_SYNC_REQUEST].sync_request.origin_request,
                 ZK_SESSION_EXPIRED, z(1));
    rig_expect(client, "1 sync z1 -112\n");
}

Test(replica_forward, a_pending_rejection_is_discarded_on_a_leader_change)
{
    struct test_client *other = peers_connect(&peers, 2); /* z2 */
    struct txn txn;

    rig_send(rig, client, request_delete("/x", -1));
    peers_refuse(&peers, asked(), ZK_NO_NODE, z(9));
    peers_change_leader(&peers, 3);
    rig_expect(client, "");
    cr_assert_not(other->closed);
    /* The delete is resent after the barrier, and has another result. */
    peers_sync_reply(&peers, peers.asked, peers_last(&peers));
    peers_settle(&peers);
    peers_refuse(&peers, asked(), ZK_NO_AUTH, peers_last(&peers));
    rig_expect(client, "1 delete z2 -102\n");
    /* The new leader advances past the zxid of the discarded rejection. */
    rig_send(rig, other, request_create("/a", "", ZK_PERSISTENT));
    txn = peers_create(&peers, "/a");
    peers_propose(&peers, &txn);
    peers_commit(&peers, peers_last(&peers));
    peers_settle(&peers);
    cr_assert(peers.peer[3].up);
    rig_expect(other, "1 create z1 /a\n");
}

Test(replica_forward, forwarded_requests_respect_the_outstanding_limit)
{
    struct txn txn;

    end();
    begin_with(2);

    for (int i = 0; i < 3; i++) {
        rig_send(rig, client, request_delete("/x", -1));
    }
    peers_expect_order(&peers, "3 request\n3 request\n");
    peers_refuse(&peers, asked() - 1, ZK_NO_NODE, z(1));
    peers_expect_order(&peers, "3 request\n");
    peers_refuse(&peers, asked() - 1, ZK_NO_NODE, z(1));
    peers_refuse(&peers, asked(), ZK_NO_NODE, z(1));
    rig_expect(client,
               "1 delete z1 -101\n2 delete z1 -101\n3 delete z1 -101\n");
    rig_send(rig, client, request_create("/a", "", ZK_PERSISTENT));
    txn = peers_create(&peers, "/a");
    peers_propose(&peers, &txn);
    peers_commit(&peers, z(2));
    rig_settle(rig);
    rig_expect(client, "4 create z2 /a\n");
}

Test(replica_forward, close_session_is_forwarded_and_later_writes_are_not)
{
    struct txn txn = {.op = ZK_OP_CLOSE_SESSION,
                      .request_op = ZK_OP_CLOSE_SESSION,
                      .origin_id = 1,
                      .session_id = client->session_id};

    rig_send(rig, client, request_plain(ZK_OP_CLOSE_SESSION));
    txn.origin_request = asked();
    peers_expect_order(&peers, "3 request\n");
    /* ignored after the close */
    rig_send(rig, client, request_delete("/x", -1));
    peers_expect_order(&peers, "");
    peers_propose(&peers, &txn);
    peers_commit(&peers, z(2));
    rig_settle(rig);
    rig_expect(client, "1 closeSession z2\n");
    cr_assert(client->closed);
}

Test(replica_forward, large_queues_are_freed_after_a_burst_of_deliveries)
{
    const size_t count = 40000;
    const struct txn txn = {.op = ZK_OP_MULTI, .request_op = ZK_OP_MULTI};
    const struct ring *queue = &rig->replica->route.queue;

    for (size_t i = 0; i < count; i++) {
        peers_propose(&peers, &txn);
        rig_settle(rig);
    }
    peers_commit(&peers, peers_last(&peers));
    cr_assert_gt(queue->capacity * queue->item_size, RING_RETAINED_BYTES_MAX);
    rig_settle(rig);
    cr_assert_eq(rig->replica->zxid_delivered, peers_last(&peers));
    cr_expect_leq(queue->capacity * queue->item_size, RING_RETAINED_BYTES_MAX);
    cr_expect_lt(rig->replica->route.effects.capacity, count / 4);
}

/* Every message and tick also wakes the writers. Use the smallest work budget,
 * so that the follower handles the rejection in a step without such input. */
Test(replica_forward, a_rejection_wakes_a_writer_that_waits_for_capacity)
{
    struct client_request request = request_delete("/a", -1);
    struct txn txn = rig_txn_create("/a");
    struct test_client *writer;
    uint64_t first;

    end();
    peers_init(&peers, 1, 3, 0);
    rig->config.slice_units = 4;
    peers_follow(&peers, 3);
    client = peers_connect(&peers, 1);
    writer = peers_connect(&peers, 2);
    peers_propose(&peers, &txn);
    first = peers.asked + 1;
    request.op = ZK_OP_REMOVE_RECURSIVE;
    request.remove_recursive.limit = ZK_REMOVE_RECURSIVE_MAX;
    for (size_t i = 0; i < WAITS_REMOVALS_MAX / ZK_REMOVE_RECURSIVE_MAX; i++) {
        rig_ask(rig, client, request);
    }
    peers_forget(&peers);
    rig_ask(rig, writer, request_create("/b", "", ZK_PERSISTENT));
    peers_expect_order(&peers, "");

    peers_commit(&peers, z(3));
    peers_refuse(&peers, first, ZK_NO_AUTH, z(3));
    rig_expect(client, "");
    rig_settle(rig);
    rig_expect(client, "1 removeRecursive z3 -102\n");
    peers_expect_order(&peers, "3 request\n");
    cr_assert_eq(peers.session_id, writer->session_id);
}
