/* Implements the line writer's thread and its queue. The queue is
 * double-buffered: other threads fill one buffer while the writer thread writes
 * the other. */
#include "server/log/line_writer.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/portable.h"
#include "io/thread.h"
#include "store/owner.h"

#define POLL_INTERVAL_MS                                 \
    1000 /* polling interval for reporting dropped lines \
          */
#define FLUSH_TIMEOUT_MS \
    2000 /* a flush fails after this long without progress */
#define FILE_MODE 0640

/* Opens or reopens the file. The open is non-blocking, so that a named pipe
 * without a reader fails instead of hanging. write_all() waits when
 * necessary. */
static int open_file(struct line_writer *writer)
{
    int fd =
        open(writer->file,
             O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOCTTY | O_NONBLOCK,
             FILE_MODE);
    int err = 0;

    if (fd < 0) {
        return -1;
    }
    owner_inherit_from_parent(writer->file);
    if (writer->fd < 0) {
        writer->fd = fd;
        return 0;
    }
    if (dup2(fd, writer->fd) < 0) {
        err = errno;
    }
    (void)close(fd); /* writer->fd now refers to the file */
    errno = err;
    return err == 0 ? 0 : -1;
}

/* Writes text and returns the number of bytes written, which is less than len
 * after an error. Handles EAGAIN, because another process that shares the
 * descriptor may have made it non-blocking. */
static size_t write_all(struct line_writer *writer, const char *text,
                        size_t len)
{
    size_t done = 0;

    while (done < len) {
        ssize_t n = write(writer->fd, text + done, len - done);

        if (n >= 0) {
            done += (size_t)n;
            atomic_fetch_add(&writer->progress, 1);
        } else if (errno == EAGAIN) {
            struct pollfd out = {.fd = writer->fd, .events = POLLOUT};

            (void)poll(&out, 1, -1); /* the next write() reports errors */
        } else if (errno != EINTR) {
            break;
        }
    }
    return done;
}

/* Reopens the file and logs the outcome. On failure, the old file stays in
 * use. */
static void reopen_file(struct line_writer *writer)
{
    struct log_line line;

    if (writer->file == NULL || open_file(writer) == 0) {
        log_event(LOG_INFO, "reloaded", "what=%s", writer->what);
        return;
    }
    log_begin(&line, LOG_ERROR, writer->failed);
    log_text(&line, "file", writer->file);
    log_text(&line, "reason", errno_text(errno));
    log_end(&line);
}

static uint64_t count_lines(const char *text, size_t len)
{
    uint64_t lines = 0;

    for (size_t i = 0; i < len; i++) {
        lines += text[i] == '\n' ? 1 : 0;
    }
    return lines;
}

/* Returns the length of as many complete lines as fit into one atomic pipe
 * write, because other processes may write to the same pipe. */
static size_t atomic_write_size(const char *text, size_t len)
{
    size_t end = min_size(len, PIPE_BUF);

    while (end > 0 && text[end - 1] != '\n') {
        end--;
    }
    return end > 0 ? end : len;
}

/* Writes the lines and returns how many of them were lost. If a full disk
 * truncated a line, the next write starts with a newline. */
static uint64_t write_lines(struct line_writer *writer, const char *text,
                            size_t len)
{
    uint64_t lost = 0;

    while (len > 0) {
        size_t size = atomic_write_size(text, len), done = 0;

        if (!writer->torn || write_all(writer, "\n", 1) == 1) {
            writer->torn = false;
            done = write_all(writer, text, size);
        }
        if (done < size) {
            writer->torn |= done > 0 && text[done - 1] != '\n';
            lost += count_lines(text + done, size - done);
        }
        text += size;
        len -= size;
    }
    return lost;
}

/* Writes a line that reports the number of lost lines. Returns the number that
 * remains unreported. */
static uint64_t report_lost_lines(struct line_writer *writer, uint64_t lost)
{
    char line[LINE_WRITER_LINE_MAX];
    size_t len = lost == 0 ? 0 : writer->lost_line(line, lost);

    return len == 0 || write_lines(writer, line, len) == 0 ? 0 : lost;
}

/* Writes the queued lines, followed by a report of any lines that were dropped.
 * Returns the number of lost lines that remain unreported. */
