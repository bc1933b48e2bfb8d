/* Reads, sets and deletes quotas. As in ZooKeeper, the quota of a path is
 * stored in a limits znode and a stats znode below /zookeeper/quota.
 *
 * The client must not have a chroot, and path must not be the root. The results
 * contain only a code, unless stated otherwise. */
#ifndef CORRAL_ADMIN_QUOTA_H
#define CORRAL_ADMIN_QUOTA_H

#include <corral/corral.h>

#include "client-lib/quota_text.h"

/* Pass this value as a limit to quota_set() to leave that limit unchanged. */
#define QUOTA_KEEP INT64_MIN

struct quota_state {
    bool exists; /* true if the limits were read, even if the call failed */
    struct quota limits, used;
};

/* Reads the limits and then the usage into state, which must remain valid until
 * done is called. Fails with NO_NODE if path has no quota. */
int quota_get(struct corral *client, const char *path,
              struct quota_state *state, corral_done_fn *done, void *arg);
/* Unsafe under thread cancellation, because the call continues to use state. */
int quota_get_wait(struct corral *client, const char *path,
                   struct quota_state *state);

/* Creates or changes the quota of an existing znode. If a limit is QUOTA_KEEP,
 * a concurrent change of the quota causes BAD_VERSION.
 *
 * If the quota would be nested and the server enforces only the nearest quota,
 * fails with UNIMPLEMENTED. The result's `path` is then the path of the other
 * quota. */
int quota_set(struct corral *client, const char *path,
              const struct quota *limits, corral_done_fn *done, void *arg);
int quota_set_wait(struct corral *client, const char *path,
                   const struct quota *limits, struct corral_result **result);

/* Deletes a quota, and the znodes below /zookeeper/quota that become empty. */
int quota_delete(struct corral *client, const char *path, corral_done_fn *done,
                 void *arg);
int quota_delete_wait(struct corral *client, const char *path);

#endif
