/* A thread that writes lines to a descriptor which may be slow: a pipe whose
 * reader has stopped, a full disk. Only this thread waits then. The others put
 * their lines into memory; lines that have no room there, or cannot be written,
 * are dropped and counted, and a line in their place says how many. */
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
    /* Set before the start; static memory, for signal handlers. */
    const char *file; /* is opened as fd; NULL: fd as it is */
    int fd;           /* -1: any, chosen at the start */
    /* Makes the line that says how many are missing, of at most
     * LINE_WRITER_LINE_MAX bytes with its newline, and gives its length; 0:
     * without such a line. */
    size_t (*lost_line)(char *text, uint64_t lines);
    void (*turn)(void); /* each second, and before lines; or NULL */
    const char *what;   /* "log": for the line when the file was opened again */
    const char *failed; /* event of a file that could not be */

    /* line_writer.c's. */
    pthread_mutex_t mutex;
    char *queue; /* under the mutex, as the next two */
    size_t len;
    uint64_t dropped;
    char *writing; /* the thread's own, as the next */
    bool torn;     /* the last line was written in part */
    sem_t wake;
    atomic_bool started;
    atomic_int tid;
    atomic_bool reopen;
    atomic_uint_fast64_t asked, done; /* by line_writer_last() */
    atomic_uint_fast64_t progress, lost;
    atomic_flag has_last; /* its setter may write the next two */
    const char *last;
    atomic_size_t last_len;
};

/* Once. 0, or -1 and errno when the file cannot be opened. */
int line_writer_start(struct line_writer *writer);
/* Whole lines, ready to write. */
void line_writer_put(struct line_writer *writer, struct slice lines);
/* Opens the file again, after the old one was moved. On any thread and in
 * signal handlers. */
void line_writer_reopen(struct line_writer *writer);
/* Waits until all earlier lines and then text are written, but at most two
 * seconds without progress. On any thread and in signal handlers. */
void line_writer_last(struct line_writer *writer, const char *text, size_t len);
/* Lines that are missing in the file, since the start. Any thread. */
uint64_t line_writer_lost(const struct line_writer *writer);

#endif
