/* Implements the protocol of the double barrier, whose members enter together
 * and leave together.
 *
 * Each member has an ephemeral znode under the barrier's path. A round starts
 * with the multi that admits the members. The multi increments the version of
 * the path, checks that each member still exists, and creates the znode
 * `ready`. A member creates its znode, and deletes it after a timeout, in
 * multis that check the version. A member therefore cannot both withdraw and be
 * admitted. An arriving member reads the number of members from the stat of the
 * path, so normally only the last member to arrive lists the members.
 *
 * More members than required can join before the round starts. The data of
 * `ready` therefore selects exactly the required number. The other members
 * delete their znodes and arrive again, so that they can fill the next round.
 *
 * Rounds do not overlap. `ready` exists until the last member of its round is
 * gone, and a member that arrives in the meantime waits without a znode. Thus
 * neither `ready` nor a member's znode can count for a later round. `ready` is
 * deleted either together with the znode of the last member, or on condition
 * that the version is the one at which `ready` was listed as the only child.
 *
 * A member with `at_least` is the exception. It creates its znode even during a
 * round, and enters regardless of the members that `ready` selects.
 *
 * The member whose name sorts first leaves last. The other members delete their
 * znodes immediately and watch only that member, so that a deletion does not
 * wake every member.
 *
 * Each step either retries one request until a server replies, or watches a
 * znode. After a listing, the step_after_*() functions select the next step. */
#include "client-lib/recipes/barrier_steps.h"

#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/slice.h"
#include "client-lib/make_path.h"
#include "client-lib/recipes/common/owned_delete.h"

/* How long a member waits for a later arrival to admit the members, before it
 * assumes that the later member has failed. */
enum { ADMIT_DELAY_MS = 500 };

/* ---- requests ------------------------------------------------------------ */

/* Sends the multi that opens the barrier, after checking that the members'
 * znodes still exist. If more members than required have arrived, checks and
 * admits only the required number. */
static int send_open_barrier_multi(const struct corral_double_barrier *barrier,
                                   corral_done_fn *done, void *arg)
{
    size_t count = (size_t)barrier->count;
    struct corral_op *ops = MEM_ARRAY(struct corral_op, count + 2);
    char **paths = MEM_ARRAY(char *, count);
    char *round =
        barrier_list_describe_round(&barrier->list, barrier->node, count);
    int code;

    ops[0] = (struct corral_op){.type = CORRAL_OP_SET,
                                .path = barrier->path,
                                .data = barrier->data,
                                .len = barrier->len,
                                .version = barrier->version};
    for (size_t i = 0; i < count; i++) {
        paths[i] = i == 0 ? mem_copy_text(barrier->node)
                          : recipe_join_path(barrier->path,
                                             barrier->list.others[i - 1]);
        ops[i + 1] = (struct corral_op){
            .type = CORRAL_OP_CHECK, .path = paths[i], .version = -1};
    }
    ops[count + 1] = (struct corral_op){.type = CORRAL_OP_CREATE,
                                        .path = barrier->ready,
                                        .data = round,
                                        .len = strlen(round)};
    code = corral_multi(barrier->recipe.client, ops, count + 2, done, arg);
    for (size_t i = 0; i < count; i++) {
        mem_free(paths[i]);
    }
    mem_free(paths);
    mem_free(round);
    mem_free(ops);
    return code;
}

