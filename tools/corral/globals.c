/* Handles the global options, which are valid before and after any command. */
#include "config.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/duration.h"
#include "base/mem.h"
#include "base/text_file.h"
#include "client-lib/net/hosts.h"
#include "tools/corral/names.h"
#include "tools/corral/output.h"
#include "tools/corral/text.h"

#define AUTH_FILE_MAX ((size_t)1024 * 1024)

enum {
    GLOBAL_SERVER = CLI_OPTION_GLOBAL + 's',
    GLOBAL_TIMEOUT = CLI_OPTION_GLOBAL + 't',
    GLOBAL_READ_ONLY = CLI_OPTION_GLOBAL + 'r',
    GLOBAL_AUTH = CLI_OPTION_GLOBAL + 'a',
    GLOBAL_JSON = CLI_OPTION_GLOBAL + 'j',
    GLOBAL_QUIET = CLI_OPTION_GLOBAL + 'q',
    GLOBAL_HELP = CLI_OPTION_GLOBAL + 'h',
    GLOBAL_VERSION = CLI_OPTION_GLOBAL + 'V',
    GLOBAL_AUTH_FILE = 2 * CLI_OPTION_GLOBAL,
    GLOBAL_NO_COLOR,
    GLOBAL_NO_EARLY_MOVES,
    GLOBAL_OPERATOR,
    GLOBAL_RENEW_SESSION,
    GLOBAL_SOCKET
};

const char cli_default_hosts[] = CLI_DEFAULT_HOSTS;

const struct cli_option cli_global_options[] = {
    {GLOBAL_SERVER, "servers", "HOSTS",
     .help = "connect to one of these servers, given as HOST:PORT,...[/CHROOT] "
             "(default: CORRAL_SERVERS, the configuration file, "
             "or " CLI_DEFAULT_HOSTS "); also spelled --server"},
    {GLOBAL_SERVER, "server", .value = "HOSTS"},
    {GLOBAL_TIMEOUT, "timeout", "DURATION",
     .help = "request this session timeout, and wait this long for a "
             "connection (default: 10s)"},
    {GLOBAL_READ_ONLY, "read-only",
     .help = "allow reading from a server that has no quorum (requires "
             "readonlymode.enabled=true on the server)"},
    {GLOBAL_NO_EARLY_MOVES, "no-early-moves",
     .help = "wait for a silent or unhealthy server until the connection times "
             "out, instead of moving to a healthy server early"},
    {GLOBAL_RENEW_SESSION, "renew-session",
     .help = "keep waiting, watching or working in a new session after the "
             "session expires, and let --wait cover the first connection; a "
             "held lock is still lost"},
    {GLOBAL_AUTH, "auth", "SCHEME:CRED",
     .help = "authenticate with these credentials, such as "
             "digest:USER:PASSWORD; can be repeated"},
    {GLOBAL_AUTH_FILE, "auth-file", "FILE",
     .help = "read credentials from FILE, one SCHEME:CRED per line (or put "
             "the credentials themselves in CORRAL_AUTH)"},
    {GLOBAL_OPERATOR, "operator",
     .help = "act as the superuser through the operator socket of the server "
             "on this machine (the default for administrative commands)"},
    {GLOBAL_SOCKET, "socket", "PATH",
     .help = "like --operator, but use this socket (default: CORRAL_SOCKET, or "
             "a socket in /run/corral or /tmp/corral-UID)"},
    {GLOBAL_JSON, "json",
     .help = "print each result or event as one line of JSON"},
    {GLOBAL_NO_COLOR, "no-color",
     .help = "disable colors (the default if standard output is not a terminal "
             "or NO_COLOR is set)"},
    {GLOBAL_QUIET, "quiet", .help = "suppress notices and progress reports"},
    {GLOBAL_HELP, "help",
     .help = "list the commands, or describe the given command"},
    {GLOBAL_VERSION, "version", .help = "print the version of corral"},
#define X(id, name, value, text) \
    {CLI_OPTION_ACCESS + (id), name, value, .help = (text)},
    ACCESS_MAP(X)
#undef X
        {0},
};

