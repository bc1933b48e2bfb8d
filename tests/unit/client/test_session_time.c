/* Tests pings, the LOST state, and requests that wait for a connection. The
 * timeouts are short and the tolerances are wide, because the tests check from
 * which event each timeout is measured. */
#include <criterion/criterion.h>

#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/clock.h"
#include "client-lib/client.h"
#include "tests/support/test_clock.h"
#include "tests/unit/client/fake.h"

#define SLACK_MS 400

/* Blocks for longer than a server may be silent, while the second reply
 * arrives. */
static void slow_callback(void *arg, const struct corral_result *result)
{
    struct fake *fake = arg;

    cr_assert_eq(result->code, CORRAL_NO_NODE);
    fake_code(fake, 2, CORRAL_NO_NODE);
    test_clock_advance(1650);
}

/* Waits until the client reports LOST. Returns the milliseconds since began. */
static int64_t lost_after(struct fake *fake, int64_t began)
{
    while (fake_told(fake, CORRAL_STATE_LOST) == 0) {
        cr_assert_lt(clock_monotonic_ms() - began, DEADLINE_MS);
        fake_turn(fake, 10);
    }
    return clock_monotonic_ms() - began;
}

static void between(int64_t ms, int64_t least)
{
    cr_assert_geq(ms, least - 20, "already after %d ms", (int)ms);
    cr_assert_lt(ms, least + SLACK_MS, "only after %d ms", (int)ms);
}

Test(client_timing, idle_client_keeps_its_session_alive_with_pings)
{
    struct fake fake;

    fake_start(&fake, 600);
    fake_pong(&fake, 1500);
    cr_assert_eq(fake.states_count, 1);
    cr_assert_eq(fake.accepted, 1);
    cr_assert_gt(corral_time_left_ms(fake.client), 100);
    fake_finish(&fake);
}

Test(client_timing, ping_is_sent_after_a_quarter_of_the_timeout)
{
    struct fake fake;
    int64_t began;
    struct zk_request_header header;

    fake_start(&fake, 1500);
    began = clock_monotonic_ms();
    cr_assert_eq(client_header_decode(fake_frame(&fake), &header), 0);
    cr_assert_eq(header.type, ZK_OP_PING);
    cr_assert_eq(header.xid, ZK_XID_PING);
    between(clock_monotonic_ms() - began, 375);
    fake_finish(&fake);
}

Test(client_timing,
     session_is_lost_after_two_thirds_of_the_timeout_without_replies)
{
    struct fake fake;
    int64_t began = clock_monotonic_ms();

    fake_start(&fake, 1500);
    between(lost_after(&fake, began), 1000);
    cr_assert_leq(corral_time_left_ms(fake.client), 0);
    fake_finish(&fake);
}

/* The reply is late. The server may have received nothing since the request was
 * sent, so the deadline is measured from that time. */
Test(client_timing, loss_deadline_is_measured_from_when_the_request_was_sent)
{
    struct fake fake;
    struct call call = {.count = 0};
    int64_t asked;
    int32_t xid;

    fake_start(&fake, 1500);
    asked = clock_monotonic_ms();
    cr_assert_eq(corral_get(fake.client, "/n", NULL, call_done, &call), 0);
    xid = fake_expect(&fake, ZK_OP_GET_DATA).xid;
    fake_drive(&fake, 400);
    fake_data(&fake, xid, "d");
    fake_until_called(&fake, &call);
    call_was(&call, CORRAL_OK);
    between(lost_after(&fake, asked), 1000);
    fake_finish(&fake);
}

Test(client_timing, loss_deadline_is_measured_from_when_the_ping_was_sent)
{
    struct fake fake;
    struct zk_request_header header;
    int64_t sent;

    fake_start(&fake, 1500);
    cr_assert_eq(client_header_decode(fake_frame(&fake), &header), 0);
    cr_assert_eq(header.type, ZK_OP_PING);
    sent = clock_monotonic_ms();
    fake_drive(&fake, 150);
    fake_code(&fake, ZK_XID_PING, ZK_OK);
    fake_drive(&fake, 50);
    cr_assert_gt(corral_time_left_ms(fake.client), 500, "it does not count");
    cr_assert_leq(corral_time_left_ms(fake.client), 1000 - 190);
    between(lost_after(&fake, sent), 1000);
    fake_finish(&fake);
}

