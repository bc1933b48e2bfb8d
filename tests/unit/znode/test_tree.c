/* Tests of the tree itself. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "fixture.h"

#include "base/mem.h"

static struct world world;

static void setup(void)
{
    world_init(&world, 42);
}

static void teardown(void)
{
    world_finish(&world);
}

TestSuite(znode_tree, .init = setup, .fini = teardown);

Test(znode_tree, new_tree_has_the_same_built_in_znodes_as_zookeeper)
{
    struct {
        const char *path;
        int32_t children, cversion, aversion, perms;
    } rows[] = {
        {"/", 1, -1, 0, ZK_PERM_ALL},
        {"/zookeeper", 2, -2, 0, ZK_PERM_ALL},
        {"/zookeeper/quota", 0, 0, 0, ZK_PERM_ALL},
        {"/zookeeper/config", 0, 0, -1, ZK_PERM_READ},
    };

    cr_assert_eq(tree_count(world.tree), 5);
    cr_assert_eq(tree_data_size(world.tree), 44);
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct zk_stat stat = stat_of(&world, rows[i].path);
        size_t count;
        const struct zk_acl *acl = tree_acl(
            world.tree, znode_acl_id(find(&world, rows[i].path)), &count);

        cr_assert_eq(stat.num_children, rows[i].children);
        cr_assert_eq(stat.cversion, rows[i].cversion);
        cr_assert_eq(stat.aversion, rows[i].aversion);
        cr_assert_eq(stat.version, 0);
        cr_assert_eq(stat.data_length, 0);
        cr_assert_eq(stat.czxid | stat.mzxid | stat.pzxid, 0);
        cr_assert(data_is(&world, rows[i].path, ""));
        cr_assert_eq(count, 1);
        cr_assert_eq(acl->perms, rows[i].perms);
        cr_assert(slice_equal_text(acl->id.scheme, "world"));
        cr_assert(slice_equal_text(acl->id.id, "anyone"));
    }
}

Test(znode_tree, lookup_finds_only_existing_paths)
{
    const char *missing[] = {"",     "a",       "//",  "/a/",         "/ab",
                             "/a/b", "/a//b",   "//a", "/zookeeperx", "/a/c/",
                             "/c",   "/a/c/d/e"};

    apply_create(&world, "/a", "1", 0);
    apply_create(&world, "/a/c", "2", 0);
    apply_create(&world, "/a/c/d", "3", 0);
    cr_assert(data_is(&world, "/a", "1"));
    cr_assert(data_is(&world, "/a/c", "2"));
    cr_assert(data_is(&world, "/a/c/d", "3"));
    for (size_t i = 0; i < sizeof(missing) / sizeof(missing[0]); i++) {
        cr_assert_null(find(&world, missing[i]), "%s", missing[i]);
    }
    cr_assert(slice_equal_text(znode_name(find(&world, "/a/c/d")), "d"));
    cr_assert_eq(znode_name(find(&world, "/")).len, 0);
    cr_assert_eq(znode_parent(find(&world, "/a/c/d")), find(&world, "/a/c"));
    cr_assert_null(znode_parent(find(&world, "/")));
    cr_assert(slice_equal_text(znode_path(find(&world, "/a/c/d"), world.arena),
                               "/a/c/d"));
    cr_assert(
        slice_equal_text(znode_path(find(&world, "/"), world.arena), "/"));
}

Test(znode_tree,
     resizing_znode_data_keeps_the_data_and_the_size_accounting_correct)
{
    static const size_t sizes[] = {0,    1,    11,   12,      13,  14,  100,
                                   1023, 1024, 1025, 1000000, 0,   200, 2000,
                                   1999, 12,   1,    65536,   1024};
    char *bytes = mem_alloc(1000000);

    memset(bytes, 'x', 1000000);
    for (size_t first = 0; first < 5; first++) {
        uint64_t owners[] = {0, 7, ZK_OWNER_CONTAINER, zk_owner_from_ttl(5), 0};
        uint64_t size = 44 + 5, memory = tree_memory(world.tree);

        apply_create(&world, "/node", first == 4 ? NULL : "data",
                     owners[first]);
        for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
            struct txn txn =
                txn_set(&world, "/node", slice_make(bytes, sizes[i]));
            struct slice data;

            bytes[0] = (char)('a' + i);
            apply(&world, &txn);
            data = znode_data(find(&world, "/node"));
            cr_assert(slice_equal(data, slice_make(bytes, sizes[i])));
            cr_assert_not(slice_is_absent(data));
            cr_assert_eq(tree_data_size(world.tree), size + sizes[i]);
            cr_assert_gt(tree_memory(world.tree), memory + sizes[i]);
            cr_assert_lt(tree_memory(world.tree), memory + sizes[i] + 200);
            cr_assert(
                slice_equal_text(znode_name(find(&world, "/node")), "node"));
        }
        apply_set(&world, "/node", NULL);
        cr_assert(data_is(&world, "/node", NULL));
        cr_assert_eq(stat_of(&world, "/node").data_length, 0);
        apply_delete(&world, "/node");
        cr_assert_eq(tree_data_size(world.tree), 44);
        cr_assert_eq(tree_memory(world.tree), memory);
    }
    mem_free(bytes);
}

Test(znode_tree, iteration_visits_each_child_or_descendant_exactly_once)
{
    char path[64];
    size_t children = 0;
    size_t all = 0;

    apply_create(&world, "/a", "", 0);
    for (int i = 0; i < 10; i++) {
        (void)snprintf(path, sizeof(path), "/a/%d", i);
        apply_create(&world, path, "", 0);
        for (int j = 0; j < i; j++) {
            (void)snprintf(path, sizeof(path), "/a/%d/%d", i, j);
            apply_create(&world, path, "", 1 + (uint64_t)j);
        }
    }
    apply_create(&world, "/b", "", 0);
    for (const struct znode *at = znode_child_next(find(&world, "/a"), NULL);
         at != NULL; at = znode_child_next(find(&world, "/a"), at)) {
        cr_assert_eq(znode_parent(at), find(&world, "/a"));
        cr_assert_eq(znode_children_count(at), children++);
    }
    cr_assert_eq(children, 10);
    for (const struct znode *at = find(&world, "/a"); at != NULL;
         at = znode_walk_next(find(&world, "/a"), at)) {
        cr_assert_neq(at, find(&world, "/b"));
        all++;
    }
    cr_assert_eq(all, 1 + 10 + 45);
    cr_assert_null(znode_child_next(find(&world, "/a/3/1"), NULL));
    cr_assert_null(znode_walk_next(find(&world, "/a/0"), find(&world, "/a/0")));
}

Test(znode_tree, children_can_be_deleted_in_any_order)
{
    const char *orders[] = {"abc", "acb", "bac", "bca", "cab", "cba"};

    apply_create(&world, "/p", "", 0);
    for (size_t i = 0; i < 6; i++) {
        apply_create(&world, "/p/a", "", 0);
        apply_create(&world, "/p/b", "", 0);
        apply_create(&world, "/p/c", "", 0);
        for (size_t j = 0; j < 3; j++) {
            char path[] = "/p/x";
            size_t count = 0;

            path[3] = orders[i][j];
            apply_delete(&world, path);
            for (const struct znode *at =
                     znode_child_next(find(&world, "/p"), NULL);
                 at != NULL; at = znode_child_next(find(&world, "/p"), at)) {
                count++;
            }
            cr_assert_eq(count, 2 - j);
        }
    }
    cr_assert_eq(stat_of(&world, "/p").cversion, 36);
}

/* Checks every list size, a load from a checkpoint, and the final cleanup. */
Test(znode_tree, long_child_list_is_reported_only_once)
{
    struct world world, again;
    struct disk *disk = disk_create();
    char path[64];

    world_init(&world, 1);
    world_init(&again, 2);
    tree_set_long_list_threshold(world.tree, 2000);
    tree_set_long_list_threshold(again.tree, 2000);
    apply_create(&world, "/p", "", 0);
    for (int i = 0; i < 300; i++) {
        const struct znode *parent = find(&world, "/p");
        const struct znode *is_long;

        (void)snprintf(path, sizeof(path), "/p/%06d", i);
        apply_create(&world, path, "", 0);
        cr_assert_eq(tree_child_list_bytes(world.tree, parent),
                     ((size_t)i + 1) * 10);
        is_long = tree_next_long_child_list(world.tree);
        cr_assert_eq(is_long, i == 199 ? parent : NULL);
    }
    cr_assert_eq(tree_long_list_count(world.tree), 1);
    disk_take(disk, &world, 50);
    disk_load(disk, &again);
    cr_assert_eq(tree_child_list_bytes(again.tree, find(&again, "/p")), 3000);
    cr_assert_eq(tree_next_long_child_list(again.tree), find(&again, "/p"));
    cr_assert_null(tree_next_long_child_list(again.tree));
    for (int i = 0; i < 300; i++) {
        (void)snprintf(path, sizeof(path), "/p/%06d", i);
        apply_delete(&world, path);
        cr_assert_eq(tree_long_list_count(world.tree), i < 150 ? 1 : 0);
    }
    apply_delete(&world, "/p");
    cr_assert_null(tree_next_long_child_list(world.tree));
    disk_destroy(disk);
    world_finish(&world);
    world_finish(&again);
}