bool cli_hosts_are_subset(const char *hosts, const char *all)
{
    struct hosts *inner = NULL, *outer = NULL;
    const char *why;
    bool found = hosts_create(hosts, &inner, &why) == 0;

    if (!found) {
        return false;
    }
    found = hosts_create(all, &outer, &why) == 0;
    if (found) {
        size_t count, all_count;
        const struct host_name *names = hosts_names(inner, &count);
        const struct host_name *all_names = hosts_names(outer, &all_count);

        for (size_t i = 0; found && i < count; i++) {
            found = false;
            for (size_t k = 0; !found && k < all_count; k++) {
                found = names[i].port == all_names[k].port &&
                        strcasecmp(names[i].name, all_names[k].name) == 0;
            }
        }
        hosts_destroy(outer);
    }
    hosts_destroy(inner);
    return found;
}

int cli_check_hosts_variable(const struct cli *cli)
{
    static const char wanted[] = "CORRAL_SERVERS";

    for (char **at = environ; !cli->hosts_given && *at != NULL; at++) {
        char name[sizeof(wanted) + 1] = "";
        size_t len = strcspn(*at, "=");

        if (len < sizeof(name)) {
            memcpy(name, *at, len);
        }
        if (strcmp(name, wanted) != 0 && cli_edit_distance(name, wanted) < 2) {
            return cli_error(
                cli, CLI_USAGE,
                "unknown environment variable %s (did you mean %s?)", name,
                wanted);
        }
    }
    return CLI_OK;
}

static int select_servers(struct cli *cli, const char *hosts)
{
    /* These errors can happen on a line of the shell or of a multi. */
    if (cli->operator_link != NULL) {
        return cli_error_about(cli, CLI_USAGE,
                               "cannot switch to other servers while the "
                               "operator socket is in use",
                               hosts);
    }
    if (cli->permitted_hosts != NULL &&
        !cli_hosts_are_subset(hosts, cli->permitted_hosts)) {
        return cli_error_about(
            cli, CLI_USAGE,
            "cannot switch to other servers while credentials or TLS settings "
            "from the configuration file are in use, or are inherited (start "
            "corral with --servers instead)",
            hosts);
    }
    cli->hosts = hosts;
    cli->hosts_given = cli->servers_option_given = true;
    return CLI_OK;
}

/* Handles --socket, or --operator if path is NULL. */
static int request_operator_socket(struct cli *cli, const char *path)
{
    /* The settings are read when the shell or a multi starts. */
    if (cli->settings != NULL) {
        return cli_error(cli, CLI_USAGE,
                         "--operator and --socket cannot apply to a single "
                         "line (specify the option when you start corral)");
    }
    if (path != NULL && path[0] == '\0') {
        return cli_error(cli, CLI_USAGE, "--socket: the path is empty");
    }
    if (path != NULL) {
        mem_free(cli->socket_path);
        cli->socket_path = mem_copy_text(path);
    }
    cli->operator_requested = true;
    return CLI_OK;
}

static int parse_credential(struct cli *cli, const char *text)
{
    const char *colon = strchr(text, ':');
    char *scheme;

    if (colon == NULL || colon == text) {
        /* Do not print the value, which may be a secret. */
        return cli_error(cli, CLI_USAGE,
                         "invalid credentials: expected SCHEME:CRED, such as "
                         "digest:USER:PASSWORD");
    }
    scheme = mem_copy_text(text);
    scheme[colon - text] = '\0';
    cli_add_auth(cli, scheme, colon + 1);
    mem_free(scheme);
    return CLI_OK;
}

/* Adds the credential on one line. Skips empty lines and comments. */
static int parse_credential_line(struct cli *cli, const char *line)
{
    line += strspn(line, " \t");
    return *line == '\0' || *line == '#' ? CLI_OK : parse_credential(cli, line);
}

int cli_parse_credentials(struct cli *cli, const char *text)
{
    char *copy = mem_copy_text(text);
    size_t len = strlen(copy);
    char *rest = copy;
    char *line;
    int status = CLI_OK;

    cli->auth_given = true;
    while (status == CLI_OK && (line = strsep(&rest, "\r\n")) != NULL) {
        status = parse_credential_line(cli, line);
    }
    explicit_bzero(copy, len);
    mem_free(copy);
    return status;
}

/* Warns about trailing whitespace, which becomes part of the password but may
 * be unintended. */
static void warn_trailing_whitespace(struct cli *cli, const char *path,
                                     struct slice text)
{
    struct slice line;

