/* Recipes on Corral's client: locks, elections, queues, barriers, membership,
 * shares of a job, counters, a cached tree.
 *
 * Threads. The rules of struct corral hold: a recipe may be used from any
 * thread, its callbacks run on the client's thread, one at a time, and its
 * _wait forms return CORRAL_WOULD_DEADLOCK there. Each _wait form has an
 * asynchronous form: the same name without _wait, or with _await if waiting is
 * all it does. Those of corral_lock() and corral_unlock() are
 * corral_claim_acquire() and corral_claim_release(). Several recipes may share
 * a client. Destroy a recipe before you close its client. That releases what
 * the recipe holds, without waiting for the servers, and ends its open calls
 * with CORRAL_CLOSING; no callback follows.
 *
 * Connection loss. A recipe repeats each request until the servers answer it or
 * the session ends. A create whose answer was lost is not done twice: node
 * names have an id, by which the recipe finds its own node.
 *
 * Loss. A lock, membership or share counts as lost when its node is deleted, or
 * when the client's state becomes LOST, EXPIRED, AUTH_FAILED or CLOSED. (LOST:
 * no server has answered for two thirds of the time-out, so the servers cannot
 * have ended the session yet.) The recipe reports the loss at once. It is
 * final: acquire again. The recipe deletes nodes that are left as soon as a
 * server answers. A lock, membership or share is also lost if the client loses
 * permission to read the znode. After CORRAL_LOST, corral_reason() describes
 * the cause.
 *
 * wait_ms: the longest wait; negative: no limit; 0: try once. A call that fails
 * with CORRAL_OPERATION_TIMEOUT leaves no nodes behind.
 *
 * Parents. Missing parents are created as container nodes, which the servers
 * delete when they are empty, or as persistent nodes if the server has no
 * containers. Those of queues, counters and plain barriers are persistent. A
 * chroot is created, too, if only its last part is missing (persistent). */
#ifndef CORRAL_RECIPES_H
#define CORRAL_RECIPES_H

#include <corral/corral.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The callback of asynchronous forms, called once. */
typedef void corral_code_fn(void *arg, int code);

/* ---- lock, read-write lock, semaphore, election ---------------------------
 *
 * All four are claims: they queue as ephemeral sequential nodes below a path,
 * and differ in how many may hold at the same time. A release wakes only the
 * next in line. */

enum corral_claim_kind {
    CORRAL_LOCK,       /* one */
    CORRAL_READ_LOCK,  /* all readers, while no earlier writer */
    CORRAL_WRITE_LOCK, /* one, while no earlier claim */
    CORRAL_SEMAPHORE,  /* as many as leases */
    CORRAL_LEADER      /* one; its data identifies the leader */
};

/* How our own nodes are named, so that programs with kazoo or Curator can wait
 * in the same line: see docs/recipes.md. Nodes of the others are understood in
 * every layout. */
enum corral_layout { CORRAL_LAYOUT_KAZOO, CORRAL_LAYOUT_CURATOR };

struct corral_claim_options {
    enum corral_claim_kind kind;
    enum corral_layout layout;
    int leases; /* of a semaphore: the same in all programs */
    /* Of our node: identifies us to people. NULL: a line such as "anna@web3 pid
     * 4711 nightly.sh"; "": nothing. */
    const void *data;
    size_t data_len;
    const struct corral_acl_list *acl; /* NULL: open */
    /* Called when something happens to a held claim; may be NULL:
     *   CORRAL_LOST     it is no longer held (see Loss)
     *   CORRAL_REVOKED  another client asked for it (corral_claim_revoke()): it
     *                   is still held, to be released when convenient */
    corral_code_fn *changed;
    void *changed_arg;
};

struct corral_claim; /* opaque */

/* Creates a lock handle without sending any request. path is the znode of the
 * wait queue. options may be NULL for a plain lock. Returns BAD_ARGUMENTS if an
 * argument is invalid. */
CORRAL_SIZED int corral_claim_create(struct corral *client, const char *path,
                                     const struct corral_claim_options *options,
                                     struct corral_claim **claim);
/* NULL is fine. */
CORRAL_API void corral_claim_destroy(struct corral_claim *claim);

