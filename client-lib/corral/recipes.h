/* Coordination recipes built on the Corral client: locks, leader elections,
 * queues, barriers, group membership, work partitioning, counters and a subtree
 * cache. See docs/develop/recipes.md for a guide.
 *
 * Threads. The rules in corral.h apply. A recipe may be used from any thread.
 *
 * Function names. To get the name of a blocking function's asynchronous form,
 * remove _wait: for example, corral_queue_put_wait() becomes
 * corral_queue_put(). If a function only waits for a condition, replace _wait
 * with _await instead: corral_barrier_wait() becomes corral_barrier_await().
 * The asynchronous forms of corral_lock() and corral_unlock() are
 * corral_claim_acquire() and corral_claim_release().
 *
 * Lifetime. Several recipes may share a client. Destroy each recipe before you
 * close its client. Destroying a recipe releases any lock or other resource
 * that the recipe holds, without waiting for the servers. The recipe's pending
 * calls fail with CORRAL_CLOSING. No callbacks run afterward.
 *
 * Connection loss. A recipe retries each request until a server replies or the
 * call fails as described under "Outages" below. A retry never leaves a
 * duplicate znode.
 *
 * Loss of ownership. A lock, group membership or work partition is lost when
 * its znode is deleted or becomes unreadable to the client, or when the
 * client's state becomes LOST, EXPIRED, AUTH_FAILED or CLOSED. The state
 * becomes LOST when the leader has not confirmed the session for two thirds of
 * the timeout. The state therefore becomes LOST before the servers can
 * expire the session.
 *
 * The recipe reports a loss immediately with CORRAL_LOST, and corral_reason()
 * describes the cause. A loss is permanent, so a lost lock must be acquired
 * again. The recipe deletes any leftover znodes in the background.
 *
 * The session may still be alive when the state becomes LOST. To give the
 * holder time to stop, the recipe then keeps the znode of a lock, partition or
 * queue item for a third of the session timeout. To release a lock sooner,
 * destroy its handle. To release an item sooner, finish or return the item. A
 * partition is kept for the whole period unless you close the client.
 *
 * Outages. If the client's state becomes LOST, a blocking function stops
 * waiting, and any cleanup continues in the background. An interrupted write
 * may or may not have been applied. The _await functions keep waiting, because
 * they do not block a thread.
 *
 * If you call a blocking function while the state is already LOST, it returns
 * within a second. The exception is corral_children_data_wait(), which waits up
 * to the session timeout for a connection, like the requests in corral.h.
 *
 * A call that fails because the state is already LOST pauses for 100 ms or
 * more, even if wait_ms is shorter. You can therefore retry immediately, from a
 * loop or a callback. There is no pause when you release a lock, finish or
 * return an item, or when an asynchronous function returns an error.
 *
 * Timeouts. wait_ms is the time to wait, and 0 makes a single attempt. Any
 * negative value has the same effect as CORRAL_WAIT_FOREVER. A call that fails
 * with CORRAL_OPERATION_TIMEOUT leaves no znodes behind. Taking an item and
 * entering a double barrier can exceed wait_ms, because they need a reply from
 * a server before they report a timeout.
 *
 * ACLs. A recipe's znodes get the ACL in the recipe's options, if any, or else
 * the client's default_acl. Parent znodes that the recipe creates always get
 * default_acl.
 *
 * Parent znodes. Missing parents are created as containers, which the servers
 * delete once they are empty. If the server does not support containers, the
 * parents are persistent. Queues, counters and simple barriers always use
 * persistent parents. If the client's chroot does not exist but its parent
 * does, the recipe also creates the chroot, as a persistent znode.
 *
 * The path of a lock is also a container. Corral servers keep the path once
 * kazoo has used the lock, because kazoo does not re-create a deleted path.
 * Create the path yourself if it must always persist or if it stores data. */
#ifndef CORRAL_RECIPES_H
#define CORRAL_RECIPES_H

#include <corral/corral.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Receives a result code. The done callback of an asynchronous function is
 * called exactly once. */
typedef void corral_code_fn(void *arg, int code);

