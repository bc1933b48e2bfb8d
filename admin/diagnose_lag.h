/* The part of diagnose_ensemble() that concerns replication lag. */
#ifndef CORRAL_ADMIN_DIAGNOSE_LAG_H
#define CORRAL_ADMIN_DIAGNOSE_LAG_H

#include "admin/diagnose.h"

/* Sets the fields lag, lag_ms and lagging. leader may be NULL. */
void diagnose_measure_lag(struct server_state *state,
                          const struct server_state *leader,
                          const struct server_state *states, size_t count);
/* Records the lag as the server's problem. */
void diagnose_report_lag(struct server_state *state, bool serving);

#endif
