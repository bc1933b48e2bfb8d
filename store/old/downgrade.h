/* Converts a store for a rollback to an older release, which keeps the
 * checkpoint in LevelDB. */
#ifndef CORRAL_STORE_OLD_DOWNGRADE_H
#define CORRAL_STORE_OLD_DOWNGRADE_H

#include <stdint.h>

struct store;

/* Converts a newly opened store to the format of older releases, and stores the
 * format number in *format. Afterwards, the caller may only call store_close()
 * and store_failure(). After a crash during the conversion, this release can
 * still open all the data, and the older release can too if the conversion had
 * taken effect. Returns 0, ERR_IO or ERR_CORRUPT. */
int store_downgrade(struct store *store, uint32_t *format);
/* Performs a step of store_downgrade() for data in format 4: deletes the
 * chapters that precede a restore, and gives each znode record in the history
 * its own copy of the ACL. Returns 0 or ERR_IO. */
int store_downgrade_history(struct store *store);

#endif
