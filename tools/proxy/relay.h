/* A proxy between applications and their ensemble. The relay keeps an
 * application's connection open while its session moves to another server
 * (mediator.h). A relay with a state file also records the sessions of a
 * guarded program. After the program exits, the relay closes the sessions that
 * no other client has taken over.
 *
 * All functions must be called on the event loop's thread. */
#ifndef CORRAL_TOOLS_PROXY_RELAY_H
#define CORRAL_TOOLS_PROXY_RELAY_H

#include <event2/event.h>
#include <sys/types.h>

#include "client-lib/guard/state_file.h"
#include "client-lib/net/hosts.h"
#include "tools/proxy/login.h"
#include "tools/proxy/mediator.h"

struct relay;
struct secure;

struct relay_settings {
    struct event_base *base;
    const struct hosts *hosts;      /* the ensemble's servers */
    struct secure *secure;          /* TLS settings for the servers, or NULL */
    struct credentials credentials; /* sent on every connection */
    struct state *state;            /* state file with the sessions, or NULL */
    /* An IP address to listen on, "" for all addresses, or NULL for 127.0.0.1
     * and, if available, ::1. */
    const char *address;
    uint16_t port;      /* 0 selects a free port */
    const uid_t *users; /* the local users who may connect */
    size_t users_count;
    bool allows_anyone; /* `users` is ignored, and remote clients may connect */
    bool no_early_moves; /* only the ordinary deadlines apply */
    /* If not NULL, checks each auth request, and each DIGEST-MD5 response with
     * empty credentials. If the function returns a static warning, the request
     * is not forwarded, and its connection is closed. */
    const char *(*password_refusal)(void *arg, struct slice credentials);
    void *password_arg;
    void (*warn)(void *arg, const char *text);
    void *arg;
};

/* Returns true if a relay with this address also listens on 127.0.0.1. */
bool relay_covers_loopback(const char *address);

/* Creates a relay. Connections are not accepted until relay_start_accepting()
 * is called. settings is copied, but the objects that it points to must outlive
 * the relay. On failure, returns ERR_IO with the reason in *why. */
int relay_create(const struct relay_settings *settings, struct relay **relay,
                 const char **why);
void relay_destroy(struct relay *relay); /* accepts NULL */
void relay_start_accepting(struct relay *relay);
uint16_t relay_port(const struct relay *relay);
/* Returns the number of open client connections. */
size_t relay_count_connections(const struct relay *relay);
struct mediator_counts relay_counts(const struct relay *relay);

/* Stops listening and forwards no more requests. Closes each connection after
 * the replies to its forwarded requests, so that a request that fails has not
 * been applied. Calls done when no connection is left, or after limit_ms at the
 * latest. The limit is reduced to a quarter of the shortest session timeout,
 * because the next proxy may start only after this process exits. The relay
 * must not have a state file. */
void relay_drain(struct relay *relay, int limit_ms, void (*done)(void *arg),
                 void *arg);

/* Closes the sessions in the state file that still belong to the program, which
 * must have exited. Calls done when it has finished, or after limit_ms at the
 * latest. Sessions that could not be closed because no server responded remain
 * in the file. Sessions that may have been transferred are left to expire. A
 * new call replaces an earlier call that is still in progress. */
void relay_end_sessions(struct relay *relay, int limit_ms,
                        void (*done)(void *arg), void *arg);

#endif
