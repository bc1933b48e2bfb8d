/* The in-memory tree of znodes, which corresponds to ZooKeeper's DataTree. It
 * performs no I/O, reads no clock, and is not thread-safe.
 *
 * The tree is modified only by tree_apply(), which applies committed
 * transactions in zxid order, and by the tree_load_...() functions. It owns the
 * znodes, the ACLs, the index of ephemeral znodes, the quota accounts, and the
 * list of changes since the last checkpoint. */
#ifndef CORRAL_ZNODE_TREE_H
#define CORRAL_ZNODE_TREE_H

#include "base/arena.h"
#include "base/budget.h"
#include "base/buf.h"
#include "proto/client.h"
#include "proto/record.h"
#include "proto/txn.h"

struct acl_entry;
struct quota_account;
struct tree;
struct znode;

/* Creates a tree that contains "/", "/zookeeper", "/zookeeper/quota" and
 * "/zookeeper/config". The seed is used only for hash tables and has no
 * observable effect. The caller must free the tree with tree_destroy(). */
struct tree *tree_create(uint64_t hash_seed);
void tree_destroy(struct tree *tree); /* tree may be NULL */

/* Makes the tree charge lookups, permission checks and changes to this budget,
 * which must remain valid while the tree is used. By default, a tree uses an
 * internal budget. */
void tree_set_budget(struct tree *tree, struct budget *budget);
struct budget *tree_budget(const struct tree *tree);

/* ---- Reading. The returned pointers and slices are valid until the tree is
 * next modified. */

const struct znode *tree_find(const struct tree *tree, struct slice path);
/* The next two functions abort after a memory error that would make a leader
 * propose a transaction that no intact server can apply. The first is like
 * tree_find(), but confirms that a missing znode does not exist. */
const struct znode *tree_find_checked(const struct tree *tree,
                                      struct slice path);
void tree_check_children_count(const struct tree *tree,
                               const struct znode *node);
/* Prefetches the hash bucket for a lookup of path. */
void tree_prefetch(const struct tree *tree, struct slice path);
#define TREE_PREFETCH_MAX 16
/* Prefetches the znodes that the lookups of up to TREE_PREFETCH_MAX paths will
 * probably find. */
void tree_prefetch_znodes(const struct tree *tree, const struct slice *paths,
                          size_t count);
/* Returns the number of znodes as ZooKeeper reports it, which counts the root
 * twice. The result is one more than the number of znode records in a
 * checkpoint, and is 5 for a new tree. */
size_t tree_count(const struct tree *tree);
size_t tree_ephemerals_count(const struct tree *tree);
/* Returns the total size of all paths and data in bytes. */
uint64_t tree_data_size(const struct tree *tree);
/* Returns the approximate memory of the znodes and their ACLs in bytes. */
uint64_t tree_memory(const struct tree *tree);
/* Returns a checksum that is equal for trees with equal contents. */
uint64_t tree_digest(const struct tree *tree);
/* Returns the approximate size of the ACLs in a checkpoint. */
uint64_t tree_acls_size(const struct tree *tree);

/* Returns the znode's data. The slice's ptr is NULL if the data is null. */
struct slice znode_data(const struct znode *node);
/* Returns the last component of the znode's path, or "" for the root. */
struct slice znode_name(const struct znode *node);
/* Fills in the znode's stat as clients see it. */
void znode_stat(const struct znode *node, struct zk_stat *stat);
/* Returns the ephemeralOwner as stored, which also encodes the container and
 * TTL types. See zk_owner_kind(). */
uint64_t znode_owner(const struct znode *node);
/* Returns the number of children that have ever been created under the
 * znode. */
uint64_t znode_sequence(const struct znode *node);
int32_t znode_version(const struct znode *node);
int32_t znode_aversion(const struct znode *node);
zxid_t znode_czxid(const struct znode *node);
zxid_t znode_mzxid(const struct znode *node);
zxid_t znode_pzxid(const struct znode *node);
uint32_t znode_acl_id(const struct znode *node);
size_t znode_children_count(const struct znode *node);
/* Returns the znode's parent, or NULL for the root. */
const struct znode *znode_parent(const struct znode *node);
/* Iterates over the znode's children in an unspecified order. Pass NULL as
 * `after` to get the first child. Returns NULL at the end. */
const struct znode *znode_child_next(const struct znode *node,
                                     const struct znode *after);
/* Returns the last child in iteration order, or NULL if there are no
 * children. */
const struct znode *znode_child_last(const struct znode *node);
/* Returns the sibling that precedes child in iteration order, or NULL. */
const struct znode *znode_child_previous(const struct znode *child);
/* Returns the znode that follows `at` in a preorder walk of root's subtree, or
 * NULL at the end. Start with at = root. The walk may be spread over several
 * steps, provided that the tree does not change. */
