/* Read-only views of a replica for four-letter words, metrics and checkers.
 * Pointers and slices are valid until the next step.
 *
 * Long walks: inspect_hold() makes the replica keep client frames and
 * deliveries waiting (sockets, ticks and the disk go on), so that a walk can
 * take many turns of the event loop and still see one state. Holds are counted;
 * inspect_release() ends one. */
#ifndef CORRAL_REPLICA_INSPECT_H
#define CORRAL_REPLICA_INSPECT_H

#include "base/histogram.h"
#include "proto/client_op.h"
#include "proto/redaction.h"
#include "replica/replica.h"

/* Latencies in ms. */
struct inspect_summary {
    uint64_t count, sum, min, max, last;
};

/* Totals since the start. The srst command does not reset them. */
struct inspect_traffic {
    uint64_t bytes_received;      /* in the frames of clients */
    uint64_t connections_dropped; /* lost without a closeSession request */
    uint64_t resumes;             /* requests of clients to resume a session */
    uint64_t learner_resumes;     /* such requests that learners forwarded */
};

/* Steps of a write of this server's clients. */
enum inspect_step {
    INSPECT_PROPOSED, /* the leader's proposal has arrived here */
    /* Our disk has stored it; absent if a quorum was faster. */
    INSPECT_SYNCED,
    INSPECT_COMMITTED, /* a quorum has stored it */
    INSPECT_ANSWERED,
    INSPECT_STEPS,
};

struct inspect_server {
    enum zab_role role;
    uint64_t leader_id; /* 0: none known */
    const char *phase;  /* state of zab */
    unsigned members;   /* of the ensemble, voters and observers */
    unsigned voters;    /* ZooKeeper's quorum_size */
    unsigned learners;  /* on a leader: learners with a link to it */
    /* On a leader: the voters among them that follow it. */
    unsigned synced_voters;
    unsigned synced_observers;
    uint64_t pending_syncs; /* on a leader */
    /* Since it began to serve; 0 if it does not lead. */
    int64_t leader_uptime_ms;
    struct inspect_summary election;    /* time to find a leader */
    struct inspect_summary sync;        /* from then until it served */
    struct inspect_summary unavailable; /* times without service */
    struct zab_counts zab;
    bool serving;    /* answers clients */
    bool read_only;  /* serves only clients that accept read-only mode */
    bool standalone; /* the ensemble has one member */
    bool disk_low;
    bool limits_open; /* there are quotas, and anybody may change them */
    uint32_t epoch, epoch_accepted; /* current, promised */
    zxid_t zxid;                    /* last delivered */
    zxid_t zxid_logged, zxid_committed;
    zxid_t checkpoint_zxid;
    int64_t checkpoint_wall_ms; /* of the last one; 0: none since the start */
    int64_t uptime_ms;          /* since the first step */
    uint64_t received, sent;    /* packets */
    uint64_t connections;       /* with or without a session */
    uint64_t outstanding;       /* requests received and not yet answered */
    uint64_t latency_ms_min, latency_ms_max;
    double latency_ms_avg;
    uint64_t requests; /* replies that the average latency is over */
    uint64_t znodes, ephemerals, data_size, sessions;
    uint64_t local_sessions; /* sessions that only this server knows */
    uint64_t fences;         /* that are enforced */
    /* Lists of children whose size is near reply_size_max. */
    uint64_t long_lists;
    uint64_t watches, watches_data, watch_paths, watch_conns;
    uint64_t tree_digest, session_digest;
    uint64_t auth_failed, sessions_expired, checkpoints;
    struct inspect_traffic traffic;
    struct inspect_summary
        checkpoint_ms;            /* from the start until it is durable */
    uint64_t connections_refused; /* clients refused in the handshake */
    const uint64_t *ops;          /* replies by row of client_ops */
    /* Latencies in ms since the start. Reads and writes count from their
     * arrival to their reply; commits from the leader's proposal to the
     * delivery here, by both servers' wall clocks. */
    const struct histogram *reads, *writes, *commits;
    /* Times in ms from a write's arrival to each enum inspect_step. */
    const struct histogram *steps;
};
void inspect_server(const struct replica *replica,
                    struct inspect_server *server);

