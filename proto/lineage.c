/* Encodes and decodes a server's lineage. */
#include "proto/lineage.h"

#include "base/bytes.h"

enum { FLAG_LOADED = 1, FLAG_FRESH = 2 };

struct slice lineage_encode(const struct lineage *lineage,
                            uint8_t to[LINEAGE_SIZE_MAX])
{
    size_t size = LINEAGE_HEAD_SIZE;

    to[0] = (uint8_t)((lineage->loaded ? FLAG_LOADED : 0) |
                      (lineage->fresh ? FLAG_FRESH : 0));
    bytes_store32(to + 1, lineage->epoch);
    bytes_store32(to + 5, lineage->first_epoch);
    bytes_store64(to + 9, lineage->zxid);
    bytes_store32(to + 17, lineage->deleted);
    for (size_t i = 0; i < lineage->znodes_count; i++) {
        bytes_store64(to + size, lineage->znodes[i].czxid);
        bytes_store64(to + size + 8, (uint64_t)lineage->znodes[i].ctime_ms);
        size += LINEAGE_ZNODE_SIZE;
    }
    return slice_make(to, size);
}

struct lineage lineage_decode(struct slice bytes)
{
    struct lineage lineage = {0};

    if (bytes.len < LINEAGE_HEAD_SIZE || bytes.len > LINEAGE_SIZE_MAX ||
        (bytes.len - LINEAGE_HEAD_SIZE) % LINEAGE_ZNODE_SIZE != 0) {
        return lineage;
    }
    lineage.known = true;
    lineage.loaded = (bytes.ptr[0] & FLAG_LOADED) != 0;
    lineage.fresh = (bytes.ptr[0] & FLAG_FRESH) != 0;
    lineage.epoch = bytes_load32(bytes.ptr + 1);
    lineage.first_epoch = bytes_load32(bytes.ptr + 5);
    lineage.zxid = bytes_load64(bytes.ptr + 9);
    lineage.deleted = bytes_load32(bytes.ptr + 17);
    for (size_t at = LINEAGE_HEAD_SIZE; at < bytes.len;
         at += LINEAGE_ZNODE_SIZE) {
        lineage.znodes[lineage.znodes_count++] = (struct lineage_znode){
            .czxid = bytes_load64(bytes.ptr + at),
            .ctime_ms = (int64_t)bytes_load64(bytes.ptr + at + 8)};
    }
    return lineage;
}
