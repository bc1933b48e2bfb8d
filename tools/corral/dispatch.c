/* Parses a command's arguments, applies the connection settings and runs the
 * command. */
#include <string.h>

#include "base/mem.h"
#include "tools/corral/names.h"
#include "tools/corral/operator.h"
#include "tools/corral/output.h"
#include "tools/corral/passwords.h"
#include "tools/corral/settings.h"
#include "tools/corral/text.h"

static bool overwrites_path(const struct cli_command *command,
                            const struct cli_args *args)
{
    for (size_t i = 0; i < CLI_OPTIONS_MAX; i++) {
        if (args->values[i] != NULL && args->options[i].overwrites) {
            return true;
        }
    }
    return (command->flags & CLI_OVERWRITES) != 0;
}

/* Removes the trailing slash that completion leaves on a path, as in "ls /a/".
 * The create command is exempt, because a sequential znode's name prefix may be
 * empty. A destructive command fails instead, because "/tenants/$NAME" with an
 * empty variable would select all tenants. The interactive shell has no
 * variables. Returns the exit status. */
static int handle_trailing_slash(const struct cli *cli,
                                 const struct cli_command *command,
                                 struct cli_args *args)
{
    char *path = args->count > 0 ? args->words[0] : NULL;
    size_t len = path == NULL ? 0 : strlen(path);

    if (len <= 2 || path[0] != '/' || path[len - 1] != '/' ||
        path[len - 2] == '/' || strcmp(command->name, "create") == 0) {
        return CLI_OK;
    }
    if (!cli->prompt && overwrites_path(command, args)) {
        return cli_error(
            cli, CLI_USAGE,
            "%s: invalid path %.512s: the path ends with a slash (check "
            "for an empty shell variable, or remove the slash)",
            command->name, path);
    }
    path[len - 1] = '\0';
    return CLI_OK;
}

static int apply_settings(struct cli *cli, const struct cli_command *command,
                          const struct cli_args *args)
{
    if ((command->flags & CLI_LOCAL) != 0) {
        return CLI_OK;
    }
    if ((command->flags & CLI_OWN_SERVERS) != 0 && args->count > 0) {
        return cli_settings_apply(cli, CLI_SETTINGS_NONE);
    }
    return cli_settings_apply(cli, (command->flags & CLI_PROXY) != 0
                                       ? CLI_SETTINGS_NO_CREDENTIALS
                                       : CLI_SETTINGS_ALL);
}

int cli_check_output(struct cli *cli, int status)
{
    if (cli_flush_output()) {
        return status;
    }
    clearerr(stdout);
    /* The next line of a script may delete what this command failed to save. */
    cli->leaving = true;
    return cli_error(cli, status == CLI_OK ? CLI_FAILED : status,
                     "cannot write to standard output, so the output is "
                     "incomplete (check for a full disk or a closed pipe)");
}

/* Runs the command, through the operator socket if that applies. */
static int connect_and_run(struct cli *cli, const struct cli_command *command,
                           const struct cli_args *args)
{
    int status = CLI_OK;

    cli->wait_ms = cli->renew_session && args->wait_ms > 0 ? args->wait_ms : 0;
    if ((command->flags & CLI_LOCAL) == 0) {
        status = cli_operator_begin(cli, command->flags, args->wait_ms);
        if (status == CLI_OK && (command->flags & CLI_NO_SESSION) == 0) {
            status = cli_check_passwords(
                cli, (command->flags & (CLI_PROXY | CLI_OWN_SERVERS)) != 0
                         ? NULL
                         : cli->hosts);
        }
    }
    if (status == CLI_OK && ((command->flags & CLI_CLIENT) == 0 ||
                             cli_get_client(cli, &status) != NULL)) {
        status = cli_check_output(cli, command->run(cli, args));
    }
    if (!cli->operator_requested) {
        cli_operator_end(cli);
    }
    return status;
}

static int dispatch_command(struct cli *cli, char **words, int count)
{
    struct cli_args args;
    int used = 0;
    int status;
    const struct cli_command *command =
        cli_command_find(cli, words, count, &used);

    if (command == NULL) {
        return cli_report_unknown_command(cli, words, count);
    }
    if ((command->flags & CLI_SHELL) != 0 && !cli->shell) {
        return cli_error(
            cli, CLI_USAGE,
            "%s: this command is available only in the corral shell%s",
            command->name,
            strcmp(command->name, "addauth") == 0
                ? " (use --auth SCHEME:CRED instead)"
                : "");
    }
    if ((command->flags & CLI_RAW_ARGS) != 0) {
        args = (struct cli_args){.words = words + used, .count = count - used};
        return command->run(cli, &args);
    }
    status = cli_args_parse(cli, command, words + used, count - used, &args);
    if (status != CLI_OK) {
        return status == CLI_HANDLED ? CLI_OK : status;
    }
    if (args.command == NULL && cli_has_opt(&args, CLI_OPTION_DELAY)) {
        return cli_error(
            cli, CLI_USAGE,
            "%s: --release-delay requires a command to run (add -- COMMAND)",
            command->name);
    }
    status = handle_trailing_slash(cli, command, &args);
    status = status == CLI_OK ? apply_settings(cli, command, &args) : status;
    if (status != CLI_OK) {
        return status;
    }
    cli->json_ahead = false;
    cli->color = cli->color && !cli->json;
    args.dash_is_stdin = !cli->shell;
    reason_set(""); /* Clear the error reason of an earlier command. */
    cli->wants_helper = args.command != NULL;
    cli->release_delay_ms = args.delay_ms;
    status = connect_and_run(cli, command, &args);
    cli->wants_helper = false;
    (void)cli_reset_result_slot(cli); /* Free the command's last result. */
    return status;
}

int cli_run_command(struct cli *cli, char **words, int count)
{
    const struct cli_alias *alias = cli_alias_find(words[0]);
    struct cli_words ours;
    const char *reason;
    char **all;
    int status;

    if (alias == NULL || alias->words == NULL ||
        cli_words_split(alias->words, &ours, &reason) != 0) {
        return dispatch_command(cli, words, count);
    }
    all = MEM_ARRAY(char *, (size_t)(ours.count + count));
    for (int i = 0; i < ours.count; i++) {
        all[i] = ours.items[i];
    }
    for (int i = 1; i < count; i++) {
        all[ours.count + i - 1] = words[i];
    }
    status = dispatch_command(cli, all, ours.count + count - 1);
    mem_free(all);
    cli_words_deinit(&ours);
    return status;
}
