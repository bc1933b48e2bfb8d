/* The watch table, which determines the connections that receive the events of
 * a path. A watch is identified by (path, kind, connection). Watches belong to
 * connections of this server and are neither replicated nor persisted. */
#ifndef CORRAL_ZNODE_WATCH_H
#define CORRAL_ZNODE_WATCH_H

#include "base/arena.h"
#include "proto/client.h"

enum watch_kind {
    WATCH_DATA = 1, /* one-shot, set by exists and getData */
    WATCH_CHILD,    /* one-shot, set by getChildren */
    WATCH_PERSISTENT,
    WATCH_PERSISTENT_RECURSIVE,
};

struct watch_table;

struct watch_table *watch_table_create(uint64_t hash_seed);
void watch_table_destroy(struct watch_table *table); /* table may be NULL */

/* Registers a watch. Does nothing if the watch already exists. */
void watch_add(struct watch_table *table, enum watch_kind kind,
               struct slice path, uint64_t conn_id);
/* Removes the connection's watches of the given type on path, like
 * removeWatches. ZK_WATCHER_ANY matches data watches, child watches and both
 * persistent kinds. Returns false if no watch matched. */
bool watch_remove(struct watch_table *table, struct slice path,
                  enum zk_watcher_type type, uint64_t conn_id);
bool watch_exists(const struct watch_table *table, struct slice path,
                  enum zk_watcher_type type, uint64_t conn_id);
/* Removes up to max watches of a closed connection. Returns false if more
 * remain. */
bool watch_remove_conn(struct watch_table *table, uint64_t conn_id, size_t max);

/* Triggers the watches for an event and removes the one-shot watches among
 * them. Stores the IDs of the connections to notify in *conn_ids, which is
 * allocated in the arena, and returns their number. Each connection appears
 * once, in order of registration.
 *
 * Each call removes a limited number of one-shot watches. Set *more to false
 * before the first call, and repeat the call with the same event while *more is
 * true. */
size_t watch_fire(struct watch_table *table, enum zk_event_type type,
                  struct slice path, bool *more, struct arena *arena,
                  uint64_t **conn_ids);

/* Makes watch_fire() ignore the connection's watches, or ends that state. Has
 * no effect on a connection without watches. */
void watch_suspend_conn(struct watch_table *table, uint64_t conn_id,
                        bool suspended);
/* Triggers only the watches of one connection, even if they are suspended.
 * Returns true if the event triggers a watch, and sets *one_shot to whether a
 * one-shot watch was removed. */
bool watch_fire_for_conn(struct watch_table *table, enum zk_event_type type,
                         struct slice path, uint64_t conn_id,
                         struct arena *arena, bool *one_shot);

/* Returns the number of connections in the last result of watch_fire() that had
 * a one-shot watch. These connections come first in the result. */
size_t watch_fired_one_shot_count(const struct watch_table *table);

/* Returns the number of suspended watches that the last watch_fire() has
 * visited. */
size_t watch_skipped_count(const struct watch_table *table);

/* Return watch counts that match those of ZooKeeper, which has a data table and
 * a child table. The data table holds one-shot data watches and both persistent
 * kinds. The child table holds child watches and non-recursive persistent
 * watches. Each (path, connection) pair counts once per table.
 *
 * watch_count() returns the sum of both tables, as reported by mntr. The
 * commands wchs, wchp and wchc use only the data table. watch_count_for_conn()
 * counts each of a connection's watches separately. */
size_t watch_count(const struct watch_table *table);
size_t watch_count_data_watches(const struct watch_table *table);
size_t watch_count_data_watch_paths(const struct watch_table *table);
size_t watch_count_data_watch_conns(const struct watch_table *table);
size_t watch_count_for_conn(const struct watch_table *table, uint64_t conn_id);
/* These functions return the approximate memory usage of the watches of all
 * open connections, and of one connection. A path with several watches is
 * counted once. */
size_t watch_bytes(const struct watch_table *table);
size_t watch_conn_bytes(const struct watch_table *table, uint64_t conn_id);
/* Marks a connection as closed, so that its watches no longer count toward
 * watch_bytes(). The watches are removed later by watch_remove_conn(). */
void watch_mark_conn_closed(struct watch_table *table, uint64_t conn_id);

/* A (path, connection) pair, as returned by the following iterators. */
struct watch_view {
    struct slice path;
    uint64_t conn_id;
};
/* These functions iterate over the (path, connection) pairs that have a data
 * watch or a persistent watch, grouped by path or by connection. Set *cursor to
 * NULL before the first call. They return false at the end. The iteration may
 * be spread over several steps, provided that the table does not change. */
bool watch_next_by_path(const struct watch_table *table, const void **cursor,
                        struct watch_view *view);
bool watch_next_by_conn(const struct watch_table *table, const void **cursor,
                        struct watch_view *view);
/* These functions allow iterating by slot number while watches are being added
 * and removed. Every watch occupies a fixed slot, whose number is less than
 * watch_slot_count(). watch_in_slot() returns false if the slot is free. */
size_t watch_slot_count(const struct watch_table *table);
bool watch_in_slot(const struct watch_table *table, size_t slot,
                   struct watch_view *view);

#endif