/* Pings overtake requests. The request was sent before the ping, so its reply
 * proves nothing that the ping's reply has not already proved. */
Test(client_timing,
     reply_to_an_older_request_does_not_shorten_the_loss_deadline)
{
    struct fake fake;
    struct call call = {.count = 0};
    struct zk_request_header header;
    int64_t asked, pinged;
    int32_t xid;

    fake_start(&fake, 1500);
    asked = clock_monotonic_ms();
    cr_assert_eq(corral_get(fake.client, "/n", NULL, call_done, &call), 0);
    xid = fake_expect(&fake, ZK_OP_GET_DATA).xid;
    cr_assert_eq(client_header_decode(fake_frame(&fake), &header), 0);
    cr_assert_eq(header.type, ZK_OP_PING);
    pinged = clock_monotonic_ms();
    cr_assert_gt(pinged - asked, 300);
    fake_code(&fake, ZK_XID_PING, ZK_OK);
    fake_drive(&fake, 50);
    fake_data(&fake, xid, "d");
    fake_until_called(&fake, &call);
    call_was(&call, CORRAL_OK);
    between(lost_after(&fake, pinged), 1000);
    fake_finish(&fake);
}

/* A watch event proves nothing, because it may have been in transit for a long
 * time. */
Test(client_timing, watch_events_do_not_extend_the_loss_deadline)
{
    struct fake fake;
    int64_t began = clock_monotonic_ms();

    fake_start(&fake, 1500);
    while (fake_told(&fake, CORRAL_STATE_LOST) == 0) {
        cr_assert_lt(clock_monotonic_ms() - began, 1000 + SLACK_MS);
        if (!fake.gone) {
            fake_event(&fake, ZK_EVENT_DATA_CHANGED, "/n");
        }
        fake_drive(&fake, 20);
    }
    fake_finish(&fake);
}

Test(client_timing,
     disconnected_session_is_lost_after_two_thirds_of_the_timeout)
{
    struct fake fake;
    int64_t began = clock_monotonic_ms();

    fake_start(&fake, 1500);
    (void)close(fake.listen_fd);
    fake.listen_fd = -1;
    fake_hang_up(&fake);
    between(lost_after(&fake, began), 1000);
    cr_assert_eq(fake.states_count, 3);
    cr_assert_eq(fake.states[1], CORRAL_STATE_CONNECTING);
    fake_drive(&fake, 500);
    cr_assert_eq(fake_told(&fake, CORRAL_STATE_LOST), 1);
    fake_finish(&fake);
}

Test(client_timing, lost_session_can_be_resumed)
{
    struct fake fake;

    fake_start(&fake, 600);
    (void)lost_after(&fake, clock_monotonic_ms());
    cr_assert_eq(fake_accept(&fake).request.session_id, FAKE_SESSION);
    fake_welcome(&fake, 600);
    fake_until(&fake, CORRAL_STATE_CONNECTED);
    cr_assert_gt(corral_time_left_ms(fake.client), 200);
    cr_assert_eq(fake_told(&fake, CORRAL_STATE_EXPIRED), 0);
    fake_finish(&fake);
}

/* A process that was suspended learns of the expiry before it checks the
 * clock. */
Test(client_timing, expired_session_is_not_reported_as_lost_afterwards)
{
    static const uint8_t password[16];
    const struct zk_connect_response no = {
        .password = slice_make(password, sizeof(password))};
    struct buf bytes = {0};
    struct fake fake;

    fake_start(&fake, 600);
    fake_hang_up(&fake);
    (void)fake_accept(&fake);
    fake_welcome_bytes(&no, true, false, &bytes);
    fake_send(&fake, bytes.data, bytes.len);
    fake_until(&fake, CORRAL_STATE_EXPIRED);
    fake_drive(&fake, 600);
    cr_assert_eq(corral_state(fake.client), CORRAL_STATE_EXPIRED);
    cr_assert_eq(fake_told(&fake, CORRAL_STATE_LOST), 0);
    fake_finish(&fake);
    buf_deinit(&bytes);
}

