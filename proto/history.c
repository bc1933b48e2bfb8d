/* Validates and copies history queries. */
#include "proto/history.h"

#include "proto/path.h"

bool history_request_valid(const struct zk_history_request *request)
{
    bool any_depth = request->question == ZK_HISTORY_STATE;

    return request->question >= ZK_HISTORY_LOG &&
           request->question <= ZK_HISTORY_FORGET &&
           (request->options & ~ZK_HISTORY_OPTIONS) == 0 &&
           !slice_is_absent(request->path) && path_is_valid(request->path) &&
           request->depth >= ZK_HISTORY_ALL_DEPTHS &&
           (any_depth || request->depth <= 0) && request->limit >= 0 &&
           request->since_time >= 0 &&
           (request->question != ZK_HISTORY_FORGET ||
            request->zxid != ZK_HISTORY_START);
}

struct history_client_query
history_client_query_copy(const struct history_client_query *query,
                          struct arena *arena)
{
    struct history_client_query copy = *query;
    struct zk_auth *auth = ARENA_NEW(arena, struct zk_auth, copy.auth_count);

    for (size_t i = 0; i < copy.auth_count; i++) {
        auth[i] = (struct zk_auth){arena_copy(arena, copy.auth[i].scheme),
                                   arena_copy(arena, copy.auth[i].id),
                                   copy.auth[i].super};
    }
    copy.auth = auth;
    copy.frame = arena_copy(arena, copy.frame);
    copy.epochs = arena_copy(arena, copy.epochs);
    return copy;
}
