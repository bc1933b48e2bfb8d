/* Shows people on standard error that a long run goes on: a line each two
 * seconds. */
#ifndef CORRAL_SERVER_IMPORT_PROGRESS_H
#define CORRAL_SERVER_IMPORT_PROGRESS_H

#include <stdint.h>

struct progress {
    int64_t shown_ms; /* 0: nothing was called yet */
};

/* thousandths: of the work; 0: unknown. */
void progress_show(struct progress *progress, const char *what,
                   unsigned thousandths, uint64_t count, const char *unit);

#endif
