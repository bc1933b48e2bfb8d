/* The process supervisor behind every command that takes "-- COMMAND". It
 * starts jobs, forwards signals to them, takes part in job control, and reports
 * when a job's processes are gone. docs/develop/locks.md describes the
 * resulting behavior.
 *
 * Each job has a reaper process (tools/guard/reaper.h), which delivers the
 * signals and enforces the job's deadline even if this process is suspended or
 * killed.
 *
 * The caller alternates between supervisor_poll() and waiting, either in
 * supervisor_wait() or in its own event loop. All functions must be called on
 * the main thread. */
#ifndef CORRAL_TOOLS_CORRAL_RECIPES_SUPERVISOR_H
#define CORRAL_TOOLS_CORRAL_RECIPES_SUPERVISOR_H

#include "base/list.h"
#include "tools/corral/cli.h"
#include "tools/corral/recipes/terminal.h"
#include "tools/guard/reaper.h"

/* The longest time between two calls of supervisor_poll(). */
enum { SUPERVISOR_POLL_MS = 200 };

enum supervision {
    /* Jobs hold an exclusive resource, such as a lock. They are killed before
     * the session of cli->client can expire. */
    SUPERVISE_HOLDER,
    /* Jobs keep running if the session is lost, but are killed if this process
     * dies. */
    SUPERVISE_MEMBER,
    /* Jobs run in this process's process group and keep running if this process
     * dies. A job is not finished until all of its processes have exited. */
    SUPERVISE_GUARD
};

struct supervisor {
    struct cli *cli;
    enum supervision mode;
    struct list jobs;
    int signal_fd;        /* readable when supervisor_poll() has work */
    sigset_t signals;     /* the signals that signal_fd receives */
    sigset_t mask_before; /* restored by supervisor_end() */
    struct terminal terminal;
    bool suspended; /* jobs are suspended until the user continues them */
    bool hung_up;   /* jobs got SIGHUP because no shell can continue them */
};

/* A command and all processes that it starts. */
struct job {
    struct list link;
    struct reaper keeper;
    pid_t group; /* the command's process group */
    /* PID of the process that watches the job's group for terminal signals (see
     * terminal.h), or 0 */
    pid_t monitor;
    /* the process group in which a monitor process was last started */
    pid_t monitored;
    int64_t kill_ms;      /* the deadline, by clock_monotonic_ms() */
    uint64_t expirations; /* see struct job_options */
    int64_t exit_ms;      /* when the command exited; 0 while it runs */
    int how;              /* the command's status from waitpid() */
    bool stopping;        /* a signal has requested the job to stop */
    /* True to move the job to the foreground at once, not only on demand. */
    bool foreground;
    bool paused;      /* the supervisor has sent SIGTSTP to the job */
    bool lost;        /* the job's lock or other resource was lost */
    bool tree_empty;  /* all of the job's processes have exited */
    bool keeper_died; /* the reaper process was killed */
    bool announced;   /* the user was told that processes remain */
};

struct job_options {
    char *const *command;
    char *const *extra_env; /* "NAME=value", terminated by NULL; may be NULL */
    /* Returns true if an inherited environment variable must be removed. May be
     * NULL. */
    bool (*hides_variable)(const char *variable);
    int stdin_fd; /* -1 to inherit standard input */
    int state_fd; /* for SUPERVISE_GUARD: the locked state file */
    /* For SUPERVISE_HOLDER: the value of client_expirations() before the caller
     * checked that the resource is held. */
    uint64_t expirations;
};

/* Takes over the handling of all signals that were not ignored when the program
 * started. Unless mode is SUPERVISE_GUARD, the caller must call
 * cli_signals_intercept() first. */
void supervisor_begin(struct supervisor *supervisor, struct cli *cli,
                      enum supervision mode);
/* Restores the signal mask. All jobs must have been finished. */
void supervisor_end(struct supervisor *supervisor);
/* Updates all jobs without waiting, and forwards at most one received signal.
 * Returns that signal, whose number is 0 if there was none. A signal that stops
 * the jobs is also stored in cli->signal. */
struct forwarded_signal supervisor_poll(struct supervisor *supervisor);
/* Waits until supervisor_poll() has work or cli->mailbox has mail. */
void supervisor_wait(const struct supervisor *supervisor);
/* Returns true if the supervisor itself will reap this child process. */
bool supervisor_owns_process(const struct supervisor *supervisor, pid_t pid);

/* Starts a job. Returns CLI_OK, or reports an error and returns
 * CLI_NOT_EXECUTABLE, CLI_NOT_FOUND or CLI_FAILED. The job must stay at the
 * same address until job_finish(). */
int job_start(struct supervisor *supervisor, const struct job_options *options,
              struct job *job);
/* Sends SIGTERM to the job, without setting a deadline for it to exit. */
void job_stop(struct job *job);
/* Sends SIGTERM to the job, followed by SIGKILL after a grace period, because
 * another client may acquire the resource that the job held. Further calls do
 * nothing. */
void job_terminate_on_loss(const struct supervisor *supervisor,
                           struct job *job);
/* Returns true if the caller should call job_finish(). */
bool job_is_done(const struct supervisor *supervisor, const struct job *job);
/* Cleans up the job and returns the command's exit status. The caller may then
 * release the lock or other resource that the job held. */
int job_finish(struct supervisor *supervisor, struct job *job);

#endif
