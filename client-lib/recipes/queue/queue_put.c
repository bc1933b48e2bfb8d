/* Adds items to a queue exactly once. Each producer owns an ephemeral "receipt"
 * znode. The multi that creates a batch of entries also updates the receipt,
 * conditional on its known version. If the reply is lost and the multi is sent
 * again, it fails with BAD_VERSION if the first attempt was applied.
 *
 * Only one multi is in flight at a time. Items that are put in the meantime
 * form the next batch. */
#include <stdio.h>

#include "base/mem.h"
#include "client-lib/reason.h"
#include "client-lib/recipes/common/owned_delete.h"
#include "client-lib/recipes/queue/queue.h"
#include "client-lib/wait.h"

enum {
    BATCH_MAX = 100,
    BATCH_BYTES_MAX = 256 * 1024,
    NAME_SIZE = sizeof("entry-999-")
};

/* Returns true if the client has never been connected. Its state then stays
 * CONNECTING, so that no LOST state ends the puts. */
static bool awaits_first_connection(const struct corral *client)
{
    return corral_state(client) == CORRAL_STATE_CONNECTING &&
           !client_will_report_lost(client);
}

static void on_put_due(void *recipe)
{
    struct corral_queue *queue = recipe;

    if (awaits_first_connection(queue->recipe.client)) {
        reason_set("no server could be reached within the session timeout");
        queue_fail_pending_puts(queue, CORRAL_LOST);
    }
}

void queue_producer_init(struct corral_queue *queue)
{
    recipe_timer_init(&queue->put_due, &queue->recipe, on_put_due);
    queue->put.for_application = true;
    list_init(&queue->puts_waiting);
    list_init(&queue->puts_sent);
    list_init(&queue->puts_done);
}

static int send_create_receipt(void *arg, corral_done_fn *done, void *done_arg)
{
    struct corral_create_options options = {.kind = CORRAL_EPHEMERAL};
    struct corral_queue *queue = arg;

    if (queue->receipt == NULL) {
        char id[RECIPE_ID_SIZE];

        recipe_generate_id(id);
        queue->receipt = recipe_join_path(queue->puts, id);
    }
    return corral_create(queue->recipe.client, queue->receipt, "", 0, &options,
                         done, done_arg);
}

static void on_receipt_created(void *arg, enum write_outcome outcome,
                               const struct corral_result *result)
{
    struct corral_queue *queue = arg;

    (void)outcome;
    /* NODE_EXISTS means that an earlier attempt succeeded and its reply was
     * lost. */
    if (result->code == CORRAL_OK || result->code == CORRAL_NODE_EXISTS) {
        queue->receipt_exists = true;
        queue->put_version = 0;
        queue_put_send_next(queue);
    } else if (result->code == CORRAL_NO_NODE) {
        queue_create_parents(queue);
    } else {
        queue_fail_pending_puts(queue, result->code);
    }
}

/* Moves waiting puts into the next batch, up to the limits on its count and
 * size. */
static void fill_batch(struct corral_queue *queue)
{
    size_t count = 0, bytes = 0;
    size_t max = queue->put_single > 0 ? 1 : BATCH_MAX;

    LIST_EACH (&queue->puts_waiting, at, after) {
        struct queue_put *put = LIST_ENTRY(at, struct queue_put, link);

        if (count == max || (count > 0 && bytes + put->len > BATCH_BYTES_MAX)) {
            break;
        }
        count++;
        bytes += put->len;
        list_remove(at);
        list_push_back(&queue->puts_sent, at);
    }
    if (count > 0 && queue->put_single > 0) {
        queue->put_single--;
    }
}

static int send_batch(void *arg, corral_done_fn *done, void *done_arg)
{
    struct corral_queue *queue = arg;
    struct corral_op ops[BATCH_MAX + 1] = {{.type = CORRAL_OP_SET,
                                            .path = queue->receipt,
                                            .data = "",
                                            .version = queue->put_version}};
    char *paths[BATCH_MAX + 1];
    enum corral_state state = corral_state(queue->recipe.client);
    size_t count = 1;
    int code;

    /* A disconnected client would keep the request, so a put that fails in the
     * LOST state could not promise that its item was not added. */
    if (state != CORRAL_STATE_CONNECTED &&
        result_code_for_state(state) == CORRAL_OK) {
        reason_set("");
        return CORRAL_CONNECTION_LOSS;
    }
    LIST_EACH (&queue->puts_sent, at, after) {
        const struct queue_put *put = LIST_ENTRY(at, struct queue_put, link);
        char name[NAME_SIZE];

        snprintf(name, sizeof(name), "entry-%03d-",
                 (int)((unsigned)put->priority % 1000));
        paths[count] = recipe_join_path(queue->entries, name);
        ops[count].type = CORRAL_OP_CREATE;
        ops[count].path = paths[count];
        ops[count].data = put->data;
        ops[count].len = put->len;
        ops[count].create.kind = CORRAL_PERSISTENT_SEQUENTIAL;
        count++;
    }
    code = corral_multi(queue->recipe.client, ops, count, done, done_arg);
    for (size_t i = 1; i < count; i++) {
        mem_free(paths[i]);
    }
    return code;
}

