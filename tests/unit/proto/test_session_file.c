/* Tests the state file that records a program's sessions, including files that
 * other programs have written. */
#include <criterion/criterion.h>

#include "base/err.h"
#include "proto/session_file.h"

#define PASSWORD "00112233445566778899aabbccddeeff"
static const char text[] = "corral sessions 1\n"
                           "inode 1311234\n"
                           "boot 6f1c0f2e-3b1a-4c57-9d1e-0a5b8c2d7e41\n"
                           "command ./serve --port 80\n"
                           "process 4711 889342\n"
                           "process 4712 889343\n"
                           "port 41234\n"
                           "session 0x100000a1b2c0001 " PASSWORD " 30000\n"
                           "session 0xffffffffffffffff " PASSWORD " 4000\n"
                           "end\n";

static struct session_file parse(const char *from)
{
    struct session_file file = {0};

    cr_assert_eq(session_file_parse(slice_from_text(from), &file), 0);
    return file;
}

Test(proto_session_file, file_round_trips)
{
    struct session_file file = parse(text);
    struct buf out = {0};

    cr_expect_str_eq(file.command, "./serve --port 80");
    cr_expect_eq(file.processes[1].pid, 4712);
    cr_expect_eq(file.processes[1].started, 889343);
    cr_expect_eq(file.port, 41234);
    cr_assert_eq(file.count, 2);
    cr_expect_eq(file.sessions[0].id, 0x100000a1b2c0001);
    cr_expect_eq(file.sessions[0].password[15], 0xff);
    cr_expect_eq(file.sessions[0].timeout_ms, 30000);
    session_file_format(&file, &out);
    cr_expect_str_eq(buf_text(&out), text);
    buf_deinit(&out);
    session_file_deinit(&file);
}

Test(proto_session_file, unknown_invalid_and_trailing_lines_are_skipped)
{
    struct session_file file = parse("corral sessions 1\n"
                                     "colour blue\n"
                                     "session 0x0 " PASSWORD " 1\n"
                                     "session 0x1 " PASSWORD "00 1\n"
                                     "session 0x2 0011 1\n"
                                     "session 0x3 " PASSWORD "\n"
                                     "session 0x4 " PASSWORD " 1\n"
                                     "end\n"
                                     "session 0x5 " PASSWORD " 1\n");

    cr_assert_eq(file.count, 1);
    cr_expect_eq(file.sessions[0].id, 4);
    cr_expect_eq(file.bad_line, 3);
    session_file_deinit(&file);
    /* The writer was killed in the middle of a line. */
    file = parse("corral sessions 1\nsession 0x4 " PASSWORD " 30\n"
                 "session 0x5 " PASSWORD " 3");
    cr_expect_eq(file.count, 1);
    session_file_deinit(&file);
    file = parse("");
    cr_expect_eq(file.count, 0);
}

Test(proto_session_file, bom_crlf_and_extra_whitespace_are_accepted)
{
    struct session_file file =
        parse("\xef\xbb\xbf"
              "corral sessions 1\r\n"
              "session  0xA\t00112233445566778899AABBCCDDEEFF 1 \r\n"
              "end\r\n"
              "session 0x5 " PASSWORD " 1\r\n");

    cr_assert_eq(file.count, 1);
    cr_expect_eq(file.sessions[0].id, 10);
    cr_expect_eq(file.sessions[0].password[15], 0xff);
    cr_expect_eq(file.bad_line, 0);
    session_file_deinit(&file);
}

Test(proto_session_file, file_without_the_expected_header_is_rejected)
{
    static const char *const others[] = {"\n", "corral sessions 10\n",
                                         "precious"};

    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        struct session_file file = {0};

        cr_expect_eq(session_file_parse(slice_from_text(others[i]), &file),
                     ERR_MALFORMED, "%s", others[i]);
    }
}

Test(proto_session_file, adding_a_session_again_replaces_its_entry)
{
    struct session_file file = {0};
    struct saved_session session = {.id = 7, .timeout_ms = 1};

    session_file_add(&file, &session);
    session.timeout_ms = 2;
    session_file_add(&file, &session);
    cr_assert_eq(file.count, 1);
    cr_expect_eq(session_file_find(&file, 7)->timeout_ms, 2);
    cr_expect(session_file_remove(&file, 7));
    cr_expect_not(session_file_remove(&file, 7));
    cr_expect_null(session_file_find(&file, 7));
    session_file_deinit(&file);
}

Test(proto_session_file, command_is_joined_into_one_sanitized_line)
{
    struct session_file file = {0};
    char first[] = "sh", second[] = "-c", third[] = "a b\nc\xc3\xa9";

    session_file_set_command(&file, (char *[]){first, second, third, NULL});
    cr_expect_str_eq(file.command, "sh -c a b?c??");
}
