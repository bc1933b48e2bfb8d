/* The state of a queue item. queue_item.c describes the steps. */
#ifndef CORRAL_RECIPES_QUEUE_ITEM_H
#define CORRAL_RECIPES_QUEUE_ITEM_H

#include "client-lib/recipes/queue/queue.h"

enum item_step {
    ITEM_LOCK,   /* create the lock znode if the entry still exists */
    ITEM_FIND,   /* find out whether an interrupted write created the lock */
    ITEM_READ,   /* read the entry, and count the attempt */
    ITEM_HELD,   /* wait for the application to finish or return the item */
    ITEM_FINISH, /* delete the lock znode and the entry */
    ITEM_DELAY,  /* keep the lock of a returned item for the retry delay */
    ITEM_RECORD, /* record the end of the attempt in the entry */
    ITEM_MOVE,   /* move the entry to the queue of failed items */
    ITEM_PARKED, /* keep the lock until the move is retried */
    ITEM_RELEASE /* delete the lock znode */
};

/* The part of an entry's stat that records attempts. See queue_attempts.h. */
struct entry_counters {
    int64_t version;
    uint32_t steps; /* half of the cversion */
    bool untouched; /* no step has been taken since the znode was created */
};

struct corral_item {
    struct recipe recipe;
    struct corral_queue *queue; /* referenced, but possibly destroyed */
    struct queue_take *take; /* the take call waiting for this item, or NULL */
    char *path, *lock_node;
    char *ticket; /* the path of the ticket to delete when locking, or NULL */
    char id[RECIPE_ID_SIZE]; /* the unique ID stored in the lock znode */
    enum item_step step;
    struct retry_writer writer;
    struct queue_batch *batch; /* contains the pending write, or NULL */
    struct retry *reading;
    struct recipe_timer timer;      /* starts entry_watch, or ends a delay */
    struct recipe_timer lock_timer; /* starts lock_watch */
    struct corral_result *entry; /* the result of reading the entry, or NULL */
    int64_t czxid;               /* the czxid of the entry when it was locked */
    enum item_disposal disposal; /* valid after ITEM_HELD */
    corral_code_fn *done;        /* the callback of the pending disposal */
    void *arg;

    struct queue_lock_result lock_result;
    struct recipe_watch *lock_watch, *entry_watch;
    atomic_bool locked;     /* the lock znode belongs to this handle */
    atomic_bool unverified; /* the lock znode must be read again */
    /* The lock znode has not been read since it was created, so a write must
     * check its czxid or read it first. */
    atomic_bool unwatched;
    atomic_int loss; /* the cause for recipe_set_lost_error(), or OK */
    /* The czxid of the lock znode, or 0 if the server cannot check it. */
    _Atomic int64_t lock_czxid;
    struct corral_stat lock_stat; /* the data of the finish's check */
    bool session_ended;
    bool unlocking;   /* the lock znode is being deleted */
    bool unsettled;   /* the item is included in queue->unsettled_items */
    bool running;     /* the item is included in queue->running */
    pthread_t holder; /* the thread that has taken the item, if it is running */

    int attempt;
    /* The entry's counters as last seen, and the values to be written. */
    struct entry_counters counters, goal;
    bool attempt_open; /* the entry's state must be reset after this attempt */

    /* The remaining fields are used only for items that fail. */
    struct corral_result *acl; /* the ACL that a move is copying */
    int parent; /* the parent of failed items that a move is creating */
    retry_write_fn *moved;
    int failed_moves;
    struct list link; /* in queue->parked_items or queue->delayed_items */
};

/* Returns OK if a write may rely on the latest read of the lock znode. */
static inline int queue_item_check_verified(const struct corral_item *item)
{
    reason_set("");
    return item->unverified ? CORRAL_CONNECTION_LOSS : CORRAL_OK;
}

/* ---- queue_item.c -------------------------------------------------------- */

/* Completes the pending take, finish or return, if there is one. A take
 * continues with another item if code is NODE_EXISTS or NO_NODE. */
void queue_item_notify(struct corral_item *item, int code);

/* Makes the queue's takes wait until the item has been destroyed. */
void queue_item_mark_unsettled(struct corral_item *item);

/* Destroys an item that has no lock znode. The caller must hold a reference. */
void queue_item_destroy(struct corral_item *item, int code);

/* Deletes the lock znode if the item has one, and then destroys the item. */
void queue_item_discard(struct corral_item *item);

/* Completes the pending call, and discards the item in the background. */
void queue_item_abandon(struct corral_item *item, int code);

/* Reads the stat of the item's entry. This function is a retry_send_fn. */
int queue_item_send_exists(void *arg, corral_done_fn *done, void *done_arg);

/* Frees item->entry, so that the current step reads the entry again. */
void queue_item_forget_entry(struct corral_item *item);

/* Reads the entry, and then advances the item. */
void queue_item_read_entry(struct corral_item *item);

/* Returns true if a read shows that the entry was deleted or replaced. */
bool queue_item_is_entry_gone(const struct corral_item *item,
                              const struct corral_result *result);

/* Suspends the current step until the lock znode has been read again. The sync
 * keeps a lagging server from showing a lock znode that has been deleted. */
void queue_item_verify_lock(struct corral_item *item);

/* Continues the current step, unless the step is waiting for a reply. */
void queue_item_advance(struct corral_item *item);

/* Handles the LOST state. */
void queue_item_handle_lost_session(struct corral_item *item);

/* ---- queue_item_finish.c ------------------------------------------------- */

/* Schedules the finish of an item, together with the handle's other finishes
 * that have not started. Thread-safe. */
void queue_item_post_finish(struct corral_item *item);

/* Deletes the entry, unless another client holds the item. */
void queue_item_continue_finish(struct corral_item *item);

/* ---- queue_item_return.c ------------------------------------------------- */

/* Moves the entry to the queue of failed items, and unlocks the item. */
void queue_item_continue_move(struct corral_item *item);

/* Sends the next write toward item->goal, and then advances the item. */
void queue_item_record(struct corral_item *item);

/* Completes the writes of the take, closes the attempt and unlocks the item. */
void queue_item_continue_record(struct corral_item *item);

/* Forgets any interrupted write of the take. */
void queue_item_reset_writer(struct corral_item *item);

/* Gives up an item that has not been finished, after any retry delay. */
void queue_item_put_back(struct corral_item *item);

#endif
