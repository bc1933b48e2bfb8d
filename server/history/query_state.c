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

struct walk {
    struct asking *asking;
    /* The current znode. Its path points into the `path` buffer. */
    struct sight sight;
    struct buf path, name;
    int32_t depth; /* The depth below the requested path. */
    struct past_node node;
    bool readable;
    /* The walk has reached a work limit before it found the next znode. */
    bool interrupted;
    /* The path length of the last subtree that step() has finished, or 0. */
    size_t finished_len;
};

/* Loads the znode at walk->path and checks whether the client may read it.
 * Returns false if the znode did not exist at the requested zxid. */
static bool look(struct walk *walk)
{
    struct sight *sight = &walk->sight;

    sight->path = buf_bytes(&walk->path);
    if (index_node_at(sight->chapter->index, sight->path, sight->position,
                      &walk->node) != NODE_EXISTS) {
        return false;
    }
    walk->readable =
        rights_node(walk->asking, *sight, &walk->node, ZK_PERM_READ);
    return true;
}

/* Descends to the first child whose name sorts after walk->name. Returns false
 * if there is none, or if the search was interrupted. */
static bool go_down(struct walk *walk)
{
    int err = index_next_child(
        walk->sight.chapter->index, buf_bytes(&walk->path),
        walk->sight.position.zxid, &walk->name, &walk->asking->steps);

    if (err != 0) {
        walk->interrupted = err == ERR_BUSY;
        return false;
    }
    buf_append_text(&walk->path, walk->path.len > 1 ? "/" : "");
    buf_append(&walk->path, buf_bytes(&walk->name));
    walk->depth++;
    return true;
}

static void go_up(struct walk *walk)
{
    buf_clear(&walk->name);
    buf_append(&walk->name, path_name(buf_bytes(&walk->path)));
    walk->path.len = path_parent(buf_bytes(&walk->path)).len;
    walk->depth--;
}

/* Moves to the next znode in preorder. Returns false if there is none, or if
 * the walk was interrupted. */
static bool step(struct walk *walk)
{
    int32_t depth = walk->depth;

    buf_clear(&walk->name);
    if (walk->readable && walk->node.children.count > 0 &&
        walk->depth != walk->asking->request.depth && go_down(walk)) {
        return look(walk);
    }
    while (walk->depth > 0 && !walk->interrupted) {
        walk->finished_len = walk->path.len;
        if (walk->depth < depth && asking_has_worked(walk->asking, 1)) {
            walk->interrupted = true;
            break;
        }
        go_up(walk);
        if (go_down(walk)) {
            return look(walk);
        }
    }
    return false;
}

/* Extends walk->path by the next component of a path below it. */
static void append_component(struct walk *walk, struct slice below)
{
    size_t from = walk->path.len, len = from + 1;

    while (len < below.len && below.ptr[len] != '/') {
        len++;
    }
    buf_append(&walk->path, slice_make(below.ptr + from, len - from));
    walk->depth++;
}

static uint64_t key_of(const struct zk_history_request *request)
{
    return hash_bytes((uint64_t)request->depth, request->next);
}

/* Saves the progress of a walk that has not left the path in the request's
 * `next`. If all slots are in use, the query has to wait for one. */
static void save_walk(const struct walk *walk)
{
    const struct asking *asking = walk->asking;
    int64_t now_ms = asking->sources->shelf.now.monotonic_ms;
    bool finished = walk->finished_len > 0;
    size_t len = finished ? walk->finished_len : walk->path.len;

    for (size_t i = 0; len > asking->request.path.len && i < SAVED_WALKS; i++) {
        struct saved_walk *saved = &asking->sources->saved_walks[i];

        if (now_ms >= saved->expires_ms) {
            buf_finish(&saved->path);
            *saved = (struct saved_walk){.key = key_of(&asking->request),
                                         .conn_id = asking->question->conn_id,
                                         .zxid = walk->sight.position.zxid,
                                         .top_len = asking->request.path.len,
                                         .finished = finished,
                                         .expires_ms =
                                             now_ms + SAVED_WALK_LIFETIME_MS};
            buf_append(&saved->path, slice_make(asking->request.next.ptr, len));
            return;
        }
    }
}

