/* The event loop, which connects the replica to sockets, timers and the disk
 * thread. All code in server/ runs on the event loop thread unless its comments
 * state otherwise. */
#ifndef CORRAL_SERVER_LOOP_LOOP_H
#define CORRAL_SERVER_LOOP_LOOP_H

#include <stdbool.h>
#include <stdint.h>

struct restart_state;
struct config;
struct loop;
struct membership;

/* Opens the store, creates the replica and sets membership->follows_sources.
 * Returns 0 on success. On failure, logs the reason, sets *loop to NULL and
 * returns an ERR_* value.
 *
 * The loop keeps the membership up to date until loop_destroy(). It
 * takes the restart state of the previous loop, if any, and may store its own
 * state there when it is destroyed. */
int loop_create(const struct config *config, struct membership *membership,
                struct restart_state *restart_state, struct loop **loop);
void loop_destroy(struct loop *loop); /* accepts NULL */
/* loop_run() runs the loop until loop_request_stop() stops it. It returns 0
 * after a clean stop, or an ERR_* value after a logged failure. It calls ready
 * once, when the first client can be served. page is the URL of the web
 * console, or
 * "" if there is none. */
typedef void loop_ready_fn(void *arg, uint16_t port, const char *page);
int loop_run(struct loop *loop, loop_ready_fn *ready, void *arg);
/* Returns true if the caller must create a new loop after loop_run(), because
 * the server now joins another ensemble. This happens after a migration from
 * ZooKeeper, and when a new ensemble has replaced the server's ensemble. */
bool loop_should_restart(const struct loop *loop);
/* Reloads the log level, the secrets and the certificates after SIGHUP. */
void loop_reload(struct loop *loop);
/* Starts a graceful shutdown, which shutdown.h describes. A second
 * call stops the loop without waiting. SIGTERM calls this function. */
void loop_request_stop(struct loop *loop);

#endif
