/* Implements cursors, which walk a tree while it is being modified. */
#include "znode/cursor.h"

#include "znode/tree_internal.h"

void tree_cursor_open(struct tree *tree, struct tree_cursor *cursor,
                      const struct znode *root)
{
    *cursor = (struct tree_cursor){.root = root, .next = root};
    list_push_back(&tree->cursors, &cursor->link);
}

void tree_cursor_close(struct tree_cursor *cursor)
{
    list_remove(&cursor->link);
}

void tree_cursor_advance(struct tree_cursor *cursor, bool below)
{
    const struct znode *at = cursor->next;

    if (below && at->children_count > 0) {
        cursor->next = at->first_child;
        cursor->depth++;
        return;
    }
    while (at != cursor->root && at->next == NULL) {
        at = at->parent;
        cursor->depth--;
    }
    cursor->next = at == cursor->root ? NULL : at->next;
}

void tree_cursor_skip_subtree(struct tree_cursor *cursor,
                              const struct znode *node)
{
    while (cursor->next != node) {
        cursor->next = cursor->next->parent;
        cursor->depth--;
    }
    tree_cursor_advance(cursor, false);
}

void cursors_skip_deleted_znode(struct tree *tree, const struct znode *node)
{
    LIST_EACH (&tree->cursors, at, after) {
        struct tree_cursor *cursor = LIST_ENTRY(at, struct tree_cursor, link);

        /* A deleted znode has no children to descend into. */
        if (cursor->next == node) {
            tree_cursor_advance(cursor, false);
        }
    }
}

void cursors_invalidate_all(struct tree *tree)
{
    LIST_EACH (&tree->cursors, at, after) {
        struct tree_cursor *cursor = LIST_ENTRY(at, struct tree_cursor, link);

        cursor->lost = cursor->next != NULL;
        cursor->next = NULL;
        list_remove(at);
    }
}
