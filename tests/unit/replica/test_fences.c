/* Tests the rules of subtree ACLs (fences) from a client's point of view.
 * tests/system/security/test_fence_isolation.py covers every operation. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "proto/fence.h"
#include "tests/unit/replica/peers.h"

#define BOB "bob:fyVmFCwVbTJYrznoSu1koqYEYF0="
#define SHOP FENCES_PATH "/%2Fshop"
#define TRY_SHOP FENCES_PATH "/try:%2Fshop"

static struct peers peers;
static struct rig *const rig = &peers.rig;
static struct test_client *super, *bob, *outsider;

static void begin(void)
{
    peers_init(&peers, 3, 3, 0);
    rig->config.operator_password = slice_from_text("super:secret");
}

static void end(void)
{
    peers_finish(&peers);
}

TestSuite(replica_subtree_acls, .init = begin, .fini = end);

static const char *lines_of(struct test_client *client)
{
    static char lines[4096];

    (void)snprintf(lines, sizeof(lines), "%.*s", (int)client->text.len,
                   client->text.len == 0 ? "" : (char *)client->text.data);
    buf_clear(&client->text);
    return lines;
}

static const char *answer(struct test_client *client,
                          struct client_request request)
{
    buf_clear(&client->text);
    rig_ask(rig, client, request);
    return lines_of(client);
}

static int code_in(const char *line)
{
    const char *minus = strstr(line, " -");

    cr_assert_str_not_empty(line);
    return minus == NULL ? 0 : (int)strtol(minus, NULL, 10);
}

static int code(struct test_client *client, struct client_request request)
{
    return code_in(answer(client, request));
}

static int get(struct test_client *client, const char *path)
{
    return code(client, request_watch(ZK_OP_GET_DATA, path, false));
}

static int create(struct test_client *client, const char *path)
{
    return code(client, request_create(path, "", ZK_PERSISTENT));
}

static struct zk_acl entry(int32_t perms, const char *scheme, const char *id)
{
    return (struct zk_acl){perms,
                           {slice_from_text(scheme), slice_from_text(id)}};
}

static struct client_request with_acl(const char *path,
                                      const struct zk_acl *acl)
{
    struct client_request request = request_create(path, "", ZK_PERSISTENT);

    request.create.acl = acl;
    request.create.acl_count = 1;
    return request;
}

static int fence(const char *node, int32_t perms)
{
    struct zk_acl acl = entry(perms, "digest", BOB);

    return code(super, with_acl(node, &acl));
}

static struct test_client *log_in(const char *password)
{
    struct test_client *client = rig_connect(rig);

    (void)answer(client, request_auth("digest", password));
    return client;
}

static void connect_all(void)
{
    super = log_in("super:secret");
    bob = log_in("bob:secret");
    outsider = log_in("eve:secret");
}

static void serve(void)
{
    peers_lead(&peers);
    connect_all();
    cr_assert_eq(create(bob, "/shop"), 0);
    cr_assert_eq(create(bob, "/shop/a"), 0);
    cr_assert_eq(create(bob, "/shopping"), 0);
    cr_assert_eq(code(super, with_acl(FENCES_PATH, &fence_parent_acl)), 0);
}

Test(replica_subtree_acls,
     outsider_gets_no_auth_whether_or_not_the_znode_exists)
{
    serve();
    cr_assert_eq(fence(SHOP, ZK_PERM_ALL), 0);
    cr_expect_eq(get(outsider, "/shop"), ZK_NO_AUTH);
    cr_expect_eq(get(outsider, "/shop/a"), ZK_NO_AUTH);
    cr_expect_eq(get(outsider, "/shop/none"), ZK_NO_AUTH);
    cr_expect_eq(get(outsider, "/zookeeper/quota/shop/none"), ZK_NO_AUTH);
    cr_expect_eq(get(outsider, SHOP), ZK_NO_AUTH);
    cr_expect_eq(create(outsider, "/shop/a"), ZK_NO_AUTH);
    cr_expect_eq(create(outsider, "/shop/none/b"), ZK_NO_AUTH);
    cr_expect_eq(code(outsider, request_delete("/shop/none", -1)), ZK_NO_AUTH);
    cr_expect_eq(code(outsider, request_set("/shop/none", "", -1)), ZK_NO_AUTH);
    cr_expect_eq(get(outsider, "/shopping"), 0);
    cr_expect_eq(
        code(outsider, request_create("/shop", "", ZK_PERSISTENT_SEQUENTIAL)),
        0);
    cr_expect_eq(get(bob, "/shop/a"), 0);
    cr_expect_eq(get(bob, "/shop/none"), ZK_NO_NODE);
    cr_expect_eq(get(super, "/shop/a"), 0);
}

Test(replica_subtree_acls, access_needs_every_subtree_acl_and_the_znode_acl)
{
    struct zk_acl nobody = entry(ZK_PERM_ALL, "ip", "192.0.2.1");

    serve();
    cr_assert_eq(code(bob, with_acl("/shop/own", &nobody)), 0);
    cr_assert_eq(fence(SHOP, ZK_PERM_READ), 0);
    cr_assert_eq(get(bob, "/shop/a"), 0);
    cr_expect_eq(get(bob, "/shop/own"), ZK_NO_AUTH);
    cr_assert_eq(fence(SHOP "%2Fa", ZK_PERM_CREATE), 0);
    cr_expect_eq(get(bob, "/shop"), 0);
    cr_expect_eq(get(bob, "/shop/a"), ZK_NO_AUTH, "the inner one");
    cr_expect_eq(create(bob, "/shop/a/b"), ZK_NO_AUTH, "the outer one");
}

Test(replica_subtree_acls, access_is_rechecked_after_a_subtree_acl_changes)
{
    struct zk_acl other = entry(ZK_PERM_ALL, "ip", "192.0.2.1");
    struct client_request set_acl = {
        .op = ZK_OP_SET_ACL, .set_acl = {SLICE_LITERAL(SHOP), &other, 1, -1}};

    serve();
    cr_assert_eq(fence(SHOP, ZK_PERM_ALL), 0);
    cr_assert_eq(get(bob, "/shop/a"), 0);
    cr_expect_eq(code(super, set_acl), ZK_BAD_ARGUMENTS);
    cr_assert_eq(code(super, request_delete(SHOP, -1)), 0);
    cr_assert_eq(code(super, with_acl(SHOP, &other)), 0);
    cr_expect_eq(get(bob, "/shop/a"), ZK_NO_AUTH);
    cr_assert_eq(code(super, request_delete(SHOP, -1)), 0);
    cr_expect_eq(get(outsider, "/shop/a"), 0);
}

Test(replica_subtree_acls, subtree_acl_on_the_root_exempts_zookeeper_config)
{
    serve();
    cr_assert_eq(fence(FENCES_PATH "/%2F", ZK_PERM_ALL), 0);
    cr_expect_eq(get(outsider, "/"), ZK_NO_AUTH);
    cr_expect_eq(get(outsider, ""), ZK_NO_AUTH);
    cr_expect_eq(create(outsider, "/zookeeper/x"), ZK_NO_AUTH);
    cr_expect_eq(get(outsider, "/zookeeper/config"), 0);
    cr_assert_eq(get(bob, "/shop"), 0);
    cr_expect_eq(get(bob, FENCES_PATH "/%2F"), ZK_NO_AUTH);
}

Test(replica_subtree_acls,
     a_write_is_checked_against_an_uncommitted_subtree_acl)
{
    struct zk_acl acl = entry(ZK_PERM_ALL, "digest", BOB);

    serve();
    rig_send(rig, super, with_acl(SHOP, &acl));
    rig_send(rig, outsider, request_create("/shop/b", "", ZK_PERSISTENT));
    rig_settle(rig);
    cr_expect_eq(code_in(lines_of(super)), 0);
    cr_expect_eq(code_in(lines_of(outsider)), ZK_NO_AUTH);
}

Test(replica_subtree_acls, consecutive_quota_changes_do_not_starve_other_writes)
{
    static const char limits[] = "/zookeeper/quota/shop/zookeeper_limits";

    serve();
    cr_assert_eq(create(outsider, "/zookeeper/quota/shop"), 0);
    cr_assert_eq(create(outsider, limits), 0);
    outsider->answers = bob->answers = 0;
    peers_by_hand(&peers);
    for (int i = 0; i < 20; i++) {
        rig_send(rig, outsider, request_set(limits, "count=5", -1));
    }
    rig_send(rig, bob, request_set("/shopping", "", -1));
    while (bob->answers == 0) {
        rig_settle(rig);
        cr_assert(peers_next(&peers));
    }
    cr_expect_leq(outsider->answers, 3);
    peers_settle(&peers);
    cr_expect_eq(outsider->answers, 20);
}

Test(replica_subtree_acls, a_long_series_of_quota_changes_is_rate_limited)
{
    static const char limits[] = "/zookeeper/quota/shop/zookeeper_limits";

    serve();
    cr_assert_eq(create(outsider, "/zookeeper/quota/shop"), 0);
    cr_assert_eq(create(outsider, limits), 0);
    outsider->answers = 0;
    for (int i = 0; i < 30; i++) { /* each takes 10 ms */
        rig_send(rig, outsider, request_set(limits, "count=5", -1));
        rig->now_ms += 10;
        rig_settle(rig);
    }
    cr_expect_geq(outsider->answers, 20);
    cr_expect_lt(outsider->answers, 30);
    cr_expect_eq(code(bob, request_set("/shopping", "", -1)), 0);
    peers_pass(&peers, 1000);
    cr_expect_eq(outsider->answers, 30);
}

