/* Tests log, state, time and change feed queries by a client that may read
 * everything. */
#include <stdio.h>

#include "base/clock.h"
#include "fixture.h"
#include "server/history/index.h"
#include "znode/tree.h"

TestSuite(history_query, .init = past_init, .fini = past_finish);

Test(history_query, the_log_shows_the_last_value_of_a_deleted_znode)
{
    change("create /a one");
    change("set /a two");
    change("create /b");
    change("delete /a");
    expect_text(log_of("/a"),
                "deleted /a=two@4, set /a=two@2, created /a=one@1");
    expect_text(state_of("/a", 1), "/a=one");
    expect_text(state_of("/a", 3), "/a=two");
    expect_text(state_of("/a", 4), "error -101");
    expect_text(state_of("/a", 0), "error -101");
}

Test(history_query, a_delete_and_a_create_in_one_multi_are_two_changes)
{
    change("create /a old");
    change("delete /a; create /a new; set /a newer");
    expect_text(log_of("/a"), "set /a=newer@2, created /a=new@2, "
                              "deleted /a=old@2, created /a=old@1");
    expect_text(state_of("/a", 2), "/a=newer");
}

Test(history_query, session_close_lists_its_ephemerals_in_path_order)
{
    change("ephemeral /z 1");
    change("ephemeral /gone 2");
    begin_chapter();
    change("ephemeral /b 3");
    change("delete /gone");
    change("create /gone stays");
    change("close");
    expect_text(changes_of("/", 5), "expired /b=3@6, expired /z=1@6");
    expect_text(state_of("/gone", 6), "/gone=stays");
}

Test(history_query, historical_stats_match_those_of_the_live_tree)
{
    struct zk_stat then[6];

    for (int i = 0; i < 6; i++) {
        static const char *const changes[] = {"create /a",   "create /a/b x",
                                              "set /a data", "create /a/c",
                                              "acl /a",      "delete /a/b"};

        change("%s", changes[i]);
        znode_stat(tree_find(past.tree, SLICE_LITERAL("/a")), &then[i]);
        if (i == 1) {
            begin_chapter();
        }
    }
    for (zxid_t zxid = 1; zxid <= 6; zxid++) {
        const struct zk_stat *wanted = &then[zxid - 1], *got;

        (void)state_of("/a", zxid);
        got = &past.reply.history.entries[0].stat;
        cr_expect(got->czxid == wanted->czxid && got->mzxid == wanted->mzxid &&
                      got->pzxid == wanted->pzxid &&
                      got->ctime == wanted->ctime &&
                      got->mtime == wanted->mtime &&
                      got->version == wanted->version &&
                      got->cversion == wanted->cversion &&
                      got->aversion == wanted->aversion &&
                      got->data_length == wanted->data_length &&
                      got->num_children == wanted->num_children,
                  "at %llu", (unsigned long long)zxid);
    }
}

Test(history_query, results_do_not_depend_on_the_page_size)
{
    change("create /a; create /a/b 1; create /a-b; create /a/b/c 2");
    begin_chapter();
    change("create /a/d 3; delete /a/b/c; create /a/b/e 4");
    settle();
    take_copy("set /a 5");
    change("set /a/d 6; set /a/b 7");
    for (int limit = 0; limit < 4; limit++) {
        struct zk_history_request request = about(ZK_HISTORY_STATE, "/a", 2);

        request.limit = limit;
        expect_text(ask_all(request), "/a, /a/b=1, /a/b/e=4, /a/d=3");
        request.zxid = 4;
        expect_text(ask_all(request), "/a=5, /a/b=7, /a/b/e=4, /a/d=6");
        request.question = ZK_HISTORY_LOG;
        expect_text(ask_all(request),
                    "set /a/b=7@4, set /a/d=6@4, gap /a@3, "
                    "created /a/b/e=4@2, deleted /a/b/c=2@2, created /a/d=3@2, "
                    "created /a/b/c=2@1, created /a/b=1@1, created /a@1");
        request.question = ZK_HISTORY_CHANGES;
        request.zxid = 0;
        expect_text(ask_all(request),
                    "created /a@1, created /a/b=1@1, "
                    "created /a/b/c=2@1, created /a/d=3@2, "
                    "deleted /a/b/c=2@2, created /a/b/e=4@2, unknown");
    }
}

Test(history_query, only_the_last_entry_of_a_transaction_has_the_end_flag)
{
    struct zk_history_request request = about(ZK_HISTORY_CHANGES, "/a", 0);
    const struct zk_history_response *response = &past.reply.history;

    change("create /a; create /a/b; create /other");
    request.limit = 1;
    expect_text(ask(request), "created /a@1");
    cr_expect_eq(response->entries[0].flags & ZK_HISTORY_ENDS_TXN, 0);
    cr_expect_eq(response->zxid, 0);
    request.next = response->next;
    expect_text(ask(request), "created /a/b@1");
    cr_expect_neq(response->entries[0].flags & ZK_HISTORY_ENDS_TXN, 0);
    cr_expect_eq(response->zxid, 1);
}

/* Long paths fill the in-memory cache of changes, which then evicts its older
 * half. */
