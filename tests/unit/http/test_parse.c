/* Tests the parsing of HTTP request heads and chunked bodies. */
#include <criterion/criterion.h>

#include "base/err.h"
#include "base/mem.h"
#include "http/parse.h"

static struct http_head head;
static char text[1024];

/* Returns the status from http_head_parse(). */
static int parse(const char *request)
{
    const char *why = NULL;
    int status;

    cr_assert_eq(http_head_length(slice_from_text(request)), strlen(request));
    memcpy(text, request, strlen(request) + 1);
    status = http_head_parse(text, strlen(request), &head, &why);
    cr_assert_eq(status == 0, why == NULL);
    return status;
}

Test(http_parse, method_path_query_and_headers_are_parsed)
{
    cr_assert_eq(parse("POST /v1/a%2fb%C3%A4+c?x=1+2&flag&y=%26%3D HTTP/1.1\r\n"
                       "hOST: a:8080\r\nContent-Length:  12 \r\n\r\n"),
                 0);
    cr_expect_eq(head.method, HTTP_POST);
    cr_expect_str_eq(head.path, "/v1/a/bä+c");
    cr_expect_eq(head.query.count, 3);
    cr_expect_str_eq(http_query_at(&head.query, 0).value, "1 2");
    cr_expect_str_eq(http_query_at(&head.query, 1).name, "flag");
    cr_expect_str_eq(http_query_at(&head.query, 1).value, "");
    cr_expect_str_eq(http_query_at(&head.query, 2).value, "&=");
    cr_expect_str_eq(http_find_header(&head.headers, "Host"), "a:8080");
    cr_expect_eq(head.length, 12);
    cr_expect(head.keep_alive);
}

Test(http_parse, http_1_0_and_connection_close_disable_keep_alive)
{
    cr_assert_eq(parse("GET / HTTP/1.0\r\n\r\n"), 0);
    cr_expect_not(head.keep_alive);
    cr_assert_eq(parse("GET / HTTP/1.1\r\nHost: a\r\n"
                       "Connection: x, Close\r\n\r\n"),
                 0);
    cr_expect_not(head.keep_alive);
    cr_assert_eq(parse("GET http://a.example/b HTTP/1.1\r\nHost: a\r\n\r\n"),
                 0);
    cr_expect_str_eq(head.path, "/b");
}

Test(http_parse, malformed_or_ambiguous_requests_are_rejected)
{
    static const struct {
        int status;
        const char *request;
    } cases[] = {
        {400, "GET /\r\n\r\n"},
        {505, "GET / HTTP/2.0\r\nHost: a\r\n\r\n"},
        {501, "BREW / HTTP/1.1\r\nHost: a\r\n\r\n"},
        {400, "GET a HTTP/1.1\r\nHost: a\r\n\r\n"},
        {400, "GET /%zz HTTP/1.1\r\nHost: a\r\n\r\n"},
        {400, "GET /%0 HTTP/1.1\r\nHost: a\r\n\r\n"},
        {400, "GET /a%00 HTTP/1.1\r\nHost: a\r\n\r\n"},
        {400, "GET /\n HTTP/1.1\r\nHost: a\r\n\r\n"},
        {400, "GET / HTTP/1.1\r\n\r\n"},
        {400, "GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n"},
        {400, "GET / HTTP/1.1\r\nHost: a\r\n folded\r\n\r\n"},
        {400, "GET / HTTP/1.1\r\nHost : a\r\n\r\n"},
        {400, "GET / HTTP/1.1\r\nHost: a\nX: b\r\n\r\n"},
        {400, "PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: +1\r\n\r\n"},
        {400, "PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n"
              "Content-Length: 2\r\n\r\n"},
        {400, "PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n"
              "Transfer-Encoding: chunked\r\n\r\n"},
        {400, "PUT / HTTP/1.1\r\nHost: a\r\n"
              "Content-Length: 99999999999999999999\r\n\r\n"},
        {501, "PUT / HTTP/1.1\r\nHost: a\r\n"
              "Transfer-Encoding: gzip, chunked\r\n\r\n"},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        cr_expect_eq(parse(cases[i].request), cases[i].status, "%s",
                     cases[i].request);
    }
}

/* Decodes the bytes in two parts, as they might arrive from a socket. */
static int take(const char *bytes, size_t first, struct buf *body)
{
    struct http_chunks chunks = {0};
    struct slice all = slice_from_text(bytes);
    ssize_t used = http_chunks_decode(&chunks, slice_make(bytes, first), body);

    if (used < 0) {
        return (int)used;
    }
    cr_assert_leq((size_t)used, first);
    used = http_chunks_decode(&chunks, slice_after(all, (size_t)used), body);
    return used < 0 ? (int)used : chunks.done;
}

Test(http_parse, chunked_body_is_decoded_when_split_at_any_byte)
{
    static const char bytes[] =
        "5;x=y\r\nhello\r\nA \r\n, world, 1\r\n0\r\nTrailer: a\r\n\r\n";
    struct buf body = {0};

    for (size_t cut = 0; cut < sizeof(bytes); cut++) {
        buf_clear(&body);
        cr_assert_eq(take(bytes, cut, &body), 1, "cut at %zu", cut);
        cr_assert(slice_equal_text(buf_bytes(&body), "hello, world, 1"));
    }
    buf_deinit(&body);
}

Test(http_parse, malformed_chunks_are_rejected)
{
    static const char *const cases[] = {
        "x\r\n", "\r\n", "1\r\nab\r\n", "1\r\na\n\n", "123456789\r\n", "-1\r\n",
    };
    struct buf body = {0};

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        cr_expect_eq(take(cases[i], 0, &body), ERR_MALFORMED, "%s", cases[i]);
    }
    buf_deinit(&body);
}
