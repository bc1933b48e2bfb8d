/* Implements the state machine of a lock, semaphore or election. All of this
 * code runs on the client's thread.
 *
 *     state       event                       next state
 *     IDLE        acquire is called           JOINING, or RECOVERING (if LOST)
 *     RECOVERING  the client has reconnected  JOINING
 *     JOINING     our znode is created        LOOKING
 *     LOOKING     our predecessor is deleted  LOOKING
 *                 our znode is first          SETTLING, or COUNTING (semaphore)
 *     COUNTING    a lease is free             LEASING
 *     LEASING     our lease is created        SETTLING
 *     SETTLING    our znodes have been read   HELD
 *
 * An error, a timeout, a release or a loss returns any state to IDLE. If the
 * client renews its session, a waiting contender instead ignores LOST, and
 * returns to JOINING or RECOVERING when its znode or its session is gone.
 *
 * A contender watches its own znodes as soon as it knows their names, because
 * deleting one of those znodes means that the lock is lost. For a semaphore,
 * the wait queue controls access to the leases: the first contender counts the
 * leases, creates its own when one is free, and then leaves the queue.
 *
 * long_queue.h describes how contenders avoid listing a long wait queue, and
 * claim_loss.c what follows the loss of a lock. */
#include "client-lib/recipes/lock/claim.h"

#include "base/mem.h"
#include "base/slice.h"
#include "client-lib/lock_wait.h"
#include "client-lib/reason.h"
#include "client-lib/recipes/lock/long_queue.h"

/* How long an acquire call waits for a connection if the client's state is
 * already LOST. */
enum { RECOVERY_WAIT_MS = 1000 };

/* ---- releasing and losing the lock --------------------------------------- */

static void unwatch_own_nodes(struct corral_claim *claim)
{
    for (size_t i = 0; i < CLAIM_ZNODES_MAX; i++) {
        recipe_unwatch_before_change(&claim->own[i].watch);
        recipe_unwatch(&claim->own[i].revoke);
        claim->own[i] = (struct claim_znode){.claim = claim};
    }
}

/* Stops the contender's reads and watches, and withdraws the published paths.
 */
static void stop_contending(struct corral_claim *claim)
{
    recipe_timer_stop(&claim->recovery);
    retry_stop(&claim->lock_wait);
    retry_stop(&claim->size_read);
    retry_stop(&claim->size_writer.pending);
    unwatch_own_nodes(claim);
    recipe_unwatch(&claim->queue_watch);
    recipe_unwatch(&claim->size);
    recipe_unwatch(&claim->vacancy);
    recipe_unwatch(&claim->handover);
    recipe_lock(&claim->recipe);
    for (size_t i = 0; i < CLAIM_ZNODES_MAX; i++) {
        mem_free(claim->shared.paths[i]);
        claim->shared.paths[i] = NULL;
    }
    recipe_unlock(&claim->recipe);
}

bool claim_is_acquiring(const struct corral_claim *claim)
{
    return claim->state != CLAIM_IDLE && claim->state != CLAIM_HELD;
}

bool claim_waits_through_loss(const struct corral_claim *claim)
{
    return claim_is_acquiring(claim) && claim->request.wait_ms != 0 &&
           client_renews_session(claim->recipe.client);
}

/* Returns the lock to the IDLE state and removes all of its znodes, except for
 * those of a lost lock. A pending acquire call fails with code, or queues again
 * if it waits through a loss. cause describes why the lock was lost, as in
 * recipe_set_lost_error(). The caller must not use the claim afterward. */
