/* Asks all servers of the ensemble how they are, or for a report, for commands
 * that show what each server alone knows. */
#ifndef CORRAL_TOOLS_CORRAL_ENSEMBLE_REPORTS_H
#define CORRAL_TOOLS_CORRAL_ENSEMBLE_REPORTS_H

#include "client-lib/admin/forget.h"
#include "client-lib/admin/reports.h"
#include "client-lib/admin/servers.h"
#include "tools/corral/cli.h"

/* These ask with the options and credentials of this run. query may be NULL.
 * CLI_USAGE: reported, and there is nothing to finish. */
int cli_servers_ask(struct cli *cli, struct servers *servers);
int cli_reports_ask(struct cli *cli, enum zk_op op, const char *query,
                    struct reports *reports);
int cli_forget_everywhere(struct cli *cli, const struct forget_request *request,
                          struct reports *reports);
/* Connects to other hosts than those of this run. Close it in any case. */
bool cli_server_open(struct cli *cli, const char *hosts,
                     struct server_client *opened);
/* Names the servers without an answer on stderr. Gives the exit status: CLI_OK
 * if all have answered, CLI_FAILED if some have. what: the command. */
int cli_reports_status(const struct cli *cli, const char *what,
                       const struct reports *reports);

#endif
