/* The definition of struct zab and the functions shared by the files in zab/.
 * docs/zab.md describes the protocol, and zab/README describes the files. All
 * functions must be called from a single thread. */
#ifndef CORRAL_ZAB_ZAB_INTERNAL_H
#define CORRAL_ZAB_ZAB_INTERNAL_H

#include "base/arena.h"
#include "base/prng.h"
#include "base/ring.h"
#include "zab/proposal_cache.h"
#include "zab/quorum.h"
#include "zab/zab.h"

/* Limits on the unacknowledged bytes sent to a learner. */
#define SYNC_WINDOW_BYTES ((size_t)256 * 1024) /* during synchronization */
#define WINDOW_BYTES ((size_t)4 * 1024 * 1024) /* after synchronization */
#define SNAP_CHUNKS_AHEAD 4U
/* Target size of a snapshot chunk. One record of any size may exceed it. */
#define SNAP_CHUNK_SIZE (512U * 1024)
/* Maximum size of a local disk read, which is processed in a single step. */
#define CHUNK_SIZE_MAX (256U * 1024)
/* Time to wait for a better vote after a quorum has agreed. */
#define ELECTION_WAIT_TICKS 5U
/* Minimum interval between in-place epoch changes made to admit a voter. */
#define EPOCH_IN_PLACE_TICKS 50U
/* Time that a resigning leader waits for its successor to catch up. */
#define SUCCESSOR_TICKS 25U
/* Time that the leader waits for learners to receive RESIGN. */
#define RESIGN_TICKS 5U

enum zab_phase {
    ZAB_PHASE_NEW,  /* Created, but no tick has been processed yet. */
    ZAB_PHASE_TREE, /* Loading the checkpoint into the data tree. */
    /* Delivering the log records that are known to be committed. */
    ZAB_PHASE_REPLAY,
    ZAB_PHASE_ELECTION,   /* Looking for a leader. */
    ZAB_PHASE_CONNECTING, /* Learner: connecting to the elected leader. */
    /* Learner: negotiating the epoch, from FOLLOWER_INFO to ACK_EPOCH. */
    ZAB_PHASE_PROMISING,
    ZAB_PHASE_SYNCING,   /* Learner: synchronizing with the leader's history. */
    ZAB_PHASE_FOLLOWING, /* Learner: UP_TO_DATE has been received. */
    /* Leader: waiting for a quorum to promise a new epoch. */
    ZAB_PHASE_DISCOVERY,
    /* Leader: waiting for a quorum to make the new epoch current. */
    ZAB_PHASE_SYNC,
    ZAB_PHASE_LEADING, /* Leader: broadcasting proposals. */
    /* Leader: finishing outstanding proposals and accepting no new ones. */
    ZAB_PHASE_DRAINING,
    /* Leader: waiting for learners to reconnect after a backup was restored. */
    ZAB_PHASE_REPLACING,
    /* Stopped after a fatal error, such as corrupt data on disk. */
    ZAB_PHASE_DAMAGED,
    ZAB_PHASES_COUNT,
};

/* A learner's synchronization progress as tracked by the leader. The values are
 * ordered, so they can be compared with < and >. */
enum learner_stage {
    LEARNER_NONE,       /* Not connected, or no FOLLOWER_INFO received yet. */
    LEARNER_ASKED,      /* FOLLOWER_INFO has been received. */
    LEARNER_PROMISING,  /* NEW_EPOCH has been sent. */
    LEARNER_SNAP,       /* Snapshot chunks are being sent. */
    LEARNER_STREAM,     /* Missing transactions are being sent. */
    LEARNER_NEW_LEADER, /* NEW_LEADER has been sent. */
    /* ACK_NEW_LEADER has been received, but the leader is not established
     * yet. */
    LEARNER_ACKED,
    LEARNER_SYNCED, /* UP_TO_DATE has been sent. */
};

/* The contents of a VOTE message. */
struct zab_vote {
    uint64_t candidate; /* ID of the server voted for, or 0 for no vote. */
    uint32_t epoch;     /* The candidate's current epoch and last zxid. */
    zxid_t zxid;
    uint64_t round;
    enum peer_state state;
    bool recovering, no_log;
    zxid_t members; /* The zxid of the sender's last membership record. */
};

/* Heartbeat state for one learner. Times are values of zab->ticks. */
struct learner_ping {
    uint64_t sent_tick; /* When the leader last sent a message of any type. */
    uint64_t tick;      /* When the leader last sent a PING. */
    uint64_t round;     /* Number of the last PING round sent to the learner. */
    /* Number of the last PING round that the learner answered. */
    uint64_t answered;
};

