/* Tests that the simulated clients detect invalid replies from a scripted
 * server. */
#include <criterion/criterion.h>

#include "base/bytes.h"
#include "tests/sim/request_fields.h"
#include "tests/unit/sim/rig.h"

#define SESSION UINT64_C(0x0100000100000001)
#define Z(counter) zxid_make(1, (counter))
#define CONN rig.sim.last_conn

static struct rig rig;
static uint8_t password[16] = {9, 8, 7};

static void answer_session(uint64_t id)
{
    struct zk_connect_response response = {
        .timeout = 1000,
        .session_id = id,
        .password = slice_make(password, 16),
    };
    struct buf out = {0};

    client_connect_encode_reply(&response, true, false, &out);
    client_bytes(rig.clients, 0, CONN, buf_bytes(&out));
    buf_deinit(&out);
}

/* Commits a session and the znode /a in epoch 1, and connects client 0. */
static void up(void)
{
    static const struct sim_options options = {
        .clients = 2, .session_timeout_ms = 1000, .clients_idle = true};

    rig_init(&rig);
    rig.clients = clients_create(&rig.sim, &options, 1);
    clients_attach(rig.clients, checker_model(rig.checker));
    rig_lead(&rig, 1, 1);
    client_connect_to(rig.clients, 0, 2);
    client_connected(rig.clients, 0, CONN);
    rig_commit(&rig, Z(1), rig_session(&rig, SESSION));
    answer_session(SESSION);
    rig_commit(&rig, Z(2), rig_create(&rig, 0, 0, "/a", "x"));
    cr_assert_str_eq(client_lines(rig.clients, 0), "session\n");
}

static void down(void)
{
    rig_finish(&rig);
}

TestSuite(sim_clients, .init = up, .fini = down);

static void answer(const struct client_reply *reply)
{
    size_t size = client_reply_size(reply);
    uint8_t bytes[512];

    cr_assert_leq(size, sizeof(bytes));
    client_reply_write(reply, bytes);
    /* Split the reply, because a stream does not preserve frame boundaries. */
    client_bytes(rig.clients, 0, CONN, slice_make(bytes, 7));
    client_bytes(rig.clients, 0, CONN, slice_make(bytes + 7, size - 7));
}

static void answer_code(int32_t xid, enum zk_op op, zxid_t zxid, int32_t code)
{
    answer(&(struct client_reply){
        .xid = xid, .op = op, .zxid = zxid, .code = code});
}

static void answer_sync(int32_t xid, zxid_t zxid)
{
    struct client_reply reply = {.xid = xid, .op = ZK_OP_SYNC, .zxid = zxid};

    reply.path.path = SLICE_LITERAL("/a");
    answer(&reply);
}

static struct zk_stat stat_of(const char *path, zxid_t zxid)
{
    return model_stat(
        model_at(checker_model(rig.checker), slice_from_text(path), zxid));
}

static void answer_data(int32_t xid, zxid_t zxid, const char *data)
{
    struct client_reply reply = {
        .xid = xid, .op = ZK_OP_GET_DATA, .zxid = zxid};

    reply.data.data = slice_from_text(data);
    reply.data.stat = stat_of("/a", zxid);
    answer(&reply);
}

static void answer_set(int32_t xid, zxid_t zxid)
{
    struct client_reply reply = {
        .xid = xid, .op = ZK_OP_SET_DATA, .zxid = zxid};

    reply.stat = stat_of("/a", zxid);
    answer(&reply);
}

static void tell(enum zk_event_type type, zxid_t zxid)
{
    struct slice path = SLICE_LITERAL("/a");
    uint8_t bytes[64];

    client_event_write(type, zxid, path, bytes);
    client_bytes(rig.clients, 0, CONN,
                 slice_make(bytes, client_event_size(path)));
}

static void commit_set(zxid_t zxid, int32_t xid, const char *data,
                       int32_t version)
{
    rig_commit(&rig, zxid, rig_set(&rig, SESSION, xid, "/a", data, version));
}

/* Commits a write that no simulated client has sent. */
static void commit_foreign(zxid_t zxid, int32_t version)
{
    rig_commit(&rig, zxid, rig_set(&rig, 0, 0, "/a", "f", version));
}

