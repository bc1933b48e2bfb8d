/* Verifies the tree's running digest against the znodes while the tree changes.
 *
 * A pass subtracts each znode's hash from the digest that the tree had when the
 * pass began. A znode that is about to change is subtracted early,
 * and new znodes are skipped, so the remainder of an intact tree is zero. */
#ifndef CORRAL_ZNODE_VERIFY_H
#define CORRAL_ZNODE_VERIFY_H

#include <stdbool.h>
#include <stdint.h>

#include "znode/cursor.h"

struct verification {
    struct tree_cursor cursor;
    uint64_t remainder;
    /* The value of the flag ZNODE_PARITY on the znodes that need no visit. */
    uint16_t parity;
    bool active;
};

/* Begins or continues a pass, within the tree's budget. Returns true once the
 * pass is complete, and then sets *difference to the running digest minus the
 * recomputed digest. Loading the tree cancels the pass. */
bool tree_verify(struct tree *tree, uint64_t *difference);
/* Must be called before a znode's part of the digest is changed or removed.
 * path_digest is the result of digest_path(). */
void verify_znode(struct tree *tree, struct znode *node, uint64_t path_digest);

#endif
