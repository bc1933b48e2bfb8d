/* Keeps the cached unlocked entries of a queue correct. */
#include "znode/unlocked_entries.h"

#include "proto/path.h"
#include "znode/first_children.h"

void queue_sibling_path(struct slice path, struct slice sibling,
                        struct buf *out)
{
    buf_clear(out);
    buf_append(out, slice_make(path.ptr, path.len - path_name(path).len));
    buf_append(out, sibling);
}

/* Returns the named child of a sibling of the znode at path, or NULL. */
static const struct znode *find_below_sibling(const struct tree *tree,
                                              struct slice path,
                                              struct slice sibling,
                                              struct slice name)
{
    struct buf whole = {0};
    const struct znode *node;

    queue_sibling_path(path, sibling, &whole);
    buf_append_text(&whole, "/");
    buf_append(&whole, name);
    node = tree_find(tree, buf_bytes(&whole));
    buf_deinit(&whole);
    return node;
}

bool queue_entry_is_locked(const struct tree *tree, struct slice entries_path,
                           struct slice name)
{
    return find_below_sibling(tree, entries_path, QUEUE_TAKEN, name) != NULL;
}

void unlocked_entries_update(struct tree *tree, const struct znode *node,
                             struct slice path, bool created)
{
    struct slice parent = znode_name(znode_parent(node));
    bool is_lock = slice_equal(parent, QUEUE_TAKEN);
    const struct znode *entry = node;
    struct first_children *cache;

    if (is_lock) {
        entry = find_below_sibling(tree, path_parent(path), QUEUE_ENTRIES,
                                   znode_name(node));
    } else if (!slice_equal(parent, QUEUE_ENTRIES)) {
        return;
    }
    cache =
        entry == NULL ? NULL : tree_unlocked_entries(tree, znode_parent(entry));
    if (cache == NULL || (cache->count == 0 && !cache->complete)) {
        return;
    }
    if (created == is_lock) {
        first_children_remove(cache, entry);
    } else if (is_lock || !queue_entry_is_locked(tree, path_parent(path),
                                                 znode_name(node))) {
        first_children_add(cache, entry);
    }
}