Test(sim_clients, accepts_correct_replies)
{
    client_submit(rig.clients, 0, "get /a");
    answer_data(1, Z(2), "x");
    client_submit(rig.clients, 0, "set /a y 0");
    commit_set(Z(3), 2, "y", 1);
    answer_set(2, Z(3));
    client_submit(rig.clients, 0, "sync /a");
    answer_sync(3, Z(3));
    client_submit(rig.clients, 0, "set /a y 7");
    answer_code(4, ZK_OP_SET_DATA, Z(3), ZK_BAD_VERSION);
    client_submit(rig.clients, 0, "create /b z");
    rig_commit(&rig, Z(4), rig_create(&rig, SESSION, 5, "/b", "z"));
    answer(&(struct client_reply){.xid = 5,
                                  .op = ZK_OP_CREATE,
                                  .zxid = Z(4),
                                  .path = {SLICE_LITERAL("/b")}});
    client_submit(rig.clients, 0, "delete /b");
    rig_commit(&rig, Z(5), rig_delete(&rig, SESSION, 6, "/b"));
    answer_code(6, ZK_OP_DELETE, Z(5), ZK_OK);
    cr_assert_str_empty(rig.sim.finding);
    cr_assert_str_eq(client_lines(rig.clients, 0),
                     "getData /a 'x' v0\nsetData /a v1\nsync /a\n"
                     "setData /a: bad version\ncreate /b\ndelete /b\n");
}

Test(sim_clients, detects_an_out_of_order_reply)
{
    client_submit(rig.clients, 0, "get /a");
    client_submit(rig.clients, 0, "get /a");
    answer_data(2, Z(2), "x");
    cr_assert(rig_found(&rig, "Order"));
}

Test(sim_clients, detects_a_reply_without_a_pending_request)
{
    client_submit(rig.clients, 0, "get /a");
    answer_data(1, Z(2), "x");
    answer_data(1, Z(2), "x");
    cr_assert(rig_found(&rig, "Order"));
}

Test(sim_clients, detects_a_reply_with_a_decreasing_zxid)
{
    client_submit(rig.clients, 0, "get /a");
    client_submit(rig.clients, 0, "get /a");
    answer_data(1, Z(2), "x");
    answer_code(2, ZK_OP_GET_DATA, Z(1), ZK_NO_NODE);
    cr_assert(rig_found(&rig, "Monotone"));
}

Test(sim_clients, detects_a_reply_with_an_uncommitted_zxid)
{
    client_submit(rig.clients, 0, "get /a");
    answer_code(1, ZK_OP_GET_DATA, Z(9), ZK_NO_NODE);
    cr_assert(rig_found(&rig, "Integrity"));
}

Test(sim_clients, detects_a_read_that_does_not_match_the_state_at_its_zxid)
{
    client_submit(rig.clients, 0, "get /a");
    answer_data(1, Z(2), "other");
    cr_assert(rig_found(&rig, "Read"));
}

Test(sim_clients, detects_a_no_node_error_for_an_existing_znode)
{
    client_submit(rig.clients, 0, "get /a");
    answer_code(1, ZK_OP_GET_DATA, Z(2), ZK_NO_NODE);
    cr_assert(rig_found(&rig, "Read"));
}

Test(sim_clients, detects_a_stale_sync_reply)
{
    commit_foreign(Z(3), 1);
    rig.clients->seen = Z(3); /* a client has already seen this zxid */
    client_submit(rig.clients, 0, "sync /a");
    answer_sync(1, Z(2));
    cr_assert(rig_found(&rig, "Linearizable"));
}

Test(sim_clients, detects_an_acknowledged_write_that_was_never_committed)
{
    client_submit(rig.clients, 0, "set /a y");
    commit_foreign(Z(3), 1);
    answer_set(1, Z(3));
    cr_assert(rig_found(&rig, "Acknowledged"));
}

Test(sim_clients, detects_a_reply_with_the_zxid_of_another_write)
{
    client_submit(rig.clients, 0, "set /a y");
    commit_set(Z(3), 1, "y", 1);
    commit_foreign(Z(4), 2);
    answer_set(1, Z(4));
    cr_assert(rig_found(&rig, "Acknowledged"));
}

Test(sim_clients, detects_a_write_that_is_committed_twice)
{
    client_submit(rig.clients, 0, "set /a y");
    commit_set(Z(3), 1, "y", 1);
    commit_set(Z(4), 1, "y", 2);
    cr_assert(rig_found(&rig, "Twice"));
}

