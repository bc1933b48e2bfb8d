/* Implements the double barrier, whose members enter together and leave
 * together.
 *
 * Each member has an ephemeral znode under the barrier's path, and the znode
 * `ready` is created once all members have arrived. A single multi admits the
 * members. It sets the data of the path, conditional on the version that the
 * member read on arrival, checks that each member still exists, and creates
 * `ready`. A member that times out deletes its znode in a multi that checks the
 * same version, so only one of the two multis can succeed. A newer version
 * therefore proves that a member was admitted, even if `ready` has already been
 * deleted again. An arriving member reads the number of members from the stat
 * of the path, so normally only the last member to arrive lists the members.
 *
 * A leaving member waits only for the members that were present when it started
 * leaving, and not for members that re-enter. The member whose name sorts first
 * stays until it is alone. The other members delete their znodes immediately
 * and watch only that member, so that a deletion does not wake every member.
 *
 * Each step either retries one request until a server replies, or watches a
 * znode. next_enter_step() and next_leave_step() select the next step. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "client-lib/make_path.h"
#include "client-lib/recipes/owned_delete.h"
#include "client-lib/recipes/retry.h"
#include "client-lib/wait.h"

/* How long a member waits for a later arrival to admit the members, before it
 * assumes that the later member has failed. */
enum { ADMIT_DELAY_MS = 500 };

enum barrier_step {
    STEP_OUT,
    /* Steps for entering, before the member's znode exists. */
    STEP_READ,   /* read the version of the barrier's znode */
    STEP_PARENT, /* create the barrier's znode */
    /* check whether an earlier round left the `ready` znode behind */
    STEP_PROBE,
    STEP_PEEK,  /* check whether `ready` is still the only child */
    STEP_CLEAN, /* delete a leftover `ready`, which would admit us too early */
    STEP_JOIN,  /* create the member's znode if the version is unchanged */
    /* Steps for entering, after the member's znode has been created. */
    STEP_WATCH, /* watch the barrier's version and the `ready` znode */
    STEP_COUNT, /* list the members */
    STEP_WAIT,
    STEP_ADMIT,    /* admit the members, now that all have arrived */
    STEP_WITHDRAW, /* delete the member's znode after a timeout */
    STEP_IN,
    /* Steps for leaving. */
    STEP_LIST,
    STEP_AWAIT_MEMBER, /* wait until another member has left */
    STEP_LEAVE,        /* delete the member's znode */
    STEP_LAST          /* delete `ready` as well, as the last member to leave */
};

struct corral_double_barrier {
    struct recipe recipe;
    char *path, *ready;
    int count;
    enum barrier_step step;
    bool timed_out; /* the current call's wait_ms has elapsed */
    bool lost;      /* the membership was lost because the state became LOST */
    corral_code_fn *done;
    void *arg;
    struct recipe_timer deadline, admit_delay;
    struct retry *request; /* the current step's request */
    struct recipe_watch *watch, *ready_watch;
    char *node; /* the path of this member's znode, or NULL */
    /* The data of the barrier's znode when this member arrived. The multi that
     * admits the members writes this data back unchanged, only to increment the
     * znode's version. */
    void *data;
    size_t len;
    int32_t version;
    /* The zxid that created this member's znode, or 0 if only a listing can
     * show whether the znode exists. */
    int64_t joined_zxid;
    struct corral_stat stat; /* the barrier's stat after this member joined */
    /* The latest list of the barrier's children. The next three fields are
     * derived from it. */
    struct corral_result *list;
    bool has_node, has_ready;
    /* The sorted names of the other members. While leaving, contains only the
     * members that this member is waiting for. */
    const char **others;
    size_t others_count;
};

struct barrier_request {
    struct corral_double_barrier *barrier;
    enum barrier_step
        from; /* STEP_OUT for an enter call, STEP_IN for a leave call */
    int wait_ms;
    corral_code_fn *done;
    void *arg;
};

static void clear_member_list(struct corral_double_barrier *barrier)
{
    corral_result_free(barrier->list);
    mem_free(barrier->others);
    barrier->list = NULL;
    barrier->others = NULL;
    barrier->others_count = 0;
}

