/* Tests the JSON writer and its escaping of strings. */
#include <criterion/criterion.h>
#include <math.h>

#include "base/json.h"
#include "base/utf8.h"

Test(json, writer_produces_compact_nested_output)
{
    struct buf out = {0};
    struct json json = {.out = &out};

    json_open(&json, NULL, '{');
    json_int(&json, "number", INT64_MIN);
    json_open(&json, "list", '[');
    json_open(&json, NULL, '{');
    json_close(&json, '}');
    json_bool(&json, NULL, true);
    json_double(&json, NULL, 0.5);
    json_double(&json, NULL, NAN);
    json_close(&json, ']');
    json_text(&json, "text", NULL);
    json_close(&json, '}');
    cr_expect(slice_equal_text(buf_bytes(&out),
                               "{\"number\":-9223372036854775808,"
                               "\"list\":[{},true,0.5,null],\"text\":null}"));
    buf_deinit(&out);
}

Test(json, pretty_output_matches_zookeepers_format)
{
    struct buf out = {0};
    struct json json = {.out = &out, .spaced = true};

    json_open(&json, NULL, '{');
    json_open(&json, "none", '{');
    json_close(&json, '}');
    json_open(&json, "list", '[');
    json_open(&json, NULL, '{');
    json_int(&json, "a", 1);
    json_double(&json, "b", 0.1);
    json_close(&json, '}');
    json_int(&json, NULL, 2);
    json_close(&json, ']');
    json_open_escaped_key(&json, SLICE_LITERAL("/\""), '[');
    json_close(&json, ']');
    json_close(&json, '}');
    cr_expect(slice_equal_text(buf_bytes(&out),
                               "{\n  \"none\" : { },\n  \"list\" : [ {\n"
                               "    \"a\" : 1,\n    \"b\" : 0.1\n  }, 2 ],\n"
                               "  \"/\\u0022\" : [ ]\n}"));
    buf_deinit(&out);
}

Test(json, strings_are_escaped_and_invalid_utf8_is_replaced)
{
    static const struct {
        struct slice text;
        const char *json;
    } cases[] = {
        {SLICE_LITERAL(""), "\"\""},
        {SLICE_LITERAL("</a> ä \xf0\x9f\x98\x80"),
         "\"</a> ä \xf0\x9f\x98\x80\""},
        {SLICE_LITERAL("\"\\\n\0\x7f"),
         "\"\\u0022\\u005c\\u000a\\u0000\\u007f\""},
        {SLICE_LITERAL("a\xff\xc3"), "\"a\\ufffd\\ufffd\""},
    };
    struct buf out = {0};

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        buf_clear(&out);
        json_slice(&(struct json){.out = &out}, NULL, cases[i].text);
        cr_expect(slice_equal_text(buf_bytes(&out), cases[i].json), "%.*s",
                  (int)out.len, (char *)out.data);
    }
    buf_deinit(&out);
}

/* Validation examines 16 bytes at a time, so each sequence is tried at every
 * position of such a block. */
Test(json, utf8_validation_agrees_with_the_decoder_at_every_offset)
{
    static const uint8_t edges[] = {'a',  0x80, 0x8f, 0x90, 0x9f, 0xa0,
                                    0xbf, 0xc1, 0xc2, 0xdf, 0xe0, 0xed,
                                    0xef, 0xf0, 0xf4, 0xf5};
    size_t wrong = 0;

    for (unsigned choice = 0; choice <= 0xffff; choice++) {
        for (size_t offset = 0; offset <= 36; offset += offset < 20 ? 1 : 4) {
            uint8_t text[40];
            struct slice rest = slice_make(text, sizeof(text));
            uint32_t character;
            size_t len;

            memset(text, 'a', sizeof(text));
            for (unsigned i = 0; i < 4; i++) {
                text[offset + i] = edges[choice >> 4 * i & 15];
            }
            while (rest.len > 0 && (len = utf8_decode(rest, &character)) > 0) {
                rest = slice_after(rest, len);
            }
            wrong += utf8_valid_length(slice_make(text, sizeof(text))) !=
                     sizeof(text) - rest.len;
        }
    }
    cr_expect_eq(wrong, 0);
}

Test(json, long_strings_are_escaped_at_every_offset)
{
    static const char plain[] = "\"\\\n\x1f\x7f\xff\xe2\x82\xac";
    static const char escaped[] =
        "\\\"\\\\\\n\\u001f\\u007f\\ufffd\xe2\x82\xac";

    for (int before = 0; before <= 600; before++) {
        struct buf text = {0}, wanted = {0}, out = {0};
        struct json json = {.out = &out, .letters = true};

        buf_printf(&text, "%*s%s%*s", before, "", plain, 600 - before, "");
        buf_printf(&wanted, "\"%*s%s%*s\"", before, "", escaped, 600 - before,
                   "");
        json_slice(&json, NULL, buf_bytes(&text));
        cr_expect(slice_equal(buf_bytes(&out), buf_bytes(&wanted)), "%d",
                  before);
        buf_deinit(&text);
        buf_deinit(&wanted);
        buf_deinit(&out);
    }
}
