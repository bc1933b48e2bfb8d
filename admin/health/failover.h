/* Predicts whether an ensemble would survive the failure of a voter. A server
 * can serve clients and still be useless in a failover, because an election
 * needs new connections between servers that do not depend on each other while
 * the leader is running. This module performs no I/O. */
#ifndef CORRAL_ADMIN_HEALTH_FAILOVER_H
#define CORRAL_ADMIN_HEALTH_FAILOVER_H

#include "admin/health/servers.h"

/* Counts the voters that are up and the failures that they tolerate. */
struct failover failover_assess(const struct servers *servers);
/* Returns true if a server that is serving clients is connected to the member
 * with this ID, which proves that the member is running. */
bool failover_is_seen_running(const struct servers *servers, uint64_t number);
/* Returns the voters in `up` to which the server has no election link. */
struct server_ids failover_list_missing_links(const struct server_state *state,
                                              const struct server_ids *up);
/* Returns true if a server that reports only the number of its missing links
 * lacks more links than the voters that are down explain. `members` is the size
 * of the member list. */
bool failover_lacks_unnamed_links(const struct server_state *state,
                                  const struct failover *verdict,
                                  size_t members);

#endif
