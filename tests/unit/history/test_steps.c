/* Tests that every call into the history uses bounded time and memory, because
 * all clients share the history's thread. */
#include <linux/capability.h>
#include <malloc.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "fixture.h"
#include "proto/fence.h"

TestSuite(history_steps, .init = past_init, .fini = past_finish);

/* Creates and deletes children, a thousand in each transaction. */
static void come_and_go(const char *verb, const char *prefix, int thousands)
{
    struct buf text = {0};

    for (int i = 0; i < thousands * 1000; i++) {
        buf_printf(&text, "%s%s %s%d; delete %s%d", text.len > 0 ? "; " : "",
                   verb, prefix, i, prefix, i);
        if (i % 1000 == 999) {
            change("%s", buf_text(&text));
            buf_clear(&text);
        }
    }
    buf_deinit(&text);
}

Test(history_steps, state_query_skips_many_deleted_children_in_steps)
{
    change("create /q; create /q/a; create /q/z; create /r");
    come_and_go("create", "/q/item", 11);
    expect_text(state_of("/q", ZK_HISTORY_NOW), "/q, /q/a, /q/z");
    cr_expect_gt(past.tries, 0);
    change("create /q/item10500; create /q/item9999");
    expect_text(ask(about(ZK_HISTORY_STATE, "/q", 1)), "/q, /q/a");
    cr_expect(slice_equal_text(past.reply.history.next, "/q/a"));
    expect_text(state_of("/q", ZK_HISTORY_NOW),
                "/q, /q/a, /q/item10500, /q/item9999, /q/z");
}

static size_t memory(void)
{
    struct mallinfo2 info = mallinfo2();

    return info.uordblks + info.hblkhd;
}

Test(history_steps, session_close_does_not_load_already_deleted_ephemerals)
{
    size_t before;

    change("create /locks; ephemeral /locks/held");
    come_and_go("ephemeral", "/locks/lock", 10);
    (void)log_of("/locks/held");
    past_reopen(NULL);
    (void)log_of("/locks/held");
    before = memory();
    change("close");
    expect_text(log_of("/locks/held"),
                "expired /locks/held@12, created /locks/held@1");
    cr_expect_lt(memory(), before + 1500000);
}

/* A page ends when it has used its share of work, or when it has to examine a
 * subtree ACL. A single page therefore shows that the query was cheap. */
Test(history_steps, unrelated_subtree_acls_do_not_make_a_query_expensive)
{
    change("create /mine; create " FENCES_PATH);
    change("create " FENCES_PATH "/%%2Fmine @anna");
    change("set /mine old");
    for (int i = 0; i < 1000; i++) {
        change("create " FENCES_PATH "/%%2Fteam%d @other", i);
    }
    change("set /mine new");
    past.user = "anna";
    expect_text(ask(about(ZK_HISTORY_CHANGES, "/mine", 2)),
                "set /mine@3, set /mine@1004");
    cr_expect(slice_is_absent(past.reply.history.next));
}

Test(history_steps, scanning_long_unrelated_paths_ends_a_page_early)
{
    enum { COUNT = 400, NAME_LEN = 100000 };

    for (int i = 0; i < COUNT; i++) {
        change("create /%0*d", NAME_LEN, i);
    }
    change("create /a");
    for (int question = ZK_HISTORY_LOG; question <= ZK_HISTORY_CHANGES;
         question += ZK_HISTORY_CHANGES - ZK_HISTORY_LOG) {
        struct zk_history_request request =
            about((enum zk_history_question)question, "/a",
                  question == ZK_HISTORY_LOG ? ZK_HISTORY_NOW : 0);

        (void)ask(request);
        cr_expect_not(slice_is_absent(past.reply.history.next));
        expect_text(ask_all(request), "created /a@401");
    }
}

/* Returns the number of pages up to the first one that has an entry. */
static int pages_until_entry(struct zk_history_request request)
{
    int pages = 0;

    request.limit = 1;
    do {
        (void)ask(request);
        request.next = past.reply.history.next;
        pages++;
    } while (past.reply.history.entries_count == 0 &&
             !slice_is_absent(request.next));
    return pages;
}

