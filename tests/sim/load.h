/* Load seeds, in which a heavy and a light client replace the ordinary clients.
 *
 * The heavy client keeps several connections busy with the requests of
 * load_requests.h, and disconnects while requests are still pipelined. The
 * light client has another identity, and sends a few small requests at a time.
 * The work of the servers takes virtual time.
 *
 * Fairness: until faults begin, every request of the light client is answered
 * within one virtual second for each round trip to the leader that it may need.
 * Only a linearizable read, and a request that is pipelined after such a read,
 * may need two.
 *
 * List: a list of children agrees with the stat in the same reply. */
#ifndef CORRAL_TESTS_SIM_LOAD_H
#define CORRAL_TESTS_SIM_LOAD_H

#include "tests/sim/sim.h"

struct load;

/* Returns true if the seed is a load seed, unless it runs with histories. */
bool load_is_in_seed(uint64_t seed);
/* Replaces the options that do not suit a load seed. */
void load_adjust_options(struct sim_options *options);
/* Creates the clients, and scales the configuration of the servers. The caller
 * must free the result with load_destroy(), which accepts NULL. */
struct load *load_create(struct sim *sim, struct replica_config *config);
void load_destroy(struct load *load);

/* Accounts for a step of the server, which has done the given work. */
void load_note_step(struct load *load, unsigned server, uint64_t units,
                    size_t moved_bytes);
/* Returns the virtual time that the server needs to finish its earlier steps,
 * or 0 if load is NULL. */
uint64_t load_busy_us(const struct load *load, unsigned server);

/* Handle the events of a connection, like the functions in client.h. */
void load_connected(struct load *load, unsigned client, uint64_t conn_id);
void load_bytes(struct load *load, unsigned client, uint64_t conn_id,
                struct slice bytes);
void load_closed(struct load *load, unsigned client, uint64_t conn_id);
void load_wake(struct load *load, unsigned client);

#endif
