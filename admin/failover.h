/* Predicts whether an ensemble would survive the failure of a voter. A server
 * can serve clients and still be useless in a failover, because an election
 * needs new connections between servers that do not depend on each other while
 * the leader is running. This module performs no I/O. */
#ifndef CORRAL_ADMIN_FAILOVER_H
#define CORRAL_ADMIN_FAILOVER_H

#include "admin/diagnose.h"

struct failover {
    size_t voters; /* 0 if unknown */
    /* The number of voters that the leader counts toward its quorum. If the
     * leader does not report this number, the number of servers that replied as
     * leader or follower. */
    size_t voters_up;
    /* How many voters can be stopped, whichever they are, while the ensemble
     * keeps accepting writes. STATE_UNKNOWN if the leader did not reply or the
     * replies do not show the quorum. */
    int64_t tolerated_failures;
};

/* Records a problem for each server whose condition would defeat a failover,
 * unless the server already has a problem, and returns the verdict. Call this
 * function after diagnose_ensemble().
 *
 * states must contain only members. `members` and `voters` are the sizes of the
 * member list and of its subset of voters. Each is 0 if it is unknown, and
 * `voters` is also 0 if votes are weighted. */
struct failover failover_assess(struct server_state *states, size_t count,
                                size_t members, size_t voters);
/* Returns true if a server that is serving clients is connected to the member
 * with this ID, which proves that the member is running. */
bool failover_is_seen_running(const struct server_state *states, size_t count,
                              uint64_t number);

#endif
