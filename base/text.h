/* Comparisons of NUL-terminated strings. */
#ifndef CORRAL_BASE_TEXT_H
#define CORRAL_BASE_TEXT_H

#include <stdbool.h>
#include <string.h>

static inline bool text_starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* Compares two elements of an array of strings, for qsort() and bsearch(). */
static inline int text_compare_elements(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

#endif
