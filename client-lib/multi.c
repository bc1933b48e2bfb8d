/* Implements corral_multi(), which sends several operations as one request, and
 * its variants for restoreZnode. */
#include "base/mem.h"
#include "client-lib/api.h"
#include "client-lib/client.h"
#include "client-lib/reason.h"
#include "client-lib/restore_znode.h"
#include "client-lib/sized.h"

/* Temporary storage for one operation while the multi is being encoded. */
struct part {
    struct full_path whole;
    struct acl_copy acl;
    bool has_path, has_acl;
};

/* The caller's array of operations. Its element size depends on the release
 * that the caller was compiled against. */
struct op_array {
    const struct corral_op *ops;
    size_t count, size;
};

SIZED_ASSERT_NO_PADDING(struct corral_op, create);

static int read_op(const struct op_array *given, size_t i, struct corral_op *op)
{
    return sized_copy(op, sizeof(*op),
                      (const char *)given->ops + i * given->size, given->size);
}

/* Checks that the operations are either all reads or all writes, and that their
 * number and sizes are within the limits. */
static int validate_ops(const struct corral *client,
                        const struct op_array *given, bool *reads,
                        bool *has_put)
{
    size_t max = client->options.request_size_max;

    *reads = *has_put = false;
    if (given->count > max) {
        /* Fail before memory is allocated for each operation. */
        return reason_bad_arguments("too many operations in one multi: %zu do "
                                    "not fit in %zu bytes (request_size_max)",
                                    given->count, max);
    }
    for (size_t i = 0; i < given->count; i++) {
        struct corral_op op;
        int code = read_op(given, i, &op);
        bool read = op.type == CORRAL_OP_GET || op.type == CORRAL_OP_CHILDREN;

        if (code != CORRAL_OK) {
            return code;
        }
        if (i > 0 && read != *reads) {
            return reason_bad_arguments(
                "a multi cannot contain both reads and writes");
        }
        *reads = read;
        *has_put |= op.type == CORRAL_OP_PUT;
        if (op.len > max) {
            return reason_too_big(op.len, max, "request_size_max");
        }
    }
    return CORRAL_OK;
}

static int build_create_request(struct corral *client,
                                const struct corral_op *op,
                                struct client_request *request,
                                struct part *part)
{
    int code =
        api_build_create_request(client, &op->create, request, &part->acl);

    if (code == CORRAL_OK) {
        part->has_acl = true;
        request->create.path = part->whole.path;
        request->create.data = api_data_slice(op->data, op->len);
    }
    return code;
}

static int build_check_stat_request(const struct corral_op *op,
                                    struct client_request *request,
                                    struct slice path)
{
    const struct corral_stat *stat = op->data;

    if (stat == NULL || op->len != sizeof(*stat)) {
        return reason_bad_arguments(
            "the data of a CHECK_STAT operation must be a struct corral_stat");
    }
    request->op = ZK_OP_CHECK_STAT;
    request->check_stat = (struct zk_check_stat_request){
        path, (uint64_t)stat->czxid, stat->version, stat->aversion};
    return CORRAL_OK;
}

static int build_op_request(struct corral *client, const struct corral_op *op,
                            struct client_request *request, struct part *part)
{
    bool sequential =
        op->type == CORRAL_OP_CREATE && api_is_sequential(&op->create);
    int code = full_path_init(&part->whole, client, op->path, sequential);

    if (code != CORRAL_OK) {
        return code;
    }
    part->has_path = true;
    switch (op->type) {
        case CORRAL_OP_CREATE:
            return build_create_request(client, op, request, part);
        case CORRAL_OP_DELETE:
        case CORRAL_OP_CHECK:
            request->op =
                op->type == CORRAL_OP_DELETE ? ZK_OP_DELETE : ZK_OP_CHECK;
            request->path_version.path = part->whole.path;
            request->path_version.version = op->version;
            return CORRAL_OK;
        case CORRAL_OP_CHECK_STAT:
            return build_check_stat_request(op, request, part->whole.path);
        case CORRAL_OP_SET:
            request->op = ZK_OP_SET_DATA;
            request->set_data.path = part->whole.path;
            request->set_data.data = api_data_slice(op->data, op->len);
            request->set_data.version = op->version;
            return CORRAL_OK;
        case CORRAL_OP_GET:
        case CORRAL_OP_CHILDREN:
            request->op =
                op->type == CORRAL_OP_GET ? ZK_OP_GET_DATA : ZK_OP_GET_CHILDREN;
            request->path_watch.path = part->whole.path;
            return CORRAL_OK;
        case CORRAL_OP_PUT: /* The queue recipe converts a put to a create. */
            break;
    }
    return reason_bad_arguments("invalid operation type %d", (int)op->type);
}

static void part_deinit(struct part *part)
{
    if (part->has_path) {
        full_path_deinit(&part->whole);
    }
    if (part->has_acl) {
        acl_copy_deinit(&part->acl);
    }
}

