/* Tests of the log writer thread. Each case runs in a separate process, and the
 * test reads that process's standard error. */
#include <criterion/criterion.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/log.h"
#include "server/log/log_writer.h"
#include "server/process/bus_error.h"

#define LINES 40000 /* more than any pipe and the queue can hold */

TestSuite(log_writer, .timeout = 120);

struct child {
    pid_t pid;
    int log; /* reads the child's standard error */
};

static void make_ends(int kind, int ends[2])
{
    if (kind == 0) {
        cr_assert_eq(pipe2(ends, O_CLOEXEC), 0);
    } else if (kind == 1) { /* a socket, as with journald */
        cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends),
                     0);
    } else if (kind == 2) {
        struct termios raw;

        ends[0] = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC);
        cr_assert_eq(grantpt(ends[0]) + unlockpt(ends[0]), 0);
        ends[1] = open(ptsname(ends[0]), O_RDWR | O_NOCTTY | O_CLOEXEC);
        cr_assert_eq(tcgetattr(ends[1], &raw), 0);
        cfmakeraw(&raw);
        cr_assert_eq(tcsetattr(ends[1], TCSANOW, &raw), 0);
    } else { /* a pipe that another writer has made nonblocking */
        cr_assert_eq(pipe2(ends, O_CLOEXEC), 0);
        cr_assert_eq(fcntl(ends[1], F_SETFL, O_NONBLOCK), 0);
    }
}

static struct child begin(int kind, void (*what)(void))
{
    struct child child;
    int ends[2];

    make_ends(kind, ends);
    child.log = ends[0];
    child.pid = fork();
    cr_assert_geq(child.pid, 0);
    if (child.pid == 0) {
        (void)dup2(ends[1], STDERR_FILENO);
        (void)close(ends[1]);
        (void)close(ends[0]);
        (void)signal(SIGABRT, SIG_DFL); /* Criterion has its own */
        CHECK(log_writer_start(NULL) == 0);
        log_set_level(LOG_DEBUG);
        what();
        _exit(0);
    }
    (void)close(ends[1]);
    return child;
}

static int end(const struct child *child)
{
    int status;

    cr_assert_eq(waitpid(child->pid, &status, 0), child->pid);
    return status;
}

/* Reads the child's log until EOF into a NUL-terminated buffer. */
static void read_log(const struct child *child, struct buf *text)
{
    ssize_t len;

    do {
        len = read(child->log, buf_extend(text, 4096), 4096);
        text->len -= (size_t)(4096 - (len > 0 ? len : 0));
    } while (len > 0);
    buf_append(text, slice_make("", 1));
    (void)close(child->log);
}

static int ready[2]; /* the child signals that it was not blocked */

static void log_much(void)
{
    for (int i = 0; i < LINES; i++) {
        log_event(LOG_DEBUG, "much", "n=%d", i);
    }
    CHECK(write(ready[1], "", 1) == 1);
    CHECK(read(ready[1], &(char){0}, 1) == 1); /* wait for the reader */
    log_flush();
}

/* Returns the number after `key` in a line, or -1 if the key is absent. */
static long number(const char *line, const char *end, const char *key)
{
    const char *at = memmem(line, (size_t)(end - line), key, strlen(key));

    return at == NULL ? -1 : strtol(at + strlen(key), NULL, 10);
}

/* Checks that each line appears once and in order, or is counted as lost at its
 * position. */
static void expect_all_accounted_for(const char *text)
{
    long next = 0, lost = 0;

    while (*text != '\0') {
        const char *end = strchr(text, '\n');
        long missing;

        cr_assert(end != NULL && strncmp(text, "ts=", 3) == 0, "%.80s", text);
        missing = number(text, end, " event=log_lines_lost lines=");
        if (missing >= 0) {
            lost += missing;
            next += missing;
        } else {
            cr_assert_eq(number(text, end, " event=much n="), next, "%.80s",
                         text);
            next++;
        }
        text = end + 1;
    }
    cr_assert_eq(next, LINES);
    cr_assert_gt(lost, 0);
}

/* Without the writer thread, logging would block the child forever. */
Test(log_writer, stalled_reader_does_not_block_logging)
{
    for (int kind = 0; kind < 4; kind++) {
        struct buf text = {0};
        struct child child;
        char went_on;

        cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ready),
                     0);
        child = begin(kind, log_much);
        cr_assert_eq(read(ready[0], &went_on, 1), 1);
        cr_assert_eq(write(ready[0], "", 1), 1);
        read_log(&child, &text);
        cr_assert_eq(end(&child), 0);
        expect_all_accounted_for((const char *)text.data);
        buf_deinit(&text);
    }
}

static void fail_check(void)
{
    log_event(LOG_INFO, "before", "n=1");
    CHECK(1 + 1 == 3);
}

