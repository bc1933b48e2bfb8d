/* Stores a client's watches and dispatches events to their watchers. */
#include "client-lib/watches.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/map.h"
#include "base/mem.h"
#include "proto/client.h"

/* A watched path. The entry is freed when its last watcher is removed. */
struct watched_path {
    struct map_link link;
    /* The path's watchers from all tables, in the order in which they were
     * set. */
    struct list watchers;
    size_t len;
    uint8_t text[];
};

/* One registered watch of one type. It is reference counted: the path's list of
 * watchers holds one reference, and each event dispatch in progress holds
 * another. The watch's release callback runs when the last reference is
 * dropped. */
struct watcher {
    struct list link;
    struct watched_path *at; /* the watched path; NULL once removed */
    struct corral_watch watch;
    uint64_t order;
    uint32_t refs;
    enum watch_table table;
};

struct watches {
    struct map paths;
    uint64_t order_next;
    size_t count;
    size_t session_count;    /* number of watchers with session_events */
    size_t persistent_count; /* number of watchers that are not one-shot */
    size_t recursive_count;  /* number of recursive watchers */
    /* an upper bound on the length of the recursively watched paths */
    size_t recursive_len_max;
};

/* A watcher that is to receive an event. If several have the same fn and arg,
 * only the first is called, and the others are marked as duplicates. */
struct notification {
    struct watcher *watcher;
    /* Event type that watches_remove() reports. */
    enum corral_event_type removed;
    bool one_shot;
    bool duplicate;
};

struct notification_list {
    struct notification *items;
    size_t count, capacity;
};

/* Collects the paths of one setWatches frame. */
struct chunk {
    struct slice *paths[WATCH_TABLES];
    size_t counts[WATCH_TABLES];
    size_t capacities[WATCH_TABLES];
    size_t bytes;
};

struct watches *watches_create(uint64_t entropy)
{
    struct watches *watches = MEM_NEW(struct watches);

    map_init(&watches->paths, entropy);
    return watches;
}

static bool is_one_shot(enum watch_table table)
{
    return table == WATCH_DATA || table == WATCH_EXISTS || table == WATCH_CHILD;
}

/* Removes a watcher from its path's list and drops the list's reference. The
 * caller must hold another reference. */
static void unlink_watcher(struct watches *watches, struct watcher *watcher)
{
    struct watched_path *at = watcher->at;

    CHECK(at != NULL);
    CHECK(watcher->refs > 1);
    list_remove(&watcher->link);
    watcher->at = NULL;
    watcher->refs--;
    watches->count--;
    watches->persistent_count -= !is_one_shot(watcher->table);
    watches->session_count -= watcher->watch.session_events;
    if (watcher->table == WATCH_RECURSIVE && --watches->recursive_count == 0) {
        watches->recursive_len_max = 0;
    }
    if (list_empty(&at->watchers)) {
        map_remove(&watches->paths, &at->link);
        mem_free(at);
    }
}

static void unref_watcher(struct watcher *watcher)
{
    if (--watcher->refs == 0) {
        CHECK(watcher->at == NULL);
        if (watcher->watch.release != NULL) {
            watcher->watch.release(watcher->watch.arg);
        }
        mem_free(watcher);
    }
}

void watches_drop_all(struct watches *watches)
{
    for (;;) {
        struct map_link *first = map_first(&watches->paths);
        struct watched_path *at;
        struct watcher *watcher;

        if (first == NULL) {
            return;
        }
        at = MAP_ENTRY(first, struct watched_path, link);
        watcher = LIST_ENTRY(at->watchers.next, struct watcher, link);
        watcher->refs++;
        unlink_watcher(watches, watcher);
        unref_watcher(watcher);
    }
}

void watches_destroy(struct watches *watches)
{
    if (watches != NULL) {
        watches_drop_all(watches);
        map_deinit(&watches->paths);
        mem_free(watches);
    }
}

static struct watched_path *find_watched_path(const struct watches *watches,
                                              struct slice path)
{
    struct map_link *link = map_find_bytes(&watches->paths, path);

    return link == NULL ? NULL : MAP_ENTRY(link, struct watched_path, link);
}

static struct watched_path *find_or_add_path(struct watches *watches,
                                             struct slice path)
{
    struct watched_path *at = find_watched_path(watches, path);

