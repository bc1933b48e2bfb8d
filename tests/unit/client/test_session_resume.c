/* Tests how a session resumes without a gap, against two scripted servers. */
#include <criterion/criterion.h>

#include <stdio.h>

#include "base/clock.h"
#include "client-lib/client.h"
#include "client-lib/pinned.h"
#include "client-lib/report.h"
#include "client-lib/session/server_kind.h"
#include "tests/unit/client/fake.h"

#define FIRST_ZXID 100
#define CALLS 8
#define RESULTS (RESUME_RESTORE | RESUME_RESULTS)
#define EVENTS (RESUME_RESTORE | RESUME_EVENTS | RESUME_EXACT_EVENTS)

/* Each test runs in its own process. Both servers drive the same client, which
 * connects to `a` first. */
static struct fake a, b;
static struct call calls[CALLS];
static char reasons[CALLS][REASON_SIZE];
/* The completions (digits) and watch events ('e') in their order. */
static char order[32];

static void on_done(void *arg, const struct corral_result *result)
{
    long number = (struct call *)arg - calls;

    order[strlen(order)] = (char)('0' + number);
    (void)snprintf(reasons[number], REASON_SIZE, "%s", corral_reason());
    call_done(arg, result);
}

static void on_event(void *arg, const struct corral_event *event)
{
    (void)arg;
    cr_assert_str_eq(event->path, "/w");
    order[strlen(order)] = 'e';
}

static void expect_done(int number, int code)
{
    fake_until_called(&a, &calls[number]);
    call_was(&calls[number], code);
}

static void notify(struct fake *server, enum resume_notice notice, zxid_t zxid)
{
    struct buf out = {0};

    resume_notice_encode(notice, zxid, &out);
    fake_send(server, out.data, out.len);
    buf_deinit(&out);
}

static void send_event(struct fake *server, zxid_t zxid, int32_t index)
{
    struct slice path = SLICE_LITERAL("/w");
    uint8_t packet[64];

    resume_event_write(ZK_EVENT_DATA_CHANGED, zxid, path, index, packet);
    fake_send(server, packet,
              client_event_size(path) + RESUME_EVENT_INDEX_SIZE);
}

static void succeed(struct fake *server, int32_t xid, zxid_t zxid)
{
    fake_reply(server, &(struct client_reply){
                           .op = ZK_OP_DELETE, .xid = xid, .zxid = zxid});
}

static struct resume_request expect_resume(struct fake *server, int32_t flags)
{
    struct slice frame = fake_frame(server);
    struct zk_request_header header;
    struct resume_request request;

    cr_assert_eq(client_header_decode(frame, &header), 0);
    cr_assert_eq(header.xid, ZK_XID_RESUME);
    cr_assert_eq(resume_request_decode(frame, &request), 0);
    cr_assert_eq(request.flags, flags, "the flags are %d", request.flags);
    /* ClickHouse Keeper does not tolerate a ping with a body. */
    cr_assert(flags != 0 || frame.len == ZK_REQUEST_HEADER_SIZE);
    return request;
}

static void welcome(struct fake *server)
{
    (void)fake_accept(server);
    fake_welcome(server, FAKE_TIMEOUT_MS);
}

static void connect_with(struct corral_options options, int servers)
{
    char hosts[sizeof(a.hosts) * 2];

    fake_init(&a);
    fake_init(&b);
    a.scripts_resume = b.scripts_resume = true;
    (void)snprintf(hosts, sizeof(hosts), "%s,%s", a.hosts, b.hosts);
    options.hosts = servers == 2 ? hosts : a.hosts;
    options.timeout_ms = FAKE_TIMEOUT_MS;
    options.keep_order = true;
    fake_open(&a, options);
    b.client = a.client;
    welcome(&a);
    fake_until(&a, CORRAL_STATE_CONNECTED);
}

