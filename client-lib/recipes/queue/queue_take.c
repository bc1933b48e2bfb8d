/* Finds entries for the pending take calls of a queue.
 *
 * The takes of one handle are served in order, and several can be in progress
 * at once. A take is served only by a refresh of the view (queue_view.h) that
 * started after the call, so that it sees the items that other clients have put
 * or returned before the call. Concurrent takes share one refresh, and lock
 * their entries in batches (queue_batch.h).
 *
 * A consumer without competition locks the first free entry. Once it has lost a
 * race or has to wait, it uses tickets (queue_tickets.h). Only the consumer
 * with the first ticket watches the entries, so that a put wakes one process
 * rather than all of them. Each other consumer watches the ticket ahead of its
 * own, and also polls the entries, because the consumers ahead of it may be
 * suspended processes.
 *
 * A take does not fail at its deadline, but makes a *last attempt*, in which it
 * accepts any free entry regardless of the tickets. It times out only if a
 * refresh after the deadline shows no free entry, and fails with
 * CONNECTION_LOSS if no server is available for that attempt. */
#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/recipe_support.h"
#include "client-lib/recipes/queue/queue.h"
#include "client-lib/recipes/queue/queue_backoff.h"
#include "client-lib/wait.h"

enum {
    /* Together with QUEUE_STALL_MS, this interval limits the time for which a
     * stalled consumer can delay an item to less than a second. */
    POLL_MS = 600,
    /* The number of takes for which a handle uses tickets after it has met
     * another consumer. */
    CONTENDED_TAKES = 8,
    /* The number of takes that one refresh serves, which is small enough for
       the refresh to read only the front of the queue. */
    TAKES_PER_REFRESH = 512,
    /* The time for which a take waits for a reply after its deadline. */
    LAST_REPLY_MS = 2000
};

/* Removes a take from its list. */
static void unlink_take(struct queue_take *take)
{
    take->queue->waiting_count -= take->is_waiting;
    take->is_waiting = false;
    list_remove(&take->link);
}

/* Adds an unlinked take to takes_waiting, in front of `next`. */
static void link_waiting_take(struct queue_take *take, struct list *next)
{
    take->queue->waiting_count++;
    take->is_waiting = true;
    list_push_back(next, &take->link);
}

/* Moves a take to takes_done with the result code. On failure, detaches any
 * item that is still being locked for it. */
