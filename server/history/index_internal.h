/* The body of struct index, and its access to LevelDB, for index*.c. */
#ifndef CORRAL_SERVER_HISTORY_INDEX_INTERNAL_H
#define CORRAL_SERVER_HISTORY_INDEX_INTERNAL_H

#include <leveldb/c.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "base/map.h"
#include "server/history/index.h"
#include "store/volume.h"

/* The first byte of a key. */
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
    KEY_WHO = 'w',
    KEY_JUMP = 'z',
};

/* The fixed costs of a LevelDB lookup and of a cache lookup. */
#define WORK_LOOKUP 1024
#define WORK_CACHED 32
/* The cache holds about 120,000 znodes with short paths. */
#define CACHE_BYTES ((size_t)24 << 20)

/* A node after all that is indexed. */
struct cached_node {
    struct map_link link; /* key: its path */
    struct cached_node *next_changed;
    bool changed; /* since the last batch */
    struct latest_node {
        uint64_t state; /* enum node_state */
        zxid_t zxid;    /* of its last change, or of its children's */
        struct past_node node;
    } latest;
};

/* How far a search for a child has come. */
#define SEARCHES 16
struct child_search {
    struct buf key;  /* zxid, parent, and the name that it began behind */
    struct buf name; /* no child up to this one was there */
};

/* ---- index_tail.c: all changes behind a position, in memory */
struct tail {
    bool on;
    struct position after;
    struct tail_change *changes;
    size_t count, capacity;
    struct buf paths;
    bool has_walk; /* the last walk forward began in it */
    size_t next;
};
void tail_finish(struct tail *tail);
void tail_add(struct tail *tail, struct slice path, struct position position,
              const struct past_change *change);
/* Begins a walk behind the position, if the tail has all of that. */
void tail_seek(struct tail *tail, struct position position, zxid_t indexed);
bool tail_next(struct tail *tail, struct found_change *found);

struct index {
    char dir[VOLUME_PATH_SIZE];
    leveldb_t *db;
    leveldb_options_t *options;
    leveldb_cache_t *blocks;
    leveldb_filterpolicy_t *filter;
    leveldb_readoptions_t *reading;
    leveldb_writeoptions_t *writing;
    leveldb_writebatch_t *batch;
    /* They see what was flushed when they were made; NULL: not yet made. */
    leveldb_iterator_t *seeker, *walker;
    uint64_t batches;
    bool dirty; /* the batch has something */
    size_t batch_bytes;
    bool has_long_key; /* the batch or the database contains a long key */
    bool compressed;   /* the database was opened with compression */
    uint64_t work;     /* See index_take_work(). */
    struct progress progress;
    struct buf key, value; /* under construction */
    bool missed;           /* a key was not found, since index_check_misses() */
    int err;
    unsigned disk_faults; /* of all indexes, when it was opened */
    char failure[256];

    /* Caches. They have all nodes and ACLs of the batch. */
    struct arena *arena;
    struct map nodes, acls_by_number, acls_by_bytes;
    struct cached_node *changed;
    struct arena *peeked_acl; /* holds the result of index_peek_acl() */
    uint64_t hash_seed;
    struct child_search searches[SEARCHES];
    size_t searches_begun;
    struct tail tail;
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
                                    struct position position)
{
    key_add_number(index, position.zxid);
    bytes_store32(buf_extend(&index->key, 4), position.part);
}

#define POSITION_SIZE ((size_t)12)
/* A key's last bytes. */
static inline struct position key_position(struct slice key)
{
    const uint8_t *at = key.ptr + key.len - POSITION_SIZE;

    return (struct position){bytes_load64(at), bytes_load32(at + 8)};
}

struct pair {
    struct slice key, value;
};

/* All of these take index->key. */
void index_put(struct index *index, struct slice value);
void index_delete(struct index *index);
/* Finds the first key from there on, if its first prefix_len bytes are the
 * same. The pair is valid until the next call. */
bool index_seek(struct index *index, size_t prefix_len, struct pair *pair);
bool index_seek_next(struct index *index, size_t prefix_len, struct pair *pair);
/* Copies the value to index->value; for index_get() it must exist. */
bool index_find(struct index *index);
bool index_get(struct index *index);

/* NULL: the index has failed. */
leveldb_iterator_t *index_iterator(struct index *index,
                                   leveldb_iterator_t **iterator);
/* False: the iterator is at the end, or has failed. */
bool index_pair(struct index *index, leveldb_iterator_t *iterator,
                struct pair *pair);

#endif
