/* Tests the replies, watch events and audit lines of the write operations that
 * Corral shares with ClickHouse Keeper, such as createIfNotExists. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "base/array_size.h"
#include "base/mem.h"
#include "tests/unit/replica/rig.h"

static struct rig rig;
static struct test_client *client;

static void begin(void)
{
    rig_init(&rig);
    rig.config.audit_user = SLICE_LITERAL("corral");
    rig.config.hard_quotas = true;
    rig_serve(&rig);
    client = rig_connect(&rig);
    rig_make(&rig, client, "/a", "");
    rig_make(&rig, client, "/a/b", "");
    buf_clear(&client->text);
    buf_clear(&rig.audit);
}

static void end(void)
{
    rig_finish(&rig);
}

TestSuite(replica_keeper_writes, .init = begin, .fini = end);

static struct client_request make_op(enum zk_op op, const char *path)
{
    struct client_request request = op == ZK_OP_CREATE_IF_NOT_EXISTS
                                        ? request_create(path, "", 0)
                                        : request_delete(path, -1);

    request.op = op;
    return request;
}

static void ask(enum zk_op op, const char *path)
{
    rig_ask(&rig, client, make_op(op, path));
}

Test(replica_keeper_writes,
     operations_outside_a_multi_return_only_a_path_or_a_result_code)
{
    ask(ZK_OP_CREATE_IF_NOT_EXISTS, "/a");
    ask(ZK_OP_CREATE_IF_NOT_EXISTS, "/c");
    ask(ZK_OP_CREATE_IF_NOT_EXISTS, "/d/e");
    ask(ZK_OP_TRY_REMOVE, "/a");
    ask(ZK_OP_REMOVE_RECURSIVE, "/a");
    ask(ZK_OP_CHECK_NOT_EXISTS, "/a");
    rig_expect(client, "3 createIfNotExists z4 /a\n"
                       "4 createIfNotExists z5 /c\n"
                       "5 createIfNotExists z5 -101\n"
                       "6 tryRemove z6\n"
                       "7 removeRecursive z7\n"
                       "8 checkNotExists z7 -6\n");
}

#define AUDIT_LINE(fields)                                   \
    "session=0x100000100000001\tuser=127.0.0.1\tip=127.0.0." \
    "1\toperation=" fields "\tresult=success\n"

Test(replica_keeper_writes,
     multi_returns_a_result_per_op_and_audits_only_ops_with_an_effect)
{
    struct client_request ops[] = {make_op(ZK_OP_CREATE_IF_NOT_EXISTS, "/a"),
                                   make_op(ZK_OP_CREATE_IF_NOT_EXISTS, "/c"),
                                   make_op(ZK_OP_REMOVE_RECURSIVE, "/a"),
                                   make_op(ZK_OP_DELETE, "/c"),
                                   make_op(ZK_OP_REMOVE_RECURSIVE, "/a"),
                                   make_op(ZK_OP_TRY_REMOVE, "/c"),
                                   request_set("/", "", -1)};
    static const char *const lines[] = {
        AUDIT_LINE("create\tznode=/c\tznode_type=persistent"),
        AUDIT_LINE("delete\tznode=/a/b"), AUDIT_LINE("delete\tznode=/a"),
        AUDIT_LINE("delete\tznode=/c"), AUDIT_LINE("setData\tznode=/")};
    struct slice audit;

    rig_ask(&rig, client, request_multi(ZK_OP_MULTI, ops, ARRAY_SIZE(ops)));
    rig_expect(client, "3 multi z4 [createIfNotExists /a][createIfNotExists /c]"
                       "[removeRecursive][delete][removeRecursive][tryRemove]"
                       "[setData v1 c1]\n");
    audit = buf_bytes(&rig.audit);
    for (size_t i = 0; i < ARRAY_SIZE(lines); i++) {
        cr_assert(slice_starts_with(audit, slice_from_text(lines[i])), "%.*s",
                  (int)audit.len, audit.ptr);
        audit = slice_after(audit, strlen(lines[i]));
    }
    cr_expect_eq(audit.len, 0);
}

Test(replica_keeper_writes, a_failed_multi_has_one_result_for_each_operation)
{
    struct client_request ops[] = {make_op(ZK_OP_REMOVE_RECURSIVE, "/a"),
                                   make_op(ZK_OP_DELETE, "/a/b"),
                                   make_op(ZK_OP_TRY_REMOVE, "/c")};

    rig_ask(&rig, client, request_multi(ZK_OP_MULTI, ops, ARRAY_SIZE(ops)));
    ask(ZK_OP_DELETE, "/a/b");
    rig_expect(client,
               "3 multi z3 [error 0][error -101][error -2]\n4 delete z4\n");
}

Test(replica_keeper_writes,
     create_if_not_exists_fails_on_a_full_disk_only_for_a_new_znode)
{
    struct replica_input space = {.type = REPLICA_DISK_SPACE};

    space.disk.low = true;
    rig_step(&rig, &space);
    ask(ZK_OP_CREATE_IF_NOT_EXISTS, "/a");
    ask(ZK_OP_CREATE_IF_NOT_EXISTS, "/c");
    ask(ZK_OP_REMOVE_RECURSIVE, "/a");
    rig_expect(client, "3 createIfNotExists z4 /a\n"
                       "4 createIfNotExists z4 -1\n"
                       "5 removeRecursive z5\n");
}

Test(replica_keeper_writes,
     create_if_not_exists_fails_at_the_quota_only_for_a_new_znode)
{
    rig_make(&rig, client, "/zookeeper/quota/a", "");
    rig_make(&rig, client, "/zookeeper/quota/a/zookeeper_limits",
             "count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=2");
    rig_make(&rig, client, "/zookeeper/quota/a/zookeeper_stats", "");
    buf_clear(&client->text);
    ask(ZK_OP_CREATE_IF_NOT_EXISTS, "/a/b");
    ask(ZK_OP_CREATE_IF_NOT_EXISTS, "/a/c");
    rig_send(&rig, client, make_op(ZK_OP_REMOVE_RECURSIVE, "/a/b"));
    ask(ZK_OP_CREATE_IF_NOT_EXISTS, "/a/c");
    rig_expect(client, "6 createIfNotExists z7 /a/b\n"
                       "7 createIfNotExists z7 -125\n"
                       "8 removeRecursive z8\n"
                       "9 createIfNotExists z9 /a/c\n");
}

Test(replica_keeper_writes, reads_are_served_while_a_large_delete_is_prepared)
{
    struct test_client *reader = rig_connect(&rig);
    size_t proposed;
    char path[32];

    for (int i = 0; i < 5000; i++) {
        (void)snprintf(path, sizeof(path), "/a/b/%d", i);
        rig_make(&rig, client, path, "");
    }
    buf_clear(&client->text);
    proposed = rig.asked[STORE_APPEND];
    rig_send(&rig, client, make_op(ZK_OP_REMOVE_RECURSIVE, "/a"));
    rig_send(&rig, reader, request_watch(ZK_OP_EXISTS, "/a", true));
    rig_send(&rig, reader, request_watch(ZK_OP_EXISTS, "/a/b", true));
    rig_expect(reader, "1 exists z5004 v0 c1\n2 exists z5004 v0 c5000\n");
    cr_expect_eq(rig.asked[STORE_APPEND], proposed);
    rig_ask(&rig, reader, request_create("/a/b/late", "", 0));
    rig_expect(client, "5003 removeRecursive z5005\n");
    rig_expect(reader, "event deleted /a/b z5005\nevent deleted /a z5005\n"
                       "3 create z5005 -101\n");
}

Test(replica_keeper_writes, a_multi_with_too_many_operations_is_logged)
{
    size_t count = ZK_MULTI_WRITE_PARTS_MAX + 1;
    struct client_request *ops = MEM_ARRAY(struct client_request, count);

    for (size_t i = 0; i < count; i++) {
        ops[i] = make_op(ZK_OP_CHECK, "/");
    }
    rig_ask(&rig, client, request_multi(ZK_OP_MULTI, ops, count));
    rig_expect(client, "3 multi z3 -5\n");
    rig_expect_log(&rig, "multi has too many operations");
    mem_free(ops);
}

Test(replica_keeper_writes, pipelined_recursive_deletes_let_other_writers_pass)
{
    struct test_client *other = rig_connect(&rig);

    rig_ask(&rig, other, request_auth("digest", "bob:secret"));
    rig_ask(&rig, other, request_set("/a", "", -1));
    buf_clear(&other->text);
    for (int i = 0; i < 20; i++) {
        rig_send(&rig, client, make_op(ZK_OP_REMOVE_RECURSIVE, "/missing"));
        rig_continue(&rig);
    }
    rig_ask(&rig, other, request_delete("/a/b", -1));
    rig_expect(other, "2 delete z7\n");
}

Test(replica_keeper_writes,
     recursive_deletes_in_flight_are_limited_even_without_fair_queuing)
{
    for (int i = 0; i < 50; i++) {
        rig_send(&rig, client, make_op(ZK_OP_REMOVE_RECURSIVE, "/missing"));
        rig_continue(&rig);
    }
    cr_assert_eq(rig_view(&rig).outstanding, 16);
    rig_settle(&rig);
    cr_assert_eq(client->asked_count, 0);
}
