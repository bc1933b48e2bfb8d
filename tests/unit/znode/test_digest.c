/* Digests are stored on disk, so the hash function must never change. */
#include <criterion/criterion.h>

#include "base/hash.h"
#include "znode/digest.h"

#define LENGTHS 65

Test(znode_digest, hash_function_matches_its_golden_value)
{
    uint8_t bytes[LENGTHS];
    uint64_t digest = 0;

    for (size_t i = 0; i < LENGTHS; i++) {
        bytes[i] = (uint8_t)(i * 37 + 1);
    }
    for (size_t len = 0; len < LENGTHS; len++) {
        digest = hash_bytes(digest, slice_make(bytes, len));
    }
    cr_assert_eq(digest, UINT64_C(0xaea6b0e24dda7635));
}
