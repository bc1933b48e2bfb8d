/* The znode tree in memory. Pure: no I/O, no clock. One thread.
 *
 * Only tree_apply() changes it, with committed txns in zxid order, and
 * tree_load_...(). Owns the nodes, the ACLs, the index of ephemerals, the quota
 * accounts, and the list of changes since the last checkpoint. */
#ifndef CORRAL_ZNODE_TREE_H
#define CORRAL_ZNODE_TREE_H

#include "base/arena.h"
#include "base/budget.h"
#include "base/buf.h"
#include "proto/client.h"
#include "proto/record.h"
#include "proto/txn.h"

struct quota_account;
struct tree;
struct znode;

/* Creates a tree with "/", "/zookeeper", "/zookeeper/quota" and
 * "/zookeeper/config". The seed is for hash tables only, and has no visible
 * effect. */
struct tree *tree_create(uint64_t hash_seed);
void tree_destroy(struct tree *tree); /* tree may be NULL */

/* Makes the tree charge lookups, permission checks and changes to this budget,
 * which must remain valid while the tree is used. By default, a tree uses an
 * internal budget. */
void tree_set_budget(struct tree *tree, struct budget *budget);
struct budget *tree_budget(const struct tree *tree);

/* ---- Reads. Returned pointers and slices are valid until the next change. */

const struct znode *tree_find(const struct tree *tree, struct slice path);
/* Prefetches what a look-up of this path will need first, and then, when that
 * is there, the node that it will probably find. */
void tree_prefetch(const struct tree *tree, struct slice path);
void tree_prefetch_node(const struct tree *tree, struct slice path);
/* As ZooKeeper counts: the root twice, so one more than a checkpoint's records;
 * 5 for a fresh tree. */
size_t tree_count(const struct tree *tree);
size_t tree_ephemerals_count(const struct tree *tree);
uint64_t tree_data_size(const struct tree *tree); /* bytes of paths and data */
uint64_t tree_digest(const struct tree *tree);    /* equal for equal trees */
/* Returns the approximate size of the ACLs in the records of all znodes. */
uint64_t tree_acls_size(const struct tree *tree);

struct slice znode_data(const struct znode *node); /* ptr NULL: data are null */
struct slice znode_name(const struct znode *node); /* "" for the root */
void znode_stat(const struct znode *node, struct zk_stat *stat); /* visible */
uint64_t znode_owner(const struct znode *node); /* stored form: zk_owner_kind */
/* Number of creates below it. */
uint64_t znode_sequence(const struct znode *node);
int32_t znode_version(const struct znode *node);
int32_t znode_aversion(const struct znode *node);
zxid_t znode_czxid(const struct znode *node);
zxid_t znode_mzxid(const struct znode *node);
zxid_t znode_pzxid(const struct znode *node);
uint32_t znode_acl_id(const struct znode *node);
size_t znode_children_count(const struct znode *node);
const struct znode *znode_parent(const struct znode *node); /* NULL: root */
/* Children in no promised order; after = NULL for the first. */
const struct znode *znode_child_next(const struct znode *node,
                                     const struct znode *after);
const struct znode *znode_child_last(const struct znode *node); /* or NULL */
/* The next node in preorder below root (at = root for the first); NULL: the
 * end. For walks in slices while nothing changes. */
const struct znode *znode_walk_next(const struct znode *root,
                                    const struct znode *at);
/* The same, but skips the subtree of at. */
const struct znode *znode_walk_past(const struct znode *root,
                                    const struct znode *at);
struct slice znode_path(const struct znode *node, struct arena *arena);
/* Returns znode_path() and charges the work to the tree's budget. */
struct slice tree_path(const struct tree *tree, const struct znode *node,
                       struct arena *arena);
/* Everything that a checkpoint stores of a node. Its path is written into the
 * buffer. */
void tree_record(const struct tree *tree, const struct znode *node,
                 struct buf *path, struct znode_record *record);

/* Size of a reply's list of all children. */
size_t tree_list_bytes(const struct tree *tree, const struct znode *node);
/* Sets the size from which a list counts as long; at most once. The functions
 * below return the number of long lists, and each parent once whose list has
 * become long; NULL: no more. */
void tree_warn_lists(struct tree *tree, size_t bytes);
size_t tree_long_lists(const struct tree *tree);
const struct znode *tree_long_list_next(struct tree *tree);

/* The list of an interned id; also of a deleted node's id, until the next
 * tree_apply(). */
const struct zk_acl *tree_acl(const struct tree *tree, uint32_t acl_id,
                              size_t *count);

/* Returns true if the ACL grants the permission to a client with these ids. */
bool tree_acl_allows(const struct tree *tree, uint32_t acl_id,
                     enum zk_perm perm, const struct zk_auth *auth,
                     size_t auth_count);
