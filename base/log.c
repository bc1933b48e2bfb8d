/* Formats log lines and rate-limits repeated events. */
#include "base/log.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"

#define LIMITERS_MAX 128

/* Size of a rate limiter key, which is an event name and its reason, such as:
 * peer_refused reason="no hello". Longer keys are shortened. */
enum { NAME_SIZE = 120 };

/* The rate limiter for one combination of event and reason. */
struct rate_limiter {
    /* The event and reason, or an empty string if the entry is unused. */
    char name[NAME_SIZE];
    enum log_level level;
    /* Time at which the event may again log a full burst of lines. Each line
     * written moves this time forward by interval_ms. */
    int64_t refilled_at_ms;
    /* Minimum interval between lines after the initial burst of lines has been
     * written. The interval doubles while lines are being suppressed. */
    int64_t interval_ms;
    int64_t suppressed_at_ms; /* Time at which a line was last suppressed. */
    uint64_t suppressed;
};

static _Atomic enum log_level level_max = LOG_INFO;
static bool limited;
static log_sink_fn *sink_fn;
static void *sink_arg;
static void (*flush_fn)(void *arg);
/* Protects the array of rate limiters. */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct rate_limiter limiters[LIMITERS_MAX];

void log_set_level(enum log_level level)
{
    atomic_store_explicit(&level_max, level, memory_order_relaxed);
}

enum log_level log_get_level(void)
{
    return atomic_load_explicit(&level_max, memory_order_relaxed);
}

bool log_enabled(enum log_level level)
{
    return level <= log_get_level();
}

void log_enable_rate_limit(void)
{
    limited = true;
}

void log_set_sink(log_sink_fn *sink, void *arg)
{
    sink_fn = sink;
    sink_arg = arg;
    flush_fn = NULL;
}

void log_set_flush(void (*flush)(void *arg))
{
    flush_fn = flush;
}

static void write_line(struct log_line *line)
{
    /* append_bytes() always leaves space for the newline. */
    line->text[line->len++] = '\n';
    if (sink_fn != NULL) {
        sink_fn(sink_arg, slice_make(line->text, line->len));
    } else if (write(STDERR_FILENO, line->text, line->len) < 0) {
        /* Ignore errors, because there is nowhere else to report them. */
        return;
    }
}

static const char *level_text(enum log_level level)
{
    switch (level) {
        case LOG_ERROR:
            return "error";
        case LOG_WARN:
            return "warn";
        case LOG_INFO:
            return "info";
        case LOG_DEBUG:
            return "debug";
    }
    return "?";
}

static void write_line_prefix(struct log_line *line, const char *event)
{
    struct timespec now;
    struct tm utc;
    char stamp[32];

    (void)clock_gettime(CLOCK_REALTIME, &now);
    (void)gmtime_r(&now.tv_sec, &utc);
    (void)strftime(stamp, sizeof(stamp), "%Y-%m-%dT%H:%M:%S", &utc);
    line->len = (size_t)snprintf(
        line->text, sizeof(line->text), "ts=%s.%03ldZ level=%s event=%s", stamp,
        now.tv_nsec / 1000000, level_text(line->level), event);
}

void log_begin(struct log_line *line, enum log_level level, const char *event)
{
    line->len = 0;
    line->level = level;
    if (log_enabled(level)) {
        write_line_prefix(line, event);
    }
}

/* Appends text to a log line, truncating it if necessary. The last five bytes
 * of the buffer are reserved for "..." and the newline. */
static void append_bytes(struct log_line *line, const char *text, size_t len)
{
    size_t capacity = sizeof(line->text) - 5;

    if (line->len >= capacity) {
        return;
    }
    if (len > capacity - line->len) {
        len = capacity - line->len;
        memcpy(line->text + line->len, text, len);
        memcpy(line->text + line->len + len, "...", 3);
        line->len += len + 3;
        return;
    }
    memcpy(line->text + line->len, text, len);
    line->len += len;
}