Test(sim_clients, detects_reordered_writes_of_one_session)
{
    client_submit(rig.clients, 0, "set /a y");
    client_submit(rig.clients, 0, "set /a z");
    commit_set(Z(3), 2, "z", 1);
    commit_set(Z(4), 1, "y", 2);
    cr_assert(rig_found(&rig, "SessionOrder"));
}

Test(sim_clients, detects_the_rejection_of_a_valid_write)
{
    client_submit(rig.clients, 0, "set /a y 0");
    answer_code(1, ZK_OP_SET_DATA, Z(2), ZK_BAD_VERSION);
    cr_assert(rig_found(&rig, "Refused"));
}

Test(sim_clients, detects_a_rejected_write_that_is_committed_later)
{
    client_submit(rig.clients, 0, "set /a y 7");
    answer_code(1, ZK_OP_SET_DATA, Z(2), ZK_BAD_VERSION);
    cr_assert_str_empty(rig.sim.finding);
    commit_set(Z(3), 1, "y", 1);
    cr_assert(rig_found(&rig, "Moved"));
}

Test(sim_clients, detects_a_rejection_based_on_stale_state)
{
    commit_foreign(Z(3), 1);
    rig.clients->seen = Z(3);
    client_submit(rig.clients, 0, "create /a y");
    answer_code(1, ZK_OP_CREATE, Z(2), ZK_NODE_EXISTS);
    cr_assert(rig_found(&rig, "Linearizable"));
}

/* ZOOKEEPER-417 */
Test(sim_clients, detects_a_late_commit_from_the_previous_connection)
{
    client_submit(rig.clients, 0, "set /a y");
    client_connect_to(rig.clients, 0, 3);
    client_connected(rig.clients, 0, CONN);
    answer_session(SESSION);
    client_submit(rig.clients, 0, "get /a");
    answer_data(2, Z(2), "x");
    commit_set(Z(3), 1, "y", 1);
    cr_assert(rig_found(&rig, "Moved"));
}

Test(sim_clients, accepts_a_pending_write_committed_before_the_session_resumes)
{
    client_submit(rig.clients, 0, "set /a y");
    client_connect_to(rig.clients, 0, 3);
    client_connected(rig.clients, 0, CONN);
    commit_set(Z(3), 1, "y", 1);
    answer_session(SESSION);
    client_submit(rig.clients, 0, "get /a");
    answer_data(2, Z(3), "y");
    cr_assert_str_empty(rig.sim.finding);
}

Test(sim_clients, detects_an_expiry_reply_for_a_live_session)
{
    client_connect_to(rig.clients, 0, 3);
    client_connected(rig.clients, 0, CONN);
    answer_session(0);
    cr_assert(rig_found(&rig, "Expired"));
}

Test(sim_clients, accepts_an_expiry_reply_after_the_expiry_is_committed)
{
    client_connect_to(rig.clients, 0, 3);
    client_connected(rig.clients, 0, CONN);
    rig.now_ms += 5000;
    rig_commit(&rig, Z(3), rig_close(&rig, SESSION, 0));
    answer_session(0);
    cr_assert_str_empty(rig.sim.finding);
    cr_assert_str_eq(client_lines(rig.clients, 0), "refused\n");
}

Test(sim_clients, detects_a_session_close_that_the_client_did_not_request)
{
    client_connect_to(rig.clients, 0, 3);
    client_connected(rig.clients, 0, CONN);
    rig_commit(&rig, Z(3), rig_close(&rig, SESSION, 9));
    answer_session(0);
    cr_assert(rig_found(&rig, "Ended"));
}

Test(sim_clients, accepts_a_session_expiry_after_total_data_loss)
{
    clients_outlive(rig.clients, checker_model(rig.checker));
    client_connect_to(rig.clients, 0, 3);
    client_connected(rig.clients, 0, CONN);
    answer_session(0);
    cr_assert_str_empty(rig.sim.finding);
}

Test(sim_clients, detects_a_session_that_resumes_after_total_data_loss)
{
    clients_outlive(rig.clients, checker_model(rig.checker));
    client_connect_to(rig.clients, 0, 3);
    client_connected(rig.clients, 0, CONN);
    answer_session(SESSION);
    cr_assert(rig_found(&rig, "Outlived"));
}