/* Answers a first request, after which the client announces the extension. */
static void expect_announcement(void)
{
    int32_t xid;

    cr_assert_eq(corral_delete(a.client, "/n", -1, NULL, NULL), 0);
    xid = fake_expect(&a, ZK_OP_DELETE).xid;
    cr_assert_eq(a.in_at, a.in.len, "the announcement did not wait");
    succeed(&a, xid, FIRST_ZXID);
    (void)expect_resume(&a, 0);
}

/* Connects the client, and lets the server accept the extension. */
static void start_with(struct corral_options options, int servers)
{
    connect_with(options, servers);
    expect_announcement();
    notify(&a, RESUME_ACCEPTED, FIRST_ZXID);
    while (!a.client->conn.resumption.tracker.accepted) {
        fake_turn(&a, 100);
    }
}

static void start(int servers)
{
    start_with((struct corral_options){0}, servers);
}

static void finish(void)
{
    b.client = NULL;
    fake_finish(&b);
    fake_finish(&a);
}

TestSuite(resume, .fini = finish, .timeout = 60);

static void submit_write(int number)
{
    cr_assert_eq(corral_delete(a.client, "/n", number, on_done, &calls[number]),
                 CORRAL_OK);
}

static int32_t expect_write(struct fake *server, int number)
{
    struct client_request request = fake_expect(server, ZK_OP_DELETE);

    cr_assert_eq(request.path_version.version, number);
    return request.xid;
}

static int32_t send_write(int number)
{
    submit_write(number);
    return expect_write(&a, number);
}

static int32_t send_read(int number)
{
    cr_assert_eq(corral_get(a.client, "/n", NULL, on_done, &calls[number]), 0);
    return fake_expect(&a, ZK_OP_GET_DATA).xid;
}

static void add_persistent_watch(void)
{
    struct call call = {0};

    cr_assert_eq(corral_add_watch(a.client, "/w", CORRAL_WATCH_PERSISTENT,
                                  &(struct corral_watch){.fn = on_event},
                                  call_done, &call),
                 CORRAL_OK);
    fake_reply(
        &a, &(struct client_reply){.op = ZK_OP_ADD_WATCH,
                                   .xid = fake_expect(&a, ZK_OP_ADD_WATCH).xid,
                                   .zxid = FIRST_ZXID});
    fake_until_called(&a, &call);
    call_was(&call, CORRAL_OK);
}

/* Closes the connection to one server, and expects a resume request on the
 * connection to the next server. */
static struct resume_request move(struct fake *from, struct fake *to,
                                  int32_t flags)
{
    fake_hang_up(from);
    welcome(to);
    return expect_resume(to, flags);
}

static void accept_replay(struct fake *server, bool has_watches)
{
    notify(server, RESUME_ACCEPTED, 0);
    if (has_watches) {
        succeed(server, fake_expect(server, ZK_OP_SET_WATCHES2).xid, 0);
    }
    cr_assert_eq(fake_expect(server, ZK_OP_REPLAY).xid, ZK_XID_REPLAY);
}

static void end_replay(struct fake *server)
{
    succeed(server, ZK_XID_REPLAY, FIRST_ZXID + 50);
}

static void refuse(struct fake *server, enum resume_notice notice)
{
    if (notice == RESUME_NO_NOTICE) {
        succeed(server, ZK_XID_PING, 0);
    } else {
        notify(server, notice, 0);
    }
}

/* Refuses a replay, and expects the client to ask the next server. */
static void pass_on(struct fake *from, enum resume_notice notice,
                    struct fake *to, int32_t flags)
{
    refuse(from, notice);
    fake_until_gone(from);
    (void)move(from, to, flags);
}

/* ---- The replay ---- */

