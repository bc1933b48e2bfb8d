/* Derives session passwords as ZooKeeper does, using java.util.Random seeded
 * with the session ID and a constant. */
#include "proto/apache/session.h"

#define SECRET UINT64_C(0xb3415c00)
#define MULTIPLIER UINT64_C(0x5deece66d)
#define INCREMENT 0xb
#define MASK ((UINT64_C(1) << 48) - 1)

void apache_session_password(uint64_t session_id, uint8_t password[16])
{
    uint64_t state = (session_id ^ SECRET ^ MULTIPLIER) & MASK;

    for (int i = 0; i < 16; i += 4) {
        uint32_t value;

        state = (state * MULTIPLIER + INCREMENT) & MASK;
        value = (uint32_t)(state >> 16);
        /* Java's nextBytes() emits the least significant byte first. */
        for (int j = 0; j < 4; j++) {
            password[i + j] = (uint8_t)(value >> (8 * j));
        }
    }
}
