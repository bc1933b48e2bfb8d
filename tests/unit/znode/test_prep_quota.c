/* Tests how the leader enforces quotas on subtrees. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "leader.h"

#define LIMITS "/zookeeper/quota/q/zookeeper_limits"

static struct leader *leader;

static void begin(void)
{
    leader = leader_create();
}

static void end(void)
{
    leader_destroy(leader);
}

TestSuite(znode_prep_quota, .init = begin, .fini = end);

static enum zk_code ask_one(struct client_request request)
{
    return ask(leader, &request);
}

static struct client_request create(const char *path, const char *data)
{
    struct client_request request = make_create(path, ZK_PERSISTENT);

    request.create.data = text(data);
    return request;
}

static void make(const char *path, const char *data)
{
    cr_assert_eq(ask_one(create(path, data)), ZK_OK, "%s", path);
    deliver_all(leader);
}

/* Creates /q with ten bytes of data, and sets a quota on it. */
static void make_quota(const char *limits)
{
    make("/q", "0123456789");
    make("/zookeeper/quota/q", "");
    make(LIMITS, limits);
}

static size_t create_many(size_t count)
{
    size_t made = 0;

    for (size_t i = 0; i < count; i++) {
        made += ask_create(leader, "/q/n", ZK_PERSISTENT_SEQUENTIAL) == ZK_OK;
    }
    return made;
}

Test(znode_prep_quota, pending_creates_count_toward_the_quota)
{
    make_quota("countHardLimit=3");
    cr_expect_eq(create_many(300), 2);
    deliver(leader, 1);
    cr_expect_eq(create_many(1), 0, "each counts once");
    deliver_all(leader);
    cr_expect_eq(create_many(1), 0);
    cr_expect(slice_equal_text(leader->context.quota_path, "/q"));
    leader->context.hard_quotas = false;
    cr_expect_eq(create_many(1), 1);
}

Test(znode_prep_quota, pending_deletes_release_quota)
{
    make_quota("countHardLimit=2");
    make("/q/a", "");
    cr_assert_eq(ask_delete(leader, "/q/a"), ZK_OK);
    cr_expect_eq(create_many(5), 1);
}

static void create_ephemeral(const char *path, const char *data)
{
    struct client_request request = create(path, data);

    request.create.flags = ZK_EPHEMERAL;
    cr_assert_eq(ask_one(request), ZK_OK, "%s", path);
}

Test(znode_prep_quota,
     a_pending_session_close_releases_exactly_the_quota_of_its_ephemerals)
{
    make_quota("countHardLimit=5,byteHardLimit=20");
    create_ephemeral("/q/unchanged", "1");
    create_ephemeral("/q/grown", "1");
    create_ephemeral("/q/replaced", "1");
    deliver_all(leader);
    cr_assert_eq(ask_one(make_set("/q/grown", "1234", -1)), ZK_OK);
    cr_assert_eq(ask_delete(leader, "/q/replaced"), ZK_OK);
    cr_assert_eq(ask_one(create("/q/replaced", "12")), ZK_OK);
    create_ephemeral("/q/new", "123");
    ask_close(leader, 7);
    cr_assert(prep_can_accept_request(leader->prep));
    cr_expect_eq(ask_one(create("/q/a", "123456789")), ZK_QUOTA_EXCEEDED);
    cr_expect_eq(ask_one(create("/q/a", "12345678")), ZK_OK);
    cr_expect_eq(ask_one(create("/q/b", "")), ZK_OK);
    cr_expect_eq(ask_one(create("/q/c", "")), ZK_OK);
    while (leader->flights_count > 0) {
        cr_expect_eq(ask_one(create("/q/d", "")), ZK_QUOTA_EXCEEDED);
        cr_expect_eq(ask_one(make_set("/q/b", "1", -1)), ZK_QUOTA_EXCEEDED);
        deliver(leader, 1);
    }
}

Test(znode_prep_quota, a_container_deletion_in_flight_releases_the_usage)
{
    struct client_request container = make_create("/q/c", ZK_CONTAINER);

    container.op = ZK_OP_CREATE_CONTAINER;
    make_quota("countHardLimit=3");
    cr_assert_eq(ask_one(container), ZK_OK);
    make("/q/c/child", "");
    cr_assert_eq(ask_delete(leader, "/q/c/child"), ZK_OK);
    cr_assert_eq(ask_container(leader, "/q/c"), ZK_OK);
    cr_expect_eq(create_many(5), 2);
}

