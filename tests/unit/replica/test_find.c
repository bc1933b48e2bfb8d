/* Tests the find operation: paginated results, subtree totals and ACL
 * checks. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "tests/unit/replica/rig.h"

#include "base/mem.h"
#include "proto/find.h"

static struct rig rig;
static struct test_client *client;

static void begin(void)
{
    rig_init(&rig);
    rig_serve(&rig);
    client = rig_connect(&rig);
}

static void end(void)
{
    rig_finish(&rig);
}

TestSuite(replica_find, .init = begin, .fini = end);

static struct client_request request_find(const char *path)
{
    struct client_request request = {.op = ZK_OP_FIND};

    find_request_init(&request.find, slice_from_text(path));
    return request;
}

/* Restarts the replica with a page size of `nodes` znodes. */
static void use_pages(uint32_t nodes)
{
    rig_crash(&rig, 0);
    rig.config.slice_units = 4 * nodes;
    rig_serve(&rig);
    client = rig_connect(&rig);
}

static void make_tree(void)
{
    rig_make(&rig, client, "/a", "x");
    rig_make(&rig, client, "/a/b", "yy");
    rig_make(&rig, client, "/a/b/c", "needle");
    rig_make(&rig, client, "/a/d", NULL);
    rig_make(&rig, client, "/e", "");
}

Test(replica_find, lists_znodes_with_their_type_and_size)
{
    struct client_request request = request_find("/a");

    make_tree();
    rig_ask(&rig, client, request_create("/a/e-", "", ZK_EPHEMERAL_SEQUENTIAL));
    buf_clear(&client->text);
    rig_ask(&rig, client, request);
    rig_ask(&rig, client, request_find("/missing"));
    request.find.kinds = ZK_FIND_EPHEMERAL;
    rig_ask(&rig, client, request);
    request.find.kinds = 64;
    rig_ask(&rig, client, request);
    rig_expect(client, "7 find z7 /a:1:1:1 /a/b:1:1:2 /a/b/c:1:1:6 /a/d:1:1:0"
                       " /a/e-0000000002:2:1:0 visited=5\n"
                       "8 find z7 -101\n"
                       "9 find z7 /a/e-0000000002:2:1:0 visited=5\n"
                       "10 find z7 -8\n");
}

Test(replica_find, returns_subtree_totals_at_the_requested_depth)
{
    struct client_request request = request_find("/a");

    make_tree();
    request.find.depth = 1;
    rig_ask(&rig, client, request);
    request.find.depth = 0;
    rig_ask(&rig, client, request);
    request.find.size_min = 2;
    request.find.depth = 1;
    rig_ask(&rig, client, request);
    rig_expect(client, "6 find z6 /a:1:1:1 /a/b:1:2:8 /a/d:1:1:0 visited=4\n"
                       "7 find z6 /a:1:4:9 visited=4\n"
                       "8 find z6 /a/b:1:2:8 visited=4\n");
}

Test(replica_find, next_page_continues_where_the_previous_page_ended)
{
    struct client_request request = request_find("/a");

    use_pages(3);
    make_tree();
    rig_ask(&rig, client, request);
    request.find.walk = 1;
    rig_make(&rig, client, "/a/f", "");
    rig_ask(&rig, client, request_delete("/a/d", -1));
    rig_ask(&rig, client, request);
    rig_ask(&rig, client, request); /* the walk has already finished */
    rig_expect(client,
               "6 find z6 /a:1:1:1 /a/b:1:1:2 /a/b/c:1:1:6 visited=3 walk=1\n"
               "8 delete z8\n"
               "9 find z8 /a/f:1:1:0 visited=1\n"
               "10 find z8 -7\n");
}

Test(replica_find, subtree_totals_can_be_split_across_pages)
{
    struct client_request request = request_find("/a");

    use_pages(2);
    make_tree();
    request.find.depth = 1;
    rig_ask(&rig, client, request);
    request.find.walk = 1;
    rig_ask(&rig, client, request);
    rig_expect(client, "6 find z6 /a:1:1:1 /a/b:1:1:2 visited=2 walk=1\n"
                       "7 find z6 /a/b:1:1:6 /a/d:1:1:0 visited=2\n");
}

Test(replica_find, another_connection_cannot_continue_a_search)
{
    struct client_request request = request_find("/");
    struct test_client *other;

    use_pages(2);
    make_tree();
    other = rig_connect(&rig);
    rig_ask(&rig, client, request);
    request.find.walk = 1;
    rig_ask(&rig, other, request);
    rig_expect(other, "1 find z7 -7\n");
}

