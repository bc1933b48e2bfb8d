/* Verifies the tree's running digest against the znodes. */
#include "znode/verify.h"

#include "znode/tree_internal.h"

/* The number of ancestors whose names cost one unit of the budget to copy. */
#define DEPTH_PER_UNIT 8

void verify_znode(struct tree *tree, struct znode *node, uint64_t path_digest)
{
    if ((node->flags & ZNODE_PARITY) != tree->verification.parity) {
        node->flags ^= ZNODE_PARITY;
        tree->verification.remainder -=
            digest_of_data(path_digest, node) +
            digest_of_stat(path_digest, node,
                           acl_table_digest(&tree->acls, node->acl_id));
        budget_charge_bytes(tree->budget, node->data_len);
    }
}

bool tree_verify(struct tree *tree, uint64_t *difference)
{
    struct verification *pass = &tree->verification;

    if (!pass->active) {
        pass->active = true;
        pass->parity ^= ZNODE_PARITY;
        pass->remainder = tree->digest;
        tree_cursor_open(tree, &pass->cursor, tree->root);
    }
    while (pass->cursor.next != NULL) {
        struct znode *node = (struct znode *)(uintptr_t)pass->cursor.next;
        size_t len = node_path_len(node);

        buf_clear(&tree->scratch);
        node_write_path(node, buf_extend(&tree->scratch, len), len);
        verify_znode(tree, node, digest_path(buf_bytes(&tree->scratch)));
        budget_charge(tree->budget, 1 + pass->cursor.depth / DEPTH_PER_UNIT);
        budget_charge_bytes(tree->budget, len);
        tree_cursor_advance(&pass->cursor, true);
        if (budget_exhausted(tree->budget)) {
            return false;
        }
    }
    tree_cursor_close(&pass->cursor);
    pass->active = false;
    *difference = pass->remainder;
    return true;
}
