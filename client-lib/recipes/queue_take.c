/* Finds entries for the pending take calls of a queue.
 *
 * The takes of one handle are served in order, and several can be in progress
 * at once. A take is served only by a refresh of the view (queue_view.h) that
 * started after the call, so that it sees the items that other clients have put
 * or returned before the call. Concurrent takes share one refresh.
 *
 * A consumer that finds no entry joins a wait queue. Only the first consumer in
 * the wait queue watches the entries, so that a put wakes one process rather
 * than all of them. The other consumers list the entries on arrival and then
 * every POLL_MS, because the first consumer may be a suspended process. */
#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/recipes/queue.h"
#include "client-lib/wait.h"

enum { POLL_MS = 1000 };

/* Assigns the unlocked entries to the takes that the refresh covers, and starts
 * locking those entries. */
static void assign_entries(struct corral_queue *queue)
{
    const char *name = NULL;

    LIST_EACH (&queue->takes_waiting, at, after) {
        struct queue_take *take = LIST_ENTRY(at, struct queue_take, link);

        if (take->needs_refresh) {
            return;
        }
        name = queue_view_next(&queue->view, name);
        if (name == NULL) {
            /* An idle consumer must not be notified of every item. */
            queue_view_unsubscribe(&queue->view);
            return;
        }
        list_remove(at);
        list_push_back(&queue->takes_locking, at);
        queue_item_try_lock(take, name);
    }
}

static void on_view_refreshed(void *recipe, int code)
{
    struct corral_queue *queue = recipe;

    if (code == CORRAL_OK) {
        assign_entries(queue);
    }
    if (code == CORRAL_OK || list_empty(&queue->takes_waiting)) {
        queue_serve_pending_takes(queue);
    } else if (code == CORRAL_NO_NODE) {
        queue->stale = true;
        queue_create_parents(queue);
    } else {
        queue_fail_pending_takes(queue, code);
    }
}

static void refresh_view(struct corral_queue *queue)
{
    enum queue_refresh mode = QUEUE_REFRESH_TAKE;

    if (queue->position == CONSUMER_FIRST) {
        mode = QUEUE_REFRESH_WATCH;
    } else if (queue->position == CONSUMER_WAITING) {
        mode = QUEUE_REFRESH_POLL;
    }
    LIST_EACH (&queue->takes_waiting, at, after) {
        LIST_ENTRY(at, struct queue_take, link)->needs_refresh = false;
    }
    queue->stale = false;
    queue_view_refresh(&queue->view, mode);
}

/* Handles the result of waiting to become the first consumer. */
static void on_wait_queue_result(void *arg, int code)
{
    struct corral_queue *queue = arg;

    if (queue->position != CONSUMER_WAITING || recipe_session_ended(code)) {
        return;
    }
    /* If the wait queue cannot be joined, for example because of an ACL, watch
     * the entries directly. */
    queue->position = code == CORRAL_LOST ? CONSUMER_IDLE : CONSUMER_FIRST;
    recipe_timer_stop(&queue->take_poll);
    queue->stale = true;
    queue_serve_pending_takes(queue);
}

static void on_wait_queue_change(void *arg, int code)
{
    struct corral_queue *queue = arg;

    if (code == CORRAL_LOST && queue->position == CONSUMER_FIRST) {
        queue->position = CONSUMER_IDLE;
        queue->stale = true;
        queue_serve_pending_takes(queue);
    }
}

/* Returns true if the consumer is in the wait queue and has no watch that
 * reports new entries. */
static bool must_poll(const struct corral_queue *queue)
{
    return queue->position == CONSUMER_WAITING ||
           (queue->position == CONSUMER_FIRST &&
            !queue_view_is_watching(&queue->view));
}

/* Joins the wait queue of consumers, if necessary, and polls the entries while
 * waiting. */
static void join_wait_queue(struct corral_queue *queue)
{
    struct corral_claim_options options = {.kind = CORRAL_LOCK,
                                           .changed = on_wait_queue_change,
                                           .changed_arg = queue};

    if (must_poll(queue)) {
        if (queue->take_poll.due_ms < 0) {
            recipe_timer_set(&queue->take_poll, POLL_MS);
        }
        return;
    }
    if (queue->position != CONSUMER_IDLE) {
        return;
    }
    if (queue->claim == NULL) {
        int code = corral_claim_create(
            queue->recipe.client, queue->waiting_path, &options, &queue->claim);

        CHECK(code == CORRAL_OK);
    }
    queue->position = CONSUMER_WAITING;
    recipe_timer_set(&queue->take_poll, POLL_MS);
    /* Ignore errors. This call fails only if the session is over, which the
     * queue's state callback handles. */
    (void)corral_claim_acquire(queue->claim, -1, on_wait_queue_result, queue);
}

