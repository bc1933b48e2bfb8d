/* Keeps a failing item from affecting other items: decides how long a returned
 * item waits, when a handle stops taking items, and which items it skips.
 *
 * A handle pauses during a retry delay if several items have failed in a row,
 * because the fault is then probably the consumer's. It also pauses around the
 * last attempt of an item whose consumer has crashed before. That item is
 * *isolated*: it is admitted when the running items have ended, and no other
 * item is admitted until it has ended. Both waits are limited, because a job
 * may hang. The limit is short if the application may need another item before
 * it gives up the items it holds, which is assumed once a take is asynchronous
 * or comes from a thread that holds an item. */
#ifndef CORRAL_RECIPES_QUEUE_BACKOFF_H
#define CORRAL_RECIPES_QUEUE_BACKOFF_H

#include "client-lib/recipes/queue/queue_item.h"

/* Counts a returned item as a failure of its consumer. Returns the time for
 * which the item must stay locked, or 0 if there is no delay. */
int queue_backoff_count_return(const struct corral_item *item);

/* Removes an item from queue->delayed_items. */
void queue_backoff_end_delay(struct corral_item *item);

/* Ends a series of failures, because an item has been finished. */
void queue_backoff_count_finish(struct corral_queue *queue);

/* Returns the reason why the takes must not lock entries, or NULL. */
const char *queue_backoff_pause_reason(const struct corral_queue *queue);

/* Shortens the isolations if a new take may be part of a batch. */
void queue_backoff_note_take(const struct queue_take *take);

enum admission {
    ADMISSION_GRANTED, /* the item is running, and may be delivered */
    ADMISSION_DELAYED, /* keep the item locked until queue_item_resume() */
    ADMISSION_REFUSED  /* unlock the item, because another one is isolated */
};

/* Decides whether the next attempt of a locked item may start. */
enum admission queue_backoff_admit(struct corral_item *item);

/* Notes that an item no longer runs or waits for admission. */
void queue_backoff_dismiss(struct corral_item *item);

/* Adds an entry whose read has failed with code to queue->unreadable. Returns
 * false if the take must receive the error instead. */
bool queue_skip_unreadable(const struct corral_item *item, int code);

/* If no further entry can be skipped, forgets the skipped entries that are not
 * in the view, which must have just been refreshed. */
void queue_forget_removed_entries(struct corral_queue *queue);

#endif
