/* Inside of the checkers, for checker*.c and their tests.
 *
 * checker.c tracks what each server has requested from its disk and what is
 * durable, and checks every step; checker_log.c knows every zxid that was ever
 * proposed and which are committed, in order; checker_peer.c compares messages
 * between servers with both; checker_session.c knows when the leader last heard
 * from a session. Committed txns are applied to the model (model.h), with which
 * trees and clients' replies are compared. */
#ifndef CORRAL_TESTS_SIM_CHECKER_INTERNAL_H
#define CORRAL_TESTS_SIM_CHECKER_INTERNAL_H

#include "base/arena.h"
#include "base/map.h"
#include "replica/inspect.h"
#include "tests/sim/checker.h"
#include "tests/sim/model.h"
#include "tests/sim/runs.h"

#define EPOCHS_MAX (1U << 22)
#define LOOK_WHOLE_STEPS 10000U

/* The log record at a zxid, and the state after it. */
struct entry {
    uint64_t hash; /* of the payload */
    uint64_t tree_digest, session_digest;
    struct blob *payload;
    bool digested;     /* a server's digest was seen at this zxid */
    bool replaces;     /* a restore replaced the tree here */
    struct tree *tree; /* the restored tree, or NULL */
};

/* An epoch: one leader, in one process. */
struct reign {
    unsigned leader; /* 0: none yet */
    uint32_t life;
    bool broadcast;   /* it has proposed */
    bool in_place;    /* it also led the previous epoch */
    zxid_t initial;   /* last zxid in its log before its own first proposal */
    zxid_t committed; /* last zxid that was committed in this epoch */
    struct entry *entries;
    size_t count, capacity;
};

/* A member is identified by its number and the random id of its data; 0:
 * any. */
struct identity {
    uint64_t number, data_id;
};

/* A record of members. */
struct roll {
    zxid_t zxid; /* 0: the members of the configuration files */
    struct members members;
};

/* A learner, as its leader has heard: is it lazy? */
struct lazy {
    bool is;
    int64_t since_ms; /* a COMMIT for it waits; 0: none */
};

/* The latest sync that a leader has received from a learner. */
struct sync_proof {
    uint64_t request, reign;
    zxid_t ruled; /* The leader's last membership record at that time. */
    /* The server numbers from which a message has arrived since then. */
    bool heard[SIM_SERVERS_MAX + 1];
};

/* The durable contents of a disk at an earlier time. */
struct past_disk {
    struct identity identity;
    struct runs log;
    uint32_t accepted, current;
};

struct server {
    struct identity identity;
    /* The disks that were wiped or reverted. Their acknowledgments may still be
     * counted. */
    struct past_disk *lost;
    size_t lost_count, lost_capacity;
    struct past_disk copy;   /* the target of a rollback */
    uint32_t life;           /* number of processes so far */
    struct runs asked;       /* log as requested from the disk */
    struct runs durable_log; /* log that the worst crash would leave now */
    unsigned cuts; /* TRUNCATE and SNAP_END requested and not durable */
    zxid_t snap_asked, snap_durable; /* of SNAP_BEGIN */
    uint32_t accepted_asked, current_asked, accepted, current;
    /* The last nonzero current epoch, which outlasts a divergence. */
    uint32_t last_current;
    uint32_t counted; /* last epoch whose promise counted */
    uint32_t own;     /* last epoch that it proposed itself */
    zxid_t delivered; /* last delivery to the tree that was loaded last */
    uint64_t loads;
    zxid_t told; /* last committed zxid by its zab */
    enum zab_role role;
    uint32_t epoch;
    uint64_t upstream; /* Its leader or observer master. */
    uint64_t reign;    /* number of its leadership, counted over all servers */
    int64_t reign_ms;  /* start of the leadership, by its own clock */
    uint64_t steps;
    /* The last record of members that was appended, in step ruled_step. */
    zxid_t ruled;
    uint64_t ruled_step;
    struct sync_proof sync;
    zxid_t committed_sent[64]; /* by member index of the learner */
    struct lazy lazy[64];      /* likewise */
    bool says_lazy;            /* by its last STATUS, as a learner */
};

/* What a leader may know of a session. */
struct heard {
    struct map_link link;
    uint64_t reign; /* the leadership whose clock touched_ms is from */
    int64_t touched_ms;
    int32_t timeout_ms;
    uint64_t owner_id; /* the server whose client opened it */
};

