/* The inside of struct zab, for zab/ *.c only. docs/zab.md describes the
 * protocol, zab/README which file does what. One thread calls all of it. */
#ifndef CORRAL_ZAB_ZAB_INTERNAL_H
#define CORRAL_ZAB_ZAB_INTERNAL_H

#include "base/arena.h"
#include "base/prng.h"
#include "base/ring.h"
#include "zab/proposal_cache.h"
#include "zab/quorum.h"
#include "zab/zab.h"

/* Bytes sent to a learner and not acknowledged yet. */
#define SYNC_WINDOW_BYTES ((size_t)256 * 1024) /* while syncing */
#define WINDOW_BYTES ((size_t)4 * 1024 * 1024) /* once synced */
#define SNAP_CHUNKS_AHEAD 4U
#define SNAP_CHUNK_SIZE (512U * 1024) /* and one record more of any size */
#define CHUNK_SIZE_MAX (256U * 1024)  /* of a read, handled in one step */
#define ELECTION_WAIT_TICKS 5U        /* for a better vote */
#define EPOCH_IN_PLACE_TICKS 50U      /* between two for a voter */
#define SUCCESSOR_TICKS 25U           /* for the successor that was named */
#define RESIGN_TICKS 5U               /* for learners to receive RESIGN */

enum zab_phase {
    ZAB_PHASE_NEW,        /* created, not stepped yet */
    ZAB_PHASE_TREE,       /* loading the checkpoint into the tree */
    ZAB_PHASE_REPLAY,     /* delivering the log that is known to be committed */
    ZAB_PHASE_ELECTION,   /* no leader yet */
    ZAB_PHASE_CONNECTING, /* learner: connecting to the elected leader */
    ZAB_PHASE_PROMISING,  /* learner: from FOLLOWER_INFO to ACK_EPOCH */
    ZAB_PHASE_SYNCING,    /* learner: its history becomes the leader's */
    ZAB_PHASE_FOLLOWING,  /* learner: UP_TO_DATE has arrived */
    ZAB_PHASE_DISCOVERY,  /* leader: a quorum promises a new epoch */
    ZAB_PHASE_SYNC,       /* leader: a quorum makes the epoch current */
    ZAB_PHASE_LEADING,    /* leader: broadcast */
    ZAB_PHASE_DRAINING,   /* leader: no new proposals in this epoch */
    ZAB_PHASE_REPLACING,  /* leader: learners connect again, for another tree */
    ZAB_PHASE_DAMAGED,    /* the data on disk are damaged: stopped */
    ZAB_PHASES_COUNT,
};

/* A learner's state at its leader. Each includes the ones before. */
enum learner_stage {
    LEARNER_NONE,       /* no link, or no FOLLOWER_INFO yet */
    LEARNER_ASKED,      /* FOLLOWER_INFO has arrived */
    LEARNER_PROMISING,  /* NEW_EPOCH was sent */
    LEARNER_SNAP,       /* chunks of the checkpoint are being sent */
    LEARNER_STREAM,     /* history is being sent */
    LEARNER_NEW_LEADER, /* NEW_LEADER was sent */
    LEARNER_ACKED,      /* ACK_NEW_LEADER has arrived, before we lead */
    LEARNER_SYNCED,     /* UP_TO_DATE was sent */
};

/* The contents of a VOTE. */
struct zab_vote {
    uint64_t candidate; /* 0: nobody */
    uint32_t epoch;     /* the candidate's history */
    zxid_t zxid;
    uint64_t round;
    enum peer_state state;
    bool recovering, no_log;
    zxid_t members; /* the sender's last record of members */
};

/* PINGs to a learner. Ticks are zab->ticks. */
struct learner_ping {
    uint64_t sent_tick; /* of our last message of any type */
    uint64_t tick;      /* of our last PING */
    uint64_t round;     /* last PING round sent */
    uint64_t answered;  /* last PING round answered */
};

