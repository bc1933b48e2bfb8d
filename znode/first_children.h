/* Remembers the children of a znode whose names sort first. The tree does not
 * keep children sorted, so finding them takes a scan of all children. Once a
 * scan has stored its result here, the tree keeps the result correct, and
 * another scan is needed only when too few of those children remain.
 *
 * Only long lists of children have such a cache (see child_list.h). The cache
 * is not replicated, and has no effect on the result of any request. */
#ifndef CORRAL_ZNODE_FIRST_CHILDREN_H
#define CORRAL_ZNODE_FIRST_CHILDREN_H

#include <stdbool.h>
#include <stddef.h>

struct znode;

/* The largest number of children in a cache. */
enum { FIRST_CHILDREN_CACHED = 4096 };

/* A zeroed struct is an empty cache. */
struct first_children {
    /* Sorted by name. Every child that is not in the array sorts after all
     * children that are. */
    const struct znode **items;
    size_t count, capacity;
    bool complete; /* No child is missing from the array. */
};

/* Replaces the contents with `count` uninitialized items, which the caller must
 * fill in. A count of 0 frees the cache's memory. Clears `complete`. */
void first_children_reset(struct first_children *cache, size_t count);

/* These functions must be called for each child that is created or deleted.
 * Removing a child that is not in the cache does nothing. */
void first_children_add(struct first_children *cache,
                        const struct znode *child);
void first_children_remove(struct first_children *cache,
                           const struct znode *child);

#endif