    for (uint64_t number = 1; text_next_line(&text, &line); number++) {
        if (slice_trim(line).len > 0 &&
            strchr(" \t", line.ptr[line.len - 1]) != NULL) {
            cli_notice(
                cli,
                "%.512s: line %" PRIu64
                ": trailing whitespace is treated as part of the credential",
                path, number);
        }
    }
}

int cli_read_auth_file(struct cli *cli, const char *path)
{
    struct buf text = {0};
    struct stat status;
    const char *why;
    int code;

    if (text_file_read(path, AUTH_FILE_MAX, &text, &why) != 0) {
        code = cli_error(cli, CLI_USAGE,
                         "cannot read credentials from %.512s: %s", path, why);
    } else {
        if (stat(path, &status) == 0 && (status.st_mode & 077) != 0) {
            cli_notice(cli,
                       "warning: other users can access the credentials in "
                       "%.512s (use chmod 600)",
                       path);
        }
        warn_trailing_whitespace(cli, path, buf_bytes(&text));
        code = cli_parse_credentials(cli, buf_text(&text));
    }
    buf_wipe(&text);
    return code;
}

void cli_print_version(const struct cli *cli)
{
    if (cli_wants_json(cli)) {
        struct json json = cli_json_begin("version", PACKAGE_VERSION);

        cli_print_json(&json);
    } else {
        cli_println(cli, CLI_PLAIN, "corral " PACKAGE_VERSION);
    }
}

int cli_apply_global_option(struct cli *cli, int id, char *value)
{
    int64_t ms;
    int status;

    cli->auth_option_given |= id == GLOBAL_AUTH || id == GLOBAL_AUTH_FILE;
    cli->credential_option_given |=
        id >= CLI_OPTION_ACCESS || cli->auth_option_given;
    /* The operator's connections keep using the settings of their start. */
    if (id >= CLI_OPTION_ACCESS && cli->operator_link != NULL) {
        return cli_error(
            cli, CLI_USAGE,
            "cannot change TLS or SASL settings while the operator "
            "socket is in use (specify them when you start corral)");
    }
    if (id >= CLI_OPTION_ACCESS) {
        cli->tls_option_given |= id < CLI_OPTION_ACCESS + ACCESS_SASL;
        cli->sasl_option_given |= id >= CLI_OPTION_ACCESS + ACCESS_SASL;
        return security_set_option(
                   &cli->access, (enum security_option)(id - CLI_OPTION_ACCESS),
                   value)
                   ? CLI_OK
                   : cli_error(cli, CLI_USAGE, "%s", cli->access.why);
    }
    switch (id) {
        case GLOBAL_SERVER:
            return select_servers(cli, value);
        case GLOBAL_TIMEOUT:
            if (!duration_parse(value, INT_MAX, &ms) || ms == 0) {
                return cli_error_about(cli, CLI_USAGE, CLI_INVALID_TIMEOUT,
                                       value);
            }
            cli->timeout_ms = (int)ms;
            cli->timeout_given = true;
            return CLI_OK;
        case GLOBAL_READ_ONLY:
            cli->read_only = true;
            return CLI_OK;
        case GLOBAL_RENEW_SESSION:
            if (cli->shell && !cli->renew_session) {
                return cli_error(cli, CLI_USAGE,
                                 "--renew-session applies to the whole shell "
                                 "(start the shell with this option)");
            }
            cli->renew_session = true;
            return CLI_OK;
        case GLOBAL_NO_EARLY_MOVES:
            cli->no_early_moves = true;
            return CLI_OK;
        case GLOBAL_AUTH:
            cli->auth_given = true;
            status = parse_credential(cli, value);
            memset(value, '*', strlen(value));
            return status;
        case GLOBAL_AUTH_FILE:
            return cli_read_auth_file(cli, value);
        case GLOBAL_OPERATOR:
            return request_operator_socket(cli, NULL);
        case GLOBAL_SOCKET:
            return request_operator_socket(cli, value);
        case GLOBAL_JSON:
            cli->json = true;
            return CLI_OK;
        case GLOBAL_NO_COLOR:
            cli->color = false;
            return CLI_OK;
        case GLOBAL_QUIET:
            cli->quiet = true;
            return CLI_OK;
        case GLOBAL_HELP:
            cli_help(cli, NULL);
            return CLI_HANDLED;
        default:
            cli_print_version(cli);
            return CLI_HANDLED;
    }
}
