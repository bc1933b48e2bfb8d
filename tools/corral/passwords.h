/* Keeps passwords off plaintext connections that the user has not chosen. */
#ifndef CORRAL_TOOLS_CORRAL_PASSWORDS_H
#define CORRAL_TOOLS_CORRAL_PASSWORDS_H

#include "admin/config_file.h"
#include "client-lib/net/hosts.h"
#include "tools/corral/cli.h"

/* The variable in which a guard tells its command the addresses of its proxy.
 */
#define CLI_GUARD_VARIABLE "CORRAL_GUARD_SERVERS"

/* Checks that credentials may be sent to cli->hosts. A password is refused if
 * the file asks for TLS but does not apply, because the user may only have
 * spelled a server differently. The operator's password is also refused if a
 * server offers TLS. Reports any error and returns the exit status. */
int cli_check_password(const struct cli *cli, const char *scheme,
                       const char *credentials);
/* Applies the file's rule to the credentials that a command will send to
 * hosts. hosts is NULL if the command chooses its own servers. */
int cli_check_passwords(const struct cli *cli, const char *hosts);
/* Returns why a new session on hosts must not receive the credentials, or NULL.
 * Any thread may call this function, which may query the hosts and block. */
const char *cli_session_refusal(const struct cli *cli, const char *hosts);

/* Returns why a relay must not send the credentials to hosts, or NULL. A relay
 * does not use the client library, which checks each connection, so it sends
 * the operator's password in plaintext only to its own machine. Does not block.
 */
const char *cli_relay_refusal(const struct cli *cli, const struct hosts *hosts,
                              struct slice credentials);

#endif