Test(client_timing, client_without_a_session_never_reports_lost)
{
    struct fake fake;

    fake_init(&fake);
    fake_open(&fake, (struct corral_options){.timeout_ms = 300});
    (void)fake_accept(&fake);
    fake_drive(&fake, 700);
    cr_assert_eq(fake_told(&fake, CORRAL_STATE_LOST), 0);
    cr_assert_leq(corral_time_left_ms(fake.client), 0);
    fake_finish(&fake);
}

Test(client_timing, a_slow_server_gets_more_time_to_create_a_session)
{
    struct fake fake;
    char hosts[128];

    fake_init(&fake);
    /* With three addresses, an attempt normally lasts 5 seconds. */
    (void)snprintf(hosts, sizeof(hosts),
                   "255.255.255.255:1,255.255.255.255:2,%s", fake.hosts);
    fake_open(&fake,
              (struct corral_options){.hosts = hosts, .timeout_ms = 20000});
    (void)fake_accept(&fake);
    test_clock_advance(6000);
    (void)fake_accept(&fake);
    test_clock_advance(6000);
    fake_turn(&fake, 0);
    fake_welcome(&fake, 20000);
    fake_until(&fake, CORRAL_STATE_CONNECTED);
    fake_turn(&fake, 0);
    cr_assert_eq(fake_told(&fake, CORRAL_STATE_LOST), 0);
    cr_assert_eq(fake.accepted, 2);
    fake_finish(&fake);
}

Test(client_timing,
     client_fails_over_from_a_silent_server_before_losing_the_session)
{
    struct fake silent, other;
    char hosts[128];

    fake_init(&silent);
    fake_init(&other);
    (void)snprintf(hosts, sizeof(hosts), "%s,%s", silent.hosts, other.hosts);
    fake_open(&silent, (struct corral_options){.timeout_ms = 1500,
                                               .hosts = hosts,
                                               .keep_order = true});
    (void)fake_accept(&silent);
    fake_welcome(&silent, 1500);
    fake_until(&silent, CORRAL_STATE_CONNECTED);
    other.client = silent.client; /* The other fake now drives the client. */
    cr_assert_eq(fake_accept(&other).request.session_id, FAKE_SESSION);
    fake_welcome(&other, 1500);
    fake_until(&other, CORRAL_STATE_CONNECTED);
    cr_assert_eq(fake_told(&silent, CORRAL_STATE_LOST), 0);
    fake_finish(&other);
    silent.client = NULL;
    fake_finish(&silent);
}

static void skip_time(struct fake *fake, int ms)
{
    test_clock_advance(ms);
    fake_drive(fake, 20);
}

/* Advances the clock as if a server had answered a probe in the meantime. The
 * fake server cannot do so, because it has only one connection at a time. */
static void skip_probes(struct fake *fake, int ms)
{
    test_clock_advance(ms);
    fake->client->conn.link.silence =
        (struct silence){.probing_ms = 1, .answered_ms = 1};
}

Test(client_timing, an_event_does_not_postpone_leaving_a_silent_server)
{
    struct fake fake;

    fake_start(&fake, 600000);
    fake_negotiate(&fake);
    fake_drive(&fake, 20);
    fake.client->conn.resumption.support = REPLAY_SUPPORTED;
    skip_time(&fake, 190000);
    fake_event(&fake, ZK_EVENT_CREATED, "/a");
    fake_drive(&fake, 20);
    skip_time(&fake, 10000);
    skip_probes(&fake, 100000);
    cr_assert_eq(fake_accept(&fake).request.session_id, FAKE_SESSION);
    fake_welcome(&fake, 600000);
    fake_until(&fake, CORRAL_STATE_CONNECTED);
    cr_assert_eq(fake_told(&fake, CORRAL_STATE_LOST), 0);
    fake_finish(&fake);
}

