/* Answers ZK_HISTORY_STATE, which returns a subtree as it was at a point in
 * time. Each page begins after the last path of the previous page. Returning to
 * a very deep path can take several attempts, between which other queries run.
 */
#include "base/err.h"
#include "base/hash.h"
#include "proto/path.h"
#include "server/history/query.h"

/* The maximum number of child names that one page skips because the children
 * did not exist at the requested zxid. */
#define STEPS_MAX 5000
#define SAVED_WALK_LIFETIME_MS 10000

struct subtree_walk {
    struct query_context *query;
    /* The current znode. Its path points into the `path` buffer. */
    struct node_ref ref;
    struct buf path, name;
    int32_t depth; /* The depth below the requested path. */
    struct historical_node node;
    bool readable;
    /* The walk has reached a work limit before it found the next znode. */
    bool interrupted;
    /* The path length of the last subtree that advance_walk() has finished, or
     * 0. */
    size_t finished_len;
};

/* Loads the znode at walk->path and checks whether the client may read it.
 * Returns false if the znode did not exist at the requested zxid. */
static bool load_current_node(struct subtree_walk *walk)
{
    struct node_ref *ref = &walk->ref;

    ref->path = buf_bytes(&walk->path);
    if (index_node_at(ref->chapter->index, ref->path, ref->position,
                      &walk->node) != NODE_EXISTS) {
        return false;
    }
    walk->readable = access_allowed_then_and_now(walk->query, *ref, &walk->node,
                                                 ZK_PERM_READ);
    return true;
}

/* Descends to the first child whose name sorts after walk->name. Returns false
 * if there is none, or if the search was interrupted. */
static bool descend_to_next_child(struct subtree_walk *walk)
{
    int err = index_next_child(walk->ref.chapter->index, buf_bytes(&walk->path),
                               walk->ref.position.zxid, &walk->name,
                               &walk->query->steps);

    if (err != 0) {
        walk->interrupted = err == ERR_BUSY;
        return false;
    }
    buf_append_text(&walk->path, walk->path.len > 1 ? "/" : "");
    buf_append(&walk->path, buf_bytes(&walk->name));
    walk->depth++;
    return true;
}

static void ascend_to_parent(struct subtree_walk *walk)
{
    buf_clear(&walk->name);
    buf_append(&walk->name, path_name(buf_bytes(&walk->path)));
    walk->path.len = path_parent(buf_bytes(&walk->path)).len;
    walk->depth--;
}

/* Moves to the next znode in preorder. Returns false if there is none, or if
 * the walk was interrupted. */
static bool advance_walk(struct subtree_walk *walk)
{
    int32_t depth = walk->depth;

    buf_clear(&walk->name);
    if (walk->readable && walk->node.children.count > 0 &&
        walk->depth != walk->query->request.depth &&
        descend_to_next_child(walk)) {
        return load_current_node(walk);
    }
    while (walk->depth > 0 && !walk->interrupted) {
        walk->finished_len = walk->path.len;
        if (walk->depth < depth && query_exceeds_work_limit(walk->query, 1)) {
            walk->interrupted = true;
            break;
        }
        ascend_to_parent(walk);
        if (descend_to_next_child(walk)) {
            return load_current_node(walk);
        }
    }
    return false;
}

/* Extends walk->path by the next component of a path below it. */
static void append_component(struct subtree_walk *walk, struct slice below)
{
    size_t from = walk->path.len, len = from + 1;

    while (len < below.len && below.ptr[len] != '/') {
        len++;
    }
    buf_append(&walk->path, slice_make(below.ptr + from, len - from));
    walk->depth++;
}

static uint64_t hash_request(const struct zk_history_request *request)
{
    return hash_bytes((uint64_t)request->depth, request->next);
}

/* Saves the progress of a walk that was interrupted before it found the page's
 * first entry, so that the next attempt can continue from there. The saved path
 * is always the page cursor (request.next) or one of its ancestors. If all
 * slots are in use, saves nothing, and the query has to wait for a free
 * slot. */
