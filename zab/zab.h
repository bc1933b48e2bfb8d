/* ZAB, ZooKeeper's atomic broadcast, as a pure state machine (docs/zab.md).
 *
 * zab_step() takes an input and appends effects. It uses no clock, thread, file
 * or socket, and its only random source is the seed: the same config, durable
 * state and inputs give the same effects, bit for bit.
 *
 * The caller may delay effects, but keeps two orders: store ops of one lane are
 * done in seq order, and messages to one peer arrive in order or the link is
 * reported down. No effect waits for another: a message that depends on the
 * disk is an effect of the step that gets the disk's result. */
#ifndef CORRAL_ZAB_ZAB_H
#define CORRAL_ZAB_ZAB_H

#include "base/blob.h"
#include "proto/members.h"
#include "proto/peer.h"
#include "proto/store_op.h"
#include "proto/zxid.h"
#include "zab/marks.h"

/* A server's role towards its clients; all but LOOKING serve. A leader is
 * LEADING when a quorum has made its epoch current; a learner is FOLLOWING or
 * OBSERVING when it has delivered everything up to UP_TO_DATE's zxid. */
enum zab_role { ZAB_LOOKING, ZAB_FOLLOWING, ZAB_LEADING, ZAB_OBSERVING };

struct zab_config {
    uint64_t self_id;
    /* The members of the ensemble while our log has no record of members.
     * Copied; sorted by id, self among them. */
    const struct member *members;
    size_t members_count;
    /* They were copied from a record: the ensemble exists, and this server
     * never begins a new one. */
    bool members_of_record;
    /* joinEnsemble: they are only contacts. Without a record of members this
     * server belongs to no ensemble. */
    bool joins;
    bool standalone; /* no link to other servers: the data are its own */
    uint32_t ticks_init_max; /* ZooKeeper's initLimit, in zab's 20 ms ticks */
    uint32_t ticks_sync_max; /* ZooKeeper's syncLimit, likewise; at most half
                              * of the shortest session time-out */
    uint32_t ticks_heartbeat, ticks_leader_timeout; /* docs/zab.md#heartbeats */
    bool bootstrap;                                 /* vote with an empty disk:
                                                     * docs/zab.md#election */
    uint8_t entropy[16]; /* becomes the cluster id when there is none */
    uint32_t proposals_inflight_max; /* proposed and not yet delivered */
    uint32_t history_bytes_max; /* payloads kept in memory, delivered ones for
                                 * DIFF included; 0: 4 MiB */
    uint32_t counter_max; /* the epoch changes in place at this counter; 0: 2^32
                           * - 2^20 */
    /* A learner that lacks this many transactions (0: never), and
     * snap_record_cost times as many as the checkpoint has records, gets the
     * checkpoint even if the log would do. */
    uint32_t snap_missing_min, snap_record_cost;
    uint64_t seed;
    /* We are an observer that followers feed: any of them is our leader. */
    bool fed;
    bool observers_fed; /* so we are if a record makes us an observer */
    /* Members may change while we run. False keeps the messages as they were
     * before that was possible, for comparison. */
    bool members_change;
};

enum zab_input_type {
    ZAB_IN_TICK,
    ZAB_IN_MESSAGE,
    ZAB_IN_PEER_UP,
    ZAB_IN_PEER_DOWN,
    ZAB_IN_PROPOSE, /* only while zab_can_propose(). peer_id: the learner whose
                     * client waits for it; 0: none */
    ZAB_IN_STORED,  /* every log-lane op of zab up to seq is durable */
    ZAB_IN_RESULT,  /* a slow-lane op is done: a read, SNAP_BEGIN/CHUNK/END */
    ZAB_IN_BARRIER, /* leader only: answered by BARRIER_DONE. peer_id: the
                     * learner that then gets a message; 0: none */
    ZAB_IN_LAZY,    /* leader only: may this learner get COMMITs later? */
    ZAB_IN_COMMITS, /* leader only: send the COMMITs that are held back */
    ZAB_IN_PURGED,  /* the log now begins after this zxid */
    ZAB_IN_CHECKPOINT, /* a checkpoint with this number of records is on disk */
    ZAB_IN_RESIGN,     /* stop proposing, and hand over leadership: to peer_id,
                        * or (0) to anybody and for good */
    ZAB_IN_REPLACE,    /* only while zab_can_propose(): the disk has a staged
                        * tree as of zab_next_zxid(), which is to replace ours
                        */
    ZAB_IN_RAISE,      /* leader only: goes on in an epoch above this one, if it
                        * can be now */
    ZAB_IN_ORACLE,     /* of two voters, may one go on without the other? */
    ZAB_IN_DIVERGED,   /* our tree differs from the leader's: copy it */
    ZAB_IN_BROKEN,     /* replica/ got a message that breaks the protocol: drop
                        * the link */
};

