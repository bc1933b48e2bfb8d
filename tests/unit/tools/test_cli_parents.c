/* The numbers of sequential nodes in an import. */
#include <criterion/criterion.h>
#include <inttypes.h>

#include "base/mem.h"
#include "client-lib/admin/json.h"
#include "tools/corral/backup/parents.h"

Test(cli_parents, the_next_number_is_known_by_the_stat)
{
    struct corral_stat stat = {.cversion = 9, .children_count = 3};

    cr_expect_eq(next_sequence(&stat), 6); /* six creates, three deletes */
    stat = (struct corral_stat){.cversion = -1, .children_count = 1};
    cr_expect_eq(next_sequence(&stat), 0); /* of "/" when it is new */
    /* Both together have gone around. */
    stat = (struct corral_stat){.cversion = (int32_t)(4000000000U - 2),
                                .children_count = 2};
    cr_expect_eq(next_sequence(&stat), 2000000000);
}

Test(cli_parents, numbers_are_ten_digits_at_the_end)
{
    static const struct {
        const char *name;
        int64_t number;
    } cases[] = {
        {"n-0000000012", 12},         {"0000000012", 12},
        {"n0000000000", 0},           {"x2147483647", INT32_MAX},
        {"x2147483648", 2147483648},  {"n-000000012", -1},
        {"20000000012", 20000000012}, {"00000000012", -1},
        {"n-0000000012x", -1},        {"", -1},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        cr_expect_eq(parse_sequence_number(cases[i].name), cases[i].number,
                     "%s", cases[i].name);
    }
}

static void check_goal(const struct import_parents *parents, const char *path,
                       int64_t goal, bool is_far)
{
    const struct import_parent *parent = import_parents_find(parents, path);

    cr_assert_not_null(parent, "%s", path);
    cr_expect_eq(import_parent_target_counter(parent), goal, "%s: %" PRId64,
                 path, import_parent_target_counter(parent));
    cr_expect_eq(import_parent_exceeds_limit(parent), is_far, "%s", path);
}

Test(cli_parents, a_parent_goes_on_where_it_was)
{
    struct import_parents parents;

    import_parents_init(&parents);
    import_parents_add_node(&parents, "/", -1, true);
    import_parents_add_node(&parents, "/told", 9, true);
    import_parents_add_node(&parents, "/told/n-0000000003", -1, true);
    import_parents_add_node(&parents, "/told/order-1700000000", -1, true);
    import_parents_add_node(&parents, "/old", -1, true);
    import_parents_add_node(&parents, "/old/n-0000000003", -1, true);
    import_parents_add_node(&parents, "/old/n-0000000007", -1, false);
    import_parents_add_node(&parents, "/busy", 9,
                            true); /* as it was exported */
    import_parents_add_node(&parents, "/busy/n-0000000011", -1, true);
    import_parents_add_node(&parents, "/plain", -1, true);
    import_parents_add_node(&parents, "/plain/a", -1, true);
    import_parents_add_node(&parents, "/empty", 2000000000, true);
    check_goal(&parents, "/", 0, false);
    check_goal(&parents, "/told", 9, false);
    check_goal(&parents, "/old", 4, false);
    check_goal(&parents, "/busy", 12, false);
    check_goal(&parents, "/plain", 0, false);
    check_goal(&parents, "/empty", 2000000000, true);
    cr_expect_null(import_parents_find(&parents, "/plain/a"));
    /* What a server has already is no way to go. */
    import_parents_find(&parents, "/empty")->present = 1999999990;
    check_goal(&parents, "/empty", 2000000000, false);
    import_parents_deinit(&parents);
}

Test(cli_parents, names_do_not_override_a_recorded_counter)
{
    static const char *const children[] = {
        "/q/n-2147483648", "/q/2145550123", "/q/time-1766370000",
        "/q/phone-4155551234", "/q/job70000000002"};

    for (size_t i = 0; i < sizeof(children) / sizeof(children[0]); i++) {
        struct import_parents parents;

        import_parents_init(&parents);
        import_parents_add_node(&parents, "/q", 3, false);
        import_parents_add_node(&parents, children[i], -1, true);
        check_goal(&parents, "/q", 3, false);
        import_parents_deinit(&parents);
    }
}

static void check_rename(const struct import_parents *parents, const char *path,
                         const char *wanted)
{
    char *renamed = import_parents_renumber_path(parents, path);

    cr_expect_str_eq(renamed, wanted);
    mem_free(renamed);
}

Test(cli_parents, new_numbers_keep_the_order)
{
    struct import_parents parents;

    import_parents_init(&parents);
    parents.keep_numbers = true;
    import_parents_add_node(&parents, "/q", 2000000000, true);
    import_parents_add_node(&parents, "/q/c-0000000017", -1, true);
    import_parents_add_node(&parents, "/q/b-1999999990", -1, true);
    import_parents_add_node(&parents, "/q/a-1999999995", -1, true);
    import_parents_add_node(&parents, "/q/a-2100000001", -1, true);
    import_parents_add_node(&parents, "/q/a-1999999995/n-1999999995", -1, true);
    check_rename(&parents, "/q/b-1999999990", "/q/b-1999999990");
    import_parent_renumber(import_parents_find(&parents, "/q"));
    check_goal(&parents, "/q", 3, false);
    check_rename(&parents, "/q", "/q");
    check_rename(&parents, "/", "/");
    check_rename(&parents, "/q/b-1999999990", "/q/b-0000000001");
    check_rename(&parents, "/q/c-0000000017", "/q/c-0000000000");
    check_rename(&parents, "/q/a-1999999995/n-1999999995",
                 "/q/a-0000000002/n-1999999995");
    /* No server had given that one yet. */
    check_rename(&parents, "/q/a-2100000001", "/q/a-2100000001");
    check_rename(&parents, "/other/a-1999999995", "/other/a-1999999995");
    import_parents_deinit(&parents);
}
