/* Provides read-only views of a replica for four-letter commands, metrics and
 * test checkers. Returned pointers and slices are valid until the next step.
 *
 * For a long iteration, call inspect_freeze_state(). It defers client frames
 * and committed transactions, while sockets, ticks and the disk keep running,
 * so the iteration sees one consistent state across many wake-ups of the event
 * loop. Holds are counted, and inspect_unfreeze_state() releases one. */
#ifndef CORRAL_REPLICA_INSPECT_H
#define CORRAL_REPLICA_INSPECT_H

#include "base/histogram.h"
#include "proto/client_op.h"
#include "proto/lineage.h"
#include "proto/redaction.h"
#include "proto/wait_reason.h"
#include "replica/replica.h"

/* Summary statistics of durations, in milliseconds. */
struct inspect_summary {
    uint64_t count, sum, min, max, last;
};

/* Totals since startup. The srst command does not reset them. */
struct inspect_traffic {
    uint64_t bytes_received;      /* Bytes received in client frames. */
    uint64_t connections_dropped; /* Connections lost without a closeSession. */
    uint64_t resumes;             /* Client requests to resume a session. */
    uint64_t learner_resumes;     /* Resume requests forwarded by learners. */
    uint64_t throttled;           /* Pauses for globalOutstandingLimit. */
    uint64_t stale_dropped;       /* Waiting frames of closed connections. */
    uint64_t wrong_ensemble;      /* Failures of the "ensemble" scheme. */
};

/* The stages of a write, as seen by the server to which its client is
 * connected. */
enum inspect_step {
    INSPECT_PROPOSED, /* The leader's proposal has reached this server. */
    /* The local disk has stored the write. This stage is skipped if a quorum
     * stored it first. */
    INSPECT_SYNCED,
    INSPECT_COMMITTED, /* A quorum has stored the write. */
    INSPECT_ANSWERED,
    INSPECT_STEPS,
};

struct inspect_server {
    enum zab_role role;
    uint64_t leader_id; /* 0 if no leader is known. */
    enum zab_phase phase;
    unsigned members;  /* The number of voters and observers. */
    unsigned voters;   /* ZooKeeper's quorum_size metric. */
    unsigned learners; /* On the leader, the number of connected learners. */
    /* On the leader, the number of synchronized followers. */
    unsigned synced_voters;
    unsigned synced_observers;
    uint64_t pending_syncs; /* On the leader, the number of unanswered syncs. */
    /* The time since this server became the leader, or 0 if it is not the
     * leader. */
    int64_t leader_uptime_ms;
    struct inspect_summary election; /* The time taken to find a leader. */
    /* The time from finding a leader to serving. */
    struct inspect_summary sync;
    /* The periods in which the server was not serving. */
    struct inspect_summary unavailable;
    struct zab_counts zab;
    bool serving;     /* True if the server is serving clients. */
    bool read_only;   /* True if only read-only clients are served. */
    bool corrupt;     /* True if only the operator is served (tree_corrupt). */
    bool draining;    /* True if the server is shutting down. */
    bool standalone;  /* True if the ensemble has a single member. */
    bool sole_quorum; /* True if this server is a quorum by itself. */
    bool disk_low;
    bool disk_slow;   /* See zab_disk_is_slow(). */
    bool disk_hangs;  /* See zab_disk_hangs(). */
    bool disk_behind; /* See zab_disk_is_behind(). */
    enum zab_advice client_advice;
    uint32_t disk_sync_latency_ms; /* See zab_sync_latency_ms(). */
    uint64_t unstored_bytes;       /* See zab_ahead_bytes(). */
    /* The memory of the tree, and this server's own limit on that memory. */
    uint64_t tree_memory, tree_memory_max;
    bool limits_open; /* True if quotas exist and any client may change them. */
    /* True if config.restricts_root is set, but the ACL of "/" grants ADMIN to
     * everyone. */
    bool root_open;
    /* The wall-clock time at which the latest backup that this server has sent
     * completely began, or 0. */
    int64_t backup_time_ms;
    uint32_t epoch, epoch_accepted; /* The current and the accepted epoch. */
    zxid_t zxid;                    /* The last applied zxid. */
    zxid_t zxid_logged, zxid_committed;
    zxid_t checkpoint_zxid;
    /* When the last checkpoint completed, or 0 if there has been none since
     * startup. */
    int64_t checkpoint_wall_ms;
    int64_t uptime_ms;       /* The time since the first step. */
    uint64_t received, sent; /* The numbers of client packets. */
    uint64_t connections; /* Client connections, with or without a session. */
    uint64_t outstanding; /* requests received and not yet answered */
    uint64_t waiting;     /* connections that have such requests */
    uint64_t latency_ms_min, latency_ms_max;
    double latency_ms_avg;
    uint64_t requests; /* The number of replies included in latency_ms_avg. */
    uint64_t znodes, ephemerals, data_size, sessions;
    uint64_t local_sessions; /* Sessions that only this server knows. */
    uint64_t fences;         /* The number of enforced subtree ACLs. */
    /* The number of znodes whose list of children is approaching
     * reply_size_max. */
    uint64_t long_lists;
    uint64_t watches, watches_data, watch_paths, watch_conns;
    uint64_t tree_digest, session_digest;
    uint64_t auth_failed, sessions_expired, checkpoints;
    struct inspect_traffic traffic;
    /* The time from the start of a checkpoint until it is durable. */
    struct inspect_summary checkpoint_ms;
    uint64_t connections_refused; /* Clients rejected during the handshake. */
    const uint64_t *ops;          /* Reply counts, indexed like client_ops. */
    /* Latency histograms since startup, in milliseconds. Reads and writes are
     * measured from arrival to reply. Commits are measured from the leader's
     * proposal until they are applied here, using the wall clocks of both
     * servers. */
    const struct histogram *reads, *writes, *commits;
    /* Histograms of the milliseconds from a write's arrival to each enum
     * inspect_step. */
    const struct histogram *steps;
};
void inspect_server(const struct replica *replica,
                    struct inspect_server *server);
