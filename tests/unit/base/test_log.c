/* Tests which lines the log's rate limit suppresses, and how it counts them. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "base/log.h"

static time_t later_s; /* offset that is added to the real time */

/* Overrides the C library's function, so that tests can advance the clock. */
int clock_gettime(clockid_t id, struct timespec *time)
{
    int result = (int)syscall(SYS_clock_gettime, id, time);

    time->tv_sec += later_s;
    return result;
}

struct count {
    size_t lines, suppressed;
};

static void count_line(void *arg, struct slice line)
{
    struct count *count = arg;
    const char *text = (const char *)line.ptr;
    const char *more = memmem(text, line.len, " suppressed=", 12);

    if (memmem(text, line.len, "event=flood", 11) == NULL) {
        return;
    }
    count->lines++;
    count->suppressed += more != NULL ? strtoul(more + 12, NULL, 10) : 0;
}

static void flood(enum log_level level, int lines)
{
    for (int i = 0; i < lines; i++) {
        log_event(level, "flood", "n=%d", i);
    }
}

static void set_up(void)
{
    log_enable_rate_limit();
}

TestSuite(base_log_flood, .init = set_up);

/* The summary line is subtracted, because it is not one of the 3,000 lines. */
Test(base_log_flood, excess_lines_are_suppressed_and_counted)
{
    static const enum log_level levels[] = {LOG_ERROR, LOG_WARN, LOG_INFO};
    struct count count = {0};

    log_set_sink(count_line, &count);
    for (size_t i = 0; i < 3; i++) {
        flood(levels[i], 1000);
    }
    cr_assert_geq(count.lines, LOG_BURST_LINES);
    cr_assert_leq(count.lines, LOG_BURST_LINES + 30);
    log_flush();
    cr_assert_eq(count.lines - 1 + count.suppressed, 3000);
    log_flush();
    log_report_suppressed();
    cr_assert_eq(count.lines - 1 + count.suppressed, 3000);
}

Test(base_log_flood, sustained_event_is_logged_at_a_decreasing_rate)
{
    struct count count = {0};
    size_t minute, hour;

    log_set_sink(count_line, &count);
    for (int i = 0; i < 3600; i++, later_s++) {
        flood(LOG_WARN, 10);
        log_report_suppressed();
        minute = i == 60 ? count.lines : minute;
    }
    hour = count.lines;
    cr_assert_leq(minute, LOG_BURST_LINES + 10);
    cr_assert_leq(hour, LOG_BURST_LINES + 10 + 3600000 / LOG_LINE_MS_MAX);
    later_s += LOG_LINE_MS_MAX / 1000;
    log_report_suppressed(); /* The flood has ended. */
    cr_assert_eq(count.lines, hour + 1);
    cr_assert_eq(count.lines - 1 + count.suppressed, 36000);
}

Test(base_log_flood, each_event_has_its_own_rate_limit)
{
    struct count count = {0};

    log_set_sink(count_line, &count);
    for (int i = 0; i < 1000; i++) {
        log_event(LOG_WARN, "other", "n=%d", i);
    }
    flood(LOG_WARN, LOG_BURST_LINES);
    cr_assert_eq(count.lines, LOG_BURST_LINES);
    cr_assert_eq(count.suppressed, 0);
}

Test(base_log_flood, each_reason_has_its_own_rate_limit)
{
    struct count count = {0};

    log_set_sink(count_line, &count);
    for (int i = 0; i < 1000; i++) {
        log_event(LOG_WARN, "flood", "n=%d reason=\"it says nothing\" by=x", i);
    }
    count = (struct count){0};
    log_event(LOG_WARN, "flood", "reason=\"it says too much\" n=7");
    log_event(LOG_WARN, "flood", "reason=closed n=7");
    log_event(LOG_WARN, "flood", "n=7");
    cr_assert_eq(count.lines, 3);
    cr_assert_eq(count.suppressed, 0);
    log_flush();
    cr_assert_eq(count.lines, 4);
    cr_assert_eq(count.suppressed, 1000 - LOG_BURST_LINES);
}

static void check_quotes(void *arg, struct slice line)
{
    size_t *lines = arg;
    bool open = false;

    for (size_t i = 0; i < line.len; i++) {
        i += line.ptr[i] == '\\' ? 1 : 0;
        open ^= i < line.len && line.ptr[i] == '"';
    }
    cr_expect(!open, "%.*s", (int)line.len, (const char *)line.ptr);
    ++*lines;
}

Test(base_log_flood, suppression_summaries_have_balanced_quotes)
{
    static const char long_one[] =
        "a reason that is longer than what is kept of the names of events that "
        "come by the thousand, and has blanks";
    static const char *const reasons[] = {"a \"b\" c", "ends in \\", long_one};
    size_t lines = 0;

    log_set_sink(check_quotes, &lines);
    for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++) {
        for (int n = 0; n <= LOG_BURST_LINES; n++) {
            struct log_line line;

            log_begin(&line, LOG_WARN, "flood");
            log_text(&line, "reason", reasons[i]);
            log_end(&line);
        }
    }
    lines = 0;
    log_flush();
    cr_assert_eq(lines, 3);
}

Test(base_log_flood, debug_lines_are_not_rate_limited)
{
    struct count count = {0};

    log_set_sink(count_line, &count);
    log_set_level(LOG_DEBUG);
    flood(LOG_DEBUG, 1000);
    log_flush();
    cr_assert_eq(count.lines, 1000);
}

/* This suite does not call log_enable_rate_limit(). */
Test(base_log_start, nothing_is_suppressed_until_the_limit_is_enabled)
{
    struct count count = {0};

    log_set_sink(count_line, &count);
    flood(LOG_WARN, 1000);
    cr_assert_eq(count.lines, 1000);
}

static void note_flush(void *arg)
{
    *(bool *)arg = true;
}

static void drop_line(void *arg, struct slice line)
{
    (void)arg;
    (void)line;
}

Test(base_log_flood, replacing_the_log_sink_removes_the_flush_hook)
{
    bool flushed = false;

    log_set_sink(drop_line, &flushed);
    log_set_flush(note_flush);
    log_flush();
    cr_assert(flushed);
    flushed = false;
    log_set_sink(drop_line, &flushed);
    log_flush();
    cr_assert_not(flushed);
}