/* A learner's way from FOLLOWER_INFO to the broadcast, and its stream. */
struct learner_sync {
    enum learner_stage stage;
    bool voting;             /* counted in quorums */
    bool fresh;              /* its current epoch is 0 */
    bool joining;            /* it had no record of members, and needs one */
    bool in_place;           /* was synced when the epoch changed in place */
    bool promised;           /* ACK_EPOCH has arrived */
    uint32_t epoch_accepted; /* of its FOLLOWER_INFO */
    uint32_t epoch;          /* of our last NEW_EPOCH to it; 0: none */
    uint64_t progressed;     /* zab->ticks */
    uint64_t confirm_round;  /* recovering: NEW_LEADER only after this round */
    zxid_t last;             /* of its own history, before TRUNC */
    zxid_t sent;             /* last zxid of its stream so far */
    zxid_t acked;            /* last zxid that it acknowledged */
    zxid_t committed_sent;   /* by the last COMMIT or INFORM */
    zxid_t older;            /* our last zxid when we sent NEW_LEADER */
    zxid_t piece;            /* sent, before the last piece from the log */
    uint64_t read_seq;       /* of its READ_LOG or READ_SNAP; 0: none */
};

/* The checkpoint that a learner gets. */
struct learner_snap {
    bool needed;          /* chosen by sync_begin() */
    bool last;            /* the last chunk was sent */
    bool has_long;        /* the chunk sent last has a long record */
    uint32_t sent, acked; /* chunks */
    zxid_t zxid;
};

/* A slot of the table of members: what we know of a server; one is our own. */
struct zab_peer {
    uint64_t id; /* 0: free */
    /* Random ids of its data, from its FOLLOWER_INFO and its VOTE; 0: none yet.
     * Two machines may have the same server id for a while. */
    uint64_t data, vote_data;
    bool voter;     /* by the last record of members */
    bool named;     /* by any record that may count */
    bool electable; /* its VOTE is of a voter by any of them: it may have to
                     * finish a change */
    bool up[PEER_LINKS_COUNT];

    /* Election. */
    bool known;             /* its VOTE has arrived, on the link that is up */
    struct zab_vote vote;   /* the latest one */
    bool has_vote;          /* our latest VOTE was sent to it */
    uint64_t shunned_until; /* ticks: not joined or voted for, as it failed to
                             * lead us */
    uint32_t failures;      /* to lead us, in a row */

    /* Leader: what we know of the learner at the other end of
     * PEER_LINK_LEARNER. sync_forget() clears the last three when that link is
     * down. */
    uint64_t received_tick; /* zab->ticks of its last message */
    uint64_t voted_tick;    /* the data that have its vote were here last */
    struct learner_ping ping;
    struct learner_sync sync;
    struct learner_snap snap;
};

/* A log-lane op that is not durable yet. */
struct zab_log_op {
    uint64_t seq;
    enum store_op_type type;
    zxid_t zxid;                            /* APPEND, TRUNCATE */
    uint32_t epoch_accepted, epoch_current; /* EPOCHS */
};

/* All barriers up to number, taken when place was the last zxid proposed. A
 * PONG of round, or an ACK beyond place, confirms them. */
struct zab_barrier {
    uint64_t number;
    zxid_t place;
    uint64_t round;
    uint64_t learners; /* that get a message when it is done */
};

/* How much of the tree replica/ has got. */
enum zab_tree { ZAB_TREE_NONE, ZAB_TREE_LOADING, ZAB_TREE_WHOLE };

/* The records of members in our log that may count: the last one that no TRUNC
 * can cut off, and those behind it. The last one decides what a quorum is. */
struct zab_records {
    struct store_members *items;
    struct lists *lists; /* of each record, decoded: members.c */
    size_t count, capacity, lists_capacity;
    struct blob *configured; /* the config's members, as a record; zxid 0 */
};

/* Epochs that docs/zab.md calls accepted and current. */
struct zab_epochs {
    uint32_t accepted, current;
};

