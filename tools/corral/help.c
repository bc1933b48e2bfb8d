/* Generates help from the tables of commands and options. */
#include <stdio.h>
#include <string.h>

#include "tools/corral/output.h"

#define HELP_COLUMN 23 /* where option descriptions begin by default */

static const char usage_text[] =
    "Usage: corral [options] [COMMAND [arguments]]\n"
    "Without a command: a shell; commands from stdin when it is no terminal.\n"
    "  -s, --servers HOSTS     host:port,.../chroot (127.0.0.1:2181, or the\n"
    "                          environment's CORRAL_SERVERS)\n"
    "  -t, --timeout TIME      of the session, and to wait for a server (10s)\n"
    "  -r, --read-only         a server without a quorum will do for reading,\n"
    "                          if it has readonlymode.enabled=true\n"
    "  -a, --auth SCHEME:CRED  credentials; also lines of --auth-file FILE,\n"
    "                          or of CORRAL_AUTH, which ps does not show\n"
    "  -j, --json              for programs: one line of JSON per result\n"
    "      --no-color          no colours (also with NO_COLOR set)\n"
    "  -q, --quiet             no notices, no progress\n"
    "  -h, --help, -V, --version\n" ACCESS_USAGE
    "Times: 10s, 500ms, 5m, 2h, 1d; a bare number is seconds.\n";

/* Appends an option as it is typed, such as "-n, --lines N". */
static void append_syntax(struct buf *out, const struct cli_option *option)
{
    if (option->id < CLI_OPTION_WAIT) {
        buf_printf(out, "-%c%s", option->id, option->name != NULL ? ", " : "");
    }
    if (option->name != NULL) {
        buf_printf(out, "--%s", option->name);
    }
    if (option->value != NULL) {
        buf_printf(out, " %s", option->value);
    }
}

/* Appends the lines that describe the options of a command, and its notes. */
static void append_options(struct buf *out, const struct cli_command *command)
{
    int column = command->help_column > 0 ? command->help_column : HELP_COLUMN;
    size_t line = out->len; /* where the current line begins */

    for (const struct cli_option *option = command->options;
         option != NULL && option->id != 0; option++) {
        if (option->help == NULL) {
            continue;
        }
        buf_append_text(out, out->len > line                ? ", "
                             : option->id < CLI_OPTION_WAIT ? "  "
                                                            : "      ");
        append_syntax(out, option);
        for (const char *rest = option->help; *rest != '\0'; line = out->len) {
            int used = (int)(out->len - line), len = (int)strcspn(rest, "\n");

            if (used + 2 > column) {
                buf_append_text(out, "\n");
                used = 0;
            }
            buf_printf(out, "%*s%.*s\n", column - used, "", len, rest);
            rest += len + (rest[len] == '\n');
        }
    }
    buf_append_text(out, command->notes != NULL ? command->notes : "");
}

static void print_command_help(const struct cli *cli,
                               const struct cli_command *command)
{
    const char *program = cli->shell ? "" : "corral ";
    struct buf options = {0};

    append_options(&options, command);
    if (cli_wants_json(cli)) {
        struct json json = cli_json_begin("command", command->name);

        json_text(&json, "usage", command->usage);
        json_text(&json, "description", command->help);
        json_text(&json, "options",
                  command->example != NULL ? buf_text(&options) : NULL);
        json_text(&json, "example", command->example);
        cli_print_json(&json);
    } else {
        (void)printf("Usage: %s%s%s%s\n%s\n%s", program, command->name,
                     command->usage[0] == '\0' ? "" : " ", command->usage,
                     command->help, buf_text(&options));
        if (command->example != NULL) {
            (void)printf("Example: %s%s\n", program, command->example);
        }
    }
    buf_deinit(&options);
}

static void print_commands_json(const struct cli *cli)
{
    const struct cli_command *command;

    for (size_t i = 0; (command = cli_command_at(cli, i)) != NULL; i++) {
        if (cli_command_is_shown(cli, command)) {
            print_command_help(cli, command);
        }
    }
}

void cli_help(const struct cli *cli, const struct cli_command *command)
{
    cli_ensure_newline();
    if (command != NULL) {
        print_command_help(cli, command);
        /* Also show subcommands, such as "backup verify". */
        (void)cli_print_group_help(cli, command->name);
        return;
    }
    if (cli_wants_json(cli)) {
        print_commands_json(cli);
        return;
    }
    if (!cli->shell) {
        (void)fputs(usage_text, stdout);
    }
    (void)puts("Commands (each with --help):");
    for (size_t i = 0; (command = cli_command_at(cli, i)) != NULL; i++) {
        if (cli_command_is_shown(cli, command)) {
            (void)printf("  %-15s %s\n", command->name, command->help);
        }
    }
    if (!cli->shell) {
        (void)puts("Exit status:");
#define X(name, number, text) (void)printf("  %3d  %s\n", number, text);
        CLI_EXIT_MAP(X)
#undef X
        (void)puts("  128+N  the command was ended by signal N");
    }
}
