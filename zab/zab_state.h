/* The definition of struct zab, with its constants and inline accessors. The
 * functions that operate on the state are declared in zab_internal.h. */
#ifndef CORRAL_ZAB_ZAB_STATE_H
#define CORRAL_ZAB_ZAB_STATE_H

#include "base/arena.h"
#include "base/prng.h"
#include "base/ring.h"
#include "proto/quorum.h"
#include "zab/proposal_cache.h"
#include "zab/zab.h"

/* Limits on the bytes that a learner has neither acknowledged nor applied. */
#define SYNC_WINDOW_BYTES ((size_t)256 * 1024) /* at first */
#define WINDOW_BYTES ((size_t)4 * 1024 * 1024) /* at most */
/* The limit on undelivered proposals. More would not fit into the send window,
 * and followers would have to read them back from their logs. */
#define INFLIGHT_BYTES (WINDOW_BYTES / 4 * 3)
/* The lower limit that applies while a voter catches up. */
#define CATCH_UP_INFLIGHT_BYTES (WINDOW_BYTES / 8)
/* The time without progress after which a voter is no longer catching up. */
#define CATCH_UP_PROGRESS_TICKS 50U
#define SNAP_CHUNKS_AHEAD 4U
/* Target size of a snapshot chunk. One record of any size may exceed it. */
#define SNAP_CHUNK_SIZE (512U * 1024)
/* Normal size of a local disk read, which is processed in a single step. */
#define CHUNK_SIZE_MAX (256U * 1024)
/* Time to wait for a better vote after a quorum has agreed. */
#define ELECTION_WAIT_TICKS 5U
/* Minimum interval between epoch changes without an election, which a leader
 * makes to admit a voter that has promised a higher epoch. */
#define EPOCH_IN_PLACE_TICKS 50U
/* Time that a resigning leader waits for its successor to catch up. */
#define SUCCESSOR_TICKS 25U
/* Time that the leader waits for learners to receive RESIGN. */
#define RESIGN_TICKS 5U

/* A learner's synchronization progress as tracked by the leader. The values are
 * ordered, so they can be compared with < and >. */
enum learner_stage {
    LEARNER_NONE, /* Not connected, or no FOLLOWER_INFO received yet. */
    LEARNER_INFO_RECEIVED, /* FOLLOWER_INFO has been received. */
    LEARNER_PROMISING,     /* NEW_EPOCH has been sent. */
    LEARNER_SNAP,          /* Snapshot chunks are being sent. */
    LEARNER_STREAM,        /* Missing transactions are being sent. */
    LEARNER_NEW_LEADER,    /* NEW_LEADER has been sent. */
    /* ACK_NEW_LEADER has been received, but the leader is not established
     * yet. */
    LEARNER_ACKED,
    LEARNER_SYNCED, /* UP_TO_DATE has been sent. */
};

/* The contents of a VOTE message. */
struct zab_vote {
    uint64_t candidate; /* ID of the server voted for, or 0 for no vote. */
    uint32_t epoch;     /* The candidate's current epoch. */
    zxid_t zxid;
    uint64_t round;
    enum peer_state state;
    bool recovering, no_log;
    zxid_t members; /* The zxid of the sender's last membership record. */
    zxid_t members_committed; /* See members_committed_record_zxid(). */
    /* The fields of the restart wait, as described in proto/peer.h. */
    bool restarted, enforces_wait;
    uint64_t ends_wait, witnesses;
};

/* The evidence that remains after a peer has closed its election link. */
struct peer_exit {
    uint64_t witnesses; /* Bitmask of the witnesses in the peer's last VOTE. */
    uint64_t until;     /* Expiry time in ticks, including missed ticks. */
    /* The epoch and the membership record to which the evidence applies. */
    uint32_t epoch;
    zxid_t members;
};

