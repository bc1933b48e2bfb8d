/* Decides which processes of a command receive a forwarded signal. The reaper
 * process (keeper.h) uses it, because orphaned processes become its children.
 *
 * A signal first goes to the command, which can then shut down its children in
 * its own order. If the signal stops the command, the processes that the
 * command leaves behind are terminated after the command has exited. Without
 * this second step, a worker whose parent shell has died would run forever. */
#ifndef CORRAL_GUARD_FORWARDER_H
#define CORRAL_GUARD_FORWARDER_H

#include <signal.h>

#include "guard/process_tree.h"

struct forwarded_signal {
    int number;
    bool from_terminal; /* a key such as Ctrl-C, or a hangup */
    pid_t received_by;  /* the group that the terminal has signaled, or -1 */
};

struct forwarder {
    bool own_group; /* the command started in a process group of its own */
    pid_t command;  /* 0 after it has exited */
    pid_t group;    /* the command's process group */
    sigset_t forwarded;
    int stop_signal;      /* the signal that stops the command, or 0 */
    bool group_signaled;  /* the whole group has received stop_signal */
    struct pid_list seen; /* processes that were told to stop */
};

/* Fills set with the signals that are forwarded: SIGWINCH and all catchable
 * signals that terminate a process by default, except hardware faults. */
void forwarder_signals(sigset_t *set);
/* Returns true if the signal asks the command to stop. Any other signal, such
 * as SIGUSR1, stops the command only if the command dies from it. */
bool forwarder_requests_stop(bool own_group, struct forwarded_signal signal);
/* Signals the caller's children, except those in one process group (or -1). */
void forwarder_signal_children(int number, pid_t except_group);

void forwarder_init(struct forwarder *forwarder, pid_t command, bool own_group);
void forwarder_finish(struct forwarder *forwarder);
void forwarder_send(struct forwarder *forwarder,
                    struct forwarded_signal signal);
/* Records that a child of the calling process has exited. The status is the
 * exit code, or 128 plus the number of the fatal signal. */
void forwarder_child_exited(struct forwarder *forwarder, pid_t pid, int status);
/* Signals new orphans of a stopped command. Returns true if the caller must
 * call it again soon, because no signal announces the adoption of an orphan. */
bool forwarder_stop_orphans(struct forwarder *forwarder);

#endif
