/* Assertions that remain enabled in release builds. A failed CHECK indicates a
 * bug in Corral, and aborting is safer than serving wrong data. Never use CHECK
 * to validate external input or data read from disk. */
#ifndef CORRAL_BASE_CHECK_H
#define CORRAL_BASE_CHECK_H

#include <stddef.h>

/* Writes the failed condition, its source location and a backtrace to stderr,
 * and then aborts. */
_Noreturn void check_failed(const char *expr, const char *file, int line,
                            const char *func);

/* Redirects the report of a failed CHECK to a function, because writing to
 * stderr may block. NULL restores stderr. Call this before starting any
 * thread. */
void check_set_writer(void (*write)(const char *text, size_t len));

#define CHECK(expr)                                            \
    do {                                                       \
        if (__builtin_expect(!(expr), 0)) {                    \
            check_failed(#expr, __FILE__, __LINE__, __func__); \
        }                                                      \
    } while (0)

#define UNREACHABLE() check_failed("unreachable", __FILE__, __LINE__, __func__)

#endif
