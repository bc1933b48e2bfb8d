/* Writes a snapshot one znode at a time while the tree changes. Replaying the
 * transactions since the start of the snapshot must reproduce the tree
 * exactly. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "fixture.h"

#include "base/mem.h"
#include "base/prng.h"
#include "proto/path.h"
#include "tests/support/disk_samples.h"
#include "tests/support/step.h"

enum {
    PATHS = 14, /* Two names on each of three levels. */
    CHANGES_MAX = 4000,
    GONE_MAX = PATHS,
    SESSIONS = 2,
    RUNS = 400,
};

struct change {
    zxid_t zxid;
    struct txn txn;
    const char *gone[GONE_MAX]; /* The ephemerals of a closed session. */
    size_t gone_count;
};

struct run {
    struct world world;
    struct prng prng;
    struct change *changes;
    size_t changes_count;
    struct buf snapshot;
};

static char paths[PATHS][8];
static struct zk_acl acls[3];

static void make_paths(void)
{
    size_t count = 0;

    for (size_t parent = 0; count < PATHS; parent++) {
        for (char name = 'a'; name <= 'b'; name++) {
            (void)snprintf(paths[count++], sizeof(paths[0]), "%.5s/%c",
                           parent == 0 ? "" : paths[parent - 1], name);
        }
    }
    for (int i = 0; i < 3; i++) {
        acls[i] = (struct zk_acl){1 + i, {text("digest"), text("u:p")}};
    }
}

static size_t draw(struct run *run, size_t below)
{
    return (size_t)prng_below(&run->prng, below);
}

static void note_ephemerals(const struct run *run, struct change *change)
{
    for (size_t i = 0; i < PATHS; i++) {
        const struct znode *node = find(&run->world, paths[i]);

        if (node != NULL && znode_owner(node) == change->txn.session_id) {
            change->gone[change->gone_count++] = paths[i];
        }
    }
}

static bool draw_create(struct run *run, const char *path, struct txn *txn)
{
    const struct znode *parent =
        tree_find(run->world.tree, path_parent(text(path)));

    if (parent == NULL || find(&run->world, path) != NULL ||
        zk_owner_kind(znode_owner(parent)) == ZK_NODE_EPHEMERAL) {
        return false;
    }
    *txn = txn_create(&run->world, path, draw(run, 2) == 0 ? "x" : NULL,
                      draw(run, SESSIONS + 1));
    txn->create.acl = &acls[draw(run, 3)];
    return true;
}

/* Generates a random valid transaction. Returns false if this try found
 * none. */
static bool draw_txn(struct run *run, struct change *change)
{
    const char *path = paths[draw(run, PATHS)];
    const struct znode *node = find(&run->world, path);
    struct txn *txn = &change->txn;

    if (draw(run, 12) == 0) {
        txn->op = txn->request_op = ZK_OP_CLOSE_SESSION;
        txn->session_id = 1 + draw(run, SESSIONS);
        note_ephemerals(run, change);
        return true;
    }
    if (node == NULL) {
        return draw_create(run, path, txn);
    }
    if (znode_children_count(node) == 0 && draw(run, 2) == 0) {
        *txn = txn_delete(path);
    } else if (draw(run, 2) == 0) {
        *txn = txn_set(&run->world, path, text("changed"));
    } else {
        txn->op = txn->request_op = ZK_OP_SET_ACL;
        txn->set_acl.path = text(path);
        txn->set_acl.acl = &acls[draw(run, 3)];
        txn->set_acl.acl_count = 1;
        txn->set_acl.version = znode_aversion(node) + 1;
    }
    return true;
}

static void change(struct run *run, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct change *next = &run->changes[run->changes_count];

        *next = (struct change){0};
        if (draw_txn(run, next)) {
            cr_assert_lt(run->changes_count, CHANGES_MAX - 1);
            run->world.time_ms += 10;
            next->txn.time_ms = run->world.time_ms;
            apply(&run->world, &next->txn);
            next->zxid = run->world.zxid;
            run->changes_count++;
        }
    }
}

/* Writes a subtree as ZooKeeper does: a znode and the names of its children are
 * copied together, and each child is copied at a later time. */
