/* Computes a line diff. Skips the common prefix and suffix of the two texts and
 * finds the longest common subsequence (LCS) of the remaining lines. */
#include "tools/corral/history/line_diff.h"

#include <string.h>

#include "base/hash.h"
#include "base/mem.h"

#define CONTEXT_LINES                                      \
    2 /* Unchanged context lines shown around each change. \
       */
/* Maximum number of cells in the LCS table. If more are needed, all lines
 * between the common prefix and suffix are reported as changed. */
#define TABLE_MAX ((size_t)4 << 20)

struct text {
    struct slice *lines;
    size_t count, capacity;
};

struct edit {
    char sign;
    struct slice line;
};

struct edits {
    struct edit *items;
    size_t count;
};

static struct text split_lines(struct slice bytes)
{
    struct text text = {0};

    while (bytes.len > 0) {
        const uint8_t *end = memchr(bytes.ptr, '\n', bytes.len);
        size_t len = end == NULL ? bytes.len : (size_t)(end - bytes.ptr) + 1;

        text.lines = mem_grow(text.lines, &text.capacity, text.count + 1,
                              sizeof(*text.lines));
        text.lines[text.count++] = slice_make(bytes.ptr, len);
        bytes = slice_after(bytes, len);
    }
    return text;
}

/* Builds the LCS table. The cell at i * (columns + 1) + j holds the LCS length
 * of a[i...] and b[j...], which is at most the square root of TABLE_MAX.
 * Returns NULL if the table would be too large. The caller must free the
 * result.
 *
 * Lines are compared by their hashes. A collision can only lengthen the diff,
 * because compute_edits() compares the lines themselves. */
static uint16_t *build_lcs_table(const struct slice *a, size_t rows,
                                 const struct slice *b, size_t columns)
{
    size_t wide = columns + 1;
    uint16_t *common;
    uint64_t *hashes;

    if (rows + 1 > TABLE_MAX / wide) {
        return NULL;
    }
    common = MEM_ARRAY(uint16_t, (rows + 1) * wide);
    hashes = MEM_ARRAY(uint64_t, columns);
    for (size_t j = 0; j < columns; j++) {
        hashes[j] = hash_bytes(0, b[j]);
    }
    for (size_t i = rows; i-- > 0;) {
        uint64_t hash = hash_bytes(0, a[i]);

        for (size_t j = columns; j-- > 0;) {
            uint16_t *at = &common[i * wide + j];

            *at = hash == hashes[j] ? (uint16_t)(at[wide + 1] + 1)
                                    : (uint16_t)max_size(at[wide], at[1]);
        }
    }
    mem_free(hashes);
    return common;
}

static void compute_edits(const struct text *a, const struct text *b,
                          struct edits *edits)
{
    size_t most = min_size(a->count, b->count), first = 0, last = 0, rows,
           columns;
    uint16_t *common = NULL;

    for (; first < most && slice_equal(a->lines[first], b->lines[first]);
         first++) {
        edits->items[edits->count++] = (struct edit){' ', a->lines[first]};
    }
    while (first + last < most && slice_equal(a->lines[a->count - 1 - last],
                                              b->lines[b->count - 1 - last])) {
        last++;
    }
    rows = a->count - first - last;
    columns = b->count - first - last;
    if (rows > 0 && columns > 0) {
        common =
            build_lcs_table(a->lines + first, rows, b->lines + first, columns);
    }
    for (size_t i = 0, j = 0; i < rows || j < columns;) {
        bool both = i < rows && j < columns && common != NULL;
        size_t at = i * (columns + 1) + j;
        struct edit *edit = &edits->items[edits->count++];

        if (both && slice_equal(a->lines[first + i], b->lines[first + j])) {
            *edit = (struct edit){' ', a->lines[first + i++]};
            j++;
        } else if (both ? common[at + columns + 1] >= common[at + 1]
                        : i < rows) {
            *edit = (struct edit){'-', a->lines[first + i++]};
        } else {
            *edit = (struct edit){'+', b->lines[first + j++]};
        }
    }
    for (size_t i = a->count - last; i < a->count; i++) {
        edits->items[edits->count++] = (struct edit){' ', a->lines[i]};
    }
    mem_free(common);
}

static bool is_near_change(const struct edits *edits, size_t at)
{
    for (size_t i = at - min_size(at, CONTEXT_LINES);
         i <= at + CONTEXT_LINES && i < edits->count; i++) {
        if (edits->items[i].sign != ' ') {
            return true;
        }
    }
    return false;
}

void line_diff(struct slice before, struct slice after, line_diff_fn *put,
               void *arg)
{
    struct text a, b;
    struct edits edits = {0};
    bool leaving_out = false;

    if (slice_equal(before, after)) {
        return;
    }
    a = split_lines(before);
    b = split_lines(after);
    edits.items = MEM_ARRAY(struct edit, a.count + b.count);
    compute_edits(&a, &b, &edits);
    for (size_t i = 0; i < edits.count; i++) {
        bool shown = is_near_change(&edits, i);

        if (shown) {
            put(arg, edits.items[i].sign, edits.items[i].line);
        } else if (!leaving_out) {
            put(arg, '.', SLICE_LITERAL(""));
        }
        leaving_out = !shown;
    }
    mem_free(edits.items);
    mem_free(a.lines);
    mem_free(b.lines);
}