static void abandon_with_cause(struct corral_claim *claim, int code, int cause)
{
    struct claim_request request = claim->request;
    bool held = claim->state == CLAIM_HELD;
    struct reason reason;
    bool ours;

    if (claim->state == CLAIM_IDLE) {
        return;
    }
    if (code == CORRAL_LOST && claim_waits_through_loss(claim)) {
        stop_contending(claim);
        claim_remove_node(claim, &claim->lease);
        claim_remove_node(claim, &claim->queue_node);
        claim->requeued = true;
        claim_start_joining(claim);
        return;
    }
    /* Save the corral_reason() message, because the requests below may
     * overwrite it. */
    reason = reason_save();
    ours = claim_publish_released(claim, held ? cause : CORRAL_OK);
    claim->state = CLAIM_IDLE;
    recipe_timer_stop(&claim->timer);
    stop_contending(claim);
    /* An application that has already released the lock has stopped working. */
    if (held && ours && !recipe_session_ended(cause)) {
        claim_keep_lost_node(claim, cause);
    }
    claim_remove_node(claim, &claim->lease);
    claim_remove_node(claim, &claim->queue_node);
    if (!held && request.done != NULL) {
        reason_restore(&reason);
        request.done(request.arg,
                     code == CORRAL_LOST ? recipe_set_lost_error(cause) : code);
    } else if (held && ours && !claim->recipe.ended && claim->changed != NULL) {
        claim->changed(claim->changed_arg, recipe_set_lost_error(cause));
    }
}

void claim_abandon(struct corral_claim *claim, int code)
{
    abandon_with_cause(claim, code, code);
}

static void on_session_checked(void *arg, const struct corral_result *result)
{
    if (recipe_session_ended(result->code)) {
        claim_abandon(arg, result->code);
    } else {
        abandon_with_cause(arg, CORRAL_LOST, CORRAL_NO_NODE);
    }
}

/* Handles an error for a znode that is expected to exist. A missing znode may
 * mean that the session has expired, because the deletion of a session's znodes
 * is reported before the expiration. A waiting client therefore sends one more
 * request to determine the cause, whereas a lock holder must report the loss
 * immediately. */
static void handle_node_error(struct corral_claim *claim, int code)
{
    if (code == CORRAL_NO_NODE &&
        (claim->state == CLAIM_LOOKING || claim->state == CLAIM_COUNTING)) {
        retry_stop(&claim->size_read);
        retry_stop(&claim->size_writer.pending);
        recipe_unwatch(&claim->vacancy);
        unwatch_own_nodes(claim);
        recipe_read(&claim->queue_watch, claim->recipe.client, RECIPE_EXISTS,
                    claim->queue_path, on_session_checked, claim);
    } else {
        abandon_with_cause(claim, code == CORRAL_NO_NODE ? CORRAL_LOST : code,
                           code);
    }
}

void claim_on_timeout(void *claim)
{
    claim_abandon(claim, CORRAL_OPERATION_TIMEOUT);
}

void claim_on_recovery_timeout(void *claim)
{
    claim_abandon(claim, CORRAL_LOST);
}

/* ---- the contender's own znodes ------------------------------------------ */

static void notify_revoked(struct corral_claim *claim)
{
    if (claim->state == CLAIM_HELD && claim->revoked) {
        claim->revoked = false;
        if (claim->changed != NULL && !claim->ignores_revocation) {
            claim->changed(claim->changed_arg, CORRAL_REVOKED);
        }
    }
}

/* Checks whether another client has written a revocation request to the
 * contender's znode. */
static void on_own_node_data(void *arg, const struct corral_result *result)
{
    struct corral_claim *claim = arg;

    if (result->code == CORRAL_OK &&
        slice_equal_text(slice_make(result->data, result->data_len),
                         CLAIM_REVOKE)) {
        claim->revoked = true;
        notify_revoked(claim);
    }
}

/* Completes an acquisition and notifies the caller. If one of the contender's
 * znodes has not been read yet, on_own_node_stat() calls this function again
 * later. The reads set the watches and provide the fencing token. */
static void complete_acquire(struct corral_claim *claim)
{
    struct claim_request request = claim->request;

    claim->state = CLAIM_SETTLING;
    for (size_t i = 0; i < CLAIM_ZNODES_MAX; i++) {
        if (claim->own[i].path != NULL && !claim->own[i].seen) {
            return;
        }
    }
    if (corral_time_left_ms(claim->recipe.client) <= 0) {
        /* Give up the lock, because the replies arrived so late that the
         * session may already have expired. */
        claim_abandon(claim, CORRAL_LOST);
        return;
    }
    if (!claim_publish_held(claim)) {
        return;
    }
    claim->state = CLAIM_HELD;
    recipe_timer_stop(&claim->timer);
    recipe_unwatch(&claim->queue_watch);
    recipe_unwatch(&claim->size);
    if (claim->lease != NULL) {
        claim_delete_node(claim, claim->queue_node, NULL);
        claim->queue_node = NULL;
    }
    recipe_ref(&claim->recipe);
    if (request.done != NULL) {
        request.done(request.arg, CORRAL_OK);
    }
    notify_revoked(claim);
    recipe_unref(&claim->recipe);
}

