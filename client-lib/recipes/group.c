/* Watches the members of a group and their data, and reports changes to the
 * application. In a large group on Corral, the recursive watch of child_watch.h
 * reports all changes. Otherwise, each member also has a data watch. */
#include "base/map.h"
#include "base/mem.h"
#include "client-lib/recipes/common/child_watch.h"
#include "client-lib/wait.h"

enum { FIRST_READ_MS = 1000 /* the timeout of corral_group_watch() */ };

/* One member of the group. It is reported to the application once its data has
 * been read. */
struct group_entry {
    struct map_link link; /* entry in corral_group.entries, keyed by name */
    struct corral_group *group;
    char *name, *path;
    struct recipe_watch *watch; /* the data watch or pending read, or NULL */
    int64_t czxid, mzxid;
    bool reported; /* CORRAL_MEMBER_JOINED has been reported */
    /* True if the member was in the group's initial listing and has not been
     * reported yet. */
    bool first;
    bool denied;   /* the last read of the member's data was denied */
    bool outdated; /* the data changed while a read was pending */
    bool listed;   /* found in the listing that is being processed */
};

struct corral_group {
    struct recipe recipe;
    char *path;
    corral_member_fn *fn;
    /* If NULL, errors are logged and the reads are retried. */
    corral_code_fn *failed;
    void *arg;
    struct recipe_timer retry;
    int errors; /* the number of consecutive failed reads */
    bool started, stopped;
    struct child_watch *members;
    bool shared_watch; /* `members` also reports changes of the data */
    /* Waits for the group's znode to be created. */
    struct recipe_watch *watch;
    struct map entries;
    size_t first_left; /* the number of initial members not yet reported */
    bool listed_once, known;
};

static void read_entry(struct group_entry *entry);

static void entry_free(struct group_entry *entry)
{
    recipe_unwatch(&entry->watch);
    mem_free(entry->name);
    mem_free(entry->path);
    mem_free(entry);
}

/* ---- individual members -------------------------------------------------- */

static void notify_change(struct corral_group *group,
                          enum corral_member_change change, const char *name,
                          const struct corral_result *result)
{
    if (!group->recipe.ended) {
        group->fn(group->arg, change, name,
                  result == NULL ? NULL : result->data,
                  result == NULL ? 0 : result->data_len);
    }
}

static void remove_entry(struct group_entry *entry)
{
    struct corral_group *group = entry->group;
    bool reported = entry->reported;
    char *name = entry->name;

    entry->name = NULL;
    group->first_left -= entry->first;
    map_remove(&group->entries, &entry->link);
    entry_free(entry);
    if (reported) {
        notify_change(group, CORRAL_MEMBER_LEFT, name, NULL);
    }
    mem_free(name);
}

/* Reports that a member has joined, rejoined or changed its data. A member
 * whose data is unreadable is still reported as having joined. */
static void update_entry(struct group_entry *entry,
                         const struct corral_result *result)
{
    struct corral_group *group = entry->group;
    int64_t czxid = result->stat == NULL ? 0 : result->stat->czxid;
    int64_t mzxid = result->stat == NULL ? 0 : result->stat->mzxid;
    bool again = entry->reported && entry->czxid != 0 && entry->czxid != czxid;
    bool joined = !entry->reported || again;
    bool changed = joined || entry->mzxid != mzxid;
    /* Copy the name, because the callback may destroy the group and its
     * entries. */
    char *name = mem_copy_text(entry->name);

    group->first_left -= entry->first;
    entry->first = false;
    entry->reported = true;
    entry->czxid = czxid;
    entry->mzxid = mzxid;
    if (again) {
        notify_change(group, CORRAL_MEMBER_LEFT, name, NULL);
    }
    if (changed) {
        notify_change(group,
                      joined ? CORRAL_MEMBER_JOINED : CORRAL_MEMBER_CHANGED,
                      name, result);
    }
    mem_free(name);
}

/* Reports CORRAL_MEMBERS_KNOWN once all initial members have been reported. */
static void report_initial_load(struct corral_group *group)
{
    if (group->listed_once && group->first_left == 0 && !group->known) {
        group->known = true;
        notify_change(group, CORRAL_MEMBERS_KNOWN, NULL, NULL);
    }
}

static void on_member_data(void *arg, const struct corral_result *result)
{
    struct group_entry *entry = arg;
    struct corral_group *group = entry->group;

    if (recipe_session_ended(result->code)) {
        return;
    }
    recipe_ref(&group->recipe);
    entry->denied = result->code != CORRAL_OK;
    if (entry->outdated) {
        read_entry(entry);
    } else if (group->shared_watch) {
        recipe_unwatch(&entry->watch);
    }
    if (result->code == CORRAL_NO_NODE) {
        remove_entry(entry);
    } else if (!entry->denied || !entry->reported) {
        update_entry(entry, result);
    }
    report_initial_load(group);
    recipe_unref(&group->recipe);
}

