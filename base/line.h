/* Builds a line of text incrementally in a buffer that the caller provides. As
 * with snprintf(), output that does not fit is discarded but still counted. */
#ifndef CORRAL_BASE_LINE_H
#define CORRAL_BASE_LINE_H

#include <stddef.h>

struct line {
    /* The output buffer of `size` bytes, including space for the NUL. */
    char *text;
    size_t size;
    size_t len; /* Length of the untruncated text, which may exceed `size`. */
};

void line_printf(struct line *line, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