Test(sim_clients, detects_an_expired_session_that_is_resumed)
{
    rig.now_ms += 5000;
    rig_commit(&rig, Z(3), rig_close(&rig, SESSION, 0));
    rig.clients->seen = Z(3);
    client_connect_to(rig.clients, 0, 3);
    client_connected(rig.clients, 0, CONN);
    answer_session(SESSION);
    cr_assert(rig_found(&rig, "Sessions"));
}

Test(sim_clients, detects_a_stale_read_after_a_reconnect)
{
    commit_foreign(Z(3), 1);
    rig.clients->seen = Z(3);
    client_connect_to(rig.clients, 0, 3);
    client_connected(rig.clients, 0, CONN);
    answer_session(SESSION);
    client_submit(rig.clients, 0, "get /a");
    answer_data(1, Z(2), "x");
    cr_assert(rig_found(&rig, "Linearizable"));
}

static void watch(void)
{
    client_submit(rig.clients, 0, "get /a w");
    answer_data(1, Z(2), "x");
    commit_foreign(Z(3), 1);
}

Test(sim_clients, accepts_a_watch_event_before_the_read_that_shows_the_change)
{
    watch();
    tell(ZK_EVENT_DATA_CHANGED, Z(3));
    client_submit(rig.clients, 0, "get /a");
    answer_data(2, Z(3), "f");
    cr_assert_str_empty(rig.sim.finding);
}

Test(sim_clients, detects_a_read_that_shows_a_change_before_its_watch_event)
{
    watch();
    client_submit(rig.clients, 0, "get /a");
    answer_data(2, Z(3), "f");
    cr_assert(rig_found(&rig, "Watches"));
}

Test(sim_clients, detects_a_one_shot_watch_that_fires_twice)
{
    watch();
    tell(ZK_EVENT_DATA_CHANGED, Z(3));
    commit_foreign(Z(4), 2);
    tell(ZK_EVENT_DATA_CHANGED, Z(4));
    cr_assert(rig_found(&rig, "Watches"));
}

Test(sim_clients, detects_a_watch_event_of_the_wrong_type)
{
    watch();
    tell(ZK_EVENT_DELETED, Z(3));
    cr_assert(rig_found(&rig, "Watches"));
}

static void reconnect(void)
{
    client_connect_to(rig.clients, 0, 3);
    client_connected(rig.clients, 0, CONN);
    answer_session(SESSION);
}

Test(sim_clients, detects_a_set_watches_reply_that_omits_a_missed_event)
{
    watch();
    reconnect();
    answer_code(ZK_XID_SET_WATCHES, ZK_OP_SET_WATCHES, Z(3), ZK_OK);
    cr_assert(rig_found(&rig, "Watches"));
}

Test(sim_clients, accepts_a_set_watches_reply_that_follows_the_missed_event)
{
    watch();
    reconnect();
    tell(ZK_EVENT_DATA_CHANGED, UINT64_MAX);
    answer_code(ZK_XID_SET_WATCHES, ZK_OP_SET_WATCHES, Z(3), ZK_OK);
    cr_assert_str_empty(rig.sim.finding);
}

Test(sim_clients, accepts_an_event_from_a_watch_restored_after_a_reconnect)
{
    client_submit(rig.clients, 0, "get /a w");
    answer_data(1, Z(2), "x");
    reconnect();
    answer_code(ZK_XID_SET_WATCHES, ZK_OP_SET_WATCHES, Z(2), ZK_OK);
    commit_foreign(Z(3), 1);
    tell(ZK_EVENT_DATA_CHANGED, Z(3));
    cr_assert_str_empty(rig.sim.finding);
    cr_assert_str_eq(client_lines(rig.clients, 0),
                     "getData /a 'x' v0\nresumed\nevent changed /a\n");
}

Test(sim_clients, detects_a_spurious_event_from_set_watches)
{
    client_submit(rig.clients, 0, "get /a w");
    answer_data(1, Z(2), "x");
    reconnect();
    tell(ZK_EVENT_DATA_CHANGED, UINT64_MAX);
    answer_code(ZK_XID_SET_WATCHES, ZK_OP_SET_WATCHES, Z(2), ZK_OK);
    cr_assert(rig_found(&rig, "Watches"));
}