/* ---- locks, read-write locks, semaphores and elections -------------------
 *
 * These four recipes share one type of lock handle, called a claim. Contenders
 * form a wait queue of ephemeral sequential znodes under a common path, and the
 * kind of claim determines how many may hold the lock at once. Releasing a lock
 * wakes only the next contender in the queue. */

enum corral_claim_kind {
    CORRAL_LOCK,       /* an exclusive lock */
    CORRAL_READ_LOCK,  /* shared by readers with no writer ahead of them */
    CORRAL_WRITE_LOCK, /* exclusive; waits for all earlier contenders */
    CORRAL_SEMAPHORE,  /* held by up to options.leases contenders */
    CORRAL_LEADER      /* exclusive; the znode's data identifies the leader */
};

/* Selects the naming scheme for the znodes that a recipe creates, so that it
 * can share a lock with kazoo or Curator clients. See docs/develop/recipes.md.
 * Whichever layout you select, the recipe recognizes other clients' znodes in
 * every layout. */
enum corral_layout {
    /* Uses kazoo's names. CORRAL_LOCK also creates a second znode in Curator's
     * format, so that the lock excludes clients of either library. kazoo and
     * Curator still do not exclude each other. */
    CORRAL_LAYOUT_KAZOO,
    CORRAL_LAYOUT_CURATOR,   /* Curator's names */
    CORRAL_LAYOUT_KAZOO_ONLY /* kazoo's names, without the second znode */
};

struct corral_claim_options {
    enum corral_claim_kind kind;
    enum corral_layout layout;
    int leases; /* a semaphore's capacity; must be equal in all clients */
    /* The data of the lock's znode, which identifies the holder to operators.
     * If NULL, a description such as "anna@web3 pid 4711 nightly.sh" is used.
     * Use "" to store no data. */
    const void *data;
    size_t data_len;
    const struct corral_acl_list *acl; /* NULL selects the default ACL */
    /* An optional callback that reports events while the lock is held:
     *
     * - CORRAL_LOST: the lock was lost (see "Loss of ownership" above).
     * - CORRAL_REVOKED: another client called corral_claim_revoke(). The lock
     *   is still held, and should be released when convenient. */
    corral_code_fn *changed;
    void *changed_arg;
};

struct corral_claim; /* an opaque lock handle */

/* Creates a lock handle without sending any request. path is the parent znode
 * under which contenders form the wait queue. If options is NULL, the handle is
 * for an exclusive lock. Returns BAD_ARGUMENTS if an argument is invalid. */
CORRAL_SIZED int corral_claim_create(struct corral *client, const char *path,
                                     const struct corral_claim_options *options,
                                     struct corral_claim **claim);

/* Releases the lock if it is held, and frees the handle. Accepts NULL. */
CORRAL_API void corral_claim_destroy(struct corral_claim *claim);

/* Joins the wait queue and waits up to wait_ms for the lock. Returns
 * INVALID_STATE if the handle already holds the lock or is waiting for it. done
 * receives one of these codes:
 *
 * - OK: the lock is now held.
 * - OPERATION_TIMEOUT: the lock was not acquired in time.
 * - LOST: this handle lost its position in the wait queue (see "Loss of
 *   ownership" above), or the client's state was already LOST and did not
 *   recover within a second.
 * - REVOKED: corral_claim_release() was called during the wait.
 * - BAD_ARGUMENTS: the semaphore already exists in kazoo's layout, and its
 *   number of leases differs from options.leases.
 * - DATA_INCONSISTENCY: the lock is contended, and the sequence numbers under
 *   the lock's path have overflowed. This happens only on Apache ZooKeeper.
 * - SESSION_EXPIRED, CLOSING, NO_AUTH or another server error. */
CORRAL_API int corral_claim_acquire(struct corral_claim *claim, int wait_ms,
                                    corral_code_fn *done, void *arg);
CORRAL_API int corral_claim_acquire_wait(struct corral_claim *claim,
                                         int wait_ms);