struct zab_input {
    enum zab_input_type type;
    enum peer_link link;
    uint64_t peer_id;
    union {
        const struct peer_msg *message; /* borrowed for the step */
        struct blob *proposal;          /* borrowed; ref taken if kept */
        uint64_t stored_seq;
        zxid_t purged;
        struct {
            zxid_t zxid;
            uint64_t records;
        } checkpoint;
        const struct store_result *result; /* borrowed; its payload too */
        uint64_t barrier;                  /* a rising number */
        uint32_t epoch;                    /* RAISE */
        bool oracle;                       /* its answer */
        bool lazy;
        const char *why;     /* BROKEN: static text */
        uint32_t ticks_late; /* TICK: time we overslept, not counted as a peer's
                              * silence */
    };
};

enum zab_effect_type {
    ZAB_SEND,         /* message to a set of peers */
    ZAB_STORE,        /* op for the disk */
    ZAB_DELIVER,      /* committed: apply it */
    ZAB_BARRIER_DONE, /* all before it is delivered, and we still lead */
    ZAB_TREE_BEGIN,   /* drop the tree: another one follows */
    ZAB_TREE_CHUNK,   /* some of its records, in deliver.payload */
    ZAB_TREE_END,     /* the tree is whole, as of deliver.zxid */
    ZAB_ROLE,         /* role, epoch or leader changed: call the getters */
    ZAB_CONNECT,      /* connect PEER_LINK_LEADER to this server, and close the
                       * old link first; peers 0: only close */
    ZAB_DROP_PEER,    /* close this link; "why" is for the log */
    ZAB_MEMBERS,      /* the table of members changed: see below */
    ZAB_FATAL,        /* this server cannot go on; "why" is for the log */
};

struct zab_effect {
    enum zab_effect_type type;
    enum peer_link link;
    uint64_t peers;  /* one bit per member index */
    const char *why; /* FATAL, DROP_PEER, ROLE: static text */
    union {
        struct peer_msg message; /* its arrays: until the next step */
        struct store_op store;
        uint64_t barrier; /* done up to this number */
        bool damage;      /* FATAL: the data on disk are damaged */
        struct {
            zxid_t zxid;
            struct blob *payload; /* owned: the receiver drops the reference */
        } deliver;
    };
};

/* Links. PEER_UP: a new connection, even if the link was up before; messages on
 * it arrive in order, or PEER_DOWN follows. PEER_DOWN: the connection is
 * closed, or a ZAB_CONNECT has failed. A link that zab closes by an effect is
 * down at once: no PEER_DOWN follows, and inputs from it are ignored. */

/* The table of members. An index is a slot: it belongs to one server for as
 * long as a record that may count names it, or a link to it is up. ZAB_MEMBERS
 * comes before the first effect that uses a new slot; peers has the slots that
 * changed. A server that no record names gets a slot by its PEER_UP (a guest:
 * it joins, or has records that we lack). If all slots are taken, that PEER_UP
 * has no effect, and zab_member_index() does not find it: close the link. */

/* Effects of one step, in order. The receiver owns the references inside. A
 * zeroed struct is a valid empty one; free items with mem_free(). */
struct zab_effects {
    struct zab_effect *items;
    size_t count;
    size_t capacity;
};

struct zab;

/* Copies config and durable. The first TICK starts to load the tree from our
 * disk (ZAB_TREE_BEGIN, STORE_READ_SNAP), then the log up to the last zxid
 * known to be committed; an election follows. An ensemble of one elects itself,
 * makes its epoch durable, takes its whole log as committed, delivers it and
 * leads. */
struct zab *zab_create(const struct zab_config *config,
                       const struct durable_state *durable);
/* Continues with the data of `before`, which stays unchanged, as a member of
 * another ensemble. Everything logged must be delivered, and on the disk before
 * the first step. The tree in memory is kept. Store ops are numbered from 1. */
struct zab *zab_create_migrated(const struct zab_config *config,
                                const struct zab *before,
                                const uint8_t cluster_id[PEER_CLUSTER_ID_SIZE]);
void zab_destroy(struct zab *zab); /* NULL is fine */
void zab_step(struct zab *zab, const struct zab_input *input,
              struct zab_effects *effects); /* appends */

enum zab_role zab_role(const struct zab *zab);
uint64_t zab_leader_id(const struct zab *zab); /* 0: none known */
uint32_t zab_epoch(const struct zab *zab);     /* current epoch */
uint32_t zab_epoch_accepted(const struct zab *zab);
/* Leading, with everything from before this leadership delivered, so that prep
 * sees the latest tree; and the proposal window is not full. */
bool zab_can_propose(const struct zab *zab);
bool zab_window_full(const struct zab *zab);
zxid_t zab_next_zxid(const struct zab *zab); /* of the next ZAB_IN_PROPOSE */
zxid_t zab_committed(const struct zab *zab);
/* Leader: does a COMMIT or INFORM wait for the next message to its learner?
 * After a while it must go by itself: ZAB_IN_COMMITS. */
