/* Moments of the history as people write them: for corral and the gateway. Not
 * exported. */
#ifndef CORRAL_CLIENT_MOMENT_TEXT_H
#define CORRAL_CLIENT_MOMENT_TEXT_H

#include <corral/history.h>

struct moment {
    enum corral_moment kind;
    int64_t at;
};

#define MOMENT_EXAMPLES \
    "10m, 14:30, '2026-01-31 14:30', 2026-01-31T14:30:00Z, or a zxid: 0x..."

/* Reads "now", "start", a zxid ("0x1f"), an age ("90s", "1h30m", "2 days ago"),
 * seconds since 1970 ("@1769869800"), or a date, a time of day, or both
 * ("yesterday 14:30", "2026-01-31T14:30:00.5+01:00"). A time without a zone is
 * the process's local time; without a date it is the last such time up to
 * now_ms. Returns NULL, or static text that says what is wrong. */
const char *moment_parse(const char *text, int64_t now_ms,
                         struct moment *moment);

#endif
