/* Tests the watchdog with a simulated event loop and disk thread. This is a
 * plain program, because Criterion cannot run under TSan.
 *
 * A blocked or spinning thread must abort an ensemble member, and must only be
 * logged on a standalone server or if the thread waits for the disk. A busy or
 * starved thread and a stopped process must not be treated as hung, unless one
 * wake-up never ends. */
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/array_size.h"
#include "base/budget.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "server/disk/disk.h"
#include "server/process/watchdog.h"

#define LIMIT_MS 500

static struct budget loop_work;
static atomic_bool disk_busy;
static atomic_int disk_tid; /* of the simulated disk thread */

void disk_get_progress(struct disk *disk, enum disk_thread thread,
                       struct disk_progress *pulse)
{
    (void)disk;
    *pulse = (struct disk_progress){
        .busy = disk_busy && thread == DISK_CHECKPOINT, .tid = disk_tid};
}

static void rest(void)
{
    static const struct timespec some = {0, 5 * 1000 * 1000};

    (void)nanosleep(&some, NULL);
}

/* Reports progress of the event loop for ms milliseconds. */
static void run_loop(struct watchdog *watchdog, int64_t ms)
{
    int64_t until_ms = clock_monotonic_ms() + ms;

    while (clock_monotonic_ms() < until_ms) {
        watchdog_note_loop_progress(watchdog);
        rest();
    }
}

static struct watchdog *start(bool fatal)
{
    /* The pointer is never dereferenced, because disk_get_progress() is a
     * stub. */
    static char disk;

    return watchdog_start((struct disk *)(void *)&disk, &loop_work, LIMIT_MS,
                          fatal);
}

/* Runs what() in a child process. Returns the signal that killed the child, or
 * 0 if the child exited normally. */
static int ended_by(void (*what)(void))
{
    int status;
    pid_t child = fork();

    CHECK(child >= 0);
    if (child == 0) {
        CHECK(freopen("/dev/null", "w", stderr) != NULL);
        what();
        _exit(0);
    }
    CHECK(waitpid(child, &status, 0) == child);
    CHECK(WIFSIGNALED(status) || WEXITSTATUS(status) == 0);
    return WIFSIGNALED(status) ? WTERMSIG(status) : 0;
}

static void a_stalled_loop_aborts_the_process(void)
{
    struct watchdog *watchdog = start(true);

    run_loop(watchdog, LIMIT_MS);
    for (int64_t end = clock_monotonic_ms() + 60000;
         clock_monotonic_ms() < end;) {
        rest();
    }
}

static void a_running_loop_does_not_abort(void)
{
    struct watchdog *watchdog = start(true);

    run_loop(watchdog, 4 * LIMIT_MS);
    watchdog_stop(watchdog);
}

static atomic_bool done;

static void write_much(void)
{
    int fd = open("/dev/null", O_WRONLY | O_CLOEXEC);

    while (!done) {
        CHECK(write(fd, "x", 1) == 1);
        rest();
    }
    (void)close(fd);
}

static void *read_and_write(void *arg)
{
    (void)arg;
    disk_tid = gettid();
    write_much();
    return NULL;
}

static void *compute(void *arg)
{
    (void)arg;
    disk_tid = gettid();
    while (!done) {
    }
    return NULL;
}

static void *hang(void *arg)
{
    (void)arg;
    disk_tid = gettid();
    while (!done) {
        (void)pause();
    }
    return NULL;
}

static void *work_beside(void *arg)
{
    (void)arg;
    write_much();
    return NULL;
}

static void begin(void *(*work)(void *), pthread_t *thread)
{
    CHECK(pthread_create(thread, NULL, work, NULL) == 0);
    while (disk_tid == 0) {
        rest();
    }
    disk_busy = true;
}

/* Writes by other threads, such as the log's, must not count as progress. */
static void a_hung_disk_is_reported_as_a_stall(void)
{
    struct watchdog *watchdog;
    pthread_t thread, other;

    begin(hang, &thread);
    CHECK(pthread_create(&other, NULL, work_beside, NULL) == 0);
    watchdog = start(true);
    for (int64_t end = clock_monotonic_ms() + 60000;
         watchdog_stall_count(watchdog) == 0;) {
        CHECK(clock_monotonic_ms() < end);
        run_loop(watchdog, LIMIT_MS / 10);
    }
    watchdog_stop(watchdog);
}

