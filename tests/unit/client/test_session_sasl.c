/* Tests the client's SASL authentication, with GNU SASL as the server. */
#include <criterion/criterion.h>

#include <gsasl.h>
#include <string.h>

#include "tests/unit/client/fake.h"

static const char *hashed; /* hash of user:realm:password; NULL: use "secret" */

static int answer(Gsasl *context, Gsasl_session *session, Gsasl_property asked)
{
    (void)context;
    switch (asked) {
        case GSASL_DIGEST_MD5_HASHED_PASSWORD:
            return hashed == NULL ? GSASL_NO_CALLBACK
                                  : gsasl_property_set(session, asked, hashed);
        case GSASL_PASSWORD:
            return gsasl_property_set(session, asked, "secret");
        case GSASL_REALM:
            return gsasl_property_set(session, asked, "zk-sasl-md5");
        default:
            return GSASL_NO_CALLBACK;
    }
}

struct sasl_server {
    Gsasl *context;
    Gsasl_session *session;
};

static void server_begin(struct sasl_server *server)
{
    cr_assert_eq(gsasl_init(&server->context), GSASL_OK);
    gsasl_callback_set(server->context, answer);
    cr_assert_eq(
        gsasl_server_start(server->context, "DIGEST-MD5", &server->session),
        GSASL_OK);
    gsasl_property_set(server->session, GSASL_SERVICE, "zookeeper");
    gsasl_property_set(server->session, GSASL_HOSTNAME, "zk-sasl-md5");
}

static void server_end(struct sasl_server *server)
{
    gsasl_finish(server->session);
    gsasl_done(server->context);
}

static void send_token(struct fake *fake, int32_t xid, struct slice token)
{
    struct client_reply reply = {
        .xid = xid, .op = ZK_OP_SASL, .token.token = token};

    fake_reply(fake, &reply);
}

static char name_seen[32];

/* Runs the server's side of the exchange. Returns GSASL_OK, or the reason why
 * the client was rejected. */
static int log_in(struct fake *fake)
{
    struct sasl_server server;
    int code = GSASL_NEEDS_MORE;

    server_begin(&server);
    while (code == GSASL_NEEDS_MORE) {
        struct client_request request = fake_expect(fake, ZK_OP_SASL);
        char *token = NULL;
        size_t len = 0;

        cr_assert_neq(corral_state(fake->client), CORRAL_STATE_CONNECTED);
        cr_assert_not(slice_is_absent(request.token.token));
        code = gsasl_step(server.session, (const char *)request.token.token.ptr,
                          request.token.token.len, &token, &len);
        if (code == GSASL_OK || code == GSASL_NEEDS_MORE) {
            send_token(fake, request.xid, slice_make(token, len));
        } else {
            fake_code(fake, request.xid, CORRAL_AUTH_FAILED);
        }
        gsasl_free(token);
    }
    (void)snprintf(name_seen, sizeof(name_seen), "%s",
                   gsasl_property_fast(server.session, GSASL_AUTHID));
    server_end(&server);
    return code;
}

static void start_as(struct fake *fake, const char *user, const char *password)
{
    fake_init(fake);
    fake_open(fake, (struct corral_options){.timeout_ms = FAKE_TIMEOUT_MS,
                                            .sasl = "DIGEST-MD5",
                                            .sasl_user = user,
                                            .sasl_password = password});
    (void)fake_accept(fake);
    fake_welcome(fake, FAKE_TIMEOUT_MS);
}

static void start(struct fake *fake, const char *password)
{
    start_as(fake, "bob", password);
}

Test(session_sasl, authentication_precedes_requests_on_each_connection)
{
    struct fake fake;
    struct call calls[2] = {{.count = 0}};

    start(&fake, "secret");
    for (size_t i = 0; i < 2; i++) {
        cr_assert_eq(corral_get(fake.client, "/a", NULL, call_done, &calls[i]),
                     CORRAL_OK);
        cr_assert_eq(log_in(&fake), GSASL_OK);
        fake_data(&fake, fake_expect(&fake, ZK_OP_GET_DATA).xid, "x");
        fake_until_called(&fake, &calls[i]);
        call_was(&calls[i], CORRAL_OK);
        cr_assert_eq(corral_state(fake.client), CORRAL_STATE_CONNECTED);
        if (i == 0) {
            fake_hang_up(&fake);
            cr_assert_eq(fake_accept(&fake).request.session_id, FAKE_SESSION);
            fake_welcome(&fake, FAKE_TIMEOUT_MS);
        }
    }
    fake_finish(&fake);
}

/* RFC 2831, 2.1.2.1: the user name and the password are each hashed in ISO
 * 8859-1 if that encoding can represent them. */
