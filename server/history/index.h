/* The index of one chapter, in LevelDB: what each change made of its node, by
 * path and by zxid. Data of znodes stay in the chapter's files; the index has
 * their places. docs/disk-format.md lists the keys.
 *
 * The first failure sticks: from then on nothing is found and nothing written.
 * Callers look at index_error() before they believe what they have read. */
#ifndef CORRAL_SERVER_HISTORY_INDEX_H
#define CORRAL_SERVER_HISTORY_INDEX_H

#include "base/buf.h"
#include "proto/history.h"

struct index;

/* Orders all changes. The nodes of a base are parts of its zxid. */
struct position {
    zxid_t zxid;
    uint32_t part;
};

/* Behind all parts of the transaction. */
static inline struct position position_after(zxid_t zxid)
{
    return (struct position){zxid, UINT32_MAX};
}

static inline bool position_is_before(struct position a, struct position b)
{
    return a.zxid != b.zxid ? a.zxid < b.zxid : a.part < b.part;
}

enum place_kind { PLACE_NULL, PLACE_SEGMENT, PLACE_RUN, PLACE_ERASED };

/* Where the data of a znode are. Stored as it is, like the structs below, so
 * none has padding; INDEX_FORMAT changes with them. */
struct place {
    uint64_t file; /* the zxid in a segment's name; the number of a run */
    uint64_t offset;
    uint32_t size, crc;
    uint32_t kind; /* enum place_kind */
    uint32_t run_kind;
};

/* What a create or delete changes of the parent. */
struct past_children {
    zxid_t pzxid;
    uint64_t sequence, count;
};

struct past_node {
    zxid_t czxid, mzxid;
    int64_t ctime_ms, mtime_ms;
    uint64_t owner;
    uint64_t acl;    /* for index_acl() */
    zxid_t acl_zxid; /* the node has existed with this ACL since then */
    int32_t version, aversion;
    struct past_children children;
    struct place data;
};

struct past_change {
    struct past_node node; /* of a deletion: as it last was */
    int64_t time_ms;
    uint64_t session_id;
    uint64_t acl_before; /* ZK_HISTORY_ACL_SET */
    uint32_t kind;       /* enum zk_history_kind; NODE: from the base */
    uint32_t by_server;
};

/* Where the log continues behind the last indexed record. */
struct log_place {
    zxid_t segment; /* 0: no record is indexed */
    uint64_t record_offset, offset, batch;
    uint64_t chain; /* the record's CRC */
};

/* Written with each batch. */
struct progress {
    uint64_t has_base; /* 0 or 1 */
    zxid_t zxid;       /* all up to here is indexed */
    struct log_place log;
    int64_t time_ms, time_max_ms; /* of the last transaction; of any */
    uint64_t acls;                /* the last number of an ACL */
};

enum node_state {
    NODE_UNKNOWN, /* not in the base, and not created since */
    NODE_EXISTS,
    NODE_DELETED,
};

/* A change as a walk finds it. path is valid until the next step. */
struct found_change {
    struct position position;
    struct slice path;
    struct past_change change;
};

/* ---- index.c */

/* Creates it if dir is missing. identity: of the chapter; another one's index
 * counts as damaged. Always gives an index, which may have failed. */
struct index *index_open(const char *dir, uint64_t identity,
                         uint64_t hash_seed);
void index_close(struct index *index); /* drops what was not written */
/* 0; ERR_CORRUPT: build it again; ERR_IO: the same, but not at once. */
int index_error(struct index *index);
const char *index_failure(const struct index *index);
/* LevelDB reports a table that somebody has removed like a key that does not
 * exist. This makes it a failure; it costs a system call for each table. */
void index_check_misses(struct index *index);
void index_doubt(struct index *index, const char *why);
void index_doubt_all(void); /* that are open; for a signal handler */
struct progress *index_progress(struct index *index);
/* Writes what was added, and the progress, as one batch. */
void index_flush(struct index *index);
/* Flushes, and bounds the memory of caches: ends all ACLs' lifetime. grows:
 * more is to be added. */
