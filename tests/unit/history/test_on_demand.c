/* Tests indexing on demand: summaries, path indexes, partial pages and the
 * space that is reserved for indexes. */
#include <stdio.h>

#include "base/prng.h"
#include "fixture.h"
#include "proto/fence.h"
#include "proto/path.h"
#include "store/chapters.h"
#include "znode/tree.h"

#define PATH_INDEXES "history/*/index.tmp"
#define FULL_INDEXES "history/*/index"

TestSuite(history_on_demand, .init = past_init, .fini = past_finish);

static struct history_status status(void)
{
    struct history_status now;

    history_status(past.history, &now);
    return now;
}

static struct zk_history_request single(enum zk_history_question question,
                                        const char *path, zxid_t zxid)
{
    struct zk_history_request request = about(question, path, zxid);

    request.depth = 0;
    return request;
}

static const char *single_log(const char *path)
{
    return ask_all(single(ZK_HISTORY_LOG, path, ZK_HISTORY_NOW));
}

/* Sets the znode 1,000 times in each of `count` transactions. Ten such
 * transactions take several steps to index. */
static void set_many_times(const char *path, int count)
{
    struct buf text = {0};

    for (int i = 0; i < 1000; i++) {
        buf_printf(&text, "%sset %s %d", i > 0 ? "; " : "", path, i);
    }
    for (int i = 0; i < count; i++) {
        change("%s", buf_text(&text));
    }
    buf_deinit(&text);
}

Test(history_on_demand, indexing_happens_only_during_a_query)
{
    zxid_t indexed;

    change("create /a first");
    fill_segments("/a", 2);
    begin_chapter();
    fill_segments("/a", 2);
    settle();
    expect_text(files("history/*/index*"), "");
    expect_text(changes_of("/b", past.now.zxid), "");
    indexed = status().indexed;
    cr_expect_eq(indexed, past.now.zxid);
    fill_segments("/a", 2);
    settle();
    cr_expect_eq(status().indexed, indexed);
    expect_text(files("history/*/index*"), "history/2/index");
}

Test(history_on_demand, a_gap_is_found_without_a_query)
{
    change("create /a first");
    fill_segments("/a", 2);
    flip_byte("history/log.1.1", 30000);
    settle();
    cr_expect_not_null(strstr(buf_text(&past.log), "history_gap"));
    cr_assert_eq(status().chapters_count, 2);
    cr_expect_lt(status().chapters[0].last, status().chapters[1].first);
}

Test(history_on_demand, a_redaction_is_not_mistaken_for_corruption)
{
    change("create /a first");
    fill_segments("/a", 2);
    settle();
    fill_segments("/a", 1);
    expect_text(ask(single(ZK_HISTORY_STATE, "/a", 1)), "/a");
    expect_text(ask(single(ZK_HISTORY_FORGET, "/a", ZK_HISTORY_NOW)), "");
    expect_text(files(PATH_INDEXES), "");
    settle();
    expect_text(files(FULL_INDEXES), "");
    expect_text(ask_all(single(ZK_HISTORY_STATE, "/a", 1)), "/a forgotten");
}

Test(history_on_demand, the_number_of_path_indexes_is_limited)
{
    char path[16];

    for (int i = 0; i < 8; i++) {
        (void)snprintf(path, sizeof(path), "/%d", i);
        change("create %s", path);
        for (int repeat = 0; repeat < 3; repeat++) {
            (void)single_log(path);
            cr_expect_eq(past.reply.history.entries_count, 1);
        }
        expect_text(files("history/*/index*"), "history/1/index.tmp");
        cr_expect_eq(status().indexed, 0);
    }
    expect_text(single_log("/0"), "created /0@1");
    expect_text(files("history/*/index*"), "history/1/index");
}

