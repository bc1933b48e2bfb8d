/* Computes edit distances by dynamic programming. */
#include "base/edit_distance.h"

#include "base/slice.h"

static int ascii_to_lower(char c)
{
    return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c;
}

size_t edit_distance(const char *a, const char *b, bool transpose)
{
    size_t rows[3][EDIT_DISTANCE_LEN_MAX + 1]; /* the last three rows */
    size_t a_len = strlen(a), b_len = strlen(b);

    if (b_len > EDIT_DISTANCE_LEN_MAX) {
        return SIZE_MAX;
    }
    for (size_t j = 0; j <= b_len; j++) {
        rows[0][j] = j;
    }
    for (size_t i = 1; i <= a_len; i++) {
        size_t *row = rows[i % 3];
        const size_t *above = rows[(i + 2) % 3], *first = rows[(i + 1) % 3];

        row[0] = i;
        for (size_t j = 1; j <= b_len; j++) {
            int x = ascii_to_lower(a[i - 1]), y = ascii_to_lower(b[j - 1]);

            row[j] = min_size(above[j - 1] + (x != y),
                              min_size(above[j], row[j - 1]) + 1);
            if (transpose && i > 1 && j > 1 && x == ascii_to_lower(b[j - 2]) &&
                y == ascii_to_lower(a[i - 2])) {
                row[j] = min_size(row[j], first[j - 2] + 1);
            }
        }
    }
    return rows[a_len % 3][b_len];
}
