/* Coordination recipes built on the Corral client: locks, leader elections,
 * queues, barriers, group membership, work partitioning, counters and a subtree
 * cache. See docs/develop/recipes.md for a guide.
 *
 * Calls. The rules in corral.h apply, and any thread may use a recipe. Most
 * operations have an asynchronous form, and a blocking form that ends in _wait.
 * wait_ms is the time to wait: 0 makes a single attempt, and a negative value
 * waits forever. A call that fails with OPERATION_TIMEOUT leaves no znodes
 * behind. To stop a blocking wait, call corral_interrupt().
 *
 * Lifetime. Several recipes may share a client. Destroy each recipe before you
 * close its client. Destroying a recipe releases what it holds, without waiting
 * for the servers. Its pending calls fail with CLOSING, and no callbacks run
 * afterward.
 *
 * Outages. A recipe retries after a connection loss, and never leaves a
 * duplicate znode. When the client's state becomes LOST, pending calls fail
 * with CORRAL_LOST or CONNECTION_LOSS, and any cleanup continues in the
 * background. A write that was in progress may or may not have been applied.
 * In the LOST state, a blocking call returns within a second. You can repeat a
 * call at once, because its failure is delayed by at least 100 ms.
 *
 * Loss of ownership. A lock, queue item, membership or partition is lost when
 * its znode is deleted or becomes unreadable, or when the client's state
 * becomes LOST, EXPIRED, AUTH_FAILED or CLOSED. The holder therefore learns of
 * the loss before its session can expire. The recipe reports CORRAL_LOST, and
 * corral_reason() describes the cause. A lost lock or item is never reacquired
 * automatically, and a former lock holder cannot write (see locks.h).
 *
 * Session renewal. With renew_session, every handle survives an expired
 * session. A call that waits for a lock, item, barrier, membership or cache
 * then keeps waiting in the LOST state, unless its wait_ms is 0.
 *
 * Znodes. A recipe's znodes get the ACL in its options, or else the client's
 * default_acl (for queue items, see queues.h). Missing parents get default_acl,
 * and are containers, which the servers delete once they are empty. The parents
 * of queues, counters and simple barriers are persistent. */
#ifndef CORRAL_RECIPES_H
#define CORRAL_RECIPES_H

#include <corral/barriers.h>
#include <corral/corral.h>
#include <corral/groups.h>
#include <corral/locks.h>
#include <corral/queues.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- writes that depend on a lock or an item ----------------------------- */

/* Applies the writes in ops like corral_multi(), but only if the caller still
 * holds `lock` (see locks.h) and the queue item `item` (see queues.h) when the
 * servers apply them. Either may be NULL, but not both. The same transaction
 * deletes `item` from its queue, so that storing a job's results and finishing
 * the job are atomic. ops can include puts, which add the job's successors (see
 * corral_queue_put()). The result's parts correspond to the elements of ops.
 *
 * Fails with CORRAL_LOST if the lock or the item is not held, or if ops is not
 * empty and another lock of the client is gone (see locks.h). Do not use the
 * item's handle while the call is pending. If the result is OK, the item's
 * handle is freed. After a failure, you still own that handle, so repeat the
 * call or use corral_item_return(). This call never frees the lock's handle.
 *
 * If the session that held the lock or the item expires, the multi is never
 * sent in a renewed session.
 *
 * If any thread destroys the lock's handle during the call, the call fails with
 * CORRAL_CLOSING or CORRAL_LOST. After CLOSING, the multi may still be applied.
 * As with every handle, no call may begin while the handle is being destroyed.
 *
 * After CONNECTION_LOSS, the outcome is unknown. A call with an item is safe to
 * repeat, because the second call fails with CORRAL_LOST if the first call was
 * applied. */
CORRAL_SIZED int corral_guarded_multi(struct corral_claim *lock,
                                      struct corral_item *item,
                                      const struct corral_op *ops, size_t count,
                                      corral_done_fn *done, void *arg);
CORRAL_SIZED int corral_guarded_multi_wait(struct corral_claim *lock,
                                           struct corral_item *item,
                                           const struct corral_op *ops,
                                           size_t count,
                                           struct corral_result **result);

/* ---- work partitioning --------------------------------------------------- */