void index_trim(struct index *index, bool grows);
/* Like index_trim(), but may be called in the middle of a transaction, and does
 * nothing unless the batch is large. If the index is closed before the next
 * flush, it will be rebuilt. */
void index_spill(struct index *index);
/* Returns the cost of the reads since the last call or the last index_trim().
 * One unit is about as expensive as processing one byte. */
uint64_t index_take_work(struct index *index);

/* ---- index_nodes.c. Only index_latest() sees what is not flushed. */

uint64_t index_add_acl(struct index *index, const struct zk_acl *acl,
                       size_t count);
/* A list that refuses everybody if the index has failed. */
const struct zk_acl *index_acl(struct index *index, uint64_t acl,
                               size_t *count);
/* Like index_acl(), but does not add to a full cache. The result is valid only
 * until the index is used again. */
const struct zk_acl *index_peek_acl(struct index *index, uint64_t acl,
                                    size_t *count);

void index_add_change(struct index *index, struct slice path,
                      struct position position,
                      const struct past_change *change);
/* The node exists. */
void index_set_children(struct index *index, struct slice path,
                        struct position position,
                        struct past_children children);
/* The node after all that is indexed; after this position. A deleted node is
 * as it last was. */
enum node_state index_latest(struct index *index, struct slice path,
                             struct past_node *node);
enum node_state index_node_at(struct index *index, struct slice path,
                              struct position position, struct past_node *node);
/* False: the node with this czxid was not deleted in this chapter. */
bool index_last_acl(struct index *index, struct slice path, zxid_t czxid,
                    uint64_t *acl);
/* The node's last change before the position; none from the base. */
bool index_change_before(struct index *index, struct slice path,
                         struct position position, struct found_change *found);
/* Replaces name, which is empty at first, by that of the next child that the
 * node had after zxid. Adds the names that it has passed to *steps.
 * ERR_NOT_FOUND: there is none. ERR_BUSY: it has passed many; the same call
 * goes on from there. */
int index_next_child(struct index *index, struct slice path, zxid_t zxid,
                     struct buf *name, size_t *steps);

/* ---- index_log.c */

/* Walks over all changes, the base's too: to the first one behind or before the
 * position, then a step in that direction. There is one walk at a time. */
bool index_walk_from(struct index *index, struct position position,
                     struct found_change *found);
bool index_walk_next(struct index *index, struct found_change *found);
bool index_walk_back_from(struct index *index, struct position position,
                          struct found_change *found);
bool index_walk_back(struct index *index, struct found_change *found);

void index_add_ephemeral(struct index *index, uint64_t session_id,
                         struct slice path);
void index_remove_ephemeral(struct index *index, uint64_t session_id,
                            struct slice path);
/* Replaces path, which is empty at first, by that of the session's next
 * ephemeral node. */
bool index_next_ephemeral(struct index *index, uint64_t session_id,
                          struct buf *path);

void index_add_who(struct index *index, uint64_t session_id, zxid_t zxid,
                   struct slice who);
/* The session's last who from first to last; ptr NULL: none. Valid until the
 * next call of the index. */
struct slice index_who(struct index *index, uint64_t session_id, zxid_t first,
                       zxid_t last);

/* For each transaction, before the progress has its zxid. */
void index_add_time(struct index *index, zxid_t zxid, int64_t time_ms);
/* True if the zxids jump over this one and the next, as between two epochs. */
bool index_skips(struct index *index, zxid_t zxid);
/* Finds the first transaction that is later than the time, and gives the zxid
 * before it. False: there is none. */
bool index_zxid_at(struct index *index, int64_t time_ms, zxid_t *zxid);
/* True if the clock was set back to this time or before it, after zxid. */
bool index_clock_returns(struct index *index, zxid_t zxid, int64_t time_ms);

#endif
