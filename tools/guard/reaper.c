/* Implements the reaper process, which starts a command, forwards signals to
 * it, and waits for all of its descendants. */
#include "tools/guard/reaper.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "client-lib/guard/helper.h"
#include "tools/guard/helper_main.h"
#include "tools/guard/service_manager.h"

/* The reaper's names in ps. They do not contain "corral", so that killing
 * processes by that name spares the reaper. */
#define FREE_NAME "guard-keeper"
#define BOUND_NAME "lock-keeper"

enum {
    /* The polling interval while killing processes. No signal announces that an
     * orphan has been adopted. */
    AGAIN_MS = 20,
    /* The interval for polling for orphans during a graceful shutdown. */
    ORPHANS_MS = 100,
    /* When a process tree is killed, reaper and helper processes inside it are
     * spared for this long, so that they can release the locks of the killed
     * processes. */
    SPARE_MS = 1000,
    /* How long to wait for systemd to signal the rest of a unit after its main
     * process. */
    MANAGER_MS = 250,
    WAIT_MAX_MS = 3600000,
    DEFERRED_MAX = 16,
};

/* A signal that the reaper's parent has received, and that has not been
 * forwarded to the command yet. */
struct deferred_signal {
    struct forwarded_signal signal;
    int64_t until_ms; /* when to stop waiting for systemd */
};

/* The state of the reaper process. */
struct reaper_state {
    bool bound;
    pid_t starter;
    /* socket to the process that started the reaper, or -1 once it is closed */
    int starter_fd;
    int helper_fd; /* socket to the helper process, or -1 */
    struct forwarder forwarder;
    bool reported_empty;
    /* whether the final request was to leave or to kill the remaining
     * processes */
    bool leave_rest, kill_rest;
    int64_t until_ms;  /* deadline at which the processes are killed */
    int64_t killed_ms; /* when killing began, or 0 */
    /* The signals that the reaper has received directly from systemd. */
    sigset_t from_manager;
    struct deferred_signal deferred[DEFERRED_MAX]; /* oldest first */
    size_t deferred_count;
};

int reaper_exit_code(int how)
{
    return WIFSIGNALED(how) ? 128 + WTERMSIG(how) : WEXITSTATUS(how);
}

void reaper_adopt_orphans(bool adopt)
{
    CHECK(prctl(PR_SET_CHILD_SUBREAPER, adopt ? 1 : 0) == 0);
}

/* ---- children ------------------------------------------------------------ */

static bool is_lock_reaper_or_helper(pid_t pid)
{
    return process_has_name(pid, BOUND_NAME) ||
           process_has_name(pid, HELPER_NAME);
}

/* Kills the children of this process. If spare is true, skips those for which
 * is_lock_reaper_or_helper() is true. Returns the number of children that were
 * killed or skipped, which excludes processes that cannot be killed because
 * they belong to other users. */
static size_t kill_children(bool spare)
{
    struct pid_list children = {0};
    size_t count = 0;

    process_list_children(getpid(), &children);
    for (size_t i = 0; i < children.count; i++) {
        pid_t pid = children.pids[i];

        if ((spare && is_lock_reaper_or_helper(pid)) ||
            kill(pid, SIGKILL) == 0) {
            count++;
        }
    }
    pid_list_deinit(&children);
    return count;
}

void reaper_kill_orphans(void)
{
    bool killed;

    do {
        struct pid_list children = {0};

        killed = false;
        process_list_children(getpid(), &children);
        for (size_t i = 0; i < children.count; i++) {
            pid_t pid = children.pids[i];

            if (!is_lock_reaper_or_helper(pid) && kill(pid, SIGKILL) == 0) {
                (void)waitpid(pid, NULL, 0);
                killed = true;
            }
        }
        pid_list_deinit(&children);
    } while (killed);
}

/* Kills the command's process group and the reaper's children. Their children
 * are then adopted and are killed by the next call. Returns false if no process
 * can be killed. */