static void on_own_node_stat(void *arg, const struct corral_result *result)
{
    struct claim_znode *own = arg;
    struct corral_claim *claim = own->claim;

    if (result->code != CORRAL_OK) {
        handle_node_error(claim, result->code);
        return;
    }
    if (claim->czxid != 0 && claim->czxid != result->stat->czxid) {
        /* Another znode with the same name has replaced this contender's. */
        handle_node_error(claim, CORRAL_NO_NODE);
        return;
    }
    claim->czxid = result->stat->czxid;
    own->seen = true;
    if (result->stat->version != own->version) {
        own->version = result->stat->version;
        recipe_read(&own->revoke, claim->recipe.client, RECIPE_GET, own->path,
                    on_own_node_data, claim);
    }
    if (claim->state == CLAIM_SETTLING) {
        complete_acquire(claim);
    }
}

/* Makes node, which is a lease or a znode in the wait queue, represent the
 * contender, and watches the znode and its companion. */
static void watch_own_nodes(struct corral_claim *claim,
                            const struct recipe_node *node)
{
    const char *paths[CLAIM_ZNODES_MAX] = {recipe_node_path(node),
                                           recipe_node_companion_path(node)};

    claim->czxid = 0;
    claim->revoked = false;
    unwatch_own_nodes(claim);
    for (size_t i = 0; i < CLAIM_ZNODES_MAX && paths[i] != NULL; i++) {
        struct claim_znode *own = &claim->own[i];

        recipe_lock(&claim->recipe);
        mem_free(claim->shared.paths[i]);
        own->path = claim->shared.paths[i] = mem_copy_text(paths[i]);
        recipe_unlock(&claim->recipe);
        recipe_watch(&own->watch, claim->recipe.client, RECIPE_EXISTS,
                     own->path, on_own_node_stat, own);
    }
}

/* ---- semaphore leases ---------------------------------------------------- */

static void on_lease_limit(void *arg, const struct corral_result *result)
{
    struct corral_claim *claim = arg;
    int code = claim_check_lease_limit(claim, result);

    if (code != CORRAL_OK) {
        claim_abandon(claim, code);
    }
}

static void on_lease_created(void *arg, int code)
{
    struct corral_claim *claim = arg;

    if (code != CORRAL_OK) {
        claim_abandon(claim, code);
        return;
    }
    if (claim->size_missing) {
        claim_store_lease_limit(claim);
    }
    watch_own_nodes(claim, claim->lease);
    claim->state = CLAIM_SETTLING;
}

static void create_lease(struct corral_claim *claim)
{
    claim->state = CLAIM_LEASING;
    recipe_unwatch_before_change(&claim->queue_watch);
    claim->lease = claim_create_lease_node(claim, on_lease_created);
}

static void on_limit_verified(void *claim, int code);

/* Creates a lease if the list of existing leases shows that one is free. */
static void on_lease_list(void *arg, const struct corral_result *result)
{
    struct corral_claim *claim = arg;

    if (result->code != CORRAL_OK && result->code != CORRAL_NO_NODE) {
        claim_abandon(claim, result->code);
    } else if (claim_check_leases(result) != CORRAL_OK) {
        claim_abandon(claim, CORRAL_BAD_ARGUMENTS);
    } else if (claim_verify_lease_limit(claim, result, on_limit_verified)) {
        return;
    } else if (result->names_count < (size_t)claim->leases) {
        create_lease(claim);
    } else if (claim->request.wait_ms == 0) {
        claim_abandon(claim, CORRAL_OPERATION_TIMEOUT);
    }
}

static void watch_leases(struct corral_claim *claim)
{
    recipe_watch(&claim->queue_watch, claim->recipe.client, RECIPE_CHILDREN,
                 claim->lease_path, on_lease_list, claim);
}

