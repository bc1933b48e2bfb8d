/* Implements the steps of an item that is not finished: recording its attempts,
 * putting it back, and moving it to the queue of failed items. */
#include "client-lib/recipes/queue/queue_attempts.h"
#include "client-lib/recipes/queue/queue_backoff.h"

enum { MOVE_PAUSE_FIRST_MS = 250, MOVE_PAUSE_DOUBLINGS_MAX = 7 };

/* ---- failed items -------------------------------------------------------- */

/* Lets the pending take continue, or the pending return succeed. Only
 * corral_item_fail() receives the result of the move. */
static void notify_after_move(struct corral_item *item, int code)
{
    if (item->disposal != DISPOSE_FAIL) {
        code = item->take != NULL ? CORRAL_NO_NODE : CORRAL_OK;
    }
    queue_item_notify(item, code);
}

static void complete_move(struct corral_item *item, bool moved)
{
    queue_item_discard(item);
    if (moved) {
        queue_report_failed_item(item, CORRAL_OK);
    }
    notify_after_move(item, moved ? CORRAL_OK
                                  : recipe_set_lost_error(CORRAL_NO_NODE));
}

/* Keeps an item that cannot be moved locked, so that the rest of the queue can
 * drain. Never repeats an oversized request, which can close the connection. */
static void park(struct corral_item *item, int code)
{
    int doublings = item->failed_moves;

    if (item->queue->recipe.ended || recipe_session_ended(code)) {
        bool reports = item->take != NULL || item->disposal == DISPOSE_FAIL;

        queue_item_abandon(item, reports ? code : CORRAL_OK);
        return;
    }
    item->step = ITEM_PARKED;
    item->failed_moves += doublings < MOVE_PAUSE_DOUBLINGS_MAX;
    queue_item_forget_entry(item);
    if (code != CORRAL_CONNECTION_LOSS && code != CORRAL_BAD_ARGUMENTS &&
        code != CORRAL_MARSHALLING_ERROR) {
        recipe_timer_set(&item->timer, MOVE_PAUSE_FIRST_MS << doublings);
    }
    if (list_empty(&item->link)) {
        list_push_back(&item->queue->parked_items, &item->link);
        queue_report_failed_item(item, code);
        notify_after_move(item, code);
    }
}

static void on_moved(void *arg, enum write_outcome outcome,
                     const struct corral_result *result)
{
    struct corral_item *item = arg;

    if (outcome == WRITE_INTERRUPTED || result->code == CORRAL_BAD_VERSION) {
        queue_item_forget_entry(item);
        queue_item_verify_lock(item);
    } else if (result->code == CORRAL_OK || result->code == CORRAL_NO_NODE) {
        complete_move(item, result->code == CORRAL_OK);
    } else {
        park(item, result->code);
    }
}

void queue_item_continue_move(struct corral_item *item)
{
    if (!item->locked) {
        complete_move(item, false);
    } else if (item->entry == NULL) {
        queue_item_read_entry(item);
    } else if (queue_item_is_entry_gone(item, item->entry)) {
        complete_move(item, item->writer.in_doubt);
    } else if (item->entry->code != CORRAL_OK) {
        park(item, item->entry->code);
    } else {
        queue_attempts_move(item, on_moved);
    }
}

/* ---- recording attempts -------------------------------------------------- */

static void on_recorded(void *arg, enum write_outcome outcome,
                        const struct corral_result *result)
{
    struct corral_item *item = arg;
    int code = result->code;

    if (outcome == WRITE_INTERRUPTED) {
        queue_item_forget_entry(item);
        queue_item_verify_lock(item);
    } else if (code == CORRAL_BAD_VERSION) {
        queue_item_read_entry(item);
    } else if (code == CORRAL_NO_NODE || recipe_session_ended(code)) {
        if (item->take != NULL) {
            queue_item_abandon(item, code);
        } else {
            queue_item_discard(item);
        }
    } else {
        queue_attempts_handle_reply(item, code == CORRAL_OK);
        queue_item_advance(item);
    }
}

void queue_item_record(struct corral_item *item)
{
    queue_attempts_write(item, on_recorded);
}

void queue_item_continue_record(struct corral_item *item)
{
    if (item->attempt_open && queue_attempts_are_recorded(item)) {
        queue_attempts_close(item, item->disposal != DISPOSE_RELEASE);
    }
    if (!item->locked || item->loss == CORRAL_NO_NODE ||
        queue_attempts_are_recorded(item) ||
        (item->entry != NULL &&
         (item->entry->code != CORRAL_OK ||
          queue_item_is_entry_gone(item, item->entry)))) {
        queue_item_discard(item);
    } else if (item->entry == NULL) {
        queue_item_read_entry(item);
    } else {
        queue_item_record(item);
    }
}

void queue_item_reset_writer(struct corral_item *item)
{
    item->writer = (struct retry_writer){.client = item->recipe.client,
                                         .recipe = &item->recipe};
}

void queue_item_put_back(struct corral_item *item)
{
    if (item->step == ITEM_DELAY) {
        recipe_timer_stop(&item->timer);
        queue_backoff_end_delay(item);
    }
    if (item->locked && (item->disposal == DISPOSE_FAIL ||
                         (item->disposal != DISPOSE_RELEASE &&
                          queue_attempts_are_exhausted(item)))) {
        queue_item_reset_writer(item);
        item->step = ITEM_MOVE;
        queue_item_forget_entry(item);
        if (item->unwatched) {
            queue_item_verify_lock(item);
        }
        queue_item_advance(item);
    } else if (item->locked && item->attempt_open) {
        item->step = ITEM_RECORD;
        queue_item_mark_unsettled(item);
        queue_item_advance(item);
    } else {
        queue_item_discard(item);
    }
}

void queue_release_kept_items(struct corral_queue *queue)
{
    LIST_EACH (&queue->delayed_items, at, after) {
        queue_item_put_back(LIST_ENTRY(at, struct corral_item, link));
    }
    LIST_EACH (&queue->parked_items, at, after) {
        queue_item_discard(LIST_ENTRY(at, struct corral_item, link));
    }
}
