/* struct watch_table, for watch*.c only.
 *
 * A watch takes 40 bytes in chunks that never move, and is named by a 32-bit
 * number (0: none). Each is in three places: the list of its (path, kind), its
 * connection's list, and a chain of the index by (path, kind, connection). As
 * in ZooKeeper there are two tables of paths: one for data and both persistent
 * kinds, one for child watches. */
#ifndef CORRAL_ZNODE_WATCH_INTERNAL_H
#define CORRAL_ZNODE_WATCH_INTERNAL_H

#include "base/hash_table.h"
#include "base/map.h"
#include "znode/watch.h"

enum watch_side { SIDE_DATA, SIDE_CHILD, SIDES };

/* Lists of a path: DATA, PERSISTENT, RECURSIVE; or CHILD alone. */
#define WATCH_LISTS 3

struct watch_path {
    struct hash_link link; /* len: length of the text */
    uint32_t first[WATCH_LISTS];
    uint8_t text[];
};

struct watch_conn {
    struct map_link link; /* key: the connection's id */
    uint32_t first[SIDES];
    size_t count;      /* number of its watches */
    size_t data_pairs; /* paths with any of its watches in the data table */
    uint64_t fired;    /* number of the last event that it received */
    size_t bytes;      /* of its watches, and of paths counted for it */
    bool left;         /* closed: its watches are being removed */
};

struct watch {
    struct watch_path *path; /* NULL: the number is free */
    struct watch_conn *conn;
    uint32_t next, prev; /* in the path's list; first->prev is the last */
    uint32_t conn_next, conn_prev;
    uint32_t chain;
    uint8_t kind;
    bool owns_path; /* the path's bytes count for this watch's connection */
};

struct watch_index {
    uint32_t *buckets, *old_buckets;
    size_t buckets_count, old_count, moved; /* powers of two */
};

struct watch_table {
    uint64_t hash_seed;
    struct hash_table paths[SIDES];
    struct map conns;
    struct watch **chunks;
    size_t chunks_count, chunks_capacity;
    uint32_t used_max; /* numbers used so far: 1..used_max */
    uint32_t free_first;
    struct watch_index index;
    size_t count;       /* watches */
    size_t bytes;       /* of all connections that are open */
    size_t data_pairs;  /* (path, connection) in the data table */
    size_t data_conns;  /* connections in the data table */
    size_t child_pairs; /* (path, connection) with child or persistent */
    size_t recursive;   /* watches of that kind */
    uint64_t fired;     /* number of events so far */
    uint64_t *notified; /* connections that receive the current event */
    size_t notified_count, notified_capacity;
    /* The number of leading entries with one-shot watches. */
    size_t notified_once;
};

static inline enum watch_side watch_side(enum watch_kind kind)
{
    return kind == WATCH_CHILD ? SIDE_CHILD : SIDE_DATA;
}

static inline size_t watch_list(enum watch_kind kind)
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

/* watch_store.c */
void watch_store_init(struct watch_table *table);
void watch_store_finish(struct watch_table *table);
struct watch_path *watch_path_find(const struct watch_table *table,
                                   enum watch_side side, struct slice path);
/* A path's hash continues its parent's, so that one pass hashes all ancestors.
 * hash: of the text before a slash; name: the text after it, up to the next
 * slash. */
uint64_t watch_hash_next(uint64_t hash, struct slice name);
struct watch_path *watch_path_find_hashed(const struct watch_table *table,
                                          enum watch_side side,
                                          struct slice path, uint64_t hash);
struct watch_conn *watch_conn_find(const struct watch_table *table,
                                   uint64_t conn_id);
/* Returns 0 if there is none. path may be NULL. */
uint32_t watch_find(const struct watch_table *table,
                    const struct watch_path *path, enum watch_kind kind,
                    const struct watch_conn *conn);
void watch_link(struct watch_table *table, enum watch_kind kind,
                struct watch_path *path, struct watch_conn *conn);
/* Also frees the path and the connection after their last watch. */
void watch_unlink(struct watch_table *table, uint32_t number);
struct watch_path *watch_path_add(struct watch_table *table,
                                  enum watch_side side, struct slice path);
struct watch_conn *watch_conn_add(struct watch_table *table, uint64_t conn_id);

#endif
