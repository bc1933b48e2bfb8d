/* Tests the cache of the encoded names of a znode's children. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "base/prng.h"
#include "replica/replica_internal.h"
#include "tests/unit/replica/rig.h"

/* A name has five digits, and its length takes four bytes. */
enum { CHILDREN = 2 * TREE_MANY_CHILDREN, LIST_BYTES = 9 * CHILDREN };

static struct rig rig;
static struct test_client *client;

static void begin(void)
{
    rig_init(&rig);
    rig.config.child_names_memory_max = 2 * (uint64_t)LIST_BYTES;
}

static void end(void)
{
    rig_finish(&rig);
}

TestSuite(replica_cached_names, .init = begin, .fini = end);

static void serve(void)
{
    rig_serve(&rig);
    client = rig_connect(&rig);
}

static const struct znode *find(const char *path)
{
    return tree_find(rig.replica->tree, slice_from_text(path));
}

/* Creates the child with this number, or deletes the child if it exists. */
static void toggle(const char *parent, int number)
{
    char path[32];

    (void)snprintf(path, sizeof(path), "%s/%05d", parent, number);
    rig_ask(&rig, client,
            find(path) != NULL ? request_delete(path, -1)
                               : request_create(path, "", ZK_PERSISTENT));
}

static void create_group(const char *path)
{
    rig_ask(&rig, client, request_create(path, "", ZK_PERSISTENT));
    for (int number = 0; number < CHILDREN; number++) {
        toggle(path, number);
    }
}

static bool is_cached(const char *path)
{
    return !slice_is_absent(tree_cached_names(rig.replica->tree, find(path)));
}

static const char *list(const char *path, enum zk_op op)
{
    buf_clear(&client->text);
    rig_ask(&rig, client,
            (struct client_request){
                .op = op, .path_watch = {.path = slice_from_text(path)}});
    return buf_text(&client->text);
}

/* Checks that the reply names exactly the current children. */
static void expect_children(const char *path, enum zk_op op)
{
    const char *reply = list(path, op), *names = strchr(reply, '(');
    const struct znode *child = NULL;
    size_t count = 0;

    cr_assert_not_null(names, "%s", reply);
    while ((child = znode_child_next(find(path), child)) != NULL) {
        count += memmem(names, strlen(names), znode_name(child).ptr, 5) != NULL;
    }
    cr_assert_eq(count, znode_children_count(find(path)), "%s", reply);
    cr_assert_eq(strcspn(names, ")") / 6, count, "%s", reply);
}

static void check_random_changes(void)
{
    struct prng prng;

    prng_init(&prng, 1);
    serve();
    create_group("/a");
    for (int i = 0; i < 100; i++) {
        toggle("/a", (int)prng_below(&prng, CHILDREN));
        cr_assert_not(is_cached("/a"));
        expect_children("/a", i % 2 ? ZK_OP_GET_CHILDREN : ZK_OP_GET_CHILDREN2);
        cr_assert(is_cached("/a"));
        expect_children("/a", ZK_OP_GET_CHILDREN);
        expect_children("/a", ZK_OP_GET_CHILDREN2);
    }
}

Test(replica_cached_names, a_list_is_current_after_every_change)
{
    check_random_changes();
}

Test(replica_cached_names, a_list_that_takes_several_steps_is_cached_too)
{
    rig.config.slice_units = 16;
    check_random_changes();
}

Test(replica_cached_names, the_least_recently_read_list_is_discarded)
{
    static const char *const reads[] = {"/a", "/b", "/a", "/c"};

    serve();
    create_group("/a");
    create_group("/b");
    create_group("/c");
    for (size_t i = 0; i < sizeof(reads) / sizeof(*reads); i++) {
        expect_children(reads[i], ZK_OP_GET_CHILDREN);
    }
    cr_assert(is_cached("/a") && !is_cached("/b") && is_cached("/c"));
    tree_trim_cached_names(rig.replica->tree, LIST_BYTES);
    cr_assert(!is_cached("/a") && is_cached("/c"));
}

Test(replica_cached_names, a_list_beyond_the_memory_limit_is_read_uncached)
{
    rig.config.child_names_memory_max = LIST_BYTES - 1;
    serve();
    create_group("/a");
    expect_children("/a", ZK_OP_GET_CHILDREN);
    cr_assert_not(is_cached("/a"));
}

Test(replica_cached_names, the_reply_size_limit_applies_to_a_cached_list)
{
    /* The limit admits the names, but not the stat of getChildren2. */
    rig.config.reply_size_max = LIST_BYTES + ZK_STAT_SIZE;
    serve();
    create_group("/a");
    expect_children("/a", ZK_OP_GET_CHILDREN);
    cr_assert(is_cached("/a"));
    cr_assert_not_null(strstr(list("/a", ZK_OP_GET_CHILDREN2), " -5\n"));
}
