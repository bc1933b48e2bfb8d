/* Receives, validates and dispatches HTTP requests, and implements the
 * accessors that handlers use. */
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "http/http_internal.h"

/* A client that has accepted no output for this long may lose its place to
 * another. The socket of a slow reader becomes writable only every few seconds.
 */
#define UNREAD_MS 5000

struct http_request *http_request_create(struct http_conn *conn)
{
    struct http_request *request = MEM_NEW(struct http_request);

    request->http = conn->http;
    request->conn = conn;
    list_init(&request->orphan);
    memcpy(request->client, conn->client, sizeof(request->client));
    request->address = conn->address;
    request->local_address = conn->local_address;
    request->tls = conn->stream.tls != NULL;
    if (conn->id.len > 0) {
        request->certificate = mem_copy_text((char *)conn->id.data);
    }
    conn->request = request;
    return request;
}

void http_request_destroy(struct http_request *request)
{
    if (request->conn != NULL) {
        request->conn->request = NULL;
    }
    list_remove(&request->orphan);
    request->http->bodies -= request->counted;
    request->http->held -= request->held;
    request->http->in_handler -= request->in_handler;
    request->http->long_lived_count -= request->long_lived;
    buf_deinit(&request->body);
    buf_deinit(&request->headers);
    mem_free(request->text);
    mem_free(request->certificate);
    mem_free(request);
}

static int check_body_length(const struct http_request *request, uint64_t size,
                             const char **why)
{
    if (request->route != NULL && (request->route->flags & HTTP_UPLOAD) != 0) {
        *why = "the file is larger than 32 MB or than a third of "
               "httpMemoryMax; use 'corral import' instead";
        return size <= http_upload_max(request->http) ? 0 : 413;
    }
    if (size <= request->http->settings.body_max) {
        return 0;
    }
    *why = "the request body exceeds the size limit (normally twice "
           "jute.maxbuffer, or 32 MB for corral web); send less data in each "
           "request";
    return 413;
}

static bool path_matches_route(const char *path, const struct http_route *route)
{
    return strncmp(path, route->prefix, route->len) == 0 &&
           (path[route->len] == '\0' || path[route->len] == '/');
}

static const struct http_route *find_route(const struct http *http,
                                           const char *path)
{
    const struct http_route *best = NULL;

    for (size_t i = 0; i < http->routes_count; i++) {
        const struct http_route *route = &http->routes[i];

        if (path_matches_route(path, route) &&
            (best == NULL || route->len > best->len)) {
            best = route;
        }
    }
    return best;
}

/* Enforces http_settings.needs_certificate. This happens before the body is
 * read, so that an unauthenticated client cannot occupy memory. */
static int check_certificate(const struct http_request *request,
                             const char **why)
{
    if (!request->http->settings.needs_certificate ||
        request->certificate != NULL ||
        (request->route != NULL && (request->route->flags & HTTP_PUBLIC) != 0 &&
         request->head.length == 0 && !request->head.chunked)) {
        return 0;
    }
    *why = request->tls ? "this server requires a client certificate; install "
                          "one in your browser, or use curl --cert and --key"
                        : "this server requires TLS and a client certificate; "
                          "use https:// instead of http:// with the same port";
    return 403;
}

int http_request_parse(struct http_request *request, struct slice head,
                       const char **why)
{
    int status;

    request->text = mem_alloc(head.len);
    memcpy(request->text, head.ptr, head.len);
    status = http_head_parse(request->text, head.len, &request->head, why);
    if (status != 0) {
        /* Discard the partially parsed head. */
        memset(&request->head, 0, sizeof(request->head));
        return status;
    }
    request->route = find_route(request->http, request->head.path);
    status = check_certificate(request, why);
    if (status != 0) {
        return status;
    }
    /* Check only the declared length here. The body counts toward the memory
     * limits when it arrives. */
    return check_body_length(request, request->head.length, why);
}