/* A server's health, as reported in its VOTE (see proto/peer.h). */
struct disk_health {
    bool known; /* False until the server has assessed its disk. */
    bool slow;
    bool low; /* True if the disk is low on free space. */
    bool backlogged;
    bool disk_hangs;
    uint32_t sync_ms;
    zxid_t applied;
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
    /* True if the learner connected before it had synchronized since its last
     * start, so that its data may be outdated. */
    bool restarted;
    /* True if the learner reported that it still needs a membership record. */
    bool joining;
    /* True if the learner's history includes our last membership record, but
     * the learner does not know it. This happens with an old checkpoint, which
     * omits a static record (see docs/internals/disk-format.md). */
    bool lacks_record;
    /* The hash of the voters in the learner's zoo.cfg, or 0 if unknown. */
    uint64_t configured_voters;
    /* True if the learner was already synchronized when the leader began its
     * current epoch change without an election. */
    bool in_place;
    bool promised; /* True if ACK_EPOCH has been received. */
    /* True if the synchronization did not start, because the learner was not a
     * member. */
    bool withheld;
    /* In an observer master, true if the observer is not a member. */
    bool excluded;
    /* The record that removed the learner while it was connected, and the tick
     * at which that record was delivered. */
    zxid_t removed_zxid;
    uint64_t removed_tick;
    /* The accepted epoch reported in the learner's FOLLOWER_INFO. */
    uint32_t epoch_accepted;
    /* Epoch of the last NEW_EPOCH sent to the learner, or 0 if none was
     * sent. */
    uint32_t epoch;
    uint64_t progressed; /* Tick at which the learner last made progress. */
    /* The PING round that must complete before a recovering or restarted
     * learner is sent NEW_LEADER. */
    uint64_t confirm_round;
    zxid_t last;  /* The learner's last zxid before any truncation. */
    zxid_t sent;  /* Last zxid sent to the learner. */
    zxid_t acked; /* Last zxid that the learner acknowledged. */
    /* The last zxid that the learner has reported as applied. It exceeds
     * `acked` while the learner runs ahead of its disk. */
    zxid_t applied;
    /* The zxid of the last COMMIT or INFORM sent to the learner. */
    zxid_t committed_sent;
    zxid_t last_at_new_leader; /* The leader's last zxid at the time it sent
                                  NEW_LEADER. */
    /* The value of `sent` before the last batch was read from the log. The next
     * read waits until the learner has acknowledged this zxid. */
    zxid_t batch_start;
    /* The value of proposal_cache.bytes when the synchronization started. */
    uint64_t bytes_at_start;
    /* CATCH_UP_INFLIGHT_BYTES applies to the proposals up to this zxid. */
    zxid_t yield_until;
    /* Sequence number of the pending log or snapshot read for this learner, or
     * 0. */
    uint64_t read_seq;
};

/* The state of a snapshot transfer to a learner. */
struct learner_snap {
    bool needed; /* True if sync_choose_method() chose SNAP synchronization. */
    bool last;   /* True if the final chunk has been sent. */
    /* True if the most recently sent chunk contained a very large record. */
    bool has_large_record;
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
    /* The candidate in the last VOTE if we did not know that server, or 0. */
    uint64_t unknown_candidate;
    /* True if the last membership record makes the server a voter. */
    bool voter;
    bool named; /* True if any active membership record lists the server. */
    /* True if the server may be elected. Some active membership record must
     * list the server as a voter, and match the data ID that the server sent in
     * its VOTE. Older records count too, because their voters may be needed to
     * complete a membership change. */
    bool electable;
    bool up[PEER_LINKS_COUNT];

    /* Election state. */
    /* True if a VOTE has been received on the current connection. */
    bool known;
    struct zab_vote vote; /* The server's latest VOTE. */
    bool has_vote; /* True if our latest VOTE has been sent to the server. */
    /* Until this tick we neither follow nor vote for the server, because it
     * recently failed as our leader. */
    uint64_t backoff_until;
    /* Number of consecutive times that the server failed as our leader. */
    uint32_t failures;
    /* How often our timeouts for the server have doubled since it last
     * synchronized with us as a learner. */
    uint8_t sync_doublings;
    struct peer_exit exit;
    /* The health in the latest VOTE. In our own slot, the health that we have
     * reported. */
    struct disk_health health;

    /* The remaining fields are the leader's state for the learner on
     * PEER_LINK_LEARNER. sync_reset_learner() clears ping, sync and snap when
     * that link goes down. */
    /* Tick at which the learner's last message arrived. */
    uint64_t received_tick;
    /* Tick at which the machine that is entitled to vote under this server ID
     * was last connected. */
    uint64_t voted_tick;
    /* The last ACK of a learner that was disconnected for lagging, and the tick
     * until which the log is retained for the learner's return. */
    zxid_t retained;
    uint64_t retained_until;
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
    bool probe; /* True if the operation only tests the disk. */
    /* True for a periodic probe. Its duration is not sampled, because syncing
     * a directory takes longer than syncing the log. */
    bool periodic;
};

