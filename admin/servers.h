/* Discovers the servers of a Corral or ZooKeeper ensemble, queries their status
 * with four-letter commands, and diagnoses problems with diagnose.h. */
#ifndef CORRAL_ADMIN_SERVERS_H
#define CORRAL_ADMIN_SERVERS_H

#include "base/json.h"
#include "admin/diagnose_replacement.h"
#include "admin/failover.h"
#include "admin/server_client.h"

struct server {
    char address[300]; /* "host:port" */
    bool refused;      /* Nothing listens at the address. */
    bool cut_off;      /* The server closed the connection without a reply. */
    bool mntr_refused;
    struct server_state state;
    /* the membership that this server reported, in the format of
     * /zookeeper/config, or NULL */
    char *members;
};

struct servers {
    struct server *items;
    size_t count;
    /* The number of servers, at the end of items, that are in the connect
     * string but are not members. */
    size_t newcomers;
    /* a lower bound for the number of members that were not queried */
    size_t missing;
    /* the number of voters, or 0 if it is unknown or votes are weighted */
    size_t voters;
    struct failover failover;
    enum replacement_stage replacement;
    /* serves is true if the ensemble is serving clients. whole is true if all
     * members were found and are healthy. */
    bool serves, whole;
    bool healthy; /* No server that was found reports a problem. */
    /* No backup follows the last gap in a log archive. This does not affect
     * `healthy`, because a gap is no obstacle to restarting a server. */
    bool archive_gap;
    bool refuses_writes; /* Disk space or memory is too low for writes. */
    /* A server reports that any client may change the quotas. */
    bool limits_open;
    bool root_open; /* tlsDir is set, but the ACL of "/" is open to everyone */
};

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
/* Writes the status of the ensemble as a JSON object. Unknown values are
 * written as null. */
void servers_write_json(const struct servers *servers, struct json *json);

#endif
