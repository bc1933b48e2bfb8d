/* The graceful shutdown that loop_request_stop() starts. The event loop keeps
 * running while the shutdown passes through the phases below. Each phase has a
 * time limit, and takes no time if it has nothing to wait for. */
#ifndef CORRAL_SERVER_LOOP_SHUTDOWN_H
#define CORRAL_SERVER_LOOP_SHUTDOWN_H

#include <stdbool.h>
#include <stdint.h>

struct loop;

enum shutdown_phase {
    SHUTDOWN_NONE,
    /* The requests in progress are answered, and no others are started
     * (replica/clients/drain.h). */
    SHUTDOWN_DRAIN,
    /* The HTTP API closes its sessions, which cannot move to another server. */
    SHUTDOWN_CLOSE_SESSIONS,
    /* A leader transfers leadership. Its clients stay connected, so that they
     * do not reach the other servers while those have no leader. */
    SHUTDOWN_HAND_OVER,
    /* The clients read their last replies and close their connections. */
    SHUTDOWN_DISCONNECT,
};

struct shutdown_state {
    enum shutdown_phase phase;
    int64_t deadline_ms; /* the monotonic time at which the phase must end */
    bool stopping;       /* the loop exits after the current wake-up */
};

static inline bool shutdown_has_begun(const struct shutdown_state *shutdown)
{
    return shutdown->phase != SHUTDOWN_NONE;
}

/* Continues a shutdown that has begun. Call this at the end of each wake-up. */
void shutdown_advance(struct loop *loop);

#endif
