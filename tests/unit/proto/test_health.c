/* Tests the codec of the health report with every row of its table. */
#include <criterion/criterion.h>
#include <string.h>

#include "proto/health.h"

/* A report in which every field is present. */
static const char all_fields[] =
#define NUMBER(name, visibility, description) #name "\t7\n"
#define BOOL(name, visibility, description) #name "\t1\n"
#define TEXT(name, size, visibility, description) #name "\t1, 2\n"
#include "proto/health.def"
    ;

/* Returns the names of the fields that are hidden from the audience. The caller
 * must free the buffer. */
static struct buf list_hidden_fields(enum health_audience audience)
{
    struct buf text = {0}, hidden = {0};
    struct health_report report;

    health_report_parse(&report, all_fields);
    health_report_restrict(&report, audience);
    health_report_print(&report, NULL, &text);
#define NUMBER(name, visibility, description) \
    buf_append_text(                          \
        &hidden,                              \
        health_find_number(buf_text(&text), #name "\t") > 0 ? "" : #name " ");
#define BOOL NUMBER
#define TEXT(name, size, visibility, description) \
    NUMBER(name, visibility, description)
#include "proto/health.def"
    buf_deinit(&text);
    return hidden;
}

Test(health_report, every_field_survives_a_round_trip)
{
    struct health_report report;
    struct buf text = {0};

    health_report_parse(&report, all_fields);
    health_report_print(&report, NULL, &text);
    cr_expect_str_eq(buf_text(&text), all_fields);
    buf_deinit(&text);
}

Test(health_report, a_missing_number_differs_from_zero)
{
    struct health_report report;

    health_report_parse(&report, "server\t1\nfuture\t1\ndisk_low\t0\n");
    cr_expect_eq(report.disk_low, 0);
    cr_expect_eq(report.data_complete, HEALTH_UNKNOWN);
}

#define FOR_TRUSTED                                                 \
    "connections_full connected_voters synced_voters client_ports " \
    "learner_lag_ms lag_limit_ms disputed_servers corrupt_servers " \
    "non_member_list "

Test(health_report, each_audience_sees_only_its_fields)
{
    static const char *const expected[] = {
        [HEALTH_PUBLIC] =
            FOR_TRUSTED "auth_mismatch_servers "
                        "port_mismatch_servers version_mismatch_servers ",
        [HEALTH_WAITING] = FOR_TRUSTED,
        [HEALTH_TRUSTED] = "connections_full ",
        [HEALTH_OPERATOR] = ""};

    for (int audience = HEALTH_PUBLIC; audience <= HEALTH_OPERATOR;
         audience++) {
        struct buf hidden = list_hidden_fields((enum health_audience)audience);

        cr_expect_str_eq(buf_text(&hidden), expected[audience]);
        buf_deinit(&hidden);
    }
}
