/* Tests which packets a client sends when it replaces an expired session. */
#include <criterion/criterion.h>

#include "client-lib/client.h"
#include "tests/unit/client/fake.h"

static void start(struct fake *fake)
{
    fake_init(fake);
    fake_open(fake, (struct corral_options){.timeout_ms = FAKE_TIMEOUT_MS,
                                            .renew_session = 1});
    (void)fake_accept(fake);
    fake_welcome(fake, FAKE_TIMEOUT_MS);
    fake_until(fake, CORRAL_STATE_CONNECTED);
}

static void expire(struct fake *fake)
{
    fake_hang_up(fake);
    cr_assert_eq(fake_accept(fake).request.session_id, FAKE_SESSION);
    fake_welcome(fake, 0);
    fake_until(fake, CORRAL_STATE_LOST);
}

static void grant_session(struct fake *fake)
{
    cr_assert_eq(fake_accept(fake).request.session_id, 0);
    fake_welcome(fake, FAKE_TIMEOUT_MS);
    fake_until(fake, CORRAL_STATE_CONNECTED);
}

static void submit_write(struct fake *fake, struct call *call)
{
    cr_assert_eq(corral_delete(fake->client, "/n", -1, call_done, call),
                 CORRAL_OK);
}

Test(client_renewal, no_earlier_request_reaches_the_new_session)
{
    struct call calls[4] = {{0}};
    struct fake fake;

    start(&fake);
    submit_write(&fake, &calls[0]);
    fake_expect(&fake, ZK_OP_DELETE);
    fake_hang_up(&fake);
    (void)fake_accept(&fake);
    submit_write(&fake, &calls[1]);
    fake_welcome(&fake, 0);
    fake_until(&fake, CORRAL_STATE_LOST);
    submit_write(&fake, &calls[2]);
    (void)fake_accept(&fake);
    submit_write(&fake, &calls[3]);
    fake_welcome(&fake, FAKE_TIMEOUT_MS);
    fake_until(&fake, CORRAL_STATE_CONNECTED);
    for (int i = 0; i < 4; i++) {
        call_was(&calls[i], CORRAL_CONNECTION_LOSS);
    }
    cr_assert_eq(corral_get(fake.client, "/n", NULL, NULL, NULL), CORRAL_OK);
    fake_data(&fake, fake_expect(&fake, ZK_OP_GET_DATA).xid, "");
    cr_assert_eq(fake_told(&fake, CORRAL_STATE_LOST), 1);
    cr_assert_eq(fake_told(&fake, CORRAL_STATE_EXPIRED), 0);
    fake_finish(&fake);
}

static void count_gaps(void *count, const struct corral_event *event)
{
    *(int *)count += event->type == CORRAL_EVENT_GAP;
}

Test(client_renewal, credentials_and_watches_are_restored)
{
    int gaps = 0;
    struct corral_watch watch = {.fn = count_gaps, .arg = &gaps};
    struct call read = {0};
    struct fake fake;

    start(&fake);
    cr_assert_eq(corral_add_auth(fake.client, "digest", "a:b", 3, NULL, NULL),
                 CORRAL_OK);
    fake_code(&fake, fake_expect(&fake, ZK_OP_AUTH).xid, ZK_OK);
    cr_assert_eq(corral_get(fake.client, "/n", &watch, call_done, &read),
                 CORRAL_OK);
    fake_data(&fake, fake_expect(&fake, ZK_OP_GET_DATA).xid, "");
    fake_until_called(&fake, &read);
    call_was(&read, CORRAL_OK);
    expire(&fake);
    grant_session(&fake);
    fake_expect(&fake, ZK_OP_AUTH);
    cr_assert_eq(fake_expect(&fake, ZK_OP_SET_WATCHES).set_watches.data_count,
                 1);
    cr_assert_eq(gaps, 1);
    fake_finish(&fake);
}

Test(client_renewal, rejected_request_does_not_report_a_terminal_error)
{
    struct call call = {0};
    struct fake fake;

    start(&fake);
    submit_write(&fake, &call);
    fake_code(&fake, fake_expect(&fake, ZK_OP_DELETE).xid, ZK_SESSION_EXPIRED);
    fake_until_called(&fake, &call);
    call_was(&call, CORRAL_CONNECTION_LOSS);
    fake_finish(&fake);
}

static void reply_with_zxid(struct fake *fake, uint64_t zxid)
{
    struct call call = {0};

    submit_write(fake, &call);
    fake_reply(
        fake, &(struct client_reply){.xid = fake_expect(fake, ZK_OP_DELETE).xid,
                                     .op = ZK_OP_DELETE,
                                     .zxid = zxid});
    fake_until_called(fake, &call);
    call_was(&call, CORRAL_OK);
}

Test(client_renewal, new_session_adopts_the_zxid_of_servers_that_lost_data)
{
    struct fake fake;

    start(&fake);
    reply_with_zxid(&fake, 900);
    expire(&fake);
    grant_session(&fake);
    reply_with_zxid(&fake, 7);
    fake_hang_up(&fake);
    cr_assert_eq(fake_accept(&fake).request.last_zxid_seen, 7);
    fake_welcome(&fake, FAKE_TIMEOUT_MS);
    fake_finish(&fake);
}

Test(client_renewal, repeated_renewals_back_off_and_can_be_closed)
{
    struct fake fake;

    start(&fake);
    for (int i = 0; i < 4; i++) {
        const struct conn *conn = &fake.client->conn;
        int64_t pause_ms;

        if (i > 0) {
            grant_session(&fake);
        }
        expire(&fake);
        pause_ms = conn->search.idle_until_ms - conn->renewal.began_ms;
        cr_assert(pause_ms > 25 << i && pause_ms <= 100 << i);
    }
    fake_finish(&fake);
}