/* ---- the member list ----------------------------------------------------- */

/* Reads a member's data, and watches the data if necessary. The periodic check
 * for dropped watch events is disabled, because the check on the group's watch
 * also covers the members. */
static void read_entry(struct group_entry *entry)
{
    entry->outdated = false;
    (entry->group->shared_watch ? recipe_read : recipe_watch)(
        &entry->watch, entry->group->recipe.client, RECIPE_GET, entry->path,
        on_member_data, entry);
    recipe_watch_disable_polling(entry->watch);
}

static struct group_entry *find_entry(const struct corral_group *group,
                                      const char *name)
{
    struct map_link *link =
        map_find_bytes(&group->entries, slice_from_text(name));

    return link == NULL ? NULL : MAP_ENTRY(link, struct group_entry, link);
}

/* Returns a member's entry, which is created if necessary. Reads the data if
 * the member is new, if the last read failed, or if reread is true. */
static struct group_entry *add_member(struct corral_group *group,
                                      const char *name, bool reread)
{
    struct group_entry *entry = find_entry(group, name);

    if (entry != NULL) {
        if (entry->denied || reread) {
            read_entry(entry);
        }
        return entry;
    }
    entry = MEM_NEW(struct group_entry);
    entry->group = group;
    entry->name = mem_copy_text(name);
    entry->path = recipe_join_path(group->path, name);
    entry->first = !group->listed_once;
    group->first_left += entry->first;
    map_add_bytes(&group->entries, &entry->link, slice_from_text(entry->name));
    read_entry(entry);
    return entry;
}

/* Handles the creation or deletion of a member without a listing. A member's
 * data watch reports the deletion, unless an error has removed that watch. */
static void on_member_changed(void *arg, const char *name, bool created)
{
    struct corral_group *group = arg;
    struct group_entry *entry = find_entry(group, name);

    if (!created && entry != NULL && group->shared_watch) {
        on_member_data(entry, &(struct corral_result){.code = CORRAL_NO_NODE});
    } else if (created || entry != NULL) {
        (void)add_member(group, name, group->shared_watch);
    }
}

static void on_member_written(void *arg, const char *name)
{
    struct corral_group *group = arg;
    struct group_entry *entry = find_entry(group, name);

    if (entry == NULL || !group->shared_watch) {
        return;
    }
    /* Let a pending read finish, because frequent writes would otherwise
     * prevent any report. */
    entry->outdated = true;
    if (entry->watch == NULL) {
        read_entry(entry);
    }
}

/* Adds the new members in a listing, and removes the members that are no longer
 * listed. */
static void update_member_list(struct corral_group *group,
                               const struct corral_result *result)
{
    bool shared_watch = child_watch_reports_data(group->members);
    /* Only the members' data watches cover the time before this listing, and
     * an error may have removed those watches. */
    bool reread = shared_watch || group->shared_watch || group->errors > 0;
    struct map_link *next;

    group->shared_watch = shared_watch;
    for (size_t i = 0; i < result->names_count; i++) {
        add_member(group, result->names[i], reread)->listed = true;
    }
    group->listed_once = true;
    group->errors = 0;
    for (struct map_link *link = map_first(&group->entries);
         link != NULL && !group->recipe.ended; link = next) {
        struct group_entry *entry = MAP_ENTRY(link, struct group_entry, link);

        next = map_next(&group->entries, link);
        if (entry->listed) {
            entry->listed = false; /* reset the flag for the next listing */
        } else {
            remove_entry(entry);
        }
    }
    report_initial_load(group);
}

static void stop_group(void *recipe)
{
    struct corral_group *group = recipe;
    struct map_link *link;

    group->stopped = true;
    recipe_timer_stop(&group->retry);
    child_watch_stop(&group->members);
    recipe_unwatch(&group->watch);
    while ((link = map_first(&group->entries)) != NULL) {
        map_remove(&group->entries, link);
        entry_free(MAP_ENTRY(link, struct group_entry, link));
    }
}

/* Handles an error. Stops watching if the application has a failure callback or
 * the session is over, and schedules a retry otherwise. */
