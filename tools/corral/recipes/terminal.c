/* Hands the terminal over, monitors process groups and suspends the process. */
#include "tools/corral/recipes/terminal.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/portable.h"
#include "tools/guard/process_tree.h"

/* The signal that makes the monitor exit. Applications rarely use this signal,
 * and unlike SIGRTMAX, it is also available under QEMU. */
#define EXIT_REQUEST (SIGRTMIN + 16)

#define MONITOR_NAME "tty-monitor"

/* ---- the foreground ------------------------------------------------------ */

void terminal_open(struct terminal *terminal)
{
    *terminal = (struct terminal){
        .fd = open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY | O_NONBLOCK)};
}

void terminal_close(struct terminal *terminal)
{
    if (terminal->fd >= 0) {
        (void)close(terminal->fd);
        terminal->fd = -1;
    }
}

bool terminal_is_in_foreground(const struct terminal *terminal)
{
    return terminal->fd >= 0 && tcgetpgrp(terminal->fd) == getpgrp();
}

bool terminal_is_disconnected(const struct terminal *terminal)
{
    return terminal->fd >= 0 && tcgetpgrp(terminal->fd) < 0;
}

bool terminal_is_held_by_job(const struct terminal *terminal, pid_t group)
{
    pid_t foreground = terminal->lent ? tcgetpgrp(terminal->fd) : -1;

    /* The terminal is still lent if the foreground group is the command's,
     * belongs to a descendant, or no longer exists. Any other group means that
     * the user's shell has taken the terminal back. */
    return foreground > 1 && foreground != getpgrp() &&
           (foreground == group || process_is_descendant(foreground) ||
            (kill(-foreground, 0) != 0 && errno == ESRCH));
}

bool terminal_set_foreground(struct terminal *terminal, pid_t group)
{
    if (tcsetpgrp(terminal->fd, group) != 0) {
        return false;
    }
    terminal->lent = true;
    return true;
}

void terminal_take_back(struct terminal *terminal)
{
    (void)tcsetpgrp(terminal->fd, getpgrp());
    terminal->lent = false;
}

void terminal_wait_for_group_signal(void)
{
    /* Linux holds tasklist_lock for reading while it signals a process group.
     * setpgid() acquires that lock for writing, and then fails because no
     * process can have this PID. */
    (void)setpgid(INT_MAX, 0);
}

/* ---- monitors ------------------------------------------------------------ */

/* The main function of a monitor process. It runs in the child of a
 * multithreaded process, so it may only call async-signal-safe functions. All
 * signals are blocked at first. */
static _Noreturn void run_monitor(pid_t parent, long descriptors_max)
{
    sigset_t suspending, awaited;
    siginfo_t info;

    (void)prctl(PR_SET_NAME, MONITOR_NAME);
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    /* Close all descriptors, because other processes wait until every copy of
     * certain descriptors is closed. */
    for (long fd = portable_close_range(0, ~0U) == 0 ? -1 : descriptors_max;
         fd >= 0; fd--) {
        (void)close((int)fd);
    }
    (void)signal(SIGTTIN, SIG_DFL);
    (void)signal(SIGTTOU, SIG_DFL);
    (void)sigemptyset(&suspending);
    (void)sigaddset(&suspending, SIGTSTP);
    (void)sigaddset(&suspending, SIGTTIN);
    (void)sigaddset(&suspending, SIGTTOU);
    (void)pthread_sigmask(SIG_UNBLOCK, &suspending, NULL);
    (void)sigemptyset(&awaited);
    (void)sigaddset(&awaited, SIGHUP);
    (void)sigaddset(&awaited, SIGINT);
    (void)sigaddset(&awaited, SIGQUIT);
    (void)sigaddset(&awaited, EXIT_REQUEST);
    /* Wait for a terminal signal or for the request to exit. Linux
     * delivers pending standard signals first, so no terminal signal is lost
     * when both are pending. */
    while (getppid() == parent) {
        if (sigwaitinfo(&awaited, &info) < 0) {
            continue;
        }
        if (info.si_code == SI_KERNEL) {
            _exit(info.si_signo);
        }
        if (info.si_signo == EXIT_REQUEST && info.si_pid == parent) {
            break;
        }
    }
    _exit(0);
}