static void on_lease_count(void *arg, const struct corral_result *result)
{
    struct corral_claim *claim = arg;

    if (claim_verify_lease_limit(claim, result, on_limit_verified)) {
        return;
    }
    /* Children without a stored limit may belong to a lock, so list them. */
    if (result->code == CORRAL_OK &&
        result->stat->children_count <
            (claim->size_missing ? 1 : claim->leases)) {
        create_lease(claim);
    } else {
        watch_leases(claim);
    }
}

/* Waits for a free lease. If there may be many leases, first reads only their
 * number, because the listing is needed only to set the watch. */
static void count_leases(struct corral_claim *claim)
{
    claim->state = CLAIM_COUNTING;
    recipe_unwatch(&claim->vacancy);
    if (claim->leases >= LONG_QUEUE_MIN) {
        recipe_read(&claim->queue_watch, claim->recipe.client, RECIPE_EXISTS,
                    claim->lease_path, on_lease_count, claim);
    } else {
        watch_leases(claim);
    }
}

static void on_limit_verified(void *claim, int code)
{
    if (code == CORRAL_OK) {
        count_leases(claim);
    } else {
        claim_abandon(claim, code);
    }
}

static void watch_free_leases(struct corral_claim *claim);

static void on_lease_parent_created(void *arg,
                                    const struct corral_result *result)
{
    if (result->code == CORRAL_OK) {
        watch_free_leases(arg);
    } else if (result->code != CORRAL_NO_NODE) {
        claim_abandon(arg, result->code);
    }
}

static void on_free_lease_check(void *arg, const struct corral_result *result)
{
    struct corral_claim *claim = arg;

    if (result->code == CORRAL_NO_NODE) {
        recipe_watch(&claim->vacancy, claim->recipe.client, RECIPE_EXISTS,
                     claim->lease_path, on_lease_parent_created, claim);
    } else if (result->code != CORRAL_OK) {
        claim_abandon(claim, result->code);
    } else if (result->names_count >= (size_t)claim->leases) {
        claim_abandon(claim, CORRAL_OPERATION_TIMEOUT);
    }
}

/* Watches a semaphore's leases during a non-blocking acquire (wait_ms 0), so
 * that the call fails as soon as all leases are taken. While a lease is free,
 * the call can wait for its turn in the queue, because the clients ahead of it
 * will not block. */
static void watch_free_leases(struct corral_claim *claim)
{
    recipe_watch(&claim->vacancy, claim->recipe.client, RECIPE_CHILDREN,
                 claim->lease_path, on_free_lease_check, claim);
}

/* ---- the wait queue ------------------------------------------------------ */

static void find_predecessor(struct corral_claim *claim);

/* Takes the lock or, for a semaphore, starts counting the leases. */
static void handle_front_of_queue(struct corral_claim *claim)
{
    claim->first = true;
    recipe_unwatch(&claim->handover);
    if (claim->lease_path != NULL) {
        count_leases(claim);
    } else {
        complete_acquire(claim);
    }
}

/* Returns true if one transaction has written and deleted the predecessor's
 * znode. Also requires the watches on this contender's znodes to be set. They
 * would have reported an earlier deletion, which otherwise only a listing
 * detects. */
static bool was_handed_over(const struct corral_claim *claim)
{
    int64_t zxid =
        recipe_watch_event_zxid(claim->queue_watch, CORRAL_EVENT_DELETED);

    for (size_t i = 0; i < CLAIM_ZNODES_MAX; i++) {
        if (claim->own[i].path != NULL &&
            !recipe_watch_has_result(claim->own[i].watch)) {
            return false;
        }
    }
    return claim->handover != NULL && zxid > 0 &&
           zxid == recipe_watch_event_zxid(claim->handover, CORRAL_EVENT_DATA);
}

static void on_predecessor_read(void *arg, const struct corral_result *result)
{
    struct corral_claim *claim = arg;

    if (result->code != CORRAL_NO_NODE) {
        claim->guesses = 0;
    }
    if (result->code == CORRAL_NO_NODE && was_handed_over(claim)) {
        handle_front_of_queue(claim);
    } else if (result->code == CORRAL_NO_NODE) {
        find_predecessor(claim);
    } else if (result->code == CORRAL_NO_AUTH && claim->handover != NULL) {
        /* Try an exists request instead, for which ZooKeeper before 3.9
         * requires no permission. */
        claim->handover_denied = true;
        find_predecessor(claim);
    } else if (result->code != CORRAL_OK) {
        claim_abandon(claim, result->code);
    }
}

