/* Tests of slices, buffers, arenas, blobs, checksums and errors. */
#include <criterion/criterion.h>
#include <string.h>

#include "base/arena.h"
#include "base/blob.h"
#include "base/buf.h"
#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/slice.h"

Test(base_slice, null_slice_is_distinct_from_empty_but_compares_equal)
{
    struct slice absent = {NULL, 0};
    struct slice empty = slice_make("", 0);

    cr_assert(slice_is_absent(absent));
    cr_assert(!slice_is_absent(empty));
    cr_assert(slice_equal(absent, empty));
}

Test(base_slice, trim_removes_surrounding_whitespace)
{
    cr_assert(slice_equal_text(slice_trim(SLICE_LITERAL(" \ta b\r\n")), "a b"));
    cr_assert_eq(slice_trim(SLICE_LITERAL(" \n")).len, 0);
    cr_assert_eq(slice_trim((struct slice){NULL, 0}).len, 0);
}

Test(base_slice, slices_compare_bytewise_and_a_prefix_sorts_first)
{
    cr_assert_lt(slice_compare(SLICE_LITERAL("a"), SLICE_LITERAL("ab")), 0);
    cr_assert_gt(slice_compare(SLICE_LITERAL("b"), SLICE_LITERAL("ab")), 0);
    cr_assert_eq(slice_compare(SLICE_LITERAL("ab"), SLICE_LITERAL("ab")), 0);
    cr_assert(slice_starts_with(SLICE_LITERAL("/a/b"), SLICE_LITERAL("/a")));
    cr_assert(!slice_starts_with(SLICE_LITERAL("/a"), SLICE_LITERAL("/a/")));
    cr_assert(slice_ends_with(SLICE_LITERAL("/a/b"), SLICE_LITERAL("/b")));
    cr_assert(!slice_ends_with(SLICE_LITERAL("b"), SLICE_LITERAL("/b")));
}

Test(base_bytes, big_endian_access_works_at_unaligned_addresses)
{
    uint8_t place[16] = {0};

    bytes_store64(place + 1, UINT64_C(0x0102030405060708));
    cr_assert_eq(place[1], 1);
    cr_assert_eq(place[8], 8);
    cr_assert_eq(bytes_load64(place + 1), UINT64_C(0x0102030405060708));
    cr_assert_eq(bytes_load32(place + 1), 0x01020304);
    cr_assert_eq(bytes_load16(place + 2), 0x0203);
}

/* RFC 3720, appendix B.4. */
Test(base_crc32c, matches_the_published_test_vectors)
{
    uint8_t bytes[32];

    memset(bytes, 0, sizeof(bytes));
    cr_assert_eq(crc32c(0, slice_make(bytes, 32)), 0x8a9136aa);
    memset(bytes, 0xff, sizeof(bytes));
    cr_assert_eq(crc32c(0, slice_make(bytes, 32)), 0x62a8ab43);
    for (uint8_t i = 0; i < 32; i++) {
        bytes[i] = i;
    }
    cr_assert_eq(crc32c(0, slice_make(bytes, 32)), 0x46dd794e);
}

Test(base_crc32c, checksum_can_be_continued_at_any_offset)
{
    struct slice whole = SLICE_LITERAL("a proposal and what follows it");

    for (size_t cut = 0; cut <= whole.len; cut++) {
        uint32_t first = crc32c(0, slice_make(whole.ptr, cut));

        cr_assert_eq(crc32c(first, slice_after(whole, cut)), crc32c(0, whole));
    }
}

/* Long inputs use a different code path than short ones. */
Test(base_crc32c, chunked_and_one_shot_checksums_of_long_input_match)
{
    enum { PIECES = 20, PIECE = 1001 };
    uint8_t bytes[PIECES * PIECE];
    uint32_t crc = 7;

    for (size_t i = 0; i < sizeof(bytes); i++) {
        bytes[i] = (uint8_t)(i * i >> 3);
    }
    for (size_t i = 0; i < PIECES; i++) {
        crc = crc32c(crc, slice_make(bytes + i * PIECE, PIECE));
        cr_assert_eq(crc32c(7, slice_make(bytes, (i + 1) * PIECE)), crc);
    }
}

Test(base_crc32c, matches_the_bitwise_definition_at_every_alignment)
{
    uint8_t bytes[3200];

    for (size_t i = 0; i < sizeof(bytes); i++) {
        bytes[i] = (uint8_t)(i * i >> 3);
    }
    for (size_t start = 0; start < 8; start++) {
        uint32_t crc = UINT32_MAX;
        size_t wrong = 0;

        for (size_t end = start; end < sizeof(bytes); end++) {
            wrong += crc32c(0, slice_make(bytes + start, end - start)) != ~crc;
            crc ^= bytes[end];
            for (int bit = 0; bit < 8; bit++) {
                crc = crc >> 1 ^ (crc & 1) * 0x82f63b78;
            }
        }
        cr_expect_eq(wrong, 0, "%zu", start);
    }
}

