/* Notifies listeners of state changes, and runs functions scheduled with
 * corral_post(). */
#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/client.h"
#include "client-lib/reason.h"
#include "client-lib/watches.h"

void client_set_state(struct corral *client, enum corral_state state)
{
    (void)pthread_mutex_lock(&client->lock);
    atomic_store(&client->state, state);
    if (state == CORRAL_STATE_CONNECTED || state == CORRAL_STATE_READ_ONLY) {
        client->failure[0] = '\0';
    }
    (void)pthread_cond_broadcast(&client->changed);
    (void)pthread_mutex_unlock(&client->lock);
}

/* Sets the corral_reason() message for a state, so that listeners that fail a
 * call because of this state can report the cause. */
static void set_reason_for_state(const struct corral *client,
                                 enum corral_state state)
{
    if (state == CORRAL_STATE_AUTH_FAILED) {
        client_copy_failure_to_reason(client);
    } else if (client->conn.renewal.pending) {
        reason_set(REASON_EXPIRED);
    } else {
        reason_set(state == CORRAL_STATE_LOST ? REASON_NO_SERVER : "");
    }
}

/* Calls each listener that was added before this event. A listener may remove
 * itself or others, so the iterator is stored in the client, where
 * corral_unlisten() can advance it. If notice is not NULL, passes the notice
 * instead of the event. */
static void notify_listeners(struct corral *client,
                             const struct corral_event *event,
                             const enum client_notice *notice)
{
    (void)pthread_mutex_lock(&client->lock);
    client->listeners.events++;
    client->listeners.at = client->listeners.all.next;
    while (client->listeners.at != &client->listeners.all) {
        struct corral_listener *listener =
            LIST_ENTRY(client->listeners.at, struct corral_listener, link);

        client->listeners.at = client->listeners.at->next;
        if (listener->since >= client->listeners.events) {
            continue;
        }
        client->listeners.running = listener;
        (void)pthread_mutex_unlock(&client->lock);
        if (notice == NULL) {
            set_reason_for_state(client, event->state);
            listener->fn(listener->arg, event);
        } else if (listener->noticed != NULL) {
            reason_set("");
            listener->noticed(listener->arg, *notice);
        }
        (void)pthread_mutex_lock(&client->lock);
        client->listeners.running = NULL;
        (void)pthread_cond_broadcast(&client->changed);
    }
    client->listeners.at = NULL;
    (void)pthread_mutex_unlock(&client->lock);
}

void client_send_notice(struct corral *client, enum client_notice notice)
{
    notify_listeners(client, NULL, &notice);
}

void client_notify_gap(struct corral *client, bool all)
{
    if (!client->closing) {
        reason_set("");
        watches_notify_gap(client->conn.session.watches, corral_state(client),
                           client->chroot_len, all);
    }
}

void client_notify_state(struct corral *client)
{
    struct corral_event event = {.type = CORRAL_EVENT_SESSION,
                                 .state = corral_state(client),
                                 .zxid = -1};

    client_log(client, CORRAL_LOG_INFO, "state=%s session=0x%llx",
               corral_state_text(event.state),
               (unsigned long long)corral_session(client).id);
    if (client->options.listener != NULL) {
        set_reason_for_state(client, event.state);
        client->options.listener(client->options.listener_arg, &event);
    }
    notify_listeners(client, &event, NULL);
    watches_notify_session(client->conn.session.watches, &event);
}

void client_change_state(struct corral *client, enum corral_state state)
{
    client_set_state(client, state);
    client_notify_state(client);
}

struct corral_listener *corral_listen(struct corral *client,
                                      corral_event_fn *fn, void *arg)
{
    return client_listen(client, fn, NULL, arg);
}

struct corral_listener *client_listen(struct corral *client,
                                      corral_event_fn *fn,
                                      client_notice_fn *noticed, void *arg)
{
    struct corral_listener *listener;

    if (client_check_usable(client) != CORRAL_OK) {
        return NULL;
    }
    if (fn == NULL) {
        (void)reason_null_argument("fn");
        return NULL;
    }
    listener = MEM_NEW(struct corral_listener);
    listener->fn = fn;
    listener->noticed = noticed;
    listener->arg = arg;
    (void)pthread_mutex_lock(&client->lock);
    listener->since = client->listeners.events;
    list_push_back(&client->listeners.all, &listener->link);
    (void)pthread_mutex_unlock(&client->lock);
    return listener;
}

void corral_unlisten(struct corral *client, struct corral_listener *listener)
{
    if (listener == NULL || !client_usable(client)) {
        return;
    }
    (void)pthread_mutex_lock(&client->lock);
    if (client->listeners.at == &listener->link) {
        client->listeners.at = listener->link.next;
    }
    list_remove(&listener->link);
    if (!corral_on_thread(client)) {
        thread_cancel_disable();
        while (client->listeners.running == listener) {
            (void)pthread_cond_wait(&client->changed, &client->lock);
        }
        thread_cancel_restore();
    }
    (void)pthread_mutex_unlock(&client->lock);
    mem_free(listener);
}

/* ---- posted functions ---------------------------------------------------- */

void corral_post(struct corral *client, int after_ms, void (*fn)(void *arg),
                 void *arg)
{
    struct post *post;

    if (fn == NULL || !client_usable(client)) {
        return;
    }
    /* Drop delayed functions after the client has closed, so that periodic
     * timers stop. */
    if (after_ms > 0 && corral_state(client) == CORRAL_STATE_CLOSED) {
        return;
    }
    post = MEM_NEW(struct post);
    post->due_ms = after_ms <= 0 ? 0 : clock_boot_ms() + after_ms;
    post->fn = fn;
    post->arg = arg;
    (void)pthread_mutex_lock(&client->lock);
    list_push_back(&client->posts, &post->link);
    client_wake_locked(client);
    (void)pthread_mutex_unlock(&client->lock);
}

static void run_post(void *arg)
{
    struct post *post = arg;

    post->fn(post->arg);
    mem_free(post);
}

void client_schedule_delayed_posts(struct corral *client)
{
    LIST_EACH (&client->work.due, at, after) {
        struct post *post = LIST_ENTRY(at, struct post, link);

        if (post->due_ms != 0) {
            list_remove(at);
            post->timer = (struct timer){.fn = run_post, .arg = post};
            client_timer_start(client, &post->timer, post->due_ms);
        }
    }
}

void client_run_posted_functions(struct corral *client, int64_t now_ms)
{
    struct list now;

    list_init(&now);
    /* Run only the functions that are due now. Any functions that they post run
     * in a later iteration. */
    while (!list_empty(&client->work.due)) {
        struct list *first = client->work.due.next;

        list_remove(first);
        list_push_back(&now, first);
    }
    while (!list_empty(&now)) {
        struct post *post = LIST_ENTRY(now.next, struct post, link);

        list_remove(&post->link);
        /* Clear the corral_reason() text left by an earlier callback. */
        reason_set("");
        run_post(post);
    }
    client_timers_run(client, now_ms);
}

int client_ms_until_next_post(const struct corral *client, int64_t now_ms)
{
    return list_empty(&client->work.due) ? client_timers_wait_ms(client, now_ms)
                                         : 0;
}