static bool kill_tree(struct reaper_state *state)
{
    int64_t now_ms = clock_monotonic_ms();

    if (state->killed_ms == 0) {
        state->killed_ms = now_ms;
        (void)kill(-state->forwarder.group, SIGKILL);
    }
    return kill_children(now_ms < state->killed_ms + SPARE_MS) > 0;
}

static void send_signal_to_parent(const struct reaper_state *state, int number)
{
    if (getppid() == state->starter) {
        (void)kill(state->starter, number);
    }
}

static void send_report_to_parent(const struct reaper_state *state,
                                  enum reaper_event event, int value)
{
    const struct reaper_report message = {event, value,
                                          state->forwarder.stop_signal};

    if (state->starter_fd >= 0) {
        (void)send(state->starter_fd, &message, sizeof(message), MSG_NOSIGNAL);
        send_signal_to_parent(state, SIGCHLD);
    }
}

/* Reaps the children that have exited. Returns false if no child is left. */
static bool reap_children(struct reaper_state *state)
{
    int how;
    pid_t pid;

    while ((pid = waitpid(-1, &how, WNOHANG)) > 0) {
        bool is_command = pid == state->forwarder.command;

        forwarder_child_exited(&state->forwarder, pid, reaper_exit_code(how));
        if (is_command) {
            send_report_to_parent(state, REAPER_EXITED, how);
        }
    }
    if (pid < 0 && !state->reported_empty) {
        state->reported_empty = true;
        send_report_to_parent(state, REAPER_TREE_EMPTY, 0);
    }
    return pid == 0;
}

/* ---- the command --------------------------------------------------------- */

/* Runs in the reaper's child before it executes the command. Waits until the
 * process that started the reaper has prepared the command's new process group.
 * That process announces this with its first message, which is left in the
 * socket for the reaper process to read. */
static void wait_for_starter_ready(const struct reaper_state *state)
{
    const struct reaper_report forked = {REAPER_FORKED, getpid(), 0};
    struct reaper_request request;

    (void)send(state->starter_fd, &forked, sizeof(forked), MSG_NOSIGNAL);
    if (recv(state->starter_fd, &request, sizeof(request), MSG_PEEK) <= 0) {
        _exit(1);
    }
}

static void exec_command(const struct reaper_state *state, char *const *command,
                         sigset_t mask, int failed_fd)
{
    static const int terminal_signals[] = {SIGTTIN, SIGTTOU};
    int err;

    if (state->bound) {
        (void)setpgid(0, 0);
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        wait_for_starter_ready(state);
        /* The new process group is in the background. Restore the default
         * handling of the terminal signals, so that reading from the terminal
         * makes the starter hand over the terminal instead of failing with
         * EIO. */
        for (size_t i = 0; i < 2; i++) {
            (void)signal(terminal_signals[i], SIG_DFL);
            CHECK(sigdelset(&mask, terminal_signals[i]) == 0);
        }
    }
    CHECK(pthread_sigmask(SIG_SETMASK, &mask, NULL) == 0);
    (void)execvp(command[0], command);
    err = errno;
    (void)!write(failed_fd, &err, sizeof(err));
    _exit(err == ENOENT ? 127 : 126);
}

/* Forks and executes the command. Returns its PID or a negative errno. */
static int start_command(struct reaper_state *state, char *const *command,
                         const sigset_t *mask)
{
    int failed[2], err = 0;
    pid_t pid;

    if (pipe2(failed, O_CLOEXEC) != 0) {
        return -errno;
    }
    pid = fork();
    if (pid == 0) {
        exec_command(state, command, *mask, failed[1]);
    }
    err = pid < 0 ? errno : 0;
    (void)close(failed[1]);
    if (pid > 0) {
        forwarder_init(&state->forwarder, pid, state->bound);
        (void)!read(failed[0], &err, sizeof(err));
    }
    (void)close(failed[0]);
    return err == 0 ? pid : -err;
}

/* ---- the main loop ------------------------------------------------------- */

static void forward_signal(struct reaper_state *state,
                           struct forwarded_signal signal)
{
    /* Forward nothing once all processes have exited, because their process
     * group ID may have been reused. */
    if (!state->reported_empty) {
        forwarder_send_signal(&state->forwarder, signal);
    }
}

