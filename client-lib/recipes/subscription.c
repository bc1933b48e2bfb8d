/* Runs a change feed subscription on a client. It sends the feed's history
 * queries when the server signals new changes or a bookmark is due, and
 * delivers the resulting events to the application.
 *
 * Threads. The client's thread owns the feed, except while the feed is "lent"
 * to the application, which is the case while the subscription is paused and
 * while corral_follow_next() is consuming events. Replies and notifications
 * that arrive during that time are recorded in struct corral_follower, and
 * processed by the next call of advance_subscription(). */
#include <errno.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/portable.h"
#include "client-lib/history/feed.h"
#include "client-lib/history/history.h"
#include "client-lib/reason.h"
#include "client-lib/recipes/common/common.h"
#include "client-lib/sized.h"
#include "proto/history.h"

SIZED_ASSERT_NO_PADDING(struct corral_follow_options, wait_ms);

enum {
    BOOKMARK_MS = 15000,
    /* The maximum interval between bookmark events. Each bookmark sends a
     * history query, which also renews the server's change notifications before
     * they expire. */
    BOOKMARK_MAX_MS = 30000,
    /* the polling interval if the server sends no change notifications */
    POLL_MS = 250,
};
_Static_assert(BOOKMARK_MAX_MS < ZK_HISTORY_WATCH_MS,
               "bookmarks must be more frequent than the watch timeout");

struct corral_follower {
    struct recipe recipe;
    struct corral_follow_options options; /* a copy, with id set to NULL */
    char *path;
    struct feed *feed; /* NULL after corral_follow_continue() has taken it */

    /* The following fields are used only on the client's thread. */
    struct history_listener bell;
    struct recipe_timer pause, bookmark_timer;
    /* A page that has not been passed to the feed yet. */
    struct corral_page *answer;
    bool started, in_flight, synced;
    /* True if a sync must precede the next query, so that a lagging server
     * catches up with the server that was used before. A server omits the
     * changes of znodes that are unreadable in its current state, so a lagging
     * server could omit changes without reporting those znodes as removed. */
    bool must_sync;
    bool answered; /* A server has sent a page. */
    bool watched;  /* the server will send a notification of new changes */
    bool notified, interrupted, bookmark_due;
    int tries;

    /* The following fields are protected by the recipe's mutex. */
    pthread_cond_t changed;
    bool lent;
    /* The event that corral_follow_next() must return before reading more
     * events from the feed. */
    const struct corral_feed_event *first;
    /* The END event; its code is OK until the feed ends. */
    struct corral_feed_event end;
    char *reason; /* owns the string that end.reason points to */
};

static void advance_subscription(struct corral_follower *subscriber);

static bool has_ended(const struct corral_follower *subscriber)
{
    return subscriber->recipe.ended || subscriber->end.code != CORRAL_OK;
}

/* Unregisters the subscriber's change listener and stops its timers. */
static void stop_notifications(void *recipe)
{
    struct corral_follower *subscriber = recipe;

    list_remove(&subscriber->bell.link);
    recipe_timer_stop(&subscriber->pause);
    recipe_timer_stop(&subscriber->bookmark_timer);
}

/* Terminates the subscription with an END event. The caller must hold a
 * reference. The client's thread does not access the feed afterward. */
static void end_subscription(struct corral_follower *subscriber, int code,
                             const char *reason)
{
    stop_notifications(subscriber);
    recipe_lock(&subscriber->recipe);
    subscriber->reason = mem_copy_text(reason);
    subscriber->end = (struct corral_feed_event){
        .type = CORRAL_FEED_END, .code = code, .reason = subscriber->reason};
    (void)pthread_cond_broadcast(&subscriber->changed);
    recipe_unlock(&subscriber->recipe);
    if (subscriber->options.fn != NULL) {
        (void)subscriber->options.fn(subscriber->options.arg, &subscriber->end);
    }
}

/* ---- queries ------------------------------------------------------------- */

static void on_page(void *arg, const struct corral_page *page)
{
    struct corral_follower *subscriber = arg;

    subscriber->in_flight = false;
    subscriber->answer = corral_page_keep(page);
    advance_subscription(subscriber);
    recipe_unref(&subscriber->recipe);
}

