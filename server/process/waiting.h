/* Logs why a member of an ensemble does not serve. The loop's thread. */
#ifndef CORRAL_SERVER_PROCESS_WAITING_H
#define CORRAL_SERVER_PROCESS_WAITING_H

#include <stdint.h>

#include "server/recent_stats.h"

enum { WAITING_SIZE = 400 };

struct loop_view;
struct net_peer;
struct replica;

/* Writes why the server does not serve; "": it does. */
void waiting_why(const struct replica *replica, const struct net_peer *peers,
                 char why[WAITING_SIZE]);

/* Counts leader elections and their outcomes. If the server returns to the same
 * epoch, it had only lost contact with a leader that kept running. A new epoch
 * means that the whole ensemble changed its leader. */
struct elections {
    struct recent_count looks, rejoins, leader_changes;
    uint64_t rejoins_total, leader_changes_total;
    uint64_t looks_counted; /* elections whose outcome has been counted */
    /* The last epoch in which the server served, or 0. */
    uint32_t epoch;
};

/* Begins zeroed. */
struct waiting {
    int64_t since_ms; /* 0: it serves */
    /* Since when it knows no leader and has no link to some voter; or 0. */
    int64_t missing_since_ms;
    int64_t logged_ms; /* last line; 0: none yet */
    char logged[WAITING_SIZE];
    struct elections elections;
};

/* To be called each tick. Logs a second after the wait began, when the reason
 * has changed, and every ten seconds. */
void waiting_check(struct waiting *waiting, const struct replica *replica,
                   const struct net_peer *peers, int64_t now_ms);

/* Fills in its part of a view, which has the replica. */
void waiting_view(const struct waiting *waiting, const struct net_peer *peers,
                  int64_t now_ms, struct loop_view *view);

#endif
