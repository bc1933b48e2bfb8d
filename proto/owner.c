/* Encodes and decodes the znode types in the ephemeralOwner field, for servers
 * and clients. The functions are declared in txn.h. */
#include "base/check.h"
#include "proto/txn.h"

enum zk_node_kind zk_owner_kind(uint64_t ephemeral_owner)
{
    if (ephemeral_owner == 0) {
        return ZK_NODE_PERSISTENT;
    }
    if (ephemeral_owner == ZK_OWNER_CONTAINER) {
        return ZK_NODE_CONTAINER;
    }
    /* A top byte of 0xff marks a TTL znode. No session ID begins with 0xff,
     * because server 255 puts 0 in the top byte of its session IDs. */
    return ephemeral_owner >> 56 == 0xff ? ZK_NODE_TTL : ZK_NODE_EPHEMERAL;
}

uint64_t zk_owner_from_ttl(int64_t ttl_ms)
{
    CHECK(ttl_ms > 0);
    CHECK(ttl_ms <= ZK_TTL_MS_MAX);
    return UINT64_C(0xff) << 56 | (uint64_t)ttl_ms;
}

int64_t zk_owner_ttl_ms(uint64_t ephemeral_owner)
{
    CHECK(zk_owner_kind(ephemeral_owner) == ZK_NODE_TTL);
    return (int64_t)(ephemeral_owner & (uint64_t)ZK_TTL_MS_MAX);
}
