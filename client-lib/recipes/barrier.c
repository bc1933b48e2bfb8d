/* Implements the simple barrier, which blocks waiting clients for as long as
 * its znode exists.
 *
 * Each creation of the znode starts a round, which the znode's czxid
 * identifies. A waiter passes when the round that it first saw is over.
 *
 * A raise or a lift must take effect at most once, because a second application
 * could start or end a later round. Each call therefore reads a stat before it
 * writes. If the reply to the write is lost and no server replays it, the call
 * reads the stat again, and repeats the write only if the two stats prove that
 * it was not applied. */
#include "base/mem.h"
#include "client-lib/recipes/common/retry.h"
#include "client-lib/wait.h"

/* ---- raising and lifting a barrier --------------------------------------- */

enum update_step {
    STEP_OBSERVE, /* read the stat of the witness before writing */
    STEP_PARENT,  /* create the barrier's missing parent */
    STEP_WRITE,   /* create or delete the barrier's znode */
    STEP_VERIFY,  /* read the stat of the witness after a lost reply */
    STEP_EXISTS   /* check whether the barrier is raised anyway */
};

/* The state of a pending call that raises or lifts a barrier. The witness is
 * the znode whose stat reveals whether the write was applied: the barrier's
 * znode when lifting, and the barrier's parent when raising. */
struct barrier_update {
    struct path_call call;
    bool raise;
    corral_code_fn *done;
    void *arg;
    enum update_step step;
    struct retry_writer writer;
    bool observed;             /* the ACL allowed the witness to be read */
    struct corral_stat before; /* the witness's stat, or zero if it is absent */
};

/* Reads a stat that reflects every write that has been applied so far. */
static int send_current_stat(struct corral *client, const char *path,
                             corral_done_fn *done, void *arg)
{
    int code = corral_sync(client, path, NULL, NULL);

    return code != CORRAL_OK ? code
                             : corral_exists(client, path, NULL, done, arg);
}

static int send_update_step(void *arg, corral_done_fn *done, void *done_arg)
{
    struct barrier_update *update = arg;
    struct corral *client = update->call.client;
    const char *path = update->call.path;
    char *parent = recipe_parent_path(path);
    int code;

    switch (update->step) {
        case STEP_PARENT:
            code = corral_make_path(client, parent, done, done_arg);
            break;
        case STEP_WRITE:
            code = update->raise
                       ? corral_make_path(client, path, done, done_arg)
                       : corral_delete(client, path, -1, done, done_arg);
            break;
        case STEP_EXISTS:
            code = corral_exists(client, path, NULL, done, done_arg);
            break;
        default: /* STEP_OBSERVE or STEP_VERIFY */
            code = send_current_stat(client, update->raise ? parent : path,
                                     done, done_arg);
    }
    mem_free(parent);
    return code;
}

/* Returns a number that changes whenever a child of a znode is deleted.
 * cversion counts both the creations and the deletions. */
static uint32_t child_deletions(const struct corral_stat *stat)
{
    return (uint32_t)stat->cversion - (uint32_t)stat->children_count;
}

/* Returns true if the witness shows that no round has ended since it was first
 * read. Repeating the write is then safe. */
static bool is_same_round(const struct barrier_update *update,
                          const struct corral_stat *now)
{
    return now != NULL && now->czxid == update->before.czxid &&
           (!update->raise ||
            child_deletions(now) == child_deletions(&update->before));
}

static int fail_with_unknown_outcome(void)
{
    reason_set("the reply was lost, and the request was not repeated because "
               "it may already have been applied");
    return CORRAL_CONNECTION_LOSS;
}

/* Selects the next step after a reply and returns CORRAL_BUSY, or returns the
 * result of the call. */
static int advance_update(struct barrier_update *update,
                          const struct corral_result *result)
{
    int code = result->code;
    bool readable = code == CORRAL_OK || code == CORRAL_NO_NODE;

    switch (update->step) {
        case STEP_OBSERVE:
            update->observed = readable;
            if (code == CORRAL_OK) {
                update->before = *result->stat;
            }
            update->step = update->raise && code == CORRAL_NO_NODE ? STEP_PARENT
                                                                   : STEP_WRITE;
            return CORRAL_BUSY;
        case STEP_PARENT:
            update->step = STEP_OBSERVE;
            return code == CORRAL_OK ? CORRAL_BUSY : code;
        case STEP_WRITE:
            return code == CORRAL_NO_NODE ? CORRAL_OK : code;
        case STEP_VERIFY:
            if (!update->observed || !readable) {
                return fail_with_unknown_outcome();
            }
            if (is_same_round(update, result->stat)) {
                update->step = STEP_WRITE;
                return CORRAL_BUSY;
            }
            update->step = STEP_EXISTS;
            return update->raise ? CORRAL_BUSY : CORRAL_OK;
        default: /* STEP_EXISTS */
            return code == CORRAL_OK ? CORRAL_OK : fail_with_unknown_outcome();
    }
}

static void start_update_step(struct barrier_update *update);

static void on_update_reply(void *arg, const struct corral_result *result)
{
    struct barrier_update *update = arg;
    int code = result->code;

    if (!recipe_may_retry(code) && !recipe_session_ended(code)) {
        code = advance_update(update, result);
        if (code == CORRAL_BUSY) {
            start_update_step(update);
            return;
        }
    }
    if (update->done != NULL) {
        update->done(update->arg, code);
    }
    mem_free(update);
}