static void append_key(struct log_line *line, const char *key)
{
    append_bytes(line, " ", 1);
    append_bytes(line, key, strlen(key));
    append_bytes(line, "=", 1);
}

static bool needs_no_quoting(uint8_t c)
{
    return c > ' ' && c < 0x7f && c != '"' && c != '\\' && c != '=';
}

static void append_quoted(struct log_line *line, struct slice value)
{
    append_bytes(line, "\"", 1);
    for (size_t i = 0; i < value.len; i++) {
        uint8_t c = value.ptr[i];
        char escaped[8];

        if (c == '"' || c == '\\') {
            int len = snprintf(escaped, sizeof(escaped), "\\%c", c);

            append_bytes(line, escaped, (size_t)len);
        } else if (c >= ' ' && c < 0x7f) {
            append_bytes(line, (const char *)&value.ptr[i], 1);
        } else {
            int len = snprintf(escaped, sizeof(escaped), "\\x%02x", c);

            append_bytes(line, escaped, (size_t)len);
        }
    }
    append_bytes(line, "\"", 1);
}

void log_slice(struct log_line *line, const char *key, struct slice value)
{
    bool plain = value.len > 0;

    if (line->len == 0) {
        return;
    }
    append_key(line, key);
    for (size_t i = 0; i < value.len && plain; i++) {
        plain = needs_no_quoting(value.ptr[i]);
    }
    if (plain) {
        append_bytes(line, (const char *)value.ptr, value.len);
    } else {
        append_quoted(line, value);
    }
}

void log_text(struct log_line *line, const char *key, const char *value)
{
    log_slice(line, key, slice_from_text(value));
}

void log_int(struct log_line *line, const char *key, int64_t value)
{
    char text[32];
    int len = snprintf(text, sizeof(text), "%" PRId64, value);

    if (line->len > 0) {
        append_key(line, key);
        append_bytes(line, text, (size_t)len);
    }
}

/* Returns the length of the field value at the start of the string, including
 * the quotes if append_quoted() wrote it. */
static size_t field_value_length(const char *value)
{
    size_t len = 1;

    if (value[0] != '"') {
        return strcspn(value, " ");
    }
    while (value[len] != '\0' && value[len] != '"') {
        len += value[len] == '\\' && value[len + 1] != '\0' ? 2 : 1;
    }
    return value[len] == '"' ? len + 1 : len;
}

/* Extracts the rate limiter key, which is the event and reason, from a
 * formatted line. */
static void get_rate_limit_key(struct log_line *line, char name[NAME_SIZE])
{
    const char *event, *reason;
    size_t len, reason_len = 0;

    line->text[line->len] =
        '\0'; /* append_bytes() always leaves space for the NUL. */
    event = strstr(line->text, " event=") + 7;
    reason = strstr(event, " reason=");
    len = strcspn(event, " ");
    if (reason != NULL) {
        reason_len = 8 + field_value_length(reason + 8);
    }
    if (len + reason_len >= NAME_SIZE) {
        /* The key would be too long, so omit the reason. Truncating the reason
         * would leave an unclosed quote. */
        reason_len = 0;
    }
    (void)snprintf(name, NAME_SIZE, "%.*s%.*s", (int)len, event,
                   (int)reason_len, reason != NULL ? reason : "");
}

/* Returns the rate limiter for a key, reusing an idle entry if the key is new.
 * Returns NULL if all entries are busy, in which case the line is not limited.
 * The caller must hold the mutex. */
static struct rate_limiter *find_rate_limiter(const char *name, int64_t now_ms)
{
    struct rate_limiter *unused = NULL;

    for (size_t i = 0; i < LIMITERS_MAX; i++) {
        if (strcmp(limiters[i].name, name) == 0) {
            return &limiters[i];
        }
        if (limiters[i].suppressed == 0 &&
            limiters[i].refilled_at_ms <= now_ms) {
            unused = &limiters[i];
        }
    }
    if (unused != NULL) {
        memcpy(unused->name, name, NAME_SIZE);
        unused->interval_ms = LOG_LINE_MS;
    }
    return unused;
}

