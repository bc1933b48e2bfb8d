/* The graceful shutdown that loop_request_stop() starts. */
#ifndef CORRAL_SERVER_SHUTDOWN_H
#define CORRAL_SERVER_SHUTDOWN_H

#include <stdbool.h>
#include <stdint.h>

struct loop;

/* The progress of a shutdown. Each time is monotonic, and is 0 until its phase
 * begins. */
struct shutdown_state {
    int64_t started_ms, handing_over_since_ms;
    bool stopping;
};

static inline bool shutdown_has_begun(const struct shutdown_state *shutdown)
{
    return shutdown->started_ms != 0;
}

/* Continues a shutdown that has begun. Call this at the end of each wake-up. */
void shutdown_advance(struct loop *loop);

#endif
