/* Sends a plan's multis, either as a dry run or to apply the plan, and produces
 * error messages that explain why a multi was rejected. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "client-lib/history/entries.h"
#include "client-lib/history/plan.h"
#include "client-lib/recipe_support.h"
#include "client-lib/wait.h"
#include "proto/client.h"
#include "proto/path.h"

#define REASON_MAX 2048
/* The initial size limit of the multis of a plan that needs several. It is half
 * of the default jute.maxbuffer, so that other writes do not wait long. */
#define BATCH_BYTES_MAX ((size_t)512 * 1024)

static void set_plan_result(struct plan *plan, int code, const char *reason)
{
    plan->out.code = code;
    plan->out.reason = entries_copy_text(plan->arena, reason);
}

static void invoke_callback(struct plan *plan)
{
    reason_set(plan->out.reason);
    plan->done(plan->arg, &plan->out);
}

void plan_complete(struct plan *plan, int code, const char *format, ...)
{
    char reason[REASON_MAX];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(reason, sizeof(reason), format, args);
    va_end(args);
    if (plan->batches_applied > 0) {
        size_t len = strlen(reason);

        (void)snprintf(reason + len, sizeof(reason) - len,
                       "%s; %zu of %zu transactions were committed, and a new "
                       "plan will apply the remaining changes",
                       len == 0 ? corral_code_text(code) : "",
                       plan->batches_applied, plan->transactions);
    }
    set_plan_result(plan, code, reason);
    invoke_callback(plan);
}

/* ---- error reporting ----------------------------------------------------- */

static void fail_too_large(struct plan *plan, const char *how)
{
    plan_complete(plan, CORRAL_MARSHALLING_ERROR,
                  "%.512s does not fit in one transaction (%s); raise that "
                  "limit, or restore the other znodes separately",
                  plan->work[plan->batch.start]->path, how);
}

static bool op_creates(const struct restore_op *op)
{
    return op->znode.path != NULL && (op->znode.flags & ZK_ZNODE_CREATE) != 0;
}

static const char *op_path(const struct restore_op *op)
{
    return op->znode.path != NULL ? op->znode.path : op->op.path;
}

static const char *op_verb(const struct restore_op *op)
{
    if (op_creates(op)) {
        return "create";
    }
    if (op->znode.path != NULL) {
        return (op->znode.flags & ZK_ZNODE_SET_ACL) != 0 ? "set the ACL of"
                                                         : "create children of";
    }
    return op->op.type == CORRAL_OP_DELETE ? "delete"
           : op->op.type == CORRAL_OP_SET  ? "set"
                                           : "read";
}

static void report_op_failure(struct plan *plan, const struct restore_op *op,
                              int code)
{
    const char *path = op_path(op);
    const struct plan_row *row = plan_find_row(plan, slice_from_text(path));
    const struct corral_entry *then = row->states[PLAN_THEN];

    for (size_t i = 0; i < row->steps_count; i++) {
        struct corral_step *step = &plan->steps[row->first_step + i];

        if (step->action != CORRAL_STEP_STAYS && !step->done) {
            step->code = code;
        }
    }
    if (code == CORRAL_NO_NODE && op_creates(op) && strcmp(path, "/") == 0) {
        plan_complete(plan, code,
                      "the parent of the chroot does not exist; connect "
                      "without the chroot and specify the full path");
        return;
    }
    switch (code) {
        case CORRAL_BAD_VERSION:
        case CORRAL_NO_NODE:
        case CORRAL_NODE_EXISTS:
        case CORRAL_NOT_EMPTY:
            plan_complete(plan, CORRAL_BAD_VERSION,
                          "%.512s has changed since the plan was made (%s)",
                          path,
                          code == CORRAL_BAD_VERSION ? "modified or re-created"
                          : code == CORRAL_NODE_EXISTS ? "created"
                          : code == CORRAL_NOT_EMPTY   ? "it has new children"
                          : op_creates(op)             ? "its parent is missing"
                                                       : "deleted");
            return;
        case CORRAL_NO_AUTH:
            plan_complete(plan, CORRAL_NO_AUTH, "no permission to %s %.512s",
                          op_verb(op), row->path);
            return;
        default:
            plan_complete(plan, code, "%s: %.512s",
                          code == CORRAL_UNIMPLEMENTED && op_creates(op) &&
                                  then->node_kind == CORRAL_TTL
                              ? "TTL znodes are disabled on the servers"
                              : corral_code_text(code),
                          path);
    }
}

/* Completes the plan with an error that applies to the whole multi, such as a
 * size limit or a lost connection. */
