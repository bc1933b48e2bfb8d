/* Keeps a client's table of watches, and carries the watches over to the next
 * connection. */
#include <string.h>

#include "base/mem.h"
#include "tests/sim/client_internal.h"

size_t watches_find(const struct watches *watches, struct slice path)
{
    for (size_t i = 0; i < watches->count; i++) {
        if (slice_equal(watches->items[i].path, path)) {
            return i;
        }
    }
    return SIZE_MAX;
}

struct watch *watches_add(struct watches *watches, struct slice path)
{
    size_t index = watches_find(watches, path);

    if (index == SIZE_MAX) {
        void *copy = memcpy(mem_alloc(path.len + 1), path.ptr, path.len);

        watches->items = mem_grow(watches->items, &watches->capacity,
                                  watches->count + 1, sizeof(*watches->items));
        index = watches->count++;
        watches->items[index] =
            (struct watch){.path = slice_make(copy, path.len)};
    }
    return &watches->items[index];
}

static void free_path(struct watch *watch)
{
    mem_free((void *)(uintptr_t)watch->path.ptr);
}

void watches_drop_unused(struct watches *watches)
{
    for (size_t i = watches->count; i-- > 0;) {
        struct watch *watch = &watches->items[i];

        if ((watch->set | watch->possible | watch->owed | watch->saved) == 0) {
            free_path(watch);
            *watch = watches->items[--watches->count];
        }
    }
}

void watches_clear(struct watches *watches)
{
    while (watches->count > 0) {
        free_path(&watches->items[--watches->count]);
    }
    watches->due_count = watches->late_count = 0;
}

void watches_deinit(struct watches *watches)
{
    watches_clear(watches);
    mem_free(watches->items);
    mem_free(watches->due);
    mem_free(watches->late);
}

unsigned watches_triggered_by(enum zk_event_type type)
{
    if (type == ZK_EVENT_CHILDREN_CHANGED) {
        return WATCH_BIT_CHILD | WATCH_BIT_PERSISTENT;
    }
    return WATCH_BIT_DATA | WATCH_BIT_PERSISTENT | WATCH_BIT_RECURSIVE |
           (type == ZK_EVENT_DELETED ? WATCH_BIT_CHILD : 0U);
}

void watches_save(struct clients *clients, struct client *client)
{
    struct watches *watches = &client->watches;

    /* A client keeps a one-shot watch until it has received the event. */
    for (size_t i = 0; i < watches->due_count; i++) {
        const struct due_event *due = &watches->due[i];

        if (due->fired != 0 && !due->received) {
            watches->items[due->watch].set |= due->fired;
        }
    }
    for (size_t i = 0; i < watches->late_count; i++) {
        const struct late_event *late = &watches->late[i];

        watches->items[late->watch].saved &=
            ~(watches_triggered_by(late->type) & ONE_SHOT_WATCHES);
    }
    for (size_t i = 0; i < watches->count; i++) {
        struct watch *watch = &watches->items[i];

        if (watch->set != 0) {
            watch->saved = watch->set;
            watch->since =
                client->zxid > client->passed ? client->zxid : client->passed;
            watch->absent =
                !model_at(clients->model, watch->path, watches->complete)
                     ->exists;
        }
        watch->set = watch->possible = watch->owed = 0;
    }
    watches->due_count = watches->late_count = 0;
    watches->current = watches->complete = watches->read_zxid = 0;
    watches->unpredictable = 0;
    watches->read_ids_count = 1;
    watches->started = false;
    watches_drop_unused(watches);
}

/* Lists the paths that have a saved watch of one kind. For data watches,
 * `absent` selects the missing or the existing znodes. */
static const struct slice *list_saved(const struct watches *watches,
                                      enum watch_bit kind, bool absent,
                                      struct arena *arena, size_t *count)
{
    struct slice *paths = ARENA_NEW(arena, struct slice, watches->count);

    for (size_t i = 0; i < watches->count; i++) {
        const struct watch *watch = &watches->items[i];

        if ((watch->saved & kind) != 0 &&
            (kind != WATCH_BIT_DATA || watch->absent == absent)) {
            paths[(*count)++] = arena_copy(arena, watch->path);
        }
    }
    return paths;
}

void watches_restore(struct clients *clients, struct client *client)
{
    const struct watches *watches = &client->watches;
    struct client_request request = {
        .xid = ZK_XID_SET_WATCHES,
        .set_watches = {.relative_zxid = client->zxid_process}};
    struct zk_set_watches2_request *set = &request.set_watches;
    struct arena *arena;

    if (watches->count == 0) {
        return;
    }
    arena = send_begin(client);
    set->data =
        list_saved(watches, WATCH_BIT_DATA, false, arena, &set->data_count);
    set->exist =
        list_saved(watches, WATCH_BIT_DATA, true, arena, &set->exist_count);
    set->child =
        list_saved(watches, WATCH_BIT_CHILD, false, arena, &set->child_count);
    set->persistent = list_saved(watches, WATCH_BIT_PERSISTENT, false, arena,
                                 &set->persistent_count);
    set->recursive = list_saved(watches, WATCH_BIT_RECURSIVE, false, arena,
                                &set->recursive_count);
    request.op = set->persistent_count + set->recursive_count > 0 ||
                         client_draw(client, 2)
                     ? ZK_OP_SET_WATCHES2
                     : ZK_OP_SET_WATCHES;
    (void)send_request(clients, client, &request);
}