static void schedule_retry(struct corral_follower *subscriber)
{
    subscriber->interrupted = true;
    recipe_timer_set(&subscriber->pause,
                     1 + recipe_backoff_ms(subscriber->tries++));
}

static void on_synced(void *arg, const struct corral_result *result)
{
    struct corral_follower *subscriber = arg;

    subscriber->in_flight = false;
    subscriber->synced = result->code == CORRAL_OK;
    if (subscriber->must_sync &&
        (subscriber->synced || result->code == CORRAL_NOT_READ_ONLY)) {
        subscriber->must_sync = false;
    } else if (!subscriber->synced && !has_ended(subscriber)) {
        schedule_retry(subscriber);
    }
    advance_subscription(subscriber);
    recipe_unref(&subscriber->recipe);
}

/* Handles the return code of sending a request: records the request as in
 * flight, schedules a retry, or terminates the subscription. */
static void handle_send_result(struct corral_follower *subscriber, int code)
{
    if (code == CORRAL_OK) {
        subscriber->in_flight = true;
        recipe_ref(&subscriber->recipe);
    } else if (recipe_may_retry(code)) {
        schedule_retry(subscriber);
    } else {
        end_subscription(subscriber, code, corral_reason());
    }
}

/* Sends the feed's next query, or a sync if one is required first. */
static void send_next_query(struct corral_follower *subscriber)
{
    struct corral_history_options options;
    const char *path = feed_next_query(subscriber->feed, &options);
    struct history_subscription subscription =
        feed_subscription(subscriber->feed);

    if (subscriber->must_sync) {
        handle_send_result(subscriber, corral_sync(subscriber->recipe.client,
                                                   "/", on_synced, subscriber));
        return;
    }
    options.wait_ms = subscriber->options.wait_ms;
    subscriber->notified = false;
    handle_send_result(subscriber,
                       client_history_query(subscriber->recipe.client, path,
                                            &options, &subscription, on_page,
                                            subscriber));
}

/* Passes a page to the feed. If the feed cannot use the page, syncs, retries or
 * terminates the subscription. */
static void handle_page(struct corral_follower *subscriber,
                        const struct corral_page *page)
{
    struct credential_tags names = {0}, full;

    client_history_credential_tags(subscriber->recipe.client, &names, &full);
    if (page->code == CORRAL_OK &&
        !feed_try_set_credentials(subscriber->feed, page, &names, &full)) {
        end_subscription(subscriber, CORRAL_HISTORY_UNKNOWN,
                         "the cursor was issued for different credentials, so "
                         "resuming from it could skip changes");
        return;
    }
    switch (feed_handle_page(subscriber->feed, page)) {
        case FEED_ACCEPTED:
            subscriber->tries = 0;
            subscriber->answered = true;
            subscriber->watched = (page->notes & ZK_HISTORY_WATCHING) != 0;
            return;
        /* The cursor is ahead of the server. A new session may be connected to
         * a lagging server, so sync once before giving up. */
        case FEED_AHEAD:
            if (subscriber->synced) {
                end_subscription(subscriber, CORRAL_HISTORY_UNKNOWN,
                                 "the starting zxid is later than the "
                                 "ensemble's latest transaction");
            } else {
                handle_send_result(subscriber,
                                   corral_sync(subscriber->recipe.client, "/",
                                               on_synced, subscriber));
            }
            return;
        case FEED_FOREIGN:
            end_subscription(subscriber, CORRAL_HISTORY_UNKNOWN,
                             "the zxid belongs to a different ensemble");
            return;
        case FEED_LOST:
            end_subscription(subscriber, CORRAL_HISTORY_UNKNOWN,
                             "the ensemble has lost the transaction that the "
                             "cursor refers to");
            return;
        case FEED_UNVERIFIABLE:
            end_subscription(subscriber, CORRAL_HISTORY_UNKNOWN,
                             "the cursor is too old to check that it was "
                             "issued for the same password");
            return;
        case FEED_REFUSED:
            if (recipe_may_retry(page->code) &&
                (page->code != CORRAL_OPERATION_TIMEOUT ||
                 subscriber->options.wait_ms <= 0)) {
                schedule_retry(subscriber);
            } else {
                end_subscription(subscriber, page->code, page->reason);
            }
            return;
    }
}

/* ---- event delivery ------------------------------------------------------ */

