/* Tests that long operations run in slices. Every step is bounded, pings are
 * answered between steps, and no client sees a partly applied transaction. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "base/mem.h"
#include "proto/find.h"
#include "proto/history.h"
#include "replica/replica_internal.h"
#include "tests/unit/replica/rig.h"

#define MANY 100000

static struct rig rig;
static struct test_client *client, *other;

static void begin_with_administrators(struct slice administrators)
{
    rig_init(&rig);
    rig.config.administrators = administrators;
    rig.config.frame_size_max = 8 * 1024 * 1024;
    rig_serve(&rig);
    client = rig_connect(&rig);
    other = rig_connect(&rig);
    client->quiet = true;
}

static void begin(void)
{
    begin_with_administrators((struct slice){0});
}

static void end(void)
{
    rig_finish(&rig);
}

TestSuite(replica_long_work, .init = begin, .fini = end);

static void fill(const char *parent, int count, int32_t flags)
{
    char path[64];

    for (int i = 0; i < count; i++) {
        snprintf(path, sizeof(path), "%s/n%06d", parent, i);
        rig_send(&rig, client, request_create(path, "", flags));
        if (i % 500 == 499) {
            rig_settle(&rig);
        }
    }
    rig_settle(&rig);
    cr_assert_eq(client->asked_count, 0);
}

/* Runs CONTINUE steps until no work remains, and returns their number. */
static size_t go_on(void)
{
    size_t steps = rig.steps;

    while (replica_has_work(rig.replica)) {
        rig_continue(&rig);
    }
    return rig.steps - steps;
}

Test(replica_long_work, a_session_with_many_ephemerals_closes_in_small_steps)
{
    fill("", MANY, ZK_EPHEMERAL);
    rig_pass(&rig, 1500); /* let the checkpoint finish */
    rig_send(&rig, client, request_plain(ZK_OP_CLOSE_SESSION));
    rig_disk(&rig);
    cr_assert(replica_has_work(rig.replica));
    /* While the znodes are partly deleted, reads wait but pings do not. */
    rig_continue(&rig);
    rig_send(&rig, other, request_watch(ZK_OP_GET_CHILDREN, "/", false));
    rig_send(&rig, other, request_plain(ZK_OP_PING));
    rig_expect(other, "-2 ping z0\n");
    cr_assert(other->paused);
    cr_assert(!client->closed);
    cr_assert_gt(go_on(), 50);
    rig_settle(&rig);
    rig_expect(other, "1 getChildren z100003 (zookeeper)\n");
    cr_assert(!other->paused);
    cr_assert(client->closed);
    cr_assert_eq(rig_view(&rig).ephemerals, 0);
}

/* Regardless of the number of queries, each step produces one page, and other
 * clients are served between the pages. */
Test(replica_long_work, find_queries_are_throttled_and_do_not_block_reads)
{
    enum { ASKED = 32 };
    struct client_request request = {.op = ZK_OP_FIND};
    size_t answered;

    fill("", 10000, ZK_PERSISTENT);
    rig_pass(&rig, 1500);
    find_request_init(&request.find, SLICE_LITERAL("/"));
    request.find.depth = 0;
    for (int i = 0; i < ASKED; i++) {
        rig_send(&rig, client, request);
    }
    cr_assert_eq(client->asked_count, ASKED - 1);
    rig_send(&rig, other, request_watch(ZK_OP_EXISTS, "/n000001", false));
    cr_assert_eq(other->asked_count, 0);
    answered = go_on();
    cr_assert(answered >= 20 && answered < 30, "%zu pages", answered);
    cr_assert_geq(client->asked_count, ASKED - answered - 1);
    rig_pass(&rig, 20);
    cr_assert_eq(client->asked_count, 0);
}

/* Prepares a transaction with 20,000 events for the other client. */
static void watch_many_ephemerals(void)
{
    fill("", 20000, ZK_EPHEMERAL);
    rig_pass(&rig, 1500);
    rig_ask(&rig, other, request_type(ZK_OP_ADD_WATCH, "/", 1));
    buf_clear(&other->text);
    other->quiet = true;
}

/* Applies that transaction until the first of its events have been sent. */
static void send_first_events(void)
{
    while (other->events == 0) {
        rig_continue(&rig);
    }
    cr_assert_lt(other->events, 20000);
}

/* Clients record the last positive zxid of a header. After a lower zxid than
 * that of the events, a client could reconnect to a server that has not applied
 * the transaction. After the same zxid, it would miss the remaining events. */
