/* Writes HTTP responses: the status line and headers, complete and streamed
 * bodies, and JSON errors. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/array_size.h"
#include "base/check.h"
#include "base/json.h"
#include "base/mem.h"
#include "http/http_internal.h"

/* Security headers for every response. Pages may load scripts and styles only
 * from this server and cannot be framed, and browsers must not sniff data as
 * HTML. */
#define SAFE_HEADERS                                                   \
    "X-Content-Type-Options: nosniff\r\n"                              \
    "Content-Security-Policy: default-src 'none'; script-src 'self'; " \
    "style-src 'self'; img-src 'self' data:; connect-src 'self'; "     \
    "manifest-src 'self'; base-uri 'none'; form-action 'none'; "       \
    "frame-ancestors 'none'\r\n"                                       \
    "Cross-Origin-Resource-Policy: same-origin\r\n"                    \
    "Referrer-Policy: no-referrer\r\n"

static const struct status {
    int number;
    const char *text, *name;
} statuses[] = {
    {200, "OK", "OK"},
    {201, "Created", "OK"},
    {202, "Accepted", "OK"},
    {204, "No Content", "OK"},
    {301, "Moved Permanently", "MOVED"},
    {302, "Found", "MOVED"},
    {304, "Not Modified", "NOT_MODIFIED"},
    {307, "Temporary Redirect", "MOVED"},
    {308, "Permanent Redirect", "MOVED"},
    {400, "Bad Request", "MALFORMED"},
    {401, "Unauthorized", "UNAUTHORIZED"},
    {403, "Forbidden", "FORBIDDEN"},
    {404, "Not Found", "NOT_FOUND"},
    {405, "Method Not Allowed", "METHOD"},
    {406, "Not Acceptable", "NOT_ACCEPTABLE"},
    {409, "Conflict", "CONFLICT"},
    {410, "Gone", "GONE"},
    {412, "Precondition Failed", "PRECONDITION"},
    {413, "Content Too Large", "TOO_BIG"},
    {415, "Unsupported Media Type", "TYPE"},
    {421, "Misdirected Request", "HOST"},
    {422, "Unprocessable Content", "INVALID"},
    {429, "Too Many Requests", "BUSY"},
    {431, "Request Header Fields Too Large", "TOO_BIG"},
    {500, "Internal Server Error", "INTERNAL"},
    {501, "Not Implemented", "NOT_IMPLEMENTED"},
    {502, "Bad Gateway", "GATEWAY"},
    {503, "Service Unavailable", "UNAVAILABLE"},
    {504, "Gateway Timeout", "TIMEOUT"},
    {505, "HTTP Version Not Supported", "VERSION"},
    {507, "Insufficient Storage", "STORAGE"},
};

static const struct status *find_status(int number)
{
    static const struct status unknown = {0, "Status", "ERROR"};

    for (size_t i = 0; i < ARRAY_SIZE(statuses); i++) {
        if (statuses[i].number == number) {
            return &statuses[i];
        }
    }
    return &unknown;
}

const char *http_status_name(int status)
{
    return find_status(status)->name;
}

void http_add_header(struct http_request *request, const char *name,
                     const char *value)
{
    size_t len = 0;

    CHECK(!request->begun);
    while ((unsigned char)value[len] >= ' ' && value[len] != 0x7f) {
        len++;
    }
    buf_printf(&request->headers, "%s: %.*s\r\n", name, (int)len, value);
    request->has_caching |= strcmp(name, "Cache-Control") == 0;
}

static void append_date(struct buf *out)
{
    char text[64];
    time_t now = time(NULL);
    struct tm tm;

    (void)gmtime_r(&now, &tm);
    (void)strftime(text, sizeof(text), "%a, %d %b %Y %H:%M:%S GMT", &tm);
    buf_printf(out, "Date: %s\r\n", text);
}

/* Appends the WWW-Authenticate header, which clients wait for before they send
 * credentials. The console (recognized by its token header) has its own login
 * form, so it gets a custom scheme for which browsers do not open a password
 * dialog. */
static void append_challenge(const struct http_request *request,
                             struct buf *out)
{
    buf_printf(out, "WWW-Authenticate: %s realm=\"Corral\"\r\n",
               http_header(request, CSRF_TOKEN_HEADER) == NULL ? "Basic"
                                                               : "Corral");
}

/* Writes the status line and the headers. length is the size of the body, or -1
 * for a streamed body. */