Test(resume, applied_writes_complete_and_the_rest_are_resent_in_order)
{
    struct resume_request request;
    int32_t applied, lost;

    start(2);
    applied = send_write(0);
    lost = send_write(1);
    request = move(&a, &b, RESULTS);
    cr_assert_eq(request.writes_after, FIRST_ZXID);
    cr_assert_eq(request.attempts, 1);
    cr_assert_eq(corral_state(a.client), CORRAL_STATE_CONNECTING);
    submit_write(2);
    accept_replay(&b, false);
    cr_assert_eq(corral_state(a.client), CORRAL_STATE_CONNECTED);
    succeed(&b, applied - 1, FIRST_ZXID + 1); /* It was already answered. */
    succeed(&b, applied, FIRST_ZXID + 2);
    expect_done(0, CORRAL_OK);
    cr_assert_not(fake_hears(&b, 20), "a request did not wait for the replay");
    end_replay(&b);
    cr_assert_eq(expect_write(&b, 1), lost);
    succeed(&b, lost, FIRST_ZXID + 51);
    succeed(&b, expect_write(&b, 2), FIRST_ZXID + 52);
    expect_done(1, CORRAL_OK);
    expect_done(2, CORRAL_OK);
    cr_assert_str_eq(order, "012");
    cr_assert_eq(a.client->conn.outbox.bytes.len, 0);
}

Test(resume, overtaken_sync_succeeds_and_other_overtaken_requests_fail)
{
    int32_t applied;

    start(1);
    (void)send_read(0);
    cr_assert_eq(corral_sync(a.client, "/s", on_done, &calls[1]), 0);
    (void)fake_expect(&a, ZK_OP_SYNC);
    (void)send_write(2);
    applied = send_write(3);
    (void)move(&a, &a, RESULTS);
    accept_replay(&a, false);
    succeed(&a, applied, FIRST_ZXID + 1);
    expect_done(3, CORRAL_OK);
    expect_done(0, CORRAL_CONNECTION_LOSS);
    cr_assert_str_eq(calls[1].result->path, "/s");
    expect_done(1, CORRAL_OK);
    expect_done(2, CORRAL_CONNECTION_LOSS);
    cr_assert_not_null(strstr(reasons[2], "was not applied"));
    cr_assert_str_eq(order, "0123");
    end_replay(&a);
}

Test(resume, results_match_across_the_wraparound_of_xids)
{
    start(1);
    a.client->asked.next_xid = INT32_MAX;
    cr_assert_eq(send_write(0), INT32_MAX);
    cr_assert_eq(send_write(1), 1);
    (void)move(&a, &a, RESULTS);
    accept_replay(&a, false);
    succeed(&a, INT32_MAX - 1, FIRST_ZXID + 1);
    succeed(&a, 77777, FIRST_ZXID + 2); /* Another client sent this write. */
    succeed(&a, 1, FIRST_ZXID + 3);
    expect_done(0, CORRAL_CONNECTION_LOSS);
    expect_done(1, CORRAL_OK);
}

Test(resume, interrupted_replay_continues_after_the_last_event)
{
    struct resume_request request;
    int32_t first, second;

    start(2);
    add_persistent_watch();
    first = send_write(0);
    second = send_write(1);
    send_event(&a, FIRST_ZXID + 1, 0);
    request = move(&a, &b, RESULTS | EVENTS);
    cr_assert_eq(request.position.zxid, FIRST_ZXID + 1);
    cr_assert_eq(request.position.events, 1);
    accept_replay(&b, true);
    send_event(&b, FIRST_ZXID + 1, 1);
    succeed(&b, first, FIRST_ZXID + 1);
    send_event(&b, FIRST_ZXID + 2, 4);
    request = move(&b, &a, RESULTS | EVENTS);
    cr_assert_eq(request.position.zxid, FIRST_ZXID + 2);
    cr_assert_eq(request.position.events, 5);
    cr_assert_eq(request.attempts, 1, "nothing was sent during the replay");
    accept_replay(&a, true);
    succeed(&a, first, FIRST_ZXID + 1);
    succeed(&a, second, FIRST_ZXID + 2);
    expect_done(1, CORRAL_OK);
    expect_done(0, CORRAL_OK);
    cr_assert_str_eq(order, "ee0e1");
}

