/* Quota accounting. Clients write limits to zookeeper_limits znodes below
 * /zookeeper/quota. Each server computes the usage locally and publishes it in
 * the corresponding zookeeper_stats znodes.
 *
 * A path has an account, which holds its limits and usage, while either of
 * those two znodes exists. An account always covers its entire subtree, so the
 * usage does not depend on when the quota was created. A change counts toward
 * the accounts of all ancestors. The root and /zookeeper cannot have an
 * account.
 *
 * The account of /a/b is attached to the znode /zookeeper/quota/a/b, which is
 * called its anchor. The accounts of the ancestors of /a/b can therefore be
 * found by walking up from that znode. */
#ifndef CORRAL_ZNODE_QUOTA_H
#define CORRAL_ZNODE_QUOTA_H

#include "base/map.h"

#define QUOTA_ROOT SLICE_LITERAL("/zookeeper/quota")

struct tree;
struct znode;
struct quota_account;

struct quotas {
    /* The quota accounts, keyed by the address of each quota's znode below
     * /zookeeper/quota. */
    struct map accounts;
    /* Number of accounts created and deleted so far. */
    uint64_t changes;
    /* The account whose subtree is being counted. */
    struct quota_account *counting;
    const struct znode *counting_at;
};

void quotas_init(struct quotas *quotas, uint64_t hash_seed);
void quotas_deinit(struct quotas *quotas);

/* Returns ZNODE_LIMITS if path names a quota's zookeeper_limits znode,
 * ZNODE_USAGE if it names a zookeeper_stats znode, and 0 otherwise. */
uint16_t quota_flags_for_path(struct slice path);
/* Returns true if path names a quota's zookeeper_limits znode. */
bool quota_is_limits_path(struct slice path);
/* These functions update the quota accounts when a znode with the flag
 * ZNODE_LIMITS or ZNODE_USAGE is added, changed or removed. quota_node_added()
 * may start counting a subtree. In that case, call quota_continue_counting()
 * until quota_is_counting() returns false, before changing the tree again. */
void quota_node_added(struct tree *tree, struct znode *node, struct slice path);
void quota_node_changed(struct tree *tree, struct znode *node);
void quota_node_removed(struct tree *tree, struct znode *node);
/* Adds a change at path to the usage of all accounts that cover it, and returns
 * their number. Call this for every change except those of the limits and stats
 * znodes. */
size_t quota_update_usage(struct tree *tree, struct slice path,
                          int64_t count_change, int64_t bytes_change);

static inline bool quota_is_counting(const struct quotas *quotas)
{
    return quotas->counting != NULL;
}

/* Counts up to nodes_max more znodes of the subtree of a new account. */
void quota_continue_counting(struct tree *tree, size_t nodes_max);
/* Computes the usage of all accounts after the tree has been loaded. */
void quota_count_all(struct tree *tree);

#endif
