/* Adds items to a queue exactly once. Each producer owns an ephemeral "receipt"
 * znode. The multi that creates a batch of entries also updates the receipt,
 * conditional on its known version. If the reply is lost and the multi is sent
 * again, it fails with BAD_VERSION if the first attempt was applied.
 *
 * A producer has only one batch in flight. Items that are put in the meantime
 * form the next batch. Consecutive asynchronous puts use the same producer even
 * if their queues differ, so that they stay in order and share batches.
 *
 * Puts that alternate with other requests cannot form batches, so they are
 * pipelined instead. Each of them expects the version that its predecessor
 * produces, so the receipt still shows which of them were applied. */
#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/ordered_calls.h"
#include "client-lib/recipes/common/owned_delete.h"
#include "client-lib/recipes/queue/queue.h"
#include "client-lib/wait.h"

enum {
    BATCH_MAX = 1000,
    /* ZooKeeper closes the connection if a request exceeds its limit. */
    ZOOKEEPER_BATCH_MAX = 100,
    BATCH_BYTES_MAX = 256 * 1024,
    PIPELINE_MAX = 1000,
    /* A larger put could be rejected for its size, and fail its successors. */
    PIPELINED_LEN_MAX = 16 * 1024
};

/* A pending corral_queue_put() call, which holds a reference to its queue. */
struct queue_put {
    struct ordered_call call;
    struct list link;      /* in a list of the host's producer */
    struct list call_link; /* in the producer.calls of its own queue */
    struct corral_queue *queue;
    struct corral_queue *host; /* the handle whose producer sends the put */
    corral_code_fn *done;
    void *arg;
    void *data;
    size_t len;
    int64_t called_ms;
    uint64_t expirations; /* client_expirations() during the call */
    int priority;
    int code; /* the result, which is CLOSING until it is known */
    bool blocking;
    bool in_doubt; /* the put was pipelined, and its reply was lost */
};

static void send_next(struct corral_queue *host);

void queue_producer_init(struct corral_queue *queue, struct corral *client)
{
    struct queue_producer *producer = &queue->producer;

    producer->writer = (struct retry_writer){
        .client = client, .until_lost = true, .for_application = true};
    producer->batch_max = BATCH_MAX;
    list_init(&producer->calls);
    list_init(&producer->waiting);
    list_init(&producer->sent);
    list_init(&producer->pipelined);
}

static struct queue_put *put_at(struct list *link)
{
    return LIST_ENTRY(link, struct queue_put, link);
}

static void move_put(struct list *link, struct list *to)
{
    list_remove(link);
    list_push_back(to, link);
}

static bool receipt_has_expired(const struct queue_producer *producer)
{
    return producer->receipt_expirations !=
           client_expirations(producer->writer.client);
}

static void delete_receipt(struct queue_producer *producer)
{
    struct owned_node receipt = {.path = producer->receipt, .harmless = true};

    if (producer->receipt != NULL && !receipt_has_expired(producer)) {
        struct reason reason = reason_save();

        owned_node_remove(producer->writer.client, &receipt, true, NULL, NULL);
        reason_restore(&reason);
    }
    mem_free(producer->receipt);
    producer->receipt = NULL;
    producer->receipt_exists = false;
}

/* ---- completion ---------------------------------------------------------- */

/* Calls the put's callback, unless it has already been called. */
static void report_put(struct queue_put *put)
{
    bool is_due;

    recipe_lock(&put->queue->recipe);
    is_due = !list_empty(&put->call_link);
    list_remove(&put->call_link);
    recipe_unlock(&put->queue->recipe);
    if (is_due && put->done != NULL) {
        put->done(put->arg, put->code);
    }
}

static void free_put(struct queue_put *put)
{
    recipe_unref(&put->queue->recipe);
    mem_free(put->data);
    mem_free(put);
}

/* Completes the puts in a list of the producer, which must be busy. */
static void complete_puts(struct queue_producer *producer, struct list *puts,
                          int code)
{
    struct reason reason = reason_save();

    producer->repairs = 0;
    /* Store all results first, because a callback can destroy a handle. */
    LIST_EACH (puts, at, after) {
        put_at(at)->code = code;
        if (put_at(at)->in_doubt && code != CORRAL_OK) {
            put_at(at)->code = CORRAL_CONNECTION_LOSS;
            delete_receipt(producer); /* Its version is now unknown. */
        }
    }
    LIST_EACH (puts, at, after) {
        struct queue_put *put = put_at(at);

        list_remove(at);
        if (!put->blocking) {
            ordered_call_end(producer->writer.client, &put->call);
        }
        report_put(put);
        free_put(put);
        reason_restore(&reason);
    }
}

