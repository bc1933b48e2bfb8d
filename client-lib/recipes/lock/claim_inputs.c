/* Passes the application's calls and the session's events to the state machine
 * in claim.c. All of this code runs on the client's thread. */
#include "base/check.h"
#include "base/mem.h"
#include "client-lib/reason.h"
#include "client-lib/recipes/lock/claim.h"

/* ---- calls from the public API ------------------------------------------- */

void claim_handle_acquire(void *arg)
{
    struct claim_request *request = arg;
    struct corral_claim *claim = request->claim;
    struct corral *client = claim->recipe.client;
    int code = result_code_for_state(corral_state(client));

    CHECK(claim->state == CLAIM_IDLE);
    claim_remove_lost_node(claim);
    claim->request = *request;
    claim->requeued = claim->path_probed = false;
    mem_free(request);
    claim->state = CLAIM_JOINING;
    if (claim->request.blocking && client_interrupted(client)) {
        reason_set("");
        code = CORRAL_INTERRUPTED;
    }
    if (code != CORRAL_OK) {
        claim_abandon(claim, code);
        return;
    }
    if (claim->request.wait_ms >= 0) {
        recipe_timer_set(&claim->timer,
                         recipe_timeout_ms(client, claim->request.wait_ms));
    }
    claim_start_joining(claim);
}

/* Handles a release call on the client's thread. The call completes only after
 * the lock's znodes, whose deletion claim_abandon() starts, have been deleted,
 * or when the client's state is LOST. */
void claim_handle_release(void *arg)
{
    struct claim_request *request = arg;
    struct corral_claim *claim = request->claim;

    (void)settled_wait_async(&claim->removed, -1, request->done, request->arg);
    mem_free(request);
    claim_remove_lost_node(claim);
    claim_abandon(claim, CORRAL_REVOKED);
    claim_fail_releases_if_lost(claim);
}

void claim_handle_session_loss(void *arg)
{
    struct claim_request *request = arg;
    struct corral_claim *claim = request->claim;
    bool ours =
        claim->state == CLAIM_HELD && claim->request.ticket == request->ticket;

    mem_free(request);
    if (ours) {
        claim_abandon(claim, CORRAL_LOST);
    }
}

/* ---- lifecycle ----------------------------------------------------------- */

static void on_session_state(void *recipe, enum corral_state state)
{
    struct corral_claim *claim = recipe;

    if (state == CORRAL_STATE_LOST) {
        if (!claim_waits_through_loss(claim)) {
            claim_abandon(claim, CORRAL_LOST);
        }
        claim_fail_releases_if_lost(claim);
    } else if (result_code_for_state(state) != CORRAL_OK) {
        claim_forget_loss(claim);
        claim_abandon(claim, result_code_for_state(state));
    } else if (claim->state == CLAIM_RECOVERING) {
        recipe_timer_stop(&claim->recovery);
        claim_start_joining(claim);
    }
}

static void on_session_expired(void *recipe)
{
    struct corral_claim *claim = recipe;

    claim_handle_lock_gone(claim, CORRAL_SESSION_EXPIRED);
    if (claim->state != CLAIM_RECOVERING) {
        claim_abandon(claim, CORRAL_LOST);
    }
}

static void on_interrupted(void *recipe)
{
    struct corral_claim *claim = recipe;

    if (claim_is_acquiring(claim) && claim->request.blocking) {
        claim_abandon(claim, CORRAL_INTERRUPTED);
    }
}

static void stop_lock_handle(void *recipe)
{
    struct corral_claim *claim = recipe;

    claim_abandon(claim, CORRAL_CLOSING);
    claim_forget_loss(claim);
    settled_set_result(&claim->removed, CORRAL_CLOSING);
    claim_cancel_writes(claim);
}

static void claim_free(void *recipe)
{
    struct corral_claim *claim = recipe;

    CHECK(claim->state == CLAIM_IDLE);
    corral_result_free(claim->contents);
    mem_free(claim->path);
    mem_free(claim->queue_path);
    mem_free(claim->lease_path);
    mem_free(claim);
}

const struct recipe_type claim_type = {.state = on_session_state,
                                       .expired = on_session_expired,
                                       .interrupted = on_interrupted,
                                       .end = stop_lock_handle,
                                       .free = claim_free};
