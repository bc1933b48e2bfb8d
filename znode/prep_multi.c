/* On a leader: prepares a multi. */
#include "znode/prep_internal.h"

/* Prepares all parts or none. Each part sees the pending changes of those
 * before it, within the caller's savepoint. */
enum zk_code prep_multi(struct prep_work *work,
                        const struct client_request *request, struct txn *txn,
                        size_t *failed_index)
{
    size_t count = request->multi.count;
    struct txn *parts = ARENA_NEW(work->arena, struct txn, count);

    work->nested = true;
    for (size_t i = 0; i < count; i++) {
        enum zk_code code;

        parts[i] = (struct txn){0};
        work->prep->usage.part = i;
        code = prep_part(work, &request->multi.ops[i], &parts[i]);
        if (code != ZK_OK) {
            *failed_index = i;
            return code;
        }
        /* Stop early: "auth" in an ACL expands to all ids of the connection, so
         * that a part may become many times as long as its request. */
        if (work->size_min > work->context->txn_size_max) {
            return ZK_MARSHALLING_ERROR;
        }
    }
    txn->op = txn->request_op = ZK_OP_MULTI;
    txn->multi.ops = parts;
    txn->multi.count = count;
    return ZK_OK;
}
