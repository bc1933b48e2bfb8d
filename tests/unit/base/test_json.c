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
