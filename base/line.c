/* Implements incremental formatting into a fixed-size buffer. */
#include "base/line.h"

#include <stdarg.h>
#include <stdio.h>

void line_printf(struct line *line, const char *format, ...)
{
    size_t available = line->len < line->size ? line->size - line->len : 0;
    va_list args;
    int len;

    va_start(args, format);
    len = vsnprintf(available > 0 ? line->text + line->len : NULL, available,
                    format, args);
    va_end(args);
    line->len += len > 0 ? (size_t)len : 0;
}
