/* Tests that a leader with a wrong bit in its tree aborts instead of proposing
 * a transaction that no intact server can apply. */
#include <criterion/criterion.h>
#include <signal.h>

#include "leader.h"

#include "base/check.h"
#include "znode/tree_internal.h"

static struct leader *leader;

static void discard_report(const char *report, size_t len)
{
    (void)report;
    (void)len;
}

static void begin(void)
{
    leader = leader_create();
    cr_assert_eq(ask_create(leader, "/a", 0), ZK_OK);
    cr_assert_eq(ask_create(leader, "/a/b", 0), ZK_OK);
    deliver_all(leader);
    check_set_writer(discard_report);
}

TestSuite(znode_prep_corruption, .init = begin);

static struct znode *znode_at(const char *path)
{
    return tree_find_mutable(leader->world.tree, text(path));
}

static void remove_recursively(const char *path)
{
    (void)ask(leader,
              &(struct client_request){.op = ZK_OP_REMOVE_RECURSIVE,
                                       .remove_recursive = {text(path), 100}});
}

/* With some of the seeds, the empty path has the root's bucket and filter. */
Test(znode_prep_corruption, the_empty_path_is_not_a_memory_error)
{
    for (uint64_t seed = 0; seed < 20000; seed++) {
        struct tree *tree = tree_create(seed);

        cr_assert_null(tree_find_checked(tree, text("")));
        tree_destroy(tree);
    }
    leader_destroy(leader);
}

Test(znode_prep_corruption, create_with_a_wrong_hash, .signal = SIGABRT)
{
    znode_at("/a/b")->link.hash ^= 1U << 20;
    (void)ask_create(leader, "/a/b", 0);
}

Test(znode_prep_corruption, create_with_a_wrong_filter)
{
    struct hash_bucket *bucket = hash_table_bucket(&leader->world.tree->nodes,
                                                   znode_at("/a/b")->link.hash);

    for (unsigned bit = 0; bit < 64; bit++) {
        bucket->bits ^= UINT64_C(1) << bit;
        cr_assert_eq(ask_create(leader, "/a/b", 0), ZK_NODE_EXISTS);
        bucket->bits ^= UINT64_C(1) << bit;
    }
    leader_destroy(leader);
}

Test(znode_prep_corruption, create_with_a_wrong_pointer, .signal = SIGABRT)
{
    struct znode *node = znode_at("/a/b");
    struct hash_link stray = {.hash = node->link.hash ^ 1};

    hash_table_bucket(&leader->world.tree->nodes, node->link.hash)->first =
        &stray;
    (void)ask_create(leader, "/a/b", 0);
}

Test(znode_prep_corruption, delete_with_a_count_of_zero, .signal = SIGABRT)
{
    znode_at("/a")->children_count ^= 1;
    (void)ask_delete(leader, "/a");
}

Test(znode_prep_corruption, delete_after_pending_deletes, .signal = SIGABRT)
{
    cr_assert_eq(ask_create(leader, "/a/c", 0), ZK_OK);
    cr_assert_eq(ask_create(leader, "/a/d", 0), ZK_OK);
    deliver_all(leader);
    znode_at("/a")->children_count ^= 1;
    cr_assert_eq(ask_delete(leader, "/a/b"), ZK_OK);
    cr_assert_eq(ask_delete(leader, "/a/c"), ZK_OK);
    (void)ask_delete(leader, "/a");
}

Test(znode_prep_corruption, removal_with_a_count_of_zero, .signal = SIGABRT)
{
    znode_at("/a")->children_count ^= 1;
    remove_recursively("/a");
}

Test(znode_prep_corruption, removal_with_a_hidden_child, .signal = SIGABRT)
{
    znode_at("/a/b")->link.hash ^= 1U << 20;
    remove_recursively("/a");
}
