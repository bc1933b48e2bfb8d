/* Tests which error code takes precedence, and the contents of the prepared
 * transactions. */
#include <criterion/criterion.h>

#include "leader.h"

#include "base/mem.h"

static struct leader *leader;

static void begin(void)
{
    leader = leader_create();
}

static void end(void)
{
    leader_destroy(leader);
}

TestSuite(znode_prep, .init = begin, .fini = end);

static enum zk_code ask_one(struct client_request request)
{
    return ask(leader, &request);
}

static enum zk_code ask_flags(enum zk_op op, int32_t flags, int64_t ttl_ms)
{
    struct client_request request = make_create_ttl("/f", flags, ttl_ms);

    request.op = op;
    return ask(leader, &request);
}

/* Creates "/open", which is open to everyone, and "/shut", which only u:1 can
 * access. */
static void make_nodes(void)
{
    struct zk_acl shut = make_acl(ZK_PERM_ALL, "digest", "u:1");
    struct client_request request = make_create("/shut", 0);

    request.create.acl = &shut;
    cr_assert_eq(ask_create(leader, "/open", 0), ZK_OK);
    cr_assert_eq(ask(leader, &request), ZK_OK);
    deliver_all(leader);
}

Test(znode_prep, txn_records_the_origin_and_type_of_the_request)
{
    struct client_request request = make_create("/a", 0);

    request.op = ZK_OP_CREATE2;
    leader->world.time_ms = 12345;
    cr_assert_eq(ask(leader, &request), ZK_OK);
    cr_assert_eq(leader->txn.op, ZK_OP_CREATE);
    cr_assert_eq(leader->txn.request_op, ZK_OP_CREATE2);
    cr_assert_eq(leader->txn.session_id, 7);
    cr_assert_eq(leader->txn.origin_id, 3);
    cr_assert_eq(leader->txn.origin_request, 99);
    cr_assert_eq(leader->txn.cxid, 5);
    cr_assert_eq(leader->txn.time_ms, 12345);
    cr_assert_eq(leader->txn.create.parent_sequence, 1);
    cr_assert_eq(leader->txn.create.ephemeral_owner, 0);
    cr_assert_eq(leader->failed_index, SIZE_MAX);
}

Test(znode_prep, create_flags_and_opcode_determine_the_znode_type)
{
    struct {
        enum zk_op op;
        int32_t flags;
        int64_t ttl_ms;
        enum zk_code code;
        uint64_t owner;
    } cases[] = {
        {ZK_OP_CREATE, 0, 0, ZK_OK, 0},
        {ZK_OP_CREATE2, 1, 0, ZK_OK, 7},
        {ZK_OP_CREATE, 4, 0, ZK_OK, 0},
        {ZK_OP_CREATE2, 4, 0, ZK_OK, 0},
        {ZK_OP_CREATE_CONTAINER, 0, 0, ZK_OK, ZK_OWNER_CONTAINER},
        {ZK_OP_CREATE_CONTAINER, 1, 0, ZK_OK, ZK_OWNER_CONTAINER},
        {ZK_OP_CREATE_CONTAINER, 4, 0, ZK_OK, ZK_OWNER_CONTAINER},
        {ZK_OP_CREATE_CONTAINER, 5, 0, ZK_BAD_ARGUMENTS, 0},
        {ZK_OP_CREATE_CONTAINER, 6, 0, ZK_BAD_ARGUMENTS, 0},
        {ZK_OP_CREATE, 7, 0, ZK_BAD_ARGUMENTS, 0},
        {ZK_OP_CREATE, -1, 0, ZK_BAD_ARGUMENTS, 0},
        {ZK_OP_CREATE, 5, 0, ZK_BAD_ARGUMENTS, 0},
        {ZK_OP_CREATE2, 6, 0, ZK_BAD_ARGUMENTS, 0},
        {ZK_OP_CREATE_TTL, 0, 10, ZK_BAD_ARGUMENTS, 0},
        {ZK_OP_CREATE_TTL, 4, 10, ZK_BAD_ARGUMENTS, 0},
        {ZK_OP_CREATE_TTL, 5, 0, ZK_BAD_ARGUMENTS, 0},
        {ZK_OP_CREATE_TTL, 5, -1, ZK_BAD_ARGUMENTS, 0},
        {ZK_OP_CREATE_TTL, 5, ZK_TTL_MS_MAX + 1, ZK_BAD_ARGUMENTS, 0},
        {ZK_OP_CREATE_TTL, 5, 1, ZK_OK, UINT64_C(0xff00000000000001)},
        {ZK_OP_CREATE_TTL, 5, ZK_TTL_MS_MAX, ZK_OK,
         UINT64_C(0xff0000ffffffffff)},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        enum zk_code code =
            ask_flags(cases[i].op, cases[i].flags, cases[i].ttl_ms);

        cr_assert_eq(code, cases[i].code, "case %zu: %d", i, code);
        if (code == ZK_OK) {
            cr_assert_eq(leader->txn.create.ephemeral_owner, cases[i].owner);
            cr_assert_eq(leader->txn.request_op, cases[i].op);
            cr_assert_eq(ask_delete(leader, "/f"), ZK_OK);
        }
    }
}

