/* The audit log: a line for each change that a client asked for, and for the
 * start and end of the server. Lines go to a file with a thread of its own, so
 * that a slow or full disk delays no request, or to the log. */
#ifndef CORRAL_SERVER_LOG_AUDIT_H
#define CORRAL_SERVER_LOG_AUDIT_H

#include <stdint.h>

#include "base/slice.h"

/* Once, when audit.enable is set, after log_writer_start(). file: NULL for the
 * log. 0, or -1 and errno when the file cannot be opened. */
int audit_start(const char *file);
/* The user of this process, as whom the server is named in lines. Absent: there
 * is no audit log. */
struct slice audit_user(void);
/* A line's fields, escaped, without time and newline. */
void audit_put(struct slice fields);
/* The server's own: "serverStart" and so on. Nothing without an audit log. */
void audit_server(const char *operation, const char *result);
void audit_reopen(void);
void audit_flush(void);    /* before the process ends */
uint64_t audit_lost(void); /* lines that are missing in the file */

#endif