static int wait_for_stall(void *watchdog)
{
    for (int i = 0; i < 12000 && watchdog_stall_count(watchdog) == 0; i++) {
        rest();
    }
    return 0;
}

/* A thread that waits for a CLONE_VFORK child is in the same uninterruptible
 * state as a thread that waits for a disk. */
static void a_loop_blocked_in_the_kernel_does_not_abort(void)
{
    static _Alignas(16) char stack[256 * 1024];
    /* Call the C library directly, because TSan's wrapper of clone() assumes
     * that the child has a separate address space. */
    void *symbol = dlsym(RTLD_NEXT, "clone");
    int (*libc_clone)(int (*)(void *), void *, int, void *, ...);
    struct watchdog *watchdog = start(true);

    CHECK(symbol != NULL);
    memcpy((void *)&libc_clone, (const void *)&symbol, sizeof(libc_clone));
    CHECK(libc_clone(wait_for_stall, stack + sizeof(stack),
                     CLONE_VM | CLONE_VFORK, watchdog) > 0);
    CHECK(watchdog_stall_count(watchdog) > 0);
    watchdog_stop(watchdog);
}

static void busy_with(void *(*work)(void *))
{
    struct watchdog *watchdog;
    pthread_t thread;

    begin(work, &thread);
    watchdog = start(true);
    run_loop(watchdog, 4 * LIMIT_MS);
    CHECK(watchdog_stall_count(watchdog) == 0);
    watchdog_stop(watchdog);
    done = true;
    CHECK(pthread_join(thread, NULL) == 0);
}

static void slow_disk_writes_do_not_abort(void)
{
    busy_with(read_and_write);
}

static void a_long_computation_does_not_abort(void)
{
    busy_with(compute);
}

static void a_suspended_process_is_not_aborted(void)
{
    static const struct timespec for_long = {1, 500 * 1000 * 1000};
    int status, started[2];
    pid_t child;
    char byte = 0;

    CHECK(pipe2(started, O_CLOEXEC) == 0);
    child = fork();
    CHECK(child >= 0);
    if (child == 0) {
        struct watchdog *watchdog = start(true);

        run_loop(watchdog, LIMIT_MS / 2);
        /* Make no progress just before and after the stop, so that the watchdog
         * observes an idle loop on both sides of it. */
        for (int i = 0; i < 24; i++) {
            rest();
            CHECK(i != 12 || write(started[1], &byte, 1) == 1);
        }
        run_loop(watchdog, 2 * LIMIT_MS);
        watchdog_stop(watchdog);
        _exit(0);
    }
    CHECK(read(started[0], &byte, 1) == 1);
    (void)close(started[0]);
    (void)close(started[1]);
    CHECK(kill(child, SIGSTOP) == 0);
    CHECK(waitpid(child, &status, WUNTRACED) == child);
    CHECK(WIFSTOPPED(status));
    (void)nanosleep(&for_long, NULL);
    CHECK(kill(child, SIGCONT) == 0);
    CHECK(waitpid(child, &status, 0) == child);
    CHECK(WIFEXITED(status));
    CHECK(WEXITSTATUS(status) == 0);
}

static void a_standalone_server_survives_disk_stalls(void)
{
    struct watchdog *watchdog;

    (void)fclose(stderr);
    disk_busy = true;
    watchdog = start(false);
    for (int64_t end = clock_monotonic_ms() + 60000;
         watchdog_stall_count(watchdog) < 2;) {
        CHECK(clock_monotonic_ms() < end);
        run_loop(watchdog, LIMIT_MS);
    }
    watchdog_stop(watchdog);
}

/* The line that the watchdog must log, and how often it has done so. */
static const char *expected_line[2];
static atomic_int lines_seen;

static void count_expected_line(void *arg, struct slice line)
{
    (void)arg;
    if (memmem(line.ptr, line.len, expected_line[0],
               strlen(expected_line[0])) != NULL &&
        memmem(line.ptr, line.len, expected_line[1],
               strlen(expected_line[1])) != NULL) {
        lines_seen++;
    }
}

