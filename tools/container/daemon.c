/* Starts and stops a server in the background. */
#include "tools/container/daemon.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/array_size.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/parse.h"
#include "base/portable.h"
#include "base/text_file.h"
#include "tools/container/program.h"

enum {
    /* As in ZooKeeper, a server has started if it survives this long. Waiting
     * until it serves would never end without a quorum. */
    START_MS = 1000,
    STOP_MS = 60000,
    POLL_MS = 10,
    SMALL_FILE_MAX = 8192,
    COMMAND_LINE_MAX = 4 * 1024 * 1024
};

static void report_errno(const char *action, const char *path)
{
    (void)fprintf(stderr, "zkServer.sh: cannot %s %s: %s\n", action, path,
                  errno_text(errno));
}

/* Opens a file for writing, and creates its directories first. Returns -1 after
 * printing an error. */
static int create_file(const char *path, int flags)
{
    char *part = mem_copy_text(path);
    int fd;

    for (char *slash = strchr(part + 1, '/'); slash != NULL;
         slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        (void)mkdir(part, 0777); /* open() reports a failure. */
        *slash = '/';
    }
    mem_free(part);
    fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | flags, 0644);
    if (fd < 0) {
        report_errno("write", path);
    }
    return fd;
}

/* Returns true if a process is known to be neither Corral nor ZooKeeper. A PID
 * file outlives a crash or a reboot, after which another program may get the
 * same ID. */
static bool is_other_program(pid_t pid)
{
    static const char *const marks[] = {"--import-first", "-Dzookeeper.log.dir",
                                        "org.apache.zookeeper.server."};
    char *path = text_printf("/proc/%d/cmdline", (int)pid);
    struct buf words = {0};
    bool other = text_file_read_raw(path, COMMAND_LINE_MAX, &words) == 0;

    for (size_t i = 0; other && words.len > 0 && i < ARRAY_SIZE(marks); i++) {
        other =
            memmem(words.data, words.len, marks[i], strlen(marks[i])) == NULL;
    }
    buf_deinit(&words);
    mem_free(path);
    return other;
}

/* Returns the process ID in a PID file, or 0 if it cannot be a server's ID. */
static pid_t read_pid(const char *pid_file)
{
    struct buf text = {0};
    const char *why;
    uint64_t pid = 0;

    if (text_file_read(pid_file, SMALL_FILE_MAX, &text, &why) == 0) {
        (void)parse_uint(slice_trim(buf_bytes(&text)), 10, INT_MAX, &pid);
    }
    buf_deinit(&text);
    return is_other_program((pid_t)pid) ? 0 : (pid_t)pid;
}

/* Returns true if all threads of a process have exited. Such a process remains
 * if nothing reaps it, which is common in containers. */
static bool is_zombie(pid_t pid)
{
    char *path = text_printf("/proc/%d/status", (int)pid);
    struct buf text = {0};
    bool zombie = text_file_read_raw(path, SMALL_FILE_MAX, &text) == 0 &&
                  strstr(buf_text(&text), "\nState:\tZ") != NULL &&
                  strstr(buf_text(&text), "\nThreads:\t1\n") != NULL;

    buf_deinit(&text);
    mem_free(path);
    return zombie;
}

static bool is_running(pid_t pid)
{
    return pid > 0 && (kill(pid, 0) == 0 || errno == EPERM) && !is_zombie(pid);
}

/* Returns true as soon as the process has exited, or false after timeout_ms. */
static bool wait_for_exit(pid_t pid, int timeout_ms)
{
    int64_t end = clock_monotonic_ms() + timeout_ms;

    while (waitpid(pid, NULL, WNOHANG) != pid && is_running(pid)) {
        if (clock_monotonic_ms() >= end) {
            return false;
        }
        (void)poll(NULL, 0, POLL_MS);
    }
    return true;
}

/* Starts a process in a new session, with its output in log_fd. Returns its ID,
 * or -1 after printing an error. */
