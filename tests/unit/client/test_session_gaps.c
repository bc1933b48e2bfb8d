/* Tests when a watch is told that it may have missed events. */
#include <criterion/criterion.h>

#include <stdio.h>

#include "proto/resume.h"
#include "tests/unit/client/fake.h"

#define ZXID 100

static struct fake fake;
/* The events of the watches with and without REPORT_GAPS in their mode. */
static struct buf reporting, plain;
static struct buf other; /* the events that no test examines */
static bool rereads;

static void on_event(void *log, const struct corral_event *event)
{
    buf_printf(log, "%s %s;", corral_event_text(event->type), event->path);
    if (event->type == CORRAL_EVENT_GAP && rereads && log == &plain) {
        cr_assert_eq(corral_get(fake.client, event->path, NULL, NULL, NULL), 0);
    }
}

static void finish(void)
{
    fake_finish(&fake);
    buf_deinit(&reporting);
    buf_deinit(&plain);
    buf_deinit(&other);
}

TestSuite(gaps, .fini = finish, .timeout = 60);

static void succeed(int32_t xid, zxid_t zxid)
{
    fake_reply(&fake, &(struct client_reply){
                          .op = ZK_OP_DELETE, .xid = xid, .zxid = zxid});
}

static void notify(enum resume_notice notice, zxid_t zxid)
{
    struct buf out = {0};

    resume_notice_encode(notice, zxid, &out);
    fake_send(&fake, out.data, out.len);
    buf_deinit(&out);
}

static void answer_resume(enum resume_notice notice, zxid_t zxid)
{
    struct zk_request_header header;

    cr_assert_eq(client_header_decode(fake_frame(&fake), &header), 0);
    cr_assert_eq(header.xid, ZK_XID_RESUME);
    notify(notice, zxid);
}

/* Adds a watch, and returns the mode that the server has received. */
static int add_watch(const char *path, enum corral_watch_mode mode,
                     struct buf *log)
{
    const struct corral_watch watch = {.fn = on_event, .arg = log};
    struct client_request request;
    struct call call = {0};

    cr_assert_eq(
        corral_add_watch(fake.client, path, mode, &watch, call_done, &call), 0);
    request = fake_expect(&fake, ZK_OP_ADD_WATCH);
    fake_reply(&fake, &(struct client_reply){.op = ZK_OP_ADD_WATCH,
                                             .xid = request.xid,
                                             .zxid = ZXID});
    fake_until_called(&fake, &call);
    call_was(&call, CORRAL_OK);
    return request.path_type.type;
}

static void welcome(void)
{
    (void)fake_accept(&fake);
    fake_welcome(&fake, FAKE_TIMEOUT_MS);
}

static void reconnect(void)
{
    fake_hang_up(&fake);
    welcome();
}

static void start(bool server_replays, bool no_replay)
{
    char hosts[sizeof(fake.hosts) + 8];

    fake_init(&fake);
    fake.scripts_resume = server_replays;
    (void)snprintf(hosts, sizeof(hosts), "%s/app", fake.hosts);
    fake_open(&fake, (struct corral_options){.hosts = hosts,
                                             .timeout_ms = FAKE_TIMEOUT_MS,
                                             .no_replay = no_replay});
    welcome();
    (void)add_watch("/w", CORRAL_WATCH_PERSISTENT, &plain);
    if (server_replays && !no_replay) {
        answer_resume(RESUME_ACCEPTED, ZXID);
    }
    cr_assert_eq(
        add_watch("/w", CORRAL_WATCH_PERSISTENT_REPORT_GAPS, &reporting),
        CORRAL_WATCH_PERSISTENT);
}

static void restore_watches(void)
{
    succeed(fake_expect(&fake, ZK_OP_SET_WATCHES2).xid, 0);
}

static void begin_replay(void)
{
    answer_resume(RESUME_ACCEPTED, 0);
    restore_watches();
    (void)fake_expect(&fake, ZK_OP_REPLAY);
}

static void replay(void)
{
    begin_replay();
    succeed(ZK_XID_REPLAY, ZXID);
}

/* Checks that both watches still work, and which gaps were reported before. */
static void expect_gaps(const char *gaps)
{
    char expected[64];

    fake_event(&fake, ZK_EVENT_DATA_CHANGED, "/app/w");
    while (!slice_ends_with(buf_bytes(&plain), SLICE_LITERAL("changed /w;"))) {
        fake_turn(&fake, 100);
    }
    (void)snprintf(expected, sizeof(expected), "%schanged /w;", gaps);
    cr_assert_str_eq(buf_text(&plain), expected);
    cr_assert_str_eq(buf_text(&reporting), expected);
    buf_clear(&plain);
    buf_clear(&reporting);
}