bool zab_holds_commits(const struct zab *zab);
zxid_t zab_logged(const struct zab *zab);
/* False: this server belongs to no cluster yet, as its log is empty. */
bool zab_cluster_id(const struct zab *zab, uint8_t id[PEER_CLUSTER_ID_SIZE]);
/* Is the tree loaded, with all that was known to be committed at the start? */
bool zab_has_tree(const struct zab *zab);
/* Is all of it known to be committed? A tree that came as a whole may not be,
 * if a leader put it in the place of another, until something follows it. */
bool zab_tree_is_sure(const struct zab *zab);
/* The phase, for people. A server without a role has one, too. */
const char *zab_phase_name(const struct zab *zab);
/* Why this server has no role yet, for people; "": it has a role. */
void zab_waiting(const struct zab *zab, char *text, size_t size);
/* Does this server know no leader, and have no link to some voter, or no data
 * that say who the voters are? */
bool zab_misses_voters(const struct zab *zab);
/* May replica/ exchange messages with this peer? On the leader: the learner is
 * synced. On a learner: the peer is our leader, and we serve. */
bool zab_peer_synced(const struct zab *zab, uint64_t peer_id);
uint64_t zab_synced_learners(const struct zab *zab); /* bits by member index */
/* True: results of appends change nothing yet, as a leader commits only when
 * other servers have them, too. They may be passed on with the next input. */
bool zab_appends_may_wait(const struct zab *zab);
/* True: on this learner the result of an append does nothing but send its
 * leader this ACK, with the zxid of the append. */
bool zab_only_acks_appends(const struct zab *zab, struct peer_msg *ack);
bool zab_is_quorum(const struct zab *zab,
                   uint64_t members); /* members: bits by index */

/* The table of members. */
size_t zab_slots_count(const struct zab *zab); /* above every index in use */
size_t zab_member_index(const struct zab *zab, uint64_t id); /* or SIZE_MAX */
uint64_t zab_member_id(const struct zab *zab, size_t index); /* 0: free */
bool zab_member_votes(const struct zab *zab, size_t index);
/* Does a record that may count name it? Links to it are wanted; guests connect
 * by themselves. */
bool zab_member_named(const struct zab *zab, size_t index);

/* The last record of members in our log, committed or not: by it we count.
 * payload NULL: none, and the config's members hold. Borrowed until the next
 * step. */
struct store_members zab_members(const struct zab *zab);
/* Leader: may a JOINT be proposed? Not while a change is under way. */
bool zab_can_change_members(const struct zab *zab);
/* Leader: JOINT is delivered, and FINAL must be proposed. Also true of a new
 * leader that finds JOINT last in its log. */
bool zab_must_end_change(const struct zab *zab);
/* Leader: would these members be able to commit, with the learners that are up
 * to date? */
bool zab_can_commit_with(const struct zab *zab, const struct member_list *list);
/* Learners that are syncing, or lag and still acknowledge, need the log after
 * this zxid. */
zxid_t zab_purge_max(const struct zab *zab);

/* Creates a follower's feed, which is the leader of its observers. delivered:
 * the last zxid that replica/ has applied; seq: the last store op of an earlier
 * feed. The feed gets TICK, PURGED, CHECKPOINT, and what concerns the
 * observers' links, which are PEER_LINK_LEARNER; its effects are ZAB_SEND and
 * ZAB_DROP_PEER to them, and reads. */
struct zab *zab_feed_create(const struct zab *zab, zxid_t delivered,
                            uint64_t seq);
/* The next transaction, once it is delivered here. False: it is of another
 * epoch, and the feed must end. */
bool zab_feed(struct zab *feed, zxid_t zxid, struct blob *payload,
              struct zab_effects *effects);
/* Drops all links; then destroy it. */
void zab_feed_end(struct zab *feed, const char *why,
                  struct zab_effects *effects);
uint64_t zab_feed_seq(const struct zab *feed);
/* Counters of marks.h. */
const uint64_t *zab_marks(const struct zab *zab);

/* A learner as its leader sees it, for people and metrics. */
struct zab_learner {
    uint64_t id;
    bool voter;
    bool up;           /* its quorum link to us */
    bool synced;       /* UP_TO_DATE was sent */
    bool joining;      /* it needs a record of members to serve */
    bool fed;          /* an observer that follows one of our followers */
    const char *stage; /* static text: its synchronization's state */
    uint64_t data;     /* random id of its data; 0: not known */
    bool may_replace;  /* data that have its vote: a quorum goes on without */
    zxid_t sent, acked;
    uint64_t ticks_silent; /* since its last message */
};
/* index: of a member. False: the member is ourselves, or we do not lead. */
bool zab_learner(const struct zab *zab, size_t index,
                 struct zab_learner *learner);

/* Counters since the process started. */
struct zab_counts {
    uint64_t looks;                                /* elections begun */
    uint64_t proposals, commits;                   /* leader: transactions */
    uint64_t received_proposals, received_commits; /* learner: likewise */
    uint64_t diffs, truncs, snaps; /* leader: synchronizations begun */
    /* Leader: bytes of a transaction; 0: none yet. */
    size_t proposal_size_last, proposal_size_min, proposal_size_max;
};
const struct zab_counts *zab_counts(const struct zab *zab);

#endif