Test(sim_clients, detects_a_wrong_mtime_in_a_stat)
{
    struct client_reply reply = {.xid = 1, .op = ZK_OP_EXISTS, .zxid = Z(2)};

    client_submit(rig.clients, 0, "exists /a");
    reply.stat = stat_of("/a", Z(2));
    reply.stat.mtime++;
    answer(&reply);
    cr_assert(rig_found(&rig, "Read"));
}

/* Commits an ACL for /a that excludes the clients. */
static void commit_closed_acl(zxid_t zxid)
{
    const struct zk_acl acl = {
        ZK_PERM_ALL, {SLICE_LITERAL("ip"), SLICE_LITERAL("192.0.2.1")}};

    rig_commit(&rig, zxid,
               rig_txn(&rig, &(struct txn){.op = ZK_OP_SET_ACL,
                                           .request_op = ZK_OP_SET_ACL,
                                           .set_acl = {SLICE_LITERAL("/a"),
                                                       &acl, 1, 1}}));
}

Test(sim_clients, detects_a_read_that_the_acl_should_deny)
{
    commit_closed_acl(Z(3));
    client_submit(rig.clients, 0, "get /a");
    answer_code(1, ZK_OP_GET_DATA, Z(3), ZK_NO_AUTH);
    cr_assert_str_empty(rig.sim.finding);
    client_submit(rig.clients, 0, "get /a");
    answer_data(2, Z(3), "x");
    cr_assert(rig_found(&rig, "Read"));
}

Test(sim_clients, detects_a_write_that_the_acl_should_deny)
{
    commit_closed_acl(Z(3));
    client_submit(rig.clients, 0, "set /a y");
    answer_code(1, ZK_OP_SET_DATA, Z(3), ZK_NO_AUTH);
    cr_assert_str_empty(rig.sim.finding);
    client_submit(rig.clients, 0, "set /a z");
    commit_set(Z(4), 2, "z", 1);
    cr_assert(rig_found(&rig, "Committed"));
}

Test(sim_clients, detects_a_watch_event_that_the_acl_should_deny)
{
    client_submit(rig.clients, 0, "get /a w");
    answer_data(1, Z(2), "x");
    commit_closed_acl(Z(3));
    commit_foreign(Z(4), 1);
    tell(ZK_EVENT_DATA_CHANGED, Z(4));
    cr_assert(rig_found(&rig, "Watches"));
}

Test(sim_clients, detects_a_quota_error_without_a_quota)
{
    client_submit(rig.clients, 0, "set /a y");
    answer_code(1, ZK_OP_SET_DATA, Z(2), ZK_QUOTA_EXCEEDED);
    cr_assert(rig_found(&rig, "Refused"));
}

Test(sim_clients, detects_a_ping_reply_that_overtakes_a_watch_event_of_its_zxid)
{
    struct txn set_and_create[] = {
        {.op = ZK_OP_SET_DATA,
         .request_op = ZK_OP_SET_DATA,
         .set_data = {SLICE_LITERAL("/a"), SLICE_LITERAL("y"), 1}},
        {.op = ZK_OP_CREATE,
         .request_op = ZK_OP_CREATE,
         .create = {SLICE_LITERAL("/a/b"), SLICE_LITERAL("z"), 0, 1,
                    &gen_open_acl, 1}}};

    client_submit(rig.clients, 0, "get /a w");
    answer_data(1, Z(2), "x");
    client_submit(rig.clients, 0, "exists /a/b w");
    answer_code(2, ZK_OP_EXISTS, Z(2), ZK_NO_NODE);
    rig_commit(&rig, Z(3),
               rig_txn(&rig, &(struct txn){.op = ZK_OP_MULTI,
                                           .request_op = ZK_OP_MULTI,
                                           .multi = {set_and_create, 2}}));
    tell(ZK_EVENT_DATA_CHANGED, Z(3));
    client_submit(rig.clients, 0, "ping");
    answer_code(ZK_XID_PING, ZK_OP_PING, 0, ZK_OK);
    cr_assert_str_empty(rig.sim.finding);
    client_submit(rig.clients, 0, "ping");
    answer_code(ZK_XID_PING, ZK_OP_PING, Z(3), ZK_OK);
    cr_assert(rig_found(&rig, "Watches"));
}