/* What our log and our checkpoint have. */
struct zab_log {
    zxid_t checkpoint; /* the history begins behind it */
    zxid_t base;       /* the zxid before our log: a learner that has it can
                        * get the rest */
    /* The latest checkpoint on disk, to choose between log and SNAP. */
    zxid_t copy_zxid;
    uint64_t copy_records;
    zxid_t *epoch_ends; /* last zxid of each epoch in our history, rising */
    size_t epoch_ends_count, epoch_ends_capacity;
};

/* What we have requested from our own disk. */
struct zab_disk {
    uint64_t seq;        /* of the last op, either lane */
    uint64_t log_seq;    /* of the last log-lane op */
    struct ring log_ops; /* struct zab_log_op */
    uint64_t moved;      /* ticks: an op was done, or the queue was empty */
    uint64_t read_seq;   /* of our own read that is answered next; 0: none */
    zxid_t read_until;   /* READ_LOG: deliverable when it was requested */
    uint64_t read_ahead_seq; /* of the checkpoint chunk requested ahead */
};

struct zab_election {
    struct zab_vote vote; /* only candidate, epoch and zxid */
    uint64_t round;
    uint64_t since;       /* ticks: our vote changed, or a quorum agreed */
    bool has_quorum;      /* `since` is of the quorum */
    uint64_t round_ends;  /* ticks: when a round without a result ends */
    struct zab_vote sent; /* on every election link */
};

/* Leader, until a quorum has promised the epoch. Masks are by member index. */
struct zab_discovery {
    bool chosen;         /* NEW_EPOCH was sent */
    bool of_all;         /* all voters had asked: fresh ones count */
    uint64_t promises;   /* that count */
    uint64_t confirming; /* members that were sent PING round rounds.sent */
    /* Members that have extended the time-out. */
    uint64_t asked_once, promised_once;
};

/* Leader, until it steps down. Arrays and masks are by member index. */
struct zab_leader {
    uint64_t began;      /* ticks: of this phase, or a learner's progress */
    uint64_t epoch_acks; /* ACK_NEW_LEADERs that count */
    zxid_t acked[MEMBERS_MAX]; /* ACKs of this epoch that count */
    zxid_t initial;            /* logged when the epoch began */
    zxid_t announced;          /* committed, by leader_announce_committed() */
    uint64_t lazy;  /* learners whose COMMIT or INFORM may wait a moment */
    uint64_t held;  /* those that have not been sent `announced` for that
                     * reason */
    bool replacing; /* DRAINING: another tree comes next */
    uint64_t resigned_to; /* members that got RESIGN; not 0: we only wait */
    uint64_t resigned_at; /* ticks */
};

/* PING rounds, one at a time. Their numbers rise as long as we run. */
struct zab_rounds {
    uint64_t sent, done;
};

/* Learner: the link to our leader. */
struct zab_link {
    uint64_t received_tick; /* last message, or CONNECTING began */
    uint64_t progressed;    /* ticks: synchronization */
    uint32_t timeout;       /* ticks_leader_timeout plus a random part */
    uint32_t epoch;         /* 0: no NEW_EPOCH yet */
    bool from_feeder;       /* our leader feeds us, it does not lead */
    bool ack_epoch_due;     /* to be sent; one that counts, when accepted is
                             * durable */
    bool ack_counted;       /* that ACK_EPOCH counts: a first promise */
    bool ack_leader_due;    /* to be sent when current is durable */
    bool new_leader_acked;  /* ACK_NEW_LEADER was sent: ACKs may follow */
    bool up_to_date;        /* UP_TO_DATE has arrived */
    zxid_t acked;           /* our last ACK */
    zxid_t serve_from;      /* serve when this zxid is delivered */
};

/* A snapshot that we receive. Records that follow are held until SNAP_END is
 * done, in whatever phase: until then our history is undecided, and we neither
 * vote nor send it. */
struct zab_snap {
    enum { SNAP_NONE, SNAP_RECEIVING, SNAP_ENDING } state;
    zxid_t zxid;
    uint64_t begin_seq;         /* older results belong to another snapshot */
    uint32_t received, durable; /* chunks */
    struct history held;
    bool new_leader; /* NEW_LEADER follows the held records */
};

