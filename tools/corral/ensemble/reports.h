/* Requests the state or a report from every server of the ensemble. Commands
 * use this module for information that each server keeps only locally. */
#ifndef CORRAL_TOOLS_CORRAL_ENSEMBLE_REPORTS_H
#define CORRAL_TOOLS_CORRAL_ENSEMBLE_REPORTS_H

#include "admin/health/discover.h"
#include "admin/redact.h"
#include "admin/reports.h"
#include "tools/corral/cli.h"

/* The next three functions contact every server, using the options and
 * credentials from the command line. query may be NULL. If they return
 * CLI_USAGE, the error has been reported and the result needs no cleanup. */
int cli_query_server_states(struct cli *cli, struct servers *servers);
int cli_fetch_reports(struct cli *cli, enum zk_op op, const char *query,
                      struct reports *reports);
int cli_redact_on_all_servers(struct cli *cli,
                              const struct forget_request *request,
                              struct reports *reports);
/* Calls servers_query_number() with the options from the command line. */
uint64_t cli_query_server_number(struct cli *cli, const char *address);
/* Returns true if the server with this ID reports that it is the leader. */
bool cli_server_is_leader(struct cli *cli, const char *id);
/* Returns true, after telling the user, if the servers are holding back locks
 * after a recovery. */
bool cli_report_lock_wait(struct cli *cli);
/* Tells the user if the client's server is holding back ephemeral znodes after
 * a recovery. Does not block. Call this function before creating the znode,
 * because a request that is held back also delays later requests. */
void cli_explain_lock_wait(struct cli *cli, struct corral *client);
/* Calls cli_explain_lock_wait() for the main client, now and after each renewal
 * of its session. */
void cli_explain_lock_wait_in_each_session(struct cli *cli);
/* Connects to the given hosts instead of those from the command line. Returns
 * true on success. The caller must close opened even after a failure. */
bool cli_server_open(struct cli *cli, const char *hosts,
                     struct server_client *opened);
/* Prints an error for each server that did not return a report. what is the
 * command name. Returns CLI_OK if all servers replied, CLI_FAILED if only some
 * did, and another error status if none did. */
int cli_check_reports(const struct cli *cli, const char *what,
                      const struct reports *reports);

#endif
