/* Tests of codes, states and events, and of their texts. */
#include <criterion/criterion.h>
#include <stdio.h>

#include <corral/corral.h>

#include "proto/client_op.h"

Test(client_error_codes, error_codes_have_names_and_descriptions)
{
    cr_assert_str_eq(corral_code_name(CORRAL_NO_NODE), "CORRAL_NO_NODE");
    cr_assert_str_eq(corral_code_text(CORRAL_NO_NODE), "no node");
    cr_assert_str_eq(corral_code_name(CORRAL_OK), "CORRAL_OK");
    cr_assert_str_eq(corral_code_text(CORRAL_LOST), "lost ownership");
}

Test(client_error_codes, undefined_codes_are_described_as_unknown)
{
    cr_assert_str_eq(corral_code_text(1), "unknown error code");
    cr_assert_str_eq(corral_code_text(INT32_MIN), "unknown error code");
    cr_assert_str_eq(corral_code_name(-117), "unknown");
}

/* The client passes a server's code on unchanged, so the lists must agree. */
Test(client_error_codes, client_codes_match_the_protocols_error_codes)
{
    static const struct {
        int ours, theirs;
    } pairs[] = {
        {CORRAL_OK, ZK_OK},
        {CORRAL_MARSHALLING_ERROR, ZK_MARSHALLING_ERROR},
        {CORRAL_NO_NODE, ZK_NO_NODE},
        {CORRAL_SESSION_MOVED, ZK_SESSION_MOVED},
        {CORRAL_QUOTA_EXCEEDED, ZK_QUOTA_EXCEEDED},
        {CORRAL_THROTTLED, ZK_THROTTLED_OP},
    };

    for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++) {
        cr_assert_eq(pairs[i].ours, pairs[i].theirs);
    }
#define CODE(name, number, text)                           \
    cr_assert_str_neq(corral_code_name(number), "unknown", \
                      "%d (%s) has no name", number, text);
#include "proto/client_codes.def"
}

/* configure.ac also contains the version number. */
Test(client_error_codes, header_and_library_versions_match)
{
    char text[32];

    snprintf(text, sizeof(text), "%d.%d.%d", CORRAL_VERSION_MAJOR,
             CORRAL_VERSION_MINOR, CORRAL_VERSION_PATCH);
    cr_assert_str_eq(corral_version(), text);
#if CORRAL_VERSION < 1000 || CORRAL_VERSION / 1000000 != CORRAL_VERSION_MAJOR
#error "CORRAL_VERSION does not compare"
#endif
}

Test(client_error_codes, states_and_event_types_have_printable_names)
{
    cr_assert_str_eq(corral_state_text(CORRAL_STATE_LOST), "lost");
    cr_assert_str_eq(corral_state_text((enum corral_state)77), "unknown");
    cr_assert_str_eq(corral_event_text(CORRAL_EVENT_CHILDREN), "children");
    cr_assert_str_eq(corral_event_text((enum corral_event_type)77), "unknown");
}

Test(client_error_codes, predefined_acls_have_the_expected_entries)
{
    cr_assert_eq(corral_acl_open.count, 1);
    cr_assert_eq(corral_acl_open.items[0].perms, CORRAL_PERM_ALL);
    cr_assert_str_eq(corral_acl_open.items[0].scheme, "world");
    cr_assert_str_eq(corral_acl_open.items[0].id, "anyone");
    cr_assert_eq(corral_acl_read.items[0].perms, CORRAL_PERM_READ);
    cr_assert_str_eq(corral_acl_creator.items[0].scheme, "auth");
}