static int send_step(void *arg, corral_done_fn *done, void *done_arg)
{
    struct corral_double_barrier *barrier = arg;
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
        case STEP_PROBE:
            return corral_exists(client, barrier->ready, NULL, done, done_arg);
        case STEP_JOIN:
        case STEP_CLEAN:
            return corral_multi(
                client,
                (struct corral_op[]){barrier->step == STEP_JOIN ? create : lift,
                                     check},
                2, done, done_arg);
        case STEP_ADMIT:
            return send_open_barrier_multi(barrier, done, done_arg);
        case STEP_WITHDRAW:
            return corral_multi(client, (struct corral_op[]){removal, check}, 2,
                                done, done_arg);
        case STEP_CONFIRM:
            return corral_get(client, barrier->ready, NULL, done, done_arg);
        case STEP_COMPARE:
            return corral_exists(client, barrier->node, NULL, done, done_arg);
        case STEP_LEAVE:
            return corral_multi(
                client, (struct corral_op[]){removal, lift},
                barrier->list.has_ready && barrier->list.no_others ? 2 : 1,
                done, done_arg);
        case STEP_RECOVER:
            return recipe_send_synced_read(client, RECIPE_CHILDREN,
                                           barrier->path, done, done_arg);
        default: /* STEP_LIST */
            return corral_children(client, barrier->path, NULL, done, done_arg);
    }
}

/* ---- state transitions --------------------------------------------------- */

void barrier_clear_own_path(struct corral_double_barrier *barrier)
{
    mem_free(barrier->node);
    barrier->node = NULL;
}

void barrier_mark_node_lost(struct corral_double_barrier *barrier)
{
    if (barrier->node != NULL) {
        mem_free(barrier->lost_node);
        barrier->lost_node = barrier->node;
        barrier->may_have_missed =
            barrier->phase != PHASE_IN && barrier->phase != PHASE_LEAVING;
        barrier->node = NULL;
    }
}

enum barrier_step barrier_arrive(struct corral_double_barrier *barrier)
{
    recipe_timer_stop(&barrier->admit_delay);
    barrier->phase = PHASE_ARRIVING;
    if (barrier->removing ||
        corral_state(barrier->recipe.client) == CORRAL_STATE_LOST) {
        return STEP_WAIT;
    }
    return barrier->lost_node != NULL ? STEP_AWAIT_EXPIRY : STEP_READ;
}

/* Resumes an enter call that was waiting for the removal, because the member
 * must not be counted twice. */
static void on_own_node_removed(void *arg, int code)
{
    struct corral_double_barrier *barrier = arg;

    (void)code;
    barrier->removing = false;
    if (barrier->phase == PHASE_ARRIVING) {
        barrier_start_step(barrier, barrier_arrive(barrier), CORRAL_OK);
    }
    recipe_unref(&barrier->recipe);
}

static void delete_own_node(struct corral_double_barrier *barrier)
{
    struct owned_node node = {.path = barrier->node};

    if (barrier->node != NULL) {
        barrier->removing = true;
        owned_node_remove(barrier->recipe.client, &node, true,
                          on_own_node_removed, recipe_ref(&barrier->recipe));
        barrier_clear_own_path(barrier);
    }
}

/* Gives up the member's znode after a round has started without the member. */
static enum barrier_step arrive_again(struct corral_double_barrier *barrier)
{
    delete_own_node(barrier);
    return barrier_arrive(barrier);
}

/* Handles the deletion of a waiting member's znode, which can be the first sign
 * that the session has expired. */
static enum barrier_step
step_after_deletion(struct corral_double_barrier *barrier)
{
    if (!client_renews_session(barrier->recipe.client)) {
        return STEP_DONE;
    }
    barrier_mark_node_lost(barrier);
    return barrier->timed_out ? STEP_DONE : barrier_arrive(barrier);
}

/* Fails the enter call, so that the member takes no place in a later round. */
static enum barrier_step
report_missed_round(struct corral_double_barrier *barrier, int *code)
{
    barrier->may_have_missed = false;
    reason_set("this member lost its znode, and its round may have started "
               "without it");
    *code = CORRAL_LOST;
    return STEP_DONE;
}

/* Returns true if the barrier's version has changed since it was last read, and
 * enough children have existed in the meantime for a full round and `ready`. */
static bool shows_full_round(const struct corral_double_barrier *barrier,
                             const struct corral_stat *now)
{
    const struct corral_stat *before = &barrier->stat;
    /* cversion counts both the creations and the deletions of children. */
    int64_t changes = (uint32_t)now->cversion - (uint32_t)before->cversion;
    int64_t existed =
        (changes + before->children_count + now->children_count) / 2;

    return now->version != barrier->version && existed > barrier->count;
}

