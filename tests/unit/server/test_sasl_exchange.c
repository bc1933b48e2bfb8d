/* Tests the server side of SASL against a GNU SASL client. Kerberos needs a
 * KDC, and is tested in tests/system/security/test_sasl.py. */
#include <criterion/criterion.h>
#include <gsasl.h>
#include <stdio.h>
#include <string.h>

#include "proto/digest_md5.h"
#include "server/config/rules.h"
#include "server/sasl/exchange.h"
#include "server/sasl/principal.h"

static struct config_sasl_user users[] = {
    {"bob", "secret"},
    {"super", "old"},
    {"\xc3\xa9va@X", "p\xc3\xa4ss"},
    {"\u043f\u0451\u0442\u0440", "p\xc3\xa4ss"}};
static struct config_sasl config = {.users = users, .users_count = 4};

struct person {
    const char *name, *password, *wants_to_be;
};

static int ask(Gsasl *gsasl, Gsasl_session *session, Gsasl_property property)
{
    const struct person *person = gsasl_callback_hook_get(gsasl);
    const char *value = NULL;

    switch ((int)property) {
        case GSASL_AUTHID:
            value = person->name;
            break;
        case GSASL_PASSWORD:
            value = person->password;
            break;
        case GSASL_AUTHZID:
            value = person->wants_to_be;
            break;
        case GSASL_SERVICE:
            value = "zookeeper";
            break;
        case GSASL_HOSTNAME:
            value = "zk-sasl-md5";
            break;
        default:
            break;
    }
    return value == NULL ? GSASL_NO_CALLBACK
                         : gsasl_property_set(session, property, value);
}

/* Rewrites a token as another client library would send it. If `name` is NULL,
 * the token keeps the name that was hashed. GNU SASL puts "charset=utf-8"
 * last. */
static void change(struct buf *token, const char *name, bool charset)
{
    struct buf made = {0};
    uint8_t *last = token->len == 0
                        ? NULL
                        : memmem(token->data, token->len, ", charset", 9);

    if (!charset && last != NULL) {
        token->len = (size_t)(last - token->data);
    }
    if (name != NULL) {
        digest_md5_set_name(buf_bytes(token), name, &made);
        buf_deinit(token);
        *token = made;
    }
}

/* Runs an exchange and expects the outcome "ID", "ID super" or "failed: why
 * (ID)". On success, also checks that the client accepts the server's proof. */
static void expect_sent(struct person person, const char *name, bool charset,
                        const char *outcome)
{
    struct sasl_answer answer = {0};
    struct sasl_server *server;
    struct sasl_exchange *exchange;
    struct buf why = {0}, got = {0}, sent = {0};
    Gsasl *gsasl;
    Gsasl_session *client;
    char *token = NULL;
    size_t len = 0;
    int err = GSASL_NEEDS_MORE;

    cr_assert_eq(sasl_server_create(&config, &server, &why), 0);
    exchange = sasl_exchange_create(server);
    cr_assert_eq(gsasl_init(&gsasl), GSASL_OK);
    gsasl_callback_set(gsasl, ask);
    gsasl_callback_hook_set(gsasl, &person);
    cr_assert_eq(gsasl_client_start(gsasl, "DIGEST-MD5", &client), GSASL_OK);
    do {
        sasl_answer_deinit(&answer);
        buf_append(&sent, slice_make(token, len));
        change(&sent, name, charset);
        sasl_exchange_step(exchange, buf_bytes(&sent), &answer);
        buf_deinit(&sent);
        gsasl_free(token);
        token = NULL;
        len = 0;
        if (answer.outcome != REPLICA_SASL_FAILED) {
            cr_assert(answer.has_token);
            err = gsasl_step(client, (const char *)answer.token.data,
                             answer.token.len, &token, &len);
        }
    } while (answer.outcome == REPLICA_SASL_CONTINUE);
    if (answer.outcome == REPLICA_SASL_FAILED) {
        buf_printf(&got, "failed: %s (%.*s)", answer.why, (int)answer.id.len,
                   (const char *)answer.id.data);
    } else {
        cr_expect_eq(err, GSASL_OK);
        buf_printf(&got, "%.*s%s", (int)answer.id.len,
                   (const char *)answer.id.data, answer.super ? " super" : "");
    }
    buf_append(&got, slice_make("", 1));
    cr_expect_str_eq((const char *)got.data, outcome);
    buf_deinit(&got);
    gsasl_free(token);
    gsasl_finish(client);
    gsasl_done(gsasl);
    sasl_answer_deinit(&answer);
    sasl_exchange_destroy(exchange);
    sasl_server_destroy(server);
}

static void expect(struct person person, const char *outcome)
{
    expect_sent(person, NULL, true, outcome);
}

Test(server_sasl, digest_md5_requires_a_known_user_and_the_correct_password)
{
    expect((struct person){"bob", "secret", NULL}, "bob");
    expect((struct person){"\xc3\xa9va@X", "p\xc3\xa4ss", NULL},
           "\xc3\xa9va@X");
    expect((struct person){"bob", "Secret", NULL},
           "failed: wrong password (bob)");
    expect((struct person){"bobby", "secret", NULL},
           "failed: user not found in the JAAS file (bobby)");
}

