/* Reads, sets and deletes quotas. As in ZooKeeper, the quota of a path is
 * stored in a limits znode and a stats znode below /zookeeper/quota.
 *
 * The client must not have a chroot, and path must not be the root. The results
 * contain only a code, unless stated otherwise. */
#ifndef CORRAL_ADMIN_QUOTA_H
#define CORRAL_ADMIN_QUOTA_H

#include <corral/corral.h>

#include "admin/json.h"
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

/* The quotas that apply to a path, nearest first. */
struct quota_list {
    struct listed_quota {
        char *path;
        struct quota_state state;
    } * items;
    size_t count, capacity;
};

/* Appends the quotas of path and of its ancestors to list, which must remain
 * valid until done is called. path may be the root. Omits quotas that have no
 * limits or whose limits the client may not read. The usage is -1 if the client
 * may not read it. The caller must call quota_list_deinit(). */
int quota_list_covering(struct corral *client, const char *path,
                        struct quota_list *list, corral_done_fn *done,
                        void *arg);
/* Unsafe under thread cancellation, because the call continues to use list. */
int quota_list_covering_wait(struct corral *client, const char *path,
                             struct quota_list *list);
void quota_list_deinit(struct quota_list *list);

bool quota_has_limit(const struct quota *limits);

/* The limit of a quota that is closest to being reached. */
struct quota_level {
    const char *name; /* the limit's JSON key, or NULL if there is no limit */
    bool hard;
    int64_t percent; /* how much of the limit is used */
};

/* Considers the soft limits only if there is no hard limit. */
struct quota_level quota_fullest_limit(const struct quota_state *quota);
/* Writes the usage and the limits to the current JSON object. */
void quota_write_json(const struct quota_state *quota, struct json *json);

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
