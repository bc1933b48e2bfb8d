/* Writes and parses the file header and the block headers of backup files. */
#include "proto/backup.h"

#include <string.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/crc32c.h"
#include "base/err.h"

#define FORMAT 1U

static const uint8_t magic[8] = {'C', 'O', 'R', 'R', 'A', 'L', 'B', 'K'};

void backup_put_head(struct buf *out, struct backup_chain *chain,
                     const struct backup_head *head)
{
    uint8_t *to = buf_extend(out, BACKUP_HEAD_SIZE);

    memset(to, 0, BACKUP_HEAD_SIZE);
    memcpy(to, magic, sizeof(magic));
    bytes_store32(to + 8, FORMAT);
    bytes_store32(to + 12, head->kind);
    memcpy(to + 16, head->cluster_id, sizeof(head->cluster_id));
    bytes_store64(to + 32, head->zxid);
    bytes_store64(to + 40, (uint64_t)head->time_ms);
    chain->crc = crc32c(0, slice_make(to, BACKUP_HEAD_SIZE - 4));
    chain->number = 0;
    bytes_store32(to + BACKUP_HEAD_SIZE - 4, chain->crc);
}

static uint32_t block_crc(const struct backup_chain *chain,
                          const uint8_t *block_head, struct slice records)
{
    return crc32c(crc32c(chain->crc, slice_make(block_head, 8)), records);
}

void backup_put_block(struct buf *out, struct backup_chain *chain,
                      struct slice records)
{
    uint8_t *to = buf_extend(out, BACKUP_BLOCK_HEAD_SIZE + records.len);

    CHECK(records.len <= BACKUP_BLOCK_MAX);
    chain->number++;
    bytes_store32(to, (uint32_t)records.len);
    bytes_store32(to + 4, chain->number);
    if (records.len > 0) {
        memcpy(to + BACKUP_BLOCK_HEAD_SIZE, records.ptr, records.len);
    }
    chain->crc = block_crc(chain, to, records);
    bytes_store32(to + 8, chain->crc);
}

int backup_get_head(struct slice bytes, struct backup_chain *chain,
                    struct backup_head *head)
{
    const uint8_t *from = bytes.ptr;

    if (bytes.len < BACKUP_HEAD_SIZE ||
        memcmp(from, magic, sizeof(magic)) != 0) {
        return ERR_MALFORMED;
    }
    chain->crc = crc32c(0, slice_make(from, BACKUP_HEAD_SIZE - 4));
    chain->number = 0;
    if (chain->crc != bytes_load32(from + BACKUP_HEAD_SIZE - 4)) {
        return ERR_CORRUPT;
    }
    if (bytes_load32(from + 8) != FORMAT ||
        (bytes_load32(from + 12) != BACKUP_TREE &&
         bytes_load32(from + 12) != BACKUP_LOG)) {
        return ERR_INVALID;
    }
    head->kind = (enum backup_kind)bytes_load32(from + 12);
    memcpy(head->cluster_id, from + 16, sizeof(head->cluster_id));
    head->zxid = bytes_load64(from + 32);
    head->time_ms = (int64_t)bytes_load64(from + 40);
    return 0;
}

int64_t backup_get_block_length(struct slice block_head)
{
    uint32_t len = bytes_load32(block_head.ptr);

    return len <= BACKUP_BLOCK_MAX ? (int64_t)len : ERR_CORRUPT;
}

int backup_check_block(struct backup_chain *chain, struct slice block_head,
                       struct slice records)
{
    const uint8_t *from = block_head.ptr;
    uint32_t crc = block_crc(chain, from, records);

    if (bytes_load32(from + 4) != chain->number + 1 ||
        bytes_load32(from + 8) != crc) {
        return ERR_CORRUPT;
    }
    chain->number++;
    chain->crc = crc;
    return 0;
}
