/* Runs a client on any event loop, such as poll(), epoll or libuv, without a
 * thread. The application watches one descriptor, and calls corral_loop_step()
 * whenever the descriptor is readable. `examples/poll.c` is a complete program.
 *
 * Threads. The client follows the same rules as a client on a libevent
 * event_base (see corral.h). The client, its recipes and the functions below
 * must be called on the event loop's thread, and callbacks run inside
 * corral_loop_step(). Functions that would block, such as the _wait functions,
 * return CORRAL_WOULD_DEADLOCK. The session stays alive only while the
 * application keeps calling corral_loop_step().
 *
 * Closing. Destroy the client's recipes first. To close the client without
 * blocking, call corral_close() and keep the event loop running until
 * corral_loop_step() returns CORRAL_CLOSING. Then stop watching the descriptor,
 * and call corral_loop_destroy(). If you can block for up to a second, you can
 * omit corral_close() and let corral_loop_destroy() close the client. */
#ifndef CORRAL_LOOP_H
#define CORRAL_LOOP_H

#include <corral/corral.h>

#ifdef __cplusplus
extern "C" {
#endif

/* An opaque handle that connects one client to an event loop. */
struct corral_loop;

/* Like corral_open(), but creates a client that makes progress only in
 * corral_loop_step(). options->base must be NULL. The caller must free *loop
 * with corral_loop_destroy(). On error, sets *client and *loop to NULL. */
CORRAL_SIZED int corral_loop_open(const struct corral_options *options,
                                  struct corral **client,
                                  struct corral_loop **loop);

/* Returns the descriptor to watch for readability, in level-triggered mode. The
 * descriptor becomes readable when the client's socket or timers need
 * attention, so the event loop needs no timeout. The descriptor stays the same
 * until corral_loop_destroy(), even across reconnects. Do not read from the
 * descriptor or close it. Returns -1 if loop is NULL. */
CORRAL_API int corral_loop_fd(const struct corral_loop *loop);

/* Performs the client's pending I/O and runs its callbacks, without blocking.
 * Calling this function when the descriptor is not readable is harmless.
 * Returns OK or one of these errors:
 *
 * - CLOSING: the client has finished closing and has been freed.
 * - INVALID_STATE: the function was called from a callback of this client. */
CORRAL_API int corral_loop_step(struct corral_loop *loop);

/* Closes the descriptor and frees the handle. Accepts NULL. If the client has
 * not finished closing, this function first closes and frees the client, which
 * runs the remaining callbacks and waits up to one second for the servers. If
 * called from a callback, the function defers this work until the end of the
 * current corral_loop_step() call, which then returns CORRAL_CLOSING. */
CORRAL_API void corral_loop_destroy(struct corral_loop *loop);

/* ---- functions that take the size of their options (see corral.h) -------- */

CORRAL_API int corral_loop_open_sized(const struct corral_options *options,
                                      struct corral **client,
                                      struct corral_loop **loop, size_t size);

#ifndef CORRAL_NO_INLINE
CORRAL_SIZED int corral_loop_open(const struct corral_options *options,
                                  struct corral **client,
                                  struct corral_loop **loop)
{
    return corral_loop_open_sized(options, client, loop, sizeof(*options));
}
#endif

#ifdef __cplusplus
}
#endif

#endif
