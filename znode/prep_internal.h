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

/* The request being prepared. */
struct prep_work {
    struct prep *prep;
    struct prep_context *context;
    struct arena *arena;
    const struct client_request *request;
    struct txn *txn;
    bool nested; /* true while preparing the operations of a multi */
    /* Lower and upper bounds for the encoded size of the transaction so far. */
    size_t size_min, size_max;
    /* The remaining fields are used only for a multi. */
    struct txn *parts;
    size_t parts_done;
    size_t quotas_created;
    uint64_t units; /* the cost of preparing the operations so far */
};

struct prep {
    struct pending pending;
    struct pending_usage usage;
    struct prep_work work; /* work.request is NULL between requests */
    /* The zxid of an in-flight change to subtree ACLs or quota limits, or 0. */
    zxid_t rules_zxid;
    const struct tree *tree;
    uint64_t hash_seed;
};

/* Prepares a single operation, which may be part of a multi. Validates the
 * operation, fills in the op, request_op and body of txn, and records the
 * pending changes in the caller's savepoint. */
enum zk_code prep_single_op(struct prep_work *work,
                            const struct client_request *request,
                            struct txn *txn);
/* Returns true if the znode's own ACL grants the permission to the client. */
bool prep_has_permission(const struct prep_work *work,
                         const struct pending_view *view, enum zk_perm perm);
/* Adds one change to the bounds of the transaction's size. texts is the total
 * length of the change's path and data. */
void prep_add_size(struct prep_work *work, size_t texts,
                   const struct zk_acl *acl, size_t acl_count);
/* Checks the usage that the request has added so far against the quotas. If a
 * hard limit is exceeded, sets *part to the index of the operation to
 * reject. */
enum zk_code prep_check_quotas(const struct prep_work *work, size_t *part);
/* Continues to prepare a multi within the caller's savepoint. See
 * prep_continue(). */
bool prep_multi(struct prep_work *work, uint64_t units,
                struct prep_result *result);
/* Returns true if the encoded transaction does not exceed txn_size_max. The
 * exact size is computed only if the bounds are inconclusive. */
bool prep_txn_fits(const struct prep_work *work, const struct txn *txn);

/* ---- Functions defined in prep_rules.c. */
/* Checks the client's permission for path against the subtree ACLs and the
 * special rules for /zookeeper. Call this before looking up the znode. */
enum zk_code prep_authorize_path(struct prep_work *work, struct slice path,
                                 enum zk_perm perm);
/* Validates the ACL of a create and stores it in txn. For a znode that defines
 * a subtree ACL, this also validates the rest of the request. */
enum zk_code prep_create_acl(struct prep_work *work,
                             const struct client_request *request,
                             struct txn *txn);

#endif
