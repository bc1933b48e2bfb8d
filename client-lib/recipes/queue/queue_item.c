/* Implements one item of a queue, from the attempt to lock it until it is
 * finished or returned. An item is locked by creating an ephemeral lock znode
 * of the same name under `taken`.
 *
 * A successor's lock znode has the same name, so every write either follows a
 * read of the lock znode or checks its czxid. After an interruption, the item
 * reads that znode again, and queue_item_advance() then continues the current
 * step. When the session is presumed lost, a pending finish or return fails,
 * and the item cleans up in the background. */
#include "client-lib/recipes/queue/queue_item.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "client-lib/recipes/common/owned_delete.h"
#include "client-lib/recipes/queue/queue_attempts.h"
#include "client-lib/recipes/queue/queue_backoff.h"
#include "client-lib/recipes/queue/queue_batch.h"

/* The times after which a held item watches its lock znode and its entry, so
 * that short jobs do not pay for the watches. */
enum { LOCK_WATCH_DELAY_MS = 50, ENTRY_WATCH_DELAY_MS = 250 };

/* ---- releasing ----------------------------------------------------------- */

static void stop_item(void *recipe)
{
    struct corral_item *item = recipe;

    item->batch = NULL;
    retry_stop(&item->writer.pending);
    retry_stop(&item->reading);
    recipe_unwatch(&item->lock_watch);
    recipe_unwatch(&item->entry_watch);
    recipe_timer_stop(&item->timer);
    recipe_timer_stop(&item->lock_timer);
    list_remove(&item->link);
}

void queue_item_notify(struct corral_item *item, int code)
{
    struct queue_take *take = item->take;
    corral_code_fn *done = item->done;

    item->take = NULL;
    item->done = NULL;
    if (take != NULL) {
        struct queue_lock_result result = item->lock_result;

        result.code = code;
        item->queue->handle_lock_result(take, &result);
    } else if (done != NULL) {
        done(item->arg, code);
    }
}

void queue_item_mark_unsettled(struct corral_item *item)
{
    item->queue->unsettled_items += !item->unsettled;
    item->unsettled = true;
}

void queue_item_destroy(struct corral_item *item, int code)
{
    stop_item(item);
    recipe_destroy(item);
    queue_item_notify(item, code);
    if (item->unsettled && --item->queue->unsettled_items == 0) {
        item->queue->restart_takes(item->queue);
    }
}

static void on_unlocked(void *arg, int code)
{
    struct corral_item *item = arg;

    item->unlocking = false;
    if (item->step == ITEM_RELEASE) {
        queue_item_destroy(item, code);
    }
    recipe_unref(&item->recipe);
}

/* Starts at most one deletion at a time, because a second deletion could remove
 * the lock znode of a successor. */
static void unlock(struct corral_item *item)
{
    struct owned_node lock_node = {.path = item->lock_node,
                                   .id = item->id,
                                   .czxid =
                                       item->unwatched ? item->lock_czxid : 0,
                                   .unwatched = item->unwatched};

    if (!item->unlocking) {
        item->unlocking = true;
        recipe_ref(&item->recipe);
        owned_node_remove(item->recipe.client, &lock_node,
                          queue_item_is_verified(item), on_unlocked, item);
    }
}

void queue_item_discard(struct corral_item *item)
{
    item->step = ITEM_RELEASE;
    stop_item(item);
    queue_backoff_dismiss(item);
    /* A verified deletion is sent before the requests of any later take. */
    if (!queue_item_is_verified(item)) {
        queue_item_mark_unsettled(item);
    }
    unlock(item);
}

void queue_item_abandon(struct corral_item *item, int code)
{
    struct reason reason = reason_save();

    queue_item_discard(item);
    reason_restore(&reason);
    queue_item_notify(item, code);
}

/* Gives up an entry that cannot be read. The take either skips it or fails. */
static void abandon_unreadable(struct corral_item *item, int code)
{
    bool skips = queue_skip_unreadable(item, code);

    (item->locked ? queue_item_abandon
                  : queue_item_destroy)(item, skips ? CORRAL_NO_NODE : code);
    if (skips) {
        queue_report_failed_item(item, code);
    }
}

/* ---- reading ------------------------------------------------------------- */

static int send_read(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct corral_item *item = arg;

    return corral_get(item->recipe.client, item->path, NULL, done, done_arg);
}

int queue_item_send_exists(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct corral_item *item = arg;

    return corral_exists(item->recipe.client, item->path, NULL, done, done_arg);
}

