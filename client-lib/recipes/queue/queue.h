/* Internal interface of the queue recipe. queue.c manages the handle,
 * queue_setup.c creates the parent znodes, and queue_put.h describes how items
 * are added. queue_take.c finds items for
 * pending take calls in a sorted view of the queue (queue_view.h), tickets
 * divide the items among the consumers (queue_tickets.h), and queue_item.c
 * locks, finishes and returns one item.
 *
 * A queue has these znodes under its path. The first two match kazoo's
 * LockingQueue.
 *
 *     entries/entry-PPP-NNNNNNNNNN  an item (persistent)
 *     taken/entry-PPP-NNNNNNNNNN    the lock on a taken item (ephemeral)
 *     puts/ID                       a producer's receipt, whose version counts
 *                                   the batches it has written (ephemeral)
 *     waiting/take-ID-NNNNNNNNNN    the ticket of a take (ephemeral)
 *     failed                        the queue of failed items
 *
 * Everything here is used only on the client's thread. */
#ifndef CORRAL_RECIPES_QUEUE_H
#define CORRAL_RECIPES_QUEUE_H

#include "client-lib/recipes/common/retry.h"
#include "client-lib/recipes/queue/queue_put.h"
#include "client-lib/recipes/queue/queue_tickets.h"
#include "client-lib/recipes/queue/queue_view.h"

/* A pending corral_queue_take() call. */
struct queue_take {
    struct list link;
    struct corral_queue *queue;
    struct corral_item *item; /* the item being locked for this call, or NULL */
    struct queue_ticket *ticket; /* the ticket used to lock item, or NULL */
    bool is_waiting;             /* the call is in takes_waiting */
    bool needs_refresh; /* no refresh has started since it began to wait */
    bool last_attempt;  /* wait_ms has elapsed */
    bool blocking;      /* corral_interrupt() applies to the call */
    pthread_t thread;   /* the calling thread */
    int wait_ms;
    int64_t due_ms; /* the deadline, or INT64_MAX if there is none */
    int64_t end_ms; /* the latest deadline of the last attempt */
    int code;       /* the result to pass to done */
    corral_item_fn *done;
    void *arg;
};

/* The outcome of an attempt to lock an entry. */
struct queue_lock_result {
    int code;
    bool no_parent; /* the `taken` znode is missing */
    /* The error that prevented the multi from deleting the take's ticket, so
     * that the attempt continued without it, or OK. */
    int ticket_code;
};

/* The known limits on the size of a handle's batches (queue_batch.h), in
 * estimated bytes. */
struct queue_batch_sizes {
    size_t accepted; /* the largest batch that has succeeded */
    size_t limit;    /* 0 unless a batch may have been too large */
};

struct corral_queue {
    struct recipe recipe;
    char *path, *entries, *taken, *puts, *waiting_path;
    struct corral_queue_options options;
    int making; /* 1 while parent znodes are being created for the takes */
    struct list counts; /* the pending corral_queue_count() calls */
    struct queue_target target;
    struct queue_producer producer;

    /* Consumer state. The items report to the takes with two callbacks. */
    void (*handle_lock_result)(struct queue_take *take,
                               const struct queue_lock_result *result);
    void (*restart_takes)(struct corral_queue *queue);
    struct list takes_waiting, takes_locking, takes_done;
    size_t waiting_count;    /* the length of takes_waiting */
    atomic_int posted_takes; /* the calls that are not in a list yet */
    /* The items whose finish has been called but has not started. Protected by
     * recipe_lock(). */
    struct corral_item **finishing;
    size_t finishing_count, finishing_capacity;
    struct queue_batch_sizes batch_sizes;
    uint64_t lock_id[2]; /* the ID of the next lock; starts at a random value */
    struct recipe_timer take_due, take_poll;
    struct queue_view view;
    bool stale; /* the waiting takes need another refresh of the view */
    struct queue_tickets tickets;
    int contended_takes; /* the number of upcoming takes that use a ticket */
    /* The latest refresh found free entries, but only for other consumers. */
    bool saw_reserved_entry;
    bool poll_is_set, poll_is_early; /* the state of take_poll */
    /* The number of abandoned items that may still be locked. Takes wait for
     * these items, because skipping them would break the order. */
    size_t unsettled_items;
    struct list parked_items; /* the failed items that could not be moved */
    struct local_attempts *local_attempts; /* see queue_attempts.c */
    /* The returned items that stay locked for their retry delay. */
    struct list delayed_items;
    /* The number of returns since the latest finish, and the names of the first
     * few returned items. */
    int failures;
    struct queue_set failing;
    /* The number of items that have been admitted (see queue_backoff.h), and
     * that the application has not given up yet. */
    size_t running;
    pthread_t *holders; /* the thread that has taken each of those items */
    size_t holders_capacity;
    /* The application may need another item before it gives up an item. */
    bool may_batch;
    struct corral_item *isolated; /* runs alone or waits to do so, or NULL */
    /* The start of the wait for the running items, or 0. */
    int64_t drain_start_ms;
    struct recipe_timer resume_timer; /* continues the takes after a pause */
    /* The entries that the takes skip until the timer runs. */
    struct queue_set unreadable;
    struct recipe_timer unreadable_timer;
};

