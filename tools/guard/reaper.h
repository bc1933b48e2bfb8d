/* The parent of a command and of all that it starts, as a process of its own:
 * it has no children left when their whole tree is gone, also after the process
 * that started it was killed. It needs no thread, and the program that starts
 * it may have some.
 *
 * The command of `corral guard` outlives the starter. That of `corral lock` is
 * bound to it: it has a process group of its own, and the keeper kills the
 * whole tree when the starter is gone or has not extended its time. */
#ifndef CORRAL_TOOLS_GUARD_REAPER_H
#define CORRAL_TOOLS_GUARD_REAPER_H

#include <limits.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "tools/guard/forwarder.h"

/* The first argument of its process. */
#define KEEPER_WORD "_keep"

/* Whether processes whose parent is gone become the caller's children. */
void keeper_adopt_orphans(bool adopt);
/* Kills the caller's children and all that they have started, except keepers of
 * bound commands and helpers. */
void keeper_kill_orphans(void);
/* Converts a status from waitpid() to the exit code, or to 128 plus the number
 * of the fatal signal. */
int keeper_status(int how);
/* The entry point of the reaper process. words contains the arguments that
 * follow KEEPER_WORD. */
int keeper_main(char *const *words);

/* ---- for the starter (keeper_start.c) ---- */

struct keeper_options {
    char *const *command;
    char *const *env;
    const sigset_t *mask; /* of the command */
    int stdin_fd;         /* -1: ours */
    /* -1: none. Not bound: the lock that keeper and command inherit. Bound: the
     * helper's socket (client-lib/guard/helper.h), for the keeper only. */
    int fd;
    bool bound;
    int64_t live_until_ms; /* if bound; clock_monotonic_ms() */
    /* Called for a bound command after its process group has been created and
     * before the command is executed. */
    void (*prepare)(void *arg, pid_t group);
    void *arg;
};

struct keeper {
    pid_t pid;     /* 0: it was not started */
    pid_t command; /* 0: it was not executed, or that is not known */
    int fd;        /* the socket to the reaper process, or -1 */
};

enum keeper_event {
    KEEPER_FORKED,  /* value: the PID of a bound command, which awaits an order
                     */
    KEEPER_STARTED, /* value: the command's PID, or a negative errno */
    KEEPER_EXITED,  /* value: the command's status from waitpid() */
    KEEPER_TREE_EMPTY /* the last process has exited */
};

/* A message from the reaper process. */
struct keeper_report {
    enum keeper_event event;
    int value;
    int stop_signal; /* the forwarded signal that stopped the command, or 0 */
};

/* How to execute this program again: static, or in path. */
const char *keeper_program(char path[PATH_MAX]);
/* Starts the reaper process and waits until the command is running. Returns 0
 * or an errno. If keeper->pid is set after an error, the caller must still call
 * keeper_finish(). If the reaper process is killed before it replies, returns
 * ECHILD for a bound command, and 0 for an unbound command, which may be
 * running. */
int keeper_start(const struct keeper_options *options, struct keeper *keeper);

/* Extends the time for which a bound command may run. */
void keeper_live_until(const struct keeper *keeper, int64_t ms);
/* Forwards a signal, as forwarder.h describes. */
void keeper_forward(const struct keeper *keeper,
                    struct forwarded_signal signal);
/* Reads a report without blocking. Returns 1 if a report was read, 0 if no
 * report is available, and -1 if the reaper process has exited. The starter
 * receives SIGCHLD whenever the result may have changed. */
int keeper_read_report(const struct keeper *keeper,
                       struct keeper_report *report);
/* Tells the reaper process to exit, waits for it, and returns its status from
 * waitpid(). If kill_rest is true, all remaining processes of the command are
 * killed first. Otherwise, they keep running. */
int keeper_finish(struct keeper *keeper, bool kill_rest);

/* ---- between the two ---- */

/* A message to the reaper process. */
struct keeper_order {
    enum {
        KEEPER_LIVE_UNTIL,
        KEEPER_FORWARD,
        KEEPER_LEAVE_REST,
        KEEPER_KILL_REST
    } type;
    struct forwarded_signal signal;
    int64_t until_ms;
};

#endif
