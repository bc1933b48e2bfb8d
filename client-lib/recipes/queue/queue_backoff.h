/* Decides how long a consumer waits before it tries an item again, after it has
 * returned the item or could not read it. */
#ifndef CORRAL_RECIPES_QUEUE_BACKOFF_H
#define CORRAL_RECIPES_QUEUE_BACKOFF_H

#include "client-lib/recipes/queue/queue_item.h"

/* Counts a returned item as a failure of its consumer. Returns the time for
 * which the item must stay locked, or 0 if there is no delay. */
int queue_backoff_count_return(const struct corral_item *item);

/* Adds an entry whose read has failed with code to queue->unreadable. Returns
 * false if the take must receive the error instead. */
bool queue_skip_unreadable(const struct corral_item *item, int code);

/* If no further entry can be skipped, forgets the skipped entries that are not
 * in the view, which must have just been refreshed. */
void queue_forget_removed_entries(struct corral_queue *queue);

#endif
