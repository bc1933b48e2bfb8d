/* Adds, removes and fires watches. */
#include "znode/watch.h"

#include "base/array_size.h"
#include "base/check.h"
#include "base/mem.h"
#include "proto/path.h"
#include "znode/watch_internal.h"

static const enum watch_kind kinds[] = {
    WATCH_DATA, WATCH_CHILD, WATCH_PERSISTENT, WATCH_PERSISTENT_RECURSIVE};
#define KINDS ARRAY_SIZE(kinds)
/* The maximum number of one-shot watches that one call of watch_fire() removes.
 * Each removal takes up to a microsecond, and every client may be watching the
 * same znode. */
#define ONE_SHOTS_PER_CALL 1000

struct watch_table *watch_table_create(uint64_t hash_seed)
{
    struct watch_table *table = MEM_NEW(struct watch_table);

    table->hash_seed = hash_seed;
    watch_store_init(table);
    return table;
}

void watch_table_destroy(struct watch_table *table)
{
    if (table != NULL) {
        watch_store_deinit(table);
        mem_free(table);
    }
}

void watch_add(struct watch_table *table, enum watch_kind kind,
               struct slice path, uint64_t conn_id)
{
    struct watch_path *entry =
        watch_path_add(table, watch_table_for_kind(kind), path);
    struct watch_conn *conn = watch_conn_add(table, conn_id);

    if (watch_find(table, entry, kind, conn) == 0) {
        watch_link(table, kind, entry, conn);
    }
}

static bool watcher_type_matches(enum zk_watcher_type type,
                                 enum watch_kind kind)
{
    switch (type) {
        case ZK_WATCHER_CHILDREN:
            return kind == WATCH_CHILD;
        case ZK_WATCHER_DATA:
            return kind == WATCH_DATA;
        case ZK_WATCHER_ANY:
            return true;
        case ZK_WATCHER_PERSISTENT:
            return kind == WATCH_PERSISTENT;
        case ZK_WATCHER_PERSISTENT_RECURSIVE:
            return kind == WATCH_PERSISTENT_RECURSIVE;
    }
    return false;
}

static uint32_t find_watch(const struct watch_table *table,
                           enum watch_kind kind, struct slice path,
                           uint64_t conn_id)
{
    return watch_find(table,
                      watch_path_find(table, watch_table_for_kind(kind), path),
                      kind, watch_conn_find(table, conn_id));
}

bool watch_remove(struct watch_table *table, struct slice path,
                  enum zk_watcher_type type, uint64_t conn_id)
{
    bool removed = false;

    for (size_t i = 0; i < KINDS; i++) {
        uint32_t number = watcher_type_matches(type, kinds[i])
                              ? find_watch(table, kinds[i], path, conn_id)
                              : 0;

        if (number != 0) {
            watch_unlink(table, number);
            removed = true;
        }
    }
    return removed;
}

bool watch_exists(const struct watch_table *table, struct slice path,
                  enum zk_watcher_type type, uint64_t conn_id)
{
    for (size_t i = 0; i < KINDS; i++) {
        if (watcher_type_matches(type, kinds[i]) &&
            find_watch(table, kinds[i], path, conn_id) != 0) {
            return true;
        }
    }
    return false;
}

bool watch_remove_conn(struct watch_table *table, uint64_t conn_id, size_t max)
{
    struct watch_conn *conn = watch_conn_find(table, conn_id);
    size_t left = conn == NULL ? 0 : conn->count;

    for (; left > 0 && max > 0; left--, max--) {
        uint32_t number = conn->first[SIDE_DATA];

        if (number == 0) {
            number = conn->first[SIDE_CHILD];
        }
        watch_unlink(table, number);
    }
    return left == 0;
}

static void add_recipient(struct watch_table *table, struct watch_conn *conn)
{
    table->skipped += conn->suspended ? 1 : 0;
    if (conn->fired == table->fired || conn->suspended) {
        return;
    }
    conn->fired = table->fired;
    table->notified = mem_grow(table->notified, &table->notified_capacity,
                               table->notified_count + 1, sizeof(uint64_t));
    table->notified[table->notified_count++] = conn->link.key.number;
}

