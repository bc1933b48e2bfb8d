/* Tests ClickHouse Keeper's write operations in an ensemble whose servers run
 * different releases of Corral. */
#include <criterion/criterion.h>

#include "proto/keeper.h"
#include "tests/unit/replica/peers.h"

#define OLD (PEER_VERSION_KEEPER - 1)
#define ALL_FEATURES "'\xff\xea'"
#define WITHOUT_WRITES "'\xc5\xaa'"

static struct peers peers;
static struct rig *const rig = &peers.rig;
static struct client_request ops[ZK_MULTI_PARTS_MAX + 1];

static void begin(void)
{
    peers_init(&peers, 1, 3, 0);
    peers.version = PEER_VERSION_MAX;
    for (size_t i = 0; i <= ZK_MULTI_PARTS_MAX; i++) {
        ops[i] = request_delete("/a", -1);
    }
}

static void end(void)
{
    peers_finish(&peers);
}

TestSuite(replica_keeper_versions, .init = begin, .fini = end);

static struct test_client *expect_flags(struct test_client *client,
                                        const char *flags)
{
    rig_send(rig, client,
             request_watch(ZK_OP_GET_DATA, KEEPER_FEATURE_FLAGS_PATH, false));
    buf_append(&client->text, slice_make("", 1));
    cr_assert_not_null(strstr((const char *)client->text.data, flags));
    buf_clear(&client->text);
    return client;
}

/* Returns true if a follower forwards the request to a leader of this version.
 */
static bool is_forwarded(uint32_t version, struct client_request request)
{
    struct test_client *client;

    end();
    begin();
    peers.version = version;
    peers_follow(&peers, 3);
    client = peers_connect(&peers, 1);
    rig_ask(rig, client, request);
    if (peers.last[PEER_REQUEST].type == PEER_REQUEST) {
        return true;
    }
    cr_assert(
        slice_ends_with(buf_bytes(&client->text), SLICE_LITERAL(" -6\n")));
    return false;
}

Test(replica_keeper_versions,
     clickhouse_keeper_writes_are_not_sent_to_an_older_release_leader)
{
    for (int op = ZK_OP_CHECK_NOT_EXISTS; op <= ZK_OP_TRY_REMOVE; op++) {
        struct client_request request;

        memset(&request, 0, sizeof(request));
        request.op = (enum zk_op)op;
        request.path.path = SLICE_LITERAL("/a");
        cr_assert_not(is_forwarded(OLD, request));
        cr_assert_eq(is_forwarded(PEER_VERSION_KEEPER, request),
                     client_op_find(op)->kind == ZK_OP_WRITE);
        cr_assert_not(
            is_forwarded(OLD, request_multi(ZK_OP_MULTI, &request, 1)));
        cr_assert(is_forwarded(PEER_VERSION_KEEPER,
                               request_multi(ZK_OP_MULTI, &request, 1)));
    }
}

Test(replica_keeper_versions,
     multi_above_the_limit_of_the_leaders_release_is_not_forwarded)
{
    struct client_request multi =
        request_multi(ZK_OP_MULTI, ops, ZK_MULTI_PARTS_MAX);

    cr_assert(is_forwarded(OLD, multi));
    multi.multi.count++;
    cr_assert_not(is_forwarded(OLD, multi));
    cr_assert(is_forwarded(PEER_VERSION_KEEPER, multi));
}

Test(replica_keeper_versions,
     rejection_with_too_many_results_for_its_multi_closes_the_link)
{
    struct peer_msg msg = {.type = PEER_REFUSED,
                           .refused = {.code = ZK_NO_NODE, .parts_count = 100}};

    cr_assert(
        is_forwarded(PEER_VERSION_KEEPER, request_multi(ZK_OP_MULTI, ops, 3)));
    msg.zxid = peers_last(&peers);
    msg.refused.origin_request = peers.asked;
    peers_by_hand(&peers);
    peers_say(&peers, 3, &msg);
    cr_assert_not(peers.peer[3].up);
}

Test(replica_keeper_versions,
     the_reply_to_a_multi_rejected_by_the_leader_has_no_body)
{
    struct test_client *client;

    peers_follow(&peers, 3);
    client = expect_flags(peers_connect(&peers, 1), ALL_FEATURES);
    rig_send(rig, client, request_multi(ZK_OP_MULTI, ops, 3));
    rig->bytes_max = 0;
    peers_refuse(&peers, peers.asked, ZK_BAD_ARGUMENTS, peers_last(&peers));
    rig_expect(client, "2 multi z1 -8\n");
    cr_assert_eq(rig->bytes_max, 4 + ZK_REPLY_HEADER_SIZE);
}

static void reconnect_follower(uint32_t version)
{
    peers_cut(&peers, 2);
    peers.version = version;
    peers_join(&peers, 2);
    rig_settle(rig);
}

Test(replica_keeper_versions,
     the_leader_tells_learners_the_oldest_protocol_version_in_use)
{
    peers_lead(&peers);
    expect_flags(rig_connect(rig), ALL_FEATURES);
    reconnect_follower(OLD);
    cr_assert_eq(peers.last[PEER_UP_TO_DATE].versions.oldest, OLD);
    peers_cut(&peers, 2);
    expect_flags(rig_connect(rig), WITHOUT_WRITES);
    cr_assert_eq(peers.last[PEER_COMMIT].versions.oldest, OLD);
    reconnect_follower(PEER_VERSION_MAX);
    expect_flags(rig_connect(rig), ALL_FEATURES);
    cr_assert_eq(peers.last[PEER_COMMIT].versions.oldest, 0);
}

Test(replica_keeper_versions,
     feature_flags_requested_during_an_election_are_complete)
{
    struct test_client *client;

    peers_follow(&peers, 3);
    client = peers_connect(&peers, 1);
    peers_lose_leader(&peers);
    rig_send(rig, client,
             request_watch(ZK_OP_GET_DATA, KEEPER_FEATURE_FLAGS_PATH, false));
    peers_gain_leader(&peers, 2);
    expect_flags(client, ALL_FEATURES);
}

Test(replica_keeper_versions,
     client_is_dropped_if_the_new_leader_cannot_run_its_pending_write)
{
    struct test_client *keeper, *plain;

    peers_follow(&peers, 3);
    keeper = expect_flags(peers_connect(&peers, 1), ALL_FEATURES);
    plain = peers_connect(&peers, 2);
    peers_change_leader(&peers, 2);
    cr_assert_not(keeper->closed);
    rig_send(rig, keeper, ops[0]);
    peers.version = OLD;
    peers_change_leader(&peers, 3);
    cr_assert(keeper->closed);
    cr_assert_not(plain->closed);
    expect_flags(peers_connect(&peers, 3), WITHOUT_WRITES);
}
