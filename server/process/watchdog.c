/* Implements the watchdog thread, which samples the progress counters of the
 * other threads and reports those that hang. */
#include "server/process/watchdog.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/portable.h"
#include "io/thread.h"
#include "server/disk.h"
#include "server/process/notify.h"

#define CHECKS 10              /* number of checks per timeout period */
#define CLIENT_THREADS_MAX 128 /* half of them perform TLS handshakes */
/* A thread that has consumed CPU time of at least 1/WORK_SHARE of the watchdog
 * timeout is considered to be making progress. */
#define WORK_SHARE 25

/* A sample of a watched thread's progress counters. */
struct progress_sample {
    uint64_t moves;
    uint64_t io;     /* sum of the thread's I/O call and byte counts */
    uint64_t cpu_us; /* CPU time used */
};

struct watched_thread {
    const char *name;
    struct progress_sample seen;
    /* time without progress, counted only while the watchdog runs */
    int64_t stalled_ms;
};

/* A watched thread that serves client connections. */
struct watched_client_thread {
    const struct thread_pulse *pulse;
    struct watched_thread watched;
};

struct watchdog {
    struct disk *disk;
    int64_t limit_ms;
    bool fatal;
    pthread_t thread;
    pthread_mutex_t mutex;
    pthread_cond_t stop;
    bool stopping; /* protected by the mutex */
    atomic_uint_fast64_t loop_moves, stalls;
    /* Only the watchdog thread uses loop_watched and disk_watched. */
    struct watched_thread loop_watched;
    struct watched_thread disk_watched[DISK_THREADS_COUNT];
    struct watched_client_thread clients[CLIENT_THREADS_MAX];
    atomic_size_t clients_count;
};

static void report_stall(struct watchdog *watchdog,
                         struct watched_thread *watched)
{
    watched->stalled_ms = 0;
    (void)atomic_fetch_add(&watchdog->stalls, 1);
    log_event(watchdog->fatal ? LOG_ERROR : LOG_WARN, "stalled",
              "what=%s ms=%lld", watched->name, (long long)watchdog->limit_ms);
    if (watchdog->fatal) {
        log_flush();
        abort();
    }
}

/* Compares a thread's progress with the previous sample, and reports a stall if
 * there has been no progress for the whole timeout. */
static void check_thread_progress(struct watchdog *watchdog,
                                  struct watched_thread *watched, bool idle,
                                  const struct progress_sample *now)
{
    uint64_t work_us = (uint64_t)watchdog->limit_ms * 1000 / WORK_SHARE;

    if (idle || now->moves != watched->seen.moves ||
        now->io != watched->seen.io ||
        now->cpu_us >= watched->seen.cpu_us + work_us) {
        watched->seen = *now;
        watched->stalled_ms = 0;
        return;
    }
    watched->stalled_ms += watchdog->limit_ms / CHECKS;
    if (watched->stalled_ms >= watchdog->limit_ms) {
        report_stall(watchdog, watched);
    }
}

/* Reads a small file from the thread's directory in /proc. text is empty if the
 * file cannot be read. */
static void read_proc_file(int tid, const char *name, char *text, size_t size)
{
    char path[64];
    FILE *file;
    size_t len = 0;

    (void)snprintf(path, sizeof(path), "/proc/self/task/%d/%s", tid, name);
    file = fopen(path, "re");
    if (file != NULL) {
        len = fread(text, 1, size - 1, file);
        (void)fclose(file); /* the file was only read */
    }
    text[len] = '\0';
}

static void read_progress(int tid, struct progress_sample *now)
{
    char text[512];

    read_proc_file(tid, "schedstat", text, sizeof(text));
    now->cpu_us = strtoull(text, NULL, 10) / 1000;
    read_proc_file(tid, "io", text, sizeof(text));
    for (const char *at = strchr(text, ':'); at != NULL;
         at = strchr(at + 1, ':')) {
        now->io += strtoull(at + 1, NULL, 10);
    }
}

static void check_disk_thread(struct watchdog *watchdog,
                              enum disk_thread thread)
{
    struct disk_progress pulse;
    struct progress_sample now = {0};

    disk_get_progress(watchdog->disk, thread, &pulse);
    now.moves = pulse.moves;
    if (pulse.busy) {
        read_progress(pulse.tid, &now);
    }
    check_thread_progress(watchdog, &watchdog->disk_watched[thread],
                          !pulse.busy, &now);
}

static void check_all_threads(struct watchdog *watchdog)
{
    struct progress_sample loop = {
        .moves =
            atomic_load_explicit(&watchdog->loop_moves, memory_order_relaxed)};

    check_thread_progress(watchdog, &watchdog->loop_watched, false, &loop);
    for (size_t i = 0; i < atomic_load(&watchdog->clients_count); i++) {
        struct watched_client_thread *client = &watchdog->clients[i];
        struct progress_sample now = {.moves =
                                          atomic_load(&client->pulse->moves)};

        check_thread_progress(watchdog, &client->watched, false, &now);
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

struct watchdog *watchdog_start(struct disk *disk, int64_t limit_ms, bool fatal)
{
    struct watchdog *watchdog = MEM_NEW(struct watchdog);

    CHECK(limit_ms >= CHECKS);
    watchdog->disk = disk;
    watchdog->limit_ms = limit_ms;
    watchdog->fatal = fatal;
    watchdog->loop_watched.name = "loop";
    watchdog->disk_watched[DISK_LOG].name = "disk";
    watchdog->disk_watched[DISK_CHECKPOINT].name = "checkpoint";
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

void watchdog_note_loop_progress(struct watchdog *watchdog)
{
    if (watchdog != NULL) {
        atomic_fetch_add_explicit(&watchdog->loop_moves, 1,
                                  memory_order_relaxed);
    }
}

uint64_t watchdog_stall_count(const struct watchdog *watchdog)
{
    return atomic_load(&watchdog->stalls);
}
