/* Counts the deliveries of an item, and moves the item to the queue of failed
 * items. The count is the version of the entry, so it uses no quota, is
 * invisible to other clients' recipes, and disappears with the entry.
 *
 * The item must be locked, and item->entry must contain the entry. The
 * callbacks receive the item as their argument. */
#ifndef CORRAL_RECIPES_QUEUE_ATTEMPTS_H
#define CORRAL_RECIPES_QUEUE_ATTEMPTS_H

#include "client-lib/recipes/queue/queue_item.h"

/* Returns the number of earlier deliveries. */
int64_t queue_attempts_used(const struct corral_item *item);

/* Returns true if this is the last delivery that max_attempts permits. */
bool queue_attempts_are_exhausted(const struct corral_item *item);

/* Counts a delivery on the servers. */
void queue_attempts_count(struct corral_item *item, retry_write_fn *counted);

/* Counts a delivery in the queue handle, if the servers refused to count it. */
void queue_attempts_count_locally(const struct corral_item *item);

/* Moves the entry, and leaves the lock znode in place. After WRITE_INTERRUPTED,
 * the caller must verify the lock, read the entry and try again. */
void queue_attempts_move(struct corral_item *item, retry_write_fn *moved);

/* Calls the queue's `failed` callback, which may destroy the queue. */
void queue_report_failed_item(const struct corral_item *item, int code);

#endif
