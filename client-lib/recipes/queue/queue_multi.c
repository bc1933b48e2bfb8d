/* Sends an application's multi that contains puts. The multi waits until its
 * queues have been prepared, and is repeated only if the servers reject it
 * because a queue has changed. Otherwise, it behaves like any other multi. */
#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/ordered_calls.h"
#include "client-lib/recipes/queue/queue.h"
#include "client-lib/wait.h"

/* The memory that the copy of an operation refers to. */
struct op_storage {
    struct corral_result *contents;
    struct corral_acl_list acl;
};

struct put_multi {
    struct ordered_call call;
    struct final_write write;
    struct corral_op *ops;
    struct op_storage *storage;
    size_t count;
    corral_done_fn *done;
    void *arg;
    int64_t called_ms;
    uint64_t losses; /* the result of count_losses() during the call */
    int repairs;
    bool blocking;
};

static uint64_t count_losses(const struct put_multi *multi)
{
    return client_losses(multi->write.client,
                         multi->write.policy == WRITE_VERIFIED);
}

static void free_multi(struct put_multi *multi)
{
    for (size_t i = 0; i < multi->count; i++) {
        if (multi->ops[i].type == CORRAL_OP_PUT) {
            recipe_unref(&multi->ops[i].create.queue->recipe);
        }
        corral_result_free(multi->storage[i].contents);
    }
    mem_free(multi->storage);
    mem_free(multi->ops);
    mem_free(multi);
}

static void complete(struct put_multi *multi, struct corral_result result)
{
    struct corral *client = multi->write.client;
    struct inbox *held = NULL;

    if (!multi->blocking) {
        /* Fail the later requests, unless a loss has already done that. */
        if ((result.code == CORRAL_CONNECTION_LOSS ||
             result.code == CORRAL_LOST) &&
            !multi->call.canceled && multi->losses == count_losses(multi)) {
            held = ordered_calls_cancel(client);
        }
        ordered_call_end(client, &multi->call);
    }
    if (result.parts_count > multi->count) {
        result.parts_count = multi->count;
    }
    if (multi->done != NULL) {
        multi->done(multi->arg, &result);
    }
    ordered_calls_fail_held(client, held, CORRAL_CONNECTION_LOSS);
    free_multi(multi);
}

static void advance(void *arg, int code);

static void on_reply(void *arg, const struct corral_result *result)
{
    struct put_multi *multi = arg;
    size_t part = queue_first_failed_op(result);
    enum queue_failed_op failed = QUEUE_FAILED_OTHER;
    bool stale = false;

    if (part < result->parts_count && part >= multi->count) {
        failed = QUEUE_FAILED_CHECK;
    } else if (part < result->parts_count &&
               multi->ops[part].type == CORRAL_OP_PUT) {
        failed = QUEUE_FAILED_PUT;
    }
    for (size_t i = 0; i < multi->count && result->code != CORRAL_OK; i++) {
        if (multi->ops[i].type == CORRAL_OP_PUT) {
            stale |= queue_handle_stale_target(multi->ops[i].create.queue,
                                               result, failed);
        }
    }
    if (stale && multi->repairs++ < QUEUE_REPAIRS_MAX) {
        advance(multi, CORRAL_OK);
    } else if (failed == QUEUE_FAILED_CHECK) {
        /* BAD_VERSION would refer to one of the application's operations. */
        reason_set("the ACL of the queue's `entries` keeps changing");
        complete(multi, (struct corral_result){.code = CORRAL_BUSY});
    } else {
        complete(multi, *result);
    }
}

/* Prepares the next queue or sends the multi, unless code is an error. */
static void advance(void *arg, int code)
{
    struct put_multi *multi = arg;

    if (code == CORRAL_OK) {
        code = result_code_for_state(corral_state(multi->write.client));
    }
    if (code == CORRAL_OK &&
        (multi->call.canceled || multi->losses != count_losses(multi))) {
        reason_set("the multi was not sent, because the connection was lost "
                   "or an earlier put failed");
        code = CORRAL_CONNECTION_LOSS;
    }
    for (size_t i = 0; i < multi->count && code == CORRAL_OK; i++) {
        if (multi->ops[i].type == CORRAL_OP_PUT &&
            !queue_is_prepared(multi->ops[i].create.queue, multi->called_ms)) {
            queue_prepare(multi->ops[i].create.queue, advance, multi);
            return;
        }
    }
    if (code == CORRAL_OK) {
        code = queue_send_ops(&multi->write, multi->ops, multi->count, on_reply,
                              multi);
    }
    if (code != CORRAL_OK) {
        complete(multi, (struct corral_result){.code = code});
    }
}

