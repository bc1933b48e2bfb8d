/* Tracks the children of a znode. See child_watch.h for the design. */
#include "client-lib/recipes/common/child_watch.h"

#include <string.h>

#include "base/mem.h"

enum {
    MANY_CHILDREN = 32,
    CHECK_EVERY_MS = 3000,
    /* Limits the failed attempts to add the recursive watch, because ZooKeeper
     * 3.5 closes the connection when it receives that request. */
    FAILURES_MAX = 3
};

struct child_watch {
    struct recipe recipe;
    char *path;
    corral_done_fn *listed;
    child_change_fn *changed;
    child_data_fn *written; /* may be NULL */
    void *arg;
    struct recipe_watch *listing, *check;
    struct recipe_timer timer;
    bool adding;    /* the request for the recursive watch is pending */
    bool recursive; /* the recursive watch is set */
    bool withheld;  /* the last listing was not passed to the caller */
    bool on_corral; /* the server is known to be Corral */
    int failures;
    /* True if the recursive watch has missed no event since the
     * last listing, and no other listing is pending. */
    bool current;
    uint32_t cversion; /* the listing's cversion plus the events since then */
};

static void list_children(struct child_watch *watch);

/* Returns the name of the child of parent that path refers to, or NULL if path
 * is not a direct child. */
static const char *child_name(const char *parent, const char *path)
{
    size_t len = strcmp(parent, "/") == 0 ? 0 : strlen(parent);

    return strncmp(path, parent, len) == 0 && path[len] == '/' &&
                   strchr(path + len + 1, '/') == NULL
               ? path + len + 1
               : NULL;
}

/* Handles an event of the recursive watch. An event that arrives while a
 * listing is pending is ignored, because the listing includes the change. */
static void on_event(void *arg, const struct corral_event *event)
{
    struct child_watch *watch = arg;
    bool created = event->type == CORRAL_EVENT_CREATED;
    const char *name;

    if (watch->current && event->type == CORRAL_EVENT_GAP) {
        list_children(watch);
        return;
    }
    if (watch->current && event->type == CORRAL_EVENT_DATA &&
        watch->written != NULL &&
        (name = child_name(watch->path, event->path)) != NULL) {
        watch->written(watch->arg, name);
        return;
    }
    if (!watch->current || (!created && event->type != CORRAL_EVENT_DELETED)) {
        return;
    }
    name = child_name(watch->path, event->path);
    if (strcmp(event->path, watch->path) == 0) {
        list_children(watch);
    } else if (name != NULL) {
        watch->cversion++;
        watch->changed(watch->arg, name, created);
    }
}

/* Handles the release of the recursive watch. Lists the children again if the
 * client has dropped the watch, as happens with no_watch_reset. */
static void on_released(void *arg)
{
    struct child_watch *watch = arg;

    if (watch->recursive && !watch->recipe.ended) {
        watch->recursive = watch->current = false;
        recipe_unwatch(&watch->listing);
        recipe_timer_set(&watch->timer, 0);
    }
    recipe_unref(&watch->recipe);
}

static void remove_recursive_watch(struct child_watch *watch)
{
    watch->current = false;
    if (watch->recursive) {
        watch->recursive = false;
        recipe_remove_recursive_watch(watch->recipe.client, watch->path,
                                      on_event, watch);
    }
}

static void on_added(void *arg, const struct corral_result *result)
{
    struct child_watch *watch = arg;

    watch->adding = false;
    watch->recursive = result->code == CORRAL_OK;
    if (watch->recipe.ended) {
        remove_recursive_watch(watch);
    } else if (watch->recursive) {
        list_children(watch);
    } else {
        watch->failures += recipe_may_retry(result->code) ? 1 : FAILURES_MAX;
        if (watch->withheld) {
            list_children(watch);
        }
    }
    recipe_unref(&watch->recipe);
}

static void add_recursive_watch(struct child_watch *watch)
{
    struct corral_watch set = {
        .fn = on_event, .arg = watch, .release = on_released};

    watch->adding = corral_add_watch(watch->recipe.client, watch->path,
                                     CORRAL_WATCH_RECURSIVE, &set, on_added,
                                     watch) == CORRAL_OK;
    if (watch->adding) {
        /* The request and the watch each hold a reference. */
        recipe_ref(&watch->recipe);
        recipe_ref(&watch->recipe);
    }
}

