/* Reads the children of a znode individually, for corral_children_data(), the
 * lists of members and contenders, and the HTTP API. */
#ifndef CORRAL_RECIPES_CHILDREN_DATA_H
#define CORRAL_RECIPES_CHILDREN_DATA_H

#include <corral/corral.h>

struct children_read_options {
    size_t window; /* limits the outstanding requests; 0 selects the default */
    size_t bytes; /* unless 0, no more requests are sent after this much data */
    bool stat_only;     /* reads the stats without the data */
    bool omits_deleted; /* leaves deleted children out of names and parts */
    bool with_paths;    /* sets the `path` of each part */
    /* Retries each request until the session is lost. Only the errors that end
     * the retries or the session then fail the whole call. */
    bool retries;
};

/* Reads each child of path that is in list->names with a separate request. If
 * path is NULL, list->names contains full paths.
 *
 * The result has the stat of list, the names of the children, and one part for
 * each child that was read. There are fewer parts than names if options.bytes
 * was reached. Without options.retries, the code of a part is OK, NO_NODE or
 * NO_AUTH, and any other error fails the whole call. With options.retries, a
 * part can have any code except a transient error or one that means the session
 * is no longer valid.
 *
 * Must be called on the client's thread, and may call done before it returns.
 * The arguments are copied. */
void children_read_each(struct corral *client, const char *path,
                        const struct corral_result *list,
                        struct children_read_options options,
                        corral_done_fn *done, void *arg);

#endif
