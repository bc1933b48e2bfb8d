/* A cache's inside. cache.c has its life, the user's calls and the watch;
 * cache_nodes.c the nodes; cache_read.c reads them; cache_feed.c finds out
 * which ones after a break.
 *
 * A persistent recursive watch reports which paths have changed, but not their
 * data, so each is read again. A connection delivers answers and events in the
 * order of the changes, so the last one is current. A node with an unknown
 * parent can be ignored: the parent's listing will include it. The whole
 * subtree is read when the watch is set, and after a reconnect if the history
 * cannot tell what has changed: in a walk from the root, with at most READS_MAX
 * requests at a time.
 *
 * Threads: all runs on the client's, which alone changes the tree, under the
 * recipe's lock; others read it under that lock. */
#ifndef CORRAL_RECIPES_CACHE_H
#define CORRAL_RECIPES_CACHE_H

#include "base/map.h"
#include "client-lib/history/history.h"
#include "client-lib/recipes/settled.h"

struct cache_node {
    struct map_link link; /* its key is path */
    char *path;
    struct list children, sibling;
    struct list *place; /* the list that has it */
    void *data;         /* NULL: none at all */
    size_t len;
    struct corral_stat stat;
    uint64_t seen; /* number of the last full walk that found it */
    bool listed;   /* in the listing at hand */
};

/* Where in the history the nodes are. */
struct cache_place {
    char cluster[CLUSTER_TEXT_SIZE]; /* "": not known */
    int64_t zxid; /* they reflect all changes up to it; 0: not known */
    /* The cached znodes reflect all permission changes up to this zxid, which
     * is 0 if unknown. */
    int64_t checked;
    uint64_t viewpoint; /* client_history_viewpoint() of the reads */
};

struct corral_cache {
    struct recipe recipe;
    char *path;
    corral_cache_fn *fn;
    void *arg;
    struct settled settled; /* OK: known */
    struct recipe_timer pause, mark;
    bool started, dead;
    bool watch_asked, watched;
    int tries;

    /* Under the lock. */
    struct map nodes; /* struct cache_node by path */
    struct list root; /* the node of the path, if it exists */
    bool ever_known;
    bool denied; /* the client may not read the root */
    struct cache_place place;

    /* Reads. Answers to requests of an earlier walk are ignored. */
    uint64_t walk;
    uint64_t full_walks; /* those from the root */
    struct list jobs;
    struct map queued; /* jobs that read a node and have not been sent */
    size_t under_way;  /* requests without an answer */
    size_t walk_left;  /* jobs and requests of the walk */
    bool walking, known;
    bool checking; /* cache_check_permissions() is in progress. */
};

/* ---- cache_nodes.c: functions that report need a reference --------------- */

void cache_set_known(struct corral_cache *cache);
/* Records whether the last read of the root was refused. */
void cache_set_denied(struct corral_cache *cache, bool denied);
void cache_set_stale(struct corral_cache *cache);
struct cache_node *cache_find(const struct corral_cache *cache,
                              const char *path);
/* The list for a node with this path: its parent's children. NULL: its parent
 * is unknown. */
struct list *cache_place_of(struct corral_cache *cache, const char *path);
/* With all below it; NULL is fine. False: the user has destroyed the cache. */
bool cache_remove(struct corral_cache *cache, struct cache_node *node);

enum cache_stored { STORED_SAME, STORED_NEW, STORED_OTHER };
/* NULL: its parent is unknown, or the user has destroyed the cache. Otherwise
 * cache_report_stored() must follow. */
struct cache_node *cache_store(struct corral_cache *cache, const char *path,
                               struct slice data,
                               const struct corral_stat *stat,
                               enum cache_stored *stored);
void cache_report_stored(struct corral_cache *cache,
                         const struct cache_node *node,
                         enum cache_stored stored);

/* to is empty, and not in use yet. */
void cache_copy_nodes(struct corral_cache *to, const struct corral_cache *from);
void cache_free_nodes(struct corral_cache *cache);

/* ---- cache_read.c -------------------------------------------------------- */

/* Begins a walk, which replaces all queued reads. */
void cache_read_all(struct corral_cache *cache);
/* A walk of single nodes instead, after cache_read_none(): name each, then
 * begin. */
void cache_read_want(struct corral_cache *cache, const char *path);
void cache_read_wanted(struct corral_cache *cache);
/* Asks something small, whose answer moves the place. */
void cache_read_mark(struct corral_cache *cache);
/* Stops reading: answers that are still to come are ignored. */
void cache_read_none(struct corral_cache *cache);
/* An event of the watch. */
void cache_read_event(struct corral_cache *cache,
                      const struct corral_event *event);

/* ---- cache_feed.c -------------------------------------------------------- */

/* Makes the cache known again. Its watch is set. */
void cache_catch_up(struct corral_cache *cache);
/* Reads the subtree again if the client's permissions on any of its znodes have
 * changed. Requires that cache->known is true. */
void cache_check_permissions(struct corral_cache *cache);

/* ---- cache.c ------------------------------------------------------------- */

/* A request got no answer: it catches up after a pause. */
void cache_broken(struct corral_cache *cache);
/* Ends the cache: code says why it cannot be read. */
void cache_die(struct corral_cache *cache, int code);

#endif