/* Returns true if code ends not just a request but all puts of the client. */
static bool is_outage(int code)
{
    return code == CORRAL_LOST || recipe_session_ended(code) ||
           (recipe_may_retry(code) &&
            reason_cause() != REASON_POSSIBLY_OVERSIZED);
}

static bool holds_back_requests(struct list *puts)
{
    LIST_EACH (puts, at, after) {
        if (!put_at(at)->blocking) {
            return true;
        }
    }
    return false;
}

/* Fails the puts in producer->sent. After an outage, also fails everything that
 * follows them. in_doubt is true if their items may have been added. */
static void fail_batch(struct queue_producer *producer, int code, bool in_doubt)
{
    struct corral *client = producer->writer.client;
    struct inbox *held = NULL;
    bool outage = is_outage(code), ended = recipe_session_ended(code);

    if (outage && !ended) {
        code = CORRAL_LOST;
    }
    if (outage && (holds_back_requests(&producer->sent) ||
                   holds_back_requests(&producer->waiting))) {
        held = ended ? ordered_calls_take_held(client)
                     : ordered_calls_cancel(client);
    }
    complete_puts(producer, &producer->sent,
                  in_doubt && !ended ? CORRAL_CONNECTION_LOSS : code);
    if (outage) {
        complete_puts(producer, &producer->waiting, code);
    }
    ordered_calls_fail_held(client, held,
                            ended ? code : CORRAL_CONNECTION_LOSS);
}

/* Continues after a request. If code is an error, fails the leading puts of the
 * queue for which the request was made. */
static void on_step_done(void *arg, int code)
{
    struct corral_queue *host = arg;
    struct queue_producer *producer = &host->producer;

    if (code != CORRAL_OK) {
        const struct corral_queue *queue =
            put_at(producer->waiting.next)->queue;

        if (code == CORRAL_CONNECTION_LOSS &&
            corral_session(producer->writer.client).id == 0) {
            reason_set("no server could be reached within the session timeout");
        }
        while (!list_empty(&producer->waiting) &&
               put_at(producer->waiting.next)->queue == queue) {
            move_put(producer->waiting.next, &producer->sent);
        }
        fail_batch(producer, code, false);
    }
    producer->busy = false;
    send_next(host);
    recipe_unref(&host->recipe);
}

/* ---- creating the receipt ------------------------------------------------ */

static int send_create_receipt(void *arg, corral_done_fn *done, void *done_arg)
{
    struct corral_create_options options = {.kind = CORRAL_EPHEMERAL};
    struct corral_queue *host = arg;
    struct queue_producer *producer = &host->producer;
    bool was_bypassed = ordered_calls_set_bypass(true);
    int code;

    if (producer->receipt == NULL) {
        char id[RECIPE_ID_SIZE];

        recipe_generate_id(id);
        producer->receipt = recipe_join_path(host->puts, id);
        producer->receipt_expirations = client_expirations(host->recipe.client);
    }
    code = corral_create(host->recipe.client, producer->receipt, "", 0,
                         &options, done, done_arg);
    (void)ordered_calls_set_bypass(was_bypassed);
    return code;
}

static void on_receipt_created(void *arg, enum write_outcome outcome,
                               const struct corral_result *result)
{
    struct corral_queue *host = arg;

    (void)outcome;
    /* NODE_EXISTS means that an earlier attempt succeeded and its reply was
     * lost. */
    if (result->code == CORRAL_OK || result->code == CORRAL_NODE_EXISTS) {
        host->producer.receipt_exists = true;
        host->producer.receipt_version = 0;
        on_step_done(host, CORRAL_OK);
    } else if (result->code == CORRAL_NO_NODE) {
        queue_create_receipt_parents(host, on_step_done, host);
    } else {
        on_step_done(host, result->code);
    }
}

/* ---- batches ------------------------------------------------------------- */

/* Returns true if a put must fail because of an earlier outage. */
static bool is_canceled(const struct queue_put *put)
{
    return put->call.canceled ||
           (put->in_doubt && !put->host->producer.receipt_exists) ||
           put->expirations != client_expirations(put->queue->recipe.client);
}

/* Moves waiting puts into the next batch, up to the limits on its count and
 * size. */