/* The leader's synchronization and replication state for one learner. */
struct learner_sync {
    enum learner_stage stage;
    bool voting; /* True if the learner counts towards quorums. */
    /* True if the learner's current epoch is 0, meaning that it has no valid
     * data. */
    bool fresh;
    /* True if the learner reported that it still needs a membership record. */
    bool joining;
    /* True if the learner was already synchronized when the current in-place
     * epoch change began. */
    bool in_place;
    bool promised; /* True if ACK_EPOCH has been received. */
    /* The accepted epoch reported in the learner's FOLLOWER_INFO. */
    uint32_t epoch_accepted;
    /* Epoch of the last NEW_EPOCH sent to the learner, or 0 if none was
     * sent. */
    uint32_t epoch;
    uint64_t progressed; /* Tick at which the learner last made progress. */
    /* The PING round that must complete before a recovering learner is sent
     * NEW_LEADER. */
    uint64_t confirm_round;
    zxid_t last;  /* The learner's last zxid before any truncation. */
    zxid_t sent;  /* Last zxid sent to the learner. */
    zxid_t acked; /* Last zxid that the learner acknowledged. */
    /* The zxid of the last COMMIT or INFORM sent to the learner. */
    zxid_t committed_sent;
    zxid_t older; /* The leader's last zxid at the time it sent NEW_LEADER. */
    /* The value of `sent` before the last batch was read from the log. The next
     * read waits until the learner has acknowledged this zxid. */
    zxid_t piece;
    /* Sequence number of the pending log or snapshot read for this learner, or
     * 0. */
    uint64_t read_seq;
};

/* The state of a snapshot transfer to a learner. */
struct learner_snap {
    bool needed; /* True if sync_begin() chose SNAP synchronization. */
    bool last;   /* True if the final chunk has been sent. */
    /* True if the most recently sent chunk contained a very large record. */
    bool has_long;
    uint32_t sent, acked; /* Numbers of chunks sent and acknowledged. */
    zxid_t zxid;
};

/* A slot in the member table, holding the state of one server. The local server
 * also has a slot. */
struct zab_peer {
    uint64_t id; /* Server ID, or 0 if the slot is free. */
    /* The random ID of the server's data, as reported in its FOLLOWER_INFO and
     * in its VOTE, or 0 if unknown. The data ID distinguishes two machines that
     * temporarily use the same server ID. */
    uint64_t data, vote_data;
    /* True if the last membership record makes the server a voter. */
    bool voter;
    bool named; /* True if any active membership record lists the server. */
    /* True if the server may be elected, because some active membership record
     * lists it as a voter with the data ID in its VOTE. A voter from an older
     * record may be needed to complete a membership change. */
    bool electable;
    bool up[PEER_LINKS_COUNT];

    /* Election state. */
    /* True if a VOTE has been received on the current connection. */
    bool known;
    struct zab_vote vote; /* The server's latest VOTE. */
    bool has_vote; /* True if our latest VOTE has been sent to the server. */
    /* Until this tick we neither follow nor vote for the server, because it
     * recently failed as our leader. */
    uint64_t shunned_until;
    /* Number of consecutive times that the server failed as our leader. */
    uint32_t failures;

    /* The remaining fields are the leader's state for the learner on
     * PEER_LINK_LEARNER. sync_forget() clears ping, sync and snap when that
     * link goes down. */
    /* Tick at which the learner's last message arrived. */
    uint64_t received_tick;
    /* Tick at which the machine that holds this server ID's vote was last
     * connected. */
    uint64_t voted_tick;
    struct learner_ping ping;
    struct learner_sync sync;
    struct learner_snap snap;
};

/* A log operation that has been submitted but is not durable yet. */
struct zab_log_op {
    uint64_t seq;
    enum store_op_type type;
    zxid_t zxid; /* Set for STORE_APPEND and STORE_TRUNCATE. */
    uint32_t epoch_accepted, epoch_current; /* Set for STORE_EPOCHS. */
};

/* A pending barrier, which covers all barrier requests up to `number`. `place`
 * is the last zxid that had been proposed when the barrier was requested. A
 * learner confirms the barrier by answering the PING round `round` or by
 * acknowledging a later zxid. */
struct zab_barrier {
    uint64_t number;
    zxid_t place;
    uint64_t round;
    /* Bitmask of the learners that will be sent a reply when the barrier
     * completes. */
    uint64_t learners;
};

/* The loading state of the data tree in replica/. */
enum zab_tree { ZAB_TREE_NONE, ZAB_TREE_LOADING, ZAB_TREE_WHOLE };

/* The active membership records: the latest record that can no longer be
 * truncated, followed by all later records in the log. The last record
 * determines the quorum. */
struct zab_records {
    struct store_members *items;
    /* The decoded member lists of each record (see members.c). */
    struct lists *lists;
    size_t count, capacity, lists_capacity;
    /* The configured members, encoded as a record with zxid 0. */
    struct blob *configured;
};

/* The accepted epoch and the current epoch, as defined in docs/zab.md. */
struct zab_epochs {
    uint32_t accepted, current;
};

/* The range of zxids covered by the local log and checkpoint. */
struct zab_log {
    /* The zxid of the checkpoint that the local history starts from. */
    zxid_t checkpoint;
    /* The zxid just before the first log record. A learner that has this zxid
     * can be synchronized from the log. */
    zxid_t base;
    /* The zxid and record count of the latest checkpoint on disk, used to
     * choose between DIFF and SNAP. */
    zxid_t copy_zxid;
    uint64_t copy_records;
    /* The last zxid of each epoch in the local history, in ascending order. */
    zxid_t *epoch_ends;
    size_t epoch_ends_count, epoch_ends_capacity;
};

