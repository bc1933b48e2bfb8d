/* Tests the read operations that Corral shares with ClickHouse Keeper:
 * filteredList, listWithData and the extensions of multiRead. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "base/array_size.h"
#include "base/mem.h"
#include "replica/replica_internal.h"
#include "tests/unit/replica/rig.h"

#define LONG_LIST 12000

static struct rig rig;
static struct test_client *reader, *writer;
static struct client_request parts[KEEPER_MULTI_READ_PARTS_MAX + 1];

static void begin(void)
{
    rig_init(&rig);
    rig.config.output_mark = UINT32_MAX; /* The rig never drains output. */
    rig_serve(&rig);
    reader = rig_connect(&rig);
    writer = rig_connect(&rig);
    rig_make(&rig, writer, "/p", "x");
    writer->quiet = true;
}

static void end(void)
{
    rig_finish(&rig);
}

TestSuite(replica_keeper_reads, .init = begin, .fini = end);

static void enter_keeper_mode(void)
{
    conn_find(rig.replica, reader->conn_id)->keeper_mode = true;
}

/* Makes every list visit the children, like a list that exceeds the cache. */
static void disable_name_cache(void)
{
    rig.replica->config.child_names_memory_max = 1;
}

static struct client_request list(uint8_t filter, bool with_stat,
                                  bool with_data)
{
    return (struct client_request){
        .op =
            with_stat || with_data ? ZK_OP_LIST_WITH_DATA : ZK_OP_FILTERED_LIST,
        .list = {SLICE_LITERAL("/p"), true, filter, with_stat, with_data}};
}

static struct client_request repeated(struct client_request op, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        parts[i] = op;
    }
    return request_multi(ZK_OP_MULTI_READ, parts, count);
}

static void create_children(int count)
{
    char path[32];

    for (int i = 0; i < count; i++) {
        snprintf(path, sizeof(path), "/p/%d", i);
        rig_send(&rig, writer, request_create(path, "", ZK_PERSISTENT));
        if (i % 500 == 499) {
            rig_settle(&rig);
        }
    }
    rig_pass(&rig, 1500); /* Let any checkpoint finish. */
}

static void expect_reply_contains(const char *text)
{
    cr_assert_not_null(strstr(buf_text(&reader->text), text),
                       "no \"%s\" in %.200s", text, buf_text(&reader->text));
    buf_clear(&reader->text);
}

Test(replica_keeper_reads,
     list_filter_selects_all_ephemeral_or_non_ephemeral_children)
{
    rig_ask(&rig, writer, request_create("/p/a", "", ZK_PERSISTENT));
    rig_ask(&rig, writer, request_create("/p/e", "", ZK_EPHEMERAL));
    rig_ask(&rig, reader, list(3, false, false));
    cr_assert_eq(rig_view(&rig).watches, 0);
    rig_ask(&rig, reader, list(ZK_LIST_ALL, false, false));
    rig_ask(&rig, reader, list(ZK_LIST_NON_EPHEMERAL, true, false));
    rig_ask(&rig, reader, list(ZK_LIST_EPHEMERAL, false, true));
    rig_ask(&rig, writer, request_delete("/p/a", -1));
    rig_expect(reader, "1 filteredList z5 -8\n"
                       "2 filteredList z5 (a e) v0 c2\n"
                       "3 listWithData z5 (a) v0 c2 stats=1 data=0\n"
                       "4 listWithData z5 (e) v0 c2 stats=0 data=1\n"
                       "event children /p z6\n");
}

static void expect_denied_by_child(void)
{
    struct zk_acl acl = {ZK_PERM_WRITE,
                         {SLICE_LITERAL("world"), SLICE_LITERAL("anyone")}};
    struct client_request create = request_create("/p/z", "", ZK_PERSISTENT);
    struct client_request lists[] = {list(ZK_LIST_EPHEMERAL, false, false),
                                     list(ZK_LIST_ALL, true, false),
                                     list(ZK_LIST_ALL, false, true)};

    create.create.acl = &acl;
    create.create.acl_count = 1;
    rig_ask(&rig, writer, create);
    enter_keeper_mode();
    for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
        rig_ask(&rig, reader, lists[i]);
        expect_reply_contains(" -102\n");
    }
    rig_ask(&rig, reader, request_multi(ZK_OP_MULTI_READ, lists, 3));
    expect_reply_contains(
        " [filteredList -102][listWithData -102][listWithData -102]\n");
    cr_assert_eq(rig_view(&rig).watches, 0);
    rig_ask(&rig, reader, list(ZK_LIST_ALL, false, false));
    expect_reply_contains(" z) ");
}