static void fill_batch(struct queue_producer *producer)
{
    size_t count = 0, bytes = 0, max = producer->batch_max;

    producer->batch_ms = clock_boot_ms();
    if (put_at(producer->waiting.next)->in_doubt) {
        max = 1; /* The put must have its own version, as in the pipeline. */
    } else if (!client_can_replay(producer->writer.client)) {
        max = min_size(max, ZOOKEEPER_BATCH_MAX);
    }
    LIST_EACH (&producer->waiting, at, after) {
        const struct queue_put *put = put_at(at);

        if (count > 0 && (count == max || bytes + put->len > BATCH_BYTES_MAX ||
                          is_canceled(put) ||
                          !queue_is_prepared(put->queue, put->called_ms))) {
            break;
        }
        count++;
        bytes += put->len;
        move_put(at, &producer->sent);
    }
}

static size_t batch_size(struct queue_producer *producer)
{
    size_t count = 0;

    LIST_EACH (&producer->sent, at, after) {
        count++;
    }
    return count;
}

static struct corral_op receipt_op(const struct queue_producer *producer)
{
    return (struct corral_op){.type = CORRAL_OP_SET,
                              .path = producer->receipt,
                              .data = "",
                              .version = producer->receipt_version +
                                         producer->pipelined_count};
}

static struct corral_op put_op(const struct queue_put *put)
{
    return (struct corral_op){
        .type = CORRAL_OP_PUT,
        .data = put->data,
        .len = put->len,
        .create = {.queue = put->queue, .priority = put->priority}};
}

static int send_batch(void *arg, corral_done_fn *done, void *done_arg)
{
    struct corral_queue *host = arg;
    struct queue_producer *producer = &host->producer;
    struct final_write write = {.client = host->recipe.client,
                                .policy = WRITE_ONCE,
                                .expirations = producer->receipt_expirations};
    struct corral_op *ops =
        MEM_ARRAY(struct corral_op, batch_size(producer) + 1);
    size_t count = 1;
    int code;

    ops[0] = receipt_op(producer);
    LIST_EACH (&producer->sent, at, after) {
        ops[count++] = put_op(put_at(at));
    }
    code = queue_send_ops(&write, ops, count, done, done_arg);
    mem_free(ops);
    return code;
}

/* Moves the puts of the current batch back to the front of the waiting list,
 * preserving their order. */
static void requeue_batch(struct queue_producer *producer)
{
    while (!list_empty(&producer->sent)) {
        struct list *last = producer->sent.prev;

        list_remove(last);
        list_push_front(&producer->waiting, last);
    }
}

/* Handles a batch that was not applied. Repeats it if the receipt or a queue
 * has changed. Otherwise splits it, so that only the offending put fails. */
static void handle_rejection(struct queue_producer *producer,
                             const struct corral_result *result)
{
    size_t part = queue_first_failed_op(result), count = batch_size(producer);
    enum queue_failed_op failed = QUEUE_FAILED_OTHER;
    bool stale = part == 0 && result->parts_count > 0;

    if (stale) {
        delete_receipt(producer);
    } else if (part > 0) {
        failed = part > count ? QUEUE_FAILED_CHECK : QUEUE_FAILED_PUT;
    }
    LIST_EACH (&producer->sent, at, after) {
        stale |= queue_handle_stale_target(put_at(at)->queue, result, failed);
    }
    if (stale && producer->repairs++ < QUEUE_REPAIRS_MAX) {
        requeue_batch(producer);
    } else if (count > 1) {
        producer->batch_max = count / 2;
        requeue_batch(producer);
    } else {
        fail_batch(producer, result->code, false);
    }
}

static void on_batch_reply(void *arg, enum write_outcome outcome,
                           const struct corral_result *result)
{
    struct corral_queue *host = arg;
    struct queue_producer *producer = &host->producer;
    const struct queue_put *first = put_at(producer->sent.next);
    /* If the version check on the receipt has passed, no earlier attempt of
     * this batch or of a later put was applied. */
    bool passed = queue_first_failed_op(result) > 0;
    bool in_doubt = !passed && (outcome != WRITE_CERTAIN || first->in_doubt);

    if (passed && first->in_doubt) {
        put_at(producer->sent.next)->in_doubt = false;
        LIST_EACH (&producer->waiting, at, after) {
            put_at(at)->in_doubt = false;
        }
    }
    if (result->code == CORRAL_OK && first->queue == host) {
        producer->verified_ms = producer->batch_ms;
        producer->verified_acl_changes = first->call.acl_changes;
    }
    if (result->code == CORRAL_OK ||
        (in_doubt && result->code == CORRAL_BAD_VERSION)) {
        producer->receipt_version++;
        producer->batch_max = min_size(2 * producer->batch_max, BATCH_MAX);
        complete_puts(producer, &producer->sent, CORRAL_OK);
    } else if (in_doubt) {
        delete_receipt(producer); /* Its version is now unknown. */
        fail_batch(producer, result->code, true);
    } else if (is_outage(result->code)) {
        fail_batch(producer, result->code, false);
    } else {
        handle_rejection(producer, result);
    }
    on_step_done(host, CORRAL_OK);
}

