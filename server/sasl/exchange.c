/* Implements SASL exchanges, using GNU SASL for DIGEST-MD5 and ticket.c for
 * Kerberos. */
#include "server/sasl/exchange.h"

#include <gsasl.h>
#include <stdio.h>

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/utf8.h"
#include "proto/digest_md5.h"
#include "server/sasl/principal.h"
#include "server/sasl/secret.h"
#include "server/sasl/ticket.h"

/* ZooKeeper clients expect this realm regardless of the server's name. */
#define DIGEST_REALM "zk-sasl-md5"

struct sasl_server {
    const struct config_sasl *config;
    /* equal to config if this struct owns it, otherwise NULL */
    struct config_sasl *own;
    size_t exchanges;
    bool destroyed; /* free this struct when its last exchange is destroyed */
    Gsasl *gsasl;
    /* service part of the server's principal, or NULL without Kerberos */
    char *service;
    char *realm; /* the Kerberos default realm, or NULL */
};

struct sasl_exchange {
    struct sasl_server *server;
    /* Both session and ticket are NULL until the first token arrives. */
    Gsasl_session *session; /* set for DIGEST-MD5 */
    /* the client's DIGEST-MD5 response, valid during a step */
    struct slice response;
    struct ticket *ticket; /* set for Kerberos */
};

void sasl_answer_deinit(struct sasl_answer *answer)
{
    buf_deinit(&answer->token);
    buf_deinit(&answer->id);
    *answer = (struct sasl_answer){0};
}

static const char *find_password(const struct config_sasl *config,
                                 const char *name)
{
    if (config->super_password != NULL && strcmp(name, "super") == 0) {
        return config->super_password;
    }
    for (size_t i = 0; i < config->users_count; i++) {
        if (strcmp(config->users[i].name, name) == 0) {
            return config->users[i].password;
        }
    }
    return NULL;
}

static int set_property(Gsasl_session *session, Gsasl_property property,
                        const char *value)
{
    return gsasl_property_set(session, property, value);
}

/* Supplies the property values that GNU SASL requests. */
static int on_property_request(Gsasl *gsasl, Gsasl_session *session,
                               Gsasl_property property)
{
    const struct sasl_exchange *exchange = gsasl_session_hook_get(session);
    const char *name = gsasl_property_fast(session, GSASL_AUTHID);
    const char *password =
        name == NULL ? NULL : find_password(exchange->server->config, name);
    char secret[SECRET_SIZE];

    (void)gsasl;
    switch ((int)property) {
        case GSASL_REALM:
            return set_property(session, property, DIGEST_REALM);
        case GSASL_QOPS:
            return set_property(session, property, "qop-auth");
        case GSASL_DIGEST_MD5_HASHED_PASSWORD:
            return password != NULL && secret_find(exchange->response, name,
                                                   password, secret)
                       ? set_property(session, property, secret)
                       : GSASL_NO_CALLBACK;
        case GSASL_PASSWORD:
            return password == NULL ? GSASL_NO_PASSWORD
                                    : set_property(session, property, password);
        default:
            return GSASL_NO_CALLBACK;
    }
}

/* Initializes the Kerberos settings. Returns false and appends the reason to
 * why if no client could authenticate or be mapped to a user name. */
static bool init_kerberos_settings(struct sasl_server *server, struct buf *why)
{
    const struct config_sasl *config = server->config;
    const char *at = strchr(config->principal, '@');
    struct buf said = {0};
    bool good;

    server->service = text_copy(
        slice_make(config->principal, strcspn(config->principal, "/@")));
    server->realm = ticket_default_realm();
    if (server->realm == NULL && at != NULL) {
        server->realm = mem_copy_text(at + 1);
    }
    if (server->realm == NULL && config->remove_realm) {
        buf_append_text(why, "kerberos.removeRealmFromPrincipal requires "
                             "default_realm in krb5.conf");
        return false;
    }
    good = ticket_has_key(server->service, &said);
    if (!good) {
        buf_printf(why, "Kerberos cannot use %s for %s: %.*s",
                   config->keytab != NULL ? config->keytab
                                          : "the default keytab",
                   config->principal, (int)said.len, (const char *)said.data);
    }
    buf_deinit(&said);
    return good;
}