/* Releases the lock, or stops waiting for it. done is called once the handle's
 * znode has been deleted or the session is over, at which point other clients
 * can acquire the lock. Returns INVALID_STATE if the handle is neither holding
 * nor waiting for the lock.
 *
 * If the client's state becomes LOST first, done receives CONNECTION_LOSS. The
 * lock is then no longer held, and the znodes are deleted in the background. */
CORRAL_API int corral_claim_release(struct corral_claim *claim,
                                    corral_code_fn *done, void *arg);
CORRAL_API int corral_claim_release_wait(struct corral_claim *claim);

/* Returns true if the lock is held, without blocking or contacting the servers.
 * If the lock was lost, corral_reason() describes the cause. May be called on
 * any thread. */
CORRAL_API bool corral_claim_held(const struct corral_claim *claim);

/* Returns the fencing token, which is the czxid of the holder's znode, or 0 if
 * the lock is not held. Each subsequent holder gets a larger token. */
CORRAL_API int64_t corral_claim_token(const struct corral_claim *claim);

/* Writes the name of this handle's znode to text, a buffer of size bytes, for
 * use in log messages. Writes "" if there is no znode. */
CORRAL_API void corral_claim_node(const struct corral_claim *claim, char *text,
                                  size_t size);

/* Lists a lock's wait queue, starting with the holders. The result contains the
 * name of each contender's znode in names, and one entry in parts for each
 * name. By default, a contender for an exclusive lock has two znodes, but is
 * listed once, with the name that corral_claim_node() reports. The list is
 * empty if path does not exist.
 *
 * Each entry contains the znode's `path`, data and stat. The entry's `number`
 * is 1 for a holder and 0 for a waiter. If the client may not read a znode, its
 * entry has no `data` or stat. */
CORRAL_API int corral_claim_line(struct corral *client, const char *path,
                                 corral_done_fn *done, void *arg);
CORRAL_API int corral_claim_line_wait(struct corral *client, const char *path,
                                      struct corral_result **result);

/* Requests that the holder release the lock, by writing to the first znode in
 * the wait queue. Only holders that use Corral or Curator are notified. Fails
 * with NO_NODE if the lock has no holder. Fails with INVALID_STATE if a Curator
 * LeaderLatch is waiting in the queue, because the write could make the latch
 * miss the leader's resignation. */
CORRAL_API int corral_claim_revoke(struct corral *client, const char *path,
                                   corral_code_fn *done, void *arg);
CORRAL_API int corral_claim_revoke_wait(struct corral *client,
                                        const char *path);

/* Creates an exclusive lock and waits indefinitely to acquire it. On success,
 * the caller must pass *lock to corral_unlock(). */
CORRAL_API int corral_lock(struct corral *client, const char *path,
                           struct corral_claim **lock);

/* Like corral_lock(), but waits at most wait_ms, and reports the loss of the
 * lock. Returns the same codes as corral_claim_acquire_wait(), and sets *lock
 * to NULL on error.
 *
 * If the lock is lost while it is held, the optional `lost` callback is called
 * once with CORRAL_LOST, possibly before this function returns. The caller must
 * still pass *lock to corral_unlock(). Requests from corral_claim_revoke() are
 * ignored. */
CORRAL_API int corral_lock_timed(struct corral *client, const char *path,
                                 int wait_ms, corral_code_fn *lost, void *arg,
                                 struct corral_claim **lock);

/* Releases and frees a lock. Returns LOST if the lock had already been lost, or
 * CONNECTION_LOSS if the client's state becomes LOST during the call. Does not
 * wait for the servers when called on the client's thread. */
CORRAL_API int corral_unlock(struct corral_claim *lock);

struct corral_leader_watch; /* an opaque handle for a watched election */

/* Watches the leader of the election at path, or the holder of an exclusive
 * lock, without becoming a contender. fn is called with the current state, and
 * again after each change. If a leader resigns just after its election, fn
 * might not be called for that leader. The result's code is one of the
 * following:
 *
 * - OK: the result has the `path`, data and stat of the leader's znode, whose
 *   czxid is the fencing token. A change of the data is also reported.
 * - NO_NODE: there is no leader.
 * - CONNECTION_LOSS: the client's state has become LOST, so the leader is
 *   unknown until fn is called again.
 * - Any other code, such as NO_AUTH or SESSION_EXPIRED: the watch has failed,
 *   and fn will not be called again.
 *
 * The caller must free *watch with corral_leader_watch_destroy(), which accepts
 * NULL. */