/* ---- pipelining ---------------------------------------------------------- */

/* Completes the oldest pipelined put. It can be repeated only if all later
 * requests have failed with it, because they would otherwise overtake it. */
static void on_pipelined_reply(void *arg, const struct corral_result *result)
{
    struct corral_queue *host = arg;
    struct queue_producer *producer = &host->producer;
    struct queue_put *put = put_at(producer->pipelined.next);
    int code = result->code;

    recipe_ref(&host->recipe);
    producer->busy = true;
    producer->pipelined_count--;
    move_put(&put->link, &producer->sent);
    if (code == CORRAL_CONNECTION_LOSS &&
        producer->pipeline_losses !=
            client_losses(host->recipe.client, false)) {
        /* The remaining replies follow at once, with the same code. */
        put->in_doubt = true;
        if (producer->pipelined_count == 0) {
            requeue_batch(producer);
        }
    } else {
        if (code == CORRAL_OK) {
            producer->receipt_version++;
        } else if (producer->receipt_exists) {
            producer->pipeline_error = code;
            producer->verified_ms = 0;
            delete_receipt(producer); /* The later versions are now wrong. */
        } else if (code == CORRAL_BAD_VERSION) {
            reason_set(
                "the put was sent together with an earlier put that failed");
            code = producer->pipeline_error;
        }
        complete_puts(producer, &producer->sent, code);
    }
    on_step_done(host, CORRAL_OK);
}

/* Returns true if later requests may follow the put before its reply. A batch
 * must have been sent after the call and have succeeded, which shows that the
 * queue exists and that the handle knows its ACL. */
static bool may_pipeline(struct corral_queue *host, const struct queue_put *put)
{
    const struct queue_producer *producer = &host->producer;

    return put->called_ms < producer->verified_ms &&
           put->call.acl_changes == producer->verified_acl_changes &&
           put->queue == host && !put->blocking && !put->in_doubt &&
           !is_canceled(put) && put->len <= PIPELINED_LEN_MAX &&
           producer->receipt_exists &&
           producer->pipelined_count < PIPELINE_MAX &&
           queue_is_prepared(host, put->called_ms) &&
           client_is_connected(host->recipe.client) &&
           corral_state(host->recipe.client) == CORRAL_STATE_CONNECTED &&
           ordered_call_is_obstacle(host->recipe.client, &put->call);
}

static void pipeline_puts(struct corral_queue *host)
{
    struct queue_producer *producer = &host->producer;
    struct final_write write = {.client = host->recipe.client,
                                .policy = WRITE_ONCE,
                                .expirations = producer->receipt_expirations};

    while (!list_empty(&producer->waiting) &&
           may_pipeline(host, put_at(producer->waiting.next))) {
        struct queue_put *put = put_at(producer->waiting.next);
        struct corral_op ops[] = {receipt_op(producer), put_op(put)};

        host->target.is_checked = true;
        if (queue_send_ops(&write, ops, 2, on_pipelined_reply, host) !=
            CORRAL_OK) {
            return; /* The put's batch will report the error. */
        }
        producer->pipeline_losses = client_losses(write.client, false);
        producer->pipelined_count++;
        move_put(&put->link, &producer->pipelined);
        ordered_call_open(write.client, &put->call);
    }
}

/* ---- choosing the next step ---------------------------------------------- */

/* Passes the waiting puts to the producer of another handle. */
static void hand_over(struct queue_producer *producer, struct corral_queue *to)
{
    LIST_EACH (&producer->waiting, at, after) {
        put_at(at)->host = to;
        move_put(at, &to->producer.waiting);
    }
    send_next(to);
}

static void fail_canceled_puts(void *arg)
{
    struct corral_queue *host = arg;
    struct queue_producer *producer = &host->producer;

    while (!list_empty(&producer->waiting) &&
           is_canceled(put_at(producer->waiting.next))) {
        move_put(producer->waiting.next, &producer->sent);
    }
    reason_set("the put was canceled, because the session expired or an "
               "earlier write failed in an outage");
    complete_puts(producer, &producer->sent, CORRAL_LOST);
    on_step_done(host, CORRAL_OK);
}