static bool may_join_running_round(const struct corral_double_barrier *barrier)
{
    return barrier->at_least && barrier->lost_node == NULL &&
           !barrier->left_early;
}

static enum barrier_step
step_after_listing_on_arrival(struct corral_double_barrier *barrier)
{
    if (barrier->list.has_node) { /* the reply to STEP_JOIN was lost */
        barrier->phase = PHASE_JOINED;
        barrier->joined_zxid = 0;
        barrier->may_have_missed = false;
        return STEP_WATCH;
    }
    barrier_clear_own_path(barrier);
    if (!barrier->list.has_ready ||
        (may_join_running_round(barrier) && !barrier->list.no_others)) {
        return STEP_READ;
    }
    return barrier->list.no_others ? STEP_CLEAN : STEP_AWAIT_MEMBER;
}

static enum barrier_step
step_after_counting(struct corral_double_barrier *barrier, int *code)
{
    if (barrier->list.has_ready) {
        return STEP_CONFIRM;
    }
    if (!barrier->list.has_node) {
        *code = recipe_set_lost_error(CORRAL_NO_NODE);
        return step_after_deletion(barrier);
    }
    if (barrier->calling &&
        barrier->list.others_count + 1 >= (size_t)barrier->count) {
        return STEP_ADMIT;
    }
    return barrier->no_wait ? STEP_WITHDRAW : STEP_WAIT;
}

static enum barrier_step
step_after_listing_on_leave(struct corral_double_barrier *barrier)
{
    const struct barrier_list *list = &barrier->list;

    if (!list->has_node) {
        barrier_clear_own_path(barrier);
    } else if (list->others_count == 0 ||
               strcmp(recipe_basename(barrier->node), list->others[0]) > 0) {
        return STEP_LEAVE;
    }
    if (list->others_count > 0) {
        return STEP_AWAIT_MEMBER;
    }
    return list->has_ready && list->no_others ? STEP_CLEAN : STEP_DONE;
}

/* Treats a missing barrier like a barrier without children. */
static enum barrier_step
step_after_listing(struct corral_double_barrier *barrier,
                   const struct corral_result *result, int *code)
{
    enum barrier_step step;

    *code = CORRAL_OK;
    barrier_list_update(&barrier->list, result, barrier->node,
                        barrier->phase == PHASE_LEAVING);
    if (barrier->phase == PHASE_JOINED) {
        return step_after_counting(barrier, code);
    }
    step = barrier->phase == PHASE_ARRIVING
               ? step_after_listing_on_arrival(barrier)
               : step_after_listing_on_leave(barrier);
    if (step == STEP_CLEAN) {
        barrier->version = result->stat->version;
    }
    return step;
}

static void store_barrier_node(struct corral_double_barrier *barrier,
                               const struct corral_result *result)
{
    mem_free(barrier->data);
    barrier->data = result->data == NULL
                        ? NULL
                        : recipe_copy_bytes(result->data, result->data_len);
    barrier->len = result->data_len;
    barrier->version = result->stat->version;
    barrier->stat = *result->stat;
}

static enum barrier_step step_after_read(struct corral_double_barrier *barrier,
                                         const struct corral_result *result)
{
    store_barrier_node(barrier, result);
    /* If all members of the round were gone, `ready` would be the only
     * child. */
    if (may_join_running_round(barrier) && result->stat->children_count > 1) {
        return STEP_JOIN;
    }
    return result->stat->children_count > 0 ? STEP_PROBE : STEP_JOIN;
}

/* Returns the next step after a reply. On input, *code is the reply's code,
 * which is OK, NO_NODE, BAD_VERSION or NODE_EXISTS. If the next step is
 * STEP_DONE, *code is the result of the call. */
