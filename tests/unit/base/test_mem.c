/* Tests the cache of small blocks. */
#include <criterion/criterion.h>
#include <malloc.h>
#include <string.h>

#include "base/mem.h"

enum { CACHE_BYTES = 1 << 20, SIZES = 600, BLOCKS = 20000, BLOCK_BYTES = 200 };

static void begin(void)
{
    mem_cache_set_size(CACHE_BYTES);
}

static void end(void)
{
    mem_cache_set_size(0);
}

TestSuite(mem_cache, .init = begin, .fini = end);

Test(mem_cache, reused_blocks_are_large_enough_and_zeroed)
{
    static const char zeros[SIZES];

    for (size_t size = 0; size < SIZES; size++) {
        /* mem_realloc() bypasses the cache, so the block has any size. */
        mem_free(memset(mem_realloc(NULL, size), 1, size));
    }
    for (size_t size = 0; size < SIZES; size++) {
        char *block = mem_zalloc(size);

        cr_assert_geq(malloc_usable_size(block), size);
        cr_assert_arr_eq(block, zeros, size);
        mem_free(memset(block, 1, size));
    }
}

#if defined(__GLIBC__) && !ADDRESS_SANITIZER /* It needs glibc's statistics. \
                                              */
Test(mem_cache, the_cache_is_bounded_and_a_flush_empties_it)
{
    static void *blocks[BLOCKS];
    size_t before = mallinfo2().uordblks, cached, flushed;

    for (size_t i = 0; i < BLOCKS; i++) {
        blocks[i] = mem_alloc(BLOCK_BYTES);
    }
    for (size_t i = 0; i < BLOCKS; i++) {
        mem_free(blocks[i]);
    }
    cached = mallinfo2().uordblks;
    mem_cache_flush();
    flushed = mallinfo2().uordblks;
    cr_assert_lt(cached, before + CACHE_BYTES);
    cr_assert_gt(cached, flushed + 100 * (size_t)BLOCK_BYTES);
}
#endif
