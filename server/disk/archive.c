/* Implements the archive thread, which copies completed log segments to
 * archiveDir and deletes expired ones from the archive. */
#include "server/disk/archive.h"

#include <errno.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/parse.h"
#include "base/portable.h"
#include "base/text_file.h"
#include "io/thread.h"
#include "server/config/config.h"
#include "server/replace_file.h"
#include "store/archive.h"

/* The file in dataDir that keeps the times of the last loss and of the last
 * backup, so that a restart neither hides a gap nor reports it again. */
#define TIMES_FILE "archive-times"

enum {
    POLL_INTERVAL_MS = 1000,
    /* The maximum number of log segments that are kept while archiving fails.
     * That many segments occupy 1 GB on the log's disk. */
    WAITING_MAX = 16,
    /* Archiving counts as failing if one operation takes longer than this,
     * because an unreachable NFS server causes no error. */
    STALL_MS = 120000,
    EXPIRE_EVERY_S = 3600,
    DAY_S = 86400,
    TIMES_FILE_MAX = 64,
};

static struct {
    bool on;
    const struct config *config;
    pthread_t thread;
    pthread_mutex_t mutex;
    pthread_cond_t stop;
    bool stopping;    /* protected by the mutex */
    char failure[80]; /* protected by the mutex; see archive_counts */
    atomic_uint_fast64_t waiting, lost;
    atomic_int_fast64_t lost_time_ms, backup_time_ms;
    int64_t saved_lost_ms, saved_backup_ms; /* the contents of TIMES_FILE */
    atomic_int_fast64_t progress_ms; /* when the last operation returned */
} state = {.mutex = PTHREAD_MUTEX_INITIALIZER};

static void log_failure(const struct archive *archive)
{
    struct log_line line;

    log_begin(&line, LOG_WARN, "archive_failed");
    log_text(&line, "archiveDir", archive->dir);
    log_text(&line, "reason", archive->error);
    log_end(&line);
}

/* Publishes the result of an attempt. Logs one warning when the failures begin
 * and one message when archiving works again. */
static void record_result(const struct archive *archive, int err)
{
    /* Publish only the cause at the end of the message, because any client can
     * read the status. */
    const char *colon = strrchr(archive->error, ':');
    const char *cause =
        colon != NULL && colon[1] == ' ' && strchr(colon, '/') == NULL
            ? colon + 2
            : "unknown error";
    bool was_failing;

    atomic_store(&state.progress_ms, clock_monotonic_ms());
    CHECK(pthread_mutex_lock(&state.mutex) == 0);
    was_failing = state.failure[0] != '\0';
    (void)snprintf(state.failure, sizeof(state.failure), "%s",
                   err != 0 ? cause : "");
    CHECK(pthread_mutex_unlock(&state.mutex) == 0);
    if (err != 0 && !was_failing) {
        log_failure(archive);
    } else if (err == 0 && was_failing) {
        log_event(LOG_INFO, "archive_works", "waiting=%zu", archive->waiting);
    }
}

/* Detects an unusable directory before the first segment is due, which can be
 * long after the operator has checked the status. */
static int check_directory(struct archive *archive)
{
    char *path = text_printf("%s/.", archive->dir);
    int err = access(path, W_OK | X_OK) == 0 ? 0 : ERR_IO;

    if (err != 0) {
        (void)snprintf(archive->error, sizeof(archive->error),
                       "cannot write to %.300s: %s", archive->dir,
                       errno_text(errno));
    }
    mem_free(path);
    return err;
}

/* Parses the next field of TIMES_FILE. Returns 0 if it is invalid. */
static int64_t parse_time(struct slice *text)
{
    uint64_t ms;

    return parse_uint(slice_trim(parse_field(text, ' ')), 10, INT64_MAX, &ms)
               ? (int64_t)ms
               : 0;
}

