/* Iterates over several runs in key order, using a k-way merge with a binary
 * heap. */
#include "base/mem.h"
#include "store/run.h"

/* The minimum memory for the blocks of all cursors. */
#define BLOCKS_BYTES ((size_t)4 << 20)
/* A block of up to this size is always kept whole. */
#define SMALL_BLOCK_BYTES ((size_t)128 << 10)

/* Returns true if the cursor at heap position a sorts before the one at
 * position b. For equal keys, the newer run comes first. */
static bool comes_before(const struct run_merge *merge, size_t a, size_t b)
{
    size_t left = merge->heap[a];
    size_t right = merge->heap[b];
    int order = slice_compare(merge->cursors[left].entry.key,
                              merge->cursors[right].entry.key);

    return order < 0 || (order == 0 && left > right);
}

static void sift_down(struct run_merge *merge, size_t at)
{
    for (;;) {
        size_t child = 2 * at + 1;
        size_t moved = merge->heap[at];

        if (child + 1 < merge->left && comes_before(merge, child + 1, child)) {
            child++;
        }
        if (child >= merge->left || !comes_before(merge, child, at)) {
            return;
        }
        merge->heap[at] = merge->heap[child];
        merge->heap[child] = moved;
        at = child;
    }
}

/* Advances the cursor at heap position `at`, and restores the heap order. */
static int advance_cursor(struct run_merge *merge, size_t at)
{
    struct run_cursor *cursor = &merge->cursors[merge->heap[at]];
    int err = run_cursor_next(cursor);

    if (err != 0) {
        /* Do not touch the heap, because the cursor's entry may point to freed
         * memory. */
        return err;
    }
    if (cursor->entry.key.len == 0) {
        merge->heap[at] = merge->heap[--merge->left];
    }
    if (at < merge->left) {
        sift_down(merge, at);
    }
    return 0;
}

/* Advances past the current entry and all older entries with the same key.
 * Because that key is the smallest, any such entry appears as a child of the
 * heap's root. */
static int skip_current_key(struct run_merge *merge)
{
    struct slice key = merge->cursors[merge->heap[0]].entry.key;

    for (;;) {
        size_t child = 1;
        int err;

        if (child + 1 < merge->left && comes_before(merge, child + 1, child)) {
            child++;
        }
        if (child >= merge->left ||
            !slice_equal(merge->cursors[merge->heap[child]].entry.key, key)) {
            return advance_cursor(merge, 0);
        }
        err = advance_cursor(merge, child);
        if (err != 0) {
            return err;
        }
    }
}

/* Moves to the next entry that must be returned, and loads its value. */
static int settle_on_entry(struct run_merge *merge)
{
    int err = 0;

    while (err == 0 && merge->includes_base && merge->left > 0 &&
           merge->cursors[merge->heap[0]].entry.deleted) {
        err = skip_current_key(merge);
    }
    return err != 0 || merge->left == 0
               ? err
               : run_cursor_load(&merge->cursors[merge->heap[0]]);
}

int run_merge_open(struct run_merge *merge, struct store_fs *fs,
                   struct run *const *runs, size_t count)
{
    size_t memory = max_size(2 * fs->checkpoint_bytes, BLOCKS_BYTES);

    *merge = (struct run_merge){
        .cursors = MEM_ARRAY(struct run_cursor, count),
        .heap = MEM_ARRAY(size_t, count),
        .includes_base = count > 0 && runs[0]->kind == RUN_BASE,
    };
    for (size_t i = 0; i < count; i++) {
        struct run_cursor *cursor = &merge->cursors[merge->count++];
        int err;

        *cursor = (struct run_cursor){
            .fs = fs,
            .run = run_ref(runs[i]),
            .block_max = max_size(memory / count, SMALL_BLOCK_BYTES)};
        err = run_cursor_next(cursor);
        if (err != 0) {
            return err;
        }
        if (cursor->entry.key.len > 0) {
            merge->heap[merge->left++] = i;
        }
    }
    for (size_t i = merge->left; i-- > 0;) {
        sift_down(merge, i);
    }
    return settle_on_entry(merge);
}

const struct run_entry *run_merge_entry(const struct run_merge *merge)
{
    return merge->left == 0 ? NULL : &merge->cursors[merge->heap[0]].entry;
}

int run_merge_next(struct run_merge *merge)
{
    int err = skip_current_key(merge);

    return err != 0 ? err : settle_on_entry(merge);
}

void run_merge_close(struct run_merge *merge)
{
    for (size_t i = 0; i < merge->count; i++) {
        run_cursor_close(&merge->cursors[i]);
    }
    mem_free(merge->cursors);
    mem_free(merge->heap);
    *merge = (struct run_merge){0};
}
