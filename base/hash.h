/* Fast, seeded, non-cryptographic 64-bit hash functions. Their results must
 * never change, because digests stored on disk are computed with them. */
#ifndef CORRAL_BASE_HASH_H
#define CORRAL_BASE_HASH_H

#include <stdint.h>

#include "base/slice.h"

__extension__ typedef unsigned __int128 hash_u128;
/* Multiplies two numbers and returns the XOR of the two halves of the 128-bit
 * product. */
static inline uint64_t hash_mix(uint64_t a, uint64_t b)
{
    hash_u128 product = (hash_u128)a * b;

    return (uint64_t)product ^ (uint64_t)(product >> 64);
}

uint64_t hash_bytes(uint64_t seed, struct slice bytes);

static inline uint64_t hash_number(uint64_t seed, uint64_t number)
{
    return hash_mix(number ^ seed, UINT64_C(0x9e3779b97f4a7c15)) ^ (seed >> 1);
}

#endif
