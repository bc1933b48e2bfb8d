/* The history tells nothing that a get would not. */
#include "fixture.h"
#include "proto/fence.h"

TestSuite(history_access, .init = past_init, .fini = past_finish);

static void fence(const char *path, const char *verb, const char *acl)
{
    struct slice node =
        fence_node_path(slice_from_text(path), FENCE_ENFORCED, past.arena);

    change("%s %.*s%s", verb, (int)node.len, node.ptr, acl);
}

Test(history_access, a_past_value_is_protected_by_the_past_and_current_acl)
{
    change("create /a open");
    change("acl /a @anna");
    change("set /a secret");
    expect_text(state_of("/a", 1), "error -102");
    expect_text(log_of("/a"), "error -102");
    expect_text(log_of("/"), "");
    change("set /a harmless");
    change("acl /a");
    expect_text(state_of("/a", 1), "/a=open");
    expect_text(state_of("/a", 3), "error -102");
    expect_text(log_of("/"), "acl /a=harmless@5, created /a=open@1");
    past.user = "anna";
    expect_text(state_of("/a", 3), "/a=secret");
}

Test(history_access, a_deleted_znode_is_protected_by_its_last_acl_and_parent)
{
    change("create /p; create /p/a 1; create /p/b 2");
    change("acl /p/a @anna");
    change("delete /p/a; delete /p/b");
    begin_chapter();
    expect_text(state_of("/p/a", 1), "error -102");
    expect_text(state_of("/p/b", 1), "/p/b=2");
    expect_text(state_of("/p", 1), "/p, /p/a closed, /p/b=2");
    change("acl /p @anna");
    expect_text(state_of("/p/b", 1), "error -102");
    expect_text(log_of("/p/b"), "");
}

Test(history_access, the_past_acl_of_a_deleted_ancestor_hides_its_descendants)
{
    change("create /a; create /a/b; create /a/b/c 1");
    change("acl /a @anna");
    change("set /a/b/c secret");
    change("acl /a");
    change("delete /a/b/c; delete /a/b; delete /a");
    cr_expect_null(strstr(log_of("/"), "@3"));
    cr_expect_not_null(strstr(log_of("/"), "deleted /a/b/c"));
    past.user = "anna";
    cr_expect_not_null(strstr(log_of("/"), "set /a/b/c=secret@3"));
}

/* A page has a work limit, which a search for each ancestor would exceed. */
Test(history_access, the_log_of_a_deep_deleted_subtree_fits_on_one_page)
{
    enum { DEPTH = 150 };
    char path[2 * DEPTH + 1] = "";
    struct zk_history_request request =
        about(ZK_HISTORY_LOG, "/", ZK_HISTORY_NOW);

    for (int i = 0; i < DEPTH; i++) {
        memcpy(path + 2 * i, "/a", 2);
        change("create %s", path);
    }
    for (int i = DEPTH; i > 0; i--) {
        change("delete %.*s", 2 * i, path);
    }
    cr_expect_not_null(strstr(ask(request), "created /a@1"));
}

Test(history_access, recreating_a_znode_does_not_expose_its_earlier_values)
{
    change("create /a secret; create /b 1");
    change("acl /a @anna");
    begin_chapter();
    change("delete /a; delete /b");
    change("create /a mine; create /b 2");
    expect_text(log_of("/a"), "created /a=mine@4");
    expect_text(state_of("/a", 1), "error -102");
    expect_text(state_of("/b", 1), "/b=1");
}

Test(history_access, recreating_a_parent_does_not_expose_its_former_children)
{
    change("create /a 1; create /a/secret 2");
    change("acl /a @anna");
    change("delete /a/secret; delete /a");
    change("create /a mine");
    expect_text(log_of("/a"), "created /a=mine@4");
}

