/* Determines since when a client has been following the path of its query. See
 * docs/internals/history.md#access-to-past-values. */
#include "proto/path.h"
#include "server/history/cursor_tags.h"
#include "server/history/query.h"

/* Limit the work of looking for the ancestor to which a grant belongs. */
#define ANCESTORS_MAX 16
#define ANCESTOR_LEN_MAX 1024

static zxid_t earlier(zxid_t a, zxid_t b)
{
    return a < b ? a : b;
}

static zxid_t later(zxid_t a, zxid_t b)
{
    return a > b ? a : b;
}

/* Returns true for the queries with which a subscriber reads changes and
 * states, even if the request has no subscription. */
static bool is_feed_query(const struct zk_history_request *request)
{
    return request->question == ZK_HISTORY_CHANGES ||
           (request->question == ZK_HISTORY_STATE && request->since_zxid != 0);
}

/* Returns true if the grant was issued for the path or one of its ancestors. */
static bool grant_covers(const struct history_client_query *question,
                         struct slice path, struct history_grant grant)
{
    size_t tried = 0;

    if (cursor_tags_verify_grant(question, path, grant)) {
        return true;
    }
    for (size_t len = 1;
         len < min_size(path.len, ANCESTOR_LEN_MAX) && tried < ANCESTORS_MAX;
         len++) {
        if (len == 1 || path.ptr[len] == '/') {
            if (cursor_tags_verify_grant(question, slice_make(path.ptr, len),
                                         grant)) {
                return true;
            }
            tried++;
        }
    }
    return false;
}

bool query_accept_subscription(struct query_context *query)
{
    const struct history_client_query *question = query->question;
    const struct zk_history_request *request = &query->request;
    struct history_subscription subscription =
        history_subscription_decode(request->subscription);
    struct slice path = request->path;
    zxid_t since = ZK_HISTORY_NOW;
    uint16_t address = cursor_tags_hash_address(question);

    if (cursor_tags_certificate_differs(question, subscription.grant)) {
        return false;
    }
    for (uint32_t i = 0; i < subscription.levels && path.len > 1; i++) {
        path = path_parent(path);
    }
    if (is_feed_query(request) && question->session_start != 0) {
        since = later(question->session_start, subscription.began);
    }
    if (grant_covers(question, path, subscription.grant)) {
        since = earlier(since, subscription.grant.start);
    }
    query->followed_since = since;
    query->address_changed =
        subscription.grant.start != 0 && subscription.grant.address != address;
    /* Move the start up to the subscriber's position, so that the grant's key
     * stays recent and a leaked cursor reveals as little as possible. */
    if (request->subscription.len > 0) {
        struct history_grant grant = cursor_tags_make_grant(
            question, path,
            earlier(question->now, later(since, request->zxid)));

        /* Keep the first address, because it has determined which znodes the
         * subscriber knows. */
        grant.address =
            query->address_changed ? subscription.grant.address : address;
        query->response.grant = history_grant_encode(grant, query->arena);
    }
    return true;
}
