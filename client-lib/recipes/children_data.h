/* The part of corral_children_data() that the HTTP API also uses. */
#ifndef CORRAL_RECIPES_CHILDREN_DATA_H
#define CORRAL_RECIPES_CHILDREN_DATA_H

#include <corral/corral.h>

struct children_read_limits {
    size_t window;  /* the maximum number of outstanding requests */
    size_t bytes;   /* no more requests are sent after this much data */
    bool stat_only; /* reads the stats without the data */
};

/* Reads each child of path that is in list->names with a separate request.
 *
 * The result has the names and the stat of list, and one part for each child
 * that was read. There are fewer parts than names if limits.bytes was reached.
 * The code of a part is OK, NO_NODE or NO_AUTH, and any other error fails the
 * whole call.
 *
 * Must be called on the client's thread, and may call done before it returns.
 * The arguments are copied. */
void children_read_each(struct corral *client, const char *path,
                        const struct corral_result *list,
                        struct children_read_limits limits,
                        corral_done_fn *done, void *arg);

#endif
