/* Validates and copies history queries, and encodes their subscriptions. */
#include "proto/history.h"

#include "base/bytes.h"
#include "proto/path.h"

static void store_grant(uint8_t *to, struct history_grant grant)
{
    bytes_store64(to, grant.start);
    bytes_store64(to + 8, grant.proof);
    bytes_store16(to + 16, grant.address);
}

struct slice history_grant_encode(struct history_grant grant,
                                  struct arena *arena)
{
    uint8_t *bytes = ARENA_NEW(arena, uint8_t, HISTORY_GRANT_SIZE);

    store_grant(bytes, grant);
    return slice_make(bytes, HISTORY_GRANT_SIZE);
}

struct history_grant history_grant_decode(struct slice bytes)
{
    if (bytes.len != HISTORY_GRANT_SIZE) {
        return (struct history_grant){0};
    }
    return (struct history_grant){bytes_load64(bytes.ptr),
                                  bytes_load64(bytes.ptr + 8),
                                  bytes_load16(bytes.ptr + 16)};
}

struct slice
history_subscription_encode(const struct history_subscription *subscription,
                            struct arena *arena)
{
    uint8_t *bytes = ARENA_NEW(arena, uint8_t, HISTORY_SUBSCRIPTION_SIZE);

    store_grant(bytes, subscription->grant);
    bytes_store64(bytes + HISTORY_GRANT_SIZE, subscription->began);
    bytes_store32(bytes + HISTORY_GRANT_SIZE + 8, subscription->levels);
    return slice_make(bytes, HISTORY_SUBSCRIPTION_SIZE);
}

struct history_subscription history_subscription_decode(struct slice bytes)
{
    if (bytes.len != HISTORY_SUBSCRIPTION_SIZE) {
        return (struct history_subscription){0};
    }
    return (struct history_subscription){
        history_grant_decode(slice_make(bytes.ptr, HISTORY_GRANT_SIZE)),
        bytes_load64(bytes.ptr + HISTORY_GRANT_SIZE),
        bytes_load32(bytes.ptr + HISTORY_GRANT_SIZE + 8)};
}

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
           (request->subscription.len == 0 ||
            request->subscription.len == HISTORY_SUBSCRIPTION_SIZE) &&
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
