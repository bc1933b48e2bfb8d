/* Evaluates the write operations of ClickHouse Keeper in the reference model.
 * The order of the checks decides which error is returned. */
#include "proto/path.h"
#include "tests/sim/model_write_internal.h"

/* A znode that a recursive delete has found. */
struct found {
    struct found *earlier;
    struct slice path;
};

struct subtree {
    struct found *last; /* in breadth-first order */
    size_t count;
};

/* Returns true if both the znode's ACL and the subtree ACLs of `path` grant the
 * permission. */
static bool allows(const struct write *w, const struct model_state *node,
                   struct slice path, enum zk_perm perm)
{
    return model_fences_allow(w->view, path, perm) &&
           (!node->exists || model_acl_allows(w->view, node->acl, perm));
}

static bool matches(int64_t expected, int64_t current)
{
    return expected == -1 || expected == current;
}

static enum zk_code check_not_exists(struct write *w,
                                     const struct zk_path_version *request)
{
    const struct model_state *node = write_draft(w, request->path);

    if (!allows(w, node, request->path, ZK_PERM_READ)) {
        return ZK_NO_AUTH;
    }
    return node->exists && matches(request->version, node->version)
               ? ZK_NODE_EXISTS
               : ZK_OK;
}

static bool stat_matches(const struct zk_stat *expected, struct zk_stat stat)
{
    return matches((int64_t)expected->czxid, (int64_t)stat.czxid) &&
           matches((int64_t)expected->mzxid, (int64_t)stat.mzxid) &&
           matches((int64_t)expected->pzxid, (int64_t)stat.pzxid) &&
           matches(expected->ctime, stat.ctime) &&
           matches(expected->mtime, stat.mtime) &&
           matches(expected->version, stat.version) &&
           matches(expected->cversion, stat.cversion) &&
           matches(expected->aversion, stat.aversion) &&
           matches((int64_t)expected->ephemeral_owner,
                   (int64_t)stat.ephemeral_owner) &&
           matches(expected->data_length, stat.data_length) &&
           matches(expected->num_children, stat.num_children);
}

static enum zk_code
check_full_stat(struct write *w,
                const struct zk_check_full_stat_request *request)
{
    const struct model_state *node = write_draft(w, request->path);

    if (!allows(w, node, request->path, ZK_PERM_READ)) {
        return ZK_NO_AUTH;
    }
    if (!node->exists) {
        return ZK_NO_NODE;
    }
    return matches(request->version, node->version) &&
                   stat_matches(&request->stat, model_stat(node))
               ? ZK_OK
               : ZK_BAD_VERSION;
}

static enum zk_code create_if_not_exists(struct write *w,
                                         const struct client_request *request,
                                         struct txn *txn)
{
    struct slice path = request->create.path;
    const struct model_state *node = write_draft(w, path);
    struct client_reply unused;

    if (request->create.flags != ZK_PERSISTENT &&
        request->create.flags != ZK_EPHEMERAL) {
        return ZK_BAD_ARGUMENTS;
    }
    if (node->exists) {
        bool may_create =
            path.len > 1 &&
            allows(w, write_draft(w, path_parent(path)), path, ZK_PERM_CREATE);

        return may_create || model_fences_allow(w->view, path, ZK_PERM_READ)
                   ? ZK_OK
                   : ZK_NO_AUTH;
    }
    if (!model_fences_allow(w->view, path, ZK_PERM_CREATE)) {
        return ZK_NO_AUTH;
    }
    w->outcome->creates_missing = true;
    return write_create(w, request, txn, &unused);
}

static enum zk_code try_remove(struct write *w,
                               const struct zk_path_version *request,
                               struct txn *txn)
{
    enum zk_code code = write_delete(w, request, txn);

    return code == ZK_NO_NODE || code == ZK_BAD_VERSION || code == ZK_NOT_EMPTY
               ? ZK_OK
               : code;
}

/* ---- Recursive deletes */

static void add_found(struct write *w, struct subtree *subtree,
                      struct slice path)
{
    struct found *found = ARENA_NEW(w->view->arena, struct found, 1);

    *found = (struct found){subtree->last, path};
    subtree->last = found;
    subtree->count++;
}

