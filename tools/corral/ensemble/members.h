/* Commands for the members of an ensemble. */
#ifndef CORRAL_TOOLS_CORRAL_ENSEMBLE_MEMBERS_H
#define CORRAL_TOOLS_CORRAL_ENSEMBLE_MEMBERS_H

#include "base/buf.h"
#include "tools/corral/cli.h"

/* "member list" without a path. */
int cli_members_list(struct cli *cli, const struct cli_args *args);
/* Do two servers of a list to add have one number? */
bool cli_reconfig_doubled(const char *joining);
/* What the servers refuse in a reconfig that they answered with this code:
 * their answer has no text, but they read it by the same functions. Appends
 * nothing where it is not the reason. */
void cli_reconfig_explain(const struct corral_reconfig *change, int code,
                          struct buf *why);

#endif
