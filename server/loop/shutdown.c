/* Implements the graceful shutdown of the event loop. */
#include "server/loop/shutdown.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "replica/inspect.h"
#include "server/clients/clients.h"
#include "server/loop/loop_internal.h"
#include "server/loop_input.h"
#include "server/peers/peers.h"
#include "server/process/notify.h"
#include "server/web/web.h"

/* The time limits of the phases. Their sum must stay well below 10 seconds,
 * after which Docker kills a container. If the handover times out, the other
 * servers elect a leader after their own timeout. */
static const int64_t phase_ms_max[] = {
    [SHUTDOWN_DRAIN] = 3000,
    [SHUTDOWN_CLOSE_SESSIONS] = 500,
    [SHUTDOWN_HAND_OVER] = 1000,
    [SHUTDOWN_DISCONNECT] = 2000,
};

static void tell_replica(struct loop *loop, enum replica_input_type type)
{
    loop_input(loop, &(struct replica_input){.type = type});
}

static void begin_phase(struct loop *loop, enum shutdown_phase phase)
{
    loop->shutdown.phase = phase;
    loop->shutdown.deadline_ms = clock_monotonic_ms() + phase_ms_max[phase];
    switch (phase) {
        case SHUTDOWN_DRAIN:
            web_refuse_calls(loop->web);
            tell_replica(loop, REPLICA_DRAIN);
            break;
        case SHUTDOWN_CLOSE_SESSIONS:
            web_close_sessions(loop->web);
            break;
        case SHUTDOWN_HAND_OVER:
            if (loop->peers != NULL) {
                tell_replica(loop, REPLICA_RESIGN);
            }
            break;
        case SHUTDOWN_DISCONNECT:
            net_client_stop_listening(loop->clients);
            tell_replica(loop, REPLICA_DISCONNECT_CLIENTS);
            break;
        case SHUTDOWN_NONE:
            UNREACHABLE();
    }
}

/* A call of the HTTP API can be between two of its requests. */
static bool is_drained(const struct loop *loop)
{
    struct inspect_server server;

    inspect_server(loop->replica, &server);
    return !(server.serving && web_is_writing(loop->web)) &&
           replica_is_drained(loop->replica);
}

/* A leader resigns when its learners have its entire log, and the RESIGN
 * message must reach them before the process exits. */
static bool has_handed_over(const struct loop *loop)
{
    struct inspect_server server;

    inspect_server(loop->replica, &server);
    return loop->peers == NULL ||
           (server.role != ZAB_LEADING && !net_peer_is_closing(loop->peers));
}

static bool phase_is_complete(const struct loop *loop)
{
    switch (loop->shutdown.phase) {
        case SHUTDOWN_DRAIN:
            return is_drained(loop);
        case SHUTDOWN_CLOSE_SESSIONS:
            return !web_has_sessions(loop->web);
        case SHUTDOWN_HAND_OVER:
            return has_handed_over(loop);
        case SHUTDOWN_DISCONNECT:
            return !replica_is_disconnecting(loop->replica) &&
                   !net_client_is_closing(loop->clients);
        case SHUTDOWN_NONE:
            break;
    }
    UNREACHABLE();
}

void shutdown_advance(struct loop *loop)
{
    struct shutdown_state *shutdown = &loop->shutdown;

    while (shutdown_has_begun(shutdown) && !shutdown->stopping) {
        if (!phase_is_complete(loop)) {
            if (clock_monotonic_ms() < shutdown->deadline_ms) {
                return;
            }
            if (shutdown->phase == SHUTDOWN_DRAIN) {
                log_event(LOG_WARN, "drain_timed_out",
                          "waited_ms=%d reason=\"requests are still in "
                          "progress, and their clients may see a connection "
                          "loss\"",
                          (int)phase_ms_max[SHUTDOWN_DRAIN]);
            }
        }
        if (shutdown->phase == SHUTDOWN_DISCONNECT) {
            shutdown->stopping = true;
        } else {
            begin_phase(loop, shutdown->phase + 1);
            loop_run_effects(loop);
        }
    }
}

void loop_request_stop(struct loop *loop)
{
    notify("STOPPING=1\nSTATUS=stopping");
    if (shutdown_has_begun(&loop->shutdown)) {
        loop->shutdown.stopping = true; /* a second request stops immediately */
    } else {
        begin_phase(loop, SHUTDOWN_DRAIN);
    }
}
