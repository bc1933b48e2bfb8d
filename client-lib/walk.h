/* Traverses a subtree with ordinary read requests, for the recursive delete,
 * the CLI and the HTTP API.
 *
 * The traversal is breadth-first. Paths wait in a queue, and a limited number
 * of znodes are read concurrently. Because a client receives replies in request
 * order, a parent is visited before its children, and siblings are visited in
 * name order. Znodes that are deleted during the traversal are skipped.
 *
 * After walk_init(), all functions and callbacks run on the client's thread. */
#ifndef CORRAL_CLIENT_WALK_H
#define CORRAL_CLIENT_WALK_H

#include <corral/corral.h>

#include "base/buf.h"

/* Selects what is read from each znode. The data always includes the stat. */
enum walk_reads { WALK_PATHS, WALK_STAT, WALK_DATA, WALK_DATA_AND_ACL };

/* The properties of a znode that its stat does not reveal. */
struct walk_details {
    enum corral_kind kind;
    int64_t ttl_ms, sequence;
    int fence_levels; /* see client_znode_fn */
};

/* A visited znode, which is valid only during the visit callback. */
struct walk_node {
    const char *path;
    const struct corral_result *content; /* NULL with WALK_PATHS */
    const struct corral_result *acl;     /* only with WALK_DATA_AND_ACL */
    /* only with WALK_DATA_AND_ACL, and only if the server supports getZnode */
    const struct walk_details *details;
    const struct corral_stat *stat; /* NULL if the znode could not be listed */
};

struct walk {
    /* The caller sets these fields and zeroes the others. */
    struct corral *client;
    enum walk_reads reads;
    size_t window; /* the maximum number of znodes that are read at once */
    bool without_system; /* skips /zookeeper if the traversal starts at / */
    bool without_keeper; /* skips /keeper if the traversal starts at / */
    /* Lists the children of every znode without waiting for its stat. This
     * saves a round trip and detects unreadable leaves, but costs more
     * requests. A znode is then visited only after the reply to its listing. */
    bool list_leaves;
    /* Reports a failure if the root is deleted before it is fully listed. */
    bool root_must_exist;
    void (*visit)(void *arg, const struct walk_node *node);
    /* Reports a failed request. listing is true if the request listed children.
     * The traversal continues unless the callback calls walk_stop() or the
     * session has been replaced. */
    void (*failed)(void *arg, int code, const char *path, bool listing);
    /* Optional. While this returns true, no further znodes are requested. The
     * caller must call walk_resume() when the pause ends. */
    bool (*paused)(void *arg);
    /* Optional. Reports that the children of path were added to the queue. */
    void (*queued)(void *arg, const char *path);
    /* Reports the end of the traversal, and may free the walk. */
    void (*done)(void *arg);
    void *arg;

    struct buf queue;     /* NUL-terminated paths */
    size_t queue_at;      /* the offset of the next path */
    size_t active;        /* znodes with outstanding requests */
    uint64_t expirations; /* client_expirations() at the start */
    bool found;           /* the first znode was read successfully */
    bool started, stopped;
    bool lacks_get_znode;
};

/* Prepares a traversal of path. walk_resume() starts it. The `failed` callback
 * may call this function again to retry a path. */
void walk_init(struct walk *walk, const char *path);
/* Requests as many znodes as the window allows, or calls done if no work
 * remains. arg is the struct walk. Must not be called after done. */
void walk_resume(void *arg);
/* Stops the traversal by discarding the queued paths. Znodes whose requests
 * were already sent are still reported, and done is called after their last
 * reply. If no requests are outstanding, the caller must call walk_resume() to
 * complete the traversal. */
void walk_stop(struct walk *walk);

/* Returns the names in result in sorted order. The caller must free the array,
 * but not the names. */
const char **walk_sorted_names(const struct corral_result *result);

#endif