/* The state of the operations submitted to the local store. */
struct zab_disk {
    uint64_t seq;     /* Sequence number of the last operation of any kind. */
    uint64_t log_seq; /* Sequence number of the last log operation. */
    /* Queue of pending log operations (struct zab_log_op). */
    struct ring log_ops;
    /* Tick at which a log operation last completed or the queue was last
     * empty. */
    uint64_t moved;
    /* Sequence number of the local read whose result is expected next, or 0. */
    uint64_t read_seq;
    /* The highest deliverable zxid at the time the pending log read was
     * submitted. */
    zxid_t read_until;
    /* Sequence number of the read that prefetches the next checkpoint chunk. */
    uint64_t read_ahead_seq;
};

struct zab_election {
    /* Our own vote. Only candidate, epoch and zxid are set. */
    struct zab_vote vote;
    uint64_t round;
    /* Tick at which our vote last changed or a quorum agreed with it. */
    uint64_t since;
    /* True if a quorum agrees with our vote, and has done so from the tick
     * `since`. */
    bool has_quorum;
    /* Tick at which the round times out if no leader has been elected. */
    uint64_t round_ends;
    struct zab_vote sent; /* The last VOTE sent on the election links. */
};

/* The leader's state until a quorum has promised the new epoch. Bitmasks are
 * indexed by member index. */
struct zab_discovery {
    /* True if the epoch has been chosen and NEW_EPOCH has been sent. */
    bool chosen;
    /* True if servers without data count towards the quorum, because all voters
     * had sent FOLLOWER_INFO (or --bootstrap is set). */
    bool of_all;
    uint64_t promises; /* Servers whose promise counts towards the quorum. */
    /* Servers included in the latest PING round, which confirms their
     * promises. */
    uint64_t confirming;
    /* Servers whose FOLLOWER_INFO or ACK_EPOCH, respectively, has already
     * extended the discovery timeout once. */
    uint64_t asked_once, promised_once;
};

/* The leader's state, which is reset when it steps down. Arrays and bitmasks
 * are indexed by member index. */
struct zab_leader {
    /* Tick at which the current phase began or a learner last made progress. */
    uint64_t began;
    /* Voters that have made the new epoch current (ACK_NEW_LEADER). */
    uint64_t epoch_acks;
    /* The highest zxid that each voter has acknowledged in this epoch. */
    zxid_t acked[MEMBERS_MAX];
    zxid_t initial; /* The last zxid in the log when the epoch began. */
    /* The highest zxid passed to leader_announce_committed(). */
    zxid_t announced;
    uint64_t lazy; /* Learners whose COMMIT or INFORM may be delayed briefly. */
    /* Learners for which the COMMIT or INFORM of `announced` is currently being
     * delayed. */
    uint64_t held;
    /* True if the leader is draining in order to install a restored data
     * tree. */
    bool replacing;
    /* Learners that were sent RESIGN. If nonzero, the leader is only waiting
     * for them to disconnect. */
    uint64_t resigned_to;
    uint64_t resigned_at; /* Tick at which draining began or RESIGN was sent. */
};

/* The numbers of the last PING round started and the last one completed. Only
 * one round runs at a time, and the numbers never decrease while the process
 * runs. */
struct zab_rounds {
    uint64_t sent, done;
};

/* A learner's state for its connection to the leader. */
struct zab_link {
    /* Tick at which the last message arrived or the connection attempt
     * began. */
    uint64_t received_tick;
    uint64_t progressed; /* Tick at which synchronization last made progress. */
    uint32_t timeout;    /* ticks_leader_timeout plus random jitter. */
    uint32_t epoch;      /* The leader's epoch, or 0 until NEW_EPOCH arrives. */
    /* True if we are connected to an observer master instead of the real
     * leader. */
    bool from_feeder;
    /* True if ACK_EPOCH has yet to be sent. An ACK_EPOCH that counts towards
     * the quorum must wait until the accepted epoch is durable. */
    bool ack_epoch_due;
    /* True if our ACK_EPOCH counts towards the quorum, which requires that we
     * have not promised this epoch before. */
    bool ack_counted;
    /* True if ACK_NEW_LEADER must be sent once the current epoch is durable. */
    bool ack_leader_due;
    /* True if ACK_NEW_LEADER has been sent, so that regular ACKs may follow. */
    bool new_leader_acked;
    bool up_to_date; /* True if UP_TO_DATE has been received. */
    zxid_t acked;    /* The last zxid that we acknowledged. */
    /* The zxid that must be delivered before we serve clients. */
    zxid_t serve_from;
};

/* The state of a snapshot being received. While STORE_SNAP_END is pending, it
 * is unknown whether the disk holds the old or the new history. Until it
 * completes, in any phase, the server buffers incoming proposals and neither
 * votes nor reports its history. */
struct zab_snap {
    enum { SNAP_NONE, SNAP_RECEIVING, SNAP_ENDING } state;
    zxid_t zxid;
    /* Sequence number of the snapshot's first store operation. Results with
     * lower numbers belong to an earlier snapshot. */
    uint64_t begin_seq;
    /* Numbers of chunks received and written to disk. */
    uint32_t received, durable;
    struct history held;
    /* True if NEW_LEADER arrived after the buffered proposals and is still
     * unprocessed. */
    bool new_leader;
};

