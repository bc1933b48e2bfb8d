/* Implements the watchdog thread, which samples the progress counters of the
 * other threads and reports those that hang. */
#include "server/process/watchdog.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/budget.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/portable.h"
#include "io/thread.h"
#include "server/disk/disk.h"
#include "server/process/crash_record.h"
#include "server/process/notify.h"

#define CHECKS 10              /* number of checks per timeout period */
#define CLIENT_THREADS_MAX 128 /* half of them perform TLS handshakes */
/* A disk thread that has consumed CPU time of at least 1/WORK_SHARE of the
 * watchdog timeout is considered to be making progress. */
#define WORK_SHARE 25
/* Within one wake-up, work charged to the budget counts as progress for at most
 * this many timeout periods. An endless loop that keeps charging work is
 * therefore reported one period after this limit. */
#define WORKING_TIMEOUTS_MAX 9
/* The number of fields from the state to utime in /proc/PID/stat. */
#define STATE_TO_UTIME 11

/* A sample of a watched thread's progress counters. */
struct progress_sample {
    uint64_t moves;
    /* For the event loop, the units of counted work. For a disk thread, the sum
     * of its I/O call and byte counts. */
    uint64_t work;
    uint64_t cpu_us; /* CPU time used, for a disk thread only */
};

/* What the kernel's scheduler reports about a thread. */
struct thread_state {
    bool known;    /* false if /proc cannot be read */
    bool runnable; /* the thread is running or is waiting for a CPU */
    int64_t cpu_ms;
    bool in_io; /* the thread is in an uninterruptible wait, as for a disk */
};

/* How a thread has spent the time since its last progress. The times advance
 * only while the watchdog runs. */
struct stall {
    int64_t blocked_ms;  /* waiting for anything other than a CPU */
    int64_t spinning_ms; /* running */
    int64_t elapsed_ms;  /* including the time spent waiting for a CPU */
    struct thread_state last;
    bool reported;
};

struct watched_thread {
    const char *name;
    bool uses_disk; /* a stall is attributed to the disk */
    struct progress_sample seen;
    struct stall stall;
};

/* A watched thread that serves client connections. */
struct watched_client_thread {
    const struct thread_pulse *pulse;
    struct watched_thread watched;
};

struct watchdog {
    struct disk *disk;
    const struct budget *loop_work;
    atomic_int loop_tid;
    int64_t limit_ms;
    bool fatal;
    pthread_t thread;
    pthread_mutex_t mutex;
    pthread_cond_t stop;
    bool stopping; /* protected by the mutex */
    atomic_uint_fast64_t loop_moves, stalls;
    atomic_bool checkpoint_blocked;
    /* Only the watchdog thread uses wakeup, loop_watched and
     * disk_watched. */
    struct stall wakeup; /* the event loop's current wake-up */
    struct watched_thread loop_watched;
    struct watched_thread disk_watched[DISK_THREADS_COUNT];
    struct watched_client_thread clients[CLIENT_THREADS_MAX];
    atomic_size_t clients_count;
};

/* Reads a small file from the thread's directory in /proc. text is empty if the
 * file cannot be read. Avoids stdio, because a hung thread may hold the
 * allocator's lock. */
static void read_proc_file(int tid, const char *name, char *text, size_t size)
{
    char path[64];
    ssize_t len = 0;
    int fd;

    (void)snprintf(path, sizeof(path), "/proc/self/task/%d/%s", tid, name);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd >= 0) {
        len = read(fd, text, size - 1);
        (void)close(fd); /* the file was only read */
    }
    text[len > 0 ? len : 0] = '\0';
}

static struct thread_state read_thread_state(int tid)
{
    struct thread_state state = {0};
    char text[512];
    char *at;
    int64_t ticks;

    read_proc_file(tid, "stat", text, sizeof(text));
    at = strrchr(text, ')'); /* the state follows the thread's name */
    at = at != NULL ? strchr(at, ' ') : NULL;
    state.runnable = at != NULL && at[1] == 'R';
    state.in_io = at != NULL && at[1] == 'D';
    for (int i = 0; at != NULL && i < STATE_TO_UTIME; i++) {
        at = strchr(at + 1, ' ');
    }
    if (at == NULL) {
        return (struct thread_state){0};
    }
    ticks = strtoll(at, &at, 10);   /* user time */
    ticks += strtoll(at, NULL, 10); /* system time */
    state.cpu_ms = ticks * 1000 / sysconf(_SC_CLK_TCK);
    state.known = true;
    return state;
}

/* Accounts for one period without progress. A runnable thread is charged only
 * for the CPU time that it has received, because an overloaded machine may not
 * have let it run. */
static void extend_stall(struct stall *stall, int tid, int64_t period_ms)
{
    struct thread_state state = read_thread_state(tid);

    if (!state.runnable) {
        stall->blocked_ms += period_ms;
    } else if (stall->last.known) {
        stall->spinning_ms += state.cpu_ms - stall->last.cpu_ms;
    }
    stall->elapsed_ms += period_ms;
    stall->last = state;
}

