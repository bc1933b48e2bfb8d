/* The transaction log. Records are stored in zxid order in segment files named
 * LOG_DIR/log.GENERATION.ZXID. They are appended in batches, each of which
 * takes one write and one sync.
 *
 * log.c writes the log, log_scan.c verifies and opens it, and log_read.c reads
 * it. A segment's directory entry is durable before the segment is first
 * written, and a segment is complete and durable before the next one begins.
 * Therefore only the last segment can end in a torn write. Only the disk thread
 * uses the log. */
#ifndef CORRAL_STORE_LOG_H
#define CORRAL_STORE_LOG_H

#include "base/buf.h"
#include "proto/store_op.h"
#include "store/log_walk.h"

struct chapters;
struct state;

/* An entry in a segment's sparse index: the offset of a batch header at which a
 * read can start, and the zxid of the last record before that batch. */
struct log_index_entry {
    zxid_t before;
    uint64_t offset;
};

/* The position at which a read stopped, saved so that the next read can resume
 * there. */
struct log_cursor {
    zxid_t zxid; /* The last record returned, or 0 if the cursor is unused. */
    zxid_t segment; /* The `first` zxid of the segment, which identifies it. */
    zxid_t last;    /* The zxid of the last record before `offset`. */
    uint64_t offset, number;
    uint32_t chain;
};

enum { LOG_CURSORS = 8 };

struct segment {
    /* The zxid in the segment's file name. It is a lower bound for the zxids of
     * the segment's records, and is greater than `before`. */
    zxid_t first;
    zxid_t before;   /* The zxid of the last record before this segment. */
    uint64_t size;   /* The size of the file. */
    uint64_t end;    /* The offset after the last record or batch header. */
    uint64_t zeroed; /* The offset up to which zeros have been prewritten. */
    /* A sparse index with about one entry per 256 kB. */
    struct log_index_entry *index;
    size_t index_count, index_capacity;
};

struct log {
    struct store_fs *fs;
    /* The history of past changes, which keeps hard links to segments that the
     * log deletes. */
    struct chapters *chapters;
    uint64_t salt, segment_size;
    /* The segments, oldest first. Records are appended to the last one. */
    struct segment *segments;
    size_t count, capacity;
    zxid_t floor; /* The zxid that precedes the log's first record. */
    /* The first zxid found at startup, or 0 if the log was empty. */
    zxid_t first;
    zxid_t last; /* The last durable zxid, or `floor` if the log is empty. */
    uint64_t number;  /* The sequence number of the last batch. */
    zxid_t committed; /* The highest zxid that ZAB has reported as committed. */
    zxid_t checkpoint; /* The zxid of the last durable checkpoint. */
    /* The checkpoint zxid in the last batch header. */
    zxid_t checkpoint_written;
    /* The last record found or appended that completes a restore, or 0. */
    zxid_t restore;
    struct buf staging;     /* The batch that has not been written yet. */
    uint64_t batch_average; /* See update_batch_average() in log.c. */
    /* The zxid of the last record appended, including unwritten records. */
    zxid_t staged;
    uint64_t next_size; /* The size of the preallocated next segment. */
    /* The last zxid of each epoch, as found at startup. */
    zxid_t *epoch_ends;
    size_t epoch_ends_count, epoch_ends_capacity;
    /* The ensemble membership records found in the log at startup. */
    struct store_members *members;
    size_t members_count, members_capacity;
    /* The offset at which to truncate the torn tail of the last segment, or 0
     * if there is no torn tail. */
    uint64_t cut_at;
    uint32_t generation;
    uint32_t chain; /* The CRC of the last record or batch header. */
    int fd;         /* The last segment, open for writing, or -1. */
    int next_fd;    /* The preallocated next segment, or -1. */
    /* True if the last batch contains records. An empty batch should then be
     * appended to mark those records as durable. */
    bool batch_open;
    bool disk_full; /* True if the last allocation failed on a full disk. */
    /* True if segments of old generations may still need to be deleted. */
    bool garbage;
    /* True if the last segment contains no complete record or batch header. */
    bool drop_last;
    /* True if the last segment ends with invalid data that an interrupted write
     * cannot have left. */
    bool tail_garbled;
    /* During the scan, true if the unused part of the preceding segment
     * contains nonzero bytes. */
    bool previous_tail_dirty;
    bool archive;               /* A copy of store_options.archive. */
    char path[STORE_PATH_SIZE]; /* The path of the last segment. */
    struct log_cursor cursors[LOG_CURSORS];
    /* The index of the oldest cursor, which is replaced next. */
    size_t next_cursor;
};

