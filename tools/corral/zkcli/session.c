/* Implements the commands of ZooKeeper's shell for the session, its watches and
 * credentials, and the ensemble's membership. */
#include "config.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "base/parse.h"
#include "base/text_file.h"
#include "base/zookeeper_version.h"
#include "tools/corral/passwords.h"
#include "tools/corral/zkcli/zkcli.h"

#define CONFIG_PATH "/zookeeper/config"

/* ---- watches ---- */

static atomic_bool prints_watches = true;

/* Prints an event. It runs on the client's thread, so that events also appear
 * while the shell waits for input. */
static void print_event(void *arg, const struct corral_event *event)
{
    static const char *const types[] = {
        [CORRAL_EVENT_CREATED] = "NodeCreated",
        [CORRAL_EVENT_DELETED] = "NodeDeleted",
        [CORRAL_EVENT_DATA] = "NodeDataChanged",
        [CORRAL_EVENT_CHILDREN] = "NodeChildrenChanged",
        [CORRAL_EVENT_DATA_WATCH_REMOVED] = "DataWatchRemoved",
        [CORRAL_EVENT_CHILD_WATCH_REMOVED] = "ChildWatchRemoved",
        [CORRAL_EVENT_PERSISTENT_WATCH_REMOVED] = "PersistentWatchRemoved"};
    struct buf path = {0};

    (void)arg;
    if (!atomic_load(&prints_watches) || event->type < CORRAL_EVENT_CREATED ||
        event->type > CORRAL_EVENT_PERSISTENT_WATCH_REMOVED) {
        return;
    }
    cli_escape(&path, slice_from_text(event->path), CLI_ESCAPE_LINE);
    (void)printf("\nWATCHER::\n\nWatchedEvent state:SyncConnected type:%s "
                 "path:%s zxid: %" PRId64 "\n",
                 types[event->type], buf_text(&path),
                 event->zxid > 0 ? event->zxid : -1);
    (void)fflush(stdout);
    buf_deinit(&path);
}

struct corral_watch zkcli_make_watch(void)
{
    return (struct corral_watch){.fn = print_event};
}

static int run_printwatches(struct zkcli *shell, const struct zkcli_args *args)
{
    (void)shell;
    if (args->count == 0) {
        zkcli_print(stdout, "printwatches is %s",
                    atomic_load(&prints_watches) ? "on" : "off");
    } else {
        atomic_store(&prints_watches, strcmp(args->words[0], "on") == 0);
    }
    return CLI_OK;
}

static int run_add_watch(struct zkcli *shell, const struct zkcli_args *args)
{
    const char *name = zkcli_option(args, "m"), *path = args->words[0];
    bool recursive =
        name == NULL || strcasecmp(name, "PERSISTENT_RECURSIVE") == 0;
    struct corral *client;

    if (args->count != 1 ||
        (!recursive && strcasecmp(name, "PERSISTENT") != 0)) {
        return ZKCLI_USAGE;
    }
    client = zkcli_client(shell, path);
    if (client == NULL) {
        return CLI_FAILED;
    }
    return zkcli_report(corral_add_watch_wait(client, path,
                                              recursive
                                                  ? CORRAL_WATCH_RECURSIVE
                                                  : CORRAL_WATCH_PERSISTENT,
                                              &shell->watch),
                        path);
}

static int run_remove_watches(struct zkcli *shell,
                              const struct zkcli_args *args)
{
    const char *path = args->words[0];
    struct corral *client = zkcli_client(shell, path);
    int kind = zkcli_option(args, "c") != NULL   ? CORRAL_WATCHES_CHILD
               : zkcli_option(args, "d") != NULL ? CORRAL_WATCHES_DATA
               : zkcli_option(args, "p") != NULL ? CORRAL_WATCHES_PERSISTENT
               : zkcli_option(args, "r") != NULL ? CORRAL_WATCHES_RECURSIVE
                                                 : CORRAL_WATCHES_ANY;

    if (client == NULL) {
        return CLI_FAILED;
    }
    kind |= zkcli_option(args, "l") != NULL ? CORRAL_WATCHES_LOCAL : 0;
    return zkcli_report(corral_remove_watches_wait(client, path, kind, NULL),
                        path);
}

/* ---- the session ---- */

/* Closes the session and discards the credentials that addauth has added. */
static int run_close(struct zkcli *shell, const struct zkcli_args *args)
{
    (void)args;
    cli_close_session(shell->cli);
    cli_drop_auths(shell->cli, shell->initial_auths);
    shell->closed = true;
    shell->leaves_session = false;
    return CLI_OK;
}

