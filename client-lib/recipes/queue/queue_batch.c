/* Sends the writes of several items in one multi. queue_batch.h describes the
 * design. */
#include "client-lib/recipes/queue/queue_batch.h"

#include <string.h>

#include "base/mem.h"
#include "client-lib/ordered_calls.h"

enum {
    BATCH_BYTES_MAX = 64 * 1024,
    BATCH_BYTES_MIN = 2 * 1024, /* the lowest limit that adapt_size() sets */
    OP_BYTES = 64 /* the estimated size of an operation without its path */
};

struct batch_member {
    struct corral_item *item; /* referenced */
    size_t first_op, op_count;
};

struct queue_batch {
    const struct queue_batch_type *type;
    struct corral_queue *queue;
    struct retry_writer writer;
    struct batch_member *members;
    struct corral_op *ops; /* valid only until the multi has been sent */
    size_t count, op_count, bytes;
};

static void free_batch(struct queue_batch *batch)
{
    for (size_t i = 0; i < batch->count; i++) {
        recipe_unref(&batch->members[i].item->recipe);
    }
    mem_free(batch->members);
    mem_free(batch->ops);
    mem_free(batch);
}

/* Shrinks the later batches if this one may have exceeded a size limit, which
 * either closes the connection or rejects the multi as a whole. */
static void adapt_size(const struct queue_batch *batch,
                       const struct corral_result *result)
{
    struct queue_batch_sizes *sizes = &batch->queue->batch_sizes;

    if (batch->bytes <= sizes->accepted) {
        return;
    }
    if (result->code == CORRAL_OK) {
        sizes->accepted = batch->bytes;
    } else if (result->parts_count == 0) {
        sizes->limit = max_size(max_size(batch->bytes / 2, BATCH_BYTES_MIN),
                                sizes->accepted);
    }
}

static void repeat_alone(const struct queue_batch *batch,
                         struct corral_item *item)
{
    /* A closing client accepts only the requests that bypass the order. */
    bool was_bypassed = ordered_calls_set_bypass(batch->type->delays_close);

    batch->type->send_alone(item);
    (void)ordered_calls_set_bypass(was_bypassed);
}

static void on_reply(void *arg, enum write_outcome outcome,
                     const struct corral_result *result)
{
    struct queue_batch *batch = arg;
    bool rejected = outcome == WRITE_CERTAIN && result->code != CORRAL_OK;
    struct reason reason = reason_save();

    adapt_size(batch, result);
    for (size_t i = 0; i < batch->count; i++) {
        const struct batch_member *member = &batch->members[i];
        struct corral_item *item = member->item;
        struct corral_result share = {.code = result->code};

        if (item->batch != batch) {
            continue;
        }
        item->batch = NULL;
        item->writer.in_doubt = batch->writer.in_doubt;
        if (result->code == CORRAL_OK &&
            result->parts_count == batch->op_count) {
            share.parts = result->parts + member->first_op;
            share.parts_count = member->op_count;
        }
        reason_restore(&reason);
        if (rejected) {
            repeat_alone(batch, item);
        } else {
            batch->type->on_reply(item, outcome, &share);
        }
    }
    if (rejected) {
        /* A pending refresh shows the queue without the repeated writes. */
        batch->queue->restart_takes(batch->queue);
    }
    if (batch->type->delays_close) {
        ordered_calls_delay_close(batch->writer.client, false);
    }
    free_batch(batch);
}

static int send_batch(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct queue_batch *batch = arg;

    return corral_multi(batch->writer.client, batch->ops, batch->op_count, done,
                        done_arg);
}

/* Returns a batch of the first items, which contains at least one item. */
static struct queue_batch *make_batch(const struct queue_batch_type *type,
                                      struct corral_item *const *items,
                                      size_t count)
{
    struct queue_batch *batch = MEM_NEW(struct queue_batch);
    struct corral_queue *queue = items[0]->queue;
    size_t limit = queue->batch_sizes.limit;

    limit = limit == 0 ? BATCH_BYTES_MAX : limit;
    count = min_size(count, limit / (2 * (size_t)OP_BYTES) + 1);
    *batch = (struct queue_batch){
        .type = type,
        .queue = queue,
        .writer = {.client = queue->recipe.client, .recipe = &queue->recipe},
        .members = MEM_ARRAY(struct batch_member, count),
        .ops = MEM_ARRAY(struct corral_op, count * QUEUE_ITEM_OPS_MAX)};
    while (batch->count < count && batch->bytes < limit) {
        struct corral_item *item = items[batch->count];
        size_t added = type->make_ops(item, batch->ops + batch->op_count);

        recipe_ref(&item->recipe);
        batch->members[batch->count++] =
            (struct batch_member){item, batch->op_count, added};
        while (added-- > 0) {
            batch->bytes +=
                OP_BYTES + strlen(batch->ops[batch->op_count++].path);
        }
    }
    return batch;
}

void queue_batch_write(const struct queue_batch_type *type,
                       struct corral_item *const *items, size_t count)
{
    for (size_t sent = 0; sent < count;) {
        struct queue_batch *batch =
            make_batch(type, items + sent, count - sent);

        sent += batch->count;
        if (batch->count == 1) {
            type->send_alone(batch->members[0].item);
            free_batch(batch);
            continue;
        }
        for (size_t i = 0; i < batch->count; i++) {
            batch->members[i].item->batch = batch;
        }
        if (type->delays_close) {
            ordered_calls_delay_close(batch->writer.client, true);
        }
        retry_write(&batch->writer, WRITE_VERIFIED, send_batch, on_reply,
                    batch);
    }
}