Test(history_query, index_scan_spans_cached_and_evicted_changes)
{
    enum { NAME_LEN = 30000, COUNT = 700 };
    struct index *index;
    struct found_change found;
    struct buf path = {0};
    char dir[128];

    (void)snprintf(dir, sizeof(dir), "%s/other", past.dir);
    index = index_open(dir, 1, 1, 0);
    cr_assert_not(index_walk_from(index, position_after(0), &found));
    for (zxid_t zxid = 1; zxid <= COUNT; zxid++) {
        buf_clear(&path);
        buf_printf(&path, "/%0*d", NAME_LEN - (int)zxid, (int)zxid);
        index_add_change(index, buf_bytes(&path),
                         (struct change_position){zxid, 0},
                         &(struct historical_change){.kind = ZK_HISTORY_SET,
                                                     .time_ms = (int64_t)zxid});
    }
    index_flush(index);
    for (zxid_t zxid = 1; zxid <= COUNT; zxid++) {
        cr_assert(index_walk_from(index, position_after(zxid - 1), &found));
        buf_clear(&path);
        buf_printf(&path, "/%0*d", NAME_LEN - (int)zxid, (int)zxid);
        cr_assert(slice_equal(found.path, buf_bytes(&path)));
        cr_assert_eq(found.change.time_ms, (int64_t)zxid);
        cr_assert_eq(index_walk_next(index, &found), zxid < COUNT);
        cr_assert(zxid == COUNT || found.position.zxid == zxid + 1);
    }
    index_close(index);
    buf_deinit(&path);
}

Test(history_query, quota_usage_is_not_recorded)
{
    change("create /q; create /zookeeper/quota/q");
    change("create /zookeeper/quota/q/zookeeper_stats count=0");
    change("create /zookeeper/quota/q/zookeeper_limits count=5");
    change("create /q/zookeeper_stats plain");
    expect_text(log_of("/zookeeper/quota/q/zookeeper_stats"),
                "created /zookeeper/quota/q/zookeeper_stats@2 lost");
    expect_text(state_of("/zookeeper/quota/q", 4),
                "/zookeeper/quota/q, "
                "/zookeeper/quota/q/zookeeper_limits=count=5, "
                "/zookeeper/quota/q/zookeeper_stats lost");
    expect_text(state_of("/q", 4), "/q, /q/zookeeper_stats=plain");
}

Test(history_query, cursor_ahead_of_the_server_is_returned_unchanged)
{
    change("create /a");
    expect_text(changes_of("/", 9), "");
    cr_expect_eq(past.reply.history.zxid, 9);
    expect_text(changes_of("/", ZK_HISTORY_NOW), "");
    cr_expect_eq(past.reply.history.zxid, 1);
}

Test(history_query, nonexistent_zxid_between_epochs_is_flagged)
{
    change("create /a 1");
    past.now.zxid = 9;
    change("set /a 2");
    for (zxid_t zxid = 1; zxid <= 9; zxid++) {
        expect_text(state_of("/a", zxid), "/a=1");
        cr_expect_eq(past.reply.history.notes,
                     zxid == 1 || zxid == 9 ? 0 : ZK_HISTORY_NO_SUCH_ZXID);
    }
}

Test(history_query, a_query_with_a_zxid_of_another_ensemble_returns_unknown)
{
    struct zk_history_request request = about(ZK_HISTORY_CHANGES, "/", 0);

    request.cluster = SLICE_LITERAL("another ensemble");
    expect_text(ask(request), "unknown");
}

static const char *at_time(int64_t time_ms)
{
    struct zk_history_request request = about(ZK_HISTORY_STATE, "/a", 0);

    request.options = ZK_HISTORY_BY_TIME;
    request.time = time_ms;
    return ask_all(request);
}

Test(history_query, repeated_clock_time_resolves_to_its_first_occurrence)
{
    change("create /a 1010");
    change("set /a 1020");
    change("set /a 1030");
    begin_chapter();
    past.time_ms = 1005;
    change("set /a 1015");
    past.time_ms = 1090;
    change("set /a 1100");
    expect_text(at_time(1009), "error -101");
    expect_text(at_time(1010), "/a=1010");
    cr_expect_eq(past.reply.history.notes, 0);
    expect_text(at_time(1025), "/a=1020");
    cr_expect_eq(past.reply.history.zxid, 2);
    cr_expect_eq(past.reply.history.notes, ZK_HISTORY_CLOCK_WENT_BACK);
    expect_text(at_time(1030), "/a=1015");
    cr_expect_eq(past.reply.history.notes, 0);
    expect_text(at_time(INT64_MAX), "/a=1100");
}

/* Makes a change with a wrong timestamp, and corrects the clock. */
static void change_under_wrong_clock(int64_t offset_ms)
{
    past.time_ms += offset_ms;
    change("set /a misdated");
    past.time_ms -= offset_ms;
}

