/* The rules, which turn the servers' states into findings. A rule only adds
 * findings to one server, never reads a message, and performs no I/O. */
#ifndef CORRAL_ADMIN_HEALTH_RULES_H
#define CORRAL_ADMIN_HEALTH_RULES_H

#include "admin/health/servers.h"

/* Applies every rule to every server. The facts in servers must be set. */
void rules_apply(struct servers *servers);
/* Returns true if any server has a problem. */
bool rules_found_problem(const struct servers *servers);
/* Returns true if the server runs standalone although other servers form an
 * ensemble. Its clients then see a different data tree. */
bool rules_is_stray_standalone(const struct servers *servers,
                               const struct server_state *state);

#endif