static void ignore_result(void *arg, const struct corral_result *result)
{
    (void)arg;
    (void)result;
}

static void watch_predecessor(struct corral_claim *claim, const char *name)
{
    struct corral *client = claim->recipe.client;
    char *path = recipe_join_path(claim->queue_path, name);
    enum recipe_watch_kind kind = RECIPE_EXISTS;

    if (claim_uses_handovers(claim) && !claim->handover_denied &&
        lock_queue_parse_name(name).role == LOCK_ROLE_WRITER) {
        /* Unlike exists, get leaves no watch behind if a guess is wrong. */
        recipe_watch(&claim->handover, client,
                     claim->long_queue ? RECIPE_GET : RECIPE_EXISTS, path,
                     ignore_result, NULL);
        recipe_watch_disable_polling(claim->handover);
        recipe_watch_disable_renewal(claim->handover);
        kind = RECIPE_CHILDREN;
    }
    recipe_watch(&claim->queue_watch, client, kind, path, on_predecessor_read,
                 claim);
    mem_free(path);
}

static void record_queue_length(struct corral_claim *claim, size_t length)
{
    claim->contended |= length > 1;
    claim->long_queue = length >= LONG_QUEUE_MIN;
    long_queue_remember(claim->recipe.client, claim->queue_path,
                        claim->long_queue);
}

static void on_path_probed(void *claim, const struct corral_result *result)
{
    if (claim_check_probe(result) != CORRAL_OK) {
        claim_abandon(claim, CORRAL_BAD_ARGUMENTS);
    } else {
        find_predecessor(claim);
    }
}

/* Examines the wait queue, and watches the contender's predecessor if there is
 * one. */
static void on_wait_queue_listed(void *arg, const struct corral_result *result)
{
    struct corral_claim *claim = arg;
    const char *own = claim_first_name(claim), *before;
    bool found;

    if (result->code != CORRAL_OK) {
        handle_node_error(claim, result->code);
        return;
    }
    if (claim_probe_for_semaphore(claim, result, on_path_probed)) {
        return;
    }
    record_queue_length(claim,
                        lock_queue_length(result->names, result->names_count));
    before =
        lock_queue_predecessor(result->names, result->names_count, own, &found);
    if (!found) {
        handle_node_error(claim, CORRAL_NO_NODE);
    } else if (lock_queue_is_ambiguous(result->names, result->names_count,
                                       own)) {
        reason_set("cannot order the lock's contenders: ZooKeeper's sequence "
                   "numbers have overflowed (delete the lock's path while the "
                   "lock is free)");
        claim_abandon(claim, CORRAL_DATA_INCONSISTENCY);
    } else if (before == NULL) {
        handle_front_of_queue(claim);
    } else if (claim->request.wait_ms == 0 && claim->lease_path == NULL) {
        claim_abandon(claim, CORRAL_OPERATION_TIMEOUT);
    } else {
        watch_predecessor(claim, before);
        if (claim->request.wait_ms == 0 && claim->vacancy == NULL) {
            watch_free_leases(claim);
        }
    }
}

static void read_wait_queue(struct corral_claim *claim)
{
    recipe_unwatch(&claim->handover);
    recipe_read(&claim->queue_watch, claim->recipe.client, RECIPE_CHILDREN,
                claim->queue_path, on_wait_queue_listed, claim);
}

/* Watches the znode that has a shared name and the previous sequence number. A
 * contender with a pair first assumes that its predecessor has a pair too.
 * Lists the queue once all guesses have failed. */
static void find_predecessor(struct corral_claim *claim)
{
    char *name;

    claim->state = CLAIM_LOOKING;
    if (claim->guesses == 0) {
        read_wait_queue(claim);
        return;
    }
    name = claim_guess_predecessor(claim, --claim->guesses > 0);
    watch_predecessor(claim, name);
    mem_free(name);
}

