/* Reads a cache's znodes from the server, limiting the number of requests in
 * flight, and applies the results to the cache. */
#include <string.h>

#include "base/mem.h"
#include "client-lib/recipes/cache/cache.h"

enum { READS_MAX = 64 };

enum job_kind {
    JOB_NODE,
    JOB_LIST,  /* list a znode's children */
    JOB_CURSOR /* send an exists request just to learn the current zxid */
};

/* A read request that is queued or in flight. */
struct read_job {
    struct list link;    /* entry in corral_cache.jobs until it is sent */
    struct map_link key; /* entry in corral_cache.queued (JOB_NODE only) */
    struct corral_cache *cache;
    char *path;
    enum job_kind kind;
    /* True if this read is part of the current refresh, which cannot finish
     * until the read does. */
    bool walks;
    uint64_t walk;
};

/* ---- queuing reads ------------------------------------------------------- */

static void job_free(struct read_job *job)
{
    mem_free(job->path);
    mem_free(job);
}

void cache_cancel_reads(struct corral_cache *cache)
{
    cache->walk++;
    cache->walk_left = 0;
    cache->walking = false;
    LIST_EACH (&cache->jobs, at, after) {
        struct read_job *job = LIST_ENTRY(at, struct read_job, link);

        list_remove(at);
        if (job->kind == JOB_NODE) {
            map_remove(&cache->queued, &job->key);
        }
        job_free(job);
    }
}

static void add_job(struct corral_cache *cache, const char *path,
                    enum job_kind kind, bool walks)
{
    struct read_job *job = MEM_NEW(struct read_job);

    job->cache = cache;
    job->path = mem_copy_text(path);
    job->kind = kind;
    job->walks = walks;
    job->walk = cache->walk;
    cache->walk_left += walks;
    list_push_back(&cache->jobs, &job->link);
    if (kind == JOB_NODE) {
        map_add_bytes(&cache->queued, &job->key, slice_from_text(job->path));
    }
}

/* Queues a read of path, unless one is already queued, in which case that read
 * will see the latest change. */
static void queue_node_read(struct corral_cache *cache, const char *path,
                            bool walks)
{
    struct map_link *link =
        map_find_bytes(&cache->queued, slice_from_text(path));

    if (link == NULL) {
        add_job(cache, path, JOB_NODE, walks);
        return;
    }
    struct read_job *job = MAP_ENTRY(link, struct read_job, key);

    if (walks && !job->walks) {
        job->walks = true;
        cache->walk_left++;
    }
}

/* ---- handling replies ---------------------------------------------------- */

/* Applies the result of a data read to the cache, and queues a listing of the
 * znode's children if necessary. */
static void handle_node_data(struct corral_cache *cache,
                             const struct read_job *job,
                             const struct corral_result *result)
{
    struct cache_node *node;
    enum cache_stored stored;
    bool visits;

    if (strcmp(job->path, cache->path) == 0) {
        cache_set_denied(cache, result->code == CORRAL_NO_AUTH);
    }
    /* Treat an unreadable znode as if it did not exist. */
    if (result->code != CORRAL_OK) {
        (void)cache_remove(cache, cache_find(cache, job->path));
        return;
    }
    node = cache_store(cache, job->path,
                       slice_make(result->data, result->data_len), result->stat,
                       &stored);
    if (node == NULL) {
        return;
    }
    /* A walk must not wait for the listings that events cause, because it would
     * never end while znodes are being created. The walk therefore lists a
     * znode itself, even if an event has led to that znode first. */
    visits = job->walks || cache->known;
    if (stored == STORED_NEW || (visits && node->seen != cache->full_walks)) {
        node->seen = visits ? cache->full_walks : cache->full_walks - 1;
        if (result->stat->children_count > 0 || !list_empty(&node->children)) {
            add_job(cache, job->path, JOB_LIST, job->walks);
        }
    }
    cache_report_stored(cache, node, stored);
}

/* Queues a read for each listed child, and removes the cached children that are
 * no longer listed. */
static void handle_child_list(struct corral_cache *cache,
                              const struct read_job *job,
                              const struct corral_result *result)
{
    struct cache_node *node = cache_find(cache, job->path);

    if (node == NULL || result->code == CORRAL_NO_NODE) {
        /* The znode has been deleted. The watch will report it if it is
         * re-created. */
        return;
    }
    LIST_EACH (&node->children, at, after) {
        LIST_ENTRY(at, struct cache_node, sibling)->listed = false;
    }
    for (size_t i = 0; i < result->names_count; i++) {
        char *path = recipe_join_path(job->path, result->names[i]);
        struct cache_node *child = cache_find(cache, path);

        if (child != NULL) {
            child->listed = true;
        }
        queue_node_read(cache, path, job->walks);
        mem_free(path);
    }
    LIST_EACH (&node->children, at, after) {
        struct cache_node *child = LIST_ENTRY(at, struct cache_node, sibling);

        if (!child->listed && !cache_remove(cache, child)) {
            return;
        }
    }
}

/* Records the completion of a read. After the last read of a refresh, marks the
 * cache as up to date. If no other reads remain, also advances the cache's
 * position in the history to the reply's zxid. That is safe, because all watch
 * events up to that zxid arrived before the reply. */
