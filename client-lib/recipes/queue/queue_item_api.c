/* Implements the public functions that give up a queue item. */
#include "client-lib/recipes/queue/queue.h"
#include "client-lib/wait.h"

int corral_item_finish(struct corral_item *item, corral_code_fn *done,
                       void *arg)
{
    return queue_item_dispose(item, DISPOSE_FINISH, done, arg);
}

int corral_item_return(struct corral_item *item, corral_code_fn *done,
                       void *arg)
{
    return queue_item_dispose(item, DISPOSE_RETURN, done, arg);
}

int corral_item_release(struct corral_item *item, corral_code_fn *done,
                        void *arg)
{
    return queue_item_dispose(item, DISPOSE_RELEASE, done, arg);
}

int corral_item_fail(struct corral_item *item, corral_code_fn *done, void *arg)
{
    return queue_item_dispose(item, DISPOSE_FAIL, done, arg);
}

static int dispose_and_wait(struct corral_item *item,
                            enum item_disposal disposal)
{
    struct corral *client = recipe_client(item);

    WAIT_FOR(NULL, queue_item_dispose(item, disposal, waiter_complete_with_code,
                                      waiting));
}

int corral_item_finish_wait(struct corral_item *item)
{
    return dispose_and_wait(item, DISPOSE_FINISH);
}

int corral_item_return_wait(struct corral_item *item)
{
    return dispose_and_wait(item, DISPOSE_RETURN_BLOCKING);
}

int corral_item_release_wait(struct corral_item *item)
{
    return dispose_and_wait(item, DISPOSE_RELEASE);
}

int corral_item_fail_wait(struct corral_item *item)
{
    return dispose_and_wait(item, DISPOSE_FAIL);
}
