/* Routes requests under /v1 to their handlers, validates their parameters, and
 * creates and stops the gateway. */
#include "http/gateway/gateway.h"

#include <event2/event.h>
#include <semaphore.h>
#include <string.h>

#include "base/array_size.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/text_file.h"
#include "client-lib/auth/secure.h"
#include "http/csrf.h"
#include "http/gateway/gateway_internal.h"

#define API_PREFIX "/v1"

/* The inputs that a route accepts in addition to its query parameters. */
enum route_inputs {
    /* An optional znode path after the route name. The default is "/". */
    PATH = 1,
    REQUIRED_PATH = 2, /* A required znode path after the route name. */
    BODY = 4,
    CONDITIONS = 8, /* If-Match and If-None-Match */
};

/* The routes under /v1/ and the inputs that each one accepts. Any other input
 * is rejected, because silently ignoring it could change the meaning of a
 * request. */
static const struct route {
    const char *name;
    enum http_method method; /* GET routes also handle HEAD. */
    int inputs;
    call_fn *fn; /* NULL for /v1 itself, which reply_with_api_info() handles */
    const char *parameters;
} routes[] = {
    {"", HTTP_GET, 0, NULL, ""},
    {"node", HTTP_GET, PATH | CONDITIONS, api_node_get, "raw base64 nodata at"},
    {"node", HTTP_POST, REQUIRED_PATH | BODY | CONDITIONS, api_node_create,
     "ephemeral sequential container ttl parents acl"},
    {"node", HTTP_PUT, REQUIRED_PATH | BODY | CONDITIONS, api_node_set,
     "version"},
    {"node", HTTP_DELETE, REQUIRED_PATH | CONDITIONS, api_node_delete,
     "version"},
    {"children", HTTP_GET, PATH, api_children_get,
     "stat values limit after at"},
    {"count", HTTP_GET, PATH, api_count_get, ""},
    {"tree", HTTP_GET, PATH, api_tree_get, "match limit at"},
    {"tree", HTTP_DELETE, REQUIRED_PATH, api_tree_delete, ""},
    {"find", HTTP_GET, PATH, api_find_get,
     "name text kind owner larger smaller children older newer unchanged "
     "changed_within limit"},
    {"du", HTTP_GET, PATH, api_du_get,
     "name text kind owner larger smaller children older newer unchanged "
     "changed_within"},
    {"usage", HTTP_GET, PATH, api_usage_get, "sort limit"},
    {"export", HTTP_GET, PATH, api_export_get, "stat force fenced at"},
    {"import", HTTP_POST, BODY, api_import_post,
     "to under skip-existing overwrite no-acl no-subtree-acls keep-numbers "
     "renumber"},
    {"copy", HTTP_POST, REQUIRED_PATH | BODY, api_copy_post, "to move"},
    {"acl", HTTP_GET, PATH | CONDITIONS, api_acl_get, "at"},
    {"acl", HTTP_PUT, REQUIRED_PATH | BODY | CONDITIONS, api_acl_set,
     "version keep_access"},
    {"quota", HTTP_GET, PATH, api_quota_get, "covering"},
    {"quota", HTTP_PUT, REQUIRED_PATH | BODY, api_quota_set, "merge"},
    {"quota", HTTP_DELETE, REQUIRED_PATH, api_quota_delete, ""},
    {"fences", HTTP_GET, PATH, api_fences_get, "refused"},
    {"fences", HTTP_PUT, REQUIRED_PATH | BODY, api_fences_put, "trial"},
    {"fences", HTTP_POST, REQUIRED_PATH, api_fences_post, ""},
    {"fences", HTTP_DELETE, REQUIRED_PATH, api_fences_delete, "trial"},
    {"log", HTTP_GET, PATH, api_log_get,
     "recursive values deleted at since user limit next wait"},
    {"history", HTTP_GET, 0, api_history_get, ""},
    {"diff", HTTP_GET, PATH, api_diff_get, "at to recursive nodata"},
    {"undo", HTTP_GET, PATH, api_undo, "zxid nodata"},
    {"undo", HTTP_POST, PATH, api_undo, "zxid base nodata"},
    {"revert", HTTP_GET, REQUIRED_PATH, api_revert,
     "at recursive nodata keep_acls"},
    {"revert", HTTP_POST, REQUIRED_PATH, api_revert,
     "at recursive base nodata keep_acls"},
    {"undelete", HTTP_GET, REQUIRED_PATH, api_undelete, "at nodata pause"},
    {"undelete", HTTP_POST, REQUIRED_PATH, api_undelete, "at base nodata"},
    {"forget", HTTP_POST, REQUIRED_PATH, api_forget_post, "recursive"},
    {"sync", HTTP_POST, PATH, api_sync_post, ""},
    {"multi", HTTP_POST, BODY, api_multi_post, ""},
    {"whoami", HTTP_GET, 0, api_whoami_get, ""},
    {"watch", HTTP_GET, 0, api_watch_get, "path tree"},
    {"changes", HTTP_GET, PATH, api_changes_get, "from state"},
    {"ensemble", HTTP_GET, 0, api_ensemble_get, ""},
    {"load", HTTP_GET, 0, api_load_get, "history"},
    {"lock", HTTP_GET, PATH, api_lock_get, "addresses"},
    {"lock", HTTP_POST, REQUIRED_PATH, api_lock_post, "wait data"},
    {"lock", HTTP_DELETE, REQUIRED_PATH, api_lock_delete, ""},
    {"recipe", HTTP_GET, PATH, api_recipe_get, "addresses"},
    {"requeue", HTTP_POST, REQUIRED_PATH, api_requeue_post, "item"},
    {"sessions", HTTP_GET, 0, api_sessions_get, ""},
    {"sessions", HTTP_DELETE, REQUIRED_PATH, api_sessions_delete, ""},
    {"session", HTTP_GET, 0, api_session_get, "raw"},
    {"session", HTTP_DELETE, 0, api_session_delete, ""},
    {"session", HTTP_POST, 0, api_session_post, "timeout raw"},
};
enum { ROUTES_COUNT = ARRAY_SIZE(routes) };