Test(replica_long_work, a_ping_between_the_events_of_a_transaction_has_no_zxid)
{
    watch_many_ephemerals();
    rig_send(&rig, client, request_plain(ZK_OP_CLOSE_SESSION));
    rig_disk(&rig);
    send_first_events();
    other->quiet = false;
    rig_send(&rig, other, request_plain(ZK_OP_PING));
    rig_expect(other, "-2 ping z0\n");
    other->quiet = true;
    rig_settle(&rig);
    other->quiet = false;
    rig_send(&rig, other, request_plain(ZK_OP_PING));
    rig_expect(other, "-2 ping z20003\n");
}

/* Checks that the other client's pending request is answered after the last
 * event, and with the transaction's zxid. */
static void expect_reply_after_events(void)
{
    while (other->events < 20000) {
        cr_assert_eq(other->asked_count, 1);
        rig_continue(&rig);
    }
    (void)go_on();
    cr_assert_eq(other->asked_count, 0);
    cr_assert_eq(zxid_counter(other->zxid), 20003);
}

Test(replica_long_work, a_history_reply_waits_for_the_events_of_a_transaction)
{
    struct client_reply reply = {.xid = 2, .op = ZK_OP_HISTORY};
    struct buf packet = {0};

    watch_many_ephemerals();
    rig_ask(&rig, other,
            (struct client_request){.op = ZK_OP_HISTORY,
                                    .history = {.question = ZK_HISTORY_LOG,
                                                .path = SLICE_LITERAL("/")}});
    rig_send(&rig, client, request_plain(ZK_OP_CLOSE_SESSION));
    rig_disk(&rig);
    send_first_events();
    client_reply_write(&reply, buf_extend(&packet, client_reply_size(&reply)));
    rig_step(&rig, &(struct replica_input){.type = REPLICA_HISTORY_ANSWER,
                                           .conn_id = other->conn_id,
                                           .frame = buf_bytes(&packet)});
    buf_deinit(&packet);
    expect_reply_after_events();
}

Test(replica_long_work, a_backup_reply_waits_for_the_events_of_a_transaction)
{
    end();
    begin_with_administrators(SLICE_LITERAL("ip:127.0.0.1\n"));
    watch_many_ephemerals();
    rig_send(&rig, client, request_plain(ZK_OP_CLOSE_SESSION));
    rig_send(&rig, other,
             (struct client_request){.op = ZK_OP_BACKUP, .backup.number = 1});
    rig_disk(&rig);
    send_first_events();
    cr_assert(rig_disk(&rig));
    expect_reply_after_events();
}

/* Client caches watch both the data and the children of a znode. A delete sends
 * one event to each connection, but removes both watches. */
Test(replica_long_work, triggered_watches_are_removed_in_small_steps)
{
    size_t left = 2 * (size_t)MANY;

    rig_make(&rig, other, "/a", "");
    for (uint64_t i = 0; i < MANY; i++) {
        watch_add(rig.replica->watches, WATCH_DATA, SLICE_LITERAL("/a"), ~i);
        watch_add(rig.replica->watches, WATCH_CHILD, SLICE_LITERAL("/a"), ~i);
    }
    rig_send(&rig, other, request_delete("/a", -1));
    cr_assert(rig_disk(&rig));
    while (left > 0) {
        size_t before = left;

        cr_assert(replica_has_work(rig.replica));
        rig_continue(&rig);
        left = watch_count(rig.replica->watches);
        cr_assert_leq(before - left, 8000);
    }
}

/* A tick must not prepare a request against a partly applied transaction. */
Test(replica_long_work, a_session_expires_while_another_closes)
{
    fill("", 20000, ZK_EPHEMERAL);
    rig_pass(&rig, 1500);
    rig_send(&rig, client, request_plain(ZK_OP_CLOSE_SESSION));
    rig_disk(&rig);
    cr_assert(replica_has_work(rig.replica));
    rig.now_ms += 20000;
    rig_tick(&rig, 0);
    rig_tick(&rig, 0);
    go_on();
    rig_settle(&rig);
    rig_pass(&rig, 100);
    cr_assert_eq(rig_view(&rig).sessions, 0);
}

static void expect_part(const struct test_client *of, const char *part)
{
    cr_assert_not_null(memmem(of->text.data, of->text.len, part, strlen(part)),
                       "the client did not receive \"%s\"", part);
}

