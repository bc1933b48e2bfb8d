/* Connects base/log.h to a line writer for standard error, or for the log file
 * that replaces it. */
#include "server/log/log_writer.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "server/log/journal.h"
#include "server/log/line_writer.h"

#define LAST_TEXT_MAX 20000 /* large enough for a backtrace */

static bool to_journal; /* set before other threads start */

static size_t format_lost_lines_warning(char *text, uint64_t lines)
{
    struct log_line line;
    size_t prefix = to_journal ? JOURNAL_PREFIX_LEN : 0;

    log_begin(&line, LOG_WARN, "log_lines_lost");
    log_int(&line, "lines", (int64_t)lines);
    if (line.len == 0) { /* the log level suppresses warnings */
        return 0;
    }
    line.text[line.len++] = '\n';
    memcpy(text, JOURNAL_WARNING, prefix);
    memcpy(text + prefix, line.text, line.len);
    return prefix + line.len;
}

/* A single writer suffices, because base/log.h has only one sink. */
static struct line_writer writer = {.fd = STDERR_FILENO,
                                    .queue_size = (size_t)1 << 20,
                                    .lost_line = format_lost_lines_warning,
                                    .on_wakeup = log_report_suppressed,
                                    .what = "log",
                                    .failed = "log_not_reopened"};

void log_writer_put(struct slice lines)
{
    struct buf marked = {0};

    if (to_journal) {
        journal_append(lines, &marked);
        lines = buf_bytes(&marked);
    }
    line_writer_put(&writer, lines);
    buf_deinit(&marked);
}

static void on_log_line(void *arg, struct slice line)
{
    (void)arg;
    log_writer_put(line);
}

void log_writer_flush(const char *text, size_t len)
{
    static atomic_flag used = ATOMIC_FLAG_INIT;
    static char marked[LAST_TEXT_MAX] = JOURNAL_ERROR;

    /* The text reports a crash, so the heap must not be used. */
    if (to_journal && len > 0 && !atomic_flag_test_and_set(&used)) {
        len = min_size(len, sizeof(marked) - JOURNAL_PREFIX_LEN);
        memcpy(marked + JOURNAL_PREFIX_LEN, text, len);
        text = marked;
        len += JOURNAL_PREFIX_LEN;
    }
    line_writer_flush(&writer, text, len);
}

static void on_log_flush(void *arg)
{
    (void)arg;
    log_writer_flush(NULL, 0);
}

int log_writer_start(const char *file)
{
    char *copy = file != NULL ? mem_copy_text(file) : NULL;

    writer.file = copy;
    to_journal = file == NULL && journal_is_connected(STDERR_FILENO);
    if (line_writer_start(&writer) != 0) {
        int err = errno;

        mem_free(copy);
        writer.file = NULL;
        errno = err;
        return -1;
    }
    log_enable_rate_limit();
    log_set_sink(on_log_line, NULL);
    log_set_flush(on_log_flush);
    check_set_writer(log_writer_flush);
    return 0;
}

void log_writer_reopen(void)
{
    line_writer_reopen(&writer);
}
