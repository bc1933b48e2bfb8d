/* Moves a failed item back to its queue. */
#ifndef CORRAL_ADMIN_REQUEUE_H
#define CORRAL_ADMIN_REQUEUE_H

#include <corral/corral.h>

/* Moves QUEUE/failed/entries/NAME to QUEUE/entries in one transaction, with its
 * data, priority and ACL. The new item has used no attempts. The result's
 * `path` is the path of the new item.
 *
 * After an error, corral_reason() explains the cause unless it is empty. The
 * call can be repeated after any error, because it fails with NO_NODE once the
 * item has moved. */
int requeue_item(struct corral *client, const char *queue, const char *name,
                 corral_done_fn *done, void *arg);
int requeue_item_wait(struct corral *client, const char *queue,
                      const char *name, struct corral_result **result);

#endif