int zkcli_await_connection(struct zkcli *shell)
{
    int code = shell->waits_for_connection ? zkcli_connect(shell) : CORRAL_OK;

    shell->cli->leaving = code != CORRAL_OK;
    return zkcli_report(code, "");
}

int zkcli_select_servers(struct zkcli *shell, const char *text)
{
    char option[] = "--servers", *hosts = zkcli_convert_hosts(text);
    int status =
        cli_globals_parse(shell->cli, (char *[]){option, hosts}, 2, &(int){0});

    if (status != CLI_OK) {
        mem_free(hosts);
        return status;
    }
    mem_free(shell->hosts);
    shell->hosts = hosts;
    return CLI_OK;
}

static int run_connect(struct zkcli *shell, const struct zkcli_args *args)
{
    (void)run_close(shell, args);
    if (args->count > 0 &&
        zkcli_select_servers(shell, args->words[0]) != CLI_OK) {
        return CLI_FAILED;
    }
    shell->closed = false;
    return zkcli_await_connection(shell);
}

static int run_addauth(struct zkcli *shell, const struct zkcli_args *args)
{
    const char *scheme = args->words[0];
    const char *secret = args->count > 1 ? args->words[1] : "";
    int code;

    if (cli_check_password(shell->cli, scheme, secret) != CLI_OK) {
        return CLI_FAILED;
    }
    code = zkcli_connect(shell);
    if (code == CORRAL_OK) {
        code = corral_add_auth_wait(shell->cli->client, scheme, secret,
                                    strlen(secret));
    }
    if (code == CORRAL_AUTH_FAILED) {
        /* The server has ended the session. */
        (void)run_close(shell, args);
        return zkcli_report(code, "");
    }
    /* Any later connection sends the credentials. */
    shell->cli->credential_option_given = true;
    cli_add_auth(shell->cli, scheme, secret);
    return CLI_OK;
}

static int run_whoami(struct zkcli *shell, const struct zkcli_args *args)
{
    struct cli *cli = shell->cli;
    int code = zkcli_connect(shell);

    (void)args;
    if (code == CORRAL_OK) {
        code = corral_whoami_wait(cli->client, cli_reset_result_slot(cli));
    }
    if (code != CORRAL_OK) {
        return zkcli_report(code, "");
    }
    zkcli_print(stdout, "Auth scheme: User");
    for (size_t i = 0; i < cli->answer->acl_count; i++) {
        zkcli_print(stdout, "%s: %s", cli->answer->acl[i].scheme,
                    cli->answer->acl[i].id);
    }
    return CLI_OK;
}

static int run_version(struct zkcli *shell, const struct zkcli_args *args)
{
    (void)shell;
    if (args->count > 0) {
        return ZKCLI_USAGE;
    }
    zkcli_print(stdout, "ZooKeeper CLI version: " ZOOKEEPER_FULL_VERSION);
    return CLI_OK;
}

/* ---- membership ---- */

/* Prints the version and the client addresses of a configuration. */
static void print_client_addresses(struct slice rest)
{
    struct slice line, version = slice_from_text("");
    struct buf addresses = {0};
    const char *separator = "";

    while (text_next_line(&rest, &line)) {
        struct slice key = parse_field(&line, '=');

        if (slice_equal_text(key, "version")) {
            version = line;
        } else if (slice_starts_with(key, slice_from_text("server."))) {
            (void)parse_field(&line, ';');
            buf_append_text(&addresses, separator);
            buf_append(&addresses, parse_until(line, ';'));
            separator = ",";
        }
    }
    zkcli_print(stdout, "%.*s %s", (int)version.len, (const char *)version.ptr,
                buf_text(&addresses));
    buf_deinit(&addresses);
}

static int run_config(struct zkcli *shell, const struct zkcli_args *args)
{
    struct cli *cli = shell->cli;
    struct corral *client = zkcli_client(shell, CONFIG_PATH);
    int code;

    if (client == NULL || (client = cli_get_root_client(cli, &code)) == NULL) {
        return CLI_FAILED;
    }
    code = corral_get_wait(client, CONFIG_PATH, zkcli_watch(shell, args),
                           cli_reset_result_slot(cli));
    if (code != CORRAL_OK) {
        return zkcli_report(code, CONFIG_PATH);
    }
    if (zkcli_option(args, "c") != NULL) {
        print_client_addresses(
            slice_make(cli->answer->data, cli->answer->data_len));
    } else {
        zkcli_print_data(cli->answer);
    }
    zkcli_print_stat(shell, args);
    return CLI_OK;
}

