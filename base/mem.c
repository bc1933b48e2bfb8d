/* Wraps malloc() so that the process aborts when memory runs out, and provides
 * paging hints. */
#include "base/mem.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "base/check.h"

#define HUGE_PAGE ((uintptr_t)1 << 21)
#ifndef MADV_COLLAPSE /* Added in Linux 6.1, but missing from glibc 2.36. */
#define MADV_COLLAPSE 25
#endif

void *mem_alloc(size_t size)
{
    void *ptr = malloc(size == 0 ? 1 : size);

    CHECK(ptr != NULL);
    return ptr;
}

void *mem_zalloc(size_t size)
{
    void *ptr = calloc(1, size == 0 ? 1 : size);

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
    free(ptr);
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
