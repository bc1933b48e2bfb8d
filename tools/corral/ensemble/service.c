/* Implements whoami, version, config, reconfig and the four-letter commands,
 * and holds the table of administrative commands. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "admin/members.h"
#include "admin/operator_link.h"
#include "admin/tls_probe.h"
#include "base/array_size.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/text_file.h"
#include "client-lib/auth/secure.h"
#include "tools/corral/ensemble/quota.h"
#include "tools/corral/ensemble/reconfig_errors.h"
#include "tools/corral/ensemble/status.h"
#include "tools/corral/ensemble/web.h"
#include "tools/corral/output.h"
#include "tools/corral/text.h"

#define CONFIG_PATH "/zookeeper/config"

static int run_whoami(struct cli *cli, const struct cli_args *args)
{
    int status = cli_fail(
        cli, corral_whoami_wait(cli->client, cli_reset_result_slot(cli)),
        "whoami", NULL);
    const struct corral_result *answer = cli->answer;
    bool digest = false, superuser = false;

    (void)args;
    if (status != CLI_OK) {
        return status;
    }
    if (cli->json) {
        struct json json = cli_json_begin(NULL, NULL);

        json_acl(&json, "ids", answer->acl, answer->acl_count, false);
        json_hex(&json, "session", corral_session(cli->client).id);
        cli_print_json(&json);
        return CLI_OK;
    }
    for (size_t i = 0; i < answer->acl_count; i++) {
        cli_print(cli, CLI_PLAIN, answer->acl[i].scheme);
        (void)putchar(':');
        cli_println(cli, CLI_PLAIN, answer->acl[i].id);
        digest = digest || strcmp(answer->acl[i].scheme, "digest") == 0;
        superuser = superuser || strcmp(answer->acl[i].scheme, "super") == 0;
    }
    /* The superuser's password has been verified, and ACLs do not apply. */
    if (digest && !superuser) {
        (void)fflush(stdout);
        cli_notice(cli, "digest passwords are not verified at authentication; "
                        "they are checked only when an ACL names the user");
    }
    return CLI_OK;
}

static int run_version(struct cli *cli, const struct cli_args *args)
{
    (void)args;
    cli_print_version(cli);
    return CLI_OK;
}

/* ---- config, reconfig ---------------------------------------------------- */

static const struct cli_option config_options[] = {
    {'c', .help = "Print only the connection string, for --servers"},
    CLI_STAT_OPTION,
    CLI_WATCH_OPTION,
    {0}};
static const struct cli_option reconfig_options[] = {
    {CLI_OPTION_ADD, "add", "SERVERS", CLI_LIST,
     .help = "Add these servers, or change their addresses"},
    {CLI_OPTION_REMOVE, "remove", "IDS", CLI_LIST,
     .help = "Remove the servers with these IDs"},
    {CLI_OPTION_MEMBERS, "members", "SERVERS",
     .help = "Replace the membership with these servers"},
    {'f', "file", "FILE", .help = "Read the new membership from FILE"},
    {'v', "version", "N", CLI_INT, .min = -1, .max = INT64_MAX,
     .help = "Fail unless the configuration version is N"},
    {0}};

/* Prints the lines "server.1=..." and "version=...". */
static void print_config(const struct cli *cli,
                         const struct corral_result *result, bool with_stat)
{
    struct slice text = slice_make(result->data, result->data_len);
    struct json json = cli_json_begin(NULL, NULL);
    struct slice line, version = {0};

    json_open(&json, "servers", '[');
    while (text_next_line(&text, &line)) {
        if (line.len == 0) {
            continue;
        }
        if (!cli->json) {
            cli_print_bytes(line);
            (void)putchar('\n');
        } else if (slice_starts_with(line, SLICE_LITERAL("version="))) {
            version = slice_after(line, 8);
        } else {
            json_slice(&json, NULL, line);
        }
    }
    json_close(&json, ']');
    if (!cli->json) {
        cli_json_discard(&json);
        if (with_stat && result->stat != NULL) {
            cli_print_stat(cli, result->stat);
        }
        return;
    }
    if (!slice_is_absent(version)) {
        json_bytes(&json, "version", version);
    }
    if (result->stat != NULL) {
        json_stat(&json, result->stat);
    }
    cli_print_json(&json);
}

