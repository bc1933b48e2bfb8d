/* Tests the formats of export lines and of quota data. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "admin/import/export_format.h"
#include "admin/import/input.h"
#include "admin/import/long_strings.h"
#include "base/err.h"
#include "tools/corral/ensemble/quota.h"

/* Parses an export line. Returns the error message, or NULL on success. */
static const char *parse(const char *line, struct export_line *node)
{
    static char text[256];
    struct buf why = {0};
    int err = export_line_parse(line, strlen(line), node, &why);

    cr_assert_eq(err, why.len == 0 ? 0 : ERR_MALFORMED, "%s", line);
    (void)snprintf(text, sizeof(text), "%.*s", (int)why.len, (char *)why.data);
    buf_deinit(&why);
    return err == 0 ? NULL : text;
}

Test(cli_export_format, base64_paths_and_acl_ids_are_decoded_and_validated)
{
    struct export_line node;

    cr_assert_null(parse("{\"path_base64\":\"L2E=\",\"data\":null,\"acl\":["
                         "{\"scheme\":\"x\",\"id_base64\":\"/w==\","
                         "\"perms\":\"-\"}]}",
                         &node));
    cr_expect_str_eq(node.path, "/a");
    cr_assert_eq(node.acl.count, 1);
    cr_expect_str_eq(node.acl.items[0].id, "\xff");
    cr_expect_eq(node.acl.items[0].perms, 0);
    export_line_deinit(&node);
    /* No client can create a path that is not valid UTF-8. */
    cr_expect_not_null(
        parse("{\"path_base64\":\"L/8=\",\"data\":null}", &node));
    /* A zero byte would truncate the path. */
    cr_expect_not_null(
        parse("{\"path_base64\":\"L2EAYg==\",\"data\":null}", &node));
}

Test(cli_export_format, valid_export_lines_are_parsed)
{
    struct export_line node;

    cr_assert_null(parse("{\"corral_export\":1,\"root\":\"/a\"}", &node));
    cr_expect_str_eq(node.root, "/a");
    cr_expect_null(node.path);
    export_line_deinit(&node);

    cr_assert_null(parse("{\"path\":\"/a\",\"data\":\"x\\u00e4\"}\n", &node));
    cr_expect_str_eq(node.path, "/a");
    cr_expect_eq(node.len, 3);
    cr_expect_arr_eq(node.data, "xä", 3);
    cr_expect_eq(node.acl.count, 0);
    export_line_deinit(&node);

    cr_assert_null(parse("{\"path\":\"/a\",\"data\":null}", &node));
    cr_expect_null(node.data);
    export_line_deinit(&node);

    cr_assert_null(parse("{\"path\":\"/a\",\"data\":\"\"}", &node));
    cr_expect(node.data != NULL && node.len == 0);
    export_line_deinit(&node);

    cr_assert_null(parse("{\"path\":\"/a\",\"data_base64\":\"AP8=\","
                         "\"kind\":\"ephemeral\",\"acl\":[{\"scheme\":"
                         "\"ip\",\"id\":\"::1\",\"perms\":\"rw\"}]}",
                         &node));
    cr_expect_eq(node.len, 2);
    cr_expect_arr_eq(node.data, "\0\xff", 2);
    cr_expect_eq(node.kind, CORRAL_EPHEMERAL);
    cr_assert_eq(node.acl.count, 1);
    cr_expect_eq(node.acl.items[0].perms, CORRAL_PERM_READ | CORRAL_PERM_WRITE);
    export_line_deinit(&node);

    cr_assert_null(
        parse("{\"path\":\"/a\",\"data\":null,\"sequence\":7}", &node));
    cr_expect_eq(node.sequence, 7);
    export_line_deinit(&node);

    cr_assert_null(parse("{\"nodes\":17}", &node));
    cr_expect_eq(node.nodes, 17);
    export_line_deinit(&node);
}

