/* Implements the barrier commands raise, lift and wait, and the double barrier
 * commands enter and leave. */
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "client-lib/recipe_support.h"
#include "tools/corral/ensemble/reports.h"
#include "tools/corral/output.h"
#include "tools/corral/recipes/recipes.h"
#include "tools/corral/recipes/run.h"
#include "tools/corral/text.h"

enum { OPTION_AT_LEAST = CLI_OPTION_LAST };

const struct cli_option cli_barrier_enter_options[] = {
    CLI_WAIT_OPTION(" and exit with status 121 (default: no limit)"),
    CLI_ROW(OPTION_AT_LEAST, "at-least",
            .help = "if COUNT clients have already entered, join them\n"
                    "instead of waiting for the next round"),
    {0}};

/* A double barrier that the interactive shell has entered and not yet left. */
struct cli_barrier {
    struct cli_barrier *next;
    struct corral_double_barrier *barrier;
    char *path;
};

int cli_barrier_raise(struct cli *cli, const struct cli_args *args)
{
    const char *path = args->words[0];
    int code = corral_barrier_raise_wait(cli->client, path);

    return cli_print_done(cli, cli_fail(cli, code, "barrier raise", path),
                          path);
}

int cli_barrier_lift(struct cli *cli, const struct cli_args *args)
{
    const char *path = args->words[0];
    int code = corral_barrier_lift_wait(cli->client, path);

    return cli_print_done(cli, cli_fail(cli, code, "barrier lift", path), path);
}

/* Waits for an asynchronous barrier operation, reports any error, and returns
 * the exit status. code is the result of starting the operation. */
static int wait_for_barrier_op(struct cli *cli, const struct cli_args *args,
                               const char *what, int code)
{
    if (code == CORRAL_OK) {
        code = cli_wait_done(cli, args->words[0]);
    }
    if (code == INT_MIN) {
        return cli_signal_exit_status(cli, cli->signal);
    }
    if (code == CORRAL_OPERATION_TIMEOUT && args->wait_ms >= 0) {
        return cli_error_about(cli, CLI_TIMED_OUT,
                               "timed out waiting for the barrier",
                               args->words[0]);
    }
    return cli_fail(cli, code, what, args->words[0]);
}

/* Connects the client and takes over signal handling. On failure, returns NULL
 * and stores the exit status in *status. */
static struct corral *begin_barrier_command(struct cli *cli, int *status)
{
    struct corral *client = cli_get_client(cli, status);

    if (client != NULL) {
        cli_signals_intercept(cli);
        cli_discard_events(cli);
    }
    return client;
}

int cli_barrier_await(struct cli *cli, const struct cli_args *args)
{
    int status;
    struct corral *client = begin_barrier_command(cli, &status);

    if (client == NULL) {
        return status;
    }
    status = wait_for_barrier_op(
        cli, args, "barrier wait",
        corral_barrier_await(client, args->words[0], args->wait_ms,
                             cli_post_done_event, cli));
    if (status > 128) {
        /* The interrupted operation is still running. Close the client so that
         * its result cannot reach the shell's next command. */
        cli_close_session(cli);
    }
    cli_signals_end_command(cli);
    return cli_print_done(cli, status, args->words[0]);
}

/* ---- Double barriers ---- */

/* Identifies the session in which the member was admitted. */
struct admission {
    struct cli *cli;
    uint64_t expirations;
};

static void on_entered(void *arg, int code)
{
    struct admission *admission = arg;

    admission->expirations = client_expirations(admission->cli->client);
    cli_post_done_event(admission->cli, code);
}

/* Returns true if the other members are certain to wait for this member. */
static bool is_member(const void *arg)
{
    const struct admission *admission = arg;
    const struct corral *client = admission->cli->client;

    return corral_time_left_ms(client) > 0 &&
           client_expirations(client) == admission->expirations;
}

/* Runs the command, if any, inside the entered barrier, and then leaves the
 * barrier together with the other participants. */