static enum barrier_step next_step(struct corral_double_barrier *barrier,
                                   const struct corral_result *result,
                                   int *code)
{
    bool ok = *code == CORRAL_OK, missing = *code == CORRAL_NO_NODE;

    switch (barrier->step) {
        case STEP_READ:
            /* A deleted container leaves no trace of its rounds. */
            if (barrier->may_have_missed &&
                (!ok || result->stat->czxid != barrier->stat.czxid ||
                 shows_full_round(barrier, result->stat))) {
                return report_missed_round(barrier, code);
            }
            return ok ? step_after_read(barrier, result) : STEP_PARENT;
        case STEP_PARENT:
            return ok ? STEP_READ : STEP_DONE;
        case STEP_PROBE:
            if (ok && barrier->may_have_missed) {
                return report_missed_round(barrier, code);
            }
            return ok ? STEP_LIST : STEP_JOIN;
        case STEP_LIST:
        case STEP_RECOVER:
            return step_after_listing(barrier, result, code);
        case STEP_JOIN:
            if (!ok) {
                barrier_clear_own_path(barrier);
                return STEP_READ;
            }
            barrier->phase = PHASE_JOINED;
            barrier->joined_zxid = result->zxid;
            barrier->may_have_missed = false;
            return STEP_WATCH;
        case STEP_ADMIT:
            if (*code == CORRAL_BAD_VERSION) {
                return STEP_WATCH;
            }
            /* NO_NODE means that a member has left, and NODE_EXISTS that the
             * round had already started. */
            return ok ? STEP_DONE : missing ? STEP_LIST : STEP_CONFIRM;
        case STEP_WITHDRAW:
            /* BAD_VERSION means that the round may have started first. NO_NODE
             * means that an earlier attempt succeeded. */
            if (!ok && !missing) {
                return STEP_WATCH;
            }
            barrier_clear_own_path(barrier);
            *code = CORRAL_OPERATION_TIMEOUT;
            /* The call may have been repeated during the withdrawal. */
            return barrier->no_wait ? STEP_DONE : barrier_arrive(barrier);
        case STEP_CONFIRM:
            *code = CORRAL_OK;
            barrier->max_czxid =
                barrier->at_least
                    ? INT64_MAX
                    : barrier_round_max_czxid(result, barrier->node);
            return barrier->joined_zxid > 0 &&
                           barrier->joined_zxid <= barrier->max_czxid
                       ? STEP_DONE
                       : STEP_COMPARE;
        case STEP_COMPARE:
            if (!ok) {
                *code = recipe_set_lost_error(CORRAL_NO_NODE);
                return step_after_deletion(barrier);
            }
            return result->stat->czxid > barrier->max_czxid
                       ? arrive_again(barrier)
                       : STEP_DONE;
        case STEP_LEAVE:
            /* Either an earlier attempt succeeded, or a kazoo member has
             * deleted `ready`, which it does when it starts leaving. */
            if (!ok) {
                return STEP_LIST;
            }
            barrier_clear_own_path(barrier);
            return barrier->list.others_count > 0 ? STEP_AWAIT_MEMBER
                                                  : STEP_DONE;
        case STEP_CLEAN:
            *code = CORRAL_OK;
            return barrier->phase == PHASE_ARRIVING ? STEP_READ : STEP_DONE;
        default:
            UNREACHABLE();
    }
}

static void on_step_reply(void *arg, const struct corral_result *result)
{
    struct corral_double_barrier *barrier = arg;
    int code = result->code;
    enum barrier_step step = STEP_DONE;

    if (code == CORRAL_OK || code == CORRAL_NO_NODE ||
        code == CORRAL_BAD_VERSION || code == CORRAL_NODE_EXISTS) {
        step = next_step(barrier, result, &code);
    }
    if (barrier->timed_out && barrier->node == NULL && step != STEP_DONE) {
        barrier_start_step(barrier, STEP_DONE, CORRAL_OPERATION_TIMEOUT);
    } else {
        barrier_start_step(barrier, step, code);
    }
}

