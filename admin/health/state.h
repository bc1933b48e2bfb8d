/* The state of one Corral or ZooKeeper server, parsed from its replies to
 * four-letter commands. This module performs no I/O. */
#ifndef CORRAL_ADMIN_HEALTH_STATE_H
#define CORRAL_ADMIN_HEALTH_STATE_H

#include "admin/health/findings.h"
#include "admin/members.h"
#include "proto/cluster_id.h"
#include "proto/health.h"

#define STATE_GAPS_MAX 15

/* The status of a server's history, as reported by hlth. Times are milliseconds
 * since the Unix epoch, according to the server's clock. */
struct server_history {
    char state[8];    /* "on", "paused" or "off"; empty if not reported */
    char reason[120]; /* why the history is paused or off */
    int64_t bytes, bytes_max;
    /* the earliest retained time, or HEALTH_UNKNOWN if the history is empty */
    int64_t since;
    uint64_t first; /* the earliest retained zxid */
    struct server_gap {
        int64_t ended;
        uint64_t from, to; /* The history is missing between these zxids. */
        bool restored;     /* True if the gap is the restore of a backup. */
    } gaps[STATE_GAPS_MAX];
    size_t gaps_count;
};

#define STATE_IDS_MAX 64

/* A set of server IDs. The set is empty if the server did not report it. */
struct server_ids {
    uint64_t items[STATE_IDS_MAX];
    size_t count;
};

/* The lag of the servers that replicate from a leader or an observer master. */
struct learner_lags {
    struct {
        uint64_t number;
        int64_t ms;
    } items[STATE_IDS_MAX];
    size_t count;
};

/* The configuration mistakes for which servers refuse a handshake. */
enum {
    STATE_MISMATCH_SECRET,
    STATE_MISMATCH_PORTS,
    STATE_MISMATCH_VERSION,
    STATE_MISMATCHES_COUNT
};

/* Describes how recent a server's data is. */
struct server_data {
    /* ZooKeeper does not report its data. The data is
     * incomplete if it is missing, quarantined or only partly synchronized. */
    enum { DATA_UNKNOWN, DATA_INCOMPLETE, DATA_COMPLETE } state;
    /* The following fields are valid if the data is complete. */
    uint8_t cluster_id[CLUSTER_ID_SIZE];
    uint32_t epoch;
    uint64_t zxid; /* the last zxid in the transaction log */
};

/* The "Mode" in a reply to srvr. */
enum server_role {
    SERVER_ROLE_NONE,    /* The server has not replied, or is not serving. */
    SERVER_ROLE_UNKNOWN, /* The server is serving in a role not listed here. */
    SERVER_ROLE_LOOKING,
    SERVER_ROLE_READ_ONLY,
    SERVER_ROLE_STANDALONE,
    SERVER_ROLE_LEADER,
    SERVER_ROLE_FOLLOWER,
    SERVER_ROLE_OBSERVER,
};

struct server_state {
    /* True if the server replied to the srvr command, from which the following
     * fields are parsed. */
    bool answered;
    bool runs_zookeeper; /* The server has replied, but is not Corral. */
    enum server_role role;
    char role_name[16]; /* the role as reported, for output only */
    char version[64];   /* the release, without ZooKeeper's commit hash */
    uint64_t zxid;
    int64_t connections, outstanding;
    /* packets received since startup, and the number of znodes */
    int64_t received, nodes;
    double latency_ms; /* the average request latency */
    /* The following fields come from mntr, and are HEALTH_UNKNOWN if not
     * reported. Only the leader reports the first two. */
    int64_t synced_followers, leader_uptime_ms;
    int64_t watches, ephemerals, data_bytes;
    /* The reply to hlth, which only Corral supports. The fields
     * disk_free_bytes, disk_low and voters fall back to the reply to mntr. */
    struct health_report report;
    /* The following fields are decoded from the reply to hlth. */
    uint64_t number; /* the server ID (N in "server.N"), or 0 if unknown */
    enum wait_code wait_code;
    /* True if the server found peers whose data belongs to another ensemble. */
    bool has_foreign_peers;
    /* True if any of the server's certificates, or a CA, has expired. */
    bool certificate_ended;
    /* The peers with which a handshake was recently refused, by cause. */
    struct server_ids mismatches[STATE_MISMATCHES_COUNT];
    struct server_ids connected_voters, synced_voters;
    /* Servers that require authentication do not report their members. */
    struct members_votes votes;
    struct learner_lags learner_lags;
    struct server_data data;
    uint64_t lock_wait_session; /* 0 if no locks are held back */
    struct server_history history;
    int64_t received_ms; /* when the replies arrived, by the local wall clock */
    /* If the server did not reply, the kind and the text of the failure. */
    enum finding_code failure;
    char failure_text[256];
    /* The following fields are set by health_assess(). */
    /* the number of transactions by which the server lags the leader, or
     * HEALTH_UNKNOWN */
    int64_t lag;
    /* the age of the oldest unacknowledged commit, or HEALTH_UNKNOWN */
    int64_t lag_ms;
    bool lagging; /* True if either value exceeds its limit. */
    struct findings findings;
};

/* Initializes state from a server's replies to srvr, mntr and hlth. mntr and
 * hlth are NULL if the server did not reply to them. */
void state_parse_replies(struct server_state *state, const char *srvr,
                         const char *mntr, const char *hlth);
/* Sets the version from a reply to envi, if that reply contains one. A server
 * that is not serving clients omits the version from srvr. */
void state_parse_version(struct server_state *state, const char *envi);
/* Returns true if the reply to srvr or envi names a release that supports
 * hlth. */
bool state_supports_hlth(const char *reply);

/* Returns true if the server is running, but the TLS connection failed. */
bool state_has_tls_failure(const struct server_state *state);
/* Returns true if the server accepts sessions that can write. */
bool state_is_serving(const struct server_state *state);
/* Returns true if the server reports the role of leader or follower. */
bool state_serves_as_voter(const struct server_state *state);
/* Returns true if the server's own certificates are valid, but a CA has
 * expired. */
bool state_only_ca_expired(const struct server_state *state);
/* Returns true if the server is part of a quorum, even if that quorum is not
 * serving clients yet. */
bool state_is_in_quorum(const struct server_state *state);
/* Returns true if starting the stopped servers cannot restore the quorum. */
bool state_has_lost_majority(const struct server_state *state);
/* Returns true if the server confirms that all other members are running. */
bool state_all_members_connected(const struct server_state *state);

bool server_ids_contain(const struct server_ids *ids, uint64_t id);
/* Appends the IDs as in "1, 3". */
void server_ids_format(const struct server_ids *ids, struct buf *out);

#endif