static int print_connect_string(const struct cli *cli,
                                const struct corral_result *config)
{
    struct buf text = {0}, clients = {0};
    int status = CLI_OK;
    size_t members;

    buf_append(&text, slice_make(config->data, config->data_len));
    members = members_client_addresses(
        buf_text(&text), cli->hosts,
        cli_client_options(cli).tls != CORRAL_TLS_OFF, &clients);
    if (members == 0) {
        status = cli_error(cli, CLI_FAILED,
                           "config: no ensemble members are configured (the "
                           "server is standalone)");
    } else if (cli->json) {
        struct json json = cli_json_begin("clients", buf_text(&clients));

        cli_print_json(&json);
    } else {
        cli_println(cli, CLI_PLAIN, buf_text(&clients));
    }
    buf_deinit(&text);
    buf_deinit(&clients);
    return status;
}

static int run_config(struct cli *cli, const struct cli_args *args)
{
    struct corral_watch watch = cli_make_watch(cli);
    bool watches = cli_has_opt(args, 'w');
    int status;
    struct corral *client = cli_get_root_client(cli, &status);

    if (client != NULL) {
        status = cli_fail(cli,
                          corral_get_wait(client, CONFIG_PATH,
                                          watches ? &watch : NULL,
                                          cli_reset_result_slot(cli)),
                          "config", CONFIG_PATH);
    }
    if (status == CLI_OK && cli_has_opt(args, 'c')) {
        status = print_connect_string(cli, cli->answer);
    } else if (status == CLI_OK) {
        print_config(cli, cli->answer, cli_has_opt(args, 's'));
    }
    return status == CLI_OK && watches ? cli_wait_for_watch_event(cli) : status;
}

static int reconfigure(struct cli *cli, const struct corral_reconfig *change)
{
    struct buf why = {0};
    char *text;
    int status, code;
    struct corral *client = cli_get_root_client(cli, &status);

    if (client == NULL) {
        return status;
    }
    code = corral_reconfig_wait(client, change, cli_reset_result_slot(cli));
    if (code == CORRAL_OK) {
        print_config(cli, cli->answer, false);
        return CLI_OK;
    }
    cli_reconfig_explain(change, code, &why);
    text = text_printf("reconfig: %s", buf_text(&why));
    status = why.len == 0 ? cli_fail(cli, code, "reconfig", NULL)
                          : cli_fail_with_text(cli, code, text, NULL);
    mem_free(text);
    buf_deinit(&why);
    return status;
}

/* Returns true if the server list is NULL or has only separators, as happens
 * when a script passes an empty variable. */
static bool is_empty_server_list(const char *servers)
{
    return servers == NULL || servers[strspn(servers, ", \t\r\n")] == '\0';
}

static int run_reconfig(struct cli *cli, const struct cli_args *args)
{
    const char *file = cli_opt_value(args, 'f');
    struct corral_reconfig change = {
        .joining = cli_opt_value(args, CLI_OPTION_ADD),
        .leaving = cli_opt_value(args, CLI_OPTION_REMOVE),
        .members = cli_opt_value(args, CLI_OPTION_MEMBERS),
        .from_config = cli_opt_number(args, 'v', -1),
    };
    bool all = file != NULL || change.members != NULL;
    bool some = change.joining != NULL || change.leaving != NULL;
    char *text = NULL;
    const char *wrong;
    int status;

    if (all == some || (file != NULL && change.members != NULL)) {
        return cli_error(cli, CLI_USAGE,
                         "reconfig: specify exactly one of --add/--remove, "
                         "--members and --file");
    }
    if (file != NULL) {
        status = cli_read_text(cli, file, &text);
        if (status != CLI_OK) {
            return status;
        }
        wrong = members_text_to_list(text);
        if (wrong != NULL) {
            status = cli_error_about(cli, CLI_USAGE,
                                     "reconfig: invalid line (expected "
                                     "server.N=, group.N= or weight.N=)",
                                     wrong);
            mem_free(text);
            return status;
        }
        change.members = text;
    }
    if (cli_reconfig_has_duplicate_id(change.joining)) {
        return cli_error_about(cli, CLI_USAGE, "reconfig: duplicate server ID",
                               change.joining);
    }
    status =
        is_empty_server_list(change.joining) &&
                is_empty_server_list(change.leaving) &&
                is_empty_server_list(change.members)
            ? cli_error(cli, CLI_USAGE, "reconfig: the server list is empty")
            : reconfigure(cli, &change);
    mem_free(text);
    return status;
}

/* ---- four-letter commands ------------------------------------------------ */

static void print_4lw_reply(const struct cli *cli, const char *server,
                            const char *word, struct slice answer)
{
    if (cli->json) {
        struct json json = cli_json_begin("server", server);

        json_text(&json, "word", word);
        json_bytes(&json, "answer", answer);
        cli_print_json(&json);
        return;
    }
    cli_print_data(cli, answer);
    cli_ensure_newline();
}

