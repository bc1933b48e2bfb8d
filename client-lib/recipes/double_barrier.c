/* Implements the handle and the calls of a double barrier. barrier_steps.c
 * implements the protocol between the members.
 *
 * Deleting an admitted member's znode announces that the member has finished,
 * so the LOST state never does that. If LOST or corral_interrupt() fails a
 * call, the steps continue in the background: an entering member withdraws
 * unless it has been admitted, and a leaving member keeps leaving. A repeated
 * call takes over those steps, or receives their result. */
#include "base/mem.h"
#include "client-lib/recipes/barrier_steps.h"
#include "client-lib/wait.h"

struct barrier_request {
    struct corral_double_barrier *barrier;
    bool leaves, blocking;
    int wait_ms;
    corral_code_fn *done;
    void *arg;
};

static bool is_entering(const struct corral_double_barrier *barrier)
{
    return barrier->phase == PHASE_ARRIVING || barrier->phase == PHASE_JOINED;
}

/* Fails the pending call with LOST or INTERRUPTED, so that it can be repeated.
 */
static void interrupt_call(struct corral_double_barrier *barrier, int code)
{
    bool entering = is_entering(barrier);

    barrier->no_wait = barrier->timed_out = entering;
    if (barrier->phase == PHASE_JOINED && barrier->step == STEP_WAIT) {
        /* Look for `ready` before withdrawing, because kazoo and Curator start
         * a round without changing the version. */
        barrier_start_step(barrier, STEP_WATCH, CORRAL_OK);
    }
    reason_set(code == CORRAL_LOST ? REASON_NO_SERVER : "");
    if (entering && barrier->node == NULL) {
        barrier_start_step(barrier, STEP_DONE, code);
    } else {
        barrier_complete_call(barrier, code);
    }
}

/* Interrupts the pending call if it must not wait any longer. */
static void check_interruption(void *recipe)
{
    struct corral_double_barrier *barrier = recipe;
    const struct corral *client = barrier->recipe.client;

    if (barrier->blocking && client_interrupted(client)) {
        interrupt_call(barrier, CORRAL_INTERRUPTED);
    } else if (barrier->calling && corral_state(client) == CORRAL_STATE_LOST &&
               (barrier->no_wait || !client_renews_session(client))) {
        interrupt_call(barrier, CORRAL_LOST);
    }
}

/* Handles the timeout of an enter or leave call. If an entering member may have
 * a znode, it may have been admitted, so only a reply can confirm the timeout.
 */
static void on_deadline(void *arg)
{
    struct corral_double_barrier *barrier = arg;

    barrier->no_wait = barrier->timed_out = true;
    if (barrier->phase == PHASE_ARRIVING && !barrier->writer.in_doubt) {
        barrier_clear_own_path(barrier);
    }
    if (barrier->phase == PHASE_LEAVING || barrier->node == NULL) {
        barrier_start_step(barrier, STEP_DONE, CORRAL_OPERATION_TIMEOUT);
    } else if (recipe_session_is_lost(barrier->recipe.client)) {
        interrupt_call(barrier, CORRAL_LOST);
    } else if (barrier->step == STEP_WAIT) {
        /* A disconnected member may have missed the creation of `ready`. */
        barrier_start_step(barrier,
                           client_is_connected(barrier->recipe.client)
                               ? STEP_WITHDRAW
                               : STEP_WATCH,
                           CORRAL_OK);
    }
}

static void on_session_state(void *recipe, enum corral_state state)
{
    struct corral_double_barrier *barrier = recipe;
    int code = result_code_for_state(state);

    if (barrier->phase == PHASE_OUT) {
        return;
    }
    if (state == CORRAL_STATE_LOST) {
        check_interruption(barrier);
    } else if (code != CORRAL_OK) {
        /* The servers delete the member's znode with the session. */
        barrier_clear_own_path(barrier);
        barrier_start_step(barrier, STEP_DONE, code);
    } else if (barrier->phase == PHASE_ARRIVING && barrier->step == STEP_WAIT) {
        barrier_start_step(barrier, barrier_arrive(barrier), CORRAL_OK);
    }
}

/* Continues a wait in the next session. A leaving member can do so only if it
 * has listed its round, because the next round may already be forming. */
