/* A client without its own thread or event loop. The caller, called the driver,
 * waits on the client's descriptors and calls drive_step(). loop.c does this
 * with libevent, poll_loop.c with epoll, compat/ with zookeeper_interest() and
 * zookeeper_process(), and the tests do it directly.
 *
 * These functions must be called on the driver's thread. Requests (corral.h)
 * may be submitted from any thread. */
#ifndef CORRAL_CLIENT_DRIVE_H
#define CORRAL_CLIENT_DRIVE_H

#include <corral/corral.h>

/* Like corral_open(), but performs no I/O until the first drive_step().
 * options->base must be NULL. */
int drive_open(const struct corral_options *options, struct corral **client);

/* The events that the driver must wait for. fd is -1 if there is no socket. The
 * driver must call drive_step() within timeout_ms, where 0 means immediately
 * and -1 means no limit. */
struct drive_interest {
    int fd;
    bool read, write;
    int timeout_ms;
};
void drive_get_poll_events(struct corral *client, struct drive_interest *wants);

/* Runs one iteration of the client without blocking: connects, reads, writes,
 * handles timeouts and invokes callbacks. Host names are resolved on other
 * threads. readable and writable describe the socket's readiness. */
void drive_step(struct corral *client, bool readable, bool writable);

/* Blocks until the client has work to do, and then runs one step. Intended for
 * drivers that have no other descriptors to wait on. */
void drive_wait(struct corral *client);

/* Sends newly submitted requests without blocking, for a driver that is already
 * waiting on the socket. Invokes no callbacks, and leaves errors to the next
 * step. Must not be called from within a step. */
void drive_flush_requests(struct corral *client);

/* Returns an eventfd that becomes readable when another thread has submitted
 * work. Poll it alongside the socket. drive_step() drains it. */
int drive_wake_fd(const struct corral *client);

/* Makes the next step drain the eventfd even if this process has not written to
 * the eventfd. A child process shares the eventfd, which would otherwise stay
 * readable forever after a write by the child. */
void drive_wake_fd_readable(struct corral *client);

/* Returns a timerfd that becomes readable when timeout_ms has elapsed,
 * including time in system suspend, which poll() and libevent do not count.
 * Call drive_step() when it is readable. */
int drive_suspend_timer_fd(const struct corral *client);

/* Starts closing the client. If leave is true, the session stays open. Keep
 * running steps until drive_is_closed() returns true, which takes at most one
 * second, and then call drive_free(). */
void drive_close(struct corral *client, bool leave);
bool drive_is_closed(const struct corral *client);
void drive_free(struct corral *client);

#endif
