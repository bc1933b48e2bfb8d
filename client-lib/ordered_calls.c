/* Starts and ends the calls that ordered_calls.h describes. */
#include "client-lib/ordered_calls.h"

#include "base/bytes.h"
#include "base/mem.h"
#include "client-lib/client.h"
#include "proto/resume.h"

/* The offset of the xid in a request frame, after the length. */
#define XID_AT 4
/* Longer runs of calls without another request are better sent in batches. */
#define LOOKAHEAD_MAX 64

static struct ordered_call *call_at(struct list *link)
{
    return LIST_ENTRY(link, struct ordered_call, link);
}

static struct ordered_call *last_running(struct ordered_calls *calls)
{
    return list_empty(&calls->running) ? NULL : call_at(calls->running.prev);
}

/* Returns the first waiting call if it may start, and otherwise NULL. */
static struct ordered_call *next_to_start(struct ordered_calls *calls)
{
    const struct ordered_call *previous = last_running(calls);
    struct ordered_call *next =
        list_empty(&calls->waiting) ? NULL : call_at(calls->waiting.next);

    return next != NULL &&
                   (previous == NULL || (previous->held == NULL &&
                                         previous->merges && next->merges))
               ? next
               : NULL;
}

/* Starts the calls up to the one that is now the last, so that callbacks cannot
 * starve the event loop by adding calls. */
static void start_calls(void *arg)
{
    struct corral *client = arg;
    struct ordered_calls *calls = &client->ordered;
    const struct list *last;
    struct ordered_call *call;
    bool was_last = false;

    (void)pthread_mutex_lock(&client->lock);
    calls->start_is_posted = false;
    last = calls->waiting.prev;
    while (!was_last && (call = next_to_start(calls)) != NULL) {
        struct ordered_call *previous = last_running(calls);

        was_last = &call->link == last;
        list_remove(&call->link);
        list_push_back(&calls->running, &call->link);
        (void)pthread_mutex_unlock(&client->lock);
        call->start(call, previous);
        (void)pthread_mutex_lock(&client->lock);
    }
    (void)pthread_mutex_unlock(&client->lock);
}

/* Posts start_calls() if a call may start. Holds the lock throughout, because
 * another thread may free the client as soon as the lock is released. */
static void post_start_locked(struct corral *client)
{
    struct ordered_calls *calls = &client->ordered;

    if (!calls->start_is_posted && next_to_start(calls) != NULL) {
        struct post *post = MEM_NEW(struct post);

        calls->start_is_posted = true;
        post->fn = start_calls;
        post->arg = client;
        list_push_back(&client->posts, &post->link);
        client_wake_locked(client);
    }
}

int ordered_call_add(struct corral *client, struct ordered_call *call)
{
    int code;

    (void)pthread_mutex_lock(&client->lock);
    code = client->close.ending != ENDING_NONE ? CORRAL_CLOSING
                                               : client_state_error(client);
    if (code == CORRAL_OK) {
        call->acl_changes = client->ordered.acl_changes;
        list_push_back(&client->ordered.waiting, &call->link);
        post_start_locked(client);
    }
    (void)pthread_mutex_unlock(&client->lock);
    return code;
}

static void free_inbox(struct inbox *inbox)
{
    buf_deinit(&inbox->bytes);
    mem_free(inbox->items);
    mem_free(inbox);
}

/* Moves the requests that follow a call to *to, which is allocated if it is
 * NULL. Credentials go to `credentials` instead, unless that is NULL. A request
 * gets its xid when it enters the client's inbox, because a replay needs the
 * xids in the order in which they were sent. */
static void move_held_locked(struct corral *client, struct ordered_call *call,
                             struct inbox **to, struct inbox *credentials)
{
    struct inbox *from = call->held;
    uint8_t *frame;

    if (from == NULL) {
        return;
    }
    if (*to == NULL) {
        *to = MEM_NEW(struct inbox);
    }
    frame = from->bytes.data;
    for (size_t i = 0; i < from->count; i++) {
        struct pending *item = &from->items[i];
        bool is_auth = item->op == ZK_OP_AUTH;
        struct inbox *inbox =
            is_auth && credentials != NULL ? credentials : *to;

        if (inbox == &client->inbox && !is_auth) {
            item->xid = client_next_xid_locked(client);
            bytes_store32(frame + XID_AT, (uint32_t)item->xid);
        }
        buf_append(&inbox->bytes, slice_make(frame, item->size));
        inbox_add_item(inbox, item);
        frame += item->size;
    }
    free_inbox(from);
    call->held = NULL;
}