/* Simulates a wake-up that repeats an action until the watchdog has logged the
 * expected line twice. Returns the number of stalls. */
static uint64_t repeat_until_logged(void (*action)(void), const char *event,
                                    const char *state)
{
    int64_t deadline_ms = clock_monotonic_ms() + 60000;
    struct watchdog *watchdog;
    uint64_t stalls;

    expected_line[0] = event;
    expected_line[1] = state;
    log_set_sink(count_expected_line, NULL);
    watchdog = start(false);
    while (lines_seen < 2) {
        CHECK(clock_monotonic_ms() < deadline_ms);
        action();
    }
    stalls = watchdog_stall_count(watchdog);
    watchdog_stop(watchdog);
    return stalls;
}

static void do_counted_work(void)
{
    budget_charge(&loop_work, 1);
    rest();
}

static void spin(void)
{
}

static void block(void)
{
    static const struct timespec duration = {0, 200 * 1000 * 1000};

    (void)nanosleep(&duration, NULL);
}

static void a_working_loop_is_reported_as_busy(void)
{
    CHECK(repeat_until_logged(do_counted_work, "event=busy what=loop",
                              "state=working") == 0);
}

static void an_endlessly_working_loop_is_reported_as_hung(void)
{
    CHECK(repeat_until_logged(do_counted_work, "event=stalled what=loop",
                              "state=") >= 2);
}

static void a_spinning_loop_is_reported_as_hung(void)
{
    CHECK(repeat_until_logged(spin, "event=stalled what=loop",
                              "state=spinning") >= 2);
}

static void a_blocked_loop_is_reported_as_hung(void)
{
    CHECK(repeat_until_logged(block, "event=stalled what=loop",
                              "state=blocked") >= 2);
}

static void *compete_for_cpu(void *arg)
{
    (void)arg;
    while (lines_seen < 2) {
    }
    return NULL;
}

/* Shares one CPU among eight threads. In two timeouts, the loop then receives
 * only a quarter of the CPU time after which it would count as spinning. */
static void a_cpu_starved_loop_is_reported_as_busy(void)
{
    pthread_t competitors[7];
    cpu_set_t cpus;

    CPU_ZERO(&cpus);
    CPU_SET(sched_getcpu(), &cpus);
    CHECK(sched_setaffinity(0, sizeof(cpus), &cpus) == 0);
    for (size_t i = 0; i < ARRAY_SIZE(competitors); i++) {
        CHECK(pthread_create(&competitors[i], NULL, compete_for_cpu, NULL) ==
              0);
    }
    CHECK(repeat_until_logged(spin, "event=busy what=loop", "state=starved") ==
          0);
    for (size_t i = 0; i < ARRAY_SIZE(competitors); i++) {
        CHECK(pthread_join(competitors[i], NULL) == 0);
    }
}

int main(void)
{
    /* Forks come before any thread. */
    CHECK(ended_by(a_stalled_loop_aborts_the_process) == SIGABRT);
    CHECK(ended_by(a_hung_disk_is_reported_as_a_stall) == 0);
    CHECK(ended_by(a_loop_blocked_in_the_kernel_does_not_abort) == 0);
    CHECK(ended_by(a_running_loop_does_not_abort) == 0);
    CHECK(ended_by(slow_disk_writes_do_not_abort) == 0);
    CHECK(ended_by(a_long_computation_does_not_abort) == 0);
    CHECK(ended_by(a_working_loop_is_reported_as_busy) == 0);
    CHECK(ended_by(an_endlessly_working_loop_is_reported_as_hung) == 0);
    CHECK(ended_by(a_spinning_loop_is_reported_as_hung) == 0);
    CHECK(ended_by(a_blocked_loop_is_reported_as_hung) == 0);
    CHECK(ended_by(a_cpu_starved_loop_is_reported_as_busy) == 0);
    a_suspended_process_is_not_aborted();
    a_standalone_server_survives_disk_stalls();
    (void)puts("watchdog: ok");
    return 0;
}
