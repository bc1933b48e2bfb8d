/* Replays transactions over a fuzzy snapshot, which may already contain the
 * effects of later transactions.
 *
 * If a transaction creates a znode that is already in the snapshot, the
 * snapshot holds a later state of that path. The znode can be replaced, because
 * all transactions that led to that state will also be replayed. Similarly, if
 * a transaction refers to a missing znode, a later transaction deletes that
 * znode, so the change can be skipped. */
#include "base/check.h"
#include "proto/path.h"
#include "znode/tree_internal.h"

struct replay_context {
    struct tree *tree;
    struct arena *arena;
    zxid_t zxid;
    /* The enclosing transaction, which supplies the time and the session ID of
     * each operation. */
    const struct txn *txn;
};

static void apply_to_completion(const struct replay_context *context,
                                const struct txn *op)
{
    struct txn txn = *op;
    struct apply_result result;

    txn.session_id = context->txn->session_id;
    txn.time_ms = context->txn->time_ms;
    while (!tree_apply(context->tree, context->zxid, &txn, context->arena,
                       &result)) {
    }
}

/* Deletes a znode and its descendants. The descendants were created by later
 * transactions, which will be replayed. */
static void delete_subtree(const struct replay_context *context,
                           struct znode *node)
{
    struct znode *top = node->parent;

    while (node != top) {
        struct znode *parent = node->parent;
        struct txn remove = {.op = ZK_OP_DELETE, .request_op = ZK_OP_DELETE};

        if (node->children_count > 0) {
            node = node->first_child;
            continue;
        }
        remove.remove.path = znode_path(node, context->arena);
        apply_to_completion(context, &remove);
        node = parent;
    }
}

static struct znode *find_parent(struct tree *tree, struct slice path)
{
    return path.len <= 1 ? NULL : tree_find_mutable(tree, path_parent(path));
}

static void replay_create(const struct replay_context *context,
                          const struct txn *op)
{
    struct tree *tree = context->tree;
    struct znode *parent = find_parent(tree, op->create.path);
    struct znode *node = tree_find_mutable(tree, op->create.path);
    struct txn create = *op;

    /* Skip the create if the parent is missing or ephemeral. An ephemeral znode
     * cannot have children, so it must have replaced the original parent
     * later. */
    if (parent == NULL || node_is_ephemeral(parent) ||
        path_is_builtin(op->create.path)) {
        return;
    }
    if (node != NULL) {
        delete_subtree(context, node);
    }
    if (create.create.parent_sequence == 0) {
        create.create.parent_sequence = parent->sequence + 1;
    }
    apply_to_completion(context, &create);
}

static void replay_delete(const struct replay_context *context,
                          struct slice path)
{
    struct tree *tree = context->tree;
    struct znode *parent = find_parent(tree, path);
    struct znode *node = tree_find_mutable(tree, path);

    if (parent == NULL || path_is_builtin(path)) {
        return;
    }
    if (node != NULL) {
        delete_subtree(context, node);
    } else if (!node_is_ephemeral(parent)) {
        tree_advance_child_counters(tree, parent, path_parent(path), 0,
                                    context->zxid);
    }
}

static void replay_op(const struct replay_context *context,
                      const struct txn *op)
{
    switch ((int)op->op) {
        case ZK_OP_CREATE:
            replay_create(context, op);
            break;
        case ZK_OP_DELETE:
            replay_delete(context, op->remove.path);
            break;
        case ZK_OP_SET_DATA:
            if (tree_find(context->tree, op->set_data.path) != NULL) {
                apply_to_completion(context, op);
            }
            break;
        case ZK_OP_SET_ACL:
            if (tree_find(context->tree, op->set_acl.path) != NULL) {
                apply_to_completion(context, op);
            }
            break;
        case ZK_OP_CLOSE_SESSION:
            apply_to_completion(context, op);
            break;
        case ZK_OP_CHECK:
        case ZK_OP_CREATE_SESSION:
        case ZK_OP_MOVE_SESSION:
            break; /* These operations do not change the tree. */
        default:
            UNREACHABLE();
    }
}

void tree_replay(struct tree *tree, zxid_t zxid, const struct txn *txn,
                 struct arena *arena)
{
    const struct replay_context context = {tree, arena, zxid, txn};

    if (txn->op != ZK_OP_MULTI) {
        replay_op(&context, txn);
        return;
    }
    for (size_t i = 0; i < txn->multi.count; i++) {
        replay_op(&context, &txn->multi.ops[i]);
    }
}
