/* The log: segment files LOG_DIR/log.GENERATION.ZXID with records in zxid
 * order. Each batch is one write and one sync.
 *
 * log.c writes it, log_scan.c verifies and opens it, log_read.c reads it. A
 * segment's directory entry is durable before its first use, and a segment is
 * complete and durable before the next one begins: only the last can have a
 * torn tail. Used by the disk thread. */
#ifndef CORRAL_STORE_LOG_H
#define CORRAL_STORE_LOG_H

#include "base/buf.h"
#include "proto/store_op.h"
#include "store/log_walk.h"

struct chapters;
struct state;

/* A batch header, where a read can begin. */
struct log_mark {
    zxid_t before;
    uint64_t offset;
};

/* Where a read ended, so that the next one continues there. */
struct log_cursor {
    zxid_t zxid;    /* the last record read; 0: none */
    zxid_t segment; /* the segment's first */
    zxid_t last;    /* last record before offset */
    uint64_t offset, number;
    uint32_t chain;
};

enum { LOG_CURSORS = 8 };

struct segment {
    zxid_t first;    /* the zxid in its name: above before, at most its first
                      * record */
    zxid_t before;   /* last record before it */
    uint64_t size;   /* of the file */
    uint64_t end;    /* end of its last record or header */
    uint64_t zeroed; /* end of the zeros written ahead */
    struct log_mark *marks; /* one for every 256 kB or so */
    size_t marks_count, marks_capacity;
};

struct log {
    struct volume *volume;
    struct chapters *chapters; /* gets segments before they are removed */
    uint64_t salt, segment_size;
    struct segment *segments; /* oldest first; records go into the last */
    size_t count, capacity;
    zxid_t floor;              /* last zxid before the log's first record */
    zxid_t first;              /* found by the scan; 0: the log is empty */
    zxid_t last;               /* durable; floor if the log is empty */
    uint64_t number;           /* of the last batch */
    zxid_t committed;          /* highest reported by zab */
    zxid_t checkpoint;         /* durable */
    zxid_t checkpoint_written; /* as in the last batch header */
    struct buf staging;        /* the next batch */
    zxid_t staged;             /* its last record */
    uint64_t next_size;        /* of the prepared segment */
    /* Found by the scan: last zxid of each epoch. */
    zxid_t *epoch_ends;
    size_t epoch_ends_count, epoch_ends_capacity;
    /* Found by the scan: its records of members. */
    struct store_members *members;
    size_t members_count, members_capacity;
    uint64_t cut_at; /* of the last segment; 0: no torn tail */
    uint32_t generation;
    uint32_t chain;     /* CRC of the last item */
    int fd;             /* of the last segment, for writing; -1: none */
    int next_fd;        /* of the prepared one, or -1 */
    bool batch_open;    /* the last batch has records */
    bool no_room;       /* the last allocation found a full disk */
    bool garbage;       /* files of other generations may exist */
    bool drop_last;     /* the last segment has no whole item */
    int64_t archive_ms; /* store_options */
    int64_t began_ms;   /* the last segment; monotonic */
    char path[VOLUME_PATH_SIZE]; /* of the last segment */
    struct log_cursor cursors[LOG_CURSORS];
    size_t next_cursor; /* the oldest one, replaced next */
};

/* ---- names.c */
/* Reads log.GENERATION.ZXID. False: this is not the name of a segment. */
bool log_parse_name(const char *name, uint32_t *generation, zxid_t *first);

/* ---- log_scan.c */
/* Verifies all segments of the generation; changes nothing. ERR_CORRUPT: the
 * damage was reported to the volume. ERR_IO. */
int log_scan(struct log *log, struct volume *volume, const struct state *state);
/* After a scan without damage: cuts the torn tail, removes leftovers, syncs
 * what exists, and opens the last segment for appending. */
int log_open(struct log *log, uint64_t segment_size);
/* Removes one file of another generation. */
int log_collect(struct log *log);
void log_mark(struct segment *segment, zxid_t before, uint64_t offset);
/* The path of a segment in dir (VOLUME_PATH_SIZE bytes). */
void log_path_in(const char *dir, uint32_t generation, zxid_t first,
                 char *path);
/* Writes the segment's path (VOLUME_PATH_SIZE bytes). */
void log_path(const struct log *log, const struct segment *segment, char *path);
struct segment *log_push_segment(struct log *log, zxid_t first);
void log_pop_segment(struct log *log);

/* ---- log.c */
void log_close(struct log *log); /* frees memory; writes nothing */
/* Stages a record, which must be above log->staged; commits first if the
 * segment is full. ERR_IO; ERR_BUSY: no room for a segment. */
int log_append(struct log *log, zxid_t zxid, struct slice payload);
int log_commit(struct log *log); /* one write, one sync */
/* Appends a batch without records, if its header has news. */
int log_settle(struct log *log);
/* Allocates the next segment ahead of its need. ERR_IO; a full disk is no error
 * but sets log->no_room. */
int log_prepare(struct log *log);
/* Drops records above zxid. ERR_NOT_FOUND: zxid is below the floor. If it is
 * the floor, the caller has stored it as the state files' base before. */
int log_truncate(struct log *log, zxid_t zxid);
/* Unlinks segments that end at or below zxid, never the last. */
int log_purge(struct log *log, zxid_t zxid);
/* Retires all segments: their records are committed, and not needed here. */
int log_retire_all(struct log *log);
/* Gives all segments to the history: the log is about to be replaced. */
void log_keep_all(struct log *log);
/* Begins an empty log after base. The old files are removed later. */
void log_restart(struct log *log, uint32_t generation, zxid_t base);
uint64_t log_bytes(const struct log *log);
/* How many have records above zxid. */
size_t log_segments_after(const struct log *log, zxid_t zxid);

/* ---- log_read.c */
/* Reads records above zxid, as record_put_log() lists them: at least one, then
 * up to size_max bytes. ERR_NOT_FOUND: zxid is below the floor. */
int log_read(struct log *log, zxid_t zxid, size_t size_max, struct buf *list,
             zxid_t *last_read, bool *at_end);
/* Called before records are truncated. */
void log_forget_cursors(struct log *log);

#endif