/* Returns the index of the first failed operation of a multi, or the number of
 * operations if none failed. */
static size_t first_failed_op(const struct corral_result *result)
{
    size_t i = 0;

    while (i < result->parts_count && result->parts[i].code == CORRAL_OK) {
        i++;
    }
    return i;
}

void queue_forget_receipt(struct corral_queue *queue)
{
    mem_free(queue->receipt);
    queue->receipt = NULL;
    queue->receipt_exists = false;
}

static void delete_receipt(struct corral_queue *queue)
{
    struct owned_node receipt = {.path = queue->receipt, .harmless = true};

    if (queue->receipt != NULL) {
        owned_node_remove(queue->recipe.client, &receipt, true, NULL, NULL);
    }
    queue_forget_receipt(queue);
}

/* Runs the callbacks of the completed put calls. Removes the calls from the
 * list one at a time, because any callback may destroy the queue, and
 * destroying the queue completes the remaining calls. */
static void run_put_callbacks(struct corral_queue *queue)
{
    while (!list_empty(&queue->puts_done)) {
        struct queue_put *put =
            LIST_ENTRY(queue->puts_done.next, struct queue_put, link);

        list_remove(&put->link);
        if (put->done != NULL) {
            put->done(put->arg, put->code);
        }
        mem_free(put->data);
        mem_free(put);
    }
}

static void mark_puts_done(struct list *from, struct corral_queue *queue,
                           int code)
{
    LIST_EACH (from, at, after) {
        LIST_ENTRY(at, struct queue_put, link)->code = code;
        list_remove(at);
        list_push_back(&queue->puts_done, at);
    }
}

/* Completes all puts in the list `from` with code, and sends the next batch. */
static void complete_puts(struct list *from, struct corral_queue *queue,
                          int code)
{
    mark_puts_done(from, queue, code);
    run_put_callbacks(queue);
    queue_put_send_next(queue);
}

/* Handles a batch whose multi failed on its first operation, the versioned
 * update of this producer's receipt znode. If the batch was resent, BAD_VERSION
 * means that an earlier attempt was applied. */
static void handle_receipt_error(struct corral_queue *queue, int code,
                                 bool may_be_applied)
{
    if (code == CORRAL_BAD_VERSION && may_be_applied) {
        queue->put_version++;
        complete_puts(&queue->puts_sent, queue, CORRAL_OK);
        return;
    }
    if (code != CORRAL_BAD_VERSION && code != CORRAL_NO_NODE) {
        complete_puts(&queue->puts_sent, queue, code);
        return;
    }
    /* Another client has modified or deleted the receipt, so create a new
     * one. */
    delete_receipt(queue);
    if (may_be_applied) {
        complete_puts(&queue->puts_sent, queue, CORRAL_CONNECTION_LOSS);
    } else {
        queue_put_send_next(queue);
    }
}

/* Moves the puts of the current batch back to the front of the waiting list,
 * preserving their order. Returns the number of puts moved. */
static size_t requeue_batch(struct corral_queue *queue)
{
    size_t count = 0;

    while (!list_empty(&queue->puts_sent)) {
        struct list *last = queue->puts_sent.prev;

        list_remove(last);
        list_push_front(&queue->puts_waiting, last);
        count++;
    }
    return count;
}

/* Handles a rejected batch by resending its puts individually, so that only the
 * offending put fails. Fails the whole batch if it cannot be split or safely
 * resent. */
static void retry_batch_puts_individually(struct corral_queue *queue, int code,
                                          bool may_be_applied)
{
    bool single = queue->puts_sent.next == queue->puts_sent.prev;

    if (single || recipe_session_ended(code) || may_be_applied) {
        complete_puts(&queue->puts_sent, queue, code);
    } else {
        queue->put_single = requeue_batch(queue);
        queue_put_send_next(queue);
    }
}

