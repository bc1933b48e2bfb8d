/* Publishes the results of a lock's state machine to other threads. */
#include "client-lib/recipes/lock/claim.h"

void claim_reject_writes_locked(struct corral_claim *claim)
{
    struct claim_shared *shared = &claim->shared;

    if (shared->unreleased && !shared->rejects_writes) {
        shared->rejects_writes = true;
        shared->lost.path = claim->path;
        lost_locks_add(claim->recipe.client, &shared->lost);
    }
}

void claim_acknowledge_locked(struct corral_claim *claim)
{
    struct claim_shared *shared = &claim->shared;

    if (shared->rejects_writes) {
        lost_locks_remove(claim->recipe.client, &shared->lost);
    }
    shared->unreleased = shared->rejects_writes = false;
}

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
    /* Reject writes before another thread can see that the lock is gone. */
    if (loss != CORRAL_OK && loss != CORRAL_LOST &&
        !recipe_session_ended(loss)) {
        claim_reject_writes_locked(claim);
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
        shared->unreleased = true;
    }
    recipe_unlock(&claim->recipe);
    return ours;
}
