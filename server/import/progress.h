/* Reports the progress of a long import or export on standard error, with one
 * line every two seconds. */
#ifndef CORRAL_SERVER_IMPORT_PROGRESS_H
#define CORRAL_SERVER_IMPORT_PROGRESS_H

#include <stdint.h>

struct progress {
    int64_t shown_ms; /* time of the last line, or 0 before the first call */
};

/* Prints a progress line if one is due. thousandths is the fraction of the work
 * that is complete, or 0 if that is unknown. */
void progress_show(struct progress *progress, const char *what,
                   unsigned thousandths, uint64_t count, const char *unit);

#endif