int http_request_reserve_body(struct http_request *request, uint64_t size,
                              const char **why)
{
    struct http *http = request->http;
    int status = check_body_length(request, size, why);

    if (status != 0 || size <= request->counted) {
        return status;
    }
    if (http->bodies + (size - request->counted) > http->settings.bodies_max) {
        *why = "too many large requests are in progress; try again later";
        return 503;
    }
    http->bodies += (size_t)size - request->counted;
    request->counted = (size_t)size;
    http_account_request_memory(request);
    return 0;
}

ssize_t http_request_append_body(struct http_request *request,
                                 struct slice bytes)
{
    size_t left;

    if (request->head.chunked) {
        return http_chunks_decode(&request->chunks, bytes, &request->body);
    }
    left = (size_t)request->head.length - request->body.len;
    bytes.len = min_size(bytes.len, left);
    buf_append(&request->body, bytes);
    return (ssize_t)bytes.len;
}

bool http_request_is_complete(const struct http_request *request)
{
    return request->head.chunked ? request->chunks.done
                                 : request->body.len == request->head.length;
}

/* Returns true if another ordinary request can be admitted. Some connections
 * and memory are reserved for health and metrics requests. */
static bool can_admit_request(const struct http *http)
{
    size_t max = http->settings.connections_max;

    return http->in_handler < max - max / 4 && http->held <= http->memory_max;
}

/* Closes the connection whose client has not read its response for the longest
 * time, so that such clients cannot occupy all handlers until they time out. */
static void close_stalled_response(struct http *http)
{
    int64_t oldest_ms = clock_monotonic_ms() - UNREAD_MS;
    struct http_conn *chosen = NULL;

    LIST_EACH (&http->conns, at, after) {
        struct http_conn *conn = LIST_ENTRY(at, struct http_conn, link);

        if (conn->request == NULL || !conn->request->in_handler) {
            continue;
        }
        if (conn->failed) {
            return; /* A handler is about to become free. */
        }
        if (conn->out.len > conn->out_at && conn->since_ms < oldest_ms) {
            oldest_ms = conn->since_ms;
            chosen = conn;
        }
    }
    if (chosen != NULL) {
        chosen->failed = true;
        http_conn_wake(chosen);
    }
}

static bool host_is_allowed(const struct http_request *request)
{
    const char *host = http_find_header(&request->head.headers, "Host");
    char name[256];

    if (csrf_host_is_allowed(&request->http->csrf, host)) {
        return true;
    }
    /* A DNS rebinding attack cannot use a name that a CA has certified for this
     * server. */
    csrf_strip_port(host, name, sizeof(name));
    return request->tls &&
           tls_own_certificate_matches(request->conn->stream.tls, name);
}

static const char *check_private_route(const struct http_request *request)
{
    http_admit_fn *admit = request->http->settings.admit_private;

    return admit != NULL && (request->route->flags & HTTP_PRIVATE) != 0
               ? admit(request)
               : NULL;
}

void http_request_handle(struct http_request *request)
{
    const struct http_fields *headers = &request->head.headers;
    const struct csrf *csrf = &request->http->csrf;
    const char *wrong = NULL, *refusal;

    if (request->route == NULL) {
        http_error(request, 404, "NOT_FOUND", "page not found");
        return;
    }
    refusal = check_private_route(request);
    if (refusal != NULL) {
        http_error(request, 403, "RESTRICTED", "%s", refusal);
        return;
    }
    if ((request->route->flags & HTTP_ANY_NAME) == 0 &&
        !host_is_allowed(request)) {
        http_error(request, 421, "HOST",
                   "the host name in the Host header is not allowed; use an IP "
                   "address, or add the name to admin.serverNames (corrald) or "
                   "--names (corral web)");
        return;
    }
    if (request->head.method != HTTP_GET && request->head.method != HTTP_HEAD &&
        request->head.method != HTTP_OPTIONS) {
        wrong = csrf_check_write_request(csrf, headers);
    }
    if (wrong != NULL) {
        http_error(request, 403, wrong,
                   strcmp(wrong, "TOKEN") == 0
                       ? "missing or invalid CSRF token: send the token from "
                         "GET /v1 in the " CSRF_TOKEN_HEADER " header"
                       : "cross-site request rejected; if you use a proxy, add "
                         "its host name to admin.serverNames (corrald) or "
                         "--names (corral web)");
        return;
    }
    if ((request->route->flags & HTTP_ANY_NAME) == 0) {
        if (!can_admit_request(request->http)) {
            if (request->http->held <= request->http->memory_max) {
                close_stalled_response(request->http);
            }
            http_add_header(request, "Retry-After", "1");
            http_error(request, 503, "BUSY",
                       "too many concurrent requests; try again later");
            return;
        }
        request->in_handler = true;
        request->http->in_handler++;
    }
    request->route->fn(request->route->arg, request);
}

