/* Prints the messages of a join, and notices when the join is cancelled. */
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

#include "base/check.h"
#include "server/join/join_internal.h"

static atomic_bool interrupted;

/* Writes the line with one system call, because the server may be logging to
 * the same descriptor. */
__attribute__((format(printf, 3, 0))) static void
print_line(int fd, const char *prefix, const char *format, va_list args)
{
    char text[2048];

    (void)vsnprintf(text, sizeof(text), format, args);
    (void)dprintf(fd, "corrald: %s%s\n", prefix, text);
}

void join_say(const char *format, ...)
{
    va_list args;

    va_start(args, format);
    print_line(STDOUT_FILENO, "", format, args);
    va_end(args);
}

bool join_fail(const char *format, ...)
{
    va_list args;

    va_start(args, format);
    print_line(STDERR_FILENO, "cannot join: ", format, args);
    va_end(args);
    return false;
}

static void note_signal(int signal)
{
    (void)signal;
    interrupted = true;
}

void join_catch_signals(void)
{
    struct sigaction action = {.sa_handler = note_signal,
                               .sa_flags = SA_RESTART};

    CHECK(sigaction(SIGINT, &action, NULL) == 0);
    CHECK(sigaction(SIGTERM, &action, NULL) == 0);
}

bool join_sleep(struct join *join, int ms)
{
    struct pollfd parent = {.fd = join->parent_stopped ? -1 : join->parent_fd,
                            .events = POLLIN};
    char byte;

    if (poll(&parent, 1, ms) == 1) {
        /* The parent sends a byte for each signal that it receives. */
        if (read(parent.fd, &byte, 1) == 1) {
            interrupted = true;
        } else {
            join->parent_stopped = true;
        }
    }
    return interrupted || join->parent_stopped;
}

bool join_continue(struct join *join, int ms)
{
    return !join_sleep(join, ms) ||
           join_fail(interrupted || !join->started || join->service.used
                         ? "the command was interrupted"
                         : "the server stopped before it became a voter");
}
