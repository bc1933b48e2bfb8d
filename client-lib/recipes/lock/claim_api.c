/* Implements the public functions for locks, semaphores and elections. They may
 * be called on any thread, and forward their work to the state machine in
 * claim.c. */
#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "client-lib/reason.h"
#include "client-lib/recipes/common/identity.h"
#include "client-lib/recipes/lock/claim.h"
#include "client-lib/sized.h"
#include "client-lib/wait.h"

/* Sets the paths of the wait queue and, for a semaphore, of the leases, using
 * the locations that kazoo or Curator expects. */
static void set_znode_paths(struct corral_claim *claim, const char *path)
{
    claim->path = mem_copy_text(path);
    if (claim->kind != CORRAL_SEMAPHORE) {
        claim->queue_path = mem_copy_text(path);
    } else if (claim->layout == CORRAL_LAYOUT_CURATOR) {
        claim->queue_path = recipe_join_path(path, "locks");
        claim->lease_path = recipe_join_path(path, "leases");
    } else {
        claim->queue_path = text_printf("%s-__lock__", path);
        claim->lease_path = mem_copy_text(path);
    }
}

SIZED_ASSERT_NO_PADDING(struct corral_claim_options, fast_handover);

static int check_options(const struct corral_claim_options *options)
{
    if ((unsigned)options->kind > CORRAL_LEADER) {
        return reason_bad_arguments(
            "invalid lock kind %d: expected a value of enum corral_claim_kind",
            (int)options->kind);
    }
    if (options->kind == CORRAL_SEMAPHORE && options->leases < 1) {
        return reason_bad_arguments(
            "invalid number of leases %d: a semaphore requires at least 1",
            options->leases);
    }
    if ((unsigned)options->layout > CORRAL_LAYOUT_KAZOO_ONLY) {
        return reason_bad_arguments(
            "invalid layout %d: expected CORRAL_LAYOUT_KAZOO, "
            "CORRAL_LAYOUT_CURATOR or CORRAL_LAYOUT_KAZOO_ONLY",
            (int)options->layout);
    }
    return options->data != NULL || options->data_len == 0
               ? CORRAL_OK
               : reason_bad_arguments("data is NULL, but data_len is not 0");
}

/* Returns the data and ACL for the lock's znodes. If the caller supplied no
 * data, uses a description of this process. */
static struct corral_result *
build_node_contents(const struct corral_claim_options *options)
{
    char *identity =
        options->data == NULL ? recipe_describe_process(NULL) : NULL;
    struct corral_result *contents = recipe_copy_contents(
        identity == NULL ? options->data : identity,
        identity == NULL ? options->data_len : strlen(identity), options->acl);

    mem_free(identity);
    return contents;
}

int corral_claim_create_sized(struct corral *client, const char *path,
                              const struct corral_claim_options *given,
                              struct corral_claim **claim, size_t size)
{
    struct corral_claim_options options = {.kind = CORRAL_LOCK};
    struct corral_claim *c;
    int code = client_check_usable(client);

    if (claim == NULL) {
        return reason_null_argument("claim");
    }
    *claim = NULL;
    if (code == CORRAL_OK && given != NULL) {
        code = sized_copy(&options, sizeof(options), given, size);
    }
    if (code == CORRAL_OK) {
        code = recipe_path_ok(path) ? check_options(&options)
                                    : CORRAL_BAD_ARGUMENTS;
    }
    if (code != CORRAL_OK) {
        return code;
    }
    c = MEM_NEW(struct corral_claim);
    c->kind = options.kind;
    c->layout = options.layout;
    c->leases = options.leases;
    set_znode_paths(c, path);
    /* Block cancellation, because building the default data reads a file. */
    thread_cancel_disable();
    c->contents = build_node_contents(&options);
    thread_cancel_restore();
    c->default_data = options.data == NULL;
    c->changed = options.changed;
    c->changed_arg = options.changed_arg;
    c->size_writer =
        (struct retry_writer){.client = client, .recipe = &c->recipe};
    list_init(&c->shared.writes);
    settled_init(&c->removed, &c->recipe);
    settled_set_result(&c->removed, CORRAL_OK);
    recipe_timer_init(&c->timer, &c->recipe, claim_on_timeout);
    recipe_timer_init(&c->recovery, &c->recipe, claim_on_recovery_timeout);
    recipe_init(&c->recipe, client, &claim_type);
    *claim = c;
    return CORRAL_OK;
}