/* done: CORRAL_OK: held now. OPERATION_TIMEOUT, LOST (while waiting, too),
 * REVOKED (released while waiting), SESSION_EXPIRED, CLOSING, NO_AUTH and other
 * errors of the servers; BAD_ARGUMENTS: kazoo's node has another number of
 * leases. Returns INVALID_STATE if the claim is held or waiting already. */
CORRAL_API int corral_claim_acquire(struct corral_claim *claim, int wait_ms,
                                    corral_code_fn *done, void *arg);
CORRAL_API int corral_claim_acquire_wait(struct corral_claim *claim,
                                         int wait_ms);
/* Releases the claim, or stops waiting for it. done is called when the node is
 * deleted or the session has ended: others may then hold the claim.
 * INVALID_STATE: neither held nor waiting. */
CORRAL_API int corral_claim_release(struct corral_claim *claim,
                                    corral_code_fn *done, void *arg);
CORRAL_API int corral_claim_release_wait(struct corral_claim *claim);

/* Returns true if the lock is held, without blocking or contacting the servers.
 * If the lock was lost, corral_reason() describes the cause. May be called on
 * any thread. */
CORRAL_API bool corral_claim_held(const struct corral_claim *claim);
/* The fencing token: the czxid of the holder's node. Each later holder gets a
 * larger token. 0 when not held. */
CORRAL_API int64_t corral_claim_token(const struct corral_claim *claim);
/* Copies the name of our node, for logs, into text; "" without one. */
CORRAL_API void corral_claim_node(const struct corral_claim *claim, char *text,
                                  size_t size);

/* Lists the line, holders first: gives names (of nodes) and, for each, a part
 * with path, data, stat, and number: 1 if it holds the claim, 0 if it waits. A
 * node that we may not read has neither data nor stat. The line is empty if
 * path does not exist. */
CORRAL_API int corral_claim_line(struct corral *client, const char *path,
                                 corral_done_fn *done, void *arg);
CORRAL_API int corral_claim_line_wait(struct corral *client, const char *path,
                                      struct corral_result **result);
/* Asks the holder to release: writes to the node of the first in line. Holders
 * that use Corral or Curator are notified. NO_NODE: there is no holder. */
CORRAL_API int corral_claim_revoke(struct corral *client, const char *path,
                                   corral_code_fn *done, void *arg);
CORRAL_API int corral_claim_revoke_wait(struct corral *client,
                                        const char *path);

/* The short forms for a plain lock. */
CORRAL_API int
corral_lock(struct corral *client, const char *path,
            struct corral_claim **lock); /* waits without limit */
/* Releases and frees the lock; LOST: it was lost before. On the client's own
 * thread it does not wait for the servers. */
CORRAL_API int corral_unlock(struct corral_claim *lock);

/* ---- queues ---------------------------------------------------------------
 */

struct corral_queue; /* opaque */

/* path has the layout of kazoo's LockingQueue: items below path/entries, marks
 * of taken ones below path/taken. Smaller priority numbers come first; equal
 * ones are first in, first out. */
CORRAL_API int corral_queue_create(struct corral *client, const char *path,
                                   struct corral_queue **queue);
CORRAL_API void corral_queue_destroy(struct corral_queue *queue);

/* priority: 0 to 999, usually 100. The item is put exactly once. */
CORRAL_API int corral_queue_put(struct corral_queue *queue, const void *data,
                                size_t len, int priority, corral_code_fn *done,
                                void *arg);
CORRAL_API int corral_queue_put_wait(struct corral_queue *queue,
                                     const void *data, size_t len,
                                     int priority);

struct corral_item; /* taken, not finished; opaque */
/* code OK: the item is the caller's until it is finished or returned. Otherwise
 * item is NULL. No other client gets a taken item. It returns to its place when
 * the session ends, or by corral_item_return(). */
typedef void corral_item_fn(void *arg, int code, struct corral_item *item);
CORRAL_API int corral_queue_take(struct corral_queue *queue, int wait_ms,
                                 corral_item_fn *done, void *arg);
