/* Declares locks, semaphores and leader elections. Include recipes.h, whose
 * rules apply to these recipes. */
#ifndef CORRAL_LOCKS_H
#define CORRAL_LOCKS_H

#include <corral/corral.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- locks, read-write locks, semaphores and elections -------------------
 *
 * These four recipes share one type of lock handle, called a claim. Contenders
 * form a wait queue of ephemeral sequential znodes under a common path, and the
 * kind of claim determines how many may hold the lock at once. Releasing a lock
 * wakes only the next contender in the queue.
 *
 * A contended lock passes to the next contender in a handover, which is one
 * transaction that writes and deletes the holder's znode. If your program sets
 * a one-shot data watch on that znode, the watch can report a data change
 * instead of the deletion, so read the znode again after every event.
 *
 * If a lock is lost, you must acknowledge the loss by releasing the lock,
 * destroying its handle or calling an acquire function. Until then, the library
 * keeps you from overwriting the work of the next holder:
 *
 * - If the session survives, the lock keeps its znode, so no other client can
 *   acquire the lock.
 * - If the znode is deleted or becomes unreadable, or the session is renewed,
 *   all of the client's writes fail with CORRAL_LOST, and corral_reason() names
 *   the lock. This includes puts, counter additions, recursive deletes, and
 *   raising or lifting a barrier. You can still read, acquire and release
 *   locks, and take and finish queue items. Repeating a write does not help,
 *   and a blocking call pauses for 100 ms before it fails.
 *
 * If another client deletes the znode, a write that you submit before the
 * notification arrives can still be applied. corral_guarded_multi() prevents
 * this too. */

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
     * - CORRAL_LOST: the lock was lost (see "Loss of ownership" in recipes.h).
     * - CORRAL_REVOKED: another client called corral_claim_revoke(). The lock
     *   is still held, and should be released when convenient. */
    corral_code_fn *changed;
    void *changed_arg;
    /* Has no effect, because a contended lock uses handovers by default. */
    int64_t fast_handover;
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
 * INVALID_STATE if the handle already holds the lock or is waiting for it. The
 * outcome, which `done` receives or the blocking form returns, is one of these
 * codes:
 *
 * - OK: the lock is now held.
 * - OPERATION_TIMEOUT: the lock was not acquired in time.
 * - LOST: this handle lost its position in the wait queue (see "Loss of
 *   ownership" in recipes.h), or the client's state was already LOST and did
 *   not recover within a second.
 * - REVOKED: you canceled the wait with corral_claim_release(). Here, the code
 *   does not indicate a request from another client.
 * - INTERRUPTED: corral_interrupt() stopped the blocking form. The handle
 *   leaves the wait queue.
 * - BAD_ARGUMENTS: the semaphore already exists in kazoo's layout, and its
 *   number of leases differs from options.leases. On Corral servers, an idle
 *   semaphore whose path is a container accepts the new number instead.
 * - BAD_ARGUMENTS: a semaphore is held on the path of this lock, or a lock on
 *   the path of this semaphore (the latter only in kazoo's layout).
 * - DATA_INCONSISTENCY: the lock is contended, and the sequence numbers under
 *   the lock's path have overflowed. This happens only on Apache ZooKeeper.
 * - SESSION_EXPIRED, CLOSING, NO_AUTH or another server error.
 *
 * If the client has the renew_session option and wait_ms is not 0, the call
 * keeps waiting instead of failing with LOST or SESSION_EXPIRED. The contender
 * normally keeps its position if the session survives. A contender whose znode
 * is gone joins the end of the queue, as soon as quotas and the servers' free
 * space permit.
 *
 * The library never reacquires a lost lock automatically. You can call this
 * function again as soon as corral_claim_held() is false, without waiting for
 * the `changed` callback to report the loss. */
CORRAL_API int corral_claim_acquire(struct corral_claim *claim, int wait_ms,
                                    corral_code_fn *done, void *arg);
CORRAL_API int corral_claim_acquire_wait(struct corral_claim *claim,
                                         int wait_ms);

/* Releases the lock, or stops waiting for it. done is called once the handle's
 * znode has been deleted or the session is over, at which point other clients
 * can acquire the lock. Returns INVALID_STATE if the handle is neither holding
 * nor waiting for the lock. If the reason is that the lock was lost, the call
 * still acknowledges the loss, and deletes the znode in the background.
 *
 * If the client's state becomes LOST first, done receives CONNECTION_LOSS. The
 * lock is then no longer held, and the znodes are deleted in the background. If
 * the state is already LOST, the call fails immediately. */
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
 * empty if path does not exist, or if it belongs to a barrier or a group.
 *
 * Each entry contains the znode's `path`, data and stat. The entry's `number`
 * is 1 for a holder and 0 for a waiter. If the client may not read a znode, its
 * entry has no `data` or stat. */
CORRAL_API int corral_claim_line(struct corral *client, const char *path,
                                 corral_done_fn *done, void *arg);
CORRAL_API int corral_claim_line_wait(struct corral *client, const char *path,
                                      struct corral_result **result);

/* Requests that the holder release the lock, by writing to the first znode in
 * the wait queue. If the lock has several holders, only the first is asked. The
 * holder is notified only if it uses Corral or Curator. Fails with NO_NODE if
 * the lock has no holder.
 *
 * Fails with INVALID_STATE if a Curator LeaderLatch is waiting in the queue.
 * The write could trigger the latch's one-shot watch, which the latch does not
 * set again, so the latch would never notice that the leader has resigned. */
CORRAL_API int corral_claim_revoke(struct corral *client, const char *path,
                                   corral_code_fn *done, void *arg);
CORRAL_API int corral_claim_revoke_wait(struct corral *client,
                                        const char *path);

/* Creates an exclusive lock and waits indefinitely to acquire it. On success,
 * the caller must pass *lock to corral_unlock(). In asynchronous code, use
 * corral_claim_acquire() and corral_claim_release() instead. */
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
 *   unknown until fn is called again. The watch continues in a renewed session.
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

/* ---- functions that take the size of their options (see corral.h) -------- */

CORRAL_API int
corral_claim_create_sized(struct corral *client, const char *path,
                          const struct corral_claim_options *options,
                          struct corral_claim **claim, size_t size);

#ifndef CORRAL_NO_INLINE
CORRAL_SIZED int corral_claim_create(struct corral *client, const char *path,
                                     const struct corral_claim_options *options,
                                     struct corral_claim **claim)
{
    return corral_claim_create_sized(client, path, options, claim,
                                     sizeof(*options));
}
#endif

#ifdef __cplusplus
}
#endif

#endif
