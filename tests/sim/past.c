/* Keeps every state of the tree. */
#include "tests/sim/past.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/mem.h"
#include "proto/fence.h"
#include "proto/path.h"
#include "tests/sim/model.h"
#include "znode/acl.h"
#include "znode/tree.h"

/* The last who of a session. */
struct said {
    struct map_link link;
    struct slice who;
    zxid_t zxid;
};

static int compare_paths(struct slice a, struct slice b)
{
    for (size_t i = 0; i < a.len && i < b.len; i++) {
        if (a.ptr[i] != b.ptr[i]) {
            return a.ptr[i] == '/'   ? -1
                   : b.ptr[i] == '/' ? 1
                                     : a.ptr[i] - b.ptr[i];
        }
    }
    return a.len < b.len ? -1 : a.len > b.len;
}

static int compare_nodes(const void *a, const void *b)
{
    return compare_paths((*(const struct was *const *)a)->path,
                         (*(const struct was *const *)b)->path);
}

const struct was *past_find(const struct moment *moment, struct slice path)
{
    const struct was *key = &(struct was){.path = path};
    const struct was *const *found =
        bsearch(&key, moment->nodes, moment->nodes_count, sizeof(void *),
                compare_nodes);

    return found == NULL ? NULL : *found;
}

bool past_is_computed(struct slice path)
{
    return slice_ends_with(path, SLICE_LITERAL("/zookeeper_stats"));
}

static const struct zk_acl *copy_acl(struct past *past,
                                     const struct zk_acl *acl, size_t count)
{
    struct zk_acl *copy = ARENA_NEW(past->arena, struct zk_acl, count);

    for (size_t i = 0; i < count; i++) {
        copy[i] = (struct zk_acl){acl[i].perms,
                                  {arena_copy(past->arena, acl[i].id.scheme),
                                   arena_copy(past->arena, acl[i].id.id)}};
    }
    return copy;
}

/* A node that has not changed shares its state with the moment before. */
static const struct was *keep(struct past *past, const struct moment *before,
                              const struct znode *node)
{
    struct slice path = znode_path(node, past->scratch);
    const struct was *old = before == NULL ? NULL : past_find(before, path);
    const struct zk_acl *acl;
    struct zk_stat stat;
    struct was *was;

    znode_stat(node, &stat);
    if (past_is_computed(path)) {
        stat.data_length = 0;
    }
    if (old != NULL && old->stat.mzxid == stat.mzxid &&
        old->stat.pzxid == stat.pzxid && old->stat.aversion == stat.aversion) {
        return old;
    }
    was = ARENA_NEW(past->arena, struct was, 1);
    *was = (struct was){.path = arena_copy(past->arena, path),
                        .data = arena_copy(past->arena, znode_data(node)),
                        .stat = stat,
                        .owner = znode_owner(node),
                        .sequence = znode_sequence(node)};
    acl = tree_acl(past->tree, znode_acl_id(node), &was->acl_count);
    was->acl = copy_acl(past, acl, was->acl_count);
    return was;
}

static void add_moment(struct past *past, struct moment moment)
{
    const struct znode *root = tree_find(past->tree, SLICE_LITERAL("/"));
    const struct moment *before =
        moment.is_txn ? &past->moments[past->count - 1] : NULL;

    if (before != NULL && moment.changes_count == 0 && !moment.raises_counter) {
        moment.nodes = before->nodes;
        moment.nodes_count = before->nodes_count;
    } else {
        moment.nodes =
            ARENA_NEW(past->arena, const struct was *, tree_count(past->tree));
        for (const struct znode *node = root; node != NULL;
             node = znode_walk_next(root, node)) {
            moment.nodes[moment.nodes_count++] = keep(past, before, node);
        }
        qsort(moment.nodes, moment.nodes_count, sizeof(void *), compare_nodes);
    }
    past->moments = mem_grow(past->moments, &past->capacity, past->count + 1,
                             sizeof(moment));
    past->moments[past->count++] = moment;
    arena_reset(past->scratch);
}

void past_init(struct past *past)
{
    *past = (struct past){.arena = arena_create(65536),
                          .scratch = arena_create(4096),
                          .tree = tree_create(1)};
    map_init(&past->sessions, 1);
    add_moment(past, (struct moment){0});
}

void past_finish(struct past *past)
{
    tree_destroy(past->tree);
    map_deinit(&past->sessions);
    mem_free(past->moments);
    arena_destroy(past->arena);
    arena_destroy(past->scratch);
}