Test(replica_keeper_reads, an_unreadable_child_fails_a_short_list)
{
    create_children(2);
    expect_denied_by_child();
}

Test(replica_keeper_reads, an_unreadable_child_fails_a_long_list)
{
    create_children(LONG_LIST);
    expect_denied_by_child();
}

/* Starts a long list, and commits a change to its first and last child. Returns
 * true if the server applies the change before it has sent the list. */
static bool write_overtakes(struct client_request request)
{
    struct client_request sets[] = {request_set("/p/0", "new", -1),
                                    request_set("/p/39999", "new", -1)};

    rig_send(&rig, writer, request_multi(ZK_OP_MULTI, sets, 2));
    rig_send(&rig, reader, request);
    cr_assert(rig_disk(&rig));
    cr_assert_eq(reader->asked_count, 1);
    rig_settle(&rig);
    cr_assert_eq(reader->asked_count + writer->asked_count, 0);
    return reader->zxid == writer->zxid;
}

Test(replica_keeper_reads, writes_overtake_only_unfiltered_lists_of_child_names)
{
    disable_name_cache();
    reader->quiet = true;
    create_children(40000);
    cr_assert_not(write_overtakes(list(ZK_LIST_ALL, false, true)));
    cr_assert_not(write_overtakes(list(ZK_LIST_ALL, true, false)));
    cr_assert_not(write_overtakes(list(ZK_LIST_EPHEMERAL, false, false)));
    cr_assert(write_overtakes(list(ZK_LIST_ALL, false, false)));
}

Test(replica_keeper_reads, an_oversized_list_sets_no_watch)
{
    create_children(100);
    rig.replica->config.reply_size_max = 4096;
    rig_ask(&rig, reader, list(ZK_LIST_ALL, true, true));
    expect_reply_contains(" -5\n");
    rig_expect_log(&rig, "op=listWithData");
    cr_assert_eq(rig_view(&rig).watches, 0);
}

Test(replica_keeper_reads, lists_with_empty_results_count_toward_the_work_limit)
{
    struct client_request none = list(ZK_LIST_EPHEMERAL, false, false);

    create_children(1000);
    rig_ask(&rig, reader, repeated(none, 1000));
    expect_reply_contains("[filteredList () v0 c1000]\n");
    rig_ask(&rig, reader, repeated(none, ZK_MULTI_READ_PARTS_MAX));
    expect_reply_contains(" -8\n");
    rig_expect_log(&rig, "request_too_expensive");
}

/* Moves the point at which the server starts to measure through every field of
 * the reply, including the header of a list that is then denied. */
Test(replica_keeper_reads,
     measuring_a_reply_before_building_it_does_not_change_its_content)
{
    struct client_request ops[] = {
        request_watch(ZK_OP_GET_DATA, "/p", true),
        list(ZK_LIST_ALL, true, true),
        list(ZK_LIST_ALL, true, true),
        request_watch(ZK_OP_EXISTS, "/none", true),
        request_watch(ZK_OP_GET_CHILDREN, "/p", true),
    };
    struct client_request request =
        request_multi(ZK_OP_MULTI_READ, ops, ARRAY_SIZE(ops));
    struct zk_acl acl = {ZK_PERM_ADMIN,
                         {SLICE_LITERAL("world"), SLICE_LITERAL("anyone")}};
    struct client_request hidden =
        request_create("/q/hidden", "", ZK_PERSISTENT);
    char expected[256];

    create_children(1);
    hidden.create.acl = &acl;
    hidden.create.acl_count = 1;
    rig_ask(&rig, writer, request_create("/q", "", ZK_PERSISTENT));
    rig_ask(&rig, writer, hidden);
    ops[2].list.path = SLICE_LITERAL("/q");
    enter_keeper_mode();
    rig_ask(&rig, reader, request);
    /* Skip the xid, which differs between the replies. */
    snprintf(expected, sizeof(expected), "%s",
             strchr(buf_text(&reader->text), ' '));
    expect_reply_contains("[listWithData -102][exists -101]");
    for (uint32_t stored = 20; stored < 400; stored++) {
        rig.replica->config.reply_size_max = stored;
        rig_ask(&rig, reader, request);
        expect_reply_contains(expected);
    }
    cr_assert_eq(rig_view(&rig).watches, 3);
}

/* Returns the most memory that the reader holds while its request runs. */
static size_t peak_memory_of(struct client_request request)
{
    size_t peak = 0;

    rig_send(&rig, reader, request);
    while (reader->asked_count > 0) {
        size_t held = inspect_conn_memory(rig.replica, reader->conn_id);

        cr_assert_geq(inspect_client_memory(rig.replica), held);
        peak = max_size(peak, held);
        rig_continue(&rig);
    }
    return peak;
}

