/* Implements "corral usage", which shows resource usage and request rates per
 * subtree and per identity. Znode counts come from a search, identities from
 * the servers' session lists, and requests, watches and fences (subtree ACLs)
 * from each server's report. */
#include <stdio.h>
#include <string.h>

#include "admin/quota.h"
#include "admin/usage_sums.h"
#include "base/mem.h"
#include "tools/corral/ensemble/reports.h"
#include "tools/corral/nodes/search.h"
#include "tools/corral/output.h"
#include "tools/corral/text.h"

enum {
    DEFAULT_ROWS = 20, /* Default number of rows to print. */
    OPTION_SORT = CLI_OPTION_LAST
};

struct usage {
    struct cli *cli;
    const char *path;
    char *full_path; /* The path including the chroot. */
    enum usage_column sort;
    size_t shown; /* Maximum number of rows in each table. */
    struct usage_sums sums;
};

/* ---- collecting data ----------------------------------------------------- */

static void on_subtree_found(struct cli_search *run, const struct found *found)
{
    usage_add_subtree(run->arg, found);
}

static void on_ephemeral_found(struct cli_search *run,
                               const struct found *found)
{
    usage_add_ephemeral(run->arg, found);
}

/* Adds the subtree sizes and the ephemeral znodes to the totals. Stores the
 * subtree search in *subtrees, so that the caller can report unreadable
 * znodes. */
static int collect_node_totals(struct usage *usage, struct cli_search *subtrees)
{
    struct cli_search ephemerals = {
        .cli = usage->cli,
        .what = "usage",
        .search = {.path = usage->path, .limit = INT64_MAX},
        .take = on_ephemeral_found,
        .arg = &usage->sums};
    int status;

    find_request_init(&ephemerals.search.request, (struct slice){0});
    *subtrees = ephemerals;
    subtrees->take = on_subtree_found;
    subtrees->search.request.depth = 1;
    ephemerals.search.request.kinds = ZK_FIND_EPHEMERAL;
    if (cli_get_client(usage->cli, &status) == NULL) {
        return status;
    }
    status = cli_search_run(subtrees);
    return status == CLI_OK ? cli_search_run(&ephemerals) : status;
}

static bool any_server_replied(const struct reports *reports)
{
    for (size_t i = 0; i < reports->count; i++) {
        if (reports->items[i].code == CORRAL_OK) {
            return true;
        }
    }
    return false;
}

static int collect_server_reports(struct usage *usage, struct reports *reports)
{
    char *query = text_printf("usage %s", usage->full_path);
    int status = cli_fetch_reports(usage->cli, ZK_OP_LOAD, query, reports);

    for (size_t i = 0; status == CLI_OK && i < reports->count; i++) {
        struct report *report = &reports->items[i];

        if (report->code == CORRAL_OK) {
            usage_add_report(&usage->sums, report);
        } else if (report->code == CORRAL_BAD_ARGUMENTS) {
            (void)snprintf(report->why, sizeof(report->why),
                           "request rejected: the server runs an older "
                           "release, or the path is too long");
        }
    }
    mem_free(query);
    return status;
}

/* Reads the quota of a row's subtree. A quota that this client cannot read is
 * treated as absent. */
static int read_limits(const struct usage *usage, const struct usage_row *row,
                       struct quota_state *quota)
{
    char *path = usage_row_path(usage->full_path, row);
    int status, code = CORRAL_NO_NODE;

    *quota = (struct quota_state){
        .used = {.count = (int64_t)row->values[USAGE_NODES],
                 .bytes = (int64_t)row->values[USAGE_DATA]}};
    if (strcmp(path, "/") != 0) {
        struct corral *client = cli_get_root_client(usage->cli, &status);

        code = client == NULL ? CORRAL_CONNECTION_LOSS
                              : quota_get_wait(client, path, quota);
    }
    mem_free(path);
    return code == CORRAL_NO_NODE || code == CORRAL_NO_AUTH
               ? CLI_OK
               : cli_fail(usage->cli, code, "usage", NULL);
}

