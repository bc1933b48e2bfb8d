/* Predicts the watch events of each connection from the committed transactions.
 * Every event must arrive exactly once, in order, and before any reply that
 * shows the change. A client gets no event for a znode that it may not read.
 *
 * Events without a zxid report changes that a client missed between two
 * connections or that a subtree ACL withheld. They are checked at the next
 * reply to a read, when the server's zxid is known. */
#include "base/mem.h"
#include "proto/history.h"
#include "proto/path.h"
#include "tests/sim/client_internal.h"

#define ALL_KINDS (ONE_SHOT_WATCHES | PERSISTENT_WATCHES)

static void fail(struct clients *clients, const struct client *client,
                 const char *what, int32_t type, struct slice path, zxid_t zxid)
{
    sim_fail(clients->sim, "Watches: client %u %s: event %d at %.*s, 0x%llx",
             client->index, what, type, (int)path.len, path.ptr,
             (unsigned long long)zxid);
}

/* ---- The events of transactions */

enum visibility { HIDDEN, WITHHELD, VISIBLE };

static enum visibility visibility(const struct clients *clients,
                                  const struct client *client,
                                  const struct model_event *event,
                                  size_t ids_count)
{
    struct model_view view =
        client_view(clients, client, client->watches.current, ids_count);

    if (!model_acl_allows(&view, event->acl, ZK_PERM_READ)) {
        return HIDDEN;
    }
    return model_fences_allow(&view, event->node->path, ZK_PERM_READ)
               ? VISIBLE
               : WITHHELD;
}

/* Returns the kinds of watches on watch->path that report the event. */
static unsigned kinds_reporting(const struct watch *watch,
                                const struct model_event *event)
{
    struct slice path = event->node->path, top = watch->path;

    if (slice_equal(top, path)) {
        return watches_triggered_by(event->type);
    }
    return ((watch->set | watch->possible) & WATCH_BIT_RECURSIVE) != 0 &&
                   top.len > 0 &&
                   (slice_equal_text(top, "/") || path_is_within(path, top))
               ? watches_triggered_by(event->type) & WATCH_BIT_RECURSIVE
               : 0;
}

void watches_trigger(const struct clients *clients, struct client *client,
                     const struct model_event *event)
{
    struct watches *watches = &client->watches;
    struct due_event due = {.event = *event};
    unsigned set = 0, possible = 0;
    enum visibility least, most;

    for (size_t i = 0; i < watches->count; i++) {
        struct watch *watch = &watches->items[i];
        unsigned kinds = kinds_reporting(watch, event);

        set |= watch->set & kinds;
        possible |= watch->possible & kinds;
        if ((watch->set & kinds & ONE_SHOT_WATCHES) != 0) {
            due.watch = i;
            due.fired = watch->set & kinds & ONE_SHOT_WATCHES;
            watch->set &= ~due.fired;
        }
    }
    if ((set | possible) == 0) {
        return;
    }
    /* The transaction was applied at some point after the last read, and the
     * connection may have authenticated before or after that point. */
    least = visibility(clients, client, event, watches->read_ids_count);
    most = watches->read_ids_count == client->ids.confirmed
               ? least
               : visibility(clients, client, event, client->ids.confirmed);
    if (due.fired != 0 && least != most) {
        watches->items[due.watch].possible |= due.fired;
    } else if (due.fired != 0 && most == WITHHELD) {
        watches->items[due.watch].owed |= 1U << event->type;
    }
    if (most == VISIBLE) {
        due.optional = set == 0 || least != VISIBLE;
        watches->due = mem_grow(watches->due, &watches->due_capacity,
                                watches->due_count + 1, sizeof(due));
        watches->due[watches->due_count++] = due;
    }
}

/* Fails if one of the first `count` due events has not been received. */
static void require_due_events(struct clients *clients, struct client *client,
                               size_t count)
{
    const struct watches *watches = &client->watches;

    for (size_t i = 0; i < count; i++) {
        const struct due_event *due = &watches->due[i];

        if (!due->received && !due->optional) {
            fail(clients, client, "misses an event", (int32_t)due->event.type,
                 due->event.node->path, watches->current);
        }
    }
}

static void end_txn(struct clients *clients, struct client *client)
{
    struct watches *watches = &client->watches;

    require_due_events(clients, client, watches->due_count);
    watches->due_count = 0;
    watches->current = 0;
}

/* Examines the transactions up to zxid. The events of the last one may still
 * arrive. */