/* Forwards the deferred signals in order, as far as they are due at now_ms.
 * Drops a signal from systemd if the reaper has received it too. In that case
 * systemd is signaling the whole unit (KillMode=control-group), and many
 * programs abandon their orderly shutdown at a second SIGTERM. */
static void forward_deferred_signals(struct reaper_state *state, int64_t now_ms)
{
    while (state->deferred_count > 0) {
        struct forwarded_signal signal = state->deferred[0].signal;

        if (signal.from_manager &&
            sigismember(&state->from_manager, signal.number) == 1) {
            CHECK(sigdelset(&state->from_manager, signal.number) == 0);
        } else if (now_ms < state->deferred[0].until_ms) {
            return;
        } else {
            forward_signal(state, signal);
        }
        state->deferred_count--;
        memmove(state->deferred, state->deferred + 1,
                state->deferred_count * sizeof(state->deferred[0]));
    }
}

/* Queues a signal until the reaper has read the signals that it received
 * directly. A second signal from systemd (SendSIGHUP=yes) does not shorten the
 * wait for the first. Any other signal does, because it may be urgent. */
static void defer_signal(struct reaper_state *state,
                         struct forwarded_signal signal)
{
    if (state->deferred_count == DEFERRED_MAX) {
        forward_deferred_signals(state, INT64_MAX);
    }
    state->deferred[state->deferred_count++] =
        (struct deferred_signal){signal, clock_monotonic_ms() + MANAGER_MS};
    if (!signal.from_manager) {
        for (size_t i = 0; i < state->deferred_count; i++) {
            state->deferred[i].until_ms = 0;
        }
    }
}

static void handle_parent_request(struct reaper_state *state,
                                  const struct reaper_request *request)
{
    switch (request->type) {
        case REAPER_SET_DEADLINE:
            state->until_ms = request->until_ms;
            return;
        case REAPER_FORWARD:
            defer_signal(state, request->signal);
            return;
        case REAPER_LEAVE_REST:
            state->leave_rest = true;
            return;
        case REAPER_KILL_REST:
            state->kill_rest = true;
            state->until_ms = 0;
            return;
    }
}

static void read_parent_requests(struct reaper_state *state)
{
    struct reaper_request request;

    while (state->starter_fd >= 0) {
        ssize_t n =
            recv(state->starter_fd, &request, sizeof(request), MSG_DONTWAIT);

        if (n == sizeof(request)) {
            handle_parent_request(state, &request);
        } else if (n < 0 && errno == EAGAIN) {
            return;
        } else if (n >= 0 || errno != ECONNRESET) {
            /* The process that started the reaper has exited. ECONNRESET does
             * not end the reading, because messages may still be queued after
             * that error. */
            (void)close(state->starter_fd);
            state->starter_fd = -1;
            state->kill_rest = false; /* Wait for unkillable processes. */
            state->until_ms = state->bound ? 0 : INT64_MAX;
        }
    }
}

/* Handles signals that were sent to the reaper process. Most of these signals
 * are ignored, because the starter has received them too. */
static void read_signals(struct reaper_state *state, int fd)
{
    struct signalfd_siginfo info;
    sigset_t forwarded;

    forwarder_fill_signal_set(&forwarded);
    while (read(fd, &info, sizeof(info)) == sizeof(info)) {
        int number = (int)info.ssi_signo;

        if (info.ssi_code != SI_USER) {
            continue;
        }
        if (is_service_manager_pid((pid_t)info.ssi_pid)) {
            CHECK(sigaddset(&state->from_manager, number) == 0);
        } else if (state->bound && state->forwarder.command != 0 &&
                   (pid_t)info.ssi_pid == state->forwarder.command) {
            /* The command has signaled its parent. Pass the signal to the
             * process that started the reaper, for which it is intended. */
            send_signal_to_parent(state, number);
        } else if (!state->bound && state->starter_fd < 0 &&
                   sigismember(&forwarded, number) == 1) {
            /* Forward the signal to the command. It may come from a restarted
             * "corral guard", which has no socket to this process and therefore
             * signals it directly. */
            forwarder_send_signal(&state->forwarder,
                                  (struct forwarded_signal){.number = number});
        }
    }
}