/* A job is divided into partitions, which this API calls shares. The recipe
 * distributes the partitions evenly over the job's live members. When a member
 * joins or leaves, as few partitions as possible are reassigned. Two members
 * never hold the same partition at once. All members must specify the same set
 * of partitions. */
struct corral_partition; /* an opaque handle for one member */
enum corral_share_change {
    CORRAL_SHARE_TAKEN, /* the partition was acquired; start working on it */
    /* Another member needs the partition. Finish the current work, and then
     * call corral_partition_give(). This member keeps the partition until then,
     * with no time limit. */
    CORRAL_SHARE_ASKED,
    CORRAL_SHARE_LOST /* the partition was lost; stop work immediately */
};

/* Receives an event for a partition. `share` is its zero-based index. */
typedef void corral_share_fn(void *arg, enum corral_share_change change,
                             int share);

struct corral_partition_options {
    int count; /* the total number of partitions, at most 10,000 */
    /* The znode name of each partition, or NULL to use the indexes as names. */
    const char *const *names;
    const void *data; /* znode data that identifies this member to operators */
    size_t data_len;
    const struct corral_acl_list *acl; /* NULL selects the default ACL */
    corral_share_fn *changed;
    /* An optional callback that is called once if the membership fails
     * permanently, with an error such as SESSION_EXPIRED or NO_AUTH. It is
     * called after SHARE_LOST has been reported for each held partition. */
    corral_code_fn *ended;
    void *arg; /* passed to changed and ended */
};

/* Joins the job at path. The caller remains a member until it calls
 * corral_partition_leave(). options->count and options->changed are required.
 * If the client's state becomes LOST, the member loses its partitions, and
 * starts acquiring partitions again as soon as a server replies. If the client
 * renews an expired session, the member rejoins, and `ended` is not called.
 *
 * If the session survives the LOST state, a lost partition keeps its znode for
 * a third of the session timeout or until you close the client, so that you
 * have time to stop before another member takes over. */
CORRAL_SIZED int
corral_partition_join(struct corral *client, const char *path,
                      const struct corral_partition_options *options,
                      struct corral_partition **partition);

/* Releases a partition after you have received SHARE_ASKED for it and have
 * stopped working on it. done, which may be NULL, is called when another member
 * can acquire the partition. If the client's state becomes LOST first, done
 * receives CONNECTION_LOSS. Returns INVALID_STATE if no SHARE_ASKED event is
 * pending for the partition, or if the partition has been lost. */
CORRAL_API int corral_partition_give(struct corral_partition *partition,
                                     int share, corral_code_fn *done,
                                     void *arg);

/* Returns true if this member holds the partition, without blocking or
 * contacting the servers. Thread-safe. */
CORRAL_API bool corral_partition_held(const struct corral_partition *partition,
                                      int share);

/* Returns the partition's fencing token, or 0 if the partition is not held.
 * Each subsequent holder gets a larger token. */
CORRAL_API int64_t
corral_partition_token(const struct corral_partition *partition, int share);

/* Releases all partitions and frees the handle. Stop working on the partitions
 * first. Accepts NULL. */
CORRAL_API void corral_partition_leave(struct corral_partition *partition);

/* ---- counters ------------------------------------------------------------ */

/* Receives the new value of a counter. value is valid only if code is OK. */
typedef void corral_number_fn(void *arg, int code, int64_t value);

/* Atomically increments the counter at path by `add`, and reports the new
 * value. Adding 0 reads the counter. The addition is never applied twice, even
 * if the connection is lost. With CORRAL_LAYOUT_CURATOR, the counter is stored
 * as eight bytes. With the other layouts, the counter is stored as decimal
 * text, like kazoo's Counter.
 *
 * Errors include:
 *
 * - CONNECTION_LOSS: the addition may or may not have been applied. This
 *   happens if the client's state becomes LOST. The recipe creates a temporary
 *   child of the counter to learn the outcome after a lost reply. If an ACL or
 *   a quota forbids that child, any lost reply can cause this error.
 * - BAD_ARGUMENTS: the sum would overflow.
 * - DATA_INCONSISTENCY: the znode's data is not a number. */
