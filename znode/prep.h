/* Turns client requests into transactions on the leader, like ZooKeeper's
 * PrepRequestProcessor. Each request is validated against the tree and the
 * changes that are proposed but not yet committed (see pending.h). The checks
 * run in the same order as in ZooKeeper, because clients depend on which error
 * is reported first. This module performs no I/O.
 *
 * The tree must not change between tree_apply() and prep_discard_committed(),
 * and no function here may be called while a tree_apply() is incomplete.
 *
 * The cost of closing a session is bounded, apart from the session's in-flight
 * changes, and later writes can normally be prepared immediately. For the
 * exceptions, see prep_can_accept_request(). */
#ifndef CORRAL_ZNODE_PREP_H
#define CORRAL_ZNODE_PREP_H

#include "znode/acl.h"
#include "znode/fence.h"
#include "znode/tree.h"

struct prep;

struct prep_context {
    uint32_t txn_size_max; /* the maximum encoded size of a transaction */
    /* The number of bytes by which a multi may exceed txn_size_max. Each
     * operation of the multi must still fit into txn_size_max. */
    uint32_t multi_size_extra;
    /* True if a disk is nearly full. Creating a znode then fails with
     * ZK_QUOTA_EXCEEDED. */
    bool disk_low;
    /* True if the tree has reached its memory limit. Creating a znode or
     * setting a large ACL then fails with ZK_QUOTA_EXCEEDED. */
    bool memory_low;
    /* True if the tree is far above its memory limit. An ACL can then be set
     * only to a single entry for world:anyone. */
    bool memory_exhausted;
    bool ttl_nodes, hard_quotas, skip_acl;
    /* The IDs that may change quotas and an open ACL of "/", in the format of
     * acl_auth_is_listed(). */
    struct slice administrators;
    /* Reserves an open ACL of "/" even if that list is empty. */
    bool restricts_root;
    /* the maximum number of ephemeral znodes per session */
    size_t ephemerals_max;
    /* The maximum number of children of a znode, and the maximum encoded size
     * of the list of their names. 0 means unlimited. A create that exceeds a
     * limit fails with ZK_QUOTA_EXCEEDED. */
    size_t children_max, children_bytes_max;
    uint64_t session_id;
    /* True if closing the session has been proposed. Creating an ephemeral
     * znode then fails with ZK_SESSION_EXPIRED. */
    bool session_closing;
    /* True for a local session, for which creating an ephemeral znode fails
     * with ZK_EPHEMERAL_ON_LOCAL_SESSION. */
    bool session_local;
    uint64_t origin_id, origin_request;
    int32_t cxid;
    struct acl_author author;
    zxid_t zxid;     /* the zxid of the new transaction */
    int64_t time_ms; /* the leader's wall-clock time */
    /* The age after which prep_delete_container() may delete a container that
     * never had a child, or 0 to keep such containers. See
     * tree_container_candidates(). */
    int64_t container_never_used_ms;
    /* The remaining fields are outputs, which the caller uses for logging. A
     * path whose ptr is NULL is unset. */
    struct slice quota_path; /* the quota whose limit the request exceeds */
    /* The path of the parent znode that has reached children_max or
     * children_bytes_max. */
    struct slice full_path;
    bool no_space; /* True if disk_low or memory_low caused a failure. */
    const char *over_budget; /* why the request is too expensive, or NULL */
    /* The most restrictive result of the subtree ACL checks of all
     * operations. */
    enum fence_verdict fence_verdict;
    /* The check that produced fence_verdict, unless the verdict is
     * FENCE_PASSES. */
    struct fence_request fenced;
};

struct prep *prep_create(const struct tree *tree, uint64_t hash_seed);
void prep_destroy(struct prep *prep); /* prep may be NULL */

/* Returns true if the request would change subtree ACLs or quota limits if it
 * succeeded. */
bool prep_changes_fences_or_quotas(const struct client_request *request);
/* Returns true if the request changes subtree ACLs or quotas, and the client is
 * authorized to make that change. */
bool prep_may_change_rules(const struct tree *tree,
                           const struct client_request *request,
                           struct slice administrators,
                           const struct zk_auth *auth, size_t auth_count);
/* Returns false while prep_request() must not be called, because a change to
 * subtree ACLs or quota limits is in flight, or a deletion that the limits do
 * not reflect yet, such as the close of a session with many ephemerals. */
bool prep_can_accept_request(const struct prep *prep);
/* Returns true if quota limits are not reserved for administrators. This is the
 * case while no administrator is configured and no subtree ACL is enforced. A
 * hard limit then still requires the ADMIN permission on the quota's path. */
bool prep_anyone_may_set_quotas(const struct tree *tree,
                                struct slice administrators);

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

/* A large multi or recursive delete is prepared in several calls instead, so
 * that it does not block the event loop. Call prep_begin(), and then
 * prep_continue() until it returns true, or until you call prep_cancel(). In
 * the meantime, the arguments must remain valid, the tree must not change, and
 * no other request may be prepared.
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

/* Returns true if the znode exists and its ACL grants WRITE permission to
 * context->author. */
bool prep_may_write(struct prep *prep, struct prep_context *context,
                    struct slice path);

/* These functions prepare the transactions that create and close a session.
 * Requests that are prepared after a close no longer see the session's
 * ephemeral znodes. */
void prep_create_session(struct prep *prep, struct prep_context *context,
                         int32_t timeout_ms, const uint8_t password[16],
                         struct txn *txn);
void prep_close_session(struct prep *prep, struct prep_context *context,
                        struct txn *txn);
/* Prepares a transaction that changes no data but notifies all servers, in zxid
 * order, that the session has moved to another connection. */
void prep_move_session(struct prep *prep, struct prep_context *context,
                       struct txn *txn);
/* Prepares the leader's deletion of an expired container or TTL znode. Returns
 * ZK_NO_NODE if the znode no longer exists, ZK_NOT_EMPTY if it has children,
 * and ZK_BAD_VERSION if it is not eligible for deletion, for example because it
 * was modified in the meantime. */
enum zk_code prep_delete_container(struct prep *prep,
                                   struct prep_context *context,
                                   struct slice path, struct txn *txn);
/* Returns true if the request requires the container *path to be exempt from
 * deletion. txn is the prepared request, and *path points into txn. If
 * *prefix_len is not 0, that prefix of *path names a second such container. */
bool prep_needs_container(struct prep *prep, const struct prep_context *context,
                          const struct client_request *request,
                          const struct txn *txn, struct slice *path,
                          size_t *prefix_len);
/* Prepares the transaction that exempts such a container from deletion. */
enum zk_code prep_retain_container(struct prep *prep,
                                   struct prep_context *context,
                                   struct slice path, struct txn *txn);

/* Discards the pending changes up to and including zxid. Call this after
 * tree_apply(). */
void prep_discard_committed(struct prep *prep, zxid_t zxid);
/* Discards all pending changes. Call this when the server loses leadership. */
void prep_discard_all_pending(struct prep *prep);
/* Returns the number of paths with pending changes. The number is high after a
 * large multi, and the caller may then delay further writes. */
size_t prep_pending_count(const struct prep *prep);

#endif