static bool describe(struct past *past, const struct txn *txn,
                     struct happening *change)
{
    *change =
        (struct happening){.path = arena_copy(past->arena, txn_path(txn))};
    if (txn->op == ZK_OP_CREATE) {
        change->kind = ZK_HISTORY_CREATED;
        change->data = arena_copy(past->arena, txn->create.data);
    } else if (txn->op == ZK_OP_SET_DATA) {
        change->kind = ZK_HISTORY_SET;
        change->data = arena_copy(past->arena, txn->set_data.data);
    } else if (txn->op == ZK_OP_SET_ACL) {
        struct was *was = ARENA_NEW(past->arena, struct was, 1);

        *was = (struct was){
            .acl = copy_acl(past, txn->set_acl.acl, txn->set_acl.acl_count),
            .acl_count = txn->set_acl.acl_count};
        change->kind = ZK_HISTORY_ACL_SET;
        change->with_acl = was;
    } else if (txn->op == ZK_OP_DELETE) {
        change->kind = ZK_HISTORY_DELETED;
    }
    return change->kind != ZK_HISTORY_NODE;
}

/* Before the transaction is applied. */
static void list_changes(struct past *past, const struct txn *txn,
                         struct moment *moment)
{
    const struct txn *parts = moment->is_multi ? txn->multi.ops : txn;
    size_t count = moment->is_multi ? txn->multi.count : 1;
    const struct znode *node = NULL;
    struct happening *changes =
        ARENA_NEW(past->arena, struct happening,
                  count + tree_ephemeral_count(past->tree, txn->session_id));

    for (size_t i = 0; i < count; i++) {
        moment->raises_counter |= parts[i].counter_only;
        moment->changes_count +=
            !parts[i].counter_only &&
            describe(past, &parts[i], &changes[moment->changes_count]);
    }
    while (txn->op == ZK_OP_CLOSE_SESSION &&
           (node = tree_ephemeral_next(past->tree, txn->session_id, node)) !=
               NULL) {
        changes[moment->changes_count++] = (struct happening){
            .kind = ZK_HISTORY_EXPIRED, .path = znode_path(node, past->arena)};
    }
    moment->changes = changes;
}

/* By the rule of proto/txn.h. */
static void find_who(struct past *past, const struct txn *txn,
                     struct moment *moment)
{
    struct map_link *link = map_find_number(&past->sessions, txn->session_id);
    struct said *said =
        link == NULL ? NULL : MAP_ENTRY(link, struct said, link);

    if (!slice_is_absent(txn->who)) {
        if (said == NULL) {
            said = ARENA_NEW(past->arena, struct said, 1);
            map_add_number(&past->sessions, &said->link, txn->session_id);
        }
        said->who = arena_copy(past->arena, txn->who);
        said->zxid = moment->zxid;
    } else if (said == NULL || txn->op == ZK_OP_CLOSE_SESSION ||
               (said->zxid ^ moment->zxid) >> TXN_WHO_WINDOW_BITS != 0) {
        return;
    }
    moment->who = said->who;
    moment->who_zxid = said->zxid;
}

void past_apply(struct past *past, zxid_t zxid, const struct txn *txn)
{
    struct moment moment = {.zxid = zxid,
                            .time_ms = txn->time_ms,
                            .is_txn = true,
                            .is_multi = txn->op == ZK_OP_MULTI,
                            .session_id = txn->session_id};
    struct apply_result result;

    list_changes(past, txn, &moment);
    find_who(past, txn, &moment);
    while (!tree_apply(past->tree, zxid, txn, past->scratch, &result)) {
    }
    add_moment(past, moment);
}

void past_replace(struct past *past, zxid_t zxid, struct tree *tree)
{
    tree_destroy(past->tree);
    past->tree = tree;
    add_moment(past, (struct moment){.zxid = zxid});
}

const struct moment *past_at(const struct past *past, zxid_t zxid)
{
    size_t low = 0, high = past->count;

    while (high - low > 1) {
        size_t middle = (low + high) / 2;

        *(past->moments[middle].zxid <= zxid ? &low : &high) = middle;
    }
    return &past->moments[low];
}

/* ---- who may read */

static bool allows(const struct was *node, const struct identity_of *identity)
{
    return acl_allows(node->acl, node->acl_count, ZK_PERM_READ, identity->auth,
                      2);
}

static bool passes_fences(const struct moment *moment, struct slice path,
                          const struct identity_of *identity)
{
    struct arena *arena;
    bool passes = true;

    if (past_find(moment, SLICE_LITERAL(FENCES_PATH)) == NULL) {
        return true;
    }
    if (path_is_within(path, SLICE_LITERAL(FENCES_PATH))) {
        return acl_auth_is_superuser(identity->auth, 2);
    }
    /* The znodes of a quota are protected like the subtree that it limits. */
    if (path_is_within(path, SLICE_LITERAL(MODEL_QUOTA_ROOT))) {
        path = slice_after(path, strlen(MODEL_QUOTA_ROOT));
    }
    arena = arena_create(256);
    for (; passes && path.len > 1; path = path_parent(path)) {
        const struct was *fence =
            fence_path_is_valid(path)
                ? past_find(moment,
                            fence_node_path(path, FENCE_ENFORCED, arena))
                : NULL;

        passes = fence == NULL || allows(fence, identity);
    }
    arena_destroy(arena);
    return passes;
}

