/* Tests the membership syntax of /zookeeper/config and of reconfig requests. */
#include <criterion/criterion.h>

#include "proto/members_text.h"

static struct arena *arena;

static void set_up(void)
{
    arena = arena_create(4096);
}

static void tear_down(void)
{
    arena_destroy(arena);
}

TestSuite(proto_members_text, .init = set_up, .fini = tear_down);

static void expect_printed(const char *given, const char *printed)
{
    struct member_list list;
    struct buf out = {0};
    const char *wrong =
        members_text_parse(slice_from_text(given), arena, &list);

    cr_assert_null(wrong, "%s", wrong);
    members_text_print(&list, 0x10000001f, &out);
    buf_append(&out, slice_make("", 1));
    cr_expect_str_eq((const char *)out.data, printed);
    buf_deinit(&out);
}

Test(proto_members_text, config_is_printed_in_zookeeper_format)
{
    expect_printed("server.3=c:1:2:observer;3,server.0=a:1:2;3",
                   "server.0=a:1:2:participant;0.0.0.0:3\n"
                   "server.3=c:1:2:observer;0.0.0.0:3\n"
                   "version=10000001f");
    expect_printed("# a file\nversion=7\n server.1 = a:1:2 \r\n",
                   "server.1=a:1:2:participant\nversion=10000001f");
    expect_printed("group.1=1:2\nserver.1=a:1:2\nserver.2=b:1:2\n"
                   "weight.2=3\nserver.3=c:1:2:observer\n",
                   "server.1=a:1:2:participant\nserver.2=b:1:2:participant\n"
                   "server.3=c:1:2:observer\ngroup.1=1:2\nweight.1=1\n"
                   "weight.2=3\nversion=10000001f");
}

Test(proto_members_text, a_server_with_weight_0_and_no_group_is_an_observer)
{
    expect_printed("server.1=a:1:2,server.2=b:1:2,group.1=1,weight.2=0",
                   "server.1=a:1:2:participant\nserver.2=b:1:2:observer\n"
                   "group.1=1\nweight.1=1\nversion=10000001f");
}

Test(proto_members_text, invalid_config_returns_an_error_message)
{
    static const char *const wrong[] = {
        "some thing",
        "clientPort=2181",
        "server.1=a:1",
        "server.1=a:1:2,server.01=b:1:2",
        "server.256=a:1:2",
        "server.x=a:1:2",
        "server.1=a:1:2,group.1=2",
        "server.1=a:1:2,group.1=1,group.2=1",
        "server.1=a:1:2,server.2=b:1:2,group.1=1",
        "server.1=a:1:2,weight.1=x,group.1=1",
    };
    struct member_list list;

    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        cr_expect_not_null(
            members_text_parse(slice_from_text(wrong[i]), arena, &list), "%s",
            wrong[i]);
    }
}

Test(proto_members_text, version_is_parsed_as_hex_and_defaults_to_zero)
{
    cr_expect_eq(
        members_text_version(SLICE_LITERAL("server.1=a\nversion=1000000Af")),
        0x1000000af);
    cr_expect_eq(members_text_version(SLICE_LITERAL("server.1=a")), 0);
    cr_expect_eq(members_text_version(SLICE_LITERAL("version=xyz")), 0);
}

static struct member member_of(const char *line)
{
    struct member member;

    cr_assert_null(
        members_text_parse_server(slice_from_text(line), arena, &member));
    return member;
}

Test(proto_members_text, servers_with_the_same_host_and_port_conflict)
{
    struct member a = member_of("server.1=a:1:2;a:3");
    struct member same_port = member_of("2=a:4:1");
    struct member other = member_of("2=b:1:2;a:4");
    struct member any = member_of("3=127.0.0.1:1:2;0.0.0.0:3");
    struct member any_too = member_of("4=127.0.0.1:1:2;0.0.0.0:3");
    struct member items[] = {a, any, same_port};

    cr_expect(members_address_conflicts(&a, &(struct member_list){items, 3}));
    cr_expect_not(
        members_address_conflicts(&a, &(struct member_list){items, 2}));
    cr_expect_not(
        members_address_conflicts(&a, &(struct member_list){&other, 1}));
    cr_expect_not(
        members_address_conflicts(&any, &(struct member_list){&any_too, 1}));
}

