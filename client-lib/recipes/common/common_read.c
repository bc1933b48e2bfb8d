/* Implements watched reads, which retry until a server replies and read the
 * znode again after each change. Also contains the functions that the recipes
 * with recursive watches share. */
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "client-lib/queue_reads.h"
#include "client-lib/recipe_support.h"
#include "client-lib/recipes/common/context.h"
#include "client-lib/recipes/common/retry.h"

enum { AUDIT_EVERY_MS = 3000 };

/* One watched read. Its owner, its pending request and its client watch each
 * hold a reference. */
struct recipe_watch {
    struct corral *client;
    enum recipe_watch_kind kind;
    char *path;
    corral_done_fn *answer;
    void *arg;
    struct recipe_watch **slot; /* the owner's pointer; NULL once stopped */
    int refs;
    bool once; /* read only once, without setting a watch */
    bool answered;
    bool watched; /* a client watch is set or being set */
    bool fired;   /* the watch has fired */
    bool skips_renewal;
    bool found;          /* the read has found the znode */
    bool expects_change; /* see recipe_unwatch_before_change() */
    /* The event that fired the watch. Valid only if fired is true. */
    enum corral_event_type event_type;
    int64_t event_zxid;

    /* The state of the periodic check for dropped events. */
    /* The entry in the client's list of watches to check. Linked while the
     * watch is set and has not fired. */
    struct list in_audit;
    bool skips_audit;
    /* True if the watch was already idle during the previous periodic check for
     * dropped events, so the next check must verify it. */
    bool audit_due;
    bool auditing; /* a check is waiting for its reply */
    int64_t seen;  /* last_change_zxid() of the most recent read */
};

static void watch_unref(struct recipe_watch *watch)
{
    CHECK(watch->refs > 0);
    if (--watch->refs == 0) {
        mem_free(watch->path);
        mem_free(watch);
    }
}

static void read_again(const struct recipe_watch *watch)
{
    struct recipe_watch **slot = watch->slot;
    bool skips_audit = watch->skips_audit;

    recipe_watch(slot, watch->client, watch->kind, watch->path, watch->answer,
                 watch->arg);
    (*slot)->skips_audit = skips_audit;
}

static bool watches_children(const struct recipe_watch *watch)
{
    return watch->kind == RECIPE_CHILDREN ||
           watch->kind == RECIPE_CHILDREN_STAT;
}

/* Returns the zxid of the last change that fires this kind of watch, or -1 if
 * the znode does not exist. */
static int64_t last_change_zxid(const struct recipe_watch *watch,
                                const struct corral_result *result)
{
    if (result->stat == NULL) {
        return -1;
    }
    return watches_children(watch) ? result->stat->pzxid : result->stat->mzxid;
}

/* Handles the reply to a periodic check. A watch event always arrives before
 * any reply that reflects the change. If the znode has changed and the watch
 * has not fired, the server must have dropped the event. */
static void on_missed_event_check_reply(void *arg,
                                        const struct corral_result *result)
{
    struct recipe_watch *watch = arg;
    int code = result->code;

    watch->auditing = false;
    if (!list_empty(&watch->in_audit) &&
        (code == CORRAL_NO_AUTH ||
         ((code == CORRAL_OK || code == CORRAL_NO_NODE) &&
          last_change_zxid(watch, result) != watch->seen))) {
        read_again(watch);
    }
    watch_unref(watch);
}

/* Checks whether the server has dropped an event for any watch that has not
 * fired since the previous check. All watches of a client share one timer,
 * because most watches fire long before their check is due. */
static void check_for_missed_events(void *client)
{
    struct recipe_context *context = recipe_context(client);

    LIST_EACH (&context->audited_watches, at, after) {
        struct recipe_watch *watch =
            LIST_ENTRY(at, struct recipe_watch, in_audit);

        if (watch->audit_due && !watch->auditing &&
            corral_state(client) == CORRAL_STATE_CONNECTED &&
            corral_exists(client, watch->path, NULL,
                          on_missed_event_check_reply, watch) == CORRAL_OK) {
            watch->auditing = true;
            watch->refs++;
        }
        watch->audit_due = true;
    }
    context->audit_scheduled = !list_empty(&context->audited_watches);
    if (context->audit_scheduled) {
        corral_post(client, AUDIT_EVERY_MS, check_for_missed_events, client);
    }
}

static void schedule_missed_event_check(struct recipe_watch *watch,
                                        const struct corral_result *result)
{
    struct recipe_context *context = recipe_context(watch->client);

    watch->seen = last_change_zxid(watch, result);
    list_push_back(&context->audited_watches, &watch->in_audit);
    if (!context->audit_scheduled) {
        context->audit_scheduled = true;
        corral_post(watch->client, AUDIT_EVERY_MS, check_for_missed_events,
                    watch->client);
    }
}

/* Handles a watch event. Reports a creation or deletion directly, and reads the
 * znode again after any other change. */
