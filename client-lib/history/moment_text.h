/* Parses user-supplied points in time for the command-line tool and the HTTP
 * gateway. The shared library does not export this function. */
#ifndef CORRAL_CLIENT_MOMENT_TEXT_H
#define CORRAL_CLIENT_MOMENT_TEXT_H

#include <corral/history.h>

struct moment {
    enum corral_moment kind;
    int64_t at;
};

#define MOMENT_EXAMPLES                                                        \
    "10m, 14:30, '2026-01-31 14:30', 2026-01-31T14:30:00Z, or a zxid such as " \
    "0x1a"

/* Parses a point in time in one of these formats:
 *
 * - "now" or "start"
 * - a zxid: "0x1f"
 * - an age: "90s", "1h30m", "2 days ago"
 * - seconds since the Unix epoch: "@1769869800"
 * - a date, a time of day, or both: "yesterday 14:30",
 *   "2026-01-31T14:30:00.5+01:00"
 *
 * A time without a zone is in the process's local time zone. A time without a
 * date means its most recent occurrence up to now_ms. Returns NULL on success,
 * or a static error message. */
const char *parse_point_in_time(const char *text, int64_t now_ms,
                                struct moment *moment);

#endif
