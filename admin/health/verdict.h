/* Decides and describes the state of the ensemble as a whole. This module
 * performs no I/O. */
#ifndef CORRAL_ADMIN_HEALTH_VERDICT_H
#define CORRAL_ADMIN_HEALTH_VERDICT_H

#include "admin/health/servers.h"

/* Returns the verdict that follows from the facts and findings in servers. */
struct verdict verdict_decide(const struct servers *servers);
/* Returns the stable name of a state, such as "degraded". */
const char *verdict_state_name(enum verdict_state state);

#endif