/* Returns an option's value in lowercase, or NULL. The caller must free it. */
static char *copy_servers(const struct zkcli_args *args, const char *option)
{
    char *text = mem_copy_text(zkcli_option(args, option));

    for (char *at = text; at != NULL && *at != '\0'; at++) {
        *at = (char)tolower((unsigned char)*at);
    }
    return text;
}

/* Returns the settings in a dynamic configuration file as a comma-separated
 * list, or NULL after printing an error. The caller must free the result. */
static char *read_members_file(const char *path)
{
    enum { FILE_MAX = 1024 * 1024 };
    struct buf text = {0}, list = {0};
    struct slice rest, line;
    char *members = NULL;
    const char *why;

    if (text_file_read(path, FILE_MAX, &text, &why) != 0) {
        zkcli_print(stderr, "Error processing %s%s (%s)", path, path, why);
    } else {
        rest = buf_bytes(&text);
        while (text_next_line(&rest, &line)) {
            line = slice_trim(line);
            if (line.len > 0 && strchr("#!", line.ptr[0]) == NULL &&
                !slice_starts_with(line, slice_from_text("version"))) {
                buf_append_text(&list, list.len > 0 ? "," : "");
                buf_append(&list, line);
            }
        }
        members = mem_copy_text(buf_text(&list));
    }
    buf_deinit(&text);
    buf_deinit(&list);
    return members;
}

static int reconfigure(struct zkcli *shell, const struct zkcli_args *args,
                       const char *members, int64_t version)
{
    char *joining = copy_servers(args, "add");
    char *leaving = copy_servers(args, "remove");
    const struct corral_reconfig change = {joining, leaving, members, version};
    int code = zkcli_connect(shell);

    if (code == CORRAL_OK) {
        code = corral_reconfig_wait(shell->cli->client, &change,
                                    cli_reset_result_slot(shell->cli));
    }
    if (code == CORRAL_OK) {
        zkcli_print(stdout, "Committed new configuration:");
        zkcli_print_data(shell->cli->answer);
        zkcli_print_stat(shell, args);
    }
    mem_free(joining);
    mem_free(leaving);
    return zkcli_report(code, "");
}

static int run_reconfig(struct zkcli *shell, const struct zkcli_args *args)
{
    const char *file = zkcli_option(args, "file");
    const char *expected = zkcli_option(args, "v");
    bool has_members = zkcli_option(args, "members") != NULL;
    bool incremental = zkcli_option(args, "add") != NULL ||
                       zkcli_option(args, "remove") != NULL;
    uint64_t version = UINT64_MAX;
    char *members;
    int status;

    if (file == NULL && !has_members && !incremental) {
        return ZKCLI_USAGE;
    }
    if (expected != NULL && strcmp(expected, "-1") != 0 &&
        !parse_uint(slice_from_text(expected), 16, INT64_MAX, &version)) {
        return zkcli_fail(
            "-v must be followed by a long (configuration version)");
    }
    if ((file != NULL || has_members) && incremental) {
        return zkcli_fail("Can't use -file or -members together with -add or "
                          "-remove (mixing incremental and non-incremental "
                          "modes is not allowed)");
    }
    if (file != NULL && has_members) {
        return zkcli_fail("Can't use -file and -members together (conflicting "
                          "non-incremental modes)");
    }
    members =
        file != NULL ? read_members_file(file) : copy_servers(args, "members");
    status = file != NULL && members == NULL
                 ? CLI_FAILED
                 : reconfigure(shell, args, members, (int64_t)version);
    mem_free(members);
    return status;
}

const struct zkcli_command zkcli_session_commands[] = {
    {"addWatch",
     "[-m mode] path # optional mode is one of [PERSISTENT, "
     "PERSISTENT_RECURSIVE] - default is PERSISTENT_RECURSIVE",
     1, run_add_watch, .options = {"m:"}},
    {"addauth", "scheme auth", 1, .run = run_addauth},
    {"close", "", 0, .run = run_close},
    {"config", "[-c] [-w] [-s]", 0, run_config, .options = {"c", "w", "s"}},
    {"connect", "host:port", 0, .run = run_connect},
    {"printwatches", "on|off", 0, .run = run_printwatches},
    {"reconfig",
     "[-s] [-v version] [[-file path] | [-members "
     "serverID=host:port1:port2;port3[,...]*]] | [-add "
     "serverId=host:port1:port2;port3[,...]]* [-remove serverId[,...]*]",
     0, run_reconfig,
     .options = {"s", "v:", "file:", "members:", "add:", "remove:"}},
    {"removewatches", "path [-c|-d|-a] [-l]", 1, run_remove_watches,
     .options = {"c", "d", "p", "r", "a", "l"}},
    {"version", "", 0, .run = run_version},
    {"whoami", "", 0, .run = run_whoami},
    {0}};
