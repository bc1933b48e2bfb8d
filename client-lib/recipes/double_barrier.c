/* Implements the handle and the calls of a double barrier. barrier_steps.c
 * implements the protocol between the members. */
#include "base/mem.h"
#include "client-lib/recipes/barrier_steps.h"
#include "client-lib/wait.h"

struct barrier_request {
    struct corral_double_barrier *barrier;
    enum barrier_phase from; /* PHASE_OUT to enter, or PHASE_IN to leave */
    int wait_ms;
    corral_code_fn *done;
    void *arg;
};

/* Handles the timeout of an enter or leave call. If an entering member has a
 * znode and a request in flight, waits for the reply first, because the member
 * may have been admitted. */
static void on_deadline(void *arg)
{
    struct corral_double_barrier *barrier = arg;

    barrier->no_wait = barrier->expired = true;
    if (barrier->phase == PHASE_LEAVING || barrier->node == NULL) {
        barrier_start_step(barrier, STEP_DONE, CORRAL_OPERATION_TIMEOUT);
    } else if (barrier->step == STEP_WAIT) {
        barrier_start_step(barrier, STEP_WITHDRAW, CORRAL_OK);
    }
}

static void on_session_state(void *recipe, enum corral_state state)
{
    struct corral_double_barrier *barrier = recipe;
    int code =
        state == CORRAL_STATE_LOST ? CORRAL_LOST : result_code_for_state(state);

    if (code == CORRAL_OK || barrier->phase == PHASE_OUT) {
        return;
    }
    /* In any state other than LOST, the session has ended and the servers
     * delete this member's znode, so only forget its path. */
    if (code != CORRAL_LOST) {
        barrier_clear_own_path(barrier);
    }
    if (barrier->phase == PHASE_IN) {
        barrier->lost = true;
        barrier_delete_own_node(barrier);
    } else {
        barrier_start_step(barrier, STEP_DONE, code);
    }
}

static void stop_barrier(void *recipe)
{
    barrier_start_step(recipe, STEP_DONE, CORRAL_CLOSING);
}

static void barrier_free(void *recipe)
{
    struct corral_double_barrier *barrier = recipe;

    barrier_list_clear(&barrier->list);
    mem_free(barrier->node);
    mem_free(barrier->data);
    mem_free(barrier->path);
    mem_free(barrier->ready);
    mem_free(barrier);
}

static int create_barrier(struct corral *client, const char *path, int count,
                          bool at_least, struct corral_double_barrier **barrier)
{
    static const struct recipe_type type = {
        .state = on_session_state, .end = stop_barrier, .free = barrier_free};
    struct corral_double_barrier *made;
    int code = client_check_usable(client);

    if (barrier == NULL) {
        return reason_null_argument("barrier");
    }
    *barrier = NULL;
    if (code != CORRAL_OK) {
        return code;
    }
    if (!recipe_path_ok(path)) {
        return CORRAL_BAD_ARGUMENTS;
    }
    /* Limit the number of members, because the multi that opens the barrier
     * contains one check operation per member. */
    if (count < 1 || count > 5000) {
        return reason_bad_arguments(
            "invalid number of members %d: expected 1 to 5000", count);
    }
    made = MEM_NEW(struct corral_double_barrier);
    made->path = mem_copy_text(path);
    made->ready = recipe_join_path(path, "ready");
    made->count = count;
    made->at_least = at_least;
    made->writer =
        (struct retry_writer){.client = client, .recipe = &made->recipe};
    recipe_init(&made->recipe, client, &type);
    recipe_timer_init(&made->deadline, &made->recipe, on_deadline);
    recipe_timer_init(&made->admit_delay, &made->recipe,
                      barrier_on_admit_delay);
    *barrier = made;
    return CORRAL_OK;
}

int corral_double_barrier_create(struct corral *client, const char *path,
                                 int count,
                                 struct corral_double_barrier **barrier)
{
    return create_barrier(client, path, count, false, barrier);
}

