/* Helpers for testing a leader. Server 1 wins the election, and the test acts
 * as its learners. Sets of servers are bitmasks of BIT(id). */
#ifndef CORRAL_TESTS_UNIT_ZAB_FIXTURE_LEADER_H
#define CORRAL_TESTS_UNIT_ZAB_FIXTURE_LEADER_H

#include "tests/unit/zab/fixture.h"

/* The history that a learner reports in ACK_EPOCH. */
struct learner_history {
    bool counted, whole;
    uint32_t epoch_current;
    zxid_t checkpoint, last;
    zxid_t ends[FIXTURE_EPOCHS_MAX];
    uint32_t ends_count;
};

void fixture_init_leader(struct fixture *f, unsigned voters,
                         unsigned observers);
/* Starts the server and runs it until the election begins. */
void fixture_start_leader(struct fixture *f);
/* Makes all other voters vote for the server. */
void fixture_vote_all(struct fixture *f);
/* Starts the server and runs it until discovery begins. */
void fixture_elect(struct fixture *f);
/* Starts the server and runs it until it leads the given learners. */
void fixture_lead(struct fixture *f, uint64_t learners);
/* Connects and synchronizes a learner that has fixture_history(). */
void fixture_join(struct fixture *f, uint64_t id);
/* Runs `count` ticks, each followed by a PONG from the given learners. */
void fixture_heartbeats(struct fixture *f, unsigned count, uint64_t learners);
/* Returns the history in f->durable. This is the history that the server had at
 * its start, unless the test has prepared the disk again since then. */
struct learner_history fixture_history(const struct fixture *f);

/* Encodes a membership record, which is FINAL if `old` is 0. The caller must
 * release the reference. */
struct blob *fixture_members(uint64_t old, uint64_t now, uint64_t observers);
zxid_t fixture_propose_members(struct fixture *f, uint64_t old, uint64_t now,
                               uint64_t observers);

/* Each of these functions passes the corresponding input to the server. */
void fixture_next_barrier(struct fixture *f);
void fixture_resign(struct fixture *f);
void fixture_oracle(struct fixture *f, bool yes);
void fixture_purged(struct fixture *f, zxid_t zxid);
void fixture_checkpoint(struct fixture *f, zxid_t zxid, uint64_t records);

/* Each of these functions acts as the server with the given ID. */
void peer_connect(struct fixture *f, uint64_t id, bool up);
void peer_sends(struct fixture *f, uint64_t id, const struct peer_msg *msg);
void peer_vote(struct fixture *f, uint64_t id, enum peer_state state,
               uint32_t epoch, uint64_t candidate);
void peer_follower_info(struct fixture *f, uint64_t id, uint32_t accepted);
/* Sends the FOLLOWER_INFO of a server that has lost its data. */
void peer_follower_info_recovering(struct fixture *f, uint64_t id);
void peer_ack_epoch(struct fixture *f, uint64_t id,
                    const struct learner_history *has);
void peer_ack_new_leader(struct fixture *f, uint64_t id, zxid_t zxid);
void peer_ack(struct fixture *f, uint64_t id, zxid_t zxid);
void peer_pong(struct fixture *f, uint64_t id, uint64_t number);
void peer_snap_ack(struct fixture *f, uint64_t id, uint32_t number);

/* Returns the first event that closed the learner's link, or NULL. */
const struct fixture_event *fixture_dropped(const struct fixture *f,
                                            uint64_t id);
/* Returns the value of a coverage counter. */
uint64_t fixture_mark(const struct fixture *f, enum zab_mark mark);

#endif
