/* Tests the removal of watches, and their restoration on a new connection. */
#include <criterion/criterion.h>

#include <stdio.h>

#include "base/arena.h"
#include "client-lib/watches.h"
#include "proto/client.h"

#define TOLD_MAX 64

static struct {
    char name;
    enum corral_event_type type;
} events[TOLD_MAX];
static size_t events_count, released_count;

static void told(void *arg, const struct corral_event *event)
{
    cr_assert_lt(events_count, TOLD_MAX);
    cr_assert_eq(event->state, CORRAL_STATE_CONNECTED);
    cr_assert_str_eq(event->path, "/seen");
    events[events_count].name = *(const char *)arg;
    events[events_count++].type = event->type;
}

static void released(void *arg)
{
    (void)arg;
    released_count++;
}

static char a[] = "a", b[] = "b";

static struct corral_watch watch(char *name)
{
    return (struct corral_watch){.fn = told, .arg = name, .release = released};
}

static void add(struct watches *watches, enum watch_table table,
                const char *path, char *name)
{
    struct corral_watch one = watch(name);

    watches_add(watches, table, slice_from_text(path), &one);
}

/* Creates watcher b in every table for /n, and watcher a in DATA and
 * RECURSIVE. */
static struct watches *made(void)
{
    struct watches *watches = watches_create(1);

    events_count = 0;
    released_count = 0;
    for (int table = 0; table < WATCH_TABLES; table++) {
        add(watches, (enum watch_table)table, "/n", b);
    }
    add(watches, WATCH_DATA, "/n", a);
    add(watches, WATCH_RECURSIVE, "/n", a);
    return watches;
}

static bool has(struct watches *watches, int kind, char *name)
{
    struct corral_watch one = watch(name);

    return watches_has_matching(watches, slice_from_text("/n"), kind,
                                name == NULL ? NULL : &one);
}

static bool leaves(struct watches *watches, int kind, char *name)
{
    struct corral_watch one = watch(name);

    return watches_others_remain(watches, slice_from_text("/n"), kind,
                                 name == NULL ? NULL : &one);
}

static void take(struct watches *watches, int kind, char *name)
{
    struct corral_watch one = watch(name);

    watches_remove(watches, slice_from_text("/n"), kind,
                   name == NULL ? NULL : &one, CORRAL_STATE_CONNECTED, "/seen");
}

Test(watches_remove, watch_lookup_matches_on_kind_path_and_watcher)
{
    struct watches *watches = made();

    cr_assert(has(watches, CORRAL_WATCHES_CHILD, b));
    cr_assert_not(has(watches, CORRAL_WATCHES_CHILD, a));
    cr_assert(has(watches, CORRAL_WATCHES_DATA, a));
    cr_assert(has(watches, CORRAL_WATCHES_ANY, a));
    cr_assert_not(has(watches, CORRAL_WATCHES_PERSISTENT, a));
    cr_assert(has(watches, CORRAL_WATCHES_PERSISTENT, NULL));
    cr_assert(has(watches, CORRAL_WATCHES_RECURSIVE, a));
    cr_assert_not(has(watches, 99, NULL));
    cr_assert_not(watches_has_matching(watches, slice_from_text("/m"),
                                       CORRAL_WATCHES_ANY, NULL));
    watches_destroy(watches);
}

Test(watches_remove, table_reports_whether_a_removal_would_leave_other_watches)
{
    struct watches *watches = made();

    cr_assert(leaves(watches, CORRAL_WATCHES_DATA, a));
    cr_assert_not(leaves(watches, CORRAL_WATCHES_DATA, NULL));
    cr_assert_not(leaves(watches, CORRAL_WATCHES_CHILD, b));
    cr_assert(leaves(watches, CORRAL_WATCHES_CHILD, a));
    cr_assert(leaves(watches, CORRAL_WATCHES_RECURSIVE, b));
    cr_assert(leaves(watches, CORRAL_WATCHES_ANY, b));
    cr_assert_not(leaves(watches, CORRAL_WATCHES_ANY, NULL));
    cr_assert_not(watches_others_remain(watches, slice_from_text("/m"),
                                        CORRAL_WATCHES_ANY, NULL));
    watches_destroy(watches);
}

Test(watches_remove, removes_only_the_given_watch_and_kind)
{
    struct watches *watches = made();

    take(watches, CORRAL_WATCHES_CHILD, b);
    cr_assert_eq(events_count, 1);
    cr_assert_eq(events[0].name, 'b');
    cr_assert_eq(events[0].type, CORRAL_EVENT_CHILD_WATCH_REMOVED);
    cr_assert_eq(released_count, 1);
    cr_assert_eq(watches_count(watches), 6);
    cr_assert_not(has(watches, CORRAL_WATCHES_CHILD, NULL));
    watches_destroy(watches);
    cr_assert_eq(released_count, 7);
    cr_assert_eq(events_count, 1);
}

