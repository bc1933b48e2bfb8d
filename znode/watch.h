/* Watches: the connections that receive the events of a path. They belong to a
 * connection of this server, and are neither replicated nor stored. The key is
 * (path, kind, connection). */
#ifndef CORRAL_ZNODE_WATCH_H
#define CORRAL_ZNODE_WATCH_H

#include "base/arena.h"
#include "proto/client.h"

enum watch_kind {
    WATCH_DATA = 1, /* one-shot, set by exists and getData */
    WATCH_CHILD,    /* one-shot */
    WATCH_PERSISTENT,
    WATCH_PERSISTENT_RECURSIVE,
};

struct watch_table;

struct watch_table *watch_table_create(uint64_t hash_seed);
void watch_table_destroy(struct watch_table *table); /* table may be NULL */

/* Adding an existing watch does nothing. */
void watch_add(struct watch_table *table, enum watch_kind kind,
               struct slice path, uint64_t conn_id);
/* type is as in removeWatches; ANY means data, child and both persistent kinds.
 * False: there was no such watch. */
bool watch_remove(struct watch_table *table, struct slice path,
                  enum zk_watcher_type type, uint64_t conn_id);
bool watch_exists(const struct watch_table *table, struct slice path,
                  enum zk_watcher_type type, uint64_t conn_id);
/* Removes at most max of a closed connection's watches; false: more to do. */
bool watch_remove_conn(struct watch_table *table, uint64_t conn_id, size_t max);

/* Returns the connections that receive the event, each once, in order of
 * registration; allocated in the arena. Removes one-shot watches, a limited
 * number in each call. more is false in the first call; if it is true then,
 * call again with the same event. */
size_t watch_fire(struct watch_table *table, enum zk_event_type type,
                  struct slice path, bool *more, struct arena *arena,
                  uint64_t **conn_ids);

/* Returns the number of connections in the last result of watch_fire() that had
 * a one-shot watch. These connections come first in the result. */
size_t watch_fired_one_shots(const struct watch_table *table);

/* As in ZooKeeper, several kinds of one connection on one path count once in
 * each of two tables. The data table has one-shot data and both persistent
 * kinds, the other one child and persistent. watch_count() is the sum (mntr);
 * wchs, wchp and wchc use the data table only. watch_conn_count() counts each
 * kind of a connection's watches. */
size_t watch_count(const struct watch_table *table);
size_t watch_count_data(const struct watch_table *table);
size_t watch_count_paths_data(const struct watch_table *table);
size_t watch_count_conns_data(const struct watch_table *table);
size_t watch_conn_count(const struct watch_table *table, uint64_t conn_id);
/* Approximate memory of all connections' watches, and of one connection's. A
 * path with several watches counts once. Closed connections do not count. */
size_t watch_bytes(const struct watch_table *table);
size_t watch_conn_bytes(const struct watch_table *table, uint64_t conn_id);
/* The connection is closed: its watches no longer count, and are removed later.
 */
void watch_conn_left(struct watch_table *table, uint64_t conn_id);

/* Walks in slices, while nothing changes; *cursor NULL begins. by_path visits
 * every (path, conn) of the data table grouped by path, by_conn grouped by
 * connection. False: the end. */
struct watch_view {
    struct slice path;
    uint64_t conn_id;
};
bool watch_next_by_path(const struct watch_table *table, const void **cursor,
                        struct watch_view *view);
bool watch_next_by_conn(const struct watch_table *table, const void **cursor,
                        struct watch_view *view);
/* For walks while watches come and go. A watch of any kind keeps its slot, a
 * number below watch_slots(). False: the slot is free. */
size_t watch_slots(const struct watch_table *table);
bool watch_in_slot(const struct watch_table *table, size_t slot,
                   struct watch_view *view);

#endif
