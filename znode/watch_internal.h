/* Defines struct watch_table. Only watch*.c may include this file.
 *
 * Each watch occupies 40 bytes in a chunk that never moves, and is identified
 * by a 32-bit number, where 0 means no watch. A watch is linked into three
 * structures: the list for its path and kind, its connection's list, and a hash
 * chain of the index by (path, kind, connection). As in ZooKeeper, there are
 * two tables of paths: one for data watches and both persistent kinds, and one
 * for child watches. */
#ifndef CORRAL_ZNODE_WATCH_INTERNAL_H
#define CORRAL_ZNODE_WATCH_INTERNAL_H

#include "base/hash_table.h"
#include "base/map.h"
#include "znode/watch.h"

enum watch_side { SIDE_DATA, SIDE_CHILD, SIDES };

/* The number of watch lists per path. In the data table, they hold the
 * one-shot, persistent and recursive watches. The child table uses only the
 * first list. */
#define WATCH_LISTS 3

struct watch_path {
    struct hash_link link; /* link.len holds the length of text */
    uint32_t first[WATCH_LISTS];
    uint8_t text[];
};

struct watch_conn {
    struct map_link link; /* keyed by connection ID */
    uint32_t first[SIDES];
    size_t count; /* the number of watches of this connection */
    /* The number of paths in the data table that this connection watches. */
    size_t data_pairs;
    /* The number of the last event that was sent to this connection. */
    uint64_t fired;
    /* The memory used by the connection's watches, plus that of each path for
     * which one of those watches has owns_path set. */
    size_t bytes;
    /* True if the connection is closed and its watches are being removed. */
    bool closed;
    bool suspended; /* See watch_suspend_conn(). */
};

struct watch {
    struct watch_path *path; /* NULL if this slot is free */
    struct watch_conn *conn;
    /* Links in the path's list. The first watch's prev is the last watch. */
    uint32_t next, prev;
    uint32_t conn_next, conn_prev;
    uint32_t chain;
    uint8_t kind;
    /* True if the memory of the shared path record is counted in the usage of
     * this watch's connection. */
    bool owns_path;
};

struct watch_index {
    uint32_t *buckets, *old_buckets;
    /* The sizes of the two bucket arrays, which are powers of two, and the
     * number of old buckets that have been rehashed. */
    size_t buckets_count, old_count, moved;
};

struct watch_table {
    uint64_t hash_seed;
    struct hash_table paths[SIDES];
    struct map conns;
    struct watch **chunks;
    size_t chunks_count, chunks_capacity;
    uint32_t used_max; /* the highest watch number allocated so far */
    uint32_t free_first;
    struct watch_index index;
    size_t count; /* the total number of watches */
    size_t bytes; /* the memory used by the watches of open connections */
    /* the number of (path, connection) pairs in the data table */
    size_t data_pairs;
    size_t data_conns; /* the number of connections in the data table */
    /* The number of (path, connection) pairs with a child watch or a
     * non-recursive persistent watch. */
    size_t child_pairs;
    size_t recursive;   /* the number of recursive watches */
    uint64_t fired;     /* the number of events fired so far */
    uint64_t *notified; /* connections that receive the current event */
    size_t notified_count, notified_capacity;
    /* The number of leading elements of `notified` that had one-shot
     * watches. */
    size_t notified_once;
    size_t skipped; /* See watch_skipped_count(). */
};

static inline enum watch_side watch_table_for_kind(enum watch_kind kind)
{
    return kind == WATCH_CHILD ? SIDE_CHILD : SIDE_DATA;
}

static inline size_t watch_list_index(enum watch_kind kind)
{
    return kind == WATCH_PERSISTENT             ? 1
           : kind == WATCH_PERSISTENT_RECURSIVE ? 2
                                                : 0;
}

#define WATCH_CHUNK 1024

static inline struct watch *watch_at(const struct watch_table *table,
                                     uint32_t number)
{
    number--;
    return &table->chunks[number / WATCH_CHUNK][number % WATCH_CHUNK];
}

/* ---- Functions defined in watch_store.c. */
void watch_store_init(struct watch_table *table);
void watch_store_deinit(struct watch_table *table);
struct watch_path *watch_path_find(const struct watch_table *table,
                                   enum watch_side side, struct slice path);
/* Extends the hash of a path by one component. hash covers the text before a
 * slash, and name is the text between that slash and the next. Because each
 * hash builds on the parent's hash, one pass can hash all ancestors of a
 * path. */
uint64_t watch_hash_path_component(uint64_t hash, struct slice name);
struct watch_path *watch_path_find_hashed(const struct watch_table *table,
                                          enum watch_side side,
                                          struct slice path, uint64_t hash);
struct watch_conn *watch_conn_find(const struct watch_table *table,
                                   uint64_t conn_id);
/* Returns the number of the matching watch, or 0 if there is none. path and
 * conn may be NULL. */
uint32_t watch_find(const struct watch_table *table,
                    const struct watch_path *path, enum watch_kind kind,
                    const struct watch_conn *conn);
void watch_link(struct watch_table *table, enum watch_kind kind,
                struct watch_path *path, struct watch_conn *conn);
/* Removes a watch. Also frees the records of its path and its connection if
 * this was their last watch. */
void watch_unlink(struct watch_table *table, uint32_t number);
struct watch_path *watch_path_add(struct watch_table *table,
                                  enum watch_side side, struct slice path);
struct watch_conn *watch_conn_add(struct watch_table *table, uint64_t conn_id);

#endif