/* Returns OK if a call may proceed, LOST while the session is presumed lost, or
 * the error that has ended the session. */
int queue_check_session(const struct corral *client);

/* Checks a listing of the queue's path. Refuses the path of a queue whose items
 * are direct children, because its consumers would receive this recipe's parent
 * znodes as items. A path that the client may not list is accepted. */
int queue_check_layout(const struct corral_result *listing);

/* Creates the queue's missing parent znodes, and then resumes the pending
 * takes. Fails them if the path belongs to another kind of queue. */
void queue_create_parents(struct corral_queue *queue);

/* Returns true if the server has hidden a password hash in the result's ACL. A
 * copy of such an ACL would lock its users out. */
bool queue_acl_is_masked(const struct corral_result *result);

void queue_consumer_init(struct corral_queue *queue);

/* Handles any state of the client other than CONNECTED. */
void queue_consumer_handle_disconnect(struct corral_queue *queue);

/* Advances the pending takes: refreshes the view, or waits for an entry. */
void queue_serve_pending_takes(struct corral_queue *queue);

/* Makes the waiting takes read the queue again. */
void queue_restart_takes(struct corral_queue *queue);

/* Fails the blocking takes of a queue with INTERRUPTED. */
void queue_interrupt_takes(void *recipe);

/* Fails all pending takes with code. If code is LOST, the takes that wait for a
 * session renewal remain. */
void queue_fail_pending_takes(struct corral_queue *queue, int code);
void queue_consumer_shutdown(struct corral_queue *queue);
void queue_consumer_deinit(struct corral_queue *queue);

/* Sets take->item to a new item for the named entry, which the caller must pass
 * to queue_items_try_lock(). */
void queue_item_create(struct queue_take *take, const char *name);

/* Tries to lock new items, and reports each outcome to
 * queue->handle_lock_result. The multi that creates a lock also deletes
 * take->ticket, if there is one. */
void queue_items_try_lock(struct corral_item *const *items, size_t count);

/* Returns true if the client is connected, and has verified on this connection
 * that the item's lock znode is its own. A successor's lock znode has the same
 * name and version, so a write cannot tell the two apart. If item->unwatched is
 * true, the write must also check the czxid. Thread-safe. */
bool queue_item_is_verified(const struct corral_item *item);

/* Writes an operation that fails unless the lock znode is the item's own, with
 * which a write needs no verification. The operation refers to *stat. Returns
 * false if the server does not support the operation. Thread-safe. */
bool queue_item_make_lock_check(const struct corral_item *item,
                                struct corral_stat *stat, struct corral_op *op);

enum { QUEUE_FINISH_OPS = 2 };

/* Writes the operations that finish an item. The lock znode is deleted first.
 * If that operation fails, this client no longer held the item. Thread-safe. */
void queue_item_make_finish_ops(const struct corral_item *item,
                                struct corral_op ops[QUEUE_FINISH_OPS]);

/* Detaches an item from a corral_queue_take() call that was canceled. If the
 * attempt to lock the item still succeeds, the item is returned to the
 * queue. */
void queue_item_detach(struct corral_item *item);

/* Continues the take of an item that waits for the handle's other items. */
void queue_item_resume(struct corral_item *item);

/* Unlocks the failed items that could not be moved, and the delayed items. */
void queue_release_kept_items(struct corral_queue *queue);

/* The ways in which the application can give up an item. */
enum item_disposal {
    DISPOSE_FINISH,
    DISPOSE_RETURN,
    DISPOSE_RETURN_BLOCKING, /* corral_interrupt() ends the retry delay */
    DISPOSE_RETURN_AT_ONCE,  /* uses an attempt, but has no retry delay */
    DISPOSE_RELEASE,         /* uses no attempt */
    DISPOSE_FAIL
};

/* Implements the public functions that give up an item. Thread-safe. */
int queue_item_dispose(struct corral_item *item, enum item_disposal disposal,
                       corral_code_fn *done, void *arg);

#endif
