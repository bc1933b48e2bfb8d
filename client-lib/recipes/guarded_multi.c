/* Implements corral_guarded_multi(), which prefixes the caller's operations
 * with operations that fail unless the caller still holds a lock or a queue
 * item. */
#include <poll.h>

#include "base/mem.h"
#include "client-lib/recipes/common/final_write.h"
#include "client-lib/recipes/lock/claim.h"
#include "client-lib/recipes/queue/queue.h"
#include "client-lib/sized.h"
#include "client-lib/wait.h"

enum { GUARDS_MAX = CLAIM_ZNODES_MAX + QUEUE_FINISH_OPS };
/* No server accepts this many operations, so reject them before copying them.
 */
enum { OPS_MAX = 1 << 20 };

struct guarded_multi {
    struct corral_item *item; /* the item to free after a success, or NULL */
    size_t guards;            /* the number of operations before the caller's */
    struct claim_write write;
};

static void on_reply(void *arg, const struct corral_result *reply)
{
    struct guarded_multi *pending = arg;
    struct guarded_multi call;
    struct corral_result result = *reply;

    claim_remove_write(&pending->write);
    call = *pending;
    mem_free(pending);
    if (call.write.canceled) {
        return;
    }
    if (result.parts_count >= call.guards) {
        for (size_t i = 0; i < call.guards; i++) {
            if (reply->parts[i].code == CORRAL_NO_NODE ||
                reply->parts[i].code == CORRAL_BAD_VERSION) {
                result.code = recipe_set_lost_error(CORRAL_NO_NODE);
            }
        }
        result.parts += call.guards;
        result.parts_count -= call.guards;
    }
    if (result.code == CORRAL_OK) {
        recipe_destroy(call.item);
    }
    if (call.write.done != NULL) {
        call.write.done(call.write.arg, &result);
    }
}

/* Fails a call whose item was not verified, once the client has reconnected. */
static void on_reconnected(void *call, const struct corral_result *result)
{
    struct corral_result failure = {.code = result->code};

    if (failure.code == CORRAL_OK) {
        reason_set("the connection was lost before the multi was sent");
        failure.code = CORRAL_CONNECTION_LOSS;
    }
    on_reply(call, &failure);
}

/* Returns OK if the handles and the number of operations are valid. */
static int check_arguments(const struct corral_claim *lock,
                           const struct corral_item *item,
                           const struct corral_op *ops, size_t count)
{
    const void *handle = lock != NULL ? (const void *)lock : item;
    int code = recipe_check_handle(handle);

    if (code != CORRAL_OK) {
        return code;
    }
    if (item != NULL && recipe_client(item) != recipe_client(handle)) {
        return reason_bad_arguments(
            "the lock and the item must belong to the same client");
    }
    if (count > OPS_MAX) {
        return reason_bad_arguments("too many operations in one multi: %zu",
                                    count);
    }
    return ops == NULL && count > 0 ? reason_null_argument("ops") : CORRAL_OK;
}

/* Writes the guards to ops and returns their number, or 0 if the lock or the
 * item is not held. The caller must free the paths. */
static size_t make_guards(const struct corral_claim *lock,
                          const struct corral_item *item,
                          struct corral_op ops[GUARDS_MAX],
                          char *paths[CLAIM_ZNODES_MAX])
{
    size_t count = 0;

    if (lock != NULL) {
        /* This reason remains if the lock was released or never acquired. */
        reason_set("the lock is not held");
        count = claim_copy_held_paths(lock, paths);
        if (count == 0) {
            return 0;
        }
    }
    for (size_t i = 0; i < count; i++) {
        ops[i] = (struct corral_op){
            .type = CORRAL_OP_CHECK, .path = paths[i], .version = -1};
    }
    if (item == NULL) {
        return count;
    }
    queue_item_make_finish_ops(item, ops + count);
    return corral_item_held(item) ? count + QUEUE_FINISH_OPS : 0;
}

int corral_guarded_multi_sized(struct corral_claim *lock,
                               struct corral_item *item,
                               const struct corral_op *ops, size_t count,
                               corral_done_fn *done, void *arg, size_t size)
{
    char *paths[CLAIM_ZNODES_MAX] = {NULL};
    int code = check_arguments(lock, item, ops, count);
    struct final_write write = {.policy =
                                    item != NULL ? WRITE_VERIFIED : WRITE_ONCE};
    struct guarded_multi *call;
    struct corral_op *all;

    if (code != CORRAL_OK) {
        return code;
    }
    /* Identify the session before checking the handles, because the client can
     * replace the session at any time while this thread runs. */
    write.client = recipe_client(lock != NULL ? (void *)lock : item);
    write.expirations = client_expirations(write.client);
    all = MEM_ARRAY(struct corral_op, GUARDS_MAX + count);
    call = MEM_NEW(struct guarded_multi);
    *call =
        (struct guarded_multi){.item = item,
                               .guards = make_guards(lock, item, all, paths),
                               .write = {.done = done, .arg = arg}};
    if (lock != NULL && done != NULL) {
        claim_add_write(lock, &call->write);
    }
    code = call->guards == 0 ? CORRAL_LOST : CORRAL_OK;
    for (size_t i = 0; i < count && code == CORRAL_OK; i++) {
        code = sized_copy(&all[call->guards + i], sizeof(*all),
                          (const char *)ops + i * size, size);
    }
    if (code == CORRAL_OK && item != NULL && !queue_item_is_verified(item)) {
        /* A queued multi could delete the lock znode of a successor. Wait for a
         * reply before failing, so that a caller that retries does not spin. */
        code = corral_sync(recipe_client(item), "/", on_reconnected, call);
    } else if (code == CORRAL_OK) {
        code = final_write_multi(&write, all, call->guards + count, on_reply,
                                 call);
    }
    if (code != CORRAL_OK) {
        claim_remove_write(&call->write);
        mem_free(call);
    }
    for (size_t i = 0; i < CLAIM_ZNODES_MAX; i++) {
        mem_free(paths[i]);
    }
    mem_free(all);
    return code;
}

int corral_guarded_multi_wait_sized(struct corral_claim *lock,
                                    struct corral_item *item,
                                    const struct corral_op *ops, size_t count,
                                    struct corral_result **result, size_t size)
{
    struct corral *client = recipe_client(lock != NULL ? (void *)lock : item);
    struct waiter *waiting;
    int code = waiter_begin(&waiting, client, result != NULL);
    bool must_pause;

    if (code == CORRAL_OK) {
        code = corral_guarded_multi_sized(
            lock, item, ops, count, waiter_complete_with_result, waiting, size);
    }
    must_pause = code == CORRAL_LOST && recipe_session_is_lost(client);
    code = waiter_wait_for_result(waiting, code, result);
    if (must_pause) {
        (void)poll(NULL, 0, RECIPE_LOST_PAUSE_MS);
    }
    return code;
}