static void report_multi_failure(struct plan *plan, int code)
{
    if (code == CORRAL_BAD_ARGUMENTS && reason_cause() == REASON_TOO_BIG) {
        fail_too_large(plan, corral_reason());
    } else if (code == CORRAL_MARSHALLING_ERROR) {
        fail_too_large(plan, "the request exceeds the leader's jute.maxbuffer");
    } else if (plan->sent && (code == CORRAL_CONNECTION_LOSS ||
                              code == CORRAL_OPERATION_TIMEOUT)) {
        plan_complete(plan, code,
                      "%s: the outcome is unknown, but the transaction was "
                      "applied either completely or not at all; create a new "
                      "plan to see the current state",
                      corral_code_text(code));
    } else {
        plan_complete(plan, code, "%s",
                      code == CORRAL_BAD_ARGUMENTS ? corral_reason() : "");
    }
}

/* Returns the index of the first failed operation, or parts_count if none
 * failed. */
static size_t first_failed_op_index(const struct corral_result *result)
{
    size_t i = 0;

    while (i < result->parts_count && result->parts[i].code == CORRAL_OK) {
        i++;
    }
    return i;
}

/* ---- sending a batch ----------------------------------------------------- */

static void on_dry_run_done(void *arg, const struct corral_result *result);
static void on_applied(void *arg, const struct corral_result *result);

/* Lowers the size limit if the whole batch was rejected for its size or cost.
 * Returns false if smaller batches are impossible or would not help. */
static bool shrink_batches(struct plan *plan, int code)
{
    const struct plan_batch *batch = &plan->batch;

    if (batch->end - batch->start == 1 ||
        (code != CORRAL_MARSHALLING_ERROR && code != CORRAL_BAD_ARGUMENTS)) {
        return false;
    }
    /* The user has agreed to an atomic change if the plan had one batch. */
    if (plan->sent && plan->transactions == 1) {
        return false;
    }
    plan->batch_bytes_max = min_size(batch->bytes / 2, BATCH_BYTES_MAX);
    plan->transactions =
        plan->batches_applied + plan_count_batches(plan, batch->start);
    return true;
}

/* Submits the batch that begins at `start`. Until the plan is applied, a check
 * that cannot succeed is appended. If that check is the first operation to
 * fail, the real multi would have succeeded. */
static int submit_batch(struct plan *plan, size_t start)
{
    int code;

    do {
        plan_build_batch(plan, start);
        if (!plan->sent) {
            plan_append_failing_check(&plan->batch, plan->work[start]->path);
        }
        code = client_restore_multi(
            plan->client, plan->batch.ops, plan->batch.count,
            plan->sent ? on_applied : on_dry_run_done, plan);
    } while (code != CORRAL_OK && shrink_batches(plan, code));
    return code;
}

static void send_batch(struct plan *plan, size_t start)
{
    int code = submit_batch(plan, start);

    if (code != CORRAL_OK) {
        report_multi_failure(plan, code);
    }
}

/* Skips the creation of a znode that a running application has re-created since
 * an earlier batch, as a new plan would. Returns false for other failures. */
static bool skip_appeared_znode(struct plan *plan, const struct restore_op *op,
                                int code)
{
    struct plan_row *row = plan_find_row(plan, slice_from_text(op_path(op)));

    if (code != CORRAL_NODE_EXISTS || !op_creates(op) ||
        !plan->keeps_existing || plan->batches_applied == 0) {
        return false;
    }
    row->appeared = true;
    plan->steps[row->first_step].action = CORRAL_STEP_STAYS;
    plan->steps[row->first_step].why = CORRAL_WHY_CHANGED;
    plan->out.changes--;
    return true;
}

static void handle_rejection(struct plan *plan,
                             const struct corral_result *result)
{
    size_t i = first_failed_op_index(result);
    const struct restore_op *op =
        i < result->parts_count && i < plan->batch.count ? &plan->batch.ops[i]
                                                         : NULL;

    if (op != NULL ? skip_appeared_znode(plan, op, result->code)
                   : shrink_batches(plan, result->code)) {
        send_batch(plan, plan->batch.start);
    } else if (op != NULL) {
        report_op_failure(plan, op, result->code);
    } else {
        report_multi_failure(plan, result->code);
    }
}

/* ---- dry run ------------------------------------------------------------- */

static void on_size_checked(void *arg, const struct corral_result *result)
{
    struct plan *plan = arg;

    if (result->parts_count == 0) { /* The multi was rejected as a whole. */
        report_multi_failure(plan, result->code);
    } else {
        invoke_callback(plan);
    }
}

/* Checks that the largest znode fits in a multi, because the plan would
 * otherwise stop there in every attempt. The failing check also stands in for
 * the check of a parent that does not exist yet. */