Test(server_sasl, non_ascii_user_names_are_accepted_in_utf8_and_latin1)
{
#define EVA "\xc3\xa9va@X"
#define PETER "\u043f\u0451\u0442\u0440"
    struct person eva = {"\xe9va@X", "p\xc3\xa4ss", NULL};
    struct person peter = {PETER, "p\xc3\xa4ss", NULL};

    expect_sent(eva, EVA, true, EVA);
    expect_sent(eva, NULL, false, EVA);
    eva.name = EVA;
    expect_sent(eva, NULL, false, EVA);
    eva.password = "pass";
    expect_sent(eva, EVA, true, "failed: wrong password (" EVA ")");
    expect_sent(peter, NULL, true, PETER);
    expect_sent(peter, NULL, false, PETER);
}

Test(server_sasl, requested_authorization_id_is_ignored)
{
    expect((struct person){"bob", "secret", "root"}, "bob");
}

Test(server_sasl, super_users_are_named_in_the_configuration)
{
    config.super_users = "al\nbob\n";
    config.super_password = "new";
    expect((struct person){"bob", "secret", NULL}, "bob super");
    expect((struct person){"super", "new", NULL}, "super");
    expect((struct person){"super", "old", NULL},
           "failed: wrong password (super)");
}

Test(server_sasl, superuser_can_authenticate_when_no_other_users_are_configured)
{
    config.users_count = 0;
    config.super_password = "new";
    expect((struct person){"super", "new", NULL}, "super");
}

Test(server_sasl, invalid_tokens_fail_the_authentication)
{
    static const char *const tokens[] = {"x", "\x60\x82", "username=\"bob\""};
    struct buf why = {0};
    struct sasl_server *server;

    cr_assert_eq(sasl_server_create(&config, &server, &why), 0);
    for (size_t i = 0; i < sizeof(tokens) / sizeof(tokens[0]); i++) {
        for (int late = 0; late < 2; late++) {
            struct sasl_exchange *exchange = sasl_exchange_create(server);
            struct sasl_answer answer = {0};

            if (late != 0) {
                sasl_exchange_step(exchange, SLICE_LITERAL(""), &answer);
                cr_assert_eq(answer.outcome, REPLICA_SASL_CONTINUE);
                sasl_answer_deinit(&answer);
            }
            sasl_exchange_step(exchange, slice_from_text(tokens[i]), &answer);
            cr_expect_eq(answer.outcome, REPLICA_SASL_FAILED);
            cr_expect_str_neq(answer.why, "");
            sasl_answer_deinit(&answer);
            sasl_exchange_destroy(exchange);
        }
    }
    sasl_server_destroy(server);
}

/* GNU SASL would crash on each of these. */
Test(server_sasl, malformed_challenge_responses_fail_the_authentication)
{
#define PARTS                                                       \
    "username=\"bob\",cnonce=\"x\",nc=00000001,digest-uri=\"a/b\"," \
    "response=00000000000000000000000000000000,nonce="
    static const char *const tokens[] = {"", "username", "nc",
                                         "username=\"bob\",realm", PARTS};
    struct buf why = {0};
    struct sasl_server *server;

    cr_assert_eq(sasl_server_create(&config, &server, &why), 0);
    for (size_t i = 0; i < sizeof(tokens) / sizeof(tokens[0]); i++) {
        struct sasl_exchange *exchange = sasl_exchange_create(server);
        struct sasl_answer answer = {0};
        struct buf token = {0};
        const uint8_t *nonce;

        sasl_exchange_step(exchange, SLICE_LITERAL(""), &answer);
        cr_assert_eq(answer.outcome, REPLICA_SASL_CONTINUE);
        buf_append_text(&token, tokens[i]);
        if (strcmp(tokens[i], PARTS) == 0) { /* complete except for the realm */
            nonce = memmem(answer.token.data, answer.token.len, "nonce=", 6);
            cr_assert_not_null(nonce);
            nonce += 6;
            buf_append(&token,
                       slice_make(nonce, strcspn((const char *)nonce, ",")));
        }
        sasl_answer_deinit(&answer);
        sasl_exchange_step(exchange, buf_bytes(&token), &answer);
        cr_expect_eq(answer.outcome, REPLICA_SASL_FAILED);
        cr_expect_str_eq(answer.why, "malformed SASL token");
        buf_deinit(&token);
        sasl_answer_deinit(&answer);
        sasl_exchange_destroy(exchange);
    }
    sasl_server_destroy(server);
}