static void handle_group_error(struct corral_group *group, int code)
{
    bool final = group->failed != NULL || recipe_session_ended(code);

    if (group->stopped) {
        return;
    }
    if (group->failed == NULL && group->errors == 0 && code != CORRAL_CLOSING) {
        client_warn(group->recipe.client, "cannot watch the group", group->path,
                    code);
    }
    if (!final) {
        recipe_timer_set(&group->retry,
                         recipe_denied_backoff_ms(++group->errors));
        return;
    }
    stop_group(group);
    if (group->failed != NULL) {
        group->failed(group->arg, code);
    }
}

static void watch_member_list(void *arg);

static void on_group_exists(void *arg, const struct corral_result *result)
{
    if (result->code == CORRAL_OK) {
        watch_member_list(arg);
    } else if (result->code != CORRAL_NO_NODE) {
        handle_group_error(arg, result->code);
    }
}

static void on_member_list(void *arg, const struct corral_result *result)
{
    struct corral_group *group = arg;

    if (result->code != CORRAL_OK) {
        child_watch_stop(&group->members);
    }
    if (result->code != CORRAL_OK && result->code != CORRAL_NO_NODE) {
        handle_group_error(group, result->code);
        return;
    }
    recipe_ref(&group->recipe);
    if (result->code == CORRAL_NO_NODE) {
        recipe_watch(&group->watch, group->recipe.client, RECIPE_EXISTS,
                     group->path, on_group_exists, group);
    }
    update_member_list(group, result);
    recipe_unref(&group->recipe);
}

static void watch_member_list(void *arg)
{
    struct corral_group *group = arg;

    recipe_unwatch(&group->watch);
    child_watch_start(&group->members, group->recipe.client, group->path,
                      on_member_list, on_member_changed, group);
    child_watch_request_data(group->members, on_member_written);
}

/* ---- lifecycle ----------------------------------------------------------- */

static void start_group(void *arg)
{
    struct corral_group *group = arg;

    group->started = true;
    watch_member_list(group);
}

static void on_session_state(void *recipe, enum corral_state state)
{
    struct corral_group *group = recipe;

    /* Ignore state changes before start_group(), because the first read will
     * report the error. */
    if (group->started && result_code_for_state(state) != CORRAL_OK) {
        handle_group_error(group, result_code_for_state(state));
    }
}

static void group_free(void *recipe)
{
    struct corral_group *group = recipe;

    stop_group(group);
    map_deinit(&group->entries);
    mem_free(group->path);
    mem_free(group);
}

int corral_group_subscribe(struct corral *client, const char *path,
                           corral_member_fn *fn, corral_code_fn *failed,
                           void *arg, struct corral_group **group)
{
    static const struct recipe_type type = {
        .state = on_session_state, .end = stop_group, .free = group_free};
    int code = fn == NULL ? reason_null_argument("fn")
                          : recipe_check_client_path(client, path);

    if (group == NULL) {
        return reason_null_argument("group");
    }
    *group = NULL;
    if (code == CORRAL_OK) {
        struct corral_group *made = MEM_NEW(struct corral_group);

        made->path = mem_copy_text(path);
        made->fn = fn;
        made->failed = failed;
        made->arg = arg;
        map_init(&made->entries, recipe_random());
        recipe_timer_init(&made->retry, &made->recipe, watch_member_list);
        recipe_init(&made->recipe, client, &type);
        *group = made;
        recipe_post_call(&made->recipe, start_group, made);
    }
    return code;
}

/* Returns true if a server denies a request to list the group within
 * FIRST_READ_MS. The calling thread enforces the timeout, because the caller
 * may hold a lock that blocks a callback on the client's thread. */
static bool is_listing_denied(struct corral *client, const char *path)
{
    struct waiter *waiting;

    if (corral_state(client) != CORRAL_STATE_CONNECTED ||
        client_may_wait(client) != CORRAL_OK) {
        return false;
    }
    waiting = waiter_create();
    return waiter_timed_wait_and_release(
               waiting, client,
               corral_children(client, path, NULL, waiter_complete_with_result,
                               waiting),
               FIRST_READ_MS) == CORRAL_NO_AUTH;
}

/* Starts watching a group, after checking that the client may list it. NO_AUTH
 * is returned here instead of being passed to fn, because existing callbacks
 * use the values of enum corral_member_change as array indexes, so no error
 * value can be added to that enum. */
int corral_group_watch(struct corral *client, const char *path,
                       corral_member_fn *fn, void *arg,
                       struct corral_group **group)
{
    if (fn != NULL && group != NULL && is_listing_denied(client, path)) {
        *group = NULL;
        return CORRAL_NO_AUTH;
    }
    return corral_group_subscribe(client, path, fn, NULL, arg, group);
}

void corral_group_destroy(struct corral_group *group)
{
    recipe_destroy(group);
}
