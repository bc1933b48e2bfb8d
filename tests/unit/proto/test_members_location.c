/* Tests of the comparison between configured and recorded addresses. */
#include <criterion/criterion.h>

#include "base/array_size.h"
#include "proto/members_location.h"
#include "proto/members_text.h"

#define OTHERS ",server.2=b:1:2,server.3=c:1:2"

static struct member_list parse(const char *text, struct arena *arena)
{
    struct member_list list;

    cr_assert_null(members_text_parse(slice_from_text(text), arena, &list));
    return list;
}

Test(members_location, only_an_address_that_names_a_machine_is_evidence)
{
    static const struct {
        const char *configured, *recorded;
        bool same;
    } cases[] = {
        {"server.1=a:1:2", "server.1=a:1:2" OTHERS, true},
        {"server.1=a:1:2:observer;9" OTHERS, "server.1=a:1:2" OTHERS, true},
        {"server.1=x:1:2" OTHERS, "server.1=a:1:2" OTHERS, false},
        {"server.1=a:1:3" OTHERS, "server.1=a:1:2" OTHERS, false},
        {"server.1=A.b:1:2", "server.1=a.B.:1:2", true},
        {"server.1=a.b:1:2", "server.1=a.bc:1:2", false},
        {"server.1=[FD00:0:0:0:0:0:0:1]:1:2", "server.1=[fd00::1]:1:2", true},
        {"server.1=[fd00::2]:1:2", "server.1=[fd00::1]:1:2", false},
        {"server.1=[fe80::1%a]:1:2", "server.1=[fe80::1%b]:1:2", false},
        {"server.1=[0:0:0:0:0:0:0:0]:1:2" OTHERS, "server.1=a:1:2" OTHERS,
         true},
        {"server.1=x:1:2", "server.1=a:1:2", false},
        {"server.1=0.0.0.0:1:2" OTHERS, "server.1=a:1:2" OTHERS, true},
        {"server.1=a:1:2" OTHERS, "server.1=0.0.0.0:1:2" OTHERS, true},
        {"server.1=0.0.0.0:1:2", "server.1=a:1:2", true},
        {"server.1=0.0.0.0:1:2", "server.1=a:1:2" OTHERS, false},
        {"server.1=0.0.0.0:1:2", "server.1=0.0.0.0:1:2" OTHERS, false},
        {"server.1=[::]:1:2,server.2=y:1:2", "server.1=[::]:1:2" OTHERS, false},
        {"server.1=localhost:1:2", "server.1=localhost:1:2" OTHERS, false},
        {"server.1=a:1:2" OTHERS, "server.2=b:1:2", true},
        {"server.1=a:1:2,server.2=y:1:2", "server.2=b:1:2", false},
    };
    struct arena *arena = arena_create(4096);

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct member_list configured = parse(cases[i].configured, arena);
        struct member_list recorded = parse(cases[i].recorded, arena);

        cr_expect_eq(members_same_location(&configured, &recorded, 1),
                     cases[i].same, "case %zu", i);
    }
    arena_destroy(arena);
}

Test(members_location, relocation_keeps_the_votes_and_no_former_address)
{
    struct arena *arena = arena_create(4096);
    struct member_list configured =
        parse("server.1=x:3:4:observer;5,server.4=z:3:4", arena);
    struct member_list recorded = parse(
        "server.1=a:1:2,server.2=b:1:2;b:3,group.1=1:2,weight.1=2", arena);
    struct member_list moved = members_relocate(&configured, &recorded, arena);

    cr_assert_eq(moved.count, 2);
    cr_expect_eq(members_hash_voters(&moved), members_hash_voters(&recorded));
    cr_expect(slice_equal_text(moved.items[0].address,
                               "x:3:4:participant;0.0.0.0:5"));
    cr_expect(slice_equal_text(moved.items[1].address,
                               "unknown.invalid:1:2:participant"));
    arena_destroy(arena);
}