/* ---- output -------------------------------------------------------------- */

static void print_row_values(const struct usage_row *row)
{
    cli_ensure_newline();
    for (size_t i = 0; i < USAGE_COLUMNS; i++) {
        double value = row->values[i];
        char text[32] = "-";

        if (usage_is_known(row, i) && i == USAGE_DATA) {
            cli_size_format((int64_t)value, text);
        } else if (usage_is_known(row, i)) {
            (void)snprintf(text, sizeof(text), "%.*f",
                           usage_is_rate(i) && value > 0 && value < 10, value);
        }
        (void)printf("%8s ", text);
    }
}

/* Formats the usage of the hard limit that is closest to being reached, as in
 * "93%". Without a hard limit, the result is "93% soft" for a soft limit or "-"
 * for none. */
static void format_quota_usage(const struct quota_state *quota, char text[32])
{
    struct quota_level level = quota_fullest_limit(quota);

    if (level.name == NULL) {
        (void)snprintf(text, 32, "-");
    } else {
        (void)snprintf(text, 32, "%lld%%%s", (long long)level.percent,
                       level.hard ? "" : " soft");
    }
}

static void print_subtree_json(const char *path, const struct usage_row *row,
                               const struct quota_state *quota)
{
    struct json json = cli_json_begin("path", path);

    usage_write_values_json(row, &json);
    json_bool(&json, "fenced", row->fenced);
    json_bool(&json, "trial", row->trial);
    if (quota->exists) {
        json_open(&json, "quota", '{');
        quota_write_json(quota, &json);
        json_close(&json, '}');
    } else {
        json_null(&json, "quota");
    }
    cli_print_json(&json);
}

static int print_subtree_row(const struct usage *usage,
                             const struct usage_row *row)
{
    struct quota_state quota;
    int status = read_limits(usage, row, &quota);
    char *path = usage_row_path(usage->path, row), percent[32];

    if (status == CLI_OK && usage->cli->json) {
        print_subtree_json(path, row, &quota);
    } else if (status == CLI_OK) {
        print_row_values(row);
        format_quota_usage(&quota, percent);
        (void)printf("%9s %-5s  ", percent,
                     row->fenced  ? "yes"
                     : row->trial ? "trial"
                                  : "-");
        cli_print_name(usage->cli, path);
        (void)putchar('\n');
    }
    mem_free(path);
    return status;
}

static void print_identity_row(const struct cli *cli,
                               const struct usage_row *row)
{
    bool known = row->name[0] != '\0';

    if (cli->json) {
        struct json json = cli_json_begin(NULL, NULL);

        json_text(&json, "identity", known ? row->name : NULL);
        usage_write_values_json(row, &json);
        cli_print_json(&json);
    } else {
        print_row_values(row);
        cli_print_name(cli, known ? row->name : "(not connected)");
        (void)putchar('\n');
    }
}

static void print_heading(const struct cli *cli, const char *text)
{
    if (!cli->json) {
        cli_println(cli, CLI_DIM, text);
    }
}

static int print_usage_tables(const struct usage *usage)
{
    const struct cli *cli = usage->cli;
    const struct usage_rows *children = &usage->sums.children;
    const struct usage_rows *identities = &usage->sums.identities;
    int status;

    print_heading(cli, "   NODES     DATA  READS/S WRITES/S    CONNS  WATCHES"
                       "     QUOTA FENCE  PATH");
    status = print_subtree_row(usage, usage->sums.whole);
    for (size_t i = 0;
         status == CLI_OK && i < min_size(children->count, usage->shown); i++) {
        status = print_subtree_row(usage, children->items[i]);
    }
    if (status != CLI_OK) {
        return status;
    }
    print_heading(cli, "");
    print_heading(cli, "EPHEMERAL    DATA  READS/S WRITES/S    CONNS  WATCHES "
                       "IDENTITY");
    for (size_t i = 0; i < min_size(identities->count, usage->shown); i++) {
        print_identity_row(cli, identities->items[i]);
    }
    (void)fflush(stdout);
    if (!cli->json) {
        cli_notice(cli, "usage: read and write rates are estimated from "
                        "samples taken in the last minute");
    }
    if (max_size(children->count, identities->count) > usage->shown) {
        cli_notice(cli,
                   "usage: output truncated; there are %zu subtrees and %zu "
                   "identities (use -n 0 to show all)",
                   children->count, identities->count);
    }
    return CLI_OK;
}

