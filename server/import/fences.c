/* Prints the subtrees that are protected by subtree ACLs (fences). */
#include "server/import/fences.h"

#include <stdio.h>

#include "proto/path.h"
#include "znode/fence.h"
#include "znode/tree.h"

void import_warn_subtree_acls(const struct tree *tree, FILE *out)
{
    const struct znode *parent = tree_find(tree, SLICE_LITERAL(FENCES_PATH));
    struct arena *arena;

    if (tree_fences(tree)->enforced == 0) {
        return;
    }
    (void)fputs(
        "Warning: ZooKeeper does not support subtree ACLs (fences). These "
        "subtrees will be\nprotected only by the ACLs of their znodes:\n",
        out);
    arena = arena_create(4096);
    for (const struct znode *node = znode_walk_next(parent, parent);
         node != NULL; node = znode_walk_next(parent, node)) {
        enum fence_kind kind;
        struct slice path;

        arena_reset(arena);
        if (fence_name_parse(path_name(znode_path(node, arena)), arena, &path,
                             &kind) &&
            kind == FENCE_ENFORCED) {
            (void)fprintf(out, "  %.*s\n", (int)path.len,
                          (const char *)path.ptr);
        }
    }
    arena_destroy(arena);
}
