/* Tracks childless container and TTL znodes in the order in which they become
 * eligible for deletion, so that finding them does not require a walk of the
 * tree. Each of these znodes is in one of two min-heaps and stores its position
 * in that heap. */
#ifndef CORRAL_ZNODE_CONTAINER_H
#define CORRAL_ZNODE_CONTAINER_H

#include <stddef.h>
#include <stdint.h>

struct znode;

struct collect_item {
    int64_t time_ms;
    struct znode *node;
};

struct collect_heap {
    struct collect_item *items; /* a min-heap ordered by time_ms */
    size_t count, capacity;
};

struct collect {
    /* The heap `due` holds TTL znodes, ordered by expiry time, and containers
     * that have had children, which can be deleted immediately. The heap
     * `unused` holds containers that have never had a child, ordered by
     * mtime. */
    struct collect_heap due, unused;
};

/* Frees the heaps and leaves them empty. collect may be zero-initialized. */
void collect_finish(struct collect *collect);
/* Updates the heap position of a container or TTL znode, and ignores other
 * znodes. Call this after creating a znode and after changing its mtime,
 * children or sequence counter. */
void collect_update(struct collect *collect, struct znode *node);
void collect_remove(struct collect *collect, struct znode *node);

#endif