/* Triggers and removes up to *max one-shot watches on path, and subtracts their
 * number from *max. Returns false if more remain. */
static bool fire_one_shot_watches(struct watch_table *table,
                                  enum watch_kind kind, struct slice path,
                                  size_t *max)
{
    struct watch_path *entry =
        watch_path_find(table, watch_table_for_kind(kind), path);
    uint32_t number = entry == NULL ? 0 : entry->first[watch_list_index(kind)];

    while (number != 0 && *max > 0) {
        uint32_t next = watch_at(table, number)->next;
        struct watch_conn *conn = watch_at(table, number)->conn;

        add_recipient(table, conn);
        if (!conn->suspended) {
            /* This frees entry when it removes the last watch on the path. */
            watch_unlink(table, number);
            --*max;
        }
        number = next;
    }
    return number == 0;
}

static void add_watchers_of_entry(struct watch_table *table,
                                  enum watch_kind kind,
                                  const struct watch_path *entry)
{
    uint32_t number = entry == NULL ? 0 : entry->first[watch_list_index(kind)];

    for (; number != 0; number = watch_at(table, number)->next) {
        add_recipient(table, watch_at(table, number)->conn);
    }
}

static void fire_persistent_watches(struct watch_table *table,
                                    enum watch_kind kind, struct slice path)
{
    add_watchers_of_entry(
        table, kind, watch_path_find(table, watch_table_for_kind(kind), path));
}

/* Returns the hashes of all ancestors of path, computed in one pass. Hashing
 * each ancestor separately would take time quadratic in the depth. */
static uint64_t *hash_ancestors(const struct watch_table *table,
                                struct slice path, struct arena *arena,
                                size_t *count)
{
    uint64_t hash = table->hash_seed;
    uint64_t *hashes;
    size_t from = 0;

    *count = 0;
    for (size_t i = 0; i < path.len; i++) {
        *count += path.ptr[i] == '/' ? 1 : 0;
    }
    hashes = ARENA_NEW(arena, uint64_t, *count);
    *count = 0;
    for (size_t i = 0; i < path.len; i++) {
        if (path.ptr[i] == '/') {
            hash = watch_hash_path_component(
                hash, slice_make(path.ptr + from, i - from));
            hashes[(*count)++] = hash;
            from = i + 1;
        }
    }
    return hashes;
}

/* Triggers the recursive watches on path and on each of its ancestors up to the
 * root. */
static void fire_recursive_watches(struct watch_table *table, struct slice path,
                                   struct arena *arena)
{
    const enum watch_kind kind = WATCH_PERSISTENT_RECURSIVE;
    uint64_t *hashes;
    size_t count;

    if (table->recursive == 0) {
        return;
    }
    fire_persistent_watches(table, kind, path);
    if (path.len <= 1) {
        return;
    }
    hashes = hash_ancestors(table, path, arena, &count);
    for (path = path_parent(path); path.len > 1; path = path_parent(path)) {
        CHECK(count > 0);
        add_watchers_of_entry(table, kind,
                              watch_path_find_hashed(table,
                                                     watch_table_for_kind(kind),
                                                     path, hashes[--count]));
    }
    fire_persistent_watches(table, kind, path);
}

size_t watch_fire(struct watch_table *table, enum zk_event_type type,
                  struct slice path, bool *more, struct arena *arena,
                  uint64_t **conn_ids)
{
    size_t max = ONE_SHOTS_PER_CALL;

    table->fired += *more ? 0 : 1;
    table->notified_count = table->skipped = 0;
    *more = (type != ZK_EVENT_CHILDREN_CHANGED &&
             !fire_one_shot_watches(table, WATCH_DATA, path, &max)) ||
            ((type == ZK_EVENT_CHILDREN_CHANGED || type == ZK_EVENT_DELETED) &&
             !fire_one_shot_watches(table, WATCH_CHILD, path, &max));
    table->notified_once = table->notified_count;
    if (!*more) {
        fire_persistent_watches(table, WATCH_PERSISTENT, path);
        if (type != ZK_EVENT_CHILDREN_CHANGED) {
            fire_recursive_watches(table, path, arena);
        }
    }
    *conn_ids = ARENA_NEW(arena, uint64_t, table->notified_count);
    if (table->notified_count > 0) {
        memcpy(*conn_ids, table->notified,
               table->notified_count * sizeof(uint64_t));
    }
    return table->notified_count;
}

