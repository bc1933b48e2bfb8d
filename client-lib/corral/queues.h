/* Declares work queues. Include recipes.h, whose rules apply to these recipes.
 */
#ifndef CORRAL_QUEUES_H
#define CORRAL_QUEUES_H

#include <corral/corral.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- queues -------------------------------------------------------------- */

/* Creates a queue handle without sending any request. The queue uses the layout
 * of kazoo's LockingQueue, with items under `path/entries` and the locks of
 * taken items under `path/taken`. Items with smaller priority numbers are
 * delivered first. Items with equal priority are delivered in FIFO order.
 * Concurrent takes can deviate slightly from both rules. */
CORRAL_API int corral_queue_create(struct corral *client, const char *path,
                                   struct corral_queue **queue);

/* Reports an item that has used its max_attempts or was passed to
 * corral_item_fail(). `name` is the item's original name. If code is OK, the
 * item has moved to the queue `path/failed` under a new name.
 *
 * Otherwise, code explains why the move failed, for example because of a full
 * disk. The queue handle keeps the item locked, so that consumers skip the
 * item, and retries the move. A move that exceeds the request size limit is not
 * retried, so that item stays locked until you destroy the queue handle or the
 * session ends.
 *
 * The callback also reports each unreadable item that is skipped, with the code
 * NO_AUTH, or MARSHALLING_ERROR if it exceeds the server's replySizeMax. */
typedef void corral_item_failed_fn(void *arg, int code, const char *name);

struct corral_queue_options {
    /* If positive, an item that has been returned or lost this many times moves
     * atomically to the ordinary queue `path/failed`, with the same data,
     * priority and ACL. Use the same limit for all consumers, because consumers
     * without a limit do not count attempts. The limit also enables the retry
     * delay and skip_unreadable.
     *
     * An attempt is recorded in the item's znode when the item is taken, so it
     * counts even if the consumer crashes. If a full disk or an ACL prevents
     * that write, this handle counts the attempt in memory, and other consumers
     * do not see it.
     *
     * If an attempt has ended in a crash, the item's last attempt runs alone.
     * The handle first waits for the items that it has delivered, and then
     * delivers no other item during that attempt. Each wait is limited to one
     * hour. The limit is one minute once a take is asynchronous or comes from a
     * thread that holds an item, because the items may then be waiting for that
     * take. A larger retry_delay_max_ms raises both limits.
     *
     * To move an item that has a digest ACL, the consumer needs the ADMIN
     * permission on the item, because the servers otherwise hide the password
     * hashes that must be copied. The first move copies the ACLs of the queue's
     * own znodes in the same way. Without that permission, the `failed`
     * callback receives NO_AUTH. */
    int max_attempts;
    int finish_after_lost;         /* ignored */
    corral_item_failed_fn *failed; /* may be NULL */
    void *failed_arg;
    /* The time for which corral_item_return() keeps the item locked, so that a
     * brief failure of another service does not use up its attempts. The
     * default is 5 seconds with max_attempts, and otherwise no delay. If three
     * different items have been returned since the handle last finished an
     * item, the handle also takes no other item during the delay.
     *
     * The delay starts at retry_delay_ms. It doubles with each further attempt
     * of the item, or with each further return since this handle last finished
     * an item, whichever number is larger. It never exceeds retry_delay_max_ms,
     * which defaults to six times retry_delay_ms. */
    int retry_delay_ms;
    int retry_delay_max_ms;
    /* If this field or max_attempts is not 0, the handle leaves an item that
     * this client may not read to other consumers, and tries it again within 30
     * seconds. Otherwise, or if the handle is already skipping 100 items, the
     * take fails with NO_AUTH. */
    int64_t skip_unreadable;
};

/* Like corral_queue_create(), but with options, which are copied. */
CORRAL_SIZED int corral_queue_open(struct corral *client, const char *path,
                                   const struct corral_queue_options *options,
                                   struct corral_queue **queue);

/* Frees a queue handle, and fails its pending calls with CLOSING. The items
 * remain on the servers. Pending puts are still sent, although you do not learn
 * their results. Accepts NULL. */
CORRAL_API void corral_queue_destroy(struct corral_queue *queue);

/* Adds an item to the queue. The library retries after a disconnection, but
 * never adds the item twice. priority ranges from 0 (delivered first) to 999.
 * By convention, ordinary items use 100.
 *
 * A put is executed in order with the client's other requests. Later requests
 * wait for an asynchronous put, and fail if the put fails in an outage.
 * corral_close() also waits, up to its time limit. Consecutive puts are sent in
 * batches. Puts that alternate with other requests are pipelined instead. If
 * the servers reject a pipelined put, the puts that were already sent after it
 * fail with the same code.
 *
 * The item gets the client's default_acl if that is set, and otherwise the ACL
 * of `path/entries`. Copying that ACL requires the READ permission, or ADMIN
 * for a digest ACL. Without the permission, the call fails with NO_AUTH. With
 * ZooKeeper servers or no_replay, items can still get the old ACL for up to a
 * second after the ACL has changed.
 *
 * If the client's state becomes LOST, the call fails with either
 * CONNECTION_LOSS (the item may have been added) or CORRAL_LOST (the item was
 * definitely not added). Before the client's first connection, the call fails
 * with CORRAL_LOST within one session timeout.
 *
 * To add an item within corral_multi() or corral_guarded_multi(), use an
 * operation of the type CORRAL_OP_PUT, and set its data, len, create.queue and
 * create.priority. The `path` in its result ends with the item's name. A
 * missing queue is created first, even if the multi fails. Like any multi, the
 * call is not retried after CONNECTION_LOSS. */
