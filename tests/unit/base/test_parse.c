/* Tests the parsers for numbers and fields. */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "base/array_size.h"
#include "base/byte_size.h"
#include "base/parse.h"

#define UNCHANGED 77

static void expect_int(const char *text, unsigned flags, int64_t expected)
{
    int64_t value = UNCHANGED;
    bool valid =
        parse_int(slice_from_text(text), flags, INT64_MIN, INT64_MAX, &value);

    cr_expect_eq(valid, expected != UNCHANGED, "\"%s\"", text);
    cr_expect_eq(value, expected, "\"%s\"", text);
}

Test(base_parse, field_ends_at_the_separator_or_at_the_end_of_the_input)
{
    struct slice rest = SLICE_LITERAL("a,,bc");

    cr_expect(slice_equal_text(parse_until(rest, ','), "a"));
    cr_expect(slice_equal_text(parse_until(rest, ';'), "a,,bc"));
    cr_expect(slice_equal_text(parse_field(&rest, ','), "a"));
    cr_expect(slice_equal_text(parse_field(&rest, ','), ""));
    cr_expect(slice_equal_text(parse_field(&rest, ','), "bc"));
    cr_expect_eq(rest.len, 0);
    rest = (struct slice){0};
    cr_expect(slice_is_absent(parse_field(&rest, ',')));
}

Test(base_parse, hex_digit_parser_rejects_all_other_characters)
{
    for (int c = -128; c <= 255; c++) {
        char text[2] = {(char)c, '\0'}, *end;
        long value = strtol(text, &end, 16);

        cr_expect_eq(parse_hex_digit(c), end == text ? -1 : value, "%d", c);
    }
}

Test(base_parse, unsigned_numbers_respect_the_base_and_the_limit)
{
    static const char *const invalid[] = {"",   "+1", "-0",  " 1",
                                          "1 ", "1a", "0x1", "256"};
    uint64_t value = UNCHANGED;

    for (size_t i = 0; i < ARRAY_SIZE(invalid); i++) {
        cr_expect_not(parse_uint(slice_from_text(invalid[i]), 10, 255, &value),
                      "\"%s\"", invalid[i]);
    }
    cr_expect_eq(value, UNCHANGED);
    cr_expect(parse_uint(SLICE_LITERAL("0000000000000000000000255"), 10, 255,
                         &value) &&
              value == 255);
    cr_expect(parse_uint(SLICE_LITERAL("fE"), 16, 255, &value) && value == 254);
    cr_expect(parse_uint(slice_make("123", 2), 10, 255, &value) && value == 12);
}

Test(base_parse, overflows_are_rejected)
{
    uint64_t value;

    cr_expect(parse_uint(SLICE_LITERAL("18446744073709551615"), 10, UINT64_MAX,
                         &value) &&
              value == UINT64_MAX);
    cr_expect_not(parse_uint(SLICE_LITERAL("18446744073709551616"), 10,
                             UINT64_MAX, &value));
    cr_expect_not(
        parse_uint(SLICE_LITERAL("10000000000000000"), 16, UINT64_MAX, &value));
    expect_int("9223372036854775807", 0, INT64_MAX);
    expect_int("9223372036854775808", 0, UNCHANGED);
    expect_int("-9223372036854775808", 0, INT64_MIN);
    expect_int("-9223372036854775809", 0, UNCHANGED);
}

Test(base_parse, ports_are_from_1_to_65535)
{
    uint16_t port;

    cr_expect(parse_port(SLICE_LITERAL("00001"), &port) && port == 1);
    cr_expect(parse_port(SLICE_LITERAL("65535"), &port) && port == 65535);
    cr_expect_not(parse_port(SLICE_LITERAL("0"), &port));
    cr_expect_not(parse_port(SLICE_LITERAL("65536"), &port));
    cr_expect_not(parse_port(SLICE_LITERAL("002181"), &port));
}

