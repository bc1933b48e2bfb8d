/* Discovers the servers of a Corral or ZooKeeper ensemble, queries their status
 * with four-letter commands, and assesses their health. */
#ifndef CORRAL_ADMIN_HEALTH_DISCOVER_H
#define CORRAL_ADMIN_HEALTH_DISCOVER_H

#include "admin/health/servers.h"
#include "admin/server_client.h"

/* Discovers all servers of an ensemble, starting from the hosts in access, and
 * queries the status of each one. The caller must call servers_deinit().
 *
 * members is the content of /zookeeper/config, or "" if it is unknown. Corral
 * servers report the membership themselves, even without a quorum, unless they
 * require clients to authenticate. If members is NULL and no server reports the
 * membership, it is read through a session.
 *
 * Blocks for up to several timeouts plus name resolution, so it must not be
 * called on a client's thread. Returns ERR_MALFORMED and sets *why to a static
 * message if the hosts are invalid. Returns ERR_IO if TLS cannot be
 * initialized; corral_reason() has the details. */
int servers_query_status(const struct server_access *access,
                         const char *members, struct servers *servers,
                         const char **why);
/* Returns the number of the server at the client address "host:port". Returns 0
 * if the server is standalone or does not report a number. The hosts in access
 * are ignored. */
uint64_t servers_query_number(const struct server_access *access,
                              const char *address);
/* Appends a description of the wait for locks after a recovery, if any of the
 * hosts in access reports that wait. Does not discover other servers. */
void servers_query_lock_wait(const struct server_access *access,
                             struct buf *text);
void servers_deinit(struct servers *servers);

#endif