/* Maps each read handler to the handler that reads from the history instead
 * when the request has the "at" parameter. */
static const struct {
    call_fn *present, *historical;
} reads[] = {{api_node_get, historical_node_get},
             {api_acl_get, historical_acl_get},
             {api_children_get, historical_children_get},
             {api_tree_get, historical_tree_get},
             {api_export_get, historical_export_get}};

/* flags names the boolean query parameters, which need no value. lists names
 * the parameters that may be repeated. */
static const char flags[] =
    "keep_access covering merge "
    "raw base64 nodata ephemeral sequential container parents stat "
    "history addresses refused trial state recursive values deleted force "
    "fenced skip-existing overwrite no-acl no-subtree-acls keep-numbers "
    "renumber move keep_acls";
static const char lists[] = "path tree";
/* Values that turn a flag on. An HTML checkbox sends "on". */
static const char flag_values[] = "1 true t yes y on enabled";

static void on_sweep_timer(evutil_socket_t fd, short what, void *arg)
{
    struct gateway *gateway = arg;
    int64_t now_ms = clock_monotonic_ms();

    (void)fd;
    (void)what;
    for (size_t i = 0; i < gateway->ensembles_count; i++) {
        values_queue_expire(&gateway->ensembles[i].values_queue, now_ms);
    }
    api_session_expire_idle(gateway, now_ms);
}

static void reply_with_api_info(struct gateway *gateway,
                                struct http_request *request)
{
    struct buf out = {0};
    struct json json = {.out = &out};

    json_open(&json, NULL, '{');
    json_text(&json, "version", corral_version());
    json_text(&json, "token", http_csrf_token(gateway->http));
    json_int(&json, "upload_max", (int64_t)http_upload_max(gateway->http));
    json_open(&json, "ensembles", '[');
    for (size_t i = 0; i < gateway->ensembles_count; i++) {
        const struct ensemble *ensemble = &gateway->ensembles[i];

        json_open(&json, NULL, '{');
        json_text(&json, "name", ensemble->name);
        json_text(&json, "servers",
                  ensemble->connect != NULL ? ensemble->name
                                            : ensemble->options.hosts);
        json_close(&json, '}');
    }
    json_close(&json, ']');
    json_close(&json, '}');
    buf_append_text(&out, "\n");
    http_answer(request, 200, "application/json", buf_bytes(&out));
    buf_deinit(&out);
}