void watch_suspend_conn(struct watch_table *table, uint64_t conn_id,
                        bool suspended)
{
    struct watch_conn *conn = watch_conn_find(table, conn_id);

    if (conn != NULL) {
        conn->suspended = suspended;
    }
}

/* Returns true if the connection has a recursive watch on path or on one of its
 * ancestors. */
static bool has_recursive_watch(const struct watch_table *table,
                                struct slice path, uint64_t conn_id,
                                struct arena *arena)
{
    const enum watch_kind kind = WATCH_PERSISTENT_RECURSIVE;
    const struct watch_conn *conn = watch_conn_find(table, conn_id);
    uint64_t *hashes;
    size_t count;

    if (table->recursive == 0) {
        return false;
    }
    if (find_watch(table, kind, path, conn_id) != 0 ||
        find_watch(table, kind, SLICE_LITERAL("/"), conn_id) != 0) {
        return true;
    }
    hashes = hash_ancestors(table, path, arena, &count);
    while (count > 1) {
        path = path_parent(path);
        if (watch_find(table,
                       watch_path_find_hashed(table, watch_table_for_kind(kind),
                                              path, hashes[--count]),
                       kind, conn) != 0) {
            return true;
        }
    }
    return false;
}

bool watch_fire_for_conn(struct watch_table *table, enum zk_event_type type,
                         struct slice path, uint64_t conn_id,
                         struct arena *arena, bool *one_shot)
{
    bool children = type == ZK_EVENT_CHILDREN_CHANGED;

    *one_shot =
        !children && watch_remove(table, path, ZK_WATCHER_DATA, conn_id);
    if (children || type == ZK_EVENT_DELETED) {
        *one_shot |= watch_remove(table, path, ZK_WATCHER_CHILDREN, conn_id);
    }
    return *one_shot ||
           find_watch(table, WATCH_PERSISTENT, path, conn_id) != 0 ||
           (!children && has_recursive_watch(table, path, conn_id, arena));
}

size_t watch_fired_one_shot_count(const struct watch_table *table)
{
    return table->notified_once;
}

size_t watch_skipped_count(const struct watch_table *table)
{
    return table->skipped;
}

size_t watch_count(const struct watch_table *table)
{
    return table->data_pairs + table->child_pairs;
}

size_t watch_count_data_watches(const struct watch_table *table)
{
    return table->data_pairs;
}

size_t watch_count_data_watch_paths(const struct watch_table *table)
{
    return table->paths[SIDE_DATA].count;
}

size_t watch_count_data_watch_conns(const struct watch_table *table)
{
    return table->data_conns;
}

size_t watch_count_for_conn(const struct watch_table *table, uint64_t conn_id)
{
    const struct watch_conn *conn = watch_conn_find(table, conn_id);

    return conn == NULL ? 0 : conn->count;
}

size_t watch_bytes(const struct watch_table *table)
{
    return table->bytes;
}

size_t watch_conn_bytes(const struct watch_table *table, uint64_t conn_id)
{
    const struct watch_conn *conn = watch_conn_find(table, conn_id);

    return conn == NULL ? 0 : conn->bytes;
}

void watch_mark_conn_closed(struct watch_table *table, uint64_t conn_id)
{
    struct watch_conn *conn = watch_conn_find(table, conn_id);

    if (conn != NULL && !conn->closed) {
        conn->closed = true;
        table->bytes -= conn->bytes;
    }
}
