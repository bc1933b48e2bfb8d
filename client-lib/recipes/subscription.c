/* Runs a change feed subscription on a client. It sends the feed's history
 * queries when the server signals new changes or a bookmark is due, and
 * delivers the resulting events to the application.
 *
 * Threads. The client's thread owns the feed, except while the feed is "lent"
 * to the application, which is the case while the subscription is paused and
 * while corral_follow_next() is consuming events. Replies and notifications
 * that arrive during that time are recorded in struct corral_follower, and
 * processed by the next call of step(). */
#include <errno.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/portable.h"
#include "client-lib/history/feed.h"
#include "client-lib/history/history.h"
#include "client-lib/reason.h"
#include "client-lib/recipes/common.h"
#include "client-lib/sized.h"
#include "proto/history.h"

SIZED_IS_FULL(struct corral_follow_options, wait_ms);

enum {
    MARK_MS = 15000,
    /* The maximum bookmark interval. The query for each bookmark renews the
     * server's watch, which would otherwise expire. */
    MARK_MAX_MS = 30000,
    POLL_MS = 250, /* used if the server sends no notifications */
    CREDENTIALS_MAX = 32,
};
_Static_assert(MARK_MAX_MS < ZK_HISTORY_WATCH_MS, "the watch must not end");

struct corral_follower {
    struct recipe recipe;
    struct corral_follow_options options; /* a copy, with id set to NULL */
    char *path;
    struct feed *feed; /* NULL after corral_follow_continue() has taken it */