/* Returns the duration of a stall without the time spent waiting for a CPU. */
static int64_t stall_own_ms(const struct stall *stall)
{
    return stall->blocked_ms + stall->spinning_ms;
}

static const char *describe_stall(const struct stall *stall)
{
    if (!stall->last.known) {
        return "unknown";
    }
    return stall->spinning_ms > stall->blocked_ms ? "spinning" : "blocked";
}

static void report_stall(struct watchdog *watchdog,
                         struct watched_thread *watched)
{
    /* A restart does not cure a blocked disk, and all servers may share it. */
    bool fatal =
        watchdog->fatal && !watched->uses_disk && !watched->stall.last.in_io;

    if (watched == &watchdog->loop_watched) {
        crash_record_set_hung(true);
    }
    (void)atomic_fetch_add(&watchdog->stalls, 1);
    log_event(fatal ? LOG_ERROR : LOG_WARN, "stalled",
              "what=%s ms=%lld state=%s", watched->name,
              (long long)watchdog->limit_ms, describe_stall(&watched->stall));
    watched->stall = (struct stall){.reported = true};
    if (fatal) {
        log_flush();
        abort();
    }
}

static void report_busy(const struct watched_thread *watched, int64_t ms,
                        const char *state)
{
    log_event(LOG_WARN, "busy", "what=%s ms=%lld state=%s", watched->name,
              (long long)ms, state);
}

/* Returns true if a time that grows by one period with each check has just
 * reached a multiple of the timeout. */
static bool report_is_due(const struct watchdog *watchdog, int64_t ms)
{
    return ms > 0 && ms % (watchdog->limit_ms / CHECKS * CHECKS) == 0;
}

/* Compares a thread's progress with the previous sample, and reports a stall if
 * the thread has been blocked or spinning for the whole timeout. */
static void check_thread_progress(struct watchdog *watchdog,
                                  struct watched_thread *watched, int tid,
                                  const struct progress_sample *now)
{
    uint64_t work_us = (uint64_t)watchdog->limit_ms * 1000 / WORK_SHARE;
    struct stall *stall = &watched->stall;
    int64_t hung_ms;

    if (now->moves != watched->seen.moves || now->work != watched->seen.work ||
        now->cpu_us >= watched->seen.cpu_us + work_us) {
        watched->seen = *now;
        *stall = (struct stall){0};
        return;
    }
    extend_stall(stall, tid, watchdog->limit_ms / CHECKS);
    hung_ms = stall_own_ms(stall);
    if (hung_ms >= watchdog->limit_ms) {
        report_stall(watchdog, watched);
    } else if (report_is_due(watchdog, stall->elapsed_ms) &&
               hung_ms < stall->elapsed_ms / 2) {
        report_busy(watched, stall->elapsed_ms, "starved");
    }
}

static void check_event_loop(struct watchdog *watchdog)
{
    struct watched_thread *loop = &watchdog->loop_watched;
    struct stall *wakeup = &watchdog->wakeup;
    struct progress_sample now = {
        .moves =
            atomic_load_explicit(&watchdog->loop_moves, memory_order_relaxed),
        .work = budget_sample_spent(watchdog->loop_work)};
    bool was_hung = loop->stall.reported;

    if (now.moves != loop->seen.moves) {
        *wakeup = (struct stall){0};
    } else {
        extend_stall(wakeup, watchdog->loop_tid, watchdog->limit_ms / CHECKS);
    }
    if (stall_own_ms(wakeup) > WORKING_TIMEOUTS_MAX * watchdog->limit_ms) {
        now.work = loop->seen.work;
    }
    check_thread_progress(watchdog, loop, watchdog->loop_tid, &now);
    if (was_hung && !loop->stall.reported) {
        crash_record_set_hung(false);
    }
    if (report_is_due(watchdog, wakeup->elapsed_ms) && !loop->stall.reported &&
        loop->stall.elapsed_ms < watchdog->limit_ms / 2) {
        report_busy(loop, wakeup->elapsed_ms, "working");
    }
}

static void read_disk_progress(int tid, struct progress_sample *now)
{
    char text[512];

    read_proc_file(tid, "schedstat", text, sizeof(text));
    now->cpu_us = strtoull(text, NULL, 10) / 1000;
    read_proc_file(tid, "io", text, sizeof(text));
    for (const char *at = strchr(text, ':'); at != NULL;
         at = strchr(at + 1, ':')) {
        now->work += strtoull(at + 1, NULL, 10);
    }
}

static void check_disk_thread(struct watchdog *watchdog,
                              enum disk_thread thread)
{
    struct watched_thread *watched = &watchdog->disk_watched[thread];
    struct disk_progress pulse;
    struct progress_sample now = {0};

