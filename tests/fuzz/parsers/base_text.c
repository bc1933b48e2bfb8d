/* Fuzzes the parsers of numbers and of character encodings. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "admin/line_reader.h"
#include "admin/session_list.h"
#include "base/base64.h"
#include "base/parse.h"
#include "base/text_file.h"
#include "base/utf8.h"
#include "proto/recovery.h"
#include "tests/fuzz/parsers/targets.h"
#include "tools/corral/text.h"

/* ---- Numbers must have the value that the C library computes. */

static bool equals_strtoull(const char *text, int base, uint64_t value)
{
    char *end;

    errno = 0;
    return strtoull(text, &end, base) == value && errno == 0 && *end == '\0';
}

static void run_number(char *text)
{
    struct slice slice = slice_from_text(text);
    int base = strpbrk(text, "xX") != NULL ? 16 : 10;
    int64_t expected, value;
    uint64_t number;
    uint16_t port;
    char *end;
    bool valid;

    errno = 0;
    expected = strtoll(text, &end, base);
    valid = errno == 0 && end != text && *end == '\0';
    CHECK(parse_int(slice, PARSE_PLUS | PARSE_HEX | PARSE_SPACE, INT64_MIN,
                    INT64_MAX, &value) == valid);
    CHECK(!valid || value == expected);
    CHECK(!parse_int(slice, 0, -9, 99, &value) ||
          (valid && value == expected && value >= -9 && value <= 99));
    CHECK(!parse_port(slice, &port) || (valid && port == expected && port > 0));
    CHECK(!parse_uint(slice, 16, UINT64_MAX, &number) ||
          equals_strtoull(text, 16, number));
    CHECK(!recovery_parse_zxid(text, &number) ||
          (valid && number == (uint64_t)expected));
    CHECK(!session_id_parse(text, &value) ||
          equals_strtoull(text, 16, (uint64_t)value));
    CHECK(cli_parse_decimal_zxid(text, &value) == CLI_NOT_DECIMAL_ZXID ||
          (valid && value == expected));
}

const struct fuzz_target fuzz_number = {
    .run_text = run_number,
    .texts = FUZZ_TEXTS("2181", " -9223372036854775808", "0x7fffffffffffffff",
                        "202601311430")};

/* ---- Encodings must survive a round trip. */

static void check_base64(struct slice input)
{
    struct buf text = {0}, bytes = {0};

    if (base64_decode(&bytes, input)) {
        CHECK(bytes.len <= input.len / 4 * 3);
    }
    buf_clear(&bytes);
    base64_encode(&text, input);
    CHECK(base64_decode(&bytes, buf_bytes(&text)));
    CHECK(slice_equal(buf_bytes(&bytes), input));
    buf_deinit(&text);
    buf_deinit(&bytes);
}

static void check_hex(struct slice input)
{
    struct buf bytes = {0};
    size_t digits = 0;

    if (cli_hex_decode(&bytes, input)) {
        for (size_t i = 0; i < input.len; i++) {
            int digit = parse_hex_digit(input.ptr[i]);

            if (digit >= 0) {
                CHECK(digits / 2 < bytes.len);
                CHECK(digit ==
                      (bytes.data[digits / 2] >> (digits % 2 ? 0 : 4) & 15));
                digits++;
            }
        }
        CHECK(digits == 2 * bytes.len);
    }
    buf_deinit(&bytes);
}

static void check_utf8(struct slice rest)
{
    while (rest.len > 0) {
        uint32_t character;
        uint8_t again[4];
        size_t len = utf8_decode(rest, &character);

        CHECK(len == 0 ||
              slice_equal(slice_make(again, utf8_encode(character, again)),
                          slice_make(rest.ptr, len)));
        rest = slice_after(rest, max_size(len, 1));
    }
}

/* Checks that escaped text is valid UTF-8 without control characters. */
static void check_escaping(struct slice input)
{
    struct buf text = {0};

    cli_escape(&text, input, CLI_ESCAPE_NAME);
    CHECK(utf8_is_text(buf_bytes(&text)));
    for (size_t i = 0; i < text.len; i++) {
        CHECK(text.data[i] >= ' ' && text.data[i] != 0x7f);
    }
    buf_deinit(&text);
}

static struct slice skip_byte_order_marks(struct slice text)
{
    while (slice_starts_with(text, SLICE_LITERAL("\xef\xbb\xbf"))) {
        text = slice_after(text, 3);
    }
    return text;
}

/* Checks that the reader for streams finds the same lines as the reader for
 * small files, apart from byte order marks. */
static void check_lines(struct slice input)
{
    char *copy = text_copy(input);
    FILE *file = fmemopen(copy, input.len, "r");
    struct buf text = {0};
    struct line_reader lines;
    struct slice rest, expected;
    const char *why, *line;
    bool valid = text_decode(input, &text, &why) == 0;
    size_t len;

    CHECK(file != NULL);
    rest = buf_bytes(&text);
    line_reader_init(&lines, file);
    while ((line = line_reader_next(&lines, &len)) != NULL) {
        CHECK(strlen(line) == len);
        rest = skip_byte_order_marks(rest);
        CHECK(!valid || (text_next_line(&rest, &expected) &&
                         slice_equal_text(expected, line)));
    }
    CHECK(valid == (lines.error == NULL));
    CHECK(!valid || skip_byte_order_marks(rest).len == 0);
    line_reader_deinit(&lines);
    CHECK(fclose(file) == 0);
    buf_deinit(&text);
    mem_free(copy);
}

static void run_encoding(struct slice input)
{
    check_base64(input);
    check_hex(input);
    check_utf8(input);
    check_escaping(input);
    if (input.len > 0) {
        check_lines(input);
    }
}

static void seed_encoding(fuzz_seed_fn *give, void *arg)
{
    give(arg, SLICE_LITERAL("00ff 10\nAb=="));
    give(arg, SLICE_LITERAL("\xef\xbb\xbfx\r\n\xc3\xa9\r\xf0\x9f\x90\x8e\n"));
    give(arg, SLICE_LITERAL("\xff\xfex\0\r\0\n\0\x3d\xd8\x0e\xdc"));
    give(arg, SLICE_LITERAL("\0x\0\n\x20\x0b"));
}

const struct fuzz_target fuzz_encoding = {.run = run_encoding,
                                          .seeds = seed_encoding};