static void advance(struct clients *clients, struct client *client, zxid_t zxid)
{
    struct watches *watches = &client->watches;
    const struct model_txn *txn;

    if (watches->count == 0 || !watches->started) {
        /* The connection has no watch that earlier transactions can trigger. */
        watches->next_txn = model_txns_upto(clients->model, zxid);
        return;
    }
    while ((txn = model_txn(clients->model, watches->next_txn)) != NULL &&
           txn->zxid <= zxid) {
        end_txn(clients, client);
        watches->next_txn++;
        watches->complete = txn->zxid - 1;
        watches->current = txn->zxid;
        watches->unordered = txn->unordered;
        for (size_t i = 0; i < txn->events_count; i++) {
            watches_trigger(clients, client, &txn->events[i]);
        }
    }
}

void watches_header(struct clients *clients, struct client *client, zxid_t zxid)
{
    advance(clients, client, zxid);
    end_txn(clients, client);
    client->watches.complete = zxid;
    client->watches.started = true;
}

/* Marks a due event as received. Returns false if there is no such event. */
static bool receive(struct clients *clients, struct client *client,
                    const struct zk_watcher_event *event)
{
    struct watches *watches = &client->watches;
    struct due_event *found = NULL;

    for (size_t i = 0; i < watches->due_count; i++) {
        struct due_event *due = &watches->due[i];

        if (due->received || (int32_t)due->event.type != event->type ||
            !slice_equal(due->event.node->path, event->path)) {
            continue;
        }
        if (found == NULL) {
            found = due;
        } else if (found->optional && !due->optional) {
            /* The event may have been this one instead of the optional one. */
            found->optional = false;
            due->optional = true;
        }
    }
    if (found == NULL) {
        return false;
    }
    found->received = true;
    if (!watches->unordered) {
        require_due_events(clients, client, (size_t)(found - watches->due));
    }
    return true;
}

/* Keeps an event without a zxid until the next reply to a read. Returns false
 * if the server has no reason to send such an event. */
static bool keep_late_event(const struct clients *clients,
                            struct client *client,
                            const struct zk_watcher_event *event)
{
    struct watches *watches = &client->watches;
    enum zk_op op = ask_at(client, 0)->request.op;
    size_t index;

    if (event->type < ZK_EVENT_CREATED ||
        event->type > ZK_EVENT_CHILDREN_CHANGED ||
        (model_fences(clients->model) == NULL &&
         (client->asks_count == 0 ||
          (op != ZK_OP_SET_WATCHES && op != ZK_OP_SET_WATCHES2)))) {
        return false;
    }
    (void)watches_add(watches, event->path);
    index = watches_find(watches, event->path);
    watches->late = mem_grow(watches->late, &watches->late_capacity,
                             watches->late_count + 1, sizeof(*watches->late));
    watches->late[watches->late_count++] =
        (struct late_event){(enum zk_event_type)event->type, index};
    return true;
}

void watches_event(struct clients *clients, struct client *client, zxid_t zxid,
                   const struct zk_watcher_event *event)
{
    bool expected;

    if (zxid == UINT64_MAX) {
        expected = keep_late_event(clients, client, event);
    } else {
        advance(clients, client, zxid);
        expected = zxid == client->watches.current &&
                   (zxid == client->watches.unpredictable ||
                    receive(clients, client, event));
        client->passed = zxid > client->passed ? zxid : client->passed;
    }
    if (!expected) {
        fail(clients, client, "gets an unexpected event", event->type,
             event->path, zxid);
    }
}

/* ---- Events without a zxid */

bool watches_take_late_event(struct watches *watches, enum zk_event_type type,
                             struct slice path)
{
    for (size_t i = 0; i < watches->late_count; i++) {
        struct late_event *late = &watches->late[i];

        if (late->type == type &&
            slice_equal(watches->items[late->watch].path, path)) {
            *late = watches->late[--watches->late_count];
            return true;
        }
    }
    return false;
}

/* Checks the events that subtree ACLs have withheld. The server must send them
 * before the first read that the subtree ACLs allow, and not earlier. */
static void check_withheld(struct clients *clients, struct client *client,
                           const struct ask *ask, const struct model_view *view)
{
    struct watches *watches = &client->watches;
    bool fences_changed =
        model_state(model_fences(view->model), view->zxid)->zxid >
        watches->read_zxid;
    struct model_view sent = *view;

    for (; watches->late_count > 0; watches->late_count--) {
        const struct late_event *late = &watches->late[watches->late_count - 1];
        struct watch *watch = &watches->items[late->watch];

        if (((watch->owed >> late->type & 1) == 0 &&
             (watch->possible & watches_triggered_by(late->type)) == 0) ||
            (!fences_changed &&
             !model_fences_allow(view, watch->path, ZK_PERM_READ))) {
            fail(clients, client, "gets an unexpected event without a zxid",
                 (int32_t)late->type, watch->path, view->zxid);
        }
        watch->owed &= ~(1U << late->type);
    }
    sent.ids_count = ask->ids_count;
    for (size_t i = 0; i < watches->count; i++) {
        const struct watch *watch = &watches->items[i];

        if (watch->owed != 0 &&
            model_fences_allow(&sent, watch->path, ZK_PERM_READ)) {
            fail(clients, client, "misses a withheld event",
                 __builtin_ctz(watch->owed), watch->path, view->zxid);
        }
    }
}

