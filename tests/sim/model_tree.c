/* Compares the reference model with a server's tree, and loads a restored tree
 * into the model. This is the only part of the model that reads a real tree. */
#include "tests/sim/model_access.h"
#include "tests/sim/model_internal.h"
#include "tests/sim/model_read.h"
#include "znode/tree.h"

#define ARENA_SIZE ((size_t)4096)

static struct slice full_path(const struct znode *znode, struct arena *arena)
{
    return znode_parent(znode) == NULL ? SLICE_LITERAL("/")
                                       : znode_path(znode, arena);
}

/* Returns NULL if the znode has this state, or the name of a differing part. */
static const char *find_difference(const struct tree *tree,
                                   const struct znode *znode,
                                   const struct model_state *state)
{
    struct model_acl acl;
    struct zk_stat stat;

    if (!state->exists) {
        return "existence";
    }
    znode_stat(znode, &stat);
    if (!model_stat_matches(state, &stat) ||
        znode_owner(znode) != state->owner) {
        return "stat";
    }
    if (!model_value_matches(state, znode_data(znode))) {
        return "data";
    }
    acl.entries = tree_acl(tree, znode_acl_id(znode), &acl.count);
    return model_acls_equal(&acl, state->acl) ? NULL : "ACL";
}

/* No znode of the model can be missing from the tree, because every znode's
 * number of children is compared. */
const char *model_compare_at(struct model *model, const struct tree *tree,
                             zxid_t zxid)
{
    const struct znode *root = tree_find(tree, SLICE_LITERAL("/"));
    struct arena *arena = arena_create(ARENA_SIZE);
    const char *wrong = NULL;

    for (const struct znode *znode = root; znode != NULL && wrong == NULL;
         znode = znode_walk_next(root, znode)) {
        struct slice path = full_path(znode, arena);
        const struct model_state *state = model_at(model, path, zxid);

        wrong = find_difference(tree, znode, state);
        if (wrong != NULL) {
            wrong = model_wrong(model,
                                "the %s of %.*s differs from the model, in "
                                "which it last changed at 0x%llx",
                                wrong, (int)path.len, path.ptr,
                                (unsigned long long)state->zxid);
        }
        arena_reset(arena);
    }
    arena_destroy(arena);
    return wrong;
}

const char *model_compare(struct model *model, const struct tree *tree)
{
    return model_compare_at(model, tree, model->zxid);
}

static void delete_subtree(struct model *model, struct model_node *node)
{
    while (!list_empty(&node->children)) {
        delete_subtree(model, LIST_ENTRY(node->children.next, struct model_node,
                                         in_parent));
    }
    model_delete_node(model, node);
}

static void close_sessions(struct model *model)
{
    for (struct map_link *link = map_first(&model->owners); link != NULL;
         link = map_next(&model->owners, link)) {
        struct model_session *session =
            &MAP_ENTRY(link, struct model_owner, link)->session;

        if (session->closed == 0) {
            session->closed = model->zxid;
        }
        for (size_t i = 0; i < session->ephemerals_count; i++) {
            if (session->ephemerals[i].deleted == UINT64_MAX) {
                session->ephemerals[i].deleted = model->zxid;
            }
        }
    }
    model->open_count = 0;
}

static void load_znode(struct model *model, const struct tree *tree,
                       const struct znode *znode, struct slice path)
{
    struct model_node *node =
        model_create_node(model, path, znode_owner(znode));
    struct model_state *state;
    struct model_acl acl;
    struct zk_stat stat;

    model_set_value(model, node, znode_data(znode));
    znode_stat(znode, &stat);
    acl.entries = tree_acl(tree, znode_acl_id(znode), &acl.count);
    state = model_change(model, node);
    state->czxid = stat.czxid;
    state->mzxid = stat.mzxid;
    state->pzxid = stat.pzxid;
    state->ctime = stat.ctime;
    state->mtime = stat.mtime;
    state->version = stat.version;
    state->aversion = stat.aversion;
    state->sequence = znode_sequence(znode);
    state->acl = model_intern_acl(model, acl.entries, acl.count);
}

void model_restore(struct model *model, zxid_t zxid, const struct tree *tree)
{
    const struct txn txn = {.op = ZK_OP_MULTI, .request_op = ZK_OP_MULTI};
    const struct znode *root = tree_find(tree, SLICE_LITERAL("/"));
    struct arena *arena = arena_create(ARENA_SIZE);

    model->zxid = zxid;
    close_sessions(model);
    delete_subtree(model, model->root);
    for (const struct znode *znode = root; znode != NULL;
         znode = znode_walk_next(root, znode)) {
        load_znode(model, tree, znode, full_path(znode, arena));
        arena_reset(arena);
    }
    arena_destroy(arena);
    /* A restored subtree may exceed its quota. */
    (void)model_quotas_end(&model->quotas);
    model_end_txn(model, &txn);
}