static void check_largest_row(struct plan *plan)
{
    size_t largest = plan_find_oversized_row(plan);
    int code;

    if (largest == 0) {
        invoke_callback(plan);
        return;
    }
    plan_build_batch(plan, largest);
    plan_append_failing_check(&plan->batch, plan->work[largest]->path);
    code = client_restore_multi(plan->client, plan->batch.ops,
                                plan->batch.count, on_size_checked, plan);
    if (code != CORRAL_OK) {
        report_multi_failure(plan, code);
    }
}

static void on_dry_run_done(void *arg, const struct corral_result *result)
{
    struct plan *plan = arg;

    if (result->parts_count > 0 &&
        first_failed_op_index(result) == plan->batch.count - 1) {
        check_largest_row(plan);
    } else {
        handle_rejection(plan, result);
    }
}

static void on_probed(void *arg, const struct corral_result *result)
{
    struct plan *plan = arg;

    if (result->code == CORRAL_OK) {
        send_batch(plan, 0);
    } else if (result->code == CORRAL_UNIMPLEMENTED) {
        plan_complete(plan, result->code,
                      "the servers cannot restore znodes; upgrade all servers");
    } else {
        report_multi_failure(plan, result->code);
    }
}

void plan_dry_run(struct plan *plan)
{
    int code;

    if (plan->work_count == 0) {
        invoke_callback(plan);
        return;
    }
    plan->transactions = 1;
    code = client_probe_restore(plan->client, on_probed, plan);
    if (code != CORRAL_OK) {
        report_multi_failure(plan, code);
    }
}

/* ---- applying the plan --------------------------------------------------- */

static void record_batch_applied(struct plan *plan, int64_t zxid)
{
    plan->out.applied = zxid;
    plan->batches_applied++;
    for (size_t i = plan->batch.start; i < plan->batch.end; i++) {
        struct plan_row *row = plan->work[i];

        if (row->parent != NULL && row->parent->held_in == plan->batch.number) {
            row->parent->held = true;
        }
        row->created_zxid =
            plan_row_has_action(row, CORRAL_STEP_CREATE) && !row->appeared
                ? zxid
                : 0;
        for (size_t j = 0; j < row->steps_count; j++) {
            struct corral_step *step = &plan->steps[row->first_step + j];

            step->done = step->action != CORRAL_STEP_STAYS;
        }
    }
}

/* Fails a completely applied plan if it has skipped an unreadable znode,
 * because deleted descendants of that znode would still be missing. */
static void report_unreadable_step(struct plan *plan)
{
    for (size_t i = 0; i < plan->out.steps_count; i++) {
        if (plan->steps[i].why == CORRAL_WHY_UNREADABLE) {
            char *reason =
                text_printf("the plan was applied, but znodes may still be "
                            "missing below %.512s, which you may not read",
                            plan->steps[i].path);

            set_plan_result(plan, CORRAL_NO_AUTH, reason);
            mem_free(reason);
            return;
        }
    }
}

static void on_applied(void *arg, const struct corral_result *result)
{
    struct plan *plan = arg;

    if (result->code != CORRAL_OK) {
        handle_rejection(plan, result);
        return;
    }
    record_batch_applied(plan, result->zxid);
    if (plan->batch.end < plan->work_count) {
        send_batch(plan, plan->batch.end);
    } else {
        report_unreadable_step(plan);
        invoke_callback(plan);
    }
}

int corral_plan_apply(struct corral *client, struct corral_plan *out,
                      corral_plan_fn *done, void *arg)
{
    struct plan *plan = (struct plan *)out;
    int code;

    if (plan == NULL || done == NULL) {
        return reason_bad_arguments(
            "the plan and the callback must not be NULL");
    }
    if (out->code != CORRAL_OK || out->changes == 0 || plan->sent) {
        reason_set("cannot apply the plan: it has an error, contains no "
                   "changes, or was already applied (check the plan's `code` "
                   "and `changes` fields)");
        return CORRAL_INVALID_STATE;
    }
    code = client_check_usable(client);
    if (code != CORRAL_OK) {
        return code;
    }
    plan->client = client;
    plan->done = done;
    plan->arg = arg;
    plan->sent = true;
    code = submit_batch(plan, 0);
    if (code != CORRAL_OK) {
        plan->sent = false;
    }
    return code;
}

static void wake_waiter(void *waiter, struct corral_plan *plan)
{
    waiter_complete_with_code(waiter, plan->code);
}

static int apply_plan_and_wait(struct corral *client, struct corral_plan *plan)
{
    WAIT_FOR(NULL, corral_plan_apply(client, plan, wake_waiter, waiting));
}

/* Disables thread cancellation while waiting, because the callbacks write to
 * the caller's plan, which must stay valid until they finish. */
int corral_plan_apply_wait(struct corral *client, struct corral_plan *plan)
{
    int code;

    thread_cancel_disable();
    code = apply_plan_and_wait(client, plan);
    thread_cancel_restore();
    return code;
}