Test(replica_subtree_acls, deleting_the_last_subtree_acl_notifies_no_outsider)
{
    struct client_request all =
        request_type(ZK_OP_ADD_WATCH, "/", ZK_ADD_WATCH_PERSISTENT_RECURSIVE);

    serve();
    cr_assert_eq(code(outsider, all), 0);
    cr_assert_eq(create(super, SHOP), 0);
    cr_assert_eq(code(super, request_delete(SHOP, -1)), 0);
    cr_expect_str_eq(lines_of(outsider), "");
}

Test(replica_subtree_acls, watch_events_are_hidden_from_outsiders)
{
    struct client_request all =
        request_type(ZK_OP_ADD_WATCH, "/", ZK_ADD_WATCH_PERSISTENT_RECURSIVE);

    serve();
    cr_assert_eq(code(outsider, all), 0);
    cr_assert_eq(code(bob, all), 0);
    cr_assert_eq(fence(SHOP, ZK_PERM_ALL), 0);
    cr_assert_eq(create(super, "/shop/b"), 0);
    cr_expect_str_eq(lines_of(outsider), "");
    cr_expect_not_null(strstr(lines_of(bob), "event created /shop/b"));
}

Test(replica_subtree_acls, descendant_count_excludes_inaccessible_subtrees)
{
    struct client_request count =
        request_path(ZK_OP_GET_ALL_CHILDREN_NUMBER, "/");

    serve();
    cr_assert_eq(fence(SHOP, ZK_PERM_ALL), 0);
    cr_assert_eq(fence(FENCES_PATH "/%2Flater", ZK_PERM_ALL), 0);
    cr_assert_eq(create(bob, "/later"), 0);
    cr_assert_eq(create(bob, "/later/a"), 0);
    cr_expect_not_null(strstr(answer(outsider, count), " 7\n"));
    cr_expect_not_null(strstr(answer(bob, count), " 9\n"));
    cr_expect_not_null(strstr(answer(super, count), " 11\n"));
}

