/* A seeded pseudorandom number generator (xoshiro256**) that produces the same
 * sequence on every platform. It is not cryptographically secure. */
#ifndef CORRAL_BASE_PRNG_H
#define CORRAL_BASE_PRNG_H

#include <stdint.h>

struct prng {
    uint64_t state[4];
};

void prng_init(struct prng *prng, uint64_t seed);
uint64_t prng_next(struct prng *prng);
/* Returns a uniformly distributed number in [0, bound). The bound must be
 * positive. */
uint64_t prng_below(struct prng *prng, uint64_t bound);

#endif