static void on_written(void *arg, enum write_outcome outcome,
                       const struct corral_result *result)
{
    struct corral_double_barrier *barrier = arg;

    if (outcome == WRITE_INTERRUPTED) {
        barrier_start_step(barrier,
                           barrier->writer.in_doubt ? STEP_RECOVER : STEP_LIST,
                           CORRAL_OK);
    } else {
        on_step_reply(barrier, result);
    }
}

static void start_request(struct corral_double_barrier *barrier)
{
    switch (barrier->step) {
        case STEP_JOIN:
        case STEP_CLEAN:
            /* Only the version protects these writes, and it restarts at 0 if
             * the servers delete the empty container during a disconnection. */
            retry_write(&barrier->writer, WRITE_VERIFIED, send_step, on_written,
                        barrier);
            break;
        case STEP_PARENT:
        case STEP_ADMIT:
        case STEP_WITHDRAW:
        case STEP_LEAVE:
            retry_write(&barrier->writer, WRITE_REPEATABLE, send_step,
                        on_written, barrier);
            break;
        default:
            retry_start(&barrier->request, &barrier->recipe, send_step,
                        on_step_reply, barrier);
    }
}

/* Decides from the barrier's stat whether this member must list the members.
 * When many members arrive together, several of them see that the barrier is
 * full, and all but the last wait for that member to admit them. */
static void check_arrivals(struct corral_double_barrier *barrier)
{
    bool joined = barrier->joined_zxid > 0;

    if (joined && barrier->stat.children_count < barrier->count) {
        barrier_start_step(
            barrier, barrier->no_wait ? STEP_WITHDRAW : STEP_WAIT, CORRAL_OK);
    } else if (joined && barrier->stat.pzxid > barrier->joined_zxid &&
               !barrier->no_wait) {
        /* Frequent writes to the path must not postpone the admission. */
        if (barrier->admit_delay.due_ms < 0) {
            recipe_timer_set(&barrier->admit_delay, ADMIT_DELAY_MS);
        }
        barrier_start_step(barrier, STEP_WAIT, CORRAL_OK);
    } else {
        barrier_start_step(barrier, STEP_LIST, CORRAL_OK);
    }
}

void barrier_on_admit_delay(void *arg)
{
    struct corral_double_barrier *barrier = arg;

    if (barrier->phase == PHASE_JOINED && barrier->step == STEP_WAIT) {
        barrier_start_step(barrier, STEP_LIST, CORRAL_OK);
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
        barrier_start_step(arg, code == CORRAL_OK ? STEP_CONFIRM : STEP_DONE,
                           code);
    }
}

/* Returns true if the barrier's znode shows every effect of an admission since
 * it was last read: the same data was written, the children changed no earlier,
 * and enough children have existed for a full round and `ready`. The absence of
 * `ready` proves nothing, because kazoo deletes it as soon as a member leaves.
 */
static bool shows_admission(const struct corral_double_barrier *barrier,
                            const struct corral_result *result)
{
    return shows_full_round(barrier, result->stat) &&
           result->stat->pzxid >= result->stat->mzxid &&
           slice_equal(slice_make(barrier->data, barrier->len),
                       slice_make(result->data, result->data_len));
}

static void stop_request(struct corral_double_barrier *barrier)
{
    retry_stop(&barrier->request);
    retry_stop(&barrier->writer.pending);
}

static void on_barrier_node_read(void *arg, const struct corral_result *result)
{
    struct corral_double_barrier *barrier = arg;

    if (result->code == CORRAL_NO_NODE) {
        barrier_start_step(barrier, step_after_deletion(barrier), result->code);
    } else if (result->code != CORRAL_OK) {
        barrier_start_step(barrier, STEP_DONE, result->code);
    } else if (shows_admission(barrier, result)) {
        barrier_start_step(barrier, STEP_CONFIRM, CORRAL_OK);
    } else {
        /* Send no write with the new version until `ready` is known to be
         * absent, because a round may have started as well. */
        stop_request(barrier);
        barrier->step = STEP_WATCH;
        store_barrier_node(barrier, result);
        recipe_watch(&barrier->ready_watch, barrier->recipe.client,
                     RECIPE_EXISTS, barrier->ready, on_ready_node_stat,
                     barrier);
    }
}