Test(znode_prep_quota,
     requests_wait_while_a_session_with_many_ephemerals_is_closing)
{
    make_quota("countHardLimit=1001");
    for (size_t i = 0; i < 1000; i++) {
        cr_assert_eq(ask_create(leader, "/q/e", ZK_EPHEMERAL_SEQUENTIAL),
                     ZK_OK);
    }
    ask_close(leader, 7);
    deliver(leader, 1000);
    cr_expect_not(prep_can_accept_request(leader->prep));
    deliver(leader, 1);
    cr_assert(prep_can_accept_request(leader->prep));
    cr_expect_eq(create_many(1001), 1000);
}

Test(znode_prep_quota,
     requests_wait_for_a_session_close_proposed_after_a_pending_quota)
{
    make("/q", "");
    make("/zookeeper/quota/q", "");
    create_ephemeral("/q/e", "");
    cr_assert_eq(ask_one(create(LIMITS, "countHardLimit=2")), ZK_OK);
    ask_close(leader, 7);
    deliver(leader, 2);
    cr_expect_not(prep_can_accept_request(leader->prep));
    abandon(leader);
    cr_expect(prep_can_accept_request(leader->prep));
}

Test(znode_prep_quota,
     requests_wait_for_a_session_close_that_deletes_an_ephemeral_quota)
{
    make("/zookeeper/quota/q", "");
    create_ephemeral(LIMITS, "countHardLimit=1");
    deliver_all(leader);
    ask_close(leader, 7);
    cr_expect_not(prep_can_accept_request(leader->prep));
    deliver(leader, 1);
    cr_expect(prep_can_accept_request(leader->prep));
}

Test(znode_prep_quota, rejected_and_abandoned_requests_use_no_quota)
{
    struct client_request parts[] = {create("/q/a", ""), make_check("/no", 0)};

    make_quota("countHardLimit=2,byteHardLimit=20");
    cr_assert_eq(ask_one(make_multi(parts, 2)), ZK_NO_NODE);
    cr_assert_eq(ask_one(make_set("/q", "01234567890123456789", 7)),
                 ZK_BAD_VERSION);
    cr_assert_eq(create_many(1), 1);
    abandon(leader);
    cr_expect_eq(ask_one(create("/q/b", "0123456789")), ZK_OK);
}

Test(znode_prep_quota, multi_fails_at_the_op_that_exceeds_the_quota)
{
    static struct client_request parts[500];

    make_quota("countHardLimit=3");
    for (size_t i = 0; i < 500; i++) {
        parts[i] = make_create("/q/n", ZK_PERSISTENT_SEQUENTIAL);
    }
    cr_expect_eq(ask_one(make_multi(parts, 500)), ZK_QUOTA_EXCEEDED);
    cr_expect_eq(leader->failed_index, 2);
    cr_expect_eq(create_many(3), 2);
}

Test(znode_prep_quota, multi_is_charged_by_its_net_change)
{
    struct client_request parts[] = {create("/q/new", "12345"),
                                     make_delete("/q/old", -1)};

    make_quota("countHardLimit=2,byteHardLimit=15");
    make("/q/old", "12345");
    cr_assert_eq(
        ask_one(make_set(LIMITS, "countHardLimit=0,byteHardLimit=0", -1)),
        ZK_OK);
    deliver_all(leader);
    parts[0] = create("/q/new", "123456");
    cr_expect_eq(ask_one(make_multi(parts, 2)), ZK_QUOTA_EXCEEDED);
    cr_expect_eq(leader->failed_index, 0);
    parts[0] = create("/q/new", "12345");
    cr_expect_eq(ask_one(make_multi(parts, 2)), ZK_OK);
}

