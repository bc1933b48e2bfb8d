/* The state of one write while the reference model evaluates it, for
 * model_write*.c. */
#ifndef CORRAL_TESTS_SIM_MODEL_WRITE_INTERNAL_H
#define CORRAL_TESTS_SIM_MODEL_WRITE_INTERNAL_H

#include "tests/sim/model_write.h"

#define NONE SIZE_MAX

/* A znode as the earlier operations of the request have left it. */
struct draft {
    struct draft *next;
    struct slice path;
    struct model_state state;
};

/* The effect of the request on a subtree that has a quota. */
struct charge {
    struct charge *next;
    struct slice path;
    int64_t count, bytes;
    size_t over_since; /* the operation that exceeded a hard limit, or NONE */
};

struct write {
    const struct model_view *view;
    struct model_outcome *outcome;
    zxid_t zxid;
    int64_t time_ms;
    bool nested, exempt; /* exempt: hard quotas do not have to be enforced */
    bool restoring;      /* the current create belongs to a restoreZnode */
    size_t index;        /* of the current operation of a multi */
    int64_t ephemerals;  /* the change in the session's ephemeral znodes */
    size_t removed;      /* the znodes that recursive deletes have deleted */
    struct draft *drafts;
    struct charge *charges;
};

/* ---- model_write_ops.c */

/* Returns the state of a path for this request, which the caller may modify. */
struct model_state *write_draft(struct write *w, struct slice path);
/* Returns true if restoreZnode may create children of the existing znode. */
bool write_may_restore_below(const struct write *w,
                             const struct model_state *node);
size_t write_first_over_quota(const struct write *w);
bool write_may_lock_queue_item(const struct write *w,
                               const struct client_request *request);

/* Evaluate one operation. If it succeeds, they update the drafts and store the
 * change in txn. */
enum zk_code write_create(struct write *w, const struct client_request *request,
                          struct txn *txn, struct client_reply *reply);
enum zk_code write_delete(struct write *w,
                          const struct zk_path_version *request,
                          struct txn *txn);
enum zk_code write_set_data(struct write *w,
                            const struct zk_set_data_request *request,
                            struct txn *txn, struct client_reply *reply);
enum zk_code write_set_acl(struct write *w,
                           const struct zk_set_acl_request *request,
                           struct txn *txn, struct client_reply *reply);
enum zk_code write_check(struct write *w, const struct client_request *request,
                         struct txn *txn, struct client_reply *reply);

/* ---- model_write_keeper.c */

/* Evaluates one of the operations 501 to 505. For a recursive delete, txn is a
 * multi whose deletes have the request_op ZK_OP_REMOVE_RECURSIVE. */
enum zk_code write_keeper_op(struct write *w,
                             const struct client_request *request,
                             struct txn *txn, struct client_reply *reply);

/* ---- model_write_restore.c */

/* Evaluates a restoreZnode. txn is a multi, whose counter_only changes have the
 * path of the znode instead of the path of its temporary child. */
enum zk_code write_restore_znode(struct write *w,
                                 const struct zk_restore_znode_request *request,
                                 struct txn *txn);

#endif