Test(client_timing, a_busy_client_waits_longer_for_a_confirming_sync)
{
    struct fake fake;

    fake_start(&fake, 600000);
    fake_negotiate(&fake);
    fake_drive(&fake, 20);
    fake.client->conn.resumption.support = REPLAY_SUPPORTED;
    skip_time(&fake, 150000);
    fake.client->conn.link.liveness =
        (struct liveness){.phase = LIVENESS_SYNCING,
                          .asked_ms = fake.client->alive_since_ms + 150000};
    fake_event(&fake, ZK_EVENT_CREATED, "/a");
    fake_drive(&fake, 20);
    skip_probes(&fake, 160000);
    fake_drive(&fake, 20);
    cr_assert_eq(fake.client->conn.phase, CONN_UP);
    skip_probes(&fake, 40000);
    (void)fake_accept(&fake);
    fake_welcome(&fake, 600000);
    fake_until(&fake, CORRAL_STATE_CONNECTED);
    cr_assert_eq(fake_told(&fake, CORRAL_STATE_LOST), 0);
    fake_finish(&fake);
}

Test(client_timing, a_watcher_that_would_miss_events_waits_longer)
{
    struct fake fake;

    fake_start(&fake, 600000);
    fake_negotiate(&fake);
    skip_time(&fake, 190000);
    fake_event(&fake, ZK_EVENT_CREATED, "/a");
    fake_drive(&fake, 20);
    skip_time(&fake, 10000);
    skip_probes(&fake, 100000);
    fake_drive(&fake, 20);
    cr_assert_eq(corral_state(fake.client), CORRAL_STATE_CONNECTED);
    fake_finish(&fake);
}

Test(client_timing, attempts_are_shortened_only_until_the_session_is_lost)
{
    struct fake fake;

    fake_start(&fake, 600000);
    fake_negotiate(&fake);
    skip_time(&fake, 200000);
    skip_probes(&fake, 100000);
    (void)fake_accept(&fake);
    test_clock_advance(50000);
    (void)fake_accept(&fake);
    cr_assert_eq(fake_told(&fake, CORRAL_STATE_LOST), 0);
    test_clock_advance(50000);
    (void)fake_accept(&fake);
    cr_assert_eq(fake_told(&fake, CORRAL_STATE_LOST), 1);
    /* A late reply can record an outdated confirmation in the LOST state. */
    fake.client->alive_since_ms = 1;
    fake_hang_up(&fake);
    (void)fake_accept(&fake);
    skip_time(&fake, 250000);
    cr_assert_eq(fake.client->conn.phase, CONN_HANDSHAKE);
    cr_assert_eq(fake.accepted, 5);
    fake_welcome(&fake, 600000);
    fake_until(&fake, CORRAL_STATE_CONNECTED);
    fake_finish(&fake);
}

static void welcome_read_only(struct fake *fake, int timeout_ms)
{
    struct zk_connect_response yes = {.timeout = timeout_ms,
                                      .session_id = FAKE_SESSION,
                                      .password =
                                          slice_make("pppppppppppppppp", 16)};
    struct buf out = {.len = 0};

    fake_welcome_bytes(&yes, true, true, &out);
    fake_send(fake, out.data, out.len);
    buf_deinit(&out);
}

/* Replies from a read-only server prove nothing about the quorum, which can
 * expire the session. */
static void lost_while_read_only(int timeout_ms)
{
    struct fake fake;
    int64_t began;

    fake_init(&fake);
    fake_open(&fake, (struct corral_options){.timeout_ms = FAKE_TIMEOUT_MS,
                                             .read_only = true});
    (void)fake_accept(&fake);
    began = clock_monotonic_ms();
    fake_welcome(&fake, 1500);
    fake_until(&fake, CORRAL_STATE_CONNECTED);
    fake_hang_up(&fake);
    cr_assert_eq(fake_accept(&fake).request.session_id, FAKE_SESSION);
    welcome_read_only(&fake, timeout_ms);
    fake_until(&fake, CORRAL_STATE_READ_ONLY);
    while (fake_told(&fake, CORRAL_STATE_LOST) == 0) {
        cr_assert_lt(clock_monotonic_ms() - began, DEADLINE_MS);
        fake_pong(&fake, 10);
    }
    between(clock_monotonic_ms() - began, 1000);
    fake_until(&fake, CORRAL_STATE_READ_ONLY); /* Reads are still served. */
    cr_assert_leq(corral_time_left_ms(fake.client), 0);
    cr_assert_eq(fake.accepted, 2);
    /* A probe's result is useless on a later connection. */
    while (fake.client->conn.link.probe.job == NULL) {
        cr_assert_lt(clock_monotonic_ms() - began, DEADLINE_MS);
        fake_turn(&fake, 10);
    }
    fake_hang_up(&fake);
    fake_until(&fake, CORRAL_STATE_CONNECTING);
    cr_assert_null(fake.client->conn.link.probe.job);
    fake_finish(&fake);
}

