/* Detects the journal, and translates log levels to syslog priorities. */
#include "server/log/journal.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/array_size.h"

bool journal_is_connected(int fd)
{
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): corrald never sets variables */
    const char *stream = getenv("JOURNAL_STREAM");
    struct stat status;
    char ours[48];

    if (stream == NULL || fstat(fd, &status) != 0) {
        return false;
    }
    (void)snprintf(ours, sizeof(ours), "%ju:%ju", (uintmax_t)status.st_dev,
                   (uintmax_t)status.st_ino);
    return strcmp(stream, ours) == 0;
}

/* Returns the journal priority prefix for a log line. Reads the level only from
 * the field after the timestamp, so that text from a client cannot choose the
 * priority. */
static const char *priority_prefix(struct slice line)
{
    static const struct {
        const char *field, *prefix;
    } levels[] = {{" level=error ", JOURNAL_ERROR},
                  {" level=warn ", JOURNAL_WARNING},
                  {" level=debug ", "<7>"}};
    size_t at = 0;

    while (at < line.len && line.ptr[at] > ' ') {
        at++;
    }
    for (size_t i = 0; i < ARRAY_SIZE(levels); i++) {
        if (slice_starts_with(slice_after(line, at),
                              slice_from_text(levels[i].field))) {
            return levels[i].prefix;
        }
    }
    return JOURNAL_INFO;
}

void journal_append(struct slice lines, struct buf *out)
{
    while (lines.len > 0) {
        const uint8_t *end = memchr(lines.ptr, '\n', lines.len);
        struct slice line = slice_make(
            lines.ptr, end != NULL ? (size_t)(end - lines.ptr) + 1 : lines.len);

        buf_append_text(out, priority_prefix(line));
        buf_append(out, line);
        lines = slice_after(lines, line.len);
    }
}