static void read_cut_file(void)
{
    char path[] = "/tmp/corral-mapped.XX"
                  "XX"
                  "XX";
    int fd = mkstemp(path);
    volatile char *mapped;

    bus_error_install();
    CHECK(fd >= 0);
    CHECK(ftruncate(fd, 1) == 0);
    mapped = mmap(NULL, 4096, PROT_READ, MAP_SHARED, fd, 0);
    CHECK(mapped != MAP_FAILED);
    CHECK(ftruncate(fd, 0) == 0);
    CHECK(unlink(path) == 0);
    log_event(LOG_INFO, "before", "n=1");
    (void)*mapped;
}

/* The last lines of the log must explain why the process terminated. */
Test(log_writer, fatal_error_is_logged_after_the_queued_lines)
{
    const struct {
        void (*what)(void);
        const char *words;
        int signal, status;
    } ends[] = {
        {fail_check, "level=error event=check_failed expr=\"1 + 1 == 3\"",
         SIGABRT, 0},
        {read_cut_file,
         "level=error event=disk_failed reason=\"cannot read "
         "/tmp/corral-mapped.",
         0, EXIT_FAILURE},
    };

    for (size_t i = 0; i < 2; i++) {
        struct child child = begin(0, ends[i].what);
        struct buf text = {0};
        const char *before, *words;
        int status;

        read_log(&child, &text);
        status = end(&child);
        before = strstr((const char *)text.data, "event=before n=1\n");
        words = strstr((const char *)text.data, ends[i].words);
        cr_assert(before != NULL && words != NULL && before < words, "%s",
                  (const char *)text.data);
        cr_assert_eq(WIFSIGNALED(status) ? WTERMSIG(status) : 0,
                     ends[i].signal);
        cr_assert_eq(WIFEXITED(status) ? WEXITSTATUS(status) : 0,
                     ends[i].status);
        buf_deinit(&text);
    }
}

/* Closes standard error, because qemu reports a fatal signal there and would
 * block on the full pipe. */
static void close_log(int number)
{
    (void)number;
    (void)close(STDERR_FILENO);
}

static void log_much_and_fail(void)
{
    (void)signal(SIGABRT, close_log); /* abort() still terminates the process */
    for (int i = 0; i < LINES; i++) {
        log_event(LOG_DEBUG, "much", "n=%d", i);
    }
    fail_check();
}

Test(log_writer, stalled_reader_does_not_block_an_abort)
{
    struct child child = begin(0, log_much_and_fail);
    int status = end(&child); /* nothing was read */

    cr_assert(WIFSIGNALED(status));
    cr_assert_eq(WTERMSIG(status), SIGABRT);
    (void)close(child.log);
}

static char directory[] = "/tmp/corral-log.XX"
                          "XX"
                          "XX";

static void expect_lines(const char *name, const char *lines)
{
    char path[64], text[4096] = "";
    const char *at = text;
    FILE *file;
    size_t len;

    (void)snprintf(path, sizeof(path), "%s/%s", directory, name);
    file = fopen(path, "r");
    cr_assert_not_null(file);
    len = fread(text, 1, sizeof(text) - 1, file);
    text[len] = '\0';
    (void)fclose(file);
    for (const char *c = lines; *c != '\0'; c++) {
        char number[8] = {' ', 'n', '=', *c, '\n'};

        at = strstr(at, number);
        cr_assert_not_null(at, "%s of %s in %s: %s", number, lines, name, text);
    }
}

/* Simulates logrotate, first with a rename and then with copytruncate. */
Test(log_writer, log_file_is_reopened_after_rotation)
{
    char path[64], moved[64];

    cr_assert_not_null(mkdtemp(directory));
    (void)snprintf(path, sizeof(path), "%s/log", directory);
    (void)snprintf(moved, sizeof(moved), "%s/log.1", directory);
    cr_assert_eq(log_writer_start(path), 0);
    log_event(LOG_INFO, "x", "n=1");
    log_flush();
    cr_assert_eq(rename(path, moved), 0);
    log_event(LOG_INFO, "x", "n=2");
    log_flush();
    log_writer_reopen();
    log_event(LOG_INFO, "x", "n=3");
    log_flush();
    expect_lines("log.1", "12");
    expect_lines("log", "3");
    cr_assert_eq(truncate(path, 0), 0);
    log_event(LOG_INFO, "x", "n=4");
    log_flush();
    expect_lines("log", "4");
    cr_assert_eq(unlink(path), 0);
    cr_assert_eq(unlink(moved), 0);
    cr_assert_eq(rmdir(directory), 0);
    /* The directory no longer exists, so the writer keeps the old file open. */
    log_writer_reopen();
    log_flush();
    cr_assert_neq(fcntl(STDERR_FILENO, F_GETFD), -1);
}

Test(log_writer, a_file_that_cannot_be_opened_is_an_error)
{
    cr_assert_eq(log_writer_start("/nowhere/log"), -1);
    cr_assert_eq(errno, ENOENT);
    cr_assert_eq(log_writer_start("/tmp"), -1);
    cr_assert_eq(errno, EISDIR);
}
