/* Diagnoses the health of an ensemble from its servers' replies to four-letter
 * commands. Both Corral and ZooKeeper servers are supported. The caller parses
 * each server's replies with diagnose_parse_replies(), and then compares the
 * servers with diagnose_ensemble(). This module performs no I/O. */
#ifndef CORRAL_ADMIN_DIAGNOSE_H
#define CORRAL_ADMIN_DIAGNOSE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "admin/members.h"
#include "proto/cluster_id.h"
#include "proto/wait_reason.h"

#define STATE_UNKNOWN (-1)

#define STATE_GAPS_MAX 15

/* The status of a server's history, as reported by hlth. Times are milliseconds
 * since the Unix epoch, according to the server's clock. */
struct server_history {
    char state[8];    /* "on", "paused" or "off"; empty if not reported */
    char reason[120]; /* why the history is paused or off */
    int64_t bytes, bytes_max;
    /* the earliest retained time, or STATE_UNKNOWN if the history is empty */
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
    int64_t limit_ms;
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
    bool
        runs_zookeeper; /* True if the server has replied, but is not Corral. */
    enum server_role role;
    char role_name[16]; /* the role as reported, for output only */
    char version[64];   /* the release, without ZooKeeper's commit hash */
    uint64_t zxid;
    int64_t connections, outstanding;
    /* packets received since startup, and the number of znodes */
    int64_t received, nodes;
    double latency_ms; /* the average request latency */
    /* The following fields come from mntr, and are STATE_UNKNOWN if not
     * reported. */
    int64_t disk_free_bytes, disk_low;
    bool memory_low; /* True if hlth reports that treeMemoryMax is reached. */
    /* True if the client ports refuse new connections. Only the operator socket
     * reports this condition. */
    bool connections_full;
    /* reported only by the leader */
    int64_t voters, synced_followers, leader_uptime_ms;
    int64_t watches, ephemerals, data_bytes;
    /* The following fields come from hlth, a four-letter command that only
     * Corral supports. */
    uint64_t number; /* the server ID (N in "server.N"), or 0 if unknown */
    /* Why the server is not serving clients. Empty if it is serving or is about
     * to. wait_message is for display only. */
    enum wait_code wait_code;
    char wait_message[WAIT_TEXT_SIZE];
    /* True if the server found peers whose data belongs to another ensemble. */
    bool has_foreign_peers;
    /* The peers with which a handshake was recently refused, by cause. */
    struct server_ids mismatches[STATE_MISMATCHES_COUNT];
    /* True if only local clients can connect, although a peer is remote. */
    bool clients_loopback_only;
    /* The number in the name of the directory, such as 1 for "damaged.1", in
     * which the server has quarantined corrupt data. 0 if there is no such
     * directory. */
    int64_t damaged;
    /* The same for "lost.1", which holds writes that the ensemble has lost. */
    int64_t lost;
    /* True if the voters have different data. The lists, such as "1, 3", are
     * empty if the server withholds them. */
    bool disputed;
    char disputed_servers[64], corrupt_servers[64];
    /* True if the server refuses clients, because its self-check has failed. */
    bool tree_corrupt;
    /* True if the server is the only voter, but another server has a later
     * membership. */
    bool competing_leader;
    char archive_failure[80]; /* why archiving fails; empty if it does not */
    /* The wall-clock times at which the archive last lost a log segment, and at
     * which the server's latest backup began. Not positive if there is none. */
    int64_t archive_lost_time, backup_time;
    /* The number of servers that replicate from this server without being
     * members, and their IDs and hosts, as in "4 10.0.0.4, 5 10.0.0.5". Servers
     * that require authentication omit the list. */
    int64_t non_members;
    char non_member_list[STATE_IDS_MAX * 56];
    int64_t sync_ms; /* the recent latency of a disk write */
    /* The server's own verdict on its disk (0 or 1), and its latency estimate,
     * which includes a sync in progress. */
    int64_t disk_slow, disk_sync_latency_ms;
    bool disk_hangs; /* True if the server reports that a sync is overdue. */
    /* rejoins counts the elections of the last ten minutes after which the
     * epoch was unchanged, and leader_changes counts those that started a new
     * epoch. */
    int64_t rejoins, leader_changes;
    int64_t uptime_ms;
    int64_t members_absent; /* members not connected to this server */
    /* The voters that are connected to this server, and on the leader the
     * voters that are up, that is, connected, synchronized and able to vote.
     * Both sets include the server itself. Servers that require authentication
     * omit the sets. */
    struct server_ids connected_voters, synced_voters;
    int64_t voters_up, tolerated_failures;
    /* Servers that require authentication do not report their members. */
    struct members_votes votes;
    struct learner_lags learner_lags;
    /* the ensemble's voters, if this server's zoo.cfg lists other voters */
    char voters_differ[80];
    int64_t certificate_days;
    bool certificate_ended;
    /* 1 if the certificate for the links between servers, or its CA, has
     * expired. */
    int64_t quorum_certificate_ended;
    /* Why the server has rejected its new certificate files, or empty. */
    char certificates_rejected[80];
    /* Whether any CRL, or a CRL for the links between servers, has expired. */
    bool crl_expired, quorum_crl_expired;
    /* The size and checksum of the revocation list. */
    int64_t revoked_keys, revoked_keys_checksum;
    /* True if quotas exist and any client is allowed to change them. */
    bool limits_open;
    bool root_open; /* tlsDir is set, but the ACL of "/" is open to everyone */
    struct server_data data;
    /* True if the data is imported, and the server has not yet served. */
    bool fresh_import;
    bool lockout_failed; /* True if ZooKeeper could start on outdated files. */
    /* The placeholder session that holds back locks after a recovery, or 0, and
     * the remaining time. Only the leader counts the time down. */
    uint64_t lock_wait_session;
    int64_t lock_wait_ms;
    struct server_history history;
    /* The following fields are set by diagnose_ensemble(). */
    /* the number of transactions by which the server lags the leader, or
     * STATE_UNKNOWN */
    int64_t lag;
    /* the age of the oldest unacknowledged commit, or STATE_UNKNOWN */
    int64_t lag_ms;
    bool lagging; /* True if either value exceeds its limit. */
    /* the current problem; empty if there is none */
    char problem[WAIT_TEXT_SIZE + 40];
    /* a condition that may become a problem; empty if there is none */
    char warning[160];
    const char *advice; /* the recommended action, or NULL */
};

