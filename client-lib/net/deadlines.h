/* Derives the ordinary deadlines of a session from its timeout. They apply to
 * any server, including ZooKeeper and a load balancer. libcorral, the proxy and
 * the simulator's clients share these functions, which perform no I/O and read
 * no clock. */
#ifndef CORRAL_CLIENT_DEADLINES_H
#define CORRAL_CLIENT_DEADLINES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

static inline int64_t later(int64_t a_ms, int64_t b_ms)
{
    return a_ms > b_ms ? a_ms : b_ms;
}

static inline int64_t earlier(int64_t a_ms, int64_t b_ms)
{
    return a_ms < b_ms ? a_ms : b_ms;
}

/* Returns the time at which a session that was last known to be alive at
 * alive_ms must be considered lost. */
int64_t deadline_lost_ms(int64_t alive_ms, int timeout_ms);

/* Returns the time limit for a connection step if the client must find a server
 * within left_ms. Reserves half of left_ms, up to a sixth of the timeout, for
 * other servers, but always allows two round trips. round_trip_ms is 0 if the
 * round-trip time is unknown. */
int64_t deadline_step_limit_ms(int64_t left_ms, int timeout_ms,
                               uint32_t round_trip_ms);

/* Returns true if a quorum could exist even if the next server is silent, given
 * the number of addresses that have already failed. Otherwise, the caller
 * should wait for that server. One or two addresses may be load balancers for
 * many servers. */
static inline bool deadline_can_skip_server(size_t addresses, size_t failed)
{
    return addresses <= 2 || failed < addresses / 2;
}

/* Returns the time limit for connecting to one of the addresses and completing
 * the session handshake. */
int64_t deadline_attempt_limit_ms(int timeout_ms, size_t addresses);

/* Returns when an idle client pings. The interval is that of the confirmations
 * (liveness.h), so that every session outlasts a pause of 5/12 of its timeout.
 */
static inline int64_t deadline_ping_ms(int64_t sent_ms, int timeout_ms)
{
    return sent_ms + timeout_ms / 4;
}

/* Describes what an established connection is waiting for. */
struct reply_wait {
    int64_t oldest_ms; /* when the oldest unanswered packet was sent, or 0 */
    int64_t heard_ms;  /* when the server last sent data */
    /* Like heard_ms, but ignores ping replies and advice to move, which a
     * server sends even if it cannot confirm the session. */
    int64_t served_ms;
    int64_t alive_ms; /* when the session was last confirmed */
    enum {
        CONFIRMATION_NONE,
        CONFIRMATION_PING,
        CONFIRMATION_SYNC
    } confirmation;
};

/* Returns the time at which the server is considered unresponsive, or 0 if no
 * reply is outstanding. A server is unresponsive once it has sent nothing for
 * half the session timeout and a reply has been outstanding for a sixth of the
 * timeout. This deadline leaves a sixth of the timeout to find another server
 * before the session is considered lost.
 *
 * Other replies and events must not delay the search for another server. While
 * a confirmation is outstanding, the half timeout is therefore measured from
 * the previous confirmation, and the server need only be silent for 1/6 of the
 * timeout. A sync gets an additional 1/12 of the timeout, because it waits for
 * earlier writes, and because disconnecting from a ZooKeeper server makes the
 * outstanding requests fail. */
int64_t deadline_reply_ms(const struct reply_wait *wait, int timeout_ms);

/* ---- Probes, which show whether a new connection would work ---- */

/* Returns when to start probing, which is up to a sixth of the timeout before
 * deadline_reply_ms(). A reply must be outstanding. */
int64_t deadline_probe_ms(const struct reply_wait *wait, int timeout_ms);
/* Returns the interval between the probes of one address. An unanswered probe
 * is repeated, because a load balancer may choose another server. */
int64_t deadline_probe_interval_ms(int timeout_ms);
/* Returns the time until which to wait after a probe has been answered. A
 * server that resumes after a pause may answer the probe first. */
int64_t deadline_after_probe_ms(int64_t answered_ms, int64_t lost_ms,
                                int timeout_ms);

/* ---- Connections that the proxy makes on behalf of a client ---- */

/* How long to wait for the first address, and for further lookups if an address
 * is known. */
#define DEADLINE_LOOKUP_MS 5000
#define DEADLINE_OTHER_NAMES_MS 250
#define DEADLINE_CONNECT_MS 2000
/* This limit is long because a server is slow when all of its clients connect
 * at once. */
#define DEADLINE_TLS_STEP_MS 15000
#define DEADLINE_LOGIN_MS 10000
/* The limit for all steps together. Clients give up sooner. */
#define DEADLINE_OPENING_MS 60000
/* The limits for closing a stale session, for which no client is waiting. */
#define DEADLINE_CLEANUP_TLS_STEP_MS 3000
#define DEADLINE_CLEANUP_REPLY_MS 1000

/* Returns the time limit for a client's handshake. A client divides its timeout
 * among the addresses that it knows, but it knows only the proxy. */
int64_t deadline_relayed_handshake_limit_ms(int timeout_ms, size_t addresses);

/* Returns how long a disconnection may be hidden from the client. */
int64_t deadline_move_limit_ms(int timeout_ms);
/* Works like deadline_step_limit_ms(), but leaves time for several attempts. */
int64_t deadline_move_step_limit_ms(int64_t left_ms, int timeout_ms,
                                    uint32_t round_trip_ms);
/* Returns the pause after a refused attempt, given the previous pause or 0.
 * Servers refuse connections during an election, which is usually short. */
int deadline_move_pause_ms(int previous_ms);
/* Returns how many servers may refuse a replay before a move fails. */
size_t deadline_move_refusals(size_t addresses);

/* Returns when to leave a server that has not answered the request for a
 * confirmation that was sent at asked_ms, if the session is considered lost at
 * lost_ms. A silent server gets enough time for a slow network. A server that
 * still responds gets enough time for an election, except that a twelfth of the
 * timeout is reserved for the move. */
int64_t deadline_unconfirmed_ms(int64_t asked_ms, int64_t lost_ms,
                                int timeout_ms, bool responds);

#endif