static uint64_t write_queue(struct line_writer *writer, uint64_t lost)
{
    char *taken;
    size_t len;
    uint64_t dropped, failed;

    CHECK(pthread_mutex_lock(&writer->mutex) == 0);
    taken = writer->queue;
    len = writer->len;
    dropped = writer->dropped;
    writer->queue = writer->writing;
    writer->writing = taken;
    writer->len = 0;
    writer->dropped = 0;
    CHECK(pthread_mutex_unlock(&writer->mutex) == 0);
    if (len > 0) {
        lost = report_lost_lines(writer, lost);
    }
    failed = write_lines(writer, taken, len);
    atomic_fetch_add(&writer->lost, failed);
    return report_lost_lines(writer, lost + failed + dropped);
}

static void *writer_thread_main(void *arg)
{
    struct line_writer *writer = arg;
    uint64_t lost = 0;

    atomic_store(&writer->tid, portable_gettid());
    for (;;) {
        struct timespec until = clock_deadline_after(POLL_INTERVAL_MS);
        uint64_t requested;

        /* An early or late wake-up is harmless, so ignore the result. */
        (void)portable_sem_wait_until(&writer->wake, &until);
        if (writer->on_wakeup != NULL) {
            writer->on_wakeup();
        }
        requested = atomic_load(&writer->flush_requested);
        if (atomic_exchange(&writer->reopen, false)) {
            reopen_file(writer);
        }
        lost = write_queue(writer, lost);
        if (atomic_load(&writer->last_len) > 0) {
            (void)write_all(writer, writer->last,
                            atomic_exchange(&writer->last_len, 0));
        }
        atomic_store(&writer->flush_completed, requested);
    }
    return NULL;
}

int line_writer_start(struct line_writer *writer)
{
    pthread_t thread;

    if (writer->file != NULL && open_file(writer) != 0) {
        return -1;
    }
    CHECK(pthread_mutex_init(&writer->mutex, NULL) == 0);
    atomic_flag_clear(&writer->has_last);
    writer->queue = mem_alloc(writer->queue_size);
    writer->writing = mem_alloc(writer->queue_size);
    CHECK(sem_init(&writer->wake, 0, 0) == 0);
    atomic_store(&writer->started, true);
    thread_start(&thread, writer_thread_main, writer);
    CHECK(pthread_detach(thread) == 0); /* it may block in write() forever */
    return 0;
}

/* Once a line has been dropped, drops all further lines until the writer thread
 * has emptied the queue. The report of lost lines then appears exactly at the
 * gap. */
void line_writer_put(struct line_writer *writer, struct slice lines)
{
    bool wake;

    if (lines.len == 0) {
        return;
    }
    CHECK(pthread_mutex_lock(&writer->mutex) == 0);
    wake = writer->len == 0;
    if (writer->dropped > 0 || lines.len > writer->queue_size - writer->len) {
        uint64_t count = count_lines((const char *)lines.ptr, lines.len);

        writer->dropped += count;
        atomic_fetch_add(&writer->lost, count);
    } else {
        memcpy(writer->queue + writer->len, lines.ptr, lines.len);
        writer->len += lines.len;
    }
    CHECK(pthread_mutex_unlock(&writer->mutex) == 0);
    if (wake) {
        CHECK(sem_post(&writer->wake) == 0);
    }
}

void line_writer_reopen(struct line_writer *writer)
{
    atomic_store(&writer->reopen, true);
    (void)sem_post(&writer->wake); /* cannot fail */
}

uint64_t line_writer_lost_count(const struct line_writer *writer)
{
    return atomic_load(&writer->lost);
}

static int64_t now_ms(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now); /* cannot fail */
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* Uses only async-signal-safe functions, because signal handlers call it. */
void line_writer_flush(struct line_writer *writer, const char *text, size_t len)
{
    static const struct timespec some = {0, 1000000};
    uint64_t progress = atomic_load(&writer->progress);
    int64_t until_ms = now_ms() + FLUSH_TIMEOUT_MS;
    uint64_t round;

    if (!atomic_load(&writer->started) ||
        atomic_load(&writer->tid) == portable_gettid()) {
        /* Write directly, because the writer thread has not started or is the
         * caller. */
        (void)!write(writer->fd, text, len);
        return;
    }
    if (len > 0 && !atomic_flag_test_and_set(&writer->has_last)) {
        writer->last = text;
        atomic_store(&writer->last_len, len);
    }
    round = atomic_fetch_add(&writer->flush_requested, 1) + 1;
    (void)sem_post(&writer->wake); /* cannot fail */
    while (atomic_load(&writer->flush_completed) < round &&
           now_ms() < until_ms) {
        (void)nanosleep(&some, NULL); /* a shorter sleep is harmless */
        if (atomic_load(&writer->progress) != progress) {
            progress = atomic_load(&writer->progress);
            until_ms = now_ms() + FLUSH_TIMEOUT_MS;
        }
    }
}
