/* Tests of the log: which lines are left out, and how they are counted. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "base/log.h"

static time_t later_s; /* than it is */

/* In place of the C library's, for the log. */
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

/* A line that only says how many were left out is none of them. */
Test(base_log_flood, lines_that_come_by_the_thousand_are_counted)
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

Test(base_log_flood, an_event_that_goes_on_costs_ever_fewer_lines)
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
    log_report_suppressed(); /* it has ended */
    cr_assert_eq(count.lines, hour + 1);
    cr_assert_eq(count.lines - 1 + count.suppressed, 36000);
}

Test(base_log_flood, one_event_is_no_reason_to_leave_out_another)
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

Test(base_log_flood, nor_is_one_reason_for_another)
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

Test(base_log_flood, reasons_of_lines_left_out_are_whole)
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

Test(base_log_flood, at_debug_level_each_line_is_there)
{
    struct count count = {0};

    log_set_sink(count_line, &count);
    log_set_level(LOG_DEBUG);
    flood(LOG_DEBUG, 1000);
    log_flush();
    cr_assert_eq(count.lines, 1000);
}

/* Before log_enable_rate_limit(): here a suite without it. */
Test(base_log_start, while_a_program_starts_each_line_is_there)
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

Test(base_log_flood, a_sink_is_told_to_write_what_it_kept)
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
