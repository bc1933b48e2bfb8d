/* What changed since the last checkpoint, in order: nodes to write and paths to
 * delete. A node knows its place here, so that marking it again costs nothing.
 */
#ifndef CORRAL_ZNODE_DIRTY_H
#define CORRAL_ZNODE_DIRTY_H

#include "base/buf.h"

struct tree;
struct znode;

struct dirty_entry {
    struct znode *node;        /* NULL: a deleted path, or an empty entry */
    uint32_t bytes;            /* approximate size of the record */
    uint32_t deleted_path_len; /* 0: no deleted path */
};

struct dirty {
    struct dirty_entry *entries;
    size_t count, capacity;
    size_t taken;     /* entries returned by the current take */
    size_t live;      /* entries that are not empty */
    size_t bytes;     /* of the live entries */
    struct buf paths; /* of deleted nodes, one after the other */
    size_t paths_taken;
};

/* dirty may be zeroed; leaves it empty. */
void dirty_finish(struct dirty *dirty);
/* Records that the znode has changed. Its path and its ACL count toward the
 * size of the next checkpoint, because every record contains both. */
void dirty_mark(struct tree *tree, struct znode *node, size_t path_len);
/* The node on disk is up to date. */
void dirty_unmark(struct dirty *dirty, struct znode *node);
/* Called before the node is destroyed. */
void dirty_deleted(struct dirty *dirty, struct znode *node, struct slice path);

#endif
