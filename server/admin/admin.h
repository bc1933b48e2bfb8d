/* Declares the state that admin/ keeps between commands. The event loop owns
 * this state and initializes it to zero. */
#ifndef CORRAL_SERVER_ADMIN_ADMIN_H
#define CORRAL_SERVER_ADMIN_ADMIN_H

#include <stdint.h>

#include "base/histogram.h"

struct loop;
struct admin_job;

/* Snapshots of a latency histogram, from which recent percentiles are computed.
 * "Recent" means the last one to two minutes, or longer if nobody has requested
 * the metrics in that time. */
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
    /* The trace mask that the stmk command sets. It is stored XORed with the
     * default mask, so that 0 means the default. */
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
