/* Decides which processes of a command receive a forwarded signal. This code
 * runs in the reaper process (reaper.h), which adopts orphaned processes.
 *
 * A signal is first sent to the command, so that the command can shut down its
 * children in an orderly way. If the signal stops the command, any remaining
 * processes are terminated after the command has exited. Without this second
 * step, a worker whose parent shell has died would run forever. */
#ifndef CORRAL_TOOLS_GUARD_FORWARDER_H
#define CORRAL_TOOLS_GUARD_FORWARDER_H

#include <signal.h>

#include "tools/guard/process_tree.h"

struct forwarded_signal {
    int number;
    bool from_terminal; /* a key such as Ctrl-C, or a hangup */
    pid_t received_by;  /* the group that the terminal has signaled, or -1 */
    bool from_manager;  /* sent by systemd, possibly to the command too */
};

struct forwarder {
    bool own_group; /* the command started in a new process group */
    pid_t command;  /* the command's PID, or 0 after it has exited */
    pid_t group;    /* the command's process group */
    sigset_t forwarded;
    int stop_signal;      /* the signal that stops the command, or 0 */
    bool group_signaled;  /* the whole group has received stop_signal */
    struct pid_list seen; /* processes that were told to stop */
};

/* Fills set with the signals that are forwarded: SIGWINCH and all catchable
 * signals that terminate a process by default, except hardware faults. */
void forwarder_fill_signal_set(sigset_t *set);
/* Returns true if the signal is a request to stop the command. Any other
 * signal, such as SIGUSR1, is treated as a stop signal only if it kills the
 * command. */
bool forwarder_is_stop_signal(bool own_group, struct forwarded_signal signal);
/* Signals the children of the calling process, except those in the process
 * group except_group. Pass -1 to signal all children. */
void forwarder_signal_children(int number, pid_t except_group);

void forwarder_init(struct forwarder *forwarder, pid_t command, bool own_group);
void forwarder_deinit(struct forwarder *forwarder);
void forwarder_send_signal(struct forwarder *forwarder,
                           struct forwarded_signal signal);
/* Records that a child of the calling process has exited. The status is the
 * exit code, or 128 plus the number of the fatal signal. */
void forwarder_child_exited(struct forwarder *forwarder, pid_t pid, int status);
/* Signals newly adopted orphans after the command has been stopped. Returns
 * true if the caller must call this function again soon, because the kernel
 * sends no signal when a process adopts an orphan. */
bool forwarder_stop_orphans(struct forwarder *forwarder);

#endif
