/* What the proposals in flight add to subtrees that have a quota, so that the
 * leader checks a request against the usage at its place in the order. For
 * znode/prep*.c only.
 *
 * What the leader deletes by itself (ephemerals, containers) counts until that
 * is committed: the usage is never too low. */
#ifndef CORRAL_ZNODE_PENDING_USAGE_H
#define CORRAL_ZNODE_PENDING_USAGE_H

#include "base/map.h"
#include "base/ring.h"
#include "znode/tree.h"

struct pending_usage {
    const struct tree *tree;
    struct map accounts; /* by the id of a tree_limit */
    struct list touched; /* accounts that the current request changes */
    struct ring changes; /* of proposals, by zxid */
    size_t part;         /* of a multi: the one that is added now */
};

void pending_usage_init(struct pending_usage *usage, const struct tree *tree,
                        uint64_t hash_seed);
void pending_usage_finish(struct pending_usage *usage);

/* Adds a change at path to the current request. */
void pending_usage_add(struct pending_usage *usage, struct slice path,
                       struct tree_usage change);

/* A limit that the current request passes by its net result. What does not grow
 * passes none. */
struct usage_excess {
    struct slice path; /* of the quota; ptr NULL: none is passed */
    bool hard;
    size_t part; /* from which on the request is over a hard limit */
};
struct usage_excess pending_usage_excess(const struct pending_usage *usage);

/* The current request is proposed, or refused. */
void pending_usage_keep(struct pending_usage *usage, zxid_t zxid);
void pending_usage_undo(struct pending_usage *usage);
/* Drops changes up to zxid, which are now in the tree. */
void pending_usage_committed(struct pending_usage *usage, zxid_t zxid);

#endif