static void on_queue_node_created(void *arg, int code)
{
    struct corral_claim *claim = arg;

    if (code != CORRAL_OK) {
        claim_abandon(claim, code);
        return;
    }
    watch_own_nodes(claim, claim->queue_node);
    claim->guesses = 0;
    if (claim->long_queue &&
        !lock_queue_may_have_overflowed(claim_first_name(claim))) {
        claim->guesses = claim_is_paired(claim) ? 2 : 1;
    }
    if (claim->queue_watch == NULL) {
        find_predecessor(claim);
    } else {
        claim->state = CLAIM_LOOKING; /* on_first_listing() continues. */
    }
}

/* Replies arrive in order, so a listing that arrives before the contender's
 * znode is known may predate the znode, and is discarded. This happens if the
 * create request must be repeated. */
static void on_first_listing(void *arg, const struct corral_result *result)
{
    struct corral_claim *claim = arg;

    if (claim->state == CLAIM_JOINING) {
        recipe_unwatch(&claim->queue_watch);
    } else {
        on_wait_queue_listed(claim, result);
    }
}

/* Creates the contender's znode. In a short queue, also requests the listing
 * without waiting for the reply, which saves a round trip. */
static void create_queue_node(struct corral_claim *claim)
{
    claim->queue_node = claim_create_queue_node(claim, on_queue_node_created);
    if (claim->long_queue) {
        recipe_unwatch(&claim->queue_watch);
    } else {
        recipe_read(&claim->queue_watch, claim->recipe.client, RECIPE_CHILDREN,
                    claim->queue_path, on_first_listing, claim);
    }
}

/* Treats an error like a short queue, because the create request either repairs
 * or reports the error. The stat counts both znodes of a pair, so a queue that
 * a listing has found to be long stays long until it has shrunk by half. */
static void on_queue_stat(void *arg, const struct corral_result *result)
{
    struct corral_claim *claim = arg;

    claim->queue_stat =
        result->code == CORRAL_OK ? *result->stat : (struct corral_stat){0};
    record_queue_length(claim, (size_t)claim->queue_stat.children_count);
    create_queue_node(claim);
}

/* Joins the wait queue, with a shared name if the queue is long. A reader and a
 * single attempt always use a unique name, because they need a listing to find
 * out whether they must wait. */
static void join_wait_queue(struct corral_claim *claim)
{
    struct corral *client = claim->recipe.client;

    claim->size_missing = claim->size_verified = claim->contended = false;
    if (claim->lease_path != NULL && claim->layout != CORRAL_LAYOUT_CURATOR) {
        recipe_read(&claim->size, client, RECIPE_GET, claim->lease_path,
                    on_lease_limit, claim);
    }
    claim->long_queue = claim->handover_denied = claim->first = false;
    if (claim->kind != CORRAL_READ_LOCK && claim->request.wait_ms != 0 &&
        long_queue_expected(client, claim->queue_path)) {
        recipe_read(&claim->queue_watch, client, RECIPE_EXISTS,
                    claim->queue_path, on_queue_stat, claim);
    } else {
        create_queue_node(claim);
    }
}

static int send_lock_wait_query(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct corral_claim *claim = arg;

    return lock_wait_query(claim->recipe.client, done, done_arg);
}

static void on_lock_wait_result(void *arg, const struct corral_result *result)
{
    struct corral_claim *claim = arg;

    if (lock_wait_handle_result(claim->recipe.client, result)) {
        reason_set(LOCK_WAIT_REASON);
        reason_set_cause(REASON_LOCK_WAIT);
        claim_abandon(claim, CORRAL_OPERATION_TIMEOUT);
    } else {
        join_wait_queue(claim);
    }
}

void claim_start_joining(struct corral_claim *claim)
{
    claim->state = CLAIM_JOINING;
    if (corral_state(claim->recipe.client) == CORRAL_STATE_LOST) {
        claim->state = CLAIM_RECOVERING;
        if (!claim_waits_through_loss(claim)) {
            recipe_timer_set(&claim->recovery, RECOVERY_WAIT_MS);
        }
    } else if (claim->request.wait_ms == 0 &&
               lock_wait_is_possible(claim->recipe.client)) {
        retry_start(&claim->lock_wait, &claim->recipe, send_lock_wait_query,
                    on_lock_wait_result, claim);
    } else {
        join_wait_queue(claim);
    }
}
