/* Applies committed transactions to the tree. */
#include "base/check.h"
#include "base/mem.h"
#include "base/prefetch.h"
#include "proto/path.h"
#include "znode/tree_internal.h"

/* Costs in the units of base/budget.h, measured with a cold cache. */
#define UNITS_PER_SLICE 4000
#define COST_CHANGE 5 /* for changing one znode */
/* A new quota requires counting the znodes of its subtree. Counting this many
 * znodes costs as much as changing one. */
#define COUNTED_PER_CHANGE 8
#define ACCOUNTS_PER_UNIT 2
#define FREED_PER_TXN 16
/* While a session's ephemeral znodes are being deleted, prefetch this many
 * znodes ahead. Each deletion otherwise costs one cache miss for the znode and
 * one for its hash bucket. */
#define PREFETCH_DISTANCE 4

struct apply_context {
    struct tree *tree;
    struct arena *arena;
    int64_t time_ms;
};

static void begin_apply(struct tree *tree, zxid_t zxid, const struct txn *txn,
                        struct arena *arena)
{
    struct apply_work *work = &tree->work;
    size_t changes = 1;

    CHECK(tree->dirty.taken == 0);
    CHECK(!tree->loading);
    acl_table_flush_unrefs(&tree->acls);
    /* Free a few znodes of any old tree that a load has replaced. Later calls
     * free the rest. */
    (void)tree_free_replaced_znodes(tree, FREED_PER_TXN);
    *work = (struct apply_work){.txn = txn, .zxid = zxid};
    if (txn->op == ZK_OP_MULTI) {
        changes = txn->multi.count;
        work->parts = ARENA_NEW(arena, struct apply_result, changes);
    } else if (txn->op == ZK_OP_CLOSE_SESSION) {
        changes = tree_ephemeral_count(tree, txn->session_id);
    }
    /* A create or delete produces two events: one for the znode and one for its
     * parent. */
    work->events_max = 2 * changes;
    work->events = ARENA_NEW(arena, struct tree_event, work->events_max);
}

static bool apply_is_complete(const struct apply_work *work,
                              const struct tree *tree)
{
    const struct txn *txn = work->txn;

    if (quota_is_counting(&tree->quotas)) {
        return false;
    }
    if (txn->op == ZK_OP_CLOSE_SESSION) {
        return ephemerals_first(&tree->ephemerals, txn->session_id) == NULL;
    }
    return work->next == (txn->op == ZK_OP_MULTI ? txn->multi.count : 1);
}

static void prefetch_ephemerals(const struct tree *tree,
                                const struct znode *node)
{
    for (int i = 0; i < PREFETCH_DISTANCE && node != NULL; i++) {
        node = node->ephemeral_next;
    }
    if (node != NULL) {
        __builtin_prefetch(hash_table_bucket(&tree->nodes, node->link.hash), 1);
        prefetch(node->ephemeral_next, sizeof(struct znode));
    }
}

static void update_parent_after_create(struct tree *tree, struct znode *parent,
                                       struct slice path, uint64_t sequence)
{
    tree_advance_child_counters(tree, parent, path, sequence, tree->work.zxid);
    if (parent->children_count == 1) {
        container_gc_update(tree, parent);
    }
}

static void add_event(struct tree *tree, enum zk_event_type type,
                      struct slice path, uint32_t acl_id)
{
    struct apply_work *work = &tree->work;

    CHECK(work->events_count < work->events_max);
    work->events[work->events_count++] =
        (struct tree_event){type, path, acl_id};
}

static void update_quota_usage(struct tree *tree, struct slice path,
                               int64_t count_change, int64_t bytes_change)
{
    size_t accounts =
        quota_update_usage(tree, path, count_change, bytes_change);

    budget_charge(tree->budget, accounts / ACCOUNTS_PER_UNIT);
}

static void apply_create(struct apply_context *context, const struct txn *op,
                         struct apply_result *result)
{
    struct tree *tree = context->tree;
    struct slice path = op->create.path;
    struct slice parent_path = path_parent(path);
    struct znode *parent = tree_find_mutable(tree, parent_path);
    struct znode *node;