static void server_free(struct sasl_server *server)
{
    gsasl_done(server->gsasl);
    mem_free(server->service);
    mem_free(server->realm);
    if (server->own != NULL) {
        config_sasl_deinit(server->own);
        mem_free(server->own);
    }
    mem_free(server);
}

void sasl_server_destroy(struct sasl_server *server)
{
    if (server != NULL && server->exchanges == 0) {
        server_free(server);
    } else if (server != NULL) {
        server->destroyed = true;
    }
}

int sasl_server_create(const struct config_sasl *config,
                       struct sasl_server **server, struct buf *why)
{
    struct sasl_server *made = MEM_NEW(struct sasl_server);

    *server = made;
    made->config = config;
    CHECK(gsasl_init(&made->gsasl) == GSASL_OK);
    gsasl_callback_set(made->gsasl, on_property_request);
    if (config->principal == NULL || init_kerberos_settings(made, why)) {
        return 0;
    }
    sasl_server_destroy(made);
    *server = NULL;
    return ERR_INVALID;
}

static bool strings_equal(const char *a, const char *b)
{
    return a == b || (a != NULL && b != NULL && strcmp(a, b) == 0);
}

/* A different keytab path requires a restart, because the path is stored in the
 * environment, which cannot be changed safely once threads are running.
 * Kerberos rereads the keytab's contents on every use. */
int sasl_server_reload(const struct sasl_server *server,
                       struct sasl_server **fresh)
{
    struct config_sasl *config = MEM_NEW(struct config_sasl);
    struct buf why = {0};
    int err = config_sasl_reload(server->config, config);

    *fresh = NULL;
    if (err != 0) {
        buf_append_text(&why, "the JAAS file contains errors");
    } else if (!strings_equal(config->keytab, server->config->keytab)) {
        buf_append_text(&why, "changing keyTab requires a restart");
        err = ERR_INVALID;
    } else {
        err = sasl_server_create(config, fresh, &why);
    }
    if (err == 0) {
        (*fresh)->own = config;
    } else {
        log_single_field(LOG_ERROR, "sasl_not_reloaded", "reason",
                         buf_text(&why));
        config_sasl_deinit(config);
        mem_free(config);
    }
    buf_deinit(&why);
    return err;
}

struct sasl_exchange *sasl_exchange_create(struct sasl_server *server)
{
    struct sasl_exchange *exchange = MEM_NEW(struct sasl_exchange);

    exchange->server = server;
    server->exchanges++;
    return exchange;
}

void sasl_exchange_destroy(struct sasl_exchange *exchange)
{
    struct sasl_server *server;

    if (exchange == NULL) {
        return;
    }
    server = exchange->server;
    if (exchange->session != NULL) {
        gsasl_finish(exchange->session);
    }
    ticket_destroy(exchange->ticket);
    mem_free(exchange);
    if (--server->exchanges == 0 && server->destroyed) {
        server_free(server);
    }
}

static void fail_exchange(struct sasl_answer *answer, const char *why)
{
    answer->outcome = REPLICA_SASL_FAILED;
    (void)snprintf(answer->why, sizeof(answer->why), "%s", why);
}

/* Selects the mechanism and starts it. Clients do not name their mechanism, but
 * only Kerberos begins with a non-empty token. */
static bool start_mechanism(struct sasl_exchange *exchange, struct slice token,
                            struct sasl_answer *answer)
{
    const struct sasl_server *server = exchange->server;

    if (token.len > 0 && server->service == NULL) {
        fail_exchange(answer, "the client uses Kerberos, but the JAAS file has "
                              "no Krb5LoginModule");
    } else if (token.len > 0) {
        exchange->ticket = ticket_create(server->service);
    } else if (server->config->users_count == 0 &&
               (server->config->super_password == NULL ||
                server->service != NULL)) {
        /* A server with only Kerberos must not accept the super password. */
        fail_exchange(
            answer,
            "the client uses DIGEST-MD5, but the JAAS file defines no users");
    } else if (gsasl_server_start(server->gsasl, "DIGEST-MD5",
                                  &exchange->session) != GSASL_OK) {
        exchange->session = NULL;
        fail_exchange(
            answer,
            "the installed GNU SASL library does not support DIGEST-MD5");
    } else {
        gsasl_session_hook_set(exchange->session, exchange);
    }
    return answer->outcome != REPLICA_SASL_FAILED;
}

/* Stores the identity for the authenticated name in answer. As in ZooKeeper, an
 * authorization id with which the client asks to act as another user is
 * ignored. */
