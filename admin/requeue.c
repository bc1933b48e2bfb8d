/* Reverses the move that queue_attempts.c performs when an item fails. */
#include "admin/requeue.h"

#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "client-lib/keeper_ops.h"
#include "client-lib/recipes/queue/queue.h"
#include "client-lib/recipes/queue/queue_order.h"
#include "client-lib/wait.h"

/* The operations of the multi. Creating the item's lock fails if a consumer of
 * the failed queue is processing the item. The deletion comes first, so that
 * the multi succeeds in a queue that has reached its quota. */
enum { OP_CHECK, OP_DELETE, OP_LOCK, OP_UNLOCK, OP_CREATE, OP_COUNT };

struct requeue {
    struct corral *client;
    char *source, *lock, *target;
    struct corral_result *acl, *item;
    size_t first_op; /* OP_DELETE if the servers lack OP_CHECK */
    corral_done_fn *done;
    void *arg;
};

static void free_requeue(struct requeue *requeue)
{
    corral_result_free(requeue->acl);
    corral_result_free(requeue->item);
    mem_free(requeue->source);
    mem_free(requeue->lock);
    mem_free(requeue->target);
    mem_free(requeue);
}

/* Returns the cause of an error in an operation, or NULL if it is unknown. op
 * is OP_COUNT for an error of the whole multi. */
static const char *explain(size_t op, int code)
{
    static const struct {
        size_t op;
        int code;
        const char *text;
    } causes[] = {
        {OP_CHECK, CORRAL_NO_NODE, "the queue has no such failed item"},
        {OP_DELETE, CORRAL_NO_NODE, "the queue has no such failed item"},
        {OP_CHECK, CORRAL_NO_AUTH, "no READ permission on the failed item"},
        {OP_DELETE, CORRAL_NO_AUTH, "no DELETE permission on failed/entries"},
        {OP_LOCK, CORRAL_NODE_EXISTS,
         "a consumer of the failed queue is processing the item"},
        {OP_LOCK, CORRAL_NO_NODE, "failed/taken is missing (create it)"},
        {OP_LOCK, CORRAL_NO_AUTH, "no CREATE permission on failed/taken"},
        {OP_UNLOCK, CORRAL_NO_AUTH, "no DELETE permission on failed/taken"},
        {OP_CREATE, CORRAL_NO_NODE,
         "the queue's entries znode is missing (create it)"},
        {OP_CREATE, CORRAL_NO_AUTH,
         "no CREATE permission on the queue's entries"},
        {OP_COUNT, CORRAL_CONNECTION_LOSS,
         "the connection was lost, so the item may have moved (you can safely "
         "try again)"}};

    for (size_t i = 0; i < sizeof(causes) / sizeof(*causes); i++) {
        if (causes[i].op == op && causes[i].code == code) {
            return causes[i].text;
        }
    }
    return code == CORRAL_BAD_VERSION
               ? "another client has just changed the item (try again)"
               : NULL;
}

/* Completes the call, and returns true, unless code is OK. */
static bool fail(struct requeue *requeue, int code, const char *cause)
{
    if (code == CORRAL_OK) {
        return false;
    }
    if (cause != NULL) {
        reason_set(cause);
    }
    requeue->done(requeue->arg, &(struct corral_result){.code = code});
    free_requeue(requeue);
    return true;
}

static void on_moved(void *arg, const struct corral_result *result);

static void send_move(struct requeue *requeue)
{
    const struct corral_acl_list acl = {requeue->acl->acl,
                                        requeue->acl->acl_count};
    const struct corral_op ops[OP_COUNT] = {
        [OP_CHECK] = {.type = CORRAL_OP_CHECK_STAT,
                      .path = requeue->source,
                      .data = requeue->acl->stat,
                      .len = sizeof(struct corral_stat)},
        [OP_DELETE] = {.type = CORRAL_OP_DELETE,
                       .path = requeue->source,
                       .version = requeue->item->stat->version},
        [OP_LOCK] = {.type = CORRAL_OP_CREATE,
                     .path = requeue->lock,
                     .create.acl = &acl},
        [OP_UNLOCK] = {.type = CORRAL_OP_DELETE,
                       .path = requeue->lock,
                       .version = -1},
        [OP_CREATE] = {
            .type = CORRAL_OP_CREATE,
            .path = requeue->target,
            .data = requeue->item->data,
            .len = requeue->item->data_len,
            .create = {.kind = CORRAL_PERSISTENT_SEQUENTIAL, .acl = &acl}}};

    (void)fail(requeue,
               corral_multi(requeue->client, ops + requeue->first_op,
                            OP_COUNT - requeue->first_op, on_moved, requeue),
               NULL);
}

static void on_moved(void *arg, const struct corral_result *result)
{
    struct requeue *requeue = arg;
    size_t op = result->parts_count == 0
                    ? OP_COUNT
                    : requeue->first_op + queue_first_failed_op(result);

    if (requeue->first_op == OP_CHECK &&
        check_stat_is_unsupported(result->code)) {
        requeue->first_op = OP_DELETE;
        send_move(requeue);
    } else if (!fail(requeue, result->code, explain(op, result->code))) {
        requeue->done(requeue->arg, &result->parts[result->parts_count - 1]);
        free_requeue(requeue);
    }
}

static void on_item(void *arg, const struct corral_result *result)
{
    struct requeue *requeue = arg;

    if (!fail(requeue, result->code, explain(OP_CHECK, result->code))) {
        requeue->item = result_copy(result);
        send_move(requeue);
    }
}

static void on_acl(void *arg, const struct corral_result *result)
{
    struct requeue *requeue = arg;

    if (queue_acl_is_masked(result)) {
        (void)fail(
            requeue, CORRAL_NO_AUTH,
            "copying the item's digest ACL requires the ADMIN permission "
            "on the item");
    } else if (!fail(requeue, result->code, explain(OP_CHECK, result->code))) {
        requeue->acl = result_copy(result);
        (void)fail(requeue,
                   corral_get(requeue->client, requeue->source, NULL, on_item,
                              requeue),
                   NULL);
    }
}

int requeue_item(struct corral *client, const char *queue, const char *name,
                 corral_done_fn *done, void *arg)
{
    const char *root = strcmp(queue, "/") == 0 ? "" : queue;
    int priority = queue_entry_priority(name);
    int code = recipe_check_client_path(client, queue);
    struct requeue *requeue;

    if (code != CORRAL_OK) {
        return code;
    }
    if (priority < 0 || strchr(name, '/') != NULL) {
        return reason_bad_arguments("invalid item name: expected a name such "
                                    "as entry-100-0000000007");
    }
    requeue = MEM_NEW(struct requeue);
    *requeue = (struct requeue){
        .client = client,
        .source = text_printf("%s/failed/entries/%s", root, name),
        .lock = text_printf("%s/failed/taken/%s", root, name),
        .target = text_printf("%s/entries/entry-%03d-", root, priority),
        .done = done,
        .arg = arg};
    code = corral_get_acl(client, requeue->source, on_acl, requeue);
    if (code != CORRAL_OK) {
        free_requeue(requeue);
    }
    return code;
}

int requeue_item_wait(struct corral *client, const char *queue,
                      const char *name, struct corral_result **result)
{
    WAIT_FOR(result, requeue_item(client, queue, name,
                                  waiter_complete_with_result, waiting));
}
