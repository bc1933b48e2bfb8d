/* Helpers for testing a learner. The ensemble has the voters 1 to 3 and the
 * observer 4. The test acts as the leader, which is server 3. */
#ifndef CORRAL_TESTS_UNIT_ZAB_FIXTURE_LEARNER_H
#define CORRAL_TESTS_UNIT_ZAB_FIXTURE_LEARNER_H

#include "tests/unit/zab/fixture.h"

#define FIXTURE_LEADER_ID 3

/* Initializes and starts server 1 in epoch 2, with `count` log records that are
 * not known to be committed. */
void fixture_init_follower(struct fixture *f, uint32_t count);
/* Initializes and starts server 1 with an empty disk. */
void fixture_init_recovering(struct fixture *f);
/* Initializes and starts server 4 in epoch 2, with an empty log. */
void fixture_init_observer(struct fixture *f);
/* Starts the server and runs it until the election begins. */
void fixture_start_learner(struct fixture *f);

/* Each of these functions sends a message from the leader. */
void leader_sends(struct fixture *f, const struct peer_msg *msg);
/* Sends a message that has only an epoch and a zxid. */
void leader_sends_type(struct fixture *f, enum peer_msg_type type,
                       uint32_t epoch, zxid_t zxid);
/* Sends a PROPOSE or INFORM with `count` records. */
void leader_sends_records(struct fixture *f, enum peer_msg_type type,
                          uint32_t epoch, zxid_t first, uint32_t count);
void leader_sends_new_epoch(struct fixture *f, uint32_t epoch);
void leader_sends_chunk(struct fixture *f, uint32_t epoch, uint32_t number,
                        bool last);

/* Each of these functions runs the server from the election to the named point
 * of the protocol. The leader synchronizes the server with an empty DIFF. */
void run_to_connect(struct fixture *f);
void run_to_follower_info(struct fixture *f);
void run_to_ack_epoch(struct fixture *f, uint32_t epoch);
void run_to_sync(struct fixture *f, uint32_t epoch);
void run_to_ack_new_leader(struct fixture *f, uint32_t epoch);
void run_to_following(struct fixture *f, uint32_t epoch);

/* Returns the last message of this type that the server sent, or NULL. */
const struct peer_msg *fixture_message(const struct fixture *f,
                                       enum peer_msg_type type);
/* Asserts that the server has closed its link and started an election. */
void fixture_expect_looking(const struct fixture *f);
/* Asserts the same, and that the link was dropped for the given reason. */
void fixture_expect_dropped(const struct fixture *f, const char *why);

#endif