Test(history_on_demand,
     a_path_index_is_reused_by_later_queries_and_deleted_at_exit)
{
    change("create /a 1");
    change("create /b 1");
    expect_text(single_log("/a"), "created /a=1@1");
    past.now.monotonic_ms += 60000;
    set_many_times("/b", 100);
    change("set /a 2");
    expect_text(single_log("/a"), "set /a=2@103, created /a=1@1");
    cr_expect_leq(past.tries, 15); /* The full index would need 25 steps. */
    cr_expect_eq(status().rebuilds, 0);
    past_reopen(NULL);
    expect_text(files("history/*/index*"), "");
}

Test(history_on_demand, newer_changes_do_not_wait_for_an_older_chapter)
{
    struct zk_history_request request =
        about(ZK_HISTORY_LOG, "/a", ZK_HISTORY_NOW);

    past.administers = false; /* The authors may be in the older chapter. */
    change("create /a @anna");
    change("create /b");
    set_many_times("/b", 20);
    begin_chapter();
    change("set /a new");
    past.user = "anna";
    expect_text(ask(request), "set /a@23");
    cr_expect_not(slice_is_absent(past.reply.history.next));
    cr_expect_not_null(strstr(history_last_progress(past.history).text,
                              "indexing history chapter 2 of 2"));
    request.next = arena_copy(past.arena, past.reply.history.next);
    expect_text(ask_all(request), "created /a@1");
    expect_text(history_last_progress(past.history).text, "");
}

Test(history_on_demand, indexing_progress_counts_each_operation_of_a_multi)
{
    past.administers = false; /* The authors may be in the older chapter. */
    change("create /a");
    change("create /b");
    for (int i = 0; i < 200; i++) {
        change("set /b %d", i);
    }
    set_many_times("/b", 20);
    begin_chapter();
    change("set /a new");
    /* One step indexes the single writes and four of the twenty multis. */
    (void)ask(about(ZK_HISTORY_LOG, "/a", ZK_HISTORY_NOW));
    expect_text(history_last_progress(past.history).text,
                "indexing history chapter 2 of 2 (20%)");
}

Test(history_on_demand,
     entries_are_withheld_until_their_author_has_been_indexed)
{
    past.who = "host";
    change("create /a");
    past.who = NULL;
    change("create /b");
    set_many_times("/b", 20);
    begin_chapter();
    change("set /a 1");
    past.who = "other";
    change("set /a 2");
    expect_text(log_of("/a"), "set /a=2@24 by other, set /a=1@23 by host, "
                              "created /a@1 by host");
}

Test(history_on_demand, a_subscription_starts_before_the_index_is_built)
{
    struct zk_history_request request =
        about(ZK_HISTORY_CHANGES, "/a", ZK_HISTORY_NOW);

    change("create /b");
    set_many_times("/b", 20);
    expect_text(ask(request), "");
    cr_expect_eq(past.tries, 0);
    cr_expect_eq(past.reply.history.zxid, 21);
    cr_assert_not(slice_is_absent(past.reply.history.next));
    request.next = arena_copy(past.arena, past.reply.history.next);
    change("create /a");
    expect_text(ask(request), "created /a@22");
}

Test(history_on_demand, a_time_is_resolved_without_indexing_other_chapters)
{
    struct zk_history_request request = about(ZK_HISTORY_STATE, "/a", 0);

    change("create /a 0");
    for (int i = 1; i <= 6; i++) {
        if (i % 2 == 0) {
            begin_chapter();
        }
        change("set /a %d", i);
        request.time = i == 2 ? past.time_ms : request.time;
    }
    request.options = ZK_HISTORY_BY_TIME;
    expect_text(ask_all(request), "/a=2");
    expect_text(files(FULL_INDEXES), "history/2/index history/4/index");
}

Test(history_on_demand, indexing_for_the_first_query_deletes_no_history)
{
    struct history_status before;

    past.options.bytes_max = 6 << 20;
    past_reopen(NULL);
    change("create /a");
    for (int i = 0; i < 20; i++) {
        set_many_times("/a", 1);
        fill_segments("/a", 1);
        settle();
    }
    before = status();
    cr_assert_gt(before.chapters[0].first, 0);
    cr_assert_gt(before.chapters_count, 2);
    expect_text(changes_of("/b", ZK_HISTORY_START), "");
    settle();
    cr_expect_gt(status().bytes, before.bytes);
    cr_expect_eq(status().chapters[0].first, before.chapters[0].first);
}