/* What the last ZAB_ROLE reported. */
struct zab_reported {
    enum zab_role role;
    uint64_t leader_id;
    uint32_t epoch;
};

struct zab {
    struct zab_config config; /* members: not kept here, see peers */
    struct prng prng;
    uint64_t marks[ZAB_MARKS_COUNT];
    struct zab_counts counts;
    struct arena *arena; /* of the step: payload arrays of messages */
    uint64_t ticks;      /* TICKs received; a late one counts once */

    /* members.c */
    struct zab_records records;
    struct zab_peer *peers;
    size_t peers_count, peers_capacity, self;
    uint64_t guests;      /* slots that no record names */
    struct quorum quorum; /* all voters, recovering ones included */
    bool oracle;          /* ZAB_IN_ORACLE: one of two voters is enough */
    zxid_t withdrawn; /* the last record that we proposed and withdrew, until we
                       * take over another leader's history; 0: none */

    enum zab_phase phase;
    enum zab_role role;
    uint64_t leader_id; /* elected or followed; 0: none */
    struct zab_reported role_reported;
    const char *refusal; /* found by zab_create(), reported by the first step */
    bool data_lost;      /* at create: had a history, and lost it */

    struct zab_epochs epochs;    /* durable on our own disk */
    struct zab_epochs requested; /* from the disk: at least the durable ones */
    uint8_t cluster_id[PEER_CLUSTER_ID_SIZE];
    bool alone; /* our data were a standalone server's: for zab_waiting() */
    zxid_t delivered, committed; /* delivered <= min(committed, stored) */
    zxid_t stored, logged;       /* stored <= logged, committed <= logged */
    struct zab_log log;
    struct history history; /* the latest part of our history */
    struct zab_disk disk;
    enum zab_tree tree;

    struct zab_election election;

    bool resigning;       /* ZAB_IN_RESIGN: never leads again */
    uint64_t successor;   /* hand over to this server once; 0: none */
    uint32_t epoch;       /* ours as leader: chosen, promised or current */
    uint32_t epoch_floor; /* the next epoch must be higher */
    uint64_t in_place_at; /* ticks of the last epoch change for a voter */
    struct zab_discovery discovery;
    struct zab_leader leader;
    struct zab_rounds rounds;
    struct ring barriers; /* struct zab_barrier */

    struct zab_link link;
    struct zab_snap snap;
};

#define ZAB_MARK(zab, name) ((zab)->marks[ZAB_MARK_##name]++)

static inline uint64_t zab_bit(size_t member)
{
    return UINT64_C(1) << member;
}

/* Has a quorum made our epoch current, so that we commit? */
static inline bool zab_is_established(const struct zab *zab)
{
    return zab->phase == ZAB_PHASE_LEADING || zab->phase == ZAB_PHASE_DRAINING;
}

/* Leader or learner, serving or not yet. */
static inline bool zab_is_leader(const struct zab *zab)
{
    return zab->phase >= ZAB_PHASE_DISCOVERY &&
           zab->phase <= ZAB_PHASE_REPLACING;
}

static inline bool zab_is_learner(const struct zab *zab)
{
    return zab->phase >= ZAB_PHASE_CONNECTING &&
           zab->phase <= ZAB_PHASE_FOLLOWING;
}

/* Followers feed us, unless a record has made us a voter. */
static inline bool zab_is_fed(const struct zab *zab)
{
    const struct zab_peer *self = &zab->peers[zab->self];

    return !self->voter &&
           (zab->config.fed || (zab->config.observers_fed && self->named));
}

/* Number of transactions between the two, in the epoch of `to`; for metrics. */
static inline uint64_t zab_count_between(zxid_t from, zxid_t to)
{
    return zxid_epoch(from) == zxid_epoch(to) ? to - from : zxid_counter(to);
}

/* The last record of members in our log; 0: none. */
static inline zxid_t members_zxid(const struct zab *zab)
{
    return zab->records.items[zab->records.count - 1].zxid;
}

/* ---- state.c */

