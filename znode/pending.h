/* Tracks the changes that the leader has proposed but not yet committed, like
 * outstandingChanges in ZooKeeper. For each path that an in-flight transaction
 * changes, an entry describes the znode as it will be after the commit. When
 * the leader prepares a request, it consults these entries first and then the
 * tree. Only znode/prep*.c uses this module.
 *
 * An entry stores its number of children as a delta from the number in the
 * tree, which changes as transactions commit. Each delta is queued with its
 * zxid until it is committed.
 *
 * Closing a session takes a single record, regardless of how many ephemeral
 * znodes it deletes. A znode in the tree counts as deleted if its owner is
 * closing. Ephemeral znodes that already have an entry are marked as deleted
 * individually. The remaining ones are examined only when a request tries to
 * delete a parent that still has children, or checks a parent's stat. */
#ifndef CORRAL_ZNODE_PENDING_H
#define CORRAL_ZNODE_PENDING_H

#include "base/list.h"
#include "base/map.h"
#include "znode/tree.h"

/* A value of pending_view.mtime_ms which means that no in-flight transaction
 * changes the mtime, so the value in the tree applies. */
#define PENDING_MTIME_OF_TREE INT64_MIN

struct pending_acl;
struct pending_entry;
struct pending_undo;
struct pending_change;

/* The state of a znode after all in-flight transactions have been applied. */
struct pending_view {
    uint64_t sequence, owner;
    zxid_t czxid;
    /* These three fields are 0 unless an in-flight transaction has set them.
     * Use pending_stat() to get the actual values. */
    zxid_t mzxid, pzxid;
    int64_t ctime_ms;
    int64_t mtime_ms;
    size_t data_len;
    int32_t version, aversion;
    uint32_t acl_id; /* the ACL's ID in the tree, used if acl is NULL */
    /* The ACL that an in-flight transaction sets, or NULL. */
    struct pending_acl *acl;
};

struct pending {
    const struct tree *tree;
    struct map entries; /* struct pending_entry, keyed by path */
    /* All entries, ordered by the zxid that last changed them. */
    struct list queue;
    struct map owners; /* struct pending_owner, keyed by session ID */
    /* Sessions that are closing, ordered by the zxid of the close. */
    struct list closing;
    /* The most recently set ACL, cached because most creates use the same
     * ACL. */
    struct pending_acl *last_acl;
    /* An upper bound for the number of znodes in the tree that are owned by
     * closing sessions. */
    uint64_t closing_in_tree;
    /* A queue of deltas to the numbers of children and of ephemeral znodes, in
     * zxid order. The elements before changes_first are already committed. */
    struct pending_change *changes;
    size_t changes_first, changes_count, changes_capacity;
    /* The remaining fields describe the current savepoint, which lasts from
     * pending_begin_savepoint() to pending_keep_savepoint() or pending_undo().
     */
    zxid_t zxid;
    uint64_t savepoint; /* incremented by each pending_begin_savepoint() */
    struct pending_undo *undo;
    size_t undo_count, undo_capacity, changes_kept;
    /* Total size of the ACLs of the existing znodes that the savepoint has
     * changed. The next checkpoint writes each of these ACLs again. */
    uint64_t rewritten_acl_bytes;
};

void pending_init(struct pending *pending, const struct tree *tree,
                  uint64_t hash_seed);
void pending_deinit(struct pending *pending);

/* Stores the pending state of the znode in *view. Returns false if the znode
 * does not exist once all in-flight transactions are applied. */
bool pending_find(const struct pending *pending, struct slice path,
                  struct pending_view *view);
const struct zk_acl *pending_acl(const struct pending *pending,
                                 const struct pending_view *view,
                                 size_t *count);
/* Returns true if the znode's ACL grants the permission to these ids. */
bool pending_acl_allows(const struct pending *pending,
                        const struct pending_view *view, enum zk_perm perm,
                        const struct zk_auth *auth, size_t auth_count);
/* Returns the znode's number of children, including in-flight changes.
 * Ephemeral znodes of a closing session are counted until the close is
 * committed, unless pending_delete() was called for these znodes. */
size_t pending_children_count(const struct pending *pending, struct slice path);
/* Returns the encoded size that the list of those children would have with one
 * more name of this length. */
size_t pending_list_bytes_with(const struct pending *pending, struct slice path,
                               size_t name_len);
bool pending_has_children(const struct pending *pending, struct slice path);
uint64_t pending_ephemeral_count(const struct pending *pending,
                                 uint64_t session_id);
/* Returns the path of an ephemeral znode of the session that has an entry. Such
 * a znode must exist. The path is valid until the entry is discarded. */
struct slice pending_first_ephemeral(const struct pending *pending,
                                     uint64_t session_id);
bool pending_session_is_closing(const struct pending *pending,
                                uint64_t session_id);

/* Computes the stat of a znode for which pending_find() returns true. The
 * fields cversion, num_children and pzxid are exact only if with_children is
 * set, which requires a scan while sessions are closing. */
void pending_stat(const struct pending *pending, struct slice path,
                  bool with_children, struct zk_stat *stat);

/* An iterator over a znode's children, including in-flight changes. It is valid
 * until the tree or the pending state changes. */
struct pending_children {
    const struct znode *in_tree;
    struct list *created;
    const struct list *created_end;
};
void pending_children_begin(const struct pending *pending, struct slice path,
                            struct pending_children *children);
/* Examines one possible child, and returns false if there are no more. Sets
 * *path to the child's path, allocated in the arena, or to an absent slice if
 * the caller must skip this child. Leaving the skipping to the caller bounds
 * the work of each call. */
bool pending_children_next(const struct pending *pending,
                           struct pending_children *children,
                           struct arena *arena, struct slice *path);

/* Starts a savepoint for one transaction. zxid must be greater than that of all
 * earlier transactions. Make the changes, and then call
 * pending_keep_savepoint() to keep them or pending_undo() to roll them back. A
 * znode must exist to be changed or deleted, and must not exist to be created.
 */
void pending_begin_savepoint(struct pending *pending, zxid_t zxid);
void pending_keep_savepoint(struct pending *pending);
void pending_undo(struct pending *pending);

/* Returns the entry of a znode that is about to be changed, or NULL if the
 * znode does not exist. The caller uses the entry to avoid a second lookup. */
struct pending_entry *pending_entry_for_change(struct pending *pending,
                                               struct slice path);
/* Returns the entry for a znode that is about to be created, or NULL if the
 * znode already exists. */
struct pending_entry *pending_entry_for_create(struct pending *pending,
                                               struct slice path);
const struct pending_view *pending_view(const struct pending_entry *entry);

/* Records the creation of a znode. txn is a create transaction or a create
 * operation of a multi, and entry is the result of pending_entry_for_create().
 */
void pending_create(struct pending *pending, struct pending_entry *parent,
                    struct pending_entry *entry, const struct txn *txn,
                    int64_t time_ms);
void pending_delete(struct pending *pending, struct slice path);
void pending_set_data(const struct pending *pending,
                      struct pending_entry *entry, const struct txn *txn,
                      int64_t time_ms);
void pending_set_acl(struct pending *pending, const struct txn *txn);
void pending_close_session(struct pending *pending, uint64_t session_id);

/* Discards the changes up to and including zxid, which have been applied to the
 * tree. */
void pending_discard_committed(struct pending *pending, zxid_t zxid);
size_t pending_count(const struct pending *pending);

#endif