void http_request_disconnected(struct http_request *request)
{
    void (*gone)(void *arg) = request->gone;

    list_push_back(&request->http->orphans, &request->orphan);
    request->gone = NULL;
    if (gone != NULL) {
        gone(request->gone_arg);
    }
}

enum http_method http_method(const struct http_request *request)
{
    return request->head.method;
}

const char *http_path(const struct http_request *request)
{
    return request->head.path;
}

const char *http_path_rest(const struct http_request *request)
{
    return request->head.path + request->route->len;
}

const char *http_query(const struct http_request *request, const char *name)
{
    const struct http_query *query = &request->head.query;

    for (size_t i = 0; i < query->count; i++) {
        struct http_field field = http_query_at(query, i);

        if (strcmp(field.name, name) == 0) {
            return field.value;
        }
    }
    return NULL;
}

const char *http_query_name(const struct http_request *request, size_t n)
{
    return http_query_at(&request->head.query, n).name;
}

const char *http_query_value(const struct http_request *request, size_t n)
{
    return http_query_at(&request->head.query, n).value;
}

const char *http_header(const struct http_request *request, const char *name)
{
    return http_find_header(&request->head.headers, name);
}

const char *http_header_at(const struct http_request *request, const char *name,
                           size_t n)
{
    const struct http_fields *headers = &request->head.headers;

    for (size_t i = 0; i < headers->count; i++) {
        if (strcasecmp(headers->items[i].name, name) == 0 && n-- == 0) {
            return headers->items[i].value;
        }
    }
    return NULL;
}

struct slice http_body(const struct http_request *request)
{
    return buf_bytes(&request->body);
}

struct buf http_take_body(struct http_request *request)
{
    struct buf body = request->body;

    request->body = (struct buf){0};
    request->http->bodies -= request->counted;
    request->counted = 0;
    return body;
}

const char *http_client_ip(const struct http_request *request)
{
    return request->client;
}

const struct sockaddr_storage *
http_client_address(const struct http_request *request)
{
    return &request->address;
}

const struct sockaddr_storage *
http_local_address(const struct http_request *request)
{
    return &request->local_address;
}

int http_socket(const struct http_request *request)
{
    return request->conn != NULL ? request->conn->stream.fd : -1;
}

const char *http_certificate_id(const struct http_request *request)
{
    return request->certificate;
}

bool http_is_tls(const struct http_request *request)
{
    return request->tls;
}

bool http_is_cross_site(const struct http_request *request)
{
    return csrf_is_cross_site(&request->head.headers);
}

bool http_try_mark_long_lived(struct http_request *request)
{
    struct http *http = request->http;

    if (http->long_lived_count * 2 >= http->settings.connections_max) {
        return false;
    }
    request->long_lived = true;
    http->long_lived_count++;
    return true;
}

void http_on_disconnect(struct http_request *request, void (*fn)(void *arg),
                        void *arg)
{
    request->gone = fn;
    request->gone_arg = arg;
}

bool http_is_disconnected(const struct http_request *request)
{
    return request->conn == NULL;
}

void http_on_drained(struct http_request *request, void (*fn)(void *arg),
                     void *arg)
{
    request->drained = fn;
    request->drained_arg = arg;
}

size_t http_unsent_bytes(const struct http_request *request)
{
    const struct http_conn *conn = request->conn;

    return conn == NULL ? 0 : conn->out.len - conn->out_at;
}
