/* Continues the prediction of watch events (checker_watches.c) on the next
 * connection of a client that resumes without a gap, from the very event at
 * which the previous connection ended.
 *
 * A client with persistent watches must receive exactly the events of an
 * uninterrupted connection. For other clients, the server may instead compare
 * each watched znode with its state at an unknown point in time. */
#include "base/mem.h"
#include "tests/sim/client_internal.h"

static bool has_same_ids(const struct client *client, uint64_t hash)
{
    return hash == auth_hash(client) &&
           client->watches.read_ids_count == client->ids.sent;
}

void watches_save_progress(struct client *client)
{
    const struct watches *watches = &client->watches;
    struct watch_progress *progress = &client->resume.progress;

    if (!watches->started) {
        return; /* The connection has not restored its watches. */
    }
    progress->next_txn = watches->next_txn;
    progress->complete = watches->complete;
    progress->current = watches->current;
    progress->ids = auth_hash(client);
    progress->predictable = has_same_ids(client, progress->ids) &&
                            watches->unpredictable != watches->current;
    progress->count = 0;
    for (size_t i = 0; i < watches->due_count; i++) {
        const struct due_event *due = &watches->due[i];

        if (!due->received) {
            progress->predictable &= !due->optional;
            progress->events =
                mem_grow(progress->events, &progress->capacity,
                         progress->count + 1, sizeof(*progress->events));
            progress->events[progress->count++] = due->event;
        }
    }
}

static bool creates_znode(const struct model_txn *txn, struct slice path)
{
    for (size_t i = 0; i < txn->events_count; i++) {
        if (txn->events[i].type == ZK_EVENT_CREATED &&
            slice_equal(txn->events[i].node->path, path)) {
            return true;
        }
    }
    return false;
}

/* Restores a one-shot watch. The server has handled setWatches in one of the
 * states from the client's position to the latest commit. */
static void restore_one_shot(const struct clients *clients,
                             struct client *client, struct watch *watch,
                             enum watch_bit kind, zxid_t seen)
{
    const struct watch_progress *progress = &client->resume.progress;
    struct model_view view =
        client_view(clients, client, progress->complete, client->ids.confirmed);
    size_t next = model_txns_upto(clients->model, view.zxid);
    bool absent = kind == WATCH_BIT_DATA && watch->absent, certain = true;

    for (;; next++) {
        const struct model_txn *txn = model_txn(clients->model, next);
        const struct model_state *state =
            model_state(model_lookup(&view, watch->path), view.zxid);
        int type = client->resume.exact
                       ? 0
                       : watches_missed_event(state, kind, absent, seen);

        if (type != 0 &&
            watches_take_late_event(&client->watches, (enum zk_event_type)type,
                                    watch->path)) {
            return;
        }
        /* A comparison misses a znode that has come and gone, and drops the
         * watch on a changed znode that the client may not read. */
        certain &=
            model_fences_allow(&view, watch->path, ZK_PERM_READ) &&
            (type == 0 || !state->exists ||
             (!absent && model_acl_allows(&view, state->acl, ZK_PERM_READ)));
        if (txn == NULL) {
            break;
        }
        /* A znode can also come and go within one multi. */
        certain &=
            client->resume.exact || !absent || !creates_znode(txn, watch->path);
        view.zxid = txn->zxid;
    }
    *(certain ? &watch->set : &watch->possible) |= kind;
}

/* The model cannot tell which events of the current transaction remain, so it
 * accepts any, and no longer relies on the watches that they may trigger. */
static void give_up_current_txn(const struct clients *clients,
                                struct watches *watches)
{
    const struct model_txn *txn =
        model_txn(clients->model, watches->next_txn - 1);

    watches->unpredictable = watches->current;
    for (size_t i = 0; i < txn->events_count; i++) {
        size_t index = watches_find(watches, txn->events[i].node->path);

        if (index != SIZE_MAX) {
            struct watch *watch = &watches->items[index];

            watch->possible |= watch->set & ONE_SHOT_WATCHES;
            watch->set &= ~ONE_SHOT_WATCHES;
        }
    }
}

void watches_on_restored(struct clients *clients, struct client *client,
                         const struct ask *ask)
{
    const struct watch_progress *progress = &client->resume.progress;
    zxid_t seen = ask->request.set_watches.relative_zxid;
    struct watches *watches = &client->watches;

    watches->started = true;
    watches->next_txn = progress->next_txn;
    watches->complete = progress->complete;
    watches->current = progress->current;
    watches->read_ids_count = client->ids.confirmed;
    for (size_t i = 0; i < watches->count; i++) {
        struct watch *watch = &watches->items[i];

        if ((watch->saved & WATCH_BIT_DATA) != 0) {
            restore_one_shot(clients, client, watch, WATCH_BIT_DATA, seen);
        }
        if ((watch->saved & WATCH_BIT_CHILD) != 0) {
            restore_one_shot(clients, client, watch, WATCH_BIT_CHILD, seen);
        }
        *(client->resume.exact ? &watch->set : &watch->possible) |=
            watch->saved & PERSISTENT_WATCHES;
        watch->saved = 0;
    }
    if (client->resume.exact) {
        sim_count(clients->sim, "persistent watches resumed without a gap");
    }
    if (watches->current == 0) {
        return;
    }
    if (!progress->predictable || !has_same_ids(client, progress->ids)) {
        give_up_current_txn(clients, watches);
        return;
    }
    for (size_t i = 0; i < progress->count; i++) {
        watches_trigger(clients, client, &progress->events[i]);
    }
}

void watches_on_result(struct clients *clients, struct client *client,
                       zxid_t zxid)
{
    if (client->watches.started && zxid > client->watches.complete) {
        watches_header(clients, client, zxid);
    }
}

void watches_on_replay_done(struct client *client)
{
    client->watches.read_ids_count = client->ids.confirmed;
    for (size_t i = 0; i < client->watches.count; i++) {
        struct watch *watch = &client->watches.items[i];

        watch->set |= watch->possible & PERSISTENT_WATCHES;
        watch->possible &= ~PERSISTENT_WATCHES;
    }
}
