/* Lets callers wait, with a timeout, until a recipe has a result. */
#include "client-lib/recipes/common/settled.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/wait.h"

/* One call that is waiting for the result. It holds a reference to the
 * recipe. */
struct settled_waiter {
    struct list link;
    struct settled *settled;
    int64_t due_ms; /* when the wait times out, or INT64_MAX */
    int lost_code;  /* the result if the state is LOST, or OK to keep waiting */
    bool interruptible;
    struct timer timeout;
    struct corral_listener *listener;
    corral_code_fn *done;
    void *arg;
};

static const struct reason no_server = {.text = REASON_NO_SERVER};

void settled_init(struct settled *settled, struct recipe *recipe)
{
    settled->recipe = recipe;
    settled->code = CORRAL_BUSY;
    list_init(&settled->waiting);
}

/* Completes and frees a waiting call. */
static void complete_waiter(struct settled_waiter *waiter, int code,
                            const struct reason *reason)
{
    struct recipe *recipe = waiter->settled->recipe;

    (void)client_timer_stop(recipe->client, &waiter->timeout);
    corral_unlisten(recipe->client, waiter->listener);
    list_remove(&waiter->link);
    reason_restore(reason);
    if (waiter->done != NULL) {
        waiter->done(waiter->arg, code);
    }
    mem_free(waiter);
    recipe_unref(recipe);
}

void settled_set_result(struct settled *settled, int code)
{
    settled->code = code;
    settled->reason = reason_save();
    while (settled->code != CORRAL_BUSY && !list_empty(&settled->waiting)) {
        complete_waiter(
            LIST_ENTRY(settled->waiting.next, struct settled_waiter, link),
            settled->code, &settled->reason);
    }
}

static void on_wait_timeout(void *waiter)
{
    complete_waiter(waiter, CORRAL_OPERATION_TIMEOUT, &(struct reason){0});
}

static void on_session_event(void *arg, const struct corral_event *event)
{
    struct settled_waiter *waiter = arg;

    if (event->state == CORRAL_STATE_LOST && waiter->lost_code != CORRAL_OK) {
        complete_waiter(waiter, waiter->lost_code, &no_server);
    }
}

static void on_notice(void *arg, enum client_notice notice)
{
    struct settled_waiter *waiter = arg;

    if (notice == NOTICE_INTERRUPTED && waiter->interruptible) {
        complete_waiter(waiter, CORRAL_INTERRUPTED, &(struct reason){0});
    }
}

static void start_timer(struct settled_waiter *waiter, int64_t due_ms,
                        void (*fn)(void *waiter))
{
    waiter->timeout = (struct timer){.fn = fn, .arg = waiter};
    client_timer_start(waiter->settled->recipe->client, &waiter->timeout,
                       due_ms);
}

/* Makes the wait fail once the state is LOST, the client is interrupted or the
 * timeout expires. */
static void enable_failure(void *arg)
{
    struct settled_waiter *waiter = arg;
    struct corral *client = waiter->settled->recipe->client;

    if (waiter->interruptible && client_interrupted(client)) {
        on_notice(waiter, NOTICE_INTERRUPTED);
        return;
    }
    if (waiter->lost_code != CORRAL_OK &&
        corral_state(client) == CORRAL_STATE_LOST) {
        complete_waiter(waiter, waiter->lost_code, &no_server);
        return;
    }
    if (waiter->interruptible || waiter->lost_code != CORRAL_OK) {
        waiter->listener =
            client_listen(client, on_session_event, on_notice, waiter);
    }
    if (waiter->due_ms != INT64_MAX) {
        start_timer(waiter, waiter->due_ms, on_wait_timeout);
    }
}

static void add_waiter(void *arg)
{
    struct settled_waiter *waiter = arg;
    struct settled *settled = waiter->settled;
    struct corral *client = recipe_ref(settled->recipe)->client;

    list_push_back(&settled->waiting, &waiter->link);
    if (settled->code != CORRAL_BUSY) {
        complete_waiter(waiter, settled->code, &settled->reason);
    } else if (recipe_session_is_lost(client)) {
        start_timer(waiter, clock_boot_ms() + RECIPE_LOST_PAUSE_MS,
                    enable_failure);
    } else {
        enable_failure(waiter);
    }
}

static int start_wait(struct settled *settled, int wait_ms, int lost_code,
                      bool interruptible, corral_code_fn *done, void *arg)
{
    struct settled_waiter *waiter = MEM_NEW(struct settled_waiter);

    waiter->settled = settled;
    waiter->due_ms = wait_ms < 0 ? INT64_MAX : clock_boot_ms() + wait_ms;
    waiter->lost_code = lost_code;
    waiter->interruptible = interruptible;
    waiter->done = done;
    waiter->arg = arg;
    recipe_post_call(settled->recipe, add_waiter, waiter);
    return CORRAL_OK;
}

int settled_wait_async(struct settled *settled, int wait_ms,
                       corral_code_fn *done, void *arg)
{
    return start_wait(settled, wait_ms, CORRAL_OK, false, done, arg);
}

int settled_wait(struct settled *settled, int wait_ms, int lost_code)
{
    struct corral *client = settled->recipe->client;

    WAIT_FOR(NULL,
             start_wait(settled, wait_ms,
                        client_renews_session(client) ? CORRAL_OK : lost_code,
                        true, waiter_complete_with_code, waiting));
}

int settled_wait_for_cleanup(struct settled *settled, int wait_ms)
{
    struct corral *client = settled->recipe->client;

    WAIT_FOR(NULL, start_wait(settled, wait_ms, CORRAL_LOST, false,
                              waiter_complete_with_code, waiting));
}
