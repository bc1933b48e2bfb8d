/* Tests the search conditions of the find operation. */
#include <criterion/criterion.h>

#include "proto/find.h"

static bool glob(const char *pattern, const char *name)
{
    return find_glob_matches(slice_from_text(pattern), slice_from_text(name));
}

Test(find, patterns_match_as_in_a_shell)
{
    cr_assert(glob("", ""));
    cr_assert(glob("*", ""));
    cr_assert(glob("*", "abc"));
    cr_assert(glob("abc", "abc"));
    cr_assert(glob("a*c", "abbc"));
    cr_assert(glob("a*", "a"));
    cr_assert(glob("*b*", "abc"));
    cr_assert(glob("*ab", "aab"));
    cr_assert(glob("*a*b*c", "xaxbxbxcxc"));
    cr_assert(glob("a?c", "abc"));
    cr_assert(glob("?", "\xc3\xa4")); /* one character */
    cr_assert(glob("?", "\xff"));     /* invalid UTF-8 */
    cr_assert(glob("\\*", "*"));
    cr_assert(glob("a\\", "a\\"));
    cr_assert_not(glob("", "a"));
    cr_assert_not(glob("a", ""));
    cr_assert_not(glob("abc", "abcd"));
    cr_assert_not(glob("abcd", "abc"));
    cr_assert_not(glob("a*c", "abcd"));
    cr_assert_not(glob("*a*b", "ba"));
    cr_assert_not(glob("?", ""));
    cr_assert_not(glob("??", "\xc3\xa4"));
    cr_assert_not(glob("\\*", "a"));
}

Test(find, bracket_expressions_match_one_character)
{
    cr_assert(glob("[abc]", "b"));
    cr_assert(glob("[a-c]x", "bx"));
    cr_assert(glob("[!a-c]", "d"));
    cr_assert(glob("[^a]", "b"));
    cr_assert(glob("[]a]", "]"));
    cr_assert(glob("[a-]", "-"));
    cr_assert(glob("[\\]]", "]"));
    cr_assert(glob("[\xc3\xa4-\xc3\xb6]", "\xc3\xa5"));
    cr_assert(glob("*[0-9]", "job-7"));
    cr_assert(glob("[ab", "[ab")); /* unterminated bracket expression */
    cr_assert_not(glob("[a-c]", "d"));
    cr_assert_not(glob("[!a-c]", "b"));
    cr_assert_not(glob("[a-c]", ""));
    cr_assert_not(glob("[a-c]", "ab"));
}

Test(find, name_ending_in_ten_digits_is_sequential)
{
    cr_assert(find_is_sequential(SLICE_LITERAL("job-0000000001")));
    cr_assert(find_is_sequential(SLICE_LITERAL("0000000001")));
    cr_assert(find_is_sequential(SLICE_LITERAL("a-2147483648")));
    cr_assert_not(find_is_sequential(SLICE_LITERAL("job-000000001")));
    cr_assert_not(find_is_sequential(SLICE_LITERAL("0000000001a")));
    cr_assert_not(find_is_sequential(SLICE_LITERAL("")));
}

/* Each FAILS() case violates one condition while the other conditions hold. */
Test(find, all_conditions_must_hold)
{
    const struct zk_stat stat = {.ctime = 100,
                                 .mtime = 200,
                                 .ephemeral_owner = 7,
                                 .data_length = 10,
                                 .num_children = 3};
    struct zk_find_request all, one;

    find_request_init(&all, SLICE_LITERAL("/"));
#define MATCHES(request) \
    find_matches(request, SLICE_LITERAL("job"), ZK_FIND_EPHEMERAL, &stat)
#define FAILS(condition) \
    one = all;           \
    one.condition;       \
    cr_assert_not(MATCHES(&one), #condition)
    cr_assert(MATCHES(&all));
    all.kinds = ZK_FIND_EPHEMERAL | ZK_FIND_TTL;
    all.name = SLICE_LITERAL("j*");
    all.owner = 7;
    all.size_min = all.size_max = 10;
    all.children_min = 3;
    all.created_from = all.created_to = 100;
    all.changed_from = all.changed_to = 200;
    cr_assert(MATCHES(&all));
    FAILS(kinds = ZK_FIND_TTL);
    FAILS(kinds |= ZK_FIND_SEQUENTIAL);
    FAILS(name = SLICE_LITERAL("i*"));
    FAILS(owner = 8);
    FAILS(size_min = 11);
    FAILS(size_max = 9);
    FAILS(children_min = 4);
    FAILS(created_from = 101);
    FAILS(created_to = 99);
    FAILS(changed_from = 201);
    FAILS(changed_to = 199);
}

Test(find, an_unreadable_znode_can_match_only_by_name)
{
    struct zk_find_request request;

    find_request_init(&request, SLICE_LITERAL("/"));
#define KNOWN find_matches(&request, SLICE_LITERAL("job"), 0, NULL)
    cr_assert(KNOWN);
    request.name = SLICE_LITERAL("j*");
    cr_assert(KNOWN);
    request.name = SLICE_LITERAL("i*");
    cr_assert_not(KNOWN);
    request.name = SLICE_LITERAL("");
    request.size_max = 1000;
    cr_assert_not(KNOWN);
    request.size_max = INT64_MAX;
    request.text = SLICE_LITERAL("x");
    cr_assert_not(KNOWN);
}

Test(find, text_is_found_anywhere_in_the_data)
{
    struct zk_find_request request = {.text = SLICE_LITERAL("needle")};

    cr_assert(find_has_text(&request, SLICE_LITERAL("a needle")));
    cr_assert(find_has_text(&request, SLICE_LITERAL("\0needle\0")));
    cr_assert_not(find_has_text(&request, SLICE_LITERAL("needl")));
    cr_assert_not(find_has_text(&request, (struct slice){0}));
    request.text = SLICE_LITERAL("");
    cr_assert(find_has_text(&request, (struct slice){0}));
}