    disk_get_progress(watchdog->disk, thread, &pulse);
    now.moves = pulse.moves;
    if (pulse.busy) {
        read_disk_progress(pulse.tid, &now);
        check_thread_progress(watchdog, watched, pulse.tid, &now);
    } else {
        watched->seen = now;
        watched->stall = (struct stall){0};
    }
    if (thread == DISK_CHECKPOINT) {
        atomic_store(&watchdog->checkpoint_blocked, watched->stall.reported);
    }
}

static void check_all_threads(struct watchdog *watchdog)
{
    check_event_loop(watchdog);
    for (size_t i = 0; i < atomic_load(&watchdog->clients_count); i++) {
        struct watched_client_thread *client = &watchdog->clients[i];
        struct progress_sample now = {.moves =
                                          atomic_load(&client->pulse->moves)};

        check_thread_progress(watchdog, &client->watched,
                              atomic_load(&client->pulse->tid), &now);
    }
    if (watchdog->disk != NULL) {
        check_disk_thread(watchdog, DISK_LOG);
        check_disk_thread(watchdog, DISK_CHECKPOINT);
    }
}

static void *watchdog_thread_main(void *arg)
{
    struct watchdog *watchdog = arg;
    int64_t period_ms = watchdog->limit_ms / CHECKS;
    bool stopping = false;

    notify_start_keepalive(period_ms);
    while (!stopping) {
        struct timespec until = clock_deadline_after(period_ms);
        int err = 0;

        CHECK(pthread_mutex_lock(&watchdog->mutex) == 0);
        while (!watchdog->stopping && err == 0) {
            err = pthread_cond_timedwait(&watchdog->stop, &watchdog->mutex,
                                         &until);
            CHECK(err == 0 || err == ETIMEDOUT);
        }
        stopping = watchdog->stopping;
        CHECK(pthread_mutex_unlock(&watchdog->mutex) == 0);
        if (!stopping) {
            check_all_threads(watchdog);
            notify_send_keepalive();
        }
    }
    notify_stop_keepalive();
    return NULL;
}

struct watchdog *watchdog_start(struct disk *disk,
                                const struct budget *loop_work,
                                int64_t limit_ms, bool fatal)
{
    struct watchdog *watchdog = MEM_NEW(struct watchdog);

    CHECK(limit_ms >= CHECKS);
    watchdog->disk = disk;
    watchdog->loop_work = loop_work;
    watchdog_adopt_loop(watchdog);
    watchdog->limit_ms = limit_ms;
    watchdog->fatal = fatal;
    watchdog->loop_watched.name = "loop";
    watchdog->disk_watched[DISK_LOG].name = "disk";
    watchdog->disk_watched[DISK_LOG].uses_disk = true;
    watchdog->disk_watched[DISK_CHECKPOINT].name = "checkpoint";
    watchdog->disk_watched[DISK_CHECKPOINT].uses_disk = true;
    CHECK(pthread_mutex_init(&watchdog->mutex, NULL) == 0);
    CHECK(portable_cond_init_monotonic(&watchdog->stop) == 0);
    thread_start(&watchdog->thread, watchdog_thread_main, watchdog);
    return watchdog;
}

void watchdog_stop(struct watchdog *watchdog)
{
    if (watchdog == NULL) {
        return;
    }
    CHECK(pthread_mutex_lock(&watchdog->mutex) == 0);
    watchdog->stopping = true;
    CHECK(pthread_cond_signal(&watchdog->stop) == 0);
    CHECK(pthread_mutex_unlock(&watchdog->mutex) == 0);
    CHECK(pthread_join(watchdog->thread, NULL) == 0);
    CHECK(pthread_cond_destroy(&watchdog->stop) == 0);
    CHECK(pthread_mutex_destroy(&watchdog->mutex) == 0);
    mem_free(watchdog);
}

void watchdog_add_client_thread(struct watchdog *watchdog,
                                const struct thread_pulse *pulse)
{
    size_t count = atomic_load(&watchdog->clients_count);

    CHECK(count < CLIENT_THREADS_MAX);
    watchdog->clients[count].pulse = pulse;
    watchdog->clients[count].watched.name = "clients";
    atomic_store(&watchdog->clients_count, count + 1);
}

void watchdog_adopt_loop(struct watchdog *watchdog)
{
    atomic_store(&watchdog->loop_tid, portable_gettid());
}

void watchdog_note_loop_progress(struct watchdog *watchdog)
{
    if (watchdog != NULL) {
        atomic_fetch_add_explicit(&watchdog->loop_moves, 1,
                                  memory_order_relaxed);
    }
}

bool watchdog_checkpoint_is_blocked(const struct watchdog *watchdog)
{
    return watchdog != NULL && atomic_load(&watchdog->checkpoint_blocked);
}

uint64_t watchdog_stall_count(const struct watchdog *watchdog)
{
    return atomic_load(&watchdog->stalls);
}