/* Returns the reason if the reply is one of ZooKeeper's rejection messages, or
 * NULL otherwise. */
static const char *find_rejection_reason(struct slice answer)
{
    static const struct {
        const char *text, *reason;
    } refusals[] = {
        {"is not executed because it is not in the whitelist",
         "command not allowed (add it to 4lw.commands.whitelist on the "
         "server)"},
        {"This ZooKeeper instance is not currently serving requests",
         "the server is not serving clients, possibly because it has no "
         "quorum (run 'corral status' to see why)"},
        {"not ready: ",
         "the server has no data, and other voters may run ZooKeeper (run "
         "'corral status' to see what to do)"},
    };

    /* A server that is not serving replies "null" to isro. */
    if (slice_equal_text(answer, "null")) {
        return refusals[1].reason;
    }
    for (size_t i = 0; i < ARRAY_SIZE(refusals); i++) {
        if (answer.len < 200 && memmem(answer.ptr, answer.len, refusals[i].text,
                                       strlen(refusals[i].text)) != NULL) {
            return refusals[i].reason;
        }
    }
    return NULL;
}

static int send_4lw_to_all_hosts(struct cli *cli, const struct hosts *hosts,
                                 const struct secure *secure, const char *word)
{
    size_t count;
    const struct host_name *names = hosts_names(hosts, &count);
    int status = CLI_OK;

    for (size_t i = 0; i < count; i++) {
        struct buf answer;
        char server[300];
        struct failure failure;

        buf_init(&answer);
        (void)snprintf(server, sizeof(server), "%s:%u", names[i].name,
                       (unsigned)names[i].port);
        (void)operator_link_send_word(cli->operator_link, &names[i], secure,
                                      word, cli->timeout_ms, &answer, &failure);
        if (count > 1 && !cli->json) {
            cli_println(cli, CLI_BLUE, server);
        }
        if (secure == NULL && answer.len == 0 &&
            (failure.text == NULL || failure.cause == FAILURE_CLOSED) &&
            tls_probe_host(&names[i]) == TLS_PROBE_REQUIRED) {
            status = cli_error(
                cli, failure.text != NULL ? CLI_UNREACHABLE : CLI_FAILED,
                "%s: %s accepts only TLS; " TLS_REQUIRED_ADVICE, word, server);
        } else if (failure.text != NULL) {
            status =
                cli_error(cli, CLI_UNREACHABLE, "%s: %s: %s%s", word, server,
                          failure.text, cli_cut_off_hint(cli, failure.cause));
        } else if (answer.len == 0) {
            /* Servers close the connection without a reply if the command is
             * unknown. */
            status =
                cli_error(cli, CLI_FAILED,
                          "%s: %s: connection closed without a reply (the "
                          "command may be unknown)%s",
                          word, server, cli_cut_off_hint(cli, FAILURE_CLOSED));
        } else {
            const char *rejection = find_rejection_reason(buf_bytes(&answer));

            print_4lw_reply(cli, server, word, buf_bytes(&answer));
            if (rejection != NULL) {
                status = cli_error(cli, CLI_FAILED, "%s: %s: %s", word, server,
                                   rejection);
            }
        }
        buf_deinit(&answer);
    }
    return status;
}

static int run_four_letter_command(struct cli *cli, const struct cli_args *args)
{
    struct corral_options options = cli_client_options(cli);
    const char *word = args->words[0];
    struct secure *secure;
    struct hosts *hosts;
    const char *reason;
    int status;

    if (strlen(word) != 4 || strspn(word, "abcdefghijklmnopqrstuvwxyz") != 4) {
        return cli_error_about(
            cli, CLI_USAGE,
            "invalid four-letter command (expected four lowercase letters)",
            word);
    }
    if (hosts_create(cli->hosts, &hosts, &reason) != 0) {
        return cli_error_about(cli, CLI_USAGE, reason, cli->hosts);
    }
    if (secure_create(&options, &secure) == CORRAL_OK) {
        status = send_4lw_to_all_hosts(cli, hosts, secure, word);
        secure_release(secure);
    } else {
        status = cli_error(cli, CLI_USAGE, "%s", corral_reason());
    }
    hosts_destroy(hosts);
    return status;
}

static const struct cli_option status_options[] = {
    {CLI_OPTION_WAIT, "wait", "DURATION", CLI_TIME, .max = INT64_MAX,
     .help = "wait until the ensemble is healthy; after this time, give up and "
             "exit with status 121 (default: do not wait)"},
    {0}};