/* Changes the phase; the table of allowed changes is a CHECK. */
void zab_set_phase(struct zab *zab, enum zab_phase next);
/* The log's oldest op has waited for longer than ticks_sync_max. */
bool zab_disk_stuck(const struct zab *zab);
bool zab_recovering(const struct zab *zab); /* the current epoch is 0, or is
                                             * being set to 0 */
/* Is zxid in our history, or just before its first record? */
bool zab_history_has(const struct zab *zab, zxid_t zxid);
/* The next zxid in our history; 0: none. */
zxid_t zab_history_next(const struct zab *zab, zxid_t zxid);
zxid_t zab_epoch_end(const struct zab *zab, uint32_t epoch); /* 0: none */

/* ---- emit.c */

/* Appends a zeroed effect of this type; valid until the next one. */
struct zab_effect *zab_emit(struct zab_effects *effects,
                            enum zab_effect_type type);
/* Appends a message to fill in; valid until the next effect. peers: bits by
 * member index, never 0. Sets sent_tick. */
struct peer_msg *zab_send(struct zab *zab, enum peer_link link, uint64_t peers,
                          enum peer_msg_type type, struct zab_effects *effects);
/* Allocates payload pointers of a message, for this step. */
struct blob **zab_payloads(struct zab *zab, size_t count);
/* Appends a store op with the next seq; valid until the next effect. */
struct store_op *zab_store(struct zab *zab, enum store_op_type type,
                           struct zab_effects *effects);

/* ---- members.c */

/* Makes the table. NULL, or what is wrong with the records. */
const char *members_init(struct zab *zab, const struct zab_config *config,
                         const struct durable_state *durable);
void members_finish(struct zab *zab);
/* False: the payload begins with a record of members that is invalid. */
bool members_parse(struct zab *zab, struct blob *payload);
/* A record is appended, or records are truncated. The last one decides what a
 * quorum is. */
void members_append(struct zab *zab, zxid_t zxid, struct blob *payload,
                    struct zab_effects *effects);
void members_truncate(struct zab *zab, zxid_t after,
                      struct zab_effects *effects);
/* Forgets records that a later one has replaced for good: it is delivered. */
void members_forget_delivered(struct zab *zab, struct zab_effects *effects);
/* A snapshot has replaced our history. */
void members_replace(struct zab *zab, const struct store_members *found,
                     struct zab_effects *effects);
/* Sets the id of the server's data, as in its FOLLOWER_INFO or its VOTE. */
void members_set_data_id(struct zab *zab, size_t peer, uint64_t data,
                         struct zab_effects *effects);
void members_set_vote_data_id(struct zab *zab, size_t peer, uint64_t data,
                              struct zab_effects *effects);
/* The server's slot, a new one for a guest. SIZE_MAX: all are taken. */
size_t members_admit(struct zab *zab, uint64_t id, struct zab_effects *effects);
/* Frees the slots of guests that have left. */
void members_release(struct zab *zab, struct zab_effects *effects);
/* Our role as a learner. LOOKING: no record names us, and we serve no clients.
 */
enum zab_role members_role(const struct zab *zab);
/* Counts one of two voters as a quorum, if the oracle allows that and the other
 * is away. */
void members_ask_oracle(struct zab *zab);
/* Does the peer's VOTE name another record than our last one? */
bool members_differ(const struct zab *zab, size_t peer);
/* Does its VOTE count for us? */
bool members_accept_vote(const struct zab *zab, size_t peer);
/* Is there one voter only, so that no other server can have data? */
bool members_one_votes(const struct zab *zab);
/* joinEnsemble is set, and we have no record of members yet. */
bool members_joining(const struct zab *zab);
/* The last zxid of our history, to compare it with others. While other servers
 * may have records that we withdrew, it is above those. */
zxid_t members_end_of_history(const struct zab *zab);

/* ---- act.c */

/* Stops this server. zab_damaged(): the data on disk are damaged, and a copy
 * from another server would help. Damage that store/ finds while it reads is
 * recorded by store/ itself. */