/* The expected results match ZooKeeper 3.9. */
Test(znode_prep, create_flags_in_a_multi_are_handled_as_in_zookeeper)
{
    static const struct {
        enum zk_op op;
        int32_t flags;
        enum zk_code code;
        uint64_t owner;
        enum zk_op answered_as;
    } cases[] = {
        {ZK_OP_CREATE, 0, ZK_OK, 0, ZK_OP_CREATE},
        {ZK_OP_CREATE, 1, ZK_OK, 7, ZK_OP_CREATE},
        {ZK_OP_CREATE, 4, ZK_OK, ZK_OWNER_CONTAINER, ZK_OP_CREATE_CONTAINER},
        {ZK_OP_CREATE2, 1, ZK_OK, 7, ZK_OP_CREATE2},
        {ZK_OP_CREATE2, 4, ZK_OK, ZK_OWNER_CONTAINER, ZK_OP_CREATE_CONTAINER},
        {ZK_OP_CREATE_CONTAINER, 0, ZK_OK, ZK_OWNER_CONTAINER,
         ZK_OP_CREATE_CONTAINER},
        {ZK_OP_CREATE_CONTAINER, 1, ZK_OK, ZK_OWNER_CONTAINER,
         ZK_OP_CREATE_CONTAINER},
        {ZK_OP_CREATE_CONTAINER, 4, ZK_OK, ZK_OWNER_CONTAINER,
         ZK_OP_CREATE_CONTAINER},
        {ZK_OP_CREATE_TTL, 0, ZK_OK, 0, ZK_OP_CREATE},
        {ZK_OP_CREATE_TTL, 1, ZK_OK, 7, ZK_OP_CREATE},
        {ZK_OP_CREATE_TTL, 4, ZK_OK, ZK_OWNER_CONTAINER,
         ZK_OP_CREATE_CONTAINER},
        {ZK_OP_CREATE_TTL, 5, ZK_OK, UINT64_C(0xff00000000000009),
         ZK_OP_CREATE_TTL},
        {ZK_OP_CREATE_TTL, -1, ZK_BAD_ARGUMENTS, 0, ZK_OP_CREATE},
        {ZK_OP_CREATE_TTL, 7, ZK_BAD_ARGUMENTS, 0, ZK_OP_CREATE},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct client_request part = make_create("/f", cases[i].flags);
        struct client_request multi = make_multi(&part, 1);
        const struct txn *txn = &leader->txn;

        part.op = cases[i].op;
        part.create.ttl = 9;
        cr_assert_eq(ask(leader, &multi), cases[i].code, "case %zu", i);
        if (cases[i].code == ZK_OK) {
            cr_assert_eq(txn->multi.ops[0].create.ephemeral_owner,
                         cases[i].owner, "case %zu", i);
            cr_assert_eq(txn->multi.ops[0].request_op, cases[i].answered_as,
                         "case %zu", i);
            cr_assert_eq(ask_delete(leader, "/f"), ZK_OK);
        }
    }
}

