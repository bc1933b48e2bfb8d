/* Tracks an application's watches, as watch_mirror.h describes. */
#include "tools/proxy/watch_mirror.h"

#include "base/mem.h"

/* The size at which a setWatches request is complete. Apache's Java client uses
 * the same size to stay below the server's limit. */
#define BATCH_BYTES ((size_t)128 * 1024)

/* The lists of a setWatches2 request. */
enum { DATA, EXIST, CHILD, PERSISTENT, RECURSIVE, LISTS };

#define BIT(list) (1U << (list))
#define DATA_BITS (BIT(DATA) | BIT(EXIST))
#define PERSISTENT_BITS (BIT(PERSISTENT) | BIT(RECURSIVE))

struct watched_path {
    struct map_link link;
    unsigned lists;
    uint8_t path[];
};

void watch_mirror_init(struct watch_mirror *mirror, uint64_t hash_seed)
{
    map_init(&mirror->by_path, hash_seed);
    mirror->persistent = 0;
}

void watch_mirror_deinit(struct watch_mirror *mirror)
{
    struct map_link *link;

    while ((link = map_first(&mirror->by_path)) != NULL) {
        map_remove(&mirror->by_path, link);
        mem_free(MAP_ENTRY(link, struct watched_path, link));
    }
    map_deinit(&mirror->by_path);
}

static void set_lists(struct watch_mirror *mirror, struct watched_path *entry,
                      unsigned lists)
{
    mirror->persistent -= (entry->lists & PERSISTENT_BITS) != 0 ? 1 : 0;
    mirror->persistent += (lists & PERSISTENT_BITS) != 0 ? 1 : 0;
    entry->lists = lists;
    if (lists == 0) {
        map_remove(&mirror->by_path, &entry->link);
        mem_free(entry);
    }
}

static struct watched_path *find_path(const struct watch_mirror *mirror,
                                      struct slice path)
{
    struct map_link *link =
        path.len == 0 ? NULL : map_find_bytes(&mirror->by_path, path);

    return link == NULL ? NULL : MAP_ENTRY(link, struct watched_path, link);
}

static void add_watch(struct watch_mirror *mirror, struct slice path, int list)
{
    struct watched_path *entry = find_path(mirror, path);

    if (path.len == 0) {
        return; /* No event has an empty path. */
    }
    if (entry == NULL) {
        entry = mem_zalloc(sizeof(*entry) + path.len);
        memcpy(entry->path, path.ptr, path.len);
        map_add_bytes(&mirror->by_path, &entry->link,
                      slice_make(entry->path, path.len));
    }
    set_lists(mirror, entry, entry->lists | BIT(list));
}

static void remove_watches(struct watch_mirror *mirror, struct slice path,
                           unsigned lists)
{
    struct watched_path *entry = find_path(mirror, path);

    if (entry != NULL) {
        set_lists(mirror, entry, entry->lists & ~lists);
    }
}

static void add_watches(struct watch_mirror *mirror, const struct slice *paths,
                        size_t count, int list)
{
    for (size_t i = 0; i < count; i++) {
        add_watch(mirror, paths[i], list);
    }
}

void watch_mirror_on_set_watches(struct watch_mirror *mirror,
                                 const struct zk_set_watches2_request *request)
{
    add_watches(mirror, request->data, request->data_count, DATA);
    add_watches(mirror, request->exist, request->exist_count, EXIST);
    add_watches(mirror, request->child, request->child_count, CHILD);
    add_watches(mirror, request->persistent, request->persistent_count,
                PERSISTENT);
    add_watches(mirror, request->recursive, request->recursive_count,
                RECURSIVE);
}

static unsigned lists_of_watcher_type(int32_t type)
{
    switch (type) {
        case ZK_WATCHER_CHILDREN:
            return BIT(CHILD);
        case ZK_WATCHER_DATA:
            return DATA_BITS;
        case ZK_WATCHER_PERSISTENT:
            return BIT(PERSISTENT);
        case ZK_WATCHER_PERSISTENT_RECURSIVE:
            return BIT(RECURSIVE);
        default:
            return BIT(LISTS) - 1;
    }
}