const struct znode *znode_walk_next(const struct znode *root,
                                    const struct znode *at);
/* Advances a walk like znode_walk_next(), but skips the descendants of `at`. */
const struct znode *znode_walk_skip_subtree(const struct znode *root,
                                            const struct znode *at);
struct slice znode_path(const struct znode *node, struct arena *arena);
/* Returns the znode's full path, like znode_path(), and deducts the work from
 * the tree's budget. */
struct slice tree_build_znode_path(const struct tree *tree,
                                   const struct znode *node,
                                   struct arena *arena);
/* Fills in the checkpoint record of a znode. record->path points into the
 * buffer `path`, which is overwritten. */
void tree_fill_znode_record(const struct tree *tree, const struct znode *node,
                            struct buf *path, struct znode_record *record);

/* Returns the encoded size of the list of the znode's children in a reply. */
size_t tree_child_list_bytes(const struct tree *tree, const struct znode *node);
/* A znode with at least this many children can have the following caches. */
#define TREE_MANY_CHILDREN 128
/* Returns the names of the znode's children as they are encoded in a reply, or
 * an absent slice if they are not cached. The slice is valid until the tree or
 * the cache changes. */
struct slice tree_cached_names(struct tree *tree, const struct znode *node);
/* Caches a copy of the encoded names of all current children of the znode,
 * unless the list is short or larger than memory_max. Discards the least
 * recently read lists, so that the cache holds at most memory_max bytes. */
void tree_cache_names(struct tree *tree, const struct znode *node,
                      struct slice names, uint64_t memory_max);
void tree_trim_cached_names(struct tree *tree, uint64_t memory_max);
/* Returns the znode's cache of first children (first_children.h), or NULL if
 * the znode has too few children to need a cache. */
struct first_children *tree_first_children(struct tree *tree,
                                           const struct znode *node);
/* Does the same for the cache of unlocked_entries.h. */
struct first_children *tree_unlocked_entries(struct tree *tree,
                                             const struct znode *node);
/* Sets the encoded size at which a list of children is reported as long. May be
 * called at most once. */
void tree_set_long_list_threshold(struct tree *tree, size_t bytes);
/* Returns the number of znodes whose list of children is long. */
size_t tree_long_list_count(const struct tree *tree);
/* Returns the next znode whose list of children has become long, or NULL if
 * there is none. Each such znode is returned once. */
const struct znode *tree_next_long_child_list(struct tree *tree);

/* Returns the ACL with the given ID. The ID of a deleted znode's ACL remains
 * valid until the next tree_apply(). */
const struct zk_acl *tree_acl(const struct tree *tree, uint32_t acl_id,
                              size_t *count);

/* Returns true if the ACL grants the permission to a client with these ids. */
bool tree_acl_allows(const struct tree *tree, uint32_t acl_id,
                     enum zk_perm perm, const struct zk_auth *auth,
                     size_t auth_count);
/* Returns the ACL in a form that can outlive its znodes (see acl_table.h). */
struct acl_entry *tree_acl_entry(const struct tree *tree, uint32_t acl_id);
/* Returns acl_stored_bytes() of the ACL. */
size_t tree_acl_bytes(const struct tree *tree, uint32_t acl_id);

/* Iterates over a session's ephemeral znodes, oldest first. Pass NULL as
 * `after` to get the first znode. Returns NULL at the end. */
const struct znode *tree_ephemeral_next(const struct tree *tree,
                                        uint64_t session_id,
                                        const struct znode *after);
size_t tree_ephemeral_count(const struct tree *tree, uint64_t session_id);
/* Returns the total length of the paths of a session's ephemeral znodes. */
size_t tree_ephemeral_bytes(const struct tree *tree, uint64_t session_id);
/* Iterates over the sessions that own ephemeral znodes, in an unspecified
 * order. Pass 0 as `after` to get the first session. Returns 0 at the end. */
uint64_t tree_ephemeral_session_next(const struct tree *tree, uint64_t after);

/* Finds up to max container and TTL znodes that may be deleted now, starting
 * with the most overdue. Stops early once the total length of the paths reaches
 * 1 MB. never_used_ms is the age after which a container that never had a child
 * may be deleted, or 0 to keep such containers. */
size_t tree_container_candidates(const struct tree *tree, int64_t wall_ms,
                                 int64_t never_used_ms, size_t max,
                                 struct arena *arena, struct slice **paths);

/* The usage or the limit of a quota, as a number of znodes and of data
 * bytes. */
struct tree_usage {
    int64_t count, bytes;
};
struct tree_limit {
    uint64_t id; /* unique among the quotas that currently exist */
    struct slice path;
    struct tree_usage used;
    struct tree_usage hard, soft; /* a negative value means no limit */
    struct quota_account *account;
};
/* Iterates over the quotas that cover path, innermost first. Zero *limit before
 * the first call, and leave it unchanged between calls. Returns false at the
 * end. */
