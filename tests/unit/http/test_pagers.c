/* Tests the rules that the CLI and the gateway apply to history pages. */
#include <criterion/criterion.h>

#include "admin/pagers.h"

Test(history_pager, later_pages_must_come_from_the_same_ensemble)
{
    struct history_pager pager = {.path = "/app"};
    struct corral_page page = {.cluster = "ab12", .next = "token"};

    cr_expect_eq(history_pager_advance(&pager, &page).code, CORRAL_OK);
    cr_expect_str_eq(pager.options.next, "token");
    cr_expect_str_eq(pager.options.cluster, "ab12");
    page.next = NULL;
    cr_expect_eq(history_pager_advance(&pager, &page).code, CORRAL_OK);
    cr_expect_null(pager.options.next);
}

Test(history_pager, page_with_a_znode_outside_the_queried_subtree_is_an_error)
{
    const struct corral_entry entries[] = {{.path = "/app/a"},
                                           {.path = "/apple"}};
    struct history_pager pager = {.path = "/app",
                                  .options.question = CORRAL_HISTORY_STATE};
    struct corral_page page = {.cluster = "ab12",
                               .next = "token",
                               .entries = entries,
                               .entries_count = 1};

    cr_expect_eq(history_pager_advance(&pager, &page).code, CORRAL_OK);
    page.entries_count = 2;
    page = history_pager_advance(&pager, &page);
    cr_expect_eq(page.code, CORRAL_DATA_INCONSISTENCY);
    cr_expect_eq(page.entries_count, 0);
    cr_expect_null(pager.options.next);
}