static void on_wait_queue_left(void *arg, int code)
{
    struct corral_queue *queue = arg;

    (void)code;
    if (queue->position == CONSUMER_LEAVING) {
        queue->position = CONSUMER_IDLE;
        queue_serve_pending_takes(queue);
    }
}

static void leave_wait_queue(struct corral_queue *queue)
{
    recipe_timer_stop(&queue->take_poll);
    queue_view_release(&queue->view);
    if (queue->position != CONSUMER_WAITING &&
        queue->position != CONSUMER_FIRST) {
        return;
    }
    queue->position = CONSUMER_LEAVING;
    if (corral_claim_release(queue->claim, on_wait_queue_left, queue) !=
        CORRAL_OK) {
        /* The release failed, so this consumer was not in the wait queue. */
        queue->position = CONSUMER_IDLE;
    }
}

/* Runs the callbacks of the completed take calls. Removes the calls from the
 * list one at a time, because any callback may destroy the queue, and
 * destroying the queue completes the remaining calls. */
static void run_take_callbacks(struct corral_queue *queue)
{
    while (!list_empty(&queue->takes_done)) {
        struct queue_take *take =
            LIST_ENTRY(queue->takes_done.next, struct queue_take, link);

        list_remove(&take->link);
        take->done(take->arg, take->code, take->item);
        mem_free(take);
    }
}

/* Fails the waiting takes that allow only a single attempt (wait_ms is 0). */
static void fail_nonblocking_takes(struct corral_queue *queue)
{
    LIST_EACH (&queue->takes_waiting, at, after) {
        struct queue_take *take = LIST_ENTRY(at, struct queue_take, link);

        if (take->wait_ms == 0) {
            take->code = CORRAL_OPERATION_TIMEOUT;
            list_remove(at);
            list_push_back(&queue->takes_done, at);
        }
    }
    run_take_callbacks(queue);
}

void queue_serve_pending_takes(struct corral_queue *queue)
{
    if (queue->recipe.ended || queue->making != 0) {
        return;
    }
    recipe_ref(&queue->recipe);
    if (list_empty(&queue->takes_waiting)) {
        leave_wait_queue(queue);
    } else if (!queue->view.refreshing && queue->stale) {
        refresh_view(queue);
    } else if (!queue->view.refreshing) {
        fail_nonblocking_takes(queue);
        if (!queue->recipe.ended && !list_empty(&queue->takes_waiting)) {
            join_wait_queue(queue);
        }
    }
    recipe_unref(&queue->recipe);
}

static void on_poll_timer(void *recipe)
{
    struct corral_queue *queue = recipe;

    if (must_poll(queue)) {
        queue->stale = true;
        queue_serve_pending_takes(queue);
    }
}

/* Moves a take to takes_done with the result code. On failure, detaches any
 * item that is still being locked for it. */
static void mark_take_done(struct queue_take *take, int code)
{
    take->code = code;
    list_remove(&take->link);
    list_push_back(&take->queue->takes_done, &take->link);
    if (take->item != NULL && code != CORRAL_OK) {
        queue_item_detach(take->item);
        take->item = NULL;
    }
}

/* Fails the takes whose deadline is at or before until_ms, and sets the timer
 * for the next deadline. */
static void expire_takes(struct corral_queue *queue, int64_t until_ms, int code)
{
    struct list *lists[] = {&queue->takes_waiting, &queue->takes_locking};
    int64_t next_ms = INT64_MAX;
    int64_t now_ms = clock_boot_ms();

    recipe_ref(&queue->recipe);
    for (size_t i = 0; i < 2; i++) {
        LIST_EACH (lists[i], at, after) {
            struct queue_take *take = LIST_ENTRY(at, struct queue_take, link);

            if (take->due_ms <= until_ms) {
                mark_take_done(take, code);
            } else if (take->due_ms < next_ms) {
                next_ms = take->due_ms;
            }
        }
    }
    recipe_timer_stop(&queue->take_due);
    if (next_ms < INT64_MAX) {
        recipe_timer_set(&queue->take_due,
                         next_ms > now_ms ? (int)(next_ms - now_ms) : 0);
    }
    run_take_callbacks(queue);
    queue_serve_pending_takes(queue);
    recipe_unref(&queue->recipe);
}

static void expire_overdue_takes(void *queue)
{
    expire_takes(queue, clock_boot_ms(), CORRAL_OPERATION_TIMEOUT);
}

