/* Queries all servers of the ensemble with the options and credentials from the
 * command line. */
#include "tools/corral/ensemble/reports.h"

#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/parse.h"
#include "client-lib/lock_wait.h"
#include "client-lib/recipe_support.h"
#include "proto/server_id.h"
#include "tools/corral/output.h"
#include "tools/corral/passwords.h"
#include "tools/corral/text.h"

/* A server that takes longer to reply is considered unhealthy. */
#define REPLY_TIMEOUT_MAX_MS 3000

static struct server_login *make_credentials(const struct cli *cli)
{
    struct server_login *logins =
        MEM_ARRAY(struct server_login, cli->auths_count + 1);

    for (size_t i = cli->auths_first; i < cli->auths_count; i++) {
        logins[i - cli->auths_first] =
            (struct server_login){cli->auths[i].scheme, cli->auths[i].cert};
    }
    return logins;
}

static const char *session_refusal(const void *cli, const char *hosts)
{
    return cli_session_refusal(cli, hosts);
}

static struct server_access
make_server_access(struct cli *cli, const struct server_login *logins)
{
    struct server_access access = {.logins = logins,
                                   .logins_count =
                                       cli->auths_count - cli->auths_first,
                                   .operator_link = cli->operator_link,
                                   .refusal = session_refusal,
                                   .refusal_arg = cli,
                                   .timeout_ms = cli->timeout_ms};

    if (access.timeout_ms > REPLY_TIMEOUT_MAX_MS) {
        access.timeout_ms = REPLY_TIMEOUT_MAX_MS;
    }
    if (cli->operator_link == NULL) {
        security_prompt_for_password(&cli->access);
    }
    access.client = cli_client_options(cli);
    access.client.hosts = cli->hosts;
    access.client.no_early_moves = cli->no_early_moves;
    return access;
}

/* Reports the error that servers_query_status() or a similar function returned
 * in err and why, if any. Returns the exit status. */
static int report_query_error(const struct cli *cli, int err, const char *why)
{
    return err == 0        ? CLI_OK
           : err == ERR_IO ? cli_error(cli, CLI_USAGE, "%s", corral_reason())
                           : cli_error_about(cli, CLI_USAGE, why, cli->hosts);
}

int cli_query_server_states(struct cli *cli, struct servers *servers)
{
    struct server_login *logins = make_credentials(cli);
    struct server_access access = make_server_access(cli, logins);
    const char *why;
    int err = servers_query_status(&access, NULL, servers, &why);

    mem_free(logins);
    return report_query_error(cli, err, why);
}

bool cli_server_is_leader(struct cli *cli, const char *id)
{
    struct servers servers;
    bool leads = false;
    int64_t number;

    if (!cli_parse_int(id, 1, SERVER_NUMBER_MAX, &number) ||
        cli_query_server_states(cli, &servers) != CLI_OK) {
        return false;
    }
    for (size_t i = 0; i < servers.count; i++) {
        const struct server_state *state = &servers.items[i].state;

        leads |= state->number == (uint64_t)number &&
                 state->role == SERVER_ROLE_LEADER;
    }
    servers_deinit(&servers);
    return leads;
}

int cli_fetch_reports(struct cli *cli, enum zk_op op, const char *query,
                      struct reports *reports)
{
    struct server_login *logins = make_credentials(cli);
    struct server_access access = make_server_access(cli, logins);
    const char *why;
    int err = reports_collect(&access, op, query, reports, &why);

    mem_free(logins);
    return report_query_error(cli, err, why);
}

int cli_redact_on_all_servers(struct cli *cli,
                              const struct forget_request *request,
                              struct reports *reports)
{
    struct server_login *logins = make_credentials(cli);
    struct server_access access = make_server_access(cli, logins);
    const char *why;
    int err = redact_history_on_all_servers(&access, request, reports, &why);

    mem_free(logins);
    return report_query_error(cli, err, why);
}

