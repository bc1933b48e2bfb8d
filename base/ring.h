/* A FIFO queue of fixed-size items, stored in a ring buffer that grows as
 * needed. The queue is unbounded, so the caller must limit its length. */
#ifndef CORRAL_BASE_RING_H
#define CORRAL_BASE_RING_H

#include <stddef.h>

#include "base/check.h"

/* An empty queue keeps at most this much memory, so that a single burst does
 * not increase memory usage for the lifetime of the process. */
#define RING_RETAINED_BYTES_MAX ((size_t)1024 * 1024)

struct ring {
    unsigned char *items;
    /* The capacity is 0 or a power of two. */
    size_t item_size, capacity, first, count;
};

void ring_init(struct ring *ring, size_t item_size);
void ring_deinit(struct ring *ring);
/* Appends an item and returns a pointer to it. The caller must initialize the
 * item immediately. */
void *ring_push(struct ring *ring);
/* Removes all items. Frees the buffer if it exceeds RING_RETAINED_BYTES_MAX. */
void ring_clear(struct ring *ring);

/* Returns the item at the given index, where 0 is the oldest. The index must be
 * less than count. The pointer is valid until the item is removed or until the
 * next ring_push(). */
static inline void *ring_at(const struct ring *ring, size_t index)
{
    CHECK(index < ring->count);
    return ring->items +
           ((ring->first + index) & (ring->capacity - 1)) * ring->item_size;
}

/* Returns the oldest item, or NULL if the queue is empty. */
static inline void *ring_first(const struct ring *ring)
{
    return ring->count == 0 ? NULL : ring_at(ring, 0);
}

/* Removes the oldest item. Emptying the queue may free the buffer. */
static inline void ring_pop(struct ring *ring)
{
    CHECK(ring->count > 0);
    ring->first = (ring->first + 1) & (ring->capacity - 1);
    ring->count--;
    if (ring->count == 0) {
        ring_clear(ring);
    }
}

#endif
