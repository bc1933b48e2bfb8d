/* Sends a plan's multi, either as a dry run or to apply the plan, and produces
 * error messages that explain why a multi was rejected. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "client-lib/history/entries.h"
#include "client-lib/history/plan.h"
#include "client-lib/wait.h"
#include "proto/client.h"
#include "proto/path.h"

#define REASON_MAX 2048
/* The command to suggest when a single multi cannot restore the znodes. This
 * format string takes a zxid. It must end the reason, because the corral tool
 * replaces it with a complete command. */
#define EXPORT_IMPORT_HINT                                     \
    ", or copy the znodes with: corral export --at 0x%" PRIx64 \
    " PATH | corral import"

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
    set_plan_result(plan, code, reason);
    invoke_callback(plan);
}

/* ---- error reporting ----------------------------------------------------- */

static void fail_too_large(struct plan *plan, const char *how)
{
    char by_copy[128] = "";
    size_t deletions = 0;

    for (size_t i = 0; i < plan->out.steps_count; i++) {
        deletions += plan->steps[i].action == CORRAL_STEP_DELETE;
    }
    if (deletions < plan->out.changes) {
        (void)snprintf(by_copy, sizeof(by_copy), EXPORT_IMPORT_HINT,
                       (uint64_t)plan->out.zxid);
    }
    plan_complete(
        plan, CORRAL_MARSHALLING_ERROR,
        "%zu changes do not fit in one transaction (%s). Restore smaller "
        "subtrees%s%s",
        plan->out.changes, how,
        deletions > 0 ? ", or delete the new znodes with corral deleteall" : "",
        by_copy);
}

static void fail_permission_denied(struct plan *plan,
                                   const struct corral_op *op)
{
    const struct plan_row *row = plan_find_row(plan, slice_from_text(op->path));
    const struct plan_row *parent = row == NULL ? NULL : row->parent;

    if (op->type == CORRAL_OP_CREATE && parent != NULL &&
        parent->states[PLAN_NOW] == NULL) {
        plan_complete(
            plan, CORRAL_NO_AUTH,
            "cannot restore the children of %.512s: the znode's restored ACL "
            "or a subtree ACL (fence) does not give you CREATE permission. "
            "Retry as the superuser" EXPORT_IMPORT_HINT,
            parent->path, (uint64_t)plan->out.zxid);
        return;
    }
    plan_complete(plan, CORRAL_NO_AUTH, "no permission to %s %.512s",
                  op->type == CORRAL_OP_CREATE   ? "create"
                  : op->type == CORRAL_OP_DELETE ? "delete"
                  : op->type == CORRAL_OP_SET    ? "set"
                                                 : "read",
                  op->path);
}

static void report_op_failure(struct plan *plan, const struct corral_op *op,
                              int code)
{
    for (size_t i = 0; i < plan->out.steps_count; i++) {
        if (plan->steps[i].action != CORRAL_STEP_STAYS &&
            plan->steps[i].path == op->path) {
            plan->steps[i].code = code;
        }
    }
    if (code == CORRAL_NO_NODE && op->type == CORRAL_OP_CREATE &&
        strcmp(op->path, "/") == 0) {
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
            plan_complete(
                plan, CORRAL_BAD_VERSION,
                "%.512s has changed since the plan was made (%s)", op->path,
                code == CORRAL_BAD_VERSION     ? "modified or re-created"
                : code == CORRAL_NODE_EXISTS   ? "created"
                : code == CORRAL_NOT_EMPTY     ? "it has new children"
                : op->type == CORRAL_OP_CREATE ? "its parent is missing"
                                               : "deleted");
            return;
        case CORRAL_NO_AUTH:
            fail_permission_denied(plan, op);
            return;
        default:
            plan_complete(plan, code, "%s: %.512s",
                          code == CORRAL_UNIMPLEMENTED
                              ? "TTL znodes are disabled on the servers"
                              : corral_code_text(code),
                          op->path);
    }
}

/* Completes the plan with an error that applies to the whole multi, such as a
 * size limit or a lost connection. */
