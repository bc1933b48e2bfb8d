/* Implements the simple barrier, which blocks waiting clients for as long as
 * its znode exists. */
#include "base/mem.h"
#include "client-lib/recipes/retry.h"
#include "client-lib/wait.h"

/* The state of a pending call that raises or lifts a barrier. */
struct barrier_update {
    struct path_call call;
    corral_code_fn *done;
    void *arg;
};

static void on_barrier_updated(void *arg, const struct corral_result *result)
{
    struct barrier_update *update = arg;
    int code = result->code;

    if (update->done != NULL) {
        update->done(update->arg, code == CORRAL_NO_NODE ? CORRAL_OK : code);
    }
    mem_free(update);
}

static int send_create_barrier(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct path_call *call = arg;

    return corral_make_path(call->client, call->path, done, done_arg);
}

int corral_barrier_raise(struct corral *client, const char *path,
                         corral_code_fn *done, void *arg)
{
    struct barrier_update update = {
        .call = {.client = client, .path = path}, .done = done, .arg = arg};

    return path_call_start(&update.call, sizeof(update), send_create_barrier,
                           on_barrier_updated);
}

int corral_barrier_raise_wait(struct corral *client, const char *path)
{
    WAIT_FOR(NULL, corral_barrier_raise(client, path, waiter_complete_with_code,
                                        waiting));
}

static int send_delete_barrier(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct path_call *call = arg;

    return corral_delete(call->client, call->path, -1, done, done_arg);
}

int corral_barrier_lift(struct corral *client, const char *path,
                        corral_code_fn *done, void *arg)
{
    struct barrier_update update = {
        .call = {.client = client, .path = path}, .done = done, .arg = arg};

    return path_call_start(&update.call, sizeof(update), send_delete_barrier,
                           on_barrier_updated);
}

int corral_barrier_lift_wait(struct corral *client, const char *path)
{
    WAIT_FOR(NULL, corral_barrier_lift(client, path, waiter_complete_with_code,
                                       waiting));
}

/* ---- waiting for a barrier ----------------------------------------------- */

/* The state of a pending corral_barrier_await() call. The caller has no handle
 * to it, so it destroys itself on completion. */
struct await {
    struct recipe recipe;
    char *path;
    int wait_ms;
    corral_code_fn *done;
    void *arg;
    bool blocking; /* a thread is blocked, so give up if the state is LOST */
    bool started, finished;
    struct recipe_watch *watch;
    struct recipe_timer timer;
};

/* Reports the result to the caller, at most once, and destroys the wait. */
static void complete_barrier_wait(struct await *await, int code)
{
    if (await->finished) {
        return;
    }
    await->finished = true;
    if (await->done != NULL) {
        await->done(await->arg, code);
    }
    recipe_destroy(await);
}

static void on_barrier_exists(void *arg, const struct corral_result *result)
{
    struct await *await = arg;

    if (result->code == CORRAL_NO_NODE) {
        complete_barrier_wait(await, CORRAL_OK);
    } else if (result->code != CORRAL_OK) {
        complete_barrier_wait(await, result->code);
    } else if (await->wait_ms == 0) {
        complete_barrier_wait(await, CORRAL_OPERATION_TIMEOUT);
    }
}

/* Returns the error with which a state ends the wait, or OK. */
static int error_for_state(const struct await *await, enum corral_state state)
{
    if (await->blocking && state == CORRAL_STATE_LOST) {
        reason_set(REASON_NO_SERVER);
        return CORRAL_CONNECTION_LOSS;
    }
    return result_code_for_state(state);
}

static void start_wait(void *arg)
{
    struct await *await = arg;
    struct corral *client = await->recipe.client;
    int code = error_for_state(await, corral_state(client));

    await->started = true;
    if (code != CORRAL_OK) {
        complete_barrier_wait(await, code);
        return;
    }
    if (await->wait_ms >= 0) {
        recipe_timer_set(&await->timer,
                         recipe_timeout_ms(client, await->wait_ms));
    }
    recipe_watch(&await->watch, client, RECIPE_EXISTS, await->path,
                 on_barrier_exists, await);
}

static void on_wait_timeout(void *await)
{
    complete_barrier_wait(await, CORRAL_OPERATION_TIMEOUT);
}

static void on_session_state(void *recipe, enum corral_state state)
{
    struct await *await = recipe;
    int code = error_for_state(await, state);

    /* Ignore state changes until start_wait() has run, because start_wait()
     * checks the state itself. */
    if (code != CORRAL_OK && await->started) {
        complete_barrier_wait(await, code);
    }
}

static void stop_wait(void *recipe)
{
    struct await *await = recipe;

    recipe_unwatch(&await->watch);
    recipe_timer_stop(&await->timer);
}

static void free_barrier_wait(void *recipe)
{
    struct await *await = recipe;

    recipe_unwatch(&await->watch);
    mem_free(await->path);
    mem_free(await);
}

static int submit_wait(struct corral *client, const char *path, int wait_ms,
                       bool blocking, corral_code_fn *done, void *arg)
{
    static const struct recipe_type type = {
        .state = on_session_state, .end = stop_wait, .free = free_barrier_wait};
    int code = recipe_check_client_path(client, path);

    if (code == CORRAL_OK) {
        struct await *await = MEM_NEW(struct await);

        await->path = mem_copy_text(path);
        await->wait_ms = wait_ms;
        await->blocking = blocking;
        await->done = done;
        await->arg = arg;
        recipe_init(&await->recipe, client, &type);
        recipe_timer_init(&await->timer, &await->recipe, on_wait_timeout);
        recipe_post_call(&await->recipe, start_wait, await);
    }
    return code;
}

int corral_barrier_await(struct corral *client, const char *path, int wait_ms,
                         corral_code_fn *done, void *arg)
{
    return submit_wait(client, path, wait_ms, false, done, arg);
}

int corral_barrier_wait(struct corral *client, const char *path, int wait_ms)
{
    WAIT_FOR(NULL, submit_wait(client, path, wait_ms, true,
                               waiter_complete_with_code, waiting));
}
