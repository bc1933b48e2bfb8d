/* Searches for znodes on the server, one page per request, for `corral find`,
 * `corral du` and the HTTP gateway. On servers other than Corral, a search
 * fails with UNIMPLEMENTED. These functions are not exported. */
#ifndef CORRAL_CLIENT_LIB_FIND_NODES_H
#define CORRAL_CLIENT_LIB_FIND_NODES_H

#include <corral/corral.h>

#include "proto/find.h"

/* Summary information about one page of search results. */
struct found_page {
    int64_t walk; /* token for the next request; 0 on the last page */
    int64_t visited, unreadable;
};
/* Additional details of one znode that a search found. The znode's path and, if
 * the znode is readable, its stat are in the corresponding element of the
 * result's parts array. */
struct found_node {
    int32_t kind; /* enum zk_find_kind, or 0 if the znode is unreadable */
    int64_t nodes, bytes;
};

/* Searches the subtree at path, ignoring request->path. Each matching znode is
 * returned as a part of the result. OPERATION_TIMEOUT means that the server has
 * discarded the traversal, so the search must be restarted. */
int client_find(struct corral *client, const char *path,
                const struct zk_find_request *request, corral_done_fn *done,
                void *arg);

struct found_page found_page(const struct corral_result *result);
struct found_node found_node(const struct corral_result *part);

#endif
