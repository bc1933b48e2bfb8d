/* Implements the hash function for byte strings. */
#include "base/hash.h"

#include "base/bytes.h"

/* Processes 16 bytes at a time, mixing them with a 64x64-bit multiplication. */
uint64_t hash_bytes(uint64_t seed, struct slice bytes)
{
    const uint64_t k1 = UINT64_C(0x9e3779b97f4a7c15);
    const uint64_t k2 = UINT64_C(0xd6e8feb86659fd93);
    const uint8_t *p = bytes.ptr;
    size_t left = bytes.len;
    uint64_t h = seed ^ k1;
    uint64_t a = 0;
    uint64_t b = 0;

    while (left > 16) {
        h = hash_mix(bytes_load64_le(p) ^ k2, bytes_load64_le(p + 8) ^ h);
        p += 16;
        left -= 16;
    }
    if (left >= 8) {
        a = bytes_load64_le(p);
        b = bytes_load64_le(p + (left - 8));
    } else if (left > 0 && bytes.len >= 8) {
        /* Load the tail with an overlapping read, because a variable-length
         * memcpy() would take as long as the rest of the function. */
        a = bytes_load64_le(p + left - 8) >> (64 - 8 * left);
    } else if (left > 0) {
        memcpy(&a, p, left);
    }
    h = hash_mix(a ^ k2, b ^ h);
    return hash_mix(h ^ bytes.len, k1 ^ seed);
}
