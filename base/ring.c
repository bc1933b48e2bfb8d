/* Implements a FIFO queue as a growable ring buffer. */
#include "base/ring.h"

#include <string.h>

#include "base/check.h"
#include "base/mem.h"

#define CAPACITY_MIN ((size_t)16)

void ring_init(struct ring *ring, size_t item_size)
{
    CHECK(item_size > 0);
    *ring = (struct ring){.item_size = item_size};
}

void ring_deinit(struct ring *ring)
{
    mem_free(ring->items);
    *ring = (struct ring){0};
}

static void ring_grow(struct ring *ring)
{
    size_t capacity = ring->capacity == 0 ? CAPACITY_MIN : ring->capacity * 2;
    unsigned char *items = mem_zalloc_array(capacity, ring->item_size);
    size_t head = ring->capacity - ring->first;

    if (ring->count > 0) {
        memcpy(items, ring->items + ring->first * ring->item_size,
               head * ring->item_size);
        memcpy(items + head * ring->item_size, ring->items,
               ring->first * ring->item_size);
    }
    mem_free(ring->items);
    ring->items = items;
    ring->capacity = capacity;
    ring->first = 0;
}

void *ring_push(struct ring *ring)
{
    if (ring->count == ring->capacity) {
        ring_grow(ring);
    }
    ring->count++;
    return ring_at(ring, ring->count - 1);
}

void ring_clear(struct ring *ring)
{
    if (ring->capacity * ring->item_size > RING_RETAINED_BYTES_MAX) {
        mem_free(ring->items);
        ring->items = NULL;
        ring->capacity = 0;
    }
    ring->first = 0;
    ring->count = 0;
}
