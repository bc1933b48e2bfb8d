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

/* Records when the latest backup that this server has sent began. The archive
 * thread saves the time. Only the event loop's thread may call this. */
void archive_note_backup(int64_t time_ms);

struct archive_counts {
    bool on;
    uint64_t waiting; /* log segments that are not archived yet */
    /* segments skipped as corrupt, or after prolonged archive failures */
    uint64_t lost;
    /* The wall-clock times of the last loss and of the last backup, or 0. With
     * archiveDir, they survive a restart. */
    int64_t lost_time_ms, backup_time_ms;
    /* why archiving fails, without any path, or "" if it works */
    char failure[80];
};
void archive_get_counts(
    struct archive_counts *counts); /* callable on any thread */

#endif
