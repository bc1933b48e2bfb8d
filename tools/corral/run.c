/* Starts and ends a command that runs while something is held. */
#include "tools/corral/run.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/mem.h"
#include "tools/corral/output.h"

static bool same_name(const char *a, const char *b)
{
    size_t len = strcspn(a, "=");

    return strncmp(a, b, len) == 0 && b[len] == '=';
}

/* A lock within a lock has both tokens. */
char **cli_run_env(char *const *extra)
{
    size_t count = 0, extras = 0;
    char **env;

    while (environ[count] != NULL) {
        count++;
    }
    while (extra != NULL && extra[extras] != NULL) {
        extras++;
    }
    env = MEM_ARRAY(char *, count + extras + 1);
    for (size_t i = 0; i < extras; i++) {
        env[i] = extra[i];
    }
    count = extras;
    for (char **old = environ; *old != NULL; old++) {
        size_t i = 0;

        while (i < extras && !same_name(extra[i], *old)) {
            i++;
        }
        if (i == extras) {
            env[count++] = *old;
        }
    }
    return env;
}

/* ---- the terminal -------------------------------------------------------- */

/* The command starts in the background: it may write, and we pass Ctrl-C on.
 * When it wants to read, the kernel stops it, and we give it our place in the
 * foreground if we have that. Not earlier: in "corral lock ... | less", less
 * needs the terminal. */
static void to_foreground(struct cli_run *run)
{
    int fd = open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY);

    if (fd < 0) {
        return;
    }
    if (tcgetpgrp(fd) == getpgrp() && tcsetpgrp(fd, run->pid) == 0) {
        run->terminal_fd = fd;
        run->wants_terminal = false;
        (void)kill(-run->pid, SIGCONT);
    } else {
        (void)close(fd); /* we are in the background: try again later */
    }
}

/* Needs TTOU blocked, which would stop us. */
static void from_foreground(struct cli_run *run)
{
    if (run->terminal_fd < 0) {
        return;
    }
    (void)tcsetpgrp(run->terminal_fd, getpgrp());
    (void)close(run->terminal_fd);
    run->terminal_fd = -1;
}

void cli_run_share_terminal(struct cli_run *run)
{
    /* Else we are all in the background until the shell's fg. */
    if (run->terminal_fd >= 0 && tcgetpgrp(run->terminal_fd) == run->pid) {
        from_foreground(run);
        (void)kill(0, SIGCONT);
    }
}

/* ---- the command --------------------------------------------------------- */

static void finish_keeper(const struct cli *cli, struct keeper *keeper,
                          bool kill_rest)
{
    if (!keeper_finish(keeper, kill_rest) && cli->alone) {
        keeper_kill_orphans();
    }
}

int cli_keeper_start(struct cli *cli, const struct keeper_options *options,
                     struct keeper *keeper)
{
    int err = keeper_start(options, keeper);
    bool has_keeper = keeper->pid != 0;

    if (err == 0) {
        return CLI_OK;
    }
    if (has_keeper && options->bound) {
        finish_keeper(cli, keeper, true);
    } else if (has_keeper) {
        (void)waitpid(keeper->pid, NULL, 0);
    }
    /* The keeper has the command's arguments, too. */
    if (err == EAGAIN || err == ECHILD || (!has_keeper && err != E2BIG)) {
        return cli_error(cli, CLI_FAILED, "no process: %s", strerror(err));
    }
    return cli_error(cli, err == ENOENT ? CLI_NOT_FOUND : CLI_NOT_EXECUTABLE,
                     "%.512s: %s", options->command[0], strerror(err));
}

/* What a killed keeper leaves comes to us. Not if that could be mixed up with
 * the jobs of a shell that has executed us in its place. */
static void adopt_orphans(const struct cli *cli)
{
    keeper_adopt_orphans(cli->alone && cli->keepers > 0);
}

int cli_run_start(struct cli *cli, const struct cli_run_options *options,
                  struct cli_run *run)
{
    char **env = cli_run_env(options->extra_env);
    int status;

    *run = (struct cli_run){.terminal_fd = -1};
    (void)fflush(stdout);
    cli->keepers++;
    adopt_orphans(cli);
    status = cli_keeper_start(cli,
                              &(struct keeper_options){
                                  .command = options->command,
                                  .env = env,
                                  .mask = &cli->signals_before,
                                  .stdin_fd = options->stdin_fd,
                                  .fd = cli->helper_fd,
                                  .bound = true,
                                  .live_until_ms = options->live_until_ms,
                              },
                              &run->keeper);
    if (status != CLI_OK) {
        cli->keepers--;
        adopt_orphans(cli);
    }
    run->pid = run->keeper.command;
    mem_free(env);
    return status;
}

void cli_run_finish(struct cli *cli, struct cli_run *run, bool kill_rest)
{
    kill_rest = kill_rest || run->killed;
    if (!kill_rest) {
        keeper_adopt_orphans(false); /* its daemons are not ours */
    }
    finish_keeper(cli, &run->keeper, kill_rest);
    cli->keepers--;
    adopt_orphans(cli);
    from_foreground(run);
}

void cli_run_live_until(struct cli_run *run, int64_t ms)
{
    keeper_live_until(&run->keeper, ms);
}

void cli_run_signal(const struct cli_run *run, int number)
{
    (void)kill(-run->pid, number);
    (void)kill(-run->pid, SIGCONT); /* stopped, it would not get it */
}

static void take_stop(struct cli_run *run, int number)
{
    if (number == SIGTSTP) {
        /* Ctrl-Z: a holder of a lock must not be stopped. */
        (void)kill(-run->pid, SIGCONT);
    } else if (number == SIGTTIN || number == SIGTTOU) {
        run->wants_terminal = true;
    }
}

bool cli_run_ended(struct cli *cli, struct cli_run *run, int *status)
{
    bool news;
    int how;

    while ((news = keeper_news(&run->keeper, &how)) && WIFSTOPPED(how)) {
        take_stop(run, WSTOPSIG(how));
    }
    if (!news) {
        if (run->wants_terminal) {
            to_foreground(run);
        }
        return false;
    }
    run->killed = WIFSIGNALED(how) && WTERMSIG(how) == SIGKILL;
    cli->had_terminal = run->terminal_fd >= 0;
    *status =
        WIFSIGNALED(how) ? cli_signalled(cli, WTERMSIG(how)) : WEXITSTATUS(how);
    return true;
}