CORRAL_API int corral_leader_watch_create(struct corral *client,
                                          const char *path, corral_done_fn *fn,
                                          void *arg,
                                          struct corral_leader_watch **watch);
CORRAL_API void corral_leader_watch_destroy(struct corral_leader_watch *watch);

/* ---- queues -------------------------------------------------------------- */

struct corral_queue; /* an opaque queue handle */

/* Creates a queue handle without sending any request. The queue uses the layout
 * of kazoo's LockingQueue, with items under `path/entries` and the locks of
 * taken items under `path/taken`. Items with smaller priority numbers are
 * delivered first. Items with equal priority are delivered in FIFO order.
 * Concurrent takes can deviate slightly from both rules. */
CORRAL_API int corral_queue_create(struct corral *client, const char *path,
                                   struct corral_queue **queue);

/* Frees a queue handle, and fails its pending calls with CLOSING. The items
 * remain on the servers. Accepts NULL. */
CORRAL_API void corral_queue_destroy(struct corral_queue *queue);

/* Adds an item to the queue exactly once, even if the connection is lost.
 * priority ranges from 0 to 999, and is usually 100. If the client's state
 * becomes LOST, the call fails with either CONNECTION_LOSS (the item may have
 * been added) or CORRAL_LOST (the item was definitely not added). */
CORRAL_API int corral_queue_put(struct corral_queue *queue, const void *data,
                                size_t len, int priority, corral_code_fn *done,
                                void *arg);
CORRAL_API int corral_queue_put_wait(struct corral_queue *queue,
                                     const void *data, size_t len,
                                     int priority);

struct corral_item; /* an opaque handle for an item taken from a queue */

/* Receives the result of corral_queue_take(). If code is OK, the caller owns
 * item and must pass it to corral_item_finish() or corral_item_return().
 * Otherwise, item is NULL. */
typedef void corral_item_fn(void *arg, int code, struct corral_item *item);

/* Takes the next available item, waiting up to wait_ms for one. No other client
 * can take the item while the caller holds it. The item goes back to its
 * position in the queue if the session ends or corral_item_return() is called.
 *
 * After wait_ms has elapsed, the call checks the queue once more, and fails
 * with OPERATION_TIMEOUT only if no item is available. If wait_ms is positive,
 * this check fails with CONNECTION_LOSS when the client is disconnected or a
 * reply takes more than 2 seconds. If the client's state is or becomes LOST,
 * the call fails with CORRAL_LOST. */
CORRAL_API int corral_queue_take(struct corral_queue *queue, int wait_ms,
                                 corral_item_fn *done, void *arg);
CORRAL_API int corral_queue_take_wait(struct corral_queue *queue, int wait_ms,
                                      struct corral_item **item);

/* Counts the items in the queue, including taken items. The result contains the
 * count in number. The blocking form returns the count, or a negative error
 * code. */
CORRAL_API int corral_queue_count(struct corral_queue *queue,
                                  corral_done_fn *done, void *arg);
CORRAL_API int corral_queue_count_wait(struct corral_queue *queue);

/* Returns an item's data, and stores its length in *len unless len is NULL. The
 * data is valid until you call corral_item_finish() or corral_item_return(). */
CORRAL_API const void *corral_item_data(const struct corral_item *item,
                                        size_t *len);

/* Returns the name of an item's znode. The string is valid until you call
 * corral_item_finish() or corral_item_return(). */
CORRAL_API const char *corral_item_name(const struct corral_item *item);

/* Deletes a processed item from the queue, and frees the handle regardless of
 * the outcome. Fails with CORRAL_LOST if the caller no longer held the item, in
 * which case another client may process it or may already have done so. If the
 * client's state becomes LOST during the call, the result is CONNECTION_LOSS,
 * and the item may or may not have been deleted. */
