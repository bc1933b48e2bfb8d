/* The rules that explain why a server does not reply or does not serve clients.
 * If several causes fit, their order in findings.def selects one. */
#ifndef CORRAL_ADMIN_HEALTH_CAUSES_H
#define CORRAL_ADMIN_HEALTH_CAUSES_H

#include "admin/health/servers.h"

void causes_check_reply(const struct servers *servers,
                        struct server_state *state);
void causes_check_wait(const struct servers *servers,
                       struct server_state *state);
/* Finds the configuration mistakes that would look like network faults. */
void causes_check_handshakes(const struct servers *servers,
                             struct server_state *state);
/* Warns about a refused protocol version that no server's cause explains. The
 * refused server may not have been queried, or may follow a leader whose
 * release is between the two. */
void causes_check_refused_version(const struct servers *servers,
                                  struct server_state *state);
/* Returns the server with the longest revocation list, which is normally the
 * newest, if the list of state differs from it. Otherwise returns NULL. */
const struct server_state *
causes_find_other_revocation_list(const struct servers *servers,
                                  const struct server_state *state);

#endif
