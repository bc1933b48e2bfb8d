/* The segments that a history can read: those that the store has kept for it,
 * and those of the live log, which the disk thread writes and removes
 * meanwhile. A segment is kept before it leaves the log. */
#ifndef CORRAL_SERVER_HISTORY_SEGMENTS_H
#define CORRAL_SERVER_HISTORY_SEGMENTS_H

#include "server/history/index.h"
#include "store/chapters.h"
#include "store/log_walk.h"

struct known_segment {
    uint32_t generation;
    zxid_t first; /* as in its name */
    bool kept;
    zxid_t erased; /* its last zxid, once it has no forgotten value; else 0 */
};

struct segments {
    char live_dir[VOLUME_PATH_SIZE], kept_dir[VOLUME_PATH_SIZE];
    struct known_segment *items; /* by generation and zxid, as last listed */
    size_t count, capacity;
};

/* ERR_IO: the list is empty. Those that stay kept also stay erased. */
int segments_list(struct segments *segments);
void segments_finish(struct segments *segments);
/* How many of the chapter's log may have records after zxid. */
size_t segments_after(const struct segments *segments,
                      const struct chapter_head *head, zxid_t zxid);
/* Opens it under either name, and writes that into path. -1, with errno. */
int segments_open(const struct segments *segments, uint32_t generation,
                  zxid_t first, char *path);

/* Reads the records of a chapter's log. */
struct reader {
    struct segments *segments;
    const struct chapter_head *head;
    struct volume volume; /* has the text of a failure */
    struct log_walk walk; /* has the record */
    char path[VOLUME_PATH_SIZE];
    zxid_t segment; /* 0: none is open */
    zxid_t last;    /* the last record given */
};

/* The first record will be the one after zxid. */
void reader_init(struct reader *reader, struct segments *segments,
                 const struct chapter_head *head, zxid_t zxid);
void reader_finish(struct reader *reader);
/* Saves the search for that record. ERR_CORRUPT: the record before it is not in
 * this place. ERR_IO. */
int reader_resume(struct reader *reader, const struct log_place *place);
/* For a record that is known to be durable. ERR_CORRUPT: it is missing or
 * damaged. ERR_IO. */
int reader_next(struct reader *reader);
struct log_place reader_place(const struct reader *reader);
/* For a log that was replaced: the last zxid that it knew as committed. */
zxid_t reader_committed(struct reader *reader);
/* Opens a segment for a walk of the caller's. ERR_CORRUPT: it is missing.
 * ERR_IO. */
int reader_enter(struct reader *reader, zxid_t first);

#endif
