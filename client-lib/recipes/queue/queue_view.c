/* Keeps a consumer's view of a queue up to date. queue_view.h describes the
 * design. */
#include "client-lib/recipes/queue/queue_view.h"

#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "client-lib/queue_reads.h"
#include "client-lib/recipes/queue/queue_order.h"

enum {
    FRONT_MARGIN = 8, /* see front_length() */
    /* Listing fewer entries than this is the cheapest way to watch them. */
    SHORT_QUEUE = 32,
    /* The number of unlocked entries from which a subscription is cheaper than
     * a listing for every take. */
    SUBSCRIBE_MIN = 64,
    /* The cost of a watch event, relative to one name in a listing. */
    EVENT_COST = 4,
    SUBSCRIBE_ATTEMPTS_MAX = 16 /* limits the growth of subscribe_delay */
};

/* The persistent watch of a subscription. It can outlive the view, and is freed
 * when the client releases the watch. */
struct entries_watch {
    struct corral *client;
    struct queue_view *view; /* NULL once the view has unsubscribed */
    char *path;
    bool added; /* the server has accepted the watch */
};

/* ---- the subscription ---------------------------------------------------- */

/* Returns true if the events for a number of changes cost less than listing the
 * entries. */
static bool events_are_cheaper(const struct queue_view *view, uint32_t changes)
{
    return changes <= view->available / EVENT_COST;
}

static void on_watch_event(void *arg, const struct corral_event *event)
{
    const struct entries_watch *watch = arg;
    struct queue_view *view = watch->view;
    const char *name;

    if (view == NULL || (event->type != CORRAL_EVENT_CREATED &&
                         event->type != CORRAL_EVENT_DELETED)) {
        return;
    }
    /* Ignore `entries` itself and the descendants of entries. */
    name = recipe_basename(event->path);
    if (name != event->path + strlen(watch->path) + 1) {
        return;
    }
    if (event->type == CORRAL_EVENT_CREATED) {
        queue_set_add(&view->entries, name);
    } else {
        queue_set_remove(&view->entries, name);
    }
    view->cversion++;
    if (!view->refreshing &&
        !events_are_cheaper(view, view->cversion - view->refreshed_cversion)) {
        queue_view_unsubscribe(view);
    }
}

static void remove_watch(struct entries_watch *watch)
{
    recipe_remove_recursive_watch(watch->client, watch->path, on_watch_event,
                                  watch);
}

void queue_view_unsubscribe(struct queue_view *view)
{
    struct entries_watch *watch = view->subscription;

    if (watch == NULL) {
        return;
    }
    view->subscription = NULL;
    watch->view = NULL;
    if (watch->added) {
        remove_watch(watch);
    }
    if (!view->refreshing) {
        queue_set_clear(&view->entries);
    }
}

void queue_view_handle_disconnect(struct queue_view *view)
{
    queue_view_unsubscribe(view);
    view->front_unusable = view->front_has_locked = false;
}

static void on_watch_released(void *arg)
{
    struct entries_watch *watch = arg;

    watch->added = false;
    if (watch->view != NULL) {
        queue_view_unsubscribe(watch->view);
    }
    mem_free(watch->path);
    mem_free(watch);
}

/* Handles the reply to addWatch. After a failure, the client calls
 * on_watch_released(). */
static void on_watch_added(void *arg, const struct corral_result *result)
{
    struct entries_watch *watch = arg;
    struct queue_view *view = watch->view;

    watch->added = result->code == CORRAL_OK;
    if (view == NULL) {
        if (watch->added) {
            remove_watch(watch);
        }
    } else if (watch->added) {
        view->subscribe_attempts = 0;
        view->subscribe_delay = 0;
    } else if (result->code == CORRAL_UNIMPLEMENTED) {
        view->subscribe_delay = UINT64_MAX;
    }
}

/* Adds the persistent watch if the previous refreshes suggest that it will pay
 * off. The first listing of a handle never subscribes, so a consumer that takes
 * a single item does not pay for a watch. */
