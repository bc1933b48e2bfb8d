/* Tests how an import handles the counters of sequential znodes. */
#include <criterion/criterion.h>
#include <inttypes.h>

#include "admin/import/parents.h"
#include "admin/json.h"
#include "base/mem.h"

Test(cli_import_parents, next_sequence_number_is_derived_from_the_stat)
{
    struct corral_stat stat = {.cversion = 9, .children_count = 3};

    cr_expect_eq(next_sequence(&stat), 6); /* Six creates and three deletes. */
    stat = (struct corral_stat){.cversion = -1, .children_count = 1};
    cr_expect_eq(next_sequence(&stat), 0); /* The stat of a new "/". */
    /* The sum of creates and deletes has overflowed cversion. */
    stat = (struct corral_stat){.cversion = (int32_t)(4000000000U - 2),
                                .children_count = 2};
    cr_expect_eq(next_sequence(&stat), 2000000000);
}

Test(cli_import_parents, sequence_number_is_parsed_from_the_end_of_a_name)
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

Test(cli_import_parents, target_counter_continues_the_exported_sequence)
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
                            true); /* The counter at export time. */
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
    /* Only the distance from the server's current counter is limited. */
    import_parents_find(&parents, "/empty")->present = 1999999990;
    check_goal(&parents, "/empty", 2000000000, false);
    import_parents_deinit(&parents);
}

Test(cli_import_parents,
     child_names_do_not_override_an_exported_sequence_counter)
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

Test(cli_import_parents, renumbering_preserves_the_order_of_children)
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
    /* This number exceeds the counter, so no server has assigned it. */
    check_rename(&parents, "/q/a-2100000001", "/q/a-2100000001");
    check_rename(&parents, "/other/a-1999999995", "/other/a-1999999995");
    import_parents_deinit(&parents);
}
