/* Declares the implementation of "corral status". */
#ifndef CORRAL_TOOLS_CORRAL_ENSEMBLE_STATUS_H
#define CORRAL_TOOLS_CORRAL_ENSEMBLE_STATUS_H

#include "tools/corral/cli.h"

/* Queries all servers and prints their status. Returns CLI_OK if all are
 * healthy, CLI_FAILED if some are not, and CLI_UNREACHABLE if the ensemble is
 * unavailable. With --wait, first waits until all servers are healthy, and
 * returns CLI_TIMED_OUT if they are not healthy in time. */
int status_show(struct cli *cli, const struct cli_args *args);

#endif
