/* The scope of a path index, which is a small index that serves the queries
 * about one znode. The indexer skips all changes outside the scope, so it
 * builds a path index many times faster than the full index of a chapter. Both
 * kinds of index have the same format and are read by the same code. */
#ifndef CORRAL_SERVER_HISTORY_SCOPE_H
#define CORRAL_SERVER_HISTORY_SCOPE_H

#include "proto/history.h"

/* The value of an unused element of index_scope.times_ms. */
#define SCOPE_NO_TIME INT64_MIN
#define SCOPE_TIMES 2

struct index_scope {
    struct slice path;
    /* The only times for which index_search_time() may be called. */
    int64_t times_ms[SCOPE_TIMES];
    /* True once an ephemeral znode in the scope has been indexed. Until then,
     * the indexer can skip the closing of sessions. */
    bool has_ephemerals;
};

/* Determines the scope that a request needs, which borrows the request's path.
 * Returns false if the request needs the full index. */
bool scope_from_request(const struct zk_history_request *request,
                        struct index_scope *scope);
/* Returns a copy for a new index. The caller must free it with mem_free(). */
struct index_scope *scope_copy(const struct index_scope *scope);
/* Returns true if an index with this scope serves the scope `wanted` too. */
bool scope_includes(const struct index_scope *scope,
                    const struct index_scope *wanted);
/* Returns true if the znode is in the scope. A NULL scope denotes the full
 * index, which contains every znode. */
bool scope_has_path(const struct index_scope *scope, struct slice path);
/* Returns true if the scope has a time t for which from_ms <= t < to_ms. */
bool scope_has_time_between(const struct index_scope *scope, int64_t from_ms,
                            int64_t to_ms);

#endif
