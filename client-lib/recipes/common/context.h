/* The state that all recipes of one client share. */
#ifndef CORRAL_RECIPES_CONTEXT_H
#define CORRAL_RECIPES_CONTEXT_H

#include <corral/corral.h>

#include "base/list.h"

enum { LONG_QUEUE_HINTS = 64 };

struct recipe_context {
    /* The watches that common_read.c checks periodically, because an ACL change
     * can make the server drop their events. */
    struct list audited_watches;
    bool audit_scheduled;
    /* True if the latest deletion event had no zxid, as before ZooKeeper 3.9.
     */
    bool events_lack_zxids;
    void *counters;       /* a tsearch() tree of the writers in counter.c */
    struct list removals; /* the unfinished deletions of owned_delete.c */
    /* The znodes with shared names that are in use, and the hashes of the paths
     * of long wait queues. See lock/long_queue.h. */
    struct list shared_nodes;
    uint64_t long_queues[LONG_QUEUE_HINTS];
};

/* Returns the client's context, which is created on first use and freed with
 * the client. Must be called on the client's thread. */
struct recipe_context *recipe_context(struct corral *client);

#endif