/* The values reported by the last ZAB_ROLE effect. */
struct zab_reported {
    enum zab_role role;
    uint64_t leader_id;
    uint32_t epoch;
};

struct zab {
    /* A copy of the configuration. config.members is NULL; use `peers`
     * instead. */
    struct zab_config config;
    struct prng prng;
    uint64_t marks[ZAB_MARKS_COUNT];
    struct zab_counts counts;
    /* Holds the payload arrays of outgoing messages. Reset at each step. */
    struct arena *arena;
    /* Number of ticks received. A late tick counts only once. */
    uint64_t ticks;

    /* Membership state, maintained by members.c. */
    struct zab_records records;
    struct zab_peer *peers;
    size_t peers_count, peers_capacity, self;
    /* Bitmask of the slots held by non-members, which no membership record
     * lists. */
    uint64_t guests;
    /* The quorum rules, which cover all voters, including recovering ones. */
    struct quorum quorum;
    /* True if the quorum oracle allows one of two voters to continue alone. */
    bool oracle;
    /* The last zxid that we proposed and then withdrew (rule TakenBack in
     * docs/zab.md), or 0. Cleared when we synchronize with another leader. */
    zxid_t withdrawn;

    enum zab_phase phase;
    enum zab_role role;
    /* ID of the elected leader, which may be this server, or 0 if there is
     * none. */
    uint64_t leader_id;
    struct zab_reported role_reported;
    /* A fatal error found by zab_create(), to be reported by the first tick. */
    const char *refusal;
    /* True if the server had lost its previous data when zab_create() was
     * called. */
    bool data_lost;

    /* The epochs that are durable on the local disk. */
    struct zab_epochs epochs;
    /* The epochs most recently submitted to the store, which may not be durable
     * yet. */
    struct zab_epochs requested;
    uint8_t cluster_id[PEER_CLUSTER_ID_SIZE];
    /* True if the data was written by a standalone server. Used only by
     * zab_waiting(). */
    bool alone;
    /* Invariant: delivered <= min(committed, stored). */
    zxid_t delivered, committed;
    /* The last durable zxid and the last appended zxid. Invariant: stored <=
     * logged and committed <= logged. */
    zxid_t stored, logged;
    struct zab_log log;
    struct history history; /* In-memory cache of the most recent proposals. */
    struct zab_disk disk;
    enum zab_tree tree;

    struct zab_election election;

    /* True after ZAB_IN_RESIGN without a successor. The server never leads
     * again. */
    bool resigning;
    /* ID of the server to transfer leadership to, or 0. Cleared after the
     * transfer. */
    uint64_t successor;
    /* The epoch that this server uses as leader, from the time it is chosen. */
    uint32_t epoch;
    /* The next epoch chosen must be higher than this value. */
    uint32_t epoch_floor;
    /* Tick at which the last in-place epoch change began. */
    uint64_t in_place_at;
    struct zab_discovery discovery;
    struct zab_leader leader;
    struct zab_rounds rounds;
    struct ring barriers; /* Queue of pending barriers (struct zab_barrier). */

    struct zab_link link;
    struct zab_snap snap;
};

#define ZAB_MARK(zab, name) ((zab)->marks[ZAB_MARK_##name]++)

static inline uint64_t zab_bit(size_t member)
{
    return UINT64_C(1) << member;
}

/* Returns true if this server is an established leader: a quorum has made its
 * epoch current, so it can commit proposals. */
static inline bool zab_is_established(const struct zab *zab)
{
    return zab->phase == ZAB_PHASE_LEADING || zab->phase == ZAB_PHASE_DRAINING;
}

/* Returns true in every leader phase, including those before the server serves
 * clients. */
static inline bool zab_is_leader(const struct zab *zab)
{
    return zab->phase >= ZAB_PHASE_DISCOVERY &&
           zab->phase <= ZAB_PHASE_REPLACING;
}

/* Returns true in every learner phase, including those before the server serves
 * clients. */
static inline bool zab_is_learner(const struct zab *zab)
{
    return zab->phase >= ZAB_PHASE_CONNECTING &&
           zab->phase <= ZAB_PHASE_FOLLOWING;
}

/* Returns true if this server should connect to an observer master instead of
 * the leader. Voters always connect to the leader. */
static inline bool zab_is_fed(const struct zab *zab)
{
    const struct zab_peer *self = &zab->peers[zab->self];

    return !self->voter &&
           (zab->config.fed || (zab->config.observers_fed && self->named));
}

/* Returns the number of transactions in the range (from, to], counting only
 * those in the epoch of `to`. Used for metrics. */
static inline uint64_t zab_count_between(zxid_t from, zxid_t to)
{
    return zxid_epoch(from) == zxid_epoch(to) ? to - from : zxid_counter(to);
}

/* Returns the zxid of the last membership record in the log, or 0 if there is
 * none. */
static inline zxid_t members_zxid(const struct zab *zab)
{
    return zab->records.items[zab->records.count - 1].zxid;
}

/* ---- state.c */