/* State of a server after a step. */
struct checker_view {
    enum zab_role role;
    uint32_t epoch;
    zxid_t committed; /* last committed zxid by its zab */
    uint64_t leader_id;
    struct inspect_point point;
    bool corrupt;                  /* See sim_corrupt_znode(). */
    const struct replica *replica; /* NULL in tests */
};

struct checker {
    struct sim *sim;
    struct server *servers; /* from 1 */
    unsigned servers_count;
    uint32_t counter_max; /* last counter of an epoch; 0: no limit */
    /* All records proposed, after the members of the files. */
    struct roll *rolls;
    size_t rolls_count, rolls_capacity;
    struct arena *rolls_arena;
    struct reign *reigns; /* by epoch */
    size_t reigns_count, reigns_capacity;
    uint32_t broadcast_epoch; /* the latest epoch with a proposal */
    struct runs committed;
    uint64_t reign_last;
    struct map sessions;
    unsigned oracle; /* the server that the quorum oracle favors, or 0 */
    checker_listener *listener; /* may be NULL */
    void *listener_context;
    /* The highest epoch and the survivor's members before a recovery. */
    struct {
        uint32_t epoch;
        struct members members;
        bool has_record;
    } recovery;
    struct model *model;
    struct arena *arena;
};

/* ---- checker.c */
void checker_look(struct checker *c, unsigned server,
                  const struct checker_view *view,
                  const struct replica_input *input,
                  const struct replica_effect *effects, size_t count);
/* True if the history has zxid, in its log or in its snapshot. */
bool checker_has(const struct checker *c, const struct runs *runs, zxid_t zxid);

/* ---- checker_log.c */
struct reign *checker_log_reign(struct checker *c,
                                /* NULL: there is no such epoch. */
                                uint32_t epoch);
struct entry *checker_log_entry(struct checker *c,
                                zxid_t zxid); /* NULL: none */
void checker_log_finish(struct checker *c);
/* Applies a committed entry to the model, and decodes it into *txn. Returns
 * false after a finding. */
bool checker_log_apply(struct checker *c, zxid_t zxid,
                       const struct entry *entry, struct txn *txn);
/* A log record was requested from a server's disk: it is the server's own
 * proposal, or an existing one. */
void checker_log_append(struct checker *c, unsigned server,
                        const struct checker_view *view,
                        const struct store_op *op, int64_t now_ms);
/* The payloads of a message must be those at zxid and after it. */
void checker_log_payloads(struct checker *c, unsigned server,
                          const struct peer_msg *msg);
/* The server says that its whole history up to zxid is committed. */
void checker_log_committed(struct checker *c, unsigned server, zxid_t zxid);
/* The server has delivered up to this zxid. */
void checker_log_delivered(struct checker *c, unsigned server,
                           const struct checker_view *view);
/* Checks that a disk with this current epoch, with which the server would win
 * elections, has everything that earlier epochs have committed. */
void checker_log_current_epoch(struct checker *c, unsigned server,
                               uint32_t epoch);
/* The server has sent a message as the leader of an epoch. */
void checker_log_leader(struct checker *c, unsigned server, uint32_t epoch);

/* ---- checker_lazy.c: after each step */
void checker_lazy(struct checker *c, unsigned server, const struct replica *r,
                  const struct replica_input *input,
                  const struct replica_effect *effects, size_t count);

/* ---- checker_members.c */
void checker_members_finish(struct checker *c);
void checker_members_proposed(struct checker *c, zxid_t zxid,
                              struct slice payload);
/* The members that the server knows from its history up to zxid. */
const struct members *checker_rule(const struct checker *c, unsigned server,
                                   zxid_t upto);
/* True if the server has a vote by its own history. */
bool checker_votes(const struct checker *c, unsigned server);

/* ---- checker_session.c */
void checker_session_finish(struct checker *c);
/* An input that a leader receives. */
void checker_session_input(struct checker *c, unsigned server,
                           const struct checker_view *view,
                           const struct replica_input *input);
/* A leader has proposed a txn. */
void checker_session_proposed(struct checker *c, unsigned server,
                              const struct checker_view *view,
                              const struct txn *txn, int64_t now_ms);

/* ---- checker_sync.c */
/* Records an input that a leader receives. */
void checker_sync_input(struct checker *c, unsigned server,
                        const struct replica_input *input);
/* Checks a SYNC_REPLY that a leader sends. */
void checker_sync_replied(struct checker *c, unsigned server,
                          const struct peer_msg *msg);

#endif
