/* Decides whether a command runs as the operator, and finds the operator socket
 * of a server on this machine.
 *
 * While cli->operator_link is set, cli->hosts is the address of that server,
 * and admin/operator_link.h routes the connections. */
#ifndef CORRAL_TOOLS_CORRAL_OPERATOR_H
#define CORRAL_TOOLS_CORRAL_OPERATOR_H

#include "tools/corral/cli.h"

/* Switches to the operator socket if the user has requested it, or if the
 * command has the flag CLI_ADMIN and the user has specified neither servers nor
 * credentials. flags are the command's flags, or 0 for the shell. Waits up to
 * wait_ms for a requested socket to appear. Call this function after
 * cli_settings_apply(). Reports any error and returns the exit status. */
int cli_operator_begin(struct cli *cli, int flags, int wait_ms);
/* Closes the operator's sessions, and restores the servers and the session that
 * were in use before. Does nothing if the socket is not in use. */
void cli_operator_end(struct cli *cli);

#endif
