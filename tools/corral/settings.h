/* Reads connection settings from the per-user configuration file. The command
 * line and the environment take precedence over the file.
 *
 * The file's credentials and TLS settings apply only to the servers that the
 * file names, so that "corral -s OTHER" never sends them to another server. */
#ifndef CORRAL_TOOLS_CORRAL_SETTINGS_H
#define CORRAL_TOOLS_CORRAL_SETTINGS_H

#include "tools/config_file.h"
#include "tools/corral/cli.h"

/* The variable in which a guard tells its command the addresses of its proxy.
 */
#define CLI_GUARD_VARIABLE "CORRAL_GUARD_SERVERS"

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
/* Checks that credentials of this scheme may be sent. A password is refused if
 * the file asks for TLS but does not apply, because the user may only have
 * spelled a server differently. Reports any error and returns the exit status.
 */
int cli_check_password(const struct cli *cli, const char *scheme);
/* Applies cli_check_password() to the credentials that a command will send to
 * hosts. hosts is NULL if the command chooses its own servers. */
int cli_check_passwords(const struct cli *cli, const char *hosts);
/* Returns why a new session on hosts must not receive the credentials, or NULL.
 * Any thread may call this function, which may query the hosts and block. */
const char *cli_session_refusal(const struct cli *cli, const char *hosts);
/* Frees the settings. cli->hosts may point into them. */
void cli_settings_free(struct cli *cli);

#endif
