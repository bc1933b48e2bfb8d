/* The status of an ensemble. discover.h fills in what the servers report, and
 * health_assess() derives the rest. */
#ifndef CORRAL_ADMIN_HEALTH_SERVERS_H
#define CORRAL_ADMIN_HEALTH_SERVERS_H

#include "admin/health/state.h"
#include "base/json.h"

struct server {
    char address[300]; /* "host:port" */
    uint16_t port;
    bool refused; /* Nothing listens at the address. */
    bool cut_off; /* The server closed the connection without a reply. */
    bool local;   /* The server was queried through its operator socket. */
    bool mntr_refused;
    struct server_state state;
    /* the membership that this server reported, in the format of
     * /zookeeper/config, or NULL */
    char *members;
};

struct failover {
    size_t voters; /* 0 if unknown */
    /* The number of voters that the leader counts toward its quorum. If the
     * leader does not report this number, the number of servers that replied as
     * leader or follower. */
    size_t voters_up;
    struct server_ids up; /* the known IDs of those voters */
    /* How many voters can be stopped, whichever they are, while the ensemble
     * keeps accepting writes. HEALTH_UNKNOWN if the leader did not reply or the
     * replies do not show the quorum. */
    int64_t tolerated_failures;
    /* True if the leader has counted the voters that are up, and those of them
     * whose disks respond are not a quorum. */
    bool lacks_quorum;
};

enum replacement_stage {
    REPLACEMENT_NONE,     /* All servers that replied run the same program. */
    REPLACEMENT_WAITING,  /* The replaced servers wait for the switchover. */
    REPLACEMENT_BLOCKED,  /* A replaced server is not ready to take over. */
    REPLACEMENT_SWITCHED, /* Corral has taken over. */
    REPLACEMENT_SPLIT,    /* Corral has taken over, but ZooKeeper serves. */
};

enum verdict_state {
    VERDICT_HEALTHY,
    VERDICT_INCOMPLETE, /* Some members were not checked. */
    VERDICT_DEGRADED,
    VERDICT_SPLIT_BRAIN,
    VERDICT_UNKNOWN, /* A quorum may exist among servers that refuse TLS. */
    VERDICT_UNAVAILABLE,
};

/* How urgently the operator must act. */
enum verdict_severity { VERDICT_OK, VERDICT_WARNING, VERDICT_CRITICAL };

/* The answer to the question whether the ensemble is healthy. */
struct verdict {
    enum verdict_state state;
    enum verdict_severity severity;
    char summary[256];  /* begins with the state, as in "Healthy: " */
    char notes[4][160]; /* sentences that supplement the summary */
    size_t notes_count;
};

struct servers {
    struct server *items;
    size_t count;
    /* The number of servers, at the end of items, that are in the connect
     * string but are not members. */
    size_t newcomers;
    size_t members; /* the size of the member list, or 0 if it is unknown */
    /* the number of voters, or 0 if it is unknown or votes are weighted */
    size_t voters;
    /* The following fields are set by health_assess(). */
    const struct server_state *leader; /* points into items, or is NULL */
    size_t replies;                    /* the number of servers that replied */
    /* a lower bound for the number of members that were not queried */
    size_t missing;
    struct failover failover;
    enum replacement_stage replacement;
    /* serves is true if the ensemble is serving clients. whole is true if all
     * members were found and are healthy. */
    bool serves, whole;
    bool healthy; /* No server that was found reports a problem. */
    /* No backup follows the last gap in a log archive. This does not affect
     * `healthy`, because a gap is no obstacle to restarting a server. */
    bool archive_gap;
    /* No server that replied is serving clients, but the servers with which TLS
     * failed could form a quorum. */
    bool quorum_unknown;
    int64_t backup_time; /* when the latest backup of any server began, or 0 */
    bool refuses_writes; /* Disk space or memory is too low for writes. */
    /* A server reports that any client may change the quotas. */
    bool limits_open;
    bool root_open; /* tlsDir is set, but the ACL of "/" is open to everyone */
    struct verdict verdict;
};

/* Returns the number of members in items. */
static inline size_t servers_count_members(const struct servers *servers)
{
    return servers->count - servers->newcomers;
}

/* Returns the leader among the first `count` servers, or NULL. If two servers
 * claim that role, the one with the lower zxid has been deposed but has not
 * noticed yet. */
static inline const struct server_state *
servers_find_leader(const struct servers *servers, size_t count)
{
    const struct server_state *leader = NULL;

    for (size_t i = 0; i < count; i++) {
        const struct server_state *state = &servers->items[i].state;

        if (state->role == SERVER_ROLE_LEADER &&
            (leader == NULL || state->zxid > leader->zxid)) {
            leader = state;
        }
    }
    return leader;
}

/* Derives the findings of each server and the status of the whole ensemble from
 * the servers' states. Performs no I/O. */
void health_assess(struct servers *servers);
/* Writes the status of the ensemble as a JSON object. Unknown values are
 * written as null. */
void servers_write_json(const struct servers *servers, struct json *json);

#endif
