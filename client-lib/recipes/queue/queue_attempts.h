/* Counts the attempts to process an item, and moves the item to the queue of
 * failed items. The count is kept in the stat of the entry, so it uses no
 * quota, is invisible to other clients' recipes, and disappears with the entry.
 *
 * The entry's cversion holds the phase of the latest attempt, and whether an
 * earlier attempt has ended in a crash. A multi changes this state by creating
 * and deleting a child, which is called a *step*. A take opens an attempt, a
 * return marks it as returned, and a release makes the entry idle again.
 *
 * The entry's version counts the unsuccessful attempts before the latest one. A
 * take increases it if the entry is not idle, so only a retry rewrites the
 * item's data. An attempt that the take finds open has ended in a crash.
 *
 * If the servers refuse the steps, a take increases the version instead. If
 * they also refuse that write, the queue handle counts in memory.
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

/* Returns true if an earlier attempt has ended in a crash. */
bool queue_attempts_include_crash(const struct corral_item *item);

/* These functions set item->goal for the start and the end of an attempt. The
 * previous goal must have been reached. */
void queue_attempts_open(struct corral_item *item);
void queue_attempts_close(struct corral_item *item, bool failed);

/* Returns true if item->goal requires no further write. */
bool queue_attempts_are_recorded(const struct corral_item *item);

/* Sends the next write toward item->goal. Unless the write is interrupted or
 * the entry has changed, `written` must call queue_attempts_handle_reply(). */
void queue_attempts_write(struct corral_item *item, retry_write_fn *written);
void queue_attempts_handle_reply(struct corral_item *item, bool applied);

/* Moves the entry, and leaves the lock znode in place. After WRITE_INTERRUPTED,
 * the caller must verify the lock, read the entry and try again. */
void queue_attempts_move(struct corral_item *item, retry_write_fn *moved);

/* Calls the queue's `failed` callback, which may destroy the queue. */
void queue_report_failed_item(const struct corral_item *item, int code);

#endif