static void on_watch_event(void *arg, const struct corral_event *event)
{
    struct recipe_watch *watch = arg;
    struct corral_result result = {.code = CORRAL_OK};

    if (watch->slot == NULL || watch->fired) {
        return;
    }
    if (event->type == CORRAL_EVENT_GAP) {
        if (!watch->skips_renewal) {
            read_again(watch);
        }
        return;
    }
    watch->fired = true;
    watch->event_type = event->type;
    watch->event_zxid = event->zxid;
    list_remove(&watch->in_audit);
    if (event->type == CORRAL_EVENT_DELETED) {
        recipe_context(watch->client)->events_lack_zxids = event->zxid <= 0;
        result.code = CORRAL_NO_NODE;
    } else if (event->type != CORRAL_EVENT_CREATED) {
        if (!watch->skips_renewal) {
            read_again(watch);
        }
        return;
    }
    watch->answer(watch->arg, &result);
}

static void on_watch_dropped(void *arg)
{
    static const struct corral_event event = {.type = CORRAL_EVENT_DATA,
                                              .zxid = -1};
    struct recipe_watch *watch = arg;

    if (result_code_for_state(corral_state(watch->client)) == CORRAL_OK) {
        on_watch_event(watch, &event);
    }
    watch_unref(watch);
}

/* Handles the release of the client watch. If the watch was dropped before it
 * fired, as happens with no_watch_reset, reads the znode again, because later
 * changes would otherwise go unnoticed. */
static void on_watch_released(void *arg)
{
    struct recipe_watch *watch = arg;

    watch->watched = false;
    list_remove(&watch->in_audit);
    if (watch->answered && !watch->fired && watch->slot != NULL &&
        result_code_for_state(corral_state(watch->client)) == CORRAL_OK) {
        corral_post(watch->client, 0, on_watch_dropped, watch);
        return;
    }
    watch_unref(watch);
}

static void remove_watch(struct recipe_watch *watch)
{
    struct corral_watch set = {.fn = on_watch_event, .arg = watch};
    int kind =
        watches_children(watch) ? CORRAL_WATCHES_CHILD : CORRAL_WATCHES_DATA;

    if (watch->expects_change && watch->found) {
        client_forget_watch(watch->client, watch->path, kind, &set);
        return;
    }
    /* Ignore errors, because closing the client also releases the watch. */
    (void)corral_remove_watches(watch->client, watch->path,
                                kind | CORRAL_WATCHES_LOCAL, &set, NULL, NULL);
}

static void on_read_reply(void *arg, const struct corral_result *result)
{
    struct recipe_watch *watch = arg;
    bool is_set =
        result->code == CORRAL_OK ||
        (result->code == CORRAL_NO_NODE && watch->kind == RECIPE_EXISTS);

    watch->found = result->code == CORRAL_OK;
    if (watch->slot != NULL) {
        watch->answered = is_set;
        if (is_set && watch->watched && !watch->skips_audit) {
            schedule_missed_event_check(watch, result);
        }
        watch->answer(watch->arg, result);
    } else if (watch->watched && is_set) {
        remove_watch(watch);
    }
    watch_unref(watch);
}

int recipe_send_read(struct corral *client, enum recipe_watch_kind kind,
                     const char *path, const struct corral_watch *watch,
                     corral_done_fn *done, void *arg)
{
    switch (kind) {
        case RECIPE_GET:
            return corral_get(client, path, watch, done, arg);
        case RECIPE_EXISTS:
            return corral_exists(client, path, watch, done, arg);
        case RECIPE_CHILDREN:
            return corral_children(client, path, watch, done, arg);
        case RECIPE_CHILDREN_STAT:
            return client_children_sample(client, path, 0, NULL, watch, done,
                                          arg);
    }
    return CORRAL_BAD_ARGUMENTS;
}

struct synced_read {
    struct corral *client;
    enum recipe_watch_kind kind;
    corral_done_fn *done;
    void *arg;
    char path[];
};

static void on_synced(void *arg, const struct corral_result *result)
{
    struct synced_read *read = arg;
    int code = result->code;

    if (code == CORRAL_OK) {
        code = recipe_send_read(read->client, read->kind, read->path, NULL,
                                read->done, read->arg);
    }
    if (code != CORRAL_OK) {
        read->done(read->arg, &(struct corral_result){.code = code});
    }
    mem_free(read);
}

int recipe_send_synced_read(struct corral *client, enum recipe_watch_kind kind,
                            const char *path, corral_done_fn *done, void *arg)
{
    size_t size = strlen(path) + 1;
    struct synced_read *read = mem_alloc(sizeof(*read) + size);
    int code;

    *read = (struct synced_read){client, kind, done, arg};
    memcpy(read->path, path, size);
    code = corral_sync(client, path, on_synced, read);
    if (code != CORRAL_OK) {
        mem_free(read);
    }
    return code;
}