static void fail_as_lost(void *host)
{
    on_step_done(host, recipe_set_lost_error(CORRAL_LOST));
}

/* Starts the next step for the first waiting put. Every step ends with
 * on_step_done(). */
static void send_next(struct corral_queue *host)
{
    struct queue_producer *producer = &host->producer;
    const struct queue_put *first;

    if (producer->busy) {
        return;
    }
    pipeline_puts(host);
    if (producer->pipelined_count > 0) {
        return;
    }
    if (receipt_has_expired(producer) ||
        (list_empty(&producer->waiting) && host->recipe.ended)) {
        delete_receipt(producer);
    }
    if (list_empty(&producer->waiting)) {
        return;
    }
    first = put_at(producer->waiting.next);
    if (!producer->receipt_exists && first->queue != host) {
        /* The put must not depend on the permissions of another queue. */
        hand_over(producer, first->queue);
        send_next(host);
        return;
    }
    producer->busy = true;
    recipe_ref(&host->recipe);
    if (is_canceled(first)) {
        corral_post(host->recipe.client, 0, fail_canceled_puts, host);
    } else if (corral_state(host->recipe.client) == CORRAL_STATE_READ_ONLY &&
               recipe_session_is_lost(host->recipe.client)) {
        /* A retry pauses by itself only in the LOST state. */
        corral_post(host->recipe.client, RECIPE_LOST_PAUSE_MS, fail_as_lost,
                    host);
    } else if (!queue_is_prepared(first->queue, first->called_ms)) {
        queue_prepare(first->queue, on_step_done, host);
    } else if (!producer->receipt_exists) {
        retry_write(&producer->writer, WRITE_REPEATABLE, send_create_receipt,
                    on_receipt_created, host);
    } else {
        fill_batch(producer);
        retry_write(&producer->writer, WRITE_REPEATABLE, send_batch,
                    on_batch_reply, host);
    }
}

/* ---- calls --------------------------------------------------------------- */

static struct queue_put *put_of_call(struct ordered_call *call)
{
    return LIST_ENTRY(&call->link, struct queue_put, call.link);
}

static void start_put(struct ordered_call *call, struct ordered_call *previous)
{
    struct queue_put *put = put_of_call(call);

    put->host = previous != NULL ? put_of_call(previous)->host : put->queue;
    list_push_back(&put->host->producer.waiting, &put->link);
    if (put->blocking) {
        ordered_call_end(put->queue->recipe.client, call);
    }
    send_next(put->host);
}

int corral_queue_put(struct corral_queue *queue, const void *data, size_t len,
                     int priority, corral_code_fn *done, void *arg)
{
    int code = recipe_check_session(queue);
    struct queue_put *put;

    if (code == CORRAL_OK) {
        code = queue_check_put(data, len, priority);
    }
    if (code == CORRAL_OK) {
        code = lost_locks_check(queue->recipe.client);
    }
    if (code != CORRAL_OK) {
        return code;
    }
    put = MEM_NEW(struct queue_put);
    *put = (struct queue_put){.call = {.start = start_put, .merges = true},
                              .queue = queue,
                              .done = done,
                              .arg = arg,
                              .data = recipe_copy_bytes(data, len),
                              .len = len,
                              .called_ms = clock_boot_ms(),
                              .expirations =
                                  client_expirations(queue->recipe.client),
                              .priority = priority,
                              .code = CORRAL_CLOSING,
                              .blocking = done == waiter_complete_with_code};
    recipe_ref(&queue->recipe);
    recipe_lock(&queue->recipe);
    code = queue->recipe.ending
               ? CORRAL_CLOSING
               : ordered_call_add(queue->recipe.client, &put->call);
    if (code == CORRAL_OK) {
        list_push_back(&queue->producer.calls, &put->call_link);
    }
    recipe_unlock(&queue->recipe);
    if (code != CORRAL_OK) {
        free_put(put);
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

void queue_abandon_puts(struct corral_queue *queue)
{
    struct list *calls = &queue->producer.calls;

    /* No thread can add a call, because the handle or the client is closing. */
    while (!list_empty(calls)) {
        reason_set("");
        report_put(LIST_ENTRY(calls->next, struct queue_put, call_link));
    }
    send_next(queue);
}