static void write_node(struct run *run, const char *path)
{
    const struct znode *node = find(&run->world, path);
    char children[PATHS + 4][16];
    struct znode_record record;
    struct buf scratch = {0};
    size_t count = 0;

    if (node == NULL) {
        return;
    }
    tree_fill_znode_record(run->world.tree, node, &scratch, &record);
    record_put_znode(&run->snapshot, &record);
    for (const struct znode *child = znode_child_next(node, NULL);
         child != NULL; child = znode_child_next(node, child)) {
        struct slice name = znode_name(child);

        (void)snprintf(children[count++], sizeof(children[0]), "%s/%.*s",
                       path[1] == '\0' ? "" : path, (int)name.len, name.ptr);
    }
    buf_deinit(&scratch);
    for (size_t i = 0; i < count; i++) {
        change(run, draw(run, 8));
        if (strncmp(children[i], "/zookeeper", 10) != 0) {
            write_node(run, children[i]);
        }
    }
}

static void replay(const struct run *run, struct world *copy, size_t from)
{
    struct slice left = buf_bytes(&run->snapshot);
    struct record_entry entry;
    struct znode_record record;

    tree_load_begin(copy->tree);
    while (record_next(&left, &entry) == 0) {
        cr_assert_eq(record_get_znode(&entry, copy->arena, &record), 0);
        cr_assert_eq(tree_load(copy->tree, &record), 0);
    }
    tree_load_end(copy->tree);
    for (size_t i = from; i < run->changes_count; i++) {
        const struct change *change = &run->changes[i];

        for (size_t j = 0; j < change->gone_count; j++) {
            struct txn gone = txn_delete(change->gone[j]);

            tree_replay(copy->tree, change->zxid, &gone, copy->arena);
        }
        tree_replay(copy->tree, change->zxid, &change->txn, copy->arena);
    }
}

Test(znode_replay, fuzzy_snapshot_plus_log_reproduces_the_exact_tree)
{
    size_t fuzzy = 0;

    make_paths();
    for (unsigned seed = 0; seed < RUNS; seed += test_step()) {
        struct run run = {.changes = MEM_ARRAY(struct change, CHANGES_MAX)};
        struct world copy;
        size_t from;

        world_init(&run.world, seed);
        world_init(&copy, seed + 1);
        prng_init(&run.prng, seed);
        change(&run, 100);
        from = run.changes_count;
        write_node(&run, "/");
        fuzzy += run.changes_count - from;
        change(&run, draw(&run, 10));
        replay(&run, &copy, from);
        assert_same_tree(&run.world, &copy);
        world_finish(&run.world);
        world_finish(&copy);
        buf_deinit(&run.snapshot);
        mem_free(run.changes);
    }
    cr_assert_gt(fuzzy, 1000 / test_step());
}

/* ZooKeeper 3.3 did not log the parent's counter. */
Test(znode_replay,
     create_txn_without_the_parents_sequence_counter_increments_it_by_one)
{
    struct world world;
    struct txn txn;

    world_init(&world, 1);
    apply_create(&world, "/a", "", 0);
    txn = txn_create(&world, "/a/b", "", 0);
    txn.create.parent_sequence = 0;
    tree_replay(world.tree, 9, &txn, world.arena);
    tree_replay(world.tree, 9, &txn, world.arena);
    cr_assert_eq(znode_sequence(find(&world, "/a")), 2);
    world_finish(&world);
}

Test(znode_replay, built_in_znodes_are_not_deleted_or_duplicated)
{
    struct world world;
    struct txn txn = txn_delete("/zookeeper");

    world_init(&world, 1);
    tree_replay(world.tree, 9, &txn, world.arena);
    txn = txn_delete("/");
    tree_replay(world.tree, 9, &txn, world.arena);
    txn = txn_create(&world, "/zookeeper/config", "", 0);
    tree_replay(world.tree, 9, &txn, world.arena);
    cr_assert_eq(tree_count(world.tree), 5);
    world_finish(&world);
}

Test(znode_replay, every_transaction_type_replays_without_a_crash)
{
    struct world world;
    size_t count;
    const struct txn *samples = sample_txns(&count);

    world_init(&world, 1);
    for (size_t i = 0; i < count; i++) {
        tree_replay(world.tree, 9 + i, &samples[i], world.arena);
    }
    cr_assert_neq(find(&world, "/m"), find(&world, "/t"));
    world_finish(&world);
}