void zab_fatal(struct zab *zab, const char *why, struct zab_effects *effects);
void zab_damaged(struct zab *zab, const char *why, struct zab_effects *effects);
/* The next three also add log-lane ops to log_ops.
 *
 * The only way to append, in every phase: updates history, epoch_ends, logged
 * and the disk. zxid must follow logged (CHECK). Takes payload. */
void zab_append(struct zab *zab, zxid_t zxid, struct blob *payload,
                struct zab_effects *effects);
void zab_truncate(struct zab *zab, zxid_t after, struct zab_effects *effects);
void zab_store_epochs(struct zab *zab, uint32_t accepted, uint32_t current,
                      struct zab_effects *effects);
/* Emits the next committed record, after the barriers before it. Takes payload.
 */
void zab_deliver(struct zab *zab, zxid_t zxid, struct blob *payload,
                 struct zab_effects *effects);
/* Delivers what is committed, stored and loaded, from memory or by a read of
 * the log. A leader also sends COMMIT and INFORM. */
void zab_deliver_committed(struct zab *zab, struct zab_effects *effects);
/* Emits ZAB_ROLE if role, leader or epoch changed. */
void zab_set_role(struct zab *zab, enum zab_role role, const char *why,
                  struct zab_effects *effects);
/* Gives up leading or following: closes the links and returns to ELECTION. */
void zab_return_to_election(struct zab *zab, const char *why,
                            struct zab_effects *effects);
/* Closes a link. LEARNER: also forgets the learner's state and closes its read.
 */
void zab_drop_peer(struct zab *zab, enum peer_link link, size_t peer,
                   const char *why, struct zab_effects *effects);
/* Have we a vote? Voters have, unless they are recovering (the first election
 * excepted) or wait for SNAP_END. */
bool zab_may_vote(const struct zab *zab);
/* Is our history known and the tree loaded? Before that we neither elect, lead
 * nor follow. */
bool zab_may_elect(const struct zab *zab);
/* Records zxid as the end of its epoch, the latest one. */
void zab_record_epoch_end(struct zab *zab, zxid_t zxid);
/* For one that was just created with last as its end: what is before it. */
void zab_copy_history(struct zab *zab, const struct zab *from, zxid_t last);

/* The last zxid that is both committed and on our own disk. */
zxid_t zab_deliverable(const struct zab *zab);

/* ---- invariants.c */

void zab_check_invariants(const struct zab *zab);

/* ---- boot.c */

void boot_begin(struct zab *zab, struct zab_effects *effects);
/* Loads the tree again, after a snapshot was installed. */
void boot_reload(struct zab *zab, struct zab_effects *effects);
/* A server without a history builds its tree from the leader's chunks while the
 * disk writes them. When the snapshot is installed, the tree is complete; if
 * that fails, it is empty again. */
void boot_receive(struct zab *zab, struct zab_effects *effects);
void boot_received(struct zab *zab, struct zab_effects *effects);
void boot_receive_failed(struct zab *zab, struct zab_effects *effects);
/* A read for ourselves is done; borrowed. */
void boot_on_read(struct zab *zab, const struct store_result *read,
                  struct zab_effects *effects);
/* Reads the log after a zxid; one such read at a time. */
void boot_read_log(struct zab *zab, zxid_t after, struct zab_effects *effects);

/* ---- election.c */

void election_begin(struct zab *zab, struct zab_effects *effects);
/* leader_id failed to lead us: avoid it for a while. */
void election_failed(struct zab *zab);
void election_on_tick(struct zab *zab, struct zab_effects *effects);
/* In every phase: keeps the table of VOTEs. */
void election_on_link(struct zab *zab, size_t peer, bool up,
                      struct zab_effects *effects);
void election_on_vote(struct zab *zab, size_t peer, const struct peer_msg *msg,
                      struct zab_effects *effects);
/* Sends our VOTE to all peers if it has changed. */
void election_send_vote(struct zab *zab, struct zab_effects *effects);

/* ---- discovery.c: leader */

void discovery_begin(struct zab *zab, struct zab_effects *effects);
void discovery_on_link(struct zab *zab, size_t peer, bool up,
                       struct zab_effects *effects);
