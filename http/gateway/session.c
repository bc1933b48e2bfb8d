/* Manages the ZooKeeper sessions that the gateway uses on behalf of HTTP
 * clients. Anonymous and authenticated requests without a token reuse shared
 * sessions, and POST /v1/session creates a dedicated one. Idle sessions are
 * closed. */
#include <semaphore.h>
#include <stdio.h>
#include <string.h>

#include "base/base64.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/loop.h"
#include "http/csrf.h"
#include "http/gateway/gateway_internal.h"

/* The header that selects digest or SASL authentication for Basic
 * credentials. */
#define LOGIN "Corral-Login"

enum {
    /* The timeout of a shared session. It also limits how long a call waits for
     * a server. */
    SHARED_TIMEOUT_MS = 6 * 1000,
    TOKEN_TIMEOUT_MS = 30 * 1000,
    TOKEN_TIMEOUT_MAX_MS = 24 * 3600 * 1000,
    /* How long an idle shared session stays open. Sessions are reused because
     * creating one costs a write. */
    SHARED_IDLE_MS = 30 * 1000,
};

static void free_if_unused(struct api_session *session);

static struct ensemble *find_ensemble(struct gateway *gateway,
                                      struct http_request *request)
{
    const char *name = http_query(request, "ensemble");

    for (size_t i = 0; i < gateway->ensembles_count; i++) {
        if (name == NULL || strcmp(gateway->ensembles[i].name, name) == 0) {
            return &gateway->ensembles[i];
        }
    }
    return NULL;
}

static struct api_session *find_session_by_token(struct gateway *gateway,
                                                 const char *token)
{
    LIST_EACH (&gateway->sessions, at, after) {
        struct api_session *session = LIST_ENTRY(at, struct api_session, link);

        if (session->token[0] != '\0' &&
            csrf_tokens_equal(session->token, token)) {
            return session;
        }
    }
    return NULL;
}

static struct api_session *find_shared_session(struct gateway *gateway,
                                               const char *key)
{
    LIST_EACH (&gateway->sessions, at, after) {
        struct api_session *session = LIST_ENTRY(at, struct api_session, link);

        if (session->key != NULL && strcmp(session->key, key) == 0) {
            return session;
        }
    }
    return NULL;
}

/* Builds the lookup key for a shared session from the ensemble and the client's
 * address and credentials. The caller must free the result. */
static char *make_shared_session_key(const struct ensemble *ensemble,
                                     const struct http_request *request)
{
    const char *authorization = http_header(request, "Authorization");
    const char *certificate = http_certificate_id(request);
    const char *login = http_header(request, LOGIN);

    return text_printf(
        "%s\n%s\n%s\n%s\n%s", ensemble->name, http_client_ip(request),
        certificate == NULL ? "" : certificate, login == NULL ? "" : login,
        authorization == NULL ? "" : authorization);
}

static int connect_session(void *arg)
{
    const struct api_session *session = arg;
    const struct ensemble *ensemble = session->ensemble;

    if (session->gateway->stopping) {
        return -1;
    }
    return ensemble->connect(
        ensemble->arg,
        &(struct gateway_caller){.address = &session->address,
                                 .certificate = session->certificate});
}

/* Closes the least recently used shared session that has no call in
 * progress. */
static void evict_idle_session(struct gateway *gateway)
{
    struct api_session *idle = NULL;

    LIST_EACH (&gateway->sessions, at, after) {
        struct api_session *session = LIST_ENTRY(at, struct api_session, link);

        if (session->key != NULL && session->users == 0 &&
            (idle == NULL || session->idle_since_ms < idle->idle_since_ms)) {
            idle = session;
        }
    }
    if (idle != NULL) {
        api_session_end(idle);
    }
}

