/* Implements the helpers that all recipes share: IDs and paths, error
 * classification, reference counting, calls from other threads, and timers. */
#include "client-lib/recipes/common/common.h"

#include <errno.h>
#include <inttypes.h>
#include <semaphore.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/reason.h"
#include "proto/path.h"

enum {
    PAUSE_FIRST_MS = 10,
    PAUSE_MAX_MS = 500,
    DENIED_PAUSE_STEP_MS = 250,
    DENIED_PAUSE_MAX_MS = 5000,
    FALLBACK_TIMEOUT_MS = 10000 /* used until the session timeout is known */
};

/* Owned by the function that corral_post() runs for the call. */
struct queued_call {
    struct list link; /* in recipe.calls, until the call has started */
    struct recipe *recipe;
    void (*fn)(void *arg);
    void *arg;
};

uint64_t recipe_random(void)
{
    uint64_t number;

    /* getrandom() never returns a partial result for such a small request. */
    thread_cancel_disable();
    while (getrandom(&number, sizeof(number), 0) != sizeof(number)) {
        CHECK(errno == EINTR);
    }
    thread_cancel_restore();
    return number;
}

void recipe_generate_id(char id[RECIPE_ID_SIZE])
{
    (void)snprintf(id, RECIPE_ID_SIZE, "%016" PRIx64 "%016" PRIx64,
                   recipe_random(), recipe_random());
}

char *recipe_join_path(const char *parent, const char *name)
{
    size_t parent_len = strcmp(parent, "/") == 0 ? 0 : strlen(parent);
    size_t size = parent_len + strlen(name) + 2;
    char *path = mem_alloc(size);

    snprintf(path, size, "%.*s/%s", (int)parent_len, parent, name);
    return path;
}

const char *recipe_basename(const char *path)
{
    const char *slash = strrchr(path, '/');

    CHECK(slash != NULL);
    return slash + 1;
}

char *recipe_parent_path(const char *path)
{
    size_t len = (size_t)(recipe_basename(path) - path) - 1;
    char *parent = mem_copy_text(path);

    parent[len == 0 ? 1 : len] = '\0';
    return parent;
}

bool recipe_path_ok(const char *path)
{
    bool ok = path != NULL && path_is_valid(slice_from_text(path));

    reason_set(ok ? "" : "invalid path");
    return ok;
}

void *recipe_copy_bytes(const void *data, size_t len)
{
    void *copy = mem_alloc(len + 1);

    if (len > 0) {
        memcpy(copy, data, len);
    }
    return copy;
}

bool recipe_may_retry(int code)
{
    return code == CORRAL_CONNECTION_LOSS || code == CORRAL_OPERATION_TIMEOUT ||
           code == CORRAL_BUSY || code == CORRAL_SESSION_MOVED ||
           code == CORRAL_NOT_READ_ONLY || code == CORRAL_THROTTLED;
}

int recipe_backoff_ms(int tries)
{
    if (tries == 0) {
        return 0;
    }
    return tries > 6 ? PAUSE_MAX_MS : PAUSE_FIRST_MS << (tries - 1);
}

int recipe_denied_backoff_ms(int refusals)
{
    return refusals < DENIED_PAUSE_MAX_MS / DENIED_PAUSE_STEP_MS
               ? refusals * DENIED_PAUSE_STEP_MS
               : DENIED_PAUSE_MAX_MS;
}

int recipe_set_lost_error(int cause)
{
    switch (cause) {
        case CORRAL_NO_NODE:
            reason_set("the recipe's ephemeral znode was deleted, either by a "
                       "client or because the session expired");
            break;
        case CORRAL_LOST:
            reason_set(REASON_NO_SERVER);
            break;
        case CORRAL_NO_AUTH:
            reason_set("this client can no longer read the recipe's znode "
                       "because an ACL or a subtree ACL (fence) has changed");
            break;
        default:
            reason_set(corral_code_text(cause));
    }
    return CORRAL_LOST;
}

int recipe_set_invalid_state_error(const char *reason)
{
    reason_set(reason);
    return CORRAL_INVALID_STATE;
}

bool recipe_session_ended(int code)
{
    return code == CORRAL_SESSION_EXPIRED || code == CORRAL_AUTH_FAILED ||
           code == CORRAL_CLOSING;
}

int recipe_check_client_path(const struct corral *client, const char *path)
{
    int code = client_check_usable(client);

    if (code != CORRAL_OK) {
        return code;
    }
    return recipe_path_ok(path) ? result_code_for_state(corral_state(client))
                                : CORRAL_BAD_ARGUMENTS;
}