int watches_missed_event(const struct model_state *state, enum watch_bit kind,
                         bool absent, zxid_t seen)
{
    if (absent) {
        return state->exists ? ZK_EVENT_CREATED : 0;
    }
    if (!state->exists) {
        return ZK_EVENT_DELETED;
    }
    if (kind == WATCH_BIT_DATA) {
        return state->mzxid > seen ? ZK_EVENT_DATA_CHANGED : 0;
    }
    return state->pzxid > seen ? ZK_EVENT_CHILDREN_CHANGED : 0;
}

/* One list of a setWatches request. */
struct watch_list {
    const struct slice *paths;
    size_t count;
    enum watch_bit kind;
    bool absent;
};

static void set_one_shot(struct clients *clients, struct client *client,
                         const struct ask *ask, const struct model_view *view,
                         const struct watch_list *list, struct slice path)
{
    const struct model_state *state =
        model_state(model_lookup(view, path), view->zxid);
    struct watch *watch = watches_add(&client->watches, path);
    int type = watches_missed_event(state, list->kind, list->absent,
                                    ask->request.set_watches.relative_zxid);

    if (!model_fences_allow(view, path, ZK_PERM_READ)) {
        watch->possible |= list->kind;
    } else if (type == 0) {
        watch->set |= list->kind;
        /* The zxid in the request came from a header, which must not have been
         * ahead of the events. The empty path never gets an event. */
        type =
            watches_missed_event(state, list->kind, list->absent, watch->since);
        if (type != 0 && (watch->saved & list->kind) != 0 && path.len > 0) {
            fail(clients, client, "has lost an event between connections", type,
                 path, watch->since);
        }
    } else if ((!state->exists ||
                model_acl_allows(view, state->acl, ZK_PERM_READ)) &&
               !watches_take_late_event(&client->watches,
                                        (enum zk_event_type)type, path)) {
        fail(clients, client, "misses an event for setWatches", type, path,
             view->zxid);
    }
}

/* ---- Requests. Each function returns the expected error code. */

static enum zk_code set_watches(struct clients *clients, struct client *client,
                                const struct ask *ask,
                                const struct model_view *view)
{
    const struct zk_set_watches2_request *set = &ask->request.set_watches;
    const struct watch_list lists[] = {
        {set->data, set->data_count, WATCH_BIT_DATA, false},
        {set->exist, set->exist_count, WATCH_BIT_DATA, true},
        {set->child, set->child_count, WATCH_BIT_CHILD, false},
        {set->persistent, set->persistent_count, WATCH_BIT_PERSISTENT, false},
        {set->recursive, set->recursive_count, WATCH_BIT_RECURSIVE, false}};
    const struct watch_list *end =
        lists + (ask->request.op == ZK_OP_SET_WATCHES2 ? 5 : 3);
    bool has_null = false;

    for (const struct watch_list *list = lists; list < end; list++) {
        has_null |= list->paths == NULL;
        for (size_t i = 0; i < list->count && !has_null; i++) {
            has_null = slice_is_absent(list->paths[i]);
        }
    }
    for (const struct watch_list *list = lists; list < end; list++) {
        for (size_t i = 0; i < list->count && !has_null; i++) {
            if ((list->kind & ONE_SHOT_WATCHES) != 0) {
                set_one_shot(clients, client, ask, view, list, list->paths[i]);
            } else {
                watches_add(&client->watches, list->paths[i])->set |=
                    list->kind;
            }
        }
    }
    for (size_t i = 0; i < client->watches.count; i++) {
        client->watches.items[i].saved = 0;
    }
    return has_null ? ZK_MARSHALLING_ERROR : ZK_OK;
}