Test(cli_export_format, malformed_export_lines_are_rejected)
{
    static const char *const lines[] = {
        "",
        "x",
        "[]",
        "{}",
        "{\"corral_export\":2,\"root\":\"/\"}",
        "{\"corral_export\":1}",
        "{\"path\":\"a\",\"data\":null}",
        "{\"path\":1,\"data\":null}",
        "{\"path\":\"/a\"}",
        "{\"path\":\"/a\",\"data\":null,\"sequence\":-1}",
        "{\"path\":\"/a\",\"data\":null,\"sequence\":\"1\"}",
        "{\"path\":\"/a\",\"data\":1}",
        "{\"path\":\"/a\",\"data\":\"x\",\"data_base64\":\"AA==\"}",
        "{\"path\":\"/a\",\"data_base64\":\"A\"}",
        "{\"path\":\"/a\",\"data\":null,\"kind\":\"odd\"}",
        "{\"path\":\"/a\",\"data\":null,\"kind\":\"ttl\"}",
        "{\"path\":\"/a\",\"data\":null,\"ttl_ms\":5}",
        "{\"path\":\"/a\",\"data\":null,\"acl\":[]}",
        "{\"path\":\"/a\",\"data\":null,\"acl\":[1]}",
        "{\"path\":\"/a\",\"data\":null,\"acl\":[{\"scheme\":\"a\"}]}",
        ("{\"path\":\"/a\",\"data\":null,\"acl\":[{\"scheme\":\"a\","
         "\"id\":\"b\",\"perms\":\"x\"}]}"),
        /* The data would be silently truncated. */
        "{\"path\":\"/a\",\"data\":\"a\\u0000b\"}",
    };

    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        struct export_line node;

        cr_expect_not_null(parse(lines[i], &node), "%s", lines[i]);
    }
    /* A backslash in the data, not a zero byte. */
    struct export_line node;
    cr_expect_null(parse("{\"path\":\"/a\",\"data\":\"\\\\u0000\"}", &node));
    export_line_deinit(&node);
}

/* Ignoring a misspelled ACL field would leave the znode open to everyone. */
Test(cli_export_format, parse_error_names_the_unknown_or_invalid_field)
{
    static const char *const lines[][2] = {
        {"{\"path\":\"/a//b\",\"data\":null}", "\"path\""},
        {"{\"path\":\"/a/\",\"data\":null}", "\"path\""},
        {"{\"path\":\"/a/../b\",\"data\":null}", "\"path\""},
        {"{\"corral_export\":1,\"root\":\"/a/\"}", "\"root\""},
        {"{\"path\":\"/a\",\"data\":null,\"acls\":[]}", "\"acls\""},
        {"{\"path\":\"/a\",\"data\":null,\"ACL\":[]}", "\"ACL\""},
        {"{\"path\":\"/a\",\"data\":null,\"acl\":null}", "ACL"},
        {"{\"path\":\"/a\",\"data\":\"\",\"data\":\"x\"}", "\"data\""},
        {"{\"path\":\"/a\",\"data\":null,\"acl\":\"open\",\"acl\":\"read\"}",
         "\"acl\""},
        {"{\"path\":\"/a\",\"data\":null,\"sequense\":1}", "\"sequense\""},
        {"{\"path\":\"/a\",\"data\":null,\"kind\":1}", "\"kind\""},
        {"{\"path\":\"/a\",\"data\":null,\"acl\":[{\"scheme\":\"ip\",\"id\":"
         "\"::1\",\"perms\":\"r\",\"perm\":\"\"}]}",
         "\"perm\""},
        {"{\"corral_export\":1,\"root\":\"/\",\"no_acl\":true}", "\"no_acl\""},
        {"{\"fence\":\"/a\",\"trial\":true}", "\"acl\""},
        {"{\"fence\":\"a\",\"acl\":\"read\"}", "\"fence\""},
        {"{\"fence\":\"/a\",\"acl\":[]}", "ACL"},
        {"{\"fence\":\"/a\",\"acl\":\"read\",\"path\":\"/a\"}", "\"path\""},
        {"{\"nodes\":1,\"more\":2}", "\"more\""},
        {"{\"nodes\":\"1\"}", "\"nodes\""},
        {"{\"nodes\":-1}", "\"nodes\" must not be negative"},
        {"{\"path\":\"/a\",\"data\":null} {\"path\":\"/b\",\"data\":null}",
         "after the JSON value"},
        {"{\"path\":\"/a\",\"data\":null},", "after the JSON value"},
        {"{\"error\":\"NO_AUTH\",\"code\":-102,\"message\":\"x\"}", "error"},
    };

    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        struct export_line node;
        const char *why = parse(lines[i][0], &node);

        cr_assert_not_null(why, "%s", lines[i][0]);
        cr_expect_not_null(strstr(why, lines[i][1]), "%s: %s", lines[i][0],
                           why);
    }
}

/* "corral --json get" and GET /v1/export?stat write a stat field. */
Test(cli_export_format, export_line_may_contain_a_stat)
{
    struct export_line node;

    cr_assert_null(parse(
        "{\"path\":\"/a\",\"data\":\"x\",\"stat\":{\"version\":1}} \t", &node));
    cr_expect_str_eq(node.path, "/a");
    export_line_deinit(&node);
}

