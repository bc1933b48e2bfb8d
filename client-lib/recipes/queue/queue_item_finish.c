/* Finishes items, by deleting their entries and their lock znodes. */
#include "client-lib/recipes/queue/queue_item.h"

/* If the lock znode is gone, the multi first creates that znode, which proves
 * that no other client holds the item. */
static int send_finish(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct corral_item *item = arg;
    struct corral_op ops[1 + QUEUE_FINISH_OPS] = {
        {.type = CORRAL_OP_CREATE,
         .path = item->lock_node,
         .data = "",
         .create.kind = CORRAL_EPHEMERAL}};
    size_t first = item->locked ? 1 : 0;
    int code = queue_item_check_verified(item);

    queue_item_make_finish_ops(item, ops + 1);
    return code != CORRAL_OK
               ? code
               : corral_multi(item->recipe.client, ops + first,
                              1 + QUEUE_FINISH_OPS - first, done, done_arg);
}

static void on_finish_reply(void *arg, enum write_outcome outcome,
                            const struct corral_result *result)
{
    struct corral_item *item = arg;
    int code = result->code;

    if (outcome == WRITE_INTERRUPTED) {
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
        retry_start(&item->reading, &item->recipe, queue_item_send_exists, on_lost_entry,
                    item);
    }
}
