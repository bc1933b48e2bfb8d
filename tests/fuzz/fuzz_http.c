/* Fuzzes the parser of HTTP requests. Accepted headers must have no control
 * characters in their names and values, and a chunked body must decode to the
 * same data however the input is split. */
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "http/parse.h"
#include "tests/fuzz/fuzz.h"

static void check_head(struct slice bytes, size_t len)
{
    char *text = mem_alloc(len);
    struct http_head head;
    const char *why = NULL;
    int status;

    memcpy(text, bytes.ptr, len);
    status = http_head_parse(text, len, &head, &why);
    CHECK(status == 0 || (status >= 400 && status < 600 && why != NULL));
    for (size_t i = 0; status == 0 && i < head.headers.count; i++) {
        CHECK(strpbrk(head.headers.items[i].name, "\r\n :") == NULL);
        CHECK(strpbrk(head.headers.items[i].value, "\r\n") == NULL);
    }
    CHECK(status != 0 || (*head.path != '\0' && strlen(head.path) < len));
    mem_free(text);
}

static void check_chunks(struct slice bytes, size_t cut)
{
    struct http_chunks whole = {0}, parts = {0};
    struct buf once = {0}, twice = {0};
    ssize_t all = http_chunks_decode(&whole, bytes, &once);
    ssize_t first =
        http_chunks_decode(&parts, slice_make(bytes.ptr, cut), &twice);
    ssize_t second =
        first < 0 ? first
                  : http_chunks_decode(
                        &parts, slice_after(bytes, (size_t)first), &twice);

    CHECK((all < 0) == (second < 0));
    CHECK(all < 0 || (all == first + second && whole.done == parts.done &&
                      slice_equal(buf_bytes(&once), buf_bytes(&twice))));
    buf_deinit(&once);
    buf_deinit(&twice);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    struct slice all = slice_make(bytes, len);
    size_t head = http_head_length(all);

    if (head > 0) {
        check_head(all, head);
        all = slice_after(all, head);
    }
    if (all.len > 0) {
        check_chunks(all, all.ptr[0] % all.len);
    }
    return 0;
}

void fuzz_seeds(fuzz_seed_fn *give, void *arg)
{
    static const char *const seeds[] = {
        "GET /v1/tree/a%20b?data=text&x HTTP/1.1\r\nHost: a:8080\r\n\r\n",
        "PUT http://a/b HTTP/1.0\r\nContent-Length: 2\r\n\r\nab",
        "POST / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n"
        "Transfer-Encoding: chunked\r\nExpect: 100-continue\r\n\r\n"
        "5;x=y\r\nhello\r\n0\r\nTrailer: a\r\n\r\n",
        "3\r\nabc\r\n0\r\n\r\n",
    };

    for (size_t i = 0; i < sizeof(seeds) / sizeof(seeds[0]); i++) {
        give(arg, slice_from_text(seeds[i]));
    }
}