void queue_fail_pending_takes(struct corral_queue *queue, int code)
{
    expire_takes(queue, INT64_MAX, code);
}

void queue_consumer_init(struct corral_queue *queue)
{
    list_init(&queue->takes_waiting);
    list_init(&queue->takes_locking);
    list_init(&queue->takes_done);
    queue->view = (struct queue_view){.recipe = &queue->recipe,
                                      .entries_path = queue->entries,
                                      .taken_path = queue->taken,
                                      .refreshed = on_view_refreshed};
    recipe_timer_init(&queue->take_due, &queue->recipe, expire_overdue_takes);
    recipe_timer_init(&queue->take_poll, &queue->recipe, on_poll_timer);
}

void queue_consumer_handle_disconnect(struct corral_queue *queue)
{
    queue_view_unsubscribe(&queue->view);
    if (list_empty(&queue->takes_waiting)) {
        queue_view_release(&queue->view);
    }
}

static void handle_take(void *arg)
{
    struct queue_take *take = arg;
    struct corral_queue *queue = take->queue;
    int code = result_code_for_state(corral_state(queue->recipe.client));

    list_push_back(&queue->takes_waiting, &take->link);
    if (code != CORRAL_OK) {
        queue_fail_pending_takes(queue, code);
        return;
    }
    if (take->wait_ms >= 0) {
        take->due_ms = clock_boot_ms() +
                       recipe_timeout_ms(queue->recipe.client, take->wait_ms);
    }
    take->needs_refresh = true;
    queue->stale = true;
    expire_overdue_takes(queue);
}

int corral_queue_take(struct corral_queue *queue, int wait_ms,
                      corral_item_fn *done, void *arg)
{
    int code = recipe_check_session(queue);
    struct queue_take *take;

    if (done == NULL) {
        return reason_null_argument("done");
    }
    if (code != CORRAL_OK) {
        return code;
    }
    take = MEM_NEW(struct queue_take);
    take->queue = queue;
    take->wait_ms = wait_ms;
    take->due_ms = INT64_MAX;
    take->done = done;
    take->arg = arg;
    recipe_post_call(&queue->recipe, handle_take, take);
    return CORRAL_OK;
}

/* Returns an item to the queue if the thread that was waiting for it has been
 * canceled. */
static void return_unwanted_item(void *item)
{
    (void)corral_item_return(item, NULL, NULL);
}

static void on_blocking_take_done(void *waiter, int code,
                                  struct corral_item *item)
{
    waiter_complete_with_value(waiter, code, item, return_unwanted_item);
}

int corral_queue_take_wait(struct corral_queue *queue, int wait_ms,
                           struct corral_item **item)
{
    struct waiter *waiting;
    void *value;
    int code = waiter_begin(&waiting, recipe_client(queue), false);

    if (item != NULL) {
        *item = NULL;
    } else {
        code = reason_null_argument("item");
    }
    if (code == CORRAL_OK) {
        code =
            corral_queue_take(queue, wait_ms, on_blocking_take_done, waiting);
    }
    code = waiter_wait_and_release(waiting, code, item == NULL ? NULL : &value);
    if (item != NULL) {
        *item = value;
    }
    return code;
}

/* ---- shutdown and lock results ------------------------------------------- */

void queue_consumer_shutdown(struct corral_queue *queue)
{
    recipe_timer_stop(&queue->take_due);
    recipe_timer_stop(&queue->take_poll);
    queue_view_reset(&queue->view);
    queue->position = CONSUMER_IDLE;
    corral_claim_destroy(queue->claim);
    queue->claim = NULL;
    queue_fail_pending_takes(queue, CORRAL_CLOSING);
}

void queue_consumer_deinit(struct corral_queue *queue)
{
    queue_view_reset(&queue->view);
    corral_claim_destroy(queue->claim);
}

void queue_take_handle_lock_result(struct queue_take *take, int code,
                                   bool no_parent)
{
    struct corral_queue *queue = take->queue;

    if (code != CORRAL_NODE_EXISTS && code != CORRAL_NO_NODE) {
        take->item = code == CORRAL_OK ? take->item : NULL;
        recipe_ref(&queue->recipe);
        mark_take_done(take, code);
        run_take_callbacks(queue);
        queue_serve_pending_takes(queue);
        recipe_unref(&queue->recipe);
        return;
    }
    take->item = NULL;
    list_remove(&take->link);
    list_push_front(&queue->takes_waiting, &take->link);
    take->needs_refresh = true;
    queue->stale = true;
    if (no_parent) {
        queue_create_parents(queue);
    } else {
        queue_serve_pending_takes(queue);
    }
}