/* Returns only inspect_server.backup_time_ms, which is much cheaper. */
int64_t inspect_backup_time_ms(const struct replica *replica);

/* Returns the memory used for all clients by waiting frames, queued replies,
 * watches and credentials. inspect_conn_memory() returns the part that closing
 * one connection would free. */
size_t inspect_client_memory(const struct replica *replica);
size_t inspect_conn_memory(const struct replica *replica, uint64_t conn_id);
/* Returns the memory of the tree. This function is cheap enough to call on
 * every tick. */
uint64_t inspect_tree_memory(const struct replica *replica);
/* Returns true if the tree is being loaded or may lag behind the leader's. */
bool inspect_is_catching_up(const struct replica *replica);
/* Returns the hash of the connection's identity for fair queuing, or 0 if the
 * connection does not exist. */
uint64_t inspect_conn_identity(const struct replica *replica, uint64_t conn_id);
/* Returns true if a long read of the connection is running. */
bool inspect_conn_has_job(const struct replica *replica, uint64_t id);

/* The credentials of an administrative request that does not arrive through a
 * session. The scheme is one of ZooKeeper's "digest", "ip" and "x509". */
struct inspect_credentials {
    struct slice scheme, auth;
    struct slice address; /* The client's IP address, without the port. */
    /* The x509 ID of the client's certificate, or absent. */
    struct slice certificate;
};
/* Returns ZK_OK if the credentials belong to an administrator, ZK_NO_AUTH if
 * they belong to someone else, and ZK_AUTH_FAILED if they are invalid or
 * missing. */
enum zk_code inspect_may_administer(const struct replica *replica,
                                    const struct inspect_credentials *who);

/* Returns the ID of the placeholder session that holds back locks after a
 * recovery, or 0 if there is none. *left_ms receives the time until the session
 * expires. Only the leader knows that time, so other servers report the whole
 * timeout. */
uint64_t inspect_lock_wait(const struct replica *replica, int64_t *left_ms);

/* Reports why this server is not serving. The code is WAIT_CODE_NONE if the
 * server is serving or is about to. */
void inspect_not_serving_reason(const struct replica *replica,
                                struct wait_reason *reason);
/* Returns true if no leader is known and some voter is not connected to this
 * server. */
bool inspect_voters_are_missing(const struct replica *replica);
/* Returns the number of times that this server has started looking for a
 * leader. */
uint64_t inspect_election_count(const struct replica *replica);
/* See zab_competing_leader(). */
uint64_t inspect_competing_leader(const struct replica *replica);

