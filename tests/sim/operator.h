/* Simulated operators. An operator is an administrative client that performs
 * one task at a time, with a connection and a session of its own, as the corral
 * command does. A fault starts each task and determines every choice that the
 * task makes, so tasks are recorded and replayed like other faults. */
#ifndef CORRAL_TESTS_SIM_OPERATOR_H
#define CORRAL_TESTS_SIM_OPERATOR_H

#include "base/prng.h"
#include "tests/sim/sim.h"

#define OPERATORS 3
#define OPERATOR_PASSWORD "super:operator"

struct operators;

enum operator_task {
    TASK_CHANGE,      /* sends a reconfig or members request */
    TASK_BACKUP,      /* takes a backup */
    TASK_RESTORE,     /* restores the latest backup */
    TASK_END_SESSION, /* ends another session */
    TASK_SYNCS,       /* sends syncs while the leader's disk is slow */
};

/* Draws the options that concern administration. */
void operators_draw_options(struct sim_options *options);

struct operators *operators_create(struct sim *sim);
void operators_destroy(struct operators *all);
/* Abandons all tasks, because the ensemble starts a different history. */
void operators_reset(struct operators *all);

/* Gives a task to an idle operator, if there is one. */
void operators_start(struct operators *all, enum operator_task task,
                     struct prng *prng);
/* Returns true once a backup has been taken after the last fault, and all tasks
 * have ended. Otherwise, starts that backup if necessary. */
bool operators_settle(struct operators *all);

/* Iterates over the member lists that were requested and that a leader may
 * still propose. *cursor must be 0 at first. Returns NULL after the last. */
const struct member_list *operators_next_request(const struct operators *all,
                                                 size_t *cursor);
/* Observes a store operation, in order to collect the parts of a restore. */
void operators_on_store_op(struct operators *all, unsigned server,
                           const struct store_op *op);

/* Input from the network and from timers. Operators are numbered from 0. */
void operator_connected(struct operators *all, unsigned index,
                        uint64_t conn_id);
void operator_bytes(struct operators *all, unsigned index, uint64_t conn_id,
                    struct slice bytes);
void operator_closed(struct operators *all, unsigned index, uint64_t conn_id);
void operator_wake(struct operators *all, unsigned index);

#endif
