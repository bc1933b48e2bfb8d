/* Tests zkCli.sh aliases, suggestions for typos, and member list parsing. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "admin/members.h"
#include "tools/corral/names.h"

Test(cli_names, zkcli_aliases_are_recognized_regardless_of_case)
{
    cr_expect_str_eq(cli_alias_find("getAllChildrenNumber")->words, "count");
    cr_expect_str_eq(cli_alias_find("RMR")->words, "deleteall");
    cr_expect_null(cli_alias_find("redo")->words);
    cr_expect_not_null(cli_alias_find("redo")->hint);
    cr_expect_null(cli_alias_find("get"));
    cr_expect(cli_is_zkcli_option("-server"));
    cr_expect_not(cli_is_zkcli_option("-s"));
    cr_expect_not(cli_is_zkcli_option("--server"));
}

Test(cli_names, edit_distance_counts_typing_errors)
{
    static const struct {
        const char *a, *b;
        size_t distance;
    } cases[] = {
        {"", "", 0},        {"get", "get", 0},   {"gte", "get", 1},
        {"GET", "get", 0},  {"gt", "get", 1},    {"gett", "get", 1},
        {"", "get", 3},     {"abcd", "badc", 2}, {"create", "crate", 1},
        {"sync", "stat", 3}};

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        cr_expect_eq(cli_edit_distance(cases[i].a, cases[i].b),
                     cases[i].distance, "%s %s", cases[i].a, cases[i].b);
        cr_expect_eq(cli_edit_distance(cases[i].b, cases[i].a),
                     cases[i].distance, "%s %s", cases[i].b, cases[i].a);
    }
    cr_expect_eq(cli_edit_distance("get", "a name that is longer than any is"),
                 SIZE_MAX);
}

Test(cli_names, only_similar_command_names_are_suggested)
{
    cr_expect_lt(cli_suggestion_distance("gte", "get"),
                 cli_suggestion_distance("gte", "set"));
    cr_expect_neq(cli_suggestion_distance("del", "delete"), SIZE_MAX);
    cr_expect_neq(cli_suggestion_distance("epehmerlas", "ephemerals"),
                  SIZE_MAX);
    cr_expect_eq(cli_suggestion_distance("nope", "get"), SIZE_MAX);
    cr_expect_eq(cli_suggestion_distance("x", "ls"), SIZE_MAX);
    cr_expect_eq(cli_suggestion_distance("frobnicate", "reconfig"), SIZE_MAX);
}

Test(cli_members, config_lines_are_converted_to_a_member_list)
{
    char text[] =
        "# ours\n server.1 = a:1:2;3 \nversion=7\nServer.2=b:1:2\t\n"
        "authProvider.1=x\n#server.3=c:1:2\ngroup.1=1:2\nweight.2=3\n";

    cr_expect_null(members_text_to_list(text));
    cr_expect_str_eq(text,
                     "server.1=a:1:2;3,server.2=b:1:2,group.1=1:2,weight.2=3");
}

/* A server that is missing from the list would be removed from the ensemble. */
Test(cli_members, misspelled_member_line_is_reported)
{
    static const char *const lines[] = {"sever.2=b:1:2", "server2=b:1:2",
                                        "server-2 = b:1:2", "gruop.1=1:2",
                                        "wieght.2: 3"};

    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        char text[64];
        const char *wrong;

        (void)snprintf(text, sizeof(text), "server.1=a:1:2\n%s\nx=1", lines[i]);
        wrong = members_text_to_list(text);
        cr_assert_not_null(wrong, "%s", lines[i]);
        cr_expect_str_eq(wrong, lines[i]);
    }
}

Test(cli_members, client_addresses_are_extracted_from_server_lines)
{
    struct buf out = {0};

    cr_expect_eq(members_client_addresses(
                     "server.1=a:2888:3888:participant;2181\n"
                     "server.2=b:2888:3888:observer;0.0.0.0:2182\r\n"
                     "server.3=b:2888:3888;10.0.0.3:2183\n"
                     "server.4=[::4]:2888:3888;[::]:2184\n"
                     "version=100000000",
                     "x:1/app", false, &out),
                 4);
    cr_expect(slice_equal_text(buf_bytes(&out),
                               "a:2181,b:2182,10.0.0.3:2183,[::4]:2184"),
              "%.*s", (int)out.len, (const char *)out.data);
    buf_deinit(&out);
}

static void expect_clients(const char *members, const char *given, bool tls,
                           const char *wanted)
{
    struct buf out = {0};

    (void)members_client_addresses(members, given, tls, &out);
    cr_expect(slice_equal_text(buf_bytes(&out), wanted), "%.*s", (int)out.len,
              (const char *)out.data);
    buf_deinit(&out);
}

