/* Keeps passwords off plaintext connections that the user has not chosen. */
#ifndef CORRAL_TOOLS_CORRAL_PASSWORDS_H
#define CORRAL_TOOLS_CORRAL_PASSWORDS_H

#include "tools/config_file.h"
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

/* The servers to which a command forwards the passwords of its clients.
 * Initialize cli and hosts, and set the other members to zero. */
struct cli_forwarding {
    const struct cli *cli;
    const char *hosts;
    const char *refusal; /* the cached result for the operator's password */
    int64_t expires_ms;
};
/* Returns why a client's credentials must not be forwarded, or NULL. arg is a
 * struct cli_forwarding. For the operator's password, the function queries the
 * hosts and blocks, at most once a minute. */
const char *cli_forwarding_refusal(void *arg, struct slice credentials);

#endif