static int run_inside_barrier(struct cli *cli, const struct cli_args *args,
                              struct corral_double_barrier *barrier,
                              const struct admission *admission)
{
    const struct cli_holding holding = {
        .name = "barrier membership", .held = is_member, .arg = admission};
    const struct job_options options = {.command = args->command,
                                        .stdin_fd = -1};
    int status = CLI_OK;
    int left;

    if (args->command != NULL) {
        status = cli_run_while_held(cli, &holding, &options);
    }
    if (status == CLI_LOST) {
        return status;
    }
    if (cli->signal != 0) {
        /* Do not wait for the other members after a request to terminate. */
        return status == CLI_OK ? cli_signal_exit_status(cli, cli->signal)
                                : status;
    }
    left = wait_for_barrier_op(
        cli, args, "barrier leave",
        corral_double_barrier_leave(barrier, args->wait_ms, cli_post_done_event,
                                    cli));
    return status == CLI_OK ? left : status;
}

int cli_barrier_enter(struct cli *cli, const struct cli_args *args)
{
    struct corral_double_barrier *barrier = NULL;
    struct admission admission = {.cli = cli};
    int64_t count;
    int status, code;
    struct corral *client;
    struct cli_barrier *entered;

    if (!cli_parse_int(args->words[1], 1, INT_MAX, &count)) {
        return cli_error_about(cli, CLI_USAGE,
                               "invalid COUNT (expected a positive integer)",
                               args->words[1]);
    }
    client = begin_barrier_command(cli, &status);
    if (client == NULL) {
        return status;
    }
    cli_explain_lock_wait_in_each_session(cli);
    code = cli_has_opt(args, OPTION_AT_LEAST)
               ? corral_double_barrier_create_at_least(client, args->words[0],
                                                       (int)count, &barrier)
               : corral_double_barrier_create(client, args->words[0],
                                              (int)count, &barrier);
    if (code == CORRAL_OK) {
        code = corral_double_barrier_enter(barrier, args->wait_ms, on_entered,
                                           &admission);
    }
    status = wait_for_barrier_op(cli, args, "barrier enter", code);
    if (status == CLI_OK && cli->shell && args->command == NULL) {
        entered = MEM_NEW(struct cli_barrier);
        *entered = (struct cli_barrier){cli->barriers, barrier,
                                        mem_copy_text(args->words[0])};
        cli->barriers = entered;
        barrier = NULL;
    } else if (status == CLI_OK) {
        status = run_inside_barrier(cli, args, barrier, &admission);
    }
    corral_double_barrier_destroy(barrier);
    cli_signals_end_command(cli);
    return args->command != NULL ? status
                                 : cli_print_done(cli, status, args->words[0]);
}

static void remove_entered_barrier(struct cli_barrier **at)
{
    struct cli_barrier *entered = *at;

    *at = entered->next;
    corral_double_barrier_destroy(entered->barrier);
    mem_free(entered->path);
    mem_free(entered);
}

int cli_barrier_leave(struct cli *cli, const struct cli_args *args)
{
    struct cli_barrier **at = &cli->barriers;
    int status;

    while (*at != NULL && strcmp((*at)->path, args->words[0]) != 0) {
        at = &(*at)->next;
    }
    if (*at == NULL) {
        return cli_error_about(
            cli, CLI_FAILED,
            "cannot leave a barrier that this shell has not entered",
            args->words[0]);
    }
    if (begin_barrier_command(cli, &status) == NULL) {
        return status;
    }
    status = wait_for_barrier_op(
        cli, args, "barrier leave",
        corral_double_barrier_leave((*at)->barrier, args->wait_ms,
                                    cli_post_done_event, cli));
    if (status == CLI_OK) {
        remove_entered_barrier(at);
    }
    cli_signals_end_command(cli);
    return cli_print_done(cli, status, args->words[0]);
}

void cli_barriers_leave_all(struct cli *cli)
{
    while (cli->barriers != NULL) {
        remove_entered_barrier(&cli->barriers);
    }
}
