/* Tests how the leader prepares the write operations of ClickHouse Keeper. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "base/array_size.h"
#include "base/prng.h"
#include "leader.h"

static struct leader *leader;

static void begin(void)
{
    leader = leader_create();
}

static void end(void)
{
    leader_destroy(leader);
}

TestSuite(znode_prep_keeper, .init = begin, .fini = end);

/* Builds a request. number is the version, the limit or the create flags. */
static struct client_request make_op(enum zk_op op, const char *path,
                                     int32_t number)
{
    struct client_request request =
        op == ZK_OP_CREATE_IF_NOT_EXISTS || op == ZK_OP_CREATE
            ? make_create(path, number)
            : make_delete(path, number);

    request.op = op;
    return request;
}

static enum zk_code ask_ops(const struct client_request *ops, size_t count)
{
    struct client_request multi = make_multi(ops, count);

    return ask(leader, &multi);
}

static enum zk_code ask_op(enum zk_op op, const char *path, int32_t number)
{
    struct client_request request = make_op(op, path, number);

    return ask_ops(&request, 1);
}

static enum zk_code remove_all(const char *path, int32_t limit)
{
    return ask_op(ZK_OP_REMOVE_RECURSIVE, path, limit);
}

static enum zk_code check_stat(const char *path, struct zk_stat stat)
{
    struct client_request request = {.op = ZK_OP_CHECK_FULL_STAT,
                                     .check_full_stat = {text(path), -1, stat}};

    return ask_ops(&request, 1);
}

static void create(const char *path)
{
    apply_create(&leader->world, path, "", 0);
    leader->proposed = leader->world.zxid;
}

static void create_children(const char *parent, int count)
{
    char path[64];

    create(parent);
    for (int i = 0; i < count; i++) {
        (void)snprintf(path, sizeof(path), "%s/%d", parent, i);
        create(path);
    }
}

static void permit_only(const char *path, int32_t perms)
{
    struct zk_acl acl = make_acl(perms | ZK_PERM_ADMIN, "world", "anyone");
    struct client_request request = make_set_acl(path, &acl, 1, -1);

    cr_assert_eq(ask(leader, &request), ZK_OK);
}

static void expect_changes(const char *expected)
{
    struct buf actual = {0};

    for (size_t i = 0; i < leader->txn.multi.count; i++) {
        const struct txn *change = &leader->txn.multi.ops[i];

        buf_printf(&actual, "%s%s ", i == 0 ? "" : ", ",
                   client_op_find(change->op)->name);
        buf_append(&actual, txn_path(change));
    }
    *buf_extend(&actual, 1) = '\0';
    cr_expect_str_eq((const char *)actual.data, expected);
    buf_deinit(&actual);
}

Test(znode_prep_keeper, invalid_and_system_paths_are_rejected)
{
    static const char *const paths[] = {
        NULL, "", "a", "/a/", "/zookeeper", "/zookeeper/quota/a"};

    for (int op = ZK_OP_CHECK_NOT_EXISTS; op <= ZK_OP_TRY_REMOVE; op++) {
        for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
            cr_expect_eq(ask_op((enum zk_op)op, paths[i], 0), ZK_BAD_ARGUMENTS);
        }
    }
    cr_expect_eq(remove_all("/", -1), ZK_BAD_ARGUMENTS);
    cr_expect_eq(ask_op(ZK_OP_TRY_REMOVE, "/", -1), ZK_BAD_ARGUMENTS);
}

Test(znode_prep_keeper, check_not_exists_passes_if_the_version_differs)
{
    create("/a");
    cr_expect_eq(ask_op(ZK_OP_CHECK_NOT_EXISTS, "/b/c", -1), ZK_OK);
    cr_expect_eq(ask_op(ZK_OP_CHECK_NOT_EXISTS, "/a", -1), ZK_NODE_EXISTS);
    cr_expect_eq(ask_op(ZK_OP_CHECK_NOT_EXISTS, "/a", 0), ZK_NODE_EXISTS);
    cr_expect_eq(ask_op(ZK_OP_CHECK_NOT_EXISTS, "/a", 1), ZK_OK);
    permit_only("/a", ZK_PERM_WRITE);
    cr_expect_eq(ask_op(ZK_OP_CHECK_NOT_EXISTS, "/a", 1), ZK_NO_AUTH);
}

Test(znode_prep_keeper, create_if_not_exists_ignores_acls_of_existing_znodes)
{
    const enum zk_op op = ZK_OP_CREATE_IF_NOT_EXISTS;

    cr_expect_eq(ask_op(op, "/a", ZK_PERSISTENT_SEQUENTIAL), ZK_BAD_ARGUMENTS);
    cr_expect_eq(ask_op(op, "/a/b", 0), ZK_NO_NODE);
    cr_assert_eq(ask_op(op, "/a", 0), ZK_OK);
    expect_changes("create /a");
    permit_only("/", 0);
    cr_assert_eq(ask_op(op, "/a", 0), ZK_OK);
    expect_changes("check /a");
    cr_expect_eq(ask_op(op, "/b", 0), ZK_NO_AUTH);
    cr_expect_eq(ask_op(op, "/", 0), ZK_OK);
    permit_only("/a", 0);
    cr_expect_eq(ask_op(op, "/a/b", 0), ZK_NO_AUTH);
    cr_expect_eq(ask_op(op, "/a", 0), ZK_OK);
}