uint64_t cli_query_server_number(struct cli *cli, const char *address)
{
    struct server_login *logins = make_credentials(cli);
    struct server_access access = make_server_access(cli, logins);
    uint64_t number = servers_query_number(&access, address);

    mem_free(logins);
    return number;
}

bool cli_report_lock_wait(struct cli *cli)
{
    /* Unreachable servers are likely, and must not delay the command much. */
    enum { QUERY_TIMEOUT_MS = 1000 };
    struct server_login *logins = make_credentials(cli);
    struct server_access access = make_server_access(cli, logins);
    struct buf text = {0};
    bool waiting;

    access.timeout_ms = QUERY_TIMEOUT_MS;
    servers_query_lock_wait(&access, &text);
    waiting = text.len > 0;
    for (struct slice rest = buf_bytes(&text); rest.len > 0;) {
        struct slice line = parse_field(&rest, '\n');

        cli_notice(cli, "%.*s", (int)line.len, (const char *)line.ptr);
    }
    buf_deinit(&text);
    mem_free(logins);
    return waiting;
}

/* Runs on the client's thread. */
static void on_lock_wait_result(void *cli, const struct corral_result *result)
{
    if (lock_wait_is_reported(result)) {
        cli_notice(cli, "After the recovery, new locks and other ephemeral "
                        "znodes are held back until former lock holders have "
                        "timed out. 'corral status' shows the remaining time.");
    }
}

void cli_explain_lock_wait(struct cli *cli, struct corral *client)
{
    /* Ignore errors, which the command's own request will report. */
    (void)lock_wait_query(client, on_lock_wait_result, cli);
}

/* Runs on the client's thread, before the listeners of the command's recipe. */
static void on_session_event(void *arg, const struct corral_event *event)
{
    struct cli *cli = arg;

    if (event->state == CORRAL_STATE_CONNECTED &&
        client_expirations(cli->client) > 0) {
        cli_explain_lock_wait(cli, cli->client);
    }
}

void cli_explain_lock_wait_in_each_session(struct cli *cli)
{
    cli_explain_lock_wait(cli, cli->client);
    /* The listener lasts as long as the client, which in the shell outlives
     * the command. */
    if (cli->renew_session && !cli->shell) {
        (void)corral_listen(cli->client, on_session_event, cli);
    }
}

bool cli_server_open(struct cli *cli, const char *hosts,
                     struct server_client *opened)
{
    struct server_login *logins = make_credentials(cli);
    struct server_access access = make_server_access(cli, logins);

    access.client.request_size_max = CLI_REQUEST_SIZE_MAX;
    server_client_open(&access, hosts, opened);
    mem_free(logins);
    return opened->code == CORRAL_OK;
}

int cli_check_reports(const struct cli *cli, const char *what,
                      const struct reports *reports)
{
    size_t answers = 0, refused = 0;
    int status = CLI_OK;

    (void)fflush(stdout);
    for (size_t i = 0; i < reports->count; i++) {
        answers += reports->items[i].code == CORRAL_OK;
        refused += reports->items[i].code == CORRAL_NO_AUTH;
    }
    if (refused > 0 && answers == 0) {
        return cli_fail_needs_admin(cli, what);
    }
    for (size_t i = 0; i < reports->count; i++) {
        const struct report *report = &reports->items[i];

        if (report->code != CORRAL_OK) {
            status = cli_error(cli, answers > 0 ? CLI_FAILED : CLI_UNREACHABLE,
                               "%s: %s: %s", what, report->server, report->why);
        }
    }
    if (reports->missing > 0) {
        status = cli_error(cli, answers > 0 ? CLI_FAILED : CLI_UNREACHABLE,
                           "%s: %zu of the servers could not be queried "
                           "because /zookeeper/config does not list their "
                           "client addresses (list all servers in --servers)",
                           what, reports->missing);
    }
    return status;
}
