/* Internal declarations that are shared by the prep*.c files. */
#ifndef CORRAL_ZNODE_PREP_INTERNAL_H
#define CORRAL_ZNODE_PREP_INTERNAL_H

#include "znode/pending.h"
#include "znode/pending_usage.h"
#include "znode/prep.h"

/* Upper bounds for the encoded size of a transaction, a multi operation and an
 * ACL entry, excluding their paths, data and IDs. */
#define TXN_OVERHEAD ((size_t)128)
#define PART_OVERHEAD ((size_t)96)
#define ACL_OVERHEAD ((size_t)32)

#define TXN_TOO_LARGE                                                       \
    "the transaction is too large; send less data in one request or raise " \
    "jute.maxbuffer"

enum removal_phase {
    REMOVAL_IDLE,
    REMOVAL_AUTHORIZING,
    REMOVAL_LISTING,
    REMOVAL_DELETING,
};

/* The removeRecursive operation being prepared. */
struct prep_removal {
    enum removal_phase phase;
    struct slice root;
    uint32_t limit; /* The client's limit on the number of znodes. */
    bool too_large;
    /* Indexes into prep_work.parts: the operation's first znode, the next znode
     * to handle, and the first znode of the next level of the subtree. */
    size_t first, next, level_end;
    struct pending_children children;
};

/* The request being prepared. */
struct prep_work {
    struct prep *prep;
    struct prep_context *context;
    struct arena *arena;
    const struct client_request *request;
    struct txn *txn;
    bool nested;    /* true while preparing the operations of a multi */
    bool restoring; /* true while restoreZnode creates a znode */
    /* Lower and upper bounds for the encoded size of the transaction so far. */
    size_t size_min, size_max;
    /* The remaining fields are used only for a multi. */
    struct txn *parts;
    size_t parts_count, parts_capacity;
    size_t ops_done;
    struct prep_removal removal;
    size_t removed; /* the znodes deleted by all removeRecursive operations */
    size_t quotas_created;
    uint64_t units; /* the cost of preparing the operations so far */
};

struct prep {
    struct pending pending;
    struct pending_usage usage;
    struct prep_work work; /* work.request is NULL between requests */
    /* The zxid of an in-flight change to subtree ACLs or quota limits, or 0. */
    zxid_t rules_zxid;
    /* The zxid of the last in-flight transaction that deletes znodes which
     * still count toward a limit, or 0. */
    zxid_t release_zxid;
    size_t release_units; /* the work of release_ephemerals() since a commit */
    const struct tree *tree;
    uint64_t hash_seed;
};

/* Returns the maximum encoded size of the transaction being prepared. */
static inline size_t prep_size_limit(const struct prep_work *work)
{
    return (size_t)work->context->txn_size_max +
           (work->nested ? work->context->multi_size_extra : 0);
}

/* ---- Functions defined in prep.c. */
/* Prepares a single operation, which may be part of a multi. Validates the
 * operation, fills in the op, request_op and body of txn, and records the
 * pending changes in the caller's savepoint. */
enum zk_code prep_single_op(struct prep_work *work,
                            const struct client_request *request,
                            struct txn *txn);
/* Returns true if the znode's own ACL grants the permission to the client. */
bool prep_has_permission(const struct prep_work *work,
                         const struct pending_view *view, enum zk_perm perm);
/* Returns true if restoreZnode may create children of the znode. A znode that
 * this transaction creates permits that regardless of that znode's ACL, because
 * the client could have chosen any ACL. */
bool prep_may_restore_below(const struct prep_work *work,
                            const struct pending_view *view);
/* Returns the version that follows `current`. The counter skips -1, which means
 * "any version" in a request. Only the configuration znode starts with a
 * version of -1. */
int32_t prep_next_version(int32_t current);
/* Adds one change to the bounds of the transaction's size. texts is the total
 * length of the change's path and data. */
void prep_add_size(struct prep_work *work, size_t texts,
                   const struct zk_acl *acl, size_t acl_count);
/* Checks the usage that the request has added so far against the quotas. If a
 * hard limit is exceeded, sets *part to the index of the operation to
 * reject. */
enum zk_code prep_check_quotas(const struct prep_work *work, size_t *part);
/* Appends a zeroed change to work->parts, which may move. */
struct txn *prep_append_part(struct prep_work *work);
/* Records an authorized delete in the pending state and the quota usage. */
enum zk_code prep_record_delete(struct prep_work *work, struct slice path,
                                size_t data_len);

/* ---- Functions defined in prep_multi.c. */
/* Continues to prepare a multi within the caller's savepoint. See
 * prep_continue(). */
bool prep_multi(struct prep_work *work, uint64_t units,
                struct prep_result *result);

/* ---- Functions defined in prep_conditional.c. */
/* Returns true if Keeper's write operations accept the path. They reject paths
 * at and below /zookeeper, so they never change subtree ACLs or quotas. */
bool prep_is_valid_keeper_path(struct slice path);
/* Fills in txn for an operation that succeeds without a change. Returns
 * ZK_OK. */
enum zk_code prep_no_change(struct prep_work *work, struct slice path,
                            struct txn *txn);
/* Works like prep_single_op() for checkNotExists, createIfNotExists,
 * checkFullStat and tryRemove. */
enum zk_code prep_conditional_op(struct prep_work *work,
                                 const struct client_request *request,
                                 struct txn *txn);

/* ---- Functions defined in prep_recursive.c. */
/* Begins or continues a removeRecursive, and appends its changes to
 * work->parts. Repeat the call until it fails or work->removal.phase is
 * REMOVAL_IDLE. */
enum zk_code
prep_continue_removal(struct prep_work *work,
                      const struct zk_remove_recursive_request *request);

/* ---- Functions defined in prep_restore.c. */
/* Prepares a restoreZnode, and appends its changes to work->parts. */
enum zk_code prep_restore_znode(struct prep_work *work,
                                const struct zk_restore_znode_request *request);

/* ---- Functions defined in prep_rules.c. */
/* Checks the client's permission for path against the subtree ACLs and the
 * special rules for /zookeeper. Call this before looking up the znode. */
enum zk_code prep_authorize_path(struct prep_work *work, struct slice path,
                                 enum zk_perm perm);
/* Returns false if the data would set a hard quota, which blocks writes, and
 * the client is neither an administrator nor has the ADMIN permission on the
 * quota's path. If that path does not exist, its nearest ancestor decides. */
bool prep_may_store_data(const struct prep_work *work, struct slice path,
                         struct slice data);
/* Validates the ACL of a create and stores it in txn. For a znode that defines
 * a subtree ACL, this also validates the rest of the request. */
enum zk_code prep_create_acl(struct prep_work *work,
                             const struct client_request *request,
                             struct txn *txn);

#endif
