/* Tests unlockedEntries with its cache, and childrenSample. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "base/mem.h"
#include "base/prng.h"
#include "replica/replica_internal.h"
#include "tests/unit/replica/rig.h"
#include "znode/first_children.h"

enum { NAMES = 3 * FIRST_CHILDREN_CACHED / 2 };
enum parent { ENTRIES, TAKEN };

static struct rig rig;
static struct test_client *client;
static bool exists[2][NAMES];

static void begin(void)
{
    rig_init(&rig);
    rig_serve(&rig);
    client = rig_connect(&rig);
    rig_make(&rig, client, "/q", "");
    rig_make(&rig, client, "/q/entries", "");
    rig_make(&rig, client, "/q/taken", "");
}

static void end(void)
{
    rig_finish(&rig);
}

TestSuite(replica_queue_reads, .init = begin, .fini = end);

/* Creates an entry or a lock, or deletes it if it exists. */
static void toggle(enum parent parent, int number)
{
    char path[32];

    (void)snprintf(path, sizeof(path), "/q/%s/%05d",
                   parent == TAKEN ? "taken" : "entries", number);
    rig_ask(&rig, client,
            exists[parent][number] ? request_delete(path, -1)
                                   : request_create(path, "", ZK_PERSISTENT));
    exists[parent][number] = !exists[parent][number];
}

static void expect_reply(struct client_request request, const char *part)
{
    buf_clear(&client->text);
    rig_ask(&rig, client, request);
    cr_assert_not_null(strstr(buf_text(&client->text), part), "%s lacks %s",
                       buf_text(&client->text), part);
}

static struct client_request unlocked(const char *path, int count)
{
    return (struct client_request){
        .op = ZK_OP_UNLOCKED_ENTRIES,
        .first_children = {slice_from_text(path), count}};
}

static struct client_request sample(int count, const char *name)
{
    return (struct client_request){.op = ZK_OP_CHILDREN_SAMPLE,
                                   .sample = {SLICE_LITERAL("/q/entries"),
                                              false, count,
                                              slice_from_text(name)}};
}

static void expect_unlocked(int count)
{
    struct buf text = {0};
    int found = 0;

    buf_append_text(&text, " [");
    for (int number = 0; number < NAMES && found <= count; number++) {
        if (exists[ENTRIES][number] && !exists[TAKEN][number] &&
            found++ < count) {
            buf_printf(&text, "%05d ", number);
        }
    }
    buf_printf(&text, "] left=%d\n", found > count);
    expect_reply(unlocked("/q/entries", count), buf_text(&text));
    buf_deinit(&text);
}

static bool needs_scan(int count)
{
    struct tree *tree = rig.replica->tree;
    const struct first_children *cache = tree_unlocked_entries(
        tree, tree_find(tree, SLICE_LITERAL("/q/entries")));

    return !cache->complete && cache->count <= (size_t)count;
}

Test(replica_queue_reads, invalid_requests_are_rejected)
{
    expect_reply(unlocked("/q/entries", 0), " -8\n");
    expect_reply(unlocked("/q/entries", ZK_FIRST_CHILDREN_MAX + 1), " -8\n");
    expect_reply(unlocked("/q/taken", 1), " -8\n");
    expect_reply(unlocked("/", 1), " -8\n");
    expect_reply(sample(-1, ""), " -8\n");
    expect_reply(sample(ZK_SAMPLE_COUNT_MAX + 1, ""), " -8\n");
    expect_unlocked(1);
    rig_ask(&rig, client, request_delete("/q/taken", -1));
    expect_reply(unlocked("/q/entries", 1), " -101\n");
}

Test(replica_queue_reads, unreadable_locks_are_not_revealed)
{
    static const struct zk_acl acl = {
        ZK_PERM_CREATE,
        {{(const uint8_t *)"world", 5}, {(const uint8_t *)"anyone", 6}}};

    rig_ask(
        &rig, client,
        (struct client_request){.op = ZK_OP_SET_ACL,
                                .set_acl = {.path = SLICE_LITERAL("/q/taken"),
                                            .acl = &acl,
                                            .acl_count = 1,
                                            .version = -1}});
    expect_reply(unlocked("/q/entries", 1), " -102\n");
}

Test(replica_queue_reads, cache_stays_correct_and_saves_scans)
{
    struct prng prng;
    int scans = 0;

    prng_init(&prng, 1);
    for (int number = 0; number < NAMES; number++) {
        toggle(ENTRIES, number);
        if (number == TREE_MANY_CHILDREN) {
            expect_unlocked(1); /* The cache grows until it overflows. */
        }
    }
    /* Lock the entries in order, and change both lists at all positions. */
    for (int front = 0; front < NAMES; front++) {
        int count = 1 + (int)prng_below(&prng, 20);

        if (!exists[TAKEN][front]) {
            toggle(TAKEN, front);
        }
        if (front % 4 == 0) {
            int number = (int)prng_below(&prng, NAMES);

            toggle(prng_below(&prng, 2) == 0 ? ENTRIES : TAKEN, number);
            scans += needs_scan(count);
            expect_unlocked(count);
            if (number <= front && !exists[TAKEN][number]) {
                toggle(TAKEN, number);
            }
        }
    }
    expect_unlocked(5);
    cr_assert(scans >= 1 && scans <= 3, "%d scans", scans);
}

Test(replica_queue_reads, sample_has_both_ends_and_the_named_child)
{
    expect_reply(sample(2, "00005"), " [] left=0\n");
    for (int number = 0; number < 10; number++) {
        toggle(ENTRIES, number);
    }
    expect_reply(sample(0, "00000"), " [00000 ] left=9\n");
    expect_reply(sample(1, "00005"), " [00000 00009 00005 00004 ] left=6\n");
    expect_reply(sample(1, "00001"), " [00000 00009 00001 ] left=7\n");
    rig_make(&rig, client, "/q/entries/00005/x", "");
    expect_reply(sample(1, "00005/x"), " [00000 00009 ] left=8\n");
    expect_reply(sample(6, "missing"), " 00006 ] left=0\n");
}

Test(replica_queue_reads, sample_with_long_names_is_rejected)
{
    char *path = text_printf("/q/entries/%0*d", ZK_SAMPLE_BYTES_MAX + 1, 0);

    rig_make(&rig, client, path, "");
    expect_reply(sample(1, ""), " -5\n");
    mem_free(path);
}
