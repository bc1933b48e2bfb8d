/* Wraps malloc() so that the process aborts when memory runs out, caches small
 * blocks, and provides paging hints. */
#include "base/mem.h"

#include <malloc.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "base/check.h"
#include "base/slice.h"

#define HUGE_PAGE ((uintptr_t)1 << 21)
#ifndef MADV_COLLAPSE /* Added in Linux 6.1, but missing from glibc 2.36. */
#define MADV_COLLAPSE 25
#endif

/* The sizes of the cached blocks are those that glibc's allocator provides. */
enum { CLASS_MIN_BYTES = 24, CLASS_STEP_BYTES = 16, CLASSES = 32 };
#define CLASS_BYTES(index) (CLASS_MIN_BYTES + (size_t)(index)*CLASS_STEP_BYTES)

/* The free blocks of each class, linked by their first word. glibc caches only
 * seven blocks of a size, whereas a batch of requests frees hundreds. */
static _Thread_local struct {
    size_t class_bytes_max; /* 0 if the thread has no cache */
    struct size_class {
        void *first;
        size_t bytes;
    } classes[CLASSES];
} cache;

void mem_cache_flush(void)
{
    for (size_t i = 0; i < CLASSES; i++) {
        while (cache.classes[i].first != NULL) {
            void **block = cache.classes[i].first;

            cache.classes[i].first = *block;
            free(block);
        }
        cache.classes[i].bytes = 0;
    }
}

void mem_cache_set_size(size_t bytes)
{
    mem_cache_flush();
    /* AddressSanitizer would miss accesses to a block in the cache. */
    cache.class_bytes_max = ADDRESS_SANITIZER ? 0 : bytes / CLASSES;
}

static bool is_cached_size(size_t size)
{
    return size <= CLASS_BYTES(CLASSES - 1) && cache.class_bytes_max > 0;
}

static void *alloc_from_cache(size_t size)
{
    size_t index = (max_size(size, CLASS_MIN_BYTES) - CLASS_MIN_BYTES +
                    CLASS_STEP_BYTES - 1) /
                   CLASS_STEP_BYTES;
    struct size_class *list = &cache.classes[index];
    void **block = list->first;

    if (block == NULL) {
        return malloc(CLASS_BYTES(index));
    }
    list->first = *block;
    __builtin_prefetch(list->first);
    list->bytes -= CLASS_BYTES(index);
    return block;
}

/* Returns false if the caller must free the block. */
static bool add_to_cache(void **block)
{
    size_t size = malloc_usable_size(block), index;
    struct size_class *list;

    if (size < CLASS_MIN_BYTES || !is_cached_size(size)) {
        return false;
    }
    index = (size - CLASS_MIN_BYTES) / CLASS_STEP_BYTES;
    list = &cache.classes[index];
    if (list->bytes + CLASS_BYTES(index) > cache.class_bytes_max) {
        return false;
    }
    CHECK(list->first != block); /* The block has been freed twice. */
    *block = list->first;
    list->first = block;
    list->bytes += CLASS_BYTES(index);
    return true;
}

void *mem_alloc(size_t size)
{
    void *ptr = is_cached_size(size) ? alloc_from_cache(size)
                                     : malloc(size == 0 ? 1 : size);

    CHECK(ptr != NULL);
    return ptr;
}

void *mem_zalloc(size_t size)
{
    void *ptr;

    if (is_cached_size(size)) {
        return memset(mem_alloc(size), 0, size);
    }
    ptr = calloc(1, size == 0 ? 1 : size);
    CHECK(ptr != NULL);
    return ptr;
}

void *mem_realloc(void *ptr, size_t size)
{
    void *moved = realloc(ptr, size == 0 ? 1 : size);

    CHECK(moved != NULL);
    return moved;
}

void mem_free(void *ptr)
{
    if (ptr != NULL && (cache.class_bytes_max == 0 || !add_to_cache(ptr))) {
        free(ptr);
    }
}

/* Requests huge pages for each 2 MB range of the block separately. The kernel
 * leaves a range unchanged if the range is not completely mapped. */
void mem_use_huge_pages(void *block, size_t size)
{
    uintptr_t end = (uintptr_t)block + size;

    for (uintptr_t at = (uintptr_t)block & ~(HUGE_PAGE - 1); at < end;
         at += HUGE_PAGE) {
        /* Ignore errors, because this is only an optimization. */
        (void)madvise((void *)at, HUGE_PAGE, MADV_COLLAPSE);
    }
}
