/* Memory allocation that never returns NULL, because the process aborts if it
 * runs out of memory. Callers must validate sizes that come from a peer before
 * allocating. Free the results with mem_free(). */
#ifndef CORRAL_BASE_MEM_H
#define CORRAL_BASE_MEM_H

#include <stddef.h>

#if defined(__SANITIZE_ADDRESS__)
#define ADDRESS_SANITIZER 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define ADDRESS_SANITIZER 1
#endif
#endif
#ifndef ADDRESS_SANITIZER
#define ADDRESS_SANITIZER 0
#endif

/* Allocates uninitialized memory. The caller must free it. */
void *mem_alloc(size_t size);
/* Allocates zeroed memory. The caller must free it. */
void *mem_zalloc(size_t size);
/* Resizes an allocation, which may be NULL. The caller must free the result. */
void *mem_realloc(void *ptr, size_t size);
void mem_free(void *ptr); /* Frees an allocation. Accepts NULL. */
/* Lets the calling thread keep up to this many bytes of small freed blocks for
 * reuse. The thread must set the size to 0, the default, before it exits. */
void mem_cache_set_size(size_t bytes);
/* Returns the blocks in the calling thread's cache to the allocator. */
void mem_cache_flush(void);
/* Asks the kernel to back a large block with huge pages, which avoids most TLB
 * misses when the block is accessed randomly. */
void mem_use_huge_pages(void *block, size_t size);
/* Returns a copy of a string, or NULL if text is NULL. The caller must free
 * it. */
char *mem_copy_text(const char *text);

#define MEM_NEW(type) ((type *)mem_zalloc(sizeof(type)))
/* Allocates a zeroed array. Aborts if the total size overflows. */
#define MEM_ARRAY(type, count) ((type *)mem_zalloc_array((count), sizeof(type)))

void *mem_zalloc_array(size_t count, size_t size);
/* Grows a dynamic array to hold at least `wanted` items of `size` bytes by
 * doubling *capacity. Returns the array, which may have moved. */
void *mem_grow(void *items, size_t *capacity, size_t wanted, size_t size);

#endif
