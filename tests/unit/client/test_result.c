/* Tests the conversion of server replies to the results that callers
 * receive. */
#include <criterion/criterion.h>

#include "client-lib/find_nodes.h"
#include "client-lib/result.h"

static const struct zk_stat stat = {
    .czxid = 1,
    .mzxid = 2,
    .ctime = 3,
    .mtime = 4,
    .version = 5,
    .cversion = 6,
    .aversion = 7,
    .ephemeral_owner = UINT64_C(0x8000000000000009),
    .data_length = 10,
    .num_children = 11,
    .pzxid = 12,
};

static void stat_is_right(const struct corral_stat *seen)
{
    cr_assert_not_null(seen);
    cr_assert_eq(seen->czxid, 1);
    cr_assert_eq(seen->mzxid, 2);
    cr_assert_eq(seen->ctime, 3);
    cr_assert_eq(seen->mtime, 4);
    cr_assert_eq(seen->version, 5);
    cr_assert_eq(seen->cversion, 6);
    cr_assert_eq(seen->aversion, 7);
    cr_assert_eq((uint64_t)seen->ephemeral_owner, UINT64_C(0x8000000000000009));
    cr_assert_eq(seen->data_length, 10);
    cr_assert_eq(seen->children_count, 11);
    cr_assert_eq(seen->pzxid, 12);
}

/* Converts the reply and copies the result, which tests both functions. The
 * caller must free the copy. */
static struct corral_result *seen(const struct client_reply *reply,
                                  size_t chroot_len)
{
    struct arena *arena = arena_create(64);
    struct corral_result result, *copy;

    result_from_reply(reply, chroot_len, arena, &result);
    copy = result_copy(&result);
    arena_destroy(arena);
    return copy;
}

Test(client_result, get_data_result_has_the_data_and_stat)
{
    uint8_t bytes[] = {'d', 0, 'x'};
    struct client_reply reply = {
        .op = ZK_OP_GET_DATA,
        .zxid = 99,
        .data = {.data = slice_make(bytes, sizeof(bytes)), .stat = stat}};
    struct corral_result *result = seen(&reply, 0);

    memset(bytes, 0, sizeof(bytes));
    cr_assert_eq(result->code, CORRAL_OK);
    cr_assert_eq(result->zxid, 99);
    cr_assert_eq(result->data_len, 3);
    cr_assert_eq(memcmp(result->data, "d\0x", 3), 0);
    stat_is_right(result->stat);
    cr_assert_null(result->path);
    cr_assert_null(result->names);
    cr_assert_null(result->acl);
    cr_assert_null(result->parts);
    corral_result_free(result);
}

Test(client_result, null_data_and_empty_data_are_distinct)
{
    uint8_t byte = 0;
    struct client_reply none = {.op = ZK_OP_GET_DATA};
    struct client_reply empty = {.op = ZK_OP_GET_DATA,
                                 .data.data = slice_make(&byte, 0)};
    struct corral_result *result = seen(&none, 0);

    cr_assert_null(result->data);
    corral_result_free(result);
    result = seen(&empty, 0);
    cr_assert_not_null(result->data);
    cr_assert_eq(result->data_len, 0);
    corral_result_free(result);
}

Test(client_result, error_result_has_only_a_code)
{
    struct client_reply reply = {.op = ZK_OP_CREATE2, .code = ZK_NO_NODE};
    struct corral_result *result;

    memset(&reply.path_stat, 0xff, sizeof(reply.path_stat)); /* never read */
    result = seen(&reply, 3);
    cr_assert_eq(result->code, CORRAL_NO_NODE);
    cr_assert_null(result->path);
    cr_assert_null(result->stat);
    corral_result_free(result);
    reply.code = 12345; /* Unknown codes are passed through. */
    result = seen(&reply, 3);
    cr_assert_eq(result->code, 12345);
    corral_result_free(result);
}

static void created(const char *path, size_t chroot_len, const char *expected)
{
    struct client_reply reply = {
        .op = ZK_OP_CREATE2,
        .path_stat = {.path = slice_from_text(path), .stat = stat}};
    struct corral_result *result = seen(&reply, chroot_len);

    cr_assert_str_eq(result->path, expected);
    stat_is_right(result->stat);
    corral_result_free(result);
}

Test(client_result, chroot_is_stripped_from_paths)
{
    created("/a/b", 0, "/a/b");
    created("/a/b", 2, "/b");
    created("/a", 2, "/");
}

