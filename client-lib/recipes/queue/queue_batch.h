/* Combines the writes that lock or finish several items into one multi.
 *
 * A batch only saves requests. Each item receives the result that its own multi
 * would have had. If the servers reject a batch, nothing has been applied, so
 * each item repeats its write alone. One item therefore cannot fail the others,
 * and the exemption of a single lock from quotas and full disks still applies.
 *
 * A batch never waits for more items. It has the policy WRITE_VERIFIED. These
 * functions must be called on the client's thread. */
#ifndef CORRAL_RECIPES_QUEUE_BATCH_H
#define CORRAL_RECIPES_QUEUE_BATCH_H

#include "client-lib/recipes/queue/queue_item.h"

enum { QUEUE_ITEM_OPS_MAX = 3 };

struct queue_batch_type {
    /* Writes the operations of one item, and returns their number. */
    size_t (*make_ops)(struct corral_item *item,
                       struct corral_op ops[QUEUE_ITEM_OPS_MAX]);
    /* Receives the item and its share of the result, unless the servers have
     * rejected the batch. */
    retry_write_fn *on_reply;
    /* Sends the write of one item without a batch. */
    void (*send_alone)(struct corral_item *item);
    /* If true, corral_close() waits until the writes of a rejected batch have
     * been repeated. send_alone must then run no callback. */
    bool delays_close;
};

/* Sends the writes of one handle's items in order, and copies the array.
 * item->batch is set while a batch is pending. An item can clear that field to
 * ignore the result. */
void queue_batch_write(const struct queue_batch_type *type,
                       struct corral_item *const *items, size_t count);

#endif