Test(znode_prep_keeper, try_remove_reports_no_error_except_a_missing_permission)
{
    create_children("/a", 1);
    cr_assert_eq(ask_op(ZK_OP_TRY_REMOVE, "/b/c", -1), ZK_OK);
    expect_changes("check /b/c");
    cr_assert_eq(ask_op(ZK_OP_TRY_REMOVE, "/a", -1), ZK_OK);
    expect_changes("check /a");
    cr_assert_eq(ask_op(ZK_OP_TRY_REMOVE, "/a/0", 1), ZK_OK);
    expect_changes("check /a/0");
    cr_assert_eq(ask_op(ZK_OP_TRY_REMOVE, "/a/0", 0), ZK_OK);
    expect_changes("delete /a/0");
    permit_only("/", ZK_PERM_READ);
    cr_expect_eq(ask_op(ZK_OP_TRY_REMOVE, "/a", -1), ZK_NO_AUTH);
}

Test(znode_prep_keeper, check_full_stat_compares_every_field)
{
    static const size_t fields[] = {
#define FIELD(name) offsetof(struct zk_stat, name)
        FIELD(czxid),       FIELD(mzxid),       FIELD(ctime),
        FIELD(mtime),       FIELD(version),     FIELD(cversion),
        FIELD(aversion),    FIELD(pzxid),       FIELD(ephemeral_owner),
        FIELD(data_length), FIELD(num_children)};
    struct zk_stat stat;

    create_children("/a", 1);
    for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
        stat = stat_of(&leader->world, "/a");
        cr_expect_eq(check_stat("/a", stat), ZK_OK);
        ((uint8_t *)&stat)[fields[i]] ^= 1;
        cr_expect_eq(check_stat("/a", stat), ZK_BAD_VERSION);
    }
    memset(&stat, 0xff, sizeof(stat));
    cr_expect_eq(check_stat("/a", stat), ZK_OK);
    cr_expect_eq(check_stat("/b", stat), ZK_NO_NODE);
}

Test(znode_prep_keeper, a_recursive_delete_sees_changes_in_flight)
{
    struct client_request ops[] = {make_create("/a/0/b/c", 0),
                                   make_op(ZK_OP_REMOVE_RECURSIVE, "/a", 4)};

    create_children("/a", 2);
    cr_assert_eq(ask_create(leader, "/a/e", ZK_EPHEMERAL), ZK_OK);
    deliver_all(leader);
    ask_close(leader, leader->context.session_id++);
    cr_assert_eq(ask_create(leader, "/a/0/b", 0), ZK_OK);
    cr_assert_eq(ask_delete(leader, "/a/1"), ZK_OK);
    cr_assert_eq(ask_ops(ops, 2), ZK_OK);
    expect_changes("create /a/0/b/c, delete /a/0/b/c, delete /a/0/b, "
                   "delete /a/0, delete /a, check /a");
    cr_expect_eq(ask_create(leader, "/a/0/x", 0), ZK_NO_NODE);
    deliver_all(leader);
    cr_expect_null(find(&leader->world, "/a"));
}

Test(znode_prep_keeper,
     a_recursive_delete_does_not_reveal_the_size_of_an_unreadable_subtree)
{
    create("/a");
    create_children("/a/open", 3);
    create_children("/a/hidden", 3);
    permit_only("/a/hidden", ZK_PERM_DELETE);
    for (int32_t limit = 0; limit < 12; limit++) {
        cr_expect_eq(remove_all("/a", limit),
                     limit < 3 ? ZK_NOT_EMPTY : ZK_NO_AUTH);
    }
    permit_only("/a/hidden", ZK_PERM_READ);
    cr_expect_eq(remove_all("/a", -1), ZK_NO_AUTH);
    permit_only("/a/hidden", ZK_PERM_READ | ZK_PERM_DELETE);
    permit_only("/a/hidden/0", 0);
    cr_expect_eq(remove_all("/a", 8), ZK_NOT_EMPTY);
    cr_expect_eq(remove_all("/a", 9), ZK_OK);
}

Test(znode_prep_keeper,
     the_recursive_delete_limit_applies_to_a_multi_as_a_whole)
{
    struct client_request ops[] = {make_op(ZK_OP_REMOVE_RECURSIVE, "/a", -1),
                                   make_op(ZK_OP_REMOVE_RECURSIVE, "/b", -1)};

    create_children("/a", ZK_REMOVE_RECURSIVE_MAX - 1);
    create("/b");
    cr_assert_eq(ask_ops(ops, 2), ZK_NOT_EMPTY);
    cr_expect_eq(leader->failed_index, 1);
    cr_expect_not_null(leader->context.over_budget);
    cr_expect_eq(prep_pending_count(leader->prep), 0);
    cr_assert_eq(ask_ops(ops, 1), ZK_OK);
    cr_expect_eq(leader->txn.multi.count, ZK_REMOVE_RECURSIVE_MAX + 1);
}