Test(znode_prep, sequential_container_gets_a_sequence_number)
{
    struct client_request request =
        make_create("/c-", ZK_PERSISTENT_SEQUENTIAL);

    request.op = ZK_OP_CREATE_CONTAINER;
    cr_assert_eq(ask(leader, &request), ZK_OK);
    cr_assert(
        slice_equal(leader->txn.create.path, SLICE_LITERAL("/c-0000000000")));
    cr_assert_eq(leader->txn.create.ephemeral_owner, ZK_OWNER_CONTAINER);
}

Test(znode_prep, ttl_create_is_unimplemented_if_ttl_nodes_are_disabled)
{
    leader->context.ttl_nodes = false;
    cr_assert_eq(ask_flags(ZK_OP_CREATE_TTL, 5, 10), ZK_UNIMPLEMENTED);
    cr_assert_eq(ask_flags(ZK_OP_CREATE_TTL, 5, 0), ZK_UNIMPLEMENTED);
    cr_assert_eq(ask_flags(ZK_OP_CREATE, 6, 0), ZK_UNIMPLEMENTED);
    cr_assert_eq(ask_flags(ZK_OP_CREATE_TTL, 0, 10), ZK_BAD_ARGUMENTS);
    cr_assert_eq(ask_flags(ZK_OP_CREATE, 4, 0), ZK_OK);
}

Test(znode_prep, create_errors_have_the_same_precedence_as_in_zookeeper)
{
    struct zk_acl invalid = make_acl(31, "sasl", "x");
    struct client_request request;

    make_nodes();
    cr_assert_eq(ask_create(leader, "/open/e", ZK_EPHEMERAL), ZK_OK);
    /* A missing slash is reported first, then a bad ACL, then a missing
     * parent. */
    request = make_create("noslash", 0);
    request.create.acl = &invalid;
    cr_assert_eq(ask(leader, &request), ZK_BAD_ARGUMENTS);
    request = make_create("/none/x", 0);
    request.create.acl = &invalid;
    cr_assert_eq(ask(leader, &request), ZK_INVALID_ACL);
    request.create.acl_count = 0;
    cr_assert_eq(ask(leader, &request), ZK_INVALID_ACL);
    /* The parent and its ACL are checked before the full path is validated. */
    cr_assert_eq(ask_create(leader, "/none/x//", 0), ZK_NO_NODE);
    cr_assert_eq(ask_create(leader, "/shut/\x01", 0), ZK_NO_AUTH);
    cr_assert_eq(ask_create(leader, "/open/\x01", 0), ZK_BAD_ARGUMENTS);
    cr_assert_eq(ask_create(leader, "/open/", 0), ZK_BAD_ARGUMENTS);
    cr_assert_eq(ask_create(leader, "/", 0), ZK_NODE_EXISTS);
    /* Existence is checked before the type of the parent. */
    cr_assert_eq(ask_create(leader, "/open", 0), ZK_NODE_EXISTS);
    cr_assert_eq(ask_create(leader, "/open/e/x", 0),
                 ZK_NO_CHILDREN_FOR_EPHEMERALS);
    /* A closing session's ephemeral is rejected right after the flag check. */
    leader->context.session_closing = true;
    cr_assert_eq(ask_create(leader, "noslash", ZK_EPHEMERAL),
                 ZK_SESSION_EXPIRED);
    cr_assert_eq(ask_create(leader, "/open/p", 0), ZK_OK);
}

/* The error codes match the way in which the Java server fails. */
Test(znode_prep, null_paths_are_rejected)
{
    cr_assert_eq(ask_create(leader, NULL, 0), ZK_MARSHALLING_ERROR);
    cr_assert_eq(ask_one(make_delete(NULL, -1)), ZK_MARSHALLING_ERROR);
    cr_assert_eq(ask_one(make_set(NULL, NULL, -1)), ZK_BAD_ARGUMENTS);
    cr_assert_eq(ask_one(make_set_acl(NULL, NULL, 0, -1)), ZK_BAD_ARGUMENTS);
}

Test(znode_prep, null_data_stays_null)
{
    struct client_request request = make_create("/n", 0);

    request.create.data = (struct slice){NULL, 0};
    cr_assert_eq(ask(leader, &request), ZK_OK);
    deliver_all(leader);
    cr_assert(data_is(&leader->world, "/n", NULL));
}

