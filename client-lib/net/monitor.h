/* Runs failover.h on behalf of all sessions of the process.
 *
 * Each session has a monitor, and all monitors share one record per server
 * address. At most one check of a server runs at a time, on a short-lived
 * thread. Of a server's idle watchers, only one sends probes, and the other
 * watchers sleep until a session finds that the server must be left.
 *
 * Different monitors may be used on different threads. The caller must not hold
 * a lock that any monitor's waker needs. */
#ifndef CORRAL_CLIENT_MONITOR_H
#define CORRAL_CLIENT_MONITOR_H

#include "client-lib/net/failover.h"
#include "client-lib/net/hosts.h"
#include "client-lib/net/waker.h"

struct monitor;
struct secure;

struct monitor_servers {
    const struct host_address *current;
    const struct host_address *all; /* may include the current server */
    size_t count;
    struct secure *secure; /* TLS settings, or NULL */
    bool is_corral;        /* A server has accepted the resume extension. */
};

/* Creates a monitor. The waker requests a call of monitor_poll(), and runs
 * within a call on another monitor. The process forgets all servers when its
 * last monitor is destroyed. */
struct monitor *monitor_create(struct waker owner);
void monitor_destroy(struct monitor *monitor);
/* Ends the monitoring of the current server until the next monitor_poll(). Must
 * be called when the connection is closed or is no longer polled. */
void monitor_stop(struct monitor *monitor);

/* Returns what the session must do, which is never FAILOVER_CHECK. Call this
 * function after all input, when woken, and at monitor_due_ms(). Frequent calls
 * are cheap. The caller must ignore FAILOVER_LEAVE while it has unread input,
 * because the silence may then be its own fault. */
enum failover_action monitor_poll(struct monitor *monitor,
                                  const struct monitor_servers *servers,
                                  const struct failover_view *view,
                                  int64_t now_ms);
/* Returns true if the last monitor_poll() compared the server with others. */
bool monitor_suspects(const struct monitor *monitor);
/* Returns the latest time for the next monitor_poll(), or INT64_MAX. */
int64_t monitor_due_ms(const struct monitor *monitor,
                       const struct failover_view *view);

/* Reports the reply to a ping. body follows the reply header. */
void monitor_on_ping_reply(struct monitor *monitor, int64_t sent_ms,
                           struct slice body, int64_t now_ms);
/* Reports the notice RESUME_MOVE_ADVISED. */
void monitor_on_advice(struct monitor *monitor, int64_t now_ms);
/* Returns when any of the servers last answered a probe on a new connection.
 * If that was before since_ms, sends the probes that are due, and must be
 * called again after deadline_probe_interval_ms(). timeout_ms is the session
 * timeout. The caller must own a monitor. */
int64_t monitor_probe(const struct monitor_servers *servers, int64_t since_ms,
                      int timeout_ms, int64_t now_ms);
/* Returns true if connection attempts should try this address last. */
bool monitor_avoids(const struct host_address *address);

#endif