static void clear_own_path(struct corral_double_barrier *barrier)
{
    mem_free(barrier->node);
    barrier->node = NULL;
}

static void delete_own_node(struct corral_double_barrier *barrier)
{
    struct owned_node node = {.path = barrier->node};

    if (barrier->node != NULL) {
        owned_node_remove(barrier->recipe.client, &node, true, NULL, NULL);
        clear_own_path(barrier);
    }
}

static void complete_enter_or_leave(struct corral_double_barrier *barrier,
                                    int code)
{
    corral_code_fn *done = barrier->done;

    if (barrier->step == STEP_OUT) {
        delete_own_node(barrier);
    }
    clear_member_list(barrier);
    recipe_timer_stop(&barrier->deadline);
    recipe_timer_stop(&barrier->admit_delay);
    barrier->done = NULL;
    if (done != NULL) {
        done(barrier->arg, code);
    }
}

/* ---- the member list ----------------------------------------------------- */

/* Replaces the member list with a new listing. While leaving, ignores members
 * that were not in the first listing. */
static void update_member_list(struct corral_double_barrier *barrier,
                               const struct corral_result *result)
{
    struct corral_result *list = result_copy(result);
    const char **others = MEM_ARRAY(const char *, list->names_count + 1);
    const char *own =
        barrier->node == NULL ? "" : recipe_basename(barrier->node);
    size_t count = 0;

    if (barrier->step != STEP_LIST) {
        clear_member_list(barrier);
    }
    barrier->has_node = barrier->has_ready = false;
    for (size_t i = 0; i < list->names_count; i++) {
        const char *name = list->names[i];

        if (strcmp(name, "ready") == 0) {
            barrier->has_ready = true;
        } else if (strcmp(name, own) == 0) {
            barrier->has_node = true;
        } else if (barrier->list == NULL ||
                   bsearch(&name, barrier->others, barrier->others_count,
                           sizeof(name), text_compare_elements) != NULL) {
            others[count++] = name;
        }
    }
    qsort(others, count, sizeof(*others), text_compare_elements);
    clear_member_list(barrier);
    barrier->list = list;
    barrier->others = others;
    barrier->others_count = count;
}

/* ---- requests ------------------------------------------------------------ */

/* Sends the multi that opens the barrier, after checking that the members'
 * znodes still exist. If more members than required have arrived, checks only
 * the required number, because the size of a multi is limited. */
static int send_open_barrier_multi(const struct corral_double_barrier *barrier,
                                   corral_done_fn *done, void *arg)
{
    size_t count = (size_t)barrier->count;
    struct corral_op *ops = MEM_ARRAY(struct corral_op, count + 2);
    char **paths = MEM_ARRAY(char *, count);
    int code;

    ops[0] = (struct corral_op){.type = CORRAL_OP_SET,
                                .path = barrier->path,
                                .data = barrier->data,
                                .len = barrier->len,
                                .version = barrier->version};
    for (size_t i = 0; i < count; i++) {
        paths[i] =
            i == 0 ? mem_copy_text(barrier->node)
                   : recipe_join_path(barrier->path, barrier->others[i - 1]);
        ops[i + 1] = (struct corral_op){
            .type = CORRAL_OP_CHECK, .path = paths[i], .version = -1};
    }
    ops[count + 1] = (struct corral_op){
        .type = CORRAL_OP_CREATE, .path = barrier->ready, .data = ""};
    code = corral_multi(barrier->recipe.client, ops, count + 2, done, arg);
    for (size_t i = 0; i < count; i++) {
        mem_free(paths[i]);
    }
    mem_free(paths);
    mem_free(ops);
    return code;
}