/* Bytes held for all clients (waiting frames, queued replies, watches, auth
 * ids), and for one client; they are freed when its connection is closed. */
size_t inspect_held(const struct replica *replica);
size_t inspect_conn_held(const struct replica *replica, uint64_t conn_id);

/* Credentials of a request to administer the server that does not come through
 * a session, by ZooKeeper's schemes: digest, ip, x509. */
struct inspect_credentials {
    struct slice scheme, auth;
    struct slice address;     /* text without port */
    struct slice certificate; /* x509 id, or ptr NULL */
    /* An order of 'corral migrate' to a server that moves in from ZooKeeper:
     * without config.administrators all permissions on "/" suffice, even if
     * everybody has them. */
    bool migrates;
};
/* ZK_AUTH_FAILED: the credentials are wrong or missing. ZK_NO_AUTH: they are
 * not those of an administrator. */
enum zk_code inspect_may_administer(const struct replica *replica,
                                    const struct inspect_credentials *who);

/* Explains in a sentence why this server does not serve; "": it serves, or is
 * about to. */
void inspect_waiting(const struct replica *replica, char *text, size_t size);
/* True if no leader is known and a voter has no link to this server. */
bool inspect_misses_voters(const struct replica *replica);
/* How often it began to look for a leader. */
uint64_t inspect_looks(const struct replica *replica);

/* A leader's view of another member. */
struct inspect_learner {
    uint64_t id;
    bool voter;
    bool up;           /* has a link to us */
    bool synced;       /* follows us */
    const char *stage; /* progress of its synchronization: static text */
    zxid_t sent, acked;
    uint64_t heard_ms; /* ms since its last message */
};
/* index < members. False: the index is this server's own, or it does not
 * lead. */
bool inspect_learner(const struct replica *replica, size_t index,
                     struct inspect_learner *learner);

/* The table of members (zab/zab.h): id, address and membership for each
 * index. */
struct inspect_member {
    size_t index;
    uint64_t id;
    bool named;           /* a member now, or until a change is complete */
    bool now;             /* a member by the last record */
    struct slice address; /* as behind "server.N="; ptr NULL: as configured */
};
#define INSPECT_MEMBERS_MAX 64
/* Texts are allocated in the arena. Returns the number of members. */
size_t inspect_members(const struct replica *replica, struct arena *arena,
                       struct inspect_member items[INSPECT_MEMBERS_MAX]);
/* The last complete change of members, and the text of /zookeeper/config since
 * then. False: there was none. text is valid until the next step. */
bool inspect_members_changed(const struct replica *replica, zxid_t *zxid,
                             struct slice *text);

/* False: this server's history is empty, so it belongs to no ensemble yet. */
bool inspect_cluster_id(const struct replica *replica,
                        uint8_t id[PEER_CLUSTER_ID_SIZE]);

/* The digest id of this machine's operator, or ptr NULL. */
struct slice inspect_operator(const struct replica *replica);

struct inspect_conn {
    uint64_t conn_id;
    uint64_t session_id; /* 0: the handshake is not complete */
    /* Its client can only read: the session is not served here. */
    bool read_only;
    uint64_t queued, received, sent;
    const char *last_op; /* four-letter code of the "lop" field */
    int64_t established_wall_ms;
    int32_t timeout_ms;
    int32_t last_cxid;
    zxid_t last_zxid;
    int64_t last_response_ms; /* monotonic */
    int64_t latency_ms_last, latency_ms_min, latency_ms_max;
    double latency_ms_avg;
};
bool inspect_conn_find(const struct replica *replica, uint64_t conn_id,
                       struct inspect_conn *conn);