static bool is_repeated_parameter(struct http_request *request, size_t i)
{
    const char *name = http_query_name(request, i);

    while (i-- > 0) {
        if (strcmp(http_query_name(request, i), name) == 0) {
            return true;
        }
    }
    return false;
}

/* Validates the query parameter with index i. If it is unknown, repeated or an
 * invalid flag, replies with 400 and returns false. Numeric values are
 * validated by the handlers. */
static bool check_parameter(const struct route *route,
                            struct http_request *request, size_t i)
{
    const char *name = http_query_name(request, i);
    const char *value = http_query_value(request, i);

    /* jQuery and similar libraries add "_" to bypass caches. */
    if (strcmp(name, "ensemble") != 0 && strcmp(name, "_") != 0 &&
        !text_has_word(route->parameters, name)) {
        http_error(request, 400, "BAD_ARGUMENTS", "unknown parameter: %.200s",
                   name);
        return false;
    }
    if (is_repeated_parameter(request, i) && !text_has_word(lists, name)) {
        http_error(request, 400, "BAD_ARGUMENTS", "duplicate parameter: %s",
                   name);
        return false;
    }
    if (text_has_word(flags, name) && *value != '\0' &&
        !text_has_word_nocase(flag_values, value) && strcmp(value, name) != 0) {
        http_error(request, 400, "BAD_ARGUMENTS",
                   "invalid value for the flag %s: use true to turn it on, or "
                   "omit it to turn it off",
                   name);
        return false;
    }
    return true;
}

/* Replies with 400 and returns false if an authentication or session header is
 * repeated, because the caller's identity would be ambiguous. */
static bool check_identity_headers(struct http_request *request)
{
    static const char *const headers[] = {"Authorization", "Corral-Login",
                                          "Corral-Session"};

    for (size_t i = 0; i < ARRAY_SIZE(headers); i++) {
        if (http_header_at(request, headers[i], 1) != NULL) {
            http_error(request, 400, "BAD_ARGUMENTS", "duplicate header: %s",
                       headers[i]);
            return false;
        }
    }
    return true;
}

/* Returns true if the body is empty or "{}". Some HTTP clients send an empty
 * object with every request. */
static bool is_empty_body(struct slice body)
{
    body = slice_trim(body);
    return body.len == 0 || slice_equal_text(body, "{}");
}

/* Returns true if the route accepts the request's parameters, path, body and
 * headers. Otherwise, replies with 400. rest is the part of the URL path after
 * the route name. */
static bool check_request(const struct route *route,
                          struct http_request *request, const char *rest)
{
    const char *wrong = NULL;

    for (size_t i = 0; http_query_name(request, i) != NULL; i++) {
        if (!check_parameter(route, request, i)) {
            return false;
        }
    }
    if ((route->inputs & REQUIRED_PATH) != 0 && *rest == '\0') {
        wrong = "missing znode path after the endpoint name in the URL";
    } else if ((route->inputs & (PATH | REQUIRED_PATH)) == 0 && *rest != '\0' &&
               strcmp(rest, "/") != 0) {
        wrong = "this endpoint does not accept a path after its name";
    } else if ((route->inputs & BODY) == 0 &&
               !is_empty_body(http_body(request))) {
        wrong = "this endpoint does not accept a request body; pass parameters "
                "in the query string";
    } else if ((route->inputs & CONDITIONS) == 0 && route->method != HTTP_GET &&
               (http_header(request, "If-Match") != NULL ||
                http_header(request, "If-None-Match") != NULL)) {
        wrong = "this endpoint does not support the If-Match and If-None-Match "
                "headers";
    }
    if (wrong != NULL) {
        http_error(request, 400, "BAD_ARGUMENTS", "%s", wrong);
        return false;
    }
    return check_identity_headers(request);
}

/* Rejects the request's method, and lists the methods that the route
 * supports. */
