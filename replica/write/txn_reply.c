/* Builds the reply to a write from the result of applying its transaction. */
#include "base/check.h"
#include "replica/replica_internal.h"

static void fill_body(const struct apply_result *result,
                      struct client_reply *reply)
{
    enum zk_record body = client_op_get(result->op)->reply;

    if (body == ZK_RECORD_path) {
        reply->path.path = result->path;
    } else if (body == ZK_RECORD_path_stat) {
        reply->path_stat.path = result->path;
        reply->path_stat.stat = result->stat;
    } else if (body == ZK_RECORD_stat) {
        reply->stat = result->stat;
    }
}

/* Fills in one result for each operation of a multi. The request is needed
 * because a transaction does not record translated opcodes. */
static void fill_multi_results(struct replica *r,
                               const struct forwarded_request *wait,
                               struct client_reply *reply)
{
    const struct delivery *d = &r->delivery;
    struct client_request request = {.op = ZK_OP_MULTI};
    struct client_reply *parts =
        ARENA_NEW(d->arena, struct client_reply, d->txn.multi.count + 1);
    size_t count = 0;

    if (wait->has_translated_ops) {
        /* The frame was decoded successfully on arrival. */
        CHECK(request_decode(r, blob_bytes(wait->frame), &request) == 0);
    }
    for (size_t i = 0; i < d->txn.multi.count; i++) {
        const struct client_request *op = client_request_op(&request, count);
        const struct txn *change = &d->txn.multi.ops[i];
        struct client_reply *part = &parts[count];

        part->code = ZK_OK;
        if (op != NULL && zk_op_is_translated(op->op)) {
            part->op = op->op;
            part->path.path = txn_path(change);
        } else {
            part->op = change->request_op;
            fill_body(&d->result.multi[i], part);
        }
        count += txn_change_completes_op(change, part->op) ? 1 : 0;
    }
    reply->multi.parts = parts;
    reply->multi.count = count;
}

void txn_reply_build(struct replica *r, const struct forwarded_request *wait,
                     struct client_reply *reply)
{
    const struct delivery *d = &r->delivery;
    struct client_request request;

    reply->xid = wait->xid;
    reply->op = wait->op;
    reply->zxid = r->zxid_delivered;
    reply->code = ZK_OK;
    if (d->txn.request_op == ZK_OP_RECONFIG) {
        reply->data.data = d->txn.set_data.data;
        reply->data.stat = d->result.stat;
    } else if (wait->op == ZK_OP_MULTI) {
        fill_multi_results(r, wait, reply);
    } else if (wait->op == ZK_OP_CREATE_IF_NOT_EXISTS) {
        CHECK(request_decode(r, blob_bytes(wait->frame), &request) == 0);
        reply->path.path = request.create.path;
    } else {
        fill_body(&d->result, reply);
    }
}
