/* Reports this server's role and readiness to the service manager through
 * notify.h. Call these functions on the event loop thread. */
#ifndef CORRAL_SERVER_PROCESS_SERVICE_STATUS_H
#define CORRAL_SERVER_PROCESS_SERVICE_STATUS_H

#include <stdbool.h>
#include <stdint.h>

#include "server/process/waiting.h"

struct net_peer;
struct replica;

/* The status that was last reported. Initialize it to zero. */
struct service_status {
    bool ready;
    int64_t updated_ms;
    int64_t waits_since_ms; /* when the wait for other servers began, or 0 */
    char text[WAITING_SIZE + 40]; /* the last STATUS text sent */
};

/* Reports any change of status. Call this function on every tick. migrates is
 * true while the server follows a ZooKeeper ensemble.
 *
 * A server is ready once it serves or has found no leader for a few seconds.
 * The second case prevents a deadlock when the remaining servers of an ensemble
 * are started only after the first ones are ready. */
void service_status_update(struct service_status *known,
                           const struct replica *replica,
                           const struct net_peer *peers, bool migrates,
                           int64_t now_ms);
/* These functions report the start and the end of a configuration reload. */
void service_status_reloading(const struct service_status *known);
void service_status_reloaded(const struct service_status *known);

#endif