Test(replica_long_work, a_long_child_list_restarts_if_the_children_change)
{
    struct test_client *third = rig_connect(&rig);

    rig_make(&rig, other, "/p", "");
    fill("/p", 30000, ZK_PERSISTENT);
    rig_send(&rig, client, request_watch(ZK_OP_GET_CHILDREN2, "/p", true));
    cr_assert(replica_has_work(rig.replica));
    /* Short reads and writes continue. A change of the list restarts it. */
    rig_send(&rig, other, request_watch(ZK_OP_EXISTS, "/p", false));
    rig_expect(other, "2 exists z30004 v0 c30000\n");
    rig_send(&rig, other, request_create("/p/late", "", ZK_PERSISTENT));
    while (rig_disk(&rig)) {
    }
    rig_expect(other, "");
    /* A second list waits for the first one. */
    third->quiet = true;
    rig_send(&rig, third, request_watch(ZK_OP_GET_CHILDREN, "/p", false));
    client->quiet = false;
    cr_assert_gt(go_on(), 4);
    rig_settle(&rig);
    cr_assert_eq(third->answers, 1);
    expect_part(client, "getChildren2 z30005 (late n000000 ");
    expect_part(client, "n029999) v0 c30001\n");
    rig_expect(other, "3 create z30005 /p/late\n");
    rig_ask(&rig, other, request_delete("/p/late", -1));
    expect_part(client, "c30001\nevent children /p z30006\n");
}

static void write_and_commit(struct client_request request)
{
    rig_send(&rig, other, request);
    while (rig_disk(&rig)) {
    }
    rig_continue(&rig);
}

/* Writes wait only for a list that has already been restarted, and they then
 * wait in order. */
Test(replica_long_work, writes_wait_only_for_a_child_listing_that_has_restarted)
{
    rig_make(&rig, other, "/p", "");
    rig_make(&rig, other, "/q", "");
    fill("/p", 60000, ZK_PERSISTENT);
    rig_step(&rig, &(struct replica_input){.type = REPLICA_CLIENT_DRAINED,
                                           .conn_id = client->conn_id});
    rig_pass(&rig, 1500);
    rig_send(&rig, client, request_watch(ZK_OP_GET_CHILDREN2, "/p", true));
    write_and_commit(request_create("/q/a", "", ZK_PERSISTENT));
    write_and_commit(request_set("/p", "x", -1));
    write_and_commit(request_delete("/missing", -1));
    write_and_commit(request_delete("/p/n000000", -1));
    rig_expect(other, "3 create z60005 /q/a\n"
                      "4 setData z60006 v1 c60000\n"
                      "5 delete z60006 -101\n"
                      "6 delete z60007\n");
    write_and_commit(request_delete("/p/n000001", -1));
    write_and_commit(request_create("/q/b", "", ZK_PERSISTENT));
    rig_expect(other, "");
    cr_assert_eq(client->asked_count, 1);
    client->quiet = false;
    rig_settle(&rig);
    expect_part(client, "getChildren2 z60007 (n000001 ");
    expect_part(client, "n059999) v1 c59999\nevent children /p z60008\n");
    rig_expect(other, "7 delete z60008\n"
                      "8 create z60009 /q/b\n");
}

Test(replica_long_work, lists_of_10000_and_10001_children_have_the_same_order)
{
    char *all;

    rig_make(&rig, other, "/p", "");
    fill("/p", 10001, ZK_PERSISTENT);
    rig_ask(&rig, other, request_watch(ZK_OP_GET_CHILDREN, "/p", false));
    buf_append(&other->text, SLICE_LITERAL("\0"));
    all = mem_copy_text(strchr((char *)other->text.data, '('));
    buf_clear(&other->text);
    rig_ask(&rig, other, request_delete("/p/n010000", -1));
    rig_ask(&rig, other, request_watch(ZK_OP_GET_CHILDREN, "/p", false));
    buf_append(&other->text, SLICE_LITERAL("\0"));
    cr_assert_eq(strncmp(strchr((char *)other->text.data, '('), all, 10000 * 8),
                 0);
    mem_free(all);
}

Test(replica_long_work, a_child_list_over_the_reply_limit_is_an_error)
{
    rig_make(&rig, other, "/p", "");
    fill("/p", 12000, ZK_PERSISTENT);
    rig_crash(&rig, 0);
    rig.config.reply_size_max = 100000;
    rig_serve(&rig);
    rig_resume(&rig, other);
    rig_settle(&rig);
    buf_clear(&other->text);
    rig_ask(&rig, other, request_watch(ZK_OP_GET_CHILDREN, "/p", true));
    rig_expect(other, "2 getChildren z12003 -5\n");
    rig_expect_log(&rig, "reply_too_big");
    rig_expect_log(&rig, "path=\"/p\"");
    cr_assert_eq(rig_view(&rig).watches, 0);
}