void discovery_on_follower_info(struct zab *zab, size_t peer,
                                const struct peer_msg *msg,
                                struct zab_effects *effects);
void discovery_on_ack_epoch(struct zab *zab, size_t peer,
                            const struct peer_msg *msg,
                            struct zab_effects *effects);
/* On each PONG and promise: ends discovery when a quorum is confirmed. */
void discovery_advance(struct zab *zab, struct zab_effects *effects);
void discovery_on_tick(struct zab *zab, struct zab_effects *effects);
void discovery_on_epochs(struct zab *zab, const struct zab_log_op *op,
                         struct zab_effects *effects);

/* Must our epoch be above the one that this learner has promised? */
bool discovery_accepts(const struct zab *zab, const struct zab_peer *learner);

/* Another tree replaces ours. */
void replace_on_request(struct zab *zab, struct zab_effects *effects);
/* All is delivered: our disk makes the staged tree its checkpoint. */
void replace_drained(struct zab *zab, struct zab_effects *effects);
/* It has done so, and our tree is loaded from it. */
void replace_installed(struct zab *zab, struct zab_effects *effects);
/* REPLACING: leads on when all learners have left, or after RESIGN_TICKS. */
void replace_advance(struct zab *zab, struct zab_effects *effects);

/* ---- sync_leader.c: leader, each learner's stream */

/* Chooses DIFF, TRUNC or SNAP, and begins if a quorum has promised our epoch.
 */
void sync_begin(struct zab *zab, size_t peer, const struct peer_msg *ack_epoch,
                struct zab_effects *effects);
/* Begins what sync_begin() chose. */
void sync_start(struct zab *zab, size_t peer, struct zab_effects *effects);
/* Sends what the learner lacks, as far as the window allows. */
void sync_pump(struct zab *zab, size_t peer, struct zab_effects *effects);
void sync_on_read(struct zab *zab, size_t peer, const struct store_result *read,
                  struct zab_effects *effects);
void sync_on_ack_new_leader(struct zab *zab, size_t peer,
                            const struct peer_msg *msg,
                            struct zab_effects *effects);
/* Does it get NEW_LEADER only after another PING round? */
bool sync_awaits_round(const struct zab *zab, const struct zab_peer *learner);
/* Does the learner's window have room for this number of bytes? */
bool sync_window_open(const struct zab *zab, size_t peer, size_t bytes);
/* Sends what is announced as committed to these learners: COMMIT, or INFORM to
 * observers. */
void sync_announced(struct zab *zab, uint64_t peers,
                    struct zab_effects *effects);
/* The same to those of them for which it was held back. */
void sync_release(struct zab *zab, uint64_t peers, struct zab_effects *effects);
/* To those of them that have acknowledged NEW_LEADER. */
void sync_up_to_date(struct zab *zab, uint64_t peers,
                     struct zab_effects *effects);
/* The link is down: forgets the learner's state. */
void sync_forget(struct zab *zab, size_t peer, struct zab_effects *effects);

/* ---- sync_snap.c: leader, a learner's snapshot */

/* Reads the next chunk of our checkpoint, if the learner has room for it. */
void snap_read(struct zab *zab, size_t peer, struct zab_effects *effects);
void snap_on_read(struct zab *zab, size_t peer, const struct store_result *read,
                  struct zab_effects *effects);
void sync_on_snap_ack(struct zab *zab, size_t peer, const struct peer_msg *msg,
                      struct zab_effects *effects);

/* ---- contact.c */

/* NULL, or why a leader steps down. */
const char *contact_lost(struct zab *zab);

/* ---- leader.c */

void leader_establish(struct zab *zab, struct zab_effects *effects);
/* waits: the learner whose client waits for the proposal, or SIZE_MAX. */
void leader_on_propose(struct zab *zab, struct blob *proposal, size_t waits,
                       struct zab_effects *effects);
void leader_on_ack(struct zab *zab, size_t peer, const struct peer_msg *msg,
                   struct zab_effects *effects);
