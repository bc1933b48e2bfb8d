/* Finds entries for the pending take calls of a queue.
 *
 * The takes of one handle are served in order, and several can be in progress
 * at once. A consumer that finds no entry joins a wait queue. Only the first
 * consumer in the wait queue watches the entries, so that a put wakes one
 * process rather than all of them. The other consumers list the entries on
 * arrival and then every POLL_MS, because the first consumer may be a suspended
 * process. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/text.h"
#include "client-lib/recipes/queue.h"
#include "client-lib/recipes/queue_order.h"
#include "client-lib/wait.h"

enum { POLL_MS = 1000 };

/* Assigns the available entries to the waiting corral_queue_take() calls, and
 * starts locking those entries. */
static void assign_entries(struct corral_queue *queue)
{
    while (!list_empty(&queue->takes_waiting) &&
           queue->available_at < queue->available_count) {
        struct queue_take *take =
            LIST_ENTRY(queue->takes_waiting.next, struct queue_take, link);
        const char *name = queue->available[queue->available_at++];

        list_remove(&take->link);
        list_push_back(&queue->takes_locking, &take->link);
        queue_item_try_lock(take, name);
    }
}

static void clear_available_entries(struct corral_queue *queue)
{
    mem_free(queue->available);
    queue->available = NULL;
    queue->available_count = 0;
    queue->available_at = 0;
}

static void handle_listing_error(struct corral_queue *queue, int code)
{
    queue->listing = false;
    if (code == CORRAL_NO_NODE) {
        queue->stale = true;
        queue_create_parents(queue);
    } else {
        queue_fail_pending_takes(queue, code);
    }
}

static int compare_entries(const void *a, const void *b)
{
    return queue_compare_entries(*(const char *const *)a,
                                 *(const char *const *)b);
}

/* Builds the sorted list of available entries, which are those that have no
 * lock znode under `taken`. */
static void compute_available_entries(struct corral_queue *queue,
                                      const struct corral_result *taken)
{
    const struct corral_result *entries = queue->entries_list;
    const char **locks = MEM_ARRAY(const char *, taken->names_count + 1);

    for (size_t i = 0; i < taken->names_count; i++) {
        locks[i] = taken->names[i];
    }
    qsort(locks, taken->names_count, sizeof(char *), text_compare_elements);
    clear_available_entries(queue);
    queue->available = MEM_ARRAY(const char *, entries->names_count + 1);
    for (size_t i = 0; i < entries->names_count; i++) {
        const char *name = entries->names[i];

        if (queue_is_entry(name) &&
            bsearch(&name, locks, taken->names_count, sizeof(char *),
                    text_compare_elements) == NULL) {
            queue->available[queue->available_count++] = name;
        }
    }
    qsort(queue->available, queue->available_count, sizeof(char *),
          compare_entries);
    mem_free(locks);
}

/* Lists the children of path. The first consumer in the wait queue also sets a
 * watch, so that answer is called again after each change. */
static void list_children(struct corral_queue *queue,
                          struct recipe_watch **slot, const char *path,
                          corral_done_fn *answer)
{
    (queue->position == CONSUMER_FIRST ? recipe_watch : recipe_read)(
        slot, queue->recipe.client, RECIPE_CHILDREN, path, answer, queue);
}

static void on_locks_listed(void *arg, const struct corral_result *result)
{
    struct corral_queue *queue = arg;

    if (result->code != CORRAL_OK) {
        handle_listing_error(queue, result->code);
    } else if (recipe_watch_has_result(queue->entries_read)) {
        compute_available_entries(queue, result);
        queue->listing = false;
        queue_serve_pending_takes(queue);
    }
}

static void on_entries_listed(void *arg, const struct corral_result *result)
{
    struct corral_queue *queue = arg;

    if (result->code != CORRAL_OK) {
        handle_listing_error(queue, result->code);
        return;
    }
    clear_available_entries(queue);
    corral_result_free(queue->entries_list);
    queue->entries_list = result_copy(result);
    if (result->names_count > 0) {
        list_children(queue, &queue->taken_read, queue->taken, on_locks_listed);
    } else {
        queue->listing = false;
        queue_serve_pending_takes(queue);
    }
}

static void stop_reads(struct corral_queue *queue)
{
    recipe_unwatch(&queue->entries_read);
    recipe_unwatch(&queue->taken_read);
    clear_available_entries(queue);
    corral_result_free(queue->entries_list);
    queue->entries_list = NULL;
    queue->listing = false;
}

static void list_entries(struct corral_queue *queue)
{
    stop_reads(queue);
    queue->stale = false;
    queue->listing = true;
    list_children(queue, &queue->entries_read, queue->entries,
                  on_entries_listed);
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

/* Joins the wait queue of consumers, if necessary, and polls the entries while
 * waiting. */
static void join_wait_queue(struct corral_queue *queue)
{
    struct corral_claim_options options = {.kind = CORRAL_LOCK,
                                           .changed = on_wait_queue_change,
                                           .changed_arg = queue};

    if (queue->position == CONSUMER_WAITING) {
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
    stop_reads(queue);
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
    assign_entries(queue);
    if (list_empty(&queue->takes_waiting)) {
        leave_wait_queue(queue);
    } else if (!queue->listing && queue->stale) {
        list_entries(queue);
    } else if (!queue->listing) {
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

    if (queue->position == CONSUMER_WAITING) {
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
    recipe_timer_init(&queue->take_due, &queue->recipe, expire_overdue_takes);
    recipe_timer_init(&queue->take_poll, &queue->recipe, on_poll_timer);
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
    /* List the entries again, because another client may have put or returned
     * an item with a higher priority. */
    clear_available_entries(queue);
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
    stop_reads(queue);
    queue->position = CONSUMER_IDLE;
    corral_claim_destroy(queue->claim);
    queue->claim = NULL;
    queue_fail_pending_takes(queue, CORRAL_CLOSING);
}

void queue_consumer_deinit(struct corral_queue *queue)
{
    stop_reads(queue);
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
    if (no_parent) {
        clear_available_entries(queue);
        queue->stale = true;
        queue_create_parents(queue);
    } else {
        queue->stale |= queue->available_at == queue->available_count;
        queue_serve_pending_takes(queue);
    }
}
