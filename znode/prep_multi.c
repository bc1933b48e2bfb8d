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

/* Prepares the next operation of the multi, which sees the pending changes of
 * the preceding operations. */
static void prepare_next_op(struct prep_work *work, struct prep_result *result)
{
    struct budget *budget = tree_budget(work->prep->tree);
    uint64_t before = budget_spent(budget);
    size_t index = work->parts_done++;
    struct txn *part = &work->parts[index];

    *part = (struct txn){0};
    work->prep->usage.part = index;
    result->code = prep_single_op(work, &work->request->multi.ops[index], part);
    budget_charge(budget, COST_PART);
    work->units += budget_spent(budget) - before;
    if (result->code != ZK_OK) {
        result->failed_index = index;
        return;
    }
    /* Stop as soon as the transaction is too large. An "auth" ACL entry expands
     * to all IDs of the connection, so an operation can become many times
     * larger than its request. */
    if (work->size_min > work->context->txn_size_max) {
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
    size_t count = work->request->multi.count;
    uint64_t before = work->units;

    if (!work->nested) {
        work->nested = true;
        work->parts = ARENA_NEW(work->arena, struct txn, count);
    }
    while (work->parts_done < count) {
        if (work->units - before >= units) {
            return false;
        }
        prepare_next_op(work, result);
        if (result->code != ZK_OK) {
            return true;
        }
    }
    work->txn->op = work->txn->request_op = ZK_OP_MULTI;
    work->txn->multi.ops = work->parts;
    work->txn->multi.count = count;
    return true;
}
