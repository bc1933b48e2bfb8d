/* The console and the HTTP API for any ensemble. */
#ifndef CORRAL_TOOLS_CORRAL_ENSEMBLE_WEB_H
#define CORRAL_TOOLS_CORRAL_ENSEMBLE_WEB_H

#include "tools/corral/cli.h"

/* Serves them until a signal asks to end. listen: "ADDRESS:PORT", or NULL.
 * names: as http_settings has them.
 * words: "NAME=HOSTS" for each ensemble; none: cli->hosts. Gives the exit
 * status. */
int cli_web(struct cli *cli, const char *listen, const char *names,
            char *const *words, int given);

#endif
