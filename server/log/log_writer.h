/* The thread that writes the server log to standard error or to a file.
 *
 * The log's reader, such as a pipe, a terminal or journald, may stop reading.
 * Only this thread blocks in that case, because other threads add their lines
 * to an in-memory queue. Lines that do not fit are dropped and counted
 * (event=log_lines_lost).
 *
 * If a log file is configured, standard error is redirected to it, so that the
 * file receives everything that is printed there. */
#ifndef CORRAL_SERVER_LOG_LOG_WRITER_H
#define CORRAL_SERVER_LOG_LOG_WRITER_H

#include "base/slice.h"

/* Starts the writer and routes base/log.h and failed CHECKs through it. Call
 * this function once, before other threads start. If file is NULL, the log goes
 * to standard error. Returns 0, or -1 with errno set if the file cannot be
 * opened. */
int log_writer_start(const char *file);
/* Queues complete lines, each ending in a newline. */
void log_writer_put(struct slice lines);
/* Reopens the log file after log rotation. Any thread or signal handler may
 * call this function. */
void log_writer_reopen(void);
/* Waits until all queued lines and then text have been written, so that the
 * process can exit. Gives up after two seconds without progress. Any thread or
 * signal handler may call this function. */
void log_writer_flush(const char *text, size_t len);

#endif