    /* The following fields are used only on the client's thread. */
    struct history_bell bell;
    struct recipe_timer pause, mark;
    /* A page that has not been passed to the feed yet. */
    struct corral_page *answer;
    bool started, asking, synced;
    /* True if a sync must precede the next query. A server omits the changes of
     * znodes that are unreadable in its current state. A server that lags
     * behind the previous server would omit those changes without reporting the
     * znodes as removed, so it must catch up first. */
    bool must_sync;
    bool answered; /* A server has sent a page. */
    bool watched;  /* the server will send a notification of new changes */
    bool rung, broke, mark_due;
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

static void step(struct corral_follower *follower);

static bool is_over(const struct corral_follower *follower)
{
    return follower->recipe.ended || follower->end.code != CORRAL_OK;
}

/* Unregisters the subscriber's change listener and stops its timers. */
static void let_go(void *recipe)
{
    struct corral_follower *follower = recipe;

    list_remove(&follower->bell.link);
    recipe_timer_stop(&follower->pause);
    recipe_timer_stop(&follower->mark);
}

/* Terminates the subscription with an END event. The caller must hold a
 * reference. The client's thread does not access the feed afterward. */
static void finish(struct corral_follower *follower, int code,
                   const char *reason)
{
    let_go(follower);
    recipe_lock(&follower->recipe);
    follower->reason = mem_copy_text(reason);
    follower->end = (struct corral_feed_event){
        .type = CORRAL_FEED_END, .code = code, .reason = follower->reason};
    (void)pthread_cond_broadcast(&follower->changed);
    recipe_unlock(&follower->recipe);
    if (follower->options.fn != NULL) {
        (void)follower->options.fn(follower->options.arg, &follower->end);
    }
}

/* ---- queries ------------------------------------------------------------- */

static void on_page(void *arg, const struct corral_page *page)
{
    struct corral_follower *follower = arg;

    follower->asking = false;
    follower->answer = corral_page_keep(page);
    step(follower);
    recipe_unref(&follower->recipe);
}

static void try_again(struct corral_follower *follower)
{
    follower->broke = true;
    recipe_timer_set(&follower->pause, 1 + recipe_pause_ms(follower->tries++));
}

static void on_synced(void *arg, const struct corral_result *result)
{
    struct corral_follower *follower = arg;

    follower->asking = false;
    follower->synced = result->code == CORRAL_OK;
    if (follower->must_sync &&
        (follower->synced || result->code == CORRAL_NOT_READ_ONLY)) {
        follower->must_sync = false;
    } else if (!follower->synced && !is_over(follower)) {
        try_again(follower);
    }
    step(follower);
    recipe_unref(&follower->recipe);
}

/* Handles the return code of sending a request: records the request as in
 * flight, schedules a retry, or terminates the subscription. */
static void asked(struct corral_follower *follower, int code)
{
    if (code == CORRAL_OK) {
        follower->asking = true;
        recipe_ref(&follower->recipe);
    } else if (recipe_may_retry(code)) {
        try_again(follower);
    } else {
        finish(follower, code, corral_reason());
    }
}

/* Sends the feed's next query, or a sync if one is required first. */
static void ask(struct corral_follower *follower)
{
    struct corral_history_options options;
    const char *path = feed_question(follower->feed, &options);

    if (follower->must_sync) {
        asked(follower,
              corral_sync(follower->recipe.client, "/", on_synced, follower));
        return;
    }
    options.wait_ms = follower->options.wait_ms;
    follower->rung = false;
    asked(follower, client_history_ask(follower->recipe.client, path, &options,
                                       on_page, follower));
}

/* Passes a page to the feed. If the feed cannot use the page, syncs, retries or
 * terminates the subscription. */
static void take_answer(struct corral_follower *follower,
                        const struct corral_page *page)
{
    uint16_t tags[CREDENTIALS_MAX];
    size_t count = client_history_credentials(follower->recipe.client, tags,
                                              CREDENTIALS_MAX);

    if (page->code == CORRAL_OK &&
        !feed_use_credentials(follower->feed, tags, count)) {
        finish(follower, CORRAL_HISTORY_UNKNOWN,
               "the cursor was issued for other credentials, and changes could "
               "be missed without them");
        return;
    }
    switch (feed_take(follower->feed, page)) {
        case FEED_TAKEN:
            follower->tries = 0;
            follower->answered = true;
            follower->watched = (page->notes & ZK_HISTORY_WATCHING) != 0;
            return;
        /* The cursor is ahead of the server. A new session may be connected to
         * a lagging server, so sync once before giving up. */
        case FEED_AHEAD:
            if (follower->synced) {
                finish(follower, CORRAL_HISTORY_UNKNOWN,
                       "the ensemble has not come to this zxid");
            } else {
                asked(follower, corral_sync(follower->recipe.client, "/",
                                            on_synced, follower));
            }
            return;
        case FEED_REFUSED:
            if (recipe_may_retry(page->code) &&
                (page->code != CORRAL_OPERATION_TIMEOUT ||
                 follower->options.wait_ms == 0)) {
                try_again(follower);
            } else {
                finish(follower, page->code, page->reason);
            }
            return;
    }
}

/* ---- event delivery ------------------------------------------------------ */

/* Hands the feed over to the application, and wakes corral_follow_next(). */
static void lend(struct corral_follower *follower,
                 const struct corral_feed_event *first)
{
    recipe_lock(&follower->recipe);
    follower->lent = true;
    follower->first = first;
    (void)pthread_cond_broadcast(&follower->changed);
    recipe_unlock(&follower->recipe);
}

static bool is_lent(struct corral_follower *follower)
{
    bool lent;

    recipe_lock(&follower->recipe);
    lent = follower->lent;
    recipe_unlock(&follower->recipe);
    return lent;
}

/* Delivers the feed's buffered events. Returns true if all were delivered and
 * the client's thread still owns the feed. */
static bool deliver(struct corral_follower *follower)
{
    corral_feed_fn *fn = follower->options.fn;
    const struct corral_feed_event *event;

    while (!is_over(follower) && (event = feed_next(follower->feed)) != NULL) {
        if (fn == NULL || !fn(follower->options.arg, event)) {
            lend(follower, fn == NULL ? event : NULL);
            return false;
        }
    }
    return !is_over(follower);
}

/* Advances the subscription: processes any received page, delivers its events,
 * and sends the next query if needed. The caller must hold a reference. */
static void step(struct corral_follower *follower)
{
    struct corral_page *answer = follower->answer;

    if (is_over(follower) || is_lent(follower)) {
        return;
    }
    if (answer != NULL) {
        follower->answer = NULL;
        take_answer(follower, answer);
        corral_page_free(answer);
        if (is_over(follower)) {
            return;
        }
    }
    if (follower->broke) {
        feed_want_stale(follower->feed);
    }
    if (follower->mark_due) {
        feed_want_mark(follower->feed);
    }
    follower->broke = follower->mark_due = false;
    if (!deliver(follower) || follower->asking || follower->pause.due_ms >= 0) {
        return;
    }
    if (!feed_is_at_end(follower->feed) || follower->rung) {
        ask(follower);
    } else if (!follower->watched) {
        recipe_timer_set(&follower->pause, POLL_MS);
    }
}

static void take_back(void *arg)
{
    struct corral_follower *follower = arg;

    recipe_lock(&follower->recipe);
    follower->lent = false;
    recipe_unlock(&follower->recipe);
    step(follower);
}

static void on_rung(void *arg)
{
    struct corral_follower *follower = arg;

    follower->rung = true;
    step(follower);
}

/* Handles a change notification from the server. Defers the work, because the
 * client is iterating over its listeners, and an application callback could
 * modify that list. */
static void on_bell(void *arg)
{
    struct corral_follower *follower = arg;

    recipe_call(&follower->recipe, on_rung, follower);
}

static void on_mark_due(void *arg)
{
    struct corral_follower *follower = arg;

    follower->mark_due = true;
    recipe_timer_set(&follower->mark, follower->options.mark_ms);
    step(follower);
}

/* ---- lifecycle ----------------------------------------------------------- */

static void on_state(void *recipe, enum corral_state state)
{
    struct corral_follower *follower = recipe;
    int code = result_of_state(state);

    if (!follower->started || is_over(follower)) {
        return;
    }
    if (code != CORRAL_OK) {
        finish(follower, code, "");
        return;
    }
    if (state == CORRAL_STATE_CONNECTED || state == CORRAL_STATE_READ_ONLY) {
        recipe_timer_stop(&follower->pause);
    } else {
        follower->broke = true;
        follower->must_sync = follower->answered || follower->must_sync;
    }
    on_rung(follower);
}

static void start(void *arg)
{
    struct corral_follower *follower = arg;
    int code = result_of_state(corral_state(follower->recipe.client));

    follower->started = true;
    if (code != CORRAL_OK) {
        finish(follower, code, "");
        return;
    }
    client_history_add_bell(follower->recipe.client, &follower->bell);
    recipe_timer_set(&follower->mark, follower->options.mark_ms);
    on_rung(follower);
}

static void follower_free(void *recipe)
{
    struct corral_follower *follower = recipe;

    (void)pthread_cond_destroy(&follower->changed);
    corral_page_free(follower->answer);
    feed_destroy(follower->feed);
    mem_free(follower->reason);
    mem_free(follower->path);
    mem_free(follower);
}

static int check_client(const struct corral *client, const char *path)
{
    int code = recipe_check(client, path);

    return code == CORRAL_OK ? client_history_check_size(client) : code;
}

/* Creates and starts a subscriber, which takes ownership of feed. */
static void create(struct corral *client, const char *path,
                   const struct corral_follow_options *options,
                   struct feed *feed, bool resumes,
                   struct corral_follower **follower)
{
    static const struct recipe_type type = {
        .state = on_state, .end = let_go, .free = follower_free};
    struct corral_follower *made = MEM_NEW(struct corral_follower);