Test(history_steps, the_ancestors_of_a_deep_path_are_checked_over_several_pages)
{
    enum { DEPTH = 400, STEP = 100 };
    struct buf path = {0};
    zxid_t deepest;

    for (int i = 0; i < DEPTH; i++) {
        buf_printf(&path, "/%0*d", STEP - 1, i);
        change("create %s", buf_text(&path));
    }
    deepest = change("delete %s", buf_text(&path));
    for (int i = DEPTH - 1; i > 1; i--) {
        /* A later change of its ACL makes an ancestor expensive to check. */
        change("acl %.*s", i * STEP, buf_text(&path));
        change("delete %.*s", i * STEP, buf_text(&path));
    }
    cr_expect_gt(pages_until_entry(about(ZK_HISTORY_LOG, "/", deepest)), 1);
    cr_expect_eq(past.reply.history.entries[0].zxid, deepest);
    cr_expect_gt(pages_until_entry(about(ZK_HISTORY_CHANGES, "/", deepest - 1)),
                 1);
    cr_expect_eq(past.reply.history.entries[0].zxid, deepest);

    /* The nearest existing ancestor decides who may see the deletion. */
    change("acl %.*s @anna", STEP, buf_text(&path));
    expect_text(log_of(buf_text(&path)), "");
    past.user = "anna";
    cr_expect_str_neq(log_of(buf_text(&path)), "");
    buf_deinit(&path);
}

/* Creates a chain of znodes below /, and returns the deepest path in *path. */
static void create_chain(struct buf *path, int depth, int name_len)
{
    for (int i = 0; i < depth; i++) {
        buf_printf(path, "/%0*d", name_len, 0);
        change("create %s", buf_text(path));
    }
}

Test(history_steps, state_query_resumes_at_a_deep_path_in_several_steps)
{
    struct zk_history_request request =
        about(ZK_HISTORY_STATE, "/", ZK_HISTORY_NOW);
    struct buf path = {0};

    create_chain(&path, 400, 199);
    change("create %.200s/sibling; create /z", buf_text(&path));
    (void)log_of("/z");
    request.next = buf_bytes(&path);
    request.limit = 1;
    (void)ask(request);
    cr_expect_gt(past.tries, 1);
    cr_assert_eq(past.reply.history.entries_count, 1);
    cr_expect(slice_equal_text(
        slice_after(past.reply.history.entries[0].path, 200), "/sibling"));

    /* The walk must not skip the checks on its way down. */
    change("create %s/secret", buf_text(&path));
    change("acl %.70000s @anna", buf_text(&path));
    (void)ask(request);
    cr_expect_eq(past.reply.history.entries[0].path.len, 208);
    past.user = "anna";
    (void)ask(request);
    cr_expect_eq(past.reply.history.entries[0].path.len, path.len + 7);
    buf_deinit(&path);
}

Test(history_steps, state_query_checks_each_ancestors_subtree_acl_once)
{
    struct zk_history_request request =
        about(ZK_HISTORY_STATE, "/0", ZK_HISTORY_NOW);
    struct buf path = {0};

    change("create /other; create " FENCES_PATH);
    change("create " FENCES_PATH "/%%2Fother @anna");
    create_chain(&path, 300, 1);
    (void)ask(request);
    cr_expect_eq(past.reply.history.entries_count, 300);
    cr_expect(slice_is_absent(past.reply.history.next));
    buf_deinit(&path);
}

Test(history_steps,
     a_subtree_acl_is_enforced_after_visiting_a_similarly_named_sibling)
{
    change("create /t; create /t/a; create /t/a/x; create /t/ab open");
    change("create /t/abc secret; create " FENCES_PATH);
    change("create " FENCES_PATH "/%%2Ft%%2Fabc @anna");
    expect_text(state_of("/t", ZK_HISTORY_NOW),
                "/t, /t/a, /t/a/x, /t/ab=open, /t/abc closed");
}

Test(history_steps,
     session_close_with_very_long_ephemeral_paths_is_fully_indexed)
{
    enum { COUNT = 60, NAME_LEN = 100000 };
    struct zk_history_request request = about(ZK_HISTORY_CHANGES, "/", COUNT);
    size_t expired = 0;

    for (int i = 0; i < COUNT; i++) {
        change("ephemeral /%0*d", NAME_LEN, i);
    }
    change("close");
    (void)log_of("/a");
    past_reopen(NULL);
    do {
        (void)ask(request);
        expired += past.reply.history.entries_count;
        request.next = past.reply.history.next;
    } while (!slice_is_absent(request.next));
    cr_expect_eq(expired, COUNT);
    cr_expect_null(strstr(buf_text(&past.log), "history_index_dropped"));
}

