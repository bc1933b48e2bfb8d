/* The job control operations that the supervisor (supervisor.h) needs.
 *
 * The kernel sends terminal signals to a process group. To observe the signals
 * for a command in another group, the supervisor places a monitor process in
 * that group. Watching the command itself is not enough, because wrappers such
 * as timeout(1) and su(1) ignore the signals that suspend their children. */
#ifndef CORRAL_TOOLS_CORRAL_RECIPES_TERMINAL_H
#define CORRAL_TOOLS_CORRAL_RECIPES_TERMINAL_H

#include <stdbool.h>
#include <sys/types.h>

struct terminal {
    int fd;    /* -1 if there is no controlling terminal */
    bool lent; /* a command was placed in the foreground */
};

void terminal_open(struct terminal *terminal);
void terminal_close(struct terminal *terminal);
/* Returns true if the caller's process group is in the foreground. */
bool terminal_is_in_foreground(const struct terminal *terminal);
/* Returns true if there was a terminal and it has been disconnected. */
bool terminal_is_disconnected(const struct terminal *terminal);
/* Returns true if the terminal was handed to a job, and the foreground process
 * group is still either the given group or another group that the caller has
 * started. */
bool terminal_is_held_by_job(const struct terminal *terminal, pid_t group);
/* terminal_set_foreground() and terminal_take_back() require SIGTTOU to be
 * blocked or ignored. */
bool terminal_set_foreground(struct terminal *terminal, pid_t group);
void terminal_take_back(struct terminal *terminal);
/* Waits until a signal that one process has received has also been sent to the
 * rest of its process group. Without this wait, a SIGCONT could overtake a stop
 * signal and leave part of the group suspended. */
void terminal_wait_for_group_signal(void);

/* Starts a monitor in a process group. Returns its PID, or 0 on failure. */
pid_t terminal_monitor_start(pid_t group);
/* Returns the signal that the monitor's process group has received, or 0. The
 * signal is either a stop signal, or a SIGINT, SIGQUIT or SIGHUP from the
 * terminal. In the latter case, the monitor has exited and *monitor is set to
 * 0. */
int terminal_monitor_poll(pid_t *monitor);
/* Terminates the monitor and sets *monitor to 0. Returns any SIGINT, SIGQUIT or
 * SIGHUP that the monitor has not reported yet, or 0. */
int terminal_monitor_stop(pid_t *monitor);

enum suspension {
    SUSPENSION_CONTINUED, /* another process has sent SIGCONT */
    SUSPENSION_TIMED_OUT,
    SUSPENSION_REFUSED /* the process group is orphaned */
};
/* Suspends the caller, or its whole process group, with SIGTSTP, SIGTTIN or
 * SIGTTOU. Unless limit_ms is negative, the caller resumes automatically after
 * limit_ms. The given signal and SIGCONT must be blocked. */
enum suspension suspend_self(int number, bool whole_group, int limit_ms);

#endif
