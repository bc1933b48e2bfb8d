/* Checks the real store against the disk model.
 *
 * The oracle applies each acknowledged operation to the model, and compares the
 * results. The store may choose when it flushes a checkpoint and how far it
 * purges the log. The oracle checks that each such choice is permitted, and
 * then makes the model follow it.
 *
 * The checking functions return NULL if the store is correct, and otherwise a
 * description of the error. */
#ifndef CORRAL_TESTS_SIM_STORE_ORACLE_H
#define CORRAL_TESTS_SIM_STORE_ORACLE_H

#include "store/store.h"
#include "tests/sim/archive_check.h"
#include "tests/support/disk_model.h"

struct store_oracle;

/* Borrows the model, which must have been created with a segment size of 0. If
 * archive is not NULL, it is notified of the records that leave the log. */
struct store_oracle *store_oracle_create(struct disk_model *model,
                                         struct archive_check *archive);
/* Returns an oracle for a copy of the store that is about to be opened. */
struct store_oracle *store_oracle_copy(const struct store_oracle *oracle,
                                       struct disk_model *model,
                                       struct archive_check *archive);
void store_oracle_destroy(struct store_oracle *oracle);
/* Permits the store to purge the records that it retains for learners. */
void store_oracle_note_full_disk(struct store_oracle *oracle);

/* Checks the results of a batch that the store has completed. Call it with a
 * count of 0 after maintenance, which can flush the checkpoint. */
const char *store_oracle_check_batch(struct store_oracle *oracle,
                                     const struct store *store,
                                     const struct store_op *ops,
                                     const struct store_result *results,
                                     size_t count);
/* Checks that a newly opened store contains exactly the acknowledged data and a
 * prefix of `ops`, the batch that was interrupted. Stores the length of that
 * prefix in *recovered. If the data was quarantined, checks instead that the
 * store is empty and has kept the accepted epoch. */
const char *store_oracle_check_recovery(struct store_oracle *oracle,
                                        struct store *store, bool quarantined,
                                        const struct store_op *ops,
                                        size_t count, size_t *recovered);

#endif
