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
    ITEM_MOVE,   /* move the entry to the queue of failed items */
    ITEM_PARKED, /* keep the lock until the move is retried */
    ITEM_RELEASE /* delete the lock znode */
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
    struct retry *reading;
    struct recipe_timer timer;   /* unlocks the item, or retries a move */
    struct corral_result *entry; /* the result of reading the entry, or NULL */
    int64_t czxid;               /* the czxid of the entry when it was locked */
    enum item_disposal disposal; /* valid after ITEM_HELD */
    corral_code_fn *done;        /* the callback of the pending disposal */
    void *arg;

    struct queue_lock_result lock_result;
    struct recipe_watch *lock_watch;
    atomic_bool locked;     /* the lock znode belongs to this handle */
    atomic_bool unverified; /* the lock znode must be read again */
    atomic_int loss;        /* the cause for recipe_set_lost_error(), or OK */
    /* The czxid of the lock znode, or 0 if the server cannot check it. */
    _Atomic int64_t lock_czxid;
    bool session_ended;
    bool unlocking; /* the lock znode is being deleted */
    bool unsettled; /* the item is included in queue->unsettled_items */

    /* The remaining fields are used only for items that fail. */
    int attempt;
    bool attempt_recorded;   /* a reply has settled the count of this attempt */
    int64_t counted_version; /* the entry's version with this attempt, or 0 */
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

#endif