CORRAL_API int corral_queue_put(struct corral_queue *queue, const void *data,
                                size_t len, int priority, corral_code_fn *done,
                                void *arg);
CORRAL_API int corral_queue_put_wait(struct corral_queue *queue,
                                     const void *data, size_t len,
                                     int priority);

struct corral_item; /* an opaque handle for an item taken from a queue */

/* Receives the result of corral_queue_take(). If code is OK, the caller owns
 * item and must pass it to corral_item_finish(), corral_item_return(),
 * corral_item_release() or corral_item_fail(). Otherwise, item is NULL. */
typedef void corral_item_fn(void *arg, int code, struct corral_item *item);

/* Takes the next available item, waiting up to wait_ms for one. No other client
 * can take the item while the caller holds it. The item goes back to its
 * position in the queue if the session ends or corral_item_return() is called.
 * A handle's pending takes share a transaction, but succeed or fail separately.
 *
 * After wait_ms has elapsed, the call checks the queue one last time, so it can
 * exceed wait_ms. Errors include:
 *
 * - OPERATION_TIMEOUT: the last check found no available item, or the handle
 *   is paused (see max_attempts and retry_delay_ms).
 * - CONNECTION_LOSS: a positive wait_ms has elapsed, and the last check failed
 *   because the client was disconnected or a reply took more than 2 seconds.
 * - LOST: the client's state is or became LOST. With renew_session and a
 *   nonzero wait_ms, the call keeps waiting instead.
 * - INTERRUPTED: corral_interrupt() stopped the blocking form. */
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
 * data is valid until you give up the item. */
CORRAL_API const void *corral_item_data(const struct corral_item *item,
                                        size_t *len);

/* Returns the name of an item's znode. The string is valid until you give up
 * the item. */
CORRAL_API const char *corral_item_name(const struct corral_item *item);

/* Returns the number of this attempt, starting at 1. Returns 0 if the queue
 * handle has no max_attempts, or an error code for an invalid item. */
CORRAL_API int corral_item_attempt(const struct corral_item *item);

/* Deletes a processed item from the queue, and frees the handle regardless of
 * the outcome. Fails with CORRAL_LOST if the session has expired, the item's
 * znode has been deleted, or another client holds the item. Another client may
 * then process the item, or may already have done so. A handle's pending
 * finishes share a transaction, but succeed or fail separately.
 *
 * An item stays locked during an outage that the session survives, so you can
 * finish it even though corral_item_held() has become false. If the client's
 * state is or becomes LOST, the result is CONNECTION_LOSS, and the library
 * finishes the item in the background if the session survives. In the LOST
 * state, the call fails immediately. */
CORRAL_API int corral_item_finish(struct corral_item *item,
                                  corral_code_fn *done, void *arg);
CORRAL_API int corral_item_finish_wait(struct corral_item *item);

/* Puts an item back at its position in the queue, and frees the handle. An item
 * that has used its max_attempts moves to the queue `path/failed` instead.
 *
 * The call completes after the retry delay, which applies to a last attempt
 * only if it pauses the handle (see retry_delay_ms). Destroying the queue
 * handle ends the delay, and corral_interrupt() ends the delay of the blocking
 * form. In both cases, the item is returned and the call succeeds.
 *
 * If the client's state is or becomes LOST, the call fails immediately with
 * CORRAL_LOST, and the library returns the item in the background. */
CORRAL_API int corral_item_return(struct corral_item *item,
                                  corral_code_fn *done, void *arg);
CORRAL_API int corral_item_return_wait(struct corral_item *item);

/* Like corral_item_return(), but uses no attempt and has no delay. Call this
 * function if the job has not failed, for example because the worker is
 * stopping. The attempt still counts if the session ends first, if a server's
 * disk is full, or if the client lacks the CREATE and DELETE permissions on the
 * item. */
CORRAL_API int corral_item_release(struct corral_item *item,
                                   corral_code_fn *done, void *arg);
CORRAL_API int corral_item_release_wait(struct corral_item *item);

/* Moves an item that can never succeed to the queue `path/failed`, and frees
 * the handle. The queue does not need max_attempts. If the servers reject the
 * move, the call fails, and the queue handle keeps the item locked as described
 * for corral_item_failed_fn.
 *
 * Fails with CORRAL_LOST if the caller no longer held the item. The result is
 * the same if the client's state is or becomes LOST, in which case the item may
 * either move or be delivered again. */
CORRAL_API int corral_item_fail(struct corral_item *item, corral_code_fn *done,
                                void *arg);
CORRAL_API int corral_item_fail_wait(struct corral_item *item);

/* Returns true if the caller still holds the item (see "Loss of ownership"
 * in recipes.h). So that short jobs need no watches, the deletion of the item
 * or of its lock may go unnoticed for the first 250 ms. Even then, a finish
 * cannot delete an item that another client holds. Thread-safe. */
CORRAL_API bool corral_item_held(const struct corral_item *item);

/* ---- functions that take the size of their options (see corral.h) -------- */

CORRAL_API int
corral_queue_open_sized(struct corral *client, const char *path,
                        const struct corral_queue_options *options,
                        struct corral_queue **queue, size_t size);

#ifndef CORRAL_NO_INLINE
CORRAL_SIZED int corral_queue_open(struct corral *client, const char *path,
                                   const struct corral_queue_options *options,
                                   struct corral_queue **queue)
{
    return corral_queue_open_sized(client, path, options, queue,
                                   sizeof(*options));
}
#endif

#ifdef __cplusplus
}
#endif

#endif
