/* Drains the client connections before the server stops, so that no client sees
 * a failure for a write that was applied.
 *
 * After REPLICA_DRAIN, the server refuses handshakes, and new requests stay in
 * the inboxes. The connections remain open and pings are answered, so the
 * clients do not notice the leadership transfer that may follow. The HTTP API's
 * connections are exempt, because the HTTP API must still close its sessions.
 * REPLICA_DISCONNECT_CLIENTS then closes all connections. */
#ifndef CORRAL_REPLICA_CLIENTS_DRAIN_H
#define CORRAL_REPLICA_CLIENTS_DRAIN_H

#include "replica/clients/conns.h"

enum drain_phase {
    DRAIN_NONE,
    DRAIN_HOLDING, /* No further request is started. */
    /* The connections are closed when the current transaction has been applied.
     * No other transaction is applied in the meantime. */
    DRAIN_DISCONNECTING,
};

void drain_begin(struct replica *r);
/* Holds or refuses a frame during a drain, and sets *outcome. Returns false if
 * the frame must be processed as usual. */
bool drain_intercept_frame(struct replica *r, struct conn *conn,
                           enum frame_outcome *outcome);
/* Closes all connections, unless a transaction is partially applied. Called at
 * the end of each step in DRAIN_DISCONNECTING. */
void drain_disconnect(struct replica *r);

#endif
