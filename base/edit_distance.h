/* Measures how similar two names are, to suggest a correction for a typo. */
#ifndef CORRAL_BASE_EDIT_DISTANCE_H
#define CORRAL_BASE_EDIT_DISTANCE_H

#include <stdbool.h>
#include <stddef.h>

#define EDIT_DISTANCE_LEN_MAX 256

/* Returns the Levenshtein distance, ignoring ASCII case. If transpose is true,
 * swapping two adjacent characters counts as one edit. Returns SIZE_MAX if b is
 * longer than EDIT_DISTANCE_LEN_MAX. */
size_t edit_distance(const char *a, const char *b, bool transpose);

#endif