static void consider_subscribing(struct queue_view *view)
{
    struct corral *client = view->recipe->client;
    struct corral_watch set = {.fn = on_watch_event,
                               .release = on_watch_released};
    struct entries_watch *watch;

    if (view->mode != QUEUE_REFRESH_TAKE || view->available < SUBSCRIBE_MIN ||
        !events_are_cheaper(view, view->changes) ||
        corral_state(client) != CORRAL_STATE_CONNECTED ||
        !recipe_may_watch_recursively(client, view->entries_path)) {
        return;
    }
    if (view->subscribe_delay > 0) {
        view->subscribe_delay--;
        return;
    }
    /* Back off exponentially until an attempt succeeds. ZooKeeper 3.5 closes
     * the connection when it receives addWatch, and its UNIMPLEMENTED reply
     * does not always arrive. */
    view->subscribe_delay = (UINT64_C(1) << (2 * view->subscribe_attempts)) - 1;
    view->subscribe_attempts +=
        view->subscribe_attempts < SUBSCRIBE_ATTEMPTS_MAX;

    watch = MEM_NEW(struct entries_watch);
    watch->client = client;
    watch->view = view;
    watch->path = mem_copy_text(view->entries_path);
    view->subscription = watch;
    set.arg = watch;
    if (corral_add_watch(client, watch->path, CORRAL_WATCH_RECURSIVE, &set,
                         on_watch_added, watch) != CORRAL_OK) {
        on_watch_released(watch);
    }
}

/* ---- refreshing ---------------------------------------------------------- */

static void cancel_refresh(struct queue_view *view)
{
    recipe_unwatch(&view->entries_read);
    recipe_unwatch(&view->locks_read);
    retry_stop(&view->page);
    mem_free(view->page_after);
    view->page_after = NULL;
    view->locks_code = CORRAL_OK;
    view->refreshing = false;
}

void queue_view_reset(struct queue_view *view)
{
    cancel_refresh(view);
    queue_view_unsubscribe(view);
    queue_set_clear(&view->entries);
    queue_set_clear(&view->locks);
}

static void fail_refresh(struct queue_view *view, int code)
{
    queue_view_reset(view);
    view->available = 0;
    view->refreshed(view->recipe, code);
}

static void complete_refresh(struct queue_view *view)
{
    size_t entries = view->entries.count;
    size_t locks = view->locks.count;

    view->changes =
        view->available == 0 ? 0 : view->cversion - view->refreshed_cversion;
    view->refreshed_cversion = view->cversion;
    view->available = entries > locks ? entries - locks : 0;
    view->refreshing = false;
    if (!queue_view_is_watching(view)) {
        cancel_refresh(view);
    }
    view->refreshed(view->recipe, CORRAL_OK);
}

static void list_children(struct queue_view *view, struct recipe_watch **slot,
                          const char *path, corral_done_fn *answer)
{
    (view->mode == QUEUE_REFRESH_WATCH ? recipe_watch : recipe_read)(
        slot, view->recipe->client, RECIPE_CHILDREN, path, answer, view);
}

static void on_locks_listed(void *arg, const struct corral_result *result);
static void read_queue(struct queue_view *view, bool allow_front);

/* Returns the number of children to request, with a margin for the tickets
 * that other consumers may have added since the last refresh. */
static size_t front_length(const struct queue_view *view)
{
    return view->front_needed + view->front_needed / 4 + FRONT_MARGIN;
}

/* Completes the refresh, unless the view holds too few of the entries. */
static void complete_or_read_more(struct queue_view *view)
{
    size_t wanted = view->count_wanted(view->recipe);
    size_t needed = view->locks.count + wanted;

    view->front_needed =
        view->ignored + (view->front_has_locked ? needed : wanted);
    if (!view->has_more || view->entries.count >= needed) {
        complete_refresh(view);
    } else if (front_length(view) <= view->front_requested) {
        /* The size of the reply has limited the front. */
        read_queue(view, false);
    } else {
        /* Double the length if the front contains no entries, and stop trying
         * once that length exceeds the limit. */
        view->front_needed *= view->entries.count == 0 ? 2 : 1;
        view->front_unusable = view->entries.count == 0 &&
                               front_length(view) > ZK_FIRST_CHILDREN_MAX;
        read_queue(view, true);
    }
}

/* Completes the refresh once the entries and the locks are known. The locks are
 * not needed if there are no entries, or if the server has omitted the locked
 * entries. */
static void continue_refresh(struct queue_view *view)
{
    bool needs_locks = view->entries.count > 0 && !view->reads_front;
    /* Do not wait for a watch to be renewed, which a busy queue would require
     * again and again. */
    bool needs_read = view->entries_read != NULL &&
                      !(view->reads_front && view->mode == QUEUE_REFRESH_WATCH);

    if (view->page != NULL ||
        (needs_read && !recipe_watch_has_result(view->entries_read))) {
        return;
    }
    if (needs_locks && view->locks_code != CORRAL_OK) {
        fail_refresh(view, view->locks_code);
    } else if (needs_locks && view->locks_read == NULL) {
        list_children(view, &view->locks_read, view->taken_path,
                      on_locks_listed);
    } else if (!needs_locks || recipe_watch_has_result(view->locks_read)) {
        complete_or_read_more(view);
    }
}

