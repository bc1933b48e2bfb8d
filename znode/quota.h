/* Quotas: the limits that clients write below /zookeeper/quota, and the usage
 * that each server counts for itself and shows in zookeeper_stats.
 *
 * A path has an account while one of its two nodes exists. Each account counts
 * its whole subtree, so it does not matter when counting began. A change counts
 * for all accounts above it. The root and /zookeeper have none.
 *
 * The node /zookeeper/quota/a/b is the place of /a/b's account, and its
 * ancestors those of all accounts above: one walk up finds them. */
#ifndef CORRAL_ZNODE_QUOTA_H
#define CORRAL_ZNODE_QUOTA_H

#include "base/map.h"

#define QUOTA_ROOT SLICE_LITERAL("/zookeeper/quota")

struct tree;
struct znode;
struct quota_account;

struct quotas {
    struct map accounts; /* by their place's address */
    /* Number of accounts created and deleted so far. */
    uint64_t changes;
    /* The account whose subtree is being counted. */
    struct quota_account *counting;
    const struct znode *counting_at;
};

void quotas_init(struct quotas *quotas, uint64_t hash_seed);
void quotas_finish(struct quotas *quotas);

/* ZNODE_LIMITS, ZNODE_USAGE or 0 of a node with this path. */
uint16_t quota_flags(struct slice path);
bool quota_is_limits(struct slice path); /* it has ZNODE_LIMITS */
/* For nodes with one of those flags. `added` may start a count: call
 * quota_count_some() until it is complete, before the tree changes again. */
void quota_node_added(struct tree *tree, struct znode *node, struct slice path);
void quota_node_changed(struct tree *tree, struct znode *node);
void quota_node_removed(struct tree *tree, struct znode *node);
/* To be called for every other change. Returns the number of accounts above. */
size_t quota_use(struct tree *tree, struct slice path, int64_t count_change,
                 int64_t bytes_change);

static inline bool quota_is_counting(const struct quotas *quotas)
{
    return quotas->counting != NULL;
}

void quota_count_some(struct tree *tree, size_t nodes_max);
void quota_count_all(struct tree *tree); /* counts all accounts, after a load */

#endif
