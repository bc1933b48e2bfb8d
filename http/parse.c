/* Parses HTTP/1.x request lines, headers and chunked bodies. */
#include "http/parse.h"

#include <string.h>
#include <strings.h>

#include "base/array_size.h"
#include "base/err.h"
#include "base/parse.h"
#include "base/text_file.h"

/* Length limit for a chunk size line or a trailer line. */
enum { LINE_MAX_CHUNK = 1024 };

size_t http_head_length(struct slice bytes)
{
    const uint8_t *end =
        bytes.len == 0 ? NULL : memmem(bytes.ptr, bytes.len, "\r\n\r\n", 4);

    return end == NULL ? 0 : (size_t)(end - bytes.ptr) + 4;
}

/* Returns the line at *at without its CRLF, and advances *at to the next
 * line. */
static char *next_line(char **at)
{
    char *line = *at, *end = strstr(line, "\r\n");

    *end = '\0';
    *at = end + 2;
    return line;
}

bool http_percent_decode(char *text, bool plus)
{
    char *to = text;

    for (const char *at = text; *at != '\0'; at++) {
        if (*at == '%') {
            int high = parse_hex_digit(at[1]);
            int low = high < 0 ? -1 : parse_hex_digit(at[2]);

            if (low < 0 || high + low == 0) {
                return false;
            }
            *to++ = (char)(high * 16 + low);
            at += 2;
        } else {
            *to++ = (char)(*at == '+' && plus ? ' ' : *at);
        }
    }
    *to = '\0';
    return true;
}

struct http_field http_query_at(const struct http_query *query, size_t index)
{
    if (index >= query->count) {
        return (struct http_field){NULL, NULL};
    }
    return (struct http_field){query->text + query->offsets[index].name,
                               query->text + query->offsets[index].value};
}

/* Returns NULL, or the reason why the query is invalid. */
static const char *parse_query(char *text, struct http_query *query)
{
    char *rest = text, *pair;

    if (strlen(text) > UINT16_MAX) {
        return "the query string is too long; split the request";
    }
    query->text = text;
    while ((pair = strsep(&rest, "&")) != NULL) {
        char *value = strchrnul(pair, '=');

        if (*pair == '\0') {
            continue;
        }
        if (*value == '=') {
            *value++ = '\0';
        }
        if (query->count == HTTP_QUERY_MAX) {
            return "the query string has more than 1000 parameters; split the "
                   "request";
        }
        if (!http_percent_decode(pair, true) ||
            !http_percent_decode(value, true)) {
            return "invalid percent-encoding in the query string";
        }
        query->offsets[query->count].name = (uint16_t)(pair - text);
        query->offsets[query->count++].value = (uint16_t)(value - text);
    }
    return NULL;
}

static int parse_target(char *target, struct http_head *head, const char **why)
{
    char *query;

    /* Proxies use the absolute form, http://host/path. Ignore its host, because
     * the Host header is used instead. */
    if (strncasecmp(target, "http://", 7) == 0 ||
        strncasecmp(target, "https://", 8) == 0) {
        target = strchr(strstr(target, "//") + 2, '/');
    }
    if (target == NULL || (*target != '/' && strcmp(target, "*") != 0)) {
        *why = "invalid URL: the path must begin with /";
        return 400;
    }
    query = strchr(target, '?');
    if (query != NULL) {
        const char *problem = parse_query(query + 1, &head->query);

        *query = '\0';
        if (problem != NULL) {
            *why = problem;
            return 400;
        }
    }
    if (!http_percent_decode(target, false)) {
        *why = "invalid percent-encoding in the URL path";
        return 400;
    }
    head->path = target;
    return 0;
}

static bool has_control_chars(const char *text)
{
    for (; *text != '\0'; text++) {
        if (((unsigned char)*text < ' ' && *text != '\t') || *text == 0x7f) {
            return true;
        }
    }
    return false;
}

