/* Publishes the results of a lock's state machine to other threads. */
#include "client-lib/recipes/lock/claim.h"

bool claim_publish_released(struct corral_claim *claim, int loss)
{
    struct claim_shared *shared = &claim->shared;
    bool ours;

    recipe_lock(&claim->recipe);
    ours =
        shared->ticket == claim->request.ticket && shared->phase != CLAIM_FREE;
    if (ours) {
        shared->phase = CLAIM_FREE;
        shared->token = 0;
        shared->loss = loss;
    }
    ours |= shared->loss_unreported;
    shared->loss_unreported = false;
    recipe_unlock(&claim->recipe);
    return ours;
}

bool claim_publish_held(struct corral_claim *claim)
{
    struct claim_shared *shared = &claim->shared;
    bool ours;

    recipe_lock(&claim->recipe);
    ours = shared->ticket == claim->request.ticket &&
           shared->phase == CLAIM_REQUESTED;
    if (ours) {
        shared->phase = CLAIM_TAKEN;
        shared->token = claim->czxid;
    }
    recipe_unlock(&claim->recipe);
    return ours;
}