static void on_session_state(void *arg, const struct corral_event *event)
{
    struct api_session *session = arg;

    if (event->state == CORRAL_STATE_EXPIRED ||
        event->state == CORRAL_STATE_AUTH_FAILED) {
        api_session_end(session);
    } else if (event->state == CORRAL_STATE_LOST && session->key != NULL) {
        /* Stop reusing a lost shared session, because a server without a quorum
         * does not resume it, but may accept a new read-only session. */
        explicit_bzero(session->key, strlen(session->key));
    } else if (event->state == CORRAL_STATE_CONNECTED ||
               event->state == CORRAL_STATE_READ_ONLY) {
        session->lacks_auth = false;
    }
}

struct corral_options api_session_options(const struct ensemble *ensemble)
{
    struct corral_options options = ensemble->options;

    /* An in-process connection does not need TLS, and must not present the
     * server's certificate. */
    if (ensemble->connect != NULL) {
        options.tls = CORRAL_TLS_OFF;
        options.tls_ca = options.tls_cert = options.tls_key = NULL;
        options.tls_password = NULL;
    }
    return options;
}

/* Creates a session and its client. user is "name:password" for digest
 * authentication, or empty. On failure, replies with an error and returns
 * NULL. */
static struct api_session *open_client(struct gateway *gateway,
                                       struct http_request *request,
                                       struct corral_options options,
                                       struct slice user, bool shared)
{
    struct ensemble *ensemble = find_ensemble(gateway, request);
    struct api_session *session;

    if (gateway->sessions_count >= gateway->sessions_max / 8 * 7) {
        evict_idle_session(gateway);
    }
    if (gateway->sessions_count >= gateway->sessions_max) {
        http_error(request, 503, "BUSY",
                   "too many open sessions; try again later");
        return NULL;
    }
    session = MEM_NEW(struct api_session);
    session->gateway = gateway;
    session->ensemble = ensemble;
    session->idle_max_ms = shared ? SHARED_IDLE_MS : options.timeout_ms;
    session->idle_since_ms = clock_monotonic_ms();
    list_init(&session->link);
    list_init(&session->locks);
    options.base = http_event_base(gateway->http);
    options.listener = on_session_state;
    options.listener_arg = session;
    options.read_only = shared;
    /* Apply the library's usual limit to a multi of reads too, because the
     * reply is converted to JSON in memory. */
    options.reply_size_max = 64U * 1024 * 1024;
    if (corral_open(&options, &session->client) != CORRAL_OK) {
        http_error(request, 503, "SYSTEM_ERROR",
                   "cannot create a client for the ensemble: %s",
                   corral_reason());
        mem_free(session);
        return NULL;
    }
    session->address = *http_client_address(request);
    if (http_certificate_id(request) != NULL) {
        session->certificate = mem_copy_text(http_certificate_id(request));
    }
    if (ensemble->connect != NULL) {
        loop_set_connector(session->client, connect_session, session);
    }
    gateway->sessions_count++;
    list_push_back(&gateway->sessions, &session->link);
    /* The client sends these credentials on every connection, before any
     * request. */
    if (user.len > 0 && corral_add_auth(session->client, "digest", user.ptr,
                                        user.len, NULL, NULL) != CORRAL_OK) {
        http_error(request, 401, "AUTH_FAILED", "%s", corral_reason());
        api_session_end(session);
        return NULL;
    }
    return session;
}

/* Decodes the request's Basic credentials into user. For digest authentication,
 * user then contains "name:password". For SASL, the credentials in options
 * point into user's storage, and user's length is set to 0. On failure, replies
 * with an error and returns false. */
static bool parse_credentials(struct http_request *request,
                              const struct ensemble *ensemble, struct buf *user,
                              struct corral_options *options)
{
    const char *authorization = http_header(request, "Authorization");
    const char *login = http_header(request, LOGIN);
    bool sasl = login == NULL ? ensemble->sasl : strcmp(login, "sasl") == 0;
    char *colon = NULL;

