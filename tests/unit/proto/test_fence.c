/* Tests the names of the znodes that store subtree ACLs (fences). */
#include <criterion/criterion.h>

#include "proto/fence.h"
#include "proto/path.h"

static struct arena *arena;

static void begin(void)
{
    arena = arena_create(4096);
}

static void end(void)
{
    arena_destroy(arena);
}

TestSuite(proto_subtree_acl, .init = begin, .fini = end);

static bool reads_back(struct slice path, enum fence_kind kind)
{
    struct slice node = fence_node_path(path, kind, arena), read;
    enum fence_kind read_kind;

    cr_assert(path_is_valid(node));
    cr_assert(slice_equal_text(path_parent(node), FENCES_PATH));
    return fence_name_parse(path_name(node), arena, &read, &read_kind) &&
           slice_equal(read, path) && read_kind == kind;
}

Test(proto_subtree_acl, znode_name_is_the_percent_encoded_path)
{
    static const char *const paths[] = {
        "/", "/a/b", "/%2F", "/%", "/try:x", "/k\xc3\xa4se", "/zookeepers"};

    cr_expect(slice_equal_text(
        fence_node_path(SLICE_LITERAL("/a/5%"), FENCE_TRIAL, arena),
        "/zookeeper/fences/try:%2Fa%2F5%25"));
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        cr_expect(reads_back(slice_from_text(paths[i]), FENCE_ENFORCED));
        cr_expect(reads_back(slice_from_text(paths[i]), FENCE_TRIAL));
    }
}

Test(proto_subtree_acl, non_canonical_names_and_reserved_paths_are_rejected)
{
    static const char *const names[] = {
        "",           "shop",         "%2fshop",
        "%2Fshop%2F", "%2F%73hop",    "%2Fa%2",
        "try:",       "try:try:%2Fa", "%2Fzookeeper",
        "%2F%2Fa",    "%2F..",        "%2Fzookeeper%2Fquota"};
    struct slice path;
    enum fence_kind kind;

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        cr_expect_not(
            fence_name_parse(slice_from_text(names[i]), arena, &path, &kind),
            "%s", names[i]);
    }
}

Test(proto_subtree_acl, path_over_the_length_limit_is_rejected)
{
    uint8_t path[FENCE_PATH_MAX + 1];

    memset(path, '%', sizeof(path));
    path[0] = '/';
    cr_expect(reads_back(slice_make(path, FENCE_PATH_MAX), FENCE_TRIAL));
    cr_expect_not(reads_back(slice_make(path, sizeof(path)), FENCE_TRIAL));
}