/* Runs the main loop until the starter tells the reaper process to exit. If the
 * starter dies instead, runs until all descendants have exited, including those
 * that cannot be killed. */
static void run_reaper_loop(struct reaper_state *state, int signal_fd)
{
    for (;;) {
        struct pollfd fds[2] = {{.fd = signal_fd, .events = POLLIN},
                                {.events = POLLIN}};
        int64_t now_ms, wait_ms;
        bool left, killed = false;

        read_parent_requests(state);
        /* Read the clock before the signals, so that a signal that arrived in
         * time is seen even if this process is preempted in between. */
        now_ms = clock_monotonic_ms();
        read_signals(state, signal_fd);
        forward_deferred_signals(state, now_ms);
        if (state->leave_rest) {
            return;
        }
        left = reap_children(state);
        wait_ms = state->until_ms - clock_monotonic_ms();
        if (left && (wait_ms <= 0 || state->killed_ms != 0)) {
            killed = kill_tree(state);
            wait_ms = killed ? AGAIN_MS : SPARE_MS;
        } else if (left && forwarder_stop_orphans(&state->forwarder) &&
                   wait_ms > ORPHANS_MS) {
            wait_ms = ORPHANS_MS;
        }
        if ((state->kill_rest && !killed) || (state->starter_fd < 0 && !left)) {
            return;
        }
        if (state->deferred_count > 0 && wait_ms > AGAIN_MS) {
            wait_ms = AGAIN_MS;
        }
        fds[1].fd = state->starter_fd;
        (void)poll(fds, 2,
                   !left || wait_ms > WAIT_MAX_MS ? WAIT_MAX_MS : (int)wait_ms);
    }
}

static void notify_helper(const struct reaper_state *state,
                          enum helper_message type)
{
    const char byte = (char)type;

    if (state->helper_fd >= 0) {
        (void)send(state->helper_fd, &byte, 1, MSG_NOSIGNAL);
    }
}

/* ---- process entry point ---- */

/* Parses the arguments that reaper_start() passes. Returns false if they are
 * invalid. */
static bool parse_arguments(struct reaper_state *state, char *const *args)
{
    for (int i = 0; i < 4; i++) {
        if (args[i] == NULL) {
            return false;
        }
    }
    state->bound = strcmp(args[0], "bound") == 0;
    state->starter_fd = (int)strtol(args[1], NULL, 10);
    state->helper_fd = state->bound ? (int)strtol(args[2], NULL, 10) : -1;
    (void)fcntl(state->helper_fd, F_SETFD, FD_CLOEXEC);
    return fcntl(state->starter_fd, F_SETFD, FD_CLOEXEC) == 0;
}

int reaper_main(char *const *args)
{
    struct reaper_state state = {.starter = getppid(), .until_ms = INT64_MAX};
    sigset_t set, before;
    int signal_fd;

    if (!parse_arguments(&state, args)) {
        (void)fputs("corral: " REAPER_SUBCOMMAND " is for internal use only\n",
                    stderr);
        return 2;
    }
    CHECK(sigemptyset(&state.from_manager) == 0);
    CHECK(sigfillset(&set) == 0);
    CHECK(pthread_sigmask(SIG_BLOCK, &set, &before) == 0);
    /* Restore the default action, because waitpid() cannot report exit statuses
     * while SIGCHLD is ignored. */
    (void)signal(SIGCHLD, SIG_DFL);
    (void)prctl(PR_SET_NAME, state.bound ? BOUND_NAME : FREE_NAME);
    reaper_adopt_orphans(true);
    signal_fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    CHECK(signal_fd >= 0);
    notify_helper(&state, HELPER_REAPER_STARTED);
    send_report_to_parent(&state, REAPER_STARTED,
                          start_command(&state, args + 3, &before));
    run_reaper_loop(&state, signal_fd);
    notify_helper(&state, HELPER_REAPER_FINISHED);
    forwarder_deinit(&state.forwarder);
    return 0;
}
