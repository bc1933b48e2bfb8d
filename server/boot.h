/* Opens the store and creates the replica from the configuration at startup. */
#ifndef CORRAL_SERVER_BOOT_H
#define CORRAL_SERVER_BOOT_H

#include "replica/replica.h"
#include "server/membership/membership.h"
#include "store/store.h"

struct config;

/* The state that one event loop passes to the next loop of the same process. A
 * zeroed structure means that there is no such state. */
struct restart_state {
    /* True if a new ensemble has replaced the ensemble that wrote the data. */
    bool replaced;
    /* The following fields are set after a migration, so that the server need
     * not load the data tree again. */
    struct store *store;
    struct replica *replica; /* stopped, with a complete data tree */
    uint8_t cluster_id[PEER_CLUSTER_ID_SIZE];
};

/* Opens the store, creates the replica and sets membership->follows_sources and
 * *relocation. Takes ownership of the store and replica in the restart state,
 * if there are any. Returns 0, or an ERR_* value after logging the reason.
 * After a success, the caller must call crash_record_close() before it closes
 * the store. */
int boot_open(const struct config *config, struct membership *membership,
              struct restart_state *previous, struct store **store,
              struct replica **replica, enum relocation *relocation);

/* Deletes the file that overrides db.autocreate=false. Call this function once
 * the server has started, so that a failed start does not use up the file.
 * Returns 0, or an ERR_* value after logging the reason. */
int boot_delete_initialize_file(const struct config *config,
                                const struct membership *membership);

#endif