Test(replica_subtree_acls, dry_run_reports_requests_instead_of_denying_them)
{
    struct client_request report = {.op = ZK_OP_LOAD,
                                    .report.query = SLICE_LITERAL("fences")};

    serve();
    cr_assert_eq(fence(TRY_SHOP, ZK_PERM_ALL), 0);
    cr_expect_eq(get(outsider, "/shop/a"), 0);
    cr_expect_eq(get(outsider, "/shop/a"), 0);
    cr_expect_eq(create(outsider, "/shop/b"), 0);
    cr_expect_eq(get(bob, "/shop/a"), 0);
    rig_expect_log(rig, "fence=\"/shop\" client=\"digest:eve\" "
                        "permission=read path=\"/shop/a\"");
    cr_expect_not_null(
        strstr(answer(super, report),
               "{\"path\":\"/shop\",\"trial\":true,\"refused\":3,\"clients\":"
               "[{\"client\":\"digest:eve\",\"requests\":3}]}"));
    cr_expect_eq(code(bob, report), ZK_NO_AUTH);
    cr_assert_eq(code(super, request_delete(TRY_SHOP, -1)), 0);
    cr_assert_eq(fence(TRY_SHOP, ZK_PERM_ALL), 0);
    cr_expect_not_null(strstr(answer(super, report), "\"refused\":0"));
}

