/* Decides what a client may read of the past. The present, too, comes from the
 * index, so that the loop's tree is never needed. */
#include "history/asking.h"
#include "proto/path.h"
#include "znode/acl.h"
#include "znode/fence.h"
#include "znode/tree.h"

bool rights_fences(struct asking *asking, struct sight sight, enum zk_perm perm)
{
    const struct history_question *question = asking->question;
    struct fence_request request = {sight.path, perm, question->auth,
                                    question->auth_count};
    const struct tree *fences;

    if (asking->super) {
        return true;
    }
    fences = fences_at(asking->sources, sight.chapter, sight.position.zxid);
    return fences == NULL || fences_check(fences, &request) != FENCE_REFUSES;
}

bool rights_acl(struct asking *asking, struct chapter *chapter, uint64_t acl,
                enum zk_perm perm)
{
    const struct zk_acl *list;
    size_t count;

    if (asking->super || asking->sources->skip_acl) {
        return true;
    }
    list = index_acl(chapter->index, acl, &count);
    return acl_allows(list, count, perm, asking->question->auth,
                      asking->question->auth_count);
}

/* For a node that the live chapter never had. If an older one ends with it, it
 * went in a gap, and its last ACL is unknown. */
static bool older_acl_allows(struct asking *asking, struct slice path,
                             enum zk_perm perm)
{
    for (struct chapter *c = asking->live->older; c != NULL; c = c->older) {
        struct index *index = asking_index(asking, c);
        struct past_node node;
        enum node_state state;

        if (index == NULL) {
            return false;
        }
        state = index_node_at(index, path, position_after(chapter_last(c, 0)),
                              &node);
        if (state != NODE_UNKNOWN) {
            return state == NODE_DELETED &&
                   rights_acl(asking, c, node.acl, perm);
        }
    }
    return false;
}

bool rights_now(struct asking *asking, struct slice path, enum zk_perm perm)
{
    struct chapter *live = asking->live;
    struct sight now = {live, position_after(UINT64_MAX), path};
    struct past_node node;
    enum node_state state;

    if (!rights_fences(asking, now, perm)) {
        return false;
    }
    if (asking->super || asking->sources->skip_acl) {
        return true;
    }
    state = index_latest(live->index, path, &node);
    if (state == NODE_UNKNOWN ? !older_acl_allows(asking, path, perm)
                              : !rights_acl(asking, live, node.acl, perm)) {
        return false;
    }
    if (state == NODE_EXISTS) {
        return true;
    }
    while (state != NODE_EXISTS && path.len > 1) {
        path = path_parent(path);
        state = index_latest(live->index, path, &node);
    }
    return rights_acl(asking, live, node.acl, ZK_PERM_READ);
}

/* Whoever creates a path again does not open the node that was there before. */
static bool own_last_acl_allows(struct asking *asking, struct sight sight,
                                zxid_t czxid, enum zk_perm perm)
{
    struct past_node node;
    uint64_t acl;

    if (asking->super || asking->sources->skip_acl ||
        (index_latest(asking->live->index, sight.path, &node) != NODE_UNKNOWN &&
         node.czxid == czxid)) {
        return true;
    }
    for (struct chapter *c = sight.chapter; c != NULL; c = c->newer) {
        struct index *index = asking_index(asking, c);

        if (index != NULL && index_last_acl(index, sight.path, czxid, &acl)) {
            return rights_acl(asking, c, acl, perm);
        }
    }
    return false;
}

bool rights_node(struct asking *asking, struct sight sight,
                 const struct past_node *node, enum zk_perm perm)
{
    return rights_acl(asking, sight.chapter, node->acl, perm) &&
           rights_fences(asking, sight, perm) &&
           rights_now(asking, sight.path, perm) &&
           own_last_acl_allows(asking, sight, node->czxid, perm);
}

/* Fences need no check here: a node is behind all that its parents are behind.
 */
bool rights_parents(struct asking *asking, struct sight sight)
{
    struct open_parent *known = &asking->parent;
    struct index *index = sight.chapter->index;
    struct slice path = sight.path;
    zxid_t since = 0;

    if (asking->super || path.len <= asking->request.path.len ||
        (known->chapter == sight.chapter &&
         known->since < sight.position.zxid &&
         slice_equal(buf_bytes(&known->path), path_parent(path)))) {
        return true;
    }
    while (path.len > asking->request.path.len) {
        struct past_node node;

        path = path_parent(path);
        if (index_latest(index, path, &node) == NODE_EXISTS &&
            node.acl_zxid < sight.position.zxid) {
            since = node.acl_zxid > since ? node.acl_zxid : since;
        } else if (index_node_at(index, path, sight.position, &node) ==
                   NODE_EXISTS) {
            since = UINT64_MAX;
        } else {
            return false;
        }
        if (!rights_acl(asking, sight.chapter, node.acl, ZK_PERM_READ) ||
            !rights_now(asking, path, ZK_PERM_READ) ||
            !own_last_acl_allows(
                asking, (struct sight){sight.chapter, sight.position, path},
                node.czxid, ZK_PERM_READ)) {
            return false;
        }
    }
    known->chapter = sight.chapter;
    known->since = since;
    buf_clear(&known->path);
    buf_append(&known->path, path_parent(sight.path));
    return true;
}
