/* Implements the lifecycle of a queue handle, and counts its items. */
#include "client-lib/recipes/queue/queue.h"

#include "base/mem.h"
#include "client-lib/recipes/common/retry.h"
#include "client-lib/sized.h"
#include "client-lib/wait.h"

SIZED_ASSERT_NO_PADDING(struct corral_queue_options, skip_unreadable);

/* The state of a pending corral_queue_count() call. */
struct count_request {
    struct path_call call;
    char *path;
    struct corral_queue *queue;
    struct list link; /* in queue->counts, until done has been called */
    corral_done_fn *done;
    void *arg;
};

int queue_check_session(const struct corral *client)
{
    return recipe_session_is_lost(client)
               ? recipe_set_lost_error(CORRAL_LOST)
               : result_code_for_state(corral_state(client));
}

static void report_count(struct count_request *request,
                         const struct corral_result *count)
{
    if (!list_empty(&request->link)) {
        list_remove(&request->link);
        request->done(request->arg, count);
    }
}

static void fail_pending_counts(struct corral_queue *queue, int code)
{
    while (!list_empty(&queue->counts)) {
        report_count(LIST_ENTRY(queue->counts.next, struct count_request, link),
                     &(struct corral_result){.code = code});
    }
}

static void on_session_state(void *recipe, enum corral_state state)
{
    struct corral_queue *queue = recipe;
    int code =
        state == CORRAL_STATE_LOST ? CORRAL_LOST : result_code_for_state(state);

    if (state != CORRAL_STATE_CONNECTED) {
        queue_consumer_handle_disconnect(queue);
    } else {
        queue_serve_pending_takes(queue);
    }
    if (state == CORRAL_STATE_CLOSED) {
        queue_abandon_puts(queue);
    }
    if (code != CORRAL_OK) {
        queue_fail_pending_takes(queue, code);
        fail_pending_counts(queue, code == CORRAL_LOST ? CORRAL_CONNECTION_LOSS
                                                       : code);
    }
}

/* The next listing of the tickets shows that they must be created again. */
static void on_session_expired(void *queue)
{
    queue_restart_takes(queue);
}

static void stop_queue(void *recipe)
{
    struct corral_queue *queue = recipe;

    queue_abandon_puts(queue);
    queue_consumer_shutdown(queue);
    fail_pending_counts(queue, CORRAL_CLOSING);
}

static void queue_free(void *recipe)
{
    struct corral_queue *queue = recipe;

    queue_consumer_deinit(queue);
    mem_free(queue->path);
    mem_free(queue->entries);
    mem_free(queue->taken);
    mem_free(queue->puts);
    mem_free(queue->waiting_path);
    mem_free(queue->producer.receipt);
    corral_result_free(queue->target.entries);
    mem_free(queue);
}

static const struct recipe_type queue_type = {.state = on_session_state,
                                              .expired = on_session_expired,
                                              .interrupted =
                                                  queue_interrupt_takes,
                                              .end = stop_queue,
                                              .free = queue_free};

int corral_queue_open_sized(struct corral *client, const char *path,
                            const struct corral_queue_options *given,
                            struct corral_queue **queue, size_t size)
{
    struct corral_queue_options options;
    struct corral_queue *made;
    int code = client_check_usable(client);

    if (queue == NULL) {
        return reason_null_argument("queue");
    }
    *queue = NULL;
    if (code == CORRAL_OK) {
        code = sized_copy(&options, sizeof(options), given, size);
    }
    if (code != CORRAL_OK) {
        return code;
    }
    if (!recipe_path_ok(path)) {
        return CORRAL_BAD_ARGUMENTS;
    }
    if (options.max_attempts < 0) {
        return reason_bad_arguments("max_attempts must not be negative");
    }
    if (options.retry_delay_ms < 0 ||
        (options.retry_delay_max_ms != 0 &&
         options.retry_delay_max_ms < options.retry_delay_ms)) {
        return reason_bad_arguments("retry_delay_ms must not be negative or "
                                    "exceed retry_delay_max_ms");
    }
    made = MEM_NEW(struct corral_queue);
    made->options = options;
    made->path = mem_copy_text(path);
    made->entries = recipe_join_path(path, "entries");
    made->taken = recipe_join_path(path, "taken");
    made->puts = recipe_join_path(path, "puts");
    made->waiting_path = recipe_join_path(path, "waiting");
    made->lock_id[0] = recipe_random();
    made->lock_id[1] = recipe_random();
    list_init(&made->counts);
    queue_producer_init(made, client);
    client_set_put_handler(client, queue_handle_multi);
    queue_consumer_init(made);
    recipe_init(&made->recipe, client, &queue_type);
    *queue = made;
    return CORRAL_OK;
}