/* The task limit does not apply to the real user root or with capabilities.
 * The change is reversible, because LeakSanitizer needs the privileges. */
static void set_privileged(bool privileged)
{
    struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
    struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {0};

    cr_assert_eq(syscall(SYS_capget, &header, sets), 0);
    for (size_t i = 0; i < _LINUX_CAPABILITY_U32S_3; i++) {
        sets[i].effective = privileged ? sets[i].permitted : 0;
    }
    cr_assert(geteuid() != 0 || setresuid(privileged ? 0 : 65534, 0, 0) == 0);
    cr_assert_eq(syscall(SYS_capset, &header, sets), 0);
}

Test(history_steps, the_task_limit_suspends_queries_until_it_is_raised)
{
    struct rlimit limit;

    change("create /a 1");
    set_privileged(false);
    cr_assert_eq(getrlimit(RLIMIT_NPROC, &limit), 0);
    cr_assert_eq(setrlimit(RLIMIT_NPROC, &(struct rlimit){1, limit.rlim_max}),
                 0);
    expect_text(log_of("/a"), "off");
    cr_expect_not_null(strstr(buf_text(&past.log), "raise the task limit"));
    cr_assert_eq(setrlimit(RLIMIT_NPROC, &limit), 0);
    settle();
    expect_text(log_of("/a"), "created /a=1@1");

    /* Compactions now run without creating a thread. */
    cr_assert_eq(setrlimit(RLIMIT_NPROC, &(struct rlimit){1, limit.rlim_max}),
                 0);
    come_and_go("create", "/a/item", 30);
    expect_text(log_of("/a/item7"), "deleted /a/item7@2, created /a/item7@2");
    cr_assert_eq(setrlimit(RLIMIT_NPROC, &limit), 0);
    cr_expect_str_neq(files("history/1/index/*.ldb"), "");
    set_privileged(true);
}

static void count_ring(void *arg, uint64_t conn_id, struct slice path)
{
    (void)conn_id;
    (void)path;
    ++*(int *)arg;
}

Test(history_steps, subscriber_notifications_are_spread_over_several_steps)
{
    enum { FOLLOWERS = 40 };
    struct zk_history_request request = about(ZK_HISTORY_CHANGES, "/a", 1);
    int rung = 0;

    change("create /a; create /b");
    request.options = ZK_HISTORY_WATCH;
    for (past.conn_id = 1; past.conn_id <= FOLLOWERS; past.conn_id++) {
        expect_text(ask(request), "");
    }
    come_and_go("create", "/b/", 2);
    change("create /a/news");
    expect_text(log_of("/a/news"), "created /a/news@4");
    cr_expect(history_notify_subscribers(past.history, count_ring, &rung));
    cr_expect_lt(rung, FOLLOWERS);
    for (int i = 0; i < FOLLOWERS; i++) {
        (void)history_notify_subscribers(past.history, count_ring, &rung);
    }
    cr_expect_eq(rung, FOLLOWERS);
}

Test(history_steps, query_is_deferred_if_no_file_descriptor_is_free)
{
    struct zk_history_request request = about(ZK_HISTORY_STATE, "/a", 1);
    struct history_client_query question = {.now = change("create /a 1")};
    struct buf frame = {0};
    struct rlimit limit;
    bool answered;

    expect_text(state_of("/a", 1), "/a=1");
    request.options = ZK_HISTORY_VALUES;
    client_request_encode(
        &(struct client_request){.op = ZK_OP_HISTORY, .history = request},
        &frame);
    question.frame = slice_after(buf_bytes(&frame), 4);
    cr_assert_eq(getrlimit(RLIMIT_NOFILE, &limit), 0);
    /* Criterion's checks need descriptors. */
    (void)setrlimit(RLIMIT_NOFILE, &(struct rlimit){3, limit.rlim_max});
    answered = history_answer_query(past.history, &question, &past.packet);
    (void)setrlimit(RLIMIT_NOFILE, &limit);
    cr_expect_not(answered);
    buf_deinit(&frame);
}

Test(history_steps, change_cursor_inside_the_base_snapshot_is_rejected)
{
    struct zk_history_request request = about(ZK_HISTORY_CHANGES, "/", 1);
    uint8_t next[12] = {0};

    change("create /a 1");
    begin_chapter();
    request.next = slice_make(next, sizeof(next));
    expect_text(ask(request), "error -8");
}