static void set_client_identity(const struct sasl_exchange *exchange,
                                const char *name, struct sasl_answer *answer)
{
    const struct sasl_server *server = exchange->server;

    if (answer->outcome == REPLICA_SASL_FAILED) {
        buf_append_text(&answer->id, name);
    } else if (!principal_id(server->config,
                             server->realm == NULL ? "" : server->realm, name,
                             &answer->id)) {
        fail_exchange(answer, "invalid principal: expected USER/HOST@REALM");
    } else {
        answer->super =
            principal_is_super(server->config, buf_bytes(&answer->id));
    }
}

static void step_kerberos(struct sasl_exchange *exchange, struct slice token,
                          struct sasl_answer *answer)
{
    switch (ticket_step(exchange->ticket, token, &answer->token)) {
        case TICKET_CONTINUE:
            answer->has_token = true;
            answer->outcome = REPLICA_SASL_CONTINUE;
            break;
        /* The Java client expects a null token in the final reply. */
        case TICKET_DONE:
            answer->outcome = REPLICA_SASL_DONE;
            break;
        case TICKET_FAILED:
            fail_exchange(answer, ticket_reason(exchange->ticket));
            break;
    }
    if (answer->outcome != REPLICA_SASL_CONTINUE) {
        set_client_identity(exchange, ticket_client(exchange->ticket), answer);
    }
}

/* Returns true if token is a well-formed DIGEST-MD5 response. GNU SASL crashes
 * on the tokens that this check rejects, including those with neither a realm
 * nor a charset. */
static bool is_valid_digest_response(struct slice token)
{
    return digest_md5_token_is_valid(token) &&
           (digest_md5_value(token, "realm").ptr != NULL ||
            digest_md5_value(token, "charset").ptr != NULL);
}

/* Adds charset=utf-8 to a valid UTF-8 response that names no charset. The RFC's
 * default is ISO 8859-1, but clients such as kazoo send UTF-8, and ZooKeeper
 * reads it as such. */
static void add_default_charset(struct buf *response)
{
    if (digest_md5_value(buf_bytes(response), "charset").ptr == NULL &&
        utf8_is_text(buf_bytes(response))) {
        buf_append_text(response, ",charset=utf-8");
    }
}

static const char *describe_gsasl_error(int err)
{
    switch (err) {
        case GSASL_NO_PASSWORD:
            return "user not found in the JAAS file";
        case GSASL_AUTHENTICATION_ERROR:
            return "wrong password";
        case GSASL_MECHANISM_PARSE_ERROR:
            return "malformed SASL token";
        default:
            return gsasl_strerror(err);
    }
}

static void step_digest_md5(struct sasl_exchange *exchange, struct slice token,
                            struct sasl_answer *answer)
{
    const char *name;
    char *output = NULL;
    size_t len = 0;
    int err;

    exchange->response = token;
    err = gsasl_step(exchange->session, (const char *)token.ptr, token.len,
                     &output, &len);
    if (err == GSASL_OK || err == GSASL_NEEDS_MORE) {
        answer->has_token = true;
        buf_append(&answer->token, slice_make(output, len));
        answer->outcome =
            err == GSASL_OK ? REPLICA_SASL_DONE : REPLICA_SASL_CONTINUE;
    } else {
        fail_exchange(answer, describe_gsasl_error(err));
    }
    gsasl_free(output);
    if (answer->outcome != REPLICA_SASL_CONTINUE) {
        name = gsasl_property_fast(exchange->session, GSASL_AUTHID);
        set_client_identity(exchange, name == NULL ? "" : name, answer);
    }
}

void sasl_exchange_step(struct sasl_exchange *exchange, struct slice token,
                        struct sasl_answer *answer)
{
    bool first = exchange->session == NULL && exchange->ticket == NULL;
    struct buf response = {0};

    if (first && !start_mechanism(exchange, token, answer)) {
        return;
    }
    if (exchange->ticket != NULL) {
        step_kerberos(exchange, token, answer);
    } else if (first) {
        step_digest_md5(exchange, token, answer);
    } else if (is_valid_digest_response(token)) {
        buf_append(&response, token);
        add_default_charset(&response);
        step_digest_md5(exchange, buf_bytes(&response), answer);
        buf_deinit(&response);
    } else {
        fail_exchange(answer, "malformed SASL token");
    }
}