CORRAL_API int corral_counter_add(struct corral *client, const char *path,
                                  enum corral_layout layout, int64_t add,
                                  corral_number_fn *done, void *arg);
CORRAL_API int corral_counter_add_wait(struct corral *client, const char *path,
                                       enum corral_layout layout, int64_t add,
                                       int64_t *value);

/* ---- children with data -------------------------------------------------- */

/* Lists a znode's children with their data and stats. The result contains
 * `names` (unsorted), the parent's `stat`, and one entry in `parts` for each
 * name, with the child's `data` and `stat`. The call fails with NO_AUTH if the
 * client may not read the parent or one of the children.
 *
 * The result's `number` is 1 if all children were read at the same point in
 * time, as they normally are on Corral servers. It is 0 if the library had to
 * read the children individually, omitting any that were deleted meanwhile.
 * This happens on Apache ZooKeeper, or if a single reply would exceed the
 * server's `replySizeMax`.
 *
 * As with any request, a reply that exceeds the client's reply_size_max causes
 * CONNECTION_LOSS.
 *
 * The call can take several requests, so it may complete after later calls and
 * see their changes. It is not retried after a connection loss. Like the
 * requests in corral.h, it waits up to the session timeout for a connection,
 * even in the LOST state. */
CORRAL_API int corral_children_data(struct corral *client, const char *path,
                                    corral_done_fn *done, void *arg);
CORRAL_API int corral_children_data_wait(struct corral *client,
                                         const char *path,
                                         struct corral_result **result);

/* ---- recursive delete ---------------------------------------------------- */

/* Deletes a znode and all of its descendants, including znodes that other
 * clients create during the call. The call continues after a connection loss
 * unless the client's state becomes LOST.
 *
 * The deletion is atomic if the subtree has at most 10,000 znodes and their
 * paths fit in one transaction. Otherwise, the deletion takes many
 * transactions, so part of the subtree may remain after an error. The deletion
 * is never atomic below /zookeeper or on Apache ZooKeeper.
 *
 * If another client deletes and re-creates the subtree during the call, the
 * call succeeds and leaves the new subtree in place. On Apache ZooKeeper, the
 * call cannot always detect this, and may delete the new znodes.
 *
 * The result's `number` is the count of deleted znodes. The count can be
 * inexact, because an atomic deletion counts the znodes beforehand, and any
 * other transaction is not counted if its reply is lost.
 *
 * After an error, the result's `path` is the znode at which the first error
 * occurred, or the root of the subtree if an atomic deletion failed. Errors
 * include:
 *
 * - NO_NODE: the subtree did not exist.
 * - NO_AUTH: the client may not list or delete a znode. Nothing is deleted
 *   until the whole subtree has been listed.
 * - NOT_EMPTY: other clients were still creating znodes after 100 attempts.
 * - CONNECTION_LOSS: the client's state became LOST, or a list of children
 *   exceeds the client's reply_size_max.
 * - BAD_ARGUMENTS: the path is "/", or "/zookeeper" without a chroot. */
CORRAL_API int corral_delete_tree(struct corral *client, const char *path,
                                  corral_done_fn *done, void *arg);
CORRAL_API int corral_delete_tree_wait(struct corral *client, const char *path,
                                       struct corral_result **result);

/* ---- subtree cache ------------------------------------------------------- */

/* A cache is an in-memory copy of a subtree, kept up to date by a persistent
 * recursive watch. After a reconnect or a session renewal, the cache catches up
 * automatically, and its callback reports only the znodes that have changed.
 * The cache finds these znodes in the server's history (see history.h) if it
 * can, and otherwise reloads the whole subtree. */
struct corral_cache; /* an opaque cache handle */
enum corral_cache_change {
    CORRAL_CACHE_ADDED,
    CORRAL_CACHE_CHANGED,
    CORRAL_CACHE_REMOVED,
    CORRAL_CACHE_KNOWN, /* the whole subtree has been loaded or refreshed */
    CORRAL_CACHE_STALE  /* disconnected, so the cache may be out of date */
};

/* Receives a cache event. path, data and stat are valid only during the call,
 * and are NULL for CORRAL_CACHE_KNOWN and CORRAL_CACHE_STALE. */