Test(resume, pending_credentials_are_sent_once_before_the_resume_request)
{
    int32_t xid;

    start(1);
    xid = send_write(0);
    cr_assert_eq(corral_add_auth(a.client, "s", "1", 1, on_done, &calls[1]), 0);
    (void)fake_expect(&a, ZK_OP_AUTH);
    (void)send_write(2);
    fake_hang_up(&a);
    welcome(&a);
    (void)fake_expect(&a, ZK_OP_AUTH);
    (void)expect_resume(&a, RESULTS);
    succeed(&a, ZK_XID_AUTH, 0);
    expect_done(1, CORRAL_OK);
    cr_assert_eq(corral_add_auth(a.client, "s", "2", 1, on_done, &calls[3]), 0);
    notify(&a, RESUME_ACCEPTED, 0);
    (void)fake_expect(&a, ZK_OP_AUTH);
    succeed(&a, ZK_XID_AUTH, 0);
    (void)fake_expect(&a, ZK_OP_REPLAY);
    end_replay(&a);
    cr_assert_eq(expect_write(&a, 0), xid);
    succeed(&a, xid, FIRST_ZXID + 51);
    succeed(&a, expect_write(&a, 2), FIRST_ZXID + 52);
    expect_done(0, CORRAL_OK);
    expect_done(2, CORRAL_OK);
    expect_done(3, CORRAL_OK);
}

Test(resume, failed_replay_fails_the_requests)
{
    start(1);
    (void)send_write(0);
    (void)move(&a, &a, RESULTS);
    accept_replay(&a, false);
    fake_code(&a, ZK_XID_REPLAY, ZK_BAD_ARGUMENTS);
    expect_done(0, CORRAL_CONNECTION_LOSS);
}

/* ---- Refusals ---- */

Test(resume, refusal_is_invisible_if_another_server_accepts)
{
    int32_t xid;

    start(2);
    xid = send_write(0);
    (void)move(&a, &b, RESULTS);
    pass_on(&b, RESUME_LACKS_RESULTS, &a, RESULTS);
    accept_replay(&a, false);
    succeed(&a, xid, FIRST_ZXID + 1);
    expect_done(0, CORRAL_OK);
    cr_assert_eq(fake_told(&a, CORRAL_STATE_CONNECTED), 2);
}

Test(resume, all_requests_fail_if_no_server_has_the_results)
{
    start(2);
    add_persistent_watch();
    (void)send_write(0);
    (void)move(&a, &b, RESULTS | EVENTS);
    submit_write(1);
    pass_on(&b, RESUME_NO_NOTICE, &a, RESULTS | EVENTS);
    pass_on(&a, RESUME_LACKS_RESULTS, &b, RESULTS | EVENTS);
    refuse(&b, RESUME_LACKS_RESULTS);
    (void)expect_resume(&b, EVENTS);
    expect_done(0, CORRAL_CONNECTION_LOSS);
    expect_done(1, CORRAL_CONNECTION_LOSS);
    refuse(&b, RESUME_LACKS_EVENTS);
    (void)fake_expect(&b, ZK_OP_SET_WATCHES2);
    (void)expect_resume(&b, 0);
    cr_assert_eq(corral_state(a.client), CORRAL_STATE_CONNECTED);
}

Test(resume, client_returns_to_the_server_that_has_only_the_results)
{
    start(2);
    add_persistent_watch();
    (void)send_write(0);
    (void)move(&a, &b, RESULTS | EVENTS);
    pass_on(&b, RESUME_LACKS_RESULTS, &a, RESULTS | EVENTS);
    pass_on(&a, RESUME_LACKS_EVENTS, &b, RESULTS | EVENTS);
    pass_on(&b, RESUME_LACKS_RESULTS, &a, RESULTS);
    accept_replay(&a, true);
    end_replay(&a);
    succeed(&a, expect_write(&a, 0), FIRST_ZXID + 51);
    expect_done(0, CORRAL_OK);
}

