/* Tests SASL, whose tokens are verified outside the replica, and what clients
 * may do before they have authenticated. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "tests/unit/replica/rig.h"

static struct rig rig;
static struct test_client *client;

static void begin(void)
{
    rig_init(&rig);
    rig.config.sasl = true;
    rig.config.sasl_acls = true;
    rig_serve(&rig);
    client = rig_connect(&rig);
}

static void end(void)
{
    rig_finish(&rig);
}

TestSuite(replica_authenticate, .init = begin, .fini = end);

static void restart(void)
{
    rig_restart(&rig);
    client = rig_connect(&rig);
}

static void log_in(const char *id)
{
    char answer[32];

    rig_token(&rig, client, "it's me");
    rig_authenticated(&rig, client, REPLICA_SASL_DONE, NULL, id);
    (void)snprintf(answer, sizeof(answer), "%d sasl z0\n", client->xid);
    rig_expect(client, answer);
    rig_expect_tokens(&rig, "it's me\n");
}

Test(replica_authenticate, sasl_token_exchange_authenticates_the_client)
{
    rig_token(&rig, client, "");
    rig_expect_tokens(&rig, "\n");
    rig_expect(client, "");
    rig_authenticated(&rig, client, REPLICA_SASL_CONTINUE, "who?", "");
    rig_expect(client, "1 sasl z0 'who?'\n");
    rig_token(&rig, client, "bob");
    rig_expect_tokens(&rig, "bob\n");
    rig_authenticated(&rig, client, REPLICA_SASL_DONE, "welcome", "bob@A");
    rig_expect(client, "2 sasl z0 'welcome'\n");
    rig_ask(&rig, client, request_plain(ZK_OP_WHO_AM_I));
    rig_expect(client, "3 whoAmI z1 ip:127.0.0.1 sasl:bob@A\n");
}

/* Later requests may depend on the identity that the token establishes. */
Test(replica_authenticate, later_requests_wait_for_token_verification)
{
    struct test_client *other = rig_connect(&rig);

    rig_token(&rig, client, "x");
    rig_send(&rig, client, request_create("/a", "", ZK_PERSISTENT));
    rig_send(&rig, client, request_plain(ZK_OP_PING));
    rig_settle(&rig);
    rig_expect(client, "");
    cr_assert(client->paused);
    rig_make(&rig, other, "/b", "");
    rig_authenticated(&rig, client, REPLICA_SASL_CONTINUE, "y", "");
    rig_expect(client, "1 sasl z0 'y'\n-2 ping z0\n2 create z4 /a\n");
    cr_assert_not(client->paused);
}

Test(replica_authenticate, sasl_acl_admits_only_the_named_user)
{
    struct zk_acl mine = {ZK_PERM_ALL,
                          {SLICE_LITERAL("sasl"), SLICE_LITERAL("bob")}};
    struct client_request create = request_create("/a", "x", ZK_PERSISTENT);

    create.create.acl = &mine;
    create.create.acl_count = 1;
    rig_ask(&rig, client, create);
    rig_ask(&rig, client, request_watch(ZK_OP_GET_DATA, "/a", false));
    rig_expect(client, "1 create z2 /a\n2 getData z2 -102\n");
    client = rig_connect(&rig);
    log_in("bob");
    rig_ask(&rig, client, request_watch(ZK_OP_GET_DATA, "/a", false));
    rig_ask(&rig, client, request_set("/a", "y", -1));
    rig_expect(client, "2 getData z3 'x' v0 c0\n3 setData z4 v1 c0\n");
}

Test(replica_authenticate, sasl_superuser_receives_the_super_id)
{
    log_in("root");
    rig_ask(&rig, client, request_plain(ZK_OP_WHO_AM_I));
    rig_expect(client, "2 whoAmI z1 ip:127.0.0.1 sasl:root super:\n");
}

Test(replica_authenticate, failure_is_reported_and_closes_the_connection)
{
    rig_token(&rig, client, "x");
    rig_authenticated(&rig, client, REPLICA_SASL_FAILED, NULL, "bob");
    rig_expect(client, "1 sasl z0 -115\n");
    cr_assert(client->closed);
    cr_assert_eq(rig_view(&rig).auth_failed, 1);
    rig_expect_tokens(&rig, "x\n"); /* no SASL state is left to release */
}

Test(replica_authenticate, failed_client_stays_connected_if_configured)
{
    rig.config.sasl_failed_stay = true;
    restart();
    rig_token(&rig, client, "x");
    rig_authenticated(&rig, client, REPLICA_SASL_FAILED, NULL, "bob");
    rig_ask(&rig, client, request_plain(ZK_OP_WHO_AM_I));
    rig_expect(client, "1 sasl z0\n2 whoAmI z1 ip:127.0.0.1\n");
    rig_expect_tokens(&rig, "x\n");
    log_in("alice");
}

Test(replica_authenticate, second_sasl_authentication_is_rejected)
{
    log_in("bob");
    rig_token(&rig, client, "x");
    rig_expect(client, "2 sasl z0 -115\n");
    cr_assert(client->closed);
}

