/* Deletes the znodes of a lock's contender, on the client's thread. */
#include "client-lib/recipes/common/context.h"
#include "client-lib/recipes/lock/claim.h"

static void on_node_removed(void *arg, int code)
{
    struct corral_claim *claim = arg;

    if (--claim->removing == 0 || code != CORRAL_OK) {
        settled_set_result(&claim->removed, code);
    }
    recipe_unref(&claim->recipe);
}

/* Returns true if the successor could be Curator's LeaderLatch, which must
 * never receive a handover (see long_queue.h). */
static bool is_curator_election(const struct corral_claim *claim)
{
    return claim->kind == CORRAL_LEADER &&
           claim->layout == CORRAL_LAYOUT_CURATOR;
}

bool claim_uses_handovers(const struct corral_claim *claim)
{
    return claim->long_queue ||
           (claim->contended && !is_curator_election(claim) &&
            !recipe_context(claim->recipe.client)->events_lack_zxids);
}

void claim_delete_node(struct corral_claim *claim, struct recipe_node *node,
                       corral_code_fn *done)
{
    if (node == claim->queue_node && claim->first &&
        claim->kind != CORRAL_READ_LOCK && claim_uses_handovers(claim)) {
        recipe_node_hand_over(node, is_curator_election(claim), done, claim);
    } else {
        recipe_node_remove(node, done, claim);
    }
}

void claim_remove_node(struct corral_claim *claim, struct recipe_node **node)
{
    if (*node != NULL) {
        claim->removing++;
        settled_set_result(&claim->removed, CORRAL_BUSY);
        recipe_ref(&claim->recipe);
        claim_delete_node(claim, *node, on_node_removed);
        *node = NULL;
    }
}

void claim_fail_releases_if_lost(struct corral_claim *claim)
{
    if (claim->removing > 0 &&
        corral_state(claim->recipe.client) == CORRAL_STATE_LOST) {
        reason_set(REASON_NO_SERVER);
        settled_set_result(&claim->removed, CORRAL_CONNECTION_LOSS);
    }
}
