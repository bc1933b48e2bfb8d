/* The job control operations that the supervisor (supervisor.h) needs.
 *
 * The kernel sends terminal signals to a process group. To learn about those
 * for a command in another group, the supervisor places a monitor process in
 * that group. Watching the command itself is not enough, because wrappers such
 * as timeout(1) and su(1) ignore the signals that suspend their children. */
#ifndef CORRAL_TOOLS_CORRAL_TERMINAL_H
#define CORRAL_TOOLS_CORRAL_TERMINAL_H

#include <stdbool.h>
#include <sys/types.h>

struct terminal {
    int fd;    /* -1 if there is no controlling terminal */
    bool lent; /* a command was placed in the foreground */
};

void terminal_open(struct terminal *terminal);
void terminal_close(struct terminal *terminal);
/* Returns true if the caller's process group is in the foreground. */
bool terminal_is_ours(const struct terminal *terminal);
/* Returns true if there was a terminal and it has been disconnected. */
bool terminal_is_gone(const struct terminal *terminal);
/* Returns true if the terminal was lent, and group or another group that the
 * caller has started is still in the foreground. */
bool terminal_is_lent(const struct terminal *terminal, pid_t group);
/* These two functions require SIGTTOU to be blocked or ignored. */
bool terminal_lend(struct terminal *terminal, pid_t group);
void terminal_take_back(struct terminal *terminal);

/* Starts a monitor in a process group. Returns its PID, or 0 on failure. */
pid_t monitor_start(pid_t group);
/* Returns the signal that has reached the monitor's group, or 0: a signal that
 * suspends processes, or SIGINT, SIGQUIT or SIGHUP from the terminal. The
 * monitor exits after one of the last three, and *monitor is then set to 0. */
int monitor_poll(pid_t *monitor);
/* Terminates the monitor and sets *monitor to 0. Returns a SIGINT, SIGQUIT or
 * SIGHUP that it had not reported yet, or 0. */
int monitor_finish(pid_t *monitor);

enum suspension {
    SUSPENSION_CONTINUED, /* another process has sent SIGCONT */
    SUSPENSION_TIMED_OUT,
    SUSPENSION_REFUSED /* the process group is orphaned */
};
/* Suspends the caller, or its whole process group, with SIGTSTP, SIGTTIN or
 * SIGTTOU. The caller continues by itself after limit_ms, unless that is
 * negative. The signal and SIGCONT must be blocked. */
enum suspension suspend_self(int number, bool whole_group, int limit_ms);

#endif
