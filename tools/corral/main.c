/* The entry point of corral, the command-line client. It runs a single command
 * or a shell. This is the only file that lists all command tables. */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text_file.h"
#include "client-lib/guard/helper.h"
#include "tools/corral/operator.h"
#include "tools/corral/output.h"
#include "tools/corral/settings.h"
#include "tools/corral/zkcli/shell.h"
#include "tools/guard/helper_main.h"
#include "tools/guard/reaper.h"
#include "tools/guard/service_manager.h"

#define DEFAULT_TIMEOUT_MS 10000

static const struct cli_command *const tables[] = {
    cli_node_commands,
    cli_tree_commands,
    cli_find_commands,
    cli_fence_commands,
    cli_admin_commands,
    cli_watch_commands,
    cli_follow_commands,
    cli_multi_commands,
    cli_copy_commands,
    cli_log_commands,
    cli_revert_commands,
    cli_guard_commands,
    cli_proxy_commands,
    cli_claim_commands,
    cli_recipe_commands,
    cli_member_commands,
    cli_migrate_commands,
    cli_session_commands,
    cli_top_commands,
    cli_usage_commands,
    cli_cert_commands,
    cli_shell_commands,
    NULL,
};

static int init_cli(struct cli *cli)
{
    char *auths = text_copy_env("CORRAL_AUTH");
    const char *no_color = getenv("NO_COLOR");
    const char *socket_path = getenv("CORRAL_SOCKET");
    const char *term = getenv("TERM");
    int status = CLI_OK;

    mailbox_init(&cli->mailbox);
    (void)pthread_mutex_init(&cli->failures_mutex, NULL);
    cli->hosts_variable = text_copy_env("CORRAL_SERVERS");
    if (cli->hosts_variable != NULL && cli->hosts_variable[0] != '\0') {
        cli->hosts = cli->hosts_variable;
        cli->hosts_given = true;
    }
    if (socket_path != NULL && socket_path[0] != '\0') {
        cli->socket_path = mem_copy_text(socket_path);
    }
    cli->terminal = isatty(STDOUT_FILENO) == 1;
    cli->color = cli->terminal && (no_color == NULL || no_color[0] == '\0') &&
                 term != NULL && strcmp(term, "dumb") != 0;
    if (!security_read_environment(&cli->access)) {
        status = cli_error(cli, CLI_USAGE, "%s", cli->access.why);
    }
    if (auths != NULL) {
        status = status == CLI_OK ? cli_parse_credentials(cli, auths) : status;
        explicit_bzero(auths, strlen(auths));
        mem_free(auths);
    }
    cli->environment_auths_count = cli->auths_count;
    return status;
}

static int shut_down_cli(struct cli *cli, int status)
{
    cli_operator_end(cli);
    cli_client_close(cli);
    security_options_deinit(&cli->access);
    cli_settings_free(cli);
    mem_free(cli->hosts_variable);
    mem_free(cli->socket_path);
    cli_signals_restore(cli);
    cli_discard_events(cli);
    mailbox_deinit(&cli->mailbox);
    (void)pthread_mutex_destroy(&cli->failures_mutex);
    return cli_check_output(cli, status);
}

/* Opens /dev/null on any closed standard descriptor, so that a socket cannot
 * take its number. The descriptor is opened in the wrong direction and with
 * O_CLOEXEC, so using it still fails and child programs see it as closed. */
static void reserve_standard_fds(void)
{
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        if (fcntl(fd, F_GETFD) < 0) {
            (void)open("/dev/null",
                       (fd == STDIN_FILENO ? O_WRONLY : O_RDONLY) | O_CLOEXEC);
        }
    }
}

/* Looks ahead for --json, so that errors in earlier options are JSON too. */
static bool has_json_option(char *const *words)
{
    for (; *words != NULL && strcmp(*words, "--") != 0; words++) {
        if (strcmp(*words, "--json") == 0 || strcmp(*words, "-j") == 0) {
            return true;
        }
    }
    return false;
}

/* Under systemd, terminates this process by re-raising SIGTERM, SIGHUP or
 * SIGPIPE. systemd treats death from these signals as a clean stop, but treats
 * an exit status of 128 plus the signal's number as a failure. */
static void reraise_signal_for_systemd(int number)
{
    sigset_t set;

    if ((number == SIGTERM || number == SIGHUP || number == SIGPIPE) &&
        is_service_manager_pid(getppid())) {
        (void)signal(number, SIG_DFL);
        (void)sigemptyset(&set);
        (void)sigaddset(&set, number);
        (void)pthread_sigmask(SIG_UNBLOCK, &set, NULL);
        (void)raise(number);
    }
}

static int run_arguments(struct cli *cli, char **words, int count)
{
    int used = 0;
    int status = cli_globals_parse(cli, words, count, &used);

    if (status == CLI_OK) {
        status = cli_check_hosts_variable(cli);
    }
    if (status != CLI_OK) {
        return status;
    }
    cli->color = cli->color && !cli->json;
    if (used < count) {
        return cli_run_command(cli, words + used, count - used);
    }
    status = cli_shell_prepare(cli);
    return status == CLI_OK ? cli_shell_loop(cli, NULL) : status;
}

static int run_cli(int argc, char **argv)
{
    struct cli cli = {.tables = tables,
                      .hosts = cli_default_hosts,
                      .timeout_ms = DEFAULT_TIMEOUT_MS,
                      .json_ahead = has_json_option(argv + 1),
                      .signal_fd = -1};
    int status = init_cli(&cli);

    if (status == CLI_OK) {
        status = argc > 1 && strcmp(argv[1], ZKCLI_SUBCOMMAND) == 0
                     ? zkcli_main(&cli, argv + 2, argc - 2)
                     : run_arguments(&cli, argv + 1, argc - 1);
    }
    status = shut_down_cli(&cli, status == CLI_HANDLED ? CLI_OK : status);
    if (cli.interrupted && status == 128 + SIGINT) {
        (void)signal(SIGINT, SIG_DFL);
        /* Re-raise SIGINT. If only the child process received the Ctrl-C,
         * signal the whole process group, as the terminal would have done. */
        (void)kill(cli.had_terminal ? 0 : getpid(), SIGINT);
    }
    if (status == 128 + cli.fatal_signal) {
        reraise_signal_for_systemd(cli.fatal_signal);
    }
    return status;
}

/* Dispatches to the reaper and helper processes before reading any settings,
 * because they inherit an environment that is not meant for them. */
int main(int argc, char **argv)
{
    if (argc > 1 && strcmp(argv[1], REAPER_SUBCOMMAND) == 0) {
        return reaper_main(argv + 2);
    }
    if (argc > 1 && strcmp(argv[1], HELPER_SUBCOMMAND) == 0) {
        return helper_main(argv + 2);
    }
    reserve_standard_fds();
    return run_cli(argc, argv);
}
