/* Forwards the messages of libevent and of the replica to the server log. */
#ifndef CORRAL_SERVER_LOG_EVENT_LOG_H
#define CORRAL_SERVER_LOG_EVENT_LOG_H

#include "replica/replica.h"

void event_log_install(void); /* call before any libevent function */
/* Logs the message in a REPLICA_LOG effect. */
void event_log_write_effect(const struct replica_effect *e);
/* Returns the name of a replica input type, for log messages. */
const char *event_log_input_name(enum replica_input_type type);

#endif