static void check_quota(const char *text, struct quota wanted)
{
    struct quota quota;

    quota_parse(slice_from_text(text), &quota);
    cr_expect_eq(quota.count, wanted.count, "%s", text);
    cr_expect_eq(quota.bytes, wanted.bytes, "%s", text);
    cr_expect_eq(quota.hard_count, wanted.hard_count, "%s", text);
    cr_expect_eq(quota.hard_bytes, wanted.hard_bytes, "%s", text);
}

Test(cli_quota, quotas_are_read_as_zookeeper_writes_them)
{
    check_quota("count=5,bytes=-1", (struct quota){5, -1, -1, -1});
    check_quota("count=5,bytes=7=;byteHardLimit=9;countHardLimit=8",
                (struct quota){5, 7, 8, 9});
    check_quota("", (struct quota){-1, -1, -1, -1});
    check_quota("count=x,odd=3,,;bytes=", (struct quota){-1, -1, -1, -1});
}

Test(cli_quota, unusual_limits_are_shown_as_the_server_enforces_them)
{
    check_quota("count= 5,bytes=-7", (struct quota){-1, -1, -1, -1});
    check_quota("count=5,count=x", (struct quota){-1, -1, -1, -1});
    check_quota("count=000000000000000000000125,bytes=9223372036854775808",
                (struct quota){125, INT64_MAX, -1, -1});
}

Test(cli_quota, quotas_are_written_in_zookeeper_format)
{
    struct buf out = {0};

    quota_format(&(struct quota){5, -1, -1, -1}, &out);
    cr_expect(slice_equal_text(buf_bytes(&out), "count=5,bytes=-1"));
    buf_clear(&out);
    quota_format(&(struct quota){-1, 7, 8, 9}, &out);
    cr_expect(slice_equal_text(
        buf_bytes(&out), "count=-1,bytes=7=;byteHardLimit=9;countHardLimit=8"));
    buf_deinit(&out);
}

/* Replaces each # in the pattern with a long string that contains `part`. */
static void check_long_strings(const char *pattern, const char *part)
{
    struct buf text = {0};
    const char *why = NULL;
    cJSON *ours, *theirs;

    for (int i = 0; pattern[i] != '\0'; i++) {
        if (pattern[i] == '#') {
            buf_printf(&text, "\"%s%*d%s\"", part, LONG_STRING_MIN, i, part);
        } else {
            buf_append(&text, slice_make(pattern + i, 1));
        }
    }
    theirs = cJSON_ParseWithOpts(buf_text(&text), NULL, true);
    ours = input_parse_text(buf_bytes(&text), &why);
    cr_expect(theirs == NULL ? ours == NULL && why != NULL
                             : cJSON_Compare(ours, theirs, true),
              "%s with %s", pattern, part);
    cJSON_Delete(ours);
    cJSON_Delete(theirs);
    buf_deinit(&text);
}

Test(cli_export_format, long_strings_are_parsed_as_cjson_parses_them)
{
    static const char *const patterns[] = {
        "#",       "{\"a\\\"\":\"\",#:[1,#,{\"b\":#},[],\"\\\\\"],\"c\":#}",
        "[#,#",    "[#]#",
        "[\\#]",   "[\"#]",
        "[#,\"\\", "{#}"};
    static const char *const parts[] = {"",
                                        "\\b\\f\\n\\r\\t\\\"\\/\\\\",
                                        "\\u0001\\u00E4\\u20ac\\uffff",
                                        "\\ud83d\\udc0e",
                                        "\\ud83d",
                                        "\\udc0e",
                                        "\\x",
                                        "\\",
                                        "\"",
                                        "ä\t\xff"};

    for (size_t i = 0; i < sizeof(patterns) / sizeof(patterns[0]); i++) {
        for (size_t j = 0; j < sizeof(parts) / sizeof(parts[0]); j++) {
            check_long_strings(patterns[i], parts[j]);
        }
    }
}

Test(cli_export_format, escaped_nuls_are_rejected_at_every_offset)
{
    for (int before = 0; before < 40; before++) {
        for (int slashes = 1; slashes <= 4; slashes++) {
            struct buf text = {0};
            const char *why = "";
            cJSON *json;

            buf_printf(&text, "\"%*s%.*su0000%*s\"", before, "", slashes,
                       "\\\\\\\\", 39 - before, "");
            json = input_parse_text(buf_bytes(&text), &why);
            cr_expect_eq(strstr(why, "NUL") != NULL, slashes % 2 == 1);
            cr_expect_eq(json == NULL, slashes % 2 == 1);
            cJSON_Delete(json);
            buf_deinit(&text);
        }
    }
}