Test(znode_prep_keeper, an_oversized_recursive_delete_reports_not_empty)
{
    enum zk_code code;

    create_children("/a", 100);
    leader->context.txn_size_max = 500;
    while ((code = remove_all("/a", -1)) == ZK_NOT_EMPTY) {
        cr_assert_lt(leader->context.txn_size_max++, 2500);
    }
    cr_expect_eq(code, ZK_OK);
    cr_expect_gt(leader->context.txn_size_max, 500);
}

Test(znode_prep_keeper, a_multi_may_exceed_the_size_limit_of_a_single_operation)
{
    static const uint8_t data[1200];
    struct client_request ops[] = {make_create("/a", 0), make_create("/b", 0)};

    leader->context.txn_size_max = leader->context.multi_size_extra = 1000;
    ops[0].create.data = slice_make(data, sizeof(data));
    cr_expect_eq(ask_ops(ops, 1), ZK_MARSHALLING_ERROR);
    ops[0].create.data = ops[1].create.data = slice_make(data, 900);
    cr_expect_eq(ask_ops(ops, 2), ZK_OK);
}

Test(znode_prep_keeper, an_unrelated_session_close_does_not_fail_a_multi)
{
    static struct client_request ops[2000];
    char path[32];

    create_children("/wide", 2000);
    create_children("/narrow", 1);
    for (int i = 0; i < 4000; i++) {
        (void)snprintf(path, sizeof(path), "/e%d", i);
        cr_assert_eq(ask_create(leader, path, ZK_EPHEMERAL), ZK_OK);
    }
    deliver(leader, 2000);
    ask_close(leader, leader->context.session_id++);
    for (size_t i = 0; i < ARRAY_SIZE(ops); i += 2) {
        ops[i] = make_op(ZK_OP_CHECK_FULL_STAT, "/wide", 0);
        memset(&ops[i].check_full_stat.stat, 0xff, sizeof(struct zk_stat));
        ops[i + 1] = make_op(ZK_OP_TRY_REMOVE, "/narrow", -1);
    }
    cr_expect_eq(ask_ops(ops, ARRAY_SIZE(ops)), ZK_OK);
}

static const char *const random_paths[] = {
    "/", "/a", "/b", "/a/a", "/a/b", "/a/c", "/b/a", "/a/a/a", "/a/a/b"};

static const char *random_path(struct prng *prng)
{
    return random_paths[prng_below(prng, ARRAY_SIZE(random_paths))];
}

static struct client_request random_op(struct prng *prng)
{
    const char *path = random_path(prng);
    int32_t number = (int32_t)prng_below(prng, 6);

    switch (prng_below(prng, 10)) {
        case 0:
            return make_op(ZK_OP_REMOVE_RECURSIVE, path, number);
        case 1:
            return make_op(ZK_OP_TRY_REMOVE, path, -1);
        case 2:
            return make_set(path, path, -1);
        default:
            return make_op(ZK_OP_CREATE_IF_NOT_EXISTS, path, number % 2);
    }
}

/* Compares a leader that commits late with one that commits immediately. */
Test(znode_prep_keeper, results_are_the_same_for_pending_and_committed_changes)
{
    struct leader *prompt = leader_create();
    struct prng prng;
    uint64_t oldest = 1;

    prng_init(&prng, 1);
    for (int i = 0; i < 50000; i++) {
        struct client_request ops[3], multi = make_multi(ops, 3);
        const char *path = random_path(&prng);

        ops[0] = make_op(ZK_OP_CHECK_NOT_EXISTS, path, -1);
        if (find(&prompt->world, path) != NULL) {
            ops[0].op = ZK_OP_CHECK_FULL_STAT;
            ops[0].check_full_stat.stat = stat_of(&prompt->world, path);
        }
        ops[1] = random_op(&prng);
        ops[2] = random_op(&prng);
        leader->world.time_ms = prompt->world.time_ms = i;
        leader->context.session_id = prompt->context.session_id =
            oldest + prng_below(&prng, 3);
        cr_assert_eq(ask(leader, &multi), ask(prompt, &multi), "request %d", i);
        cr_assert_eq(leader->failed_index, prompt->failed_index);
        cr_assert_neq(leader->failed_index, 0);
        if (prng_below(&prng, 8) == 0) {
            ask_close(leader, oldest);
            ask_close(prompt, oldest++);
        }
        deliver_all(prompt);
        deliver(leader, prng_below(&prng, 6) == 0 ? prng_below(&prng, 10) : 0);
    }
    deliver_all(leader);
    assert_same_tree(&leader->world, &prompt->world);
    leader_destroy(prompt);
}