static void on_other_member_stat(void *arg, const struct corral_result *result)
{
    struct corral_double_barrier *barrier = arg;

    if (result->code == CORRAL_NO_NODE) {
        barrier_start_step(barrier, STEP_LIST, CORRAL_OK);
    } else if (result->code != CORRAL_OK) {
        barrier_start_step(barrier, STEP_DONE, result->code);
    } else if (barrier->no_wait) {
        barrier_start_step(barrier, STEP_DONE, CORRAL_OPERATION_TIMEOUT);
    }
}

/* Watches the member that is expected to leave last. That is the member whose
 * name sorts first, which itself waits for the one whose name sorts last. */
static void watch_other_member(struct corral_double_barrier *barrier)
{
    const struct barrier_list *list = &barrier->list;
    char *other = recipe_join_path(
        barrier->path,
        list->others[barrier->node != NULL ? list->others_count - 1 : 0]);

    recipe_watch(&barrier->watch, barrier->recipe.client, RECIPE_EXISTS, other,
                 on_other_member_stat, barrier);
    mem_free(other);
}

/* On ZooKeeper, a znode can briefly outlive its session, and the member would
 * then be counted twice. */
static void on_lost_node_stat(void *arg, const struct corral_result *result)
{
    if (result->code != CORRAL_OK) {
        barrier_start_step(arg, STEP_READ, CORRAL_OK);
    }
}

void barrier_complete_call(struct corral_double_barrier *barrier, int code)
{
    corral_code_fn *done = barrier->done;

    recipe_timer_stop(&barrier->deadline);
    barrier->calling = barrier->blocking = false;
    barrier->done = NULL;
    if (done != NULL) {
        done(barrier->arg, code);
    }
}

/* Reports the result of the steps, or keeps it for a repeated call. */
static void finish_steps(struct corral_double_barrier *barrier, int code)
{
    bool was_in = barrier->phase == PHASE_IN || barrier->phase == PHASE_LEAVING;

    if (barrier->phase == PHASE_JOINED && code == CORRAL_OK) {
        barrier->phase = barrier->calling ? PHASE_IN : PHASE_ADMITTED;
    } else {
        barrier->phase = was_in && !barrier->calling ? PHASE_LEFT : PHASE_OUT;
        barrier->leave_code = code;
        delete_own_node(barrier);
    }
    barrier_list_clear(&barrier->list);
    recipe_timer_stop(&barrier->admit_delay);
    barrier_complete_call(barrier, code);
}

void barrier_start_step(struct corral_double_barrier *barrier,
                        enum barrier_step step, int code)
{
    char id[RECIPE_ID_SIZE];

    stop_request(barrier);
    /* A joined member watches until it withdraws or a round starts. */
    if (barrier->phase != PHASE_JOINED || step == STEP_WITHDRAW ||
        step == STEP_CONFIRM || step == STEP_DONE) {
        recipe_unwatch(&barrier->watch);
        recipe_unwatch(&barrier->ready_watch);
    }
    barrier->step = step;
    switch (step) {
        case STEP_DONE:
            finish_steps(barrier, code);
            return;
        case STEP_WAIT:
            return;
        case STEP_WATCH:
            recipe_watch(&barrier->watch, barrier->recipe.client, RECIPE_GET,
                         barrier->path, on_barrier_node_read, barrier);
            return;
        case STEP_AWAIT_EXPIRY:
            recipe_watch(&barrier->watch, barrier->recipe.client, RECIPE_EXISTS,
                         barrier->lost_node, on_lost_node_stat, barrier);
            return;
        case STEP_AWAIT_MEMBER:
            watch_other_member(barrier);
            return;
        case STEP_JOIN:
            mem_free(barrier->lost_node);
            barrier->lost_node = NULL;
            barrier->left_early = false;
            recipe_generate_id(id);
            barrier->node = recipe_join_path(barrier->path, id);
            break;
        default:
            break;
    }
    start_request(barrier);
}
