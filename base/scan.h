/* Examines 16 bytes at a time, for code that searches large values. The
 * compiler translates these vectors to the processor's SIMD instructions. */
#ifndef CORRAL_BASE_SCAN_H
#define CORRAL_BASE_SCAN_H

#include "base/bytes.h"
#include "base/slice.h"

#define SCAN_WIDTH 16

typedef uint8_t scan_bytes __attribute__((vector_size(SCAN_WIDTH)));
/* The result of a comparison, with -1 for each matching byte and otherwise 0.
 */
typedef int8_t scan_matches __attribute__((vector_size(SCAN_WIDTH)));

static inline scan_bytes scan_load(const uint8_t *p)
{
    scan_bytes bytes;

    memcpy(&bytes, p, sizeof(bytes));
    return bytes;
}

/* Returns the index of the first match, or SCAN_WIDTH if there is none. */
static inline size_t scan_first(scan_matches matches)
{
    uint64_t low = bytes_load64_le((const uint8_t *)&matches);
    uint64_t high = bytes_load64_le((const uint8_t *)&matches + 8);

    if ((low | high) == 0) {
        return SCAN_WIDTH;
    }
    return (size_t)(low != 0 ? __builtin_ctzll(low)
                             : 64 + __builtin_ctzll(high)) /
           8;
}

/* Returns the offset of the first byte that is a or b, or else text.len. */
static inline size_t scan_for_either(struct slice text, uint8_t a, uint8_t b)
{
    size_t at = 0;

    for (; text.len - at >= SCAN_WIDTH; at += SCAN_WIDTH) {
        scan_bytes bytes = scan_load(text.ptr + at);
        size_t first = scan_first((scan_matches)((bytes == a) | (bytes == b)));

        if (first < SCAN_WIDTH) {
            return at + first;
        }
    }
    while (at < text.len && text.ptr[at] != a && text.ptr[at] != b) {
        at++;
    }
    return at;
}

#endif