Test(resume, search_ends_with_its_round_if_servers_are_unreachable)
{
    start(2);
    (void)send_write(0);
    (void)move(&a, &b, RESULTS);
    pass_on(&b, RESUME_LACKS_RESULTS, &a, RESULTS);
    (void)move(&a, &b, RESULTS);
    (void)move(&b, &a, RESULTS);
    refuse(&a, RESUME_NO_NOTICE);
    fake_until(&a, CORRAL_STATE_CONNECTED);
    expect_done(0, CORRAL_CONNECTION_LOSS);
}

Test(resume, reads_move_to_a_server_without_the_extension)
{
    int32_t xid;

    start(2);
    xid = send_read(0);
    (void)move(&a, &b, RESUME_RESTORE);
    refuse(&b, RESUME_NO_NOTICE);
    cr_assert_eq(fake_expect(&b, ZK_OP_GET_DATA).xid, xid);
    fake_hang_up(&b);
    expect_done(0, CORRAL_CONNECTION_LOSS);
}

Test(resume, events_are_not_requested_after_a_gap)
{
    start(1);
    add_persistent_watch();
    (void)send_write(0);
    notify(&a, RESUME_GAP, FIRST_ZXID);
    (void)move(&a, &a, RESULTS);
}

Test(resume, events_are_not_requested_with_unconfirmed_credentials)
{
    start(1);
    add_persistent_watch();
    (void)send_write(0);
    cr_assert_eq(corral_add_auth(a.client, "s", "1", 1, NULL, NULL), 0);
    (void)fake_expect(&a, ZK_OP_AUTH);
    fake_hang_up(&a);
    welcome(&a);
    (void)fake_expect(&a, ZK_OP_AUTH);
    (void)expect_resume(&a, RESULTS);
}

/* ---- Requests that cannot be resent ---- */

static void resend_write(int32_t attempts)
{
    cr_assert_eq(move(&a, &a, RESULTS).attempts, attempts);
    accept_replay(&a, false);
    end_replay(&a);
    (void)expect_write(&a, 0);
}

Test(resume, request_reaches_at_most_three_leaders)
{
    start(1);
    (void)send_write(0);
    notify(&a, RESUME_DRAINED, FIRST_ZXID);
    resend_write(0);
    notify(&a, RESUME_LEADER_LOST, FIRST_ZXID);
    resend_write(2);
    (void)send_write(1);
    fake_hang_up(&a);
    expect_done(0, CORRAL_CONNECTION_LOSS);
    expect_done(1, CORRAL_CONNECTION_LOSS);
}

Test(resume, write_that_cannot_be_repeated_fails_all_requests)
{
    start(1);
    (void)send_write(0);
    cr_assert_eq(corral_reconfig(a.client,
                                 &(struct corral_reconfig){.leaving = "1"},
                                 on_done, &calls[1]),
                 CORRAL_OK);
    (void)fake_expect(&a, ZK_OP_RECONFIG);
    (void)send_write(2);
    fake_hang_up(&a);
    for (int i = 0; i < 3; i++) {
        expect_done(i, CORRAL_CONNECTION_LOSS);
    }
}

Test(resume, read_that_cannot_be_repeated_fails_alone_and_in_order)
{
    start(1);
    cr_assert_eq(client_report(a.client, ZK_OP_LOAD, "", on_done, &calls[0]),
                 0);
    fake_answer_probe(&a, ZK_OK);
    (void)fake_expect(&a, ZK_OP_LOAD);
    (void)send_write(1);
    cr_assert_eq(client_report(a.client, ZK_OP_LOAD, "", on_done, &calls[2]),
                 0);
    (void)fake_expect(&a, ZK_OP_LOAD);
    (void)send_write(3);
    (void)move(&a, &a, RESULTS);
    cr_assert_str_eq(order, "0");
    accept_replay(&a, false);
    end_replay(&a);
    succeed(&a, expect_write(&a, 1), FIRST_ZXID + 51);
    succeed(&a, expect_write(&a, 3), FIRST_ZXID + 52);
    for (int i = 0; i < 4; i++) {
        expect_done(i, i % 2 == 0 ? CORRAL_CONNECTION_LOSS : CORRAL_OK);
    }
    cr_assert_str_eq(order, "0123");
}

