/* Reports a failed CHECK and aborts. */
#include "base/check.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/portable.h"

static void (*writer)(const char *text, size_t len);

void check_set_writer(void (*write)(const char *text, size_t len))
{
    writer = write;
}

_Noreturn void check_failed(const char *expr, const char *file, int line,
                            const char *func)
{
    char text[16384];
    size_t len = (size_t)snprintf(
        text, sizeof(text) / 2,
        "level=error event=check_failed expr=\"%s\" at=%s:%d in=%s\n", expr,
        file, line, func);

    if (len >= sizeof(text) / 2) {
        len = sizeof(text) / 2 - 1;
    }
    len += portable_backtrace(text + len, sizeof(text) - len);
    if (writer != NULL) {
        writer(text, len);
    } else {
        /* Ignore errors, because there is nowhere else to report them. */
        (void)!write(STDERR_FILENO, text, len);
    }
    abort();
}
