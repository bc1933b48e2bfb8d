/* Frees the blocks of large deleted files gradually, on a separate thread.
 * Freeing them all at once can block the log's syncs for hundreds of
 * milliseconds, especially on a file system that is mounted with "discard". */
#ifndef CORRAL_SERVER_DISK_DELETER_H
#define CORRAL_SERVER_DISK_DELETER_H

#include <stdbool.h>
#include <stddef.h>

/* Starts the thread, and makes file_delete() use it for the file systems of the
 * two directories, which must exist. At most files_max deleted files stay open.
 * Returns false if neither file system is supported. Further calls have no
 * effect.
 *
 * The thread runs until the process exits. The kernel then frees the remaining
 * blocks, or does so at the next mount after a power failure. */
bool deleter_start(const char *data_dir, const char *log_dir, size_t files_max);

#endif