static int send_step(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct corral_double_barrier *barrier = arg;
    struct corral *client = barrier->recipe.client;
    struct corral_op create = {.type = CORRAL_OP_CREATE,
                               .path = barrier->node,
                               .data = "",
                               .create.kind = CORRAL_EPHEMERAL};
    struct corral_op removal = {
        .type = CORRAL_OP_DELETE, .path = barrier->node, .version = -1};
    struct corral_op lift = {
        .type = CORRAL_OP_DELETE, .path = barrier->ready, .version = -1};
    struct corral_op check = {.type = CORRAL_OP_CHECK,
                              .path = barrier->path,
                              .version = barrier->version};

    switch (barrier->step) {
        case STEP_READ:
            return corral_get(client, barrier->path, NULL, done, done_arg);
        case STEP_PARENT:
            return make_path_within_chroot(client, barrier->path,
                                           CORRAL_CONTAINER, done, done_arg);
        case STEP_CLEAN:
            return corral_delete(client, barrier->ready, -1, done, done_arg);
        case STEP_JOIN:
            return corral_multi(client, (struct corral_op[]){create, check}, 2,
                                done, done_arg);
        case STEP_ADMIT:
            return send_open_barrier_multi(barrier, done, done_arg);
        case STEP_WITHDRAW:
            return corral_multi(client, (struct corral_op[]){removal, check}, 2,
                                done, done_arg);
        case STEP_LEAVE:
            return corral_delete(client, barrier->node, -1, done, done_arg);
        case STEP_LAST:
            return corral_multi(client, (struct corral_op[]){lift, removal},
                                barrier->has_node ? 2 : 1, done, done_arg);
        case STEP_PROBE:
            return corral_exists(client, barrier->ready, NULL, done, done_arg);
        default: /* STEP_PEEK, STEP_COUNT or STEP_LIST */
            return corral_children(client, barrier->path, NULL, done, done_arg);
    }
}

/* ---- state transitions --------------------------------------------------- */

static enum barrier_step
next_step_after_count(const struct corral_double_barrier *barrier, int *code)
{
    if (barrier->has_ready) {
        return STEP_IN;
    }
    if (!barrier->has_node) {
        /* The session is alive, so another client must have deleted this
         * member's znode. */
        *code = recipe_set_lost_error(CORRAL_NO_NODE);
        return STEP_OUT;
    }
    if (barrier->others_count + 1 >= (size_t)barrier->count) {
        return STEP_ADMIT;
    }
    return barrier->timed_out ? STEP_WITHDRAW : STEP_WAIT;
}

/* Returns the next step after a reply while entering. On input, *code is the
 * reply's code. An unexpected code leads to STEP_OUT, and *code is then the
 * result for the caller. first is true if the first operation of a multi
 * failed. */
static enum barrier_step next_enter_step(struct corral_double_barrier *barrier,
                                         const struct corral_result *result,
                                         bool first, int *code)
{
    bool ok = *code == CORRAL_OK, missing = *code == CORRAL_NO_NODE;

    switch (barrier->step) {
        case STEP_READ:
            if (ok) {
                mem_free(barrier->data);
                barrier->data =
                    result->data == NULL
                        ? NULL
                        : recipe_copy_bytes(result->data, result->data_len);
                barrier->len = result->data_len;
                barrier->version = result->stat->version;
                /* A leftover `ready` would be the only child. */
                return result->stat->children_count == 1 ? STEP_PROBE
                                                         : STEP_JOIN;
            }
            return missing ? STEP_PARENT : STEP_OUT;
        case STEP_PARENT:
            return ok ? STEP_READ : STEP_OUT;
        case STEP_PROBE:
            return ok ? STEP_PEEK : missing ? STEP_JOIN : STEP_OUT;
        case STEP_PEEK:
            update_member_list(barrier, result);
            if (ok) {
                return barrier->has_ready && barrier->others_count == 0
                           ? STEP_CLEAN
                           : STEP_JOIN;
            }
            return missing ? STEP_PARENT : STEP_OUT;
        case STEP_CLEAN:
            return ok || missing ? STEP_JOIN : STEP_OUT;
        case STEP_JOIN:
            /* The name is unique, so NODE_EXISTS means that an earlier attempt
             * succeeded and its reply was lost. */
            if (ok || *code == CORRAL_NODE_EXISTS) {
                barrier->joined_zxid = ok ? result->zxid : 0;
                return STEP_WATCH;
            }
            if (!missing && *code != CORRAL_BAD_VERSION) {
                return STEP_OUT;
            }
            clear_own_path(barrier);
            *code = CORRAL_OPERATION_TIMEOUT;
            return barrier->timed_out ? STEP_OUT : STEP_READ;
        case STEP_COUNT:
            update_member_list(barrier, result);
            return ok ? next_step_after_count(barrier, code) : STEP_OUT;
        case STEP_ADMIT:
            if (ok || *code == CORRAL_BAD_VERSION ||
                *code == CORRAL_NODE_EXISTS) {
                return STEP_IN;
            }
            /* NO_NODE means that a member has left, so count the members
             * again. */
            barrier->joined_zxid = 0;
            return missing ? STEP_WATCH : STEP_OUT;
        case STEP_WITHDRAW:
            /* If the member's znode is missing, an earlier attempt succeeded
             * and its reply was lost. */
            if (ok || (missing && first)) {
                clear_own_path(barrier);
                *code = CORRAL_OPERATION_TIMEOUT;
            }
            return *code == CORRAL_BAD_VERSION ? STEP_IN : STEP_OUT;
        default:
            UNREACHABLE();
    }
}

