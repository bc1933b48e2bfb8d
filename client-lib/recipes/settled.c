/* Lets callers wait, with a timeout, until a recipe has a result. */
#include "client-lib/recipes/settled.h"

#include <stdio.h>

#include "base/mem.h"
#include "client-lib/wait.h"

/* One call that is waiting for the result. */
struct settled_waiter {
    struct list link;
    struct settled *settled;
    int wait_ms;
    bool called;
    corral_code_fn *done;
    void *arg;
};

void settled_init(struct settled *settled, struct recipe *recipe)
{
    settled->recipe = recipe;
    settled->code = CORRAL_BUSY;
    list_init(&settled->waiting);
}

/* Completes a waiting call. Frees it unless it has a timeout, in which case
 * on_wait_timeout() frees it. */
static void complete_waiter(struct settled_waiter *waiter, int code)
{
    corral_code_fn *done = waiter->done;
    void *arg = waiter->arg;

    reason_set(code == waiter->settled->code ? waiter->settled->reason : "");
    waiter->called = true;
    list_remove(&waiter->link);
    if (waiter->wait_ms < 0) {
        mem_free(waiter);
    }
    if (done != NULL) {
        done(arg, code);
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

    if (!waiter->called) {
        complete_waiter(waiter, CORRAL_OPERATION_TIMEOUT);
    }
    mem_free(waiter);
    recipe_unref(recipe);
}

static void add_waiter(void *arg)
{
    struct settled_waiter *waiter = arg;
    struct recipe *recipe = waiter->settled->recipe;

    list_push_back(&waiter->settled->waiting, &waiter->link);
    /* A posted callback cannot be canceled, so the timeout callback always
     * frees the waiter. */
    if (waiter->wait_ms >= 0) {
        recipe_ref(recipe);
        corral_post(recipe->client, waiter->wait_ms, on_wait_timeout, waiter);
    }
    if (waiter->settled->code != CORRAL_BUSY) {
        complete_waiter(waiter, waiter->settled->code);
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
