/* Tests firstChildren, and the cache that saves most of its scans. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "base/prng.h"
#include "replica/replica_internal.h"
#include "tests/unit/replica/rig.h"
#include "znode/first_children.h"

enum { NAMES = 3 * FIRST_CHILDREN_CACHED / 2 };

static struct rig rig;
static struct test_client *client;
static bool exists[NAMES];
static int children;

static void begin(void)
{
    rig_init(&rig);
    rig.config.reply_size_max = 4096;
    rig_serve(&rig);
    client = rig_connect(&rig);
    rig_make(&rig, client, "/q", "");
}

static void end(void)
{
    rig_finish(&rig);
}

TestSuite(replica_first_children, .init = begin, .fini = end);

/* Creates the child with this number, or deletes the child if it exists. */
static void toggle(int number)
{
    char path[16];

    (void)snprintf(path, sizeof(path), "/q/%05d", number);
    rig_ask(&rig, client,
            exists[number] ? request_delete(path, -1)
                           : request_create(path, "", ZK_PERSISTENT));
    exists[number] = !exists[number];
    children += exists[number] ? 1 : -1;
}

static const char *ask(const char *path, int count)
{
    buf_clear(&client->text);
    rig_ask(&rig, client,
            (struct client_request){
                .op = ZK_OP_FIRST_CHILDREN,
                .first_children = {slice_from_text(path), count}});
    *buf_extend(&client->text, 1) = '\0';
    return (const char *)client->text.data;
}

/* Checks that a request for `count` names returns the first `expected`. */
static void expect_first(int count, int expected)
{
    const char *reply = ask("/q", count);
    struct buf text = {0};
    int listed = 0;

    buf_append_text(&text, " [");
    for (int number = 0; number < NAMES && listed < expected; number++) {
        if (exists[number]) {
            buf_printf(&text, "%05d ", number);
            listed++;
        }
    }
    buf_printf(&text, "] left=%d\n", children - listed);
    *buf_extend(&text, 1) = '\0';
    cr_assert_not_null(strstr(reply, (const char *)text.data), "%s is not%s",
                       reply, (const char *)text.data);
    buf_deinit(&text);
}

static const struct first_children *cache(void)
{
    struct tree *tree = rig.replica->tree;

    return tree_first_children(tree, tree_find(tree, SLICE_LITERAL("/q")));
}

Test(replica_first_children, invalid_requests_are_rejected)
{
    cr_assert_not_null(strstr(ask("/q", 0), " -8\n"));
    cr_assert_not_null(strstr(ask("/q", ZK_FIRST_CHILDREN_MAX + 1), " -8\n"));
    cr_assert_not_null(strstr(ask("/missing", 1), " -101\n"));
    expect_first(1, 0);
}

Test(replica_first_children, child_list_is_truncated_at_the_reply_size_limit)
{
    /* The header, the stat and two counts take 92 bytes, and a name takes 9. */
    enum { FITTING = (4096 - 92) / 9 };

    for (int number = 0; number < 2 * FITTING; number++) {
        toggle(number);
    }
    expect_first(ZK_FIRST_CHILDREN_MAX, FITTING);
    expect_first(ZK_FIRST_CHILDREN_MAX, FITTING);
}

Test(replica_first_children,
     cached_child_names_stay_correct_under_random_changes)
{
    struct prng prng;
    int front = 0, scans = 0;

    prng_init(&prng, 1);
    for (int i = 0; i < NAMES; i++) {
        if (i % 5 != 0) {
            toggle(i * 37 % NAMES);
        }
    }
    cr_assert_gt(children, FIRST_CHILDREN_CACHED);
    /* Drain the queue from the front, and change children at all positions. */
    for (; front < NAMES; front++) {
        int count = 1 + (int)prng_below(&prng, 20);

        if (exists[front]) {
            toggle(front);
        }
        if (front % 4 == 0) {
            toggle(front + (int)prng_below(&prng, (uint64_t)(NAMES - front)));
        }
        if (front % 8 == 0) {
            scans += cache() != NULL && cache()->count < (size_t)count;
            expect_first(count, count);
        }
    }
    cr_assert(scans >= 2 && scans <= 20, "%d scans", scans);
}