bool watch_mirror_needs_reply(int32_t op)
{
    return op == ZK_OP_EXISTS || op == ZK_OP_GET_DATA ||
           op == ZK_OP_GET_CHILDREN || op == ZK_OP_GET_CHILDREN2 ||
           op == ZK_OP_FILTERED_LIST || op == ZK_OP_LIST_WITH_DATA ||
           op == ZK_OP_CHILDREN_SAMPLE || op == ZK_OP_ADD_WATCH ||
           op == ZK_OP_REMOVE_WATCHES;
}

void watch_mirror_on_reply(struct watch_mirror *mirror,
                           const struct client_request *request, int32_t code)
{
    struct slice path = client_request_path(request);
    enum zk_op op = request->op;

    if (code != ZK_OK) {
        if (op == ZK_OP_EXISTS && code == ZK_NO_NODE &&
            request->path_watch.watch) {
            add_watch(mirror, path, EXIST);
        }
    } else if (op == ZK_OP_ADD_WATCH) {
        add_watch(mirror, path,
                  request->path_type.type == ZK_ADD_WATCH_PERSISTENT
                      ? PERSISTENT
                      : RECURSIVE);
    } else if (op == ZK_OP_REMOVE_WATCHES) {
        remove_watches(mirror, path,
                       lists_of_watcher_type(request->path_type.type));
    } else if (op == ZK_OP_FILTERED_LIST || op == ZK_OP_LIST_WITH_DATA
                   ? request->list.watch
               : op == ZK_OP_CHILDREN_SAMPLE ? request->sample.watch
                                             : request->path_watch.watch) {
        add_watch(mirror, path,
                  op == ZK_OP_EXISTS || op == ZK_OP_GET_DATA ? DATA : CHILD);
    }
}

void watch_mirror_on_event(struct watch_mirror *mirror,
                           const struct zk_watcher_event *event)
{
    switch (event->type) {
        case ZK_EVENT_CREATED:
        case ZK_EVENT_DATA_CHANGED:
            remove_watches(mirror, event->path, DATA_BITS);
            break;
        case ZK_EVENT_DELETED:
            remove_watches(mirror, event->path, DATA_BITS | BIT(CHILD));
            break;
        case ZK_EVENT_CHILDREN_CHANGED:
            remove_watches(mirror, event->path, BIT(CHILD));
            break;
        default:
            break;
    }
}

/* Returns the entry that follows the batch that begins at `first`, or NULL. */
static struct map_link *end_of_batch(const struct map *map,
                                     struct map_link *first, size_t *count)
{
    size_t bytes = 0;

    for (*count = 0; first != NULL && bytes < BATCH_BYTES;
         first = map_next(map, first)) {
        bytes += sizeof(int32_t) + first->key.bytes.len;
        (*count)++;
    }
    return first;
}

/* Returns the paths in one list among `entries` consecutive entries. */
static const struct slice *collect_paths(const struct map *map,
                                         struct map_link *at, size_t entries,
                                         int list, struct arena *arena,
                                         size_t *count)
{
    struct slice *paths = ARENA_NEW(arena, struct slice, entries);

    for (size_t i = 0; i < entries; i++, at = map_next(map, at)) {
        if ((MAP_ENTRY(at, struct watched_path, link)->lists & BIT(list)) !=
            0) {
            paths[(*count)++] = at->key.bytes;
        }
    }
    return paths;
}

void watch_mirror_encode(const struct watch_mirror *mirror, zxid_t zxid_seen,
                         struct arena *arena, struct buf *out)
{
    const struct map *map = &mirror->by_path;
    struct map_link *at = map_first(map);

    while (at != NULL) {
        struct client_request request = {
            .xid = ZK_XID_SET_WATCHES,
            .op = ZK_OP_SET_WATCHES2,
            .set_watches = {.relative_zxid = zxid_seen}};
        struct zk_set_watches2_request *set = &request.set_watches;
        size_t n;
        struct map_link *end = end_of_batch(map, at, &n);

        set->data = collect_paths(map, at, n, DATA, arena, &set->data_count);
        set->exist = collect_paths(map, at, n, EXIST, arena, &set->exist_count);
        set->child = collect_paths(map, at, n, CHILD, arena, &set->child_count);
        set->persistent = collect_paths(map, at, n, PERSISTENT, arena,
                                        &set->persistent_count);
        set->recursive =
            collect_paths(map, at, n, RECURSIVE, arena, &set->recursive_count);
        client_request_encode(&request, out);
        at = end;
    }
}