int recipe_check_write(struct corral *client, const char *path)
{
    int code = recipe_check_client_path(client, path);

    return code != CORRAL_OK ? code : lost_locks_check(client);
}

bool recipe_session_is_lost(const struct corral *client)
{
    enum corral_state state = corral_state(client);

    /* A client returns to READ_ONLY after it has reported LOST. */
    return state == CORRAL_STATE_LOST || (state == CORRAL_STATE_READ_ONLY &&
                                          corral_time_left_ms(client) <= 0);
}

int recipe_timeout_ms(const struct corral *client, int wait_ms)
{
    int timeout_ms = corral_timeout_ms(client);

    if (wait_ms > 0) {
        return wait_ms < RECIPE_LOST_PAUSE_MS && recipe_session_is_lost(client)
                   ? RECIPE_LOST_PAUSE_MS
                   : wait_ms;
    }
    return timeout_ms > 0 ? timeout_ms : FALLBACK_TIMEOUT_MS;
}

struct corral *recipe_client(const void *handle)
{
    const struct recipe *recipe = handle;

    return recipe == NULL ? NULL : recipe->client;
}

int recipe_check_handle(const void *handle)
{
    const struct recipe *recipe = handle;

    if (recipe == NULL) {
        return client_check_usable(NULL);
    }
    return stamp_predates_fork(recipe->stamp) ? fail_inherited_handle()
                                              : CORRAL_OK;
}

int recipe_check_session(const void *handle)
{
    int code = recipe_check_handle(handle);

    if (code != CORRAL_OK) {
        return code;
    }
    reason_set("");
    return result_code_for_state(corral_state(recipe_client(handle)));
}

struct recipe *recipe_ref(struct recipe *recipe)
{
    atomic_fetch_add(&recipe->refs, 1);
    return recipe;
}

void recipe_unref(struct recipe *recipe)
{
    int before = atomic_fetch_sub(&recipe->refs, 1);

    CHECK(before > 0);
    if (before == 1) {
        CHECK(list_empty(&recipe->calls));
        pthread_mutex_destroy(&recipe->mutex);
        recipe->type->free(recipe);
    }
}

static void on_session_event(void *arg, const struct corral_event *event)
{
    struct recipe *recipe = recipe_ref(arg);

    if (event->state == CORRAL_STATE_CLOSED) {
        recipe->client_closed = true;
    }
    if (!recipe->ended && recipe->type->state != NULL) {
        recipe->type->state(recipe, event->state);
    }
    recipe_unref(recipe);
}

static void on_notice(void *arg, enum client_notice notice)
{
    struct recipe *recipe = recipe_ref(arg);
    void (*handle)(void *recipe) = notice == NOTICE_EXPIRED
                                       ? recipe->type->expired
                                       : recipe->type->interrupted;

    if (!recipe->ended && handle != NULL) {
        handle(recipe);
    }
    recipe_unref(recipe);
}

void recipe_init(struct recipe *recipe, struct corral *client,
                 const struct recipe_type *type)
{
    recipe->client = client;
    recipe->stamp = client_owner_process_stamp(client);
    recipe->type = type;
    recipe->client_closed = false;
    recipe->ended = recipe->ending = false;
    pthread_mutex_init(&recipe->mutex, NULL);
    list_init(&recipe->calls);
    atomic_init(&recipe->refs, 1);
    recipe->listener =
        client_listen(client, on_session_event, on_notice, recipe);
}

void recipe_lock(struct recipe *recipe)
{
    pthread_mutex_lock(&recipe->mutex);
}

void recipe_unlock(struct recipe *recipe)
{
    pthread_mutex_unlock(&recipe->mutex);
}

/* Runs the queued calls in order, without holding the mutex during each call.
 * If `last` is not NULL, stops after that call, so that callbacks cannot starve
 * the client's event loop by queuing more calls. */
static void run_queued_calls(struct recipe *recipe,
                             const struct queued_call *last)
{
    for (;;) {
        struct queued_call *call = NULL;

        recipe_lock(recipe);
        if (!list_empty(last != NULL ? &last->link : &recipe->calls)) {
            call = LIST_ENTRY(recipe->calls.next, struct queued_call, link);
            list_remove(&call->link);
        }
        recipe_unlock(recipe);
        if (call == NULL) {
            return;
        }
        call->fn(call->arg);
    }
}

static void on_call_due(void *arg)
{
    struct queued_call *call = arg;

    run_queued_calls(call->recipe, call);
    recipe_unref(call->recipe);
    mem_free(call);
}