static void record_job_done(struct corral_cache *cache,
                            const struct read_job *job, int64_t zxid)
{
    cache->walk_left -= job->walks;
    if (cache->place.checked == 0) {
        /* This is the first reply of a full reload, so the reloaded znodes
         * reflect all permission changes up to its zxid. */
        recipe_lock(&cache->recipe);
        cache->place.checked = zxid;
        recipe_unlock(&cache->recipe);
    }
    if (!cache->walking || cache->walk_left > 0) {
        return;
    }
    if (cache->in_flight == 0 && list_empty(&cache->jobs) && zxid > 0) {
        recipe_lock(&cache->recipe);
        cache->place.zxid = zxid;
        recipe_unlock(&cache->recipe);
    }
    cache_mark_current(cache);
}

static void send_queued_reads(struct corral_cache *cache);

static void on_read_reply(void *arg, const struct corral_result *result)
{
    struct read_job *job = arg;
    struct corral_cache *cache = job->cache;

    cache->in_flight--;
    if (!cache->recipe.ended && job->walk == cache->walk) {
        if (recipe_may_retry(result->code)) {
            cache_retry_later(cache);
        } else if (recipe_session_ended(result->code)) {
            cache_fail(cache, result->code);
        } else {
            if (job->kind == JOB_LIST) {
                handle_child_list(cache, job, result);
            } else if (job->kind == JOB_NODE) {
                handle_node_data(cache, job, result);
            } else if (cache->denied != (result->code == CORRAL_NO_AUTH)) {
                /* The root has become readable or unreadable, so read it again.
                 * Permission changes trigger no watch event. */
                queue_node_read(cache, cache->path, job->walks);
            }
            if (!cache->recipe.ended && job->walk == cache->walk) {
                record_job_done(cache, job, result->zxid);
            }
        }
    }
    if (!cache->recipe.ended) {
        send_queued_reads(cache);
    }
    job_free(job);
    recipe_unref(&cache->recipe);
}

/* Sends a job's request. Returns false if the client rejected it, in which case
 * the job has been requeued or freed. */
static bool send_read(struct read_job *job)
{
    struct corral_cache *cache = job->cache;
    int code;

    cache->in_flight++;
    recipe_ref(&cache->recipe);
    code = recipe_send_read(cache->recipe.client,
                            job->kind == JOB_NODE   ? RECIPE_GET
                            : job->kind == JOB_LIST ? RECIPE_CHILDREN
                                                    : RECIPE_EXISTS,
                            job->path, NULL, on_read_reply, job);
    if (code != CORRAL_OK) {
        /* The client has too many outstanding requests or is no longer
         * usable. */
        cache->in_flight--;
        if (code == CORRAL_BUSY && cache->in_flight > 0) {
            /* Requeue the job, and retry when the next reply frees capacity. */
            list_push_front(&cache->jobs, &job->link);
            if (job->kind == JOB_NODE) {
                map_add_bytes(&cache->queued, &job->key,
                              slice_from_text(job->path));
            }
            recipe_unref(&cache->recipe);
            return false;
        }
        job_free(job);
        if (recipe_may_retry(code)) {
            cache_retry_later(cache);
        } else {
            cache_fail(cache, code);
        }
        recipe_unref(&cache->recipe);
    }
    return code == CORRAL_OK;
}

/* Sends queued jobs until READS_MAX requests are in flight. */
static void send_queued_reads(struct corral_cache *cache)
{
    while (!list_empty(&cache->jobs) && cache->in_flight < READS_MAX) {
        struct read_job *job =
            LIST_ENTRY(cache->jobs.next, struct read_job, link);

        list_remove(&job->link);
        if (job->kind == JOB_NODE) {
            map_remove(&cache->queued, &job->key);
        }
        if (!send_read(job)) {
            return;
        }
    }
}

/* ---- entry points -------------------------------------------------------- */

void cache_read_all(struct corral_cache *cache)
{
    cache_cancel_reads(cache);
    cache->walking = true;
    cache->full_walks++;
    queue_node_read(cache, cache->path, true);
    send_queued_reads(cache);
}

void cache_queue_read(struct corral_cache *cache, const char *path)
{
    queue_node_read(cache, path, true);
}

void cache_start_queued_reads(struct corral_cache *cache)
{
    cache->walking = true;
    add_job(cache, cache->path, JOB_CURSOR, true);
    send_queued_reads(cache);
}

void cache_advance_cursor(struct corral_cache *cache)
{
    add_job(cache, cache->path, JOB_CURSOR, false);
    send_queued_reads(cache);
}

void cache_handle_event(struct corral_cache *cache,
                        const struct corral_event *event)
{
    if (event->type == CORRAL_EVENT_DELETED) {
        (void)cache_remove(cache, cache_find(cache, event->path));
    } else if ((event->type == CORRAL_EVENT_CREATED ||
                event->type == CORRAL_EVENT_DATA) &&
               cache_sibling_list(cache, event->path) != NULL) {
        /* Read the znode only if its parent is cached. Otherwise, the pending
         * listing of the parent will find it. */
        queue_node_read(cache, event->path, false);
        send_queued_reads(cache);
    }
}