/* Transfers ownership of the change feed from the client's thread to the
 * application, and wakes any thread that is waiting in corral_follow_next(). */
static void lend_feed_to_app(struct corral_follower *subscriber,
                             const struct corral_feed_event *first)
{
    recipe_lock(&subscriber->recipe);
    subscriber->lent = true;
    subscriber->first = first;
    (void)pthread_cond_broadcast(&subscriber->changed);
    recipe_unlock(&subscriber->recipe);
}

static bool app_owns_feed(struct corral_follower *subscriber)
{
    bool lent;

    recipe_lock(&subscriber->recipe);
    lent = subscriber->lent;
    recipe_unlock(&subscriber->recipe);
    return lent;
}

/* Delivers the feed's buffered events. Returns true if all were delivered and
 * the client's thread still owns the feed. */
static bool deliver_events(struct corral_follower *subscriber)
{
    corral_feed_fn *fn = subscriber->options.fn;
    const struct corral_feed_event *event;

    while (!has_ended(subscriber) &&
           (event = feed_next(subscriber->feed)) != NULL) {
        if (fn == NULL || !fn(subscriber->options.arg, event)) {
            lend_feed_to_app(subscriber, fn == NULL ? event : NULL);
            return false;
        }
    }
    return !has_ended(subscriber);
}

/* Advances the subscription: processes any received page, delivers its events,
 * and sends the next query if needed. The caller must hold a reference. */
static void advance_subscription(struct corral_follower *subscriber)
{
    struct corral_page *answer = subscriber->answer;

    if (has_ended(subscriber) || app_owns_feed(subscriber)) {
        return;
    }
    if (answer != NULL) {
        subscriber->answer = NULL;
        handle_page(subscriber, answer);
        corral_page_free(answer);
        if (has_ended(subscriber)) {
            return;
        }
    }
    if (subscriber->interrupted) {
        feed_request_stale_event(subscriber->feed);
    }
    if (subscriber->bookmark_due) {
        feed_request_bookmark(subscriber->feed);
    }
    subscriber->interrupted = subscriber->bookmark_due = false;
    if (!deliver_events(subscriber) || subscriber->in_flight ||
        subscriber->pause.due_ms >= 0) {
        return;
    }
    if (!feed_is_at_end(subscriber->feed) || subscriber->notified) {
        send_next_query(subscriber);
    } else if (!subscriber->watched) {
        recipe_timer_set(&subscriber->pause, POLL_MS);
    }
}

static void take_feed_back_from_app(void *arg)
{
    struct corral_follower *subscriber = arg;

    recipe_lock(&subscriber->recipe);
    subscriber->lent = false;
    recipe_unlock(&subscriber->recipe);
    advance_subscription(subscriber);
}

static void check_for_changes(void *arg)
{
    struct corral_follower *subscriber = arg;

    subscriber->notified = true;
    advance_subscription(subscriber);
}

/* Handles a change notification from the server. Defers the work, because the
 * client is iterating over its listeners, and an application callback could
 * modify that list. */
static void on_change_notification(void *arg)
{
    struct corral_follower *subscriber = arg;

    recipe_post_call(&subscriber->recipe, check_for_changes, subscriber);
}

static void on_bookmark_timer(void *arg)
{
    struct corral_follower *subscriber = arg;

    subscriber->bookmark_due = true;
    recipe_timer_set(&subscriber->bookmark_timer, subscriber->options.mark_ms);
    advance_subscription(subscriber);
}

/* ---- lifecycle ----------------------------------------------------------- */

static void on_session_state(void *recipe, enum corral_state state)
{
    struct corral_follower *subscriber = recipe;
    int code = result_code_for_state(state);

    if (!subscriber->started || has_ended(subscriber)) {
        return;
    }
    if (code != CORRAL_OK) {
        end_subscription(subscriber, code, "");
        return;
    }
    if (state == CORRAL_STATE_CONNECTED || state == CORRAL_STATE_READ_ONLY) {
        recipe_timer_stop(&subscriber->pause);
    } else {
        subscriber->interrupted = true;
        subscriber->must_sync = subscriber->answered || subscriber->must_sync;
    }
    check_for_changes(subscriber);
}