    if (at == NULL) {
        at = mem_alloc(sizeof(*at) + path.len);
        list_init(&at->watchers);
        at->len = path.len;
        if (path.len > 0) {
            memcpy(at->text, path.ptr, path.len);
        }
        map_add_bytes(&watches->paths, &at->link,
                      slice_make(at->text, at->len));
    }
    return at;
}

static bool same_watcher(const struct corral_watch *a,
                         const struct corral_watch *b)
{
    return a->fn == b->fn && a->arg == b->arg;
}

static struct watcher *find_watcher(const struct watched_path *at,
                                    enum watch_table table,
                                    const struct corral_watch *watch)
{
    LIST_EACH (&at->watchers, link, after) {
        struct watcher *watcher = LIST_ENTRY(link, struct watcher, link);

        if (watcher->table == table && same_watcher(&watcher->watch, watch)) {
            return watcher;
        }
    }
    return NULL;
}

void watches_add(struct watches *watches, enum watch_table table,
                 struct slice path, const struct corral_watch *watch)
{
    struct watched_path *at = find_or_add_path(watches, path);
    struct watcher *watcher = find_watcher(at, table, watch);

    if (watcher != NULL) {
        if (watch->session_events && !watcher->watch.session_events) {
            watcher->watch.session_events = true;
            watches->session_count++;
        }
        if (watch->release != NULL) {
            watch->release(watch->arg);
        }
        return;
    }
    watcher = MEM_NEW(struct watcher);
    watcher->at = at;
    watcher->watch = *watch;
    watcher->order = watches->order_next++;
    watcher->refs = 1;
    watcher->table = table;
    list_push_back(&at->watchers, &watcher->link);
    watches->count++;
    watches->persistent_count += !is_one_shot(table);
    watches->session_count += watch->session_events;
    if (table == WATCH_RECURSIVE) {
        watches->recursive_count++;
        if (path.len > watches->recursive_len_max) {
            watches->recursive_len_max = path.len;
        }
    }
}

static void add_notification(struct notification_list *round,
                             struct watcher *watcher)
{
    round->items = mem_grow(round->items, &round->capacity, round->count + 1,
                            sizeof(*round->items));
    round->items[round->count++] =
        (struct notification){.watcher = watcher,
                              .removed = CORRAL_EVENT_SESSION,
                              .one_shot = is_one_shot(watcher->table)};
    watcher->refs++;
}

static bool table_matches_event(enum watch_table table,
                                enum corral_event_type type)
{
    switch (type) {
        case CORRAL_EVENT_CREATED:
        case CORRAL_EVENT_DATA:
            return table != WATCH_CHILD;
        case CORRAL_EVENT_DELETED:
            return true;
        case CORRAL_EVENT_CHILDREN:
            return table == WATCH_CHILD || table == WATCH_PERSISTENT;
        case CORRAL_EVENT_SESSION:
        case CORRAL_EVENT_GAP:
        case CORRAL_EVENT_DATA_WATCH_REMOVED:
        case CORRAL_EVENT_CHILD_WATCH_REMOVED:
        case CORRAL_EVENT_PERSISTENT_WATCH_REMOVED:
            break;
    }
    return false;
}

/* Adds the recursive watches on the ancestors of path to round. Skips ancestors
 * longer than the longest recursively watched path, to bound the work for a
 * path supplied by the server. */
static void add_ancestor_watchers(const struct watches *watches,
                                  struct slice path,
                                  struct notification_list *round)
{
    for (size_t at = 0; at < path.len && at <= watches->recursive_len_max;
         at++) {
        const struct watched_path *above;

        if (path.ptr[at] != '/' || path.len == 1) {
            continue;
        }
        above =
            find_watched_path(watches, slice_make(path.ptr, at == 0 ? 1 : at));
        if (above == NULL) {
            continue;
        }
        LIST_EACH (&above->watchers, link, after) {
            struct watcher *watcher = LIST_ENTRY(link, struct watcher, link);

            if (watcher->table == WATCH_RECURSIVE) {
                add_notification(round, watcher);
            }
        }
    }
}

static int compare_by_set_order(const void *left, const void *right)
{
    const struct notification *a = left, *b = right;

    return a->watcher->order < b->watcher->order ? -1 : 1;
}

/* Orders notifications so that those with the same callback and argument are
 * adjacent. Only the first of such duplicates is called. One-shot watchers sort
 * first, because unlike persistent ones, they cannot be removed during the
 * dispatch. */
