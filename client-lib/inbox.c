/* Moves submitted work from the inbox to the client's thread, and runs the
 * final callbacks when the client closes. */
#include <unistd.h>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/client.h"
#include "client-lib/watches.h"

#define KEPT_BYTES ((size_t)1 << 20)
#define KEPT_ITEMS ((size_t)16 << 10)
/* The offset of the opcode in a request frame, after the length and the xid. */
#define TYPE_AT 8

/* Takes the inbox, the posted functions and any new host list, swapping
 * pointers to keep the critical section short. Returns true if a close has been
 * requested. */
static bool swap_inbox(struct corral *client, struct hosts **hosts)
{
    struct inbox empty = client->work.taken;
    bool ends, drain;

    (void)pthread_mutex_lock(&client->lock);
    client->wake.awake = true;
    drain = client->wake.signaled;
    client->wake.signaled = false;
    client->wake.step_again = false;
    client->work.taken = client->inbox;
    client->inbox = empty;
    *hosts = client->new_hosts;
    client->new_hosts = NULL;
    while (!list_empty(&client->posts)) {
        struct list *first = client->posts.next;

        list_remove(first);
        list_push_back(&client->work.due, first);
    }
    ends = client->close.ending != ENDING_NONE;
    (void)pthread_mutex_unlock(&client->lock);
    if (drain) {
        /* Ignore the result, because the eventfd may already be empty. */
        (void)!read(client->wake.fd, &(uint64_t){0}, sizeof(uint64_t));
    }
    return ends;
}

/* Returns true if sending the watch removal `remove` to the server would also
 * remove the watch that the pending request `set` registers for a different
 * watcher of the same path. */
static bool removal_affects_watch(const struct watch_action *remove,
                                  const struct watch_action *set)
{
    return !remove->all &&
           (remove->watch.fn != set->watch.fn ||
            remove->watch.arg != set->watch.arg) &&
           watches_table_matches_kind((enum watch_table)set->what,
                                      remove->what & ~CORRAL_WATCHES_LOCAL);
}

/* Returns true if other watchers or pending requests still need the server-side
 * watch. */
static bool server_watch_still_needed(const struct conn *conn,
                                      const struct watch_action *remove)
{
    const struct outbox *outbox = &conn->outbox;
    const struct watch_action *set = NULL;
    const struct corral_watch *watch = remove->all ? NULL : &remove->watch;
    struct slice path = slice_make(remove->path, remove->path_len);

    if (watches_others_remain(conn->session.watches, path,
                              remove->what & ~CORRAL_WATCHES_LOCAL, watch)) {
        return true;
    }
    while ((set = outbox_next_watch_request(outbox, path, set)) != NULL) {
        if (removal_affects_watch(remove, set)) {
            return true;
        }
    }
    return false;
}

bool client_watches_children(const struct corral *client, const char *path,
                             corral_event_fn *ignored)
{
    const struct outbox *outbox = &client->conn.outbox;
    const struct watch_action *set = NULL;
    struct full_path whole;
    bool found;

    if (full_path_init(&whole, client, path, false) != CORRAL_OK) {
        return false;
    }
    found = watches_report_children(client->conn.session.watches, whole.path,
                                    ignored);
    while (!found &&
           (set = outbox_next_watch_request(outbox, whole.path, set)) != NULL) {
        found = set->watch.fn != ignored &&
                watches_table_reports_children((enum watch_table)set->what);
    }
    full_path_deinit(&whole);
    return found;
}

void client_forget_watch(struct corral *client, const char *path, int kind,
                         const struct corral_watch *watch)
{
    struct full_path whole;

    if (full_path_init(&whole, client, path, false) == CORRAL_OK) {
        watches_remove(client->conn.session.watches, whole.path, kind, watch,
                       corral_state(client), path);
        full_path_deinit(&whole);
    }
}

/* Handles the bookkeeping for an auth or watch request. Converts a watch
 * removal to checkWatches if the server-side watch must be kept. Returns false
 * if the request must not be queued for sending. */
static bool prepare_auth_or_watch_request(struct corral *client,
                                          struct pending *item, uint8_t *frame)
{
    struct conn *conn = &client->conn;