static void start(struct ordered_call *call, struct ordered_call *previous)
{
    struct put_multi *multi =
        LIST_ENTRY(&call->link, struct put_multi, call.link);

    (void)previous;
    if (multi->blocking) {
        ordered_call_end(multi->write.client, call);
    }
    advance(multi, CORRAL_OK);
}

static int check_put(const struct corral *client, const struct corral_op *op)
{
    if (recipe_client(op->create.queue) != client) {
        return reason_bad_arguments(REASON_FOREIGN_QUEUE);
    }
    if (op->path != NULL || op->create.acl != NULL) {
        return reason_bad_arguments(
            "a PUT operation takes no path or ACL (set default_acl, or the ACL "
            "of the queue's `entries`)");
    }
    return queue_check_put(op->data, op->len, op->create.priority);
}

/* Copies a valid operation, and the memory that its type uses. */
static struct corral_op copy_op(struct corral_op op, struct op_storage *storage)
{
    struct corral_result contents = {.path = op.path};
    bool has_acl = op.type == CORRAL_OP_CREATE && op.create.acl != NULL;

    if (op.type == CORRAL_OP_CHECK_STAT) {
        contents.stat = op.data;
    } else if (op.type != CORRAL_OP_DELETE && op.type != CORRAL_OP_CHECK) {
        contents.data = op.data;
        contents.data_len = op.len;
    }
    if (has_acl) {
        contents.acl = op.create.acl->items;
        contents.acl_count = op.create.acl->count;
    }
    storage->contents = result_copy(&contents);
    storage->acl =
        (struct corral_acl_list){storage->contents->acl, contents.acl_count};
    op.path = storage->contents->path;
    op.data = contents.stat != NULL ? (const void *)storage->contents->stat
                                    : storage->contents->data;
    op.create.acl = has_acl ? &storage->acl : NULL;
    if (op.type == CORRAL_OP_PUT) {
        recipe_ref(&op.create.queue->recipe);
    }
    return op;
}

int queue_submit_multi(const struct final_write *write, bool blocking,
                       const struct corral_op *ops, size_t count,
                       corral_done_fn *done, void *arg)
{
    struct put_multi *multi;
    int code = client_check_multi(write->client, ops, count);

    for (size_t i = 0; i < count && code == CORRAL_OK; i++) {
        if (ops[i].type == CORRAL_OP_PUT) {
            code = check_put(write->client, &ops[i]);
        }
    }
    if (code == CORRAL_OK) {
        code = lost_locks_check(write->client);
    }
    if (code != CORRAL_OK) {
        return code;
    }
    multi = MEM_NEW(struct put_multi);
    *multi = (struct put_multi){.call.start = start,
                                .write = *write,
                                .ops = MEM_ARRAY(struct corral_op, count),
                                .storage = MEM_ARRAY(struct op_storage, count),
                                .count = count,
                                .done = done,
                                .arg = arg,
                                .called_ms = clock_boot_ms(),
                                .blocking = blocking};
    multi->losses = count_losses(multi);
    for (size_t i = 0; i < count; i++) {
        multi->ops[i] = copy_op(ops[i], &multi->storage[i]);
    }
    code = ordered_call_add(write->client, &multi->call);
    if (code != CORRAL_OK) {
        free_multi(multi);
    }
    return code;
}

int queue_handle_multi(struct corral *client, const struct corral_op *ops,
                       size_t count, corral_done_fn *done, void *arg)
{
    struct final_write write = {.client = client,
                                .policy = WRITE_ONCE,
                                .expirations = client_expirations(client)};

    return queue_submit_multi(&write, done == waiter_complete_with_result, ops,
                              count, done, arg);
}
