/* Tests of how much memory nodes and watches take. */
#include <criterion/criterion.h>
#include <malloc.h>
#include <stdio.h>

#include "fixture.h"

#include "base/mem.h"
#include "base/portable.h"
#include "znode/watch.h"

#if defined(__SANITIZE_ADDRESS__)
#define MEASURES false
#elif defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(memory_sanitizer)
#define MEASURES false
#endif
#endif
#ifndef MEASURES
#define MEASURES true /* mallinfo2() measures glibc's allocator */
#endif

static size_t in_use(void)
{
    struct mallinfo2 info = mallinfo2();

    return info.uordblks + info.hblkhd;
}

static size_t resident_kb(void)
{
    FILE *file = fopen("/proc/self/status", "r");
    char line[128];
    size_t kb = 0;

    cr_assert_not_null(file);
    while (kb == 0 && fgets(line, sizeof(line), file) != NULL) {
        (void)sscanf(line, "VmRSS: %zu", &kb);
    }
    (void)fclose(file);
    cr_assert_gt(kb, 0);
    return kb;
}

Test(znode_memory, znode_with_100_bytes_of_data_uses_at_most_300_bytes)
{
    enum { COUNT = 200000 };
    struct world world;
    size_t before_kb = resident_kb();
    size_t per_node;
    char data[101];

    memset(data, 'x', 100);
    data[100] = '\0';
    world_init(&world, 1);
    for (int i = 0; i < COUNT; i++) {
        char path[32];
        struct buf list = {0};

        (void)snprintf(path, sizeof(path), "/bench%d", i % 100);
        if (i < 100) {
            apply_create(&world, path, "", 0);
        }
        (void)snprintf(path, sizeof(path), "/bench%d/key%010d", i % 100, i);
        apply_create(&world, path, data, 0);
        if (i % 1000 == 0) {
            cr_assert(tree_encode_dirty(world.tree, SIZE_MAX, &list));
        }
        buf_deinit(&list);
    }
    per_node = (resident_kb() - before_kb) * 1024 / COUNT;
    fprintf(stderr, "bytes per znode of 100 bytes of data: %zu\n", per_node);
    if (MEASURES) {
        cr_assert_leq(per_node, 300);
        cr_assert_gt(per_node, 200);
    }
    world_finish(&world);
}

/* The memory is released although newer znodes remain and writes continue. */
Test(znode_memory, memory_of_deleted_znodes_is_returned_to_the_system)
{
    enum { PARENTS = 10, COUNT = 10000 };
    struct world world;
    char data[101], path[32];
    size_t empty_kb, full_kb;

    (void)mallopt(M_MMAP_THRESHOLD, 1024 * 1024); /* See server/loop/heap.c. */
    memset(data, 'x', 100);
    data[100] = '\0';
    world_init(&world, 1);
    empty_kb = resident_kb();
    for (int i = 0; i < PARENTS * COUNT; i++) {
        (void)snprintf(path, sizeof(path), "/p%d", i / COUNT);
        if (i % COUNT == 0) {
            apply_create(&world, path, "", 0);
        }
        (void)snprintf(path, sizeof(path), "/p%d/%d", i / COUNT, i);
        apply_create(&world, path, data, 0);
    }
    full_kb = resident_kb() - empty_kb;
    for (int i = 0; i < (PARENTS - 1) * COUNT; i++) {
        struct buf list = {0};

        (void)snprintf(path, sizeof(path), "/p%d/%d", i / COUNT, i);
        apply_delete(&world, path);
        while (i % 1000 == 0 &&
               !tree_encode_dirty(world.tree, SIZE_MAX, &list)) {
            buf_clear(&list);
        }
        buf_deinit(&list);
    }
    portable_trim_heap(); /* The server does this when the tree has shrunk. */
    if (MEASURES) {
        cr_assert_lt(resident_kb() - empty_kb, full_kb / 3);
    }
    world_finish(&world);
}

Test(znode_memory, a_watch_uses_at_most_120_bytes_plus_its_path_length)
{
    enum { COUNT = 200000, PATH_LEN = 16 };
    size_t before = in_use();
    struct watch_table *table = watch_table_create(1);
    size_t per_watch;

    for (int i = 0; i < COUNT; i++) {
        char path[32];

        (void)snprintf(path, sizeof(path), "/watch/%09d", i);
        watch_add(table, WATCH_DATA, slice_make(path, PATH_LEN), 1);
    }
    per_watch = (in_use() - before) / COUNT;
    fprintf(stderr, "bytes per watch of one session: %zu\n", per_watch);
    if (MEASURES) {
        cr_assert_leq(per_watch, 120 + PATH_LEN);
    }
    cr_assert_not(watch_remove_conn(table, 1, COUNT - 1));
    cr_assert(watch_remove_conn(table, 1, 1));
    watch_table_destroy(table);
}