/* Returns the next step after a reply while leaving. The arguments are the same
 * as for next_enter_step(). */
static enum barrier_step next_leave_step(struct corral_double_barrier *barrier,
                                         const struct corral_result *result,
                                         bool first, int *code)
{
    bool ok = *code == CORRAL_OK, missing = *code == CORRAL_NO_NODE;

    if (!ok && !missing) {
        return STEP_OUT;
    }
    switch (barrier->step) {
        case STEP_LIST:
            update_member_list(barrier, result);
            if (barrier->others_count == 0 && !barrier->has_node &&
                !barrier->has_ready) {
                break;
            }
            if (barrier->others_count == 0) {
                return STEP_LAST;
            }
            return barrier->has_node && strcmp(recipe_basename(barrier->node),
                                               barrier->others[0]) > 0
                       ? STEP_LEAVE
                       : STEP_AWAIT_MEMBER;
        case STEP_LEAVE:
            barrier->has_node = false;
            return barrier->others_count > 0 ? STEP_AWAIT_MEMBER : STEP_LIST;
        default: /* STEP_LAST */
            if (missing && barrier->has_node) {
                /* Either this member's znode or `ready` is already gone, so
                 * delete only the remaining one. `ready` can be missing because
                 * kazoo's members delete it as soon as they start leaving. */
                barrier->has_node = first;
                return first ? STEP_LEAVE : STEP_LAST;
            }
            break;
    }
    clear_own_path(barrier);
    *code = CORRAL_OK;
    return STEP_OUT;
}

static void start_step(struct corral_double_barrier *barrier,
                       enum barrier_step step, int code);

static void on_step_reply(void *arg, const struct corral_result *result)
{
    struct corral_double_barrier *barrier = arg;
    int code = result->code;
    bool first = result->parts_count == 0 || result->parts[0].code == code;
    enum barrier_step step =
        (barrier->step < STEP_IN ? next_enter_step : next_leave_step)(
            barrier, result, first, &code);

    start_step(barrier, step, code);
}

/* Decides from the barrier's stat whether this member must list the members.
 * When many members arrive together, several of them see that the barrier is
 * full, and all but the last wait for that member to admit them. */
static void check_arrivals(struct corral_double_barrier *barrier)
{
    bool joined = barrier->joined_zxid > 0;

    if (joined && barrier->stat.children_count < barrier->count) {
        start_step(barrier, barrier->timed_out ? STEP_WITHDRAW : STEP_WAIT,
                   CORRAL_OK);
    } else if (joined && barrier->stat.pzxid > barrier->joined_zxid &&
               !barrier->timed_out) {
        recipe_timer_set(&barrier->admit_delay, ADMIT_DELAY_MS);
        start_step(barrier, STEP_WAIT, CORRAL_OK);
    } else {
        start_step(barrier, STEP_COUNT, CORRAL_OK);
    }
}

static void on_admit_delay(void *arg)
{
    struct corral_double_barrier *barrier = arg;

    if (barrier->step == STEP_WAIT) {
        start_step(barrier, STEP_COUNT, CORRAL_OK);
    }
}