static void refuse_method(struct http_request *request, const char *name,
                          size_t len)
{
    static const char *const methods[] = {[HTTP_GET] = "GET, HEAD",
                                          [HTTP_POST] = "POST",
                                          [HTTP_PUT] = "PUT",
                                          [HTTP_DELETE] = "DELETE"};
    struct buf allowed = {0};

    for (size_t i = 0; i < ROUTES_COUNT; i++) {
        if (strlen(routes[i].name) == len &&
            strncmp(routes[i].name, name, len) == 0) {
            buf_printf(&allowed, "%s%s", allowed.len == 0 ? "" : ", ",
                       methods[routes[i].method]);
        }
    }
    http_refuse_method(request, buf_text(&allowed), "METHOD");
    buf_deinit(&allowed);
}

/* Returns the route for a valid request. Otherwise, replies with an error and
 * returns NULL. */
static const struct route *find_route(struct http_request *request,
                                      const char *name, size_t len)
{
    enum http_method method = http_method(request);
    bool named = false;

    method = method == HTTP_HEAD ? HTTP_GET : method;
    for (size_t i = 0; i < ROUTES_COUNT; i++) {
        if (strlen(routes[i].name) != len ||
            strncmp(routes[i].name, name, len) != 0) {
            continue;
        }
        named = true;
        if (routes[i].method == method) {
            return check_request(&routes[i], request, name + len) ? &routes[i]
                                                                  : NULL;
        }
    }
    if (named) {
        refuse_method(request, name, len);
    } else {
        http_error(request, 404, "NOT_FOUND",
                   "unknown API endpoint; see docs/reference/http-routes.md");
    }
    return NULL;
}

static call_fn *select_handler(const struct route *route,
                               const struct http_request *request)
{
    for (size_t i = 0; i < ARRAY_SIZE(reads); i++) {
        if (reads[i].present == route->fn &&
            http_query(request, "at") != NULL) {
            return reads[i].historical;
        }
    }
    return route->fn;
}

/* Returns true if the request may use the API. Otherwise, replies with an error
 * and returns false. */
static bool check_request_admitted(const struct gateway *gateway,
                                   struct http_request *request)
{
    const char *refusal = gateway->admit == NULL
                              ? NULL
                              : gateway->admit(gateway->admit_arg, request);

    if (refusal != NULL) {
        http_error(request, 403, "RESTRICTED", "%s", refusal);
        return false;
    }
    if (gateway->closing) {
        http_error(request, 503, "BUSY", "the server is shutting down");
        return false;
    }
    return true;
}

static void on_request(void *arg, struct http_request *request)
{
    struct gateway *gateway = arg;
    const char *name = http_path(request) + strlen(API_PREFIX);
    const struct route *route;
    struct api_session *session;
    struct call *call;
    size_t len;

    name += *name == '/';
    len = strcspn(name, "/");
    route = find_route(request, name, len);
    if (route == NULL) {
        return;
    }
    if (route->fn == NULL) {
        reply_with_api_info(gateway, request);
        return;
    }
    if (!check_request_admitted(gateway, request)) {
        return;
    }
    session = route->fn == api_session_post
                  ? api_session_create(gateway, request)
                  : api_session_find(gateway, request);
    if (session == NULL) {
        return;
    }
    call = MEM_NEW(struct call);
    call->session = session;
    call->client = session->client;
    call->request = request;
    call->path = name[len] == '\0' ? "/" : name + len;
    call->writes = route->method != HTTP_GET && route->fn != api_lock_post;
    gateway->writes_count += call->writes ? 1 : 0;
    select_handler(route, request)(call);
}

void gateway_use_revoked_keys(const char *path)
{
    secure_use_server_list(path);
}

void gateway_use_trust_password(const char *password)
{
    secure_use_trust_password(password);
}

