/* Tests the parsing of points in time that users enter. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "client-lib/history/moment_text.h"

#define NOON INT64_C(1769860800000) /* 2026-01-31T12:00:00Z */
#define MINUTE INT64_C(60000)
#define HOUR (60 * MINUTE)

static void in_berlin(void)
{
    cr_assert_eq(setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1), 0);
    tzset();
}

TestSuite(client_moment, .init = in_berlin);

/* The C library would silently treat an unknown time zone as UTC. */
Test(client_moment, local_times_are_rejected_if_the_time_zone_is_unknown)
{
    static const char *const zones[] = {"Europe/Berln", ":Etc/GMT+99", "MEZ"};
    struct moment moment;

    for (size_t i = 0; i < sizeof(zones) / sizeof(*zones); i++) {
        cr_assert_eq(setenv("TZ", zones[i], 1), 0);
        cr_expect_not_null(parse_point_in_time("12:59", NOON, &moment));
        cr_expect_null(parse_point_in_time("12:59Z", NOON, &moment));
        cr_expect_null(parse_point_in_time("5m", NOON, &moment));
    }
    cr_assert_eq(setenv("TZ", "UTC", 1), 0);
    cr_assert_eq(setenv("TZDIR", "/nowhere", 1), 0);
    cr_expect_null(parse_point_in_time("12:59", NOON, &moment));
}

Test(client_moment, relative_and_absolute_time_formats_are_parsed)
{
    static const struct {
        const char *text;
        int64_t from_noon;
    } cases[] = {
        {"90s", -90000},
        {"-5m", -5 * MINUTE},
        {"1h30m", -90 * MINUTE},
        {"2 Days ago", -48 * HOUR},
        {"250ms", -250},
        {" 5 mins\r\n", -5 * MINUTE},
        {"@1769860800.5", 500},
        {"2026-01-31T12:00:00Z", 0},
        {"2026-01-31t12:00:00.123456z", 123},
        {"2026-01-31 13:00:00,250", 250},
        {"2026-01-31 12:00 UTC", 0},
        {"2026-01-31T17:30+05:30", 0},
        {"2026-01-31 08:30:00 -0330", 0},
        {"2026-01-31 14:00 UTC+2", 0},
        {"2026-01-31", -13 * HOUR},
        {"2026-07-01 14:00", 151 * 24 * HOUR},
        {"12:59", -MINUTE},
        {"9:05", -235 * MINUTE},
        {"13:01", MINUTE - 24 * HOUR},
        {"today 13:01", MINUTE},
        {"yesterday 13:00", -24 * HOUR},
        {"yesterday", -37 * HOUR},
        {"00:30+13:00", -30 * MINUTE},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct moment moment;

        cr_assert_null(parse_point_in_time(cases[i].text, NOON, &moment), "%s",
                       cases[i].text);
        cr_expect_eq(moment.kind, CORRAL_AT_TIME, "%s", cases[i].text);
        cr_expect_eq(moment.at - NOON, cases[i].from_noon, "%s", cases[i].text);
    }
}

Test(client_moment, zxids_and_the_keywords_now_and_start_are_parsed)
{
    struct moment moment;

    cr_assert_null(parse_point_in_time("0x1000000aF", NOON, &moment));
    cr_assert(moment.kind == CORRAL_AT_ZXID && moment.at == 0x1000000af);
    cr_assert_null(parse_point_in_time("now", NOON, &moment));
    cr_assert(moment.kind == CORRAL_AT_NOW && moment.at == 0);
    cr_assert_null(parse_point_in_time("start", NOON, &moment));
    cr_assert(moment.kind == CORRAL_AT_START && moment.at == 0);
}

Test(client_moment, invalid_or_ambiguous_times_are_rejected)
{
    static const char *const cases[][2] = {
        {"", "expected a point in time"},
        {"nowhere", "expected a point in time"},
        {"@", "expected a point in time"},
        {"@1769860800000", "expected a point in time"},
        {"5 months", "expected a point in time"},
        {"1h30", "expected a point in time"},
        {"31.01.2026", "expected a point in time"},
        {"12:5", "expected a point in time"},
        {"4294967301", "ambiguous"},
        {"0x", "invalid zxid"},
        {"0x-1", "invalid zxid"},
        {"0x8000000000000000", "invalid zxid"},
        {"0x10000000000000001", "invalid zxid"},
        {"2026-01-31 12:00 CST", "time zone"},
        {"2:30 pm", "time zone"},
        {"12:00+25", "time zone"},
        {"2026-02-30", "does not exist"},
        {"2026-01-31 24:00Z", "does not exist"},
        {"2026-01-31 12:00:61", "does not exist"},
        {"2026-03-29 02:30", "does not exist"},
        {"2026-10-25 02:30", "daylight saving"},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct moment moment;
        const char *wrong = parse_point_in_time(cases[i][0], NOON, &moment);

        cr_expect(wrong != NULL && strstr(wrong, cases[i][1]) != NULL, "%s",
                  cases[i][0]);
    }
}
