/* Declares the ensemble membership functions that commands in other files
 * use. */
#ifndef CORRAL_TOOLS_CORRAL_ENSEMBLE_MEMBERS_H
#define CORRAL_TOOLS_CORRAL_ENSEMBLE_MEMBERS_H

#include "base/buf.h"
#include "tools/corral/cli.h"

/* Lists the servers of the ensemble. Implements "server list", and "member
 * list" without a path. */
int cli_members_list(struct cli *cli, const struct cli_args *args);
/* Returns true if two servers in the joining list have the same number. */
bool cli_reconfig_has_duplicate_id(const char *joining);
/* Appends to why the reason that the servers rejected a reconfig with this
 * code. The reply contains no explanation, so the request is validated with the
 * same parser that the servers use. Appends nothing if the code does not
 * indicate an invalid request. */
void cli_reconfig_explain(const struct corral_reconfig *change, int code,
                          struct buf *why);

#endif
