/* Reads connection settings from the per-user configuration file. The command
 * line and the environment take precedence over the file.
 *
 * The file's credentials and TLS settings apply only to the servers that the
 * file names, so that "corral -s OTHER" never sends them to another server. */
#ifndef CORRAL_TOOLS_CORRAL_SETTINGS_H
#define CORRAL_TOOLS_CORRAL_SETTINGS_H

#include "tools/corral/cli.h"

/* Describes how a command uses the connection settings. */
enum cli_settings_use {
    CLI_SETTINGS_ALL,
    /* The command connects on behalf of other programs or users, who must not
     * gain the credentials in the file. */
    CLI_SETTINGS_NO_CREDENTIALS,
    /* The command's arguments name the servers, so the file does not apply. */
    CLI_SETTINGS_NONE
};

/* Reads the file and fills in the settings that have not been specified. Call
 * this function after parsing the options. In the shell, only the first call
 * reads the file, and later calls fail if the settings in effect are not
 * permitted for this use. Reports any error and returns the exit status. */
int cli_settings_apply(struct cli *cli, enum cli_settings_use use);
/* Frees the settings. cli->hosts may point into them. */
void cli_settings_free(struct cli *cli);

#endif
