/* Builds the fences of a moment from the index, and keeps the last few. */
#include "base/err.h"
#include "history/asking.h"
#include "znode/fence.h"
#include "znode/tree.h"

#define FENCES SLICE_LITERAL(FENCES_PATH)

void fence_trees_finish(struct fence_trees *trees)
{
    for (size_t i = 0; i < FENCE_TREES; i++) {
        tree_destroy(trees->items[i].tree);
    }
    *trees = (struct fence_trees){0};
}

/* Of a fence's data only their presence counts. */
static bool load_node(struct tree *tree, struct index *index, struct slice path,
                      zxid_t zxid)
{
    struct znode_record record = {.path = path};
    struct past_node node;

    if (index_node_at(index, path, position_after(zxid), &node) !=
        NODE_EXISTS) {
        return false;
    }
    record.data = node.data.size > 0 ? SLICE_LITERAL("?") : SLICE_LITERAL("");
    record.acl = index_acl(index, node.acl, &record.acl_count);
    return tree_load(tree, &record) == 0;
}

/* NULL: there are none. */
static struct tree *load_fences(struct index *index, zxid_t zxid,
                                uint64_t hash_seed)
{
    struct tree *tree = tree_create(hash_seed);
    struct buf name = {0}, path = {0};
    bool exist = load_node(tree, index, FENCES, zxid);
    size_t steps = 0;
    int err;

    while (exist && (err = index_next_child(index, FENCES, zxid, &name,
                                            &steps)) != ERR_NOT_FOUND) {
        buf_clear(&path);
        buf_append_text(&path, FENCES_PATH "/");
        buf_append(&path, buf_bytes(&name));
        if (err == 0 && !load_node(tree, index, buf_bytes(&path), zxid)) {
            index_doubt(index, "a fence is missing");
        }
    }
    buf_finish(&name);
    buf_finish(&path);
    tree_load_end(tree);
    if (!fences_exist(tree_fences(tree))) {
        tree_destroy(tree);
        return NULL;
    }
    return tree;
}

const struct tree *fences_at(struct sources *sources,
                             const struct chapter *chapter, zxid_t zxid)
{
    struct fence_trees *trees = &sources->fences;
    struct fence_tree *item;

    zxid = index_fences_change(chapter->index, zxid);
    for (item = trees->items; item < trees->items + FENCE_TREES; item++) {
        if (item->chapter == chapter->head.number && item->zxid == zxid) {
            return item->tree;
        }
    }
    item = &trees->items[trees->next++ % FENCE_TREES];
    tree_destroy(item->tree);
    *item = (struct fence_tree){
        chapter->head.number, zxid,
        load_fences(chapter->index, zxid, sources->indexing.hash_seed)};
    return item->tree;
}