CORRAL_API int corral_item_finish(struct corral_item *item,
                                  corral_code_fn *done, void *arg);
CORRAL_API int corral_item_finish_wait(struct corral_item *item);

/* Puts an item back at its position in the queue, and frees the handle. If the
 * client's state is or becomes LOST, the call fails with CORRAL_LOST, and the
 * library returns the item to the queue in the background. */
CORRAL_API int corral_item_return(struct corral_item *item,
                                  corral_code_fn *done, void *arg);
CORRAL_API int corral_item_return_wait(struct corral_item *item);

/* Returns true if the caller still holds the item (see "Loss of ownership"
 * above). Thread-safe. */
CORRAL_API bool corral_item_held(const struct corral_item *item);

/* ---- writes that depend on a lock or an item ----------------------------- */

/* Applies the writes in ops like corral_multi(), but only if the caller still
 * holds `lock` when the servers apply them. The same transaction deletes `item`
 * from its queue. Either `lock` or `item` may be NULL, but not both. The
 * result's parts correspond to the elements of ops.
 *
 * Fails with CORRAL_LOST if the lock or the item is not held. Do not use the
 * item's handle while the call is pending. The handle is freed only if the
 * result is OK.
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

/* ---- barriers ------------------------------------------------------------ */

/* Raises a barrier by creating its znode. The barrier blocks waiting clients
 * for as long as the znode exists. Succeeds if it is already raised.
 *
 * Raising or lifting a barrier takes effect at most once. If a reply is lost
 * and the library cannot tell whether the request was applied, the call fails
 * with CONNECTION_LOSS. */
CORRAL_API int corral_barrier_raise(struct corral *client, const char *path,
                                    corral_code_fn *done, void *arg);
CORRAL_API int corral_barrier_raise_wait(struct corral *client,
                                         const char *path);

/* Lifts a barrier by deleting its znode. Succeeds if it is not raised. */
CORRAL_API int corral_barrier_lift(struct corral *client, const char *path,
                                   corral_code_fn *done, void *arg);
CORRAL_API int corral_barrier_lift_wait(struct corral *client,
                                        const char *path);

/* Waits up to wait_ms until the barrier is lifted. The call succeeds even if
 * the barrier has been raised again by the time the client notices the lift.
 * The blocking form fails with CONNECTION_LOSS if the client's state is or
 * becomes LOST. */
CORRAL_API int corral_barrier_await(struct corral *client, const char *path,
                                    int wait_ms, corral_code_fn *done,
                                    void *arg);
CORRAL_API int corral_barrier_wait(struct corral *client, const char *path,
                                   int wait_ms);

/* A double barrier lets a fixed number of members start a task together and
 * finish it together. Its znode names are compatible with kazoo and Curator. */
struct corral_double_barrier; /* an opaque handle for one member */

/* Creates a handle for a barrier of `count` members, without sending any
 * request. Returns BAD_ARGUMENTS unless `count` is between 1 and 5000. An extra
 * member waits until all members of the running round have left or expired.
 * With the _at_least form, an extra member joins the running round instead. */
CORRAL_API int
corral_double_barrier_create(struct corral *client, const char *path, int count,
                             struct corral_double_barrier **barrier);
CORRAL_API int
corral_double_barrier_create_at_least(struct corral *client, const char *path,
                                      int count,
                                      struct corral_double_barrier **barrier);

/* Removes this member from the barrier and frees the handle. Accepts NULL. */
CORRAL_API void
corral_double_barrier_destroy(struct corral_double_barrier *barrier);

/* Enters the barrier, and waits up to wait_ms until `count` members arrive. The
 * call then succeeds for all of them. After OPERATION_TIMEOUT, this member has
 * not entered. Fails with INVALID_STATE if this member has already entered. */
CORRAL_API int
corral_double_barrier_enter(struct corral_double_barrier *barrier, int wait_ms,
                            corral_code_fn *done, void *arg);
