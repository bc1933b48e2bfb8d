/* Handles the requests that restore, add, check and remove watches. Watches
 * belong to a connection, and permissions are checked when they fire. */
#include "base/check.h"
#include "replica/replica_internal.h"

/* Scales the cost of a permission check with the client's credentials: checking
 * this many bytes of credentials costs as much as setting one watch. */
#define AUTH_BYTES_PER_WATCH 2048

static const struct slice *
get_watch_paths(const struct zk_set_watches2_request *request,
                enum watch_list which, size_t *count)
{
    switch (which) {
        case LIST_DATA:
            *count = request->data_count;
            return request->data;
        case LIST_EXIST:
            *count = request->exist_count;
            return request->exist;
        case LIST_CHILD:
            *count = request->child_count;
            return request->child;
        case LIST_PERSISTENT:
            *count = request->persistent_count;
            return request->persistent;
        case LIST_RECURSIVE:
            *count = request->recursive_count;
            return request->recursive;
        case LISTS_COUNT:
            break;
    }
    UNREACHABLE();
}

static void restore_persistent_watch(struct replica *r, struct conn *conn,
                                     enum watch_kind kind, struct slice path)
{
    resume_on_persistent_watch(r, conn);
    if (!resume_restore_watch(r, conn, kind, path)) {
        watch_add(r->watches, kind, path, conn_id(conn));
    } else if (!fence_permits(r, conn, path, ZK_PERM_READ)) {
        /* The previous server may have withheld events. */
        missed_events_withhold(r, conn, ZK_EVENT_DATA_CHANGED, path, false);
    }
}

static void restore_watch(struct replica *r, struct conn *conn,
                          enum watch_list which, struct slice path,
                          zxid_t zxid_seen, struct buf *verdicts)
{
    budget_charge(&r->budget, COST_WATCH);
    budget_charge_path(&r->budget, path.len);
    if (which == LIST_PERSISTENT) {
        restore_persistent_watch(r, conn, WATCH_PERSISTENT, path);
    } else if (which == LIST_RECURSIVE) {
        restore_persistent_watch(r, conn, WATCH_PERSISTENT_RECURSIVE, path);
    } else {
        missed_events_restore_watch(r, conn, which, path, zxid_seen, verdicts);
    }
}

/* Sets the watch at this position of the concatenated lists. Returns false if
 * the position is past their end. */
static bool
restore_watch_at_index(struct replica *r, struct conn *conn,
                       const struct zk_set_watches2_request *request,
                       size_t index, struct buf *verdicts)
{
    for (int which = 0; which < LISTS_COUNT; which++) {
        size_t count;
        const struct slice *paths =
            get_watch_paths(request, (enum watch_list)which, &count);

        if (index < count) {
            restore_watch(r, conn, (enum watch_list)which, paths[index],
                          request->relative_zxid, verdicts);
            return true;
        }
        index -= count;
    }
    return false;
}

bool continue_set_watches(struct replica *r, struct job *job)
{
    while (restore_watch_at_index(r, job->conn, &job->request.set_watches,
                                  job->index++, &job->verdicts)) {
        if (budget_exhausted(&r->budget)) {
            return false;
        }
    }
    return true;
}

static bool has_null_path(const struct client_request *request)
{
    int lists =
        request->op == ZK_OP_SET_WATCHES2 ? LISTS_COUNT : LIST_PERSISTENT;

    for (int which = 0; which < lists; which++) {
        size_t count;
        const struct slice *paths = get_watch_paths(
            &request->set_watches, (enum watch_list)which, &count);

        if (paths == NULL) {
            return true;
        }
        for (size_t i = 0; i < count; i++) {
            if (slice_is_absent(paths[i])) {
                return true;
            }
        }
    }
    return false;
}

enum read_status
handle_set_watches_request(struct replica *r, struct conn *conn,
                           const struct client_request *request,
                           struct client_reply *reply)
{
    const struct zk_set_watches2_request *set = &request->set_watches;
    size_t count = set->data_count + set->exist_count + set->child_count +
                   set->persistent_count + set->recursive_count;

    /* Reject null paths before setting any watch. ZooKeeper returns the same
     * error. */
    if (has_null_path(request)) {
        reply->code = ZK_MARSHALLING_ERROR;
        return READ_ANSWER;
    }
    if (count * (1 + conn->auth_bytes / AUTH_BYTES_PER_WATCH) >
        max_znodes_per_step(r)) {
        return READ_LONG;
    }
    for (size_t i = 0; i < count; i++) {
        (void)restore_watch_at_index(r, conn, set, i, NULL);
    }
    return READ_ANSWER;
}

enum zk_code handle_add_watch_request(struct replica *r, struct conn *conn,
                                      const struct client_request *request,
                                      struct client_reply *reply)
{
    struct slice path = request->path_type.path;

    reply->value.value = 0;
    if (slice_is_absent(path)) {
        return ZK_MARSHALLING_ERROR;
    }
    budget_charge_path(&r->budget, path.len);
    if (request->path_type.type == ZK_ADD_WATCH_PERSISTENT) {
        watch_add(r->watches, WATCH_PERSISTENT, path, conn_id(conn));
    } else if (request->path_type.type == ZK_ADD_WATCH_PERSISTENT_RECURSIVE) {
        watch_add(r->watches, WATCH_PERSISTENT_RECURSIVE, path, conn_id(conn));
    } else {
        return ZK_MARSHALLING_ERROR;
    }
    resume_on_persistent_watch(r, conn);
    return ZK_OK;
}

/* Handles checkWatches and removeWatches. */
enum zk_code
handle_check_or_remove_watches(struct replica *r, struct conn *conn,
                               const struct client_request *request,
                               struct client_reply *reply)
{
    struct slice path = request->path_type.path;
    int32_t type = request->path_type.type;
    bool found;

    (void)reply;
    if (slice_is_absent(path) || type < ZK_WATCHER_CHILDREN ||
        type > ZK_WATCHER_PERSISTENT_RECURSIVE) {
        return ZK_MARSHALLING_ERROR;
    }
    budget_charge_path(&r->budget, path.len);
    if (request->op == ZK_OP_REMOVE_WATCHES) {
        found = watch_remove(r->watches, path, (enum zk_watcher_type)type,
                             conn_id(conn));
    } else {
        found = watch_exists(r->watches, path, (enum zk_watcher_type)type,
                             conn_id(conn));
    }
    return found ? ZK_OK : ZK_NO_WATCHER;
}
