/* What "corral status" asks the servers of an ensemble and shows. */
#ifndef CORRAL_TOOLS_CORRAL_ENSEMBLE_STATUS_H
#define CORRAL_TOOLS_CORRAL_ENSEMBLE_STATUS_H

#include "tools/corral/cli.h"

/* Exit status: CLI_OK when all servers are well, CLI_FAILED when some are not,
 * CLI_UNREACHABLE when the ensemble does not serve. */
int status_show(struct cli *cli);

#endif
