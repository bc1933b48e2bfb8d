/* Decides which historical data a client may read. The current ACLs are also
 * taken from the index, so that the history thread never needs the event loop's
 * tree. */
#include "proto/path.h"
#include "server/history/query.h"

#define CHECK_LIFETIME_MS 10000

bool rights_fences(struct asking *asking, struct sight sight, enum zk_perm perm)
{
    return fences_refusing(asking, sight, perm) == 0;
}

bool rights_acl(struct asking *asking, struct chapter *chapter, uint64_t acl,
                enum zk_perm perm)
{
    const struct zk_acl *list;
    size_t count;

    if (asking->super || asking->sources->skip_acl) {
        return true;
    }
    list = index_peek_acl(chapter->index, acl, &count);
    return asking_acl_allows(asking, list, count, perm);
}

/* Checks the last ACL of a znode that does not appear in the current chapter,
 * by searching the older chapters. If the znode still existed at the end of an
 * older chapter, it was deleted during a gap in the history. Its last ACL is
 * then unknown, so access is denied. */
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

/* Returns the deepest existing ancestor of a path that does not exist. A binary
 * search works because the ancestors of an existing znode exist too. */
static struct slice existing_ancestor(struct index *index, struct slice path)
{
    size_t exists = 1, missing = path.len;
    struct past_node node;

    for (;;) {
        size_t len = (exists + missing) / 2;

        while (len < missing && (len <= exists || path.ptr[len] != '/')) {
            len++;
        }
        if (len == missing) {
            len = path_parent(slice_make(path.ptr, missing)).len;
        }
        if (len <= exists) {
            return slice_make(path.ptr, exists);
        }
        if (index_latest(index, slice_make(path.ptr, len), &node) ==
            NODE_EXISTS) {
            exists = len;
        } else {
            missing = len;
        }
    }
}

/* Returns true if the client may read the nearest existing ancestor of a
 * deleted path. The result is cached, because it also applies to all deleted
 * ancestors of the path. */
static bool existing_ancestor_is_readable(struct asking *asking,
                                          struct slice path)
{
    struct chapter *live = asking->live;
    struct past_node node;

    if (path.len > asking->ancestor_len &&
        path_is_within(buf_bytes(&asking->deleted), path)) {
        return asking->ancestor_readable;
    }
    buf_clear(&asking->deleted);
    buf_append(&asking->deleted, path);
    path = path.len > 1 ? existing_ancestor(live->index, path) : path;
    (void)index_latest(live->index, path, &node);
    asking->ancestor_len = path.len;
    asking->ancestor_readable =
        rights_acl(asking, live, node.acl, ZK_PERM_READ);
    return asking->ancestor_readable;
}

static bool acl_allows_now(struct asking *asking, struct slice path,
                           enum zk_perm perm)
{
    struct chapter *live = asking->live;
    struct past_node node;
    enum node_state state;

    if (asking->super || asking->sources->skip_acl) {
        return true;
    }
    state = index_latest(live->index, path, &node);
    if (state == NODE_UNKNOWN ? !older_acl_allows(asking, path, perm)
                              : !rights_acl(asking, live, node.acl, perm)) {
        return false;
    }
    return state == NODE_EXISTS || existing_ancestor_is_readable(asking, path);
}

static bool fences_allow_now(struct asking *asking, struct slice path,
                             enum zk_perm perm)
{
    return rights_fences(
        asking, (struct sight){asking->live, position_after(UINT64_MAX), path},
        perm);
}

bool rights_now(struct asking *asking, struct slice path, enum zk_perm perm)
{
    return fences_allow_now(asking, path, perm) &&
           acl_allows_now(asking, path, perm);
}

/* If the znode with this czxid has been deleted and its path reused, checks the
 * ACL that the znode had when it was deleted. This prevents a client from
 * gaining access to a deleted znode by creating a new znode at the same
 * path. */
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

/* Returns the path length from which an interrupted check of this change
 * continues, or the length of the whole path if there is no such check. */
static size_t restore_check(struct asking *asking, struct sight sight)
{
    for (size_t i = 0; i < ANCESTOR_CHECKS; i++) {
        struct ancestor_check *check = &asking->sources->ancestor_checks[i];

        if (asking->sources->shelf.now.monotonic_ms < check->expires_ms &&
            check->conn_id == asking->question->conn_id &&
            check->position.zxid == sight.position.zxid &&
            check->position.part == sight.position.part) {
            check->expires_ms = 0;
            return min_size(check->checked_len, sight.path.len);
        }
    }
    return sight.path.len;
}

/* Saves the progress of a check in the slot that expires first. */
static void save_check(struct asking *asking, struct sight sight,
                       size_t checked_len)
{
    struct ancestor_check *checks = asking->sources->ancestor_checks;
    struct ancestor_check *check = checks;

    for (size_t i = 1; i < ANCESTOR_CHECKS; i++) {
        check = checks[i].expires_ms < check->expires_ms ? &checks[i] : check;
    }
    *check = (struct ancestor_check){
        asking->question->conn_id, sight.position, checked_len,
        asking->sources->shelf.now.monotonic_ms + CHECK_LIFETIME_MS};
}

/* Checks subtree ACLs only for the parent, because that check covers all other
 * ancestors. */
bool rights_parents(struct asking *asking, struct sight sight)
{
    struct open_parent *known = &asking->parent;
    struct index *index = sight.chapter->index;
    struct slice path = sight.path;
    /* The check cannot be resumed for a change to a subtree ACL, because such
     * an event uses the position after its transaction, which does not identify
     * a path. */
    bool resumable = sight.position.part != UINT32_MAX;
    uint64_t work_max;
    zxid_t since;

    if (asking->super || path.len <= asking->request.path.len ||
        (known->chapter == sight.chapter &&
         known->since < sight.position.zxid &&
         slice_equal(buf_bytes(&known->path), path_parent(path)))) {
        return true;
    }
    if (!fences_allow_now(asking, path_parent(path), ZK_PERM_READ)) {
        return false;
    }
    work_max = asking_work(asking) + PAGE_WORK;
    path.len = restore_check(asking, sight);
    since = path.len < sight.path.len ? UINT64_MAX : 0;
    while (path.len > asking->request.path.len) {
        struct past_node node;

        if (resumable && asking_work(asking) > work_max) {
            save_check(asking, sight, path.len);
            asking->interrupted = true;
            return false;
        }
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
            !acl_allows_now(asking, path, ZK_PERM_READ) ||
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