    if (login != NULL && !sasl && strcmp(login, "digest") != 0) {
        http_error(request, 400, "BAD_ARGUMENTS",
                   "the " LOGIN " header must be \"digest\" or \"sasl\"");
        return false;
    }
    if (authorization == NULL) {
        return true;
    }
    if (strncasecmp(authorization, "Basic ", 6) == 0 &&
        base64_decode(user, slice_from_text(authorization + 6))) {
        colon = memchr(buf_text(user), ':', user->len);
    }
    if (colon == NULL) {
        http_error(request, 401, "AUTH_FAILED",
                   "invalid Authorization header: expected Basic "
                   "authentication with USER:PASSWORD");
        return false;
    }
    if (ensemble->password_refusal != NULL) {
        http_error(request, 403, "RESTRICTED", "%s",
                   ensemble->password_refusal);
        return false;
    }
    if (sasl) {
        *colon = '\0';
        options->sasl = "DIGEST-MD5";
        options->sasl_user = (char *)user->data;
        options->sasl_password = colon + 1;
        user->len = 0;
    }
    return true;
}

static void save_credentials(struct api_session *session,
                             const struct buf *user,
                             const struct corral_options *options)
{
    size_t len = user->len + 1;

    if (user->data == NULL) {
        return;
    }
    session->by_sasl = user->len == 0;
    if (session->by_sasl) {
        len =
            strlen(options->sasl_user) + 1 + strlen(options->sasl_password) + 1;
    }
    buf_append(&session->user, slice_make(user->data, len));
}

/* Opens a session with the request's credentials. On failure, replies with an
 * error and returns NULL. */
static struct api_session *open_session(struct gateway *gateway,
                                        struct http_request *request,
                                        int timeout_ms, bool shared)
{
    const struct ensemble *ensemble = find_ensemble(gateway, request);
    struct corral_options options = api_session_options(ensemble);
    struct api_session *session = NULL;
    struct buf user = {0};

    options.timeout_ms = timeout_ms;
    if (parse_credentials(request, ensemble, &user, &options)) {
        session =
            open_client(gateway, request, options, buf_bytes(&user), shared);
    }
    if (session != NULL) {
        save_credentials(session, &user, &options);
    }
    if (user.data != NULL) {
        explicit_bzero(user.data, user.capacity);
    }
    buf_deinit(&user);
    return session;
}

struct api_session *api_session_find(struct gateway *gateway,
                                     struct http_request *request)
{
    const char *token = http_header(request, "Corral-Session");
    struct ensemble *ensemble = find_ensemble(gateway, request);
    struct api_session *session;
    char *key;

    if (ensemble == NULL) {
        http_error(request, 404, "NO_ENSEMBLE",
                   "unknown ensemble name; GET /v1 lists the ensembles");
        return NULL;
    }
    if (token != NULL) {
        session = find_session_by_token(gateway, token);
        if (session == NULL) {
            http_error(request, 410, "SESSION_EXPIRED",
                       "the session token is unknown or has expired; create a "
                       "new session with POST /v1/session");
            return NULL;
        }
        if (http_query(request, "ensemble") != NULL &&
            session->ensemble != ensemble) {
            http_error(request, 400, "BAD_ARGUMENTS",
                       "the parameter ensemble does not match the session, "
                       "which belongs to ensemble %s",
                       session->ensemble->name);
            return NULL;
        }
    } else {
        key = make_shared_session_key(ensemble, request);
        session = find_shared_session(gateway, key);
        if (session == NULL) {
            session = open_session(gateway, request, SHARED_TIMEOUT_MS, true);
        }
        if (session != NULL && session->key == NULL) {
            session->key = key;
        } else {
            mem_free(key);
        }
    }
    if (session != NULL) {
        session->users++;
    }
    return session;
}

/* Returns true if another dedicated session may be created. Clients can keep
 * these sessions open indefinitely, so a quarter of the limit is reserved for
 * shared sessions. */
static bool can_add_dedicated_session(const struct gateway *gateway)
{
    size_t max = gateway->sessions_max, count = 0;

    LIST_EACH (&gateway->sessions, at, after) {
        count += LIST_ENTRY(at, struct api_session, link)->token[0] != '\0';
    }
    return count < max - max / 4;
}

struct api_session *api_session_create(struct gateway *gateway,
                                       struct http_request *request)
{
    int64_t timeout_ms = TOKEN_TIMEOUT_MS;
    struct api_session *session;

