/* The LevelDB index of one chapter of the history. It records the state of a
 * znode after each change, and supports lookups by path and by zxid. The
 * znodes' data stays in the chapter's checkpoint and log files, and the index
 * stores only its location. docs/internals/disk-format.md lists the keys.
 *
 * Errors are sticky: after the first failure, lookups find nothing and writes
 * are discarded. Callers must therefore check index_error() before trusting a
 * result. */
#ifndef CORRAL_SERVER_HISTORY_INDEX_H
#define CORRAL_SERVER_HISTORY_INDEX_H

#include "base/buf.h"
#include "server/history/scope.h"

/* The default size of the write buffer. */
#define INDEX_WRITE_BUFFER_BYTES ((size_t)8 << 20)

struct index;

/* Identifies and orders a change. `part` numbers the changes within one
 * transaction. The znodes of a base checkpoint are treated as changes at the
 * checkpoint's zxid. */
struct change_position {
    zxid_t zxid;
    uint32_t part;
};

/* Returns the position that follows all changes of the transaction. */
static inline struct change_position position_after(zxid_t zxid)
{
    return (struct change_position){zxid, UINT32_MAX};
}

static inline bool position_is_before(struct change_position a,
                                      struct change_position b)
{
    return a.zxid != b.zxid ? a.zxid < b.zxid : a.part < b.part;
}

enum location_kind {
    LOCATION_NULL,
    LOCATION_SEGMENT,
    LOCATION_RUN,
    LOCATION_ERASED
};

/* The location of a znode's data in a log segment or a checkpoint file. This
 * struct and the following ones are stored verbatim in the index, so they must
 * not contain padding, and INDEX_FORMAT must be incremented when they
 * change. */
struct data_location {
    /* Identifies the file: the zxid in a log segment's name, or the number of a
     * checkpoint file. */
    uint64_t file;
    uint64_t offset;
    uint32_t size, crc;
    uint32_t kind; /* An enum location_kind. */
    uint32_t run_kind;
};

/* The fields of a znode that change when a child is created or deleted. */
struct historical_children {
    zxid_t pzxid;
    uint64_t sequence, count;
};

/* The state of a znode at some point in the history. */
struct historical_node {
    zxid_t czxid, mzxid;
    int64_t ctime_ms, mtime_ms;
    uint64_t owner;
    uint64_t acl; /* The ACL's number, to be passed to index_acl(). */
    /* The zxid since which the znode has existed with this ACL. */
    zxid_t acl_zxid;
    int32_t version, aversion;
    struct historical_children children;
    struct data_location data;
};

struct historical_change {
    /* The state after the change, or the last state before a deletion. */
    struct historical_node node;
    int64_t time_ms;
    uint64_t session_id;
    /* The previous ACL, if the kind is ZK_HISTORY_ACL_SET. */
    uint64_t acl_before;
    /* An enum zk_history_kind. ZK_HISTORY_NODE denotes a znode of the base
     * checkpoint. */
    uint32_t kind;
    uint32_t by_server;
};

/* The position in the log after the last indexed record, where indexing
 * resumes. */
struct log_resume_point {
    /* The zxid in the segment's name, or 0 if no record is indexed yet. */
    zxid_t segment;
    uint64_t record_offset, offset, batch;
    uint64_t chain; /* The CRC of the last indexed record. */
};

/* How far the chapter has been indexed. It is stored with each write batch. */
struct index_progress {
    /* 1 if the base checkpoint is fully indexed, otherwise 0. */
    uint64_t has_base;
    zxid_t zxid; /* The last indexed zxid. */
    struct log_resume_point log;
    int64_t time_ms; /* The time of the last transaction. */
    /* The last transaction at which the clock was set back, or else the first
     * transaction. */
    zxid_t setback;
    uint64_t acls; /* The highest number assigned to an ACL. */
};

enum node_state {
    /* The znode is not in the base checkpoint, and has not been created
     * since. */
    NODE_UNKNOWN,
    NODE_EXISTS,
    NODE_DELETED,
};

/* A change returned by an index lookup or walk. `path` is valid until the next
 * step of the walk. */
struct found_change {
    struct change_position position;
    struct slice path;
    struct historical_change change;
};

/* The state of a search for the zxid that corresponds to a time. A search can
 * continue through several chapters, from the oldest to the newest. */
struct time_search {
    int64_t time_ms; /* The requested time. */
    /* The last time that the clock showed before it passed time_ms. The caller
     * sets the value for the start of the search. */
    int64_t before_ms;
    zxid_t zxid;    /* The result, if `found` is true. */
    bool found;     /* A transaction after zxid is later than time_ms. */
    bool went_back; /* The clock passed time_ms and was set back again. */
    bool is_final;  /* No further transaction can change the result. */
};

/* ---- index.c */

/* Opens the index in dir, creating it if necessary. `identity` identifies the
 * chapter, and an index with a different identity is treated as corrupt. Never
 * returns NULL, so the caller must check index_error(). `memory` is the
 * approximate total size of the buffers and caches, or 0 for the default. */
struct index *index_open(const char *dir, uint64_t identity, uint64_t hash_seed,
                         size_t memory);
/* Declares that the index is a path index with this scope, which must outlive
 * the index. A lookup outside the scope then makes the index fail, instead of
 * returning a wrong result. */
void index_set_scope(struct index *index, struct index_scope *scope);
/* Returns the scope of a path index, or NULL for a full index. */
struct index_scope *index_scope(const struct index *index);
/* Returns the number of bytes written since the index was opened. */
uint64_t index_bytes_written(const struct index *index);
/* Closes the index and discards any unflushed changes. */
void index_close(struct index *index);
/* Returns 0 if the index is usable. Otherwise the index must be rebuilt:
 * immediately after ERR_CORRUPT, or later after ERR_IO. */
