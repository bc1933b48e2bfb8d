/* Finds out whether another member of the ensemble is running and what data it
 * has, for callers that have no links to the other servers. */
#ifndef CORRAL_SERVER_MAINTENANCE_OTHER_SERVER_H
#define CORRAL_SERVER_MAINTENANCE_OTHER_SERVER_H

#include "admin/health/state.h"
#include "proto/server_line.h"

struct config;

enum other_server_state {
    /* The election port accepts no connections, so the server is stopped or
     * unreachable. */
    OTHER_SERVER_ABSENT,
    /* The election port accepts connections, but the server did not report its
     * state. */
    OTHER_SERVER_UNKNOWN,
    OTHER_SERVER_IN_QUORUM,
    OTHER_SERVER_WITHOUT_QUORUM,
};

/* Queries the server with the hlth command, using this server's certificate if
 * the client port needs TLS. line->id must be set. Sets *state if the server
 * has reported its state. Blocks for up to a few seconds. */
enum other_server_state other_server_query(const struct config *config,
                                           const struct server_line *line,
                                           struct server_state *state);

#endif
