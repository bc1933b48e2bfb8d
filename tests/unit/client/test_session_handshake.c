/* The handshake in all its forms, good and bad. */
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

Test(greet, a_new_session_is_asked_for)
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

Test(greet, ten_seconds_are_asked_for_when_nobody_says)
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
    cr_assert_str_eq(server, ""); /* no session, no server */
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

Test(greet, with_the_read_only_byte)
{
    connected_by(true);
}

Test(greet, without_the_read_only_byte)
{
    connected_by(false);
}

Test(greet, an_answer_byte_by_byte)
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

Test(greet, an_answer_and_a_reply_in_one_piece)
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

/* At each byte of the answer, with a request that waits. */
Test(greet, a_server_that_leaves_in_the_middle_is_asked_again)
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

Test(greet, nonsense_is_left_and_another_connection_tried)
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

/* protocol 0, a time-out, a session, a password of the length that is said */
static void bad_session(uint8_t timeout, uint8_t session, uint8_t password_len)
{
    uint8_t bytes[4 + 4 + 4 + 8 + 4 + 16] = {0};

    bytes[3] = (uint8_t)(4 + 4 + 8 + 4 + password_len);
    bytes[10] = timeout;
    bytes[19] = session;
    bytes[23] = password_len;
    nonsense("a session that is none", bytes, 4U + bytes[3]);
}

Test(greet, a_session_needs_a_number_and_a_password)
{
    bad_session(0x75, 0, 16);
    bad_session(0x75, 1, 15);
    bad_session(0x75, 1, 0);
}

Test(greet, a_time_out_of_less_than_nothing_is_no_session)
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

Test(greet, a_time_out_may_be_as_long_as_an_int)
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

/* A time-out of zero to a resumed session is how servers say "expired". */
Test(greet, the_end_of_the_session_ends_the_client)
{
    struct fake fake;
    struct zk_connect_response no = {
        .timeout = 0, .session_id = 0, .password = slice_make(password, 16)};
    struct call waits = {.count = 0}, later = {.count = 0};

    fake_start(&fake, FAKE_TIMEOUT_MS);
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

Test(greet, the_session_is_taken_up_again)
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

Test(greet, a_session_of_before_is_resumed)
{
    struct fake fake;
    struct corral_session before = {.id = 42};
    struct client_connect connect;
    struct zk_connect_response yes = response();

    memcpy(before.password, password, 16);
    fake_init(&fake);
    fake_open(&fake, (struct corral_options){.resume = &before});
    memset(&before, 0, sizeof(before)); /* was borrowed */
    connect = fake_accept(&fake);
    cr_assert_eq(connect.request.session_id, 42);
    cr_assert(slice_equal_text(connect.request.password, "0123456789abcdef"));
    yes.session_id = 42;
    answer(&fake, &yes, true, false);
    fake_until(&fake, CORRAL_STATE_CONNECTED);
    cr_assert_eq(corral_session(fake.client).id, 42);
    fake_finish(&fake);
}

Test(greet, a_session_of_before_may_be_gone)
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

/* One that accepts and says nothing must not hold the client for ever. */
Test(greet, a_server_that_never_answers_is_left)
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

Test(greet, a_read_only_server_will_do_where_it_was_asked_for)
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

Test(greet, a_read_only_server_will_not_do_otherwise)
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

Test(greet, the_next_server_is_asked_when_one_is_not_there)
{
    struct fake fake, absent;
    char hosts[128];

    fake_init(&fake);
    fake_init(&absent);
    (void)snprintf(hosts, sizeof(hosts), "%s,%s", absent.hosts, fake.hosts);
    fake_finish(&absent); /* nobody listens there any more */
    fake_open(&fake,
              (struct corral_options){.hosts = hosts, .keep_order = true});
    (void)fake_accept(&fake);
    fake_welcome(&fake, FAKE_TIMEOUT_MS);
    fake_until(&fake, CORRAL_STATE_CONNECTED);
    fake_finish(&fake);
}

Test(greet, a_server_that_always_hangs_up_is_not_asked_all_the_time)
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

Test(greet, who_is_there_without_a_quorum_is_not_called_unreachable)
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