CORRAL_API int corral_queue_take_wait(struct corral_queue *queue, int wait_ms,
                                      struct corral_item **item);
/* Counts the items, taken ones included. Gives number; the blocking form
 * returns it, or a negative code. */
CORRAL_API int corral_queue_count(struct corral_queue *queue,
                                  corral_done_fn *done, void *arg);
CORRAL_API int corral_queue_count_wait(struct corral_queue *queue);

CORRAL_API const void *corral_item_data(const struct corral_item *item,
                                        size_t *len);
CORRAL_API const char *corral_item_name(const struct corral_item *item);
/* Deletes a processed item. CORRAL_LOST: the item was no longer ours, and
 * another client may process it or have done so. Always frees the item. */
CORRAL_API int corral_item_finish(struct corral_item *item,
                                  corral_code_fn *done, void *arg);
CORRAL_API int corral_item_finish_wait(struct corral_item *item);
/* Returns the item to its place in the queue, and frees it. */
CORRAL_API int corral_item_return(struct corral_item *item,
                                  corral_code_fn *done, void *arg);
CORRAL_API int corral_item_return_wait(struct corral_item *item);
/* Is the item still ours? Any thread; see Loss. */
CORRAL_API bool corral_item_held(const struct corral_item *item);

/* ---- barriers -------------------------------------------------------------
 */

/* A barrier is up while its node exists. */
CORRAL_API int corral_barrier_raise(struct corral *client, const char *path,
                                    corral_code_fn *done, void *arg);
CORRAL_API int corral_barrier_raise_wait(struct corral *client,
                                         const char *path);
CORRAL_API int corral_barrier_lift(struct corral *client, const char *path,
                                   corral_code_fn *done, void *arg);
CORRAL_API int corral_barrier_lift_wait(struct corral *client,
                                        const char *path);
/* Waits until the barrier is lifted. */
CORRAL_API int corral_barrier_await(struct corral *client, const char *path,
                                    int wait_ms, corral_code_fn *done,
                                    void *arg);
CORRAL_API int corral_barrier_wait(struct corral *client, const char *path,
                                   int wait_ms);

/* A double barrier: count members enter together, and leave together. Node
 * names are those of kazoo and Curator. enter: OK for all when count members
 * are there; OPERATION_TIMEOUT: this member has not entered. */
struct corral_double_barrier; /* opaque */
CORRAL_API int
corral_double_barrier_create(struct corral *client, const char *path, int count,
                             struct corral_double_barrier **barrier);
CORRAL_API void
corral_double_barrier_destroy(struct corral_double_barrier *barrier);
CORRAL_API int
corral_double_barrier_enter(struct corral_double_barrier *barrier, int wait_ms,
                            corral_code_fn *done, void *arg);
CORRAL_API int
corral_double_barrier_enter_wait(struct corral_double_barrier *barrier,
                                 int wait_ms);
CORRAL_API int
corral_double_barrier_leave(struct corral_double_barrier *barrier, int wait_ms,
                            corral_code_fn *done, void *arg);
CORRAL_API int
corral_double_barrier_leave_wait(struct corral_double_barrier *barrier,
                                 int wait_ms);

/* ---- membership -----------------------------------------------------------
 */

/* A member is an ephemeral node with data below the group's path. */
struct corral_member; /* opaque */
/* Joins and stays joined: if the node is deleted while the session lives, it is
 * created again. changed (may be NULL) gets CORRAL_OK after joining,
 * CORRAL_LOST when the membership is lost, and NODE_EXISTS while another
 * session has the name. Any other code (SESSION_EXPIRED, NO_AUTH, ...) is the
 * last one; corral_member_wait() returns it, too. */
CORRAL_API int corral_member_join(struct corral *client, const char *path,
                                  const char *name, const void *data,
                                  size_t len, corral_code_fn *changed,
                                  void *changed_arg,
                                  struct corral_member **member);
/* Waits until the member has joined. */
CORRAL_API int corral_member_await(struct corral_member *member, int wait_ms,
                                   corral_code_fn *done, void *arg);
CORRAL_API int corral_member_wait(struct corral_member *member, int wait_ms);
/* Changes the member's data. Before it has joined, the data is kept until then.
 */
