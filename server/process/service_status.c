/* Reports this server's role and readiness to the service manager. */
#include "server/process/service_status.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "proto/server_id.h"
#include "replica/inspect.h"
#include "server/process/notify.h"

#define UPDATE_INTERVAL_MS 500
/* How long a server waits for a leader before it reports readiness anyway. An
 * election among running servers takes less time. */
#define WAIT_MS 3000

static void format_status(const struct inspect_server *server, const char *why,
                          bool migrates, char *text, size_t size)
{
    if (migrates) {
        (void)snprintf(text, size, "migrating from ZooKeeper: %s",
                       server->serving ? "replicating from its leader"
                                       : zab_phase_text(server->phase));
    } else if (server->corrupt) {
        (void)snprintf(text, size, "not serving: the data is corrupt");
    } else if (!server->serving) {
        (void)snprintf(text, size, "%s%s",
                       server->read_only ? "read-only, waiting: " : "waiting: ",
                       why[0] != '\0' ? why : zab_phase_text(server->phase));
    } else if (server->standalone) {
        (void)snprintf(text, size, "standalone");
    } else if (server->role == ZAB_LEADING) {
        (void)snprintf(text, size, "leader");
    } else {
        (void)snprintf(text, size, "%s of server %" PRIu64,
                       server->role == ZAB_OBSERVING ? "observer" : "follower",
                       server_number(server->leader_id));
    }
}

/* Returns true if the server is waiting for other servers. A server that is
 * loading its data or receiving a snapshot is busy, not waiting. */
static bool is_waiting_for_peers(const struct inspect_server *server)
{
    return server->phase == ZAB_PHASE_ELECTION ||
           server->phase == ZAB_PHASE_DISCOVERY ||
           server->phase == ZAB_PHASE_SYNC;
}

/* Returns true if the server has loaded its data, but will not serve clients
 * until an operator adds it to the ensemble. */
static bool is_waiting_for_admission(const struct replica *replica,
                                     const struct inspect_server *server)
{
    struct wait_reason reason;

    inspect_not_serving_reason(replica, &reason);
    return reason.code == WAIT_CODE_JOIN_SYNCED ||
           reason.code == WAIT_CODE_JOIN_NOT_ADDED ||
           (reason.code == WAIT_CODE_REMOVED &&
            server->phase != ZAB_PHASE_NEW && server->phase != ZAB_PHASE_TREE &&
            server->phase != ZAB_PHASE_REPLAY);
}

void service_status_update(struct service_status *known,
                           const struct replica *replica,
                           const struct net_peer *peers, bool migrates,
                           int64_t now_ms)
{
    char why[WAITING_SIZE];
    struct inspect_server server;
    char status[sizeof(known->text)];
    char text[sizeof(status) + 32];

    if (!notify_is_enabled()) {
        return;
    }
    notify_retry_unsent();
    if (known->ready && now_ms < known->updated_ms + UPDATE_INTERVAL_MS) {
        return;
    }
    known->updated_ms = now_ms;
    inspect_server(replica, &server);
    if (!is_waiting_for_peers(&server) &&
        !is_waiting_for_admission(replica, &server)) {
        known->waits_since_ms = 0;
    } else if (known->waits_since_ms == 0) {
        known->waits_since_ms = now_ms;
    }
    if (!known->ready && (server.serving || migrates ||
                          (known->waits_since_ms != 0 &&
                           now_ms >= known->waits_since_ms + WAIT_MS))) {
        known->ready = true;
        notify("READY=1");
    }
    waiting_format_reason(replica, peers, why);
    format_status(&server, why, migrates, status, sizeof(status));
    if (strcmp(status, known->text) != 0) {
        memcpy(known->text, status, sizeof(status));
        (void)snprintf(text, sizeof(text), "STATUS=%s", status);
        notify(text);
    }
}

void service_status_reloading(const struct service_status *known)
{
    char text[80];

    (void)snprintf(text, sizeof(text), "RELOADING=1\nMONOTONIC_USEC=%" PRId64,
                   clock_monotonic_us());
    if (known->ready) {
        notify(text);
    }
}

void service_status_reloaded(const struct service_status *known)
{
    if (known->ready) {
        notify("READY=1");
    }
}
