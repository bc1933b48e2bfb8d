/* Lists watches for wchs, wchp and wchc, and for reports. */
#include "znode/watch_internal.h"

/* Returns true if this is the one watch to list for its (path, connection)
 * pair. A pair that has several kinds of watches must be listed only once. */
static bool is_first_of_pair(const struct watch_table *table,
                             const struct watch *watch)
{
    if (watch->kind == WATCH_DATA) {
        return true;
    }
    if (watch_find(table, watch->path, WATCH_DATA, watch->conn) != 0) {
        return false;
    }
    return watch->kind == WATCH_PERSISTENT ||
           watch_find(table, watch->path, WATCH_PERSISTENT, watch->conn) == 0;
}

/* Returns the first watch in the path's lists, starting at the given list
 * index, or 0 if those lists are empty. */
static uint32_t first_watch_from_list(const struct watch_path *path,
                                      size_t list)
{
    while (list < WATCH_LISTS && path->first[list] == 0) {
        list++;
    }
    return list < WATCH_LISTS ? path->first[list] : 0;
}

/* Returns the watch that follows `at` in the data table, grouped by path. Paths
 * are visited in the order of the number of their first watch, which
 * approximates memory order. Following the hash table would cause several cache
 * misses per watch. */
static const struct watch *next_watch_by_path(const struct watch_table *table,
                                              const struct watch *at)
{
    uint32_t number = 0;

    if (at != NULL) {
        number = at->next != 0 ? at->next
                               : first_watch_from_list(
                                     at->path, watch_list_index(at->kind) + 1);
        if (number != 0) {
            return watch_at(table, number);
        }
        number = first_watch_from_list(at->path, 0);
    }
    while (number < table->used_max) {
        const struct watch *watch = watch_at(table, ++number);

        if (watch->path != NULL && watch->kind != WATCH_CHILD &&
            first_watch_from_list(watch->path, 0) == number) {
            return watch;
        }
    }
    return NULL;
}

static bool fill_watch_view(const void **cursor, const struct watch *at,
                            struct watch_view *view)
{
    *cursor = at;
    if (at == NULL) {
        return false;
    }
    *view = (struct watch_view){slice_make(at->path->text, at->path->link.len),
                                at->conn->link.key.number};
    return true;
}

bool watch_next_by_path(const struct watch_table *table, const void **cursor,
                        struct watch_view *view)
{
    const struct watch *at = *cursor;

    do {
        at = next_watch_by_path(table, at);
    } while (at != NULL && !is_first_of_pair(table, at));
    return fill_watch_view(cursor, at, view);
}

static const struct watch *next_watch_by_conn(const struct watch_table *table,
                                              const struct watch *at)
{
    struct map_link *link;

    if (at != NULL && at->conn_next != 0) {
        return watch_at(table, at->conn_next);
    }
    link = at == NULL ? map_first(&table->conns)
                      : map_next(&table->conns, &at->conn->link);
    for (; link != NULL; link = map_next(&table->conns, link)) {
        const struct watch_conn *conn =
            MAP_ENTRY(link, struct watch_conn, link);

        if (conn->first[SIDE_DATA] != 0) {
            return watch_at(table, conn->first[SIDE_DATA]);
        }
    }
    return NULL;
}

bool watch_next_by_conn(const struct watch_table *table, const void **cursor,
                        struct watch_view *view)
{
    const struct watch *at = *cursor;

    do {
        at = next_watch_by_conn(table, at);
    } while (at != NULL && !is_first_of_pair(table, at));
    return fill_watch_view(cursor, at, view);
}

size_t watch_slot_count(const struct watch_table *table)
{
    return table->used_max;
}

bool watch_in_slot(const struct watch_table *table, size_t slot,
                   struct watch_view *view)
{
    const struct watch *watch = watch_at(table, (uint32_t)slot + 1);
    const void *cursor;

    return fill_watch_view(&cursor, watch->path == NULL ? NULL : watch, view);
}
