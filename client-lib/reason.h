/* The text behind corral_reason(), one for each thread, without paths and data.
 * Written only when a call is refused, so that other calls pay nothing. */
#ifndef CORRAL_CLIENT_REASON_H
#define CORRAL_CLIENT_REASON_H

#include <stdbool.h>
#include <stddef.h>

#define REASON_SIZE 160
#define REASON_NO_SERVER \
    "no server answered for two thirds of the session timeout"
/* Servers return the same error code for both causes. */
#define REASON_NO_ROOM "over a quota, or a server's disk is full"
/* The default jute.maxbuffer of servers. */
#define CLIENT_REQUEST_SIZE 1048575

/* Returns CORRAL_BAD_ARGUMENTS and keeps its reason: a printf format, or "" for
 * none. */
int reason_bad(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* The same for a size above max; `by` names the option or key that sets it. */
int reason_too_big(size_t size, size_t max, const char *by);
/* Like reason_bad(), for a required argument that is NULL. */
int reason_null(const char *argument);
/* Returns OK, or BAD_ARGUMENTS if data is NULL although len is not 0. */
int reason_check_data(const void *data, size_t len);
/* Is the kept reason one of reason_too_big()? */
bool reason_is_size(void);
/* Sets the reason for a request that may have been too large. Apache ZooKeeper
 * refuses such a request by closing the connection. */
void reason_maybe_too_big(size_t size);
bool reason_is_maybe_too_big(void);
/* Keeps text from another thread; "" for none. */
void reason_set(const char *text);

#endif
