/* A chapter is one section of the history. It consists of a base checkpoint,
 * the transaction log that follows the checkpoint, and an index of both. The
 * index is built on demand, and is rebuilt whenever it may be corrupt.
 *
 * A chapter uses one index at a time: either the full index, or a path index
 * (scope.h) that answers the first queries while the full index is missing. */
#ifndef CORRAL_SERVER_HISTORY_CHAPTER_H
#define CORRAL_SERVER_HISTORY_CHAPTER_H

#include "server/history/indexer.h"
#include "server/history/summary.h"

/* The value of chapter.log_end when the end of the chapter's log is not
 * known. */
#define LOG_END_UNKNOWN UINT64_MAX

struct chapter {
    struct chapter_head head;
    char dir[STORE_PATH_SIZE];
    /* The adjacent chapters in the list, or NULL. */
    struct chapter *older, *newer;
    /* The last zxid that the chapter's log can supply. After this zxid, the log
     * was replaced, has a gap or is corrupt. */
    zxid_t log_end;
    /* True if log_end may be too low, because the log could not be read. */
    bool end_uncertain;
    bool base_corrupt; /* True if the base checkpoint is corrupt. */
    /* True if the base checkpoint is known to contain no redacted values. */
    bool erased;
    /* The last measured size of all the chapter's files, of its retained log
     * segments alone, and of its indexes alone. */
    uint64_t bytes, log_bytes, index_bytes;
    struct chapter_summary summary;
    /* The summary as of the last background work. It determines the space that
     * is reserved for the index, which a query therefore cannot change. */
    struct chapter_summary reserved;
    bool index_evicted; /* True if the index was ever deleted to free space. */
    int64_t feed_ms;    /* When subscribers last needed the index, or 0. */

    /* The scope of the path index, or NULL if the chapter uses the full index.
     * The fields from `index` on describe the index that is in use. */
    struct index_scope *scope;
    unsigned path_indexes;      /* The number of path indexes started so far. */
    struct index *index;        /* The open index, or NULL. */
    struct base_loader *loader; /* Non-NULL while the base is being indexed. */
    /* True if the base checkpoint is fully indexed. This field and `indexed`,
     * the last indexed zxid, are valid once the index has been opened. */
    bool has_base;
    zxid_t indexed;
    /* The number of checkpoint records and operations indexed since startup,
     * for progress reports. */
    uint64_t records;
    /* True if the open index has been written to, and so holds write
     * buffers. */
    bool index_written;
    bool is_new;        /* True if the index was empty when it was opened. */
    int64_t used_ms;    /* The monotonic time of the last use. */
    int64_t dropped_ms; /* The time at which a failed index was last deleted. */
    /* After an I/O error, indexing is not retried before this time. */
    int64_t retry_ms;
};

/* The state that chapter_update_index() needs and that all chapters share. */
struct indexing_context {
    struct segments *segments;
    struct chapters *store;
    struct change_listener listener;
    size_t index_memory; /* See index_open(). */
    uint64_t hash_seed;
    int64_t now_ms;
    uint64_t rebuilds;
    bool in_advance; /* True if all chapters are indexed in the background. */
};

struct chapter *chapter_create(const char *dir,
                               const struct chapter_head *head);
/* Closes the index and frees the chapter, without deleting its files. */
void chapter_destroy(struct chapter *chapter);
/* Returns the last zxid that the chapter covers, or is expected to cover once
 * it is indexed. `now` is the server's last applied zxid. */
zxid_t chapter_last_zxid(const struct chapter *chapter, zxid_t now);
/* Returns true if the chapter may extend into the segment of its generation
 * that begins at this zxid. */
bool chapter_may_reach_segment(const struct chapter *chapter, zxid_t first);
/* Returns true if the chapter follows the preceding chapter without a known
 * gap. */
bool chapter_follows_without_gap(const struct chapter *chapter);
/* Returns true if the only transaction between the preceding chapter and this
 * chapter is the restore of a backup. */
bool chapter_follows_restore(const struct chapter *chapter);
/* Returns true if the whole chapter, up to chapter_last_zxid(), had been
 * indexed when its index was last open. */
bool chapter_is_indexed(const struct chapter *chapter, zxid_t now);

/* Logs that the chapter's files cannot be read or written. */
void chapter_log_failure(const struct chapter *chapter, const char *reason);
/* Ends the chapter after zxid, and logs the reason why later changes are
 * missing. */
void chapter_end_at_gap(struct chapter *chapter, zxid_t zxid,
                        const char *reason);

/* Extends the chapter's summary. Returns the result of summary_update(). */
int chapter_update_summary(struct chapter *chapter, zxid_t now,
                           struct indexing_context *indexing);
/* Returns true if the full index is built without waiting for a query. */
bool chapter_is_indexed_in_advance(const struct chapter *chapter,
                                   const struct indexing_context *indexing);
/* Selects the index that chapter_update_index() builds. `wanted` is the scope
 * that the caller needs, or NULL if the caller needs the full index. May close
 * the open index, unless that index serves `wanted`. */
void chapter_select_index(struct chapter *chapter,
                          const struct index_scope *wanted, zxid_t now,
                          const struct indexing_context *indexing);
/* Opens the index and does a bounded amount of indexing toward
 * chapter_last_zxid(), which decreases if a gap is found. Returns 0 if the
 * index is up to date, ERR_BUSY if more calls are needed, or ERR_IO if the
 * caller should retry much later. */
int chapter_update_index(struct chapter *chapter, zxid_t now,
                         struct indexing_context *indexing);
/* Deletes the index if it has failed, so that it is rebuilt. Returns the same
 * codes as chapter_update_index(). */
int chapter_check_index(struct chapter *chapter,
                        struct indexing_context *indexing);
/* Flushes the index, which must be open, and limits the size of its caches. */
void chapter_trim_index(struct chapter *chapter);
void chapter_close_index(struct chapter *chapter);
/* Deletes both the full index and the path index. */
void chapter_remove_index(struct chapter *chapter);
/* Deletes the indexes to free space. Only a query rebuilds them. If failure is
 * not NULL, logs it and makes queries of the chapter fail for a while, because
 * they would otherwise rebuild the index and lose it again forever. */
void chapter_evict_index(struct chapter *chapter, const char *failure,
                         int64_t now_ms);

#endif