Test(replica_long_work, a_large_subtree_is_counted_over_several_steps)
{
    rig_make(&rig, other, "/p", "");
    rig_make(&rig, other, "/p/q", "");
    fill("/p/q", 30000, ZK_PERSISTENT);
    rig_send(&rig, other, request_path(ZK_OP_GET_ALL_CHILDREN_NUMBER, "/p"));
    cr_assert_gt(go_on(), 2);
    rig_settle(&rig);
    rig_expect(other, "3 getAllChildrenNumber z30004 30001\n");
}

Test(replica_long_work, many_ephemerals_are_listed)
{
    fill("", 20000, ZK_EPHEMERAL);
    client->answers = 0;
    rig_send(&rig, client, request_path(ZK_OP_GET_EPHEMERALS, "/n00"));
    client->quiet = false;
    cr_assert_gt(go_on(), 1);
    rig_settle(&rig);
    cr_assert_not_null(
        memmem(client->text.data, client->text.len, "/n009999)", 9));
}

Test(replica_long_work, a_long_multi_read_completes_over_several_steps)
{
    static struct client_request parts[3000];

    rig_make(&rig, other, "/p", "");
    fill("/p", 5000, ZK_PERSISTENT);
    for (int i = 0; i < 3000; i++) {
        parts[i] =
            request_watch(ZK_OP_GET_DATA, i % 2 == 0 ? "/p" : "/x", false);
    }
    parts[1000] = request_watch(ZK_OP_GET_CHILDREN, "/p", false);
    parts[2000] = request_watch(ZK_OP_GET_CHILDREN, "/", false);
    rig_send(&rig, other, request_multi(ZK_OP_MULTI_READ, parts, 3000));
    cr_assert_gt(go_on(), 1);
    rig_settle(&rig);
    cr_assert_not_null(memmem(other->text.data, other->text.len,
                              "n004999)][error -101][getData '' v0 c5000]",
                              42));
    cr_assert_not_null(memmem(other->text.data, other->text.len,
                              "[getChildren (p zookeeper)]", 27));
    cr_assert_eq(other->asked_count, 0);
}

/* ZOOKEEPER-706 */
Test(replica_long_work, a_large_set_watches_runs_in_small_steps)
{
    struct slice *paths = MEM_ARRAY(struct slice, MANY);
    char *text = mem_alloc(MANY * 12);
    struct client_request request = {.op = ZK_OP_SET_WATCHES2};

    for (int i = 0; i < MANY; i++) {
        snprintf(text + i * 12, 12, "/w%06d", i);
        paths[i] = slice_from_text(text + i * 12);
    }
    request.set_watches.relative_zxid = zxid_make(1, 1);
    request.set_watches.data = paths; /* empty, not null */
    request.set_watches.child = paths;
    request.set_watches.persistent = paths;
    request.set_watches.recursive = paths;
    request.set_watches.exist = paths;
    request.set_watches.exist_count = MANY;
    rig_make(&rig, other, "/w000007", "");
    rig_make(&rig, other, "/w099999", "");
    rig_send(&rig, client, request);
    cr_assert_gt(go_on(), 50);
    rig_settle(&rig);
    cr_assert_eq(client->events, 2);
    cr_assert_eq(client->answers, 1);
    cr_assert_eq(rig_view(&rig).watches, MANY - 2);
    /* The watches are also removed in slices. */
    rig_hang_up(&rig, client);
    cr_assert_gt(go_on(), 20);
    cr_assert_eq(rig_view(&rig).watches, 0);
    mem_free(paths);
    mem_free(text);
}

Test(replica_long_work, a_long_read_is_cancelled_when_its_connection_closes)
{
    rig_make(&rig, other, "/p", "");
    fill("/p", 30000, ZK_PERSISTENT);
    rig_send(&rig, client, request_watch(ZK_OP_GET_CHILDREN, "/p", false));
    rig_continue(&rig);
    rig_hang_up(&rig, client);
    rig_settle(&rig);
    rig_make(&rig, other, "/q", "");
    cr_assert_eq(rig_view(&rig).outstanding, 0);
}