static void on_locks_listed(void *arg, const struct corral_result *result)
{
    struct queue_view *view = arg;

    view->locks_code = result->code;
    queue_set_clear(&view->locks);
    queue_set_add_all(&view->locks, result->names, result->names_count);
    continue_refresh(view);
}

/* Replaces the entries with the names in a reply. */
static void replace_entries(struct queue_view *view,
                            const struct corral_result *result)
{
    view->czxid = result->stat->czxid;
    view->cversion = (uint32_t)result->stat->cversion;
    view->children = (size_t)result->stat->children_count;
    view->ignored = 0;
    view->has_more = false;
    queue_set_clear(&view->entries);
    queue_set_add_all(&view->entries, result->names, result->names_count);
}

static int send_page(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct queue_view *view = arg;

    return corral_children_page(view->recipe->client, view->entries_path,
                                view->page_after, done, done_arg);
}

/* Merges a page into the entries. If the view is subscribed, the watch events
 * supply the changes that happen between two pages. */
static void on_page(void *arg, const struct corral_result *result)
{
    struct queue_view *view = arg;

    if (result->code != CORRAL_OK) {
        /* Report the original error if the server cannot list in pages. */
        fail_refresh(view, result->code == CORRAL_UNIMPLEMENTED
                               ? CORRAL_MARSHALLING_ERROR
                               : result->code);
        return;
    }
    if (view->page_after == NULL) {
        replace_entries(view, result);
    } else {
        queue_set_add_all(&view->entries, result->names, result->names_count);
    }
    if (result->number > 0 && result->names_count > 0) {
        mem_free(view->page_after);
        view->page_after =
            mem_copy_text(result->names[result->names_count - 1]);
        retry_start(&view->page, view->recipe, send_page, on_page, view);
    } else {
        continue_refresh(view);
    }
}

static void on_entries_listed(void *arg, const struct corral_result *result)
{
    struct queue_view *view = arg;

    if (result->code == CORRAL_OK) {
        replace_entries(view, result);
        continue_refresh(view);
    } else if (result->code == CORRAL_MARSHALLING_ERROR) {
        /* The listing exceeds a Corral server's replySizeMax. */
        recipe_unwatch(&view->entries_read);
        view->refreshing = true;
        retry_start(&view->page, view->recipe, send_page, on_page, view);
    } else {
        fail_refresh(view, result->code);
    }
}

/* Lists the entries. Replaces any subscription, because the missed events may
 * mean that the server has dropped the watch. */
static void list_entries(struct queue_view *view)
{
    queue_view_unsubscribe(view);
    consider_subscribing(view);
    list_children(view, &view->entries_read, view->entries_path,
                  on_entries_listed);
}

static int send_front_request(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct queue_view *view = arg;

    return client_first_entries(view->recipe->client, view->entries_path,
                                (int)view->front_requested, view->reads_front,
                                done, done_arg);
}

/* Returns true if the server's order of the names is the order of the queue. */
static bool is_in_queue_order(const struct corral_result *result)
{
    for (size_t i = 0; i < result->names_count; i++) {
        if (queue_is_entry(result->names[i]) &&
            !queue_entry_sorts_as_text(result->names[i])) {
            return false;
        }
    }
    return true;
}

/* Falls back to firstChildren if the server lacks unlockedEntries. Falls back
 * to a listing after any other error, because the listing may not need the
 * locks, and otherwise reports the same error. */
static void handle_front_error(struct queue_view *view, int code)
{
    if (view->reads_front && code == CORRAL_UNIMPLEMENTED) {
        view->front_has_locked = true;
        read_queue(view, true);
        return;
    }
    view->front_unusable =
        code == CORRAL_UNIMPLEMENTED || code == CORRAL_BAD_ARGUMENTS;
    read_queue(view, false);
}

static void on_front_read(void *arg, const struct corral_result *result)
{
    struct queue_view *view = arg;

    if (result->code != CORRAL_OK) {
        handle_front_error(view, result->code);
    } else if (!is_in_queue_order(result)) {
        handle_front_error(view, CORRAL_BAD_ARGUMENTS);
    } else {
        replace_entries(view, result);
        view->ignored = result->names_count - view->entries.count;
        view->has_more = result->number > 0;
        continue_refresh(view);
    }
}

static void request_front(struct queue_view *view)
{
    view->front_requested = front_length(view);
    retry_start(&view->page, view->recipe, send_front_request, on_front_read,
                view);
}

/* Reads the front again after a watch has been set or renewed. A request for
 * the front that is still pending was sent after the watch. */
