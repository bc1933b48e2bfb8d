/* The invariants that must hold after every step of every server, checked over
 * all servers. sim_fail() reports each violation by the invariant's name. */
#ifndef CORRAL_TESTS_SIM_CHECKER_H
#define CORRAL_TESTS_SIM_CHECKER_H

#include "tests/sim/sim.h"

struct checker;
struct model;
struct tree;
struct txn;

struct checker *checker_create(struct sim *sim, unsigned servers);
void checker_destroy(struct checker *checker);

/* Sets the members that are valid until there is a record of members. */
void checker_founded(struct checker *checker, const struct member *members,
                     size_t count);
/* Sets the number and data by which other servers know this server from now
 * on. */
void checker_is(struct checker *checker, unsigned server, uint64_t number,
                uint64_t data_id);
/* The last committed members, and the record's zxid (0: none). */
const struct members *checker_members(const struct checker *checker);
zxid_t checker_members_zxid(const struct checker *checker);
/* The same as of a committed zxid. *record receives the record's zxid. */
const struct members *checker_members_at(const struct checker *checker,
                                         zxid_t zxid, zxid_t *record);
/* Returns the zxid of the last committed record up to `zxid` if that record is
 * dynamic, and otherwise 0. */
zxid_t checker_dynamic_zxid(const struct checker *checker, zxid_t zxid);
/* Returns the last record in the server's history, or NULL if there is none. */
const struct members *checker_record_of(const struct checker *checker,
                                        unsigned server);
/* True if a record that may still be valid lists the member. */
bool checker_names(const struct checker *checker, uint64_t number,
                   uint64_t data_id);
/* A condition that is checked for each member; wiped: for the disks that it had
 * before. */
typedef bool (*checker_has_it)(const void *context, unsigned server,
                               bool wiped);
/* True if a quorum of the old and one of the new members meet the condition. */
bool checker_members_have(const struct checker *checker,
                          const struct members *members, checker_has_it has,
                          const void *context);
/* The same for a quorum by the members that the server knows. */
bool checker_quorum_has(const struct checker *checker, unsigned server,
                        checker_has_it has, const void *context);
/* The same for the last committed record, and for each later record that is in
 * a server's log. */
bool checker_each_has(const struct checker *checker, checker_has_it has,
                      const void *context);

/* A process starts, with the state on its disk; or it ends. */
void checker_started(struct checker *checker, unsigned server,
                     const struct durable_state *durable);
void checker_died(struct checker *checker, unsigned server);
void checker_wiped(struct checker *checker, unsigned server);
/* The server's disk is copied, or reverts to the last copy. */
void checker_disk_copied(struct checker *checker, unsigned server);
void checker_disk_reverted(struct checker *checker, unsigned server);
/* An op is durable now: no crash loses it. */
void checker_durable(struct checker *checker, unsigned server,
                     const struct store_op *op);
/* Called after a step, before its effects are executed, with the step's input
 * and the effects that it added. */
void checker_step(struct checker *checker, unsigned server,
                  const struct replica *replica,
                  const struct replica_input *input,
                  const struct replica_effect *effects, size_t count);
/* Called when a SEND_PEER effect is executed: messages of later steps may have
 * been merged with it by then. */
void checker_sent(struct checker *checker, unsigned server,
                  const struct replica_effect *effect);
/* All servers are healed and idle: compares all trees completely. */
void checker_settled(struct checker *checker, unsigned server,
                     const struct replica *replica);

/* Returns the last committed zxid. */
zxid_t checker_committed(const struct checker *checker);
bool checker_is_committed(const struct checker *checker, zxid_t zxid);
/* Returns true if the zxid is committed and no server had other digests. */
bool checker_state_matches(struct checker *checker, zxid_t zxid,
                           uint64_t tree_digest, uint64_t session_digest);
/* Sets the function that is called after each committed transaction. */
typedef void checker_listener(void *context, zxid_t zxid,
                              const struct txn *txn);
void checker_listen(struct checker *checker, checker_listener *listener,
                    void *context);
/* Returns true if a restore has been proposed at this zxid, and
 * checker_restores() has not been called for it yet. */
bool checker_lacks_restored_tree(struct checker *checker, zxid_t zxid);
/* Takes ownership of the tree that a leader has proposed at this zxid. */
void checker_restores(struct checker *checker, zxid_t zxid, struct tree *tree);

/* Advances *zxid to the next committed transaction, which is valid until the
 * next call of a checker. Returns false at the end or at a restore. */
bool checker_next_txn(struct checker *checker, zxid_t *zxid, struct txn *txn);

/* Returns the highest epoch that has had a leader. */
uint32_t checker_highest_epoch(const struct checker *checker);
/* These functions follow corrald --new-ensemble on a stopped server. The first
 * one replaces the model. */
void checker_recovery_begin(struct checker *checker, unsigned server,
                            const struct durable_state *durable);
void checker_recovery_wrote(struct checker *checker, unsigned server,
                            const struct store_op *op);
void checker_recovery_end(struct checker *checker, unsigned server);

/* The model of all committed txns, with which clients' replies are compared. */
struct model *checker_model(struct checker *checker);

#endif