    if (!request_parse_number(request, "timeout", 1000, TOKEN_TIMEOUT_MAX_MS,
                              &timeout_ms)) {
        return NULL;
    }
    if (find_ensemble(gateway, request) == NULL) {
        http_error(request, 404, "NO_ENSEMBLE",
                   "unknown ensemble name; GET /v1 lists the ensembles");
        return NULL;
    }
    if (!can_add_dedicated_session(gateway)) {
        http_error(request, 503, "BUSY",
                   "too many open sessions; try again later");
        return NULL;
    }
    session = open_session(gateway, request, (int)timeout_ms, false);
    if (session != NULL) {
        csrf_make_token(session->token);
        session->users++;
    }
    return session;
}

/* ---- Closing sessions ---- */

void api_session_release(struct api_session *session)
{
    session->users--;
    session->idle_since_ms = clock_monotonic_ms();
    free_if_unused(session);
}

void api_session_end(struct api_session *session)
{
    if (!session->ended) {
        session->ended = true;
        list_remove(&session->link);
        list_push_back(&session->gateway->ended_sessions, &session->link);
    }
    free_if_unused(session);
}

void api_session_end_unauthenticated(struct api_session *session)
{
    session->lacks_auth = true;
    if (!session->ended) {
        api_session_end(session);
    }
}

static void on_closed(void *arg)
{
    struct api_session *session = arg;

    session->closed = true;
    free_if_unused(session);
}

static void close_client(struct api_session *session)
{
    if (!session->closing) {
        session->closing = true;
        api_locks_destroy_all(session);
        if (session->ensemble->connect != NULL && session->gateway->stopping) {
            loop_abandon(session->client, on_closed, session);
        } else {
            corral_close_notify(session->client, on_closed, session);
        }
    }
}

/* Closes the client of an ended session once no call uses it, and frees the
 * session once the client is closed. */
static void free_if_unused(struct api_session *session)
{
    struct gateway *gateway = session->gateway;

    /* A stream or a wait for a lock must not delay DELETE /v1/session. */
    if (session->close_call != NULL && !session->closing &&
        session->users == session->long_lived_count) {
        close_client(session);
        return;
    }
    if (!session->ended || session->users > 0) {
        return;
    }
    if (!session->closed) {
        close_client(session);
        return;
    }
    if (session->close_call != NULL) {
        http_answer(session->close_call, 204, NULL, (struct slice){0});
    }
    list_remove(&session->link);
    api_children_drop_cache(session);
    mem_free(session->position);
    mem_free(session->certificate);
    buf_wipe(&session->user);
    if (session->key != NULL) {
        explicit_bzero(session->key, strlen(session->key));
        mem_free(session->key);
    }
    mem_free(session);
    gateway->sessions_count--;
    if (gateway->stopping && gateway->sessions_count == 0) {
        CHECK(sem_post(gateway->stopped) == 0);
    }
}

void api_session_expire_idle(struct gateway *gateway, int64_t now_ms)
{
    LIST_EACH (&gateway->sessions, at, after) {
        struct api_session *session = LIST_ENTRY(at, struct api_session, link);

        int64_t idle_ms = now_ms - session->idle_since_ms;

        if (session->opening && idle_ms > SHARED_TIMEOUT_MS) {
            /* The session did not connect in time. Close its client, which
             * fails the POST request that is waiting for the connection. */
            close_client(session);
        } else if (session->users == 0 && idle_ms > session->idle_max_ms) {
            api_session_end(session);
        }
    }
}

void api_session_end_all(struct gateway *gateway)
{
    LIST_EACH (&gateway->sessions, at, after) {
        api_session_end(LIST_ENTRY(at, struct api_session, link));
    }
    /* Do not wait for the calls, because a watch stream never completes. */
    LIST_EACH (&gateway->ended_sessions, at, after) {
        struct api_session *session = LIST_ENTRY(at, struct api_session, link);

        session->users++;
        close_client(session);
        api_session_release(session);
    }
}
