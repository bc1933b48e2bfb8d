/* Coverage marks. Each mark counts how often an important or rare code path of
 * the protocol was executed, and the simulator (tests/sim) fails if a mark is
 * never reached. The counters are stored in struct zab because this library has
 * no global variables. */
#ifndef CORRAL_ZAB_MARKS_H
#define CORRAL_ZAB_MARKS_H

#define ZAB_MARK_MAP(X)                                                        \
    X(ELECTION_ALL_AGREE, "election: all connected servers agreed")            \
    X(ELECTION_WAITED, "election: quorum, no better vote for 100 ms")          \
    X(ELECTION_JOIN, "election: joined an existing leader")                    \
    X(ELECTION_ROUND_BEHIND, "election: adopted a newer round")                \
    X(ELECTION_FIRST, "election: first election of a new ensemble")            \
    X(ELECTION_NO_VOTE, "election: abstained while recovering")                \
    X(RESTART_WAIT_ENDED, "restart wait: ended by a voter that kept running")  \
    X(RESTART_WAIT_EXPIRED, "restart wait: expired")                           \
    X(EPOCH_RACE, "discovery: epoch was already accepted")                     \
    X(LEADER_BEHIND, "discovery: follower is ahead, stepped down")             \
    X(SYNC_DIFF_EMPTY, "sync: learner was already up to date")                 \
    X(SYNC_DIFF_MEMORY, "sync: DIFF from memory")                              \
    X(SYNC_DIFF_LOG, "sync: DIFF from the log")                                \
    X(SYNC_TRUNC, "sync: TRUNC")                                               \
    X(SYNC_SNAP, "sync: SNAP")                                                 \
    X(SYNC_COMMIT_BEFORE_UP_TO_DATE,                                           \
      "sync: a commit between NEW_LEADER and UP_TO_DATE")                      \
    X(SYNC_PROPOSE_BEFORE_UP_TO_DATE,                                          \
      "sync: a proposal between NEW_LEADER and UP_TO_DATE")                    \
    X(SNAP_DURING_COMMITS, "snap: proposals continued during the transfer")    \
    X(SNAP_INTERRUPTED, "snap: connection lost during the transfer")           \
    X(SNAP_SHORTER, "sync: SNAP because it is smaller than the DIFF")          \
    X(TREE_RELOADED, "snap: complete, tree loaded from disk")                  \
    X(TREE_RECEIVED, "snap: complete, tree built during the transfer")         \
    X(LEARNER_SLOW, "broadcast: a learner fell out of the window")             \
    X(LEARNER_SILENT, "broadcast: dropped an unresponsive learner")            \
    X(COMMIT_HELD, "commit: delayed, no waiting client on the learner")        \
    X(COMMIT_WITH_PROPOSE, "commit: delayed until the next proposal")          \
    X(COMMIT_ALONE, "commit: delayed for the maximum time")                    \
    X(COMMIT_HURRIED, "commit: delayed until a client started waiting")        \
    X(CHECK_QUORUM, "leader: lost the quorum, stepped down")                   \
    X(OUTVOTED, "leader: saw a newer epoch, stepped down")                     \
    X(LEADER_SILENT, "follower: leader timed out")                             \
    X(BARRIER_BY_PING, "barrier: confirmed by a round")                        \
    X(BARRIER_BY_ACK, "barrier: confirmed by a later proposal's acks")         \
    X(BARRIER_VOID, "barrier: canceled, leadership lost")                      \
    X(EPOCH_IN_PLACE_COUNTER,                                                  \
      "epoch changed in place: zxid counter exhausted")                        \
    X(EPOCH_IN_PLACE_VOTER, "epoch changed in place: for a voter")             \
    X(OBSERVER_INFORMED, "observer: informed")                                 \
    X(RESIGNED, "leader: transferred leadership")                              \
    X(SUCCESSOR, "follower: was named successor")                              \
    X(DIVERGED, "learner: tree diverged from the leader's")                    \
    X(COMMITTED_AHEAD, "learner: committed before the local write")            \
    X(LEADER_AHEAD, "leader: committed without its own disk")                  \
    X(AHEAD_MEMORY_FULL, "disk: the memory for running ahead was used up")     \
    X(UNCOMMITTED_TAIL_KEPT, "leader: committed the tail of its log")          \
    X(MEMBERS_JOINT, "members: a change began")                                \
    X(MEMBERS_FINAL, "members: a change ended")                                \
    X(MEMBERS_RESUMED, "members: new leader completed a pending change")       \
    X(MEMBERS_BY_WEIGHT, "members: weighted or hierarchical quorum")           \
    X(MEMBERS_NEW_DATA, "members: a voter's disk or machine was replaced")     \
    X(MEMBERS_GUEST, "members: an unlisted server connected")                  \
    X(MEMBERS_PROMOTED, "members: a serving observer was promoted")            \
    X(MEMBERS_DEMOTED, "members: a serving follower was demoted")              \
    X(MEMBERS_REMOVED, "members: a serving server was removed")                \
    X(MEMBERS_LEADER_LEFT, "members: removed leader transferred leadership")   \
    X(MEMBERS_PILED, "members: several undelivered changes in the log")        \
    X(MEMBERS_CUT_OFF, "members: a record was truncated")                      \
    X(MEMBERS_TAKEN_BACK, "members: a failing leader rolled back its change")  \
    X(MEMBERS_BY_SNAP, "members: a record came with a snapshot")               \
    X(MEMBERS_AT_START, "members: loaded from the checkpoint at startup")      \
    X(MEMBERS_STRANGER, "members: another host uses a voter's ID")             \
    X(MEMBERS_ASKED, "members: non-voter (by its log) accepted an epoch")      \
    X(MEMBERS_HEEDED, "members: a non-voter had accepted a newer epoch")       \
    X(MEMBERS_BLANK_WAITED, "members: an emptied observer waited for a round") \
    X(MEMBERS_NO_FOUNDER, "members: empty server did not create an ensemble")

enum zab_mark {
#define X(name, text) ZAB_MARK_##name,
    ZAB_MARK_MAP(X)
#undef X
        ZAB_MARKS_COUNT
};

#endif
