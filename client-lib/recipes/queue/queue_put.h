/* Adds items to queues, either singly (queue_put.c) or as part of the
 * application's multi (queue_multi.c). Both are ordered calls
 * (ordered_calls.h), so they keep their place among the client's requests while
 * they prepare the queue (queue_setup.c) or repeat a request.
 * queue_put_ops.c converts their puts to creates.
 *
 * The work continues after the queue handle has been destroyed, and gives up
 * when the client's state becomes LOST. Unless stated otherwise, these
 * functions must be called on the client's thread. */
#ifndef CORRAL_RECIPES_QUEUE_PUT_H
#define CORRAL_RECIPES_QUEUE_PUT_H

#include "client-lib/recipes/common/final_write.h"

/* Limits how often a write is repeated because the queue's znodes changed. */
enum { QUEUE_REPAIRS_MAX = 5 };

/* What a handle knows about the znode `entries`. */
struct queue_target {
    /* The znode's ACL and stat, or NULL if the items get default_acl. */
    struct corral_result *entries;
    struct corral_acl_list acl; /* refers to entries */
    struct corral_stat check;   /* matches while the ACL is unchanged */
    int64_t read_ms;   /* when the znode was read, or 0 if it must be read */
    bool cannot_check; /* the client may not check the znode's stat */
    bool is_checked; /* the multi that is being built needs no further check */
};

/* Sends puts in batches, one batch at a time, or pipelines them. */
struct queue_producer {
    /* The handle's puts whose callbacks are due. Protected by recipe_lock(). */
    struct list calls;
    /* The puts that this producer sends, which can belong to other handles. */
    struct list waiting, sent;
    struct list pipelined; /* the puts that were sent by pipeline_puts() */
    int pipelined_count;
    int pipeline_error; /* the code of the last pipelined put that failed */
    uint64_t pipeline_losses; /* client_losses() when those puts were sent */
    /* When the latest batch was started, and the same for the latest
     * successful batch that began with a put to this handle's queue. */
    int64_t batch_ms, verified_ms;
    uint64_t verified_acl_changes; /* from the call of that put */
    struct retry_writer writer;
    char *receipt;                /* the receipt's path, or NULL */
    uint64_t receipt_expirations; /* client_expirations() at its creation */
    size_t batch_max; /* shrinks to find the put that the servers reject */
    int32_t receipt_version;
    int repairs; /* the repetitions since a put was last completed */
    bool receipt_exists;
    bool busy; /* a request or a callback is in progress */
};

/* ---- queue_setup.c ------------------------------------------------------- */

/* Fills in queue->target, and creates the queue if it does not exist. */
void queue_prepare(struct corral_queue *queue, corral_code_fn *done, void *arg);

/* Creates the missing parent znodes that a take needs. */
void queue_create_take_parents(struct corral_queue *queue, corral_code_fn *done,
                               void *arg);

/* Creates the missing parent znodes, including the parent of the receipts. */
void queue_create_receipt_parents(struct corral_queue *queue,
                                  corral_code_fn *done, void *arg);

/* ---- queue_put_ops.c ----------------------------------------------------- */

/* Validates the data and the priority of a put. Thread-safe. */
int queue_check_put(const void *data, size_t len, int64_t priority);

/* Returns true if a put that was called at called_ms needs no queue_prepare().
 */
bool queue_is_prepared(const struct corral_queue *queue, int64_t called_ms);

/* Sends a multi for an ordered call. The queue of each put must have been
 * prepared. The result can have further parts after those of ops. */
int queue_send_ops(const struct final_write *write, const struct corral_op *ops,
                   size_t count, corral_done_fn *done, void *arg);

/* Returns the index of the first failed operation of a multi, or the number of
 * parts if none failed. */
size_t queue_first_failed_op(const struct corral_result *result);

/* The first failed operation of a multi. A check follows the caller's ops. */
enum queue_failed_op {
    QUEUE_FAILED_OTHER,
    QUEUE_FAILED_PUT,
    QUEUE_FAILED_CHECK
};

/* Handles the failure of queue_send_ops() for one queue among its puts. Returns
 * true if the multi can be repeated after the queue has been prepared again. */
bool queue_handle_stale_target(struct corral_queue *queue,
                               const struct corral_result *result,
                               enum queue_failed_op failed);

/* ---- queue_put.c and queue_multi.c --------------------------------------- */

void queue_producer_init(struct corral_queue *queue, struct corral *client);

/* Calls the callbacks of the handle's pending puts, with CLOSING unless the
 * result is known. */
void queue_abandon_puts(struct corral_queue *queue);

/* Like final_write_multi(), for a multi that contains a put. `blocking` is true
 * if the calling thread waits for the result. Thread-safe. */
int queue_submit_multi(const struct final_write *write, bool blocking,
                       const struct corral_op *ops, size_t count,
                       corral_done_fn *done, void *arg);

/* Implements corral_multi() for a multi that contains a put. Thread-safe. */
int queue_handle_multi(struct corral *client, const struct corral_op *ops,
                       size_t count, corral_done_fn *done, void *arg);

#endif
