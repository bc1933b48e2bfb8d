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

/* Returns a path with which this program can be executed again. Avoids
 * /proc/self/exe where possible, because under valgrind or an explicitly
 * invoked dynamic loader it refers to that tool. After an upgrade has replaced
 * the file, however, it is the only path to the running program. */
const char *reaper_executable_path(char path[PATH_MAX])
{
    static const char self[] = "/proc/self/exe";
    ssize_t len = readlink(self, path, PATH_MAX - 1);
    /* NOLINTNEXTLINE(performance-no-int-to-ptr): as getauxval(3) says */
    const char *called = (const char *)getauxval(AT_EXECFN);
    /* This is also true for a statically linked program. */
    bool by_loader = getauxval(AT_BASE) == 0;

    if (len <= 0) {
        return called;
    }
    path[len] = '\0';
    if (access(path, X_OK) != 0) {
        return self;
    }
    return by_loader && access(called, X_OK) == 0 ? called : path;
}

/* Spawns "corral _keep bound|free SOCKET FD COMMAND...". Returns 0 or an
 * errno. */
static int spawn_reaper(const struct reaper_options *options, int socket_fd,
                        pid_t *pid)
{
    char program[] = "corral", word[] = REAPER_SUBCOMMAND, mode[8], fds[2][16];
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
        err = posix_spawn(pid, reaper_executable_path(path), &actions,
                          &attributes, argv, options->env);
    }
    for (size_t i = 0; i < 2 && copies[i] >= 0; i++) {
        (void)close(copies[i]);
    }
    CHECK(posix_spawn_file_actions_destroy(&actions) == 0);
    CHECK(posix_spawnattr_destroy(&attributes) == 0);
    mem_free(argv);
    return err;
}

static ssize_t receive_report(const struct reaper *reaper,
                              struct reaper_report *report, int flags)
{
    ssize_t n;

    /* Retry after ECONNRESET, which means that the reaper process exited with
     * unread messages. The kernel returns this error once, before any reports
     * that are still queued. */
    do {
        n = recv(reaper->fd, report, sizeof(*report), flags);
    } while (n < 0 && (errno == EINTR || errno == ECONNRESET));
    return n;
}

/* Sends a message to the reaper. Errors are ignored, because
 * reaper_read_report() detects that the reaper has died. */
static void send_request(const struct reaper *reaper,
                         struct reaper_request request)
{
    (void)send(reaper->fd, &request, sizeof(request),
               MSG_NOSIGNAL | MSG_DONTWAIT);
}

void reaper_extend_deadline(const struct reaper *reaper, int64_t ms)
{
    send_request(reaper, (struct reaper_request){.type = REAPER_SET_DEADLINE,
                                                 .until_ms = ms});
}

void reaper_forward_signal(const struct reaper *reaper,
                           struct forwarded_signal signal)
{
    send_request(reaper, (struct reaper_request){.type = REAPER_FORWARD,
                                                 .signal = signal});
}

int reaper_start(const struct reaper_options *options, struct reaper *reaper)
{
    struct reaper_report report;
    int fds[2], err;

    *reaper = (struct reaper){.fd = -1};
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds) != 0) {
        return errno;
    }
    reaper->fd = fds[0];
    err = spawn_reaper(options, fds[1], &reaper->pid);
    (void)close(fds[1]);
    if (err != 0) {
        (void)close(reaper->fd);
        *reaper = (struct reaper){.fd = -1};
        return err;
    }
    while (receive_report(reaper, &report, 0) == sizeof(report)) {
        if (report.event == REAPER_STARTED) {
            reaper->command = report.value > 0 ? report.value : 0;
            return report.value > 0 ? 0 : -report.value;
        }
        options->prepare(options->arg, report.value);
        reaper_extend_deadline(reaper, options->live_until_ms);
    }
    return options->bound ? ECHILD : 0;
}

int reaper_read_report(const struct reaper *reaper,
                       struct reaper_report *report)
{
    ssize_t n = receive_report(reaper, report, MSG_DONTWAIT);

    if (n < 0 && errno == EAGAIN) {
        return 0;
    }
    return n == sizeof(*report) ? 1 : -1;
}

int reaper_stop_and_wait(struct reaper *reaper, bool kill_rest)
{
    struct pollfd end = {.fd = reaper->fd}; /* Wait only for POLLHUP. */
    int ready, how = 0;

    send_request(reaper,
                 (struct reaper_request){
                     .type = kill_rest ? REAPER_KILL_REST : REAPER_LEAVE_REST});
    do {
        ready = poll(&end, 1, KILLED_MS);
    } while (ready < 0 && errno == EINTR);
    (void)close(reaper->fd);
    reaper->fd = -1;
    while (ready > 0 && waitpid(reaper->pid, &how, 0) < 0 && errno == EINTR) {
    }
    return how;
}
