/* Tests the sorting of buffered checkpoint records. */
#include <criterion/criterion.h>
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
