/* Keeps Corral and ZooKeeper from both continuing with the files in dataDir
 * (docs/internals/zab.md#replacing-zookeeper).
 *
 * A server takes part in a quorum only by storing epochs. A fresh import may do
 * so only while ZooKeeper's files are unchanged. Once the server has stored a
 * current epoch, a lockout makes ZooKeeper exit at startup. All functions may
 * block. */
#ifndef CORRAL_SERVER_MAINTENANCE_TAKEOVER_H
#define CORRAL_SERVER_MAINTENANCE_TAKEOVER_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct config;
struct durable_state;
struct store_op;

struct takeover {
    const struct config *config;
    uint64_t stamp;             /* the stamp of a voter's fresh import, or 0 */
    bool done;                  /* Nothing is left to check or to lock. */
    atomic_bool lockout_failed; /* Any thread may read this field. */
};

/* Returns true if ZooKeeper has written to its files since an import with this
 * stamp read them. */
bool takeover_is_outdated(const struct config *config, uint64_t stamp);

/* These functions save and load the last zxid that ZooKeeper has reported as
 * committed to a fresh import, and the set of members whose older imports this
 * server has refused. Both are 0 if the file is missing, and saving two zeros
 * deletes the file. Errors are ignored, because the running process still
 * knows the values. */
void takeover_save_committed(const struct config *config, uint64_t zxid,
                             uint64_t refused);
uint64_t takeover_load_committed(const struct config *config,
                                 uint64_t *refused);

/* Logs the reason and returns ERR_INVALID if this user lacks permission to
 * write the lockout. */
int takeover_check_permissions(const struct config *config);
/* Checks the data with which the server starts. Call this function once the
 * server has opened its ports, which a running ZooKeeper would still hold. Logs
 * the reason and returns ERR_INVALID if the server must not start. */
int takeover_begin(struct takeover *takeover, const struct config *config,
                   const struct durable_state *durable);
/* The disk thread calls these functions around each STORE_EPOCHS operation,
 * with a struct takeover. takeover_before_epochs() logs the reason and returns
 * false if the process must exit without storing the epochs. */
bool takeover_before_epochs(void *takeover);
void takeover_after_epochs(void *takeover, const struct store_op *op);

#endif
