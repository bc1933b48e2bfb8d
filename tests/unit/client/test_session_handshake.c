/* Tests the client's side of the connect handshake, with valid and invalid
 * responses. */
#include <criterion/criterion.h>

#include <stdio.h>

#include "base/clock.h"
#include "tests/unit/client/fake.h"

static const uint8_t password[] = "0123456789abcdef";

static struct zk_connect_response response(void)
{
    return (struct zk_connect_response){.timeout = 20000,
                                        .session_id = FAKE_SESSION,
                                        .password = slice_make(password, 16)};
}

static void answer(struct fake *fake, const struct zk_connect_response *with,
                   bool with_read_only, bool read_only)
{
    struct buf out = {.len = 0};

    fake_welcome_bytes(with, with_read_only, read_only, &out);
    fake_send(fake, out.data, out.len);
    buf_deinit(&out);
}

static void opened(struct fake *fake)
{
    fake_init(fake);
    fake_open(fake, (struct corral_options){.timeout_ms = FAKE_TIMEOUT_MS});
}

Test(client_handshake, first_connect_request_asks_for_a_new_session)
{
    struct fake fake;
    struct client_connect connect;

    opened(&fake);
    connect = fake_accept(&fake);
    cr_assert_eq(connect.request.protocol_version, 0);
    cr_assert_eq(connect.request.last_zxid_seen, 0);
    cr_assert_eq(connect.request.timeout, FAKE_TIMEOUT_MS);
    cr_assert_eq(connect.request.session_id, 0);
    cr_assert_eq(connect.request.password.len, 16);
    cr_assert(connect.has_read_only);
    cr_assert_not(connect.read_only);
    cr_assert_eq(corral_state(fake.client), CORRAL_STATE_CONNECTING);
    cr_assert_eq(fake.states_count, 0);
    fake_finish(&fake);
}

Test(client_handshake, session_timeout_defaults_to_ten_seconds)
{
    struct fake fake;

    fake_init(&fake);
    fake_open(&fake, (struct corral_options){.timeout_ms = 0});
    cr_assert_eq(fake_accept(&fake).request.timeout, 10000);
    fake_finish(&fake);
}

static void connected_by(bool with_read_only)
{
    struct fake fake;
    struct zk_connect_response yes = response();
    char server[64];

    opened(&fake);
    (void)fake_accept(&fake);
    corral_server(fake.client, server, sizeof(server));
    cr_assert_str_eq(server, ""); /* empty until there is a session */
    answer(&fake, &yes, with_read_only, false);
    fake_until(&fake, CORRAL_STATE_CONNECTED);
    cr_assert_eq(corral_timeout_ms(fake.client), 20000);
    cr_assert_eq((uint64_t)corral_session(fake.client).id, FAKE_SESSION);
    cr_assert_eq(memcmp(corral_session(fake.client).password, password, 16), 0);
    corral_server(fake.client, server, sizeof(server));
    cr_assert_str_eq(server, fake.hosts);
    cr_assert_eq(fake_told(&fake, CORRAL_STATE_CONNECTED), 1);
    cr_assert_gt(corral_time_left_ms(fake.client), 10000);
    fake_finish(&fake);
}

Test(client_handshake, connect_response_with_the_read_only_flag_is_accepted)
{
    connected_by(true);
}

Test(client_handshake, connect_response_without_the_read_only_flag_is_accepted)
{
    connected_by(false);
}

Test(client_handshake, connect_response_may_arrive_byte_by_byte)
{
    struct fake fake;
    struct zk_connect_response yes = response();
    struct buf out = {.len = 0};

    opened(&fake);
    (void)fake_accept(&fake);
    fake_welcome_bytes(&yes, true, false, &out);
    for (size_t i = 0; i < out.len; i++) {
        cr_assert_eq(corral_state(fake.client), CORRAL_STATE_CONNECTING);
        fake_send(&fake, out.data + i, 1);
        fake_drive(&fake, 1);
    }
    fake_until(&fake, CORRAL_STATE_CONNECTED);
    buf_deinit(&out);
    fake_finish(&fake);
}

Test(client_handshake, connect_response_and_a_watch_event_may_arrive_together)
{
    struct fake fake;
    struct zk_connect_response yes = response();
    struct buf out = {.len = 0};
    struct slice path = slice_from_text("/n");

    opened(&fake);
    (void)fake_accept(&fake);
    fake_welcome_bytes(&yes, true, false, &out);
    client_event_write(ZK_EVENT_CREATED, 8, path,
                       buf_extend(&out, client_event_size(path)));
    fake_send(&fake, out.data, out.len);
    fake_until(&fake, CORRAL_STATE_CONNECTED);
    fake_drive(&fake, 20);
    cr_assert_eq(fake.accepted, 1);
    buf_deinit(&out);
    fake_finish(&fake);
}