static void on_entry_data(void *arg, const struct corral_result *result)
{
    struct corral_item *item = arg;

    item->entry = result_copy(result);
    if (result->code == CORRAL_OK) {
        item->counters = (struct entry_counters){
            .version = result->stat->version,
            .steps = (uint32_t)result->stat->cversion / 2,
            .untouched = result->stat->pzxid == result->stat->czxid};
    }
    queue_item_advance(item);
}

void queue_item_forget_entry(struct corral_item *item)
{
    corral_result_free(item->entry);
    item->entry = NULL;
}

void queue_item_read_entry(struct corral_item *item)
{
    queue_item_forget_entry(item);
    retry_start(&item->reading, &item->recipe, send_read, on_entry_data, item);
}

bool queue_item_is_entry_gone(const struct corral_item *item,
                              const struct corral_result *result)
{
    return result->code == CORRAL_NO_NODE ||
           (result->code == CORRAL_OK && result->stat->czxid != item->czxid);
}

static void record_lock_czxid(struct corral_item *item,
                              const struct corral_stat *stat)
{
    bool usable = stat != NULL && client_can_replay(item->recipe.client);

    atomic_store(&item->lock_czxid, usable ? stat->czxid : 0);
}

/* Checks that the lock znode still contains this item's ID. While the client
 * was disconnected, the znode may have been deleted and re-created by another
 * client. */
static void on_lock_node_data(void *arg, const struct corral_result *lock_node)
{
    struct corral_item *item = arg;
    bool ours = lock_node->code == CORRAL_OK &&
                lock_node->data_len == RECIPE_ID_SIZE - 1 &&
                memcmp(lock_node->data, item->id, RECIPE_ID_SIZE - 1) == 0;

    if (ours) {
        record_lock_czxid(item, lock_node->stat);
    }
    if (!ours) {
        atomic_store(&item->loss, lock_node->code == CORRAL_OK
                                      ? CORRAL_NO_NODE
                                      : lock_node->code);
        atomic_store(&item->locked, false);
    } else if (item->step == ITEM_FIND) {
        atomic_store(&item->loss, CORRAL_OK);
        atomic_store(&item->locked, true);
        item->step = ITEM_READ;
    }
    atomic_store(&item->unwatched, false);
    atomic_store(&item->unverified, false);
    recipe_ref(&item->recipe);
    queue_item_advance(item);
    recipe_unref(&item->recipe);
}

static void watch_lock_node(void *recipe)
{
    struct corral_item *item = recipe;

    recipe_watch(&item->lock_watch, item->recipe.client, RECIPE_GET,
                 item->lock_node, on_lock_node_data, item);
}

void queue_item_verify_lock(struct corral_item *item)
{
    atomic_store(&item->unverified, true);
    recipe_timer_stop(&item->lock_timer);
    if (corral_state(item->recipe.client) == CORRAL_STATE_CONNECTED) {
        (void)corral_sync(item->recipe.client, item->lock_node, NULL, NULL);
        watch_lock_node(item);
    }
}

/* ---- locking ------------------------------------------------------------- */

static bool uses_ticket(const struct corral_item *item)
{
    return item->ticket != NULL && item->lock_result.ticket_code == CORRAL_OK;
}

static size_t make_lock_ops(struct corral_item *item,
                            struct corral_op ops[QUEUE_ITEM_OPS_MAX])
{
    ops[0] = (struct corral_op){
        .type = CORRAL_OP_CHECK, .path = item->path, .version = -1};
    ops[1] = (struct corral_op){.type = CORRAL_OP_CREATE,
                                .path = item->lock_node,
                                .data = item->id,
                                .len = RECIPE_ID_SIZE - 1,
                                .create.kind = CORRAL_EPHEMERAL};
    ops[2] = (struct corral_op){
        .type = CORRAL_OP_DELETE, .path = item->ticket, .version = -1};
    return uses_ticket(item) ? 3 : 2;
}

static int send_lock(void *arg, corral_done_fn *done, void *done_arg)
{
    struct corral_item *item = arg;
    struct corral_op ops[QUEUE_ITEM_OPS_MAX];
    size_t count = make_lock_ops(item, ops);

    return corral_multi(item->recipe.client, ops, count, done, done_arg);
}

/* Returns true if the multi may succeed without the deletion of the ticket.
 * Servers exempt only the first two operations from quotas and full disks. */
static bool failed_because_of_ticket(const struct corral_result *result)
{
    return result->code == CORRAL_QUOTA_EXCEEDED ||
           (result->code != CORRAL_OK && result->parts_count == 3 &&
            result->parts[0].code == CORRAL_OK &&
            result->parts[1].code == CORRAL_OK);
}