static int compare_by_watcher(const void *left, const void *right)
{
    const struct notification *a = left, *b = right;
    uintptr_t fn_a = (uintptr_t)a->watcher->watch.fn;
    uintptr_t fn_b = (uintptr_t)b->watcher->watch.fn;
    uintptr_t arg_a = (uintptr_t)a->watcher->watch.arg;
    uintptr_t arg_b = (uintptr_t)b->watcher->watch.arg;

    if (fn_a != fn_b) {
        return fn_a < fn_b ? -1 : 1;
    }
    if (arg_a != arg_b) {
        return arg_a < arg_b ? -1 : 1;
    }
    if (a->removed != b->removed) {
        return a->removed < b->removed ? -1 : 1;
    }
    if (a->one_shot != b->one_shot) {
        return a->one_shot ? -1 : 1;
    }
    return compare_by_set_order(left, right);
}

/* Marks duplicate notifications, and sorts the notifications in the order in
 * which their watches were set. */
static void mark_duplicates(struct notification_list *round)
{
    if (round->count < 2) {
        return;
    }
    qsort(round->items, round->count, sizeof(*round->items),
          compare_by_watcher);
    for (size_t i = 1; i < round->count; i++) {
        const struct notification *before = &round->items[i - 1];
        struct notification *notification = &round->items[i];

        notification->duplicate = notification->removed == before->removed &&
                                  same_watcher(&notification->watcher->watch,
                                               &before->watcher->watch);
    }
    qsort(round->items, round->count, sizeof(*round->items),
          compare_by_set_order);
}

void watches_notify(struct watches *watches, struct slice path,
                    const struct corral_event *event)
{
    struct watched_path *at = find_watched_path(watches, path);
    struct notification_list round = {.items = NULL};

    if (at != NULL) {
        LIST_EACH (&at->watchers, link, after) {
            struct watcher *watcher = LIST_ENTRY(link, struct watcher, link);

            if (table_matches_event(watcher->table, event->type)) {
                add_notification(&round, watcher);
            }
        }
    }
    if (watches->recursive_count > 0 &&
        table_matches_event(WATCH_RECURSIVE, event->type)) {
        add_ancestor_watchers(watches, path, &round);
    }
    mark_duplicates(&round);
    for (size_t i = 0; i < round.count; i++) {
        if (round.items[i].one_shot) {
            unlink_watcher(watches, round.items[i].watcher);
        }
    }
    for (size_t i = 0; i < round.count; i++) {
        const struct notification *notification = &round.items[i];
        struct watcher *watcher = notification->watcher;

        if (!notification->duplicate &&
            (notification->one_shot || watcher->at != NULL)) {
            watcher->watch.fn(watcher->watch.arg, event);
        }
        unref_watcher(watcher);
    }
    mem_free(round.items);
}

void watches_notify_session(struct watches *watches,
                            const struct corral_event *event)
{
    struct notification_list round = {.items = NULL};

    if (watches->session_count == 0) {
        return;
    }
    for (struct map_link *entry = map_first(&watches->paths); entry != NULL;
         entry = map_next(&watches->paths, entry)) {
        struct watched_path *at = MAP_ENTRY(entry, struct watched_path, link);

        LIST_EACH (&at->watchers, link, after) {
            struct watcher *watcher = LIST_ENTRY(link, struct watcher, link);

            if (watcher->watch.session_events) {
                add_notification(&round, watcher);
            }
        }
    }
    mark_duplicates(&round);
    for (size_t i = 0; i < round.count; i++) {
        struct watcher *watcher = round.items[i].watcher;

        if (!round.items[i].duplicate && watcher->at != NULL) {
            watcher->watch.fn(watcher->watch.arg, event);
        }
        unref_watcher(watcher);
    }
    mem_free(round.items);
}

/* Adds the path's watchers that receive gap events to round, and marks the
 * duplicates among them. */
static void add_gap_watchers(const struct watched_path *at, bool all,
                             struct notification_list *round)
{
    size_t first = round->count;

    LIST_EACH (&at->watchers, link, after) {
        struct watcher *watcher = LIST_ENTRY(link, struct watcher, link);

        if (all || watcher->table == WATCH_PERSISTENT ||
            watcher->table == WATCH_RECURSIVE) {
            add_notification(round, watcher);
        }
    }
    if (round->count > first) {
        mark_duplicates(&(struct notification_list){
            .items = round->items + first, .count = round->count - first});
    }
}

