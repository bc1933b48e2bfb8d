/* Disconnect traps, which reset a client's connection while a server is in the
 * middle of that client's write or long read.
 *
 * Disconnects at random times almost never hit the rare combinations of such
 * work. A trap therefore classifies the server's state after each step, by the
 * stage of the write and the kind of long read. Each reset halves the
 * probability of another reset in the same state, so that common states do not
 * use up the connections. */
#ifndef CORRAL_TESTS_SIM_LOAD_TRAPS_H
#define CORRAL_TESTS_SIM_LOAD_TRAPS_H

#include "base/prng.h"
#include "tests/sim/sim.h"

struct load_traps;

/* Creates traps for `count` clients, whose indexes begin at `first`. The caller
 * must free the result with mem_free(). */
struct load_traps *load_traps_create(struct sim *sim, struct prng *prng,
                                     unsigned first, unsigned count);
/* Examines the server after a step, and may reset one of its connections. */
void load_traps_note_step(struct load_traps *traps, unsigned server);

#endif
