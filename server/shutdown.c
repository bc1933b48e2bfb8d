/* Implements the graceful shutdown of the event loop. */
#include "server/shutdown.h"

#include "base/clock.h"
#include "replica/inspect.h"
#include "server/loop_input.h"
#include "server/loop_internal.h"
#include "server/peers/peers.h"
#include "server/process/notify.h"
#include "server/web.h"

/* Shutdown time limits for closing the HTTP API's sessions and then for handing
 * over leadership. If the handover takes longer, the other servers elect a
 * leader after their timeout. */
#define CLOSE_SESSIONS_MS_MAX 500
#define HAND_OVER_MS_MAX 1000

/* Makes the replica resign during a shutdown, once the HTTP API's sessions are
 * closed or their time limit has passed. */
static void start_handover(struct loop *loop)
{
    struct replica_input input = {.type = REPLICA_RESIGN};
    int64_t now_ms = clock_monotonic_ms();

    if (web_has_sessions(loop->web) &&
        now_ms - loop->shutdown.started_ms <= CLOSE_SESSIONS_MS_MAX) {
        return;
    }
    if (loop->peers == NULL) {
        loop->shutdown.stopping = true; /* there is no server to hand over to */
        return;
    }
    loop_input(loop, &input);
    loop->shutdown.handing_over_since_ms = now_ms;
}

/* Stops the loop once the handover is complete or has timed out. A leader
 * resigns when its learners have its entire log, and the RESIGN message must
 * reach them before the process exits. Other servers can stop immediately. */
static void stop_if_handed_over(struct loop *loop)
{
    struct inspect_server server;
    int64_t took_ms =
        clock_monotonic_ms() - loop->shutdown.handing_over_since_ms;

    inspect_server(loop->replica, &server);
    if (took_ms > HAND_OVER_MS_MAX ||
        (server.role != ZAB_LEADING && !net_peer_is_closing(loop->peers))) {
        loop->shutdown.stopping = true;
    }
}

void shutdown_advance(struct loop *loop)
{
    if (loop->shutdown.handing_over_since_ms != 0) {
        stop_if_handed_over(loop);
    } else if (loop->shutdown.started_ms != 0) {
        start_handover(loop);
    }
}

void loop_request_stop(struct loop *loop)
{
    notify("STOPPING=1\nSTATUS=stopping");
    if (loop->shutdown.started_ms != 0) {
        loop->shutdown.stopping = true; /* a second request stops immediately */
        return;
    }
    loop->shutdown.started_ms = clock_monotonic_ms();
    web_close_sessions(loop->web);
    start_handover(loop);
}