Test(replica_subtree_acls,
     subtree_acl_changes_need_a_superuser_and_valid_znodes)
{
    rig->config.administrators = SLICE_LITERAL("digest:" BOB "\n");
    serve();
    cr_expect_eq(create(bob, SHOP), ZK_NO_AUTH);
    cr_expect_eq(code(bob, request_delete(FENCES_PATH, -1)), ZK_NO_AUTH);
    cr_expect_eq(create(super, FENCES_PATH "/shop"), ZK_BAD_ARGUMENTS);
    cr_expect_eq(code(super, request_create(SHOP, "data", ZK_PERSISTENT)),
                 ZK_BAD_ARGUMENTS);
    cr_expect_eq(code(super, request_create(SHOP, "", ZK_EPHEMERAL)),
                 ZK_BAD_ARGUMENTS);
    cr_assert_eq(create(super, SHOP), 0);
    cr_expect_eq(create(super, SHOP "/%2Fa"), ZK_BAD_ARGUMENTS);
    cr_expect_eq(code(super, request_set(SHOP, "data", -1)), ZK_BAD_ARGUMENTS);
    cr_assert_eq(code(super, request_delete(SHOP, -1)), 0);
    cr_assert_eq(code(super, request_delete(FENCES_PATH, -1)), 0);
    cr_expect_eq(create(super, FENCES_PATH), ZK_INVALID_ACL);
}

Test(replica_subtree_acls, subtree_acls_are_enforced_despite_skip_acl)
{
    rig->config.skip_acl = true;
    serve();
    cr_assert_eq(fence(SHOP, ZK_PERM_ALL), 0);
    cr_expect_eq(get(outsider, "/shop/a"), ZK_NO_AUTH);
    cr_expect_eq(create(outsider, "/shop/b"), ZK_NO_AUTH);
    cr_expect_eq(code(outsider, request_delete(SHOP, -1)), ZK_NO_AUTH);
}

Test(replica_subtree_acls, root_acl_grants_no_admin_rights)
{
    struct zk_acl own = entry(ZK_PERM_ALL, "auth", "");
    struct client_request close_root = {
        .op = ZK_OP_SET_ACL, .set_acl = {SLICE_LITERAL("/"), &own, 1, -1}};

    serve();
    cr_assert_eq(code(outsider, close_root), 0);
    cr_expect_eq(code(outsider, request_plain(ZK_OP_SESSIONS)), ZK_NO_AUTH);
    cr_assert_eq(fence(SHOP, ZK_PERM_ALL), 0);
    cr_expect_eq(code(outsider, request_plain(ZK_OP_SESSIONS)), ZK_NO_AUTH);
    cr_expect_eq(create(outsider, "/zookeeper/quota/x"), ZK_NO_AUTH);
}

/* Delivers a create to the follower, which applies whatever a leader of any
 * release sends. */
static void deliver_create(const char *path, const char *data,
                           const struct zk_acl *acl)
{
    struct txn txn = rig_txn_create(path);

    txn.create.data = slice_from_text(data);
    txn.create.acl = acl;
    txn.create.acl_count = 1;
    (void)peers_deliver(&peers, &txn);
}

Test(replica_subtree_acls,
     subtree_acls_under_a_world_writable_parent_are_ignored)
{
    struct zk_acl open = entry(ZK_PERM_ALL, "world", "anyone");
    struct zk_acl closed = entry(ZK_PERM_ALL, "digest", BOB);

    peers_follow(&peers, 1);
    outsider = peers_connect(&peers, 1);
    deliver_create(FENCES_PATH, "", &open);
    deliver_create(SHOP, "", &closed);
    cr_expect_eq(get(outsider, "/shop"), ZK_NO_NODE);
}

Test(replica_subtree_acls, subtree_acl_in_an_unknown_format_denies_access)
{
    struct zk_acl open = entry(ZK_PERM_ALL, "world", "anyone");

    peers_follow(&peers, 1);
    outsider = peers_connect(&peers, 1);
    deliver_create(FENCES_PATH, "", &fence_parent_acl);
    deliver_create(SHOP, "only on weekdays", &open);
    cr_expect_eq(get(outsider, "/shop"), ZK_NO_AUTH);
}