/* A pending barrier, which confirms our leadership for all barrier requests up
 * to `number`. It is positioned at the last zxid that had been proposed when
 * the barrier was requested. A learner confirms the barrier by answering the
 * PING round `round` or by acknowledging a later zxid. */
struct zab_barrier {
    uint64_t number;
    zxid_t zxid;
    uint64_t round;
    /* Bitmask of the learners that will be sent a reply when the barrier
     * completes. */
    uint64_t learners;
};

/* The loading state of the data tree in replica/. */
enum zab_tree { ZAB_TREE_NONE, ZAB_TREE_LOADING, ZAB_TREE_LOADED };

/* The active membership records: the latest record that can no longer be
 * truncated, followed by all later records in the log. The last record
 * determines the quorum. */
struct zab_records {
    struct store_members *items;
    /* The decoded member lists of each record (see members.c). */
    struct decoded_members *lists;
    size_t count, capacity, lists_capacity;
    /* The configured members, encoded as a record with zxid 0. */
    struct blob *configured;
    /* The configured members without their addresses, and the hash of the
     * voters among them. The hash is 0 with joinEnsemble. */
    struct member *configured_items;
    uint64_t configured_voters;
    /* True if this server is to become a voter, although it has no vote now. */
    bool expects_vote;
};

/* The accepted epoch and the current epoch, as defined in
 * docs/internals/zab.md. */
struct zab_epochs {
    uint32_t accepted, current;
};

/* The range of zxids covered by the local log and checkpoint. */
struct zab_log {
    /* The zxid of the checkpoint that the local history starts from. */
    zxid_t checkpoint;
    bool checkpoint_is_local; /* See struct durable_state. */
    /* The zxid just before the first log record. A learner that has this zxid
     * can be synchronized from the log. */
    zxid_t base;
    /* The zxid and record count of the latest checkpoint on disk, used to
     * choose between DIFF and SNAP. */
    zxid_t latest_checkpoint_zxid;
    uint64_t latest_checkpoint_records;
    zxid_t latest_checkpoint_restore; /* Its last restore, or 0. */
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
    /* The value of proposal_cache.bytes at that time. */
    uint64_t bytes_at_read;
    /* Sequence number of the read that prefetches the next checkpoint chunk. */
    uint64_t read_ahead_seq;
};

/* The health of this server's disk (health.c). */
struct zab_health {
    uint32_t sync_ms;    /* The estimated latency of the completed syncs. */
    uint32_t slow_syncs; /* Number of consecutive slow syncs, up to a limit. */
    uint64_t sampled;    /* Tick at which a sync was last measured. */
    /* Number of ticks for which the checkpoint thread has been reported as
     * blocked, and for which health_disk_is_stalled() has been true. */
    uint64_t blocked_ticks, stalled_ticks;
    bool waits_for_checkpoint; /* As in struct zab_input. */
    /* Number of ticks for which a quorum has been much faster than this
     * server. */
    uint64_t lagging_ticks;
    /* Number of ticks for which some voter has had a much smaller lag. */
    uint64_t outpaced_ticks;
    /* Tick before which this server does not give up leadership again, and the
     * length of that backoff period. */
    uint64_t backoff_until, backoff_ticks;
    struct zab_handover handover;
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
    /* The server that a resigning leader named, and the tick until which we may
     * retry connecting to that server. */
    uint64_t successor, successor_until;
    struct zab_vote sent; /* The last VOTE sent on the election links. */
};

/* The inputs of the adaptive timeouts (timeouts.c). */
struct zab_timeouts {
    uint32_t round_trip; /* The value in the latest ZAB_IN_TICK. */
    /* How often each timeout has doubled since this server last served. */
    uint8_t round_doublings, attempt_doublings, sync_doublings;
};

