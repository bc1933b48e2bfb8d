/* Archives finished log segments for point-in-time recovery.
 *
 * When archiving is enabled, log.c renames a segment that the log no longer
 * needs to kept.GENERATION.ZXID. This module copies the records of such a
 * segment to a file in the archive directory, in the format of proto/backup.h,
 * and then deletes the segment. The module shares no memory with the disk
 * thread; the two communicate only through file names. */
#ifndef CORRAL_STORE_ARCHIVE_H
#define CORRAL_STORE_ARCHIVE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct archive {
    const char *data_dir, *log_dir; /* The store's directories. */
    const char *dir; /* The archive directory, which must exist. */
    /* The number of segments waiting to be archived at the last check. */
    size_t waiting;
    char error[512]; /* The error message of the last failed call. */
};

/* Archives the oldest waiting segment. Returns 1 on success, or 0 if no segment
 * is waiting. Returns ERR_CORRUPT if the segment is corrupt and was archived
 * only up to the corruption, or ERR_IO if the segment is still waiting because
 * of an I/O error. */
int archive_next_segment(struct archive *archive);
/* Deletes the oldest waiting segment without archiving it. Returns 0 or
 * ERR_IO. */
int archive_discard_oldest(struct archive *archive);
/* Deletes the archived files that were written before before_s, a Unix time in
 * seconds. Returns the number of deleted files, or ERR_IO. */
int archive_expire(struct archive *archive, int64_t before_s);

#endif