Test(watches_remove, removing_data_watches_includes_exists_watches)
{
    struct watches *watches = made();

    take(watches, CORRAL_WATCHES_DATA, NULL);
    cr_assert_eq(events_count, 2); /* b once for both tables, and a */
    cr_assert_eq(events[0].name, 'b');
    cr_assert_eq(events[0].type, CORRAL_EVENT_DATA_WATCH_REMOVED);
    cr_assert_eq(events[1].name, 'a');
    cr_assert_eq(released_count, 3);
    watches_destroy(watches);
}

Test(watches_remove,
     removal_with_watcher_type_any_removes_all_watches_of_the_path)
{
    struct watches *watches = made();

    add(watches, WATCH_DATA, "/m", a);
    take(watches, CORRAL_WATCHES_ANY, NULL);
    cr_assert_eq(events_count, 5);
    cr_assert_eq(events[0].type, CORRAL_EVENT_DATA_WATCH_REMOVED);
    cr_assert_eq(events[1].type, CORRAL_EVENT_CHILD_WATCH_REMOVED);
    cr_assert_eq(events[2].type, CORRAL_EVENT_PERSISTENT_WATCH_REMOVED);
    cr_assert_eq(events[2].name, 'b');
    cr_assert_eq(events[3].type, CORRAL_EVENT_DATA_WATCH_REMOVED);
    cr_assert_eq(events[3].name, 'a');
    cr_assert_eq(events[4].type, CORRAL_EVENT_PERSISTENT_WATCH_REMOVED);
    cr_assert_eq(released_count, 7);
    cr_assert_eq(watches_count(watches), 1);
    watches_destroy(watches);
}

Test(watches_remove, removing_a_missing_watch_has_no_effect)
{
    struct watches *watches = made();

    watches_remove(watches, slice_from_text("/m"), CORRAL_WATCHES_ANY, NULL,
                   CORRAL_STATE_CONNECTED, "/seen");
    take(watches, CORRAL_WATCHES_CHILD, a);
    take(watches, 0, NULL);
    cr_assert_eq(events_count, 0);
    cr_assert_eq(watches_count(watches), 7);
    watches_destroy(watches);
}

Test(watches_remove, drop_all_releases_watches_without_events)
{
    struct watches *watches = made();

    watches_drop_all(watches);
    cr_assert_eq(events_count, 0);
    cr_assert_eq(released_count, 7);
    cr_assert_eq(watches_count(watches), 0);
    add(watches, WATCH_DATA, "/n", a);
    cr_assert(has(watches, CORRAL_WATCHES_DATA, a));
    watches_destroy(watches);
    cr_assert_eq(released_count, 8);
}

/* ---- setting them again -------------------------------------------------- */

struct pieces {
    struct buf bytes;
    size_t at;
    struct arena *arena;
};

static void pieces_finish(struct pieces *pieces)
{
    arena_destroy(pieces->arena);
    buf_deinit(&pieces->bytes);
}

static size_t encoded(const struct watches *watches, size_t bytes_max,
                      struct pieces *pieces)
{
    *pieces = (struct pieces){.arena = arena_create(1024)};
    return watches_encode_set_watches(watches, 77, bytes_max, &pieces->bytes);
}

/* Decodes the next frame. Returns its length without the 4-byte prefix. */
static size_t piece(struct pieces *pieces, struct client_request *request)
{
    const uint8_t *at = pieces->bytes.data + pieces->at;
    size_t len;

    cr_assert_geq(pieces->bytes.len - pieces->at, 4);
    len =
        (size_t)at[0] << 24 | (size_t)at[1] << 16 | (size_t)at[2] << 8 | at[3];
    cr_assert_leq(len, pieces->bytes.len - pieces->at - 4);
    cr_assert_eq(
        client_request_decode(slice_make(at + 4, len), pieces->arena, request),
        0);
    cr_assert_eq(request->xid, ZK_XID_SET_WATCHES);
    cr_assert_eq(request->set_watches.relative_zxid, 77);
    pieces->at += 4 + len;
    return len;
}

Test(watches_set, no_request_is_encoded_without_watches)
{
    struct watches *watches = watches_create(1);
    struct pieces pieces;

    cr_assert_eq(encoded(watches, 1000, &pieces), 0);
    cr_assert_eq(pieces.bytes.len, 0);
    pieces_finish(&pieces);
    watches_destroy(watches);
}