/* Handles the check that follows QUOTA_EXCEEDED. Only the lock of an existing
 * entry is exempt from a full disk, so a consumer also gets that error if
 * another consumer has finished the item first. */
static void on_refused_entry(void *item, const struct corral_result *result)
{
    if (result->code == CORRAL_OK) {
        reason_set(REASON_NO_SPACE);
    }
    queue_item_destroy(item, result->code == CORRAL_OK ? CORRAL_QUOTA_EXCEEDED
                                                       : result->code);
}

/* Delays the watch if the finish can check the czxid of the lock znode instead.
 * The writes that record attempts have no such check. */
static void start_lock_watch(struct corral_item *item)
{
    if (item->lock_czxid != 0 && item->queue->options.max_attempts == 0) {
        atomic_store(&item->unwatched, true);
        recipe_timer_set(&item->lock_timer, LOCK_WATCH_DELAY_MS);
    } else {
        watch_lock_node(item);
    }
}

static void on_lock_reply(void *arg, enum write_outcome outcome,
                          const struct corral_result *result)
{
    struct corral_item *item = arg;
    int code = result->code;

    if (outcome == WRITE_INTERRUPTED) {
        item->step = ITEM_FIND;
        queue_item_verify_lock(item);
    } else if (uses_ticket(item) && failed_because_of_ticket(result)) {
        item->lock_result.ticket_code = code;
        retry_write(&item->writer, WRITE_VERIFIED, send_lock, on_lock_reply,
                    item);
    } else if (code == CORRAL_OK) {
        record_lock_czxid(item, result->parts_count > 1 ? result->parts[1].stat
                                                        : NULL);
        atomic_store(&item->locked, true);
        item->step = ITEM_READ;
        start_lock_watch(item);
        queue_item_advance(item);
    } else if (code == CORRAL_QUOTA_EXCEEDED) {
        retry_stop(&item->reading);
        retry_start(&item->reading, &item->recipe, queue_item_send_exists,
                    on_refused_entry, item);
    } else if (outcome == WRITE_UNCERTAIN && !recipe_session_ended(code)) {
        queue_item_abandon(item, code);
    } else if (result->parts_count > 0 &&
               result->parts[0].code == CORRAL_NO_AUTH) {
        abandon_unreadable(item, code);
    } else {
        item->lock_result.no_parent = code == CORRAL_NO_NODE &&
                                      result->parts_count > 0 &&
                                      result->parts[0].code == CORRAL_OK;
        queue_item_destroy(item, code);
    }
}

static void start_locking(struct corral_item *item)
{
    item->step = ITEM_LOCK;
    atomic_store(&item->loss, CORRAL_OK);
    recipe_unwatch(&item->lock_watch);
    retry_write(&item->writer, WRITE_VERIFIED, send_lock, on_lock_reply, item);
    /* Only a read that follows the lock is valid. */
    retry_stop(&item->reading);
    queue_item_read_entry(item);
}

void queue_items_try_lock(struct corral_item *const *items, size_t count)
{
    static const struct queue_batch_type type = {.make_ops = make_lock_ops,
                                                 .on_reply = on_lock_reply,
                                                 .send_alone = start_locking};

    queue_batch_write(&type, items, count);
    for (size_t i = 0; i < count; i++) {
        if (items[i]->batch != NULL) {
            queue_item_read_entry(items[i]);
        }
    }
}

/* ---- delivering ---------------------------------------------------------- */

static void on_entry_stat(void *arg, const struct corral_result *result)
{
    struct corral_item *item = arg;

    if (queue_item_is_entry_gone(item, result)) {
        atomic_store(&item->loss, CORRAL_NO_NODE);
        recipe_unwatch(&item->entry_watch);
    }
}

static void watch_entry(struct corral_item *item)
{
    recipe_watch(&item->entry_watch, item->recipe.client, RECIPE_EXISTS,
                 item->path, on_entry_stat, item);
    recipe_watch_disable_polling(item->entry_watch);
}

/* Starts an attempt if the item may run now, and returns true in that case. */
static bool start_attempt(struct corral_item *item)
{
    enum admission admission;

    if (queue_attempts_used(item) >= item->queue->options.max_attempts) {
        queue_backoff_dismiss(item);
        item->step = ITEM_MOVE;
        queue_item_continue_move(item);
        return false;
    }
    admission = queue_backoff_admit(item);
    if (admission == ADMISSION_GRANTED) {
        queue_attempts_open(item);
    } else if (admission == ADMISSION_REFUSED) {
        queue_item_abandon(item, CORRAL_NODE_EXISTS);
    } else if (item->take->last_attempt) {
        reason_set(queue_backoff_pause_reason(item->queue));
        queue_item_abandon(item, CORRAL_OPERATION_TIMEOUT);
    }
    return admission == ADMISSION_GRANTED;
}