bool past_may_get(const struct moment *moment, struct slice path,
                  const struct identity_of *identity)
{
    const struct was *node = past_find(moment, path);

    return node != NULL && allows(node, identity) &&
           passes_fences(moment, path, identity);
}

bool past_may_walk(const struct moment *moment, struct slice top,
                   struct slice path, const struct identity_of *identity)
{
    return past_may_get(moment, path, identity) &&
           (path.len == top.len ||
            past_may_walk(moment, top, path_parent(path), identity));
}

static bool has_change(const struct moment *moment, struct slice path,
                       bool creates)
{
    for (size_t i = 0; i < moment->changes_count; i++) {
        if ((!creates || moment->changes[i].kind == ZK_HISTORY_CREATED) &&
            slice_equal(moment->changes[i].path, path)) {
            return true;
        }
    }
    return false;
}

/* Returns the last ACL that a transaction gives to the existing znode at path,
 * even if the transaction then deletes the znode. Returns `before` if the
 * transaction does not change the ACL. */
static const struct was *last_acl_set(const struct moment *moment,
                                      struct slice path,
                                      const struct was *before)
{
    for (size_t i = 0; i < moment->changes_count; i++) {
        const struct happening *change = &moment->changes[i];

        if (!slice_equal(change->path, path)) {
            continue;
        }
        if (change->kind == ZK_HISTORY_CREATED) {
            break;
        }
        before = change->with_acl != NULL ? change->with_acl : before;
    }
    return before;
}

/* Returns true if a restore after `then` has removed the znode, brought it
 * back, or changed its ACL. The history has no record of such a change. */
static bool restore_has_changed(const struct moment *then,
                                const struct moment *now, struct slice path,
                                const struct identity_of *identity)
{
    for (const struct moment *at = then + 1; at <= now; at++) {
        const struct was *before, *after;

        if (at->is_txn) {
            continue;
        }
        before = past_find(at - 1, path);
        after = past_find(at, path);
        if (before == NULL || after == NULL
                ? before != after
                : before->stat.czxid != after->stat.czxid ||
                      allows(before, identity) != allows(after, identity)) {
            return true;
        }
    }
    return false;
}

/* Returns true if a restore after `then` has removed the znode, and no znode
 * has had the path since. Only the superuser may read such a znode. */
static bool restore_has_removed(const struct moment *then,
                                const struct moment *now, struct slice path)
{
    const struct was *first = past_find(then, path);
    const struct moment *at = then;

    CHECK(first != NULL);
    for (; at <= now; at++) {
        const struct was *node = past_find(at, path);

        if (node == NULL || node->stat.czxid != first->stat.czxid) {
            break;
        }
    }
    if (at > now || at->is_txn) {
        return false;
    }
    while (at <= now && past_find(at, path) == NULL) {
        at++;
    }
    return at > now;
}

/* The rule for one node, which could be read then. */
static enum past_right right_now(const struct moment *then,
                                 const struct moment *now, struct slice path,
                                 const struct identity_of *identity)
{
    const struct was *last = past_find(then, path);
    struct slice living = path;
    bool created_again = false;

    for (const struct moment *at = then + 1; at <= now && !created_again;
         at++) {
        last = last_acl_set(at, path, last);
        created_again = has_change(at, path, true);
        if (!created_again && has_change(at, path, false) &&
            past_find(at, path) != NULL) {
            last = past_find(at, path);
        }
    }
    while (past_find(now, living) == NULL) {
        living = path_parent(living);
    }
    if (!past_may_get(now, living, identity) ||
        !passes_fences(now, path, identity) ||
        restore_has_removed(then, now, path)) {
        return PAST_HIDDEN;
    }
    if (restore_has_changed(then, now, path, identity)) {
        /* The last ACL depends on the chapters that the server has. */
        return PAST_EITHER;
    }
    if (!allows(last, identity)) {
        return PAST_HIDDEN;
    }
    return created_again && living.len < path.len ? PAST_EITHER : PAST_SHOWN;
}

enum past_right past_right(const struct moment *then, const struct moment *now,
                           struct slice top, struct slice path,
                           const struct identity_of *identity)
{
    enum past_right right = PAST_SHOWN;

    if (!past_may_walk(then, top, path, identity)) {
        return PAST_HIDDEN;
    }
    if (acl_auth_is_superuser(identity->auth, 2)) {
        return PAST_SHOWN;
    }
    for (;; path = path_parent(path)) {
        enum past_right one = right_now(then, now, path, identity);

        right = one < right ? one : right;
        if (path.len == top.len) {
            return right;
        }
    }
}
