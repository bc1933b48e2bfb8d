/* Declares the ensemble membership functions that commands in other files
 * use. */
#ifndef CORRAL_TOOLS_CORRAL_ENSEMBLE_MEMBERS_H
#define CORRAL_TOOLS_CORRAL_ENSEMBLE_MEMBERS_H

#include "tools/corral/cli.h"

/* Lists the servers of the ensemble. Implements "server list", and "member
 * list" without a path. */
int cli_members_list(struct cli *cli, const struct cli_args *args);

#endif