/* In order of arrival. cursor: 0 to begin; returns false at the end. */
bool inspect_conn_next(const struct replica *replica, uint64_t *cursor,
                       struct inspect_conn *conn);

struct inspect_session {
    uint64_t id;
    int32_t timeout_ms;
    int64_t deadline_ms; /* monotonic; 0: none */
    uint64_t conn_id;    /* 0: no connection here */
};
bool inspect_session_next(const struct replica *replica, uint64_t *cursor,
                          struct inspect_session *session);
/* The same for sessions that only this server knows. */
bool inspect_local_session_next(const struct replica *replica, uint64_t *cursor,
                                struct inspect_session *session);

/* Sessions that own ephemerals, and the ephemerals of one session; cursor 0 or
 * NULL to begin. */
bool inspect_ephemeral_session_next(const struct replica *replica,
                                    uint64_t *session_id);
bool inspect_ephemeral_next(const struct replica *replica, uint64_t session_id,
                            const void **cursor, struct arena *arena,
                            struct slice *path);

/* The data table's watches (what ZooKeeper's wchs, wchc, wchp show), grouped by
 * path or by connection; *cursor NULL and *watch zeroed to begin. *watch must
 * keep what the last call put there. */
struct inspect_watch {
    struct slice path;
    uint64_t conn_id, session_id;
};
bool inspect_watch_next(const struct replica *replica, bool by_path,
                        const void **cursor, struct inspect_watch *watch);

/* False: the path is behind a fence that does not let everybody read. Dumps
 * leave it out. */
bool inspect_is_public(const struct replica *replica, struct slice path);

/* Quotas, in no particular order; cursor NULL to begin. */
struct inspect_quota {
    struct slice path;
    /* The hard limit where it is set, else the soft one; below 0: no limit. */
    int64_t count_limit, bytes_limit;
    int64_t count, bytes; /* current usage */
};
size_t inspect_quotas_count(const struct replica *replica);
bool inspect_quota_next(const struct replica *replica, const void **cursor,
                        struct inspect_quota *quota);

/* zxid and digests of tree and sessions, taken every 128 txns; the latest is
 * last. */
struct inspect_digest {
    zxid_t zxid;
    uint64_t digest, sessions;
};
size_t inspect_digests(const struct replica *replica,
                       const struct inspect_digest **digests);

void inspect_hold(struct replica *replica);
void inspect_release(struct replica *replica);

/* All nodes in their format on disk, parents first; place is NULL to begin. The
 * caller needs inspect_hold(). The record's path is in the buffer. */
struct znode_record;
bool inspect_record_next(const struct replica *replica, const void **place,
                         struct buf *path, struct znode_record *record);

/* The tree, for checkers and tests. */
struct tree;
const struct tree *inspect_tree(const struct replica *replica);
const struct zab *inspect_zab(const struct replica *replica);

/* What a checker compares after every step; cheap to read. */
struct inspect_point {
    zxid_t zxid;      /* last delivered */
    bool whole;       /* the tree is as of zxid: no load or txn is half done */
    zxid_t under_way; /* txn whose events are being sent; 0: none */
    uint64_t loads;   /* how often a load from disk has begun */
    uint64_t tree_digest, session_digest;
};
void inspect_point(const struct replica *replica, struct inspect_point *point);
/* On a leader: the server and connection that own a session. */
bool inspect_session_owner(const struct replica *replica, uint64_t id,
                           uint64_t *server_id, uint64_t *attachment);

/* inspect_redactions_version() returns a value that changes whenever the
 * redactions in the tree change. inspect_redactions() copies the redactions
 * into the arena. Both functions require replica_applied() to be nonzero. */
zxid_t inspect_redactions_version(const struct replica *replica);
struct redaction_list inspect_redactions(const struct replica *replica,
                                         struct arena *arena);

#endif