/* Cuts the response at each byte, while a request is queued. */
Test(client_handshake, client_reconnects_after_a_truncated_connect_response)
{
    for (size_t cut = 0; cut < 41; cut++) {
        struct fake fake;
        struct zk_connect_response yes = response();
        struct buf out = {.len = 0};
        struct call call = {.count = 0};
        struct client_connect again;

        opened(&fake);
        cr_assert_eq(corral_get(fake.client, "/n", NULL, call_done, &call), 0);
        (void)fake_accept(&fake);
        fake_welcome_bytes(&yes, true, false, &out);
        fake_send(&fake, out.data, cut);
        fake_drive(&fake, 1);
        fake_hang_up(&fake);
        again = fake_accept(&fake);
        cr_assert_eq(again.request.session_id, 0, "after %zu bytes", cut);
        cr_assert_eq(corral_state(fake.client), CORRAL_STATE_CONNECTING);
        cr_assert_eq(call.count, 0);
        answer(&fake, &yes, true, false);
        fake_data(&fake, fake_expect(&fake, ZK_OP_GET_DATA).xid, "d");
        fake_until_called(&fake, &call);
        fake_finish(&fake);
        call_was(&call, CORRAL_OK);
        buf_deinit(&out);
    }
}

static void nonsense(const char *what, const void *bytes, size_t len)
{
    struct fake fake;

    opened(&fake);
    (void)fake_accept(&fake);
    fake_send(&fake, bytes, len);
    fake_until_gone(&fake);
    cr_assert_eq(corral_state(fake.client), CORRAL_STATE_CONNECTING, "%s",
                 what);
    (void)fake_accept(&fake);
    fake_welcome(&fake, FAKE_TIMEOUT_MS);
    fake_until(&fake, CORRAL_STATE_CONNECTED);
    fake_finish(&fake);
}

Test(client_handshake, client_reconnects_after_a_malformed_connect_response)
{
    nonsense("an empty frame", "\0\0\0\0", 4);
    nonsense("a short frame", "\0\0\0\x04zzzz", 8);
    nonsense("a negative length", "\xff\xff\xff\xff", 4);
    nonsense("2 GB", "\x7f\xff\xff\xff", 4);
    nonsense("over the limit", "\x04\0\0\x01", 4);
    nonsense("another protocol", "HTTP/1.1 400 Bad Request\r\n\r\n", 28);
    nonsense("a password that is not there",
             "\0\0\0\x14\0\0\0\0\0\0\x75\x30\0\0\0\0\0\0\0\1\x7f\0\0\0", 24);
}

/* Sends a connect response with protocol version 0, a timeout, a session ID and
 * a password of the given length. */
static void bad_session(uint8_t timeout, uint8_t session, uint8_t password_len)
{
    uint8_t bytes[4 + 4 + 4 + 8 + 4 + 16] = {0};

    bytes[3] = (uint8_t)(4 + 4 + 8 + 4 + password_len);
    bytes[10] = timeout;
    bytes[19] = session;
    bytes[23] = password_len;
    nonsense("a session that is none", bytes, 4U + bytes[3]);
}

Test(client_handshake, zero_session_id_or_short_password_is_rejected)
{
    bad_session(0x75, 0, 16);
    bad_session(0x75, 1, 15);
    bad_session(0x75, 1, 0);
}

Test(client_handshake, negative_timeout_means_that_the_session_expired)
{
    struct fake fake;
    struct zk_connect_response no = response();

    no.timeout = -1;
    opened(&fake);
    (void)fake_accept(&fake);
    answer(&fake, &no, true, false);
    fake_until(&fake, CORRAL_STATE_EXPIRED);
    fake_finish(&fake);
}

Test(client_handshake, timeout_of_int32_max_is_accepted)
{
    struct fake fake;
    struct zk_connect_response yes = response();

    yes.timeout = INT32_MAX;
    opened(&fake);
    (void)fake_accept(&fake);
    answer(&fake, &yes, true, false);
    fake_until(&fake, CORRAL_STATE_CONNECTED);
    cr_assert_gt(corral_time_left_ms(fake.client), INT32_MAX / 2);
    fake_drive(&fake, 20);
    cr_assert_eq(fake.states_count, 1);
    fake_finish(&fake);
}