Test(client_timing, slow_callback_is_not_mistaken_for_a_silent_server)
{
    struct fake fake;
    struct call call = {.count = 0};

    fake_start(&fake, 3000);
    cr_assert_eq(corral_get(fake.client, "/a", NULL, slow_callback, &fake), 0);
    cr_assert_eq(corral_get(fake.client, "/b", NULL, call_done, &call), 0);
    cr_assert_eq(fake_expect(&fake, ZK_OP_GET_DATA).xid, 1);
    cr_assert_eq(fake_expect(&fake, ZK_OP_GET_DATA).xid, 2);
    fake_code(&fake, 1, CORRAL_NO_NODE);
    fake_until_called(&fake, &call);
    call_was(&call, CORRAL_NO_NODE);
    fake_finish(&fake);
}

enum { CALLS = 1250 };

struct busy {
    struct fake *fake;
    int called;
    bool pinged; /* before the last callback */
};

/* Simulates a callback that takes 2 ms. */
static void busy(void *arg, const struct corral_result *result)
{
    struct busy *busy = arg;

    cr_assert_eq(result->code, CORRAL_NO_NODE);
    test_clock_advance(2);
    /* All requests have been consumed, so any remaining input is a ping. */
    busy->pinged = busy->fake->in_at < busy->fake->in.len;
    busy->called++;
}

/* All replies arrive at once, but the client must still send pings. */
Test(client_timing, pings_go_out_between_callbacks)
{
    struct fake fake;
    struct busy all = {.fake = &fake};

    fake_start(&fake, 6000);
    test_clock_freeze_boottime(true);
    fake.client->conn.outbox.window = CALLS;
    for (int i = 0; i < CALLS; i++) {
        cr_assert_eq(corral_get(fake.client, "/n", NULL, busy, &all), 0);
    }
    for (int i = 0; i < CALLS; i++) {
        fake_code(&fake, fake_request(&fake).xid, CORRAL_NO_NODE);
    }
    while (all.called < CALLS) {
        fake_turn(&fake, 10);
    }
    cr_assert(all.pinged);
    cr_assert_eq(fake_told(&fake, CORRAL_STATE_LOST), 0);
    test_clock_freeze_boottime(false);
    fake_finish(&fake);
}

/* The session is reported as LOST, but the callbacks still receive their
 * replies. Later replies then prove that the session is alive. */
Test(client_timing, replies_queued_behind_slow_callbacks_are_still_delivered)
{
    struct fake fake;
    struct busy all = {.fake = &fake};

    fake_start(&fake, 1500);
    fake.client->conn.outbox.window = CALLS;
    for (int i = 0; i < CALLS; i++) {
        cr_assert_eq(corral_get(fake.client, "/n", NULL, busy, &all), 0);
    }
    for (int i = 0; i < CALLS; i++) {
        fake_code(&fake, fake_request(&fake).xid, CORRAL_NO_NODE);
    }
    while (all.called < CALLS) {
        fake_turn(&fake, 10);
    }
    cr_assert_eq(fake_told(&fake, CORRAL_STATE_LOST), 1);
    cr_assert_eq(corral_state(fake.client), CORRAL_STATE_LOST);
    fake_pong(&fake, 1500);
    cr_assert_eq(corral_state(fake.client), CORRAL_STATE_CONNECTED);
    cr_assert_eq(fake_told(&fake, CORRAL_STATE_LOST), 1);
    cr_assert_eq(fake_told(&fake, CORRAL_STATE_CONNECTING), 0);
    cr_assert_eq(fake.accepted, 1);
    fake_finish(&fake);
}

Test(client_timing, read_only_server_does_not_keep_the_session_alive)
{
    lost_while_read_only(1500);
}

/* The timeout that a read-only server grants does not bind the quorum. */
Test(client_timing, read_only_server_cannot_extend_the_session_timeout)
{
    lost_while_read_only(FAKE_TIMEOUT_MS);
}

