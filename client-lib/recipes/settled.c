/* Lets callers wait, with a timeout, until a recipe has a result. */
#include "client-lib/recipes/settled.h"

#include <stdio.h>

#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/wait.h"

/* One call that is waiting for the result. It holds a reference to the recipe
 * while its timer is running. */
struct settled_waiter {
    struct list link;
    struct settled *settled;
    int wait_ms;
    struct timer timeout;
    corral_code_fn *done;
    void *arg;
};

void settled_init(struct settled *settled, struct recipe *recipe)
{
    settled->recipe = recipe;
    settled->code = CORRAL_BUSY;
    list_init(&settled->waiting);
}

/* Completes and frees a waiting call. */
static void complete_waiter(struct settled_waiter *waiter, int code)
{
    struct recipe *recipe = waiter->settled->recipe;
    bool had_timer = client_timer_stop(recipe->client, &waiter->timeout);

    reason_set(code == waiter->settled->code ? waiter->settled->reason : "");
    list_remove(&waiter->link);
    if (waiter->done != NULL) {
        waiter->done(waiter->arg, code);
    }
    mem_free(waiter);
    if (had_timer) {
        recipe_unref(recipe);
    }
}

void settled_set_result(struct settled *settled, int code)
{
    settled->code = code;
    (void)snprintf(settled->reason, REASON_SIZE, "%s", corral_reason());
    while (settled->code != CORRAL_BUSY && !list_empty(&settled->waiting)) {
        complete_waiter(
            LIST_ENTRY(settled->waiting.next, struct settled_waiter, link),
            settled->code);
    }
}

static void on_wait_timeout(void *arg)
{
    struct settled_waiter *waiter = arg;
    struct recipe *recipe = waiter->settled->recipe;

    complete_waiter(waiter, CORRAL_OPERATION_TIMEOUT);
    recipe_unref(recipe);
}

static void add_waiter(void *arg)
{
    struct settled_waiter *waiter = arg;
    struct settled *settled = waiter->settled;

    list_push_back(&settled->waiting, &waiter->link);
    if (settled->code != CORRAL_BUSY) {
        complete_waiter(waiter, settled->code);
    } else if (waiter->wait_ms >= 0) {
        waiter->timeout = (struct timer){.fn = on_wait_timeout, .arg = waiter};
        client_timer_start(recipe_ref(settled->recipe)->client,
                           &waiter->timeout, clock_boot_ms() + waiter->wait_ms);
    }
}

int settled_wait_async(struct settled *settled, int wait_ms,
                       corral_code_fn *done, void *arg)
{
    struct settled_waiter *waiter = MEM_NEW(struct settled_waiter);

    waiter->settled = settled;
    waiter->wait_ms = wait_ms;
    waiter->done = done;
    waiter->arg = arg;
    recipe_post_call(settled->recipe, add_waiter, waiter);
    return CORRAL_OK;
}

int settled_wait(struct settled *settled, int wait_ms)
{
    struct corral *client = settled->recipe->client;

    WAIT_FOR(NULL, settled_wait_async(settled, wait_ms,
                                      waiter_complete_with_code, waiting));
}