static pid_t spawn_detached(const char *const *words, int log_fd)
{
    pid_t pid = fork();

    if (pid == 0) {
        (void)setsid();
        (void)dup2(open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
        (void)dup2(log_fd, STDOUT_FILENO);
        (void)dup2(log_fd, STDERR_FILENO);
        _exit(program_exec(words));
    }
    if (pid < 0) {
        report_errno("start", words[0]);
    }
    return pid;
}

static int finish(const char *result, int status)
{
    (void)puts(result);
    (void)fflush(stdout);
    return status;
}

/* Starts the server and records its ID in pid_fd. Returns NULL, or the result
 * line of a failure. */
static const char *launch(const char *const *words, int pid_fd,
                          const char *log_file)
{
    int log_fd = create_file(log_file, O_APPEND);
    pid_t pid;

    if (log_fd < 0) {
        return "FAILED TO START";
    }
    pid = spawn_detached(words, log_fd);
    (void)close(log_fd);
    if (pid < 0) {
        return "SERVER DID NOT START";
    }
    if (dprintf(pid_fd, "%d", (int)pid) < 0) {
        /* Nothing could stop a server that has no PID file. */
        report_errno("write", "the PID file");
        (void)kill(pid, SIGTERM);
        return "FAILED TO WRITE PID";
    }
    if (wait_for_exit(pid, START_MS)) {
        (void)fprintf(stderr,
                      "zkServer.sh: the server has exited (see the end of "
                      "%s)\n",
                      log_file);
        return "FAILED TO START";
    }
    return NULL;
}

int daemon_start(const char *const *words, const char *pid_file,
                 const char *log_file)
{
    pid_t pid = read_pid(pid_file);
    const char *failure;
    int pid_fd;

    (void)fputs("Starting zookeeper ... ", stdout);
    (void)fflush(stdout);
    if (is_running(pid)) {
        (void)printf("already running as process %d.\n", (int)pid);
        return EXIT_FAILURE;
    }
    pid_fd = create_file(pid_file, O_TRUNC | O_NOFOLLOW);
    if (pid_fd < 0) {
        return finish("FAILED TO WRITE PID", EXIT_FAILURE);
    }
    failure = launch(words, pid_fd, log_file);
    (void)close(pid_fd);
    if (failure != NULL) {
        (void)unlink(pid_file);
        return finish(failure, EXIT_FAILURE);
    }
    return finish("STARTED", EXIT_SUCCESS);
}

int daemon_stop(const char *pid_file)
{
    pid_t pid = read_pid(pid_file);

    (void)fputs("Stopping zookeeper ... ", stdout);
    (void)fflush(stdout);
    if (access(pid_file, R_OK) != 0 && errno == EACCES) {
        report_errno("read", pid_file);
        return finish("FAILED TO STOP", EXIT_FAILURE);
    }
    if (access(pid_file, F_OK) != 0) {
        (void)printf("no zookeeper to stop (could not find file %s)\n",
                     pid_file);
        return EXIT_SUCCESS;
    }
    if (!is_running(pid)) {
        (void)fprintf(stderr, "zkServer.sh: %s names no running server\n",
                      pid_file);
    } else if (kill(pid, SIGTERM) != 0 && errno != ESRCH) {
        report_errno("stop the process in", pid_file);
        return finish("FAILED TO STOP", EXIT_FAILURE);
    } else if (!wait_for_exit(pid, STOP_MS)) {
        (void)fprintf(stderr,
                      "zkServer.sh: process %d is still running after %d s\n",
                      (int)pid, STOP_MS / 1000);
        return finish("FAILED TO STOP", EXIT_FAILURE);
    }
    /* systemd may have removed the file already. */
    if (unlink(pid_file) != 0 && errno != ENOENT) {
        report_errno("remove", pid_file);
    }
    return finish("STOPPED", EXIT_SUCCESS);
}
