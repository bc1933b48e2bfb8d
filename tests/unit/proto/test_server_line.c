/* Tests the server lines of zoo.cfg and /zookeeper/config. */
#include <criterion/criterion.h>

#include "proto/server_line.h"

static void expect_printed(const char *given, const char *printed)
{
    struct server_line line = {0};
    struct buf out = {0};

    cr_expect_null(server_line_parse(slice_from_text(given), &line));
    server_line_print(&line, "0.0.0.0:", &out);
    buf_append(&out, slice_make("", 1));
    cr_expect_str_eq((const char *)out.data, printed);
    buf_deinit(&out);
    server_line_deinit(&line);
}

/* The expected strings are the output of Apache ZooKeeper 3.8. */
Test(proto_server_line, line_is_printed_in_canonical_form)
{
    expect_printed("a.example:2888:3888", "a.example:2888:3888:participant");
    expect_printed("a:1:2:OBSERVER;3", "a:1:2:observer;0.0.0.0:3");
    expect_printed("[::1]:1:2;[fe80::1]:3",
                   "[::1]:1:2:participant;[fe80::1]:3");
}

Test(proto_server_line, invalid_line_returns_an_error_message)
{
    static const char *const wrong[] = {
        "",
        "some thing",
        "a",
        "a:1",
        "a:0:2",
        "a:1:x",
        "a:1:2:king",
        "a:1:2;70000",
        "a:1:2;b c:3",
        "[::1:1:2",
        "a|b:1:2",
        "a:1:2;3;4",
        ":1:2",
        "a:1:2:observer:3",
    };

    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        struct server_line line = {0};

        cr_expect_not_null(server_line_parse(slice_from_text(wrong[i]), &line),
                           "%s", wrong[i]);
        server_line_deinit(&line);
    }
}

Test(proto_server_line, copy_equals_the_original_until_it_is_modified)
{
    struct server_line line = {.id = 3}, copy;

    cr_assert_null(server_line_parse(SLICE_LITERAL("a:1:2;b:3"), &line));
    copy = server_line_copy(&line);
    cr_expect(server_line_equal(&line, &copy));
    copy.client_host[0] = 'c';
    cr_expect_not(server_line_equal(&line, &copy));
    server_line_deinit(&copy);
    server_line_deinit(&line);
}
