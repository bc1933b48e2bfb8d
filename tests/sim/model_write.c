/* Evaluates write requests in the reference model, without changing the model,
 * and compares the predicted transactions with the actual ones. */
#include "tests/sim/model_write.h"

#include "base/check.h"
#include "tests/sim/model_write_internal.h"

static enum zk_code evaluate(struct write *w,
                             const struct client_request *request,
                             struct txn *txn, struct client_reply *reply)
{
    *reply = (struct client_reply){.op = request->op};
    switch ((int)request->op) {
        case ZK_OP_CREATE:
        case ZK_OP_CREATE2:
        case ZK_OP_CREATE_CONTAINER:
        case ZK_OP_CREATE_TTL:
            return write_create(w, request, txn, reply);
        case ZK_OP_DELETE:
            return write_delete(w, &request->path_version, txn);
        case ZK_OP_SET_DATA:
            return write_set_data(w, &request->set_data, txn, reply);
        case ZK_OP_SET_ACL:
            return write_set_acl(w, &request->set_acl, txn, reply);
        case ZK_OP_CHECK:
        case ZK_OP_CHECK_STAT:
            return write_check(w, request, txn, reply);
        default:
            UNREACHABLE(); /* The model lacks a rule for this write. */
    }
}

static void evaluate_multi(struct write *w, const struct client_request *multi)
{
    struct model_outcome *outcome = w->outcome;
    size_t count = multi->multi.count, failed = NONE;
    struct txn *ops = ARENA_NEW(w->view->arena, struct txn, count);
    struct client_reply *parts =
        ARENA_NEW(w->view->arena, struct client_reply, count);

    for (size_t i = 0; i < count; i++) {
        outcome->may_be_unimplemented |=
            multi->multi.ops[i].op == ZK_OP_CHECK_STAT &&
            !w->view->features->fences;
    }
    for (size_t i = 0; i < count && failed == NONE; i++) {
        w->index = i;
        outcome->code = evaluate(w, &multi->multi.ops[i], &ops[i], &parts[i]);
        failed = outcome->code == ZK_OK ? NONE : i;
    }
    if (failed == NONE) {
        failed = write_first_over_quota(w);
        outcome->code = failed == NONE ? ZK_OK : ZK_QUOTA_EXCEEDED;
    }
    for (size_t i = 0; i < count && failed != NONE; i++) {
        parts[i] = (struct client_reply){.op = ZK_OP_ERROR};
        if (i >= failed) {
            parts[i].code =
                i == failed ? outcome->code : ZK_RUNTIME_INCONSISTENCY;
        }
    }
    outcome->txn = (struct txn){.op = ZK_OP_MULTI, .multi = {ops, count}};
    outcome->reply =
        (struct client_reply){.op = ZK_OP_MULTI, .multi = {parts, count}};
}

void model_predict_write(const struct model_view *view,
                         const struct client_request *request, zxid_t zxid,
                         int64_t time_ms, struct model_outcome *outcome)
{
    struct write w = {.view = view,
                      .outcome = outcome,
                      .zxid = zxid,
                      .time_ms = time_ms,
                      .nested = request->op == ZK_OP_MULTI};

    *outcome = (struct model_outcome){.code = ZK_OK};
    w.exempt = write_may_lock_queue_item(&w, request);
    if (w.nested) {
        evaluate_multi(&w, request);
    } else {
        outcome->code = evaluate(&w, request, &outcome->txn, &outcome->reply);
        outcome->reply.code = outcome->code;
    }
}

static bool values_equal(struct slice a, struct slice b)
{
    return slice_is_absent(a) == slice_is_absent(b) && slice_equal(a, b);
}

bool model_txns_equal(const struct txn *a, const struct txn *b)
{
    if (a->op != b->op || !slice_equal(txn_path(a), txn_path(b))) {
        return false;
    }
    switch ((int)a->op) {
        case ZK_OP_CREATE:
            return values_equal(a->create.data, b->create.data) &&
                   a->create.ephemeral_owner == b->create.ephemeral_owner &&
                   model_acls_equal(
                       &(struct model_acl){a->create.acl, a->create.acl_count},
                       &(struct model_acl){b->create.acl, b->create.acl_count});
        case ZK_OP_SET_DATA:
            return values_equal(a->set_data.data, b->set_data.data);
        case ZK_OP_SET_ACL:
            return model_acls_equal(
                &(struct model_acl){a->set_acl.acl, a->set_acl.acl_count},
                &(struct model_acl){b->set_acl.acl, b->set_acl.acl_count});
        case ZK_OP_MULTI:
            for (size_t i = 0; i < min_size(a->multi.count, b->multi.count);
                 i++) {
                if (!model_txns_equal(&a->multi.ops[i], &b->multi.ops[i])) {
                    return false;
                }
            }
            return a->multi.count == b->multi.count;
        default:
            return true;
    }
}
