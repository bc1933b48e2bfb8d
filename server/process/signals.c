/* Installs the server's signal handlers. */
#include "server/process/signals.h"

#include <event2/event.h>
#include <event2/event_struct.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/array_size.h"
#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "server/log/audit.h"
#include "server/log/log_writer.h"
#include "server/loop/loop.h"
#include "server/process/bus_error.h"

/* Signals that must not terminate the process. Other daemons ignore them or use
 * them to reload or print a report, so the sender does not expect an exit. */
static const int nonfatal_signals[] = {SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2};
static const int stop_signals[] = {SIGTERM, SIGINT};

#define NONFATAL_COUNT ARRAY_SIZE(nonfatal_signals)
#define STOP_COUNT ARRAY_SIZE(stop_signals)

struct signals {
    struct loop *loop;
    struct event events[NONFATAL_COUNT + STOP_COUNT];
};

/* Exits immediately on SIGTERM or SIGINT before the event loop runs. This is
 * safe because startup tolerates a crash at any point. */
static void exit_immediately(int signal)
{
    (void)signal;
    log_writer_flush(NULL, 0);
    _exit(EXIT_SUCCESS);
}

static void mask_signals(int how, const int *numbers, size_t count)
{
    sigset_t set;

    CHECK(sigemptyset(&set) == 0);
    for (size_t i = 0; i < count; i++) {
        CHECK(sigaddset(&set, numbers[i]) == 0);
    }
    CHECK(pthread_sigmask(how, &set, NULL) == 0);
}

static void mask_nonfatal_signals(int how)
{
    mask_signals(how, nonfatal_signals, NONFATAL_COUNT);
}

void signals_prepare(void)
{
    /* SIGPIPE and SIGXFSZ are ignored because write() reports the error.
     * SIGTTOU would stop a background process that writes to the terminal.
     * Ignoring SIGCHLD makes the kernel reap the orphans that corrald inherits
     * as process 1 of a container. */
    static const int ignored[] = {SIGPIPE, SIGXFSZ, SIGTTOU, SIGCHLD};
    struct sigaction ignore = {.sa_handler = SIG_IGN};
    struct sigaction end = {.sa_handler = exit_immediately};

    for (size_t i = 0; i < ARRAY_SIZE(ignored); i++) {
        CHECK(sigaction(ignored[i], &ignore, NULL) == 0);
    }
    for (size_t i = 0; i < STOP_COUNT; i++) {
        CHECK(sigaction(stop_signals[i], &end, NULL) == 0);
    }
    while (waitpid(-1, NULL, WNOHANG) > 0) {
        /* Reap the children of a shell that started corrald with exec. */
    }
    mask_nonfatal_signals(SIG_BLOCK);
    bus_error_install();
}

/* Handles SIGHUP by reopening the log files and reloading the settings that
 * can change without a restart. */
static void handle_sighup(struct signals *signals)
{
    log_writer_reopen();
    audit_reopen();
    loop_reload(signals->loop);
}

static void on_signal(evutil_socket_t fd, short what, void *arg)
{
    struct signals *signals = arg;
    int signal = (int)fd;

    (void)what;
    if (signal == SIGTERM || signal == SIGINT) {
        log_event(LOG_INFO, "stopping", "signal=%d", signal);
        loop_request_stop(signals->loop);
    } else if (signal == SIGHUP) {
        handle_sighup(signals);
    } else {
        log_event(LOG_INFO, "signal_ignored", "signal=%d", signal);
    }
}

struct signals *signals_open(struct event_base *base, struct loop *loop)
{
    struct signals *signals = MEM_NEW(struct signals);

    signals->loop = loop;
    for (size_t i = 0; i < NONFATAL_COUNT + STOP_COUNT; i++) {
        int signal = i < NONFATAL_COUNT ? nonfatal_signals[i]
                                        : stop_signals[i - NONFATAL_COUNT];

        CHECK(event_assign(&signals->events[i], base, signal,
                           EV_SIGNAL | EV_PERSIST, on_signal, signals) == 0);
        CHECK(event_add(&signals->events[i], NULL) == 0);
    }
    mask_nonfatal_signals(SIG_UNBLOCK);
    return signals;
}

void signals_handle_last(struct event_base *base)
{
    mask_nonfatal_signals(SIG_BLOCK);
    mask_signals(SIG_BLOCK, stop_signals, STOP_COUNT);
    CHECK(event_base_loop(base, EVLOOP_ONCE | EVLOOP_NONBLOCK) >= 0);
}

void signals_close(struct signals *signals)
{
    mask_nonfatal_signals(SIG_BLOCK);
    for (size_t i = 0; i < NONFATAL_COUNT + STOP_COUNT; i++) {
        (void)event_del(&signals->events[i]);
    }
    mem_free(signals);
}

void signals_resume(void)
{
    mask_signals(SIG_UNBLOCK, stop_signals, STOP_COUNT);
}
