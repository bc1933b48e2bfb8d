/* Computes the digest of a znode from its checkpoint record. */
#include "proto/record.h"
#include "znode/acl_table.h"
#include "znode/digest.h"
#include "znode/node.h"
#include "znode/quota.h"

uint64_t digest_of_record(const struct znode_record *record)
{
    uint64_t path = digest_path(record->path);
    const struct znode node = {.sequence = record->sequence,
                               .czxid = record->czxid,
                               .mzxid = record->mzxid,
                               .pzxid = record->pzxid,
                               .ctime_ms = record->ctime_ms,
                               .mtime_ms = record->mtime_ms,
                               .owner = record->ephemeral_owner,
                               .version = record->version,
                               .aversion = record->aversion};

    return digest_of_bytes(path, quota_flags_for_path(record->path),
                           record->data) +
           digest_of_stat(path, &node,
                          acl_list_digest(record->acl, record->acl_count));
}