int corral_double_barrier_create_at_least(
    struct corral *client, const char *path, int count,
    struct corral_double_barrier **barrier)
{
    return create_barrier(client, path, count, true, barrier);
}

void corral_double_barrier_destroy(struct corral_double_barrier *barrier)
{
    recipe_destroy(barrier);
}

/* Starts an enter or leave call on the client's thread. */
static void handle_enter_or_leave(void *arg)
{
    struct barrier_request *request = arg;
    struct corral_double_barrier *barrier = request->barrier;
    enum corral_state state = corral_state(barrier->recipe.client);
    int code = result_code_for_state(state);

    if (code == CORRAL_OK && barrier->phase != request->from) {
        code = recipe_set_invalid_state_error(
            request->from == PHASE_OUT
                ? "cannot enter the barrier: this member is already in it, or "
                  "is entering or leaving it"
                : "cannot leave the barrier: this member has not finished "
                  "entering it, or is already leaving it");
    }
    if (code != CORRAL_OK) {
        if (request->done != NULL) {
            request->done(request->arg, code);
        }
        mem_free(request);
        return;
    }
    barrier->done = request->done;
    barrier->arg = request->arg;
    barrier->no_wait = request->wait_ms == 0;
    barrier->expired = false;
    if (request->wait_ms >= 0) {
        recipe_timer_set(
            &barrier->deadline,
            recipe_timeout_ms(barrier->recipe.client, request->wait_ms));
    }
    mem_free(request);
    if (barrier->lost || state == CORRAL_STATE_LOST) {
        barrier->lost = false;
        barrier_start_step(barrier, STEP_DONE,
                           recipe_set_lost_error(CORRAL_LOST));
    } else if (barrier->phase == PHASE_OUT) {
        barrier->phase = PHASE_ARRIVING;
        barrier_start_step(barrier, barrier->removing ? STEP_WAIT : STEP_READ,
                           CORRAL_OK);
    } else {
        barrier->phase = PHASE_LEAVING;
        barrier_start_step(barrier, STEP_LIST, CORRAL_OK);
    }
}

/* Forwards a call to the client's thread. from is PHASE_OUT to enter the
 * barrier, or PHASE_IN to leave it. */
static int submit_enter_or_leave(struct corral_double_barrier *barrier,
                                 enum barrier_phase from, int wait_ms,
                                 corral_code_fn *done, void *arg)
{
    int code = recipe_check_session(barrier);

    if (code == CORRAL_OK) {
        struct barrier_request *request = MEM_NEW(struct barrier_request);

        *request = (struct barrier_request){barrier, from, wait_ms, done, arg};
        code = recipe_post_paced_call(&barrier->recipe, handle_enter_or_leave,
                                      request);
        if (code != CORRAL_OK) {
            mem_free(request);
        }
    }
    return code;
}

int corral_double_barrier_enter(struct corral_double_barrier *barrier,
                                int wait_ms, corral_code_fn *done, void *arg)
{
    return submit_enter_or_leave(barrier, PHASE_OUT, wait_ms, done, arg);
}

int corral_double_barrier_leave(struct corral_double_barrier *barrier,
                                int wait_ms, corral_code_fn *done, void *arg)
{
    return submit_enter_or_leave(barrier, PHASE_IN, wait_ms, done, arg);
}

int corral_double_barrier_enter_wait(struct corral_double_barrier *barrier,
                                     int wait_ms)
{
    struct corral *client = recipe_client(barrier);

    WAIT_FOR(NULL, submit_enter_or_leave(barrier, PHASE_OUT, wait_ms,
                                         waiter_complete_with_code, waiting));
}

int corral_double_barrier_leave_wait(struct corral_double_barrier *barrier,
                                     int wait_ms)
{
    struct corral *client = recipe_client(barrier);

    WAIT_FOR(NULL, submit_enter_or_leave(barrier, PHASE_IN, wait_ms,
                                         waiter_complete_with_code, waiting));
}