/* Handles addWatch, checkWatches and removeWatches. */
static enum zk_code change_watch(struct watches *watches,
                                 const struct model_view *view,
                                 const struct client_request *request,
                                 const struct client_reply *reply)
{
    static const unsigned kinds_of_type[] = {
        [ZK_WATCHER_CHILDREN] = WATCH_BIT_CHILD,
        [ZK_WATCHER_DATA] = WATCH_BIT_DATA,
        [ZK_WATCHER_ANY] = ALL_KINDS,
        [ZK_WATCHER_PERSISTENT] = WATCH_BIT_PERSISTENT,
        [ZK_WATCHER_PERSISTENT_RECURSIVE] = WATCH_BIT_RECURSIVE};
    struct slice path = request->path_type.path;
    int32_t type = request->path_type.type;
    struct watch *watch;
    bool found;

    if (slice_is_absent(path)) {
        return ZK_MARSHALLING_ERROR;
    }
    if (!model_fences_allow(view, path, ZK_PERM_READ)) {
        return ZK_NO_AUTH;
    }
    if (request->op == ZK_OP_ADD_WATCH) {
        type += (int)ZK_WATCHER_PERSISTENT - (int)ZK_ADD_WATCH_PERSISTENT;
    }
    if (type < ZK_WATCHER_CHILDREN || type > ZK_WATCHER_PERSISTENT_RECURSIVE) {
        return ZK_MARSHALLING_ERROR;
    }
    watch = watches_add(watches, path);
    if (request->op == ZK_OP_ADD_WATCH) {
        watch->set |= kinds_of_type[type];
    }
    found =
        (watch->set & kinds_of_type[type]) != 0 ||
        ((watch->possible & kinds_of_type[type]) != 0 && reply->code == ZK_OK);
    if (request->op == ZK_OP_REMOVE_WATCHES) {
        watch->set &= ~kinds_of_type[type];
    }
    return found ? ZK_OK : ZK_NO_WATCHER;
}

/* Records the one-shot watch that a read has set. standalone_keeper is true for
 * a read in Keeper mode that is not part of a multiRead. */
static void add_one_shot(struct watches *watches, bool standalone_keeper,
                         const struct client_request *request,
                         const struct client_reply *reply)
{
    struct slice path = request->path_watch.path;
    enum zk_op op = request->op;
    bool child = op == ZK_OP_GET_CHILDREN || op == ZK_OP_GET_CHILDREN2 ||
                 op == ZK_OP_FILTERED_LIST || op == ZK_OP_LIST_WITH_DATA ||
                 op == ZK_OP_CHILDREN_SAMPLE;
    enum watch_bit kind = child ? WATCH_BIT_CHILD : WATCH_BIT_DATA;

    if ((!child && op != ZK_OP_GET_DATA && op != ZK_OP_EXISTS) ||
        !request->path_watch.watch || slice_is_absent(path) ||
        (reply->code == ZK_OK && slice_equal_text(path, ZK_HISTORY_PROBE))) {
        return;
    }
    if (reply->code == ZK_OK ||
        (reply->code == ZK_NO_NODE && op == ZK_OP_EXISTS)) {
        watches_add(watches, path)->set |= kind;
    } else if (reply->code ==
               (standalone_keeper ? ZK_BAD_ARGUMENTS : ZK_MARSHALLING_ERROR)) {
        /* The server may have set the watch before it found the reply too
         * large. */
        watches_add(watches, path)->possible |= kind;
    }
}

static void add_multi_read_watches(struct watches *watches,
                                   const struct client_request *request,
                                   const struct client_reply *reply)
{
    for (size_t i = 0; i < min_size(request->multi.count, reply->multi.count);
         i++) {
        add_one_shot(watches, false, &request->multi.ops[i],
                     &reply->multi.parts[i]);
    }
}

bool watches_take_read(struct clients *clients, struct client *client,
                       const struct ask *ask, const struct client_reply *reply)
{
    struct model_view view =
        client_view(clients, client, reply->zxid, client->ids.confirmed);
    struct watches *watches = &client->watches;
    int32_t code = reply->code;
    bool handled = true;

    switch ((int)ask->request.op) {
        case ZK_OP_SET_WATCHES:
        case ZK_OP_SET_WATCHES2:
            code = set_watches(clients, client, ask, &view);
            break;
        case ZK_OP_ADD_WATCH:
        case ZK_OP_CHECK_WATCHES:
        case ZK_OP_REMOVE_WATCHES:
            code = change_watch(watches, &view, &ask->request, reply);
            break;
        case ZK_OP_MULTI_READ:
            if (view.keeper && code == ZK_OK) {
                add_multi_read_watches(watches, &ask->request, reply);
            }
            handled = false;
            break;
        default:
            add_one_shot(watches, view.keeper, &ask->request, reply);
            handled = false;
            break;
    }
    if (code != reply->code) {
        replies_fail(clients, client, ask, reply->zxid,
                     "Watches: the error code differs from the model");
    }
    check_withheld(clients, client, ask, &view);
    watches->read_zxid = view.zxid;
    watches->read_ids_count = view.ids_count;
    watches_drop_unused(watches);
    return handled;
}
