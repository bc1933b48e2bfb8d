/* Starts a reaper process and communicates with it. */
#include <errno.h>
#include <poll.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/array_size.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/portable.h"
#include "tools/guard/reaper.h"

/* The time limit for the reaper to exit. A killed process can hang in the
 * kernel, for example on an unreachable file server. */
#define KILLED_MS 5000

/* Avoids /proc/self/exe where possible, because under valgrind or an explicitly
 * invoked dynamic loader it refers to that tool. After an upgrade has replaced
 * the file, however, it is the only path to the running program. */
const char *keeper_program(char path[PATH_MAX])
{
    static const char self[] = "/proc/self/exe";
    ssize_t len = readlink(self, path, PATH_MAX - 1);
    /* NOLINTNEXTLINE(performance-no-int-to-ptr): as getauxval(3) says */
    const char *called = (const char *)getauxval(AT_EXECFN);
    bool by_loader = getauxval(AT_BASE) == 0;

    if (len <= 0 || (by_loader && access(called, X_OK) == 0)) {
        return called;
    }
    path[len] = '\0';
    return access(path, X_OK) == 0 ? path : self;
}

/* Spawns "corral _keep bound|free SOCKET FD COMMAND...". Returns 0 or an
 * errno. */
static int spawn(const struct keeper_options *options, int socket_fd,
                 pid_t *pid)
{
    char program[] = "corral", word[] = KEEPER_WORD, mode[8], fds[2][16];
    char *first[] = {program, word, mode, fds[0], fds[1]};
    const size_t first_count = ARRAY_SIZE(first);
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    size_t count = 0;
    char path[PATH_MAX];
    int copies[2] = {-1, -1};
    char **argv;
    int err;

    while (options->command[count] != NULL) {
        count++;
    }
    (void)snprintf(mode, sizeof(mode), "%s", options->bound ? "bound" : "free");
    (void)snprintf(fds[0], sizeof(fds[0]), "%d", socket_fd);
    (void)snprintf(fds[1], sizeof(fds[1]), "%d", options->fd);
    argv = MEM_ARRAY(char *, first_count + count + 1);
    memcpy(argv, first, sizeof(first));
    memcpy(argv + first_count, options->command, count * sizeof(*argv));
    CHECK(posix_spawnattr_init(&attributes) == 0);
    CHECK(posix_spawnattr_setsigmask(&attributes, options->mask) == 0);
    /* Give the reaper of a bound command its own process group, so that signals
     * to the starter's group do not kill or stop it. */
    CHECK(posix_spawnattr_setflags(
              &attributes, options->bound
                               ? POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETPGROUP
                               : POSIX_SPAWN_SETSIGMASK) == 0);
    CHECK(posix_spawn_file_actions_init(&actions) == 0);
    err = portable_spawn_inherit(&actions, socket_fd, &copies[0]);
    if (err == 0 && options->fd >= 0) {
        err = portable_spawn_inherit(&actions, options->fd, &copies[1]);
    }
    if (options->stdin_fd >= 0) {
        CHECK(posix_spawn_file_actions_adddup2(&actions, options->stdin_fd,
                                               STDIN_FILENO) == 0);
    }
    if (err == 0) {
        err = posix_spawn(pid, keeper_program(path), &actions, &attributes,
                          argv, options->env);
    }
    for (size_t i = 0; i < 2 && copies[i] >= 0; i++) {
        (void)close(copies[i]);
    }
    CHECK(posix_spawn_file_actions_destroy(&actions) == 0);
    CHECK(posix_spawnattr_destroy(&attributes) == 0);
    mem_free(argv);
    return err;
}

static ssize_t receive(const struct keeper *keeper,
                       struct keeper_report *report, int flags)
{
    ssize_t n;

    /* Retry after ECONNRESET, which means that the reaper process exited with
     * unread messages. The kernel returns this error once, before any reports
     * that are still queued. */
    do {
        n = recv(keeper->fd, report, sizeof(*report), flags);
    } while (n < 0 && (errno == EINTR || errno == ECONNRESET));
    return n;
}

/* Sends a message to the reaper. Errors are ignored, because
 * keeper_read_report() detects that the reaper has died. */
static void send_order(const struct keeper *keeper, struct keeper_order order)
{
    (void)send(keeper->fd, &order, sizeof(order), MSG_NOSIGNAL | MSG_DONTWAIT);
}

void keeper_live_until(const struct keeper *keeper, int64_t ms)
{
    send_order(keeper, (struct keeper_order){.type = KEEPER_LIVE_UNTIL,
                                             .until_ms = ms});
}

void keeper_forward(const struct keeper *keeper, struct forwarded_signal signal)
{
    send_order(keeper,
               (struct keeper_order){.type = KEEPER_FORWARD, .signal = signal});
}

int keeper_start(const struct keeper_options *options, struct keeper *keeper)
{
    struct keeper_report report;
    int fds[2], err;

    *keeper = (struct keeper){.fd = -1};
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds) != 0) {
        return errno;
    }
    keeper->fd = fds[0];
    err = spawn(options, fds[1], &keeper->pid);
    (void)close(fds[1]);
    if (err != 0) {
        (void)close(keeper->fd);
        *keeper = (struct keeper){.fd = -1};
        return err;
    }
    while (receive(keeper, &report, 0) == sizeof(report)) {
        if (report.event == KEEPER_STARTED) {
            keeper->command = report.value > 0 ? report.value : 0;
            return report.value > 0 ? 0 : -report.value;
        }
        options->prepare(options->arg, report.value);
        keeper_live_until(keeper, options->live_until_ms);
    }
    return options->bound ? ECHILD : 0;
}

int keeper_read_report(const struct keeper *keeper,
                       struct keeper_report *report)
{
    ssize_t n = receive(keeper, report, MSG_DONTWAIT);

    if (n < 0 && errno == EAGAIN) {
        return 0;
    }
    return n == sizeof(*report) ? 1 : -1;
}

int keeper_finish(struct keeper *keeper, bool kill_rest)
{
    struct pollfd end = {.fd = keeper->fd}; /* Wait only for POLLHUP. */
    int ready, how = 0;

    send_order(keeper,
               (struct keeper_order){.type = kill_rest ? KEEPER_KILL_REST
                                                       : KEEPER_LEAVE_REST});
    do {
        ready = poll(&end, 1, KILLED_MS);
    } while (ready < 0 && errno == EINTR);
    (void)close(keeper->fd);
    keeper->fd = -1;
    while (ready > 0 && waitpid(keeper->pid, &how, 0) < 0 && errno == EINTR) {
    }
    return how;
}
