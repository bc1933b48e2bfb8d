/* Implements the pool allocator, which carves small blocks out of regions that
 * each serve one size class. */
#include "base/pool.h"

#include <stdbool.h>

#include "base/check.h"
#include "base/map.h"
#include "base/mem.h"

#if defined(__SANITIZE_ADDRESS__)
#define POOLING_ENABLED false
#elif defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(memory_sanitizer)
#define POOLING_ENABLED false
#endif
#endif
#ifndef POOLING_ENABLED
#define POOLING_ENABLED true
#endif

#define STEP ((size_t)8)
/* Number of size classes. Larger blocks are allocated with malloc(). */
#define CLASSES 192
/* The size of a region, from which blocks of one size class are allocated. A
 * region is large enough that malloc() maps it separately (see the threshold in
 * server/main.c), and the remainder of its last page is unused. Regions are not
 * aligned to this size, so a region may span two aligned ranges of this
 * size. */
#define REGION_SIZE ((size_t)1 << REGION_SHIFT)
#define REGION_SHIFT 20
/* Once a size class has this many regions, new regions will probably be filled
 * too, so their pages are faulted in all at once, which is faster. */
#define POPULATED_FROM 16
/* An empty region is kept for reuse if at most this many of its bytes were ever
 * used. */
#define KEPT_MAX ((size_t)64 * 1024)

struct free_block {
    struct free_block *next;
};

struct region {
    /* Entry in the region map, keyed by the start address divided by
     * REGION_SIZE. */
    struct map_link link;
    /* Entry in the size class's list of regions that have free space. */
    struct list open;
    struct free_block *free;
    size_t fresh; /* Offset of the first byte that has never been allocated. */
    size_t blocks;
    size_t size_class; /* Index of the region's size class. */
};

struct pool {
    struct map regions;
    /* The regions with free space in each size class, indexed by (size - 1) /
     * STEP. */
    struct list open[CLASSES];
    size_t counts[CLASSES]; /* Total number of regions in each size class. */
};

struct pool *pool_create(void)
{
    struct pool *pool = MEM_NEW(struct pool);

    map_init(&pool->regions, 0);
    for (size_t i = 0; i < CLASSES; i++) {
        list_init(&pool->open[i]);
    }
    return pool;
}

static void region_destroy(struct pool *pool, struct region *region)
{
    map_remove(&pool->regions, &region->link);
    list_remove(&region->open);
    pool->counts[region->size_class]--;
    mem_free(region);
}

void pool_destroy(struct pool *pool)
{
    struct map_link *link;

    if (pool == NULL) {
        return;
    }
    while ((link = map_first(&pool->regions)) != NULL) {
        struct region *region = MAP_ENTRY(link, struct region, link);

        CHECK(region->blocks == 0);
        region_destroy(pool, region);
    }
    map_deinit(&pool->regions);
    mem_free(pool);
}

static struct region *region_create(struct pool *pool, size_t size_class)
{
    struct region *region = mem_alloc(REGION_SIZE);

    if (++pool->counts[size_class] > POPULATED_FROM) {
        mem_populate(region, REGION_SIZE);
    }
    *region = (struct region){.fresh = sizeof(struct region),
                              .size_class = size_class};
    map_add_number(&pool->regions, &region->link,
                   (uint64_t)(uintptr_t)region >> REGION_SHIFT);
    list_push_back(&pool->open[size_class], &region->open);
    return region;
}

static bool region_has_space(const struct region *region, size_t size)
{
    return region->free != NULL || region->fresh + size <= REGION_SIZE;
}

void *pool_alloc(struct pool *pool, size_t size)
{
    size_t size_class = (size - 1) / STEP;
    struct list *open;
    struct region *region;
    void *block;

    CHECK(size > 0);
    if (!POOLING_ENABLED || size_class >= CLASSES) {
        return mem_alloc(size);
    }
    size = (size_class + 1) * STEP;
    open = &pool->open[size_class];
    region = list_empty(open) ? region_create(pool, size_class)
                              : LIST_ENTRY(open->next, struct region, open);
    block = region->free;
    if (block != NULL) {
        region->free = region->free->next;
    } else {
        block = (char *)region + region->fresh;
        region->fresh += size;
    }
    region->blocks++;
    if (!region_has_space(region, size)) {
        list_remove(&region->open);
    }
    return block;
}

static struct region *region_containing(const struct pool *pool,
                                        const void *block)
{
    uint64_t window = (uint64_t)(uintptr_t)block >> REGION_SHIFT;
    struct map_link *link = map_find_number(&pool->regions, window);

    if (link == NULL || (const void *)link > block) {
        link = map_find_number(&pool->regions, window - 1);
    }
    CHECK(link != NULL);
    return MAP_ENTRY(link, struct region, link);
}

void pool_free(struct pool *pool, void *block, size_t size)
{
    size_t size_class = (size - 1) / STEP;
    struct region *region;
    struct free_block *freed = block;

    if (!POOLING_ENABLED || size_class >= CLASSES) {
        mem_free(block);
        return;
    }
    region = region_containing(pool, block);
    /* Put a previously full region at the end of the list, so that the other
     * regions fill up first and this one has a chance to become empty. */
    if (!region_has_space(region, (size_class + 1) * STEP)) {
        list_push_back(&pool->open[size_class], &region->open);
    }
    freed->next = region->free;
    region->free = freed;
    if (--region->blocks > 0) {
        return;
    }
    if (region->fresh > KEPT_MAX) {
        region_destroy(pool, region);
    } else {
        region->free = NULL;
        region->fresh = sizeof(struct region);
    }
}
