/* Parses sizes in bytes that may have a unit. */
#ifndef CORRAL_BASE_BYTE_SIZE_H
#define CORRAL_BASE_BYTE_SIZE_H

#include <stdbool.h>
#include <stdint.h>

/* Describes the accepted forms, for an error message after "expected". */
#define BYTE_SIZE_FORMS                                                     \
    "a size such as 1000, 512M or 1.5GiB (the units are k, M and G, which " \
    "may be followed by i, B or iB)"

/* Parses a size such as "1000", "64k", "512Mi" or "1.5GiB". All units are
 * powers of 1024. A fraction needs a unit, and is rounded down to whole bytes.
 * Returns false and leaves *bytes unchanged if the text is invalid. */
bool byte_size_parse(const char *text, int64_t *bytes);

#endif