static void mark_take_done(struct queue_take *take, int code)
{
    take->queue->contended_takes -= take->queue->contended_takes > 0;
    take->code = code;
    unlink_take(take);
    list_push_back(&take->queue->takes_done, &take->link);
    if (take->item != NULL && code != CORRAL_OK) {
        queue_item_detach(take->item);
        take->item = NULL;
    }
    if (take->ticket != NULL) {
        queue_ticket_release(take->ticket, CORRAL_OK);
        take->ticket = NULL;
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

/* ---- assigning entries to takes ------------------------------------------ */

/* Returns true if the rank of a ticket matches the view that has just been
 * refreshed. */
static bool has_current_rank(const struct queue_ticket *ticket)
{
    return ticket->ranked && (ticket->set->fresh || ticket->ahead == 0);
}

/* Returns true if respecting the tickets would leave a take in its last attempt
 * without one of the free entries. */
static bool must_overtake(const struct corral_queue *queue, size_t free_count)
{
    const struct queue_ticket *ticket =
        queue_tickets_next(&queue->tickets, NULL);
    size_t index = 0, ahead = 0;

    LIST_EACH (&queue->takes_waiting, at, after) {
        if (index == TAKES_PER_REFRESH && index <= free_count) {
            break; /* The next refresh serves the remaining takes. */
        }
        if (ticket != NULL) {
            ahead = has_current_rank(ticket) ? ticket->ahead : free_count;
            ticket = queue_tickets_next(&queue->tickets, ticket);
        }
        if (LIST_ENTRY(at, struct queue_take, link)->last_attempt &&
            index + ahead >= free_count) {
            return true;
        }
        index++;
    }
    return false;
}

static void assign_entry(struct queue_take *take, const char *name,
                         struct queue_ticket *ticket)
{
    unlink_take(take);
    list_push_back(&take->queue->takes_locking, &take->link);
    if (ticket != NULL && ticket->path != NULL) {
        ticket->in_use = true;
        take->ticket = ticket;
    }
    queue_item_create(take, name);
}

/* Handles a refresh that has left no free entry for the waiting takes. */
static void time_out_last_attempts(struct corral_queue *queue)
{
    LIST_EACH (&queue->takes_waiting, at, after) {
        struct queue_take *take = LIST_ENTRY(at, struct queue_take, link);

        if (take->last_attempt && !take->needs_refresh) {
            mark_take_done(take, CORRAL_OPERATION_TIMEOUT);
        }
    }
}

/* Creates an item for each take that the refresh covers, as far as the
 * free entries suffice, and returns the number of items. Skips an entry for
 * each ticket of another handle, unless `overtake` is true. */
static size_t assign_entries(struct corral_queue *queue, const char **names,
                             size_t free_count, bool overtake,
                             struct corral_item **items)
{
    struct queue_ticket *ticket = queue_tickets_next(&queue->tickets, NULL);
    size_t index = 0, ahead = 0;

    LIST_EACH (&queue->takes_waiting, at, after) {
        struct queue_take *take = LIST_ENTRY(at, struct queue_take, link);

        if (take->needs_refresh || index == TAKES_PER_REFRESH) {
            queue->stale = true;
            break;
        }
        if (index < free_count && ticket != NULL && !overtake) {
            if (!has_current_rank(ticket)) {
                /* A ticket that is being created causes a refresh later. */
                queue->stale = queue->stale || ticket->path != NULL;
                break;
            }
            ahead = ticket->ahead;
            if (ticket->approximate && index + ahead < free_count) {
                queue->stale = queue->tickets.needs_all = true;
                break;
            }
        }
        if (index + ahead >= free_count) {
            queue->saw_reserved_entry = index < free_count;
            /* An idle consumer must not be notified of every item. */
            queue_view_unsubscribe(&queue->view);
            time_out_last_attempts(queue);
            break;
        }
        assign_entry(take, names[index + ahead], ticket);
        items[index++] = take->item;
        if (ticket != NULL) {
            ticket = queue_tickets_next(&queue->tickets, ticket);
        }
    }
    return index;
}

static size_t count_wanted_entries(const void *recipe)
{
    const struct corral_queue *queue = recipe;

    return min_size(queue->waiting_count, TAKES_PER_REFRESH) +
           queue->tickets.other_count + queue->unreadable.count;
}

static void use_refreshed_view(struct corral_queue *queue)
{
    size_t wanted = count_wanted_entries(queue) - queue->unreadable.count;
    const char **names = MEM_ARRAY(const char *, wanted + 1);
    struct corral_item **items = MEM_ARRAY(struct corral_item *, wanted + 1);
    const char *name = NULL;
    size_t count = 0;

    while (count < wanted &&
           (name = queue_view_next(&queue->view, name)) != NULL) {
        if (!queue_set_contains(&queue->unreadable, name)) {
            names[count++] = name;
        }
    }
    if (count < QUEUE_SAMPLE_TICKETS) {
        queue->tickets.needs_all = false;
    }
    count = assign_entries(
        queue, names, count,
        queue_tickets_evict_stalled(&queue->tickets, names, count) ||
            queue_tickets_first_is_old(&queue->tickets) ||
            must_overtake(queue, count),
        items);
    queue_items_try_lock(items, count);
    mem_free(items);
    mem_free(names);
}

/* Runs the callbacks of the completed takes, and advances the other takes. */
static void complete_takes(struct corral_queue *queue)
{
    recipe_ref(&queue->recipe);
    /* Send the deletions first, so that the application's next request does not
     * find the tickets of its completed takes. */
    queue_tickets_shrink(&queue->tickets, queue->waiting_count);
    run_take_callbacks(queue);
    queue_serve_pending_takes(queue);
    recipe_unref(&queue->recipe);
}

static void on_view_refreshed(void *recipe, int code)
{
    struct corral_queue *queue = recipe;

    if (code == CORRAL_OK && queue->unsettled_items == 0 &&
        queue_backoff_pause_reason(queue) == NULL) {
        queue_forget_removed_entries(queue);
        use_refreshed_view(queue);
    }
    queue->tickets.fresh = false;
    if (code == CORRAL_OK || list_empty(&queue->takes_waiting)) {
        complete_takes(queue);
    } else if (code == CORRAL_NO_NODE) {
        queue->stale = true;
        queue_create_parents(queue);
    } else {
        queue_fail_pending_takes(queue, code);
    }
}

/* ---- refreshing and waiting ---------------------------------------------- */

static void on_synced(void *arg, const struct corral_result *result)
{
    (void)arg;
    (void)result;
}

static bool list_tickets(void *recipe, bool sample)
{
    struct corral_queue *queue = recipe;

    return queue_tickets_list(&queue->tickets, sample);
}

/* Reads the locks, the tickets and the entries in one round trip. */
static void refresh_view(struct corral_queue *queue)
{
    bool last_attempt = false;

    LIST_EACH (&queue->takes_waiting, at, after) {
        struct queue_take *take = LIST_ENTRY(at, struct queue_take, link);

        take->needs_refresh = false;
        last_attempt = last_attempt || take->last_attempt;
    }
    queue->stale = false;
    if (queue->contended_takes > 0) {
        (void)queue_tickets_grow(&queue->tickets, queue->waiting_count);
    }
    if (last_attempt) {
        /* A lagging server must not make the queue appear empty. */
        (void)corral_sync(queue->recipe.client, queue->path, on_synced, NULL);
    }
    queue_view_refresh(&queue->view, QUEUE_REFRESH_TAKE);
}

/* Sets the timer for the next poll. If an entry was reserved for another
 * consumer, polls early to find out whether that consumer is stalled. Early
 * polls alternate with regular polls, which limits their rate. */
static void schedule_poll(struct corral_queue *queue)
{
    bool early = queue->saw_reserved_entry && !queue->poll_is_early;

    queue->saw_reserved_entry = false;
    if (early || !queue->poll_is_set) {
        queue->poll_is_set = true;
        queue->poll_is_early = early;
        recipe_timer_set(&queue->take_poll, early ? QUEUE_STALL_MS : POLL_MS);
    }
}

static void stop_polling(struct corral_queue *queue)
{
    recipe_timer_stop(&queue->take_poll);
    queue->poll_is_set = queue->poll_is_early = false;
}

static void on_poll_timer(void *recipe)
{
    struct corral_queue *queue = recipe;

    queue->poll_is_set = false;
    /* The end of either activity schedules the next poll. */
    if (!queue->view.refreshing && queue->making == 0) {
        queue_view_refresh(&queue->view, QUEUE_REFRESH_POLL);
    }
}

/* Waits for an entry after a refresh that had none for the waiting takes. A
 * consumer that cannot get a ticket watches the entries directly. */
static void wait_for_entries(struct corral_queue *queue)
{
    bool grown = queue_tickets_grow(&queue->tickets, queue->waiting_count);
    const struct queue_ticket *first =
        queue_tickets_next(&queue->tickets, NULL);

    if (grown || (first != NULL && first->path != NULL && !first->ranked)) {
        refresh_view(queue);
    } else if (first != NULL && (!first->ranked || first->ahead > 0)) {
        if (first->ranked) {
            queue_tickets_watch_predecessor(first);
        }
        schedule_poll(queue);
    } else if (queue->view.mode != QUEUE_REFRESH_WATCH) {
        stop_polling(queue);
        queue_view_refresh(&queue->view, QUEUE_REFRESH_WATCH);
    } else if (!queue_view_is_watching(&queue->view)) {
        schedule_poll(queue);
    }
}

/* Stops looking for entries during a pause. Gives up the tickets, which would
 * reserve entries, and lets the takes in their last attempt time out. */
static void pause_takes(struct corral_queue *queue)
{
    queue->stale = true;
    stop_polling(queue);
    queue_view_release(&queue->view);
    queue_tickets_shrink(&queue->tickets, 0);
    LIST_EACH (&queue->takes_waiting, at, after) {
        struct queue_take *take = LIST_ENTRY(at, struct queue_take, link);

        if (take->last_attempt) {
            take->due_ms = 0;
            recipe_timer_set(&queue->take_due, 0);
        }
    }
}

void queue_serve_pending_takes(struct corral_queue *queue)
{
    if (queue->recipe.ended) {
        return;
    }
    if (list_empty(&queue->takes_waiting)) {
        stop_polling(queue);
        queue_view_release(&queue->view);
    } else if (queue_backoff_pause_reason(queue) != NULL) {
        pause_takes(queue);
    } else if (queue->view.refreshing || queue->making != 0 ||
               queue->unsettled_items > 0 ||
               recipe_session_is_lost(queue->recipe.client)) {
        return;
    } else if (queue->stale) {
        refresh_view(queue);
    } else {
        wait_for_entries(queue);
    }
}

static void on_tickets_changed(void *recipe)
{
    struct corral_queue *queue = recipe;

    queue->stale = true;
    queue_serve_pending_takes(queue);
}

/* ---- deadlines and failures ---------------------------------------------- */

static void request_refresh(struct queue_take *take)
{
    take->needs_refresh = true;
    take->queue->stale = true;
}

void queue_restart_takes(struct corral_queue *queue)
{
    LIST_EACH (&queue->takes_waiting, at, after) {
        request_refresh(LIST_ENTRY(at, struct queue_take, link));
    }
    if (!list_empty(&queue->takes_waiting)) {
        queue_serve_pending_takes(queue);
    }
}

/* Sets the time by which a last attempt needs another reply from the server, so
 * that a silent connection cannot keep a timed take waiting. */
static void await_reply(struct queue_take *take, int64_t since_ms)
{
    int64_t due_ms = since_ms + LAST_REPLY_MS;

    take->due_ms =
        take->wait_ms > 0 && due_ms < take->end_ms ? due_ms : take->end_ms;
}

/* Starts the last attempt of a take whose deadline has passed, or extends the
 * attempt if the server is replying. The attempt is limited to the session
 * timeout, because a client that has never had a session does not become LOST.
 * Only a take with a wait_ms of 0 waits for a connection. */
static void handle_deadline(struct queue_take *take, int64_t now_ms)
{
    struct corral *client = take->queue->recipe.client;
    const char *pause = queue_backoff_pause_reason(take->queue);

    if (pause != NULL &&
        (take->item == NULL ||
         (take->item == take->queue->isolated && !take->item->running))) {
        reason_set(pause);
        mark_take_done(take, CORRAL_OPERATION_TIMEOUT);
        return;
    }
    if (take->last_attempt) {
        await_reply(take, client_last_reply_ms(client));
    } else if (take->wait_ms == 0 ||
               corral_state(client) == CORRAL_STATE_CONNECTED) {
        take->last_attempt = true;
        take->end_ms = now_ms + recipe_timeout_ms(client, 0);
        await_reply(take, now_ms);
        if (take->item == NULL) {
            request_refresh(take);
        }
    }
    if (take->due_ms <= now_ms) {
        reason_set("no server has completed the take in time");
        mark_take_done(take, CORRAL_CONNECTION_LOSS);
    }
}

/* Handles the take's deadline if it has passed. Makes sure that the timer runs
 * by the take's next deadline. */
static void check_deadline(struct queue_take *take, int64_t now_ms)
{
    struct recipe_timer *timer = &take->queue->take_due;

    if (take->due_ms <= now_ms) {
        handle_deadline(take, now_ms);
    }
    if (take->due_ms > now_ms &&
        take->due_ms < (timer->due_ms < 0 ? INT64_MAX : timer->due_ms)) {
        recipe_timer_set(timer, (int)(take->due_ms - now_ms));
    }
}

static void check_deadlines(void *recipe)
{
    struct corral_queue *queue = recipe;
    struct list *lists[] = {&queue->takes_waiting, &queue->takes_locking};
    int64_t now_ms = clock_boot_ms();

    recipe_timer_stop(&queue->take_due);
    for (size_t i = 0; i < 2; i++) {
        LIST_EACH (lists[i], at, after) {
            check_deadline(LIST_ENTRY(at, struct queue_take, link), now_ms);
        }
    }
    complete_takes(queue);
}

void queue_fail_pending_takes(struct corral_queue *queue, int code)
{
    struct list *lists[] = {&queue->takes_waiting, &queue->takes_locking};
    bool renews =
        code == CORRAL_LOST && client_renews_session(queue->recipe.client);

    for (size_t i = 0; i < 2; i++) {
        LIST_EACH (lists[i], at, after) {
            struct queue_take *take = LIST_ENTRY(at, struct queue_take, link);

            if (!renews || take->wait_ms == 0) {
                mark_take_done(take, code);
            }
        }
    }
    check_deadlines(queue);
}

void queue_interrupt_takes(void *recipe)
{
    struct corral_queue *queue = recipe;
    struct list *lists[] = {&queue->takes_waiting, &queue->takes_locking};

    for (size_t i = 0; i < 2; i++) {
        LIST_EACH (lists[i], at, after) {
            struct queue_take *take = LIST_ENTRY(at, struct queue_take, link);

            if (take->blocking) {
                reason_set("");
                mark_take_done(take, CORRAL_INTERRUPTED);
            }
        }
    }
    check_deadlines(queue);
}

/* Continues the takes when a pause has ended or reached its limit. */
static void resume_takes(void *recipe)
{
    struct corral_queue *queue = recipe;

    if (queue->isolated != NULL && !queue->isolated->running) {
        queue_item_resume(queue->isolated);
    } else {
        queue->isolated = NULL;
        queue_restart_takes(queue);
    }
}

static void retry_unreadable_entries(void *recipe)
{
    struct corral_queue *queue = recipe;

    queue_set_clear(&queue->unreadable);
    queue_restart_takes(queue);
}

void queue_consumer_handle_disconnect(struct corral_queue *queue)
{
    queue_view_handle_disconnect(&queue->view);
    if (list_empty(&queue->takes_waiting)) {
        queue_view_release(&queue->view);
    }
    /* The refresh continues on the next server, which has not been synced. */
    LIST_EACH (&queue->takes_waiting, at, after) {
        struct queue_take *take = LIST_ENTRY(at, struct queue_take, link);

        if (take->last_attempt) {
            request_refresh(take);
        }
    }
}

/* ---- public functions ---------------------------------------------------- */

static void handle_take(void *arg)
{
    struct queue_take *take = arg;
    struct corral_queue *queue = take->queue;
    int code = queue_check_session(queue->recipe.client);
    int64_t now_ms = clock_boot_ms();
    bool is_last = --queue->posted_takes == 0;

    queue_backoff_note_take(take);
    link_waiting_take(take, &queue->takes_waiting);
    if (take->wait_ms >= 0) {
        take->due_ms = now_ms + take->wait_ms;
    }
    request_refresh(take);
    if (take->blocking && client_interrupted(queue->recipe.client)) {
        queue_interrupt_takes(queue);
    } else if (code != CORRAL_OK) {
        queue_fail_pending_takes(queue, code);
    } else {
        check_deadline(take, now_ms);
        /* Let the takes that were called together share their first refresh. */
        if (is_last || !take->is_waiting ||
            queue->waiting_count % TAKES_PER_REFRESH == 0) {
            complete_takes(queue);
        }
    }
}

static int start_take(struct corral_queue *queue, int wait_ms, bool blocking,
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
    take->blocking = blocking;
    take->thread = pthread_self();
    take->wait_ms = wait_ms;
    take->due_ms = INT64_MAX;
    take->done = done;
    take->arg = arg;
    queue->posted_takes++;
    code = recipe_post_paced_call(&queue->recipe, handle_take, take);
    if (code != CORRAL_OK) {
        queue->posted_takes--;
        mem_free(take);
    }
    return code;
}

int corral_queue_take(struct corral_queue *queue, int wait_ms,
                      corral_item_fn *done, void *arg)
{
    return start_take(queue, wait_ms, false, done, arg);
}

/* Returns an item to the queue if the thread that was waiting for it has been
 * canceled. */
static void return_unwanted_item(void *item)
{
    (void)queue_item_dispose(item, DISPOSE_RELEASE, NULL, NULL);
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
        code = start_take(queue, wait_ms, true, on_blocking_take_done, waiting);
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
    stop_polling(queue);
    queue_view_reset(&queue->view);
    recipe_timer_stop(&queue->unreadable_timer);
    recipe_timer_stop(&queue->resume_timer);
    queue_release_kept_items(queue);
    queue_fail_pending_takes(queue, CORRAL_CLOSING);
}

void queue_consumer_deinit(struct corral_queue *queue)
{
    mem_free(queue->local_attempts);
    mem_free(queue->holders);
    queue_set_clear(&queue->failing);
    queue_set_clear(&queue->unreadable);
    queue_view_reset(&queue->view);
}

/* Disposes of the ticket with which a take has tried to lock an entry. After a
 * lost race, the ticket keeps its position for the next attempt. */
static void settle_ticket(struct queue_take *take,
                          const struct queue_lock_result *result)
{
    struct queue_ticket *ticket = take->ticket;

    take->ticket = NULL;
    if (result->ticket_code != CORRAL_OK) {
        queue_ticket_release(ticket, result->ticket_code);
    } else if (result->code == CORRAL_OK) {
        queue_ticket_forget(ticket);
    } else {
        ticket->in_use = false;
    }
}

/* Handles the outcome of an attempt to lock an entry for a pending
 * corral_queue_take() call. If the code is OK, the call completes with its
 * item. NODE_EXISTS and NO_NODE mean that another client got the entry first or
 * that the `taken` znode is missing; the call then keeps waiting. Any other
 * code fails the call. */
static void handle_lock_result(struct queue_take *take,
                               const struct queue_lock_result *result)
{
    struct corral_queue *queue = take->queue;
    int code = result->code;

    if (take->ticket != NULL) {
        settle_ticket(take, result);
    }
    if (code != CORRAL_OK) {
        take->item = NULL;
    } else if (queue->tickets.other_count > 0) {
        queue->contended_takes = CONTENDED_TAKES;
    }
    if (code != CORRAL_NODE_EXISTS && code != CORRAL_NO_NODE) {
        mark_take_done(take, code);
        complete_takes(queue);
        return;
    }
    unlink_take(take);
    link_waiting_take(take, queue->takes_waiting.next);
    request_refresh(take);
    if (result->no_parent) {
        queue_create_parents(queue);
    } else {
        queue->contended_takes = CONTENDED_TAKES;
        queue_serve_pending_takes(queue);
    }
}

void queue_consumer_init(struct corral_queue *queue)
{
    queue->handle_lock_result = handle_lock_result;
    queue->restart_takes = queue_restart_takes;
    list_init(&queue->delayed_items);
    list_init(&queue->takes_waiting);
    list_init(&queue->takes_locking);
    list_init(&queue->takes_done);
    list_init(&queue->parked_items);
    queue->view = (struct queue_view){.recipe = &queue->recipe,
                                      .entries_path = queue->entries,
                                      .taken_path = queue->taken,
                                      .refreshed = on_view_refreshed,
                                      .count_wanted = count_wanted_entries,
                                      .list_tickets = list_tickets};
    queue_tickets_init(&queue->tickets, &queue->recipe, queue->waiting_path,
                       on_tickets_changed);
    recipe_timer_init(&queue->take_due, &queue->recipe, check_deadlines);
    recipe_timer_init(&queue->take_poll, &queue->recipe, on_poll_timer);
    recipe_timer_init(&queue->resume_timer, &queue->recipe, resume_takes);
    recipe_timer_init(&queue->unreadable_timer, &queue->recipe,
                      retry_unreadable_entries);
}