    CHECK(parent != NULL);
    CHECK(tree_find_mutable(tree, path) == NULL);
    node = node_create(path_name(path), op->create.data,
                       op->create.ephemeral_owner);
    node->flags |= (uint16_t)(ZNODE_FRESH | quota_flags_for_path(path));
    node->czxid = tree->work.zxid;
    node->mzxid = tree->work.zxid;
    node->pzxid = tree->work.zxid;
    node->ctime_ms = context->time_ms;
    node->mtime_ms = context->time_ms;
    node->acl_id =
        acl_table_ref(&tree->acls, op->create.acl, op->create.acl_count);
    tree_insert(tree, parent, node, path);
    update_parent_after_create(tree, parent, parent_path,
                               op->create.parent_sequence);
    if (node_is_ephemeral(node)) {
        ephemerals_add(&tree->ephemerals, node, path.len);
    }
    container_gc_update(tree, node);
    dirty_mark(tree, node, path.len);
    result->path = path;
    znode_stat(node, &result->stat);
    add_event(tree, ZK_EVENT_CREATED, path, node->acl_id);
    add_event(tree, ZK_EVENT_CHILDREN_CHANGED, parent_path, parent->acl_id);
    budget_charge_bytes(tree->budget, op->create.data.len);
    if ((node->flags & (ZNODE_LIMITS | ZNODE_USAGE)) != 0) {
        quota_node_added(tree, node, path);
    } else {
        update_quota_usage(tree, path, 1, node->data_len);
    }
}

static void update_parent_after_delete(struct tree *tree, struct znode *parent,
                                       struct slice path)
{
    tree_advance_child_counters(tree, parent, path, 0, tree->work.zxid);
    if (parent->children_count == 0) {
        container_gc_update(tree, parent);
    }
}

static void apply_delete(struct apply_context *context, struct znode *node,
                         struct slice path)
{
    struct tree *tree = context->tree;
    struct znode *parent = node->parent;
    int64_t bytes = node->data_len;

    CHECK((node->flags & ZNODE_BUILTIN) == 0);
    CHECK(node->children_count == 0);
    /* When a znode that defines a subtree ACL is deleted, its parent's ACL
     * decides who receives the event. The znode's own ACL describes access to
     * the protected subtree and not to the znode itself. */
    add_event(tree, ZK_EVENT_DELETED, path,
              (parent->flags & ZNODE_FENCES) != 0 ? parent->acl_id
                                                  : node->acl_id);
    add_event(tree, ZK_EVENT_CHILDREN_CHANGED, path_parent(path),
              parent->acl_id);
    if (node_is_ephemeral(node)) {
        ephemerals_remove(&tree->ephemerals, node, path.len);
    }
    container_gc_remove(&tree->collect, node);
    if ((node->flags & (ZNODE_LIMITS | ZNODE_USAGE)) != 0) {
        quota_node_removed(tree, node);
    } else {
        update_quota_usage(tree, path, -1, -bytes);
    }
    dirty_record_deletion(&tree->dirty, node, path);
    dirty_drop_acl_copy(tree, node);
    acl_table_unref_deferred(&tree->acls, node->acl_id);
    budget_charge_bytes(tree->budget, (size_t)bytes);
    tree_remove(tree, node, path);
    update_parent_after_delete(tree, parent, path_parent(path));
}

static void apply_set_data(struct apply_context *context, const struct txn *op,
                           struct apply_result *result)
{
    struct tree *tree = context->tree;
    struct slice path = op->set_data.path;
    struct znode *node = tree_find_mutable(tree, path);
    uint64_t path_digest = digest_path(path);
    int64_t bytes;

    CHECK(node != NULL);
    bytes = (int64_t)op->set_data.data.len - node->data_len;
    budget_charge_bytes(tree->budget, op->set_data.data.len + node->data_len);
    verify_znode(tree, node, path_digest);
    tree->digest -= digest_of_data(path_digest, node) +
                    tree_stat_digest(tree, node, path_digest);
    tree_set_node_data(tree, node, op->set_data.data);
    node->version = op->set_data.version;
    node->mzxid = tree->work.zxid;
    node->mtime_ms = context->time_ms;
    tree->digest += digest_of_data(path_digest, node) +
                    tree_stat_digest(tree, node, path_digest);
    container_gc_update(tree, node);
    dirty_mark(tree, node, path.len);
    znode_stat(node, &result->stat);
    add_event(tree, ZK_EVENT_DATA_CHANGED, path, node->acl_id);
    if ((node->flags & (ZNODE_LIMITS | ZNODE_USAGE)) != 0) {
        quota_node_changed(tree, node);
    } else {
        update_quota_usage(tree, path, 0, bytes);
    }
}