/* A leader's view of another member. */
struct inspect_learner {
    uint64_t id;
    bool voter;
    bool up;           /* True if the member is connected to the leader. */
    bool synced;       /* True if the member is synchronized. */
    const char *stage; /* A static string naming its synchronization stage. */
    zxid_t sent, acked;
    uint64_t heard_ms; /* Milliseconds since the member's last message. */
    uint64_t lag_ms;   /* The age of the oldest unacknowledged commit. */
};
/* Fills in the leader's view of the member at index, which must be less than
 * inspect_server.members. Returns false if that member is this server, or if
 * this server is not the leader. */
bool inspect_learner(const struct replica *replica, size_t index,
                     struct inspect_learner *learner);
/* Appends the lag in milliseconds of each learner that replicates from this
 * leader or observer master, as in "2=0, 3=1500". Returns the lag limit. */
uint64_t inspect_format_lags(const struct replica *replica, struct buf *out);

struct zab_voter_status inspect_voter_status(const struct replica *replica);
/* Appends the numbers of the servers in a bitmask by member index to out, as in
 * "1, 3". */
void inspect_format_servers(const struct replica *replica, uint64_t members,
                            struct buf *out);

/* Decodes the last membership record of the log into the arena, and returns the
 * record's zxid. Returns 0 and empty lists if there is no record. */
zxid_t inspect_members_record(const struct replica *replica,
                              struct arena *arena, struct members *record);

/* An entry in zab's member table (zab/zab.h). */
struct inspect_member {
    size_t index;
    uint64_t id;
    /* True if the server is a member, or remains one until the membership
     * change in progress completes. */
    bool named;
    /* True if the last membership record lists the server among the new
     * members. */
    bool now;
    /* The text after "server.N=", or absent if the configured address
     * applies. */
    struct slice address;
    /* True if the address comes from a static record, so that a server line in
     * zoo.cfg takes precedence. */
    bool is_static;
};
#define INSPECT_MEMBERS_MAX 64
/* Fills items with the member table and returns the number of entries.
 * Addresses are allocated in the arena. */
size_t inspect_members(const struct replica *replica, struct arena *arena,
                       struct inspect_member items[INSPECT_MEMBERS_MAX]);
/* If zoo.cfg lists other voters than the last membership record, appends the
 * numbers of the recorded voters to out. A dynamic record is reported only
 * if this server is the only voter in zoo.cfg and is waiting for a quorum. */
void inspect_differing_voters(const struct replica *replica, struct buf *out);
/* Gets the zxid of the last completed membership change and the current
 * contents of /zookeeper/config. Returns false if there has been no change or
 * one is in progress. *text is valid until the next step. */
bool inspect_last_members_change(const struct replica *replica, zxid_t *zxid,
                                 struct slice *text);

/* Returns true if the log contains a static or a dynamic membership record. */
bool inspect_has_members_record(const struct replica *replica);

/* Gets the cluster ID. Returns false if this server has no data and therefore
 * belongs to no ensemble yet. */
bool inspect_cluster_id(const struct replica *replica,
                        uint8_t id[PEER_CLUSTER_ID_SIZE]);
/* See zab_is_fresh_import(). */
bool inspect_is_fresh_import(const struct replica *replica);
struct lineage inspect_lineage(const struct replica *r);
/* Compares this server's data with a peer's. Both must have a cluster ID. */
enum lineage_relation inspect_relation(const struct replica *r,
                                       const struct lineage *theirs,
                                       bool same_cluster_id);

/* Returns the digest ID of this machine's operator, or an absent slice. */
struct slice inspect_operator_digest_id(const struct replica *replica);

struct inspect_conn {
    uint64_t conn_id;
    uint64_t session_id; /* 0 until the handshake is complete. */
    /* True if the client is connected in read-only mode. */
    bool read_only;
    uint64_t queued, received, sent;
    /* The four-letter code of the last operation, shown as "lop" by the cons
     * command. */
    const char *last_op;
    int64_t established_wall_ms;
    int32_t timeout_ms;
    int32_t last_cxid;
    zxid_t last_zxid;
    int64_t last_response_ms; /* Measured by the monotonic clock. */
    int64_t latency_ms_last, latency_ms_min, latency_ms_max;
    double latency_ms_avg;
};
bool inspect_conn_find(const struct replica *replica, uint64_t conn_id,
                       struct inspect_conn *conn);
/* Gets the next connection in order of arrival. Set *cursor to 0 before the
 * first call. Returns false at the end. */
bool inspect_conn_next(const struct replica *replica, uint64_t *cursor,
                       struct inspect_conn *conn);