pid_t terminal_monitor_start(pid_t group)
{
    long descriptors_max = sysconf(_SC_OPEN_MAX);
    pid_t parent = getpid(), pid;
    sigset_t all, before;

    CHECK(sigfillset(&all) == 0);
    CHECK(pthread_sigmask(SIG_SETMASK, &all, &before) == 0);
    pid = fork();
    if (pid == 0) {
        run_monitor(parent, descriptors_max);
    }
    CHECK(pthread_sigmask(SIG_SETMASK, &before, NULL) == 0);
    if (pid < 0) {
        return 0;
    }
    if (setpgid(pid, group) != 0) {
        (void)terminal_monitor_stop(&pid);
    }
    return pid;
}

int terminal_monitor_poll(pid_t *monitor)
{
    int how = 0;

    if (*monitor == 0 || waitpid(*monitor, &how, WNOHANG | WUNTRACED) == 0) {
        return 0;
    }
    if (WIFSTOPPED(how)) {
        terminal_wait_for_group_signal();
        return WSTOPSIG(how);
    }
    *monitor = 0;
    return WIFEXITED(how) ? WEXITSTATUS(how) : 0;
}

int terminal_monitor_stop(pid_t *monitor)
{
    int how = 0;

    if (*monitor == 0) {
        return 0;
    }
    (void)kill(*monitor, EXIT_REQUEST);
    do {
        (void)kill(*monitor, SIGCONT);
    } while (waitpid(*monitor, &how, WUNTRACED) > 0 && WIFSTOPPED(how));
    *monitor = 0;
    return WIFEXITED(how) ? WEXITSTATUS(how) : 0;
}

/* ---- suspension ---------------------------------------------------------- */

/* Arms a timer that sends SIGCONT. The timer repeats, because its first signal
 * may arrive before the process is suspended. */
static bool start_wake_timer(int ms, timer_t *timer)
{
    struct sigevent event = {.sigev_notify = SIGEV_SIGNAL,
                             .sigev_signo = SIGCONT};
    const struct itimerspec times = {
        .it_value = {.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000L + 1},
        .it_interval = {.tv_nsec = 10000000L}};

    if (timer_create(CLOCK_MONOTONIC, &event, timer) != 0) {
        return false;
    }
    CHECK(timer_settime(*timer, 0, &times, NULL) == 0);
    return true;
}

/* Consumes any pending SIGCONT, and determines from its sender how the
 * suspension ended. */
static enum suspension consume_sigcont(void)
{
    sigset_t set;
    siginfo_t info;

    CHECK(sigemptyset(&set) == 0);
    CHECK(sigaddset(&set, SIGCONT) == 0);
    if (sigtimedwait(&set, &info, &(struct timespec){0}) < 0) {
        return SUSPENSION_REFUSED;
    }
    return info.si_code == SI_TIMER ? SUSPENSION_TIMED_OUT
                                    : SUSPENSION_CONTINUED;
}

enum suspension suspend_self(int number, bool whole_group, int limit_ms)
{
    enum suspension result;
    timer_t timer = {0};
    sigset_t set;

    /* Do not suspend if a SIGCONT has arrived since the suspension was
     * requested. */
    if (consume_sigcont() == SUSPENSION_CONTINUED) {
        return SUSPENSION_CONTINUED;
    }
    if (limit_ms >= 0 && !start_wake_timer(limit_ms, &timer)) {
        return SUSPENSION_TIMED_OUT;
    }
    CHECK(sigemptyset(&set) == 0);
    CHECK(sigaddset(&set, number) == 0);
    (void)kill(whole_group ? 0 : getpid(), number);
    CHECK(pthread_sigmask(SIG_UNBLOCK, &set, NULL) == 0);
    CHECK(pthread_sigmask(SIG_BLOCK, &set, NULL) == 0);
    result = consume_sigcont();
    if (limit_ms >= 0) {
        CHECK(timer_delete(timer) == 0);
    }
    return result;
}
