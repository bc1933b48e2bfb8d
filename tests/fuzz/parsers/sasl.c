/* Fuzzes both sides of a DIGEST-MD5 exchange, and the mapping of Kerberos
 * principals. Kerberos itself is disabled, so no KDC is contacted. */
#include "client-lib/auth/sasl.h"

#include <openssl/evp.h>

#include "base/bytes.h"
#include "base/parse.h"
#include "proto/digest_md5.h"
#include "server/config/rules.h"
#include "server/sasl/exchange.h"
#include "server/sasl/principal.h"
#include "tests/fuzz/parsers/targets.h"

enum { MD5_SIZE = 16 };

/* ---- The server must accept only a response that was computed from bob's
 * password, and only for bob. In the input, "$N" stands for the server's nonce
 * and "$R" for that response. */

/* Replaces the first occurrence of a placeholder. Returns false if there is
 * none. */
static bool replace(struct buf *text, const char *name, struct slice value)
{
    const uint8_t *at =
        text->len == 0 ? NULL : memmem(text->data, text->len, name, 2);
    struct buf result = {0};
    size_t before;

    if (at == NULL) {
        return false;
    }
    before = (size_t)(at - text->data);
    buf_append(&result, slice_make(text->data, before));
    buf_append(&result, value);
    buf_append(&result, slice_after(buf_bytes(text), before + 2));
    buf_deinit(text);
    *text = result;
    return true;
}

/* Replaces text with its hash, optionally in hexadecimal. */
static void hash(struct buf *text, bool hex)
{
    uint8_t md5[MD5_SIZE];

    CHECK(EVP_Digest(text->data, text->len, md5, NULL, EVP_md5(), NULL) == 1);
    buf_clear(text);
    for (size_t i = 0; i < MD5_SIZE; i++) {
        buf_printf(text, hex ? "%02x" : "%c", md5[i]);
    }
}

/* Appends a colon and the value for each of the space-separated names. */
static void append_values(struct buf *out, struct slice token,
                          const char *names)
{
    for (struct slice rest = slice_from_text(names); rest.len > 0;) {
        char *name = text_copy(parse_field(&rest, ' '));

        buf_append_text(out, ":");
        buf_append(out, digest_md5_value(token, name));
        mem_free(name);
    }
}

/* Computes the response as RFC 2831 specifies it in section 2.1.2.1. */
static void compute_response(struct slice token, struct buf *out)
{
    struct buf request = {0};

    buf_append_text(out, "bob");
    append_values(out, token, "realm");
    buf_append_text(out, ":secret");
    hash(out, false);
    append_values(out, token, "nonce cnonce");
    hash(out, true);
    append_values(out, token, "nonce nc cnonce qop");
    buf_append_text(&request, "AUTHENTICATE");
    append_values(&request, token, "digest-uri");
    hash(&request, true);
    buf_printf(out, ":%s", buf_text(&request));
    hash(out, true);
    buf_deinit(&request);
}

/* Returns true if the server accepts the response. */
static bool check_server(struct slice input)
{
    static struct config_sasl_user users[] = {{"bob", "secret"},
                                              {"super", "other"}};
    static const struct config_sasl config = {
        .users = users, .users_count = 2, .super_users = "super\n"};
    static struct sasl_server *server;
    struct sasl_answer answer = {0};
    struct buf token = {0}, response = {0};
    struct sasl_exchange *exchange;
    bool knows_password, accepted;

    CHECK(server != NULL || sasl_server_create(&config, &server, &token) == 0);
    exchange = sasl_exchange_create(server);
    sasl_exchange_step(exchange, SLICE_LITERAL(""), &answer);
    CHECK(answer.outcome == REPLICA_SASL_CONTINUE);
    buf_append(&token, input);
    (void)replace(&token, "$N",
                  digest_md5_value(buf_bytes(&answer.token), "nonce"));
    compute_response(buf_bytes(&token), &response);
    knows_password = replace(&token, "$R", buf_bytes(&response));
    sasl_answer_deinit(&answer);
    sasl_exchange_step(exchange, buf_bytes(&token), &answer);
    accepted = answer.outcome == REPLICA_SASL_DONE;
    if (accepted) {
        CHECK(knows_password && !answer.super);
        CHECK(slice_equal_text(buf_bytes(&answer.id), "bob"));
    } else {
        CHECK(answer.outcome == REPLICA_SASL_FAILED && answer.why[0] != '\0');
    }
    sasl_answer_deinit(&answer);
    sasl_exchange_destroy(exchange);
    buf_deinit(&token);
    buf_deinit(&response);
    return accepted;
}

/* ---- The client must not accept a server that does not know the password. The
 * server's tokens are separated by "|". */

