/* Sends Keeper's operations to the servers that tolerate them. A server that
 * answers ZK_HISTORY_PROBE is Corral, which keeps the connection open if it
 * does not know an operation. */
#include "client-lib/keeper_ops.h"

#include "base/mem.h"
#include "client-lib/client.h"
#include "client-lib/wait.h"
#include "proto/history.h"
#include "proto/path.h"

/* A request that may have to wait for the reply to a probe. */
struct keeper_op {
    struct corral *client;
    struct client_request request;
    struct client_request parts[2]; /* used if the request is a multi */
    struct completion completion;
    struct slice path; /* includes the chroot, and points to path_bytes */
    char path_bytes[];
};

static int send_exists_without_chroot(struct corral *client, const char *path,
                                      corral_done_fn *done, void *arg)
{
    struct client_request request = {.op = ZK_OP_EXISTS,
                                     .path_watch.path = slice_from_text(path)};

    return client_submit(client, &request,
                         &(struct completion){.done = done, .arg = arg});
}

/* ---- operations ---------------------------------------------------------- */

/* Allocates *out, which the caller must pass to start_op() on success. */
static int create_op(struct corral *client, const char *path,
                     struct keeper_op **out)
{
    struct full_path whole;
    struct keeper_op *op;
    int code = full_path_init(&whole, client, path, false);

    if (code != CORRAL_OK) {
        return code;
    }
    op = mem_zalloc(sizeof(*op) + whole.path.len);
    op->client = client;
    memcpy(op->path_bytes, whole.path.ptr, whole.path.len);
    op->path = slice_make(op->path_bytes, whole.path.len);
    full_path_deinit(&whole);
    *out = op;
    return CORRAL_OK;
}

static void on_probe(void *arg, const struct corral_result *result)
{
    struct keeper_op *op = arg;
    int code = result->code;

    if (code == CORRAL_OK) {
        op->client->conn.link.has_history = true;
        code = client_submit(op->client, &op->request, &op->completion);
    } else if (code == CORRAL_NO_NODE || code == CORRAL_BAD_ARGUMENTS) {
        code = CORRAL_UNIMPLEMENTED;
    }
    if (code != CORRAL_OK) {
        op->completion.done(op->completion.arg,
                            &(struct corral_result){.code = code});
    }
    mem_free(op);
}

/* Sends the request, after a probe if necessary, and takes ownership of op. A
 * request that is submitted on the client's thread fails with the current
 * connection, so it cannot reach a server that has not been probed. */
static int start_op(struct keeper_op *op, corral_done_fn *done, void *arg)
{
    int code;

    op->completion = (struct completion){.done = done, .arg = arg};
    if (op->client->conn.link.has_history) {
        code = client_submit(op->client, &op->request, &op->completion);
        mem_free(op);
        return code;
    }
    code =
        send_exists_without_chroot(op->client, ZK_HISTORY_PROBE, on_probe, op);
    if (code != CORRAL_OK) {
        mem_free(op);
    }
    return code;
}

int client_remove_recursive(struct corral *client, const char *path,
                            int64_t czxid, corral_done_fn *done, void *arg)
{
    struct keeper_op *op = NULL;
    int code = create_op(client, path, &op);

    if (code != CORRAL_OK) {
        return code;
    }
    op->parts[0] = (struct client_request){
        .op = ZK_OP_CHECK_STAT,
        .check_stat = {op->path, (uint64_t)czxid, -1, -1}};
    op->parts[1] = (struct client_request){
        .op = ZK_OP_REMOVE_RECURSIVE,
        .remove_recursive = {op->path, ZK_REMOVE_RECURSIVE_MAX}};
    op->request = (struct client_request){
        .op = ZK_OP_MULTI, .multi = {.ops = op->parts, .count = 2}};
    return start_op(op, done, arg);
}

int client_list_with_data(struct corral *client, const char *path,
                          corral_done_fn *done, void *arg)
{
    struct keeper_op *op = NULL;
    int code = create_op(client, path, &op);

    if (code != CORRAL_OK) {
        return code;
    }
    op->request = (struct client_request){
        .op = ZK_OP_LIST_WITH_DATA,
        .list = {.path = op->path, .with_stat = true, .with_data = true}};
    return start_op(op, done, arg);
}

bool keeper_op_needs_fallback(int code)
{
    switch (code) {
        case CORRAL_UNIMPLEMENTED:
        /* The reply is too large, or release 0.3.0 cannot decode the multi. */
        case CORRAL_MARSHALLING_ERROR:
        /* The path is below /zookeeper, or the request is too expensive. */
        case CORRAL_BAD_ARGUMENTS:
        /* The subtree is too large. */
        case CORRAL_NOT_EMPTY:
            return true;
        default:
            return false;
    }
}

/* ---- detecting Keeper ---------------------------------------------------- */

static void on_api_version(void *arg, const struct corral_result *result)
{
    struct completion *completion = arg;
    /* Keeper requires no permission for exists, so NO_AUTH rules it out. */
    int code = result->code == CORRAL_NO_AUTH ? CORRAL_NO_NODE : result->code;

    completion->done(completion->arg, &(struct corral_result){.code = code});
    mem_free(completion);
}

int client_detect_keeper(struct corral *client, corral_done_fn *done, void *arg)
{
    struct completion *completion = MEM_NEW(struct completion);
    int code;

    *completion = (struct completion){.done = done, .arg = arg};
    code = send_exists_without_chroot(client, "/keeper/api_version",
                                      on_api_version, completion);
    if (code != CORRAL_OK) {
        mem_free(completion);
    }
    return code;
}

int client_detect_keeper_wait(struct corral *client)
{
    WAIT_FOR(NULL, client_detect_keeper(client, waiter_complete_with_result,
                                        waiting));
}

bool client_is_keeper_system_path(const struct corral *client, const char *path)
{
    return path_is_within(
        slice_from_text(client->chroot_len > 0 ? client->chroot : path),
        SLICE_LITERAL("/keeper"));
}