/* Counts the attempt as the last step of a take, so that a lost race uses no
 * attempt. */
static void count_and_deliver(struct corral_item *item)
{
    item->czxid = item->entry->stat->czxid;
    if (item->queue->options.max_attempts > 0 && item->attempt == 0 &&
        !start_attempt(item)) {
        return;
    }
    if (item->attempt > 0 && !queue_attempts_are_recorded(item)) {
        queue_item_record(item);
    } else {
        item->step = ITEM_HELD;
        recipe_timer_set(&item->timer, ENTRY_WATCH_DELAY_MS);
        queue_item_notify(item, CORRAL_OK);
    }
}

static void continue_take(struct corral_item *item)
{
    if (!item->locked && item->loss != CORRAL_NO_NODE) {
        queue_item_abandon(item, item->loss);
    } else if (item->step == ITEM_FIND) {
        start_locking(item);
    } else if (!item->locked) {
        queue_item_destroy(item, CORRAL_NODE_EXISTS);
    } else if (item->entry == NULL) {
        queue_item_read_entry(item);
    } else if (item->entry->code != CORRAL_OK) {
        abandon_unreadable(item, item->entry->code);
    } else if (!recipe_session_is_lost(item->recipe.client)) {
        /* Otherwise, the take continues when the session is confirmed. */
        count_and_deliver(item);
    }
}

/* ---- lifecycle ----------------------------------------------------------- */

void queue_item_advance(struct corral_item *item)
{
    if (item->writer.pending != NULL || item->batch != NULL ||
        item->reading != NULL || item->unverified) {
        return;
    }
    if (item->step == ITEM_FIND || item->step == ITEM_READ) {
        continue_take(item);
    } else if (item->step == ITEM_FINISH) {
        queue_item_continue_finish(item);
    } else if (item->step == ITEM_RECORD) {
        queue_item_continue_record(item);
    } else if (item->step == ITEM_MOVE ||
               (item->step == ITEM_PARKED && !item->locked)) {
        queue_item_continue_move(item);
    }
}

static void on_timer(void *recipe)
{
    struct corral_item *item = recipe;

    if (item->step == ITEM_PARKED) {
        item->step = ITEM_MOVE;
        queue_item_advance(item);
    } else if (item->step == ITEM_DELAY) {
        queue_item_put_back(item);
    } else if (item->step == ITEM_HELD) {
        watch_entry(item);
    }
}

/* An item that has not been delivered is unaffected, because nobody relies on
 * its lock yet. A held item keeps its lock znode, so that its job is not
 * repeated if the session survives. */
void queue_item_handle_lost_session(struct corral_item *item)
{
    if (item->step == ITEM_HELD) {
        if (item->loss == CORRAL_OK) {
            atomic_store(&item->loss, CORRAL_LOST);
        }
    } else if (item->step == ITEM_FINISH) {
        atomic_store(&item->loss, CORRAL_LOST);
        reason_set(REASON_NO_SERVER);
        queue_item_notify(item, CORRAL_CONNECTION_LOSS);
    } else if (item->take == NULL) {
        if (item->step == ITEM_DELAY) {
            queue_item_put_back(item);
        }
        queue_item_notify(item, recipe_set_lost_error(CORRAL_LOST));
    }
}

static void handle_ended_session(struct corral_item *item, int code)
{
    item->session_ended = true;
    if (item->step == ITEM_DELAY) {
        queue_backoff_end_delay(item);
    }
    if (item->loss == CORRAL_OK) {
        atomic_store(&item->loss, code);
    }
    atomic_store(&item->locked, false);
    if (item->step == ITEM_HELD || item->step == ITEM_RELEASE) {
        stop_item(item);
    } else if (item->take != NULL) {
        queue_item_destroy(item, CORRAL_NO_NODE);
    } else {
        queue_item_destroy(item, code == CORRAL_SESSION_EXPIRED
                                     ? recipe_set_lost_error(code)
                                     : code);
    }
}

static void on_session_expired(void *item)
{
    handle_ended_session(item, CORRAL_SESSION_EXPIRED);
}

