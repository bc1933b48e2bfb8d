/* Diagnoses an ensemble in which some servers run ZooKeeper and others run
 * Corral. This module performs no I/O. */
#ifndef CORRAL_ADMIN_HEALTH_REPLACEMENT_H
#define CORRAL_ADMIN_HEALTH_REPLACEMENT_H

#include "admin/health/servers.h"

enum replacement_stage replacement_find_stage(const struct servers *servers);
/* Returns true if the operator must leave this waiting server alone, because
 * the network is not at fault and no further server may be replaced. */
bool replacement_is_suspended(const struct servers *servers,
                              const struct server_state *state);
/* The rule that adds the findings of a replacement. */
void replacement_check(const struct servers *servers,
                       struct server_state *state);

#endif