Test(znode_prep, every_child_create_advances_the_sequence_number)
{
    cr_assert_eq(ask_create(leader, "/s", 0), ZK_OK);
    cr_assert_eq(ask_create(leader, "/s/plain", 0), ZK_OK);
    cr_assert_eq(ask_create(leader, "/s/n-", ZK_PERSISTENT_SEQUENTIAL), ZK_OK);
    cr_assert(slice_equal(leader->txn.create.path, text("/s/n-0000000001")));
    cr_assert_eq(ask_delete(leader, "/s/plain"), ZK_OK);
    cr_assert_eq(ask_create(leader, "/s/", ZK_EPHEMERAL_SEQUENTIAL), ZK_OK);
    cr_assert(slice_equal(leader->txn.create.path, text("/s/0000000002")));
    cr_assert_eq(ask_one(make_create_ttl("/s/t", 6, 5)), ZK_OK);
    cr_assert(slice_equal(leader->txn.create.path, text("/s/t0000000003")));
    deliver_all(leader);
    cr_assert_eq(ask_create(leader, "/s/n-", ZK_PERSISTENT_SEQUENTIAL), ZK_OK);
    cr_assert(slice_equal(leader->txn.create.path, text("/s/n-0000000004")));
}

Test(znode_prep, sequence_numbers_go_past_31_bits)
{
    struct txn txn;

    apply_create(&leader->world, "/s", "", 0);
    txn = txn_create(&leader->world, "/s/x", "", 0);
    txn.create.parent_sequence = UINT64_C(2147483648);
    apply(&leader->world, &txn);
    leader->proposed = leader->world.zxid;
    cr_assert_eq(ask_create(leader, "/s/n", ZK_PERSISTENT_SEQUENTIAL), ZK_OK);
    cr_assert(slice_equal(leader->txn.create.path, text("/s/n2147483648")));
}

Test(znode_prep, delete_errors_have_the_same_precedence_as_in_zookeeper)
{
    make_nodes();
    cr_assert_eq(ask_delete(leader, "noslash"), ZK_BAD_ARGUMENTS);
    cr_assert_eq(ask_delete(leader, "/"), ZK_BAD_ARGUMENTS);
    cr_assert_eq(ask_delete(leader, "/zookeeper"), ZK_BAD_ARGUMENTS);
    cr_assert_eq(ask_delete(leader, "/zookeeper/quota"), ZK_BAD_ARGUMENTS);
    cr_assert_eq(ask_delete(leader, "/zookeeper/config"), ZK_BAD_ARGUMENTS);
    cr_assert_eq(ask_delete(leader, "/none/x"), ZK_NO_NODE);
    /* The parent's ACL is checked before the node's existence, as for
     * create. */
    cr_assert_eq(ask_delete(leader, "/shut/none"), ZK_NO_AUTH);
    cr_assert_eq(ask_delete(leader, "/open/none"), ZK_NO_NODE);
    cr_assert_eq(ask_delete(leader, "/open/"), ZK_NO_NODE);
    cr_assert_eq(ask_delete(leader, "x/y"), ZK_NO_NODE);
    cr_assert_eq(ask_delete(leader, "//"), ZK_NO_NODE);
    cr_assert_eq(ask_create(leader, "/open/x", 0), ZK_OK);
    cr_assert_eq(ask_one(make_delete("/open", 1)), ZK_BAD_VERSION);
    cr_assert_eq(ask_one(make_delete("/open", 0)), ZK_NOT_EMPTY);
    cr_assert_eq(ask_delete(leader, "/open/x"), ZK_OK);
    cr_assert_eq(ask_one(make_delete("/open", 0)), ZK_OK);
    /* A node's own ACL does not protect it. */
    cr_assert_eq(ask_delete(leader, "/shut"), ZK_OK);
}