CORRAL_API int corral_member_set(struct corral_member *member, const void *data,
                                 size_t len, corral_code_fn *done, void *arg);
CORRAL_API int corral_member_set_wait(struct corral_member *member,
                                      const void *data, size_t len);
/* Leaves and frees; waits for the servers at most a second when not on the
 * client's thread. NULL is fine. */
CORRAL_API void corral_member_leave(struct corral_member *member);
/* Gives names, sorted, and parts with their data. The group is empty if path
 * does not exist. */
CORRAL_API int corral_members(struct corral *client, const char *path,
                              corral_done_fn *done, void *arg);
CORRAL_API int corral_members_wait(struct corral *client, const char *path,
                                   struct corral_result **result);

/* Reports all members, then each change. After a connection loss it reports the
 * differences. */
enum corral_member_change {
    CORRAL_MEMBER_JOINED,
    CORRAL_MEMBER_LEFT,
    CORRAL_MEMBER_CHANGED, /* its data */
    CORRAL_MEMBERS_KNOWN   /* all first members have been reported */
};
typedef void corral_member_fn(void *arg, enum corral_member_change change,
                              const char *name, const void *data, size_t len);
struct corral_group; /* opaque: a watched group */
/* Starts watching a group. If the group can no longer be watched, the failed
 * callback is called once with an error such as NO_AUTH or SESSION_EXPIRED. No
 * further changes are reported, but the caller must still destroy the group. If
 * failed is NULL, errors are logged instead, and watching resumes when the
 * group becomes readable again. */
CORRAL_API int corral_group_subscribe(struct corral *client, const char *path,
                                      corral_member_fn *fn,
                                      corral_code_fn *failed, void *arg,
                                      struct corral_group **group);
/* Like corral_group_subscribe() with failed set to NULL, but returns NO_AUTH if
 * the client may not read the group. To check the permission, this function
 * waits up to one second for a reply. The check is skipped if the client is not
 * connected or if the function is called on the client's thread. */
CORRAL_API int corral_group_watch(struct corral *client, const char *path,
                                  corral_member_fn *fn, void *arg,
                                  struct corral_group **group);
CORRAL_API void corral_group_destroy(struct corral_group *group);

/* ---- shares of a job -------------------------------------------------------
 */

/* A job has a number of shares (queues, customers, files by their hash), spread
 * evenly over the members that are alive. When a member joins or leaves, as few
 * shares as possible move. Two members never hold the same share. All members
 * must give the same shares. */
struct corral_partition; /* opaque: one member */
enum corral_share_change {
    CORRAL_SHARE_TAKEN, /* ours: begin */
    /* Another member needs the share: finish, then call
     * corral_partition_give(). It is ours until then, without a limit. */
    CORRAL_SHARE_ASKED,
    CORRAL_SHARE_LOST /* not ours any more (see Loss): stop at once */
};
/* share: its number, from 0. */
typedef void corral_share_fn(void *arg, enum corral_share_change change,
                             int share);

struct corral_partition_options {
    int count;                /* of all shares; at most 10,000 */
    const char *const *names; /* their nodes' names; NULL: their numbers */
    const void *data;         /* of our nodes: identifies us to people */
    size_t data_len;
    const struct corral_acl_list *acl; /* NULL: open */
    corral_share_fn *changed;
    /* Called once, after each share's LOST, when the membership has ended:
     * SESSION_EXPIRED, NO_AUTH, ... May be NULL. */
    corral_code_fn *ended;
    void *arg; /* of both */
};

/* Joins until corral_partition_leave(). After a LOST, shares are taken again as
 * soon as a server answers. */
CORRAL_SIZED int
corral_partition_join(struct corral *client, const char *path,
                      const struct corral_partition_options *options,
                      struct corral_partition **partition);
/* Gives up a share after SHARE_ASKED, once the work on it has stopped. done
 * (may be NULL) is called when another member may take it. INVALID_STATE: there
 * was no SHARE_ASKED, or the share is lost. */
CORRAL_API int corral_partition_give(struct corral_partition *partition,
                                     int share, corral_code_fn *done,
                                     void *arg);