Test(client_result, paths_outside_the_chroot_are_unchanged)
{
    created("/", 2, "/");
    created("", 2, "");
    created("/ab", 2, "/ab");
    created("/a", 0, "/a");
}

Test(client_result, set_data_returns_a_stat_and_sync_returns_a_path)
{
    struct client_reply set = {.op = ZK_OP_SET_DATA, .stat = stat};
    struct client_reply sync = {.op = ZK_OP_SYNC,
                                .path.path = slice_from_text("/a/x")};
    struct corral_result *result = seen(&set, 0);

    stat_is_right(result->stat);
    corral_result_free(result);
    result = seen(&sync, 2);
    cr_assert_str_eq(result->path, "/x");
    cr_assert_null(result->stat);
    corral_result_free(result);
}

Test(client_result, get_children_result_has_the_names_and_stat)
{
    struct slice names[] = {slice_from_text("x"), slice_from_text(""),
                            slice_from_text("yz")};
    struct client_reply reply = {
        .op = ZK_OP_GET_CHILDREN2,
        .children2 = {.names = names, .names_count = 3, .stat = stat}};
    struct corral_result *result = seen(&reply, 2);

    cr_assert_eq(result->names_count, 3);
    cr_assert_str_eq(result->names[0], "x");
    cr_assert_str_eq(result->names[1], "");
    cr_assert_str_eq(result->names[2], "yz");
    stat_is_right(result->stat);
    corral_result_free(result);
    reply.children2.names_count = 0;
    result = seen(&reply, 2);
    cr_assert_eq(result->names_count, 0);
    corral_result_free(result);
}

Test(client_result, children_page_reports_the_number_of_remaining_children)
{
    struct slice names[] = {slice_from_text("x"), slice_from_text("yz")};
    struct client_reply reply = {
        .op = ZK_OP_CHILDREN_PAGE,
        .page = {.names = names, .names_count = 2, .stat = stat, .left = 7}};
    struct corral_result *result = seen(&reply, 2);

    cr_assert_eq(result->names_count, 2);
    cr_assert_str_eq(result->names[1], "yz");
    cr_assert_eq(result->number, 7);
    stat_is_right(result->stat);
    corral_result_free(result);
}

Test(client_result, find_result_has_the_znodes_and_their_subtree_totals)
{
    struct zk_found nodes[] = {{.path = slice_from_text("/a/x"),
                                .kind = ZK_FIND_TTL,
                                .stat = stat,
                                .nodes = 3,
                                .bytes = INT64_C(1) << 40},
                               {.path = slice_from_text("/a"), .nodes = 1}};
    struct client_reply reply = {
        .op = ZK_OP_FIND,
        .find = {.walk = 9, .visited = 5, .nodes = nodes, .nodes_count = 2}};
    struct corral_result *result = seen(&reply, 2);

    cr_assert_eq(found_page(result).walk, 9);
    cr_assert_eq(found_page(result).visited, 5);
    cr_assert_eq(result->parts_count, 2);
    cr_assert_str_eq(result->parts[0].path, "/x");
    cr_assert_eq(found_node(&result->parts[0]).kind, ZK_FIND_TTL);
    cr_assert_eq(found_node(&result->parts[0]).nodes, 3);
    cr_assert_eq(found_node(&result->parts[0]).bytes, INT64_C(1) << 40);
    stat_is_right(result->parts[0].stat);
    cr_assert_str_eq(result->parts[1].path, "/");
    cr_assert_null(result->parts[1].stat); /* not readable */
    corral_result_free(result);
}

Test(client_result, ephemerals_outside_the_chroot_are_left_out)
{
    struct slice paths[] = {slice_from_text("/a/x"), slice_from_text("/ab/x"),
                            slice_from_text("/a"), slice_from_text("/"),
                            slice_from_text("/a/y")};
    struct client_reply reply = {.op = ZK_OP_GET_EPHEMERALS,
                                 .names = {.names = paths, .names_count = 5}};
    struct corral_result *result = seen(&reply, 2);

    cr_assert_eq(result->names_count, 3);
    cr_assert_str_eq(result->names[0], "/x");
    cr_assert_str_eq(result->names[1], "/");
    cr_assert_str_eq(result->names[2], "/y");
    corral_result_free(result);
    result = seen(&reply, 0);
    cr_assert_eq(result->names_count, 5);
    corral_result_free(result);
}