Test(history_query,
     times_before_and_after_a_temporary_clock_jump_resolve_correctly)
{
    change("create /a 1010");
    change_under_wrong_clock(900);
    change("set /a 1030");
    change("set /a 1040");
    change_under_wrong_clock(-900);
    change("set /a 1060");
    begin_chapter();
    change_under_wrong_clock(800);
    begin_chapter();
    change("set /a 1080");
    change("set /a 1090");
    expect_text(at_time(1015), "/a=1010");
    expect_text(at_time(1035), "/a=1030");
    cr_expect_eq(past.reply.history.notes, ZK_HISTORY_CLOCK_WENT_BACK);
    expect_text(at_time(1065), "/a=1060");
    expect_text(at_time(1085), "/a=1080");
    expect_text(at_time(1095), "/a=1090");
}

Test(history_query, since_filter_ignores_a_corrected_clock_jump)
{
    struct zk_history_request request =
        about(ZK_HISTORY_LOG, "/a", ZK_HISTORY_NOW);

    change("create /a");
    change_under_wrong_clock(900);
    change("set /a 1030");
    change("set /a 1040");
    request.since_time = 1035;
    expect_text(ask(request), "set /a@4");
}

/* In this fixture, every chapter begins far later than any transaction. */
Test(history_query, since_filter_ignores_a_clock_jump_across_chapters)
{
    struct zk_history_request request =
        about(ZK_HISTORY_LOG, "/a", ZK_HISTORY_NOW);

    change("create /a");
    change_under_wrong_clock(900);
    begin_chapter();
    change_under_wrong_clock(900);
    change("set /a 1040");
    change("set /a 1050");
    request.since_time = 1045;
    expect_text(ask(request), "set /a@5");
}

Test(history_query, since_filter_uses_the_first_occurrence_of_the_time)
{
    struct zk_history_request request =
        about(ZK_HISTORY_LOG, "/a", ZK_HISTORY_NOW);

    change("create /a 1010");
    change("set /a 1020");
    begin_chapter();
    change("set /a 1030");
    past.time_ms = 990;
    change("set /a 1000");
    request.since_time = 1015;
    expect_text(ask(request), "set /a@3, set /a@2");
}

Test(history_query,
     query_by_time_works_if_the_history_starts_during_a_clock_jump)
{
    past.options.days_max = 4;
    past_reopen(NULL);
    change("create /a 1010");
    for (int days = 2; days <= 3; days++) {
        past.now.monotonic_ms += days * INT64_C(86400000);
        settle();
    }
    expect_text(state_of("/a", 0), "unknown");
    change_under_wrong_clock(900);
    change("set /a 1030");
    change("set /a 1040");
    expect_text(at_time(1035), "/a=1030");
    cr_expect_eq(past.reply.history.notes, ZK_HISTORY_CLOCK_WENT_BACK);
    expect_text(at_time(1025), "unknown");
}

Test(history_query, a_query_for_a_time_in_a_history_gap_returns_unknown)
{
    change("create /a 1010");
    change("set /a 1020");
    settle();
    take_copy("set /a 1030");
    expect_text(at_time(1015), "/a=1010");
    expect_text(at_time(1025), "unknown");
    expect_text(at_time(clock_wall_ms()), "/a=1030");
}

Test(history_query, log_can_be_filtered_by_zxid_time_and_deletion)
{
    struct zk_history_request all = about(ZK_HISTORY_LOG, "/", ZK_HISTORY_NOW);
    struct zk_history_request request = all;

    change("create /a; create /b");
    change("delete /a");
    begin_chapter();
    change("delete /b");
    change("create /b");
    request.since_zxid = 2;
    expect_text(ask(request), "created /b@4, deleted /b@3");
    request = all;
    request.since_time = 1020;
    expect_text(ask(request), "created /b@4, deleted /b@3, deleted /a@2");
    request = all;
    request.options = ZK_HISTORY_ONLY_DELETED;
    expect_text(ask(request), "deleted /a@2");
}

Test(history_query,
     changes_inherit_their_sessions_author_only_within_a_range_of_zxids)
{
    struct zk_history_request request =
        about(ZK_HISTORY_LOG, "/a", ZK_HISTORY_NOW);

    past.who = "::1 digest:anna,sasl:bob";
    change("ephemeral /a");
    past.who = NULL;
    begin_chapter();
    change("set /a x");
    change("close");
    past.now.zxid += 1 << TXN_WHO_WINDOW_BITS;
    change("create /a");
    expect_text(ask(request), "created /a@16388, expired /a@3, "
                              "set /a@2 by ::1 digest:anna,sasl:bob, "
                              "created /a@1 by ::1 digest:anna,sasl:bob");
    for (int i = 0; i < 5; i++) {
        static const char *const users[] = {"::1", "anna", "sasl:bob", "ann",
                                            "1"};

        request.user = slice_from_text(users[i]);
        (void)ask(request);
        cr_expect_eq(past.reply.history.entries_count, i < 3 ? 2 : 0);
    }
}

Test(history_query, a_snapshot_that_skips_one_change_is_not_a_restore)
{
    change("create /a 1");
    settle();
    take_copy("set /a 2");
    expect_text(log_of("/a"), "gap /a@2, created /a=1@1");
    cr_expect_eq(past.reply.history.entries[0].flags & ZK_HISTORY_RESTORED, 0);
}
