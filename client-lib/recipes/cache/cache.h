/* Internal interface of the subtree cache. cache.c implements the lifecycle,
 * the watch and the public functions, cache_nodes.c stores the znodes,
 * cache_read.c reads them from the server, and cache_feed.c determines which
 * znodes changed while the client was disconnected.
 *
 * A persistent recursive watch reports the paths that changed but not their
 * data, so the cache reads each reported znode again. A connection delivers
 * replies and events in the order of the changes, so the most recent one is
 * always current. An event for a znode whose parent is not cached can be
 * ignored, because listing the parent will find that znode.
 *
 * A "walk" is a batch of reads that brings the cache up to date, with at most
 * READS_MAX requests in flight. A full walk reads the entire subtree from its
 * root. It runs when the watch is first set, and after a reconnect if the
 * history cannot supply the missed changes.
 *
 * Threads. Everything runs on the client's thread, which holds the recipe's
 * mutex while it modifies the tree. Other threads only read the tree, and must
 * hold the mutex. */
#ifndef CORRAL_RECIPES_CACHE_H
#define CORRAL_RECIPES_CACHE_H

#include "base/map.h"
#include "client-lib/history/history.h"
#include "client-lib/recipes/common/settled.h"

struct cache_node {
    struct map_link link; /* entry in corral_cache.nodes, keyed by path */
    char *path;
    struct list children, sibling;
    struct list *place; /* the list of siblings that contains this znode */
    void *data;         /* NULL if the znode's data is null */
    size_t len;
    struct corral_stat stat;
    /* The value of corral_cache.full_walks when a reload of the whole subtree
     * last read this znode. */
    uint64_t seen;
    bool listed; /* found in the child list that is being processed */
};

/* The cache's cursor: the position in the server's change history up to which
 * the cached znodes are current. */
struct cache_cursor {
    char cluster[CLUSTER_TEXT_SIZE]; /* the cluster ID, or "" if unknown */
    /* The cached znodes reflect all changes up to this zxid, which is 0 if
     * unknown. */
    int64_t zxid;
    /* The cached znodes reflect all permission changes up to this zxid, which
     * is 0 if unknown. */
    int64_t checked;
    /* The value of client_history_auth_hash() when the znodes were read. It
     * changes with the client's credentials. */
    uint64_t auth_generation;
};

struct corral_cache {
    struct recipe recipe;
    char *path;
    corral_cache_fn *fn;
    void *arg;
    /* The result that corral_cache_wait() waits for. It becomes OK once the
     * cache is up to date. */
    struct settled settled;
    struct recipe_timer retry_timer, cursor_timer;
    bool started, dead;
    bool watch_pending, watched;
    int tries;

    /* The following fields are protected by the recipe's mutex. */
    struct map nodes; /* all cached znodes (struct cache_node), by path */
    struct list root; /* contains the subtree's root znode if it exists */
    bool ever_known;
    int failure; /* the error that has stopped the updates for good, or OK */
    bool denied; /* the client may not read the root */
    struct cache_cursor place;

    /* The serial number of the current walk, which is a batch of reads that
     * refreshes the cache. Replies to the requests of earlier walks are
     * ignored. */
    uint64_t walk;
    /* the number of times the whole subtree was reloaded */
    uint64_t full_walks;
    struct list jobs;
    struct map queued; /* unsent jobs that read a znode's data, by path */
    size_t in_flight;  /* the number of requests in flight */
    /* the number of unfinished reads in the current refresh */
    size_t walk_left;
    bool walking, known;
    bool checking; /* cache_check_permissions() is in progress. */
};

/* ---- cache_nodes.c -------------------------------------------------------
 *
 * The caller must hold a reference to the cache when calling any function that
 * notifies the application, because the callback may destroy the cache. */

/* Marks the cache as up to date, and notifies the application and any
 * waiters. */
void cache_mark_current(struct corral_cache *cache);

/* Records whether the last read of the root was refused. */
void cache_set_denied(struct corral_cache *cache, bool denied);

/* Marks the cache as possibly out of date, and notifies the application. */
void cache_set_stale(struct corral_cache *cache);
struct cache_node *cache_find(const struct corral_cache *cache,
                              const char *path);

/* Returns the list in which the znode at path belongs, which is normally its
 * parent's list of children. Returns NULL if the parent is not cached. */
struct list *cache_sibling_list(struct corral_cache *cache, const char *path);

/* Removes a znode and its descendants from the cache, and reports each removal.
 * node may be NULL. Returns false if a callback destroyed the cache. */
bool cache_remove(struct corral_cache *cache, struct cache_node *node);

enum cache_stored { STORED_SAME, STORED_NEW, STORED_CHANGED };

/* Adds or updates a cached znode and returns it. The caller must then call
 * cache_report_stored(). Returns NULL if the parent is not cached or if a
 * callback destroyed the cache. */
struct cache_node *cache_store(struct corral_cache *cache, const char *path,
                               struct slice data,
                               const struct corral_stat *stat,
                               enum cache_stored *stored);

/* Notifies the application if cache_store() added or changed a znode. */
void cache_report_stored(struct corral_cache *cache,
                         const struct cache_node *node,
                         enum cache_stored stored);

/* Copies all znodes into the cache `to`, which must be empty and not yet in
 * use. */
void cache_copy_nodes(struct corral_cache *to, const struct corral_cache *from);
void cache_free_nodes(struct corral_cache *cache);

/* ---- cache_read.c -------------------------------------------------------- */

/* Starts a full walk of the subtree, discarding all queued reads. */
void cache_read_all(struct corral_cache *cache);

/* These two functions refresh selected znodes instead of the whole subtree.
 * Call cache_cancel_reads() first, then cache_queue_read() for each path, and
 * finally cache_start_queued_reads(). */
void cache_queue_read(struct corral_cache *cache, const char *path);
void cache_start_queued_reads(struct corral_cache *cache);

/* Sends an exists request, so that the zxid of its reply advances the history
 * cursor. */
void cache_advance_cursor(struct corral_cache *cache);

/* Discards the queued reads, and causes the replies to reads in flight to be
 * ignored. */
void cache_cancel_reads(struct corral_cache *cache);

/* Handles a watch event by removing the znode or reading it again. */
void cache_handle_event(struct corral_cache *cache,
                        const struct corral_event *event);

/* ---- cache_feed.c -------------------------------------------------------- */

/* Brings the cache up to date, using the history if possible. The watch must
 * already be set. */
void cache_catch_up(struct corral_cache *cache);

/* Reads the subtree again if the client's permissions on any of its znodes have
 * changed. The cache must be up to date (cache->known). */
void cache_check_permissions(struct corral_cache *cache);

/* ---- cache.c ------------------------------------------------------------- */

/* Marks the cache as stale after a transient error, and schedules a refresh. */
void cache_retry_later(struct corral_cache *cache);

/* Stops updating the cache permanently, and reports the error code to
 * waiters. */
void cache_fail(struct corral_cache *cache, int code);

#endif