    if (item->op == ZK_OP_AUTH) {
        struct auth *auth =
            credentials_store(client, slice_make(frame, item->size), item);

        item->done = NULL;
        auth->sent = auth->awaiting = conn->phase == CONN_UP;
        if (!auth->awaiting) {
            /* The client is not connected, so stop counting the auth request as
             * outstanding. The stored credentials will be sent after the next
             * handshake. */
            client_count_completed(client, item);
        }
        return auth->awaiting;
    }
    if (item->extra != NULL) {
        if (item->extra->kind == WATCH_ACTION_SET) {
            outbox_add_watch_request(&conn->outbox, item->extra);
        } else if (server_watch_still_needed(conn, item->extra)) {
            item->op = ZK_OP_CHECK_WATCHES;
            bytes_store32(frame + TYPE_AT, (uint32_t)item->op);
        }
    }
    return true;
}

/* Frees the inbox's buffers if they have grown large during a burst. */
static void shrink_inbox(struct inbox *inbox)
{
    if (inbox->bytes.capacity > KEPT_BYTES) {
        buf_deinit(&inbox->bytes);
    }
    if (inbox->capacity > KEPT_ITEMS) {
        mem_free(inbox->items);
        inbox->items = NULL;
        inbox->capacity = 0;
    }
}

static void enqueue_requests(struct corral *client)
{
    struct conn *conn = &client->conn;
    struct outbox *outbox = &conn->outbox;
    struct inbox *taken = &client->work.taken;
    int64_t now_ms = clock_boot_ms();
    int code = client_state_error(client);
    size_t kept = 0, from = 0;

    if (code != CORRAL_OK) {
        for (size_t i = 0; i < taken->count; i++) {
            client_fail_request(client, &taken->items[i], code);
        }
        taken->count = 0;
        buf_clear(&taken->bytes);
        return;
    }
    request_queue_reserve(&outbox->sent, taken->count);
    for (size_t i = 0; i < taken->count; i++) {
        struct pending *item = &taken->items[i];
        size_t size = item->size;

        item->at_ms = now_ms;
        if (!taken->special || prepare_auth_or_watch_request(
                                   client, item, taken->bytes.data + from)) {
            /* If an earlier frame was dropped from the buffer, move this frame
             * down so that the frames stay contiguous. */
            if (kept != from) {
                memmove(taken->bytes.data + kept, taken->bytes.data + from,
                        size);
            }
            kept += size;
            request_queue_push(&outbox->sent, item);
        }
        from += size;
    }
    taken->bytes.len = kept;
    outbox_take_frames(outbox, &taken->bytes);
    taken->count = 0;
    taken->special = false;
    shrink_inbox(taken);
}

void client_drain_inbox(struct corral *client)
{
    struct hosts *hosts = NULL;
    bool ends = swap_inbox(client, &hosts);

    client_schedule_delayed_posts(client);
    /* Process the requests first, because the code below may call this function
     * recursively. */
    if (client->work.taken.count > 0) {
        enqueue_requests(client);
    }
    if (hosts != NULL) {
        conn_set_hosts(client, hosts);
    }
    if (ends && !client->closing) {
        client->closing = true;
        conn_begin_close(client, clock_boot_ms());
    }
}

bool client_prepare_to_sleep(struct corral *client)
{
    bool nothing;

    (void)pthread_mutex_lock(&client->lock);
    nothing = client->inbox.count == 0 && list_empty(&client->posts) &&
              client->new_hosts == NULL && !client->wake.step_again &&
              !atomic_load(&client->interrupt_pending) &&
              (client->close.ending == ENDING_NONE || client->closing);
    if (nothing) {
        client->wake.awake = false;
    }
    (void)pthread_mutex_unlock(&client->lock);
    return nothing;
}

/* ---- shutdown ------------------------------------------------------------ */

void client_finish_shutdown(struct corral *client)
{
    struct conn *conn = &client->conn;

    (void)pthread_mutex_lock(&client->lock);
    if (client->close.ending == ENDING_NONE) {
        client->close.ending = ENDING_LEAVE;
    }
    (void)pthread_mutex_unlock(&client->lock);
    client->closing = true;
    client_drain_inbox(client);
    conn_terminate(client, CORRAL_STATE_CLOSED, CORRAL_CLOSING);
    watches_drop_all(conn->session.watches);
    /* Run the functions that the final callbacks have posted. New delayed
     * functions are dropped, so periodic timers cannot keep this loop
     * running. */
    for (;;) {
        client_drain_inbox(client);
        if (list_empty(&client->work.due) && client->work.timers.count == 0) {
            break;
        }
        client_run_posted_functions(client, INT64_MAX);
    }
    client->closed = true;
}