Test(history_on_demand,
     index_space_reserved_for_long_paths_does_not_evict_history)
{
    char path[202];

    (void)snprintf(path, sizeof(path), "/%0200d", 0);
    past.options.bytes_max = 10 << 20;
    past_reopen(NULL);
    change("create /a; create %s", path);
    for (int i = 0; i < 10; i++) {
        set_many_times(path, 1);
        fill_segments("/a", 1);
        settle();
    }
    cr_assert_gt(status().chapters_count, 1);
    cr_expect_eq(status().chapters[0].first, 0);
}

Test(history_on_demand, an_oversized_index_is_deleted_instead_of_the_history)
{
    char path[1002];

    (void)snprintf(path, sizeof(path), "/%01000d", 0);
    past.options.bytes_max = 1600000;
    past_reopen(NULL);
    change("create /a first; create %s", path);
    begin_chapter();
    set_many_times(path, 1);
    settle();
    cr_assert_eq(status().chapters[0].first, 0);
    for (int i = 0; i < 2; i++) {
        expect_text(changes_of("/b", ZK_HISTORY_START), "");
        settle();
        cr_expect_gt(status().bytes, 1600000);
        past.now.monotonic_ms += 60000;
        settle();
        cr_expect_leq(status().bytes, 1600000);
        cr_expect_eq(status().chapters[0].first, 0);
    }
    expect_text(state_of("/a", 1), "/a=first");
}

Test(history_on_demand, a_bus_error_in_a_path_index_is_not_fatal)
{
    change("create /a 1");
    expect_text(single_log("/a"), "created /a=1@1");
    cr_expect_not(history_recover_from_sigbus("/history/1/other/000005.ldb"));
    cr_expect(history_recover_from_sigbus("/history/1/index.tmp/000005.ldb"));
    expect_text(single_log("/a"), "created /a=1@1");
    cr_expect_eq(status().rebuilds, 1);
}

/* ---- A path index and the full index give the same replies. */

static void remove_full_index(void)
{
    char path[sizeof(past.dir) + 32];

    (void)snprintf(path, sizeof(path), "%s/history/1/index", past.dir);
    chapter_remove_database(path);
}

/* Reads the first change of /a's log from one kind of index, and returns the
 * remaining changes according to the other kind. */
static const char *continue_with_other_index(bool begin_with_full_index)
{
    struct zk_history_request request =
        single(ZK_HISTORY_LOG, "/a", past.now.zxid);
    uint8_t next[12];

    past.options.index_in_advance = begin_with_full_index;
    past_reopen(remove_full_index);
    request.limit = 1;
    (void)ask(request);
    cr_assert_eq(past.reply.history.next.len, sizeof(next));
    memcpy(next, past.reply.history.next.ptr, sizeof(next));
    past.options.index_in_advance = !begin_with_full_index;
    past_reopen(remove_full_index);
    request.limit = 0;
    request.next = slice_make(next, sizeof(next));
    return ask_all(request);
}

Test(history_on_demand,
     a_cursor_inside_a_multi_works_in_the_path_and_full_indexes)
{
    change("create /b; set /b 1; create /a 1; set /a 2; set /a 3");
    expect_text(continue_with_other_index(false), "set /a=2@1, created /a=1@1");
    expect_text(continue_with_other_index(true), "set /a=2@1, created /a=1@1");
}

Test(history_on_demand,
     a_cursor_after_a_session_expiry_works_in_the_path_and_full_indexes)
{
    change("ephemeral /0");
    change("ephemeral /a 1");
    change("close");
    expect_text(continue_with_other_index(false), "created /a=1@2");
    expect_text(continue_with_other_index(true), "created /a=1@2");
}