Test(replica_long_work, reads_wait_while_many_watchers_are_notified_in_steps)
{
    struct test_client many;

    test_client_init(&many, 0);
    for (int i = 0; i < 10000; i++) {
        rig_reopen(&rig, &many);
        many.session_id = 0;
        rig_handshake(&rig, &many);
        rig_settle(&rig);
        test_client_request(
            &many,
            &(struct client_request){.op = ZK_OP_EXISTS,
                                     .path_watch = {SLICE_LITERAL("/x"), true}},
            &rig.frame);
        rig_frame(&rig, &many, buf_bytes(&rig.frame));
    }
    rig_ask(&rig, other, request_watch(ZK_OP_EXISTS, "/x", true));
    cr_assert_eq(rig_view(&rig).watches, 10001);
    rig.effects_max = 0;
    rig_send(&rig, other, request_create("/x", "", ZK_PERSISTENT));
    rig_disk(&rig);
    /* Only some connections have received the event: no client may read before
     * all have. */
    rig_send(&rig, client, request_watch(ZK_OP_EXISTS, "/x", false));
    cr_assert_eq(client->answers, 0);
    cr_assert_gt(go_on(), 1);
    rig_settle(&rig);
    cr_assert_eq(client->answers, 1);
    cr_assert_eq(other->events, 1);
    cr_assert_lt(rig.effects_max, 5000);
    rig_expect(other, "1 exists z10002 -101\n"
                      "event created /x z10003\n"
                      "2 create z10003 /x\n");
    test_client_finish(&many);
}

Test(replica_long_work, checkpoint_stays_consistent_with_concurrent_requests)
{
    struct inspect_server view;

    rig_crash(&rig, 0);
    rig.config.checkpoint_records = 100000;
    rig.config.checkpoint_bytes = UINT32_MAX;
    rig_serve(&rig);
    rig_resume(&rig, client);
    rig_settle(&rig);
    fill("", 20000, ZK_PERSISTENT);
    rig.now_ms += 2000;
    rig_tick(&rig, 0);
    cr_assert(replica_has_work(rig.replica));
    /* Requests are accepted while the checkpoint is being collected. */
    rig_resume(&rig, other);
    rig_send(&rig, other, request_create("/late", "", ZK_PERSISTENT));
    cr_assert_gt(go_on(), 10);
    rig_settle(&rig);
    rig_expect(other, "session 10000\n1 create z20001 /late\n");
    view = rig_view(&rig);
    rig_restart(&rig);
    cr_assert_eq(rig_view(&rig).tree_digest, view.tree_digest);
}

/* Freezing lets an inspection that spans many loop iterations see one
 * consistent state (see inspect.h). */
Test(replica_long_work, freezing_the_state_blocks_everything_except_pings)
{
    rig_send(&rig, other, request_create("/a", "", ZK_PERSISTENT));
    inspect_freeze_state(rig.replica);
    rig_settle(&rig);
    rig_send(&rig, other, request_plain(ZK_OP_PING));
    rig_send(&rig, client, request_watch(ZK_OP_EXISTS, "/a", true));
    rig_tick(&rig, 0);
    rig_settle(&rig);
    rig_expect(other, "-2 ping z0\n");
    cr_assert_eq(client->answers, 0);
    cr_assert(!replica_has_work(rig.replica));
    inspect_unfreeze_state(rig.replica);
    cr_assert(replica_has_work(rig.replica));
    rig_settle(&rig);
    rig_expect(other, "1 create z3 /a\n");
    cr_assert_eq(client->answers, 1);
}

static char *letters(size_t count)
{
    char *text = mem_alloc(count + 1);

    memset(text, 'x', count);
    text[count] = '\0';
    return text;
}

/* Otherwise, if the disk is slower than the writers, the pending checkpoints
 * would grow until the server runs out of memory. */
Test(replica_long_work, writes_wait_when_checkpoints_fall_far_behind)
{
    enum { NODES = 50 };
    char *megabyte = letters(1000000);
    char path[64];
    int log_ops = 0;

    fill("", NODES, ZK_PERSISTENT);
    rig_pass(&rig, 1500);
    client->answers = 0;
    for (int i = 0; i < NODES; i++) {
        snprintf(path, sizeof(path), "/n%06d", i);
        rig_send(&rig, client, request_set(path, megabyte, -1));
    }
    /* Log appends complete, as on a real disk, while the checkpoint stalls. */
    for (; log_ops < NODES; log_ops++) {
        cr_assert(rig_disk(&rig));
        go_on();
    }
    cr_assert_gt(client->answers, 30);
    cr_assert_lt(client->answers, 40);
    cr_assert(!replica_has_work(rig.replica));
    rig_send(&rig, other, request_watch(ZK_OP_EXISTS, "/", false));
    cr_assert_eq(other->answers, 1); /* reads are still served */
    rig_settle(&rig);
    cr_assert_eq(client->answers, NODES);
    cr_assert_eq(client->asked_count, 0);
    mem_free(megabyte);
}