Test(client_result, get_acl_and_whoami_results_have_acl_entries)
{
    struct zk_acl acl[] = {
        {.perms = 31,
         .id = {slice_from_text("world"), slice_from_text("anyone")}},
        {.perms = 1, .id = {slice_from_text("ip"), slice_make(NULL, 0)}}};
    struct zk_client_info info = {slice_from_text("ip"),
                                  slice_from_text("127.0.0.1")};
    struct client_reply get = {
        .op = ZK_OP_GET_ACL, .acl = {.acl = acl, .acl_count = 2, .stat = stat}};
    struct client_reply who = {.op = ZK_OP_WHO_AM_I,
                               .infos = {.infos = &info, .infos_count = 1}};
    struct corral_result *result = seen(&get, 0);

    cr_assert_eq(result->acl_count, 2);
    cr_assert_eq(result->acl[0].perms, CORRAL_PERM_ALL);
    cr_assert_str_eq(result->acl[0].scheme, "world");
    cr_assert_str_eq(result->acl[0].id, "anyone");
    cr_assert_str_eq(result->acl[1].id, "");
    stat_is_right(result->stat);
    corral_result_free(result);
    result = seen(&who, 0);
    cr_assert_eq(result->acl_count, 1);
    cr_assert_eq(result->acl[0].perms, 0);
    cr_assert_str_eq(result->acl[0].scheme, "ip");
    cr_assert_str_eq(result->acl[0].id, "127.0.0.1");
    corral_result_free(result);
}

Test(client_result, get_all_children_number_result_has_the_count)
{
    struct client_reply reply = {.op = ZK_OP_GET_ALL_CHILDREN_NUMBER,
                                 .value.value = 42};
    struct corral_result *result = seen(&reply, 0);

    cr_assert_eq(result->number, 42);
    corral_result_free(result);
}

Test(client_result, successful_multi_has_a_result_for_each_operation)
{
    struct client_reply parts[] = {
        {.op = ZK_OP_CREATE2,
         .path_stat = {.path = slice_from_text("/a/n"), .stat = stat}},
        {.op = ZK_OP_SET_DATA, .stat = stat},
        {.op = ZK_OP_DELETE},
        {.op = ZK_OP_CHECK}};
    struct client_reply reply = {.op = ZK_OP_MULTI,
                                 .multi = {.parts = parts, .count = 4}};
    struct corral_result *result = seen(&reply, 2);

    cr_assert_eq(result->code, CORRAL_OK);
    cr_assert_eq(result->parts_count, 4);
    cr_assert_str_eq(result->parts[0].path, "/n");
    stat_is_right(result->parts[0].stat);
    stat_is_right(result->parts[1].stat);
    cr_assert_null(result->parts[2].stat);
    corral_result_free(result);
}

Test(client_result, a_multi_that_failed_has_the_code_of_the_failing_part)
{
    struct client_reply parts[] = {
        {.op = ZK_OP_ERROR, .code = ZK_OK},
        {.op = ZK_OP_ERROR, .code = ZK_NO_NODE},
        {.op = ZK_OP_ERROR, .code = ZK_RUNTIME_INCONSISTENCY}};
    struct client_reply reply = {.op = ZK_OP_MULTI,
                                 .multi = {.parts = parts, .count = 3}};
    struct corral_result *result = seen(&reply, 0);

    cr_assert_eq(result->code, CORRAL_NO_NODE);
    cr_assert_eq(result->parts[0].code, CORRAL_OK);
    cr_assert_eq(result->parts[1].code, CORRAL_NO_NODE);
    cr_assert_eq(result->parts[2].code, CORRAL_RUNTIME_INCONSISTENCY);
    corral_result_free(result);
}

Test(client_result, multi_read_has_a_separate_code_for_each_operation)
{
    struct slice name = slice_from_text("x");
    struct client_reply parts[] = {
        {.op = ZK_OP_ERROR, .code = ZK_NO_NODE},
        {.op = ZK_OP_GET_CHILDREN, .names = {.names = &name, .names_count = 1}},
        {.op = ZK_OP_GET_DATA,
         .data = {.data = slice_from_text("d"), .stat = stat}}};
    struct client_reply reply = {.op = ZK_OP_MULTI_READ,
                                 .multi = {.parts = parts, .count = 3}};
    struct corral_result *result = seen(&reply, 0);

    cr_assert_eq(result->code, CORRAL_OK);
    cr_assert_eq(result->parts[0].code, CORRAL_NO_NODE);
    cr_assert_str_eq(result->parts[1].names[0], "x");
    cr_assert_eq(result->parts[2].data_len, 1);
    stat_is_right(result->parts[2].stat);
    corral_result_free(result);
}