void watches_notify_gap(struct watches *watches, enum corral_state state,
                        size_t chroot_len, bool all)
{
    struct corral_event event = {
        .type = CORRAL_EVENT_GAP, .state = state, .zxid = -1};
    struct notification_list round = {.items = NULL};
    struct buf path = {0};

    for (struct map_link *entry = map_first(&watches->paths); entry != NULL;
         entry = map_next(&watches->paths, entry)) {
        add_gap_watchers(MAP_ENTRY(entry, struct watched_path, link), all,
                         &round);
    }
    for (size_t i = 0; i < round.count; i++) {
        struct watcher *watcher = round.items[i].watcher;
        const struct watched_path *at = watcher->at;

        if (!round.items[i].duplicate && at != NULL) {
            buf_clear(&path);
            buf_append(&path,
                       slice_after(slice_make(at->text, at->len), chroot_len));
            event.path = path.len == 0 ? "/" : buf_text(&path);
            watcher->watch.fn(watcher->watch.arg, &event);
        }
        unref_watcher(watcher);
    }
    buf_deinit(&path);
    mem_free(round.items);
}

bool watches_table_matches_kind(enum watch_table table, int kind)
{
    switch (kind) {
        case CORRAL_WATCHES_CHILD:
            return table == WATCH_CHILD;
        case CORRAL_WATCHES_DATA:
            return table == WATCH_DATA || table == WATCH_EXISTS;
        case CORRAL_WATCHES_ANY:
            return true;
        case CORRAL_WATCHES_PERSISTENT:
            return table == WATCH_PERSISTENT;
        case CORRAL_WATCHES_RECURSIVE:
            return table == WATCH_RECURSIVE;
        default: /* the application passed an invalid value */
            return false;
    }
}

static bool matches_removal_request(const struct watcher *watcher, int kind,
                                    const struct corral_watch *watch)
{
    return watches_table_matches_kind(watcher->table, kind) &&
           (watch == NULL || same_watcher(&watcher->watch, watch));
}

/* Returns true if path has a watch of the given kind that a removal would
 * remove (if taken is true) or would keep (if taken is false). */
static bool has_matching_watch(const struct watches *watches, struct slice path,
                               int kind, const struct corral_watch *watch,
                               bool taken)
{
    const struct watched_path *at = find_watched_path(watches, path);

    if (at != NULL) {
        LIST_EACH (&at->watchers, link, after) {
            const struct watcher *watcher =
                LIST_ENTRY(link, struct watcher, link);

            if (watches_table_matches_kind(watcher->table, kind) &&
                matches_removal_request(watcher, kind, watch) == taken) {
                return true;
            }
        }
    }
    return false;
}

bool watches_has_matching(const struct watches *watches, struct slice path,
                          int kind, const struct corral_watch *watch)
{
    return has_matching_watch(watches, path, kind, watch, true);
}

bool watches_others_remain(const struct watches *watches, struct slice path,
                           int kind, const struct corral_watch *watch)
{
    return has_matching_watch(watches, path, kind, watch, false);
}

bool watches_table_reports_children(enum watch_table table)
{
    return table_matches_event(table, CORRAL_EVENT_CHILDREN);
}

bool watches_report_children(const struct watches *watches, struct slice path,
                             corral_event_fn *ignored)
{
    const struct watched_path *at = find_watched_path(watches, path);

    if (at != NULL) {
        LIST_EACH (&at->watchers, link, after) {
            const struct watcher *watcher =
                LIST_ENTRY(link, struct watcher, link);

            if (watches_table_reports_children(watcher->table) &&
                watcher->watch.fn != ignored) {
                return true;
            }
        }
    }
    return false;
}

static enum corral_event_type removal_event_type(enum watch_table table)
{
    switch (table) {
        case WATCH_DATA:
        case WATCH_EXISTS:
            return CORRAL_EVENT_DATA_WATCH_REMOVED;
        case WATCH_CHILD:
            return CORRAL_EVENT_CHILD_WATCH_REMOVED;
        case WATCH_PERSISTENT:
        case WATCH_RECURSIVE:
            return CORRAL_EVENT_PERSISTENT_WATCH_REMOVED;
        case WATCH_TABLES:
            break;
    }
    UNREACHABLE();
}