Test(base_parse, plus_sign_hex_prefix_and_whitespace_each_require_a_flag)
{
    expect_int("+5", PARSE_PLUS, 5);
    expect_int("+5", PARSE_HEX | PARSE_SPACE, UNCHANGED);
    expect_int("-0X1f", PARSE_HEX, -31);
    expect_int("0x1f", PARSE_PLUS | PARSE_SPACE, UNCHANGED);
    expect_int("0x", PARSE_HEX, UNCHANGED);
    expect_int("0x0x1", PARSE_HEX, UNCHANGED);
    expect_int("010", PARSE_HEX, 10);
    expect_int(" \t5", PARSE_SPACE, 5);
    expect_int(" 5", PARSE_PLUS | PARSE_HEX, UNCHANGED);
}

Test(base_parse, signed_numbers_respect_the_range)
{
    int64_t value;

    cr_expect(parse_int(SLICE_LITERAL("-1"), 0, -1, 9, &value) && value == -1);
    cr_expect_not(parse_int(SLICE_LITERAL("-2"), 0, -1, 9, &value));
    cr_expect_not(parse_int(SLICE_LITERAL("10"), 0, -1, 9, &value));
}

/* Tries every text of up to four characters from a small alphabet. */
Test(base_parse, whitespace_and_plus_signs_are_parsed_as_in_strtoll)
{
    static const char alphabet[] = "09ax+- \t\r\v\b\016";
    const size_t size = sizeof(alphabet);

    for (size_t n = 0; n < size * size * size * size; n++) {
        char text[5] = "", *end;
        long long expected;

        for (size_t i = 0, rest = n; i < 4; i++, rest /= size) {
            text[i] = alphabet[rest % size];
        }
        expected = strtoll(text, &end, 10);
        expect_int(text, PARSE_SPACE | PARSE_PLUS,
                   end != text && *end == '\0' ? expected : UNCHANGED);
    }
}

Test(base_parse, valid_varints_are_decoded_and_malformed_ones_are_rejected)
{
    struct slice rest = SLICE_LITERAL(
        "\x05\xac\x02\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01\x81");
    uint64_t value;

    cr_expect(parse_varint(&rest, &value) && value == 5);
    cr_expect(parse_varint(&rest, &value) && value == 300);
    cr_expect(parse_varint(&rest, &value) && value == UINT64_MAX);
    cr_expect_not(parse_varint(&rest, &value));
    cr_expect_eq(rest.len, 0);
    rest = SLICE_LITERAL("\x80\x80\x80\x80\x80\x80\x80\x80\x80\x80\x01");
    cr_expect_not(parse_varint(&rest, &value));
}

static void expect_size(const char *text, int64_t expected)
{
    int64_t value = UNCHANGED;

    cr_expect_eq(byte_size_parse(text, &value), expected != UNCHANGED, "\"%s\"",
                 text);
    cr_expect_eq(value, expected, "\"%s\"", text);
}

Test(base_parse, size_accepts_binary_units_and_fractions)
{
    static const char *const mebibyte[] = {
        "1048576", "1024k", "1024Ki", "1m", "1M", "1MB", "1Mi", "1MiB", "1.0M"};

    for (size_t i = 0; i < ARRAY_SIZE(mebibyte); i++) {
        expect_size(mebibyte[i], 1048576);
    }
    expect_size("1.5GiB", 1610612736);
    expect_size("0.1k", 102);
    expect_size("8589934591.99999999999999999999999G", INT64_MAX);
}

Test(base_parse, size_rejects_other_forms_and_overflows)
{
    static const char *const invalid[] = {
        "",   "M",  "1.5", "1.M", ".5M",  "1,5M",  "1.2.3M", "-1M",
        "1T", "1i", "1B",  "1 M", "1MBi", "1MiBB", "1e3",    "8589934592G"};

    for (size_t i = 0; i < ARRAY_SIZE(invalid); i++) {
        expect_size(invalid[i], UNCHANGED);
    }
}
