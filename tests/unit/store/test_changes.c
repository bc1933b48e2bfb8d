/* Tests the updating and sorting of buffered checkpoint records. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/prng.h"
#include "store/changes.h"

enum { ENTRIES = 2000, PREFIX_MAX = 140, SUFFIX_MAX = 10 };

/* Adds paths with a common prefix. Many of the paths are equal, or differ only
 * in their length or in trailing zeros. */
static void add_random_paths(struct changes *changes, size_t prefix)
{
    static const uint8_t alphabet[] = {0, 'a', UINT8_MAX};
    uint8_t path[PREFIX_MAX + SUFFIX_MAX];
    struct prng prng;

    prng_init(&prng, prefix);
    memset(path, '/', prefix);
    for (int i = 0; i < ENTRIES; i++) {
        size_t len = prefix + prng_below(&prng, SUFFIX_MAX);

        for (size_t at = prefix; at < len; at++) {
            path[at] = alphabet[prng_below(&prng, sizeof(alphabet))];
        }
        record_delete_znode(&changes->list, slice_make(path, len));
    }
}

static int compare_key(const void *key, const void *entry)
{
    return slice_compare(*(const struct slice *)key,
                         ((const struct run_entry *)entry)->key);
}

Test(store_changes, the_index_is_sorted_and_has_the_newest_entry_of_each_key)
{
    for (size_t prefix = 1; prefix <= PREFIX_MAX; prefix += 3) {
        struct changes changes = {0};
        struct record_entry entry;
        struct slice list;
        bool sorted = true, newest = true;

        add_random_paths(&changes, prefix);
        changes_sort(&changes);
        for (size_t i = 1; i < changes.count; i++) {
            sorted &= compare_key(&changes.entries[i - 1].key,
                                  &changes.entries[i]) < 0;
        }
        cr_assert(sorted, "prefix %zu", prefix);
        list = buf_bytes(&changes.list);
        while (record_next(&list, &entry) == 0) {
            const struct run_entry *found =
                bsearch(&entry.key, changes.entries, changes.count,
                        sizeof(*found), compare_key);

            newest &= found != NULL && found->key.ptr >= entry.key.ptr;
        }
        cr_assert(newest && list.len == 0, "prefix %zu", prefix);
        changes_clear(&changes);
    }
}

enum { KEYS = 300, ABSENT = -1 };

/* Encodes a znode whose data depends on `value`, or its deletion. Values that
 * differ by 3 have the same size. */
static void put_version(struct buf *list, int key, int value)
{
    uint8_t data[] = {(uint8_t)value, 0, 0};
    char path[16];

    (void)snprintf(path, sizeof(path), "/%03d", key);
    if (value == ABSENT) {
        record_delete_znode(list, slice_from_text(path));
    } else {
        record_put_znode(list,
                         &(struct znode_record){
                             .path = slice_from_text(path),
                             .data = slice_make(data, 1 + (size_t)value % 3)});
    }
}

/* The smaller tables overflow, so that they forget entries. */
Test(store_changes, updates_keep_the_newest_version_with_any_table_size)
{
    for (size_t expected = 1; expected < 1 << 20; expected *= 16) {
        struct changes changes = {0};
        struct buf list = {0};
        int values[KEYS];
        struct prng prng;

        prng_init(&prng, expected);
        for (int i = 0; i < 100 * KEYS; i++) {
            int key = i < KEYS ? i : (int)prng_below(&prng, KEYS);

            values[key] = (int)prng_below(&prng, 10) - 1;
            put_version(&list, key, values[key]);
            if (i % 1000 == 500) {
                changes_add(&changes, buf_bytes(&list));
                buf_clear(&list);
            } else if (i % 50 == 49) {
                changes_update(&changes, buf_bytes(&list), expected);
                changes_sort(&changes);
                buf_clear(&list);
            }
        }
        cr_assert_eq(changes.count, KEYS);
        for (int key = 0; key < KEYS; key++) {
            put_version(&list, key, values[key]);
            cr_assert(slice_equal(changes.entries[key].raw, buf_bytes(&list)));
            buf_clear(&list);
        }
        buf_deinit(&list);
        changes_clear(&changes);
    }
}

Test(store_changes, updates_of_the_same_size_do_not_grow_the_buffer)
{
    struct changes changes = {0};

    for (int value = 0; value < 30; value += 3) {
        struct buf list = {0};

        for (int key = 0; key < KEYS; key++) {
            put_version(&list, key, value);
        }
        changes_update(&changes, buf_bytes(&list), 1 << 20);
        cr_assert(slice_equal(buf_bytes(&changes.list), buf_bytes(&list)));
        buf_deinit(&list);
    }
    changes_clear(&changes);
}
