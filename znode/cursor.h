/* A cursor for a preorder walk over a subtree that may change between steps.
 *
 * Children are ordered by creation and new children are appended, so a znode
 * that exists throughout the walk is visited exactly once. The caller owns the
 * cursor. The tree keeps a list of the open cursors so that it can advance them
 * when a znode is deleted. */
#ifndef CORRAL_ZNODE_CURSOR_H
#define CORRAL_ZNODE_CURSOR_H

#include "base/list.h"

struct tree;
struct znode;

struct tree_cursor {
    struct list link;
    const struct znode *root;
    const struct znode *next; /* the next znode to visit, or NULL at the end */
    size_t depth;             /* the depth of next, relative to root */
    bool lost; /* True if the tree was replaced before the walk finished. */
};

/* Opens a cursor whose first znode is root itself. */
void tree_cursor_open(struct tree *tree, struct tree_cursor *cursor,
                      const struct znode *root);
void tree_cursor_close(struct tree_cursor *cursor);
/* Advances the cursor past cursor->next. Descends into that znode's children if
 * `below` is true, and skips them otherwise. */
void tree_cursor_advance(struct tree_cursor *cursor, bool below);
/* Advances the cursor past the rest of node's subtree. node must be
 * cursor->next or one of its ancestors, but not an ancestor of the cursor's
 * root. */
void tree_cursor_skip_subtree(struct tree_cursor *cursor,
                              const struct znode *node);

#endif
