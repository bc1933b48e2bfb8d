/* Lets callers wait, with a timeout, until a recipe has a result. */
#include "client-lib/recipes/settled.h"

#include <stdio.h>

#include "base/mem.h"
#include "client-lib/wait.h"

/* One call that is waiting for the result. */
struct caller {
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
 * late() frees it. */
static void call_back(struct caller *caller, int code)
{
    corral_code_fn *done = caller->done;
    void *arg = caller->arg;

    reason_set(code == caller->settled->code ? caller->settled->reason : "");
    caller->called = true;
    list_remove(&caller->link);
    if (caller->wait_ms < 0) {
        mem_free(caller);
    }
    if (done != NULL) {
        done(arg, code);
    }
}

void settled_set(struct settled *settled, int code)
{
    settled->code = code;
    (void)snprintf(settled->reason, REASON_SIZE, "%s", corral_reason());
    while (settled->code != CORRAL_BUSY && !list_empty(&settled->waiting)) {
        call_back(LIST_ENTRY(settled->waiting.next, struct caller, link),
                  settled->code);
    }
}

static void late(void *arg)
{
    struct caller *caller = arg;
    struct recipe *recipe = caller->settled->recipe;

    if (!caller->called) {
        call_back(caller, CORRAL_OPERATION_TIMEOUT);
    }
    mem_free(caller);
    recipe_unref(recipe);
}

static void begin(void *arg)
{
    struct caller *caller = arg;
    struct recipe *recipe = caller->settled->recipe;

    list_push_back(&caller->settled->waiting, &caller->link);
    /* A posted callback cannot be canceled, so the timeout callback always
     * frees the waiter. */
    if (caller->wait_ms >= 0) {
        recipe_ref(recipe);
        corral_post(recipe->client, caller->wait_ms, late, caller);
    }
    if (caller->settled->code != CORRAL_BUSY) {
        call_back(caller, caller->settled->code);
    }
}

int settled_await(struct settled *settled, int wait_ms, corral_code_fn *done,
                  void *arg)
{
    struct caller *caller = MEM_NEW(struct caller);

    caller->settled = settled;
    caller->wait_ms = wait_ms;
    caller->done = done;
    caller->arg = arg;
    recipe_call(settled->recipe, begin, caller);
    return CORRAL_OK;
}

int settled_wait(struct settled *settled, int wait_ms)
{
    struct corral *client = settled->recipe->client;

    WAIT_FOR(NULL, settled_await(settled, wait_ms, waiter_code, waiting));
}
