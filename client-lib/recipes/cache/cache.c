/* Implements the lifecycle of a subtree cache, its recursive watch, and the
 * public functions that read from it. See cache.h for the design. */
#include "client-lib/recipes/cache/cache.h"

#include "base/mem.h"

enum { CURSOR_REFRESH_MS = 15000 };

void cache_fail(struct corral_cache *cache, int code)
{
    cache->dead = true;
    recipe_lock(&cache->recipe);
    cache->failure = code;
    recipe_unlock(&cache->recipe);
    recipe_timer_stop(&cache->cursor_timer);
    cache_cancel_reads(cache);
    recipe_ref(&cache->recipe);
    cache_set_stale(cache);
    settled_set_result(&cache->settled, code);
    recipe_unref(&cache->recipe);
}

void cache_retry_later(struct corral_cache *cache)
{
    cache_cancel_reads(cache);
    recipe_ref(&cache->recipe);
    cache_set_stale(cache);
    if (!cache->recipe.ended && !cache->dead) {
        /* If the client reconnects before the timer fires, the state callback
         * refreshes the cache immediately. */
        recipe_timer_set(&cache->retry_timer,
                         1 + recipe_backoff_ms(cache->tries++));
    }
    recipe_unref(&cache->recipe);
}

static void on_watch_event(void *arg, const struct corral_event *event)
{
    struct corral_cache *cache = arg;

    if (cache->recipe.ended || cache->dead) {
        return;
    }
    recipe_ref(&cache->recipe);
    cache_handle_event(cache, event);
    recipe_unref(&cache->recipe);
}

/* Handles the release of the watch. If the cache did not remove the watch
 * itself, it must set the watch again and refresh. With no_watch_reset, this
 * happens on every reconnect. */
static void on_watch_released(void *arg)
{
    struct corral_cache *cache = arg;

    if (cache->watched) {
        cache->watched = false;
        if (!cache->recipe.ended && !cache->dead) {
            cache_retry_later(cache);
        }
    }
    recipe_unref(&cache->recipe);
}

static void remove_watch(struct corral_cache *cache)
{
    cache->watched = false;
    recipe_remove_recursive_watch(cache->recipe.client, cache->path,
                                  on_watch_event, cache);
}

static void on_watch_added(void *arg, const struct corral_result *result)
{
    struct corral_cache *cache = arg;

    cache->watch_pending = false;
    cache->watched = result->code == CORRAL_OK;
    if (cache->recipe.ended) {
        if (cache->watched) {
            remove_watch(cache);
        }
    } else if (cache->dead) {
        /* The cache has failed permanently. There is no watch to remove,
         * because the watch was removed with the session. */
    } else if (cache->watched) {
        cache->tries = 0;
        cache_catch_up(cache);
    } else if (recipe_may_retry(result->code)) {
        cache_retry_later(cache);
    } else {
        cache_fail(cache, result->code);
    }
    recipe_unref(&cache->recipe);
}

/* Sets the recursive watch. Takes two references to the cache: one until the
 * watch is released, and one until the request completes. */
static void set_watch(struct corral_cache *cache)
{
    struct corral_watch watch = {
        .fn = on_watch_event, .arg = cache, .release = on_watch_released};
    int code;

    if (cache->watch_pending) {
        return;
    }
    cache->watch_pending = true;
    recipe_ref(&cache->recipe);
    recipe_ref(&cache->recipe);
    code =
        corral_add_watch(cache->recipe.client, cache->path,
                         CORRAL_WATCH_RECURSIVE, &watch, on_watch_added, cache);
    if (code != CORRAL_OK) {
        struct corral_result result = {.code = code};

        /* Drop the watch's reference, because the watch was never set. */
        recipe_unref(&cache->recipe);
        on_watch_added(cache, &result);
    }
}

/* Refreshes the cache, setting the watch first if necessary. */
static void resume_refresh(struct corral_cache *cache)
{
    if (cache->watched) {
        cache_catch_up(cache);
    } else {
        set_watch(cache);
    }
}

