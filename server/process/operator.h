/* A user who can read the data directory controls this server anyway. So each
 * start leaves a superuser's credentials there, which `corral --auth-file`
 * takes: operators need no password of their own. */
#ifndef CORRAL_SERVER_PROCESS_OPERATOR_H
#define CORRAL_SERVER_PROCESS_OPERATOR_H

#include "base/buf.h"

#define OPERATOR_FILE "operator.auth"

/* Writes a new random password; appends "super:PASSWORD". Without a file (that
 * was logged) it appends nothing. */
void operator_password(const char *data_dir, struct buf *out);

#endif