Test(znode_prep, set_data_errors_have_the_same_precedence_as_in_zookeeper)
{
    make_nodes();
    cr_assert_eq(ask_one(make_set("/open/", "d", -1)), ZK_BAD_ARGUMENTS);
    cr_assert_eq(ask_one(make_set("/none", "d", 3)), ZK_NO_NODE);
    cr_assert_eq(ask_one(make_set("/shut", "d", 3)), ZK_NO_AUTH);
    cr_assert_eq(ask_one(make_set("/open", "d", 3)), ZK_BAD_VERSION);
    cr_assert_eq(ask_one(make_set("/open", "d", 0)), ZK_OK);
    cr_assert_eq(ask_one(make_set("/open", "d", 0)), ZK_BAD_VERSION);
    cr_assert_eq(ask_one(make_set("/open", "d", 1)), ZK_OK);
    cr_assert_eq(leader->txn.set_data.version, 2);
    cr_assert_eq(ask_one(make_set("/open", "d", -1)), ZK_OK);
    cr_assert_eq(leader->txn.set_data.version, 3);
}

Test(znode_prep, pending_set_acl_applies_to_later_requests)
{
    struct zk_acl mine = make_acl(ZK_PERM_ALL, "digest", "u:1");
    struct zk_acl invalid = make_acl(31, "sasl", "x");
    struct zk_auth me = make_auth("digest", "u:1");

    make_nodes();
    cr_assert_eq(ask_one(make_set_acl("/none", &invalid, 1, -1)),
                 ZK_INVALID_ACL);
    cr_assert_eq(ask_one(make_set_acl("/none", &mine, 1, -1)), ZK_NO_NODE);
    cr_assert_eq(ask_one(make_set_acl("/shut", &mine, 1, 9)), ZK_NO_AUTH);
    cr_assert_eq(ask_one(make_set_acl("/open", &mine, 1, 9)), ZK_BAD_VERSION);
    cr_assert_eq(ask_one(make_set_acl("/open", &mine, 1, 0)), ZK_OK);
    cr_assert_eq(leader->txn.set_acl.version, 1);
    cr_assert_eq(ask_create(leader, "/open/x", 0), ZK_NO_AUTH);
    cr_assert_eq(ask_one(make_set("/open", "d", -1)), ZK_NO_AUTH);
    leader->context.author.auth = &me;
    leader->context.author.auth_count = 1;
    cr_assert_eq(ask_create(leader, "/open/x", 0), ZK_OK);
    cr_assert_eq(ask_one(make_set("/open", "d", 0)), ZK_OK);
    deliver_all(leader);
    cr_assert_eq(ask_one(make_set("/open", "d", 1)), ZK_OK);
    leader->context.author.auth_count = 0;
    cr_assert_eq(ask_one(make_set("/open", "d", 2)), ZK_NO_AUTH);
    leader->context.skip_acl = true;
    cr_assert_eq(ask_one(make_set("/open", "d", 2)), ZK_OK);
}

Test(znode_prep, the_data_version_skips_minus_one_when_it_wraps)
{
    struct txn txn;

    apply_create(&leader->world, "/v", "", 0);
    txn = txn_set(&leader->world, "/v", text(""));
    txn.set_data.version = -2;
    apply(&leader->world, &txn);
    leader->proposed = leader->world.zxid;
    cr_assert_eq(ask_one(make_set("/v", "d", -2)), ZK_OK);
    cr_assert_eq(leader->txn.set_data.version, 0);
    deliver_all(leader);
    txn = txn_set(&leader->world, "/v", text(""));
    txn.set_data.version = INT32_MAX;
    apply(&leader->world, &txn);
    leader->proposed = leader->world.zxid;
    cr_assert_eq(ask_one(make_set("/v", "d", INT32_MAX)), ZK_OK);
    cr_assert_eq(leader->txn.set_data.version, INT32_MIN);
}

Test(znode_prep, only_the_superuser_can_write_zookeeper_config)
{
    struct zk_auth super = make_auth("super", "");

    cr_assert_eq(ask_one(make_set("/zookeeper/config", "x", -1)), ZK_NO_AUTH);
    leader->context.author.auth = &super;
    leader->context.author.auth_count = 1;
    cr_assert_eq(ask_one(make_set("/zookeeper/config", "x", -1)), ZK_OK);
}

