/* Hashes znodes for the tree's digest. */
#include "znode/digest.h"

#include "base/hash.h"
#include "znode/node.h"

#define SEED_PATH UINT64_C(0x243f6a8885a308d3)
#define SEED_DATA UINT64_C(0x13198a2e03707344)
#define SEED_NULL UINT64_C(0xa4093822299f31d0)
#define K1 UINT64_C(0x9e3779b97f4a7c15)
#define K2 UINT64_C(0xd6e8feb86659fd93)

uint64_t digest_path(struct slice path)
{
    return hash_bytes(SEED_PATH, path);
}

uint64_t digest_of_bytes(uint64_t path, uint16_t flags, struct slice data)
{
    if ((flags & ZNODE_USAGE) != 0) {
        /* Exclude quota usage, because each server computes it locally instead
         * of replicating it. */
        return 0;
    }
    if (slice_is_absent(data)) {
        return hash_mix(path ^ K2, SEED_NULL);
    }
    return hash_mix(path ^ K2, hash_bytes(SEED_DATA, data) ^ K1);
}

uint64_t digest_of_data(uint64_t path, const struct znode *node)
{
    return digest_of_bytes(path, node->flags, znode_data(node));
}

uint64_t digest_of_stat(uint64_t path, const struct znode *node,
                        uint64_t acl_digest)
{
    uint64_t words[9] = {
        node->czxid,
        node->mzxid,
        node->pzxid,
        (uint64_t)node->ctime_ms,
        (uint64_t)node->mtime_ms,
        (uint64_t)(uint32_t)node->version << 32 | (uint32_t)node->aversion,
        znode_sequence(node),
        node->owner,
        acl_digest,
    };

    return hash_bytes(path, slice_make(words, sizeof(words)));
}