/* This happens when jaas.conf is reloaded during an authentication. */
Test(server_sasl, exchange_stays_usable_after_its_sasl_server_is_destroyed)
{
    struct sasl_answer answer = {0};
    struct sasl_exchange *exchange;
    struct sasl_server *server;
    struct buf why = {0};

    cr_assert_eq(sasl_server_create(&config, &server, &why), 0);
    exchange = sasl_exchange_create(server);
    sasl_exchange_step(exchange, SLICE_LITERAL(""), &answer);
    sasl_answer_deinit(&answer);
    sasl_server_destroy(server);
    sasl_exchange_step(exchange, SLICE_LITERAL("username=\"bob\""), &answer);
    cr_expect_eq(answer.outcome, REPLICA_SASL_FAILED);
    sasl_answer_deinit(&answer);
    sasl_exchange_destroy(exchange);
}

static void expect_id(const char *principal, const char *id)
{
    struct buf got = {0};

    if (!principal_id(&config, "A", principal, &got)) {
        buf_append_text(&got, "none");
    }
    buf_append(&got, slice_make("", 1));
    cr_expect_str_eq((const char *)got.data, id, "%s: %s", principal,
                     (const char *)got.data);
    buf_deinit(&got);
}

Test(server_sasl, principals_are_shortened_as_configured)
{
    expect_id("bob", "bob");
    expect_id("bob@A", "bob@A");
    expect_id("app/h1@A", "app/h1@A");
    config.remove_host = true;
    expect_id("app/h1@A", "app@A");
    config.remove_realm = true;
    expect_id("app/h1@A", "app");
    expect_id("bob@A", "bob");
    config.remove_host = false;
    expect_id("app/h1@A", "app/h1");
}

/* Checks that the rules map each principal in `pairs` to its ID. */
static void expect_rules(const char *rules, const char *const (*pairs)[2])
{
    const char *why = "";

    config.rules = name_rules_parse(rules, &why);
    cr_assert_not_null(config.rules, "%s: %s", rules, why);
    for (; (*pairs)[0] != NULL; pairs++) {
        expect_id((*pairs)[0], (*pairs)[1]);
    }
    name_rules_free(config.rules);
    config.rules = NULL;
}

Test(server_sasl, auth_to_local_rules_map_principals_to_user_names)
{
    static const char *const others[][2] = {{"bob@B", "bob"},
                                            {"bob@A", "bob"},
                                            {"bob@C", "bob@C"},
                                            {"app/h@B", "app/h@B"},
                                            {NULL, NULL}};
    static const char *const services[][2] = {{"nn/h1@A", "hdfs"},
                                              {"dn/h1@B", "hdfs"},
                                              {"rm/h1@A", "rm"},
                                              {"rm/h1@B", "rm/h1@B"},
                                              {NULL, NULL}};
    static const char *const letters[][2] = {
        {"banana@A", "bonono"}, {"xyz@A", "xyz"}, {NULL, NULL}};
    static const char *const swapped[][2] = {
        {"ann-lee@A", "lee.ann"}, {"ann@A", "ann"}, {NULL, NULL}};
    static const char *const not_simple[][2] = {{"bob@B", "bob@B"},
                                                {NULL, NULL}};

    config.remove_host = config.remove_realm = true;
    expect_rules("RULE:[1:$1@$0](.*@B)s/@.*// DEFAULT", others);
    expect_rules("  RULE:[2:$1@$0]([nd]n@.*)s/.*/hdfs/\nDEFAULT ", services);
    expect_rules("RULE:[1:$1]s/a/o/g", letters);
    expect_rules("RULE:[1:$1]s/(.*)-(.*)/$2.$1/", swapped);
    expect_rules("RULE:[1:$1@$0]", not_simple);
    config.remove_host = config.remove_realm = false;
    config.rules =
        name_rules_parse("RULE:[2:$1]s/^app$/web/", &(const char *){""});
    expect_id("app/h@A", "web/h@A");
    name_rules_free(config.rules);
}

Test(server_sasl, malformed_or_unsupported_auth_to_local_rules_are_rejected)
{
    static const char *const broken[] = {"RULE",
                                         "RULE:[1:$1",
                                         "RULE:[:$1]",
                                         "RULE:[1:$1](a",
                                         "RULE:[1:$1]([)",
                                         "RULE:[1:$1]s/a/b",
                                         "RULE:[1:$1]s/\\d//",
                                         "RULE:[1:$1]s/a*?//",
                                         "RULE:[1:$1] default"};

    for (size_t i = 0; i < sizeof(broken) / sizeof(broken[0]); i++) {
        const char *why = NULL;

        cr_expect_null(name_rules_parse(broken[i], &why), "%s", broken[i]);
        cr_expect_not_null(why);
    }
}

/* Otherwise, bob from any trusted realm would have the same ID as the local
 * bob. */
Test(server_sasl, principals_from_foreign_realms_are_not_shortened)
{
    config.remove_host = config.remove_realm = true;
    expect_id("bob@B", "bob@B");
    expect_id("app/h1@B", "app/h1@B");
    expect_id("bob@a", "bob@a");
    expect_id("a/b/c@A", "none");
    expect_id("a@A@A", "none");
    expect_id("a@A/b", "none");
    expect_id("@A", "none");
    expect_id("", "none");
}
