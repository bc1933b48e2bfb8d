/* Writes the audit log, either to its own file or to the server log. */
#include "server/log/audit.h"

#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/log.h"
#include "base/mem.h"
#include "server/log/line_writer.h"
#include "server/log/log_writer.h"

#define USER_SIZE 64
/* The server can produce the records of a multi faster than the disk accepts
 * them. The queue is large enough for a 1 MB multi if the user name is short.
 */
#define QUEUE_SIZE ((size_t)8 << 20)

static size_t format_lost_lines_record(char *text, uint64_t lines);

static struct line_writer writer = {.fd = -1,
                                    .queue_size = QUEUE_SIZE,
                                    .lost_line = format_lost_lines_record,
                                    .what = "audit",
                                    .failed = "audit_not_reopened"};
static char user[USER_SIZE]; /* empty if auditing is disabled */

static void look_up_process_user(void)
{
    struct passwd entry, *found = NULL;
    char strings[1024];

    if (getpwuid_r(geteuid(), &entry, strings, sizeof(strings), &found) == 0 &&
        found != NULL) {
        (void)snprintf(user, sizeof(user), "%s", entry.pw_name);
    } else { /* the uid has no name, which is common in containers */
        (void)snprintf(user, sizeof(user), "%u", geteuid());
    }
}

int audit_start(const char *file)
{
    if (file != NULL) {
        writer.file = mem_copy_text(file);
        if (line_writer_start(&writer) != 0) {
            return -1;
        }
    }
    look_up_process_user();
    return 0;
}

struct slice audit_user(void)
{
    return user[0] != '\0' ? slice_from_text(user) : (struct slice){NULL, 0};
}

/* Appends the current time in the server log's format, for example
 * "ts=2026-01-31T12:00:00.000Z". */
static void append_time(struct buf *line)
{
    struct timespec now;
    struct tm utc;
    char text[32];

    (void)clock_gettime(CLOCK_REALTIME, &now); /* cannot fail */
    (void)gmtime_r(&now.tv_sec, &utc);
    (void)strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", &utc);
    buf_printf(line, "ts=%s.%03ldZ", text, now.tv_nsec / 1000000);
}

void audit_write_record(struct slice fields)
{
    struct buf line = {0};

    append_time(&line);
    buf_append_text(&line, "\t");
    buf_append(&line, fields);
    buf_append_text(&line, "\n");
    if (writer.file != NULL) {
        line_writer_put(&writer, buf_bytes(&line));
    } else {
        log_writer_put(buf_bytes(&line));
    }
    buf_deinit(&line);
}

void audit_write_server_event(const char *operation, const char *result)
{
    char fields[USER_SIZE + 64];

    if (user[0] != '\0') {
        (void)snprintf(fields, sizeof(fields),
                       "user=%s\toperation=%s\tresult=%s", user, operation,
                       result);
        audit_write_record(slice_from_text(fields));
    }
}

void audit_reopen(void)
{
    if (writer.file != NULL) {
        line_writer_reopen(&writer);
    }
}

void audit_flush(void)
{
    if (writer.file != NULL) {
        line_writer_flush(&writer, NULL, 0);
    }
}

uint64_t audit_lost_count(void)
{
    return line_writer_lost_count(&writer);
}

/* Formats the audit record that reports lost lines. Also logs an error to the
 * server log, because an operator must free disk space. */
static size_t format_lost_lines_record(char *text, uint64_t lines)
{
    struct buf line = {0};
    size_t len;

    log_event(LOG_ERROR, "audit_lines_lost", "lines=%llu",
              (unsigned long long)lines);
    append_time(&line);
    buf_printf(&line, "\tuser=%s\toperation=linesLost\tlines=%llu\n", user,
               (unsigned long long)lines);
    len = line.len;
    memcpy(text, line.data, len);
    buf_deinit(&line);
    return len;
}
