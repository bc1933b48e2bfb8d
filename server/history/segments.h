/* Lists and reads the log segments that are available to the history. These are
 * the segments that the store has retained for the history, and those of the
 * active log, which the disk thread writes and deletes concurrently. The store
 * always retains a segment before deleting it from the active log. */
#ifndef CORRAL_SERVER_HISTORY_SEGMENTS_H
#define CORRAL_SERVER_HISTORY_SEGMENTS_H

#include "server/history/index.h"
#include "store/chapters.h"
#include "store/log_walk.h"

struct known_segment {
    uint32_t generation;
    zxid_t first; /* The zxid in the segment's file name. */
    bool retained;
    /* The segment's last zxid once it is known to contain no redacted values,
     * and otherwise 0. */
    zxid_t erased;
};

struct segments {
    char live_dir[STORE_PATH_SIZE], retained_dir[STORE_PATH_SIZE];
    /* The result of the last listing, sorted by generation and zxid. */
    struct known_segment *items;
    size_t count, capacity;
};

/* Refreshes the list of segments, preserving the `erased` field of retained
 * segments. On failure, empties the list and returns ERR_IO. */
int segments_list(struct segments *segments);
void segments_deinit(struct segments *segments);
/* Returns the number of segments in the chapter's log generation that may
 * contain records after zxid. */
size_t segments_count_after(const struct segments *segments,
                            const struct chapter_head *head, zxid_t zxid);
/* Opens a segment in either the history's or the active log's directory, and
 * writes its path to `path`. Returns the file descriptor, or -1 with errno
 * set. */
int segments_open(const struct segments *segments, uint32_t generation,
                  zxid_t first, char *path);

/* Reads the records of a chapter's log sequentially, across segments. */
struct segment_reader {
    struct segments *segments;
    const struct chapter_head *head;
    struct store_fs fs;   /* Holds the error message after a failure. */
    struct log_walk walk; /* Holds the current record. */
    char path[STORE_PATH_SIZE];
    /* The zxid in the open segment's name, or 0 if none is open. */
    zxid_t segment;
    zxid_t last; /* The zxid of the last record returned. */
};

/* Initializes a reader that starts with the first record after zxid. */
void segment_reader_init(struct segment_reader *reader,
                         struct segments *segments,
                         const struct chapter_head *head, zxid_t zxid);
void segment_reader_deinit(struct segment_reader *reader);
/* Moves the reader directly to a position saved by segment_reader_position(),
 * which avoids searching for the next record. Returns ERR_CORRUPT if the
 * preceding record is no longer at that position, or ERR_IO. */
int segment_reader_resume(struct segment_reader *reader,
                          const struct log_resume_point *location);
/* Reads the next record, which the caller must know to be durable. Returns
 * ERR_CORRUPT if the record is missing or corrupt, or ERR_IO. */
int segment_reader_next(struct segment_reader *reader);
struct log_resume_point
segment_reader_position(const struct segment_reader *reader);
/* Finds the highest zxid that the log's batch headers record as committed. Used
 * for a log that a snapshot has replaced. Returns ERR_IO if a part of the log
 * could not be read, in which case *committed may be too low. */
int segment_reader_last_committed(struct segment_reader *reader,
                                  zxid_t *committed);
/* Opens a segment, so that the caller can iterate over it with reader->walk.
 * Returns ERR_CORRUPT if the segment is missing, or ERR_IO. */
int segment_reader_open(struct segment_reader *reader, zxid_t first);

#endif
