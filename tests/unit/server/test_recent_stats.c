/* Tests of the statistics that cover the last few minutes. */
#include <criterion/criterion.h>

#include "server/recent_stats.h"

#define MINUTE_MS 60000

Test(recent_stats, average_sync_time_stays_high_until_the_disk_is_fast_or_idle)
{
    struct recent_syncs syncs = {0};
    int64_t now_ms = 5 * MINUTE_MS;

    cr_expect_eq(recent_syncs_average_ms(&syncs, now_ms), 0);
    for (int i = 0; i < 30; i++) {
        recent_syncs_add(&syncs, 600, now_ms);
    }
    cr_expect_geq(recent_syncs_average_ms(&syncs, now_ms), 580);
    cr_expect_geq(recent_syncs_average_ms(&syncs, now_ms + MINUTE_MS), 580);
    cr_expect_eq(recent_syncs_average_ms(&syncs, now_ms + MINUTE_MS + 1), 0);
    for (int i = 0; i < 60; i++) {
        recent_syncs_add(&syncs, 0, now_ms);
    }
    cr_expect_eq(recent_syncs_average_ms(&syncs, now_ms), 0);
}

Test(recent_stats, one_slow_sync_has_little_effect_on_the_average)
{
    struct recent_syncs syncs = {0};

    recent_syncs_add(&syncs, 800, 1);
    cr_expect_eq(recent_syncs_average_ms(&syncs, 1), 100);
}

Test(recent_stats, counter_excludes_events_older_than_ten_minutes)
{
    struct recent_count recent = {0};
    int64_t now_ms = 123 * MINUTE_MS;

    /* The first sample is the baseline. */
    recent_count_sample(&recent, 7, now_ms);
    cr_expect_eq(recent_count_get(&recent, 7), 0);
    cr_expect_eq(recent_count_get(&recent, 12), 5);
    for (int minute = 1; minute < RECENT_MINUTES - 1; minute++) {
        recent_count_sample(&recent, 12, now_ms + minute * MINUTE_MS);
        cr_expect_eq(recent_count_get(&recent, 12), 5, "minute %d", minute);
    }
    recent_count_sample(&recent, 12, now_ms + RECENT_MINUTES * MINUTE_MS);
    cr_expect_eq(recent_count_get(&recent, 12), 0);
    recent_count_sample(&recent, 20, now_ms + 500 * MINUTE_MS);
    cr_expect_eq(recent_count_get(&recent, 20), 0);
}