/* Treats the creation of `ready` as admission. Members that use other libraries
 * signal admission only through `ready`, and delete it again when they
 * leave. */
static void on_ready_node_stat(void *arg, const struct corral_result *result)
{
    int code = result->code;

    if (code == CORRAL_NO_NODE) {
        check_arrivals(arg);
    } else {
        start_step(arg, code == CORRAL_OK ? STEP_IN : STEP_OUT, code);
    }
}

static void on_barrier_node_read(void *arg, const struct corral_result *result)
{
    struct corral_double_barrier *barrier = arg;

    if (result->code != CORRAL_OK) {
        start_step(barrier, STEP_OUT, result->code);
    } else if (result->stat->version != barrier->version) {
        start_step(barrier, STEP_IN, CORRAL_OK);
    } else {
        barrier->stat = *result->stat;
        recipe_watch(&barrier->ready_watch, barrier->recipe.client,
                     RECIPE_EXISTS, barrier->ready, on_ready_node_stat,
                     barrier);
    }
}

static void on_other_member_stat(void *arg, const struct corral_result *result)
{
    struct corral_double_barrier *barrier = arg;

    if (result->code == CORRAL_NO_NODE) {
        start_step(barrier, STEP_LIST, CORRAL_OK);
    } else if (result->code != CORRAL_OK) {
        start_step(barrier, STEP_OUT, result->code);
    } else if (barrier->timed_out) {
        start_step(barrier, STEP_OUT, CORRAL_OPERATION_TIMEOUT);
    }
}

/* Starts the given step. STEP_IN completes the pending call with OK, and
 * STEP_OUT completes it with code. */
static void start_step(struct corral_double_barrier *barrier,
                       enum barrier_step step, int code)
{
    struct corral *client = barrier->recipe.client;
    char id[RECIPE_ID_SIZE];
    char *other;

    retry_stop(&barrier->request);
    if (step != STEP_COUNT && step != STEP_WAIT) {
        recipe_unwatch(&barrier->watch);
        recipe_unwatch(&barrier->ready_watch);
    }
    barrier->step = step;
    switch (step) {
        case STEP_OUT:
        case STEP_IN:
            complete_enter_or_leave(barrier,
                                    step == STEP_IN ? CORRAL_OK : code);
            return;
        case STEP_WAIT:
            return;
        case STEP_WATCH:
            recipe_watch(&barrier->watch, client, RECIPE_GET, barrier->path,
                         on_barrier_node_read, barrier);
            return;
        case STEP_AWAIT_MEMBER:
            /* Choose the member to wait for. The member whose name sorts first
             * waits for the member whose name sorts last, and all other members
             * wait for the first. */
            other = recipe_join_path(
                barrier->path,
                barrier->others[barrier->has_node ? barrier->others_count - 1
                                                  : 0]);
            recipe_watch(&barrier->watch, client, RECIPE_EXISTS, other,
                         on_other_member_stat, barrier);
            mem_free(other);
            return;
        case STEP_JOIN:
            recipe_generate_id(id);
            barrier->node = recipe_join_path(barrier->path, id);
            break;
        default:
            break;
    }
    retry_start(&barrier->request, &barrier->recipe, send_step, on_step_reply,
                barrier);
}

/* ---- lifecycle ----------------------------------------------------------- */

/* Handles the timeout of an enter or leave call. If an entering member has a
 * znode and a request in flight, waits for the reply first, because the member
 * may have been admitted. */
static void on_deadline(void *arg)
{
    struct corral_double_barrier *barrier = arg;

    barrier->timed_out = true;
    if (barrier->step == STEP_WAIT) {
        start_step(barrier, STEP_WITHDRAW, CORRAL_OK);
    } else if (barrier->step != STEP_OUT && barrier->step != STEP_IN &&
               (barrier->step > STEP_IN || barrier->node == NULL)) {
        start_step(barrier, STEP_OUT, CORRAL_OPERATION_TIMEOUT);
    }
}

