/* Stops a server as corrald does after SIGTERM: the server drains its clients,
 * transfers its leadership and closes its connections. The time limits are
 * random, so that any phase can be cut short. */
#include "replica/inspect.h"
#include "tests/sim/sim_internal.h"

#define PHASE_US_MAX SIM_SECOND
#define EXIT_US_MAX (2 * SIM_SECOND)

static bool phase_is_complete(const struct server *server)
{
    struct inspect_server seen;

    if (server->shutdown == SHUTDOWN_DRAINING) {
        return replica_is_drained(server->replica);
    }
    inspect_server(server->replica, &seen);
    return seen.role != ZAB_LEADING;
}

void shutdown_advance(struct sim *sim, struct server *server)
{
    static const enum replica_input_type inputs[] = {
        [SHUTDOWN_DRAINING] = REPLICA_DRAIN,
        [SHUTDOWN_RESIGNING] = REPLICA_RESIGN,
        [SHUTDOWN_DISCONNECTED] = REPLICA_DISCONNECT_CLIENTS};

    while (
        server->up && server->dying && !server->paused &&
        server->shutdown != SHUTDOWN_DISCONNECTED &&
        (sim->now_us >= server->shutdown_due_us || phase_is_complete(server))) {
        server->shutdown++;
        server->shutdown_due_us = sim->now_us;
        if (sim->options.clients_idle || prng_below(&server->prng, 4) != 0) {
            server->shutdown_due_us += prng_below(&server->prng, PHASE_US_MAX);
        }
        server_input(sim, server,
                     &(struct replica_input){.type = inputs[server->shutdown]});
    }
}

void shutdown_begin(struct sim *sim, struct server *server)
{
    if (!server->up || server->dying) {
        return;
    }
    sim_trace(sim, server->id, "! SIGTERM");
    server->dying = true;
    server->shutdown = SHUTDOWN_SIGNALED;
    server->shutdown_due_us = 0;
    sim_schedule(sim, sim->now_us + prng_below(&server->prng, EXIT_US_MAX),
                 EVENT_DIE, server->id, 0, server->incarnation);
    shutdown_advance(sim, server);
}