    made->options = *options;
    made->options.id = NULL;
    made->path = mem_copy_text(path);
    made->feed = feed;
    made->must_sync = resumes;
    /* A continued feed is no longer up to date, so it must report STALE. */
    made->broke = true;
    made->bell =
        (struct history_bell){.path = made->path, .fn = on_bell, .arg = made};
    list_init(&made->bell.link);
    CHECK(portable_cond_init_monotonic(&made->changed) == 0);
    recipe_timer_init(&made->pause, &made->recipe, on_rung);
    recipe_timer_init(&made->mark, &made->recipe, on_mark_due);
    recipe_init(&made->recipe, client, &type);
    *follower = made;
    recipe_call(&made->recipe, start, made);
}

static int check_options(const struct corral_follow_options *options)
{
    if (options->id != NULL && !feed_is_id(options->id)) {
        return reason_bad("not the id of an event");
    }
    if (options->id != NULL && options->moment != CORRAL_AT_NOW) {
        return reason_bad("an id and a moment: only one can be the beginning");
    }
    if (options->mark_ms < 0 || options->mark_ms > MARK_MAX_MS ||
        options->wait_ms < 0) {
        return reason_bad("mark_ms is 0 to %d, and wait_ms not negative",
                          MARK_MAX_MS);
    }
    return client_history_check_moment(options->moment, options->at);
}

int corral_follow_sized(struct corral *client, const char *path,
                        const struct corral_follow_options *given,
                        struct corral_follower **follower, size_t size)
{
    struct corral_follow_options options = {.id = NULL};
    int code = given == NULL
                   ? CORRAL_OK
                   : sized_copy(&options, sizeof(options), given, size);

