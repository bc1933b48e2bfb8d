/* Formats the error messages of the ZooKeeper file parsers. */
#include "proto/apache/error.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/err.h"

int apache_set_error(struct apache_error *error, uint64_t offset,
                     const char *format, ...)
{
    va_list args;

    error->offset = offset;
    va_start(args, format);
    (void)vsnprintf(error->text, sizeof(error->text), format, args);
    va_end(args);
    return ERR_MALFORMED;
}
