/* Finds the items of a queue that no consumer has locked. The item
 * QUEUE/entries/NAME is locked while QUEUE/taken/NAME exists (queue_lock.h).
 *
 * A long list of entries has a cache of its first unlocked entries, which works
 * like that of first_children.h. tree.c updates the cache when an entry or a
 * lock is created or deleted, so a consumer's request does not have to skip the
 * locked entries. */
#ifndef CORRAL_ZNODE_UNLOCKED_ENTRIES_H
#define CORRAL_ZNODE_UNLOCKED_ENTRIES_H

#include "znode/tree.h"

#define QUEUE_ENTRIES SLICE_LITERAL("entries")
#define QUEUE_TAKEN SLICE_LITERAL("taken")

/* Replaces the contents of `out` with the path of a sibling of the znode at
 * `path`, which must be valid and must not be the root. */
void queue_sibling_path(struct slice path, struct slice sibling,
                        struct buf *out);

/* Returns true if the named child of the znode at entries_path is locked. */
bool queue_entry_is_locked(const struct tree *tree, struct slice entries_path,
                           struct slice name);

#endif