/* Any thread, at once, without asking the servers. */
CORRAL_API bool corral_partition_held(const struct corral_partition *partition,
                                      int share);
/* The share's fencing token. Each later holder gets a larger token. 0 when not
 * held. */
CORRAL_API int64_t
corral_partition_token(const struct corral_partition *partition, int share);
/* Gives up all shares and frees. Stop the work on them before. NULL is fine. */
CORRAL_API void corral_partition_leave(struct corral_partition *partition);

/* ---- counter ---------------------------------------------------------------
 */

/* A number in a node's data as decimal text (kazoo's Counter; Curator's with
 * eight bytes where layout says so). Gives the value after adding; add 0 reads.
 * The addition is done once, even if connections break. CONNECTION_LOSS: it is
 * unknown whether it was done, since the session counts as lost or the ACL
 * forbids children. BAD_ARGUMENTS: the sum does not fit. DATA_INCONSISTENCY:
 * the data is not a number. */
typedef void corral_number_fn(void *arg, int code, int64_t value);
CORRAL_API int corral_counter_add(struct corral *client, const char *path,
                                  enum corral_layout layout, int64_t add,
                                  corral_number_fn *done, void *arg);
CORRAL_API int corral_counter_add_wait(struct corral *client, const char *path,
                                       enum corral_layout layout, int64_t add,
                                       int64_t *value);

/* ---- cache -----------------------------------------------------------------
 */

/* A copy of a subtree in memory, kept current by a persistent recursive watch.
 * Servers do not report what such a watch missed, so after a reconnect it asks
 * the history (history.h) which nodes to read again, or reads them all. */
struct corral_cache; /* opaque */
enum corral_cache_change {
    CORRAL_CACHE_ADDED,
    CORRAL_CACHE_CHANGED,
    CORRAL_CACHE_REMOVED,
    CORRAL_CACHE_KNOWN, /* the whole subtree is in memory (again) */
    CORRAL_CACHE_STALE  /* no connection: the copy may be old */
};
typedef void corral_cache_fn(void *arg, enum corral_cache_change change,
                             const char *path, const void *data, size_t len,
                             const struct corral_stat *stat);
/* fn may be NULL. */
CORRAL_API int corral_cache_create(struct corral *client, const char *path,
                                   corral_cache_fn *fn, void *arg,
                                   struct corral_cache **cache);
/* The same after the end of earlier's session, on a new client with the same
 * credentials. It begins with a copy of earlier's nodes, and reports only what
 * has changed since. earlier must still be destroyed. */
CORRAL_API int corral_cache_create_from(struct corral *client,
                                        struct corral_cache *earlier,
                                        corral_cache_fn *fn, void *arg,
                                        struct corral_cache **cache);
CORRAL_API void corral_cache_destroy(struct corral_cache *cache);
/* Waits until the whole subtree is in memory. Fails with NO_AUTH if the client
 * may not read the root of the subtree. After an error such as SESSION_EXPIRED,
 * the cache is no longer updated. */
CORRAL_API int corral_cache_await(struct corral_cache *cache, int wait_ms,
                                  corral_code_fn *done, void *arg);
CORRAL_API int corral_cache_wait(struct corral_cache *cache, int wait_ms);
/* Returns the data, stat and child names of a znode from memory. Fails with
 * NO_NODE if the znode does not exist, INVALID_STATE if the subtree is not in
 * memory yet, or NO_AUTH if the client may not read the root of the subtree.
 * May be called on any thread. */
CORRAL_API int corral_cache_get(const struct corral_cache *cache,
                                const char *path,
                                struct corral_result **result);
CORRAL_API size_t corral_cache_count(const struct corral_cache *cache);

/* ---- functions that read options: as in corral.h ---------------------------
 */

CORRAL_API int
corral_claim_create_sized(struct corral *client, const char *path,
                          const struct corral_claim_options *options,
                          struct corral_claim **claim, size_t size);

CORRAL_API int
corral_partition_join_sized(struct corral *client, const char *path,
                            const struct corral_partition_options *options,
                            struct corral_partition **partition, size_t size);

#ifndef CORRAL_NO_INLINE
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
