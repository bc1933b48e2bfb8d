/* Structured logging. Each event is written as one line to stderr or to a
 * custom sink:
 *
 *     ts=... level=info event=NAME key=value ...
 *
 * Values that contain a space, quote, control character or non-ASCII byte are
 * quoted and escaped, so that input cannot forge a log line. Use LOG_ERROR only
 * when an operator must act, and LOG_DEBUG for individual requests. Never log
 * session passwords or credentials.
 *
 * The server rate-limits each combination of event and reason (the reason=
 * field). After a burst of LOG_BURST_LINES lines, it writes one line per
 * LOG_LINE_MS, and this interval grows to LOG_LINE_MS_MAX while the event keeps
 * occurring. The next line written reports the number of omitted lines as
 * suppressed=N. Debug lines are never suppressed.
 *
 * Any thread may log, and each line is written with a single call. Settings
 * must be changed before threads are started. */
#ifndef CORRAL_BASE_LOG_H
#define CORRAL_BASE_LOG_H

#include <stdbool.h>

#include "base/slice.h"

enum { LOG_BURST_LINES = 40, LOG_LINE_MS = 1000, LOG_LINE_MS_MAX = 32000 };

enum log_level { LOG_ERROR, LOG_WARN, LOG_INFO, LOG_DEBUG };

/* A function that receives each log line, including its trailing newline. */
typedef void log_sink_fn(void *arg, struct slice line);

void log_set_level(enum log_level level);
enum log_level log_get_level(void);
bool log_enabled(enum log_level level);
/* Enables rate limiting. The server calls this late during startup, so that no
 * configuration warning is suppressed. */
void log_enable_rate_limit(void);
/* Sends log lines to the given function. NULL restores the default, stderr. */
void log_set_sink(log_sink_fn *sink, void *arg);
/* Sets the function that flushes a sink that buffers lines. log_set_sink()
 * clears it. */
void log_set_flush(void (*flush)(void *arg));

/* Reports all suppressed line counts and flushes the sink. Call this before the
 * process exits or writes to stderr directly. */
void log_flush(void);
/* Reports the suppressed line counts of events that have stopped occurring.
 * Call this periodically. */
void log_report_suppressed(void);

/* A log line under construction. A line that exceeds the buffer is truncated
 * and ends in "...". */
struct log_line {
    char text[1024];
    size_t len;
    enum log_level level;
};

void log_begin(struct log_line *line, enum log_level level, const char *event);
void log_text(struct log_line *line, const char *key, const char *value);
void log_slice(struct log_line *line, const char *key, struct slice value);
void log_int(struct log_line *line, const char *key, int64_t value);
/* Writes the finished line, subject to the log level and rate limit. */
void log_end(struct log_line *line);

/* Logs an event with a single string field. */
void log_single_field(enum log_level level, const char *event, const char *key,
                      const char *value);
/* Logs an event whose fields are given as a printf format, such as "key=%d
 * key=%s". The values are not escaped, so they must not come from untrusted
 * input. */
void log_event(enum log_level level, const char *event, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