CORRAL_API int
corral_double_barrier_enter_wait(struct corral_double_barrier *barrier,
                                 int wait_ms);

/* Leaves the barrier and waits until the other members have also left. Fails
 * with INVALID_STATE if this member has not entered. */
CORRAL_API int
corral_double_barrier_leave(struct corral_double_barrier *barrier, int wait_ms,
                            corral_code_fn *done, void *arg);
CORRAL_API int
corral_double_barrier_leave_wait(struct corral_double_barrier *barrier,
                                 int wait_ms);

/* ---- group membership ---------------------------------------------------- */

/* A member of a group is an ephemeral znode, with application-defined data,
 * under the group's path. */
struct corral_member; /* an opaque membership handle */

/* Joins the group at path under the given name. If the member's znode is
 * deleted while the session is alive, it is re-created. The caller must free
 * *member with corral_member_leave().
 *
 * The optional changed callback receives these codes:
 *
 * - OK: the member has joined.
 * - LOST: the membership was lost.
 * - NODE_EXISTS: another session is currently using the name.
 * - Any other code, such as SESSION_EXPIRED or NO_AUTH: the membership has
 *   failed permanently. corral_member_wait() returns the same code. */
CORRAL_API int corral_member_join(struct corral *client, const char *path,
                                  const char *name, const void *data,
                                  size_t len, corral_code_fn *changed,
                                  void *changed_arg,
                                  struct corral_member **member);

/* Waits up to wait_ms until the member has joined its group. */
CORRAL_API int corral_member_await(struct corral_member *member, int wait_ms,
                                   corral_code_fn *done, void *arg);
CORRAL_API int corral_member_wait(struct corral_member *member, int wait_ms);

/* Replaces the member's data. If the member has not joined yet, the data is
 * written when it joins. */
CORRAL_API int corral_member_set(struct corral_member *member, const void *data,
                                 size_t len, corral_code_fn *done, void *arg);
CORRAL_API int corral_member_set_wait(struct corral_member *member,
                                      const void *data, size_t len);

/* Leaves the group and frees the handle. Waits up to one second for the
 * servers, unless called on the client's thread. Accepts NULL. */
CORRAL_API void corral_member_leave(struct corral_member *member);

/* Lists the members of a group. The result contains the sorted member names in
 * `names`, and each member's `data` in parts. The list is empty if path does
 * not exist. */
CORRAL_API int corral_members(struct corral *client, const char *path,
                              corral_done_fn *done, void *arg);
CORRAL_API int corral_members_wait(struct corral *client, const char *path,
                                   struct corral_result **result);

/* The events of a watched group. The existing members are reported first,
 * followed by each change. After a reconnect, only the differences from the
 * last reported membership are reported. */
enum corral_member_change {
    CORRAL_MEMBER_JOINED,
    CORRAL_MEMBER_LEFT,
    CORRAL_MEMBER_CHANGED, /* the member's data changed */
    CORRAL_MEMBERS_KNOWN   /* all initial members have been reported */
};

/* Receives an event of a watched group. name and data are valid only during the
 * call, and are NULL for CORRAL_MEMBERS_KNOWN. */
typedef void corral_member_fn(void *arg, enum corral_member_change change,
                              const char *name, const void *data, size_t len);
struct corral_group; /* an opaque handle for a watched group */

/* Starts watching a group. If the group can no longer be watched, the failed
 * callback is called once with an error such as NO_AUTH or SESSION_EXPIRED. No
 * further changes are reported, but the caller must still destroy the group.
 *
 * If the `failed` callback is NULL, errors are logged instead, and watching
 * resumes when the group becomes readable again. */
CORRAL_API int corral_group_subscribe(struct corral *client, const char *path,
                                      corral_member_fn *fn,
                                      corral_code_fn *failed, void *arg,
                                      struct corral_group **group);

/* Like corral_group_subscribe() without a `failed` callback, but returns
 * NO_AUTH if the client may not read the group. To check the permission,
 * corral_group_watch() waits up to one second for a reply. The check is skipped
 * if the client is not connected or if the function is called on the client's
 * thread. */