Test(znode_prep, no_read_or_unknown_op_becomes_a_txn)
{
    static const int ops[] = {ZK_OP_CHECK,          ZK_OP_GET_DATA,
                              ZK_OP_SYNC,           ZK_OP_DELETE_CONTAINER,
                              ZK_OP_CREATE_SESSION, ZK_OP_ERROR,
                              ZK_OP_MULTI_READ,     12345};

    for (size_t i = 0; i < sizeof(ops) / sizeof(ops[0]); i++) {
        struct client_request request = make_check("/", -1);

        request.op = (enum zk_op)ops[i];
        cr_assert_eq(ask(leader, &request), ZK_UNIMPLEMENTED);
    }
    cr_assert_eq(ask_one((struct client_request){.op = ZK_OP_RECONFIG}),
                 ZK_RECONFIG_DISABLED);
}

Test(znode_prep, oversized_txn_is_rejected_and_leaves_no_pending_changes)
{
    struct client_request parts[2];
    char *data = mem_alloc(2001);

    memset(data, 'x', 2000);
    data[2000] = '\0';
    leader->context.txn_size_max = 2000;
    parts[0] = make_create("/big", 0);
    parts[0].create.data = text(data);
    cr_assert_eq(ask(leader, &parts[0]), ZK_MARSHALLING_ERROR);
    cr_assert_eq(leader->failed_index, SIZE_MAX);
    cr_assert_eq(prep_pending_count(leader->prep), 0);
    parts[1] = make_set("/big", data, -1);
    parts[0].create.data.len = parts[1].set_data.data.len = 1000;
    cr_assert_eq(ask_one(make_multi(parts, 2)), ZK_MARSHALLING_ERROR);
    cr_assert_eq(leader->failed_index, SIZE_MAX);
    cr_assert_eq(prep_pending_count(leader->prep), 0);
    cr_assert_eq(ask(leader, &parts[0]), ZK_OK);
    mem_free(data);
}

Test(znode_prep, size_limit_applies_to_the_exact_encoded_size)
{
    struct client_request request = make_create("/a", 0);
    size_t size;

    cr_assert_eq(ask(leader, &request), ZK_OK);
    size = txn_encoded_size(&leader->txn);
    abandon(leader);
    leader->context.txn_size_max = (uint32_t)size - 1;
    cr_assert_eq(ask(leader, &request), ZK_MARSHALLING_ERROR);
    leader->context.txn_size_max = (uint32_t)size;
    cr_assert_eq(ask(leader, &request), ZK_OK);
}

Test(znode_prep, ephemerals_of_a_session_are_limited)
{
    leader->context.ephemerals_max = 2;
    cr_assert_eq(ask_create(leader, "/a", ZK_EPHEMERAL), ZK_OK);
    cr_assert_eq(ask_create(leader, "/b", ZK_EPHEMERAL), ZK_OK);
    cr_assert_eq(ask_create(leader, "/c", ZK_EPHEMERAL), ZK_QUOTA_EXCEEDED);
    deliver(leader, 1);
    cr_assert_eq(ask_create(leader, "/c", ZK_EPHEMERAL), ZK_QUOTA_EXCEEDED);
    cr_assert_eq(ask_create(leader, "/c", 0), ZK_OK);
    deliver_all(leader);
    cr_assert_eq(ask_create(leader, "/d", ZK_EPHEMERAL), ZK_QUOTA_EXCEEDED);
    cr_assert_eq(ask_delete(leader, "/a"), ZK_OK);
    cr_assert_eq(ask_create(leader, "/d", ZK_EPHEMERAL), ZK_OK);
    cr_assert_eq(ask_create(leader, "/e", ZK_EPHEMERAL), ZK_QUOTA_EXCEEDED);
}

