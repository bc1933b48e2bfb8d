/* Messages of libevent and of the replica go into our log. */
#ifndef CORRAL_SERVER_LOG_EVENT_LOG_H
#define CORRAL_SERVER_LOG_EVENT_LOG_H

#include "replica/replica.h"

void event_log_install(void); /* before any other call of libevent */
void event_log_effect(const struct replica_effect *e); /* REPLICA_LOG */
/* What kind of input a step took, for the log. */
const char *event_log_input_name(enum replica_input_type type);

#endif
