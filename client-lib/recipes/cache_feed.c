/* Keeps a cache current by the feed. The cache's place is the id of the last
 * event, so after a break it gets only what has changed. Without a place it
 * reads the state, and compares that with what it has. */
#include <stdio.h>

#include "client-lib/feed.h"
#include "client-lib/history.h"
#include "client-lib/recipes/cache.h"

/* A walk is quicker than an index that is being built. */
enum { INDEX_WAIT_MS = 2000 };

static void set_place(struct corral_cache *cache, const char *id)
{
    recipe_lock(&cache->recipe);
    (void)snprintf(cache->place.id, sizeof(cache->place.id), "%s", id);
    recipe_unlock(&cache->recipe);
}

/* False: the history has lost the node's data. */
static bool apply(struct corral_cache *cache, const struct corral_entry *entry)
{
    struct cache_node *node;
    enum cache_stored stored;

    set_place(cache, "");
    if (feed_entry_removes(entry)) {
        (void)cache_remove(cache, cache_find(cache, entry->path));
        return true;
    }
    if ((entry->flags & (CORRAL_ENTRY_FORGOTTEN | CORRAL_ENTRY_DATA_LOST)) !=
        0) {
        return false;
    }
    node = cache_store(cache, entry->path,
                       slice_make(entry->data, entry->data_len), &entry->stat,
                       &stored);
    if (node != NULL) {
        node->seen = cache->walk;
        cache_report_stored(cache, node, stored);
    }
    return true;
}

/* Ends the feed, and goes on in another way. */
static void leave(struct corral_cache *cache, int code)
{
    bool had_state = !cache->reads_state;

    if (recipe_session_ended(code)) {
        cache_die(cache, code); /* the place stays for a later cache */
        return;
    }
    cache_feed_stop(cache);
    set_place(cache, "");
    cache_set_stale(cache);
    if (cache->recipe.ended) {
        return;
    }
    if (code == CORRAL_HISTORY_UNKNOWN && had_state && cache->may_reread) {
        cache->may_reread = false;
        if (cache_feed_start(cache)) {
            return;
        }
    }
    cache_use_watch(cache);
}

static void take_id(struct corral_cache *cache, const char *id)
{
    if (cache->reads_state) {
        cache->reads_state = false;
        cache_remove_unseen(cache);
    }
    if (!cache->recipe.ended) {
        set_place(cache, id);
        cache_drop_watch(cache);
    }
}

static bool on_event(void *arg, const struct corral_feed_event *event)
{
    struct corral_cache *cache = arg;

    recipe_ref(&cache->recipe);
    if (event->type == CORRAL_FEED_END) {
        leave(cache, event->code);
    } else if (event->type == CORRAL_FEED_STALE) {
        cache_set_stale(cache);
    } else if (event->entry != NULL && !apply(cache, event->entry)) {
        leave(cache, CORRAL_DATA_INCONSISTENCY);
    } else if (event->id != NULL) {
        take_id(cache, event->id);
    }
    if (event->type == CORRAL_FEED_CURRENT && !cache->recipe.ended) {
        cache->may_reread = true;
        cache_set_known(cache);
    }
    recipe_unref(&cache->recipe);
    return true;
}

void cache_feed_stop(struct corral_cache *cache)
{
    corral_follow_stop(cache->follower);
    cache->follower = NULL;
}

bool cache_feed_start(struct corral_cache *cache)
{
    struct corral *client = cache->recipe.client;
    struct corral_follow_options options = {
        .fn = on_event, .arg = cache, .wait_ms = INDEX_WAIT_MS};
    uint64_t viewpoint = client_history_viewpoint(client);

    if (viewpoint != cache->place.viewpoint) {
        cache_feed_stop(cache);
        recipe_lock(&cache->recipe);
        cache->place = (struct cache_place){.viewpoint = viewpoint};
        recipe_unlock(&cache->recipe);
    }
    if (cache->follower != NULL) {
        return true;
    }
    cache_read_none(cache);
    cache->reads_state = cache->place.id[0] == '\0';
    options.with_state = cache->reads_state;
    options.id = cache->reads_state ? NULL : cache->place.id;
    return corral_follow(client, cache->path, &options, &cache->follower) ==
           CORRAL_OK;
}