Test(replica_keeper_reads, a_large_reply_is_measured_before_it_uses_memory)
{
    struct client_request get = request_watch(ZK_OP_GET_DATA, "/p", false);
    size_t result_size = 9 + 5 + ZK_STAT_SIZE,
           size = 20 + 9 + 20000 * result_size;

    rig.replica->config.reply_size_max = 4096;
    rig.replica->config.multi_read.reply_max = (uint32_t)size;
    cr_assert_lt(peak_memory_of(repeated(get, 20001)), size / 2);
    expect_reply_contains(" -4\n");
    rig_expect_log(&rig, "key=clientMemoryMax");
    cr_assert_geq(peak_memory_of(repeated(get, 20000)), size);
    expect_reply_contains("[getData 'x' v0 c0]\n");
    /* The server's own HTTP API keeps the ordinary limit. */
    conn_find(rig.replica, reader->conn_id)->internal = true;
    rig_ask(&rig, reader, repeated(get, 100));
    expect_reply_contains(" -4\n");
}

/* Sets /p to `size` copies of a letter. */
static struct client_request fill(char letter, size_t size)
{
    static char value[8192];

    memset(value, letter, size);
    value[size] = '\0';
    return request_set("/p", value, -1);
}

/* Sends a read with a reply of 8 MB, and returns once the server has begun to
 * prepare the memory for that reply. */
static void begin_large_read(struct test_client *client)
{
    rig.replica->config.reply_size_max = 64 * 1024;
    rig.replica->config.multi_read.reply_max = ZK_MULTI_READ_REPLY_MAX;
    rig_ask(&rig, writer, fill('a', 4000));
    rig_send(&rig, client,
             repeated(request_watch(ZK_OP_GET_DATA, "/p", false), 2000));
    while (inspect_conn_memory(rig.replica, client->conn_id) < 8000000) {
        cr_assert_gt(client->asked_count, 0);
        rig_continue(&rig);
    }
}

/* Returns true if the writer's request completes before the reader's. */
static bool overtakes_reader(struct client_request request)
{
    size_t asked = reader->asked_count;

    rig_send(&rig, writer, request);
    while (writer->asked_count > 0) {
        while (rig_disk(&rig)) {
        }
        rig_continue(&rig);
    }
    return reader->asked_count == asked;
}

Test(replica_keeper_reads, writes_do_not_wait_for_the_memory_of_a_large_reply)
{
    begin_large_read(reader);
    cr_assert(overtakes_reader(fill('b', 4000)));
    /* The reply outgrows its memory, and must be measured again. */
    cr_assert(overtakes_reader(fill('c', 8000)));
    rig_settle(&rig);
    cr_assert_null(strstr(buf_text(&reader->text), " v1 "));
    cr_assert_null(strstr(buf_text(&reader->text), " v2 "));
    expect_reply_contains(" v3 ");
}

Test(replica_keeper_reads, a_write_after_a_large_read_does_not_block_others)
{
    begin_large_read(reader);
    rig_send(&rig, reader, fill('r', 10));
    cr_assert(overtakes_reader(fill('b', 4000)));
    rig_settle(&rig);
    cr_assert_eq(reader->asked_count, 0);
    expect_reply_contains("[getData 'bbb");
}

Test(replica_keeper_reads, large_replies_get_their_memory_one_at_a_time)
{
    struct test_client *first = rig_connect(&rig);

    begin_large_read(first);
    rig_send(&rig, reader,
             repeated(request_watch(ZK_OP_GET_DATA, "/p", false), 2000));
    while (list_empty(&rig.replica->waiting.lists[WAIT_MEMORY])) {
        cr_assert_gt(first->asked_count, 0);
        rig_continue(&rig);
    }
    cr_assert_lt(inspect_client_memory(rig.replica), 9000000);
    rig_hang_up(&rig, first);
    rig_settle(&rig);
    expect_reply_contains(" v1 ");
    cr_assert_lt(inspect_client_memory(rig.replica), 100000);
}

Test(replica_keeper_reads, lists_of_names_in_a_multi_read_have_a_work_limit)
{
    disable_name_cache();
    create_children(1000);
    rig.replica->config.multi_read.reply_max = ZK_MULTI_READ_REPLY_MAX;
    rig_ask(&rig, reader,
            repeated(request_watch(ZK_OP_GET_CHILDREN, "/p", false), 20000));
    expect_reply_contains(" -4\n");
    rig_expect_log(&rig, "request_too_expensive");
}