/* Returns acl_stored_bytes() of the ACL. */
size_t tree_acl_bytes(const struct tree *tree, uint32_t acl_id);

/* True if the ACLs of all znodes grant this permission. */
bool tree_all_allow(const struct tree *tree, enum zk_perm perm,
                    const struct zk_auth *auth, size_t auth_count);

/* A session's ephemerals, oldest first; after = NULL for the first. */
const struct znode *tree_ephemeral_next(const struct tree *tree,
                                        uint64_t session_id,
                                        const struct znode *after);
size_t tree_ephemeral_count(const struct tree *tree, uint64_t session_id);
/* Returns the total length of the paths of a session's ephemeral znodes. */
size_t tree_ephemeral_bytes(const struct tree *tree, uint64_t session_id);
/* The next session that owns ephemerals, in no particular order; 0 for the
 * first and at the end. */
uint64_t tree_ephemeral_session_next(const struct tree *tree, uint64_t after);

/* Finds up to max container and TTL znodes that may be deleted now, starting
 * with the most overdue. Stops early once the total length of the paths reaches
 * 1 MB. never_used_ms is the age after which a container that never had a child
 * may be deleted, or 0 to keep such containers. */
size_t tree_container_candidates(const struct tree *tree, int64_t wall_ms,
                                 int64_t never_used_ms, size_t max,
                                 struct arena *arena, struct slice **paths);

/* The quotas that a change at path counts for, innermost first. *limit is
 * zeroed for the first, and keeps what the last call put there. False: no more.
 */
struct tree_usage {
    int64_t count, bytes;
};
struct tree_limit {
    uint64_t id; /* no other quota has it while this one exists */
    struct slice path;
    struct tree_usage used;
    struct tree_usage hard, soft; /* below 0: none */
    struct quota_account *account;
};
bool tree_limit_next(const struct tree *tree, struct slice path,
                     struct tree_limit *limit);

/* Every path that has an account; *cursor NULL to begin. */
struct tree_quota {
    struct slice path;
    int64_t count_limit, bytes_limit; /* hard limits if set, else soft ones;
                                       * below 0: none */
    int64_t count, bytes;             /* current usage */
};
size_t tree_quotas_count(const struct tree *tree);
bool tree_quota_next(const struct tree *tree, const void **cursor,
                     struct tree_quota *quota);

/* ---- The only function that changes the tree. It always succeeds: the leader
 * has checked the txn, and one that does not fit is a CHECK. */

struct tree_event {
    enum zk_event_type type;
    struct slice path;
    uint32_t acl_id; /* of the node; of a deleted node, its last one */
};

struct apply_result {
    enum zk_op op;       /* the txn's request_op */
    struct slice path;   /* of a create: as created */
    struct zk_stat stat; /* create, setData, setACL: the stat after it */
    /* In the order in which clients receive them. */
    const struct tree_event *events;
    size_t events_count;
    const struct apply_result *multi;
    size_t multi_count;
};

/* Does one slice of work (about 1 ms). False: more to do; call again with the
 * same arguments before any other use of the tree. Slices in result point into
 * the arena or the txn. */
bool tree_apply(struct tree *tree, zxid_t zxid, const struct txn *txn,
                struct arena *arena, struct apply_result *result);

/* ---- Replay over a fuzzy snapshot (Apache's: proto/apache/snapshot.h), which
 * contains some changes of later txns. The tree is consistent when all txns
 * after its zxid are replayed. Any txn is accepted: its changes are undone
 * first, or skipped if a later txn deletes the node. parent_sequence 0: one
 * more than the parent has. For loaded trees without watches; not sliced. */
void tree_replay(struct tree *tree, zxid_t zxid, const struct txn *txn,
                 struct arena *arena);

/* ---- Checkpoint: records of changes since the last take, deletes included.
 * Appends at most max records, or about 1 MB. False: more to do; call again
 * before the next tree_apply(). */
bool tree_dirty_take(struct tree *tree, size_t max, struct buf *list);
size_t tree_dirty_count(const struct tree *tree);
/* Approximate size of the records. */
size_t tree_dirty_bytes(const struct tree *tree);

/* ---- Loading. tree_load_begin() drops everything but the built-in nodes. It
 * is cheap: old nodes are freed a few at a time by later loads and applies, or
 * in slices by tree_load_free(), false = more to do. Records come parents
 * first, the built-in nodes among them; the order of keys is fastest.
 * ERR_CORRUPT: no parent, a duplicate, or a child of an ephemeral. */
void tree_load_begin(struct tree *tree);
/* Expected number of nodes: optional, makes loading faster. */
void tree_load_expect(struct tree *tree, uint64_t count);
int tree_load(struct tree *tree, const struct znode_record *record);
bool tree_load_free(struct tree *tree);
void tree_load_end(struct tree *tree); /* counts the quota accounts */

#endif