/* A server reports an expired session by responding with a timeout of zero. */
Test(client_handshake,
     expired_session_fails_all_requests_and_stops_reconnecting)
{
    struct fake fake;
    struct zk_connect_response no = {
        .timeout = 0, .session_id = 0, .password = slice_make(password, 16)};
    struct call waits = {.count = 0}, later = {.count = 0};

    fake_start(&fake, FAKE_TIMEOUT_MS);
    fake_negotiate(&fake);
    cr_assert_eq(corral_get(fake.client, "/n", NULL, call_done, &waits), 0);
    fake_expect(&fake, ZK_OP_GET_DATA);
    fake_hang_up(&fake);
    (void)fake_accept(&fake);
    call_was(&waits, CORRAL_CONNECTION_LOSS);
    cr_assert_eq(corral_get(fake.client, "/n", NULL, call_done, &later), 0);
    answer(&fake, &no, true, false);
    fake_until(&fake, CORRAL_STATE_EXPIRED);
    fake_until_called(&fake, &later);
    call_was(&later, CORRAL_SESSION_EXPIRED);
    cr_assert_eq(corral_get(fake.client, "/n", NULL, call_done, &later),
                 CORRAL_SESSION_EXPIRED);
    cr_assert_eq(fake_told(&fake, CORRAL_STATE_EXPIRED), 1);
    cr_assert_leq(corral_time_left_ms(fake.client), 0);
    cr_assert_eq(fake.accepted, 2);
    fake_drive(&fake, 300);
    cr_assert_eq(fake.accepted, 2, "an expired client connects again");
    fake_finish(&fake);
    cr_assert_eq(later.count, 1);
}

Test(client_handshake, reconnect_resumes_the_session_with_the_last_seen_zxid)
{
    struct fake fake;
    struct call call = {.count = 0};
    struct client_connect again;

    fake_start(&fake, FAKE_TIMEOUT_MS);
    cr_assert_eq(corral_get(fake.client, "/n", NULL, call_done, &call), 0);
    fake_data(&fake, fake_expect(&fake, ZK_OP_GET_DATA).xid, "d");
    fake_until_called(&fake, &call);
    call_was(&call, CORRAL_OK);
    fake_hang_up(&fake);
    again = fake_accept(&fake);
    cr_assert_eq(again.request.session_id, FAKE_SESSION);
    cr_assert(slice_equal_text(again.request.password, "pppppppppppppppp"));
    cr_assert_eq(again.request.last_zxid_seen, 7);
    cr_assert_eq(again.request.timeout, FAKE_TIMEOUT_MS);
    cr_assert_eq(fake_told(&fake, CORRAL_STATE_CONNECTING), 1);
    fake_welcome(&fake, FAKE_TIMEOUT_MS);
    fake_until(&fake, CORRAL_STATE_CONNECTED);
    cr_assert_eq(fake_told(&fake, CORRAL_STATE_CONNECTED), 2);
    cr_assert_eq(fake_told(&fake, CORRAL_STATE_LOST), 0);
    fake_finish(&fake);
}

Test(client_handshake, saved_session_is_resumed_on_open)
{
    struct fake fake;
    struct corral_session before = {.id = 42};
    struct client_connect connect;
    struct zk_connect_response yes = response();

    memcpy(before.password, password, 16);
    fake_init(&fake);
    fake_open(&fake, (struct corral_options){.resume = &before});
    memset(&before, 0, sizeof(before)); /* The client has its own copy. */
    connect = fake_accept(&fake);
    cr_assert_eq(connect.request.session_id, 42);
    cr_assert(slice_equal_text(connect.request.password, "0123456789abcdef"));
    yes.session_id = 42;
    answer(&fake, &yes, true, false);
    fake_until(&fake, CORRAL_STATE_CONNECTED);
    cr_assert_eq(corral_session(fake.client).id, 42);
    fake_finish(&fake);
}

Test(client_handshake, resuming_an_expired_session_reports_the_expiry)
{
    struct fake fake;
    struct corral_session before = {.id = 42};
    struct zk_connect_response no = {.password = slice_make(password, 16)};

    fake_init(&fake);
    fake_open(&fake, (struct corral_options){.resume = &before});
    (void)fake_accept(&fake);
    answer(&fake, &no, false, false);
    fake_until(&fake, CORRAL_STATE_EXPIRED);
    fake_finish(&fake);
}

/* A server that accepts but never responds must not block the client
 * forever. */
Test(client_handshake, client_reconnects_after_a_handshake_timeout)
{
    struct fake fake;
    int64_t began = clock_monotonic_ms();

    fake_init(&fake);
    fake_open(&fake, (struct corral_options){.timeout_ms = 600});
    (void)fake_accept(&fake);
    fake_until_gone(&fake);
    cr_assert_lt(clock_monotonic_ms() - began, 1500);
    (void)fake_accept(&fake);
    fake_welcome(&fake, 600);
    fake_until(&fake, CORRAL_STATE_CONNECTED);
    fake_finish(&fake);
}