static int parse_request_line(char *line, struct http_head *head,
                              const char **why)
{
    static const char *const methods[] = {
        [HTTP_GET] = "GET",         [HTTP_HEAD] = "HEAD",
        [HTTP_POST] = "POST",       [HTTP_PUT] = "PUT",
        [HTTP_DELETE] = "DELETE",   [HTTP_PATCH] = "PATCH",
        [HTTP_OPTIONS] = "OPTIONS",
    };
    char *target = strchr(line, ' ');
    char *version = target == NULL ? NULL : strchr(target + 1, ' ');
    size_t i = 0;

    /* Reject the PROXY protocol with a specific message. Version 1 begins with
     * "PROXY ", and version 2 begins with empty lines. */
    if (*line == '\0' || strncmp(line, "PROXY ", 6) == 0) {
        *why = "invalid HTTP request: the PROXY protocol is not supported; "
               "disable it in the proxy";
        return 400;
    }
    if (version == NULL || has_control_chars(line)) {
        *why = "malformed HTTP request line";
        return 400;
    }
    *target++ = '\0';
    *version++ = '\0';
    if (strcmp(version, "HTTP/1.1") != 0 && strcmp(version, "HTTP/1.0") != 0) {
        *why = "unsupported HTTP version: expected HTTP/1.0 or HTTP/1.1";
        return 505;
    }
    head->old = version[7] == '0';
    while (i < ARRAY_SIZE(methods) && strcmp(line, methods[i]) != 0) {
        i++;
    }
    if (i == ARRAY_SIZE(methods)) {
        *why = "unsupported HTTP method";
        return 501;
    }
    head->method = (enum http_method)i;
    return parse_target(target, head, why);
}

/* Returns true if text is a valid header name. */
static bool is_token(const char *text)
{
    static const char others[] = "!#$%&'*+-.^_`|~";

    if (*text == '\0') {
        return false;
    }
    for (; *text != '\0'; text++) {
        char lower = (char)(*text | 0x20);

        if (!(lower >= 'a' && lower <= 'z') &&
            !(*text >= '0' && *text <= '9') && strchr(others, *text) == NULL) {
            return false;
        }
    }
    return true;
}

static int parse_headers(char *at, struct http_head *head, const char **why)
{
    struct http_fields *headers = &head->headers;

    while (*at != '\0') {
        char *name = next_line(&at), *value = strchr(name, ':'), *end;

        if (headers->count == HTTP_FIELDS_MAX) {
            *why = "the request has more than 100 headers";
            return 431;
        }
        if (value == NULL) {
            *why = "malformed header: missing colon after the name";
            return 400;
        }
        *value++ = '\0';
        value += strspn(value, " \t");
        end = value + strlen(value);
        while (end > value && (end[-1] == ' ' || end[-1] == '\t')) {
            end--;
        }
        *end = '\0';
        if (!is_token(name) || has_control_chars(value)) {
            *why = "malformed header: invalid character in the name or value";
            return 400;
        }
        headers->items[headers->count++] = (struct http_field){name, value};
    }
    return 0;
}

const char *http_find_header(const struct http_fields *headers,
                             const char *name)
{
    for (size_t i = 0; i < headers->count; i++) {
        if (strcasecmp(headers->items[i].name, name) == 0) {
            return headers->items[i].value;
        }
    }
    return NULL;
}

static size_t count_headers(const struct http_fields *headers, const char *name)
{
    size_t count = 0;

    for (size_t i = 0; i < headers->count; i++) {
        count += strcasecmp(headers->items[i].name, name) == 0;
    }
    return count;
}

static bool parse_length(const char *text, uint64_t *length)
{
    return strlen(text) <= 18 &&
           parse_uint(slice_from_text(text), 10, UINT64_MAX, length);
}

/* Validates the headers that determine the length of the body and whether the
 * connection is kept alive. Returns 0 or an HTTP error status. */