Test(client_timing, session_created_by_a_read_only_server_is_not_resumed)
{
    struct fake fake;

    fake_init(&fake);
    fake_open(&fake,
              (struct corral_options){.timeout_ms = 1500, .read_only = true});
    (void)fake_accept(&fake);
    welcome_read_only(&fake, 1500);
    fake_until(&fake, CORRAL_STATE_READ_ONLY);
    fake_hang_up(&fake);
    cr_assert_eq(fake_accept(&fake).request.session_id, 0);
    fake_finish(&fake);
}

/* ---- looking for a server ------------------------------------------------ */

/* connect() fails immediately here, so a step without a backoff would never
 * end. */
Test(client_timing, tiny_timeout_does_not_cause_a_reconnect_loop, .timeout = 10)
{
    struct fake fake;

    fake_init(&fake);
    fake_open(&fake, (struct corral_options){.hosts = "255.255.255.255:1",
                                             .timeout_ms = 5});
    fake_drive(&fake, 50);
    fake_finish(&fake);
}

static void call_and_dawdle(void *arg, const struct corral_result *result)
{
    call_done(arg, result);
    (void)usleep(300000);
}

/* One step starts a round of lookups and runs a slow callback. The lookups
 * finish before the step does, and nothing would signal their result again. */
Test(client_timing, dns_lookup_that_finishes_during_a_callback_wakes_the_client)
{
    struct fake fake;
    struct call call = {.count = 0};
    char hosts[32];
    int64_t until;

    fake_init(&fake);
    (void)close(fake.listen_fd);
    fake.listen_fd = -1;
    (void)snprintf(hosts, sizeof(hosts), "localhost:%u", (unsigned)fake.port);
    fake_open(&fake,
              (struct corral_options){.hosts = hosts, .timeout_ms = 1000});
    until = clock_monotonic_ms() + DEADLINE_MS;
    do {
        cr_assert_lt(clock_monotonic_ms(), until);
        fake_turn(&fake, 10);
    } while (client_phase(fake.client) != CONN_IDLE); /* until a round ends */
    cr_assert_eq(corral_get(fake.client, "/n", NULL, call_and_dawdle, &call),
                 0);
    drive_step(fake.client, false, false);
    while (client_phase(fake.client) != CONN_IDLE) {
        cr_assert_lt(clock_monotonic_ms(), until);
        fake_turn(&fake, 10);
    }
    cr_assert_eq(call.count, 0);
    /* Exceed the backoff and the request's timeout. */
    test_clock_advance(1100);
    drive_step(fake.client, false, false);
    call_was(&call, CORRAL_CONNECTION_LOSS);
    if (client_phase(fake.client) == CONN_RESOLVING) {
        struct pollfd wake = {.fd = drive_wake_fd(fake.client),
                              .events = POLLIN};

        cr_assert_eq(poll(&wake, 1, DEADLINE_MS), 1);
    }
    fake_finish(&fake);
}

/* ---- requests without a connection --------------------------------------- */

Test(client_timing, request_waits_for_a_connection_for_one_session_timeout)
{
    struct fake fake;
    struct call call = {.count = 0};
    int64_t asked;

    fake_init(&fake);
    fake_open(&fake, (struct corral_options){.timeout_ms = 600});
    asked = clock_monotonic_ms();
    cr_assert_eq(corral_get(fake.client, "/n", NULL, call_done, &call), 0);
    fake_until_called(&fake, &call);
    cr_assert_geq(clock_monotonic_ms() - asked, 550);
    cr_assert_lt(clock_monotonic_ms() - asked, 1200);
    call_was(&call, CORRAL_CONNECTION_LOSS);
    fake_finish(&fake);
}

Test(client_timing,
     fail_fast_option_fails_a_request_when_the_connection_attempt_fails)
{
    struct fake fake;
    struct call call = {.count = 0};

    fake_init(&fake);
    fake_open(&fake,
              (struct corral_options){.timeout_ms = 30000, .fail_fast = true});
    cr_assert_eq(corral_get(fake.client, "/n", NULL, call_done, &call), 0);
    (void)fake_accept(&fake);
    cr_assert_eq(call.count, 0);
    fake_hang_up(&fake);
    fake_until_called(&fake, &call);
    call_was(&call, CORRAL_CONNECTION_LOSS);
    fake_finish(&fake);
}

