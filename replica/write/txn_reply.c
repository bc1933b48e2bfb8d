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

/* Fills in one part for each change of a multi. */
static void fill_multi_parts(const struct delivery *d,
                             struct client_reply *result)
{
    struct client_reply *parts =
        ARENA_NEW(d->arena, struct client_reply, d->txn.multi.count + 1);

    for (size_t i = 0; i < d->txn.multi.count; i++) {
        enum zk_op op = d->txn.multi.ops[i].request_op;

        parts[i].code = ZK_OK;
        /* restoreZnode can set an ACL, which a multi cannot report. */
        parts[i].op = op == ZK_OP_SET_ACL ? ZK_OP_DELETE : op;
        fill_body(&d->result.multi[i], &parts[i]);
    }
    result->multi.parts = parts;
    result->multi.count = d->txn.multi.count;
}

void txn_result_build(const struct replica *r, struct client_reply *result)
{
    const struct delivery *d = &r->delivery;

    result->xid = d->txn.cxid;
    result->op = d->txn.request_op;
    result->zxid = r->zxid_delivered;
    result->code = ZK_OK;
    if (d->txn.request_op == ZK_OP_RECONFIG) {
        result->data.data = d->txn.set_data.data;
        result->data.stat = d->result.stat;
    } else if (d->txn.request_op == ZK_OP_MULTI) {
        fill_multi_parts(d, result);
    } else {
        fill_body(&d->result, result);
    }
}

void txn_reply_build(struct replica *r, const struct forwarded_request *wait,
                     struct client_reply *reply)
{
    struct client_request request;

    txn_result_build(r, reply);
    if (wait->has_translated_ops) {
        /* The frame was decoded successfully on arrival. */
        CHECK(request_decode(r, blob_bytes(wait->frame), &request) == 0);
        CHECK(resume_translate_result(&request, r->delivery.arena, reply) == 0);
    }
    reply->xid = wait->xid;
    reply->op = wait->op;
}
