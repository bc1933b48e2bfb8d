/* Tracks how in-flight proposals change the usage of quotas, so that the leader
 * checks each request against the usage that results from all earlier
 * proposals. Only znode/prep*.c uses this module. */
#ifndef CORRAL_ZNODE_PENDING_USAGE_H
#define CORRAL_ZNODE_PENDING_USAGE_H

#include "base/map.h"
#include "base/ring.h"
#include "znode/tree.h"

struct pending_usage {
    const struct tree *tree;
    struct map accounts; /* in-flight usage per quota, keyed by tree_limit.id */
    struct list touched; /* the accounts that the current request changes */
    struct ring changes; /* the usage changes of proposals, in zxid order */
    size_t part; /* The index of the multi operation that is being prepared. */
};

void pending_usage_init(struct pending_usage *usage, const struct tree *tree,
                        uint64_t hash_seed);
void pending_usage_deinit(struct pending_usage *usage);

/* Adds the usage of a change at path to the current request, for every quota
 * that covers path. */
void pending_usage_add(struct pending_usage *usage, struct slice path,
                       struct tree_usage change);

/* Describes a quota limit that the net effect of the current request exceeds. A
 * request that does not increase the usage never exceeds a limit. */
struct usage_excess {
    /* The path of the quota. path.ptr is NULL if no limit is exceeded. */
    struct slice path;
    bool hard;
    /* The index of the multi operation that pushed the usage over a hard limit
     * and is therefore reported as failed. */
    size_t part;
};
struct usage_excess
pending_usage_exceeded_limit(const struct pending_usage *usage);

/* These functions finish the current request. Call pending_usage_keep_request()
 * if it was proposed, and pending_usage_undo() if it was rejected. */
void pending_usage_keep_request(struct pending_usage *usage, zxid_t zxid);
void pending_usage_undo(struct pending_usage *usage);
/* Discards the changes up to and including zxid, which have been applied to the
 * tree. */
void pending_usage_discard_committed(struct pending_usage *usage, zxid_t zxid);

#endif