int corral_queue_create(struct corral *client, const char *path,
                        struct corral_queue **queue)
{
    return corral_queue_open(client, path, &(struct corral_queue_options){0},
                             queue);
}

void corral_queue_destroy(struct corral_queue *queue)
{
    recipe_destroy(queue);
}

/* ---- counting ------------------------------------------------------------ */

static void on_count(void *arg, const struct corral_result *result)
{
    struct count_request *request = arg;
    struct corral_result count = {.code = result->code, .zxid = result->zxid};

    if (request->call.kind == RECIPE_CHILDREN) {
        count.code = queue_check_layout(result);
    } else if (result->code == CORRAL_OK) {
        count.number = result->stat->children_count;
    } else if (result->code == CORRAL_NO_NODE) {
        /* The queue is empty, unless it is another kind of queue. */
        char *path = recipe_parent_path(request->path);

        mem_free(request->path);
        request->call.path = request->path = path;
        request->call.kind = RECIPE_CHILDREN;
        retry_until_session_lost(request->call.client, path_call_send_read,
                                 on_count, request);
        return;
    }
    report_count(request, &count);
    mem_free(request->path);
    mem_free(request);
}

static void handle_count(void *arg)
{
    struct count_request *request = arg;
    struct corral *client = request->call.client;

    list_push_back(&request->queue->counts, &request->link);
    /* Do not pause again, because the queue may be about to be destroyed. */
    if (corral_state(client) == CORRAL_STATE_LOST) {
        reason_set(REASON_NO_SERVER);
        on_count(request,
                 &(struct corral_result){.code = CORRAL_CONNECTION_LOSS});
    } else {
        retry_until_session_lost(client, path_call_send_read, on_count,
                                 request);
    }
}

int corral_queue_count(struct corral_queue *queue, corral_done_fn *done,
                       void *arg)
{
    int code = done == NULL ? reason_null_argument("done")
                            : recipe_check_session(queue);
    struct count_request *request;

    if (code != CORRAL_OK) {
        return code;
    }
    request = MEM_NEW(struct count_request);
    request->path = mem_copy_text(queue->entries);
    request->call =
        (struct path_call){queue->recipe.client, request->path, RECIPE_EXISTS};
    request->queue = queue;
    request->done = done;
    request->arg = arg;
    code = recipe_post_paced_call(&queue->recipe, handle_count, request);
    if (code != CORRAL_OK) {
        mem_free(request->path);
        mem_free(request);
    }
    return code;
}

static int wait_for_count(struct corral *client, struct corral_queue *queue,
                          struct corral_result **result)
{
    WAIT_FOR(result,
             corral_queue_count(queue, waiter_complete_with_result, waiting));
}

int corral_queue_count_wait(struct corral_queue *queue)
{
    struct corral_result *result;
    int code = wait_for_count(recipe_client(queue), queue, &result);

    if (code == CORRAL_OK) {
        code = result->number;
    }
    corral_result_free(result);
    return code;
}

/* ---- parent znodes ------------------------------------------------------- */

/* After an outage, the takes continue when the client reconnects. */
static void resume_takes(void *arg, int code)
{
    struct corral_queue *queue = arg;

    queue->making = 0;
    if (queue->recipe.ended) {
        return;
    }
    if (code != CORRAL_OK && !recipe_may_retry(code)) {
        queue_fail_pending_takes(queue, code);
    } else if (code == CORRAL_OK ||
               corral_state(queue->recipe.client) == CORRAL_STATE_CONNECTED) {
        queue_serve_pending_takes(queue);
    }
}

void queue_create_parents(struct corral_queue *queue)
{
    if (queue->making == 0) {
        queue->making = 1;
        queue_create_take_parents(queue, resume_takes, queue);
    }
}
