/* Answers ZK_HISTORY_STATE: a node and what was below it. The walk has no state
 * but the last path told, with which the next page begins. */
#include "base/err.h"
#include "history/asking.h"
#include "proto/path.h"

/* Names of other moments that one page passes. */
#define STEPS_MAX 5000

struct walk {
    struct asking *asking;
    struct sight sight; /* its path is in path */
    struct buf path, name;
    int32_t depth; /* below the request's path */
    struct past_node node;
    bool readable;
    bool interrupted; /* among such names */
};

/* Looks at the node at walk->path. False: it was not there. */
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

/* To the child behind walk->name. */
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

/* To the next node in preorder. False: there is none. */
static bool step(struct walk *walk)
{
    buf_clear(&walk->name);
    if (walk->readable && walk->node.children.count > 0 &&
        walk->depth != walk->asking->request.depth && go_down(walk)) {
        return look(walk);
    }
    while (walk->depth > 0 && !walk->interrupted) {
        go_up(walk);
        if (go_down(walk)) {
            return look(walk);
        }
    }
    return false;
}

/* Follows the path of the last page's end, as far as the client may. */
static bool resume(struct walk *walk, struct slice next)
{
    struct asking *asking = walk->asking;

    if (!path_is_valid(next) || !asking_covers(asking, next)) {
        asking->code = ZK_BAD_ARGUMENTS;
        return false;
    }
    while (walk->path.len < next.len && walk->readable &&
           walk->depth != asking->request.depth) {
        size_t len = walk->path.len + 1;

        while (len < next.len && next.ptr[len] != '/') {
            len++;
        }
        buf_clear(&walk->path);
        buf_append(&walk->path, slice_make(next.ptr, len));
        walk->depth++;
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
    } else if (walk->interrupted) {
        asking->err = ERR_BUSY;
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