static const char *const paths[] = {
    "/",      "/a",        "/a/b",
    "/a/b/c", "/a/bb",     "/ab",
    "/a/b/d", FENCES_PATH, FENCES_PATH "/%2Fa%2Fb"};
#define PATHS (sizeof(paths) / sizeof(*paths))

static void make_random_change(struct prng *prng)
{
    static const char *const acls[] = {"", "", " @ann", " @bob"};
    const char *path = paths[1 + prng_next(prng) % (PATHS - 1)];
    const char *acl = acls[prng_next(prng) % 4];
    const struct znode *node = tree_find(past.tree, slice_from_text(path));
    const struct znode *parent =
        tree_find(past.tree, path_parent(slice_from_text(path)));
    bool is_fence = path[1] == 'z';
    bool is_leaf = strlen(path) > 4 && !is_fence;
    uint64_t die = prng_next(prng) % 8;

    past.session_id = 7 + prng_next(prng) % 2;
    past.who = prng_next(prng) % 4 == 0 ? path : NULL;
    past.time_ms -= prng_next(prng) % 30 == 0 ? 100 : 0;
    if (parent == NULL || die == 0) {
        change("close");
    } else if (node == NULL) {
        change("%s %s%s", is_leaf && die < 5 ? "ephemeral" : "create", path,
               acl);
    } else if (die < 4 && znode_walk_next(node, node) == NULL) {
        change("delete %s", path);
    } else if (die < 6 && !is_fence) {
        change("set %s %d; set / x", path, (int)die);
    } else if (!is_fence) {
        change("acl %s%s", path, acl);
    }
}

#define QUERIES 18

/* Runs the queries about one znode, and appends the raw replies to out. Uses
 * two different times, each of which needs another path index. */
static void record_replies(const char *path, int64_t time_ms, struct buf *out)
{
    static const char *const users[] = {NULL, "ann", "super"};

    for (int i = 0; i < QUERIES; i++) {
        struct zk_history_request request =
            single(i < 9 ? ZK_HISTORY_LOG : ZK_HISTORY_STATE, path,
                   i < 9 ? ZK_HISTORY_NOW : past.now.zxid * (i - 8U) / 9);

        past.user = users[i % 3];
        request.options = ZK_HISTORY_VALUES | ZK_HISTORY_EXACT_ACLS;
        request.options |= i / 3 == 1 || i == 17 ? ZK_HISTORY_BY_TIME : 0;
        request.time = time_ms;
        request.since_time = i / 3 == 2 ? time_ms : 0;
        (void)ask(request);
        /* Omit the chapter list, because the sizes in that list differ. */
        if (past.reply.history.outcome == ZK_HISTORY_ANSWERED) {
            buf_append(out, buf_bytes(&past.packet));
        }
    }
}

Test(history_on_demand, path_indexes_return_the_same_results_as_the_full_index)
{
    struct buf replies[2][PATHS] = {0};
    struct prng prng;

    prng_init(&prng, 1);
    for (int i = 1; i < 600; i++) {
        make_random_change(&prng);
        if (i % 200 == 0) {
            begin_chapter();
        }
    }
    for (size_t full = 0; full < 2; full++) {
        past.options.index_in_advance = full;
        for (size_t i = 0; i < PATHS; i++) {
            past_reopen(NULL);
            record_replies(paths[i], 1000 + 450 * (int64_t)(i + 1),
                           &replies[full][i]);
            expect_text(files(full ? PATH_INDEXES : FULL_INDEXES), "");
            cr_expect_eq(status().rebuilds, 0);
        }
    }
    for (size_t i = 0; i < PATHS; i++) {
        cr_expect_gt(replies[0][i].len, 2000, "%s", paths[i]);
        cr_expect(
            slice_equal(buf_bytes(&replies[0][i]), buf_bytes(&replies[1][i])),
            "%s", paths[i]);
        buf_deinit(&replies[0][i]);
        buf_deinit(&replies[1][i]);
    }
}