CORRAL_API int corral_group_watch(struct corral *client, const char *path,
                                  corral_member_fn *fn, void *arg,
                                  struct corral_group **group);

/* Stops watching a group and frees the handle. Accepts NULL. */
CORRAL_API void corral_group_destroy(struct corral_group *group);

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
 * starts acquiring partitions again as soon as a server replies. */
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
 *   happens if the client's state becomes LOST. After a lost reply, the recipe
 *   normally learns the outcome from a temporary child of the counter. If an
 *   ACL or a quota forbids that child, a lost reply can also cause this error.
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
 * A Corral server reads all children at the same point in time, and the
 * result's `number` is then 1. That is not possible on Apache ZooKeeper, on
 * Corral 0.3.0 or older, or if the reply would exceed the server's
 * `replySizeMax`. In these cases, the library reads the children individually,
 * omits deleted children, and sets `number` to 0. As with any request, a reply
 * that exceeds the client's reply_size_max causes CONNECTION_LOSS.
 *
 * The call can take several requests, so it may complete after later calls and
 * see their changes. It is not retried after a connection loss. */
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
 * paths fit in one transaction. Otherwise, the znodes are deleted individually,
 * so part of the subtree may remain after an error. Znodes are always deleted
 * individually below /zookeeper, on Apache ZooKeeper, and on Corral 0.3.0 or
 * older.
 *
 * If the call finds that the znode has been deleted and created again, the call
 * succeeds and leaves the new subtree in place. Apache ZooKeeper and Corral
 * 0.2.0 or older cannot make a delete conditional on the identity of a znode.
 * On these servers, the call can delete a znode that was re-created after the
 * call listed it.
 *
 * The result's `number` is the count of deleted znodes. For an atomic deletion,
 * the library counts the znodes before it deletes them. For individual deletes,
 * the count omits any delete whose reply was lost. After an error, the result's
 * `path` is the znode at which the first error occurred, or the root of the
 * subtree if an atomic deletion failed. Errors include:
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
 * recursive watch. Such a watch can miss events while the client is
 * disconnected. After a reconnect, the cache therefore queries the history (see
 * history.h) to find the znodes that changed, or reloads the whole subtree. */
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
 * the differences from that copy. The caller must still destroy the old
 * cache. */
CORRAL_API int corral_cache_create_from(struct corral *client,
                                        struct corral_cache *earlier,
                                        corral_cache_fn *fn, void *arg,
                                        struct corral_cache **cache);

/* Stops updating a cache and frees it. Accepts NULL. */
CORRAL_API void corral_cache_destroy(struct corral_cache *cache);

/* Waits until the whole subtree is in memory. Fails with NO_AUTH if the client
 * may not read the root of the subtree. After an error such as SESSION_EXPIRED,
 * the cache is no longer updated. */
CORRAL_API int corral_cache_await(struct corral_cache *cache, int wait_ms,
                                  corral_code_fn *done, void *arg);
CORRAL_API int corral_cache_wait(struct corral_cache *cache, int wait_ms);

/* Returns the data, stat and child names of a znode from memory. The caller
 * must free *result with corral_result_free(). Fails with NO_NODE if the znode
 * does not exist, INVALID_STATE if the subtree is not in memory yet, or NO_AUTH
 * if the client may not read the root of the subtree. Thread-safe. */
CORRAL_API int corral_cache_get(const struct corral_cache *cache,
                                const char *path,
                                struct corral_result **result);

/* Returns the number of cached znodes. Thread-safe. */
CORRAL_API size_t corral_cache_count(const struct corral_cache *cache);

/* ---- functions that take the size of their options (see corral.h) -------- */

CORRAL_API int
corral_claim_create_sized(struct corral *client, const char *path,
                          const struct corral_claim_options *options,
                          struct corral_claim **claim, size_t size);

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

CORRAL_SIZED int corral_claim_create(struct corral *client, const char *path,
                                     const struct corral_claim_options *options,
                                     struct corral_claim **claim)
{
    return corral_claim_create_sized(client, path, options, claim,
                                     sizeof(*options));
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