struct gateway *gateway_create(struct http *http,
                               const struct gateway_ensemble *ensembles,
                               size_t count, size_t sessions_max)
{
    struct gateway *gateway = MEM_NEW(struct gateway);
    static const struct timeval second = {1, 0};

    CHECK(count > 0);
    gateway->http = http;
    gateway->ensembles = MEM_ARRAY(struct ensemble, count);
    gateway->ensembles_count = count;
    gateway->sessions_max = sessions_max;
    for (size_t i = 0; i < count; i++) {
        gateway->ensembles[i].name = mem_copy_text(ensembles[i].name);
        gateway->ensembles[i].options = *ensembles[i].options;
        gateway->ensembles[i].connect = ensembles[i].connect;
        gateway->ensembles[i].arg = ensembles[i].arg;
        gateway->ensembles[i].sasl = ensembles[i].sasl;
        gateway->ensembles[i].upgrade = ensembles[i].upgrade;
        gateway->ensembles[i].password_refusal = ensembles[i].password_refusal;
        if (ensembles[i].operator_file != NULL) {
            gateway->ensembles[i].operator_file =
                mem_copy_text(ensembles[i].operator_file);
        }
        list_init(&gateway->ensembles[i].values_queue.waiting);
        status_poll_init(&gateway->ensembles[i].status_polls[0]);
        status_poll_init(&gateway->ensembles[i].status_polls[1]);
    }
    list_init(&gateway->sessions);
    list_init(&gateway->ended_sessions);
    list_init(&gateway->report_jobs);
    list_init(&gateway->transfers);
    gateway->sweep = event_new(http_event_base(http), -1, EV_PERSIST,
                               on_sweep_timer, gateway);
    CHECK(gateway->sweep != NULL && event_add(gateway->sweep, &second) == 0);
    http_route(http, API_PREFIX, HTTP_PRIVATE, on_request, gateway);
    http_route(http, API_PREFIX "/import", HTTP_PRIVATE | HTTP_UPLOAD,
               on_request, gateway);
    return gateway;
}

void gateway_restrict(struct gateway *gateway, gateway_admit_fn *admit,
                      void *arg)
{
    gateway->admit = admit;
    gateway->admit_arg = arg;
}

void gateway_refuse_calls(struct gateway *gateway)
{
    gateway->closing = true;
}

bool gateway_is_writing(const struct gateway *gateway)
{
    return gateway->writes_count > 0;
}

static void begin_closing_sessions(void *arg)
{
    struct gateway *gateway = arg;

    gateway->closing = true;
    api_session_end_all(gateway);
}

void gateway_close(struct gateway *gateway)
{
    http_post(gateway->http, begin_closing_sessions, gateway);
}

bool gateway_has_sessions(const struct gateway *gateway)
{
    return gateway->sessions_count > 0;
}

static void begin_gateway_shutdown(void *arg)
{
    struct gateway *gateway = arg;

    event_free(gateway->sweep);
    gateway->closing = true;
    gateway->stopping = true;
    /* Count one extra session while canceling calls and ending sessions.
     * Otherwise, freeing the last session would post the semaphore that
     * gateway_stop() waits on, and the code below would post it again. */
    gateway->sessions_count++;
    for (size_t i = 0; i < gateway->ensembles_count; i++) {
        status_poll_cancel(&gateway->ensembles[i].status_polls[0]);
        status_poll_cancel(&gateway->ensembles[i].status_polls[1]);
    }
    api_reports_cancel_all(gateway);
    transfers_abandon_all(gateway);
    api_session_end_all(gateway);
    gateway->sessions_count--;
    if (gateway->sessions_count == 0) {
        CHECK(sem_post(gateway->stopped) == 0);
    }
}

void gateway_stop(struct gateway *gateway)
{
    sem_t stopped;

    CHECK(sem_init(&stopped, 0, 0) == 0);
    gateway->stopped = &stopped;
    http_post(gateway->http, begin_gateway_shutdown, gateway);
    while (sem_wait(&stopped) != 0) {
    }
    CHECK(sem_destroy(&stopped) == 0);
}

void gateway_destroy(struct gateway *gateway)
{
    if (gateway == NULL) {
        return;
    }
    for (size_t i = 0; i < gateway->ensembles_count; i++) {
        mem_free(gateway->ensembles[i].name);
        mem_free(gateway->ensembles[i].operator_file);
        buf_deinit(&gateway->ensembles[i].members);
        status_poll_deinit(&gateway->ensembles[i].status_polls[0]);
        status_poll_deinit(&gateway->ensembles[i].status_polls[1]);
    }
    mem_free(gateway->ensembles);
    mem_free(gateway);
}