/* ---- names.c */
/* Parses a file name of the form log.GENERATION.ZXID. Returns false if name is
 * not the name of a segment. */
bool log_parse_name(const char *name, uint32_t *generation, zxid_t *first);

/* ---- log_scan.c */
/* Verifies all segments of the current generation without modifying them.
 * Returns ERR_CORRUPT after reporting corruption with
 * store_fs_report_corruption(), or ERR_IO. */
int log_scan(struct log *log, struct store_fs *fs, const struct state *state);
/* Opens the last segment for appending, after a successful log_scan(). Also
 * truncates a torn tail, deletes leftover files, and syncs the existing
 * data. */
int log_open(struct log *log, uint64_t segment_size);
/* Deletes one segment of an obsolete generation, if any remain. */
int log_collect_garbage(struct log *log);
/* Adds a batch header to the segment's sparse index, unless the previous index
 * entry is nearby. */
void log_add_index_entry(struct segment *segment, zxid_t before,
                         uint64_t offset);
/* Writes the path of a segment in dir to path, which must have space for
 * STORE_PATH_SIZE bytes. */
void log_segment_path_in_dir(const char *dir, uint32_t generation, zxid_t first,
                             char *path);
/* Writes the segment's path to path, which must have space for STORE_PATH_SIZE
 * bytes. */
void log_segment_path(const struct log *log, const struct segment *segment,
                      char *path);
struct segment *log_push_segment(struct log *log, zxid_t first);
void log_pop_segment(struct log *log);

/* ---- log.c */
/* Closes the files and frees the memory without writing anything. */
void log_close(struct log *log);
/* Adds a record to the current batch. The zxid must be greater than
 * log->staged. If the segment is full, first writes the pending batch and
 * starts a new segment. Returns ERR_BUSY if there is no disk space for a new
 * segment, or ERR_IO. */
int log_append(struct log *log, zxid_t zxid, struct slice payload);
/* Makes the current batch durable with one write and one sync. */
int log_commit(struct log *log);
/* Appends an empty batch if the last batch contains records or the checkpoint
 * zxid has changed. The empty batch proves to a later scan that the preceding
 * records were durable. */
int log_append_empty_batch(struct log *log);
/* Starts a new segment without records if the last segment contains a record up
 * to zxid, so that the record can be purged. Does nothing if the disk is full.
 * Returns 0 or ERR_IO. */
int log_finish_segment(struct log *log, zxid_t zxid);
/* Preallocates the next segment if it will be needed soon. Returns 0 or ERR_IO.
 * A full disk is not an error, but sets log->disk_full. */
int log_preallocate_segment(struct log *log);
/* Removes the records after zxid. Returns ERR_NOT_FOUND if zxid is less than
 * log->floor. If zxid equals log->floor, the caller must first have stored it
 * as the base in the state files. */
int log_truncate(struct log *log, zxid_t zxid);
/* Removes the segments that contain no records after zxid, except the last
 * segment. */
int log_purge(struct log *log, zxid_t zxid);
/* Removes all segments, or hands them to the archive if archiving is enabled.
 * Their records must be committed and no longer needed by the store. */
int log_retire_all(struct log *log);
/* Links all segments into the history. Called before a snapshot replaces the
 * log. */
void log_retain_all_for_history(struct log *log);
/* Starts an empty log that continues after the zxid `base`. The old segments
 * are deleted later. */
void log_restart(struct log *log, uint32_t generation, zxid_t base);
/* Returns the total size of the segment files, including the preallocated
 * one. */
uint64_t log_bytes(const struct log *log);
/* Returns the number of segments that may contain records after zxid. */
size_t log_count_segments_after(const struct log *log, zxid_t zxid);

/* ---- log_read.c */
/* Appends the records after zxid to list, encoded by record_put_log(). Reads up
 * to size_max bytes, but at least one record if there is any. Returns
 * ERR_NOT_FOUND if zxid is less than log->floor. */
int log_read(struct log *log, zxid_t zxid, size_t size_max, struct buf *list,
             zxid_t *last_read, bool *at_end);
/* Discards the saved read positions. Must be called before the log is
 * truncated. */
void log_reset_cursors(struct log *log);

#endif