struct inspect_session {
    uint64_t id;
    int32_t timeout_ms;
    int64_t deadline_ms; /* The expiry time on the monotonic clock, or 0. */
    uint64_t conn_id;    /* 0 if the client is not connected to this server. */
};
bool inspect_session_next(const struct replica *replica, uint64_t *cursor,
                          struct inspect_session *session);
/* Iterates like inspect_session_next(), but over this server's local
 * sessions. */
bool inspect_local_session_next(const struct replica *replica, uint64_t *cursor,
                                struct inspect_session *session);

/* These functions iterate over the sessions that own ephemeral znodes, and over
 * the ephemeral znodes of one session. Set the cursor to 0 or NULL before the
 * first call. */
bool inspect_ephemeral_session_next(const struct replica *replica,
                                    uint64_t *session_id);
bool inspect_ephemeral_next(const struct replica *replica, uint64_t session_id,
                            const void **cursor, struct arena *arena,
                            struct slice *path);

/* A data watch, as shown by ZooKeeper's wchs, wchc and wchp commands.
 * inspect_watch_next() returns them grouped by path or by connection. Set
 * *cursor to NULL and zero *watch before the first call, and do not modify
 * *watch between calls. */
struct inspect_watch {
    struct slice path;
    uint64_t conn_id, session_id;
};
bool inspect_watch_next(const struct replica *replica, bool by_path,
                        const void **cursor, struct inspect_watch *watch);

/* Returns false if a subtree ACL prevents some clients from reading the path.
 * Dumps omit such paths. */
bool inspect_path_is_public(const struct replica *replica, struct slice path);

/* A quota and its usage. inspect_quota_next() returns quotas in no particular
 * order. Set *cursor to NULL before the first call. */
struct inspect_quota {
    struct slice path;
    /* The hard limit if one is set, otherwise the soft limit. A negative value
     * means unlimited. */
    int64_t count_limit, bytes_limit;
    int64_t count, bytes; /* The current usage. */
};
size_t inspect_quotas_count(const struct replica *replica);
bool inspect_quota_next(const struct replica *replica, const void **cursor,
                        struct inspect_quota *quota);

/* The digests of the tree and the sessions at one zxid. They are recorded every
 * 128 transactions, and inspect_digests() returns them oldest first. */
struct inspect_digest {
    zxid_t zxid;
    uint64_t digest, sessions;
};
/* The voters in an undecided dispute about the data, and those among them whose
 * data does not match their own digest. Both are bitmaps by member index. */
struct inspect_dispute {
    uint64_t parties, corrupt;
};
struct inspect_dispute inspect_dispute(const struct replica *r);
size_t inspect_digests(const struct replica *replica,
                       const struct inspect_digest **digests);

void inspect_freeze_state(struct replica *replica);
void inspect_unfreeze_state(struct replica *replica);

/* inspect_record_next() iterates over all znodes in their on-disk format,
 * parents first. Set the cursor to NULL before the first call. The caller must
 * have called inspect_freeze_state(). The record's path is stored in the path
 * buffer. */
struct znode_record;
bool inspect_record_next(const struct replica *replica, const void **cursor,
                         struct buf *path, struct znode_record *record);

/* Direct access to the tree and to zab, for checkers and tests. */
struct tree;
const struct tree *inspect_tree(const struct replica *replica);
const struct zab *inspect_zab(const struct replica *replica);

/* A summary of the state that is cheap enough for a checker to compare after
 * every step. */
struct inspect_point {
    zxid_t zxid; /* The last applied zxid. */
    /* True if the tree is consistent with zxid, because no load or transaction
     * is in progress. */
    bool whole;
    zxid_t under_way; /* The transaction being applied, or 0. */
    uint64_t loads;   /* The number of loads from disk that have started. */
    uint64_t tree_digest, session_digest;
};
void inspect_point(const struct replica *replica, struct inspect_point *point);
/* Gets the server and connection that own a session, which only the leader
 * knows. Returns false if the session does not exist. */
bool inspect_session_owner(const struct replica *replica, uint64_t id,
                           uint64_t *server_id, uint64_t *attachment);

/* inspect_redactions_version() returns a value that changes whenever the
 * redactions in the tree change. inspect_redactions() copies the redactions
 * into the arena. Both functions require replica_durable_zxid() to be nonzero.
 */
zxid_t inspect_redactions_version(const struct replica *replica);
struct redaction_list inspect_redactions(const struct replica *replica,
                                         struct arena *arena);

#endif