void claim_set_owner_description(struct corral_claim *claim,
                                 const char *description)
{
    struct corral_result *old = claim->contents;
    const struct corral_acl_list acl = {old->acl, old->acl_count};

    if (claim->default_data) {
        claim->contents = recipe_copy_contents(description, strlen(description),
                                               old->acl != NULL ? &acl : NULL);
        corral_result_free(old);
    }
}

void corral_claim_destroy(struct corral_claim *claim)
{
    recipe_destroy(claim);
}

/* Forwards an acquire or release request to the client's thread. The caller
 * must hold the recipe's mutex, so that requests run in the same order in which
 * they changed the lock's shared state. */
static void forward_request(struct corral_claim *claim,
                            void (*fn)(void *request),
                            const struct claim_request *given)
{
    struct claim_request *request = MEM_NEW(struct claim_request);

    *request = *given;
    request->claim = claim;
    request->ticket = claim->shared.ticket;
    recipe_post_call_locked(&claim->recipe, fn, request);
}

/* Starts acquiring the lock. The lock's shared state is updated on the calling
 * thread, so that the caller's next call sees the change even if the client's
 * thread has not run yet. */
static int start_acquire(struct corral_claim *claim, int wait_ms, bool blocking,
                         corral_code_fn *done, void *arg)
{
    struct claim_request request = {
        .wait_ms = wait_ms, .blocking = blocking, .done = done, .arg = arg};
    int code = recipe_check_handle(claim);

    if (code != CORRAL_OK) {
        return code;
    }
    recipe_lock(&claim->recipe);
    if (claim->recipe.ended) {
        code = CORRAL_CLOSING;
    } else if (claim->shared.phase == CLAIM_REQUESTED ||
               claim->shared.token != 0) {
        code = recipe_set_invalid_state_error(
            "the lock is already held or being acquired");
    } else {
        /* corral_claim_token() can detect a loss before the state machine. */
        claim->shared.loss_unreported |= claim->shared.phase == CLAIM_TAKEN;
        claim->shared.loss = CORRAL_OK;
        claim->shared.phase = CLAIM_REQUESTED;
        claim->shared.ticket++;
        claim_acknowledge_locked(claim);
        forward_request(claim, claim_handle_acquire, &request);
    }
    recipe_unlock(&claim->recipe);
    return code;
}

int corral_claim_acquire(struct corral_claim *claim, int wait_ms,
                         corral_code_fn *done, void *arg)
{
    return start_acquire(claim, wait_ms, false, done, arg);
}

int corral_claim_release(struct corral_claim *claim, corral_code_fn *done,
                         void *arg)
{
    struct claim_request request = {.done = done, .arg = arg};
    int code = recipe_check_handle(claim);

    if (code != CORRAL_OK) {
        return code;
    }
    recipe_lock(&claim->recipe);
    if (claim->recipe.ended) {
        code = CORRAL_CLOSING;
    } else if (claim->shared.phase == CLAIM_FREE && claim->shared.unreleased) {
        claim_acknowledge_locked(claim);
        forward_request(claim, claim_handle_release,
                        &(struct claim_request){0});
        code = recipe_set_invalid_state_error("the lock had already been lost");
    } else if (claim->shared.phase == CLAIM_FREE) {
        code = recipe_set_invalid_state_error(
            "the lock is neither held nor being acquired");
    } else {
        claim->shared.phase = CLAIM_FREE;
        claim->shared.token = 0;
        claim_acknowledge_locked(claim);
        forward_request(claim, claim_handle_release, &request);
    }
    recipe_unlock(&claim->recipe);
    return code;
}

static void release_on_cancel(void *claim)
{
    (void)corral_claim_release(claim, NULL, NULL);
}

/* Acquires the lock and blocks until it is held. If the thread is canceled,
 * leaves the wait queue, because the lock would otherwise be acquired later
 * with no thread to release it. */
int corral_claim_acquire_wait(struct corral_claim *claim, int wait_ms)
{
    struct waiter *waiting;
    volatile int code = waiter_begin(&waiting, recipe_client(claim), false);

    if (code == CORRAL_OK) {
        code = start_acquire(claim, wait_ms, true, waiter_complete_with_code,
                             waiting);
    }
    pthread_cleanup_push(release_on_cancel, claim);
    code = waiter_wait_and_release(waiting, code, NULL);
    pthread_cleanup_pop(0);
    return code;
}