/* The state of the restart wait (restart_wait.c). */
struct zab_restart {
    /* True if this process started with data and has not served clients yet. */
    bool restarted;
    /* Tick at which the wait ends, or 0 if it has not begun. The value is
     * UINT64_MAX if the wait is unlimited. */
    uint64_t wait_ends;
    bool expired;    /* True if this wait has been counted as expired. */
    uint64_t absent; /* Bitmask of the voters that we are waiting for. */
    /* Our witnesses, by member index and by rank. */
    uint64_t witnesses, witness_ranks;
    uint64_t ticks_missed; /* The total delay of all late ticks. */
    /* Tick until which inputs may date from before a pause of this process. */
    uint64_t distrust_until;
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

#define COMMIT_TIMES_MAX 64

/* Samples of the commit point, oldest first (lag.c). */
struct commit_times {
    /* The current time of the samples, in ticks. This clock stops while the
     * leader cannot commit. */
    uint64_t now;
    /* The time at which the leader last committed or had nothing to commit. */
    uint64_t progressed;
    /* The commits after the previous sample and up to zxid were noticed between
     * first_tick and tick. */
    struct commit_time {
        zxid_t zxid;
        uint64_t first_tick, tick;
    } items[COMMIT_TIMES_MAX];
    size_t count;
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
    /* The highest zxid that a quorum has acknowledged. It exceeds `committed`
     * while the leader must wait for its own disk. */
    zxid_t quorum_acked;
    zxid_t initial; /* The last zxid in the log when the epoch began. */
    /* The highest zxid whose commit has been announced to the learners with
     * leader_announce_committed(). */
    zxid_t announced;
    uint64_t lazy; /* Learners whose COMMIT or INFORM may be delayed briefly. */
    /* Learners for which the COMMIT or INFORM of `announced` is currently being
     * delayed. */
    uint64_t held;
    /* Learners that were sent RESIGN. If nonzero, the leader is only waiting
     * for them to disconnect. */
    uint64_t resigned_to;
    uint64_t resigned_at; /* Tick at which draining began or RESIGN was sent. */
    /* True if the leadership transfer must not wait for our disk. The successor
     * commits the outstanding proposals, as after a crash. */
    bool disk_too_slow;
};

/* The numbers of the last PING round started and the last one completed. Only
 * one round runs at a time, and the numbers never decrease while the process
 * runs. */
struct zab_rounds {
    uint64_t sent, done;
    /* The round that ZAB_IN_CONFIRM_LEADERSHIP last asked for, and the last
     * round that a quorum answered. Unlike `done`, `confirmed` excludes rounds
     * that were abandoned. */
    uint64_t wanted, confirmed;
};

/* A learner's state for its connection to the leader. */
struct zab_link {
    /* Tick at which the last message arrived or the connection attempt
     * began. */
    uint64_t received_tick;
    uint64_t progressed; /* Tick at which synchronization last made progress. */
    uint32_t jitter;     /* Random ticks added to the leader timeout. */
    uint32_t epoch;      /* The leader's epoch, or 0 until NEW_EPOCH arrives. */
    /* True if we are connected to an observer master instead of the real
     * leader. */
    bool via_observer_master;
    /* True if ACK_EPOCH has yet to be sent. An ACK_EPOCH that counts towards
     * the quorum must wait until the accepted epoch is durable. */
    bool ack_epoch_due;
    /* True if our ACK_EPOCH counts towards the quorum, which requires that we
     * have not promised this epoch before. */
    bool ack_counted;
    /* True if NEW_EPOCH said that we are not a member and get no data. */
    bool excluded;
    bool snapshot_requested; /* True if our ACK_EPOCH asked for a snapshot. */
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
    struct proposal_cache held;
    /* True if NEW_LEADER arrived after the buffered proposals and is still
     * unprocessed. */
    bool new_leader;
};

/* What a learner knows about committed transactions that it has and its leader
 * lacks. Reset when the server installs a snapshot or begins to serve. */
struct zab_lost {
    uint64_t leader_id; /* The leader that lacks the transactions, or 0. */
    /* The value of `logged` when the data was quarantined, or 0. */
    zxid_t quarantined;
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
    uint64_t non_members;
    /* The quorum rules, which cover all voters, including recovering ones. */
    struct quorum quorum;
    /* True if the quorum oracle allows one of two voters to continue alone. */
    bool oracle;
    /* The last zxid that we proposed as leader and then removed from our log to
     * withdraw a membership change (rule TakenBack in docs/internals/zab.md),
     * or 0. Cleared when we synchronize with another leader. */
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
    /* True from a divergence until the replacing snapshot begins. */
    bool diverged;