/* Uncommitted creates and the creates in a multi count toward the limit. */
Test(znode_prep, children_of_a_parent_are_limited)
{
    const struct client_request ops[] = {make_create("/p/d", 0),
                                         make_create("/p/e", 0)};
    struct client_request multi = make_multi(ops, 2);

    cr_assert_eq(ask_create(leader, "/p", 0), ZK_OK);
    leader->context.children_max = 3;
    cr_assert_eq(ask_create(leader, "/p/a", 0), ZK_OK);
    deliver_all(leader);
    cr_assert_eq(ask_create(leader, "/p/b", 0), ZK_OK);
    cr_assert_eq(ask(leader, &multi), ZK_QUOTA_EXCEEDED);
    cr_assert_eq(leader->failed_index, 1);
    cr_assert(slice_equal_text(leader->context.full_path, "/p"));
    leader->context.full_path = (struct slice){0};
    cr_assert_eq(ask_create(leader, "/p/c", 0), ZK_OK);
    cr_assert_eq(ask_create(leader, "/p/d", 0), ZK_QUOTA_EXCEEDED);
    cr_assert_eq(ask_create(leader, "/p/a", 0), ZK_NODE_EXISTS);
    cr_assert_eq(ask_create(leader, "/p/a/d", 0), ZK_OK);
    cr_assert_eq(ask_delete(leader, "/p/b"), ZK_OK);
    cr_assert_eq(ask_create(leader, "/p/d", 0), ZK_OK);
}

Test(znode_prep,
     ephemerals_of_a_closing_session_do_not_count_toward_the_child_limit)
{
    cr_assert_eq(ask_create(leader, "/p", 0), ZK_OK);
    leader->context.children_max = 1;
    cr_assert_eq(ask_create(leader, "/p/e", ZK_EPHEMERAL), ZK_OK);
    deliver_all(leader);
    ask_close(leader, 7);
    cr_assert(prep_can_accept_request(leader->prep));
    cr_assert_eq(ask_create(leader, "/p/a", 0), ZK_OK);
    cr_assert_eq(ask_create(leader, "/p/b", 0), ZK_QUOTA_EXCEEDED);
}

Test(znode_prep, total_bytes_of_a_child_list_are_limited)
{
    cr_assert_eq(ask_create(leader, "/p", 0), ZK_OK);
    leader->context.children_bytes_max = 20;
    cr_assert_eq(ask_create(leader, "/p/0123456789abcdefg", 0),
                 ZK_QUOTA_EXCEEDED);
    cr_assert_eq(ask_create(leader, "/p/012345", 0), ZK_OK);
    cr_assert_eq(ask_create(leader, "/p/0123456", 0), ZK_QUOTA_EXCEEDED);
    deliver_all(leader);
    cr_assert_eq(ask_create(leader, "/p/0123456", 0), ZK_QUOTA_EXCEEDED);
    cr_assert_eq(ask_create(leader, "/p/123456", 0), ZK_OK);
    deliver_all(leader);
    cr_assert_eq(ask_create(leader, "/p/x", 0), ZK_QUOTA_EXCEEDED);
}

Test(znode_prep, child_list_byte_limit_includes_pending_changes)
{
    cr_assert_eq(ask_create(leader, "/p", 0), ZK_OK);
    leader->context.children_bytes_max = 20;
    cr_assert_eq(ask_create(leader, "/p/012345", 0), ZK_OK);
    cr_assert_eq(ask_create(leader, "/p/abcdef", ZK_EPHEMERAL), ZK_OK);
    deliver_all(leader);
    cr_assert_eq(ask_delete(leader, "/p/012345"), ZK_OK);
    ask_close(leader, 7);
    cr_assert_eq(ask_create(leader, "/p/0123456789a", 0), ZK_OK);
    cr_assert_eq(ask_create(leader, "/p/xy", 0), ZK_QUOTA_EXCEEDED);
    cr_assert_eq(ask_create(leader, "/p/x", 0), ZK_OK);
}

Test(znode_prep, session_txns_contain_the_id_timeout_and_password)
{
    static const uint8_t password[16] = "0123456789abcde";

    leader->context.zxid = leader->proposed + 1;
    prep_create_session(leader->prep, &leader->context, 4000, password,
                        &leader->txn);
    cr_assert_eq(leader->txn.op, ZK_OP_CREATE_SESSION);
    cr_assert_eq(leader->txn.session_id, 7);
    cr_assert_eq(leader->txn.create_session.timeout_ms, 4000);
    cr_assert_arr_eq(leader->txn.create_session.password, password, 16);
    cr_assert_eq(ask_one((struct client_request){.op = ZK_OP_CLOSE_SESSION}),
                 ZK_OK);
    cr_assert_eq(leader->txn.op, ZK_OP_CLOSE_SESSION);
    cr_assert_eq(leader->txn.session_id, 7);
}