static void wake_waiting_thread(void *recipe)
{
    struct corral_follower *subscriber = recipe;

    recipe_lock(&subscriber->recipe);
    (void)pthread_cond_broadcast(&subscriber->changed);
    recipe_unlock(&subscriber->recipe);
}

static void start_subscription(void *arg)
{
    struct corral_follower *subscriber = arg;
    int code = result_code_for_state(corral_state(subscriber->recipe.client));

    subscriber->started = true;
    if (code != CORRAL_OK) {
        end_subscription(subscriber, code, "");
        return;
    }
    client_history_add_listener(subscriber->recipe.client, &subscriber->bell);
    recipe_timer_set(&subscriber->bookmark_timer, subscriber->options.mark_ms);
    check_for_changes(subscriber);
}

static void subscriber_free(void *recipe)
{
    struct corral_follower *subscriber = recipe;

    (void)pthread_cond_destroy(&subscriber->changed);
    corral_page_free(subscriber->answer);
    feed_destroy(subscriber->feed);
    mem_free(subscriber->reason);
    mem_free(subscriber->path);
    mem_free(subscriber);
}

static int check_client(const struct corral *client, const char *path)
{
    int code = recipe_check_client_path(client, path);

    return code == CORRAL_OK ? client_history_check_reply_limit(client) : code;
}

/* Creates and starts a subscriber, which takes ownership of feed. */
static void create_subscriber(struct corral *client, const char *path,
                              const struct corral_follow_options *options,
                              struct feed *feed, bool resumes,
                              struct corral_follower **subscriber)
{
    static const struct recipe_type type = {.state = on_session_state,
                                            .interrupted = wake_waiting_thread,
                                            .end = stop_notifications,
                                            .free = subscriber_free};
    struct corral_follower *made = MEM_NEW(struct corral_follower);

    made->options = *options;
    made->options.id = NULL;
    made->path = mem_copy_text(path);
    made->feed = feed;
    made->must_sync = resumes;
    /* Mark the subscription as interrupted, so that a feed taken over from an
     * earlier subscription reports that it is no longer up to date (a STALE
     * event). */
    made->interrupted = true;
    made->bell = (struct history_listener){
        .path = made->path, .fn = on_change_notification, .arg = made};
    list_init(&made->bell.link);
    CHECK(portable_cond_init_monotonic(&made->changed) == 0);
    recipe_timer_init(&made->pause, &made->recipe, check_for_changes);
    recipe_timer_init(&made->bookmark_timer, &made->recipe, on_bookmark_timer);
    recipe_init(&made->recipe, client, &type);
    *subscriber = made;
    recipe_post_call(&made->recipe, start_subscription, made);
}

static int check_options(const struct corral_follow_options *options)
{
    if (options->id != NULL && !feed_is_cursor(options->id)) {
        return reason_bad_arguments(
            "invalid cursor: expected the ID of a change feed event");
    }
    if (options->id != NULL && options->moment != CORRAL_AT_NOW) {
        return reason_bad_arguments(
            "the options `id` and `moment` are mutually exclusive");
    }
    if (options->mark_ms < 0 || options->mark_ms > BOOKMARK_MAX_MS ||
        (options->wait_ms < 0 && options->wait_ms != CORRAL_WAIT_FOREVER)) {
        return reason_bad_arguments(
            "mark_ms must be from 0 to %d, and wait_ms must not be negative "
            "unless it is CORRAL_WAIT_FOREVER",
            BOOKMARK_MAX_MS);
    }
    return client_history_validate_time(options->moment, options->at);
}

int corral_follow_sized(struct corral *client, const char *path,
                        const struct corral_follow_options *given,
                        struct corral_follower **subscriber, size_t size)
{
    struct corral_follow_options options = {.id = NULL};
    int code = given == NULL
                   ? CORRAL_OK
                   : sized_copy(&options, sizeof(options), given, size);

    if (subscriber == NULL) {
        return reason_null_argument("follower");
    }
    *subscriber = NULL;
    if (code == CORRAL_OK) {
        code = check_options(&options);
    }
    if (code == CORRAL_OK) {
        code = check_client(client, path);
    }
    if (code != CORRAL_OK) {
        return code;
    }
    if (options.mark_ms == 0) {
        options.mark_ms = BOOKMARK_MS;
    }
    create_subscriber(client, path, &options, feed_create(path, &options),
                      options.id != NULL, subscriber);
    return CORRAL_OK;
}

