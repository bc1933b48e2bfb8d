/* Implements the functions that only read the state of a queue item. */
#include "client-lib/recipes/queue/queue_item.h"

bool corral_item_held(const struct corral_item *item)
{
    if (recipe_check_handle(item) != CORRAL_OK) {
        return false;
    }
    if (item->loss == CORRAL_OK &&
        corral_time_left_ms(item->recipe.client) > 0) {
        return true;
    }
    (void)recipe_set_lost_error(item->loss == CORRAL_OK ? CORRAL_LOST
                                                        : item->loss);
    return false;
}

const void *corral_item_data(const struct corral_item *item, size_t *len)
{
    size_t size = item == NULL ? 0 : item->entry->data_len;

    if (len != NULL) {
        *len = size;
    }
    return size == 0 ? "" : item->entry->data;
}

const char *corral_item_name(const struct corral_item *item)
{
    return item == NULL ? "" : recipe_basename(item->path);
}

int corral_item_attempt(const struct corral_item *item)
{
    int code = recipe_check_handle(item);

    return code != CORRAL_OK ? code : item->attempt;
}

bool queue_item_is_verified(const struct corral_item *item)
{
    return corral_state(item->recipe.client) == CORRAL_STATE_CONNECTED &&
           !item->unverified && item->locked;
}

bool queue_item_make_lock_check(const struct corral_item *item,
                                struct corral_stat *stat, struct corral_op *op)
{
    *stat = (struct corral_stat){
        .czxid = item->lock_czxid, .version = -1, .aversion = -1};
    *op = (struct corral_op){.type = CORRAL_OP_CHECK_STAT,
                             .path = item->lock_node,
                             .data = stat,
                             .len = sizeof(*stat)};
    return stat->czxid != 0;
}

void queue_item_make_finish_ops(const struct corral_item *item,
                                struct corral_op ops[QUEUE_FINISH_OPS])
{
    ops[0] = (struct corral_op){
        .type = CORRAL_OP_DELETE, .path = item->lock_node, .version = 0};
    ops[1] = (struct corral_op){
        .type = CORRAL_OP_DELETE, .path = item->path, .version = -1};
}
