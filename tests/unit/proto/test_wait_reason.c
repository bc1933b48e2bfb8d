/* Checks the messages, and the codes, whose names must never change. */
#include <criterion/criterion.h>
#include <string.h>

#include "base/array_size.h"
#include "proto/wait_reason.h"

static const char *const released[] = {"electing",
                                       "elected",
                                       "syncing",
                                       "no_quorum",
                                       "no_quorum_with_data",
                                       "competing_leader",
                                       "corrupt",
                                       "data_lost",
                                       "quorum_data_lost",
                                       "only_copy",
                                       "empty_no_leader",
                                       "empty_bootstrap",
                                       "empty_existing_ensemble",
                                       "empty_peers_joining",
                                       "join_not_added",
                                       "join_peers_empty",
                                       "join_no_peers",
                                       "join_no_leader",
                                       "join_peers_waiting",
                                       "join_synced",
                                       "removed",
                                       "restart_wait",
                                       "imported",
                                       "imports_outdated",
                                       "nothing_imported"};

Test(wait_reason, released_names_round_trip)
{
    cr_assert_eq(ARRAY_SIZE(released), WAIT_CODES_COUNT - 1);
    for (size_t i = 0; i < ARRAY_SIZE(released); i++) {
        cr_expect_str_eq(wait_code_name(wait_code_from_name(released[i])),
                         released[i]);
    }
}

/* Tools treat the first "server." in a reply to hlth as the membership. */
Test(wait_reason, wait_messages_cannot_be_mistaken_for_server_config_lines)
{
    for (size_t i = 0; i < ARRAY_SIZE(released); i++) {
        struct wait_reason reason = {.code = wait_code_from_name(released[i]),
                                     .leader = "1"};
        char text[WAIT_TEXT_SIZE];

        for (int list = 0; list < WAIT_LISTS_COUNT; list++) {
            wait_reason_add_server(&reason, (enum wait_list)list, 2);
        }
        wait_reason_format(&reason, text);
        cr_expect_str_not_empty(text);
        cr_expect_null(strstr(text, "server."), "%s", text);
    }
}

Test(wait_reason, an_unknown_name_has_no_reason_code)
{
    cr_expect_eq(wait_code_from_name("future_code"), WAIT_CODE_NONE);
}

Test(wait_reason, long_lists_are_truncated)
{
    struct wait_reason reason = {.code = WAIT_CODE_NO_QUORUM};
    char text[WAIT_TEXT_SIZE];

    for (uint64_t i = 0; i < 64; i++) {
        wait_reason_add_server(&reason, WAIT_LIST_NOT_VOTING, UINT64_MAX - i);
        wait_reason_add_server(&reason, WAIT_LIST_UNREACHABLE, UINT64_MAX - i);
    }
    wait_reason_format(&reason, text);
    cr_expect_eq(strlen(text), WAIT_TEXT_SIZE - 1);
}