static void on_session_expired(void *recipe)
{
    struct corral_double_barrier *barrier = recipe;

    barrier_mark_node_lost(barrier);
    if (is_entering(barrier) && !barrier->timed_out) {
        barrier_start_step(barrier, barrier_arrive(barrier), CORRAL_OK);
    } else if (barrier->phase == PHASE_LEAVING &&
               barrier->list.result != NULL) {
        barrier_start_step(barrier, STEP_LIST, CORRAL_OK);
    } else if (barrier->phase != PHASE_OUT && barrier->phase != PHASE_LEFT) {
        barrier_start_step(barrier, STEP_DONE,
                           recipe_set_lost_error(CORRAL_SESSION_EXPIRED));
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
    mem_free(barrier->lost_node);
    mem_free(barrier->data);
    mem_free(barrier->path);
    mem_free(barrier->ready);
    mem_free(barrier);
}

static int create_barrier(struct corral *client, const char *path, int count,
                          bool at_least, struct corral_double_barrier **barrier)
{
    static const struct recipe_type type = {.state = on_session_state,
                                            .expired = on_session_expired,
                                            .interrupted = check_interruption,
                                            .end = stop_barrier,
                                            .free = barrier_free};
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

/* Returns OK if the call is allowed in the member's current phase. */
static int check_request(const struct barrier_request *request)
{
    const struct corral_double_barrier *barrier = request->barrier;
    int code = result_code_for_state(corral_state(barrier->recipe.client));
    bool wrong_phase = request->leaves
                           ? barrier->phase == PHASE_OUT || is_entering(barrier)
                           : barrier->phase == PHASE_IN;

    if (code != CORRAL_OK || !(barrier->calling || wrong_phase)) {
        return code;
    }
    return recipe_set_invalid_state_error(
        request->leaves
            ? "cannot leave the barrier: this member has not finished "
              "entering it, or is already leaving it"
            : "cannot enter the barrier: this member is already in it, or "
              "is entering or leaving it");
}

static void start_entering(struct corral_double_barrier *barrier)
{
    if (barrier->phase == PHASE_ADMITTED) {
        /* Check only that the member's znode still exists. */
        barrier->phase = PHASE_JOINED;
        barrier->max_czxid = INT64_MAX;
        barrier_start_step(barrier, STEP_COMPARE, CORRAL_OK);
    } else if (!is_entering(barrier)) {
        barrier_start_step(barrier, barrier_arrive(barrier), CORRAL_OK);
    }
}

static void start_leaving(struct corral_double_barrier *barrier)
{
    if (barrier->phase == PHASE_LEFT) {
        reason_set(barrier->leave_code == CORRAL_LOST
                       ? corral_code_text(CORRAL_SESSION_EXPIRED)
                       : "");
        barrier_start_step(barrier, STEP_DONE, barrier->leave_code);
    } else if (barrier->phase != PHASE_LEAVING ||
               (barrier->no_wait && barrier->step == STEP_AWAIT_MEMBER)) {
        barrier->phase = PHASE_LEAVING;
        barrier_start_step(barrier, STEP_LIST, CORRAL_OK);
    }
}

static void start_call(const struct barrier_request *request)
{
    struct corral_double_barrier *barrier = request->barrier;

    /* An enter call abandons a leave that continues in the background. */
    if (!request->leaves && barrier->phase == PHASE_LEAVING) {
        barrier->left_early = true;
        barrier_start_step(barrier, STEP_DONE, CORRAL_OK);
    }
    barrier->calling = true;
    barrier->blocking = request->blocking;
    barrier->done = request->done;
    barrier->arg = request->arg;
    barrier->no_wait = request->wait_ms == 0;
    barrier->timed_out = false;
    if (request->wait_ms >= 0) {
        recipe_timer_set(
            &barrier->deadline,
            recipe_timeout_ms(barrier->recipe.client, request->wait_ms));
    }
    if (request->leaves) {
        start_leaving(barrier);
    } else {
        start_entering(barrier);
    }
    check_interruption(barrier);
}

/* Starts an enter or leave call on the client's thread. */
static void handle_enter_or_leave(void *arg)
{
    struct barrier_request *request = arg;
    int code = check_request(request);

    if (code == CORRAL_OK) {
        start_call(request);
    } else if (request->done != NULL) {
        request->done(request->arg, code);
    }
    mem_free(request);
}

/* Forwards a call to the client's thread. */
static int submit_enter_or_leave(struct corral_double_barrier *barrier,
                                 bool leaves, int wait_ms, corral_code_fn *done,
                                 void *arg)
{
    int code = recipe_check_session(barrier);

    if (code == CORRAL_OK) {
        struct barrier_request *request = MEM_NEW(struct barrier_request);

        *request = (struct barrier_request){
            .barrier = barrier,
            .leaves = leaves,
            .blocking = done == waiter_complete_with_code,
            .wait_ms = wait_ms,
            .done = done,
            .arg = arg};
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
    return submit_enter_or_leave(barrier, false, wait_ms, done, arg);
}

int corral_double_barrier_leave(struct corral_double_barrier *barrier,
                                int wait_ms, corral_code_fn *done, void *arg)
{
    return submit_enter_or_leave(barrier, true, wait_ms, done, arg);
}

int corral_double_barrier_enter_wait(struct corral_double_barrier *barrier,
                                     int wait_ms)
{
    struct corral *client = recipe_client(barrier);

    WAIT_FOR(NULL, submit_enter_or_leave(barrier, false, wait_ms,
                                         waiter_complete_with_code, waiting));
}

int corral_double_barrier_leave_wait(struct corral_double_barrier *barrier,
                                     int wait_ms)
{
    struct corral *client = recipe_client(barrier);

    WAIT_FOR(NULL, submit_enter_or_leave(barrier, true, wait_ms,
                                         waiter_complete_with_code, waiting));
}