static void on_listed(void *arg, const struct corral_result *result)
{
    struct child_watch *watch = arg;

    if (result->code == CORRAL_OK && watch->recursive) {
        watch->current = true;
        watch->cversion = (uint32_t)result->stat->cversion;
        recipe_timer_set(&watch->timer, CHECK_EVERY_MS);
    } else if (result->names_count >= MANY_CHILDREN && !watch->adding &&
               watch->failures < FAILURES_MAX &&
               recipe_may_watch_recursively(watch->recipe.client,
                                            watch->path)) {
        add_recursive_watch(watch);
    }
    /* Wait for the listing that follows the new watch, so that the caller does
     * not set a watch on every child in the meantime. */
    watch->withheld = result->code == CORRAL_OK && watch->written != NULL &&
                      watch->adding && watch->failures == 0;
    if (!watch->withheld) {
        watch->listed(watch->arg, result);
    }
}

static void on_server_identified(void *arg, const struct corral_result *result)
{
    struct child_watch *watch = arg;

    watch->on_corral = result->code == CORRAL_OK;
    recipe_unref(&watch->recipe);
}

static void list_children(struct child_watch *watch)
{
    watch->current = false;
    recipe_timer_stop(&watch->timer);
    recipe_unwatch(&watch->check);
    if (watch->recursive && watch->written != NULL &&
        client_probe_for_corral(watch->recipe.client, on_server_identified,
                                watch) == CORRAL_OK) {
        recipe_ref(&watch->recipe);
    }
    (watch->recursive ? recipe_read : recipe_watch)(
        &watch->listing, watch->recipe.client, RECIPE_CHILDREN, watch->path,
        on_listed, watch);
}

/* Checks that no event is missing. An event always arrives before any reply
 * that reflects the change. */
static void on_checked(void *arg, const struct corral_result *result)
{
    struct child_watch *watch = arg;

    if (!watch->current) {
        return;
    }
    if (result->code == CORRAL_OK &&
        (uint32_t)result->stat->cversion == watch->cversion) {
        recipe_timer_set(&watch->timer, CHECK_EVERY_MS);
        return;
    }
    watch->failures = FAILURES_MAX;
    remove_recursive_watch(watch);
    list_children(watch);
}

static void on_timer(void *arg)
{
    struct child_watch *watch = arg;

    if (watch->current) {
        recipe_read(&watch->check, watch->recipe.client, RECIPE_EXISTS,
                    watch->path, on_checked, watch);
    } else if (watch->listing == NULL) {
        list_children(watch);
    }
}

static void stop_watch(void *recipe)
{
    struct child_watch *watch = recipe;

    recipe_timer_stop(&watch->timer);
    recipe_unwatch(&watch->listing);
    recipe_unwatch(&watch->check);
    remove_recursive_watch(watch);
}

/* Lists the children after the LOST state, and restarts a listing that a
 * reconnect has interrupted. Otherwise, only a gap requires a listing. */
static void on_session_state(void *recipe, enum corral_state state)
{
    struct child_watch *watch = recipe;

    if (result_code_for_state(state) != CORRAL_OK) {
        stop_watch(watch);
    } else if (state == CORRAL_STATE_LOST) {
        watch->current = false;
    } else if (watch->recursive && !watch->current &&
               (state == CORRAL_STATE_CONNECTED ||
                state == CORRAL_STATE_READ_ONLY)) {
        list_children(watch);
    }
}

static void free_watch(void *recipe)
{
    struct child_watch *watch = recipe;

    mem_free(watch->path);
    mem_free(watch);
}

void child_watch_request_data(struct child_watch *watch, child_data_fn *written)
{
    watch->written = written;
}

bool child_watch_reports_data(const struct child_watch *watch)
{
    return watch != NULL && watch->recursive && watch->on_corral;
}

bool child_watch_is_current(const struct child_watch *watch)
{
    return watch->recursive ? watch->current
                            : !watch->withheld && watch->listing != NULL &&
                                  recipe_watch_has_result(watch->listing);
}

void child_watch_stop(struct child_watch **slot)
{
    struct child_watch *watch = *slot;

    *slot = NULL;
    recipe_destroy(watch);
}

void child_watch_start(struct child_watch **slot, struct corral *client,
                       const char *path, corral_done_fn *listed,
                       child_change_fn *changed, void *arg)
{
    static const struct recipe_type type = {
        .state = on_session_state, .end = stop_watch, .free = free_watch};
    struct child_watch *watch = MEM_NEW(struct child_watch);

    child_watch_stop(slot);
    watch->path = mem_copy_text(path);
    watch->listed = listed;
    watch->changed = changed;
    watch->arg = arg;
    recipe_timer_init(&watch->timer, &watch->recipe, on_timer);
    recipe_init(&watch->recipe, client, &type);
    *slot = watch;
    list_children(watch);
}