Test(base_blob, blob_copies_its_data_and_is_reference_counted)
{
    char text[] = "bytes";
    struct blob *blob = blob_copy(slice_make(text, 5));

    text[0] = 'X';
    cr_assert(slice_equal_text(blob_bytes(blob), "bytes"));
    cr_assert_eq(blob_ref(blob), blob);
    blob_unref(blob);
    cr_assert(slice_equal_text(blob_bytes(blob), "bytes"));
    blob_unref(blob);
    blob_unref(NULL);
}

Test(base_buf, extending_an_unused_buffer_by_zero_returns_a_valid_pointer)
{
    struct buf buf = {0};

    cr_assert_not_null(buf_extend(&buf, 0));
    cr_assert_eq(buf.len, 0);
    buf_deinit(&buf);
}

Test(base_buf, buffer_keeps_its_contents_while_growing)
{
    struct buf buf;

    buf_init(&buf);
    for (int i = 0; i < 1000; i++) {
        buf_printf(&buf, "%d,", i);
    }
    buf_append_text(&buf, "end");
    cr_assert(slice_starts_with(buf_bytes(&buf), SLICE_LITERAL("0,1,2,3,")));
    cr_assert(slice_ends_with(buf_bytes(&buf), SLICE_LITERAL("998,999,end")));
    buf_clear(&buf);
    cr_assert_eq(buf.len, 0);
    buf_deinit(&buf);
    cr_assert_eq(buf.capacity, 0);
}

Test(base_arena, allocations_are_aligned_disjoint_and_never_move)
{
    struct arena *arena = arena_create(64);
    uint64_t *first = ARENA_NEW(arena, uint64_t, 4);
    uint8_t *things[200];

    first[0] = 42;
    for (size_t i = 0; i < 200; i++) {
        uint64_t *number;

        things[i] = arena_alloc(arena, i + 1, 1);
        memset(things[i], (int)i, i + 1);
        number = ARENA_NEW(arena, uint64_t, 1);
        cr_assert_eq((uintptr_t)number % _Alignof(uint64_t), 0);
        *number = i;
    }
    for (size_t i = 0; i < 200; i++) {
        for (size_t j = 0; j <= i; j++) {
            cr_assert_eq(things[i][j], (uint8_t)i);
        }
    }
    cr_assert_eq(first[0], 42);
    cr_assert_geq(arena_used(arena), 200 * 201 / 2);
    arena_reset(arena);
    cr_assert_eq(arena_used(arena), 0);
    arena_destroy(arena);
}

Test(base_arena, arena_is_reusable_after_resetting_large_allocations)
{
    struct arena *arena = arena_create(128);

    for (int round = 0; round < 50; round++) {
        uint8_t *big = arena_alloc(arena, 3000000, 16);
        uint8_t *small = arena_alloc(arena, 100, 1);

        memset(big, 1, 3000000);
        memset(small, 2, 100);
        cr_assert_eq(big[2999999], 1);
        arena_reset(arena);
    }
    arena_destroy(arena);
    arena_destroy(NULL);
}

/* ASan reports any leak or double free. */
Test(base_arena, adopted_memory_is_freed_on_reset_and_destroy)
{
    struct arena *arena = arena_create(16);
    uint8_t *first = mem_zalloc(1000);

    arena_take(arena, first, 1000);
    arena_take(arena, mem_zalloc(1), 1);
    first[999] = 1;
    cr_assert_geq(arena_used(arena), 1001);
    arena_reset(arena);
    cr_assert_eq(arena_used(arena), 0);
    arena_take(arena, mem_zalloc(1), 1);
    arena_destroy(arena);
}

Test(base_arena, memory_detached_from_the_arena_is_not_freed_with_it)
{
    struct arena *arena = arena_create(16);
    uint8_t *memory = mem_zalloc(1);

    arena_take(arena, memory, 1);
    arena_take(arena, mem_zalloc(1), 1);
    cr_assert_null(arena_release(arena, arena_alloc(arena, 1, 1)));
    cr_assert_eq(arena_release(arena, memory), memory);
    cr_assert_null(arena_release(arena, memory));
    arena_destroy(arena);
    mem_free(memory);
}

Test(base_arena, copy_preserves_null_and_empty_slices)
{
    struct arena *arena = arena_create(16);
    struct slice absent = {NULL, 0};

    cr_assert(slice_is_absent(arena_copy(arena, absent)));
    cr_assert(!slice_is_absent(arena_copy(arena, slice_make("", 0))));
    cr_assert(slice_equal_text(arena_copy(arena, SLICE_LITERAL("x")), "x"));
    arena_destroy(arena);
}

Test(base_err, err_text_describes_known_and_unknown_codes)
{
    cr_assert_str_eq(err_text(0), "ok");
    cr_assert_str_eq(err_text(ERR_CORRUPT), "data is corrupt");
    cr_assert_str_eq(err_text(-9999), "unknown error");
}

Test(base_mem, grow_doubles_the_capacity_until_the_items_fit)
{
    size_t capacity = 0;
    int *items = mem_grow(NULL, &capacity, 3, sizeof(int));

    cr_assert_eq(capacity, 8);
    items[7] = 7;
    items = mem_grow(items, &capacity, 100, sizeof(int));
    cr_assert_eq(capacity, 128);
    cr_assert_eq(items[7], 7);
    mem_free(items);
}
