/* Runs a command only while something, such as a lock, is held.
 *
 * The command has its own process group, which gets our signals. Its parent,
 * the keeper, gets the time until which the command may live, again and again.
 * It kills all that the command has started when that time has passed, or when
 * this process was killed (kill -9) or stopped: so nothing outlives its lock.
 * After a kill, the client's helper ends the session when all keepers are done.
 */
#ifndef CORRAL_TOOLS_CORRAL_RUN_H
#define CORRAL_TOOLS_CORRAL_RUN_H

#include <sys/types.h>

#include "guard/keeper.h"
#include "tools/corral/cli.h"

struct cli_run {
    pid_t pid; /* of the command; also its process group */
    struct keeper keeper;
    bool killed;         /* by KILL: it could not end what it has started */
    int terminal_fd;     /* the command is in its foreground; -1: none */
    bool wants_terminal; /* stopped until it gets the terminal */
};

struct cli_run_options {
    char *const *command;
    char *const *extra_env; /* "NAME=value"; ended by NULL */
    int stdin_fd;           /* -1: ours */
    int64_t live_until_ms;  /* clock_monotonic_ms(); INT64_MAX: no end */
};

/* Our environment, with extra's variables in the place of older ones. Gives the
 * array only. */
char **cli_run_env(char *const *extra);
/* 0, CLI_NOT_EXECUTABLE, CLI_NOT_FOUND or CLI_FAILED: it was said why. */
int cli_keeper_start(struct cli *cli, const struct keeper_options *options,
                     struct keeper *keeper);
/* The same results. Signals must have been taken. */
int cli_run_start(struct cli *cli, const struct cli_run_options *options,
                  struct cli_run *run);
void cli_run_live_until(struct cli_run *run, int64_t ms);
void cli_run_signal(const struct cli_run *run, int number);
/* Has it ended? *status is its own then, or of cli_signalled(). To be asked
 * again and again: it also gives the command the terminal when it wants it. */
bool cli_run_ended(struct cli *cli, struct cli_run *run, int *status);
/* Another process of our group wants the terminal: it gets it until the command
 * reads again. */
void cli_run_share_terminal(struct cli_run *run);
/* After it has ended. kill_rest: all that it has started goes, too. */
void cli_run_finish(struct cli *cli, struct cli_run *run, bool kill_rest);

/* What must stay held while the command runs. */
struct cli_holding {
    struct corral *client;
    bool (*held)(const void *arg);
    const void *arg;
    bool outlives;  /* the command continues when it is lost */
    bool revocable; /* CORRAL_REVOKED ends the command */
};
/* Runs command to its end or until the tenure is lost: then sends TERM, and
 * KILL before servers can give it to others. Gives the command's status,
 * CLI_LOST, or why it did not start. */
int cli_run_while(struct cli *cli, const struct cli_holding *holding,
                  struct cli_run_options *options);
/* How long a command has between TERM and KILL. */
int64_t cli_grace_ms(struct corral *client);
/* Until when the session surely exists, and what is held with it. */
int64_t cli_safe_until_ms(struct corral *client);

#endif
