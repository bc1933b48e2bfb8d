/* Keeps a former holder from writing after its successor, from the loss of a
 * lock until the application acknowledges the loss by releasing, destroying or
 * reacquiring the lock.
 *
 * If the session survives, the lock keeps its znodes, so that no successor
 * exists. If the znodes are gone or can no longer be watched, the client
 * rejects writes instead (lost_locks.h). After an expiry, the rejection starts
 * before the new session exists, and the client fails all earlier requests.
 *
 * All of this code runs on the client's thread. */
#include "client-lib/recipes/lock/claim.h"

static void unwatch_lost_node(struct corral_claim *claim)
{
    for (size_t i = 0; i < CLAIM_ZNODES_MAX; i++) {
        recipe_unwatch(&claim->lost_watches[i]);
    }
}

void claim_remove_lost_node(struct corral_claim *claim)
{
    unwatch_lost_node(claim);
    claim_remove_node(claim, &claim->lost_node);
}

void claim_handle_lock_gone(struct corral_claim *claim, int cause)
{
    recipe_lock(&claim->recipe);
    claim_reject_writes_locked(claim);
    recipe_unlock(&claim->recipe);
    if (cause == CORRAL_NO_NODE || cause == CORRAL_SESSION_EXPIRED) {
        /* Deleting one znode of a pair breaks the lock, so delete the other. */
        claim_remove_lost_node(claim);
    } else {
        unwatch_lost_node(claim);
    }
}

static void on_lost_node_stat(void *arg, const struct corral_result *result)
{
    struct corral_claim *claim = arg;

    if (result->code != CORRAL_OK) {
        claim_handle_lock_gone(claim, result->code);
    } else if (result->stat->czxid != claim->czxid) {
        claim_handle_lock_gone(claim, CORRAL_NO_NODE);
    }
}

void claim_keep_lost_node(struct corral_claim *claim, int cause)
{
    struct recipe_node *node = claim->lease ? claim->lease : claim->queue_node;
    const char *paths[CLAIM_ZNODES_MAX] = {recipe_node_path(node),
                                           recipe_node_companion_path(node)};

    claim->lost_node = node;
    claim->lease = claim->queue_node = NULL;
    if (cause != CORRAL_LOST) {
        claim_handle_lock_gone(claim, cause);
        return;
    }
    for (size_t i = 0; i < CLAIM_ZNODES_MAX && paths[i] != NULL; i++) {
        recipe_watch(&claim->lost_watches[i], claim->recipe.client,
                     RECIPE_EXISTS, paths[i], on_lost_node_stat, claim);
    }
}

void claim_forget_loss(struct corral_claim *claim)
{
    recipe_lock(&claim->recipe);
    claim_acknowledge_locked(claim);
    recipe_unlock(&claim->recipe);
    claim_remove_lost_node(claim);
}
