/* Tracks the pending guarded multis of a lock, so that their callbacks do not
 * run after the handle has been destroyed. */
#include "client-lib/recipes/lock/claim.h"

int claim_add_write(struct corral_claim *claim, struct claim_write *write,
                    int (*submit)(void *arg), void *arg)
{
    int code = CORRAL_CLOSING;

    /* Hold the mutex, so that neither the reply nor the destruction of the
     * handle can complete a write that has not been submitted and listed. */
    recipe_lock(&claim->recipe);
    write->claim = claim;
    if (claim->recipe.ending) {
        reason_set("the lock handle was destroyed");
    } else {
        code = submit(arg);
    }
    if (code == CORRAL_OK) {
        recipe_ref(&claim->recipe);
        list_push_back(&claim->shared.writes, &write->link);
    }
    recipe_unlock(&claim->recipe);
    return code;
}

void claim_remove_write(struct claim_write *write)
{
    if (write->claim != NULL) {
        recipe_lock(&write->claim->recipe);
        list_remove(&write->link);
        recipe_unlock(&write->claim->recipe);
        recipe_unref(&write->claim->recipe);
        write->claim = NULL;
    }
}

void claim_cancel_writes(struct corral_claim *claim)
{
    recipe_lock(&claim->recipe);
    while (!list_empty(&claim->shared.writes)) {
        struct claim_write *write =
            LIST_ENTRY(claim->shared.writes.next, struct claim_write, link);

        recipe_unlock(&claim->recipe);
        claim_remove_write(write);
        write->canceled = true;
        reason_set("the lock handle was destroyed; the multi may still be "
                   "applied");
        write->done(write->arg,
                    &(struct corral_result){.code = CORRAL_CLOSING});
        recipe_lock(&claim->recipe);
    }
    recipe_unlock(&claim->recipe);
}