void corral_follow_stop(struct corral_follower *subscriber)
{
    recipe_destroy(subscriber);
}

void corral_follow_resume(struct corral_follower *subscriber)
{
    if (recipe_check_handle(subscriber) == CORRAL_OK &&
        subscriber->options.fn != NULL) {
        recipe_post_call(&subscriber->recipe, take_feed_back_from_app,
                         subscriber);
    }
}

static void on_advance_posted(void *subscriber)
{
    advance_subscription(subscriber);
}

/* Returns the next event for corral_follow_next(), or NULL if there is none
 * yet. Hands the feed back to the client's thread once its events are consumed.
 * Must be called with the recipe's mutex held. */
static const struct corral_feed_event *
pop_event(struct corral_follower *subscriber)
{
    const struct corral_feed_event *event = subscriber->first;
    bool ended = subscriber->end.code != CORRAL_OK;

    subscriber->first = NULL;
    if (event == NULL && subscriber->lent && subscriber->feed != NULL) {
        event = feed_next(subscriber->feed);
    }
    if (event == NULL && subscriber->lent) {
        subscriber->lent = false;
        if (!ended) {
            recipe_post_call_locked(&subscriber->recipe, on_advance_posted,
                                    subscriber);
        }
    }
    return event == NULL && ended ? &subscriber->end : event;
}

/* Waits up to wait_ms for the next event. Must be called with the recipe's
 * mutex held. */
static int wait_for_event(struct corral_follower *subscriber, int wait_ms,
                          const struct corral_feed_event **event)
{
    struct recipe *recipe = &subscriber->recipe;
    struct timespec until = clock_deadline_after(wait_ms < 0 ? 0 : wait_ms);
    int code = CORRAL_OK;

    while (code == CORRAL_OK && (*event = pop_event(subscriber)) == NULL) {
        if (wait_ms != 0 && corral_on_thread(recipe->client)) {
            code = CORRAL_WOULD_DEADLOCK;
        } else if (wait_ms != 0 && client_interrupted(recipe->client)) {
            code = CORRAL_INTERRUPTED;
        } else if (wait_ms < 0) {
            (void)pthread_cond_wait(&subscriber->changed, &recipe->mutex);
        } else if (wait_ms == 0 ||
                   pthread_cond_timedwait(&subscriber->changed, &recipe->mutex,
                                          &until) == ETIMEDOUT) {
            code = CORRAL_OPERATION_TIMEOUT;
        }
    }
    return code;
}

static void unlock_subscriber(void *subscriber)
{
    recipe_unlock(subscriber);
}

int corral_follow_next(struct corral_follower *subscriber, int wait_ms,
                       const struct corral_feed_event **event)
{
    volatile int code = recipe_check_handle(subscriber);

    if (event == NULL) {
        return reason_null_argument("event");
    }
    *event = NULL;
    if (code != CORRAL_OK) {
        return code;
    }
    if (subscriber->options.fn != NULL) {
        return reason_bad_arguments(
            "cannot wait for events on a subscription that has a callback");
    }
    reason_set("");
    recipe_lock(&subscriber->recipe);
    pthread_cleanup_push(unlock_subscriber, subscriber);
    code = wait_for_event(subscriber, wait_ms, event);
    pthread_cleanup_pop(1);
    return code;
}

int corral_follow_continue(struct corral *client, struct corral_follower *ended,
                           struct corral_follower **subscriber)
{
    struct feed *feed = NULL;
    int code = recipe_check_handle(ended);

    if (subscriber == NULL) {
        return reason_null_argument("follower");
    }
    *subscriber = NULL;
    if (code == CORRAL_OK) {
        code = check_client(client, ended->path);
    }
    if (code != CORRAL_OK) {
        return code;
    }
    recipe_lock(&ended->recipe);
    if (ended->end.code != CORRAL_OK && ended->first == NULL) {
        feed = ended->feed;
        ended->feed = NULL;
    }
    recipe_unlock(&ended->recipe);
    if (feed == NULL) {
        return CORRAL_INVALID_STATE;
    }
    create_subscriber(client, ended->path, &ended->options, feed, true,
                      subscriber);
    return CORRAL_OK;
}
