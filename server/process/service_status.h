/* Reports this server's role to the service manager (notify.h), and when it is
 * ready. The loop's thread. */
#ifndef CORRAL_SERVER_PROCESS_SERVICE_STATUS_H
#define CORRAL_SERVER_PROCESS_SERVICE_STATUS_H

#include <stdbool.h>
#include <stdint.h>

#include "server/process/waiting.h"

struct net_peer;
struct replica;

/* Begins zeroed. */
struct service_status {
    bool ready;
    int64_t looked_ms;
    int64_t waits_since_ms;       /* for other servers; 0: it does not */
    char text[WAITING_SIZE + 40]; /* as last reported */
};

/* To be called each tick. Ready is a server that serves, or that has found no
 * leader for some seconds: the first servers of an ensemble wait for the last,
 * which may be started only when these are. migrates: it follows ZooKeeper's
 * ensemble. */
void service_status_update(struct service_status *known,
                           const struct replica *replica,
                           const struct net_peer *peers, bool migrates,
                           int64_t now_ms);
/* Around a reload. */
void service_status_reloading(const struct service_status *known);
void service_status_reloaded(const struct service_status *known);

#endif