static void on_batch_reply(void *arg, enum write_outcome outcome,
                           const struct corral_result *result)
{
    struct corral_queue *queue = arg;
    size_t part = first_failed_op(result);
    /* If the version check on the receipt has passed, no earlier attempt of
     * this batch was applied. */
    bool may_be_applied = outcome != WRITE_CERTAIN && part == 0;

    if (result->code == CORRAL_OK) {
        queue->put_version++;
        complete_puts(&queue->puts_sent, queue, CORRAL_OK);
    } else if (result->parts_count == 0 || part > 0) {
        if (may_be_applied && result->code == CORRAL_CONNECTION_LOSS) {
            delete_receipt(queue); /* Its version is now unknown. */
        }
        if (result->code == CORRAL_NO_NODE) {
            queue_create_parents(queue);
        } else {
            retry_batch_puts_individually(queue, result->code, may_be_applied);
        }
    } else {
        handle_receipt_error(queue, result->code, may_be_applied);
    }
}

void queue_put_send_next(struct corral_queue *queue)
{
    if (queue->recipe.ended || queue->put.pending != NULL ||
        queue->making != 0) {
        return;
    }
    if (list_empty(&queue->puts_sent)) {
        fill_batch(queue);
    }
    if (list_empty(&queue->puts_sent)) {
        return;
    }
    retry_write(&queue->put, WRITE_REPEATABLE,
                queue->receipt_exists ? send_batch : send_create_receipt,
                queue->receipt_exists ? on_batch_reply : on_receipt_created,
                queue);
}

static void handle_put(void *arg)
{
    struct queue_put *put = arg;
    struct corral_queue *queue = put->queue;
    int code = queue_check_session(queue->recipe.client);

    if (put->session_id != 0 &&
        put->session_id != corral_session(queue->recipe.client).id) {
        put->code = recipe_set_lost_error(CORRAL_SESSION_EXPIRED);
        list_push_back(&queue->puts_done, &put->link);
        run_put_callbacks(queue);
        return;
    }
    list_push_back(&queue->puts_waiting, &put->link);
    if (code != CORRAL_OK) {
        queue_fail_pending_puts(queue, code);
        return;
    }
    if (queue->put_due.due_ms < 0 &&
        awaits_first_connection(queue->recipe.client)) {
        recipe_timer_set(&queue->put_due,
                         corral_timeout_ms(queue->recipe.client));
    }
    queue_put_send_next(queue);
}

int corral_queue_put(struct corral_queue *queue, const void *data, size_t len,
                     int priority, corral_code_fn *done, void *arg)
{
    int code = recipe_check_session(queue);
    struct queue_put *put;

    if (priority < 0 || priority > 999) {
        return reason_bad_arguments("invalid priority %d: expected 0 to 999",
                                    priority);
    }
    if (code == CORRAL_OK) {
        code = reason_check_data_not_null(data, len);
    }
    if (code == CORRAL_OK) {
        code = lost_locks_check(queue->recipe.client);
    }
    if (code != CORRAL_OK) {
        return code;
    }
    put = MEM_NEW(struct queue_put);
    put->queue = queue;
    put->data = recipe_copy_bytes(data, len);
    put->len = len;
    put->priority = priority;
    if (client_renews_session(queue->recipe.client)) {
        put->session_id = corral_session(queue->recipe.client).id;
    }
    put->done = done;
    put->arg = arg;
    code = recipe_post_paced_call(&queue->recipe, handle_put, put);
    if (code != CORRAL_OK) {
        mem_free(put->data);
        mem_free(put);
    }
    return code;
}

int corral_queue_put_wait(struct corral_queue *queue, const void *data,
                          size_t len, int priority)
{
    struct corral *client = recipe_client(queue);

    WAIT_FOR(NULL, corral_queue_put(queue, data, len, priority,
                                    waiter_complete_with_code, waiting));
}

/* ---- failure and shutdown ------------------------------------------------ */

void queue_fail_pending_puts(struct corral_queue *queue, int code)
{
    if (code == CORRAL_LOST && queue->put.pending != NULL &&
        queue->receipt_exists && queue->put.in_doubt) {
        mark_puts_done(&queue->puts_sent, queue, CORRAL_CONNECTION_LOSS);
        /* The session may survive, and the receipt's version is now unknown. */
        delete_receipt(queue);
    }
    retry_stop(&queue->put.pending);
    recipe_ref(&queue->recipe);
    (void)requeue_batch(queue);
    complete_puts(&queue->puts_waiting, queue, code);
    recipe_unref(&queue->recipe);
}

void queue_producer_shutdown(struct corral_queue *queue)
{
    recipe_timer_stop(&queue->put_due);
    delete_receipt(queue);
    queue_fail_pending_puts(queue, CORRAL_CLOSING);
}
