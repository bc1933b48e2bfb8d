/* Prepares a multi on the leader, incrementally if the caller limits the work
 * per call.
 *
 * A multi is rejected if the work that it causes is out of proportion to its
 * size. Otherwise a small request could keep every server busy for minutes, for
 * example by changing thousands of znodes that share one very large ACL. */
#include "znode/prep_internal.h"
#include "znode/quota.h"

/* Costs in the units of base/budget.h. */
#define COST_PART 8
#define COST_REMOVAL_STEP 2
/* The number of ACL bytes that a checkpoint can write for one unit of the work
 * budget. */
#define REWRITTEN_BYTES_PER_UNIT 64
#define COUNTED_ZNODES_PER_UNIT 4

/* The work allowance of a multi is ALLOWANCE_UNITS (5 ms) plus one unit for
 * every TXN_BYTES_PER_UNIT bytes of its transaction. A typical operation uses
 * about a fifth of the allowance that its size adds. */
#define ALLOWANCE_UNITS 20000
#define TXN_BYTES_PER_UNIT 2
/* The number of quota znodes that a multi may create without using its work
 * allowance. Further quotas count toward the allowance, because every server
 * must count the znodes below a new quota, which may cover the whole tree. */
#define QUOTAS_FREE 8
/* The total ACL size of the znodes that a multi may change without using its
 * work allowance. A few single requests could make a checkpoint rewrite the
 * same amount. */
#define REWRITTEN_BYTES_FREE ((uint64_t)4 * 1024 * 1024)

/* Returns an error message if the operations prepared so far are too expensive,
 * or NULL. */
static const char *check_cost(const struct prep_work *work)
{
    const struct prep *prep = work->prep;
    uint64_t allowance = ALLOWANCE_UNITS + work->size_max / TXN_BYTES_PER_UNIT;
    uint64_t znodes = tree_count(prep->tree) + pending_count(&prep->pending);

    if (work->units > allowance) {
        return "checking the operations of the multi takes too long; split it "
               "into smaller requests";
    }
    if (prep->pending.rewritten_acl_bytes >
        REWRITTEN_BYTES_FREE + allowance * REWRITTEN_BYTES_PER_UNIT) {
        return "the multi changes too many znodes that have large ACLs; split "
               "it into smaller requests";
    }
    if (work->quotas_created > QUOTAS_FREE &&
        (work->quotas_created - QUOTAS_FREE) * znodes >
            allowance * COUNTED_ZNODES_PER_UNIT) {
        return "the multi creates too many quotas; split it into smaller "
               "requests";
    }
    return NULL;
}

/* Continues a removeRecursive. An operation that is too expensive fails like
 * one that exceeds the client's limit, so that the client deletes the znodes
 * individually. */
static void continue_removal(struct prep_work *work,
                             const struct client_request *op,
                             struct prep_result *result)
{
    struct budget *budget = tree_budget(work->prep->tree);
    uint64_t before = budget_spent(budget);

    result->code = prep_continue_removal(work, &op->remove_recursive);
    budget_charge(budget, COST_REMOVAL_STEP);
    work->units += budget_spent(budget) - before;
    if (result->code == ZK_OK && check_cost(work) != NULL) {
        result->code = ZK_NOT_EMPTY;
        work->context->over_budget =
            "deleting the subtree in one transaction takes too long; delete "
            "smaller subtrees first";
    }
    if (result->code != ZK_OK) {
        result->failed_index = work->ops_done;
    } else if (work->removal.phase == REMOVAL_IDLE) {
        work->ops_done++;
    }
}

/* Returns true if the change creates a larger znode, or sets a larger ACL, than
 * a single request could. size_max is an upper bound for the encoded size of
 * the change. */
static bool is_oversized(const struct prep_work *work, const struct txn *part,
                         size_t size_max)
{
    size_t limit = work->context->txn_size_max;

    return (part->op == ZK_OP_CREATE || part->op == ZK_OP_SET_ACL) &&
           size_max > limit && txn_encoded_size(part) > limit;
}

/* Prepares the next operation of the multi, which sees the pending changes of
 * the preceding operations. */
static void prepare_next_op(struct prep_work *work,
                            const struct client_request *op,
                            struct prep_result *result)
{
    struct budget *budget = tree_budget(work->prep->tree);
    uint64_t before = budget_spent(budget);
    size_t size_before = work->size_max;
    size_t index = work->ops_done++;
    size_t first_part = work->parts_count;
    const struct txn *part;

    if (op->op == ZK_OP_RESTORE_ZNODE) {
        result->code = prep_restore_znode(work, &op->restore_znode);
    } else if (zk_op_is_translated(op->op)) {
        result->code = prep_conditional_op(work, op, prep_append_part(work));
    } else {
        result->code = prep_single_op(work, op, prep_append_part(work));
    }
    budget_charge(budget, COST_PART);
    work->units += budget_spent(budget) - before;
    if (result->code != ZK_OK) {
        result->failed_index = index;
        return;
    }
    part = &work->parts[first_part];
    /* Stop as soon as the transaction is too large. An "auth" ACL entry expands
     * to all IDs of the connection, so an operation can become many times
     * larger than its request. */
    if (work->size_min > prep_size_limit(work) ||
        is_oversized(work, part, work->size_max - size_before)) {
        work->context->over_budget = TXN_TOO_LARGE;
        result->code = ZK_MARSHALLING_ERROR;
        return;
    }
    if (part->op == ZK_OP_CREATE &&
        quota_flags_for_path(part->create.path) != 0) {
        work->quotas_created++;
    }
    work->context->over_budget = check_cost(work);
    if (work->context->over_budget != NULL) {
        result->code = ZK_BAD_ARGUMENTS;
    }
}

bool prep_multi(struct prep_work *work, uint64_t units,
                struct prep_result *result)
{
    const struct client_request *request = work->request, *op;
    uint64_t before = work->units;

    if (!work->nested) {
        work->nested = true;
        work->parts_capacity =
            request->op == ZK_OP_MULTI ? request->multi.count : 1;
        work->parts = ARENA_NEW(work->arena, struct txn, work->parts_capacity);
    }
    while ((op = client_request_op(request, work->ops_done)) != NULL) {
        if (work->units - before >= units) {
            return false;
        }
        work->prep->usage.part = work->ops_done;
        if (op->op == ZK_OP_REMOVE_RECURSIVE) {
            continue_removal(work, op, result);
        } else {
            prepare_next_op(work, op, result);
        }
        if (result->code != ZK_OK) {
            return true;
        }
    }
    work->txn->op = work->txn->request_op = ZK_OP_MULTI;
    work->txn->multi.ops = work->parts;
    work->txn->multi.count = work->parts_count;
    return true;
}
