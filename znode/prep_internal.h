/* Shared by the files of prep. */
#ifndef CORRAL_ZNODE_PREP_INTERNAL_H
#define CORRAL_ZNODE_PREP_INTERNAL_H

#include "znode/pending.h"
#include "znode/pending_usage.h"
#include "znode/prep.h"

/* The request being prepared. */
struct prep_work {
    struct prep *prep;
    struct prep_context *context;
    struct arena *arena;
    const struct client_request *request;
    struct txn *txn;
    bool nested; /* a part of a multi */
    /* Encoded bytes of the txn so far: a lower and an upper limit. */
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
    zxid_t rules_zxid;     /* of a change of fences or limits in flight, or 0 */
    const struct tree *tree;
    uint64_t hash_seed;
};

/* Prepares any op but a multi, or one part of a multi: checks, the txn's op,
 * request_op and union, and the pending changes, within the caller's savepoint.
 */
enum zk_code prep_part(struct prep_work *work,
                       const struct client_request *request, struct txn *txn);
/* Continues to prepare a multi within the caller's savepoint. See
 * prep_continue(). */
bool prep_multi(struct prep_work *work, uint64_t units,
                struct prep_result *result);
/* True if the txn is within its limit. Its exact size is computed only near the
 * limit. */
bool prep_fits(const struct prep_work *work, const struct txn *txn);

/* ---- prep_rules.c */
/* Checks that the author may use this permission at path, as far as fences and
 * the rules for /zookeeper say. It comes before any look at the tree. */
enum zk_code prep_admit(struct prep_work *work, struct slice path,
                        enum zk_perm perm);
/* Puts the ACL of a create into its txn. A fence's node is checked as a whole.
 */
enum zk_code prep_create_acl(struct prep_work *work,
                             const struct client_request *request,
                             struct txn *txn);

#endif