static void start_cache(void *arg)
{
    struct corral_cache *cache = arg;
    int code = result_code_for_state(corral_state(cache->recipe.client));

    cache->started = true;
    if (code != CORRAL_OK) {
        cache_fail(cache, code);
    } else {
        recipe_timer_set(&cache->cursor_timer, CURSOR_REFRESH_MS);
        set_watch(cache);
    }
}

static void on_retry_timer(void *arg)
{
    struct corral_cache *cache = arg;

    if (!cache->recipe.ended && !cache->dead) {
        resume_refresh(cache);
    }
}

/* Periodically advances the cache's position in the server's change history,
 * which would otherwise become too old to resume from if the subtree does not
 * change. Also detects znodes that have become readable or unreadable. */
static void on_cursor_timer(void *arg)
{
    struct corral_cache *cache = arg;

    recipe_timer_set(&cache->cursor_timer, CURSOR_REFRESH_MS);
    recipe_ref(&cache->recipe);
    if (cache->known) {
        cache_advance_cursor(cache);
    }
    if (cache->known && !cache->recipe.ended) {
        cache_check_permissions(cache);
    }
    recipe_unref(&cache->recipe);
}

static void on_session_state(void *recipe, enum corral_state state)
{
    struct corral_cache *cache = recipe;
    int code = result_code_for_state(state);

    if (!cache->started || cache->dead) {
        return;
    }
    if (code != CORRAL_OK) {
        cache_fail(cache, code);
    } else if (state == CORRAL_STATE_CONNECTED ||
               state == CORRAL_STATE_READ_ONLY) {
        recipe_timer_stop(&cache->retry_timer);
        resume_refresh(cache);
    } else { /* CONNECTING or LOST */
        cache_cancel_reads(cache);
        cache_set_stale(cache);
    }
}

static void stop_cache(void *recipe)
{
    struct corral_cache *cache = recipe;

    recipe_timer_stop(&cache->retry_timer);
    recipe_timer_stop(&cache->cursor_timer);
    cache_cancel_reads(cache);
    settled_set_result(&cache->settled, CORRAL_CLOSING);
    if (cache->watched) {
        remove_watch(cache);
    }
}

static void cache_free(void *recipe)
{
    struct corral_cache *cache = recipe;

    cache_cancel_reads(cache);
    map_deinit(&cache->queued);
    cache_free_nodes(cache);
    mem_free(cache->path);
    mem_free(cache);
}

/* Creates a cache. If earlier is not NULL, the new cache starts with a copy of
 * its znodes and its history cursor. */
static int create_cache(struct corral *client, const char *path,
                        struct corral_cache *earlier, corral_cache_fn *fn,
                        void *arg, struct corral_cache **cache)
{
    static const struct recipe_type type = {
        .state = on_session_state, .end = stop_cache, .free = cache_free};
    int code = recipe_check_client_path(client, path);
    struct corral_cache *made;

    if (cache == NULL) {
        return reason_null_argument("cache");
    }
    *cache = NULL;
    if (code != CORRAL_OK) {
        return code;
    }
    made = MEM_NEW(struct corral_cache);
    made->path = mem_copy_text(path);
    made->fn = fn;
    made->arg = arg;
    settled_init(&made->settled, &made->recipe);
    map_init(&made->nodes, recipe_random());
    map_init(&made->queued, recipe_random());
    list_init(&made->root);
    list_init(&made->jobs);
    if (earlier != NULL) {
        recipe_lock(&earlier->recipe);
        cache_copy_nodes(made, earlier);
        made->place = earlier->place;
        made->ever_known = earlier->ever_known;
        made->denied = earlier->denied;
        recipe_unlock(&earlier->recipe);
    }
    recipe_init(&made->recipe, client, &type);
    recipe_timer_init(&made->retry_timer, &made->recipe, on_retry_timer);
    recipe_timer_init(&made->cursor_timer, &made->recipe, on_cursor_timer);
    recipe_post_call(&made->recipe, start_cache, made);
    *cache = made;
    return CORRAL_OK;
}

