/* Opens the store and creates the replica from the configuration at startup. */
#ifndef CORRAL_SERVER_BOOT_H
#define CORRAL_SERVER_BOOT_H

#include "replica/replica.h"
#include "store/store.h"

struct config;

/* The state that a server keeps in memory when it restarts as a member of its
 * own ensemble after a migration, so that it need not load the data tree again.
 * A zeroed structure means that there is no such state. */
struct restart_state {
    struct store *store;
    struct replica *replica; /* stopped, with a complete data tree */
    uint8_t cluster_id[PEER_CLUSTER_ID_SIZE];
};

/* Opens the store, creates the replica and sets config->follows_sources. Takes
 * ownership of the store and replica in the restart state, if there are any.
 * Returns 0, or an ERR_* value after logging the reason. After a success, the
 * caller must call crash_record_close() before it closes the store. */
int boot_open(struct config *config, struct restart_state *previous,
              struct store **store, struct replica **replica);

/* Deletes the file that overrides db.autocreate=false. Call this function once
 * the server has started, so that a failed start does not use up the file.
 * Returns 0, or an ERR_* value after logging the reason. */
int boot_delete_initialize_file(const struct config *config);

#endif