typedef void corral_cache_fn(void *arg, enum corral_cache_change change,
                             const char *path, const void *data, size_t len,
                             const struct corral_stat *stat);

/* Creates a cache of the subtree at path, and starts loading it in the
 * background. fn may be NULL. The caller must free *cache with
 * corral_cache_destroy(). */
CORRAL_API int corral_cache_create(struct corral *client, const char *path,
                                   corral_cache_fn *fn, void *arg,
                                   struct corral_cache **cache);

/* Creates a cache on a new client after the session of an old cache (`earlier`)
 * has ended. The new client must have the same credentials as the old client.
 * The new cache starts with a copy of the old cache's znodes, and reports only
 * the differences from that copy. The caller must still destroy the old cache.
 * A client with renew_session does not need this function. */
CORRAL_API int corral_cache_create_from(struct corral *client,
                                        struct corral_cache *earlier,
                                        corral_cache_fn *fn, void *arg,
                                        struct corral_cache **cache);

/* Stops updating a cache and frees it. Accepts NULL. */
CORRAL_API void corral_cache_destroy(struct corral_cache *cache);

/* Waits until the whole subtree is in memory. Fails with NO_AUTH if the client
 * may not read the root of the subtree. After an error such as SESSION_EXPIRED,
 * the cache is no longer updated. The blocking function fails with INTERRUPTED
 * after corral_interrupt(), and the cache keeps loading. The asynchronous form,
 * corral_cache_await(), keeps waiting in the LOST state. */
CORRAL_API int corral_cache_await(struct corral_cache *cache, int wait_ms,
                                  corral_code_fn *done, void *arg);
CORRAL_API int corral_cache_wait(struct corral_cache *cache, int wait_ms);

/* Returns the data, stat and child names of a znode from memory. The caller
 * must free *result with corral_result_free(). Fails with NO_NODE if the znode
 * does not exist, INVALID_STATE if the subtree is not in memory yet, or NO_AUTH
 * if the client may not read the root of the subtree.
 *
 * While the client is disconnected or LOST, the call returns the last known
 * data. Once the cache can never be updated again, the call fails with the
 * cause, such as SESSION_EXPIRED. Thread-safe. */
CORRAL_API int corral_cache_get(const struct corral_cache *cache,
                                const char *path,
                                struct corral_result **result);

/* Returns the number of cached znodes, or 0 once the cache can never be updated
 * again. Thread-safe. */
CORRAL_API size_t corral_cache_count(const struct corral_cache *cache);

/* ---- functions that take the size of their options (see corral.h) -------- */

CORRAL_API int
corral_partition_join_sized(struct corral *client, const char *path,
                            const struct corral_partition_options *options,
                            struct corral_partition **partition, size_t size);

CORRAL_API int corral_guarded_multi_sized(struct corral_claim *lock,
                                          struct corral_item *item,
                                          const struct corral_op *ops,
                                          size_t count, corral_done_fn *done,
                                          void *arg, size_t size);

CORRAL_API int corral_guarded_multi_wait_sized(struct corral_claim *lock,
                                               struct corral_item *item,
                                               const struct corral_op *ops,
                                               size_t count,
                                               struct corral_result **result,
                                               size_t size);

#ifndef CORRAL_NO_INLINE
CORRAL_SIZED int corral_guarded_multi(struct corral_claim *lock,
                                      struct corral_item *item,
                                      const struct corral_op *ops, size_t count,
                                      corral_done_fn *done, void *arg)
{
    return corral_guarded_multi_sized(lock, item, ops, count, done, arg,
                                      sizeof(*ops));
}

CORRAL_SIZED int corral_guarded_multi_wait(struct corral_claim *lock,
                                           struct corral_item *item,
                                           const struct corral_op *ops,
                                           size_t count,
                                           struct corral_result **result)
{
    return corral_guarded_multi_wait_sized(lock, item, ops, count, result,
                                           sizeof(*ops));
}

CORRAL_SIZED int
corral_partition_join(struct corral *client, const char *path,
                      const struct corral_partition_options *options,
                      struct corral_partition **partition)
{
    return corral_partition_join_sized(client, path, options, partition,
                                       sizeof(*options));
}
#endif

#ifdef __cplusplus
}
#endif

#endif
