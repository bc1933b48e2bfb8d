/* A thread that writes lines to a descriptor that may block, such as a pipe
 * whose reader has stopped or a file on a full disk. Other threads only add
 * their lines to an in-memory queue, so they never wait for I/O. Lines that do
 * not fit into the queue or cannot be written are dropped, and a line in their
 * place reports how many were lost. */
#ifndef CORRAL_SERVER_LOG_LINE_WRITER_H
#define CORRAL_SERVER_LOG_LINE_WRITER_H

#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <sys/types.h>

#include "base/slice.h"

#define LINE_WRITER_LINE_MAX 1024

struct line_writer {
    /* The caller sets the first group of fields before line_writer_start(). The
     * structure must be static, because signal handlers use it. */
    const char *file;  /* the file to open as fd, or NULL to use fd as is */
    int fd;            /* the output descriptor, or -1 to allocate a new one */
    size_t queue_size; /* the capacity of the queue, in bytes */
    /* Formats the line that reports the number of lost lines, in at most
     * LINE_WRITER_LINE_MAX bytes including the newline. Returns its length, or
     * 0 to omit the report. */
    size_t (*lost_line)(char *text, uint64_t lines);
    /* Optional callback that runs every second and before each write. */
    void (*on_wakeup)(void);
    /* The name that is logged when the file is reopened, such as "log". */
    const char *what;
    const char *failed; /* The event that is logged if reopening fails. */

    /* The remaining fields are private to line_writer.c. */
    pthread_mutex_t mutex;
    char *queue; /* the mutex protects queue, len and dropped */
    size_t len;
    uint64_t dropped;
    char *writing; /* only the writer thread uses writing and torn */
    bool torn;     /* the last line was only partially written */
    sem_t wake;
    atomic_bool started;
    atomic_int tid;
    atomic_bool reopen;
    atomic_uint_fast64_t flush_requested,
        flush_completed; /* sequence numbers of flush requests */
    atomic_uint_fast64_t progress, lost;
    /* `last` and `last_len` hold the final text passed to line_writer_flush().
     * Only the thread that sets this flag may fill them in. */
    atomic_flag has_last;
    const char *last;
    atomic_size_t last_len;
};

/* Starts the writer thread. Call this function only once. Returns 0, or -1 with
 * errno set if the file cannot be opened. */
int line_writer_start(struct line_writer *writer);
/* Queues complete lines, each ending in a newline. */
void line_writer_put(struct line_writer *writer, struct slice lines);
/* Asks the writer thread to reopen the file after log rotation. Any thread or
 * signal handler may call this function. */
void line_writer_reopen(struct line_writer *writer);
/* Waits until all queued lines and then text have been written, giving up after
 * two seconds without progress. Any thread or signal handler may call this
 * function. */
void line_writer_flush(struct line_writer *writer, const char *text,
                       size_t len);
/* Returns the number of lines lost since the start. Any thread may call this
 * function. */
uint64_t line_writer_lost_count(const struct line_writer *writer);

#endif
