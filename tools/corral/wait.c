/* Waits for signals, mailbox events and an optional file descriptor at the same
 * time. */
#include <errno.h>
#include <poll.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/array_size.h"
#include "base/check.h"
#include "io/thread.h"
#include "tools/corral/cli.h"

static const int intercepted_signals[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT,
                                          SIGWINCH};

enum { WATCHDOG_STEP_MS = 100, WATCHDOG_STEPS = 30 };

void cli_signals_omit_ignored(sigset_t *set)
{
    struct sigaction action;

    for (int number = 1; number < NSIG; number++) {
        if (sigismember(set, number) == 1 &&
            sigaction(number, NULL, &action) == 0 &&
            action.sa_handler == SIG_IGN) {
            (void)sigdelset(set, number);
        }
    }
}

/* Terminates the process when a termination signal stays unread for three
 * seconds. That happens when the main thread is blocked, for example in a write
 * to a pipe that nobody reads. arg is the set of these signals. */
static void *watch_unread_signals(void *arg)
{
    const sigset_t *set = arg;
    struct pollfd pending = {.fd = signalfd(-1, set, SFD_CLOEXEC),
                             .events = POLLIN};
    int steps = 0, number;

    while (pending.fd >= 0 && poll(&pending, 1, -1) >= 0) {
        /* Count short sleeps instead of reading the clock, so that time spent
         * suspended does not count toward the limit. */
        (void)poll(NULL, 0, WATCHDOG_STEP_MS);
        steps = poll(&pending, 1, 0) > 0 ? steps + 1 : 0;
        number = steps < WATCHDOG_STEPS
                     ? -1
                     : sigtimedwait(set, NULL, &(struct timespec){0});
        if (number > 0) {
            (void)raise(number);
            (void)pthread_sigmask(SIG_UNBLOCK, set, NULL);
            /* Exit explicitly if this process is PID 1, which the signal does
             * not terminate. */
            _exit(128 + number);
        }
    }
    return NULL;
}

/* Starts the watchdog thread once. It runs until the process exits. */
static void start_watchdog(const struct cli *cli, const sigset_t *taken)
{
    static const int terminating[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT};
    static sigset_t set;
    static bool started;
    pthread_t thread;

    if (started) {
        return;
    }
    (void)sigemptyset(&set);
    for (size_t i = 0; i < ARRAY_SIZE(terminating); i++) {
        int number = terminating[i];

        /* Watch the termination signals that corral intercepts, except SIGINT
         * in the interactive shell, where Ctrl-C only interrupts the current
         * command. */
        if (sigismember(taken, number) == 1 &&
            sigismember(&cli->signals_before, number) == 0 &&
            !(number == SIGINT && cli->prompt)) {
            (void)sigaddset(&set, number);
        }
    }
    started = thread_try_start(&thread, watch_unread_signals, &set);
    if (started) {
        (void)pthread_detach(thread);
    }
}

void cli_signals_intercept(struct cli *cli)
{
    sigset_t set;

    if (cli->signal_fd >= 0) {
        return;
    }
    (void)sigemptyset(&set);
    for (size_t i = 0; i < ARRAY_SIZE(intercepted_signals); i++) {
        (void)sigaddset(&set, intercepted_signals[i]);
    }
    cli_signals_omit_ignored(&set);
    (void)pthread_sigmask(SIG_BLOCK, &set, &cli->signals_before);
    cli->signal_fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    CHECK(cli->signal_fd >= 0);
    start_watchdog(cli, &set);
}

void cli_signals_restore(struct cli *cli)
{
    if (cli->signal_fd >= 0) {
        (void)close(cli->signal_fd);
        cli->signal_fd = -1;
        (void)pthread_sigmask(SIG_SETMASK, &cli->signals_before, NULL);
    }
}

void cli_signals_end_command(struct cli *cli)
{
    cli->signal = 0;
    if (!cli->shell) {
        cli_signals_restore(cli);
    }
}

/* Reads pending signals and returns the corresponding mask of enum cli_wake. */
static int read_signals(struct cli *cli)
{
    struct signalfd_siginfo info;
    int wake = 0;

    while (cli->signal_fd >= 0 &&
           read(cli->signal_fd, &info, sizeof(info)) == sizeof(info)) {
        if (info.ssi_signo != SIGWINCH) {
            cli->signal = (int)info.ssi_signo;
            cli->ctrl_c |= cli->signal == SIGINT;
            return wake | CLI_WAKE_SIGNAL;
        }
        wake |= CLI_WAKE_WINDOW;
    }
    return wake;
}

int cli_wait(struct cli *cli, int fd, int timeout_ms)
{
    struct pollfd fds[] = {{.fd = cli->mailbox.fd, .events = POLLIN},
                           {.fd = cli->signal_fd, .events = POLLIN},
                           {.fd = fd, .events = POLLIN}};
    int wake = 0;
    int ready = poll(fds, 3, timeout_ms);

    if (ready <= 0) {
        /* After a timeout or EINTR, the caller checks its state and waits
         * again. */
        return 0;
    }
    if (fds[0].revents != 0) {
        wake |= CLI_WAKE_EVENT;
    }
    if (fds[1].revents != 0) {
        wake |= read_signals(cli);
    }
    if (fds[2].revents != 0) {
        wake |= CLI_WAKE_FD;
    }
    return wake;
}

int cli_signal_exit_status(struct cli *cli, int number)
{
    cli->interrupted = number == SIGINT;
    cli->fatal_signal = number;
    return 128 + number;
}

bool cli_is_interrupted(struct cli *cli)
{
    (void)read_signals(cli);
    return cli->signal != 0;
}