/* Moves to the next phase. Aborts if the transition is not allowed. */
void zab_set_phase(struct zab *zab, enum zab_phase next);
/* Returns true if log operations are pending and none has completed for
 * ticks_sync_max ticks. Always returns false in a single-server ensemble. */
bool zab_disk_stuck(const struct zab *zab);
/* Returns true if the server has no valid data, which means that its current
 * epoch is 0 or is being set to 0. */
bool zab_recovering(const struct zab *zab);
/* Returns true if zxid is in the local history or directly precedes its first
 * record. */
bool zab_history_has(const struct zab *zab, zxid_t zxid);
/* Returns the zxid that follows the given one in the local history, or 0 if
 * there is none. */
zxid_t zab_history_next(const struct zab *zab, zxid_t zxid);
/* Returns the last zxid of the epoch in the local history, or 0 if there is
 * none. */
zxid_t zab_epoch_end(const struct zab *zab, uint32_t epoch);

/* ---- emit.c */

/* Appends a zeroed effect of the given type. The returned pointer is valid
 * until the next effect is appended. */
struct zab_effect *zab_emit(struct zab_effects *effects,
                            enum zab_effect_type type);
/* Appends a ZAB_SEND effect and returns its message for the caller to fill in.
 * The pointer is valid until the next effect is appended. `peers` is a nonzero
 * bitmask by member index. Also updates sent_tick for learners. */
struct peer_msg *zab_send(struct zab *zab, enum peer_link link, uint64_t peers,
                          enum peer_msg_type type, struct zab_effects *effects);
/* Allocates the payload array of a message. It is valid until the next step. */
struct blob **zab_payloads(struct zab *zab, size_t count);
/* Appends a ZAB_STORE effect with the next sequence number and returns its
 * operation for the caller to fill in. The pointer is valid until the next
 * effect is appended. */
struct store_op *zab_store(struct zab *zab, enum store_op_type type,
                           struct zab_effects *effects);

/* ---- members.c */

/* Builds the member table from the configuration and the stored membership
 * records. Returns NULL on success, or an error message if a record is
 * invalid. */
const char *members_init(struct zab *zab, const struct zab_config *config,
                         const struct durable_state *durable);
void members_finish(struct zab *zab);
/* Returns false if the payload is a membership record that is invalid. Returns
 * true for all other payloads. */
bool members_parse(struct zab *zab, struct blob *payload);
/* Adds a membership record that was appended to the log. The record determines
 * the quorum from now on. */
void members_append(struct zab *zab, zxid_t zxid, struct blob *payload,
                    struct zab_effects *effects);
/* Removes the membership records with a zxid greater than `after` and
 * recomputes the quorum. */
void members_truncate(struct zab *zab, zxid_t after,
                      struct zab_effects *effects);
/* Discards membership records that are superseded by a delivered record. */
void members_forget_delivered(struct zab *zab, struct zab_effects *effects);
/* Replaces all membership records with the one from an installed snapshot, or
 * with the configured members if the snapshot has none. */
void members_replace(struct zab *zab, const struct store_members *found,
                     struct zab_effects *effects);
/* Records the data ID from a server's FOLLOWER_INFO and recomputes the
 * quorum. */
void members_set_data_id(struct zab *zab, size_t peer, uint64_t data,
                         struct zab_effects *effects);
/* Records the data ID from a server's VOTE and recomputes the quorum. */
void members_set_vote_data_id(struct zab *zab, size_t peer, uint64_t data,
                              struct zab_effects *effects);
/* Returns the member index of a server, allocating a slot if it is an unknown
 * non-member. Returns SIZE_MAX if the table is full. */
size_t members_admit(struct zab *zab, uint64_t id, struct zab_effects *effects);
/* Frees the slots of non-members that have disconnected. */
void members_release(struct zab *zab, struct zab_effects *effects);
/* Returns the role that the membership assigns to this server as a learner.
 * Returns ZAB_LOOKING if no record lists the server, which then must not serve
 * clients. */
enum zab_role members_role(const struct zab *zab);
/* Updates quorum.one_of_two, which lets one of two voters act as a quorum if
 * the oracle allows it and the other voter is unavailable. */
void members_ask_oracle(struct zab *zab);
/* Returns true if the peer's VOTE refers to a different membership record than
 * our last one, or if we are still joining. */
bool members_differ(const struct zab *zab, size_t peer);
/* Returns true if we have a VOTE from the peer and should consider it in
 * elections. */
bool members_accept_vote(const struct zab *zab, size_t peer);
/* Returns true if the ensemble has only one voter, so that no other server can
 * have a copy of the data. */
bool members_one_votes(const struct zab *zab);
/* Returns true if joinEnsemble is set and this server has no membership record
 * yet. */
bool members_joining(const struct zab *zab);
/* Returns the zxid to use when comparing our history with that of other
 * servers. This is normally the last logged zxid. While other servers may still
 * have proposals that we withdrew, it is higher than those proposals. */
zxid_t members_end_of_history(const struct zab *zab);

/* ---- common.c */

/* Stops the state machine and emits ZAB_FATAL. */
void zab_fatal(struct zab *zab, const char *why, struct zab_effects *effects);
/* Like zab_fatal(), but reports that the data on disk is corrupt, so that a
 * copy from another server would help. Corruption that store/ detects while
 * reading is recorded by store/ itself. */
