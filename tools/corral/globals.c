/* Handles the global options, which are valid before and after any command. */
#include "config.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "base/text_file.h"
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
    GLOBAL_NO_COLOR
};

const struct cli_option cli_global_options[] = {
    {GLOBAL_SERVER, "server", .value = "HOSTS"},
    {GLOBAL_SERVER, "servers",
     .value = "HOSTS"}, /* Alias that matches the name of CORRAL_SERVERS. */
    {GLOBAL_TIMEOUT, "timeout", .value = "TIME"},
    {GLOBAL_READ_ONLY, "read-only", .value = NULL},
    {GLOBAL_AUTH, "auth", .value = "SCHEME:CRED"},
    {GLOBAL_AUTH_FILE, "auth-file", .value = "FILE"},
#define X(id, name, text) {CLI_OPTION_ACCESS + (id), name, .value = (text)},
    ACCESS_MAP(X)
#undef X
        {GLOBAL_JSON, "json", .value = NULL},
    {GLOBAL_NO_COLOR, "no-color", .value = NULL},
    {GLOBAL_QUIET, "quiet", .value = NULL},
    {GLOBAL_HELP, "help", .value = NULL},
    {GLOBAL_VERSION, "version", .value = NULL},
    {0},
};

static int parse_credential(struct cli *cli, const char *text)
{
    const char *colon = strchr(text, ':');
    char *scheme;

    if (colon == NULL || colon == text) {
        /* Do not print the value, which may be a secret. */
        return cli_error(cli, CLI_USAGE, "credentials are SCHEME:CRED");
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
            cli_notice(cli,
                       "%.512s: line %" PRIu64
                       ": the blank at its end is part of the credential",
                       path, number);
        }
    }
}

static int read_auth_file(struct cli *cli, const char *path)
{
    struct buf text = {0};
    struct stat status;
    const char *why;
    int code;

    if (text_file_read(path, AUTH_FILE_MAX, &text, &why) != 0) {
        code = cli_error(cli, CLI_USAGE, "%.512s: %s", path, why);
    } else {
        if (stat(path, &status) == 0 && (status.st_mode & 077) != 0) {
            cli_notice(cli, "others may read %.512s", path);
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

    if (id >= CLI_OPTION_ACCESS) {
        return security_set_option(
                   &cli->access, (enum security_option)(id - CLI_OPTION_ACCESS),
                   value)
                   ? CLI_OK
                   : cli_error(cli, CLI_USAGE, "%s", cli->access.why);
    }
    switch (id) {
        case GLOBAL_SERVER:
            cli->hosts = value;
            return CLI_OK;
        case GLOBAL_TIMEOUT:
            if (!cli_parse_duration(value, INT_MAX, &ms) || ms == 0) {
                return cli_error_about(cli, CLI_USAGE, "not a time-out", value);
            }
            cli->timeout_ms = (int)ms;
            cli->timeout_given = true;
            return CLI_OK;
        case GLOBAL_READ_ONLY:
            cli->read_only = true;
            return CLI_OK;
        case GLOBAL_AUTH:
            status = parse_credential(cli, value);
            memset(value, '*', strlen(value));
            return status;
        case GLOBAL_AUTH_FILE:
            return read_auth_file(cli, value);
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