static int32_t send_pinned_write(int number)
{
    client_pin_requests(PIN_RETRIED);
    cr_assert_eq(corral_delete(a.client, "/n", number, on_done, &calls[number]),
                 CORRAL_OK);
    client_pin_requests(PIN_NONE);
    return expect_write(&a, number);
}

Test(resume, pinned_writes_fail_alone_and_still_overtake_reads)
{
    int32_t applied;

    start(1);
    (void)send_pinned_write(0);
    (void)send_read(1);
    applied = send_pinned_write(2);
    (void)send_pinned_write(3);
    (void)send_write(4);
    (void)move(&a, &a, RESULTS);
    cr_assert_str_eq(order, "0");
    accept_replay(&a, false);
    succeed(&a, applied, FIRST_ZXID + 1);
    end_replay(&a);
    succeed(&a, expect_write(&a, 4), FIRST_ZXID + 51);
    for (int i = 0; i < 5; i++) {
        expect_done(i, i < 4 ? CORRAL_CONNECTION_LOSS : CORRAL_OK);
    }
    cr_assert_str_eq(order, "01234");
    cr_assert_null(strstr(reasons[2], "was not applied"));
}

/* ---- The end of the wait ---- */

Test(resume, waiting_requests_fail_when_the_session_is_lost)
{
    start(1);
    (void)send_write(0);
    (void)move(&a, &a, RESULTS);
    a.client->alive_since_ms -= FAKE_TIMEOUT_MS;
    expect_done(0, CORRAL_CONNECTION_LOSS);
    cr_assert_eq(corral_state(a.client), CORRAL_STATE_LOST);
}

Test(resume, timeout_of_a_write_in_doubt_fails_the_later_requests)
{
    const struct request_queue *sent;

    start(1);
    (void)send_write(0);
    (void)move(&a, &a, RESULTS);
    submit_write(1);
    sent = &a.client->conn.outbox.sent;
    request_queue_at(sent, sent->head)->at_ms -= FAKE_TIMEOUT_MS;
    expect_done(0, CORRAL_CONNECTION_LOSS);
    call_was(&calls[1], CORRAL_CONNECTION_LOSS);
}

Test(resume, expiry_does_not_hide_that_a_write_is_in_doubt)
{
    start(1);
    (void)send_write(0);
    fake_hang_up(&a);
    (void)fake_accept(&a);
    submit_write(1);
    fake_welcome(&a, 0);
    expect_done(0, CORRAL_CONNECTION_LOSS);
    expect_done(1, CORRAL_SESSION_EXPIRED);
    cr_assert_eq(corral_state(a.client), CORRAL_STATE_EXPIRED);
}

Test(resume, close_fails_waiting_requests_and_closes_the_session)
{
    start(2);
    (void)send_write(0);
    (void)move(&a, &b, RESULTS);
    drive_close(a.client, false);
    expect_done(0, CORRAL_CLOSING);
    refuse(&b, RESUME_LACKS_RESULTS);
    succeed(&b, fake_expect(&b, ZK_OP_CLOSE_SESSION).xid, FIRST_ZXID + 1);
}

Test(resume, fail_fast_applies_to_the_first_failed_attempt)
{
    start_with((struct corral_options){.fail_fast = true}, 2);
    (void)send_write(0);
    (void)move(&a, &b, RESULTS);
    fake_hang_up(&b);
    expect_done(0, CORRAL_CONNECTION_LOSS);
}

