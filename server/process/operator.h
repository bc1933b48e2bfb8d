/* Provides operator credentials. Each start writes superuser credentials to the
 * data directory for use with `corral --auth-file`, so that operators need no
 * password of their own. This is safe because a user who can read the data
 * directory already controls the server. */
#ifndef CORRAL_SERVER_PROCESS_OPERATOR_H
#define CORRAL_SERVER_PROCESS_OPERATOR_H

#include "base/buf.h"

#define OPERATOR_FILE "operator.auth"

/* Generates a random password, writes it to OPERATOR_FILE and appends
 * "super:PASSWORD" to out. If the file cannot be written, logs a warning and
 * appends nothing. */
void operator_create_password(const char *data_dir, struct buf *out);
/* Appends the URL fragment with which the web console logs in as the operator.
 * Appends nothing if OPERATOR_FILE cannot be read. */
void operator_append_login_fragment(const char *data_dir, struct buf *url);

#endif
