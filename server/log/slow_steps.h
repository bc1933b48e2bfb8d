/* Logs steps of the event loop that take too long, because they delay
 * heartbeats. Call these functions on the event loop thread. */
#ifndef CORRAL_SERVER_LOG_SLOW_STEPS_H
#define CORRAL_SERVER_LOG_SLOW_STEPS_H

#include <stdint.h>

/* Times sections of the event loop's work, each of which may be a single step.
 * Wall time is read often, because the loop's limits need it. CPU time is read
 * only when a section was slow in wall time. Initialize the structure to
 * zero. */
struct step_timer {
    const char *what; /* name of the current section, for the log */
    uint32_t last_op; /* opcode of the last client frame, for the log */
    uint64_t slow;    /* number of slow steps so far */

    int64_t began_us; /* start time of the current section */
    /* a recent baseline of wall time and CPU time */
    int64_t base_us, base_cpu_us;
    /* wall time of the sections completed since the baseline */
    int64_t since_us;
};

void slow_steps_begin_section(struct step_timer *steps, const char *what,
                              int64_t now_us);
/* Ends the current section, logs it if it was slow, and starts the next one.
 * Returns the current monotonic time in microseconds. */
int64_t slow_steps_next_section(struct step_timer *steps);

#endif
