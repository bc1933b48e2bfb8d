/* Maintains the thread-local error message, called the reason, that
 * corral_reason() returns. Messages do not contain the request's path or data.
 * They are formatted only when a call fails, so successful calls incur no cost.
 */
#ifndef CORRAL_CLIENT_REASON_H
#define CORRAL_CLIENT_REASON_H

#include <stdbool.h>
#include <stddef.h>

#define REASON_SIZE 160
#define REASON_NO_SERVER \
    "no server confirmed the session for two thirds of its timeout"
/* The cause of a failure while an expired session is being replaced. */
#define REASON_EXPIRED "the session expired, and the client is replacing it"
/* The message for a write that was rejected for lack of space. It names two
 * causes, because servers return the same error code for an exceeded quota and
 * for a full disk. */
#define REASON_NO_SPACE \
    "a quota is exceeded or a server's disk or memory is full"
#define REASON_FOREIGN_QUEUE \
    "the queue of a PUT operation must be a handle of the same client"
/* The default jute.maxbuffer of servers. */
#define CLIENT_REQUEST_SIZE 1048575

/* Distinguishes failures that have the same result code. */
enum reason_cause {
    REASON_OTHER,
    REASON_TOO_BIG,            /* see reason_too_big() */
    REASON_POSSIBLY_OVERSIZED, /* see reason_set_possibly_oversized() */
    REASON_LOCK_WAIT,          /* see lock_wait.h */
    REASON_LOST_LOCK,          /* see lost_locks.h */
    REASON_SECURITY_OPTIONS,   /* The TLS or SASL options are unusable. */
};

struct reason {
    enum reason_cause cause;
    char text[REASON_SIZE];
};

/* Sets the reason from a printf format, which may be "", and returns
 * CORRAL_BAD_ARGUMENTS. */
int reason_bad_arguments(const char *format, ...)
    __attribute__((format(printf, 1, 2)));
/* Like reason_bad_arguments(), for a size that exceeds max. `by` names the
 * option or configuration key that sets the limit. */
int reason_too_big(size_t size, size_t max, const char *by);
/* Like reason_bad_arguments(), for a required argument that is NULL. */
int reason_null_argument(const char *argument);
/* Returns OK, or BAD_ARGUMENTS if data is NULL although len is not 0. */
int reason_check_data_not_null(const void *data, size_t len);
/* Sets the reason for a request that may have been too large. Apache ZooKeeper
 * refuses such a request by closing the connection. */
void reason_set_possibly_oversized(size_t size);
/* Sets this thread's reason to a copy of text. Pass "" to clear it. The cause
 * is reset unless the text is unchanged, as when a caller passes on the reason
 * in a public result, which has no field for the cause. */
void reason_set(const char *text);
/* Sets the cause of the reason that has just been set. */
void reason_set_cause(enum reason_cause cause);
enum reason_cause reason_cause(void);
/* These functions carry a reason across other calls or to another thread. */
struct reason reason_save(void);
void reason_restore(const struct reason *saved);

#endif