/* kazoo keeps sending tokens if the server does not support SASL, and so does a
 * client that guesses passwords. */
Test(replica_authenticate, too_many_sasl_tokens_close_the_connection)
{
    rig.config.sasl = false;
    restart();
    for (int i = 0; i < 8; i++) {
        rig_token(&rig, client, "");
        cr_assert_not(client->closed);
    }
    buf_clear(&client->text);
    rig_token(&rig, client, "");
    rig_expect(client, "9 sasl z0 -115\n");
    cr_assert(client->closed);
}

Test(replica_authenticate, disconnect_aborts_the_sasl_exchange)
{
    struct test_client *other = rig_connect(&rig);

    rig_token(&rig, client, "x");
    rig_hang_up(&rig, client);
    rig_authenticated(&rig, client, REPLICA_SASL_DONE, NULL, "bob");
    rig_token(&rig, other, "y");
    rig_authenticated(&rig, other, REPLICA_SASL_CONTINUE, "z", "");
    rig_hang_up(&rig, other);
    rig_expect_tokens(&rig, "x\ngone\ny\ngone\n");
}

Test(replica_authenticate, oversized_token_is_rejected_unverified)
{
    char *token = calloc(1, 200001);

    memset(token, 'x', 200000);
    rig_token(&rig, client, token);
    rig_expect(client, "1 sasl z0 -115\n");
    rig_expect_tokens(&rig, "");
    free(token);
}

static void require(const char *schemes)
{
    rig.config.schemes_required = slice_from_text(schemes);
    restart();
}

static void expect_refusal(struct client_request request, const char *answer)
{
    client = rig_connect(&rig);
    rig_ask(&rig, client, request);
    rig_expect(client, answer);
    cr_assert(client->closed);
}

Test(replica_authenticate, requests_before_required_sasl_are_rejected)
{
    require("sasl");
    expect_refusal(request_plain(ZK_OP_PING), "-2 ping z0 -124\n");
    expect_refusal(request_plain(ZK_OP_CLOSE_SESSION),
                   "1 closeSession z0 -124\n");
    expect_refusal(request_create("/a", "", ZK_PERSISTENT),
                   "1 create z0 -124\n");
    client = rig_connect(&rig);
    rig_ask(&rig, client, request_auth("digest", "a:b"));
    rig_ask(&rig, client, request_plain(ZK_OP_WHO_AM_I));
    rig_expect(client, "-4 auth z0\n1 whoAmI z0 -124\n");
    client = rig_connect(&rig);
    rig_token(&rig, client, "x");
    rig_authenticated(&rig, client, REPLICA_SASL_FAILED, NULL, "bob");
    rig_expect(client, "1 sasl z0 -124\n");
    cr_assert(client->closed);
}

Test(replica_authenticate, operator_is_exempt_from_required_schemes)
{
    rig.config.operator_password = slice_from_text("super:secret");
    rig.config.super_digest = slice_from_text("super:other");
    require("sasl");
    client = rig_connect(&rig);
    rig_ask(&rig, client, request_auth("digest", "super:wrong"));
    rig_ask(&rig, client, request_plain(ZK_OP_PING));
    rig_expect(client, "-4 auth z0\n-2 ping z0 -124\n");
    client = rig_connect(&rig);
    rig_ask(&rig, client, request_auth("digest", "super:secret"));
    rig_ask(&rig, client, request_plain(ZK_OP_PING));
    rig_expect(client, "-4 auth z0\n-2 ping z3\n");
}

Test(replica_authenticate, superuser_is_exempt_only_on_request)
{
    /* This is the digest of "super:test". */
    rig.config.super_digest =
        slice_from_text("super:D/InIHSb7yEEbrWz8b9l71RjZJU=");
    require("sasl");
    client = rig_connect(&rig);
    rig_ask(&rig, client, request_auth("digest", "super:test"));
    rig_ask(&rig, client, request_plain(ZK_OP_PING));
    cr_assert(client->closed);
    rig.config.super_digest_exempt = true;
    restart();
    client = rig_connect(&rig);
    rig_ask(&rig, client, request_auth("digest", "super:wrong"));
    rig_ask(&rig, client, request_plain(ZK_OP_PING));
    cr_assert(client->closed);
    client = rig_connect(&rig);
    rig_ask(&rig, client, request_auth("digest", "super:test"));
    rig_ask(&rig, client, request_plain(ZK_OP_PING));
    cr_assert_not(client->closed);
}

Test(replica_authenticate, one_of_several_required_schemes_is_enough)
{
    require("sasl, digest");
    rig_ask(&rig, client, request_auth("digest", "a:b"));
    rig_ask(&rig, client, request_create("/a", "", ZK_PERSISTENT));
    rig_ask(&rig, client, request_plain(ZK_OP_PING));
    rig_expect(client, "-4 auth z0\n1 create z2 /a\n-2 ping z2\n");
    client = rig_connect(&rig);
    log_in("bob");
    rig_ask(&rig, client, request_create("/b", "", ZK_PERSISTENT));
    rig_expect(client, "2 create z4 /b\n");
}