/* Moves the walk to where the previous attempt of this query stopped, if any.
 * The saved path is compared in full, because the hash alone would not stop a
 * client from skipping the permission checks of another path. */
static void restore_walk(struct walk *walk)
{
    const struct asking *asking = walk->asking;
    const struct zk_history_request *request = &asking->request;

    for (size_t i = 0; i < SAVED_WALKS; i++) {
        struct saved_walk *saved = &asking->sources->saved_walks[i];

        if (asking->sources->shelf.now.monotonic_ms < saved->expires_ms &&
            saved->conn_id == asking->question->conn_id &&
            saved->zxid == walk->sight.position.zxid &&
            saved->top_len == request->path.len &&
            saved->key == key_of(request) &&
            path_is_within(request->next, buf_bytes(&saved->path))) {
            while (walk->path.len < saved->path.len) {
                append_component(walk, request->next);
            }
            walk->readable = !saved->finished && look(walk) && walk->readable;
            buf_finish(&saved->path);
            *saved = (struct saved_walk){0};
            return;
        }
    }
}

/* Descends along the path at which the previous page ended, as far as the
 * client may read, and then moves to the next znode. */
static bool resume(struct walk *walk, struct slice next)
{
    struct asking *asking = walk->asking;
    size_t start;

    if (!path_is_valid(next) || !asking_covers(asking, next)) {
        asking->code = ZK_BAD_ARGUMENTS;
        return false;
    }
    restore_walk(walk);
    start = walk->path.len;
    while (walk->path.len < next.len && walk->readable &&
           walk->depth != asking->request.depth) {
        if (walk->path.len > start && asking_has_worked(asking, 1)) {
            walk->interrupted = true;
            return false;
        }
        append_component(walk, next);
        walk->readable = look(walk) && walk->readable;
    }
    return step(walk);
}

static void tell_nodes(struct walk *walk)
{
    struct asking *asking = walk->asking;
    struct zk_history_response *response = &asking->response;
    bool more = slice_is_absent(asking->request.next) ||
                resume(walk, asking->request.next);

    for (; more && asking->err == 0; more = step(walk)) {
        const struct past_node *node = walk->readable ? &walk->node : NULL;
        struct zk_history_entry *entry;

        if (!page_has_room(asking, walk->sight.path, node) ||
            (response->entries_count > 0 &&
             (asking->steps > STEPS_MAX || asking_has_worked(asking, 1)))) {
            break;
        }
        entry = page_add(asking, ZK_HISTORY_NODE, walk->sight, node);
        entry->zxid = entry->stat.mzxid;
        entry->time = entry->stat.mtime;
    }
    if ((more || walk->interrupted) && response->entries_count > 0) {
        response->next = response->entries[response->entries_count - 1].path;
    } else if (walk->interrupted && asking->err == 0) {
        asking->err = ERR_BUSY;
        save_walk(walk);
    }
}

void answer_state(struct asking *asking)
{
    struct walk walk = {.asking = asking, .sight.path = asking->request.path};
    bool unfenced;

    if (!moment_resolve(asking)) {
        return;
    }
    walk.sight.position = position_after(asking->response.zxid);
    walk.sight.chapter = moment_chapter(asking, asking->response.zxid);
    if (walk.sight.chapter == NULL) {
        return;
    }
    unfenced = rights_fences(asking, walk.sight, ZK_PERM_READ);
    buf_append(&walk.path, asking->request.path);
    if (unfenced && !look(&walk)) {
        asking->code = ZK_NO_NODE;
    } else if (!walk.readable) {
        asking->code = ZK_NO_AUTH;
    } else {
        tell_nodes(&walk);
    }
    buf_finish(&walk.path);
    buf_finish(&walk.name);
}
