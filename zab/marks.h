/* Coverage marks. Each mark counts how often an important or rare code path of
 * the protocol was executed, and the simulator (tests/sim) fails if a mark is
 * never reached. The counters are stored in struct zab because this library has
 * no global variables. */
#ifndef CORRAL_ZAB_MARKS_H
#define CORRAL_ZAB_MARKS_H

#define ZAB_MARK_MAP(X)                                                        \
    X(ELECTION_ALL_AGREE, "election: all connected servers voted the same")    \
    X(ELECTION_WAITED, "election: a quorum, and 100 ms without a better vote") \
    X(ELECTION_JOIN, "election: joined a leader that is there")                \
    X(ELECTION_ROUND_BEHIND, "election: our round was behind")                 \
    X(ELECTION_FIRST, "election: the first of an empty ensemble")              \
    X(ELECTION_NO_VOTE, "election: recovering, no vote")                       \
    X(EPOCH_RACE, "discovery: an epoch that was promised before")              \
    X(LEADER_BEHIND, "discovery: a follower has more: step down")              \
    X(SYNC_DIFF_EMPTY, "sync: nothing is missing")                             \
    X(SYNC_DIFF_MEMORY, "sync: DIFF from memory")                              \
    X(SYNC_DIFF_LOG, "sync: DIFF from the log")                                \
    X(SYNC_TRUNC, "sync: TRUNC")                                               \
    X(SYNC_SNAP, "sync: SNAP")                                                 \
    X(SYNC_COMMIT_BEFORE_UP_TO_DATE,                                           \
      "sync: a commit between NEW_LEADER and UP_TO_DATE")                      \
    X(SYNC_PROPOSE_BEFORE_UP_TO_DATE,                                          \
      "sync: a proposal between NEW_LEADER and UP_TO_DATE")                    \
    X(SNAP_DURING_COMMITS, "snap: proposals went on while it was sent")        \
    X(SNAP_INTERRUPTED, "snap: the link broke in the middle")                  \
    X(SNAP_SHORTER, "sync: SNAP although the log would do, it is shorter")     \
    X(TREE_RELOADED, "snap: received whole, the tree loaded from disk")        \
    X(TREE_RECEIVED, "snap: received whole, the tree built meanwhile")         \
    X(LEARNER_SLOW, "broadcast: a learner fell out of the window")             \
    X(LEARNER_SILENT, "broadcast: a learner was dropped for its silence")      \
    X(COMMIT_HELD, "commit: held back for a learner where nobody waits")       \
    X(COMMIT_WITH_PROPOSE, "commit: held back until the next proposal")        \
    X(COMMIT_ALONE, "commit: held back for as long as it may be")              \
    X(COMMIT_HURRIED, "commit: held back when a client began to wait")         \
    X(CHECK_QUORUM, "leader: no quorum heard, stepped down")                   \
    X(OUTVOTED, "leader: a later epoch is established, stepped down")          \
    X(LEADER_SILENT, "follower: nothing heard from the leader")                \
    X(BARRIER_BY_PING, "barrier: confirmed by a round")                        \
    X(BARRIER_BY_ACK, "barrier: confirmed by a later proposal's acks")         \
    X(BARRIER_VOID, "barrier: void, leadership ended")                         \
    X(EPOCH_IN_PLACE_COUNTER, "epoch changed in place: the counter's end")     \
    X(EPOCH_IN_PLACE_VOTER, "epoch changed in place: for a voter")             \
    X(OBSERVER_INFORMED, "observer: informed")                                 \
    X(RESIGNED, "leader: handed over")                                         \
    X(SUCCESSOR, "follower: was named successor")                              \
    X(TREE_REPLACED, "leader: another tree took the place of its own")         \
    X(DIVERGED, "learner: its tree was not the leader's")                      \
    X(COMMITTED_AHEAD, "learner: committed before it was on our disk")         \
    X(UNCOMMITTED_TAIL_KEPT, "leader: its log's tail became committed")        \
    X(MEMBERS_JOINT, "members: a change began")                                \
    X(MEMBERS_FINAL, "members: a change ended")                                \
    X(MEMBERS_RESUMED, "members: a new leader ended its predecessor's change") \
    X(MEMBERS_BY_WEIGHT, "members: votes of other weights, or in groups")      \
    X(MEMBERS_NEW_DATA, "members: a voter's disk or machine was replaced")     \
    X(MEMBERS_GUEST, "members: a server that no record names came")            \
    X(MEMBERS_PROMOTED, "members: an observer that serves got a vote")         \
    X(MEMBERS_DEMOTED, "members: a follower lost its vote, and serves on")     \
    X(MEMBERS_REMOVED, "members: a server that served was removed")            \
    X(MEMBERS_LEADER_LEFT, "members: the leader was left out, handed over")    \
    X(MEMBERS_PILED, "members: several changes in a log, not yet delivered")   \
    X(MEMBERS_CUT_OFF, "members: a record was truncated")                      \
    X(MEMBERS_TAKEN_BACK, "members: a leader that fails took its change back") \
    X(MEMBERS_BY_SNAP, "members: a record came with a snapshot")               \
    X(MEMBERS_AT_START, "members: a start found them in the checkpoint")       \
    X(MEMBERS_STRANGER, "members: another machine has a voter's number")       \
    X(MEMBERS_ASKED, "members: no voter by its own record, and promised")      \
    X(MEMBERS_HEEDED, "members: the later promise of a server without vote")   \
    X(MEMBERS_BLANK_WAITED, "members: an emptied observer waited for a round") \
    X(MEMBERS_NO_FOUNDER, "members: without data, and founds no ensemble")

enum zab_mark {
#define X(name, text) ZAB_MARK_##name,
    ZAB_MARK_MAP(X)
#undef X
        ZAB_MARKS_COUNT
};

#endif