Test(client_timing, queued_requests_are_sent_in_order_after_connecting)
{
    struct fake fake;
    struct call first = {.count = 0}, second = {.count = 0};
    int32_t xid;

    fake_init(&fake);
    fake_open(&fake, (struct corral_options){.timeout_ms = FAKE_TIMEOUT_MS});
    cr_assert_eq(corral_get(fake.client, "/n", NULL, call_done, &first), 0);
    cr_assert_eq(corral_delete(fake.client, "/n", -1, call_done, &second), 0);
    (void)fake_accept(&fake);
    fake_welcome(&fake, FAKE_TIMEOUT_MS);
    xid = fake_expect(&fake, ZK_OP_GET_DATA).xid;
    fake_data(&fake, xid, "d");
    xid = fake_expect(&fake, ZK_OP_DELETE).xid;
    fake_code(&fake, xid, ZK_NO_NODE);
    fake_until_called(&fake, &second);
    call_was(&first, CORRAL_OK);
    call_was(&second, CORRAL_NO_NODE);
    fake_finish(&fake);
}

/* ---- limits -------------------------------------------------------------- */

Test(client_timing, requests_beyond_outstanding_max_return_busy)
{
    struct fake fake;
    struct call calls[3] = {{.count = 0}};

    fake_init(&fake);
    fake_open(&fake, (struct corral_options){.timeout_ms = FAKE_TIMEOUT_MS,
                                             .outstanding_max = 2});
    (void)fake_accept(&fake);
    fake_welcome(&fake, FAKE_TIMEOUT_MS);
    fake_until(&fake, CORRAL_STATE_CONNECTED);
    for (int i = 0; i < 2; i++) {
        cr_assert_eq(corral_get(fake.client, "/n", NULL, call_done, &calls[i]),
                     0);
    }
    cr_assert_eq(corral_get(fake.client, "/n", NULL, call_done, &calls[2]),
                 CORRAL_BUSY);
    fake_data(&fake, fake_expect(&fake, ZK_OP_GET_DATA).xid, "d");
    fake_until_called(&fake, &calls[0]);
    cr_assert_eq(corral_get(fake.client, "/n", NULL, call_done, &calls[2]), 0);
    fake_finish(&fake);
    call_was(&calls[0], CORRAL_OK);
    call_was(&calls[1], CORRAL_CLOSING);
    call_was(&calls[2], CORRAL_CLOSING);
}

/* Each path alone is allowed, but their total size is not. */
Test(client_timing, a_multi_whose_total_path_size_is_too_large_is_rejected)
{
    enum { LEN = 1000000, OPS = 2200 };
    struct fake fake;
    static char path[LEN + 1];
    static struct corral_op ops[OPS];

    memset(path, 'a', LEN);
    path[0] = '/';
    for (int i = 0; i < OPS; i++) {
        ops[i] = (struct corral_op){
            .type = CORRAL_OP_DELETE, .path = path, .version = -1};
    }
    fake_start(&fake, FAKE_TIMEOUT_MS);
    cr_assert_eq(corral_multi(fake.client, ops, OPS, NULL, NULL),
                 CORRAL_BAD_ARGUMENTS);
    fake_finish(&fake);
}

static void leave_for_others(void *arg, const struct corral_result *result)
{
    struct fake *fake = arg;

    cr_assert_eq(result->code, CORRAL_NO_NODE);
    cr_assert_eq(corral_set_hosts(fake->client, "127.0.0.1:1"), CORRAL_OK);
}

/* The server disconnects at the same time as a callback changes the hosts. */
Test(client_timing, two_simultaneous_causes_report_only_one_disconnect)
{
    struct fake fake;

    fake_start(&fake, FAKE_TIMEOUT_MS);
    cr_assert_eq(corral_get(fake.client, "/n", NULL, leave_for_others, &fake),
                 0);
    fake_code(&fake, fake_expect(&fake, ZK_OP_GET_DATA).xid, CORRAL_NO_NODE);
    fake_hang_up(&fake);
    fake_until(&fake, CORRAL_STATE_CONNECTING);
    fake_drive(&fake, 50);
    cr_assert_eq(fake_told(&fake, CORRAL_STATE_CONNECTING), 1);
    fake_finish(&fake);
}