/* ---- the command --------------------------------------------------------- */

static int collect_and_print_usage(struct usage *usage)
{
    struct reports reports = {0};
    struct cli_search subtrees;
    int status = collect_node_totals(usage, &subtrees);

    if (status == CLI_OK) {
        status = collect_server_reports(usage, &reports);
    }
    if (status == CLI_OK && any_server_replied(&reports)) {
        if (strcmp(usage->full_path, "/") == 0) {
            usage_add_all_connections(&usage->sums);
        }
        usage_sums_count_and_sort(&usage->sums, usage->sort);
        status = print_usage_tables(usage);
        cli_search_warn_unreadable(&subtrees);
    }
    if (status == CLI_OK) {
        status = cli_check_reports(usage->cli, "usage", &reports);
    }
    /* Report servers that did not return their session list. A server may have
     * missed that earlier query even though it answered the usage query. */
    if (status == CLI_OK) {
        status = cli_check_reports(usage->cli, "usage",
                                   &usage->sums.sessions->reports);
    }
    reports_deinit(&reports);
    return status;
}

static int run_usage(struct cli *cli, const struct cli_args *args)
{
    int64_t most = cli_opt_number(args, 'n', cli->json ? 0 : DEFAULT_ROWS);
    struct usage usage = {.cli = cli,
                          .path = args->count > 0 ? args->words[0] : "/",
                          .sort = (enum usage_column)cli_opt_number(
                              args, OPTION_SORT, USAGE_NODES),
                          .shown = most == 0 ? SIZE_MAX : (size_t)most};
    const char *chroot = cli_get_chroot(cli);
    struct session_list sessions;
    struct reports reports;
    int status = cli_fetch_reports(cli, ZK_OP_SESSIONS, NULL, &reports);

    if (status != CLI_OK) {
        return status;
    }
    session_list_from_reports(&reports, &sessions);
    if (any_server_replied(&sessions.reports)) {
        usage.full_path = text_printf(
            "%s%s", chroot,
            chroot[0] != '\0' && strcmp(usage.path, "/") == 0 ? ""
                                                              : usage.path);
        usage_sums_init(&usage.sums, usage.path, &sessions);
        status = collect_and_print_usage(&usage);
        usage_sums_deinit(&usage.sums);
        mem_free(usage.full_path);
    } else {
        status = cli_check_reports(cli, "usage", &sessions.reports);
    }
    session_list_deinit(&sessions);
    return status;
}

static const struct cli_option usage_options[] = {
    {'n', "lines", "COUNT", CLI_INT,
     .help = "Maximum number of rows in each table, or 0 for all\n(default: "
             "20, or all with --json)"},
    {OPTION_SORT, "sort", "COLUMN", CLI_CHOICE, .choices = usage_sort_names,
     .help = "Sort by znodes, data, reads, writes, connections or\nwatches "
             "(default: znodes)"},
    {0}};

const struct cli_command cli_usage_commands[] = {
    {"usage",
     "[-n COUNT] [--sort znodes|data|reads|writes|connections|watches] [PATH]",
     "Show usage and request rates by subtree and identity.", usage_options, 0,
     1, run_usage, CLI_ADMIN | CLI_INSPECTS,
     .example = "usage --sort writes /teams",
     .notes = "Only administrators can use this command. The exit status is 1 "
              "if a server did not respond.\n"},
    {0}};
