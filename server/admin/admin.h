/* Declares the state that admin/ keeps between commands. The event loop owns
 * this state and initializes it to zero. */
#ifndef CORRAL_SERVER_ADMIN_ADMIN_H
#define CORRAL_SERVER_ADMIN_ADMIN_H

#include <stdint.h>

#include "base/histogram.h"

struct loop;
struct admin_job;

/* Histogram snapshots from which recent percentiles are computed. They cover
 * the last one to two minutes, or the whole interval if the metrics were not
 * requested for longer than that. */
struct admin_times {
    struct histogram older, newer, recent;
};
enum admin_times_kind {
    TIMES_READS,
    TIMES_WRITES,
    TIMES_COMMITS,
    TIMES_SYNCS,
    TIMES_COUNT
};

struct admin_state {
    /* the stmk trace mask, XORed with its default */
    uint64_t trace_mask_flipped;
    const struct admin_job *dump; /* the dump in progress, or NULL */
    /* No dump may start before this time, so that client requests can catch
     * up. */
    int64_t dump_again_ms;
    struct admin_times times[TIMES_COUNT];
    int64_t times_copied_ms;
};
struct admin_state *loop_admin_state(struct loop *loop);

#endif