static void on_written(void *arg, enum write_outcome outcome,
                       const struct corral_result *result)
{
    struct barrier_update *update = arg;

    if (outcome == WRITE_INTERRUPTED) {
        update->step = update->writer.in_doubt ? STEP_VERIFY : STEP_OBSERVE;
        start_update_step(update);
    } else {
        on_update_reply(update, result);
    }
}

/* Lets a write move with the session if the witness might not reveal whether
 * the write was applied. The parent cannot distinguish the end of a round from
 * the deletion of a sibling. Other lifts stay on their connection, so that they
 * never end a later round. */
static enum write_policy choose_policy(const struct barrier_update *update)
{
    if (update->step == STEP_PARENT) {
        return WRITE_REPEATABLE;
    }
    return update->raise || !update->observed ? WRITE_ONCE : WRITE_VERIFIED;
}

static void start_update_step(struct barrier_update *update)
{
    if (update->step == STEP_WRITE || update->step == STEP_PARENT) {
        retry_write(&update->writer, choose_policy(update), send_update_step,
                    on_written, update);
    } else {
        retry_until_session_lost(update->call.client, send_update_step,
                                 on_update_reply, update);
    }
}

static int start_update(struct corral *client, const char *path, bool raise,
                        corral_code_fn *done, void *arg)
{
    struct barrier_update update = {.call = {.client = client, .path = path},
                                    .writer = {.client = client,
                                               .until_lost = true,
                                               .for_application = true},
                                    .raise = raise,
                                    .done = done,
                                    .arg = arg};
    int code = recipe_check_write(client, path);

    return code != CORRAL_OK
               ? code
               : path_call_start(&update.call, sizeof(update), send_update_step,
                                 on_update_reply);
}

int corral_barrier_raise(struct corral *client, const char *path,
                         corral_code_fn *done, void *arg)
{
    return start_update(client, path, true, done, arg);
}

int corral_barrier_raise_wait(struct corral *client, const char *path)
{
    WAIT_FOR(NULL, corral_barrier_raise(client, path, waiter_complete_with_code,
                                        waiting));
}

int corral_barrier_lift(struct corral *client, const char *path,
                        corral_code_fn *done, void *arg)
{
    return start_update(client, path, false, done, arg);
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
    bool blocking; /* a thread is blocked in the call */
    bool started, finished;
    bool deferred; /* the sync waits for the end of the LOST state */
    int64_t round; /* the czxid of the barrier's znode, or 0 if not read yet */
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

    /* The barrier was lifted and raised again if its czxid differs, or if the
     * watch reports a creation, whose result has no stat. */
    if (result->code == CORRAL_NO_NODE ||
        (result->code == CORRAL_OK && await->round != 0 &&
         (result->stat == NULL || await->round != result->stat->czxid))) {
        complete_barrier_wait(await, CORRAL_OK);
    } else if (result->code != CORRAL_OK) {
        complete_barrier_wait(await, result->code);
    } else if (await->wait_ms == 0) {
        complete_barrier_wait(await, CORRAL_OPERATION_TIMEOUT);
    } else {
        await->round = result->stat->czxid;
    }
}

static void watch_barrier(struct await *await)
{
    recipe_watch(&await->watch, await->recipe.client, RECIPE_EXISTS,
                 await->path, on_barrier_exists, await);
}

static void sync_and_watch(struct await *await);

/* Repeats a sync that was lost with its connection. Ignores other errors,
 * because a read-only server rejects a sync but can still serve the wait, and
 * the read reports any other problem. */
static void on_synced(void *arg, const struct corral_result *result)
{
    struct await *await = arg;

    if (!await->finished && result->code == CORRAL_CONNECTION_LOSS) {
        sync_and_watch(await);
    } else if (!await->finished) {
        watch_barrier(await);
    }
    recipe_unref(&await->recipe);
}

/* Syncs first, because a lagging server may still show the barrier as it was in
 * an earlier round. Queues no request in the LOST state, because the requests
 * of repeated waits would accumulate. */
static void sync_and_watch(struct await *await)
{
    await->deferred = corral_state(await->recipe.client) == CORRAL_STATE_LOST;
    if (await->deferred) {
        return;
    }
    if (corral_sync(await->recipe.client, await->path, on_synced, await) ==
        CORRAL_OK) {
        recipe_ref(&await->recipe);
    } else {
        watch_barrier(await);
    }
}

/* Returns the error with which the wait must fail in this state, or OK. */
static int error_for_state(const struct await *await, enum corral_state state)
{
    const struct corral *client = await->recipe.client;

    if (await->blocking && client_interrupted(client)) {
        reason_set("");
        return CORRAL_INTERRUPTED;
    }
    if (await->blocking && state == CORRAL_STATE_LOST &&
        (!client_renews_session(client) || await->wait_ms == 0)) {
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
    sync_and_watch(await);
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
    } else if (await->deferred) {
        sync_and_watch(await);
    }
}

static void on_interrupted(void *await)
{
    on_session_state(await, corral_state(recipe_client(await)));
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
    static const struct recipe_type type = {.state = on_session_state,
                                            .interrupted = on_interrupted,
                                            .end = stop_wait,
                                            .free = free_barrier_wait};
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
        code = recipe_post_paced_call(&await->recipe, start_wait, await);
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
