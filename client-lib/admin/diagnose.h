/* How the servers of an ensemble are, from their answers to four-letter words:
 * of Corral and of ZooKeeper. Pure. */
#ifndef CORRAL_CLIENT_LIB_ADMIN_DIAGNOSE_H
#define CORRAL_CLIENT_LIB_ADMIN_DIAGNOSE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define STATE_UNKNOWN (-1)

#define STATE_GAPS_MAX 15

/* From hlth. Times are ms since 1970, by the server's clock. */
struct server_history {
    char state[8];    /* "on", "paused", "off"; "": the server has not said */
    char reason[120]; /* why it is not on */
    int64_t bytes, bytes_max;
    int64_t since;  /* STATE_UNKNOWN: it has nothing */
    uint64_t first; /* the zxid of that time */
    struct server_gap {
        int64_t ended;
        uint64_t from, to; /* the states between them are not known */
    } gaps[STATE_GAPS_MAX];
    size_t gaps_count;
};

struct server_state {
    bool answered;    /* srvr, with what follows */
    char role[16];    /* "leader", "follower", ...; "" does not serve */
    char version[64]; /* without the hash of ZooKeeper's source */
    uint64_t zxid;
    int64_t connections, outstanding;
    int64_t received, nodes; /* packets since its start; znodes */
    double latency_ms;       /* the average */
    /* From mntr, or STATE_UNKNOWN. */
    int64_t disk_free_bytes, disk_low;
    int64_t voters, synced_followers; /* a leader's */
    int64_t watches, ephemerals, data_bytes;
    /* From hlth, Corral's own word. */
    uint64_t number; /* N of "server.N"; 0: not known */
    char waits[400]; /* why it does not serve; "": it serves, or is about to */
    int64_t damaged; /* N of its damaged.N; 0 */
    int64_t sync_ms; /* what its disk takes for a write of late */
    int64_t looks;   /* for a leader, in the last ten minutes */
    /* The number of leader elections that ended in the same epoch and in a new
     * epoch. Release 0.3.0 reports neither these counts nor uptime_ms and
     * members_absent. */
    int64_t rejoins, leader_changes;
    int64_t uptime_ms;
    int64_t members_absent; /* members not connected to this server */
    int64_t certificate_days;
    bool certificate_ended;
    bool limits_open; /* there are quotas, and anybody may change them */
    struct server_history history;
    /* By state_judge(). */
    int64_t lag;        /* transactions behind the leader; STATE_UNKNOWN */
    char problem[400];  /* "": none */
    char warning[160];  /* of what becomes a problem later; "": none */
    const char *advice; /* what to do about them; NULL: nothing */
};

/* mntr, hlth: NULL when the server did not answer it. */
void state_read(struct server_state *state, const char *srvr, const char *mntr,
                const char *hlth);
/* Returns true if the reply to srvr or envi names a release that supports
 * hlth. */
bool state_knows_hlth(const char *reply);
/* Returns true if the server confirms that all other members are running. */
bool state_sees_all_members(const struct server_state *state);
/* If no server has a problem yet, records a problem for the first server that
 * reports disconnected members. This detects failed members that were not
 * queried. Call this function after state_judge(). */
void state_find_absent(struct server_state *states, size_t count);
/* Are disks too full for writes that add data? */
bool state_refuses_writes(const struct server_state *states, size_t count);
/* Compares them. problem is kept where it is set. True: the ensemble serves. */
bool state_judge(struct server_state *states, size_t count);

#endif
