/* Tests traversals of a tree that changes between the steps. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "fixture.h"

#include "base/prng.h"
#include "tests/support/step.h"
#include "znode/cursor.h"

static struct world world;

static void begin(void)
{
    world_init(&world, 1);
}

static void end(void)
{
    world_finish(&world);
}

TestSuite(znode_cursor, .init = begin, .fini = end);

/* Takes count steps, and appends the paths. */
static void walk(struct tree_cursor *cursor, int count, struct buf *paths)
{
    while (cursor->next != NULL && count-- > 0) {
        struct slice path = znode_path(cursor->next, world.arena);

        buf_append(paths, path);
        buf_append_text(paths, " ");
        tree_cursor_advance(cursor, true);
    }
}

static void expect(struct buf *paths, const char *wanted)
{
    cr_assert_str_eq(buf_text(paths), wanted);
    buf_deinit(paths);
}

Test(znode_cursor, visits_a_subtree_in_preorder)
{
    struct tree_cursor cursor;
    struct buf paths = {0};

    apply_create(&world, "/a", "", 0);
    apply_create(&world, "/a/y", "", 0);
    apply_create(&world, "/a/x", "", 7);
    apply_create(&world, "/a/y/z", "", 0);
    apply_create(&world, "/b", "", 0);
    tree_cursor_open(world.tree, &cursor, find(&world, "/a"));
    walk(&cursor, 100, &paths);
    cr_assert_eq(cursor.depth, 0);
    expect(&paths, "/a /a/y /a/y/z /a/x ");
    tree_cursor_close(&cursor);
}

Test(znode_cursor, skipped_subtree_is_not_visited)
{
    struct tree_cursor cursor;
    struct buf paths = {0};

    apply_create(&world, "/a", "", 0);
    apply_create(&world, "/a/x", "", 0);
    apply_create(&world, "/a/x/1", "", 0);
    apply_create(&world, "/a/x/1/2", "", 0);
    apply_create(&world, "/a/y", "", 0);
    tree_cursor_open(world.tree, &cursor, find(&world, "/a"));
    walk(&cursor, 3, &paths);
    cr_assert_eq(cursor.depth, 3);
    tree_cursor_skip_subtree(&cursor, find(&world, "/a/x"));
    cr_assert_eq(cursor.depth, 1);
    walk(&cursor, 100, &paths);
    expect(&paths, "/a /a/x /a/x/1 /a/y ");
    tree_cursor_close(&cursor);
}

Test(znode_cursor, advances_when_its_next_znode_is_deleted)
{
    struct tree_cursor cursor;
    struct buf paths = {0};

    apply_create(&world, "/a", "", 0);
    apply_create(&world, "/a/x", "", 0);
    apply_create(&world, "/a/x/1", "", 0);
    apply_create(&world, "/b", "", 0);
    tree_cursor_open(world.tree, &cursor, find(&world, "/a"));
    walk(&cursor, 2, &paths);
    apply_delete(&world, "/a/x/1"); /* This is the cursor's next znode. */
    apply_delete(&world, "/a/x");
    cr_assert_null(cursor.next); /* The cursor does not move on to /b. */
    apply_delete(&world, "/a");
    walk(&cursor, 100, &paths);
    cr_assert_not(cursor.lost);
    expect(&paths, "/a /a/x ");
    tree_cursor_close(&cursor);
}

Test(znode_cursor, unfinished_cursor_is_invalidated_by_a_tree_reload)
{
    struct tree_cursor cursor, complete;
    struct buf paths = {0};

    tree_cursor_open(world.tree, &cursor, find(&world, "/"));
    tree_cursor_open(world.tree, &complete, find(&world, "/zookeeper/config"));
    walk(&complete, 1, &paths);
    buf_deinit(&paths);
    tree_load_begin(world.tree);
    tree_load_end(world.tree);
    cr_assert_null(cursor.next);
    cr_assert(cursor.lost);
    cr_assert_not(complete.lost);
    tree_cursor_close(&cursor);
    tree_cursor_close(&complete);
}

/* ---- against a model ----------------------------------------------------- */

enum { NODES = 200, OPS = 600 };

/* Builds the path of a numbered znode. The parent of znode n is znode n / 3. */
static void path_of(unsigned number, char path[64])
{
    char parent[64] = "";

    if (number >= 3) {
        path_of(number / 3, parent);
    }
    (void)snprintf(path, 64, "%s/%u", parent, number);
}

struct model {
    bool exists[NODES];
    bool stays[NODES]; /* The znode has existed since the traversal began. */
    int children[NODES];
    int seen[NODES];
};

static void change(struct model *model, struct prng *prng)
{
    unsigned number = 1 + (unsigned)prng_below(prng, NODES - 1);
    unsigned parent = number / 3;
    char path[64];

    path_of(number, path);
    if (!model->exists[number]) {
        if (parent == 0 || model->exists[parent]) {
            apply_create(&world, path, "", 0);
            model->exists[number] = true;
            model->children[parent]++;
        }
    } else if (model->children[number] == 0) {
        apply_delete(&world, path);
        model->exists[number] = model->stays[number] = false;
        model->children[parent]--;
    }
}

static void check_walk(uint64_t seed)
{
    struct model model = {0};
    struct tree_cursor cursor;
    struct prng prng;

    prng_init(&prng, seed);
    for (int i = 0; i < OPS; i++) {
        change(&model, &prng);
    }
    memcpy(model.stays, model.exists, sizeof(model.stays));
    tree_cursor_open(world.tree, &cursor, find(&world, "/"));
    while (cursor.next != NULL) {
        struct slice name = znode_name(cursor.next);
        int number = 0;

        if (slice_equal_text(name, "zookeeper")) {
            tree_cursor_advance(&cursor, false);
            continue;
        }
        for (size_t i = 0; i < name.len; i++) {
            number = number * 10 + name.ptr[i] - '0';
        }
        model.seen[number]++;
        tree_cursor_advance(&cursor, true);
        for (uint64_t i = prng_below(&prng, 5); i > 0; i--) {
            change(&model, &prng);
        }
    }
    for (int i = 1; i < NODES; i++) {
        cr_assert(!model.stays[i] || model.seen[i] == 1,
                  "seed %llu: %d was seen %d times", (unsigned long long)seed,
                  i, model.seen[i]);
    }
    tree_cursor_close(&cursor);
}

Test(znode_cursor, visits_each_surviving_znode_exactly_once)
{
    for (uint64_t seed = 1; seed <= 100; seed += test_step()) {
        check_walk(seed);
        end();
        begin();
    }
}