static void on_children_watched(void *arg, const struct corral_result *result)
{
    struct queue_view *view = arg;

    if (result->code != CORRAL_OK) {
        handle_front_error(view, result->code);
    } else if (front_length(view) > ZK_FIRST_CHILDREN_MAX) {
        read_queue(view, false);
    } else if (view->page == NULL) {
        request_front(view);
    }
}

static void on_tickets_passed(void *arg, const struct corral_result *result)
{
    struct queue_view *view = arg;

    if (result->code != CORRAL_OK) {
        fail_refresh(view, result->code);
    } else {
        continue_refresh(view);
    }
}

static void read_front(struct queue_view *view)
{
    struct corral *client = view->recipe->client;

    queue_view_unsubscribe(view);
    queue_set_clear(&view->locks);
    if (view->mode == QUEUE_REFRESH_WATCH) {
        recipe_watch(&view->entries_read, client, RECIPE_CHILDREN_STAT,
                     view->entries_path, on_children_watched, view);
        recipe_watch(&view->locks_read, client, RECIPE_CHILDREN_STAT,
                     view->taken_path, on_children_watched, view);
    }
    request_front(view);
    if (view->mode == QUEUE_REFRESH_TAKE &&
        view->list_tickets(view->recipe, true)) {
        /* Replies arrive in order, so this one follows that of the tickets. */
        recipe_read(&view->entries_read, client, RECIPE_EXISTS,
                    view->entries_path, on_tickets_passed, view);
    }
}

static void on_entries_stat(void *arg, const struct corral_result *result)
{
    struct queue_view *view = arg;

    if (result->code != CORRAL_OK) {
        fail_refresh(view, result->code);
    } else if (view->subscription != NULL &&
               result->stat->czxid == view->czxid &&
               (uint32_t)result->stat->cversion == view->cversion) {
        continue_refresh(view);
    } else {
        list_entries(view);
    }
}

static void list_queue(struct queue_view *view, bool only_front)
{
    if (view->mode == QUEUE_REFRESH_TAKE) {
        list_children(view, &view->locks_read, view->taken_path,
                      on_locks_listed);
        (void)view->list_tickets(view->recipe, false);
    }
    if (view->mode == QUEUE_REFRESH_TAKE && view->subscription != NULL) {
        /* Use get, which requires the same permission as a listing. In some
         * versions of ZooKeeper, exists requires none. */
        recipe_read(&view->entries_read, view->recipe->client, RECIPE_GET,
                    view->entries_path, on_entries_stat, view);
    } else if (only_front) {
        queue_view_unsubscribe(view);
        request_front(view);
    } else {
        list_entries(view);
    }
}

/* Starts or restarts a refresh. Reads the front if possible, and otherwise
 * lists the queue.
 *
 * Both ways read the locks before the tickets, because another consumer can
 * replace its ticket with a lock between the two reads. In the opposite order,
 * both would appear, and the take would skip an entry that no consumer wants.
 * In this order, neither appears, and the take at worst loses a race and tries
 * again. */
static void read_queue(struct queue_view *view, bool allow_front)
{
    bool watches = view->mode == QUEUE_REFRESH_WATCH;
    bool front = allow_front && !view->front_unusable &&
                 front_length(view) <= ZK_FIRST_CHILDREN_MAX;

    cancel_refresh(view);
    view->refreshing = true;
    view->reads_front = front && !view->front_has_locked &&
                        (!watches || view->children >= SHORT_QUEUE);
    if (view->reads_front) {
        read_front(view);
    } else {
        list_queue(view, front && !watches);
    }
}

void queue_view_refresh(struct queue_view *view, enum queue_refresh mode)
{
    CHECK(!view->refreshing);
    view->mode = mode;
    /* Avoid a second request if more takes are waiting than before. */
    view->front_needed =
        max_size(view->front_needed, view->count_wanted(view->recipe));
    read_queue(view, true);
}

const char *queue_view_next(const struct queue_view *view, const char *after)
{
    do {
        after = queue_set_next(&view->entries, after);
    } while (after != NULL && queue_set_contains(&view->locks, after));
    return after;
}

bool queue_view_is_watching(const struct queue_view *view)
{
    return view->mode == QUEUE_REFRESH_WATCH && view->entries_read != NULL;
}

void queue_view_release(struct queue_view *view)
{
    /* Let a refresh complete even though its take has timed out. Otherwise, a
     * consumer whose timeout is shorter than a listing would never subscribe.
     * Do not resend it after a connection loss, which an oversized reply may
     * have caused. */
    if (view->refreshing && view->mode != QUEUE_REFRESH_WATCH &&
        corral_state(view->recipe->client) == CORRAL_STATE_CONNECTED) {
        return;
    }
    if (view->refreshing || view->subscription == NULL) {
        queue_view_reset(view);
    }
}