    if (follower == NULL) {
        return reason_null("follower");
    }
    *follower = NULL;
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
        options.mark_ms = MARK_MS;
    }
    create(client, path, &options, feed_create(path, &options),
           options.id != NULL, follower);
    return CORRAL_OK;
}

void corral_follow_stop(struct corral_follower *follower)
{
    recipe_destroy(follower);
}

void corral_follow_resume(struct corral_follower *follower)
{
    if (recipe_check_handle(follower) == CORRAL_OK &&
        follower->options.fn != NULL) {
        recipe_call(&follower->recipe, take_back, follower);
    }
}

static void step_call(void *follower)
{
    step(follower);
}

/* Returns the next event for corral_follow_next(), or NULL if there is none
 * yet. Hands the feed back to the client's thread once its events are consumed.
 * Must be called with the recipe's mutex held. */
static const struct corral_feed_event *
take_event(struct corral_follower *follower)
{
    const struct corral_feed_event *event = follower->first;
    bool ended = follower->end.code != CORRAL_OK;

    follower->first = NULL;
    if (event == NULL && follower->lent && follower->feed != NULL) {
        event = feed_next(follower->feed);
    }
    if (event == NULL && follower->lent) {
        follower->lent = false;
        if (!ended) {
            recipe_call_locked(&follower->recipe, step_call, follower);
        }
    }
    return event == NULL && ended ? &follower->end : event;
}

/* Waits up to wait_ms for the next event. Must be called with the recipe's
 * mutex held. */
static int wait_for_event(struct corral_follower *follower, int wait_ms,
                          const struct corral_feed_event **event)
{
    struct recipe *recipe = &follower->recipe;
    struct timespec until = clock_after(wait_ms < 0 ? 0 : wait_ms);
    int code = CORRAL_OK;

    while (code == CORRAL_OK && (*event = take_event(follower)) == NULL) {
        if (wait_ms != 0 && corral_on_thread(recipe->client)) {
            code = CORRAL_WOULD_DEADLOCK;
        } else if (wait_ms < 0) {
            (void)pthread_cond_wait(&follower->changed, &recipe->mutex);
        } else if (wait_ms == 0 ||
                   pthread_cond_timedwait(&follower->changed, &recipe->mutex,
                                          &until) == ETIMEDOUT) {
            code = CORRAL_OPERATION_TIMEOUT;
        }
    }
    return code;
}

static void unlock_follower(void *follower)
{
    recipe_unlock(follower);
}

int corral_follow_next(struct corral_follower *follower, int wait_ms,
                       const struct corral_feed_event **event)
{
    volatile int code = recipe_check_handle(follower);

    if (event == NULL) {
        return reason_null("event");
    }
    *event = NULL;
    if (code != CORRAL_OK) {
        return code;
    }
    if (follower->options.fn != NULL) {
        return reason_bad("this follower has a callback");
    }
    reason_set("");
    recipe_lock(&follower->recipe);
    pthread_cleanup_push(unlock_follower, follower);
    code = wait_for_event(follower, wait_ms, event);
    pthread_cleanup_pop(1);
    return code;
}

int corral_follow_continue(struct corral *client, struct corral_follower *ended,
                           struct corral_follower **follower)
{
    struct feed *feed = NULL;
    int code = recipe_check_handle(ended);

    if (follower == NULL) {
        return reason_null("follower");
    }
    *follower = NULL;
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
    create(client, ended->path, &ended->options, feed, true, follower);
    return CORRAL_OK;
}
