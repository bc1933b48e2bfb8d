/* Logs steps of the loop that took too long, because heartbeats wait for them.
 * The loop's thread. */
#ifndef CORRAL_SERVER_LOG_SLOW_STEPS_H
#define CORRAL_SERVER_LOG_SLOW_STEPS_H

#include <stdint.h>

/* Begins zeroed. A section is what may be one step. Wall time is read often,
 * for the loop's limits; CPU time only when a step may have been slow by wall
 * time.
 */
struct steps {
    const char *what; /* this section does; for the log */
    uint32_t last_op; /* opcode of the last client's frame; for the log */
    uint64_t slow;    /* how many were */

    int64_t began_us;             /* this section */
    int64_t base_us, base_cpu_us; /* both read at one moment, not long ago */
    int64_t since_us; /* wall time of the sections between that and this one */
};

void steps_begin(struct steps *steps, const char *what, int64_t now_us);
/* Ends a section and begins the next. Gives the time. */
int64_t steps_next(struct steps *steps);

#endif
