/* Runs the web console and the HTTP API as a standalone gateway to any
 * ensemble. */
#ifndef CORRAL_TOOLS_CORRAL_ENSEMBLE_WEB_H
#define CORRAL_TOOLS_CORRAL_ENSEMBLE_WEB_H

#include "tools/corral/cli.h"

/* Serves HTTP until a termination signal arrives, and returns the exit status.
 * listen is "ADDRESS:PORT", or NULL for the default. names is passed on to
 * http_settings. words holds "NAME=HOSTS" for each ensemble; if there are none,
 * cli->hosts is used. */
int cli_serve_web(struct cli *cli, const char *listen, const char *names,
                  char *const *words, int given);

#endif