/* Both nodes have one czxid. */
Test(history_access, a_znode_recreated_in_a_multi_is_protected_by_its_last_acl)
{
    change("create /a 1; delete /a; create /a secret");
    change("acl /a @anna");
    begin_chapter();
    change("delete /a");
    change("create /a mine");
    expect_text(state_of("/a", 1), "error -102");
}

Test(history_access, only_the_superuser_can_read_a_znode_deleted_in_a_gap)
{
    change("create /a 1");
    settle();
    take_copy("delete /a");
    expect_text(state_of("/a", 1), "error -102");
    past.user = "super";
    expect_text(state_of("/a", 1), "/a=1");
}

Test(history_access, children_of_an_unreadable_znode_are_hidden_from_the_log)
{
    change("create /p @anna; create /p/name 1");
    change("acl /p");
    change("set /p/name 2");
    expect_text(log_of("/"), "set /p/name=2@3, acl /p@2");
    expect_text(log_of("/p/name"), "set /p/name=2@3, created /p/name=1@1");
}

Test(history_access,
     a_page_cursor_does_not_expose_children_of_an_unreadable_znode)
{
    struct zk_history_request request = about(ZK_HISTORY_STATE, "/", 1);

    change("create /p @anna; create /p/a; create /p/b; create /q");
    request.next = SLICE_LITERAL("/p/a");
    request.limit = 1;
    expect_text(ask(request), "/q");
}

Test(history_access, both_past_and_current_subtree_acls_are_enforced)
{
    change("create /t 1");
    change("create " FENCES_PATH);
    fence("/t", "create", " @anna");
    change("set /t 2; create /t/x");
    expect_text(state_of("/t", 1), "error -102");
    expect_text(log_of("/"), "");
    change("set /t 3; delete /t/x");
    begin_chapter();
    fence("/t", "delete", "");
    expect_text(state_of("/t", 1), "/t=1");
    expect_text(state_of("/t", 4), "error -102");
    expect_text(state_of("/t/never", 4), "error -102");
    expect_text(changes_of("/", 0),
                "created /t=1@1, gone /t@3, appeared /t=3@6");
}

Test(history_access, a_znode_acl_still_applies_after_a_subtree_acl_is_removed)
{
    change("create " FENCES_PATH);
    fence("/t", "create", " @anna");
    change("create /t secret");
    fence("/t", "delete", "");
    change("acl /t @anna");
    change("delete /t");
    change("create /t mine");
    expect_text(changes_of("/", 0), "gone /t@5, created /t=mine@7");
}

Test(history_access, replacing_a_subtree_acl_produces_one_event)
{
    change("create /t 1; create " FENCES_PATH);
    fence("/t", "create", " @anna");
    change("delete " FENCES_PATH "/%%2Ft; create " FENCES_PATH "/%%2Ft @bob");
    past.user = "anna";
    expect_text(changes_of("/t", 2), "gone /t@3");
    past.user = "bob";
    expect_text(changes_of("/t", 2), "appeared /t=1@3");
}

Test(history_access, nested_subtree_acls_in_one_transaction_produce_one_event)
{
    change("create /t 1; create /t/u 2; create " FENCES_PATH);
    change("create " FENCES_PATH "/%%2Ft%%2Fu @anna; create " FENCES_PATH
           "/%%2Ft @anna; create " FENCES_PATH "/try:%%2Ft @anna");
    change("delete " FENCES_PATH "/%%2Ft; delete " FENCES_PATH "/%%2Ft%%2Fu");
    expect_text(changes_of("/", 1), "gone /t@2, appeared /t=1@3");
    expect_text(changes_of("/t/u", 1), "gone /t/u@2, appeared /t/u=2@3");
}

Test(history_access, the_change_feed_reports_lost_and_regained_read_access)
{
    change("create /a 1; create /a/b");
    change("acl /a @anna");
    change("set /a 2; delete /a/b");
    expect_text(changes_of("/", 1), "gone /a@2");
    cr_expect_neq(past.reply.history.entries[0].flags & ZK_HISTORY_NAME_ONLY,
                  0);
    change("acl /a");
    expect_text(changes_of("/", 1), "gone /a@2, appeared /a=2@4");
    past.user = "anna";
    expect_text(changes_of("/", 1),
                "acl /a=1@2, set /a=2@3, deleted /a/b@3, acl /a=2@4");
}

