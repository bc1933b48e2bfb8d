/* Builds and interprets the cluster ids that record the state of a
 * migration. */
#include "server/migrate/cluster.h"

#include <string.h>

#include "base/bytes.h"
#include "proto/cluster_id.h"

/* length of the prefix that marks a joined ensemble's id */
#define MARK_SIZE ((size_t)4)
#define ATTEMPT_AT CLUSTER_ID_PREFIX_SIZE

/* Each migration state (following or joined) has two cluster id patterns: one
 * for attempt 0, which earlier releases recognize, and one for later attempts.
 * The attempt number is stored in the half of the id that proto/cluster_id.h
 * increments when an ensemble is rebuilt. As a result, an ensemble rebuilt from
 * a following server no longer counts as following, and the ensembles of
 * different attempts are unrelated. */
static const uint8_t follows_first[PEER_CLUSTER_ID_SIZE] = {
    'c', 'o', 'r', 'r', 'a', 'l', ' ', 'm',
    'i', 'g', 'r', 'a', 't', 'i', 'n', 'g'};
static const uint8_t follows[PEER_CLUSTER_ID_SIZE] = {
    'c', 'o', 'r', 'r', 'a', 'l', ' ', 'm', 0, 0, 0, 0, 'o', 'v', 'e', 's'};
static const uint8_t joined_first[MARK_SIZE] = {'m', 'o', 'v', 'e'};
static const uint8_t joined[MARK_SIZE] = {'M', 'o', 'v', 'e'};

static bool is_following_after_abort(const uint8_t id[PEER_CLUSTER_ID_SIZE])
{
    size_t rest = ATTEMPT_AT + 4;

    return memcmp(id, follows, ATTEMPT_AT) == 0 &&
           memcmp(id + rest, follows + rest, sizeof(follows) - rest) == 0;
}

bool cluster_id_is_unset(const uint8_t id[PEER_CLUSTER_ID_SIZE])
{
    static const uint8_t none[PEER_CLUSTER_ID_SIZE];

    return memcmp(id, none, sizeof(none)) == 0;
}

bool cluster_is_following(const uint8_t id[PEER_CLUSTER_ID_SIZE])
{
    return memcmp(id, follows_first, sizeof(follows_first)) == 0 ||
           is_following_after_abort(id);
}

bool cluster_has_joined(const uint8_t id[PEER_CLUSTER_ID_SIZE])
{
    return memcmp(id, joined_first, sizeof(joined_first)) == 0 ||
           memcmp(id, joined, sizeof(joined)) == 0;
}

uint32_t cluster_attempt(const uint8_t id[PEER_CLUSTER_ID_SIZE])
{
    return is_following_after_abort(id) ||
                   memcmp(id, joined, sizeof(joined)) == 0
               ? bytes_load32(id + ATTEMPT_AT)
               : 0;
}

void cluster_make_following_id(uint32_t attempt,
                               uint8_t id[PEER_CLUSTER_ID_SIZE])
{
    memcpy(id, follows_first, sizeof(follows_first));
    if (attempt != 0) {
        memcpy(id, follows, sizeof(follows));
        bytes_store32(id + ATTEMPT_AT, attempt);
    }
}

void cluster_make_joined_id(uint32_t attempt, uint8_t id[PEER_CLUSTER_ID_SIZE])
{
    if (cluster_has_joined(id)) {
        return;
    }
    memcpy(id, attempt == 0 ? joined_first : joined, MARK_SIZE);
    if (attempt != 0) {
        bytes_store32(id + ATTEMPT_AT, attempt);
    }
}

bool cluster_may_join(const uint8_t own[PEER_CLUSTER_ID_SIZE],
                      const uint8_t id[PEER_CLUSTER_ID_SIZE], bool most)
{
    return (cluster_is_following(own) || cluster_id_is_unset(own)) &&
           (most || cluster_attempt(own) == cluster_attempt(id));
}