Test(znode_prep_quota, writes_that_add_no_usage_succeed_over_the_quota)
{
    make_quota("byteHardLimit=5");
    cr_expect_eq(ask_one(make_set("/q", "987654321x", -1)), ZK_OK);
    cr_expect_eq(ask_one(make_set("/q", "012345678", -1)), ZK_OK);
    cr_expect_eq(ask_one(make_set("/q", "0123456789", -1)), ZK_QUOTA_EXCEEDED);
    cr_expect_eq(ask_one(create("/q/empty", "")), ZK_OK);
}

Test(znode_prep_quota, outer_quota_applies_despite_a_larger_inner_quota)
{
    make_quota("countHardLimit=3");
    make("/q/in", "");
    make("/zookeeper/quota/q/in", "");
    make("/zookeeper/quota/q/in/zookeeper_limits", "countHardLimit=100");
    cr_expect_eq(ask_one(create("/q/in/a", "")), ZK_OK);
    cr_expect_eq(ask_one(create("/q/in/b", "")), ZK_QUOTA_EXCEEDED);
    cr_expect(slice_equal_text(leader->context.quota_path, "/q"));
}

Test(znode_prep_quota, soft_limit_is_reported_but_not_enforced)
{
    make_quota("count=1,bytes=11=;byteHardLimit=12");
    cr_expect_eq(ask_one(make_set("/q", "01234567890", -1)), ZK_OK);
    cr_expect(slice_is_absent(leader->context.quota_path));
    cr_expect_eq(ask_one(make_set("/q", "012345678901", -1)), ZK_OK);
    cr_expect(slice_equal_text(leader->context.quota_path, "/q"),
              "it warns before the hard limit");
    cr_expect_eq(ask_one(create("/q/a", "")), ZK_OK);
    cr_expect(slice_equal_text(leader->context.quota_path, "/q"));
    cr_expect_eq(ask_one(create("/other", "")), ZK_OK);
    cr_expect(slice_is_absent(leader->context.quota_path));
}

Test(znode_prep_quota, requests_wait_for_a_pending_quota_change)
{
    make_quota("countHardLimit=100");
    cr_assert_eq(create_many(1), 1);
    cr_expect(prep_can_accept_request(leader->prep));
    cr_assert_eq(ask_one(make_set(LIMITS, "countHardLimit=3", -1)), ZK_OK);
    deliver(leader, 1);
    cr_expect_not(prep_can_accept_request(leader->prep));
    deliver(leader, 1);
    cr_assert(prep_can_accept_request(leader->prep));
    cr_expect_eq(create_many(5), 1);
    cr_assert_eq(ask_delete(leader, LIMITS), ZK_OK);
    abandon(leader);
    cr_expect(prep_can_accept_request(leader->prep));
}

Test(znode_prep_quota,
     ephemeral_quota_stops_applying_when_deleted_while_writes_are_pending)
{
    struct client_request limits = create(LIMITS, "countHardLimit=5");

    make("/q", "");
    make("/zookeeper/quota/q", "");
    limits.create.flags = ZK_EPHEMERAL;
    cr_assert_eq(ask_one(limits), ZK_OK);
    deliver_all(leader);
    /* Requests wait for this close only if the quotas are enforced. */
    leader->context.hard_quotas = false;
    ask_close(leader, 7);
    leader->context.hard_quotas = true;
    cr_assert_eq(create_many(2), 2);
    deliver(leader, 1);
    cr_expect_eq(create_many(10), 10);
    deliver_all(leader);
}

Test(znode_prep_quota, only_configured_administrators_can_change_quotas)
{
    struct zk_auth ops = make_auth("digest", "ops:1");

    make_quota("countHardLimit=3");
    leader->context.administrators = text("digest:ops:1\n");
    cr_expect_eq(ask_delete(leader, LIMITS), ZK_NO_AUTH);
    cr_expect_eq(ask_one(make_set(LIMITS, "", -1)), ZK_NO_AUTH);
    cr_expect_eq(ask_one(create("/zookeeper/quota/other", "")), ZK_NO_AUTH);
    cr_expect_eq(
        ask_create(leader, "/zookeeper/quota/", ZK_PERSISTENT_SEQUENTIAL),
        ZK_NO_AUTH);
    leader->context.author = (struct acl_author){&ops, 1, 0};
    cr_expect_eq(ask_delete(leader, LIMITS), ZK_OK);
}