/* ---- read-only ----------------------------------------------------------- */

Test(client_handshake, read_only_server_is_accepted_if_read_only_is_enabled)
{
    struct fake fake;
    struct zk_connect_response yes = response();
    struct call call = {.count = 0};
    struct client_connect connect;

    fake_init(&fake);
    fake_open(&fake, (struct corral_options){.read_only = true});
    connect = fake_accept(&fake);
    cr_assert(connect.has_read_only);
    cr_assert(connect.read_only);
    answer(&fake, &yes, true, true);
    fake_until(&fake, CORRAL_STATE_READ_ONLY);
    cr_assert_eq(fake_told(&fake, CORRAL_STATE_CONNECTED), 0);
    cr_assert_eq(corral_get(fake.client, "/n", NULL, call_done, &call), 0);
    fake_data(&fake, fake_expect(&fake, ZK_OP_GET_DATA).xid, "d");
    fake_until_called(&fake, &call);
    call_was(&call, CORRAL_OK);
    fake_finish(&fake);
}

Test(client_handshake, read_only_server_is_rejected_by_default)
{
    struct fake fake;
    struct zk_connect_response yes = response();

    opened(&fake);
    (void)fake_accept(&fake);
    answer(&fake, &yes, true, true);
    fake_until_gone(&fake);
    cr_assert_eq(fake.states_count, 0);
    fake_finish(&fake);
}

/* ---- addresses ----------------------------------------------------------- */

Test(client_handshake, next_server_is_tried_after_a_refused_connection)
{
    struct fake fake, absent;
    char hosts[128];

    fake_init(&fake);
    fake_init(&absent);
    (void)snprintf(hosts, sizeof(hosts), "%s,%s", absent.hosts, fake.hosts);
    fake_finish(&absent); /* Nothing listens on this port any more. */
    fake_open(&fake,
              (struct corral_options){.hosts = hosts, .keep_order = true});
    (void)fake_accept(&fake);
    fake_welcome(&fake, FAKE_TIMEOUT_MS);
    fake_until(&fake, CORRAL_STATE_CONNECTED);
    fake_finish(&fake);
}

Test(client_handshake, client_backs_off_if_the_server_keeps_disconnecting)
{
    struct fake fake;
    int64_t until;

    fake_start(&fake, FAKE_TIMEOUT_MS);
    until = clock_monotonic_ms() + 1500;
    while (clock_monotonic_ms() < until) {
        fake_hang_up(&fake);
        (void)fake_accept(&fake);
        fake_welcome(&fake, FAKE_TIMEOUT_MS);
        fake_until(&fake, CORRAL_STATE_CONNECTED);
    }
    cr_assert_lt(fake.accepted, 30, "%u connections", fake.accepted);
    fake_finish(&fake);
}

static void until_warned(struct fake *fake, const char *warning)
{
    int64_t until = clock_monotonic_ms() + DEADLINE_MS;

    while (strstr(fake->warning, warning) == NULL) {
        cr_assert_lt(clock_monotonic_ms(), until, "warned: %s", fake->warning);
        fake_turn(fake, 100);
        fake_hang_up(fake); /* as a server without a quorum does */
    }
}

Test(client_handshake, warning_distinguishes_no_quorum_from_unreachable_servers)
{
    struct fake fake, absent;
    char hosts[128];

    fake_init(&fake);
    fake_init(&absent);
    (void)snprintf(hosts, sizeof(hosts), "%s,%s", fake.hosts, absent.hosts);
    fake_finish(&absent);
    fake_open(&fake, (struct corral_options){.hosts = absent.hosts});
    until_warned(&fake, "cannot reach any server (Connection refused)");
    cr_assert_eq(corral_set_hosts(fake.client, hosts), CORRAL_OK);
    until_warned(&fake, "they may have no quorum or require TLS (");
    fake_finish(&fake);
}

Test(client_handshake, cancelled_attempt_does_not_hide_the_error_of_new_hosts)
{
    struct fake fake, absent;

    fake_init(&fake);
    fake_init(&absent);
    fake_finish(&absent);
    fake_open(&fake, (struct corral_options){0});
    (void)fake_accept(&fake);
    cr_assert_eq(corral_set_hosts(fake.client, absent.hosts), CORRAL_OK);
    until_warned(&fake, "cannot reach any server (Connection refused)");
    fake_finish(&fake);
}