void watches_remove(struct watches *watches, struct slice path, int kind,
                    const struct corral_watch *watch, enum corral_state state,
                    const char *event_path)
{
    struct watched_path *at = find_watched_path(watches, path);
    struct notification_list round = {.items = NULL};

    if (at == NULL) {
        return;
    }
    LIST_EACH (&at->watchers, link, after) {
        struct watcher *watcher = LIST_ENTRY(link, struct watcher, link);

        if (matches_removal_request(watcher, kind, watch)) {
            add_notification(&round, watcher);
            round.items[round.count - 1].removed =
                removal_event_type(watcher->table);
        }
    }
    mark_duplicates(&round);
    for (size_t i = 0; i < round.count; i++) {
        /* Unlinking the path's last watcher also frees the path's entry. */
        unlink_watcher(watches, round.items[i].watcher);
    }
    for (size_t i = 0; i < round.count; i++) {
        struct watcher *watcher = round.items[i].watcher;
        struct corral_event event = {.type = round.items[i].removed,
                                     .state = state,
                                     .path = event_path,
                                     .zxid = -1};

        if (!round.items[i].duplicate) {
            watcher->watch.fn(watcher->watch.arg, &event);
        }
        unref_watcher(watcher);
    }
    mem_free(round.items);
}

static void add_path_to_chunk(struct chunk *chunk, enum watch_table table,
                              struct slice path)
{
    size_t *count = &chunk->counts[table];

    chunk->paths[table] =
        mem_grow(chunk->paths[table], &chunk->capacities[table], *count + 1,
                 sizeof(struct slice));
    chunk->paths[table][(*count)++] = path;
    chunk->bytes += path.len + 4;
}

/* Encodes the chunk as one setWatches frame and resets the chunk. Empty path
 * lists need a non-NULL pointer to be encoded as empty rather than null. */
static void encode_set_watches_chunk(struct chunk *chunk, int64_t relative_zxid,
                                     struct buf *out)
{
    static const struct slice none;
    const struct slice *paths[WATCH_TABLES];
    size_t *counts = chunk->counts;
    struct client_request request = {.xid = ZK_XID_SET_WATCHES};

    for (int i = 0; i < WATCH_TABLES; i++) {
        paths[i] = counts[i] == 0 ? &none : chunk->paths[i];
    }
    request.op = counts[WATCH_PERSISTENT] + counts[WATCH_RECURSIVE] == 0
                     ? ZK_OP_SET_WATCHES
                     : ZK_OP_SET_WATCHES2;
    request.set_watches = (struct zk_set_watches2_request){
        .relative_zxid = (uint64_t)relative_zxid,
        .data = paths[WATCH_DATA],
        .data_count = counts[WATCH_DATA],
        .exist = paths[WATCH_EXISTS],
        .exist_count = counts[WATCH_EXISTS],
        .child = paths[WATCH_CHILD],
        .child_count = counts[WATCH_CHILD],
        .persistent = paths[WATCH_PERSISTENT],
        .persistent_count = counts[WATCH_PERSISTENT],
        .recursive = paths[WATCH_RECURSIVE],
        .recursive_count = counts[WATCH_RECURSIVE],
    };
    client_request_encode(&request, out);
    memset(chunk->counts, 0, sizeof(chunk->counts));
    chunk->bytes = 0;
}

size_t watches_encode_set_watches(const struct watches *watches,
                                  int64_t relative_zxid, size_t bytes_max,
                                  struct buf *out)
{
    struct chunk chunk = {.bytes = 0};
    size_t frames = 0;

    for (struct map_link *entry = map_first(&watches->paths); entry != NULL;
         entry = map_next(&watches->paths, entry)) {
        const struct watched_path *at =
            MAP_ENTRY(entry, struct watched_path, link);
        struct slice path = slice_make(at->text, at->len);
        bool tables[WATCH_TABLES] = {false};

        LIST_EACH (&at->watchers, link, after) {
            tables[LIST_ENTRY(link, struct watcher, link)->table] = true;
        }
        for (int i = 0; i < WATCH_TABLES; i++) {
            if (!tables[i]) {
                continue;
            }
            if (chunk.bytes > 0 && chunk.bytes + path.len + 4 > bytes_max) {
                encode_set_watches_chunk(&chunk, relative_zxid, out);
                frames++;
            }
            add_path_to_chunk(&chunk, (enum watch_table)i, path);
        }
    }
    if (chunk.bytes > 0) {
        encode_set_watches_chunk(&chunk, relative_zxid, out);
        frames++;
    }
    for (int i = 0; i < WATCH_TABLES; i++) {
        mem_free(chunk.paths[i]);
    }
    return frames;
}

size_t watches_count(const struct watches *watches)
{
    return watches->count;
}

bool watches_has_persistent(const struct watches *watches)
{
    return watches->persistent_count > 0;
}