Test(session_sasl, non_ascii_credentials_are_hashed_as_in_java)
{
    static const char *const users[][3] = {
        {"j\u00fcrgen", "k\u00e4se", "a10acb2b93963638e3a4357fedabb07f"},
        {"\u043f\u0451\u0442\u0440", "k\u00e4se",
         "53356140184e73af33160fdcc9475fde"},
        {"j\u00fcrgen", "\u0441\u044b\u0440",
         "95da633a5813b14ba53372bb6a555a22"}};

    for (size_t i = 0; i < sizeof(users) / sizeof(users[0]); i++) {
        struct fake fake;

        hashed = users[i][2];
        start_as(&fake, users[i][0], users[i][1]);
        cr_expect_eq(log_in(&fake), GSASL_OK, "%s", users[i][0]);
        cr_expect_str_eq(name_seen, users[i][0]);
        fake_finish(&fake);
    }
}

Test(session_sasl, wrong_password_causes_auth_failed)
{
    struct fake fake;
    struct call call = {.count = 0};

    start(&fake, "wrong");
    cr_assert_eq(corral_get(fake.client, "/a", NULL, call_done, &call),
                 CORRAL_OK);
    cr_assert_neq(log_in(&fake), GSASL_OK);
    fake_until(&fake, CORRAL_STATE_AUTH_FAILED);
    call_was(&call, CORRAL_AUTH_FAILED);
    cr_assert_null(strstr(fake.warning, "wrong"), "%s", fake.warning);
    fake_finish(&fake);
}

Test(session_sasl, server_without_sasl_causes_auth_failed)
{
    struct fake fake;

    start(&fake, "secret");
    send_token(&fake, fake_expect(&fake, ZK_OP_SASL).xid, slice_make(NULL, 0));
    fake_until(&fake, CORRAL_STATE_AUTH_FAILED);
    cr_assert_not_null(strstr(fake.warning, "does not support SASL"), "%s",
                       fake.warning);
    fake_finish(&fake);
}

/* The server only pretends to know the password. */
Test(session_sasl, client_disconnects_if_the_servers_proof_is_wrong)
{
    static const char lie[] = "rspauth=00000000000000000000000000000000";
    struct sasl_server server;
    struct fake fake;
    struct client_request request;
    char *token = NULL;
    size_t len = 0;

    start(&fake, "secret");
    server_begin(&server);
    request = fake_expect(&fake, ZK_OP_SASL);
    cr_assert_eq(gsasl_step(server.session, NULL, 0, &token, &len),
                 GSASL_NEEDS_MORE);
    send_token(&fake, request.xid, slice_make(token, len));
    gsasl_free(token);
    request = fake_expect(&fake, ZK_OP_SASL);
    send_token(&fake, request.xid, slice_make(lie, sizeof(lie) - 1));
    fake_until_gone(&fake);
    cr_assert_eq(corral_state(fake.client), CORRAL_STATE_CONNECTING);
    server_end(&server);
    fake_finish(&fake);
}

/* GNU SASL would crash on this token. */
Test(session_sasl, client_disconnects_after_a_malformed_challenge)
{
    struct fake fake;

    start(&fake, "secret");
    send_token(&fake, fake_expect(&fake, ZK_OP_SASL).xid,
               SLICE_LITERAL("nonce=\"x\",realm"));
    fake_until_gone(&fake);
    cr_assert_eq(corral_state(fake.client), CORRAL_STATE_CONNECTING);
    fake_finish(&fake);
}

/* The application has not seen the session yet, so a new one is equivalent. */
Test(session_sasl, session_that_expires_during_sasl_is_replaced)
{
    struct fake fake;

    start(&fake, "secret");
    (void)fake_expect(&fake, ZK_OP_SASL);
    fake_hang_up(&fake);
    (void)fake_accept(&fake);
    fake_welcome(&fake, 0);
    cr_assert_eq(fake_accept(&fake).request.session_id, 0);
    fake_welcome(&fake, FAKE_TIMEOUT_MS);
    cr_assert_eq(log_in(&fake), GSASL_OK);
    fake_until(&fake, CORRAL_STATE_CONNECTED);
    fake_finish(&fake);
}

static void refuses(struct corral_options options, const char *reason)
{
    struct corral *client;

    options.hosts = "127.0.0.1:1";
    cr_assert_eq(drive_open(&options, &client), CORRAL_BAD_ARGUMENTS);
    cr_assert_not_null(strstr(corral_reason(), reason), "%s", corral_reason());
}

Test(session_sasl, invalid_options_are_rejected_with_a_reason)
{
    refuses((struct corral_options){.sasl = "PLAIN"}, "unsupported mechanism");
    refuses((struct corral_options){.sasl_user = "bob"},
            "require the sasl option");
    refuses((struct corral_options){.sasl = "DIGEST-MD5", .sasl_user = "bob"},
            "a user name and a password");
    refuses((struct corral_options){.sasl = "GSSAPI", .sasl_user = "bob"},
            "requires sasl_keytab");
    refuses((struct corral_options){.sasl = "GSSAPI", .sasl_keytab = "/none"},
            "/none: No such file");
}
