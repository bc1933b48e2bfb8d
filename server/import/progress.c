/* Prints rate-limited progress messages to standard error. */
#include "server/import/progress.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/clock.h"

enum { INTERVAL_MS = 2000 };

void progress_show(struct progress *progress, const char *what,
                   unsigned thousandths, uint64_t count, const char *unit)
{
    int64_t now_ms = clock_monotonic_ms();

    if (progress->shown_ms == 0) {
        progress->shown_ms = now_ms;
    }
    if (now_ms - progress->shown_ms < INTERVAL_MS) {
        return;
    }
    progress->shown_ms = now_ms;
    if (thousandths > 0) {
        (void)fprintf(stderr, "%s: %u %%, %" PRIu64 " %s\n", what,
                      thousandths / 10, count, unit);
    } else {
        (void)fprintf(stderr, "%s: %" PRIu64 " %s\n", what, count, unit);
    }
}