void zab_damaged(struct zab *zab, const char *why, struct zab_effects *effects);
/* Appends a proposal to the log and the proposal cache, and updates epoch_ends
 * and logged. All phases must append through this function. Aborts unless zxid
 * directly follows the last logged zxid. Takes ownership of the payload
 * reference. */
void zab_append(struct zab *zab, zxid_t zxid, struct blob *payload,
                struct zab_effects *effects);
/* Removes all proposals with a zxid greater than `after` from the log and the
 * cache. The removed proposals must not be committed. */
void zab_truncate(struct zab *zab, zxid_t after, struct zab_effects *effects);
/* Submits a log operation that persists the epochs and the cluster ID. */
void zab_store_epochs(struct zab *zab, uint32_t accepted, uint32_t current,
                      struct zab_effects *effects);
/* Emits ZAB_DELIVER for the next committed transaction, after completing the
 * confirmed barriers that precede it. Takes ownership of the payload
 * reference. */
void zab_deliver(struct zab *zab, zxid_t zxid, struct blob *payload,
                 struct zab_effects *effects);
/* Delivers all transactions that are committed and durable, provided that the
 * data tree is loaded. Starts a log read if they are no longer cached. On a
 * leader, also sends COMMIT and INFORM. */
void zab_deliver_committed(struct zab *zab, struct zab_effects *effects);
/* Sets the role, and emits ZAB_ROLE if the role, leader or epoch has
 * changed. */
void zab_set_role(struct zab *zab, enum zab_role role, const char *why,
                  struct zab_effects *effects);
/* Stops leading or following, closes the quorum links and starts an
 * election. */
void zab_return_to_election(struct zab *zab, const char *why,
                            struct zab_effects *effects);
/* Closes a link to a peer. For PEER_LINK_LEARNER, also resets the learner's
 * state and closes its snapshot reader. */
void zab_drop_peer(struct zab *zab, enum peer_link link, size_t peer,
                   const char *why, struct zab_effects *effects);
/* Returns true if this server may vote. A voter may not vote while
 * STORE_SNAP_END is pending, or while it is recovering, except in the
 * ensemble's first election. */
bool zab_may_vote(const struct zab *zab);
/* Returns true if the data tree is loaded and no snapshot is being installed.
 * Until then, the server must not vote, lead or follow. */
bool zab_may_elect(const struct zab *zab);
/* Records zxid as the last zxid of its epoch, which must be the latest
 * epoch. */
void zab_record_epoch_end(struct zab *zab, zxid_t zxid);
/* Copies the log metadata up to the zxid `last` from another state machine.
 * `zab` must have just been created with `last` as its last zxid. */
void zab_copy_history(struct zab *zab, const struct zab *from, zxid_t last);

/* Returns the highest zxid that is both committed and durable on the local
 * disk. */
zxid_t zab_deliverable(const struct zab *zab);

/* ---- invariants.c */

void zab_check_invariants(const struct zab *zab);

/* ---- boot.c */

/* Starts loading the data tree from the local checkpoint. */
void boot_begin(struct zab *zab, struct zab_effects *effects);
/* Reloads the data tree from disk after a snapshot has been installed. */
void boot_reload(struct zab *zab, struct zab_effects *effects);
/* Starts building the data tree directly from incoming snapshot chunks while
 * they are written to disk. Used only by a server that has no history to
 * lose. */
void boot_receive(struct zab *zab, struct zab_effects *effects);
/* Completes the tree started by boot_receive() once the snapshot is
 * installed. */
void boot_received(struct zab *zab, struct zab_effects *effects);
/* Resets the tree started by boot_receive() to empty after the snapshot
 * failed. */
void boot_receive_failed(struct zab *zab, struct zab_effects *effects);
/* Handles the result of a checkpoint or log read that this server submitted for
 * its own use. The result is borrowed. */
void boot_on_read(struct zab *zab, const struct store_result *read,
                  struct zab_effects *effects);
/* Starts reading the log records that follow the zxid `after`. Only one such
 * read may be pending at a time. */
void boot_read_log(struct zab *zab, zxid_t after, struct zab_effects *effects);

/* ---- election.c */

void election_begin(struct zab *zab, struct zab_effects *effects);
/* Records that the current leader has failed, so that elections avoid it for a
 * backoff period. */
void election_failed(struct zab *zab);
void election_on_tick(struct zab *zab, struct zab_effects *effects);
/* Discards a peer's VOTE when its election link goes up or down. Called in
 * every phase. */
void election_on_link(struct zab *zab, size_t peer, bool up,
                      struct zab_effects *effects);
void election_on_vote(struct zab *zab, size_t peer, const struct peer_msg *msg,
                      struct zab_effects *effects);
/* Sends our VOTE to every connected peer that does not have its latest
 * version. */
void election_send_vote(struct zab *zab, struct zab_effects *effects);

/* ---- discovery.c (leader) */

void discovery_begin(struct zab *zab, struct zab_effects *effects);
void discovery_on_link(struct zab *zab, size_t peer, bool up,
                       struct zab_effects *effects);