static bool follows_open_calls(struct corral *client,
                               const struct ordered_call *call)
{
    return call->link.prev == &client->ordered.running ||
           call_at(call->link.prev)->is_open;
}

bool ordered_call_is_obstacle(struct corral *client,
                              const struct ordered_call *call)
{
    struct ordered_calls *calls = &client->ordered;
    struct list *at = call->link.prev->next;
    bool found = false;

    (void)pthread_mutex_lock(&client->lock);
    for (int i = 0; i < LOOKAHEAD_MAX && !found && at != &calls->waiting; i++) {
        found = call_at(at)->held != NULL;
        at = at->next == &calls->running ? calls->waiting.next : at->next;
    }
    (void)pthread_mutex_unlock(&client->lock);
    return found && follows_open_calls(client, call);
}

void ordered_call_open(struct corral *client, struct ordered_call *call)
{
    struct inbox *released = &client->inbox;

    (void)pthread_mutex_lock(&client->lock);
    call->is_open = true;
    move_held_locked(client, call, &released, NULL);
    post_start_locked(client);
    (void)pthread_mutex_unlock(&client->lock);
}

void ordered_calls_hold_again(struct corral *client)
{
    (void)pthread_mutex_lock(&client->lock);
    LIST_EACH (&client->ordered.running, at, after) {
        call_at(at)->is_open = false;
    }
    (void)pthread_mutex_unlock(&client->lock);
}

void ordered_call_end(struct corral *client, struct ordered_call *call)
{
    struct inbox *released = &client->inbox;

    (void)pthread_mutex_lock(&client->lock);
    move_held_locked(client, call,
                     follows_open_calls(client, call)
                         ? &released
                         : &call_at(call->link.prev)->held,
                     NULL);
    list_remove(&call->link);
    post_start_locked(client);
    (void)pthread_mutex_unlock(&client->lock);
}

static struct inbox *take_held(struct corral *client, bool cancels)
{
    const struct conn *conn = &client->conn;
    /* A read-only server rejects the writes itself, and answers the reads.
     * Without a replay, no request can move on to another server. */
    bool releases = cancels && conn->phase == CONN_UP && conn->link.read_only &&
                    conn->resumption.support == REPLAY_UNSUPPORTED;
    struct inbox *held = releases ? &client->inbox : NULL;

    ordered_calls_hold_again(client);
    /* Release the credentials, which the client keeps for later connections. */
    (void)pthread_mutex_lock(&client->lock);
    LIST_EACH (&client->ordered.running, at, after) {
        move_held_locked(client, call_at(at), &held, &client->inbox);
    }
    LIST_EACH (&client->ordered.waiting, at, after) {
        move_held_locked(client, call_at(at), &held, &client->inbox);
        call_at(at)->canceled |= cancels;
    }
    post_start_locked(client);
    (void)pthread_mutex_unlock(&client->lock);
    return releases ? NULL : held;
}

struct inbox *ordered_calls_take_held(struct corral *client)
{
    return take_held(client, false);
}

struct inbox *ordered_calls_cancel(struct corral *client)
{
    return take_held(client, true);
}

void ordered_calls_fail_held(struct corral *client, struct inbox *held,
                             int code)
{
    if (held != NULL) {
        for (size_t i = 0; i < held->count; i++) {
            client_fail_request(client, &held->items[i], code);
        }
        free_inbox(held);
    }
}

static void abandon_pinned(struct list *calls)
{
    LIST_EACH (calls, at, after) {
        struct inbox *held = call_at(at)->held;

        for (size_t i = 0; held != NULL && i < held->count; i++) {
            struct pending *item = &held->items[i];

            item->abandoned = item->op != ZK_OP_AUTH &&
                              (item->pinned || !resume_can_repeat(item->op));
        }
    }
}

void ordered_calls_on_disconnect(struct corral *client)
{
    (void)pthread_mutex_lock(&client->lock);
    abandon_pinned(&client->ordered.running);
    abandon_pinned(&client->ordered.waiting);
    (void)pthread_mutex_unlock(&client->lock);
}

void ordered_calls_delay_close(struct corral *client, bool delays)
{
    (void)pthread_mutex_lock(&client->lock);
    client->ordered.close_delays += delays ? 1 : -1;
    (void)pthread_mutex_unlock(&client->lock);
}

bool ordered_calls_pending(struct corral *client)
{
    bool pending;

    (void)pthread_mutex_lock(&client->lock);
    pending = !list_empty(&client->ordered.running) ||
              !list_empty(&client->ordered.waiting) ||
              client->ordered.close_delays > 0 || client->inbox.count > 0;
    (void)pthread_mutex_unlock(&client->lock);
    return pending;
}