static int send_read(void *arg, corral_done_fn *done, void *done_arg)
{
    struct recipe_watch *watch = arg;
    struct corral_watch set = {
        .fn = on_watch_event, .arg = watch, .release = on_watch_released};
    int code;

    if (watch->slot == NULL) {
        return CORRAL_CLOSING;
    }
    watch->watched = !watch->once;
    watch->refs += watch->watched;
    code = recipe_send_read(watch->client, watch->kind, watch->path,
                            watch->once ? NULL : &set, done, done_arg);
    if (code != CORRAL_OK) {
        /* Drop the watch's reference here, because a failed call never invokes
         * the release callback. */
        watch->refs -= watch->watched;
        watch->watched = false;
    }
    return code;
}

/* Allocates a watch that replaces the one in *slot. It starts with two
 * references, for the owner and for the first request. */
static struct recipe_watch *create_watch(struct recipe_watch **slot,
                                         struct corral *client,
                                         enum recipe_watch_kind kind,
                                         const char *path,
                                         corral_done_fn *answer, void *arg)
{
    struct recipe_watch *watch = MEM_NEW(struct recipe_watch);

    watch->client = client;
    watch->kind = kind;
    watch->path = mem_copy_text(path);
    watch->answer = answer;
    watch->arg = arg;
    watch->refs = 2;
    list_init(&watch->in_audit);
    recipe_unwatch(slot);
    *slot = watch;
    watch->slot = slot;
    return watch;
}

void recipe_watch(struct recipe_watch **slot, struct corral *client,
                  enum recipe_watch_kind kind, const char *path,
                  corral_done_fn *answer, void *arg)
{
    retry_start_detached(client, send_read, on_read_reply,
                         create_watch(slot, client, kind, path, answer, arg));
}

void recipe_read(struct recipe_watch **slot, struct corral *client,
                 enum recipe_watch_kind kind, const char *path,
                 corral_done_fn *answer, void *arg)
{
    struct recipe_watch *watch =
        create_watch(slot, client, kind, path, answer, arg);

    watch->once = true;
    retry_start_detached(client, send_read, on_read_reply, watch);
}

void recipe_watch_disable_polling(struct recipe_watch *watch)
{
    watch->skips_audit = true;
}

void recipe_watch_disable_renewal(struct recipe_watch *watch)
{
    watch->skips_renewal = true;
}

int64_t recipe_watch_event_zxid(const struct recipe_watch *watch,
                                enum corral_event_type type)
{
    return watch->fired && watch->event_type == type ? watch->event_zxid : -1;
}

bool recipe_watch_has_result(const struct recipe_watch *watch)
{
    return watch->answered;
}

void recipe_unwatch(struct recipe_watch **slot)
{
    struct recipe_watch *watch = *slot;

    if (watch != NULL) {
        *slot = NULL;
        watch->slot = NULL;
        list_remove(&watch->in_audit);
        if (watch->answered && watch->watched && !watch->fired) {
            remove_watch(watch);
        }
        watch_unref(watch);
    }
}

void recipe_unwatch_before_change(struct recipe_watch **slot)
{
    if (*slot != NULL) {
        (*slot)->expects_change = true;
        recipe_unwatch(slot);
    }
}

/* ---- recursive watches --------------------------------------------------- */

struct watch_removal {
    struct corral *client;
    char *path;
    struct corral_watch watch;
    int kind; /* an enum corral_watch_kind */
};

bool recipe_may_watch_recursively(const struct corral *client, const char *path)
{
    return !client_watches_children(client, path, on_watch_event);
}

static int send_removal(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct watch_removal *removal = arg;

    return corral_remove_watches(removal->client, removal->path,
                                 removal->kind | CORRAL_WATCHES_LOCAL,
                                 &removal->watch, done, done_arg);
}

/* Ignores other errors than the rejection of the kind, because closing the
 * client also releases the watch. */
static void on_removal_reply(void *arg, const struct corral_result *result)
{
    struct watch_removal *removal = arg;

    /* ZooKeeper 3.6 to 3.8 can remove a persistent watch only by removing all
     * kinds of watches. */
    if (result->code == CORRAL_MARSHALLING_ERROR &&
        removal->kind != CORRAL_WATCHES_ANY) {
        removal->kind = CORRAL_WATCHES_ANY;
        retry_start_detached(removal->client, send_removal, on_removal_reply,
                             removal);
    } else {
        mem_free(removal->path);
        mem_free(removal);
    }
}

void recipe_remove_recursive_watch(struct corral *client, const char *path,
                                   corral_event_fn *fn, void *arg)
{
    struct watch_removal *removal = MEM_NEW(struct watch_removal);

    removal->client = client;
    removal->path = mem_copy_text(path);
    removal->watch = (struct corral_watch){.fn = fn, .arg = arg};
    removal->kind = CORRAL_WATCHES_RECURSIVE;
    retry_start_detached(client, send_removal, on_removal_reply, removal);
}
