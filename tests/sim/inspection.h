/* Uses the servers as a monitoring system does. The inspections call the
 * functions behind the four-letter commands, the metrics and the HTTP API
 * (replica/inspect.h), and compare their results with the reference model. */
#ifndef CORRAL_TESTS_SIM_INSPECTION_H
#define CORRAL_TESTS_SIM_INSPECTION_H

#include "base/prng.h"
#include "tests/sim/sim.h"

struct inspections {
    struct prng prng;
    /* The server whose state is frozen for a long dump, or 0. */
    unsigned frozen;
    uint64_t incarnation;
};

/* Occasionally inspects a random server. Called once per tick. */
void inspections_tick(struct sim *sim);
/* Checks that a line for the log or the audit log cannot forge another line. */
void inspections_check_line(struct sim *sim, struct slice line);
/* Returns a container or TTL znode that the leader has yet to delete, or an
 * absent slice. */
struct slice inspections_find_expired(struct sim *sim);

#endif
