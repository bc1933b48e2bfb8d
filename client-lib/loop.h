/* Runs a client on the caller's libevent event_base instead of a dedicated
 * thread. */
#ifndef CORRAL_CLIENT_LOOP_H
#define CORRAL_CLIENT_LOOP_H

struct corral;
struct event_base;

/* Registers the client's events with base. The client then runs on that loop,
 * and frees itself once it is closed. Returns OK or SYSTEM_ERROR. */
int loop_start(struct corral *client, struct event_base *base);

/* Makes the client get its sockets from fn instead of connecting to its hosts.
 * fn returns a connected socket, or -1. This is meant for clients of servers in
 * the same process. Call it on the loop's thread, after corral_open() and
 * before the loop's next iteration. */
void loop_set_connector(struct corral *client, int (*fn)(void *arg), void *arg);
/* Closes the client immediately, without waiting for servers that no longer
 * respond. The session remains until it times out. closed is the last callback
 * to be invoked. Must be called on the loop's thread. */
void loop_abandon(struct corral *client, void (*closed)(void *arg), void *arg);

#endif
