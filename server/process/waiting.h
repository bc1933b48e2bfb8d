/* Tracks and logs why a server in an ensemble is not serving clients. Call
 * these functions on the event loop thread. */
#ifndef CORRAL_SERVER_PROCESS_WAITING_H
#define CORRAL_SERVER_PROCESS_WAITING_H

#include <stdint.h>

#include "proto/wait_reason.h"
#include "server/recent_stats.h"

enum { WAITING_SIZE = WAIT_TEXT_SIZE };

struct loop_view;
struct net_peer;
struct replica;

/* Writes the reason why the server is not serving, or "" if it is serving. */
void waiting_format_reason(const struct replica *replica,
                           const struct net_peer *peers,
                           char why[WAITING_SIZE]);

/* Counts leader elections and their outcomes. If the server returns to the same
 * epoch, it had only lost contact with a leader that kept running. A new epoch
 * means that the whole ensemble changed its leader. */
struct elections {
    struct recent_count looks, rejoins, leader_changes;
    uint64_t rejoins_total, leader_changes_total;
    uint64_t looks_counted; /* elections whose outcome has been counted */
    uint64_t expired_waits_logged; /* see log_expired_restart_wait() */
    /* The last epoch in which the server served, or 0. */
    uint32_t epoch;
};

/* The state of the current wait for service. Initialize it to zero. */
struct waiting {
    int64_t since_ms; /* when the wait began, or 0 while serving */
    /* The time since which the server has had no leader while some voter is
     * unreachable, or 0. */
    int64_t missing_since_ms;
    int64_t logged_ms; /* time of the last log message, or 0 */
    char logged[WAITING_SIZE];
    struct elections elections;
};

/* Updates the state and logs the reason for waiting: one second after the wait
 * begins, when the reason changes, and every ten seconds. Call this function on
 * every tick. */
void waiting_update(struct waiting *waiting, const struct replica *replica,
                    const struct net_peer *peers, int64_t now_ms);

/* Fills in the view's fields about waiting and elections. view->replica must
 * already be set. */
void waiting_fill_view(const struct waiting *waiting,
                       const struct net_peer *peers, int64_t now_ms,
                       struct loop_view *view);

#endif