Test(gaps, complete_replay_is_no_gap_even_if_it_was_interrupted)
{
    start(true, false);
    reconnect();
    begin_replay();
    reconnect();
    replay();
    expect_gaps("");
}

Test(gaps, refused_replay_is_reported_once)
{
    start(true, false);
    reconnect();
    answer_resume(RESUME_LACKS_EVENTS, 0);
    restore_watches();
    answer_resume(RESUME_ACCEPTED, ZXID);
    expect_gaps("gap /w;");
    reconnect();
    replay();
    expect_gaps("");
}

Test(gaps, replay_of_only_the_results_is_a_gap)
{
    start(true, false);
    cr_assert_eq(corral_delete(fake.client, "/n", -1, NULL, NULL), 0);
    (void)fake_expect(&fake, ZK_OP_DELETE);
    reconnect();
    answer_resume(RESUME_LACKS_EVENTS, 0);
    replay();
    expect_gaps("gap /w;");
}

Test(gaps, server_can_report_a_gap_during_the_replay)
{
    start(true, false);
    reconnect();
    begin_replay();
    notify(RESUME_GAP, ZXID);
    reconnect();
    restore_watches();
    expect_gaps("gap /w;");
}

Test(gaps, refused_watches_have_a_gap_until_they_are_restored)
{
    start(true, false);
    reconnect();
    answer_resume(RESUME_ACCEPTED, 0);
    fake_code(&fake, fake_expect(&fake, ZK_OP_SET_WATCHES2).xid,
              ZK_BAD_ARGUMENTS);
    succeed(fake_expect(&fake, ZK_OP_REPLAY).xid, ZXID);
    expect_gaps("gap /w;");
    reconnect();
    replay();
    expect_gaps("gap /w;");
}

Test(gaps, refused_watches_are_sent_again_in_smaller_frames)
{
    struct client_request request;

    start(false, false);
    (void)add_watch("/x", CORRAL_WATCH_RECURSIVE, &other);
    reconnect();
    request = fake_expect(&fake, ZK_OP_SET_WATCHES2);
    cr_assert_eq(request.set_watches.recursive_count, 1);
    fake_code(&fake, request.xid, ZK_BAD_ARGUMENTS);
    for (size_t frame = 0; frame < 2; frame++) {
        request = fake_expect(&fake, ZK_OP_SET_WATCHES2);
        cr_assert_eq(request.set_watches.persistent_count, 1 - frame);
        cr_assert_eq(request.set_watches.recursive_count, frame);
        fake_code(&fake, request.xid, frame == 0 ? ZK_SYSTEM_ERROR : ZK_OK);
    }
    request = fake_expect(&fake, ZK_OP_SET_WATCHES2);
    cr_assert(slice_equal(request.set_watches.persistent[0],
                          SLICE_LITERAL("/app/w")));
    succeed(request.xid, 0);
    /* The gaps are those of the reconnect, the refusal and two retries. */
    expect_gaps("gap /w;gap /w;gap /w;gap /w;");
}

Test(gaps, reconnect_with_no_replay_is_a_gap)
{
    start(true, true);
    expect_gaps("");
    reconnect();
    restore_watches();
    expect_gaps("gap /w;");
}

Test(gaps, reread_follows_the_restored_watches_on_zookeeper)
{
    start(false, false);
    rereads = true;
    reconnect();
    restore_watches();
    fake_data(&fake, fake_expect(&fake, ZK_OP_GET_DATA).xid, "new");
    expect_gaps("gap /w;");
}

Test(gaps, callback_is_told_once_per_path)
{
    start(false, false);
    cr_assert_eq(
        add_watch("/w", CORRAL_WATCH_RECURSIVE_REPORT_GAPS, &reporting),
        CORRAL_WATCH_RECURSIVE);
    (void)add_watch("/", CORRAL_WATCH_RECURSIVE_REPORT_GAPS, &reporting);
    (void)add_watch("/", CORRAL_WATCH_RECURSIVE, &reporting);
    (void)add_watch("/", CORRAL_WATCH_RECURSIVE, &plain);
    reconnect();
    restore_watches();
    /* The order of the paths is unspecified. */
    expect_gaps(
        slice_starts_with(buf_bytes(&reporting), SLICE_LITERAL("gap /;"))
            ? "gap /;gap /w;"
            : "gap /w;gap /;");
}