Test(replica_long_work, a_large_write_is_applied_in_a_step_of_its_own)
{
    char *text = letters(4000000);

    rig_finish(&rig);
    rig_init(&rig);
    rig.config.frame_size_max = 8 * 1024 * 1024;
    rig.config.checkpoint_bytes = UINT32_MAX; /* no checkpoint between them */
    rig_serve(&rig);
    client = rig_connect(&rig);
    rig_make(&rig, client, "/n", "");
    rig_send(&rig, client, request_set("/n", text, -1));
    rig_send(&rig, client, request_set("/n", text, -1));
    rig_disk(&rig);
    cr_assert(replica_has_work(rig.replica)); /* the step ended early */
    rig_settle(&rig);
    cr_assert_eq(client->asked_count, 0);
    mem_free(text);
}

/* Pages are sorted by name, regardless of the order of creation. The names vary
 * in length, and one of them exceeds the page size. */
Test(replica_long_work, a_long_list_is_read_in_pages)
{
    enum { COUNT = 700 };
    struct client_request page = {.op = ZK_OP_CHILDREN_PAGE};
    struct test_client *client;
    static char long_name[5000], last[5000];
    size_t seen = 0, pages = 0;

    rig_crash(&rig, 0);
    rig.config.reply_size_max = 4096;
    rig_serve(&rig);
    client = rig_connect(&rig);
    rig_make(&rig, client, "/p", "");
    (void)snprintf(long_name, sizeof(long_name), "/p/%04500d", 1);
    rig_make(&rig, client, long_name, "");
    for (int i = 0; i < COUNT; i++) {
        char path[64];

        (void)snprintf(path, sizeof(path), "/p/%0*d", 4 + i % 30,
                       1 + i * 37 % COUNT);
        rig_make(&rig, client, path, "");
    }
    rig_ask(&rig, client, request_watch(ZK_OP_GET_CHILDREN, "/p", false));
    cr_assert_not_null(strstr((const char *)client->text.data, " -5\n"));
    page.page.path = slice_from_text("/p");
    for (int left = 1; left > 0; pages++) {
        char *at, *end;

        buf_clear(&client->text);
        page.page.after = slice_from_text(last);
        rig_ask(&rig, client, page);
        buf_append(&client->text, slice_make("", 1));
        at = strstr((char *)client->text.data, " [");
        cr_assert_not_null(at, "%s", (char *)client->text.data);
        end = strstr(at, "] left=");
        cr_assert_not_null(end);
        *end = '\0';
        left = atoi(end + 7);
        for (char *name = strtok(at + 2, " "); name != NULL;
             name = strtok(NULL, " ")) {
            cr_assert_gt(strcmp(name, last), 0);
            (void)snprintf(last, sizeof(last), "%s", name);
            seen++;
        }
        cr_assert_eq(seen + (size_t)left, COUNT + 1);
    }
    cr_assert_gt(pages, 4);
    client->text.len--;
    page.page.path = slice_from_text("/missing");
    buf_clear(&client->text);
    rig_ask(&rig, client, page);
    cr_assert_not_null(strstr((const char *)client->text.data, " -101\n"));
}

/* Even an empty list is read by a job, during which the znode could be
 * deleted. */
Test(replica_long_work, a_delete_waits_while_a_page_of_children_is_read)
{
    struct client_request page = {.op = ZK_OP_CHILDREN_PAGE,
                                  .page = {.path = SLICE_LITERAL("/p")}};

    rig_finish(&rig);
    rig_init(&rig);
    rig.config.slice_units = 4;
    rig_serve(&rig);
    client = rig_connect(&rig);
    other = rig_connect(&rig);
    rig_make(&rig, client, "/p", "");
    rig_send(&rig, other, request_delete("/p", -1));
    rig_send(&rig, client, page);
    cr_assert_eq(client->answers, 1); /* the job has begun */
    while (rig_disk(&rig)) {
    }
    rig_settle(&rig);
    rig_expect(client, "2 childrenPage z3 [] left=0\n");
    rig_expect(other, "1 delete z4\n");
}