int corral_claim_release_wait(struct corral_claim *claim)
{
    struct corral *client = recipe_client(claim);

    WAIT_FOR(NULL,
             corral_claim_release(claim, waiter_complete_with_code, waiting));
}

/* Returns the fencing token, or 0 if the lock is not held. Marks the lock as
 * lost if the session has timed out, because after the process has been
 * suspended, this function may run before the client's thread notices the
 * timeout. */
int64_t corral_claim_token(const struct corral_claim *claim)
{
    /* Cast away const. Only fields that the mutex protects are modified. */
    struct corral_claim *self = (struct corral_claim *)(uintptr_t)claim;
    int64_t token;

    if (recipe_check_handle(claim) != CORRAL_OK) {
        return 0;
    }
    recipe_lock(&self->recipe);
    if (self->shared.token != 0 &&
        corral_time_left_ms(self->recipe.client) <= 0) {
        self->shared.token = 0;
        self->shared.loss = CORRAL_LOST;
        forward_request(self, claim_handle_session_loss,
                        &(struct claim_request){.wait_ms = 0});
    }
    token = self->shared.token;
    if (self->shared.loss != CORRAL_OK) {
        (void)recipe_set_lost_error(self->shared.loss);
    }
    recipe_unlock(&self->recipe);
    return token;
}

bool corral_claim_held(const struct corral_claim *claim)
{
    return corral_claim_token(claim) != 0;
}

void corral_claim_node(const struct corral_claim *claim, char *text,
                       size_t size)
{
    struct corral_claim *self = (struct corral_claim *)(uintptr_t)claim;

    if (text == NULL || size == 0) {
        return;
    }
    text[0] = '\0';
    if (recipe_check_handle(claim) != CORRAL_OK) {
        return;
    }
    recipe_lock(&self->recipe);
    snprintf(text, size, "%s",
             self->shared.paths[0] == NULL
                 ? ""
                 : recipe_basename(self->shared.paths[0]));
    recipe_unlock(&self->recipe);
}

size_t claim_copy_held_paths(const struct corral_claim *claim,
                             char *paths[CLAIM_ZNODES_MAX])
{
    struct corral_claim *self = (struct corral_claim *)(uintptr_t)claim;
    int64_t token = corral_claim_token(claim);
    size_t count = 0;

    if (token == 0) {
        return 0;
    }
    recipe_lock(&self->recipe);
    /* Compare the token, because the lock may have been lost since. */
    while (self->shared.token == token && count < CLAIM_ZNODES_MAX &&
           self->shared.paths[count] != NULL) {
        paths[count] = mem_copy_text(self->shared.paths[count]);
        count++;
    }
    recipe_unlock(&self->recipe);
    return count;
}

static void destroy_lock(void *arg)
{
    struct corral_claim **lock = arg;

    corral_claim_destroy(*lock);
    *lock = NULL;
}

int corral_lock_timed(struct corral *client, const char *path, int wait_ms,
                      corral_code_fn *lost, void *arg,
                      struct corral_claim **lock)
{
    const struct corral_claim_options options = {.changed = lost,
                                                 .changed_arg = arg};
    volatile int code = corral_claim_create(client, path, &options, lock);

    if (code != CORRAL_OK) {
        return code;
    }
    (*lock)->ignores_revocation = true;
    pthread_cleanup_push(destroy_lock, lock);
    code = corral_claim_acquire_wait(*lock, wait_ms);
    pthread_cleanup_pop(code != CORRAL_OK);
    return code;
}

int corral_lock(struct corral *client, const char *path,
                struct corral_claim **lock)
{
    return corral_lock_timed(client, path, CORRAL_WAIT_FOREVER, NULL, NULL,
                             lock);
}

static int release_lock(struct corral_claim *lock)
{
    bool lost = !corral_claim_held(lock);
    int code = corral_claim_release_wait(lock);

    if (code == CORRAL_WOULD_DEADLOCK) {
        code = corral_claim_release(lock, NULL, NULL);
    }
    if (lost || code == CORRAL_INVALID_STATE) {
        /* corral_claim_held() is called only for its side effect, which is to
         * explain the loss in corral_reason(). */
        (void)corral_claim_held(lock);
        return CORRAL_LOST;
    }
    return code;
}

int corral_unlock(struct corral_claim *lock)
{
    volatile int code = recipe_check_handle(lock);

    if (code != CORRAL_OK) {
        return code;
    }
    pthread_cleanup_push(recipe_destroy, lock);
    code = release_lock(lock);
    pthread_cleanup_pop(1);
    return code;
}
