/* Runs a thread that copies completed log segments to archiveDir. The thread
 * never blocks the disk thread. If the archive is slow or full, the segments
 * wait in the log directory. */
#ifndef CORRAL_SERVER_DISK_ARCHIVE_H
#define CORRAL_SERVER_DISK_ARCHIVE_H

#include <stdbool.h>
#include <stdint.h>

struct config;

/* These functions start and stop the archive thread. They do nothing unless
 * archiveDir is set. config must remain valid until archive_stop(). */
void archive_start(const struct config *config);
void archive_stop(void);

struct archive_counts {
    bool on;
    uint64_t waiting; /* log segments that are not archived yet */
    /* segments skipped as corrupt, or after prolonged archive failures */
    uint64_t lost;
    int64_t lost_time_ms; /* the wall-clock time of the last loss, or 0 */
    /* why archiving fails, without any path, or "" if it works */
    char failure[80];
};
void archive_get_counts(
    struct archive_counts *counts); /* callable on any thread */

#endif
