/* Changes that are proposed and not yet committed: for each path that a txn in
 * flight changes, the node as it will be. The leader's prep looks here first,
 * then in the tree. For znode/prep*.c only.
 *
 * An entry counts children as a difference from the tree's number, which
 * changes as txns are committed. Each difference is queued with its zxid until
 * then.
 *
 * Closing a session is one record, however many ephemerals it deletes. Nodes of
 * the tree whose owner is closing count as deleted. Ephemerals in flight are
 * marked one by one. The others are looked up only when a parent that still has
 * children is to be deleted. */
#ifndef CORRAL_ZNODE_PENDING_H
#define CORRAL_ZNODE_PENDING_H

#include "base/list.h"
#include "base/map.h"
#include "znode/tree.h"

/* view.mtime_ms: unchanged in flight, use the tree's. */
#define PENDING_MTIME_OF_TREE INT64_MIN

struct pending_acl;
struct pending_entry;
struct pending_undo;
struct pending_change;

/* A node as later requests must see it. */
struct pending_view {
    uint64_t sequence, owner;
    zxid_t czxid;
    int64_t mtime_ms;
    size_t data_len;
    int32_t version, aversion;
    uint32_t acl_id;         /* valid if acl is NULL */
    struct pending_acl *acl; /* changed in flight, or NULL */
};

struct pending {
    const struct tree *tree;
    struct map entries;  /* by path */
    struct list queue;   /* entries, by the zxid that last changed them */
    struct map owners;   /* by session */
    struct list closing; /* owners, by the zxid of their close */
    struct pending_acl *last_acl; /* most creates use the same one */
    /* Upper limit for the number of their nodes in the tree. */
    uint64_t closing_in_tree;
    /* Changes in the number of children and ephemerals, by zxid; the first ones
     * are committed. */
    struct pending_change *changes;
    size_t changes_first, changes_count, changes_capacity;
    /* The savepoint. */
    zxid_t zxid;
    uint64_t savepoint; /* number of the savepoint, which rises */
    struct pending_undo *undo;
    size_t undo_count, undo_capacity, changes_kept;
    /* Total size of the ACLs of the existing znodes that the savepoint has
     * changed. The next checkpoint writes each of these ACLs again. */
    uint64_t rewritten_acl_bytes;
};

void pending_init(struct pending *pending, const struct tree *tree,
                  uint64_t hash_seed);
void pending_finish(struct pending *pending);

/* False: the node does not exist. */
bool pending_find(const struct pending *pending, struct slice path,
                  struct pending_view *view);
const struct zk_acl *pending_acl(const struct pending *pending,
                                 const struct pending_view *view,
                                 size_t *count);
/* Returns true if the znode's ACL grants the permission to these ids. */
bool pending_allows(const struct pending *pending,
                    const struct pending_view *view, enum zk_perm perm,
                    const struct zk_auth *auth, size_t auth_count);
/* Includes ephemerals of a closing session until the close is committed. */
size_t pending_children(const struct pending *pending, struct slice path);
bool pending_has_children(const struct pending *pending, struct slice path);
uint64_t pending_ephemerals(const struct pending *pending, uint64_t session_id);
bool pending_is_closing(const struct pending *pending, uint64_t session_id);

/* Changes are made between pending_begin() and keep or undo; zxid is above all
 * earlier ones. Whether the node exists must match the change. */
void pending_begin(struct pending *pending, zxid_t zxid);
void pending_keep(struct pending *pending);
void pending_undo(struct pending *pending);

/* The entry of an existing node that will be changed, so that its path is
 * looked up once. NULL: it does not exist. */
struct pending_entry *pending_open(struct pending *pending, struct slice path);
/* The same for a node that will be created. NULL: it exists. */
struct pending_entry *pending_open_new(struct pending *pending,
                                       struct slice path);
const struct pending_view *pending_view(const struct pending_entry *entry);

/* txn is a CREATE or a CREATE part of a multi; entry is from
 * pending_open_new(). */
void pending_create(struct pending *pending, struct pending_entry *parent,
                    struct pending_entry *entry, const struct txn *txn,
                    int64_t time_ms);
void pending_delete(struct pending *pending, struct slice path);
void pending_set_data(struct pending_entry *entry, const struct txn *txn,
                      int64_t time_ms);
void pending_set_acl(struct pending *pending, const struct txn *txn);
void pending_close(struct pending *pending, uint64_t session_id);

/* Drops changes up to zxid, which are now in the tree. */
void pending_committed(struct pending *pending, zxid_t zxid);
size_t pending_count(const struct pending *pending);

#endif