static void apply_set_acl(struct tree *tree, const struct txn *op,
                          struct apply_result *result)
{
    struct slice path = op->set_acl.path;
    struct znode *node = tree_find_mutable(tree, path);
    uint64_t path_digest = digest_path(path);

    CHECK(node != NULL);
    verify_znode(tree, node, path_digest);
    tree->digest -= tree_stat_digest(tree, node, path_digest);
    dirty_drop_acl_copy(tree, node);
    acl_table_unref_deferred(&tree->acls, node->acl_id);
    node->acl_id =
        acl_table_ref(&tree->acls, op->set_acl.acl, op->set_acl.acl_count);
    node->aversion = op->set_acl.version;
    tree->digest += tree_stat_digest(tree, node, path_digest);
    container_gc_update(tree, node);
    dirty_mark(tree, node, path.len);
    znode_stat(node, &result->stat);
}

static void apply_op(struct apply_context *context, const struct txn *op,
                     struct apply_result *result)
{
    struct tree *tree = context->tree;
    struct znode *node;

    switch ((int)op->op) {
        case ZK_OP_CREATE:
            apply_create(context, op, result);
            return;
        case ZK_OP_DELETE:
            node = tree_find_mutable(tree, op->remove.path);
            CHECK(node != NULL);
            apply_delete(context, node, op->remove.path);
            return;
        case ZK_OP_SET_DATA:
            apply_set_data(context, op, result);
            return;
        case ZK_OP_SET_ACL:
            apply_set_acl(tree, op, result);
            return;
        case ZK_OP_CHECK:
        case ZK_OP_CREATE_SESSION:
        case ZK_OP_MOVE_SESSION:
            /* These operations do not change the tree. A check only appears in
             * the reply, and session/ applies the session operations. */
            return;
        default:
            UNREACHABLE();
    }
}

/* Applies the next change of the current transaction: one operation, or the
 * deletion of one ephemeral znode of a closed session. */
static void apply_next_change(struct apply_context *context,
                              struct apply_result *result)
{
    struct tree *tree = context->tree;
    struct apply_work *work = &tree->work;
    const struct txn *txn = work->txn;

    budget_charge(tree->budget, COST_CHANGE);
    if (txn->op == ZK_OP_CLOSE_SESSION) {
        struct znode *node =
            ephemerals_first(&tree->ephemerals, txn->session_id);

        CHECK(node != NULL);
        result->unordered |= node->ephemeral_next != NULL &&
                             node->ephemeral_next->czxid == node->czxid;
        prefetch_ephemerals(tree, node);
        apply_delete(context, node,
                     tree_build_znode_path(tree, node, context->arena));
        return;
    }
    if (txn->op == ZK_OP_MULTI) {
        const struct txn *op = &txn->multi.ops[work->next];
        size_t events_count = work->events_count;

        CHECK(work->parts != NULL);
        result = &work->parts[work->next];
        *result = (struct apply_result){.op = op->request_op};
        apply_op(context, op, result);
        if (op->counter_only) {
            work->events_count = events_count;
        }
    } else {
        apply_op(context, txn, result);
    }
    work->next++;
}

static void finish_apply(struct tree *tree, struct apply_result *result)
{
    struct apply_work *work = &tree->work;

    result->events = work->events;
    result->events_count = work->events_count;
    if (work->txn->op == ZK_OP_MULTI) {
        result->multi = work->parts;
        result->multi_count = work->txn->multi.count;
    }
    *work = (struct apply_work){0};
}

bool tree_apply(struct tree *tree, zxid_t zxid, const struct txn *txn,
                struct arena *arena, struct apply_result *result)
{
    struct apply_work *work = &tree->work;
    struct apply_context context = {tree, arena, txn->time_ms};
    uint64_t slice_end = budget_spent(tree->budget) + UNITS_PER_SLICE;

    if (work->txn == NULL) {
        begin_apply(tree, zxid, txn, arena);
        *result = (struct apply_result){.op = txn->request_op};
    }
    CHECK(work->txn == txn);
    CHECK(work->zxid == zxid);
    while (!apply_is_complete(work, tree)) {
        if (budget_spent(tree->budget) >= slice_end) {
            return false;
        }
        if (quota_is_counting(&tree->quotas)) {
            quota_continue_counting(tree, COUNTED_PER_CHANGE);
            budget_charge(tree->budget, COST_CHANGE);
        } else {
            apply_next_change(&context, result);
        }
    }
    finish_apply(tree, result);
    return true;
}