void discovery_on_follower_info(struct zab *zab, size_t peer,
                                const struct peer_msg *msg,
                                struct zab_effects *effects);
void discovery_on_ack_epoch(struct zab *zab, size_t peer,
                            const struct peer_msg *msg,
                            struct zab_effects *effects);
/* Ends discovery once a quorum has promised the epoch and confirmed its
 * promises. Called for each promise and each PONG. */
void discovery_advance(struct zab *zab, struct zab_effects *effects);
void discovery_on_tick(struct zab *zab, struct zab_effects *effects);
/* Counts the leader's own accepted or current epoch once it is durable. */
void discovery_on_epochs(struct zab *zab, const struct zab_log_op *op,
                         struct zab_effects *effects);

/* Returns true if the leader's epoch must exceed the epoch that this learner
 * has promised. */
bool discovery_accepts(const struct zab *zab, const struct zab_peer *learner);

/* Handles ZAB_IN_REPLACE by starting to drain outstanding proposals. */
void replace_on_request(struct zab *zab, struct zab_effects *effects);
/* Tells the store to install the staged tree as the checkpoint. Called once all
 * proposals have been delivered. */
void replace_drained(struct zab *zab, struct zab_effects *effects);
/* Stops serving and tells the learners to reconnect. Called once the store has
 * installed the staged tree. */
void replace_installed(struct zab *zab, struct zab_effects *effects);
/* Starts discovery for a new epoch once all learners have disconnected or
 * RESIGN_TICKS have passed. Called only in ZAB_PHASE_REPLACING. */
void replace_advance(struct zab *zab, struct zab_effects *effects);

/* ---- sync_leader.c (leader) */

/* Chooses DIFF, TRUNC or SNAP synchronization for a learner based on its
 * ACK_EPOCH. Starts the synchronization if a quorum has already promised the
 * epoch. */
void sync_begin(struct zab *zab, size_t peer, const struct peer_msg *ack_epoch,
                struct zab_effects *effects);
/* Starts the synchronization that sync_begin() chose for the learner. */
void sync_start(struct zab *zab, size_t peer, struct zab_effects *effects);
/* Sends a learner the proposals that it is missing, as far as its send window
 * allows, followed by NEW_LEADER or COMMIT if one is due. */
void sync_pump(struct zab *zab, size_t peer, struct zab_effects *effects);
void sync_on_read(struct zab *zab, size_t peer, const struct store_result *read,
                  struct zab_effects *effects);
void sync_on_ack_new_leader(struct zab *zab, size_t peer,
                            const struct peer_msg *msg,
                            struct zab_effects *effects);
/* Returns true if the learner may be sent NEW_LEADER only after a PING round
 * has confirmed our leadership. */
bool sync_awaits_round(const struct zab *zab, const struct zab_peer *learner);
/* Returns true if the learner's send window has space for this many more
 * bytes. */
bool sync_window_open(const struct zab *zab, size_t peer, size_t bytes);
/* Notifies the given learners of all commits up to leader.announced. Voters are
 * sent COMMIT, and observers are sent INFORM. */
void sync_announced(struct zab *zab, uint64_t peers,
                    struct zab_effects *effects);
/* Sends any delayed COMMIT or INFORM to the given learners now. */
void sync_release(struct zab *zab, uint64_t peers, struct zab_effects *effects);
/* Sends UP_TO_DATE to each of the given learners that has acknowledged
 * NEW_LEADER. */
void sync_up_to_date(struct zab *zab, uint64_t peers,
                     struct zab_effects *effects);
/* Resets the leader's state for a learner whose link was closed or replaced. */
void sync_forget(struct zab *zab, size_t peer, struct zab_effects *effects);

/* ---- sync_snap.c (leader) */

/* Starts reading the next snapshot chunk for a learner, unless a read is
 * pending or too many chunks are unacknowledged. */
void snap_read(struct zab *zab, size_t peer, struct zab_effects *effects);
/* Sends a snapshot chunk that has been read, preceded by SYNC_SNAP if it is the
 * first. */
void snap_on_read(struct zab *zab, size_t peer, const struct store_result *read,
                  struct zab_effects *effects);
void sync_on_snap_ack(struct zab *zab, size_t peer, const struct peer_msg *msg,
                      struct zab_effects *effects);

/* ---- check_quorum.c (leader) */

/* Returns the reason why the leader must step down, or NULL if it may
 * continue. */
const char *contact_lost(struct zab *zab);

/* ---- leader.c */

/* Starts leading if a quorum, including this server, has made the new epoch
 * current. */
void leader_establish(struct zab *zab, struct zab_effects *effects);
/* Logs and broadcasts a proposal. `waits` is the member index of the learner
 * whose client is waiting for the result, or SIZE_MAX. */
void leader_on_propose(struct zab *zab, struct blob *proposal, size_t waits,
                       struct zab_effects *effects);
void leader_on_ack(struct zab *zab, size_t peer, const struct peer_msg *msg,
                   struct zab_effects *effects);
void leader_on_pong(struct zab *zab, size_t peer, const struct peer_msg *msg,
                    struct zab_effects *effects);
