/* Tracks childless container and TTL znodes in the order in which they become
 * eligible for deletion, so that finding them does not require a walk of the
 * tree. Each of these znodes is in one of two min-heaps and stores its position
 * in that heap. */
#ifndef CORRAL_ZNODE_CONTAINER_H
#define CORRAL_ZNODE_CONTAINER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/restore_znode.h"

struct tree;
struct znode;

bool container_is_retained(uint64_t owner, int32_t aversion);

struct expiry_item {
    int64_t time_ms;
    struct znode *node;
};

struct expiry_heap {
    struct expiry_item *items; /* a min-heap ordered by time_ms */
    size_t count, capacity;
};

struct container_gc {
    /* The heap `due` holds TTL znodes, ordered by expiry time, and containers
     * that have had children, which can be deleted immediately. The heap
     * `unused` holds containers that have never had a child, ordered by
     * mtime. */
    struct expiry_heap due, unused;
};

/* Frees the heaps and leaves them empty. collect may be zero-initialized. */
void container_gc_deinit(struct container_gc *collect);
/* Updates the heap position of a container or TTL znode, and ignores other
 * znodes. Call this after creating a znode and after changing its mtime,
 * ACL, children or sequence counter. */
void container_gc_update(struct tree *tree, struct znode *node);
void container_gc_remove(struct container_gc *collect, struct znode *node);

#endif