int index_error(struct index *index);
const char *index_failure(const struct index *index);
/* Marks the index as corrupt if a lookup found nothing and a table file is
 * missing. The check is needed because LevelDB reports a deleted table as if
 * the key did not exist. It costs one system call per table. */
void index_check_missing_tables(struct index *index);
/* Marks the index as corrupt, so that it is rebuilt. */
void index_invalidate(struct index *index, const char *why);
/* Marks all open indexes as corrupt. Safe to call from a signal handler. */
void index_invalidate_all(void);
struct index_progress *index_progress(struct index *index);
/* Writes the pending changes and the indexing progress to LevelDB as one
 * batch. */
void index_flush(struct index *index);
/* Flushes the index and clears its caches if they are too large, which
 * invalidates all results of index_acl(). Set `grows` if more changes will be
 * added, to allow larger caches. */
void index_trim(struct index *index, bool grows);
/* Like index_trim(), but may be called in the middle of a transaction, and does
 * nothing unless the batch is large. If the index is closed before the next
 * flush, it will be rebuilt. */
void index_flush_if_large(struct index *index);
/* Returns the cost of the reads since the last call or the last index_trim().
 * One unit is about as expensive as processing one byte. */
uint64_t index_consume_work_count(struct index *index);

/* ---- index_nodes.c. Only index_latest_node() sees unflushed changes. */

uint64_t index_add_acl(struct index *index, const struct zk_acl *acl,
                       size_t count);
/* Returns the entries of the ACL with the given number. If the index has
 * failed, returns an ACL that denies all access. */
const struct zk_acl *index_acl(struct index *index, uint64_t acl,
                               size_t *count);
/* Like index_acl(), but does not add to a full cache. The result is valid only
 * until the index is used again. */
const struct zk_acl *index_peek_acl(struct index *index, uint64_t acl,
                                    size_t *count);

void index_add_change(struct index *index, struct slice path,
                      struct change_position position,
                      const struct historical_change *change);
/* Records a change to the child count, sequence number and pzxid of an existing
 * znode. */
void index_set_children(struct index *index, struct slice path,
                        struct change_position position,
                        struct historical_children children);
/* Looks up the state of a znode after the last indexed change. For a deleted
 * znode, *node receives the last state before the deletion. */
enum node_state index_latest_node(struct index *index, struct slice path,
                                  struct historical_node *node);
/* Like index_latest_node(), but looks up the state after the change at
 * `position`. */
enum node_state index_node_at(struct index *index, struct slice path,
                              struct change_position position,
                              struct historical_node *node);
/* Looks up the last ACL of the deleted znode with this path and czxid. Returns
 * false if that znode was not deleted in this chapter. */
bool index_last_acl(struct index *index, struct slice path, zxid_t czxid,
                    uint64_t *acl);
/* Finds the last change to the znode before `position`. Returns false if there
 * is none. A znode of the base checkpoint does not count as a change. */
bool index_change_before(struct index *index, struct slice path,
                         struct change_position position,
                         struct found_change *found);
/* Iterates over the children that a znode had at zxid. Replaces `name`, which
 * must be empty in the first call, with the name of the next child. Adds the
 * cost of skipping names that did not exist at zxid to *steps.
 *
 * Returns ERR_NOT_FOUND if there are no more children. Returns ERR_BUSY after
 * skipping many names, and repeating the call with the same arguments then
 * resumes the search. */
int index_next_child(struct index *index, struct slice path, zxid_t zxid,
                     struct buf *name, size_t *steps);

/* ---- index_log.c */

/* These functions iterate over all changes, including the znodes of the base
 * checkpoint. index_walk_from() finds the first change after `position`, and
 * index_walk_back_from() the last change before it. The other two functions
 * take one more step in the same direction. Only one walk can be active at a
 * time. */
bool index_walk_from(struct index *index, struct change_position position,
                     struct found_change *found);
bool index_walk_next(struct index *index, struct found_change *found);
bool index_walk_back_from(struct index *index, struct change_position position,
                          struct found_change *found);
bool index_walk_back(struct index *index, struct found_change *found);

void index_add_ephemeral(struct index *index, uint64_t session_id,
                         struct slice path);
void index_remove_ephemeral(struct index *index, uint64_t session_id,
                            struct slice path);
/* Iterates over a session's ephemeral znodes. Replaces `path`, which must be
 * empty in the first call, with the next path. Returns false at the end. */
bool index_next_ephemeral(struct index *index, uint64_t session_id,
                          struct buf *path);

void index_add_author(struct index *index, uint64_t session_id, zxid_t zxid,
                      struct slice author);
/* Returns the last author (the client's address and identities) recorded for
 * the session between the zxids `first` and `last`, or a slice with a NULL
 * pointer if there is none. The result is valid until the index is used
 * again. */
struct slice index_find_author(struct index *index, uint64_t session_id,
                               zxid_t first, zxid_t last);

/* Records the time of a transaction. Must be called for every transaction,
 * before progress.zxid is advanced to it. */
void index_add_time(struct index *index, zxid_t zxid, int64_t time_ms);
/* Returns true if neither zxid nor zxid + 1 was assigned to a transaction, as
 * in the unused range between two epochs. */
bool index_zxid_was_skipped(struct index *index, zxid_t zxid);
/* Continues the search through the chapter, which has the transactions after
 * `base` up to `last`. The result is the zxid that precedes the first
 * transaction that is later than the requested time. However, if the clock
 * jumped over that time and was later set back into the interval that it had
 * skipped, the jump was an error, and the search resumes at the correction. */
void index_search_time(struct index *index, zxid_t base, zxid_t last,
                       struct time_search *search);

#endif
