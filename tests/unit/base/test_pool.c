/* Tests the pool allocator's blocks and regions. */
#include <criterion/criterion.h>
#include <malloc.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/pool.h"
#include "base/prng.h"

#define COUNT 20000

struct item {
    uint8_t *block;
    size_t size;
};

static struct pool *pool;
static struct prng prng;

static void setup(void)
{
    pool = pool_create();
    prng_init(&prng, 3);
}

static void teardown(void)
{
    pool_destroy(pool);
}

TestSuite(base_pool, .init = setup, .fini = teardown);

static void make(struct item *item, size_t size)
{
    item->size = size;
    item->block = pool_alloc(pool, size);
    cr_assert_eq((uintptr_t)item->block % 8, 0);
    memset(item->block, (int)(size % 251), size);
}

static void drop(struct item *item)
{
    for (size_t i = 0; i < item->size; i++) {
        cr_assert_eq(item->block[i], item->size % 251);
    }
    pool_free(pool, item->block, item->size);
    item->block = NULL;
}

/* The sizes range from one byte to sizes that the pool passes to malloc(). */
Test(base_pool, blocks_keep_their_contents_under_random_use)
{
    struct item *items = MEM_ARRAY(struct item, COUNT);

    for (int i = 0; i < 20 * COUNT; i++) {
        struct item *item = &items[prng_below(&prng, COUNT)];

        if (item->block != NULL) {
            drop(item);
        } else {
            make(item,
                 1 + (size_t)(prng_below(&prng, 40) * prng_below(&prng, 50)));
        }
    }
    for (int i = 0; i < COUNT; i++) {
        if (items[i].block != NULL) {
            drop(&items[i]);
        }
    }
    mem_free(items);
}

static size_t in_use(void)
{
    struct mallinfo2 info = mallinfo2();

    return info.uordblks + info.hblkhd;
}

Test(base_pool, region_is_released_when_its_last_block_is_freed)
{
    struct item *items = MEM_ARRAY(struct item, COUNT), last;
    size_t before = in_use();

    for (int i = 0; i < COUNT; i++) {
        make(&items[i], 400); /* 8 MB */
    }
    make(&last, 400);
    for (int i = 0; i < COUNT; i++) {
        drop(&items[i]);
    }
    cr_assert_leq(in_use(), before + 3 * 1024 * 1024);
    drop(&last);
    mem_free(items);
}

/* Returns true if the system can prefault pages. QEMU accepts the advice but
 * ignores it, and with pages larger than 4 kB, the kernel rejects the addresses
 * that mem_populate() uses. */
static bool system_populates(void)
{
    void *page = mmap(NULL, 4096, PROT_READ | PROT_WRITE,
                      MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    unsigned char resident = 0;

    cr_assert_neq(page, MAP_FAILED);
    (void)madvise(page, 4096, MADV_POPULATE_WRITE);
    cr_assert_eq(mincore(page, 4096, &resident), 0);
    cr_assert_eq(munmap(page, 4096), 0);
    return (resident & 1) == 1 && sysconf(_SC_PAGESIZE) == 4096;
}

/* Sanitizer builds have no regions, so this test checks nothing there. */
Test(base_pool, new_regions_are_prefaulted_once_the_pool_is_large)
{
    enum { SIZE = 400, PAGE = 4096, AHEAD = 512 * 1024, REGIONS = 20 };
    enum { BLOCKS = 100000 };
    struct item *items;
    uintptr_t before = 0;
    int regions = 0;

    if (!system_populates()) {
        cr_skip_test("this system gives no pages ahead");
    }
    items = MEM_ARRAY(struct item, BLOCKS);
    for (int i = 0; i < BLOCKS; i++) {
        uintptr_t at;

        make(&items[i], SIZE);
        at = (uintptr_t)items[i].block;
        if (at - before > PAGE && ++regions == REGIONS) {
            void *page = (void *)((at + AHEAD) & ~(uintptr_t)(PAGE - 1));
            unsigned char resident = 0;

            cr_assert_eq(mincore(page, PAGE, &resident), 0);
            cr_assert_eq(resident & 1, 1);
        }
        before = at;
    }
    for (int i = 0; i < BLOCKS; i++) {
        drop(&items[i]);
    }
    mem_free(items);
}