static void on_session_state(void *recipe, enum corral_state state)
{
    struct corral_item *item = recipe;
    int code = result_code_for_state(state);

    if (code != CORRAL_OK) {
        handle_ended_session(item, code);
        return;
    }
    if (item->step == ITEM_RELEASE) {
        queue_item_mark_unsettled(item);
    } else if (item->step != ITEM_LOCK && !item->session_ended) {
        queue_item_verify_lock(item);
    }
    if (state == CORRAL_STATE_LOST) {
        queue_item_handle_lost_session(item);
    }
}

static void on_interrupted(void *recipe)
{
    struct corral_item *item = recipe;

    if (item->step == ITEM_DELAY && item->disposal == DISPOSE_RETURN_BLOCKING) {
        queue_item_put_back(item);
    }
}

static void end_item(void *recipe)
{
    struct corral_item *item = recipe;

    /* A guarded multi destroys the item that it has finished in ITEM_HELD. */
    if (item->step == ITEM_HELD || item->step == ITEM_FINISH) {
        queue_backoff_count_finish(item->queue);
    }
    queue_backoff_dismiss(item);
    stop_item(item);
}

static void item_free(void *recipe)
{
    struct corral_item *item = recipe;

    stop_item(recipe);
    mem_free(item->path);
    mem_free(item->lock_node);
    mem_free(item->ticket);
    corral_result_free(item->entry);
    corral_result_free(item->acl);
    recipe_unref(&item->queue->recipe);
    mem_free(item);
}

void queue_item_create(struct queue_take *take, const char *name)
{
    static const struct recipe_type type = {.state = on_session_state,
                                            .expired = on_session_expired,
                                            .interrupted = on_interrupted,
                                            .end = end_item,
                                            .free = item_free};
    struct corral_item *item = MEM_NEW(struct corral_item);

    item->take = take;
    item->path = recipe_join_path(take->queue->entries, name);
    item->lock_node = recipe_join_path(take->queue->taken, name);
    if (take->ticket != NULL) {
        item->ticket = mem_copy_text(take->ticket->path);
    }
    item->queue = take->queue;
    item->writer.client = recipe_ref(&take->queue->recipe)->client;
    item->writer.recipe = &item->recipe;
    list_init(&item->link);
    recipe_timer_init(&item->timer, &item->recipe, on_timer);
    recipe_timer_init(&item->lock_timer, &item->recipe, watch_lock_node);
    (void)snprintf(item->id, sizeof(item->id), "%016" PRIx64 "%016" PRIx64,
                   item->queue->lock_id[0], item->queue->lock_id[1]++);
    recipe_init(&item->recipe, take->queue->recipe.client, &type);
    take->item = item;
}

void queue_item_detach(struct corral_item *item)
{
    item->take = NULL;
    item->disposal = DISPOSE_RELEASE;
    queue_backoff_dismiss(item);
    queue_item_put_back(item);
}

void queue_item_resume(struct corral_item *item)
{
    recipe_ref(&item->recipe);
    queue_item_advance(item);
    recipe_unref(&item->recipe);
}

/* ---- calls from the application ------------------------------------------ */

static void handle_item_return(void *arg)
{
    struct corral_item *item = arg;
    int delay_ms = queue_backoff_count_return(item);

    recipe_timer_stop(&item->timer);
    recipe_unwatch(&item->entry_watch);
    queue_backoff_dismiss(item);
    if (item->disposal == DISPOSE_FAIL && !item->locked) {
        queue_item_abandon(item, recipe_set_lost_error(item->loss));
    } else if (delay_ms > 0) {
        item->step = ITEM_DELAY;
        list_push_back(&item->queue->delayed_items, &item->link);
        recipe_timer_set(&item->timer, delay_ms);
        if (queue_backoff_pause_reason(item->queue) != NULL) {
            item->queue->restart_takes(item->queue); /* gives up the tickets */
        }
    } else {
        queue_item_put_back(item);
    }
    if (recipe_session_is_lost(item->recipe.client)) {
        queue_item_handle_lost_session(item);
    }
}

int queue_item_dispose(struct corral_item *item, enum item_disposal disposal,
                       corral_code_fn *done, void *arg)
{
    int code = recipe_check_handle(item);

    if (code != CORRAL_OK) {
        return code;
    }
    item->disposal = disposal;
    item->done = done;
    item->arg = arg;
    if (disposal == DISPOSE_FINISH) {
        queue_item_post_finish(item);
    } else {
        recipe_post_call(&item->recipe, handle_item_return, item);
    }
    return CORRAL_OK;
}