static void load_times(void)
{
    char *path = text_printf("%s/" TIMES_FILE, state.config->data_dir);
    struct buf bytes = {0};

    if (text_file_read_raw(path, TIMES_FILE_MAX, &bytes) == 0) {
        struct slice text = buf_bytes(&bytes);

        state.saved_lost_ms = parse_time(&text);
        state.saved_backup_ms = parse_time(&text);
        atomic_store(&state.lost_time_ms, state.saved_lost_ms);
        atomic_store(&state.backup_time_ms, state.saved_backup_ms);
    }
    buf_deinit(&bytes);
    mem_free(path);
}

/* Writes TIMES_FILE if it is outdated. After a failure, the next poll tries
 * again. */
static void save_times(void)
{
    const struct stat like = {
        .st_mode = 0644, .st_uid = geteuid(), .st_gid = getegid()};
    int64_t lost_ms = atomic_load(&state.lost_time_ms);
    int64_t backup_ms = atomic_load(&state.backup_time_ms);
    struct buf text = {0};
    char *path;

    if (lost_ms == state.saved_lost_ms && backup_ms == state.saved_backup_ms) {
        return;
    }
    path = text_printf("%s/" TIMES_FILE, state.config->data_dir);
    buf_printf(&text, "%" PRId64 " %" PRId64 "\n", lost_ms, backup_ms);
    if (replace_file(path, &text, &like) == 0) {
        state.saved_lost_ms = lost_ms;
        state.saved_backup_ms = backup_ms;
    }
    buf_deinit(&text);
    mem_free(path);
}

static void record_loss(void)
{
    atomic_store(&state.lost_time_ms, clock_wall_ms());
    save_times();
    atomic_fetch_add(&state.lost, 1);
}

/* Archives all waiting segments, and sets *was_writable if any is archived. If
 * archiving fails, drops segments until at most WAITING_MAX remain, and returns
 * ERR_IO. */
static int archive_segments(struct archive *archive, bool *was_writable)
{
    int err;

    while ((err = archive_next_segment(archive)) != 0 && err != ERR_IO) {
        if (err == ERR_CORRUPT) {
            log_failure(archive);
            record_loss();
        }
        *was_writable = true;
        archive->waiting--;
        record_result(archive, 0);
    }
    while (err < 0 && archive->waiting > WAITING_MAX &&
           archive_discard_oldest(archive) == 0) {
        record_loss();
        archive->waiting--;
    }
    atomic_store(&state.waiting, archive->waiting);
    return err;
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
    bool was_writable = false;

    (void)arg;
    do {
        /* On the first start, the store may not have created its directory. */
        int err = access(archive.log_dir, F_OK) != 0 && errno == ENOENT
                      ? 0
                      : archive_segments(&archive, &was_writable);

        if (err == 0 && !was_writable) {
            err = check_directory(&archive);
            was_writable = err == 0;
        }
        record_result(&archive, err);
        delete_expired_files(&archive, &expired_s);
        save_times();
    } while (!wait_for_stop());
    save_times();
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
    load_times();
    atomic_store(&state.progress_ms, clock_monotonic_ms());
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

void archive_note_backup(int64_t time_ms)
{
    if (time_ms > atomic_load(&state.backup_time_ms)) {
        atomic_store(&state.backup_time_ms, time_ms);
    }
}

void archive_get_counts(struct archive_counts *counts)
{
    bool stalled =
        state.on &&
        clock_monotonic_ms() - atomic_load(&state.progress_ms) > STALL_MS;

    counts->on = state.on;
    counts->waiting = atomic_load(&state.waiting);
    counts->lost = atomic_load(&state.lost);
    counts->lost_time_ms = atomic_load(&state.lost_time_ms);
    counts->backup_time_ms = atomic_load(&state.backup_time_ms);
    CHECK(pthread_mutex_lock(&state.mutex) == 0);
    (void)snprintf(counts->failure, sizeof(counts->failure), "%s",
                   stalled ? "archiveDir is not responding" : state.failure);
    CHECK(pthread_mutex_unlock(&state.mutex) == 0);
}