void leader_on_tick(struct zab *zab, struct zab_effects *effects);
/* Starts transferring leadership to the server with the ID `successor`. */
void leader_on_hand_over(struct zab *zab, uint64_t successor,
                         struct zab_effects *effects);
/* Starts an in-place change to an epoch higher than the given one. */
void leader_on_raise(struct zab *zab, uint32_t epoch,
                     struct zab_effects *effects);
/* Sets whether COMMITs to a learner may be delayed. */
void leader_on_lazy(struct zab *zab, size_t peer, bool lazy,
                    struct zab_effects *effects);
/* Continues a resignation or restore that is waiting for learners to
 * disconnect. */
void leader_on_link_down(struct zab *zab, struct zab_effects *effects);
/* Commits and delivers proposals, completes barriers and continues draining.
 * Called after any ACK, delivery or disk result that may allow progress. */
void leader_advance(struct zab *zab, struct zab_effects *effects);
/* Sends COMMIT and INFORM for all proposals up to zxid, or delays them for
 * learners that allow it. */
void leader_announce_committed(struct zab *zab, zxid_t zxid,
                               struct zab_effects *effects);
/* Returns true if the learner counts towards quorums in the current epoch. */
bool leader_counts(const struct zab_peer *learner);
/* Ends leadership: closes all learner links and discards pending barriers. */
void leader_end(struct zab *zab, const char *why, struct zab_effects *effects);

/* ---- barrier.c (leader) */

/* Queues a barrier. `learner` is the member index of the learner that is
 * waiting for it, or SIZE_MAX. */
void leader_on_barrier(struct zab *zab, uint64_t number, size_t learner,
                       struct zab_effects *effects);
/* Emits ZAB_BARRIER_DONE for the confirmed barriers at or before the given
 * zxid. */
void leader_end_barriers(struct zab *zab, zxid_t place,
                         struct zab_effects *effects);
/* Continues the current PING round, or starts a new one if a barrier needs
 * it. */
void barrier_run_rounds(struct zab *zab, struct zab_effects *effects);
/* Sends a PING with the given round number to a set of peers, which may be
 * empty. Round number 0 denotes a plain heartbeat. */
void barrier_ping(struct zab *zab, uint64_t peers, uint32_t epoch,
                  uint64_t number, struct zab_effects *effects);

/* ---- learner.c */

void learner_begin(struct zab *zab, uint64_t leader_id,
                   struct zab_effects *effects);
/* Handles the link to the leader being established or lost. */
void learner_on_link(struct zab *zab, bool up, struct zab_effects *effects);
void learner_on_message(struct zab *zab, size_t peer,
                        const struct peer_msg *msg,
                        struct zab_effects *effects);
/* Sends any ACK_EPOCH or ACK_NEW_LEADER that was waiting for this operation to
 * become durable. */
void learner_on_stored(struct zab *zab, const struct zab_log_op *op,
                       struct zab_effects *effects);
void learner_on_tick(struct zab *zab, struct zab_effects *effects);
void learner_on_diverged(struct zab *zab, struct zab_effects *effects);
/* Stops following and closes the link to the leader. */
void learner_end(struct zab *zab, const char *why, struct zab_effects *effects);
/* Acknowledges newly durable proposals, and starts serving clients once enough
 * transactions have been delivered. */
void learner_advance(struct zab *zab, struct zab_effects *effects);

/* Sends the pending ACK_EPOCH, unless the promise is not durable yet or a
 * snapshot is being installed. */
void learner_ack_epoch(struct zab *zab, struct zab_effects *effects);
/* Persists the leader's epoch as the current epoch. ACK_NEW_LEADER is sent once
 * the write is durable. */
void learner_store_current(struct zab *zab, struct zab_effects *effects);

/* ---- sync_learner.c (learner) */

/* Handles SYNC_DIFF, SYNC_TRUNC, SYNC_SNAP or SNAP_CHUNK. Returns NULL on
 * success, or a description of the leader's protocol violation. */
const char *sync_learner_on_message(struct zab *zab, const struct peer_msg *msg,
                                    struct zab_effects *effects);
/* Abandons a partially received snapshot after the link to the leader was
 * closed. */
void sync_learner_forget(struct zab *zab, struct zab_effects *effects);
/* Handles the result of STORE_SNAP_BEGIN, STORE_SNAP_CHUNK or
 * STORE_SNAP_END. */
void sync_learner_on_result(struct zab *zab, const struct store_result *result,
                            struct zab_effects *effects);

/* ---- follower.c (learner) */

/* Handles PROPOSE or INFORM. Returns NULL on success, or a description of the
 * leader's protocol violation. */
const char *follower_on_propose(struct zab *zab, const struct peer_msg *msg,
                                struct zab_effects *effects);
/* Commits all proposals up to zxid, in response to COMMIT, INFORM or
 * UP_TO_DATE. Returns NULL on success, or a description of the leader's
 * protocol violation. */
const char *follower_on_commit(struct zab *zab, zxid_t zxid,
                               struct zab_effects *effects);
/* Sends the leader an ACK if more proposals have become durable since the last
 * one. */
void follower_ack(struct zab *zab, struct zab_effects *effects);

#endif