static const struct cli_option web_options[] = {
    {'l', "listen", "ADDRESS:PORT",
     .help = "Listen address (default: 127.0.0.1:8080)"},
    {'N', "names", "NAMES",
     .help = "Additional host names that browsers may use, separated by "
             "commas, or '*' for any name"},
    {0}};

static int run_web(struct cli *cli, const struct cli_args *args)
{
    return cli_serve_web(cli, cli_opt_value(args, 'l'),
                         cli_opt_value(args, 'N'), args->words, args->count);
}

const struct cli_command cli_admin_commands[] = {
    {"quota set", "PATH [-n COUNT] [-b BYTES] [-N COUNT] [-B BYTES]",
     "Set a quota on a subtree's znode count or data size.", cli_quota_options,
     1, 1, cli_quota_set, CLI_ADMIN | CLI_OVERWRITES,
     .example = "quota set /app -N 10000",
     .notes = "Exceeding a soft limit logs a warning. A write that would "
              "exceed a hard limit is rejected. BYTES accepts suffixes, as in "
              "100k or 50M. The value -1 removes a limit. The servers enforce "
              "hard limits only if 'enforceQuota' is enabled.\n"},
    {"quota list", "[PATH]", "List quotas and their current usage.", NULL, 0, 1,
     cli_quota_list, CLI_ADMIN | CLI_INSPECTS, .example = "quota list /app"},
    {"quota delete", "PATH [-n] [-b] [-N] [-B]",
     "Remove some or all limits of a subtree's quota.",
     cli_quota_delete_options, 1, 1, cli_quota_delete,
     CLI_ADMIN | CLI_OVERWRITES, .example = "quota delete /app"},
    {"status", "[--wait DURATION]",
     "Show the role, lag and health of each server.", status_options, 0, 0,
     status_show, CLI_ADMIN | CLI_INSPECTS, .example = "status -s alpha:2181",
     .notes = "The exit status is 0 if the ensemble is healthy, 1 if a server "
              "has a problem or does not reply, and 7 if the ensemble is "
              "unavailable. Anything that would prevent a failover counts as a "
              "problem. Without --wait, the exit status is also 1 if the log "
              "archive has a gap that no backup follows. The command also "
              "works with Apache ZooKeeper.\n"},
    {"whoami", "", "Show the identities of this connection.", NULL, 0, 0,
     run_whoami, CLI_CLIENT, .example = "--auth digest:bob:secret whoami",
     .notes =
         "A digest identity is listed even if its password is wrong, because "
         "the password is checked only when an ACL names that user.\n"},
    {"config", "[-c] [-s] [-w]",
     "Show the ensemble's membership configuration.", config_options, 0, 0,
     run_config, .example = "config"},
    {"version", "", "Show the version of corral.", NULL, 0, 0, run_version,
     CLI_LOCAL, .example = "version"},
    {"reconfig",
     "[--add SERVERS] [--remove IDS] | --members SERVERS | -f FILE\n"
     "       [-v CONFIG-VERSION]",
     "Change the ensemble's membership (low-level command).", reconfig_options,
     0, 0, run_reconfig, CLI_ADMIN, .example = "reconfig --remove 3",
     .notes = "SERVERS is a comma-separated list in the format of zoo.cfg, "
              "such as server.5=host:2888:3888:participant;2181.\n"},
    {"4lw", "WORD", "Send a four-letter command, such as mntr, to each server.",
     NULL, 1, 1, run_four_letter_command, CLI_ADMIN | CLI_NO_SESSION,
     .example = "4lw mntr",
     .notes = "The command fails with exit status 1 if a server in --servers "
              "does not allow WORD (see '4lw.commands.whitelist') or is not "
              "serving clients.\n"},
    {"web", "[--listen ADDRESS:PORT] [--names NAMES] [NAME=HOSTS]...",
     "Serve the web console and the HTTP API.", web_options, 0, -1, run_web,
     CLI_PROXY | CLI_OWN_SERVERS,
     .example = "web test=alpha:2181 live=beta:2181,gamma:2181",
     .notes =
         "By default, the command serves the ensemble in --servers. To serve "
         "several ensembles, specify NAME=HOSTS for each of them.\n"
         "\n"
         "The credentials from --auth do not apply to HTTP requests, so each "
         "HTTP client must supply its own. In contrast, the identities from "
         "--tls-dir, --tls-cert and --sasl apply to every request. With such "
         "an identity, the command serves only your own user and root on this "
         "machine.\n"},
    {0}};
