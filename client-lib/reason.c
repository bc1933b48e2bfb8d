/* Stores the error message of each thread's most recent failed call. */
#include "client-lib/reason.h"

#include <corral/corral.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* The prefix of reason_too_big() messages. */
#define TOO_BIG "request too large: "
#define MAYBE_TOO_BIG "the request may exceed the server's jute.maxbuffer: "

static _Thread_local char reason[REASON_SIZE];

const char *corral_reason(void)
{
    return reason;
}

int reason_bad_arguments(const char *format, ...)
{
    va_list args;

    va_start(args, format);
    (void)vsnprintf(reason, sizeof(reason), format, args);
    va_end(args);
    return CORRAL_BAD_ARGUMENTS;
}

int reason_too_big(size_t size, size_t max, const char *by)
{
    return reason_bad_arguments(TOO_BIG "%zu bytes, but the limit is %zu (%s)",
                                size, max, by);
}

int reason_null_argument(const char *argument)
{
    return reason_bad_arguments("%s must not be NULL", argument);
}

int reason_check_data_not_null(const void *data, size_t len)
{
    return data == NULL && len > 0
               ? reason_bad_arguments("the data is NULL, but its length is %zu",
                                      len)
               : CORRAL_OK;
}

bool reason_is_too_big(void)
{
    return strncmp(reason, TOO_BIG, strlen(TOO_BIG)) == 0;
}

void reason_set_possibly_oversized(size_t size)
{
    (void)reason_bad_arguments(MAYBE_TOO_BIG "%zu bytes", size);
}

bool reason_is_possibly_oversized(void)
{
    return strncmp(reason, MAYBE_TOO_BIG, strlen(MAYBE_TOO_BIG)) == 0;
}

void reason_set(const char *text)
{
    size_t len = strnlen(text, sizeof(reason) - 1);

    memmove(reason, text, len);
    reason[len] = '\0';
}
