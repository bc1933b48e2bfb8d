/* struct tree, for the files of znode/ that implement it; prep and watches use
 * tree.h only. */
#ifndef CORRAL_ZNODE_TREE_INTERNAL_H
#define CORRAL_ZNODE_TREE_INTERNAL_H

#include "znode/acl_table.h"
#include "znode/child_list.h"
#include "znode/container.h"
#include "znode/cursor.h"
#include "znode/digest.h"
#include "znode/dirty.h"
#include "znode/ephemeral.h"
#include "znode/fence.h"
#include "znode/node.h"
#include "znode/quota.h"
#include "znode/tree.h"

/* The txn being applied: tree_apply() continues it until it is complete. */
struct apply_work {
    const struct txn *txn; /* NULL: no txn */
    zxid_t zxid;
    size_t next; /* next part of a multi; 1: a single op is done */
    struct tree_event *events;
    size_t events_count, events_max;
    struct apply_result *parts;
};

/* Nodes of a replaced tree that are not freed yet. */
struct retired_nodes {
    struct retired_nodes *next;
    struct hash_table nodes;
    size_t at;
};

struct tree {
    uint64_t hash_seed;
    struct budget *budget; /* own_budget, unless tree_set_budget() was called */
    struct budget own_budget;
    struct pool *pool;       /* for its nodes and the retired ones */
    struct hash_table nodes; /* by path; the root too */
    struct znode *root, *quota_root;
    uint64_t data_size, digest;
    struct acl_table acls;
    struct ephemerals ephemerals;
    struct collect collect;
    struct child_lists child_lists;
    struct quotas quotas;
    struct fences fences;
    struct dirty dirty;
    struct list cursors; /* struct tree_cursor */
    struct apply_work work;
    bool loading;
    struct buf load_last;        /* the greatest path loaded so far */
    struct buf load_parent_path; /* parent's path of the last record */
    struct znode *load_parent;   /* NULL: unknown */
    struct retired_nodes *retired;
    struct buf scratch;
};

/* Links a new node below parent (NULL: it is the root) and adds it to table,
 * data size and digest. Its fields must be final, and path must be free. */
void tree_insert(struct tree *tree, struct znode *parent, struct znode *node,
                 struct slice path);
/* Unlinks and destroys the node. path must not point into it. */
void tree_remove(struct tree *tree, struct znode *node, struct slice path);
/* The node's summands in the digest: subtract them before its fields change,
 * and add them after. */
uint64_t tree_stat_digest(const struct tree *tree, const struct znode *node,
                          uint64_t path_digest);
/* A child was created or deleted: raises sequence and pzxid if they are
 * lower. */
void tree_raise(struct tree *tree, struct znode *node, struct slice path,
                uint64_t sequence, zxid_t pzxid);
struct znode *tree_find_own(struct tree *tree, struct slice path);
/* For a path whose first len bytes are those of above: a search down a deep
 * path compares each name once. */
const struct znode *tree_find_below(const struct tree *tree,
                                    const struct znode *above, size_t len,
                                    struct slice path);
void tree_create_builtin(struct tree *tree);
/* Moves the cursors at this node, which is deleted, to the next one. */
void cursors_leave(struct tree *tree, const struct znode *node);
/* Ends all cursors: the tree is replaced. */
void cursors_end(struct tree *tree);
/* Frees up to max nodes of old trees; false: there are more. */
bool tree_free_retired(struct tree *tree, size_t max);

#endif
