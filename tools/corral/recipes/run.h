/* Runs one command for as long as a resource, such as a lock, is held. */
#ifndef CORRAL_TOOLS_CORRAL_RECIPES_RUN_H
#define CORRAL_TOOLS_CORRAL_RECIPES_RUN_H

#include "tools/corral/recipes/supervisor.h"

/* Describes the resource that must remain held while the command runs. */
struct cli_holding {
    const char *name; /* names the resource in messages, such as "lock" */
    bool (*held)(const void *arg);
    const void *arg;
    bool revocable; /* CORRAL_REVOKED stops the command */
    /* If not NULL, receives true if the command ran without a loss. */
    bool *completed;
};

/* Runs the command under the session of cli->client. Returns the command's exit
 * status, CLI_LOST, or the status of job_start(). The caller may release the
 * resource afterward. Sets cli->signal if a signal stopped the command. */
int cli_run_while_held(struct cli *cli, const struct cli_holding *holding,
                       const struct job_options *options);

#endif