static void on_session_state(void *recipe, enum corral_state state)
{
    struct corral_double_barrier *barrier = recipe;
    int code =
        state == CORRAL_STATE_LOST ? CORRAL_LOST : result_code_for_state(state);

    if (code == CORRAL_OK || barrier->step == STEP_OUT) {
        return;
    }
    /* In any state other than LOST, the session has ended and the servers
     * delete this member's znode, so only forget its path. */
    if (code != CORRAL_LOST) {
        clear_own_path(barrier);
    } else if (barrier->node == NULL) {
        return; /* nothing is lost, because no znode exists yet */
    }
    if (barrier->step == STEP_IN) {
        barrier->lost = true;
        delete_own_node(barrier);
    } else {
        start_step(barrier, STEP_OUT, code);
    }
}

static void stop_barrier(void *recipe)
{
    start_step(recipe, STEP_OUT, CORRAL_CLOSING);
}

static void barrier_free(void *recipe)
{
    struct corral_double_barrier *barrier = recipe;

    clear_member_list(barrier);
    mem_free(barrier->node);
    mem_free(barrier->data);
    mem_free(barrier->path);
    mem_free(barrier->ready);
    mem_free(barrier);
}

int corral_double_barrier_create(struct corral *client, const char *path,
                                 int count,
                                 struct corral_double_barrier **barrier)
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
    recipe_init(&made->recipe, client, &type);
    recipe_timer_init(&made->deadline, &made->recipe, on_deadline);
    recipe_timer_init(&made->admit_delay, &made->recipe, on_admit_delay);
    *barrier = made;
    return CORRAL_OK;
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
    int code = result_code_for_state(corral_state(barrier->recipe.client));

    if (code == CORRAL_OK && barrier->step != request->from) {
        code = recipe_set_invalid_state_error(
            request->from == STEP_OUT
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
    barrier->timed_out = request->wait_ms == 0;
    if (request->wait_ms >= 0) {
        recipe_timer_set(
            &barrier->deadline,
            recipe_timeout_ms(barrier->recipe.client, request->wait_ms));
    }
    mem_free(request);
    if (barrier->step == STEP_OUT) {
        barrier->lost = false;
        start_step(barrier, STEP_READ, CORRAL_OK);
    } else if (barrier->lost) {
        start_step(barrier, STEP_OUT, recipe_set_lost_error(CORRAL_LOST));
    } else {
        start_step(barrier, STEP_LIST, CORRAL_OK);
    }
}

/* Forwards a call to the client's thread. from is STEP_OUT to enter the
 * barrier, or STEP_IN to leave it. */
static int submit_enter_or_leave(struct corral_double_barrier *barrier,
                                 enum barrier_step from, int wait_ms,
                                 corral_code_fn *done, void *arg)
{
    int code = recipe_check_session(barrier);

    if (code == CORRAL_OK) {
        struct barrier_request *request = MEM_NEW(struct barrier_request);

        *request = (struct barrier_request){barrier, from, wait_ms, done, arg};
        recipe_post_call(&barrier->recipe, handle_enter_or_leave, request);
    }
    return code;
}

int corral_double_barrier_enter(struct corral_double_barrier *barrier,
                                int wait_ms, corral_code_fn *done, void *arg)
{
    return submit_enter_or_leave(barrier, STEP_OUT, wait_ms, done, arg);
}

int corral_double_barrier_leave(struct corral_double_barrier *barrier,
                                int wait_ms, corral_code_fn *done, void *arg)
{
    return submit_enter_or_leave(barrier, STEP_IN, wait_ms, done, arg);
}

int corral_double_barrier_enter_wait(struct corral_double_barrier *barrier,
                                     int wait_ms)
{
    struct corral *client = recipe_client(barrier);

    WAIT_FOR(NULL, submit_enter_or_leave(barrier, STEP_OUT, wait_ms,
                                         waiter_complete_with_code, waiting));
}

int corral_double_barrier_leave_wait(struct corral_double_barrier *barrier,
                                     int wait_ms)
{
    struct corral *client = recipe_client(barrier);

    WAIT_FOR(NULL, submit_enter_or_leave(barrier, STEP_IN, wait_ms,
                                         waiter_complete_with_code, waiting));
}