/* Initializes state from a server's replies to srvr, mntr and hlth. mntr and
 * hlth are NULL if the server did not reply to them. */
void diagnose_parse_replies(struct server_state *state, const char *srvr,
                            const char *mntr, const char *hlth);
/* Sets the version from a reply to envi, if that reply contains one. A server
 * that is not serving clients omits the version from srvr. */
void diagnose_parse_version(struct server_state *state, const char *envi);
/* Returns true if the reply to srvr or envi names a release that supports
 * hlth. */
bool diagnose_supports_hlth(const char *reply);
/* Returns the leader, or NULL if there is none. If two servers claim to be the
 * leader, the one with the lower zxid has been deposed but has not noticed
 * yet. */
const struct server_state *
diagnose_find_leader(const struct server_state *states, size_t count);
/* Returns true if the server reports the role of leader or follower. */
bool diagnose_serves_as_voter(const struct server_state *state);
/* Returns true if the server's own certificates are valid, but a CA has
 * expired. */
bool diagnose_only_ca_expired(const struct server_state *state);
/* Returns true if the server is part of a quorum, even if that quorum is not
 * serving clients yet. */
bool diagnose_is_in_quorum(const struct server_state *state);
/* Returns the latency of the server's disk in milliseconds if that disk is
 * slow, and otherwise STATE_UNKNOWN. */
int64_t diagnose_slow_disk_ms(const struct server_state *state);
/* Returns true if the server confirms that all other members are running. */
bool diagnose_all_members_connected(const struct server_state *state);
/* If no server has a problem yet, records a problem for the first server that
 * reports disconnected members. This detects failed members that were not
 * queried. Call this function after diagnose_ensemble(). */
void diagnose_absent_members(struct server_state *states, size_t count);
/* Records a problem for each server whose archive fails, or a warning if the
 * archive has a gap that no backup follows. Returns true if there is such a
 * gap. Call this function last, so that the archive does not hide a threat to
 * availability. */
bool diagnose_archives(struct server_state *states, size_t count);
/* Returns true if the ensemble rejects writes that add data because disks are
 * full. */
bool diagnose_are_writes_refused(const struct server_state *states,
                                 size_t count);
/* Compares the servers, and sets the lag, problem, warning and advice of each
 * one. A problem that is already set is preserved. Returns true if the ensemble
 * is serving clients. */
bool diagnose_ensemble(struct server_state *states, size_t count);

#endif