Test(watches_set, each_path_is_listed_under_its_kind_of_watch)
{
    struct watches *watches = made();
    struct pieces pieces;
    struct client_request request;

    add(watches, WATCH_CHILD, "/m", a);
    cr_assert_eq(encoded(watches, 1000, &pieces), 1);
    (void)piece(&pieces, &request);
    cr_assert_eq(pieces.at, pieces.bytes.len);
    cr_assert_eq(request.op, ZK_OP_SET_WATCHES2);
    cr_assert_eq(request.set_watches.data_count, 1);
    cr_assert_eq(request.set_watches.exist_count, 1);
    cr_assert_eq(request.set_watches.child_count, 2);
    cr_assert_eq(request.set_watches.persistent_count, 1);
    cr_assert_eq(request.set_watches.recursive_count, 1);
    cr_assert(slice_equal_text(request.set_watches.child[0], "/n"));
    cr_assert(slice_equal_text(request.set_watches.child[1], "/m"));
    pieces_finish(&pieces);
    watches_destroy(watches);
}

/* Servers before 3.6 do not support setWatches2. */
Test(watches_set, set_watches2_is_not_used_without_persistent_watches)
{
    struct watches *watches = watches_create(1);
    struct pieces pieces;
    struct client_request request;

    add(watches, WATCH_DATA, "/n", a);
    cr_assert_eq(encoded(watches, 1000, &pieces), 1);
    (void)piece(&pieces, &request);
    cr_assert_eq(request.op, ZK_OP_SET_WATCHES);
    cr_assert_eq(request.set_watches.data_count, 1);
    cr_assert_eq(request.set_watches.exist_count, 0);
    cr_assert_not_null(request.set_watches.exist);
    pieces_finish(&pieces);
    watches_destroy(watches);
}

Test(watches_set, requests_are_split_at_the_size_limit)
{
    enum { PATHS = 500, LIMIT = 300 };
    struct watches *watches = watches_create(1);
    struct pieces pieces;
    size_t frames, paths = 0;

    events_count = 0;
    for (int i = 0; i < PATHS; i++) {
        char path[32];

        (void)snprintf(path, sizeof(path), "/path-%04d", i);
        add(watches, (enum watch_table)(i % WATCH_TABLES), path, a);
    }
    frames = encoded(watches, LIMIT, &pieces);
    cr_assert_geq(frames, PATHS * 14 / LIMIT);
    cr_assert_leq(frames, PATHS * 14 / LIMIT + 4);
    for (size_t i = 0; i < frames; i++) {
        struct client_request request;
        const struct zk_set_watches2_request *set = &request.set_watches;

        /* The limit excludes the header, the zxid and five counts. */
        cr_assert_leq(piece(&pieces, &request), LIMIT + 8 + 8 + 5 * 4);
        paths += set->data_count + set->exist_count + set->child_count +
                 set->persistent_count + set->recursive_count;
    }
    cr_assert_eq(pieces.at, pieces.bytes.len);
    cr_assert_eq(paths, PATHS);
    pieces_finish(&pieces);
    watches_destroy(watches);
}

Test(watches_set, oversized_path_is_sent_in_its_own_request)
{
    struct watches *watches = watches_create(1);
    struct pieces pieces;
    struct client_request request;

    add(watches, WATCH_DATA, "/a", a);
    add(watches, WATCH_DATA, "/a-long-one-that-is-over-the-limit", a);
    add(watches, WATCH_DATA, "/b", a);
    cr_assert_eq(encoded(watches, 10, &pieces), 3);
    (void)piece(&pieces, &request);
    cr_assert(slice_equal_text(request.set_watches.data[0], "/a"));
    (void)piece(&pieces, &request);
    cr_assert_eq(request.set_watches.data_count, 1);
    (void)piece(&pieces, &request);
    cr_assert(slice_equal_text(request.set_watches.data[0], "/b"));
    pieces_finish(&pieces);
    watches_destroy(watches);
}

Test(watches_set, fired_watch_is_not_restored)
{
    struct watches *watches = watches_create(1);
    struct corral_event event = {.type = CORRAL_EVENT_DATA,
                                 .state = CORRAL_STATE_CONNECTED,
                                 .path = "/seen"};
    struct pieces pieces;
    struct client_request request;

    events_count = 0;
    add(watches, WATCH_DATA, "/a", a);
    add(watches, WATCH_DATA, "/b", a);
    watches_notify(watches, slice_from_text("/a"), &event);
    cr_assert_eq(encoded(watches, 1000, &pieces), 1);
    (void)piece(&pieces, &request);
    cr_assert_eq(request.set_watches.data_count, 1);
    cr_assert(slice_equal_text(request.set_watches.data[0], "/b"));
    pieces_finish(&pieces);
    watches_destroy(watches);
}
