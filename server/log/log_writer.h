/* The thread that writes the log, to standard error or to a file.
 *
 * The reader of the log may stop: a pipe, a terminal, journald. Then only this
 * thread waits. The others put their lines into memory; lines that have no room
 * there are dropped and counted (event=log_lines_lost).
 *
 * With a file, standard error itself becomes that file, so that it gets
 * everything that is ever printed there. */
#ifndef CORRAL_SERVER_LOG_LOG_WRITER_H
#define CORRAL_SERVER_LOG_LOG_WRITER_H

#include "base/slice.h"

/* Once, before other threads start: from now on base/log.h and a failed CHECK
 * write through it. file: NULL for standard error as it is. 0, or -1 and errno
 * when the file cannot be opened. */
int log_writer_start(const char *file);
/* Whole lines, ready to write. */
void log_writer_put(struct slice lines);
/* Opens the file again, after the old one was moved. On any thread and in
 * signal handlers. */
void log_writer_reopen(void);
/* Waits until all earlier lines and then text are written, but at most two
 * seconds without progress. Then the process may end. On any thread and in
 * signal handlers. */
void log_writer_last(const char *text, size_t len);

#endif
