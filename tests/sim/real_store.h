/* Runs the real store/ for one simulated server, on a simulated file system.
 * This module takes the place of corrald's disk, archive and history threads.
 * It injects storage faults, and reports a finding if the store disagrees with
 * the disk model (see store_oracle.h).
 *
 * When a process ends, the store is opened again at once, although the server
 * starts later. The simulator therefore always knows what a disk contains. */
#ifndef CORRAL_TESTS_SIM_REAL_STORE_H
#define CORRAL_TESTS_SIM_REAL_STORE_H

#include "base/prng.h"
#include "tests/sim/sim.h"
#include "tests/support/disk_model.h"

struct real_store;

/* Creates an empty disk. Borrows the model, and keeps it equal to the store. */
struct real_store *real_store_create(struct sim *sim, struct disk_model *model);
void real_store_destroy(struct real_store *real); /* Accepts NULL. */
/* Opens the store of this machine, unless it is open already. */
void real_store_open(struct real_store *real, unsigned id);
/* Removes all data, and leaves the store closed. */
void real_store_wipe(struct real_store *real);
/* Returns true if the store is open and no storage fault is in progress. */
bool real_store_can_copy(const struct real_store *real);
/* Returns a closed store with a snapshot of the files. Borrows the model, which
 * must be a copy of the original's model. */
struct real_store *real_store_copy(const struct real_store *real,
                                   struct disk_model *model);
/* Returns the state that the store has recovered, or NULL if the store is
 * closed or has executed operations since. */
const struct durable_state *real_store_durable(const struct real_store *real);

/* Executes a batch. Returns false if the process must exit. All results are
 * then ERR_IO, and the batch must be passed to real_store_restart(). */
bool real_store_run(struct real_store *real, const struct store_op *ops,
                    size_t count, struct store_result *results);
/* Does the periodic work of the background threads. Returns false if the
 * process must exit. */
bool real_store_maintain(struct real_store *real, bool idle);

struct real_store_recovery {
    size_t durable_count; /* The interrupted operations that took effect. */
    bool quarantined;
};
/* Ends the process, possibly with a power failure, and recovers the store.
 * `ops` is the interrupted batch, if any. If clean is true, the process closes
 * the store first. */
struct real_store_recovery real_store_restart(struct real_store *real,
                                              const struct store_op *ops,
                                              size_t count, bool clean);

/* Injects a random fault, which may take effect later. Corrupts data only if
 * may_lose is true. */
void real_store_inject_fault(struct real_store *real, struct prng *prng,
                             bool may_lose);
/* Makes the process stop within its next few system calls. */
void real_store_stop_soon(struct real_store *real);
/* Returns true if an injected fault can still end the process. */
bool real_store_has_fault(const struct real_store *real);
/* Returns true if the data may be corrupt, so the next start may lose it. */
bool real_store_is_suspect(const struct real_store *real);
/* Lets another program fill the disk, or release that space. */
void real_store_fill(struct real_store *real, bool full);
/* Returns true if the store has reported that the disk is low on space. */
bool real_store_is_low(const struct real_store *real);

#endif
