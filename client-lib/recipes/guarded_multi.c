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

enum { GUARDS_MAX = CLAIM_ZNODES_MAX + 1 + QUEUE_FINISH_OPS };
/* No server accepts this many operations, so reject them before copying them.
 */
enum { OPS_MAX = 1 << 20 };

struct guarded_multi {
    struct corral_item *item; /* the item to free after a success, or NULL */
    size_t guards;            /* the number of operations before the caller's */
    bool checks_czxid;        /* a guard identifies the item's lock znode */
    struct claim_write write;
};

/* A call's operations, which are needed only until the call is submitted. */
struct submission {
    struct guarded_multi *call;
    struct final_write write;
    struct corral_op *ops;
    size_t count;
    char *paths[CLAIM_ZNODES_MAX];
    struct corral_stat lock_stat;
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
    if (call.checks_czxid && result.code == CORRAL_UNIMPLEMENTED &&
        !client_can_replay(recipe_client(call.item))) {
        /* The caller's next attempt omits the check. */
        reason_set("the connection was lost before the multi was applied");
        result = (struct corral_result){.code = CORRAL_CONNECTION_LOSS};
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

/* Adds the guards to the submission. Returns false if the lock or the item is
 * not held. The caller must free the paths. */
static bool add_guards(struct submission *multi,
                       const struct corral_claim *lock)
{
    struct guarded_multi *call = multi->call;

    if (lock != NULL) {
        /* This reason remains if the lock was released or never acquired. */
        reason_set("the lock is not held");
        call->guards = claim_copy_held_paths(lock, multi->paths);
        if (call->guards == 0) {
            return false;
        }
    }
    for (size_t i = 0; i < call->guards; i++) {
        multi->ops[i] = (struct corral_op){
            .type = CORRAL_OP_CHECK, .path = multi->paths[i], .version = -1};
    }
    if (call->item == NULL) {
        return true;
    }
    call->checks_czxid = queue_item_make_lock_check(
        call->item, &multi->lock_stat, &multi->ops[call->guards]);
    if (call->checks_czxid) {
        call->guards++;
    } else {
        multi->write.policy = WRITE_VERIFIED;
    }
    queue_item_make_finish_ops(call->item, &multi->ops[call->guards]);
    call->guards += QUEUE_FINISH_OPS;
    return corral_item_held(call->item);
}

static bool contains_put(const struct corral_op *ops, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (ops[i].type == CORRAL_OP_PUT) {
            return true;
        }
    }
    return false;
}

static int submit(void *arg)
{
    const struct submission *multi = arg;
    struct guarded_multi *call = multi->call;
    bool was_exempt;
    int code;

    if (multi->write.policy == WRITE_VERIFIED &&
        !queue_item_is_verified(call->item)) {
        /* A queued multi could delete the lock znode of a successor. Wait for a
         * reply before failing, so that a caller that retries does not spin. */
        return corral_sync(multi->write.client, "/", on_reconnected, call);
    }
    if (contains_put(multi->ops + call->guards, multi->count)) {
        return queue_submit_multi(
            &multi->write, call->write.done == waiter_complete_with_result,
            multi->ops, call->guards + multi->count, on_reply, call);
    }
    /* A former lock holder may still finish an item. */
    was_exempt = lost_locks_set_exempt(multi->count == 0);
    code = final_write_multi(&multi->write, multi->ops,
                             call->guards + multi->count, on_reply, call);
    (void)lost_locks_set_exempt(was_exempt);
    return code;
}

int corral_guarded_multi_sized(struct corral_claim *lock,
                               struct corral_item *item,
                               const struct corral_op *ops, size_t count,
                               corral_done_fn *done, void *arg, size_t size)
{
    struct submission multi = {.write.policy = WRITE_ONCE, .count = count};
    int code = check_arguments(lock, item, ops, count);

    if (code != CORRAL_OK) {
        return code;
    }
    if (lock != NULL) {
        recipe_ref(&lock->recipe); /* Another thread may destroy the handle. */
    }
    /* Identify the session before checking the handles, because the client can
     * replace the session at any time while this thread runs. */
    multi.write.client = recipe_client(lock != NULL ? (void *)lock : item);
    multi.write.expirations = client_expirations(multi.write.client);
    multi.ops = MEM_ARRAY(struct corral_op, GUARDS_MAX + count);
    multi.call = MEM_NEW(struct guarded_multi);
    *multi.call = (struct guarded_multi){.item = item,
                                         .write = {.done = done, .arg = arg}};
    code = add_guards(&multi, lock) ? CORRAL_OK : CORRAL_LOST;
    for (size_t i = 0; i < count && code == CORRAL_OK; i++) {
        code =
            sized_copy(&multi.ops[multi.call->guards + i], sizeof(*multi.ops),
                       (const char *)ops + i * size, size);
    }
    if (code == CORRAL_OK) {
        code = lock != NULL && done != NULL
                   ? claim_add_write(lock, &multi.call->write, submit, &multi)
                   : submit(&multi);
    }
    if (code != CORRAL_OK) {
        mem_free(multi.call);
    }
    for (size_t i = 0; i < CLAIM_ZNODES_MAX; i++) {
        mem_free(multi.paths[i]);
    }
    mem_free(multi.ops);
    if (lock != NULL) {
        recipe_unref(&lock->recipe);
    }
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