Test(history_access, the_change_feed_reports_the_deletion_of_its_root)
{
    change("create /p @anna; create /p/mine 1");
    change("delete /p/mine");
    expect_text(changes_of("/p/mine", 1), "deleted /p/mine@2");
}

Test(history_access, password_hashes_are_masked_unless_requested)
{
    struct zk_history_request request = about(ZK_HISTORY_STATE, "/a", 1);
    const struct zk_history_response *response = &past.reply.history;

    change("create /a @anna");
    past.user = "anna";
    (void)ask(request);
    cr_expect(slice_equal_text(response->entries[0].acl[0].id.id, "anna:x"));
    cr_expect_eq(response->entries[0].flags, ZK_HISTORY_ACL_MASKED);
    request.options = ZK_HISTORY_EXACT_ACLS;
    (void)ask(request);
    cr_expect(slice_equal_text(response->entries[0].acl[0].id.id, "anna:hash"));
}

Test(history_access, only_administrators_can_see_or_filter_by_author)
{
    struct zk_history_request request = about(ZK_HISTORY_LOG, "/a", 1);

    past.who = "10.0.0.7";
    past.administers = false;
    change("create /a");
    expect_text(ask(request), "created /a@1");
    cr_expect_eq(past.reply.history.entries[0].session, 0);
    request.user = SLICE_LITERAL("10.0.0.7");
    expect_text(ask(request), "error -102");
    past.administers = true;
    expect_text(ask(request), "created /a@1 by 10.0.0.7");
}

Test(history_access, each_write_of_a_transaction_is_a_separate_value)
{
    past.administers = false;
    change("create /a old; set /a new");
    change("create /b old; delete /b; create /b new");
    expect_text(log_of("/a"), "set /a=new@1, created /a@1 lost");
    expect_text(log_of("/b"),
                "created /b=new@2, deleted /b@2 lost, created /b@2 lost");
}

static void count_ring(void *arg, uint64_t conn_id, struct slice path)
{
    cr_expect_eq(conn_id, past.conn_id);
    cr_expect(slice_equal_text(path, "/a"));
    ++*(int *)arg;
}

static int rings(void)
{
    int count = 0;

    history_advance(past.history, past.now);
    (void)history_notify_subscribers(past.history, count_ring, &count);
    return count;
}

Test(history_access, a_closed_connection_is_not_notified)
{
    struct zk_history_request request = about(ZK_HISTORY_CHANGES, "/a", 1);

    change("create /a");
    request.options = ZK_HISTORY_WATCH;
    for (past.conn_id = 1; past.conn_id <= 2; past.conn_id++) {
        expect_text(ask(request), "");
    }
    history_unsubscribe(past.history, 1);
    past.conn_id = 2;
    change("create /a/new");
    cr_expect_eq(rings(), 1);
}

Test(history_access, a_subscriber_is_notified_once_and_only_of_readable_changes)
{
    struct zk_history_request request = about(ZK_HISTORY_CHANGES, "/a", 1);

    change("create /a; create /a/closed @anna");
    request.options = ZK_HISTORY_WATCH;
    expect_text(ask(request), "");
    cr_expect_eq(past.reply.history.notes, ZK_HISTORY_WATCHING);
    change("create /b");
    change("set /a/closed x");
    cr_expect_eq(rings(), 0);
    change("create /a/open");
    cr_expect_eq(rings(), 1);
    change("delete /a/open");
    cr_expect_eq(rings(), 0);
    expect_text(ask(request), "created /a/open@4, deleted /a/open@5");
    past.now.monotonic_ms += ZK_HISTORY_WATCH_MS;
    change("create /a/late");
    cr_expect_eq(rings(), 0);
}