Test(resume, drop_in_libraries_wait_for_a_complete_round)
{
    start_with((struct corral_options){.fail_fast = true}, 2);
    a.client->conn.waits_one_round = true;
    (void)send_write(0);
    (void)move(&a, &b, RESULTS);
    (void)move(&b, &a, RESULTS);
    (void)move(&a, &b, RESULTS);
    fake_hang_up(&b);
    expect_done(0, CORRAL_CONNECTION_LOSS);
}

/* ---- Negotiation ---- */

Test(resume, support_is_assumed_until_the_first_answer)
{
    connect_with((struct corral_options){0}, 1);
    (void)send_write(0);
    (void)move(&a, &a, 0);
    notify(&a, RESUME_ACCEPTED, FIRST_ZXID);
    fake_until_gone(&a);
    cr_assert_eq(move(&a, &a, RESULTS).writes_after, 0);
}

Test(resume, wrong_assumption_fails_the_requests_without_a_search)
{
    connect_with((struct corral_options){0}, 2);
    (void)send_write(0);
    (void)move(&a, &b, 0);
    refuse(&b, RESUME_NO_NOTICE);
    expect_done(0, CORRAL_CONNECTION_LOSS);
    cr_assert_eq(corral_state(a.client), CORRAL_STATE_CONNECTED);
}

Test(resume, position_becomes_valid_after_an_acceptance_without_a_zxid)
{
    connect_with((struct corral_options){0}, 1);
    expect_announcement();
    notify(&a, RESUME_ACCEPTED, 0);
    add_persistent_watch();
    cr_assert_eq(move(&a, &a, EVENTS).position.zxid, FIRST_ZXID);
}

Test(resume, requests_move_to_a_new_list_of_hosts)
{
    int32_t xid;

    start(1);
    xid = send_write(0);
    cr_assert_eq(corral_set_hosts(a.client, b.hosts), CORRAL_OK);
    welcome(&b);
    (void)expect_resume(&b, RESULTS);
    accept_replay(&b, false);
    succeed(&b, xid, FIRST_ZXID + 1);
    expect_done(0, CORRAL_OK);
}

Test(resume, server_without_the_extension_fails_requests_on_disconnection)
{
    connect_with((struct corral_options){0}, 1);
    expect_announcement();
    (void)send_write(0);
    refuse(&a, RESUME_NO_NOTICE);
    fake_hang_up(&a);
    expect_done(0, CORRAL_CONNECTION_LOSS);
    welcome(&a);
    fake_until(&a, CORRAL_STATE_CONNECTED);
}

Test(resume, reply_to_an_earlier_ping_is_not_taken_for_the_answer)
{
    connect_with((struct corral_options){0}, 1);
    a.client->conn.link.sent_ms -= FAKE_TIMEOUT_MS / 3;
    (void)fake_frame(&a);
    expect_announcement();
    succeed(&a, ZK_XID_PING, 0);
    notify(&a, RESUME_ACCEPTED, FIRST_ZXID);
    (void)send_write(0);
    (void)move(&a, &a, RESULTS);
}

Test(resume, no_replay_disables_the_extension)
{
    connect_with((struct corral_options){.no_replay = 1}, 1);
    succeed(&a, send_write(0), FIRST_ZXID);
    expect_done(0, CORRAL_OK);
    cr_assert_eq(a.client->conn.link.resume.step, RESUME_STEP_DONE);
    (void)send_write(1);
    fake_hang_up(&a);
    expect_done(1, CORRAL_CONNECTION_LOSS);
}

Test(resume, the_backoff_stays_short_while_events_can_be_missed)
{
    struct conn *conn;

    start(2);
    add_persistent_watch();
    conn = &a.client->conn;
    conn->search.quick_breaks = 6;
    conn->link.up_since_ms = clock_boot_ms();
    fake_hang_up(&a);
    fake_until(&a, CORRAL_STATE_CONNECTING);
    cr_assert_leq(conn->search.idle_until_ms, clock_boot_ms() + 200);
}
