/* Builds the environment of a command that corral runs. */
#ifndef CORRAL_TOOLS_CORRAL_RECIPES_ENVIRONMENT_H
#define CORRAL_TOOLS_CORRAL_RECIPES_ENVIRONMENT_H

#include "tools/corral/recipes/supervisor.h"

/* Returns the NULL-terminated environment for a job. Unless cli is NULL, the
 * result also contains the connection settings that came from options, so that
 * a corral in the job connects in the same way. That corral reads the other
 * settings from the inherited variables and the configuration file. The caller
 * must pass the result to job_environment_free(). */
char **job_environment_create(const struct cli *cli,
                              const struct job_options *options);

/* Wipes the environment, which may contain credentials, and frees it. */
void job_environment_free(char **env);

#endif
