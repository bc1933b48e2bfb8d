/* Keeps the owner and the size of each measured block in a hash table. The
 * table uses calloc() directly, because mem_alloc() reports to it. */
#include "tests/sim/meter.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/hash.h"

#define CAPACITY_MIN ((size_t)1024)

struct block {
    const void *address; /* NULL if the slot is empty. */
    struct meter *meter;
    size_t size;
};

/* A table with linear probing. The capacity is 0 or a power of two. */
struct blocks {
    struct block *slots;
    size_t count, capacity;
};

_Thread_local struct meter *meter_running;
static _Thread_local struct blocks blocks;

void meter_start(struct meter *meter)
{
    CHECK(meter_running == NULL);
    meter->ticks = 0;
    meter_running = meter;
}

uint64_t meter_stop(void)
{
    uint64_t ticks = meter_running->ticks;

    meter_running = NULL;
    return ticks / METER_TICKS_PER_UNIT;
}

static size_t home_of(const void *address)
{
    return (size_t)hash_number(0, (uintptr_t)address) & (blocks.capacity - 1);
}

/* Returns the slot of the address, or the empty slot where it belongs. */
static size_t find_slot(const void *address)
{
    size_t at = home_of(address);

    while (blocks.slots[at].address != NULL &&
           blocks.slots[at].address != address) {
        at = (at + 1) & (blocks.capacity - 1);
    }
    return at;
}

/* Moves the blocks to a new table, except for those of the given meter. */
static void rebuild(size_t capacity, const struct meter *except)
{
    struct blocks old = blocks;

    blocks = (struct blocks){.slots = calloc(capacity, sizeof(struct block)),
                             .capacity = capacity};
    CHECK(blocks.slots != NULL);
    for (size_t i = 0; i < old.capacity; i++) {
        if (old.slots[i].address != NULL && old.slots[i].meter != except) {
            blocks.slots[find_slot(old.slots[i].address)] = old.slots[i];
            blocks.count++;
        }
    }
    free(old.slots);
}

struct meter *meter_remove_block(const void *block)
{
    size_t mask = blocks.capacity - 1, hole;
    struct meter *meter;

    if (blocks.count == 0) {
        return NULL;
    }
    hole = find_slot(block);
    if (blocks.slots[hole].address == NULL) {
        return NULL;
    }
    meter = blocks.slots[hole].meter;
    meter->bytes -= blocks.slots[hole].size;
    /* Move later entries into the hole if their search would pass it. */
    for (size_t at = (hole + 1) & mask; blocks.slots[at].address != NULL;
         at = (at + 1) & mask) {
        if (((at - home_of(blocks.slots[at].address)) & mask) >=
            ((at - hole) & mask)) {
            blocks.slots[hole] = blocks.slots[at];
            hole = at;
        }
    }
    blocks.slots[hole].address = NULL;
    blocks.count--;
    return meter;
}

void meter_add_block(struct meter *meter, const void *block, size_t size)
{
    struct block *slot;

    if (2 * blocks.count >= blocks.capacity) {
        rebuild(blocks.capacity == 0 ? CAPACITY_MIN : 2 * blocks.capacity,
                NULL);
    }
    slot = &blocks.slots[find_slot(block)];
    if (slot->address == NULL) {
        *slot = (struct block){block, meter, size};
        blocks.count++;
        meter->bytes += size;
    }
}

void meter_reset(struct meter *meter)
{
    if (blocks.count > 0) {
        rebuild(blocks.capacity, meter);
    }
    if (blocks.count == 0) {
        free(blocks.slots);
        blocks = (struct blocks){0};
    }
    meter->bytes = 0;
}
