/* Runs the web console and the HTTP API as a standalone gateway to any
 * ensemble. */
#ifndef CORRAL_TOOLS_CORRAL_ENSEMBLE_WEB_H
#define CORRAL_TOOLS_CORRAL_ENSEMBLE_WEB_H

#include "tools/corral/cli.h"

struct http_settings;

/* Parses a listen address such as "127.0.0.1:8080", "[::1]:8080", ":8080" (all
 * addresses) or "8080" into settings. text provides the storage for the
 * address. */
bool cli_parse_listen(const char *listen, char text[64],
                      struct http_settings *settings);

/* Serves HTTP until a termination signal arrives, and returns the exit status.
 * listen is "ADDRESS:PORT", or NULL for the default. names is passed on to
 * http_settings. words holds "NAME=HOSTS" for each ensemble; if there are none,
 * cli->hosts is used. */
int cli_serve_web(struct cli *cli, const char *listen, const char *names,
                  char *const *words, int given);

#endif
