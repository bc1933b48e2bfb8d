/* Delivers signals to a command and to the processes that it leaves behind. */
#include "tools/guard/forwarder.h"

#include <unistd.h>

#include "base/array_size.h"
#include "base/check.h"

void forwarder_fill_signal_set(sigset_t *set)
{
    static const int excluded[] = {SIGKILL, SIGSTOP, SIGCHLD, SIGURG,  SIGCONT,
                                   SIGTSTP, SIGTTIN, SIGTTOU, SIGSEGV, SIGBUS,
                                   SIGFPE,  SIGILL,  SIGTRAP, SIGSYS};

    CHECK(sigfillset(set) == 0);
    for (size_t i = 0; i < ARRAY_SIZE(excluded); i++) {
        CHECK(sigdelset(set, excluded[i]) == 0);
    }
}

/* Returns true for the signals that Ctrl-C and Ctrl-\ generate. These signals
 * must go to the whole process group, because a shell that receives one waits
 * to see how its foreground child reacts. A shell's background children ignore
 * these signals. */
static bool is_keyboard_signal(int number)
{
    return number == SIGINT || number == SIGQUIT;
}

bool forwarder_is_stop_signal(bool own_group, struct forwarded_signal signal)
{
    /* Under "corral guard" (own_group is false), SIGHUP is a request to stop
     * only if it comes from the terminal, because it usually tells a daemon to
     * reload. */
    return signal.number == SIGTERM || is_keyboard_signal(signal.number) ||
           (signal.number == SIGHUP && (own_group || signal.from_terminal));
}

void forwarder_init(struct forwarder *forwarder, pid_t command, bool own_group)
{
    *forwarder = (struct forwarder){.own_group = own_group,
                                    .command = command,
                                    .group = own_group ? command : getpgrp()};
    CHECK(sigemptyset(&forwarder->forwarded) == 0);
}

void forwarder_deinit(struct forwarder *forwarder)
{
    pid_list_deinit(&forwarder->seen);
}

/* Signals the command and its descendants in the command's process group. If
 * the calling process is in the same group, signals each process separately,
 * because the group may also contain unrelated processes. */
static void signal_group(const struct forwarder *forwarder, int number)
{
    struct pid_list children = {0}, members = {0};

    if (forwarder->group != getpgrp()) {
        (void)kill(-forwarder->group, number);
        return;
    }
    process_list_children(getpid(), &children);
    if (children.count == 0 && forwarder->command != 0) {
        /* No children were found because /proc is missing, so use the command's
         * PID. */
        pid_list_add(&children, forwarder->command);
    }
    for (size_t i = 0; i < children.count; i++) {
        if (getpgid(children.pids[i]) == forwarder->group) {
            process_list_group_subtree(children.pids[i], &members);
        }
    }
    for (size_t i = 0; i < members.count; i++) {
        (void)kill(members.pids[i], number);
    }
    pid_list_deinit(&members);
    pid_list_deinit(&children);
}

void forwarder_signal_children(int number, pid_t except_group)
{
    struct pid_list children = {0};

    process_list_children(getpid(), &children);
    for (size_t i = 0; i < children.count; i++) {
        if (getpgid(children.pids[i]) != except_group) {
            (void)kill(children.pids[i], number);
        }
    }
    pid_list_deinit(&children);
}

/* Returns true if the signal goes to the command's whole process group. Under
 * "corral guard", other signals go only to the main process, because a daemon
 * usually manages its own children. */
static bool should_signal_group(const struct forwarder *forwarder,
                                struct forwarded_signal signal)
{
    return forwarder->own_group || signal.from_terminal ||
           is_keyboard_signal(signal.number);
}

static void begin_graceful_stop(struct forwarder *forwarder, int number,
                                bool group_signaled)
{
    forwarder->stop_signal = number;
    forwarder->group_signaled = group_signaled;
    forwarder->seen.count = 0;
}

void forwarder_send_signal(struct forwarder *forwarder,
                           struct forwarded_signal signal)
{
    bool stops = forwarder_is_stop_signal(forwarder->own_group, signal);
    bool to_group = should_signal_group(forwarder, signal);

    if (forwarder->command != 0 && !forwarder->own_group) {
        /* Look up the command's process group again, because a command such as
         * timeout(1) moves to a new one. */
        pid_t group = getpgid(forwarder->command);

        forwarder->group = group > 1 ? group : forwarder->group;
    }
    if (to_group &&
        !(signal.from_terminal && signal.received_by == forwarder->group)) {
        signal_group(forwarder, signal.number);
    } else if (!to_group && forwarder->command != 0) {
        (void)kill(forwarder->command, signal.number);
    }
    if (stops) {
        /* Send SIGCONT too, because a suspended process cannot act on the
         * signal to stop. */
        signal_group(forwarder, SIGCONT);
        begin_graceful_stop(forwarder, signal.number, to_group);
        return;
    }
    CHECK(sigaddset(&forwarder->forwarded, signal.number) == 0);
    if (forwarder->command == 0) {
        forwarder_signal_children(signal.number,
                                  to_group ? forwarder->group : -1);
    }
}

void forwarder_child_exited(struct forwarder *forwarder, pid_t pid, int status)
{
    int number = status - 128;

    if (pid == forwarder->command) {
        forwarder->command = 0;
    }
    if (forwarder->command == 0 && forwarder->stop_signal == 0 && number > 0 &&
        sigismember(&forwarder->forwarded, number) == 1) {
        begin_graceful_stop(forwarder, number, forwarder->own_group);
    }
}

/* Chooses the signal that stops a remaining process. Returns 0 if the process
 * has already received it. */
static int choose_stop_signal(const struct forwarder *forwarder, pid_t pid)
{
    int number = forwarder->stop_signal;

    if (is_keyboard_signal(number) && process_ignores_signal(pid, number)) {
        return SIGTERM;
    }
    if (getpgid(pid) == forwarder->group) {
        return forwarder->group_signaled ? 0 : number;
    }
    /* Use SIGTERM unless the signal is SIGINT or SIGQUIT, because a daemon
     * would not treat SIGHUP or SIGUSR1 as a request to stop. */
    return is_keyboard_signal(number) ? number : SIGTERM;
}

static void stop_orphan(struct forwarder *forwarder, pid_t orphan)
{
    struct pid_list job = {0};

    /* If only the command received the stop signal, signal only the orphan and
     * not its descendants, so that a daemon can shut down its children in the
     * order that it chooses. */
    if (forwarder->group_signaled) {
        process_list_group_subtree(orphan, &job);
    } else {
        pid_list_add(&job, orphan);
    }
    for (size_t i = 0; i < job.count; i++) {
        pid_t pid = job.pids[i];
        int number;

        if (pid_list_contains(&forwarder->seen, pid)) {
            continue;
        }
        pid_list_add(&forwarder->seen, pid);
        number = choose_stop_signal(forwarder, pid);
        if (number != 0) {
            (void)kill(pid, number);
            (void)kill(pid, SIGCONT);
        }
    }
    pid_list_deinit(&job);
}

bool forwarder_stop_orphans(struct forwarder *forwarder)
{
    struct pid_list orphans = {0};

    if (forwarder->command != 0 || forwarder->stop_signal == 0) {
        return false;
    }
    process_list_children(getpid(), &orphans);
    for (size_t i = 0; i < orphans.count; i++) {
        if (!pid_list_contains(&forwarder->seen, orphans.pids[i])) {
            stop_orphan(forwarder, orphans.pids[i]);
        }
    }
    pid_list_deinit(&orphans);
    return true;
}