int client_check_multi(struct corral *client, const struct corral_op *ops,
                       size_t count)
{
    struct op_array given = {.ops = ops, .count = count, .size = sizeof(*ops)};
    bool reads, has_put;
    int code = validate_ops(client, &given, &reads, &has_put);

    for (size_t i = 0; i < count && code == CORRAL_OK; i++) {
        struct client_request request = {0};
        struct part part = {0};

        if (ops[i].type != CORRAL_OP_PUT) {
            code = build_op_request(client, &ops[i], &request, &part);
            part_deinit(&part);
        }
    }
    return code;
}

static int submit_with_puts(struct corral *client, const struct op_array *given,
                            corral_done_fn *done, void *arg)
{
    client_multi_fn *handler = atomic_load(&client->put_handler);
    struct corral_op *ops;
    int code;

    if (handler == NULL) {
        return reason_bad_arguments(REASON_FOREIGN_QUEUE);
    }
    ops = MEM_ARRAY(struct corral_op, given->count);
    for (size_t i = 0; i < given->count; i++) {
        (void)read_op(given, i, &ops[i]); /* validated by validate_ops() */
    }
    code = handler(client, ops, given->count, done, arg);
    mem_free(ops);
    return code;
}

int corral_multi_sized(struct corral *client, const struct corral_op *ops,
                       size_t count, corral_done_fn *done, void *arg,
                       size_t size)
{
    struct op_array given = {.ops = ops, .count = count, .size = size};
    struct client_request request = {.op = ZK_OP_MULTI};
    struct completion asked = {.done = done, .arg = arg};
    struct client_request *requests;
    struct part *parts;
    bool reads = false, has_put = false;
    int code = client_check_usable(client);

    if (code == CORRAL_OK) {
        code = ops == NULL && count > 0
                   ? reason_null_argument("ops")
                   : validate_ops(client, &given, &reads, &has_put);
    }
    if (code != CORRAL_OK) {
        return code;
    }
    if (has_put) {
        return submit_with_puts(client, &given, done, arg);
    }
    requests = MEM_ARRAY(struct client_request, count + 1);
    parts = MEM_ARRAY(struct part, count + 1);
    for (size_t i = 0; i < count && code == CORRAL_OK; i++) {
        struct corral_op op;

        (void)read_op(&given, i, &op); /* validated by validate_ops() */
        code = build_op_request(client, &op, &requests[i], &parts[i]);
    }
    if (code == CORRAL_OK) {
        request.op = reads ? ZK_OP_MULTI_READ : ZK_OP_MULTI;
        request.multi.ops = requests;
        request.multi.count = count;
        code = client_submit(client, &request, &asked);
    }
    for (size_t i = 0; i < count; i++) {
        part_deinit(&parts[i]);
    }
    mem_free(parts);
    mem_free(requests);
    return code;
}

static int build_restore_request(struct corral *client,
                                 const struct restore_znode *znode,
                                 struct client_request *request,
                                 struct part *part)
{
    const struct corral_op op = {.type = CORRAL_OP_CREATE,
                                 .path = znode->path,
                                 .data = znode->data,
                                 .len = znode->len,
                                 .create = znode->create};
    struct client_request as_create;
    const struct zk_create_ttl_request *create = &as_create.create;
    bool has_acl = (znode->flags & (ZK_ZNODE_CREATE | ZK_ZNODE_SET_ACL)) != 0;
    int code = build_op_request(client, &op, &as_create, part);

    if (code == CORRAL_OK) {
        request->op = ZK_OP_RESTORE_ZNODE;
        request->restore_znode = (struct zk_restore_znode_request){
            .path = create->path,
            .data = create->data,
            .acl = create->acl,
            .acl_count = has_acl ? create->acl_count : 0,
            .mode = create->flags,
            .ttl = create->ttl,
            .sequence = znode->sequence,
            .flags = znode->flags};
    }
    return code;
}

int client_restore_znode(struct corral *client,
                         const struct restore_znode *znode,
                         corral_done_fn *done, void *arg)
{
    const struct completion asked = {.done = done, .arg = arg};
    struct client_request request = {0};
    struct part part = {0};
    int code = build_restore_request(client, znode, &request, &part);

    if (code == CORRAL_OK) {
        code = client_submit(client, &request, &asked);
    }
    part_deinit(&part);
    return code;
}

int client_restore_multi(struct corral *client, const struct restore_op *ops,
                         size_t count, corral_done_fn *done, void *arg)
{
    const struct completion asked = {.done = done, .arg = arg};
    struct client_request *requests =
        MEM_ARRAY(struct client_request, count + 1);
    struct client_request request = {.op = ZK_OP_MULTI,
                                     .multi = {requests, count}};
    struct part *parts = MEM_ARRAY(struct part, count + 1);
    int code = client_check_usable(client);

    for (size_t i = 0; i < count && code == CORRAL_OK; i++) {
        code =
            ops[i].znode.path != NULL
                ? build_restore_request(client, &ops[i].znode, &requests[i],
                                        &parts[i])
                : build_op_request(client, &ops[i].op, &requests[i], &parts[i]);
    }
    if (code == CORRAL_OK) {
        code = client_submit(client, &request, &asked);
    }
    for (size_t i = 0; i < count; i++) {
        part_deinit(&parts[i]);
    }
    mem_free(parts);
    mem_free(requests);
    return code;
}
