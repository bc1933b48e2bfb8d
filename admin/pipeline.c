/* Pipelines requests. */
#include "admin/pipeline.h"

#include <inttypes.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/portable.h"

#define WINDOW_BYTES (32U << 20)
#define PAUSE_MS 100
/* A sender that never has to wait reports progress after this many requests,
 * and before each request that is sent alone. */
#define PROGRESS_REQUESTS 256

void pipeline_init(struct pipeline *pipe, struct task task, const char *what)
{
    *pipe = (struct pipeline){
        .task = task, .what = what, .bytes_max = WINDOW_BYTES};
    (void)pthread_mutex_init(&pipe->mutex, NULL);
    (void)portable_cond_init_monotonic(&pipe->changed);
    if (task.begin != NULL) {
        task.begin(task.arg);
    }
}

/* Reports progress and checks for a cancellation. The mutex must be held. */
static void report_progress(struct pipeline *pipe)
{
    const struct task_progress progress = {pipe->what, pipe->step, pipe->done,
                                           pipe->total};

    pipe->task.progress(pipe->task.arg, &progress);
    if (pipe->task.is_cancelled(pipe->task.arg)) {
        pipe->stop = true;
    }
}

/* Waits briefly for a change and shows progress. The mutex must be held. */
static void wait_for_progress(struct pipeline *pipe)
{
    struct timespec until = clock_deadline_after(PAUSE_MS);

    (void)pthread_cond_timedwait(&pipe->changed, &pipe->mutex, &until);
    report_progress(pipe);
}

bool pipeline_reserve_many(struct pipeline *pipe, size_t count, size_t bytes,
                           size_t window)
{
    bool go;

    (void)pthread_mutex_lock(&pipe->mutex);
    pipe->reserved += count;
    if (pipe->reserved % PROGRESS_REQUESTS < count || bytes == PIPELINE_ALONE) {
        report_progress(pipe);
    }
    while (!pipe->stop && pipe->outstanding > 0 &&
           (pipe->outstanding + count > window ||
            pipe->bytes + bytes > pipe->bytes_max)) {
        wait_for_progress(pipe);
    }
    go = !pipe->stop;
    if (go) {
        pipe->outstanding += count;
        pipe->bytes += bytes;
    }
    (void)pthread_mutex_unlock(&pipe->mutex);
    return go;
}

bool pipeline_reserve(struct pipeline *pipe, size_t bytes)
{
    return pipeline_reserve_many(pipe, 1, bytes, PIPELINE_WINDOW);
}

/* Returns true if the error means that all subsequent requests would fail
 * too. */
static bool is_fatal(int code)
{
    switch (code) {
        case CORRAL_OK:
        case CORRAL_NO_NODE:
        case CORRAL_NO_AUTH:
        case CORRAL_NOT_EMPTY:
        case CORRAL_BAD_VERSION:
        case CORRAL_BAD_ARGUMENTS:
            return false;
        default:
            return true;
    }
}

bool pipeline_record_result(struct pipeline *pipe, int code, const char *path)
{
    bool go;

    (void)pthread_mutex_lock(&pipe->mutex);
    if (code == CORRAL_OK) {
        pipe->done++;
    } else if (pipe->failed++ == 0) {
        pipe->code = code;
        pipe->path = mem_copy_text(path);
        pipe->reason = reason_save();
    }
    pipe->lost += code == CORRAL_CONNECTION_LOSS;
    pipe->stop = pipe->stop || is_fatal(code);
    go = !pipe->stop;
    (void)pthread_mutex_unlock(&pipe->mutex);
    return go;
}

bool pipeline_set_progress(struct pipeline *pipe, uint64_t done, uint64_t total)
{
    bool go;

    (void)pthread_mutex_lock(&pipe->mutex);
    pipe->done = done;
    pipe->total = total;
    go = !pipe->stop;
    (void)pthread_mutex_unlock(&pipe->mutex);
    return go;
}

void pipeline_complete_request(struct pipeline *pipe, int code,
                               const char *path, size_t bytes)
{
    (void)pipeline_record_result(pipe, code, path);
    pipeline_release(pipe, bytes);
}

bool pipeline_is_stopped(struct pipeline *pipe)
{
    bool stop;

    (void)pthread_mutex_lock(&pipe->mutex);
    stop = pipe->stop;
    (void)pthread_mutex_unlock(&pipe->mutex);
    return stop;
}

void pipeline_release_many(struct pipeline *pipe, size_t count, size_t bytes)
{
    (void)pthread_mutex_lock(&pipe->mutex);
    pipe->outstanding -= count;
    pipe->bytes -= bytes;
    (void)pthread_cond_signal(&pipe->changed);
    (void)pthread_mutex_unlock(&pipe->mutex);
}

void pipeline_release(struct pipeline *pipe, size_t bytes)
{
    pipeline_release_many(pipe, 1, bytes);
}

int pipeline_wait_and_deinit(struct pipeline *pipe)
{
    const struct task *task = &pipe->task;
    bool cancelled;
    int code = CORRAL_OK;

    (void)pthread_mutex_lock(&pipe->mutex);
    while (pipe->outstanding > 0) {
        wait_for_progress(pipe);
    }
    (void)pthread_mutex_unlock(&pipe->mutex);
    cancelled = task->is_cancelled(task->arg);
    if (task->end != NULL) {
        task->end(task->arg);
    }
    if (pipe->failed > 0) {
        reason_restore(&pipe->reason);
        code = task_fail(task, pipe->code, pipe->what, pipe->path);
        if (pipe->lost > 0 && !pipe->ignores_lost) {
            task_notice(task,
                        "%s: %" PRIu64
                        " request(s) received no reply and may have "
                        "been applied; run the command again%s%s",
                        pipe->what, pipe->lost,
                        pipe->retry_option != NULL ? " with " : "",
                        pipe->retry_option != NULL ? pipe->retry_option : "");
        } else if (pipe->failed > 1) {
            task_notice(task, "%s: %" PRIu64 " more request%s also failed",
                        pipe->what, pipe->failed - 1,
                        pipe->failed == 2 ? "" : "s");
        }
    } else if (cancelled) {
        code = task_refuse(task, CORRAL_INTERRUPTED, NULL, "%s: interrupted",
                           pipe->what);
    }
    mem_free(pipe->path);
    (void)pthread_cond_destroy(&pipe->changed);
    (void)pthread_mutex_destroy(&pipe->mutex);
    return code;
}