static void write_response_head(struct http_request *request, int status,
                                const char *type, int64_t length)
{
    struct http_conn *conn = request->conn;
    struct buf out = {0};

    CHECK(!request->begun);
    request->begun = true;
    request->bodyless =
        request->head.method == HTTP_HEAD || status == 204 || status == 304;
    if (conn == NULL) {
        return;
    }
    buf_printf(&out, "HTTP/1.1 %d %s\r\n", status, find_status(status)->text);
    append_date(&out);
    if (type != NULL) {
        buf_printf(&out, "Content-Type: %s\r\n", type);
    }
    if (length < 0) {
        /* Prevent nginx from buffering the streamed response. */
        buf_append_text(&out, "X-Accel-Buffering: no\r\n");
    }
    if (length >= 0 && status != 204 && status != 304) {
        buf_printf(&out, "Content-Length: %lld\r\n", (long long)length);
    } else if (length < 0 && request->head.old) {
        /* HTTP/1.0 has no chunked encoding, so closing the connection marks the
         * end of the body. */
        conn->closing = true;
    } else if (length < 0) {
        request->chunked = true;
        /* A client stops a long-lived request or a recursive deletion by
         * disconnecting, but Chromium may first read on for 5 seconds in order
         * to reuse the connection. Most deletions are short, so only a script
         * in a browser loses its connection after one. */
        conn->closing |= request->long_lived ||
                         (request->head.method == HTTP_DELETE &&
                          http_header(request, CSRF_TOKEN_HEADER) != NULL);
        buf_append_text(&out, "Transfer-Encoding: chunked\r\n");
    }
    if (conn->closing) {
        buf_append_text(&out, "Connection: close\r\n");
    }
    if (status == 401) {
        append_challenge(request, &out);
    }
    if (!request->has_caching) {
        buf_append_text(&out, "Cache-Control: no-store\r\n");
    }
    buf_append_text(&out, SAFE_HEADERS);
    buf_append(&out, buf_bytes(&request->headers));
    buf_append_text(&out, "\r\n");
    http_conn_append(conn, buf_bytes(&out));
    buf_deinit(&out);
}

static void finish_response(struct http_request *request)
{
    struct http_conn *conn = request->conn;

    http_request_destroy(request);
    if (conn != NULL) {
        conn->state = CONN_SENT;
        http_conn_wake(conn);
    }
}

void http_answer(struct http_request *request, int status, const char *type,
                 struct slice body)
{
    write_response_head(request, status, type, (int64_t)body.len);
    if (request->conn != NULL && !request->bodyless && body.len > 0) {
        http_conn_append(request->conn, body);
    }
    finish_response(request);
}

void http_error(struct http_request *request, int status, const char *name,
                const char *format, ...)
{
    char message[1024];
    struct buf body = {0};
    struct json json = {.out = &body};
    va_list args;

    va_start(args, format);
    (void)vsnprintf(message, sizeof(message), format, args);
    va_end(args);
    json_open(&json, NULL, '{');
    json_text(&json, "error", name);
    json_text(&json, "message", message);
    json_close(&json, '}');
    buf_append_text(&body, "\n");
    http_answer(request, status, "application/json", buf_bytes(&body));
    buf_deinit(&body);
}

void http_refuse_method(struct http_request *request, const char *allowed,
                        const char *name)
{
    http_add_header(request, "Allow", allowed);
    if (request->head.method == HTTP_OPTIONS) {
        http_answer(request, 204, NULL, (struct slice){0});
    } else {
        http_error(request, 405, name,
                   "method not allowed (allowed methods: %s)", allowed);
    }
}

void http_begin_stream(struct http_request *request, int status,
                       const char *type)
{
    write_response_head(request, status, type, -1);
}

void http_write(struct http_request *request, struct slice piece)
{
    struct http_conn *conn = request->conn;
    char size[24];

    CHECK(request->begun);
    if (conn == NULL || request->bodyless || piece.len == 0) {
        return;
    }
    if (request->drained == NULL &&
        http_unsent_bytes(request) > 10 * HTTP_UNSENT_MAX) {
        conn->failed = true;
        http_conn_wake(conn);
        return;
    }
    if (request->chunked) {
        (void)snprintf(size, sizeof(size), "%zx\r\n", piece.len);
        http_conn_append(conn, slice_from_text(size));
    }
    http_conn_append(conn, piece);
    if (request->chunked) {
        http_conn_append(conn, SLICE_LITERAL("\r\n"));
    }
}

void http_end_stream(struct http_request *request)
{
    CHECK(request->begun);
    if (request->conn != NULL && request->chunked && !request->bodyless) {
        http_conn_append(request->conn, SLICE_LITERAL("0\r\n\r\n"));
    }
    finish_response(request);
}

void http_abort_stream(struct http_request *request)
{
    CHECK(request->begun);
    /* Complete the response for a script in a browser, such as the console. The
     * browser would discard the unread pieces, which explain the failure. */
    if (http_header(request, CSRF_TOKEN_HEADER) != NULL) {
        http_end_stream(request);
        return;
    }
    if (request->conn != NULL) {
        request->conn->closing = true;
        /* In HTTP/1.0, an ordinary close would complete the response. */
        request->conn->resets = request->head.old;
    }
    finish_response(request);
}
