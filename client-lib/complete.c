/* Completes requests: updates the outstanding-request counters, sets or removes
 * watches, and invokes callbacks. */
#include "base/mem.h"
#include "client-lib/client.h"
#include "client-lib/reason.h"
#include "client-lib/watches.h"

void client_count_completed(struct corral *client,
                            const struct pending *pending)
{
    size_t count =
        atomic_load_explicit(&client->done.count, memory_order_relaxed);
    size_t bytes =
        atomic_load_explicit(&client->done.bytes, memory_order_relaxed);

    /* No atomic increment is needed, because only the client's thread writes
     * these counters. */
    atomic_store_explicit(&client->done.count, count + 1, memory_order_release);
    atomic_store_explicit(&client->done.bytes, bytes + pending->size,
                          memory_order_release);
}

/* Registers the request's watch if the reply's code shows that the server has
 * set it. Ownership of the watch then passes to the watch set. */
static void set_watch(struct corral *client, struct watch_action *extra,
                      int code)
{
    struct watches *watches = client->conn.session.watches;
    struct slice path = slice_make(extra->path, extra->path_len);
    enum watch_table table = (enum watch_table)extra->what;

    if (table == WATCH_EXISTS && code == CORRAL_OK) {
        table = WATCH_DATA;
    } else if (table == WATCH_EXISTS ? code != CORRAL_NO_NODE
                                     : code != CORRAL_OK) {
        return;
    }
    watches_add(watches, table, path, &extra->watch);
    extra->watch.release = NULL;
}

static int remove_watches(struct corral *client,
                          const struct watch_action *extra, int code)
{
    struct watches *watches = client->conn.session.watches;
    const struct corral_watch *watch = extra->all ? NULL : &extra->watch;
    struct slice path = slice_make(extra->path, extra->path_len);
    int kind = extra->what & ~CORRAL_WATCHES_LOCAL;
    const char *seen = extra->path + client->chroot_len;

    if (code == CORRAL_CONNECTION_LOSS &&
        (extra->what & CORRAL_WATCHES_LOCAL) != 0) {
        code = CORRAL_OK;
    }
    if (code != CORRAL_OK) {
        return code;
    }
    if (!watches_has_matching(watches, path, kind, watch)) {
        return CORRAL_NO_WATCHER;
    }
    watches_remove(watches, path, kind, watch, corral_state(client),
                   *seen == '\0' ? "/" : seen);
    return CORRAL_OK;
}

/* Sends removeWatches if no local watchers of the path remain. The
 * application's removal request was downgraded to checkWatches because other
 * watchers still needed the server-side watch, but those watchers may have been
 * removed since. */
static void remove_server_side_watch(struct corral *client,
                                     const struct watch_action *extra)
{
    static const struct corral_watch nobody = {.fn = NULL};
    struct slice path = slice_make(extra->path, extra->path_len);
    int kind = extra->what & ~CORRAL_WATCHES_LOCAL;
    struct client_request request = {.op = ZK_OP_REMOVE_WATCHES,
                                     .path_type = {.path = path, .type = kind}};
    struct completion asked = {.done = NULL};

    if (!watches_has_matching(client->conn.session.watches, path, kind, NULL)) {
        asked.extra =
            watch_action_create(WATCH_ACTION_REMOVE, kind, path, &nobody);
        (void)client_submit(client, &request, &asked);
    }
}

static void complete_watch_request(struct corral *client,
                                   struct pending *pending,
                                   const struct corral_result *result)
{
    struct watch_action *extra = pending->extra;
    struct corral_result changed = *result;

    switch (extra->kind) {
        case WATCH_ACTION_SET:
            set_watch(client, extra, result->code);
            break;
        case WATCH_ACTION_REMOVE:
            changed.code = remove_watches(client, extra, result->code);
            if (changed.code == CORRAL_OK &&
                pending->op == ZK_OP_CHECK_WATCHES) {
                remove_server_side_watch(client, extra);
            }
            break;
    }
    if (pending->done != NULL) {
        pending->done(pending->arg, &changed);
    }
    watch_action_destroy(extra);
}

void client_complete_request(struct corral *client, struct pending *pending,
                             const struct corral_result *result)
{
    static const struct corral_result loss = {.code = CORRAL_CONNECTION_LOSS};

    /* A server can reject requests before it closes an expired session's
     * connection. SESSION_EXPIRED would tell the caller that the client is
     * unusable. */
    if (result->code == CORRAL_SESSION_EXPIRED &&
        client_renews_session(client)) {
        reason_set(REASON_EXPIRED);
        result = &loss;
    }
    client_count_completed(client, pending);
    if (pending->extra != NULL) {
        complete_watch_request(client, pending, result);
    } else if (pending->done != NULL) {
        pending->done(pending->arg, result);
    }
}

void client_fail_request(struct corral *client, struct pending *pending,
                         int code)
{
    struct corral_result result = {.code = code};

    reason_set("");
    /* If the connection was lost during a very large request, report the size
     * as a possible cause, because Apache ZooKeeper rejects an oversized
     * request by closing the connection. */
    if (code == CORRAL_CONNECTION_LOSS && pending->size > CLIENT_REQUEST_SIZE) {
        reason_set_possibly_oversized(pending->size - 4);
    } else if (code == CORRAL_CONNECTION_LOSS || code == CORRAL_AUTH_FAILED) {
        client_copy_failure_to_reason(client);
    }
    client_complete_request(client, pending, &result);
}
