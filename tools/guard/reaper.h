/* The reaper is a separate process that runs a command and, as a Linux child
 * subreaper, adopts all of the command's orphaned descendants. When the reaper
 * has no children left, the whole process tree has exited. This works even if
 * the process that started the reaper (the "starter") has been killed. The
 * reaper needs no threads, and the starter may be multi-threaded.
 *
 * The command of `corral guard` can outlive the starter. The command of `corral
 * lock` is "bound" to the starter: it runs in its own process group, and the
 * reaper kills the whole tree if the starter exits or fails to extend the
 * deadline. */
#ifndef CORRAL_TOOLS_GUARD_REAPER_H
#define CORRAL_TOOLS_GUARD_REAPER_H

#include <limits.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "tools/guard/forwarder.h"

/* The first argument with which corral runs as the reaper process. */
#define REAPER_SUBCOMMAND "_keep"

/* Sets whether the calling process adopts its orphaned descendants. */
void reaper_adopt_orphans(bool adopt);
/* Kills all descendants of the calling process, except for helper processes and
 * the reapers of bound commands. */
void reaper_kill_orphans(void);
/* Converts a status from waitpid() to the exit code, or to 128 plus the number
 * of the fatal signal. */
int reaper_exit_code(int how);
/* Runs the reaper process with the command-line arguments that follow
 * REAPER_SUBCOMMAND, and returns its exit status. */
int reaper_main(char *const *args);

/* ---- interface for the starter (reaper_start.c) ---- */

struct reaper_options {
    char *const *command;
    char *const *env;
    const sigset_t *mask; /* the command's signal mask */
    int stdin_fd; /* the command's standard input, or -1 to inherit it */
    /* A descriptor to pass on, or -1. For an unbound command, this is the lock
     * that both the reaper and the command inherit. For a bound command, it is
     * the helper's socket (client-lib/guard/helper.h), which only the reaper
     * inherits. */
    int fd;
    bool bound;
    /* The time at which the command is killed unless the deadline is extended,
     * by clock_monotonic_ms(). Used only if bound is true. */
    int64_t live_until_ms;
    /* Called for a bound command after its process group has been created and
     * before the command is executed. */
    void (*prepare)(void *arg, pid_t group);
    void *arg;
};

struct reaper {
    pid_t pid;     /* the reaper's PID, or 0 if it was not started */
    pid_t command; /* the command's PID, or 0 if not started or unknown */
    int fd;        /* the socket to the reaper process, or -1 */
};

enum reaper_event {
    /* The value is the PID of a bound command, which waits for the starter's
     * first message before it is executed. */
    REAPER_FORKED,
    REAPER_STARTED,   /* value: the command's PID, or a negative errno */
    REAPER_EXITED,    /* value: the command's status from waitpid() */
    REAPER_TREE_EMPTY /* the last process has exited */
};

/* A message from the reaper process. */
struct reaper_report {
    enum reaper_event event;
    int value;
    int stop_signal; /* the forwarded signal that stopped the command, or 0 */
};

/* Returns a path with which the current program can be executed again. The
 * result is either a static string or path. */
const char *reaper_executable_path(char path[PATH_MAX]);
/* Starts the reaper process and waits until the command is running. Returns 0
 * or an errno. If reaper->pid is set after an error, the caller must still call
 * reaper_stop_and_wait(). If the reaper process is killed before it replies,
 * returns ECHILD if options->bound is set, and otherwise 0, because the command
 * may be running. */
int reaper_start(const struct reaper_options *options, struct reaper *reaper);

/* Extends the time for which a bound command may run. */
void reaper_extend_deadline(const struct reaper *reaper, int64_t ms);
/* Forwards a signal, as forwarder.h describes. */
void reaper_forward_signal(const struct reaper *reaper,
                           struct forwarded_signal signal);
/* Reads a report without blocking. Returns 1 if a report was read, 0 if no
 * report is available, and -1 if the reaper process has exited. The starter
 * receives SIGCHLD whenever the result may have changed. */
int reaper_read_report(const struct reaper *reaper,
                       struct reaper_report *report);
/* Tells the reaper process to exit, waits for it, and returns its status from
 * waitpid(). If kill_rest is true, all remaining processes of the command are
 * killed first. Otherwise, they keep running. */
int reaper_stop_and_wait(struct reaper *reaper, bool kill_rest);

/* ---- messages from the starter to the reaper ---- */

/* A message to the reaper process. */
struct reaper_request {
    enum {
        REAPER_SET_DEADLINE,
        REAPER_FORWARD,
        REAPER_LEAVE_REST,
        REAPER_KILL_REST
    } type;
    struct forwarded_signal signal;
    int64_t until_ms;
};

#endif
