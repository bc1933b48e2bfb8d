/* Implements the archive thread, which copies completed log segments to
 * archiveDir and deletes expired ones from the archive. */
#include "server/archive.h"

#include <errno.h>
#include <stdatomic.h>
#include <time.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/portable.h"
#include "io/thread.h"
#include "server/config/config.h"
#include "store/archive.h"

enum {
    POLL_INTERVAL_MS = 1000,
    /* The maximum number of log segments that are kept while archiving fails.
     * That many segments occupy 1 GB on the log's disk. */
    WAITING_MAX = 16,
    EXPIRE_EVERY_S = 3600,
    DAY_S = 86400,
};

static struct {
    bool on;
    const struct config *config;
    pthread_t thread;
    pthread_mutex_t mutex;
    pthread_cond_t stop;
    bool stopping; /* protected by the mutex */
    atomic_uint_fast64_t waiting, lost;
} state = {.mutex = PTHREAD_MUTEX_INITIALIZER};

static void log_failure(const struct archive *archive)
{
    struct log_line line;

    log_begin(&line, LOG_WARN, "archive_failed");
    log_text(&line, "archiveDir", archive->dir);
    log_text(&line, "reason", archive->error);
    log_end(&line);
}

/* Archives all waiting segments. If archiving fails, drops segments until at
 * most WAITING_MAX remain. Logs one warning when the failures begin and one
 * message when archiving works again. */
static void archive_segments(struct archive *archive, bool *failed)
{
    int err;

    while ((err = archive_next_segment(archive)) != 0 && err != ERR_IO) {
        if (err == ERR_CORRUPT) {
            log_failure(archive);
            atomic_fetch_add(&state.lost, 1);
        } else if (*failed) {
            log_event(LOG_INFO, "archive_works", "waiting=%zu",
                      archive->waiting - 1);
            *failed = false;
        }
    }
    if (err < 0 && !*failed) {
        log_failure(archive);
        *failed = true;
    }
    while (err < 0 && archive->waiting > WAITING_MAX &&
           archive_discard_oldest(archive) == 0) {
        atomic_fetch_add(&state.lost, 1);
        archive->waiting--;
    }
    atomic_store(&state.waiting, archive->waiting);
}

/* Deletes archived files that are older than the retention period, at most once
 * an hour. */
static void delete_expired_files(struct archive *archive, int64_t *expired_s)
{
    int64_t now_s = (int64_t)time(NULL);

    if (state.config->archive_retain_days > 0 &&
        now_s - *expired_s >= EXPIRE_EVERY_S) {
        *expired_s = now_s;
        (void)archive_expire(archive, /* the next attempt reports errors */
                             now_s - (int64_t)DAY_S *
                                         state.config->archive_retain_days);
    }
}

/* Sleeps for one polling interval. Returns true if the thread must stop. */
static bool wait_for_stop(void)
{
    struct timespec until = clock_deadline_after(POLL_INTERVAL_MS);
    bool stopping;
    int err = 0;

    CHECK(pthread_mutex_lock(&state.mutex) == 0);
    while (!state.stopping && err == 0) {
        err = pthread_cond_timedwait(&state.stop, &state.mutex, &until);
    }
    stopping = state.stopping;
    CHECK(pthread_mutex_unlock(&state.mutex) == 0);
    return stopping;
}

static void *archive_thread_main(void *arg)
{
    struct archive archive = {.data_dir = state.config->data_dir,
                              .log_dir = state.config->log_dir,
                              .dir = state.config->archive_dir};
    int64_t expired_s = 0;
    bool failed = false;

    (void)arg;
    do {
        archive_segments(&archive, &failed);
        delete_expired_files(&archive, &expired_s);
    } while (!wait_for_stop());
    return NULL;
}

void archive_start(const struct config *config)
{
    if (config->archive_dir == NULL) {
        return;
    }
    state.on = true;
    state.stopping = false;
    state.config = config;
    CHECK(portable_cond_init_monotonic(&state.stop) == 0);
    thread_start(&state.thread, archive_thread_main, NULL);
}

void archive_stop(void)
{
    if (!state.on) {
        return;
    }
    CHECK(pthread_mutex_lock(&state.mutex) == 0);
    state.stopping = true;
    CHECK(pthread_cond_signal(&state.stop) == 0);
    CHECK(pthread_mutex_unlock(&state.mutex) == 0);
    CHECK(pthread_join(state.thread, NULL) == 0);
    CHECK(pthread_cond_destroy(&state.stop) == 0);
    state.on = false;
}

void archive_get_counts(struct archive_counts *counts)
{
    counts->on = state.on;
    counts->waiting = atomic_load(&state.waiting);
    counts->lost = atomic_load(&state.lost);
}