Test(cli_members, host_without_closing_bracket_is_skipped)
{
    expect_clients("server.1=[::1:1:2;2181\nserver.2=[::2]:1:2;2182\n"
                   "server.3=[::3:1:2;2183",
                   "x:1", false, "[::2]:2182");
}

Test(cli_members, tls_addresses_are_used_only_by_tls_clients)
{
    const char *lines = "server.1=a:1:2;0.0.0.0:2181;0.0.0.0:2281\n"
                        "server.300=b:1:2;2182;c:2282\n";

    expect_clients(lines, "a:2181", false, "a:2181,b:2182");
    expect_clients(lines, "a:2281", true, "a:2281,c:2282");
    cr_expect_eq(members_find_server_id(lines, "b:2182"), 300);
    cr_expect_eq(members_find_server_id(lines, "c:2282"), 300);
    cr_expect(members_contain_address(lines, "a:2181"));
    cr_expect(members_contain_address(lines, "a:2281"));
}

Test(cli_members, only_the_role_field_makes_a_server_an_observer)
{
    static const struct {
        const char *line;
        size_t voters;
    } cases[] = {
        {"server.1=a:1:2", 1},
        {"server.1=a:1:2:observer", 0},
        {"server.1=a:1:2:observer\r\nversion=1", 0},
        {"server.1=[::1]:1:2:observer;[::1]:2181", 0},
        {"server.1=a:1:2|b:1:2:observer;2181", 0},
        {"server.1=a:1:2:Observer|b:1:2", 0},
        {"server.1=observer:1:2:participant;observer:2181", 1},
        {"server.1=[::observer]:1:2:participant", 1},
        {"server.1=a:1:2:participant;[::observer]:2181", 1},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        cr_expect_eq(members_count_voters(cases[i].line), cases[i].voters, "%s",
                     cases[i].line);
    }
}

Test(cli_members, wildcard_address_is_replaced_by_a_usable_host)
{
    expect_clients("server.1=0.0.0.0:1:2;0.0.0.0:2181\nserver.2=b:1:2;2182\n",
                   "a", false, "a:2181,b:2182");
    expect_clients("server.1=0.0.0.0:1:2;a:2181\nserver.2=b:1:2;2181\n", "b",
                   false, "a:2181,b:2181");
    expect_clients("server.1=[::]:1:2;2182\n", "[::1]:2182", false,
                   "[::1]:2182");
}

/* A typical zoo.cfg sets clientPort and has no client ports in server lines. */
Test(cli_members, missing_client_ports_are_taken_from_the_connect_string)
{
    const char *lines = "server.1=a:2888:3888\nserver.2=b:2888:3888\n"
                        "server.3=[::3]:2888:3888\n";
    const char *plain = "server.1=a:1:2;2181\nserver.2=b:1:2;2181\n";

    expect_clients(lines, "b:2182", false, "a:2182,b:2182,[::3]:2182");
    expect_clients(lines, "a:2181,[::3]:2183", false,
                   "a:2181,b:2181,[::3]:2183");
    expect_clients(lines, "x:1,y:2,z:3", false, "x:1,y:2,z:3");
    expect_clients("server.1=a:3:4\nserver.2=c:1:2;2182\n", "a", false,
                   "a:2181,c:2182");
    /* The lines list only plaintext ports, so TLS uses the given port. */
    expect_clients(plain, "a:2281", true, "a:2281,b:2281");
    expect_clients(plain, "a:2181", true, "a:2181,b:2181");
    expect_clients("", "a:2181/app", false, "a:2181/app");
}

Test(cli_members, announced_ports_complete_the_lines_without_a_client_port)
{
    static const char members[] =
        "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2;7\n";
    static const char *const cases[][2] = {
        {"1=5, 2=6;8, 3=9",
         "server.1=a:1:2;5\nserver.2=b:1:2;6;8\nserver.3=c:1:2;7\n"},
        {"1=4, 2=6", members}, /* Port 5 is forwarded to port 4. */
        {"2=;8", "server.1=a:1:2\nserver.2=b:1:2;;8\nserver.3=c:1:2;7\n"},
        {"2=x:6", members},
        {"2=65536", members},
        {"2=b 6, x, 1=", members}};

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct buf out = {0};

        members_add_client_ports(members, cases[i][0], 1, 5, &out);
        cr_expect_str_eq(buf_text(&out), cases[i][1]);
        buf_deinit(&out);
    }
}