    /* The epochs that are durable on the local disk. */
    struct zab_epochs epochs;
    /* The epochs most recently submitted to the store, which may not be durable
     * yet. */
    struct zab_epochs requested;
    uint8_t cluster_id[PEER_CLUSTER_ID_SIZE];
    /* Nonzero while the data is a fresh import. See struct durable_state. */
    uint64_t import_stamp;
    /* True if the data was written by a standalone server. Used only by
     * zab_get_wait_reason(). */
    bool alone;
    /* The last zxid delivered to replica/, and the last zxid known to be
     * committed. `delivered` never exceeds `committed`, but can exceed
     * `stored`. */
    zxid_t delivered, committed;
    zxid_t applied; /* The last zxid that replica/ had applied at a tick. */
    size_t ahead_memory_max; /* See struct zab_input. */
    /* The last durable zxid and the last appended zxid. Neither `stored` nor
     * `committed` exceeds `logged`. */
    zxid_t stored, logged;
    struct zab_log log;
    struct proposal_cache
        proposal_cache; /* In-memory cache of the most recent proposals. */
    struct zab_disk disk;
    struct zab_health health;
    struct commit_times commit_times;
    enum zab_tree tree;

    struct zab_election election;
    struct zab_restart restart;
    struct zab_timeouts timeouts;
    /* Tick at which this server last heard from its leader or, as the leader,
     * from a quorum. */
    uint64_t contact_tick;
    /* Ticks spent joining an established leader since this server last
     * served. */
    uint64_t joining_ticks;

    /* True after ZAB_IN_RESIGN without a successor. The server never leads
     * again. */
    bool resigning;
    bool is_observer_master; /* See observer_master.c. */
    /* See zab_competing_leader(). While this ID is set, the server neither
     * leads nor follows, because following would discard its data. */
    uint64_t competing_leader;
    /* ID of the server to transfer leadership to, or 0. Cleared when the
     * leadership ends. */
    uint64_t successor;
    /* The epoch that this server uses as leader, from the time it is chosen. */
    uint32_t epoch;
    /* The next epoch chosen must be higher than this value. */
    uint32_t epoch_floor;
    /* Tick at which the last epoch change without an election began. */
    uint64_t in_place_at;
    struct zab_discovery discovery;
    struct zab_leader leader;
    struct zab_rounds rounds;
    struct ring barriers; /* Queue of pending barriers (struct zab_barrier). */

    struct zab_link link;
    struct zab_snap snap;
    struct zab_lost lost;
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
           zab->phase <= ZAB_PHASE_DRAINING;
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
static inline bool zab_uses_observer_master(const struct zab *zab)
{
    const struct zab_peer *self = &zab->peers[zab->self];

    return !self->voter &&
           (zab->config.fed || (zab->config.observers_fed && self->named &&
                                !zab->records.expects_vote));
}

/* Returns true if a learner is known to have committed transactions that its
 * leader lacks. */
static inline bool zab_leader_lacks_txns(const struct zab *zab)
{
    return zab->lost.leader_id == zab->leader_id;
}

/* Returns the number of transactions in the range (from, to], counting only
 * those in the epoch of `to`. */
static inline uint64_t zab_count_txns_between(zxid_t from, zxid_t to)
{
    return zxid_epoch(from) == zxid_epoch(to) ? to - from : zxid_counter(to);
}

/* Returns the zxid of the last membership record in the log, or 0 if there is
 * none. */
static inline zxid_t members_record_zxid(const struct zab *zab)
{
    return zab->records.items[zab->records.count - 1].zxid;
}

/* Returns the last zxid that the learner is known to have received. */
static inline zxid_t learner_received_zxid(const struct zab_peer *learner)
{
    const struct learner_sync *sync = &learner->sync;

    return sync->applied > sync->acked ? sync->applied : sync->acked;
}

/* Returns true if the leader may transfer leadership to the learner. */
static inline bool learner_may_succeed(const struct zab *zab,
                                       const struct zab_peer *learner)
{
    return learner->sync.voting && learner->sync.stage == LEARNER_SYNCED &&
           !(learner->sync.joining && members_record_zxid(zab) == 0);
}

#endif