static void check_client(struct slice input)
{
    const struct corral_options options = {
        .sasl = "DIGEST-MD5", .sasl_user = "bob", .sasl_password = "secret"};
    struct sasl_user *user;
    enum sasl_status status;
    struct sasl *sasl;

    CHECK(sasl_user_create(&options, &user) == CORRAL_OK);
    sasl = sasl_create(user, "server");
    status = sasl_step(sasl);
    while (status == SASL_CONTINUE && input.len > 0) {
        struct slice token = parse_field(&input, '|');
        struct buf frame = {0};

        /* The reply's header is followed by the length of the token. */
        memset(buf_extend(&frame, 16), 0, 16);
        bytes_store32(buf_extend(&frame, 4), (uint32_t)token.len);
        buf_append(&frame, token);
        status = sasl_handle_reply(sasl, buf_bytes(&frame));
        status = status == SASL_CONTINUE ? sasl_step(sasl) : status;
        buf_deinit(&frame);
    }
    CHECK(status == SASL_CONTINUE ||
          (status == SASL_FAILED && sasl_error_message(sasl) != NULL));
    sasl_destroy(sasl);
    sasl_user_destroy(user);
}

/* ---- A principal may map to a local user only if a rule covers its realm. */

static void check_principal(struct slice input)
{
    static struct config_sasl config = {.remove_host = true,
                                        .remove_realm = true};
    char *principal = text_copy(input);
    const char *why, *realm = strchr(principal, '@');
    struct buf id = {0};

    if (config.rules == NULL) {
        config.rules = name_rules_parse(
            "RULE:[2:$1@$0]([^@]*@OTHER)s/(.)@.*/$1/g DEFAULT", &why);
        CHECK(config.rules != NULL);
    }
    if (principal_id(&config, "LOCAL", principal, &id)) {
        CHECK(id.len > 0);
        CHECK(strcmp(buf_text(&id), principal) == 0 ||
              (realm != NULL &&
               (strcmp(realm, "@LOCAL") == 0 || strcmp(realm, "@OTHER") == 0)));
    }
    buf_deinit(&id);
    mem_free(principal);
}

/* ---- A mapping rule must never produce an empty name or a principal. */

/* Returns false for text with counted repetition, back references or many
 * repetitions, for which the C library's matcher can take exponential time. */
static bool is_cheap_regex(const char *text)
{
    size_t repetitions = 0;

    for (const char *at = text; *at != '\0'; at++) {
        repetitions += strchr("*+?", *at) != NULL;
        if (*at == '{' || (at[0] == '\\' && at[1] >= '0' && at[1] <= '9')) {
            return false;
        }
    }
    return repetitions <= 4;
}

static void check_rules(struct slice input)
{
    static const char *const parts[3] = {"LOCAL", "bob", "host"};
    char *text = text_copy(input);
    const char *why = NULL;
    struct name_rules *rules = NULL;
    struct buf name = {0};

    if (is_cheap_regex(text)) {
        rules = name_rules_parse(text, &why);
        CHECK((rules == NULL) == (why != NULL));
    }
    if (name_rules_apply(rules, parts, "LOCAL", &name)) {
        CHECK(name.len > 0 && strpbrk(buf_text(&name), "/@") == NULL);
    } else {
        CHECK(name.len == 0);
    }
    name_rules_free(rules);
    buf_deinit(&name);
    mem_free(text);
}

/* The first byte selects the server, the client, the principal or the rules. */
static void run_sasl(struct slice input)
{
    switch (fuzz_take_byte(&input) % 4) {
        case 0:
            (void)check_server(input);
            break;
        case 1:
            check_client(input);
            break;
        case 2:
            check_principal(slice_make(input.ptr, min_size(input.len, 256)));
            break;
        default:
            check_rules(slice_make(input.ptr, min_size(input.len, 128)));
            break;
    }
}

static void seed_sasl(fuzz_seed_fn *give, void *arg)
{
    const struct slice response = SLICE_LITERAL(
        "0username=\"bob\",realm=\"zk-sasl-md5\",nonce=\"$N\",cnonce=\"c\","
        "nc=00000001,qop=auth,digest-uri=\"zookeeper/h\",response=$R");

    CHECK(check_server(slice_after(response, 1)));
    give(arg, response);
    give(arg, SLICE_LITERAL("1realm=\"r\",nonce=\"n\",qop=\"auth\",maxbuf=99,"
                            "charset=utf-8,algorithm=md5-sess|rspauth=00"));
    give(arg, SLICE_LITERAL("2bob/host@OTHER"));
    give(arg, SLICE_LITERAL("3RULE:[2:$1@$0](b.*)s/(o)b@.*/$1\\x/g DEFAULT"));
}

const struct fuzz_target fuzz_sasl = {.run = run_sasl, .seeds = seed_sasl};
