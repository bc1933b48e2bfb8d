/* Tests the edit distance that typo suggestions use. */
#include <criterion/criterion.h>
#include <stdint.h>
#include <string.h>

#include "base/edit_distance.h"

Test(edit_distance, counts_insertions_deletions_and_substitutions)
{
    cr_expect_eq(edit_distance("", "", false), 0);
    cr_expect_eq(edit_distance("dataDir", "DATADIR", false), 0);
    cr_expect_eq(edit_distance("", "get", false), 3);
    cr_expect_eq(edit_distance("get", "", false), 3);
    cr_expect_eq(edit_distance("kitten", "sitting", false), 3);
}

Test(edit_distance, transposition_counts_as_one_edit_only_if_enabled)
{
    cr_expect_eq(edit_distance("gte", "get", false), 2);
    cr_expect_eq(edit_distance("gte", "get", true), 1);
}

Test(edit_distance, length_limit_applies_only_to_the_second_string)
{
    char name[EDIT_DISTANCE_LEN_MAX + 2] = "";

    memset(name, 'a', EDIT_DISTANCE_LEN_MAX + 1);
    cr_expect_eq(edit_distance("a", name, true), SIZE_MAX);
    cr_expect_eq(edit_distance(name, name + 1, true), 1);
}
