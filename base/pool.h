/* A slab allocator for millions of small objects with a single owner. Blocks of
 * the same size share 1 MB regions, and a region is returned to the operating
 * system when its last block is freed. In contrast, malloc() cannot return free
 * memory that lies below a live allocation. The pool is also faster and has no
 * per-block overhead. In sanitizer builds, every block comes from malloc(). */
#ifndef CORRAL_BASE_POOL_H
#define CORRAL_BASE_POOL_H

#include <stddef.h>

struct pool;

struct pool *pool_create(void);
/* Frees the pool. All blocks must already have been freed. Accepts NULL. */
void pool_destroy(struct pool *pool);

/* Allocates an uninitialized block that is aligned to 8 bytes. */
void *pool_alloc(struct pool *pool, size_t size);
/* Frees a block. `size` must be the size that was passed to pool_alloc(). */
void pool_free(struct pool *pool, void *block, size_t size);

#endif