static void add_children(struct write *w, struct subtree *subtree,
                         struct slice path)
{
    const struct model_path *parent = model_find(w->view->model, path);
    const struct model_path *child = NULL;

    /* Give every child a draft, like the children that this request created. */
    while ((child = model_next_child(parent, child, w->view->zxid)) != NULL) {
        (void)write_draft(w, child->path);
    }
    for (const struct draft *at = w->drafts; at != NULL; at = at->next) {
        if (at->state.exists && at->path.len > path.len &&
            slice_equal(path_parent(at->path), path)) {
            add_found(w, subtree, at->path);
        }
    }
}

/* Checks the permissions for the znodes that were found after `done`, which
 * form one level of the subtree, and adds their children. */
static bool add_next_level(struct write *w, struct subtree *subtree,
                           const struct found *done)
{
    for (const struct found *at = subtree->last; at != done; at = at->earlier) {
        const struct model_state *node = write_draft(w, at->path);

        if (!model_fences_allow(w->view, at->path, ZK_PERM_DELETE)) {
            return false;
        }
        if (node->children_count == 0) {
            continue;
        }
        if (!allows(w, node, at->path, ZK_PERM_READ) ||
            !allows(w, node, at->path, ZK_PERM_DELETE)) {
            return false;
        }
        add_children(w, subtree, at->path);
    }
    return true;
}

static enum zk_code
find_subtree(struct write *w, const struct zk_remove_recursive_request *request,
             struct subtree *subtree)
{
    size_t limit = min_size((uint32_t)request->limit,
                            ZK_REMOVE_RECURSIVE_MAX - w->removed);
    struct slice path = request->path;
    const struct found *done = NULL;

    if (path.len == 1) {
        return ZK_BAD_ARGUMENTS;
    }
    if (!allows(w, write_draft(w, path_parent(path)), path, ZK_PERM_DELETE)) {
        return ZK_NO_AUTH;
    }
    if (write_draft(w, path)->exists) {
        add_found(w, subtree, path);
    }
    while (subtree->last != done && subtree->count <= limit) {
        const struct found *level_end = subtree->last;

        if (!add_next_level(w, subtree, done)) {
            return ZK_NO_AUTH;
        }
        done = level_end;
    }
    return subtree->count > limit ? ZK_NOT_EMPTY : ZK_OK;
}

static enum zk_code
remove_recursive(struct write *w,
                 const struct zk_remove_recursive_request *request,
                 struct txn *txn)
{
    struct subtree subtree = {0};
    enum zk_code code = find_subtree(w, request, &subtree);
    struct txn *changes =
        ARENA_NEW(w->view->arena, struct txn, subtree.count + 1);
    size_t count = 0;

    for (const struct found *at = subtree.last; at != NULL && code == ZK_OK;
         at = at->earlier) {
        code = write_delete(w, &(struct zk_path_version){at->path, -1},
                            &changes[count]);
        changes[count++].request_op = ZK_OP_REMOVE_RECURSIVE;
    }
    w->removed += count;
    changes[count++] =
        (struct txn){.op = ZK_OP_CHECK, .check = {request->path}};
    *txn = (struct txn){.op = ZK_OP_MULTI, .multi = {changes, count}};
    return code;
}

enum zk_code write_keeper_op(struct write *w,
                             const struct client_request *request,
                             struct txn *txn, struct client_reply *reply)
{
    struct slice path = request->path.path;

    if (!path_is_valid(path) ||
        path_is_within(path, SLICE_LITERAL("/zookeeper"))) {
        return ZK_BAD_ARGUMENTS;
    }
    /* An operation that changes nothing becomes a check. */
    *txn = (struct txn){.op = ZK_OP_CHECK, .check = {path}};
    switch ((int)request->op) {
        case ZK_OP_CHECK_NOT_EXISTS:
            return check_not_exists(w, &request->path_version);
        case ZK_OP_CHECK_FULL_STAT:
            return check_full_stat(w, &request->check_full_stat);
        case ZK_OP_CREATE_IF_NOT_EXISTS:
            reply->path.path = path;
            return create_if_not_exists(w, request, txn);
        case ZK_OP_TRY_REMOVE:
            return try_remove(w, &request->path_version, txn);
        default:
            return remove_recursive(w, &request->remove_recursive, txn);
    }
}