static void save_walk_progress(const struct subtree_walk *walk)
{
    const struct query_context *query = walk->query;
    int64_t now_ms = query->sources->retention.now.monotonic_ms;
    bool finished = walk->finished_len > 0;
    size_t len = finished ? walk->finished_len : walk->path.len;

    for (size_t i = 0; len > query->request.path.len && i < SAVED_WALKS; i++) {
        struct saved_walk *saved = &query->sources->saved_walks[i];

        if (now_ms >= saved->expires_ms) {
            buf_deinit(&saved->path);
            *saved = (struct saved_walk){.key = hash_request(&query->request),
                                         .conn_id = query->question->conn_id,
                                         .zxid = walk->ref.position.zxid,
                                         .top_len = query->request.path.len,
                                         .finished = finished,
                                         .expires_ms =
                                             now_ms + SAVED_WALK_LIFETIME_MS};
            buf_append(&saved->path, slice_make(query->request.next.ptr, len));
            return;
        }
    }
}

/* Moves the walk to where the previous attempt of this query stopped, if any.
 * The saved path is compared in full, because the hash alone would not stop a
 * client from skipping the permission checks of another path. */
static void restore_walk_progress(struct subtree_walk *walk)
{
    const struct query_context *query = walk->query;
    const struct zk_history_request *request = &query->request;

    for (size_t i = 0; i < SAVED_WALKS; i++) {
        struct saved_walk *saved = &query->sources->saved_walks[i];

        if (query->sources->retention.now.monotonic_ms < saved->expires_ms &&
            saved->conn_id == query->question->conn_id &&
            saved->zxid == walk->ref.position.zxid &&
            saved->top_len == request->path.len &&
            saved->key == hash_request(request) &&
            path_is_within(request->next, buf_bytes(&saved->path))) {
            while (walk->path.len < saved->path.len) {
                append_component(walk, request->next);
            }
            walk->readable =
                !saved->finished && load_current_node(walk) && walk->readable;
            buf_deinit(&saved->path);
            *saved = (struct saved_walk){0};
            return;
        }
    }
}

/* Descends along the path at which the previous page ended, as far as the
 * client may read, and then moves to the next znode. */
static bool resume_after_page_cursor(struct subtree_walk *walk,
                                     struct slice next)
{
    struct query_context *query = walk->query;
    size_t start;

    if (!path_is_valid(next) || !query_covers_path(query, next)) {
        query->code = ZK_BAD_ARGUMENTS;
        return false;
    }
    restore_walk_progress(walk);
    start = walk->path.len;
    while (walk->path.len < next.len && walk->readable &&
           walk->depth != query->request.depth) {
        if (walk->path.len > start && query_exceeds_work_limit(query, 1)) {
            walk->interrupted = true;
            return false;
        }
        append_component(walk, next);
        walk->readable = load_current_node(walk) && walk->readable;
    }
    return advance_walk(walk);
}

static void report_nodes(struct subtree_walk *walk)
{
    struct query_context *query = walk->query;
    struct zk_history_response *response = &query->response;
    bool more = slice_is_absent(query->request.next) ||
                resume_after_page_cursor(walk, query->request.next);

    for (; more && query->err == 0; more = advance_walk(walk)) {
        const struct historical_node *node =
            walk->readable ? &walk->node : NULL;
        struct zk_history_entry *entry;

        if (!page_has_space(query, walk->ref, node) ||
            (response->entries_count > 0 &&
             (query->steps > STEPS_MAX ||
              query_exceeds_work_limit(query, 1)))) {
            break;
        }
        entry = page_add_entry(query, ZK_HISTORY_NODE, walk->ref, node);
        entry->zxid = entry->stat.mzxid;
        entry->time = entry->stat.mtime;
    }
    if ((more || walk->interrupted) && response->entries_count > 0) {
        response->next = response->entries[response->entries_count - 1].path;
    } else if (walk->interrupted && query->err == 0) {
        query->err = ERR_BUSY;
        save_walk_progress(walk);
    }
}

void query_answer_state(struct query_context *query)
{
    struct subtree_walk walk = {.query = query,
                                .ref.path = query->request.path};
    bool unfenced;

    if (!query_resolve_zxid(query)) {
        return;
    }
    walk.ref.position = position_after(query->response.zxid);
    walk.ref.chapter = query_find_chapter(query, query->response.zxid);
    if (walk.ref.chapter == NULL) {
        return;
    }
    unfenced = access_allowed_by_fences(query, walk.ref, ZK_PERM_READ);
    buf_append(&walk.path, query->request.path);
    if (unfenced && !load_current_node(&walk)) {
        query->code = ZK_NO_NODE;
    } else if (!walk.readable) {
        query->code = ZK_NO_AUTH;
    } else {
        report_nodes(&walk);
    }
    buf_deinit(&walk.path);
    buf_deinit(&walk.name);
}