Test(proto_members_text, member_list_stays_sorted_by_server_id)
{
    struct member two = member_of("2=b:1:2"), one = member_of("1=a:1:2");
    struct member moved = member_of("2=c:1:2");
    struct member_list list = {0};

    list = members_copy_with(&list, &two, arena);
    list = members_copy_with(&list, &one, arena);
    list = members_copy_with(&list, &moved, arena);
    cr_assert_eq(list.count, 2);
    cr_expect_eq(list.items[0].id, 1);
    cr_expect(slice_equal(list.items[1].address, moved.address));
    list = members_copy_without(&list, 1, arena);
    cr_assert_eq(list.count, 1);
    cr_expect_eq(list.items[0].id, 2);
}

static void expect_host(const char *text, uint64_t id, const char *host,
                        const char *expected)
{
    struct buf out = {0};
    bool set =
        members_text_replace_local_host(slice_from_text(text), id, host, &out);

    cr_expect_eq(set, strcmp(text, expected) != 0, "%s", text);
    cr_expect(slice_equal_text(buf_bytes(&out), expected), "%.*s", (int)out.len,
              (const char *)out.data);
    buf_deinit(&out);
}

Test(proto_members_text, wildcard_host_is_replaced_with_a_reachable_host)
{
    expect_host("server.1=0.0.0.0:1:2:participant;0.0.0.0:3\n"
                "server.2=0.0.0.0:1:2:participant\nversion=7",
                1, "a",
                "server.1=a:1:2:participant;0.0.0.0:3\n"
                "server.2=0.0.0.0:1:2:participant\nversion=7");
    expect_host("server.0=[::]:1:2:observer", 256, "fe80::1",
                "server.0=[fe80::1]:1:2:observer");
    expect_host("server.1=b:1:2:participant\ngroup.1=1", 1, "a",
                "server.1=b:1:2:participant\ngroup.1=1");
    expect_host("server.1=127.0.0.1:1:2:participant", 1, "127.0.0.1",
                "server.1=127.0.0.1:1:2:participant");
    expect_host("", 1, "a", "");
}

Test(proto_members_text,
     local_address_is_reported_as_unreachable_in_a_multi_host_config)
{
    static const struct {
        const char *text;
        uint64_t hidden; /* ID of the unreachable server, or 0 */
    } cases[] = {
        {"server.1=a:1:2,server.2=0.0.0.0:1:2,server.3=localhost:1:2", 2},
        {"server.1=a:1:2,server.2=b:1:2;0.0.0.0:3", 0},
        {"server.1=127.0.0.1:1:2,server.2=localhost:3:4", 0}, /* one machine */
        {"server.1=0.0.0.0:1:2", 0},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct member_list list;
        const struct member *hidden;

        cr_assert_null(
            members_text_parse(slice_from_text(cases[i].text), arena, &list));
        hidden = members_find_unreachable(&list);
        cr_expect_eq(hidden == NULL ? 0 : hidden->id, cases[i].hidden, "%s",
                     cases[i].text);
    }
}

Test(proto_members_text, only_a_new_malformed_client_host_is_reported)
{
    static const struct {
        const char *next;
        uint64_t malformed; /* ID of the reported server, or 0 */
    } cases[] = {
        {"server.1=a:1:2;10.0.0.256:3", 1},
        {"server.1=a:1:2,server.3=c:1:2;[1::2::3]:3", 3},
        {"server.1=a:1:2,server.2=b:1:2;10.0.0.257:3", 2},
        {"server.1=a:1:2,server.2=b:1:2:observer;10.0.0.256:3", 0},
        {"server.1=a:1:2;3,server.2=b:1:2;10.0.0.255:3", 0},
        {"server.1=a:1:2;a:3,server.2=b:1:2;[fe80::1%eth0]:3", 0},
    };
    struct member_list now, next;

    cr_assert_null(members_text_parse(
        SLICE_LITERAL("server.1=a:1:2,server.2=b:1:2;10.0.0.256:3"), arena,
        &now));
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct member *member;

        cr_assert_null(
            members_text_parse(slice_from_text(cases[i].next), arena, &next));
        member = members_find_malformed(&next, &now);
        cr_expect_eq(member == NULL ? 0 : member->id, cases[i].malformed, "%s",
                     cases[i].next);
    }
}