static int parse_framing_headers(struct http_head *head, const char **why)
{
    const struct http_fields *headers = &head->headers;
    const char *length = http_find_header(headers, "Content-Length");
    const char *coding = http_find_header(headers, "Transfer-Encoding");
    const char *connection = http_find_header(headers, "Connection");
    const char *expect = http_find_header(headers, "Expect");

    if (count_headers(headers, "Host") != 1 &&
        !(head->old && count_headers(headers, "Host") == 0)) {
        *why = "the request must have exactly one Host header";
        return 400;
    }
    if ((length != NULL && coding != NULL) || (coding != NULL && head->old) ||
        count_headers(headers, "Content-Length") > 1 ||
        count_headers(headers, "Transfer-Encoding") > 1 ||
        (length != NULL && !parse_length(length, &head->length))) {
        *why = "cannot determine the body length: invalid or conflicting "
               "Content-Length and Transfer-Encoding headers";
        return 400;
    }
    if (coding != NULL && strcasecmp(coding, "chunked") != 0) {
        *why = "unsupported Transfer-Encoding: only chunked is supported";
        return 501;
    }
    head->chunked = coding != NULL;
    head->keep_alive = !head->old && !text_has_word_nocase(connection, "close");
    head->expects_continue =
        !head->old && expect != NULL && strcasecmp(expect, "100-continue") == 0;
    return 0;
}

int http_head_parse(char *text, size_t len, struct http_head *head,
                    const char **why)
{
    char *at = text;
    int status;

    memset(head, 0, sizeof(*head));
    if (memchr(text, '\0', len) != NULL) {
        *why = "the request line or a header contains a NUL byte";
        return 400;
    }
    text[len - 2] = '\0'; /* Cut off the final empty line. */
    status = parse_request_line(next_line(&at), head, why);
    if (status == 0) {
        status = parse_headers(at, head, why);
    }
    return status == 0 ? parse_framing_headers(head, why) : status;
}

/* Parses a chunk size line such as "1a;extension". Returns false if it is
 * invalid. */
static bool parse_chunk_size(struct slice line, uint64_t *size)
{
    size_t i = 0;

    *size = 0;
    for (; i < line.len && parse_hex_digit(line.ptr[i]) >= 0; i++) {
        if (i == 8) {
            return false;
        }
        *size = *size * 16 + (uint64_t)parse_hex_digit(line.ptr[i]);
    }
    return i > 0 && (i == line.len || line.ptr[i] == ';' ||
                     line.ptr[i] == ' ' || line.ptr[i] == '\t');
}

ssize_t http_chunks_decode(struct http_chunks *chunks, struct slice bytes,
                           struct buf *body)
{
    size_t used = 0;

    while (!chunks->done && used < bytes.len) {
        struct slice rest = slice_after(bytes, used);
        const uint8_t *end;
        struct slice line;

        if (chunks->left > 2) {
            rest.len = chunks->left - 2 < rest.len ? (size_t)chunks->left - 2
                                                   : rest.len;
            buf_append(body, rest);
            chunks->left -= rest.len;
            used += rest.len;
            continue;
        }
        /* Expect the CRLF that follows the chunk's data. */
        if (chunks->left > 0) {
            if (*rest.ptr != (chunks->left == 2 ? '\r' : '\n')) {
                return ERR_MALFORMED;
            }
            chunks->left--;
            used++;
            continue;
        }
        end = memmem(rest.ptr, rest.len, "\r\n", 2);
        if (end == NULL) {
            return rest.len > LINE_MAX_CHUNK ? ERR_MALFORMED : (ssize_t)used;
        }
        line = slice_make(rest.ptr, (size_t)(end - rest.ptr));
        used += line.len + 2;
        if (chunks->trailer) {
            chunks->done = line.len == 0;
        } else if (!parse_chunk_size(line, &chunks->left)) {
            return ERR_MALFORMED;
        } else if (chunks->left == 0) {
            chunks->trailer = true;
        } else {
            chunks->left += 2;
        }
    }
    return (ssize_t)used;
}
