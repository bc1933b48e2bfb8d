/* Leader only: turns a request into a txn, from the tree and the changes
 * already proposed and not yet committed (znode/pending.c). Pure. Checks run in
 * ZooKeeper's order, as clients depend on which error comes first.
 *
 * The tree must not change between tree_apply() and prep_committed(), and an
 * unfinished tree_apply() must be finished before any call here. A close costs
 * what the session has in flight, however many ephemerals it has in the tree,
 * and later writes can be prepared at once. Only a change of fences or limits
 * delays them: prep_is_ready(). */
#ifndef CORRAL_ZNODE_PREP_H
#define CORRAL_ZNODE_PREP_H

#include "znode/acl.h"
#include "znode/fence.h"
#include "znode/tree.h"

struct prep;

struct prep_context {
    uint32_t txn_size_max; /* encoded size in bytes */
    bool ttl_nodes, hard_quotas, skip_acl;
    bool fences_known;           /* by the release of every member */
    struct slice administrators; /* for acl_is_named() */
    size_t ephemerals_max;       /* per session */
    /* Limits for one parent: number of children, and bytes of the list of their
     * names; 0: no limit. Above them: ZK_QUOTA_EXCEEDED. */
    size_t children_max, children_bytes_max;
    uint64_t session_id;
    /* Its close is proposed: it gets ZK_SESSION_EXPIRED if it creates
     * ephemerals. */
    bool session_closing;
    bool session_local; /* it gets ZK_EPHEMERAL_ON_LOCAL_SESSION */
    uint64_t origin_id, origin_request;
    int32_t cxid;
    struct acl_author author;
    zxid_t zxid;     /* zxid of the new txn */
    int64_t time_ms; /* leader's wall clock */
    /* For delete_container: minimum age for deleting containers that never had
     * a child; 0: never. As in tree_container_candidates(). */
    int64_t container_never_used_ms;
    /* Results, for the log. A path with ptr NULL: none. */
    struct slice quota_path; /* the quota whose limit the request passes */
    struct slice full_path;  /* the parent that is full */
    const char *over_budget; /* why the request is too expensive, or NULL */
    enum fence_verdict fence_verdict; /* the worst of its parts */
    struct fence_request fenced;      /* that part, unless it passes */
};

struct prep *prep_create(const struct tree *tree, uint64_t hash_seed);
void prep_destroy(struct prep *prep); /* prep may be NULL */

/* True if the request changes fences or limits, should it succeed. */
bool prep_changes_rules(const struct client_request *request);
/* Returns true if the request changes subtree ACLs or quotas, and the client is
 * authorized to make that change. */
bool prep_may_change_rules(const struct tree *tree,
                           const struct client_request *request,
                           struct slice administrators,
                           const struct zk_auth *auth, size_t auth_count);
/* False while such a change is in flight: prep_request() must not be called,
 * because the tree alone says which rules there are. */
bool prep_is_ready(const struct prep *prep);
/* True while anybody may change limits, as in ZooKeeper: no administrator is
 * named, and nothing is fenced. */
bool prep_limits_are_open(const struct tree *tree, struct slice administrators);

/* Prepares a request. On success, returns ZK_OK and fills in txn, whose slices
 * borrow from request and arena. Otherwise, returns an error code and leaves no
 * pending changes.
 *
 * If a multi fails, *failed_index is the index of the operation whose code is
 * returned, or SIZE_MAX if the multi was rejected as a whole. Returns
 * ZK_MARSHALLING_ERROR if the transaction exceeds txn_size_max, and
 * ZK_BAD_ARGUMENTS if a multi would cause too much work for its size. */
enum zk_code prep_request(struct prep *prep,
                          const struct client_request *request,
                          struct prep_context *context, struct arena *arena,
                          struct txn *txn, size_t *failed_index);

/* A large multi is prepared in several calls instead, so that it does not block
 * the event loop. Call prep_begin(), and then prep_continue() until it returns
 * true, or until you call prep_cancel(). In the meantime, the arguments must
 * remain valid, the tree must not change, and no other request may be prepared.
 *
 * Each call of prep_continue() spends about the given number of units of the
 * tree's budget. The result is the same as that of prep_request(). */
struct prep_result {
    enum zk_code code;
    size_t failed_index;
};
void prep_begin(struct prep *prep, const struct client_request *request,
                struct prep_context *context, struct arena *arena,
                struct txn *txn);
bool prep_continue(struct prep *prep, uint64_t units,
                   struct prep_result *result);
void prep_cancel(struct prep *prep);

/* True if the context's author may change the data of this node. */
bool prep_may_write(struct prep *prep, struct prep_context *context,
                    struct slice path);

/* Transactions of the leader itself: sessions, and deletes of container and TTL
 * nodes. After a close, later requests do not see the session's ephemerals.
 * delete_container refuses with ZK_NOT_EMPTY, ZK_NO_NODE or ZK_BAD_VERSION
 * (changed since, or not due). */
void prep_create_session(struct prep *prep, struct prep_context *context,
                         int32_t timeout_ms, const uint8_t password[16],
                         struct txn *txn);
void prep_close_session(struct prep *prep, struct prep_context *context,
                        struct txn *txn);
/* This transaction changes no data. All servers learn from it, in order with
 * all others, that the session has moved to another connection. */
void prep_move_session(struct prep *prep, struct prep_context *context,
                       struct txn *txn);
enum zk_code prep_delete_container(struct prep *prep,
                                   struct prep_context *context,
                                   struct slice path, struct txn *txn);

/* Drops changes up to zxid; call after tree_apply(). */
void prep_committed(struct prep *prep, zxid_t zxid);
/* Leadership has ended: drops all changes. */
void prep_abandon(struct prep *prep);
/* Number of pending entries; large after a big multi, when the caller may delay
 * writes. */
size_t prep_pending_count(const struct prep *prep);

#endif
