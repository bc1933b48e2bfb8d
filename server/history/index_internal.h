/* The definition of struct index and its low-level access to LevelDB, for use
 * by the index*.c files. */
#ifndef CORRAL_SERVER_HISTORY_INDEX_INTERNAL_H
#define CORRAL_SERVER_HISTORY_INDEX_INTERNAL_H

#include <leveldb/c.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "base/map.h"
#include "server/history/index.h"
#include "store/store_fs.h"

/* The record types of the index. The type is the first byte of each key. */
enum key_kind {
    KEY_ACL = 'a',
    KEY_BATCH = 'b',
    KEY_DELETED = 'd',
    KEY_EPHEMERAL = 'e',
    KEY_HEAD = 'h',
    KEY_CLOCK_BACK = 'k',
    KEY_LATEST = 'l',
    KEY_TIME = 'm',
    KEY_NODE = 'n',
    KEY_CHILDREN = 'p',
    KEY_CHANGE = 't',
    KEY_UNCOMPRESSED = 'u',
    KEY_AUTHOR = 'w',
    KEY_JUMP = 'z',
};

/* The estimated costs of a LevelDB lookup and of a cache lookup, in the units
 * of index_consume_work_count(). */
#define WORK_LOOKUP 1024
#define WORK_CACHED 32

/* The cached state of a znode after the last indexed change. */
struct cached_node {
    struct map_link link; /* Keyed by the znode's path. */
    struct cached_node *next_changed;
    bool changed; /* True if the znode has changed since the last flush. */
    struct latest_node {
        uint64_t state; /* An enum node_state. */
        /* The zxid of the last change to the znode or to its list of
         * children. */
        zxid_t zxid;
        struct historical_node node;
    } latest;
};

/* The number of interrupted index_next_child() searches whose progress is
 * saved. */
#define SEARCHES 16
struct child_search {
    /* Identifies the search by zxid, parent path and starting name. */
    struct buf key;
    /* The last name checked. No name up to this one existed at the zxid. */
    struct buf name;
};

/* ---- index_tail.c: an in-memory copy of the most recent changes. */
struct index_tail {
    bool on;
    size_t bytes_max; /* Above this size, the older half is discarded. */
    struct change_position after;
    struct tail_change *changes;
    size_t count, capacity;
    struct buf paths;
    /* True if the current forward iteration over the changes reads from this
     * in-memory copy instead of LevelDB. */
    bool has_walk;
    size_t next;
};
void tail_deinit(struct index_tail *tail);
void tail_add(struct index_tail *tail, struct slice path,
              struct change_position position,
              const struct historical_change *change);
/* Starts iterating over the changes after `position`, and sets has_walk if all
 * of those changes are in memory. Recent changes are cached only after the
 * first call. */
void tail_seek(struct index_tail *tail, struct change_position position,
               zxid_t indexed);
bool tail_next(struct index_tail *tail, struct found_change *found);

struct index {
    char dir[STORE_PATH_SIZE];
    struct index_scope *scope; /* NULL for a full index. */
    leveldb_t *db;
    leveldb_options_t *options;
    leveldb_cache_t *blocks;
    leveldb_filterpolicy_t *filter;
    leveldb_readoptions_t *reading;
    leveldb_writeoptions_t *writing;
    leveldb_writebatch_t *batch;
    /* Iterators for point seeks and for walks, created on demand. Each sees
     * only the data that had been flushed when it was created. */
    leveldb_iterator_t *seeker, *walker;
    uint64_t batches;
    bool dirty; /* True if the batch contains unflushed changes. */
    size_t batch_bytes, batch_max;
    uint64_t bytes_written;
    /* True if the batch or the database contains a long key. */
    bool has_long_key;
    bool compressed; /* True if the database was opened with compression. */
    /* The cost of recent reads. See index_consume_work_count(). */
    uint64_t work;
    struct index_progress progress;
    struct buf key, value; /* Scratch buffers for building keys and values. */
    /* True if a lookup has found nothing since the last
     * index_check_missing_tables(). */
    bool missed;
    int err;
    /* The process-wide count of SIGBUS faults when this index was opened. */
    unsigned disk_faults;
    char failure[256];
    /* Under RLIMIT_AS, /proc/self/statm, the number of LevelDB calls, and the
     * most that the process may map. Otherwise, statm_fd is -1. */
    int statm_fd;
    unsigned calls;
    uint64_t mapped_max;

    /* The znode and ACL caches, which include everything in the unflushed
     * batch. */
    struct arena *arena;
    size_t cache_max; /* The size limit of the arena. */
    struct map nodes, acls_by_number, acls_by_bytes;
    struct cached_node *changed;
    struct arena *peeked_acl; /* Holds the result of index_peek_acl(). */
    uint64_t hash_seed;
    struct child_search searches[SEARCHES];
    size_t searches_begun;
    struct index_tail tail;
};

static inline void key_begin(struct index *index, enum key_kind kind)
{
    buf_clear(&index->key);
    *buf_extend(&index->key, 1) = (uint8_t)kind;
}

static inline void key_add_number(struct index *index, uint64_t number)
{
    bytes_store64(buf_extend(&index->key, 8), number);
}

static inline void key_add_position(struct index *index,
                                    struct change_position position)
{
    key_add_number(index, position.zxid);
    bytes_store32(buf_extend(&index->key, 4), position.part);
}

#define POSITION_SIZE ((size_t)12)
/* Decodes the position from the last bytes of a key. */
static inline struct change_position key_position(struct slice key)
{
    const uint8_t *at = key.ptr + key.len - POSITION_SIZE;

    return (struct change_position){bytes_load64(at), bytes_load32(at + 8)};
}

struct key_value {
    struct slice key, value;
};

/* The following functions operate on the key in index->key. */
void index_put(struct index *index, struct slice value);
void index_delete(struct index *index);
/* Finds the first key at or after index->key. Returns false unless its first
 * prefix_len bytes match those of index->key. The result is valid until the
 * next call. */
bool index_seek(struct index *index, size_t prefix_len, struct key_value *pair);
bool index_seek_next(struct index *index, size_t prefix_len,
                     struct key_value *pair);
/* Looks up index->key and copies the value to index->value. Returns false if
 * the key does not exist. */
bool index_find(struct index *index);
/* Like index_find(), but marks the index as corrupt if the key does not
 * exist. */
bool index_get_required(struct index *index);

/* Returns *iterator, creating it if necessary. Returns NULL if the index has
 * failed. */
leveldb_iterator_t *index_iterator(struct index *index,
                                   leveldb_iterator_t **iterator);
/* Reads the key and value at the iterator. Returns false if the iterator is at
 * the end or has failed. */
bool index_read_iterator(struct index *index, leveldb_iterator_t *iterator,
                         struct key_value *pair);

#endif
