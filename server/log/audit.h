/* The audit log, which has one line for each change that a client requested and
 * for each start and stop of the server. The lines go to the server log or to a
 * separate file. A dedicated thread writes that file, so that a slow or full
 * disk does not delay requests. */
#ifndef CORRAL_SERVER_LOG_AUDIT_H
#define CORRAL_SERVER_LOG_AUDIT_H

#include <stdint.h>

#include "base/slice.h"

/* Starts the audit log. Call this function once, after log_writer_start(), if
 * audit.enable is set. If file is NULL, the records go to the server log.
 * Returns 0, or -1 with errno set if the file cannot be opened. */
int audit_start(const char *file);
/* Returns the name of the user that runs this process, which identifies the
 * server in audit records. The slice's ptr is NULL if auditing is disabled. */
struct slice audit_user(void);
/* Writes an audit record. fields must already be escaped. The timestamp and the
 * newline are added here. */
void audit_write_record(struct slice fields);
/* Writes a record for one of the server's own operations, such as
 * "serverStart". Does nothing if auditing is disabled. */
void audit_write_server_event(const char *operation, const char *result);
void audit_reopen(void);
void audit_flush(void);          /* call before the process exits */
uint64_t audit_lost_count(void); /* counts the lines missing from the file */

#endif