Test(replica_keeper_reads,
     multi_read_sets_watches_and_uses_keeper_errors_only_in_keeper_mode)
{
    struct client_request ops[] = {
        request_watch(ZK_OP_EXISTS, "/new", true),
        request_watch(ZK_OP_GET_DATA, "/none", true),
        request_watch(ZK_OP_EXISTS, "/p", true),
        request_watch(ZK_OP_GET_CHILDREN2, "/p", true),
        list(3, false, false),
    };
    struct client_request request =
        request_multi(ZK_OP_MULTI_READ, ops, ARRAY_SIZE(ops));

    rig_ask(&rig, reader, request);
    rig_expect(reader, "1 multiRead z3 [error -101][error -101][exists v0 c0]"
                       "[getChildren2 () v0 c0][error -8]\n");
    cr_assert_eq(rig_view(&rig).watches, 0);
    enter_keeper_mode();
    rig_ask(&rig, reader, request);
    rig_expect(reader, "2 multiRead z3 [exists -101][getData -101]"
                       "[exists v0 c0][getChildren2 () v0 c0]"
                       "[filteredList -8]\n");
    cr_assert_eq(rig_view(&rig).watches, 3);
    rig_ask(&rig, writer, request_create("/new", "", ZK_PERSISTENT));
    rig_ask(&rig, writer, request_set("/p", "", -1));
    rig_ask(&rig, writer, request_create("/p/a", "", ZK_PERSISTENT));
    rig_expect(reader, "event created /new z4\nevent changed /p z5\n"
                       "event children /p z6\n");
}

/* The sizes cover requests that finish in the first attempt, requests whose
 * attempt runs out of budget, and requests that are jobs from the start. */
Test(replica_keeper_reads, a_watch_event_never_precedes_the_reply)
{
    enter_keeper_mode();
    for (size_t count = 500; count < 10000; count += count / 8) {
        rig_send(&rig, writer, request_set("/p", "", -1));
        rig_send(&rig, reader,
                 repeated(request_watch(ZK_OP_EXISTS, "/p", true), count));
        rig_settle(&rig);
        expect_reply_contains("]\nevent changed /p");
        cr_assert_eq(rig_view(&rig).watches, 0);
    }
}

Test(replica_keeper_reads, a_multi_read_of_65536_parts_runs_in_small_steps)
{
    uint64_t spent = budget_spent(&rig.replica->budget);

    enter_keeper_mode();
    rig_send(&rig, reader,
             repeated(request_watch(ZK_OP_GET_DATA, "/p", true),
                      ZK_MULTI_READ_PARTS_MAX));
    cr_assert_eq(reader->asked_count, 1);
    while (reader->asked_count > 0) {
        cr_assert_lt(budget_spent(&rig.replica->budget) - spent,
                     2 * SLICE_UNITS);
        spent = budget_spent(&rig.replica->budget);
        rig_continue(&rig);
    }
    expect_reply_contains("[getData 'x' v0 c0]\n");
}

Test(replica_keeper_reads, a_rejected_multi_read_sets_no_watches)
{
    struct client_request get = request_watch(ZK_OP_GET_DATA, "/p", true);
    size_t len = (size_t)rig.config.frame_size_max + 1;
    uint8_t *path = mem_zalloc(len);

    enter_keeper_mode();
    rig_ask(&rig, reader, repeated(get, KEEPER_MULTI_READ_PARTS_MAX + 1));
    rig_expect_log(&rig, "too many operations\" limit=262144 hint=");
    parts[1].path_watch.path = slice_make(path, len);
    rig_ask(&rig, reader, request_multi(ZK_OP_MULTI_READ, parts, 2));
    rig_expect_log(&rig, "path in multiRead is too long");
    parts[1] = request_delete("/p", -1);
    rig_ask(&rig, reader, request_multi(ZK_OP_MULTI_READ, parts, 2));
    rig_expect(reader,
               "1 multiRead z3 -8\n2 multiRead z3 -8\n3 multiRead z3 -5\n");
    cr_assert_eq(rig_view(&rig).watches, 0);
    mem_free(path);
}

Test(replica_keeper_reads, large_queued_reads_pause_the_connection)
{
    size_t len = 1000000;
    uint8_t *path = mem_zalloc(len);
    struct client_request get = {.op = ZK_OP_GET_DATA,
                                 .path_watch = {slice_make(path, len), false}};

    rig_send(&rig, reader, request_set("/p", "", -1));
    rig_send(&rig, reader, repeated(get, 10));
    cr_assert_not(reader->paused);
    rig_send(&rig, reader, repeated(get, 10));
    cr_assert(reader->paused);
    rig_settle(&rig);
    cr_assert_not(reader->paused);
    cr_assert_eq(reader->asked_count, 0);
    mem_free(path);
}
