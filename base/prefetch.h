/* Prefetches memory into the CPU cache, so that loading it overlaps with other
 * work. */
#ifndef CORRAL_BASE_PREFETCH_H
#define CORRAL_BASE_PREFETCH_H

#include <stddef.h>
#include <stdint.h>

#define CACHE_LINE ((size_t)64) /* Size of a cache line in bytes. */

/* Prefetches a range of memory. The memory is not dereferenced, so any address
 * is safe, including NULL. */
static inline void prefetch(const void *from, size_t size)
{
    /* The empty asm statement stops GCC from removing calls to a function that
     * only prefetches. */
    __asm__ volatile("");
    for (size_t at = 0; at < size; at += CACHE_LINE) {
        __builtin_prefetch((const void *)((uintptr_t)from + at));
    }
}

#endif
