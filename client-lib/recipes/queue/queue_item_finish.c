/* Finishes items, by deleting their entries and their lock znodes. */
#include "base/mem.h"
#include "client-lib/recipes/queue/queue_batch.h"

/* If the lock znode is gone, the multi first creates that znode, which proves
 * that no other client holds the item. */
static size_t make_ops(struct corral_item *item,
                       struct corral_op ops[QUEUE_ITEM_OPS_MAX])
{
    size_t count = 0;

    if (!item->locked) {
        ops[count++] = (struct corral_op){.type = CORRAL_OP_CREATE,
                                          .path = item->lock_node,
                                          .data = "",
                                          .create.kind = CORRAL_EPHEMERAL};
    } else if (item->unwatched) {
        (void)queue_item_make_lock_check(item, &item->lock_stat, &ops[count++]);
    }
    queue_item_make_finish_ops(item, ops + count);
    return count + QUEUE_FINISH_OPS;
}

static int send_finish(void *arg, corral_done_fn *done, void *done_arg)
{
    struct corral_item *item = arg;
    struct corral_op ops[QUEUE_ITEM_OPS_MAX];
    size_t count = make_ops(item, ops);
    int code = queue_item_check_verified(item);

    return code != CORRAL_OK
               ? code
               : corral_multi(item->recipe.client, ops, count, done, done_arg);
}

static void on_finish_reply(void *arg, enum write_outcome outcome,
                            const struct corral_result *result)
{
    struct corral_item *item = arg;
    int code = result->code;

    /* After a failed check, the item can still be finished if no other client
     * has locked it. */
    if (outcome == WRITE_INTERRUPTED ||
        (item->unwatched && code != CORRAL_OK && !recipe_session_ended(code))) {
        queue_item_verify_lock(item);
    } else if (code == CORRAL_SESSION_EXPIRED) {
        queue_item_destroy(item, recipe_set_lost_error(code));
    } else if (code == CORRAL_OK || recipe_session_ended(code)) {
        queue_item_destroy(item, code);
    } else {
        bool lost = code == CORRAL_NO_NODE || code == CORRAL_BAD_VERSION ||
                    code == CORRAL_NODE_EXISTS;

        atomic_store(&item->unverified, true);
        queue_item_abandon(item,
                           lost ? recipe_set_lost_error(CORRAL_NO_NODE) : code);
    }
}

/* Handles the check of a lost item's entry. If a finish was interrupted, a
 * missing entry means that the finish succeeded. */
static void on_lost_entry(void *arg, const struct corral_result *result)
{
    struct corral_item *item = arg;
    bool gone = queue_item_is_entry_gone(item, result);

    if (gone && item->writer.in_doubt) {
        queue_item_abandon(item, CORRAL_OK);
    } else if (!gone && result->code != CORRAL_OK) {
        queue_item_abandon(item, result->code);
    } else if (gone || item->session_ended) {
        queue_item_abandon(item, recipe_set_lost_error(CORRAL_NO_NODE));
    } else {
        retry_write(&item->writer, WRITE_VERIFIED, send_finish, on_finish_reply,
                    item);
    }
}

void queue_item_continue_finish(struct corral_item *item)
{
    if (item->loss == CORRAL_OK) {
        retry_write(&item->writer, WRITE_VERIFIED, send_finish, on_finish_reply,
                    item);
    } else {
        retry_start(&item->reading, &item->recipe, queue_item_send_exists,
                    on_lost_entry, item);
    }
}

/* ---- starting ------------------------------------------------------------ */

static void enter_finish_step(struct corral_item *item)
{
    recipe_unwatch(&item->entry_watch);
    recipe_timer_stop(&item->lock_timer);
    queue_item_reset_writer(item);
    item->step = ITEM_FINISH;
}

/* Starts a finish that cannot simply delete the znodes. */
static void finish_doubtful_item(struct corral_item *item)
{
    recipe_ref(&item->recipe);
    if (item->session_ended) {
        queue_item_abandon(item, recipe_set_lost_error(item->loss));
    } else {
        enter_finish_step(item);
        queue_item_advance(item);
        if (recipe_session_is_lost(item->recipe.client)) {
            queue_item_handle_lost_session(item);
        }
    }
    recipe_unref(&item->recipe);
}

static void start_finishes(void *arg)
{
    static const struct queue_batch_type type = {.make_ops = make_ops,
                                                 .on_reply = on_finish_reply,
                                                 .send_alone =
                                                     queue_item_advance,
                                                 .delays_close = true};
    struct corral_queue *queue = arg;
    struct corral_item **items;
    size_t count, batched = 0;

    recipe_lock(&queue->recipe);
    items = queue->finishing;
    count = queue->finishing_count;
    queue->finishing = NULL;
    queue->finishing_count = queue->finishing_capacity = 0;
    recipe_unlock(&queue->recipe);
    /* Handle lost and unverified items last, because they can run callbacks. */
    for (size_t i = 0; i < count; i++) {
        struct corral_item *item = items[i];

        if (item->loss == CORRAL_OK && queue_item_is_verified(item)) {
            enter_finish_step(item);
            items[i] = items[batched];
            items[batched++] = item;
        }
    }
    queue_batch_write(&type, items, batched);
    for (size_t i = batched; i < count; i++) {
        finish_doubtful_item(items[i]);
    }
    mem_free(items);
}

void queue_item_post_finish(struct corral_item *item)
{
    struct corral_queue *queue = item->queue;

    /* The client's thread can free the item as soon as the lock is released. */
    recipe_lock(recipe_ref(&queue->recipe));
    if (queue->finishing_count == 0) {
        corral_post(queue->recipe.client, 0, start_finishes, queue);
    }
    queue->finishing =
        mem_grow(queue->finishing, &queue->finishing_capacity,
                 queue->finishing_count + 1, sizeof(struct corral_item *));
    queue->finishing[queue->finishing_count++] = item;
    recipe_unlock(&queue->recipe);
    recipe_unref(&queue->recipe);
}