static void queue_call_locked(struct recipe *recipe, int after_ms,
                              void (*fn)(void *arg), void *arg)
{
    struct queued_call *call = MEM_NEW(struct queued_call);

    call->recipe = recipe_ref(recipe);
    call->fn = fn;
    call->arg = arg;
    list_push_back(&recipe->calls, &call->link);
    corral_post(recipe->client, after_ms, on_call_due, call);
}

void recipe_post_call_locked(struct recipe *recipe, void (*fn)(void *arg),
                             void *arg)
{
    queue_call_locked(recipe, 0, fn, arg);
}

int recipe_post_paced_call(struct recipe *recipe, void (*fn)(void *arg),
                           void *arg)
{
    bool lost = recipe_session_is_lost(recipe->client);
    int code = CORRAL_CLOSING;

    recipe_lock(recipe);
    if (!recipe->ending) {
        queue_call_locked(recipe, lost ? RECIPE_LOST_PAUSE_MS : 0, fn, arg);
        code = CORRAL_OK;
    }
    recipe_unlock(recipe);
    return code;
}

void recipe_post_call(struct recipe *recipe, void (*fn)(void *arg), void *arg)
{
    recipe_lock(recipe);
    recipe_post_call_locked(recipe, fn, arg);
    recipe_unlock(recipe);
}

/* Runs the queued calls and then shuts the recipe down, at most once. Runs on
 * the client's thread. */
static void stop_recipe(struct recipe *recipe)
{
    recipe_lock(recipe);
    recipe->ending = true;
    recipe_unlock(recipe);
    run_queued_calls(recipe, NULL);
    if (recipe->ended) {
        return;
    }
    recipe_lock(recipe);
    recipe->ended = true;
    recipe_unlock(recipe);
    corral_unlisten(recipe->client, recipe->listener);
    recipe->type->end(recipe);
}

/* Lets another thread wait until the client's thread has shut a recipe down. */
struct stop_request {
    struct recipe *recipe;
    sem_t ended;
};

static void handle_stop_request(void *arg)
{
    struct stop_request *request = arg;

    stop_recipe(request->recipe);
    (void)sem_post(&request->ended);
}

void recipe_destroy(void *arg)
{
    struct recipe *recipe = arg;

    if (recipe == NULL || stamp_predates_fork(recipe->stamp)) {
        return;
    }
    if (recipe->client_closed) {
        /* The recipe's pending calls already failed when the client was
         * closed. */
        recipe->ended = true;
    } else if (corral_on_thread(recipe->client)) {
        stop_recipe(recipe);
    } else {
        struct stop_request request = {.recipe = recipe};

        (void)sem_init(&request.ended, 0, 0);
        recipe_post_call(recipe, handle_stop_request, &request);
        thread_cancel_disable();
        /* Retry if interrupted by a signal. */
        while (sem_wait(&request.ended) != 0) {
        }
        thread_cancel_restore();
        (void)sem_destroy(&request.ended);
    }
    recipe_unref(recipe);
}

/* A running timer holds a reference to its recipe. */
static void on_timer(void *arg)
{
    struct recipe_timer *timer = arg;
    struct recipe *recipe = timer->recipe;

    /* A closing client runs all timers early. */
    if (clock_boot_ms() >= timer->due_ms) {
        timer->due_ms = -1;
        timer->fn(recipe);
    }
    recipe_unref(recipe);
}

void recipe_timer_init(struct recipe_timer *timer, struct recipe *recipe,
                       void (*fn)(void *recipe))
{
    timer->recipe = recipe;
    timer->fn = fn;
    timer->due_ms = -1;
    timer->entry = (struct timer){.fn = on_timer, .arg = timer};
}

void recipe_timer_set(struct recipe_timer *timer, int after_ms)
{
    struct corral *client = timer->recipe->client;

    timer->due_ms = clock_boot_ms() + after_ms;
    /* Like corral_post(), keep periodic timers from delaying a close. */
    if (after_ms > 0 && corral_state(client) == CORRAL_STATE_CLOSED) {
        return;
    }
    if (!client_timer_stop(client, &timer->entry)) {
        recipe_ref(timer->recipe);
    }
    client_timer_start(client, &timer->entry, timer->due_ms);
}

void recipe_timer_stop(struct recipe_timer *timer)
{
    timer->due_ms = -1;
    if (timer->entry.position != 0) {
        (void)client_timer_stop(timer->recipe->client, &timer->entry);
        recipe_unref(timer->recipe);
    }
}
