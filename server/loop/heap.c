/* Trims a large heap in steps.
 *
 * glibc's trim makes a system call for every free block, and another thread
 * cannot do that work because it would hold the allocator's lock. This file
 * therefore allocates the free blocks, largest first, and discards their pages.
 * glibc's trim then has little left to do, and the blocks are freed again. */
#include "server/loop/heap.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/portable.h"
#include "server/config/machine_memory.h"

#define STEP_US 5000
#define BLOCK_MAX ((size_t)2 << 20)
/* Each block size is smaller than the previous one by this fraction. */
#define SIZE_STEP 16
/* A heap of up to this size is trimmed in one step. */
#define SMALL_HEAP_BYTES ((uintptr_t)128 << 20)
/* A trim ends early if the heap grows by this much, because the server then
 * needs the free blocks. */
#define GROWTH_MAX ((uintptr_t)64 << 20)

static uintptr_t heap_start;

static uintptr_t heap_end(void)
{
    return (uintptr_t)sbrk(0);
}

/* Configures malloc with two arenas, one for the event loop and one for the
 * disk threads. Blocks of up to 1 MB stay on the heap after they are freed,
 * because frames and replies of that size recur. A very small server cannot
 * afford the resulting fragmentation.
 *
 * A limit on mapped memory also counts what is reserved but unused, which is
 * 64 MB for a second arena and typically 8 MB for each thread's stack. */
void heap_init(void)
{
    struct mapping_limits limits = memory_mapping_limits();
    int arenas = 2;

    if (limits.all != UINT64_MAX || limits.data != UINT64_MAX) {
        arenas = 1;
        portable_use_small_stacks();
    }
    heap_start = heap_end();
    if (memory_usable() < (uint64_t)200 * 1024 * 1024) {
        portable_tune_heap(arenas, 512 * 1024, 2 * 1024 * 1024);
    } else {
        portable_tune_heap(arenas, 1024 * 1024, 8 * 1024 * 1024);
    }
}

/* Collects one free block of the given size. Returns false if there is none,
 * which is the case if the allocator resorts to new memory. */
static bool collect_block(struct heap_trim *trim, size_t size)
{
    void **block = malloc(size);
    uintptr_t at = (uintptr_t)block;

    if (block == NULL || at < heap_start || at + size > trim->end) {
        free(block);
        return false;
    }
    *block = trim->blocks;
    trim->blocks = block;
    return true;
}

static void discard_pages(void **block, size_t size, size_t page)
{
    uintptr_t at = (uintptr_t)block;
    uintptr_t first = (at + sizeof(*block) + page - 1) / page * page;
    uintptr_t last = (at + size) / page * page;

    if (first < last) {
        /* After an error, the pages merely stay resident. */
        (void)madvise((void *)first, last - first, MADV_DONTNEED);
    }
}

/* Returns true if no free block is left. Always starts with the largest size,
 * because the server frees more memory between the steps. */
static bool collect_blocks(struct heap_trim *trim, int64_t until_us)
{
    size_t page = (size_t)sysconf(_SC_PAGESIZE);

    /* The disk thread can run the event loop, but may use the other arena. */
    if (portable_gettid() != getpid()) {
        return false;
    }
    for (size_t size = BLOCK_MAX; size > page - page / SIZE_STEP;
         size -= size / SIZE_STEP) {
        while (collect_block(trim, size)) {
            discard_pages(trim->blocks, size, page);
            if (clock_monotonic_us() >= until_us) {
                return false;
            }
        }
    }
    return true;
}

static bool free_blocks(struct heap_trim *trim, int64_t until_us)
{
    while (trim->blocks != NULL && clock_monotonic_us() < until_us) {
        void **block = trim->blocks;

        trim->blocks = *block;
        free(block);
    }
    trim->phase = trim->blocks != NULL ? HEAP_FREEING : HEAP_IDLE;
    return trim->phase == HEAP_IDLE;
}

bool heap_trim_step(struct heap_trim *trim)
{
    int64_t until_us = clock_monotonic_us() + STEP_US;

    if (trim->phase == HEAP_IDLE) {
        mem_cache_flush();
        trim->phase = HEAP_COLLECTING;
        trim->end = heap_end();
    }
    if (trim->phase == HEAP_COLLECTING && heap_end() < trim->end + GROWTH_MAX) {
        if (trim->end > heap_start + SMALL_HEAP_BYTES &&
            !collect_blocks(trim, until_us)) {
            return false;
        }
        portable_trim_heap();
    }
    return free_blocks(trim, until_us);
}

void heap_trim_cancel(struct heap_trim *trim)
{
    (void)free_blocks(trim, INT64_MAX);
}

uint64_t heap_reusable_bytes(uint64_t max)
{
    struct heap_trim found = {.end = heap_end()};
    uint64_t bytes = 0;

    while (bytes < max && collect_block(&found, BLOCK_MAX)) {
        bytes += BLOCK_MAX;
    }
    heap_trim_cancel(&found);
    return bytes;
}