bool tree_next_covering_quota(const struct tree *tree, struct slice path,
                              struct tree_limit *limit);

/* The limits and the usage of one quota, for reporting. */
struct tree_quota {
    struct slice path;
    /* The hard limits if they are set, otherwise the soft limits. A negative
     * value means no limit. */
    int64_t count_limit, bytes_limit;
    int64_t count, bytes; /* current usage */
};
size_t tree_quotas_count(const struct tree *tree);
/* Iterates over all quotas. Set *cursor to NULL before the first call. Returns
 * false at the end. */
bool tree_quota_next(const struct tree *tree, const void **cursor,
                     struct tree_quota *quota);

/* ---- Applying transactions. Applying cannot fail, because the leader has
 * validated each transaction. A transaction that is inconsistent with the tree
 * triggers an assertion failure. */

struct tree_event {
    enum zk_event_type type;
    struct slice path;
    /* The ID of the znode's ACL. For a deletion, this is the ACL that the znode
     * last had. */
    uint32_t acl_id;
};

struct apply_result {
    enum zk_op op;     /* the request_op of the transaction */
    struct slice path; /* for a create, the path of the new znode */
    /* The resulting stat of a create, setData or setACL. */
    struct zk_stat stat;
    /* The watch events, in the order in which clients must receive them. */
    const struct tree_event *events;
    size_t events_count;
    /* True if a server that has reloaded its tree may order the events
     * differently (see ephemerals_sort()). */
    bool unordered;
    const struct apply_result *multi;
    size_t multi_count;
};

/* Applies a committed transaction, performing about 1 ms of work per call.
 * Returns false if work remains, in which case the caller must call it again
 * with the same arguments before using the tree in any other way. The slices in
 * result point into the arena or into txn. */
bool tree_apply(struct tree *tree, zxid_t zxid, const struct txn *txn,
                struct arena *arena, struct apply_result *result);

/* Replays a transaction over a fuzzy ZooKeeper snapshot (see
 * proto/apache/snapshot.h), which may already contain changes of later
 * transactions. The tree is consistent once all transactions after the
 * snapshot's zxid have been replayed.
 *
 * Every transaction is accepted. Its changes are undone first if the snapshot
 * already contains them, and skipped if a later transaction deletes the znode.
 * A parent_sequence of 0 increments the parent's current counter. The tree must
 * be fully loaded and have no watches. The work is completed in a single
 * call. */
void tree_replay(struct tree *tree, zxid_t zxid, const struct txn *txn,
                 struct arena *arena);

/* Appends checkpoint records to list for the changes and deletions since the
 * last checkpoint, and marks them as clean. Each call appends at most max
 * records or about 1 MB. Returns false if changes remain, in which case the
 * caller must call it again before the next tree_apply(). */
bool tree_encode_dirty(struct tree *tree, size_t max, struct buf *list);
/* Appends the deletions of all ACL records to list. Call this after the last
 * tree_encode_dirty() of a tree whose checkpoint is being replaced. */
void tree_delete_acl_records(const struct tree *tree, struct buf *list);
size_t tree_dirty_count(const struct tree *tree);
/* Returns the approximate size of the records that the next checkpoint will
 * write. */
size_t tree_dirty_bytes(const struct tree *tree);

/* Starts loading a checkpoint by resetting the tree to the built-in znodes.
 * This is fast, because the old znodes are freed incrementally by later calls
 * of tree_load(), tree_apply() and tree_free_old_znodes(). */
void tree_load_begin(struct tree *tree);
/* Sets the expected number of znodes, for which the next calls of tree_load()
 * allocate space incrementally. This call is optional, but it makes loading
 * faster. */
void tree_load_reserve(struct tree *tree, uint64_t count);
/* Adds the znode of one checkpoint record. The records include the built-in
 * znodes. Parents must precede their children, and key order is fastest.
 * Returns ERR_CORRUPT if the znode is a duplicate, if its parent is missing or
 * ephemeral, or if its ACL record has not been loaded. */
int tree_load(struct tree *tree, const struct znode_record *record);
/* Adds an ACL record. The records must be in key order. Returns ERR_CORRUPT if
 * the record is a duplicate. */
int tree_load_acl(struct tree *tree, const struct acl_record *record);
/* Frees a batch of the znodes that tree_load_begin() discarded. Returns false
 * if more remain. */
bool tree_free_old_znodes(struct tree *tree);
/* Converts a tree that is being loaded back into records, parents first, and
 * frees the znodes as it proceeds. Each call appends at most one record to
 * list. Returns false if no znode is left. After the first call, the only other
 * valid operations are tree_load_begin() and tree_destroy(). */
bool tree_unload_next(struct tree *tree, struct buf *list);
/* Finishes loading and computes the usage of all quotas. */
void tree_load_end(struct tree *tree);

#endif
