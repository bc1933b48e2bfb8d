/* The parent of a command and of all that it starts, as a process of its own:
 * it has no children left when their whole tree is gone, also after the process
 * that started it was killed. It needs no thread, and the program that starts
 * it may have some.
 *
 * The command of `corral guard` outlives the starter. That of `corral lock` is
 * bound to it: it has a process group of its own, and the keeper kills the
 * whole tree when the starter is gone or has not extended its time. */
#ifndef CORRAL_GUARD_KEEPER_H
#define CORRAL_GUARD_KEEPER_H

#include <limits.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* The first argument of its process. */
#define KEEPER_WORD "_keep"

/* The signals that it passes on to a command that is not bound, and CHLD. */
void keeper_signals(sigset_t *set);
/* Whether processes whose parent is gone become the caller's children. */
void keeper_adopt_orphans(bool adopt);
/* Kills the caller's children and all that they have started, except keepers of
 * bound commands and helpers. */
void keeper_kill_orphans(void);
/* Sends a signal to one process, or, if that has ended (0), to all children of
 * the caller: a daemon is one of them. */
void keeper_signal(pid_t pid, int number);
/* In the new process. words: those behind KEEPER_WORD. Gives the command's exit
 * status, or 128 and the signal's number. */
int keeper_main(char *const *words);

/* ---- for the starter (keeper_start.c) ---- */

struct keeper_options {
    char *const *command;
    char *const *env;
    const sigset_t *mask; /* of the command */
    int stdin_fd;         /* -1: ours */
    /* -1: none. Not bound: the lock that keeper and command inherit. Bound: the
     * helper's socket (client-lib/helper.h), for the keeper only. */
    int fd;
    bool bound;
    int64_t live_until_ms; /* if bound; clock_monotonic_ms() */
};

struct keeper {
    pid_t pid;     /* 0: it was not started */
    pid_t command; /* 0: it was not executed, or that is not known */
    int fd;        /* to the keeper of a bound command */
};

/* How to execute this program again: static, or in path. */
const char *keeper_program(char path[PATH_MAX]);
/* Waits until the command runs. 0, or an errno; if there is a keeper then, it
 * is that of the command's exec, and the keeper ends. If the keeper is killed
 * before it has answered, a command that is not bound may run: 0. Else ECHILD.
 */
int keeper_start(const struct keeper_options *options, struct keeper *keeper);

/* The rest is for a bound command. */

void keeper_live_until(const struct keeper *keeper, int64_t ms);
/* Has the command stopped or ended? *how is as of waitpid(). The starter gets a
 * CHLD when there is news. */
bool keeper_news(const struct keeper *keeper, int *how);
/* After the command has ended. kill_rest: kills all that it has started, and
 * waits until that is gone. Else that lives on without a keeper. False: the
 * keeper was killed. */
bool keeper_finish(struct keeper *keeper, bool kill_rest);

/* ---- between the two ---- */

/* To the keeper: a time until which the command may live, or one of these. */
#define KEEPER_LEAVE_REST INT64_C(-1)
#define KEEPER_KILL_REST INT64_C(-2)

/* From the keeper: first the command's pid, or minus an errno; then what
 * waitpid() says of it. Each is an int. */

#endif
