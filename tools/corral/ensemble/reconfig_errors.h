/* Declares the checks that explain an invalid reconfig request. */
#ifndef CORRAL_TOOLS_CORRAL_ENSEMBLE_RECONFIG_ERRORS_H
#define CORRAL_TOOLS_CORRAL_ENSEMBLE_RECONFIG_ERRORS_H

#include <corral/corral.h>

#include "base/buf.h"

/* Returns true if two servers in the joining list have the same number. */
bool cli_reconfig_has_duplicate_id(const char *joining);
/* Appends to why the reason that the servers rejected a reconfig with this
 * code. The reply contains no explanation, so the request is validated with the
 * same parser that the servers use. Appends nothing if the code does not
 * indicate an invalid request. */
void cli_reconfig_explain(const struct corral_reconfig *change, int code,
                          struct buf *why);

#endif
