/* Helpers for scenarios. A scenario controls a simulated ensemble (tests/sim)
 * step by step. The only faults are those that the test injects, and any
 * violation that the simulator's checkers find fails the test. */
#ifndef CORRAL_TESTS_UNIT_SCENARIOS_SCENARIO_H
#define CORRAL_TESTS_UNIT_SCENARIOS_SCENARIO_H

#include "replica/inspect.h"
#include "tests/sim/client.h"
#include "tests/sim/sim.h"
#include "zab/zab.h"

/* Selects no faults, fixed delays (200 us per message and 100 us per disk
 * batch), small limits, and clients that send only scripted requests. */
void scenario_options(struct sim_options *options, unsigned voters,
                      unsigned observers, unsigned clients);
/* Starts an ensemble and waits until all servers are serving. */
struct sim *scenario_start_with(const struct sim_options *options);
struct sim *scenario_start(unsigned voters, unsigned observers,
                           unsigned clients);
/* Starts three voters that keep very little log, so that a server that was down
 * for long or lost its disk needs a snapshot. Client 0 is connected to the
 * leader, and *late is set to one of the followers. */
struct sim *scenario_start_small(unsigned clients, unsigned *leader,
                                 unsigned *late);
void scenario_small_options(struct sim_options *options);
/* Repairs all faults, waits for the ensemble to settle, checks that there was
 * no violation, and frees the simulation. */
void scenario_finish(struct sim *sim);
/* Like scenario_finish(), for an ensemble that cannot settle. */
void scenario_stop(struct sim *sim);

struct clients *sim_clients(struct sim *sim);

/* Connects the client to a server. It resumes its session if it has one. */
void scenario_connect(struct sim *sim, unsigned client, unsigned server);
/* Sends requests, one per line, without waiting for the replies. */
void scenario_send(struct sim *sim, unsigned client, const char *requests);
/* Waits up to 30 virtual seconds for the client to receive these lines next. */
void scenario_expect(struct sim *sim, unsigned client, const char *lines);
/* Sends the requests and expects the lines. */
void scenario_request(struct sim *sim, unsigned client, const char *requests,
                      const char *lines);

/* Creates PATH0 to PATH(count - 1) in batches of ten, and waits for the
 * replies. */
void scenario_create_znodes(struct sim *sim, unsigned client, const char *path,
                            unsigned count);
/* Checks that the client's server has all of these znodes after a sync. */
void scenario_expect_znodes(struct sim *sim, unsigned client, const char *path,
                            unsigned count);

/* Run the simulation for a number of events or for a virtual duration. */
void scenario_run_steps(struct sim *sim, unsigned count);
void scenario_run_ms(struct sim *sim, uint64_t ms);
/* These functions wait for up to 30 virtual seconds. */
void scenario_wait_leading(struct sim *sim, unsigned server);
unsigned scenario_wait_other_leader(struct sim *sim, unsigned not_server);
void scenario_wait_serving(struct sim *sim, unsigned server);
void scenario_wait_phase(struct sim *sim, unsigned server, const char *phase);

const struct zab *scenario_zab(const struct sim *sim, unsigned server);
/* Returns how often all servers together have reached the mark. */
uint64_t scenario_mark_count(const struct sim *sim, enum zab_mark mark);
/* Compares the protocol trace since the last call with golden/NAME.trace. With
 * UPDATE=1 in the environment, writes that file instead. */
void scenario_expect_trace(struct sim *sim, const char *name);
/* Returns the ID of a server other than a and b. IDs start at 1. */
unsigned scenario_other_server(const struct sim *sim, unsigned a, unsigned b);
/* Checks that two servers have delivered the same transactions. */
void scenario_expect_same_txns(const struct sim *sim, unsigned a, unsigned b);

#endif