static void report_multi_failure(struct plan *plan, int code)
{
    /* Older servers limit the operations, and the dry run adds one. */
    bool too_many =
        plan->ops_count + !plan->sent > ZK_MULTI_PARTS_MAX &&
        (code == CORRAL_MARSHALLING_ERROR || code == CORRAL_UNIMPLEMENTED);

    if (too_many || (code == CORRAL_BAD_ARGUMENTS && reason_is_too_big())) {
        fail_too_large(plan, corral_reason());
    } else if (code == CORRAL_MARSHALLING_ERROR) {
        fail_too_large(plan, "the request exceeds the leader's jute.maxbuffer");
    } else if (code == CORRAL_UNIMPLEMENTED) {
        plan_complete(plan, code,
                      "the leader does not support czxid checks, which are "
                      "needed to apply the plan safely (upgrade the servers; "
                      "peerProtocolVersion must be at least 5)");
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

static void report_failure(struct plan *plan,
                           const struct corral_result *result)
{
    size_t i = first_failed_op_index(result);

    if (i < result->parts_count && i < plan->ops_count) {
        report_op_failure(plan, &plan->ops[i], result->code);
    } else {
        report_multi_failure(plan, result->code);
    }
}

/* ---- dry run ------------------------------------------------------------- */

static void on_dry_run_done(void *arg, const struct corral_result *result)
{
    struct plan *plan = arg;

    if (result->parts_count > 0 &&
        first_failed_op_index(result) == plan->ops_count) {
        invoke_callback(plan);
    } else {
        report_failure(plan, result);
    }
}

/* Tests the plan's multi without changing anything. An extra check for an
 * impossible czxid is appended, so that the multi always fails. If that check
 * is the first operation to fail, the real multi would have succeeded. */
void plan_dry_run(struct plan *plan)
{
    static const struct corral_stat impossible = {.czxid = -1};
    int code;

    if (plan->ops_count == 0) {
        invoke_callback(plan);
        return;
    }
    plan->ops[plan->ops_count] =
        (struct corral_op){.type = CORRAL_OP_CHECK_STAT,
                           .path = plan->ops[0].path,
                           .data = &impossible,
                           .len = sizeof(impossible)};
    code = corral_multi(plan->client, plan->ops, plan->ops_count + 1,
                        on_dry_run_done, plan);
    if (code != CORRAL_OK) {
        report_multi_failure(plan, code);
    }
}

/* ---- applying the plan --------------------------------------------------- */

static void on_acl_set(void *arg, const struct corral_result *result);

static void record_acl_failure(struct plan *plan, struct corral_step *step,
                               int code, const char *what, const char *cause)
{
    char reason[REASON_MAX];

    step->code = code;
    if (plan->out.code == CORRAL_OK) {
        (void)snprintf(
            reason, sizeof(reason),
            "the transaction was committed, but the ACL of %.512s %s (%s)",
            step->path, what, cause);
        set_plan_result(plan, code, reason);
    }
}

/* Sends the next SET_ACL step, or invokes the callback if none remains. ACLs
 * are set after the multi, which cannot contain setACL operations. */
static void set_next_acl(struct plan *plan)
{
    for (; plan->next_acl < plan->out.steps_count; plan->next_acl++) {
        struct corral_step *step = &plan->steps[plan->next_acl];
        int code;

        if (step->action != CORRAL_STEP_SET_ACL) {
            continue;
        }
        code = corral_set_acl(plan->client, step->path, &step->then->acl,
                              step->now->stat.aversion, on_acl_set, plan);
        if (code == CORRAL_OK) {
            return;
        }
        record_acl_failure(plan, step, code, "was not set",
                           corral_code_text(code));
    }
    invoke_callback(plan);
}

static void on_acl_set(void *arg, const struct corral_result *result)
{
    struct plan *plan = arg;
    struct corral_step *step = &plan->steps[plan->next_acl++];

    step->done = result->code == CORRAL_OK;
    if (!step->done) {
        record_acl_failure(plan, step, result->code,
                           result->code == CORRAL_CONNECTION_LOSS
                               ? "may not have been set"
                               : "was not set",
                           corral_code_text(result->code));
    } else if (result->stat->czxid != step->now->stat.czxid) {
        /* Report a failure if the ACL was set on a different znode. setACL
         * checks only the ACL version, so it also succeeds on a znode that was
         * deleted and re-created. */
        record_acl_failure(
            plan, step, CORRAL_BAD_VERSION, "may be wrong",
            "another client re-created the znode, and the old ACL was applied "
            "to the new znode; check it with corral getacl");
    }
    set_next_acl(plan);
}

static void on_applied(void *arg, const struct corral_result *result)
{
    struct plan *plan = arg;

    if (result->code != CORRAL_OK) {
        report_failure(plan, result);
        return;
    }
    plan->out.applied = result->zxid;
    for (size_t i = 0; i < plan->out.steps_count; i++) {
        plan->steps[i].done = plan->steps[i].action != CORRAL_STEP_STAYS &&
                              plan->steps[i].action != CORRAL_STEP_SET_ACL;
    }
    set_next_acl(plan);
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
    plan->client = client;
    plan->done = done;
    plan->arg = arg;
    plan->sent = true;
    code = corral_multi(client, plan->ops, plan->ops_count, on_applied, plan);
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