void leader_on_pong(struct zab *zab, size_t peer, const struct peer_msg *msg,
                    struct zab_effects *effects);
void leader_on_tick(struct zab *zab, struct zab_effects *effects);
void leader_on_hand_over(struct zab *zab, uint64_t successor,
                         struct zab_effects *effects);
void leader_on_raise(struct zab *zab, uint32_t epoch,
                     struct zab_effects *effects);
void leader_on_lazy(struct zab *zab, size_t peer, bool lazy,
                    struct zab_effects *effects);
/* A learner's link is down. */
void leader_on_link_down(struct zab *zab, struct zab_effects *effects);
/* Commits, delivers and ends barriers, as far as a new ACK, delivery or disk
 * result allows. */
void leader_advance(struct zab *zab, struct zab_effects *effects);
/* Sends COMMIT and INFORM up to this zxid, or holds them back. */
void leader_announce_committed(struct zab *zab, zxid_t zxid,
                               struct zab_effects *effects);
/* Does the learner count in quorums of this epoch? */
bool leader_counts(const struct zab_peer *learner);
/* Leadership ends: drops learners' links and barriers. */
void leader_end(struct zab *zab, const char *why, struct zab_effects *effects);

/* ---- barrier.c: leader */

/* learner: as for leader_on_propose(). */
void leader_on_barrier(struct zab *zab, uint64_t number, size_t learner,
                       struct zab_effects *effects);
/* Emits BARRIER_DONE for confirmed barriers up to this place. */
void leader_end_barriers(struct zab *zab, zxid_t place,
                         struct zab_effects *effects);
/* Begins a PING round if a barrier needs one, or continues the current one. */
void barrier_run_rounds(struct zab *zab, struct zab_effects *effects);
/* Sends PING; number 0: a heartbeat. peers may be 0. */
void barrier_ping(struct zab *zab, uint64_t peers, uint32_t epoch,
                  uint64_t number, struct zab_effects *effects);

/* ---- learner.c */

void learner_begin(struct zab *zab, uint64_t leader_id,
                   struct zab_effects *effects);
/* The link to our leader came up while CONNECTING, or is down. */
void learner_on_link(struct zab *zab, bool up, struct zab_effects *effects);
void learner_on_message(struct zab *zab, size_t peer,
                        const struct peer_msg *msg,
                        struct zab_effects *effects);
void learner_on_stored(struct zab *zab, const struct zab_log_op *op,
                       struct zab_effects *effects);
void learner_on_tick(struct zab *zab, struct zab_effects *effects);
void learner_on_diverged(struct zab *zab, struct zab_effects *effects);
/* Following ends: closes the link. */
void learner_end(struct zab *zab, const char *why, struct zab_effects *effects);
/* Begins to serve if a new delivery allows it. */
void learner_advance(struct zab *zab, struct zab_effects *effects);

/* Sends the ACK_EPOCH that is due, if our promise is durable and our history
 * known. */
void learner_ack_epoch(struct zab *zab, struct zab_effects *effects);
/* Makes the leader's epoch current; ACK_NEW_LEADER follows when it is durable.
 */
void learner_store_current(struct zab *zab, struct zab_effects *effects);

/* ---- sync_learner.c: NULL, or how the leader broke the protocol */

const char *sync_learner_on_message(struct zab *zab, const struct peer_msg *msg,
                                    struct zab_effects *effects);
/* The link is closed: gives up a snapshot that is not complete. */
void sync_learner_forget(struct zab *zab, struct zab_effects *effects);
/* One of our SNAP ops is done. */
void sync_learner_on_result(struct zab *zab, const struct store_result *result,
                            struct zab_effects *effects);

/* ---- follower.c: likewise */

/* PROPOSE, INFORM */
const char *follower_on_propose(struct zab *zab, const struct peer_msg *msg,
                                struct zab_effects *effects);
/* COMMIT, or an INFORM's last record. */
const char *follower_on_commit(struct zab *zab, zxid_t zxid,
                               struct zab_effects *effects);
void follower_ack(struct zab *zab, struct zab_effects *effects);

#endif
