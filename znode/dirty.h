/* The dirty list, which records in order what has changed since the last
 * checkpoint: the znodes to write and the paths to delete. Each znode stores
 * its position in the list, so marking a znode again takes constant time. */
#ifndef CORRAL_ZNODE_DIRTY_H
#define CORRAL_ZNODE_DIRTY_H

#include "base/buf.h"

struct tree;
struct znode;

struct dirty_entry {
    /* The changed znode, or NULL if the entry is a deletion or is empty. */
    struct znode *node;
    uint32_t bytes; /* approximate size of the record */
    /* The length of the deleted path, or 0 if the entry is not a deletion. */
    uint32_t deleted_path_len;
};

struct dirty {
    struct dirty_entry *entries;
    size_t count, capacity;
    /* The number of entries that tree_encode_dirty() has consumed so far. */
    size_t taken;
    size_t live;      /* the number of entries that are not empty */
    size_t bytes;     /* the approximate total size of their records */
    struct buf paths; /* the paths of deleted znodes, concatenated */
    size_t paths_taken;
};

/* Frees the list and leaves it empty. The list may be zero-initialized. */
void dirty_deinit(struct dirty *dirty);
/* Records that the znode has changed. Its path counts toward the size of the
 * next checkpoint, and so does its ACL unless the ACL has its own record. */
void dirty_mark(struct tree *tree, struct znode *node, size_t path_len);
/* Removes the znode from the list because its record on disk is up to date. */
void dirty_unmark(struct dirty *dirty, struct znode *node);
/* Records the deletion of a znode. Call this before the znode is destroyed. */
void dirty_record_deletion(struct dirty *dirty, struct znode *node,
                           struct slice path);
/* Stops counting the copy of the ACL in the znode's loaded record, if any. Call
 * this before the record is replaced or the znode releases its ACL. */
void dirty_drop_acl_copy(struct tree *tree, struct znode *node);

#endif
