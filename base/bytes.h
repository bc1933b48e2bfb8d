/* Loads and stores big-endian integers at addresses that need not be
 * aligned. */
#ifndef CORRAL_BASE_BYTES_H
#define CORRAL_BASE_BYTES_H

#include <stdint.h>
#include <string.h>

static inline uint16_t bytes_load16(const uint8_t *p)
{
    uint16_t v;

    memcpy(&v, p, sizeof(v));
    return __builtin_bswap16(v);
}

static inline uint32_t bytes_load32(const uint8_t *p)
{
    uint32_t v;

    memcpy(&v, p, sizeof(v));
    return __builtin_bswap32(v);
}

/* Loads a little-endian 64-bit integer. */
static inline uint64_t bytes_load64_le(const uint8_t *p)
{
    uint64_t v;

    memcpy(&v, p, sizeof(v));
    return v;
}

static inline uint64_t bytes_load64(const uint8_t *p)
{
    return __builtin_bswap64(bytes_load64_le(p));
}

static inline void bytes_store16(uint8_t *p, uint16_t v)
{
    v = __builtin_bswap16(v);
    memcpy(p, &v, sizeof(v));
}

static inline void bytes_store32(uint8_t *p, uint32_t v)
{
    v = __builtin_bswap32(v);
    memcpy(p, &v, sizeof(v));
}

static inline void bytes_store64(uint8_t *p, uint64_t v)
{
    v = __builtin_bswap64(v);
    memcpy(p, &v, sizeof(v));
}

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__,
               "the swaps above are for little-endian machines");

#endif