/* Applies the rate limit to a line. Returns false if the line is suppressed.
 * Otherwise sets *suppressed to the number of similar lines suppressed before
 * it. */
static bool rate_limit_allows(struct log_line *line, uint64_t *suppressed)
{
    int64_t now_ms = clock_monotonic_ms();
    char name[NAME_SIZE];
    struct rate_limiter *limiter;
    bool may = true;

    get_rate_limit_key(line, name);
    (void)pthread_mutex_lock(&mutex); /* Locking a default mutex cannot fail. */
    limiter = find_rate_limiter(name, now_ms);
    if (limiter != NULL) {
        limiter->level = line->level;
        if (limiter->refilled_at_ms < now_ms) {
            limiter->refilled_at_ms = now_ms;
            limiter->interval_ms = LOG_LINE_MS;
        }
        may = limiter->refilled_at_ms - now_ms <=
              (LOG_BURST_LINES - 1) * (int64_t)LOG_LINE_MS;
        if (may) {
            if (limiter->suppressed > 0 &&
                limiter->interval_ms < LOG_LINE_MS_MAX) {
                limiter->interval_ms *= 2;
            }
            limiter->refilled_at_ms += limiter->interval_ms;
            *suppressed = limiter->suppressed;
            limiter->suppressed = 0;
        } else {
            limiter->suppressed_at_ms = now_ms;
            limiter->suppressed++;
        }
    }
    (void)pthread_mutex_unlock(&mutex);
    return may;
}

void log_end(struct log_line *line)
{
    uint64_t suppressed = 0;

    if (line->len == 0 || (limited && line->level != LOG_DEBUG &&
                           !rate_limit_allows(line, &suppressed))) {
        return;
    }
    if (suppressed > 0) {
        log_int(line, "suppressed", (int64_t)suppressed);
    }
    write_line(line);
}

void log_single_field(enum log_level level, const char *event, const char *key,
                      const char *value)
{
    struct log_line line;

    log_begin(&line, level, event);
    log_text(&line, key, value);
    log_end(&line);
}

void log_event(enum log_level level, const char *event, const char *format, ...)
{
    struct log_line line;
    char text[512];
    va_list args;
    int len;

    log_begin(&line, level, event);
    if (line.len == 0) {
        return;
    }
    va_start(args, format);
    len = vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    if (len > 0) {
        append_bytes(&line, " ", 1);
        append_bytes(&line, text,
                     (size_t)len < sizeof(text) ? (size_t)len
                                                : sizeof(text) - 1);
    }
    log_end(&line);
}

/* ---- Reporting suppressed lines ---- */

/* Logs the number of suppressed lines for each event that has been quiet for
 * its current interval, or for every event if `all` is true. */
static void report_suppressed_lines(bool all)
{
    int64_t now_ms = clock_monotonic_ms();

    for (size_t i = 0; i < LIMITERS_MAX; i++) {
        struct rate_limiter limiter;

        /* Locking a default mutex cannot fail. */
        (void)pthread_mutex_lock(&mutex);
        limiter = limiters[i];
        if (limiter.suppressed > 0 &&
            (all || now_ms - limiter.suppressed_at_ms >= limiter.interval_ms)) {
            limiters[i].suppressed = 0;
        } else {
            limiter.suppressed = 0;
        }
        (void)pthread_mutex_unlock(&mutex);
        if (limiter.suppressed > 0) {
            struct log_line line = {.level = limiter.level};

            write_line_prefix(&line, limiter.name);
            log_int(&line, "suppressed", (int64_t)limiter.suppressed);
            write_line(&line);
        }
    }
}

void log_report_suppressed(void)
{
    report_suppressed_lines(false);
}

void log_flush(void)
{
    report_suppressed_lines(true);
    if (flush_fn != NULL) {
        flush_fn(sink_arg);
    }
}
