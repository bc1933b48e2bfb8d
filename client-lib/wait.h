/* Blocks a thread until an asynchronous call is answered.
 *
 * The wait is a cancellation point. The waiter is therefore on the heap, and
 * callbacks never write to the caller's memory: after a cancellation the call
 * continues in the background, and its result is discarded. */
#ifndef CORRAL_CLIENT_WAIT_H
#define CORRAL_CLIENT_WAIT_H

#include <corral/corral.h>

#include "client-lib/caller.h"
#include "client-lib/reason.h"

struct waiter;

/* Returns OK if this thread may wait for the client's callbacks. Otherwise
 * returns WOULD_DEADLOCK or the code of client_check(). */
int client_may_wait(const struct corral *client);

/* Returns a waiter, which the caller must pass to waiter_end() in every case.
 */
struct waiter *waiter_create(void);
/* Creates *waiter and returns client_may_wait(). The call must not be made
 * unless that is OK. wants_result tells waiter_done() to copy the result. */
int waiter_begin(struct waiter **waiter, const struct corral *client,
                 bool wants_result);

/* These complete the call, and are its callbacks. arg is the waiter. */
void waiter_done(void *arg, const struct corral_result *result);
void waiter_code(void *arg, int code);
/* Completes the call with a value, which may be NULL. discard frees the value
 * if no caller takes it. */
void waiter_value(void *arg, int code, void *value,
                  void (*discard)(void *value));

/* Waits if code, which the call returned, is OK, and returns the final code.
 * The caller owns *value, which is NULL if the call did not produce one. If
 * value itself is NULL, the call's value is discarded. */
int waiter_end(struct waiter *waiter, int code, void **value);
/* The same without a value, for a caller that may hold a lock that a callback
 * is waiting for. The wait is no cancellation point. It returns
 * OPERATION_TIMEOUT after timeout_ms, or earlier if it would otherwise endanger
 * the session. */
int waiter_end_within(struct waiter *waiter, struct corral *client, int code,
                      int timeout_ms);
/* waiter_end() for a call that waiter_done() completes. */
int waiter_end_result(struct waiter *waiter, int code,
                      struct corral_result **result);

/* The body of a blocking call of client. call is the asynchronous form, with a
 * callback from above and the argument `waiting`. */
#define WAIT_FOR(result, call)                                   \
    struct waiter *waiting;                                      \
    int code = waiter_begin(&waiting, client, (result) != NULL); \
                                                                 \
    return waiter_end_result(waiting, code == CORRAL_OK ? (call) : code, result)

#endif