int corral_cache_create(struct corral *client, const char *path,
                        corral_cache_fn *fn, void *arg,
                        struct corral_cache **cache)
{
    return create_cache(client, path, NULL, fn, arg, cache);
}

int corral_cache_create_from(struct corral *client,
                             struct corral_cache *earlier, corral_cache_fn *fn,
                             void *arg, struct corral_cache **cache)
{
    int code = recipe_check_handle(earlier);

    if (code != CORRAL_OK) {
        if (cache != NULL) {
            *cache = NULL;
        }
        return code;
    }
    return create_cache(client, earlier->path, earlier, fn, arg, cache);
}

void corral_cache_destroy(struct corral_cache *cache)
{
    recipe_destroy(cache);
}

int corral_cache_wait(struct corral_cache *cache, int wait_ms)
{
    int code = recipe_check_handle(cache);

    return code != CORRAL_OK
               ? code
               : settled_wait(&cache->settled, wait_ms, CORRAL_CONNECTION_LOSS);
}

int corral_cache_await(struct corral_cache *cache, int wait_ms,
                       corral_code_fn *done, void *arg)
{
    int code = recipe_check_handle(cache);

    return code != CORRAL_OK
               ? code
               : settled_wait_async(&cache->settled, wait_ms, done, arg);
}

/* Returns a cached znode's data, stat and child names as a result, which the
 * caller must free with corral_result_free(). */
static struct corral_result *copy_node(const struct cache_node *node)
{
    struct corral_result result = {.path = node->path,
                                   .data = node->data,
                                   .data_len = node->len,
                                   .stat = &node->stat};
    const char **names;
    struct corral_result *copy;
    size_t count = 0;

    LIST_EACH (&node->children, at, after) {
        count++;
    }
    names = MEM_ARRAY(const char *, count + 1);
    LIST_EACH (&node->children, at, after) {
        names[result.names_count++] =
            recipe_basename(LIST_ENTRY(at, struct cache_node, sibling)->path);
    }
    result.names = names;
    copy = result_copy(&result);
    mem_free(names);
    return copy;
}

/* Returns the error that has stopped the updates for good, or OK. Also checks
 * the client's state, which other threads see before the cache is notified. The
 * caller must hold the recipe's mutex. */
static int find_failure_locked(const struct corral_cache *cache)
{
    return cache->failure != CORRAL_OK
               ? cache->failure
               : result_code_for_state(corral_state(cache->recipe.client));
}

int corral_cache_get(const struct corral_cache *cache, const char *path,
                     struct corral_result **result)
{
    /* Cast away const to take the mutex. The cache itself is not modified. */
    struct corral_cache *locked = (struct corral_cache *)(uintptr_t)cache;
    const struct cache_node *node;
    int code = path == NULL ? reason_null_argument("path")
                            : recipe_check_handle(cache);

    if (result != NULL) {
        *result = NULL;
    }
    if (code != CORRAL_OK) {
        return code;
    }
    recipe_lock(&locked->recipe);
    node = cache_find(cache, path);
    code = find_failure_locked(cache);
    if (code != CORRAL_OK) {
        reason_set("the cache is no longer updated (create a new cache)");
    } else if (!cache->ever_known) {
        code = recipe_set_invalid_state_error(
            "the cache is not loaded yet; call corral_cache_wait() first");
    } else if (cache->denied) {
        code = CORRAL_NO_AUTH;
    } else if (node == NULL) {
        code = CORRAL_NO_NODE;
    } else if (result != NULL) {
        *result = copy_node(node);
    }
    recipe_unlock(&locked->recipe);
    return code;
}

size_t corral_cache_count(const struct corral_cache *cache)
{
    struct corral_cache *locked = (struct corral_cache *)(uintptr_t)cache;
    size_t count;

    if (recipe_check_handle(cache) != CORRAL_OK) {
        return 0;
    }
    recipe_lock(&locked->recipe);
    count =
        find_failure_locked(cache) == CORRAL_OK ? map_count(&cache->nodes) : 0;
    recipe_unlock(&locked->recipe);
    return count;
}
