/* Implements "corral cert revoke". */
#ifndef CORRAL_TOOLS_CORRAL_CERT_REVOKE_H
#define CORRAL_TOOLS_CORRAL_CERT_REVOKE_H

#include "tools/corral/cert/directory.h"

/* Revokes the keys that the arguments name. The CA's certificate must have been
 * loaded. Reports errors, and returns an exit status. */
int cert_revoke(struct cert_directory *directory, const struct cli_args *args);

#endif