/* Each client may have several walks. A new walk does not evict active walks,
 * so some walks always finish regardless of how many are started. */
Test(replica_find, only_idle_searches_are_evicted_for_a_new_search)
{
    struct client_request request = request_find("/");

    use_pages(2);
    make_tree();
    for (int i = 0; i < 32; i++) {
        rig_ask(&rig, client, request);
    }
    rig_pass(&rig, 1000);
    request.find.walk = 2;
    rig_ask(&rig, client, request);
    buf_clear(&client->text);
    request.find.walk = 0;
    rig_ask(&rig, client, request);
    request.find.walk = -1;
    rig_ask(&rig, client, request);
    rig_pass(&rig, 1000);
    rig_ask(&rig, client, request);
    request.find.walk = 1;
    rig_ask(&rig, client, request);
    request.find.walk = 2;
    rig_ask(&rig, client, request);
    rig_expect(client, "39 find z6 visited=0 walk=-1\n"
                       "40 find z6 visited=0 walk=-1\n"
                       "41 find z6 /:1:1:0 /zookeeper:1:1:0 visited=2 walk=36\n"
                       "42 find z6 -7\n"
                       "43 find z6 /a:1:1:1 /a/b:1:1:2 visited=2 walk=2\n");
}

Test(replica_find, shows_only_what_the_client_may_read)
{
    static const struct zk_acl nobody[] = {
        {ZK_PERM_ALL, {SLICE_LITERAL("digest"), SLICE_LITERAL("x:y")}}};
    struct client_request close_b = {
        .op = ZK_OP_SET_ACL, .set_acl = {SLICE_LITERAL("/a/b"), nobody, 1, -1}};
    struct client_request request = request_find("/a");

    make_tree();
    rig_ask(&rig, client, close_b);
    buf_clear(&client->text);
    rig_ask(&rig, client, request); /* shows /a/b but not its children */
    request.find.size_max = 1000;
    rig_ask(&rig, client, request);
    request.find.size_max = INT64_MAX;
    request.find.depth = 1;
    rig_ask(&rig, client, request);
    rig_ask(&rig, client, request_find("/a/b"));
    rig_expect(client, "7 find z7 /a:1:1:1 /a/b:0:1:0 /a/d:1:1:0 visited=3"
                       " unreadable=1\n"
                       "8 find z7 /a:1:1:1 /a/d:1:1:0 visited=3 unreadable=1\n"
                       "9 find z7 /a:1:1:1 /a/b:0:1:0 /a/d:1:1:0 visited=3"
                       " unreadable=1\n"
                       "10 find z7 -102\n");
}

Test(replica_find, skips_a_subtree_that_becomes_unreadable_between_pages)
{
    static const struct zk_acl nobody[] = {
        {ZK_PERM_ALL, {SLICE_LITERAL("digest"), SLICE_LITERAL("x:y")}}};
    struct client_request close_b = {
        .op = ZK_OP_SET_ACL, .set_acl = {SLICE_LITERAL("/a/b"), nobody, 1, -1}};
    struct client_request request = request_find("/a");

    use_pages(2);
    make_tree();
    rig_ask(&rig, client, request);
    rig_ask(&rig, client, close_b);
    buf_clear(&client->text);
    request.find.walk = 1;
    rig_ask(&rig, client, request);
    rig_expect(client, "8 find z7 /a/d:1:1:0 visited=1 unreadable=1\n");
}

/* Each page searches only part of the data, and the search text straddles the
 * boundary between two parts. */
Test(replica_find, text_search_in_a_large_znode_continues_across_pages)
{
    enum { SIZE = 100000 };
    struct client_request request = request_find("/n");
    char *data = mem_zalloc(SIZE + 1);
    int pages = 0;

    use_pages(4);
    memset(data, 'x', SIZE);
    memcpy(data + 4 * 512 * 20 - 3, "needle", 6);
    rig_make(&rig, client, "/n", data);
    request.find.text = SLICE_LITERAL("needle");
    do {
        buf_clear(&client->text);
        rig_ask(&rig, client, request);
        rig_pass(&rig, 20); /* the request may be deferred */
        request.find.walk = 1;
        pages++;
    } while (strstr(buf_text(&client->text), "walk=1") != NULL);
    cr_assert_not_null(strstr(buf_text(&client->text), "/n:1:1:100000"));
    cr_assert_geq(pages, 20);
    mem_free(data);
}
